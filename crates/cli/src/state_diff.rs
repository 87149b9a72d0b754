//! `signalbox state diff`.

use client::StateDiff;
use serde_json::{Value, json};

use super::failure::Failure;
use super::output::Output;
use super::review::side;
use super::{paint, terminal};

pub(super) fn print(diff: &StateDiff, output: Output) -> Result<(), Failure> {
    if output.json {
        return output.document(&shape(diff), false);
    }
    let from =
        diff.from.as_ref().map_or_else(|| "no state".to_owned(), |from| format!("serial {}", from.serial));
    let mut text = format!(
        "{from} -> serial {}: {}\n",
        diff.to.serial,
        text::count(diff.comparison.changes.len(), "difference")
    );
    for change in &diff.comparison.changes {
        let (mark, style) = match change.action.as_str() {
            "added" => ('+', paint::GOOD),
            "removed" => ('-', paint::BAD),
            _ => ('~', paint::ATTENTION),
        };
        text += &(output.paint.with(style, &format!("{mark} {}", terminal::line(&change.address))) + "\n");
        for value in &change.values {
            let sides = match mark {
                '+' => side(&value.after),
                '-' => side(&value.before),
                _ => format!("{} -> {}", side(&value.before), side(&value.after)),
            };
            text += &format!("    {}\n", terminal::line(&format!("{}: {sides}", value.path)));
        }
    }
    if diff.comparison.hides_all_values && !diff.comparison.changes.is_empty() {
        output.note(
            "All values are hidden, because an earlier state may hold sensitive variables that are no longer known. \
             With permission to download the state, --show-unmarked shows them.",
        );
    } else if diff.comparison.hides_unmarked_resources && !diff.comparison.changes.is_empty() {
        output.note(
            "The state does not say which values of some resources are sensitive, so their values are hidden. \
             With permission to download the state, --show-unmarked shows them.",
        );
    }
    output.print(&text)
}

fn shape(diff: &StateDiff) -> Value {
    let version = |version: &client::StateVersion| json!({ "id": version.id, "serial": version.serial });
    let change = |change: &wire::StateChange| {
        let value = |value: &review::ValueChange| json!({ "path": value.path, "before": value.before, "after": value.after });
        json!({ "address": change.address, "action": change.action, "values": Value::from_iter(change.values.iter().map(value)) })
    };
    json!({
        "from": diff.from.as_ref().map(version),
        "to": version(&diff.to),
        "hides_all_values": diff.comparison.hides_all_values,
        "changes": Value::from_iter(diff.comparison.changes.iter().map(change)),
    })
}
