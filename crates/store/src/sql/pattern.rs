//! Escaping for `LIKE … ESCAPE '\'` patterns.

/// Escapes the wildcards in `text`.
pub(super) fn literal(text: &str) -> String {
    text.replace('\\', r"\\").replace('%', r"\%").replace('_', r"\_")
}
