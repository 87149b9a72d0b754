//! The outcomes in a run task's callback.

use checks::{Finding, Level};
use serde_json::Value;
use wire::Linked;

/// An outcome is as serious as the worst of its tags. Members of an unexpected type are ignored, so that the result arrives.
pub(crate) fn finding(outcome: &Linked) -> Finding {
    let member = |name| outcome.text(name).unwrap_or_default().to_owned();
    let mut level = Level::Note;
    let mut lines = Vec::new();
    for (name, tags) in outcome.attributes.get("tags").and_then(Value::as_object).into_iter().flatten() {
        let tags = tags.as_array().map_or(&[][..], Vec::as_slice);
        level = tags.iter().map(level_of).fold(level, Level::min);
        let labels = Vec::from_iter(tags.iter().filter_map(|tag| tag["label"].as_str()));
        lines.extend((!labels.is_empty()).then(|| format!("{name}: {}", labels.join(", "))));
    }
    lines.push(member("body"));
    Finding {
        level,
        place: None,
        rule: member("outcome-id"),
        message: member("description"),
        text: lines.join("\n"),
        url: outcome.text("url").map(str::to_owned),
    }
}

fn level_of(tag: &Value) -> Level {
    match tag["level"].as_str() {
        Some("error") => Level::Error,
        Some("warning") => Level::Warning,
        _ => Level::Note,
    }
}
