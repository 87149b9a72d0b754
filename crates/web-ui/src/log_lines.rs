//! Converts log bytes to HTML lines. ANSI colours become CSS classes, other control characters become visible, and all
//! text is escaped.

use std::fmt::Write as _;

use diagnostics::Severity;
use text::terminal::Filter;

/// Longer lines are split.
const MAX_LINE_BYTES: usize = 64 * 1024;

/// Assembles lines from chunks that may be split at any byte.
#[derive(Debug)]
pub(crate) struct Lines {
    filter: Filter,
    style: Style,
    /// The byte offset of the incomplete line.
    offset: u64,
    partial: Vec<u8>,
}

/// A line of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Line {
    /// The line's byte offset in the log.
    pub(crate) offset: u64,
    /// The content as HTML.
    html: String,
    /// The content as lowercase plain text, for searching.
    plain: String,
    class: &'static str,
}

impl Line {
    /// Whether the line contains `text`, which must be lowercase.
    pub(crate) fn contains(&self, text: &str) -> bool {
        self.plain.contains(text)
    }

    /// Renders the line as an element with an anchor ID.
    pub(crate) fn element(&self) -> String {
        let Self { offset, html, class, .. } = self;
        let class = if class.is_empty() { String::new() } else { format!(" class=\"{class}\"") };
        format!("<p id=\"b{offset}\"{class}>{html}</p>")
    }
}

/// Renders lines as consecutive HTML elements.
pub(crate) fn markup(lines: &[Line]) -> String {
    lines.iter().map(Line::element).collect()
}

/// The active SGR attributes, limited to those that Terraform and similar tools use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct Style {
    bold: bool,
    faint: bool,
    italic: bool,
    underlined: bool,
    /// An index into the 16-colour palette.
    colour: Option<u8>,
}

impl Lines {
    /// Starts at `offset`, which must be the start of a line.
    pub(crate) const fn at(offset: u64) -> Self {
        Self { filter: Filter::new(true), style: Style::NONE, offset, partial: Vec::new() }
    }

    /// The byte offset of the next line.
    pub(crate) const fn offset(&self) -> u64 {
        self.offset
    }

    /// Appends a chunk, and returns the lines that it completes.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Vec<Line> {
        let mut lines = Vec::new();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(piece);
            if piece.ends_with(b"\n") || self.partial.len() >= MAX_LINE_BYTES {
                lines.push(self.line());
            }
        }
        lines
    }

    /// Returns the final unterminated line, if any.
    pub(crate) fn finish(&mut self) -> Option<Line> {
        (!self.partial.is_empty()).then(|| self.line())
    }

    fn line(&mut self) -> Line {
        let bytes = std::mem::take(&mut self.partial);
        let offset = self.offset;
        self.offset += bytes.len() as u64;
        let text = self.filter.push(&bytes);
        let text = text.strip_suffix('\n').unwrap_or(&text);
        let plain = text::without_colours(text);
        Line { offset, class: class(&plain), html: self.markup(text), plain: plain.to_lowercase() }
    }

    fn markup(&mut self, text: &str) -> String {
        let mut html = String::with_capacity(text.len() + 16);
        let mut parts = text.split('\u{1b}');
        self.part(parts.next().unwrap_or_default(), &mut html);
        for part in parts {
            // The filter passes only SGR sequences.
            let (codes, rest) =
                part.strip_prefix('[').and_then(|part| part.split_once('m')).unwrap_or(("", part));
            self.style.apply(codes);
            self.part(rest, &mut html);
        }
        html
    }

    fn part(&self, text: &str, html: &mut String) {
        if text.is_empty() {
            return;
        }
        let classes = self.style.classes();
        if classes.is_empty() {
            return escape(text, html);
        }
        // Writing to a `String` cannot fail.
        let _ = write!(html, "<i class=\"{classes}\">");
        escape(text, html);
        html.push_str("</i>");
    }
}

fn escape(text: &str, html: &mut String) {
    for char in text.chars() {
        match char {
            '&' => html.push_str("&amp;"),
            '<' => html.push_str("&lt;"),
            '>' => html.push_str("&gt;"),
            '"' => html.push_str("&quot;"),
            '\'' => html.push_str("&#39;"),
            // The filter turns a carriage return within a line into a newline.
            '\n' => html.push_str("<br>"),
            char => html.push(char),
        }
    }
}

/// Returns the CSS class for a line that starts a Terraform error or warning.
fn class(line: &str) -> &'static str {
    match diagnostics::heading(line.trim_start_matches(['│', '╷', '|', ' '])) {
        Some((Severity::Error, _)) => "error",
        Some((Severity::Warning, _)) => "warning",
        None => "",
    }
}

impl Style {
    const NONE: Self = Self { bold: false, faint: false, italic: false, underlined: false, colour: None };

    /// Applies the parameters of an SGR sequence (`ESC [ … m`).
    fn apply(&mut self, codes: &str) {
        let mut codes = codes.split([';', ':']).map(|code| code.parse::<u8>().unwrap_or(0));
        while let Some(code) = codes.next() {
            match code {
                0 => *self = Self::NONE,
                1 => self.bold = true,
                2 => self.faint = true,
                3 => self.italic = true,
                4 => self.underlined = true,
                22 => (self.bold, self.faint) = (false, false),
                23 => self.italic = false,
                24 => self.underlined = false,
                30..=37 => self.colour = Some(code - 30),
                39 => self.colour = None,
                90..=97 => self.colour = Some(code - 90 + 8),
                // A 256-colour or RGB value. Only the first 16 palette entries are rendered.
                38 | 48 => {
                    let chosen = match codes.next() {
                        Some(5) => codes.next(),
                        Some(2) => {
                            codes.by_ref().take(3).for_each(drop);
                            None
                        }
                        _ => None,
                    };
                    if code == 38 {
                        self.colour = chosen.filter(|colour| *colour < 16);
                    }
                }
                _ => {}
            }
        }
    }

    fn classes(self) -> String {
        let mut classes = Vec::new();
        let flags = [(self.bold, "b"), (self.faint, "f"), (self.italic, "i"), (self.underlined, "u")];
        classes.extend(flags.into_iter().filter(|(is, _)| *is).map(|(_, class)| class.to_owned()));
        classes.extend(self.colour.map(|colour| format!("c{colour}")));
        classes.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn render(bytes: &[u8]) -> Vec<String> {
        let mut lines = Lines::at(0);
        let all = lines.push(bytes).into_iter().chain(lines.finish());
        all.map(|line| line.element()).collect()
    }

    #[test]
    fn colours_become_classes_across_lines() {
        assert_eq!(
            render(b"\x1b[1mPlan:\x1b[0m 1 to add\n\x1b[31mred\nstill\x1b[39m not"),
            [
                "<p id=\"b0\"><i class=\"b\">Plan:</i> 1 to add</p>",
                "<p id=\"b23\"><i class=\"c1\">red</i></p>",
                "<p id=\"b32\"><i class=\"c1\">still</i> not</p>",
            ]
        );
        assert_eq!(
            render(b"\x1b[38;5;9;1ma\x1b[38;2;1;2;3;4mb"),
            ["<p id=\"b0\"><i class=\"b c9\">a</i><i class=\"b u\">b</i></p>"]
        );
    }

    #[test]
    fn html_and_control_characters_are_escaped() {
        assert_eq!(
            render(b"<script>alert('x')</script>\x1b[2J\0\xff"),
            ["<p id=\"b0\">&lt;script&gt;alert(&#39;x&#39;)&lt;/script&gt;\u{241b}[2J\u{2400}\u{fffd}</p>"]
        );
    }

    #[test]
    fn errors_and_warnings_are_marked() {
        let log = "\u{1b}[31m╷\u{1b}[0m\n\u{1b}[31m│\u{1b}[0m \u{1b}[1;31mError: \u{1b}[0mno\n│ Warning: yes\nan Error: is quoted\n";
        let classes: Vec<_> = Lines::at(0).push(log.as_bytes()).into_iter().map(|line| line.class).collect();
        assert_eq!(classes, ["", "error", "warning", ""]);
    }

    #[test]
    fn overlong_line_is_split() {
        let mut lines = Lines::at(0);
        let cut = lines.push(&vec![b'x'; 3 * MAX_LINE_BYTES / 2]);
        assert_eq!((cut.len(), lines.finish()), (1, None));
    }

    proptest! {
        #[test]
        fn chunk_boundaries_do_not_affect_output(
            text in "(\x1b\\[(1|31|0|39)m|[a-z<>&]|\r|\n|é){0,40}",
            cut in any::<proptest::sample::Index>(),
        ) {
            let bytes = text.as_bytes();
            let (start, end) = bytes.split_at(cut.index(bytes.len() + 1));
            let mut lines = Lines::at(0);
            let mut pieces: Vec<_> = lines.push(start).into_iter().chain(lines.push(end)).collect();
            pieces.extend(lines.finish());
            prop_assert_eq!(pieces.iter().map(Line::element).collect::<Vec<_>>(), render(bytes));
        }
    }
}
