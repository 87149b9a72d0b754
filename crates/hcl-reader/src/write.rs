//! Values as HCL literals.

use serde_json::Value;

/// Formats a value as an HCL literal; the inverse of [`literal`](crate::literal).
///
/// ```
/// assert_eq!(hcl_reader::literal_of(&serde_json::json!({ "a b": ["${x}", 2] })), r#"{ "a b" = ["$${x}", 2] }"#);
/// ```
pub fn literal_of(value: &Value) -> String {
    match value {
        Value::String(text) => quoted(text),
        Value::Array(all) => format!("[{}]", all.iter().map(literal_of).collect::<Vec<_>>().join(", ")),
        Value::Object(members) if members.is_empty() => "{}".to_owned(),
        Value::Object(members) => {
            let members =
                members.iter().map(|(key, value)| format!("{} = {}", quoted(key), literal_of(value)));
            format!("{{ {} }}", members.collect::<Vec<_>>().join(", "))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

/// Quotes and escapes text as an HCL string literal.
pub fn quoted(text: &str) -> String {
    let mut literal = String::with_capacity(text.len() + 2);
    literal.push('"');
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '"' => literal.push_str("\\\""),
            '\\' => literal.push_str("\\\\"),
            '\n' => literal.push_str("\\n"),
            '\r' => literal.push_str("\\r"),
            '\t' => literal.push_str("\\t"),
            // Escape `${` and `%{` by doubling the first character.
            '$' | '%' if characters.peek() == Some(&'{') => literal.extend([character, character]),
            // Rust escapes what is not printable, and also combining marks.
            _ if character.escape_debug().len() > 2 && !unicode_ident::is_xid_continue(character) => {
                let code = u32::from(character);
                literal += &if code > 0xffff { format!("\\U{code:08x}") } else { format!("\\u{code:04x}") };
            }
            _ => literal.push(character),
        }
    }
    literal.push('"');
    literal
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn literal_round_trip(text in "[a-z$%{}\"\\\\\n\r\t ä✓~#/*]{0,16}", number in any::<i64>()) {
            let value = serde_json::json!({ text.clone(): [text, number, null, true, {}, []] });
            prop_assert_eq!(crate::literal(&literal_of(&value), 1 << 20), Ok(value));
        }
    }
}
