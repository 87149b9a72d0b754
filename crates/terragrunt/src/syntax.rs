//! Rewrites templates and the JSON syntax in the native syntax, so that one evaluator serves all three.

use serde_json::Value;

const END: &str = "END_OF_SIGNALBOX_TEMPLATE";

/// An expression for a template. Like a template file or a JSON string, a heredoc has no backslash escapes.
pub(crate) fn template(text: &str) -> Option<String> {
    if !text.contains("${") && !text.contains("%{") {
        return Some(hcl_reader::quoted(text));
    }
    // The `~` removes the final line break.
    (!text.contains(END) && !text.ends_with('$')).then(|| format!("(<<{END}\n{text}${{\"\"~}}\n{END}\n)"))
}

pub(crate) fn from_json(text: &str) -> Option<String> {
    body("", &serde_json::from_str(text.trim_start_matches('\u{feff}')).ok()?)
}

/// Returns a block's bodies, which the JSON syntax allows as one object or a list.
fn objects(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn body(kind: &str, members: &Value) -> Option<String> {
    let mut text = String::new();
    for (name, value) in members.as_object()?.iter().filter(|(name, _)| hcl_reader::is_identifier(name)) {
        let is_labelled = match (kind, name.as_str()) {
            ("", "include") => !objects(value).iter().any(|block| block["path"].is_string()),
            ("", "dependency" | "generate" | "feature")
            | ("terraform", "extra_arguments" | "before_hook" | "after_hook" | "error_hook")
            | ("errors", "ignore" | "retry") => true,
            ("", "locals" | "terraform" | "remote_state" | "dependencies" | "errors") => false,
            _ => {
                text += &format!("{name} = {}\n", expression(value)?);
                continue;
            }
        };
        for block in objects(value).iter().filter(|block| !block.is_null()) {
            if block.is_string() {
                text += &format!("{name} = {}\n", expression(block)?);
            } else if is_labelled {
                for (label, inner) in block.as_object()? {
                    let inner = body(name, objects(inner).first()?)?;
                    text += &format!("{name} {} {{\n{inner}}}\n", hcl_reader::quoted(label));
                }
            } else {
                text += &format!("{name} {{\n{}}}\n", body(name, block)?);
            }
        }
    }
    Some(text)
}

fn expression(value: &Value) -> Option<String> {
    Some(match value {
        Value::String(text) => template(text)?,
        Value::Array(items) => {
            format!("[{}]", items.iter().map(expression).collect::<Option<Vec<_>>>()?.join(", "))
        }
        Value::Object(members) => {
            let entries = members
                .iter()
                .map(|(key, value)| Some(format!("{} = {}", template(key)?, expression(value)?)));
            format!("{{ {} }}", entries.collect::<Option<Vec<_>>>()?.join(", "))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value.to_string(),
    })
}
