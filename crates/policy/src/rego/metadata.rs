//! The value of `rego.metadata.rule()`: the `# METADATA` block above the rule that calls it.

use std::collections::BTreeMap;

use regorus::{Value, unstable::Span};

use super::{source::RegoFile, value::entries, yaml::from_yaml};

/// The annotations of a rule, or an empty object if it has none.
pub(super) fn of_rule(file: &RegoFile, rule: &Span) -> Result<Value, (Span, &'static str)> {
    let above = file.text.get(..rule.start as usize).unwrap_or_default();
    let mut lines: Vec<_> = above.lines().zip(1..).collect();
    let code = lines.iter().rposition(|(line, _)| !line.trim().is_empty() && comment(line).is_none());
    let mut lines = lines.split_off(code.map_or(0, |index| index + 1)).into_iter().peekable();
    let mut annotations = Value::new_object();
    while let Some((line, number)) = lines.next() {
        if comment(line).is_none_or(|comment| comment.trim() != "METADATA") {
            continue;
        }
        let mut yaml = String::new();
        while let Some(text) = lines.peek().and_then(|(line, _)| comment(line)) {
            yaml.extend([text, "\n"]);
            lines.next();
        }
        let Some(block) = from_yaml(&yaml).ok().filter(|block| block.as_object().is_ok()) else {
            return Err((
                Span { line: number, col: 1, ..rule.clone() },
                "the metadata is not a YAML mapping",
            ));
        };
        if !block["scope"].as_string().is_ok_and(|scope| &**scope != "rule") {
            annotations = normalized(&block);
        }
    }
    Ok(annotations)
}

/// Returns the text after the `#` of a comment line.
fn comment(line: &str) -> Option<&str> {
    line.trim().strip_prefix('#')
}

/// Drops unknown and empty fields and expands the short forms, as OPA does.
fn normalized(block: &Value) -> Value {
    let is_empty = |value: &Value| match value {
        Value::String(text) => text.is_empty(),
        Value::Bool(value) => !value,
        other => entries(other).next().is_none(),
    };
    let each = |list: &Value, expand: fn(&str) -> Value| {
        let item = |item: &Value| item.as_string().map_or_else(|_| item.clone(), |text| expand(text));
        Value::from(entries(list).map(|(_, value)| item(value)).collect::<Vec<_>>())
    };
    let mut fields = BTreeMap::from([(Value::from("scope"), Value::from("rule"))]);
    for (key, value) in entries(block).filter(|(_, value)| !is_empty(value)) {
        let value = match key.as_string().map_or("", |key| key) {
            "authors" => each(value, author),
            "related_resources" => each(value, |url| object([("ref", url)])),
            "title" | "description" | "organizations" | "custom" | "labels" | "entrypoint" | "schemas" => {
                value.clone()
            }
            _ => continue,
        };
        fields.insert(key, value);
    }
    fields.into()
}

/// Splits `Name <email>`.
fn author(text: &str) -> Value {
    let (name, email) =
        text.trim().strip_suffix('>').and_then(|rest| rest.rsplit_once('<')).unwrap_or((text, ""));
    object([("name", name.trim()), ("email", email)])
}

fn object<const N: usize>(fields: [(&str, &str); N]) -> Value {
    let fields = fields.into_iter().filter(|(_, value)| !value.is_empty());
    fields.map(|(key, value)| (key.into(), value.into())).collect::<BTreeMap<Value, Value>>().into()
}
