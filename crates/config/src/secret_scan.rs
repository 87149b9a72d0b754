//! Finds possible secrets without parsing: API tokens anywhere, and strings in a file with syntax errors.

use std::ops::Range;

use crate::values::TOKEN_PREFIX;

/// Shorter words with the token prefix are treated as identifiers.
const MIN_TOKEN_LEN: usize = 32;

fn is_token_char(char: char) -> bool {
    char.is_ascii_alphanumeric() || matches!(char, '-' | '_')
}

/// Returns the spans of tokens in the format of `signalbox token new`.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = Range<usize>> {
    text.match_indices(TOKEN_PREFIX).filter_map(|(start, _)| {
        let length = text[start..].find(|char| !is_token_char(char)).unwrap_or(text.len() - start);
        (length >= MIN_TOKEN_LEN).then_some(start..start + length)
    })
}

/// Replaces every token in `text` with asterisks.
pub(crate) fn mask_tokens(text: &mut String) {
    let found: Vec<Range<usize>> = tokens(text).collect();
    for span in found {
        let stars = "*".repeat(span.len());
        text.replace_range(span, &stars);
    }
}

/// Returns the spans of possible strings: quoted text, the rest of a line after an unclosed quote, and heredoc lines.
pub(crate) fn strings(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut at = 0;
    let mut heredoc: Option<&str> = None;
    text.split_inclusive('\n').flat_map(move |line| {
        let start = at;
        at += line.len();
        let content = line.trim_end();
        if let Some(end) = heredoc {
            if content.trim() == end {
                heredoc = None;
                return Vec::new();
            }
            return std::iter::once(start..start + content.len()).collect();
        }
        heredoc = content.split_once("<<").map(|(_, end)| end.trim_start_matches('-').trim()).filter(|end| {
            !end.is_empty() && end.chars().all(|char| char.is_alphanumeric() || matches!(char, '_' | '-'))
        });
        quoted(content).map(|span| start + span.start..start + span.end).collect()
    })
}

fn quoted(line: &str) -> impl Iterator<Item = Range<usize>> {
    let mut spans = Vec::new();
    let mut open = None;
    let mut escaped = false;
    for (at, char) in line.char_indices() {
        match (open, char) {
            (Some(_), _) if escaped => escaped = false,
            (Some(_), '\\') => escaped = true,
            (Some(start), '"') => {
                spans.push(start..at);
                open = None;
            }
            (None, '"') => open = Some(at + 1),
            _ => {}
        }
    }
    spans.extend(open.map(|start| start..line.len()));
    spans.into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: &str = "signalbox_AbCdEfGhIjKlMnOpQrStUvWxYz0123456789-_AbCde";

    #[test]
    fn tokens_are_masked_anywhere() {
        let mut text = format!("user {TOKEN:?} and {TOKEN}, signalbox_service");
        mask_tokens(&mut text);
        let stars = "*".repeat(TOKEN.len());
        assert_eq!(text, format!("user \"{stars}\" and {stars}, signalbox_service"));
    }

    #[test]
    fn finds_all_strings_in_malformed_file() {
        let text = "a = \"one\" b = \"t\\\"wo\"\nc = \"open\nd = <<-END\n  line\n  END\ne = 1 # \"x\"\n";
        let found: Vec<&str> = strings(text).map(|span| &text[span]).collect();
        assert_eq!(found, ["one", "t\\\"wo", "open", "  line", "x"]);
    }
}
