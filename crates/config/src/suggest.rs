//! Formats lists and quoted text for diagnostics.

/// Formats names as "`a`, `b` and `c`". Lists of more than ten are truncated, and end with a count of the rest.
pub(crate) fn listed<'a>(names: impl IntoIterator<Item = &'a str>, and: &str) -> String {
    let mut names: Vec<String> = names.into_iter().map(quoted).collect();
    if names.len() > 10 {
        let more = names.len() - 9;
        names.truncate(9);
        names.push(format!("{more} more"));
    }
    match names.split_last() {
        None => "none".into(),
        Some((only, [])) => only.clone(),
        Some((last, others)) => format!("{} {and} {last}", others.join(", ")),
    }
}

/// Wraps config text in backticks for a diagnostic, escaping control characters and truncating long text.
pub(crate) fn quoted(text: &str) -> String {
    const LIMIT: usize = 100;
    let mut shown = ::text::escaped(&text.chars().take(LIMIT).collect::<String>());
    if text.chars().nth(LIMIT).is_some() {
        shown.push('…');
    }
    format!("`{shown}`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listed_joins_and_truncates_names() {
        assert_eq!(listed(["a"], "and"), "`a`");
        assert_eq!(listed(["a", "b", "c"], "or"), "`a`, `b` or `c`");
        assert_eq!(listed([], "and"), "none");
        assert_eq!(
            listed(["0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "x"], "and"),
            "`0`, `1`, `2`, `3`, `4`, `5`, `6`, `7`, `8` and 2 more"
        );
    }

    #[test]
    fn quoted_escapes_and_truncates_text() {
        assert_eq!(quoted("a\n\u{1b}[31m\"b\""), "`a\\n\\u{1b}[31m\"b\"`");
        assert_eq!(quoted(&"x".repeat(200)).chars().count(), 103);
    }
}
