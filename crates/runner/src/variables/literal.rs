//! Reads the values and names of variables.

use serde_json::Value;

/// The size limit of a value.
pub(super) const MAX_BYTES: usize = lifecycle::names::MAX_LITERAL_BYTES;

/// Parses an HCL literal, such as `"abc"` or `[1, 2]`.
///
/// # Errors
/// If `text` is not a literal or a number would lose precision. The message never quotes `text`.
pub fn literal(text: &str) -> Result<Value, String> {
    hcl_reader::literal(text, MAX_BYTES).map_err(|error| unusable(text, &error))
}

/// Checks that the text is one expression that a `.tfvars` file may hold.
///
/// # Errors
/// As [`literal`].
pub fn check_expression(text: &str) -> Result<(), String> {
    hcl_reader::expression(text, MAX_BYTES).map(drop).map_err(|error| unusable(text, &error))
}

fn unusable(text: &str, error: &hcl_reader::Error) -> String {
    format!("can't be used, {}: {error}", error.position(text))
}

/// Whether Terraform accepts a value for this variable name. A leading digit is allowed because clients send such
/// names, and Terraform treats them as undeclared variables.
pub fn is_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|letter| letter.is_alphanumeric() || letter == '_' || letter == '-')
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn parses_all_literal_types() {
        for (text, value) in [
            (r#""abc""#, json!("abc")),
            ("3", json!(3)),
            ("true", json!(true)),
            ("null", json!(null)),
            ("-3", json!(-3)),
            ("(0.5)", json!(0.5)),
            (r#""a $${b} %%{c}""#, json!("a ${b} %{c}")),
            (r#""/* \" - ( */""#, json!("/* \" - ( */")),
            ("1.5e+3", json!(1500)),
            (r#"["a", 2]"#, json!(["a", 2])),
            (r#"{ "a b" = 1, (2) = 3, c-d = 4 }"#, json!({"a b": 1, "2": 3, "c-d": 4})),
            ("<<END\nx\n  y\nEND", json!("x\n  y\n")),
            (r#"{ a = { b = "c" } }"#, json!({"a": {"b": "c"}})),
        ] {
            assert_eq!(literal(text), Ok(value), "{text}");
        }
    }

    #[test]
    fn rejects_non_literals_with_position() {
        for (text, place, why) in [
            ("abc", "line 1, column 1", "a variable cannot be used here"),
            ("", "line 1, column 1", "expected a value"),
            ("file(\"/etc/passwd\")", "line 1, column 1", "a function cannot be used here"),
            ("1\nother = 2", "line 2, column 1", "expected nothing more"),
            ("\"open", "line 1, column 1", "a quoted string must end on the line it begins on"),
            ("a = 1", "line 1, column 3", "expected nothing more"),
            ("[1, 1 + 1]", "line 1, column 5", "an operator cannot be used here"),
            (r#""${1}""#, "line 1, column 1", "an interpolation cannot be used here"),
            ("{ a = 1, a = 2 }", "line 1, column 10", "this key is set twice"),
            // These could expand without bound.
            ("[for a in [1] : a]", "line 1, column 1", "a `for` cannot be used here"),
            (r#""%{for a in [1]}x%{endfor}""#, "line 1, column 1", "an interpolation cannot be used here"),
        ] {
            let refusal = literal(text).unwrap_err();
            assert!(refusal.starts_with(&format!("can't be used, {place}: {why}")), "{text}: {refusal}");
        }
    }

    #[test]
    fn rejects_numbers_that_lose_precision() {
        assert_eq!(literal("[18446744073709551615, 0.1]").unwrap().to_string(), "[18446744073709551615,0.1]");
        assert_eq!(
            literal("[1,\n  12345678901234567890123, 0.1234567890123456789012345]"),
            Err("can't be used, line 2, column 3: this number has too many digits; put it in quotes: \
                 terraform turns the string into a number"
                .to_owned())
        );
        assert!(literal("0.1234567890123456789012345").is_err());
    }

    #[test]
    fn validates_variable_names() {
        assert!(is_name("region") && is_name("_a-1") && is_name("1a"));
        assert!(!is_name("") && !is_name("a=b") && !is_name("a b"));
    }
}
