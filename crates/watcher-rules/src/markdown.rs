//! Keeps names and addresses from becoming markup, mentions or GitLab's quick actions.

const MAX_CHARS: usize = 300;
const MAX_FENCED_CHARS: usize = 500;
/// The most names in a sentence.
const MAX_NAMED: usize = 20;

/// Shortens `text`, and escapes its control characters.
pub(crate) fn one_line(text: &str) -> String {
    shortened(text, MAX_CHARS)
}

fn shortened(text: &str, most: usize) -> String {
    let short: String = text.chars().take(most).collect();
    text::escaped(&short) + if short.len() < text.len() { "…" } else { "" }
}

/// A line of a code block, with its line feed. `line` starts with a mark or four spaces, so it can neither close the fence nor be
/// read as a GitLab quick action.
pub(crate) fn fenced(line: &str) -> String {
    shortened(line.trim_end(), MAX_FENCED_CHARS) + "\n"
}

/// Keeps the code spans of `markdown` inside their table cell. [`plain`] has no bars.
pub(crate) fn cell(markdown: &str) -> String {
    markdown.replace('|', "\\|")
}

/// Formats `text` as inline code, with a delimiter that it cannot close.
pub(crate) fn code(text: &str) -> String {
    let text = one_line(text);
    match text.split(|char| char != '`').map(str::len).max() {
        Some(longest @ 1..) => format!("{0} {text} {0}", "`".repeat(longest + 1)),
        _ => format!("`{text}`"),
    }
}

/// Formats a sentence that contains names.
pub(crate) fn plain(sentence: &str) -> String {
    let line = one_line(sentence);
    let mut text = String::new();
    let mut chars = line.chars().peekable();
    while let Some(char) = chars.next() {
        let next = chars.peek().copied().unwrap_or(' ');
        // Forges find mentions, references, URLs and emoji in the rendered text, where a backslash is gone.
        let starts_link = match char {
            '@' | '#' | '!' | '[' => true,
            ':' => next == '/' || next.is_alphabetic(),
            '.' => {
                text.get(text.len().saturating_sub(3)..).is_some_and(|end| end.eq_ignore_ascii_case("www"))
            }
            '-' => text.ends_with("GH"),
            '%' | '~' | '&' | '$' => next != ' ',
            _ => false,
        };
        match char {
            '|' => text += "&#124;",
            '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '~' | '&' | '$' => text.extend(['\\', char]),
            _ => text.push(char),
        }
        text.extend(starts_link.then_some('\u{200b}'));
    }
    text
}

/// Lists the first few workspaces.
pub(crate) fn names<'a>(all: impl IntoIterator<Item = &'a str>) -> String {
    text::some_listed(&Vec::from_iter(all.into_iter().map(code)), MAX_NAMED, "and")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_in_a_sentence_are_no_links() {
        let text = plain("https://a.example, www.a.example, [[a]], :x: and GH-1 at 12:30: 5% more");
        let expected = r"https:¦//a.example, www.¦a.example, \[¦\[¦a\]\], :¦x: and GH-¦1 at 12:30: 5% more";
        assert_eq!(text.replace('\u{200b}', "¦"), expected);
    }

    #[test]
    fn names_in_a_sentence_stay_text() {
        assert_eq!(
            plain("by a_b_c or @all|<b>\n/merge"),
            "by a\\_b\\_c or @\u{200b}all&#124;\\<b\\>\\\\n/merge"
        );
    }
}
