//! A chat message, in no service's markup.

// Together, these keep a Slack section under 3,000 characters and a Teams card under 28 KB, also after escaping.
const MAX_SPAN_BYTES: usize = 500;
const MAX_TEXT_BYTES: usize = 3000;
const MAX_LINES: usize = 32;

/// A message of bounded size. Text that does not fit is cut off.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    pub(crate) lines: Vec<Vec<Span>>,
    /// The links below the text.
    pub(crate) buttons: Vec<Link>,
    /// How many more bytes of text fit.
    room: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Span {
    Text(String),
    Bold(String),
    Link(Link),
    /// A whole line of a program's output.
    Quote(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Link {
    pub(crate) label: String,
    /// A page of this daemon.
    pub(crate) url: String,
}

impl Span {
    pub(crate) fn link(label: &str, url: &str) -> Self {
        Self::Link(Link { label: label.to_owned(), url: url.to_owned() })
    }

    fn text_mut(&mut self) -> &mut String {
        match self {
            Self::Text(text)
            | Self::Bold(text)
            | Self::Quote(text)
            | Self::Link(Link { label: text, .. }) => text,
        }
    }
}

impl Message {
    /// A message of only this text.
    pub fn plain(text: &str) -> Self {
        Self::empty().text(text)
    }

    /// A message about `subject`, which links to the page at `url`.
    pub fn about(title: &str, subject: &str, url: &str, details: &str) -> Self {
        Self::headed(title, Span::link(subject, url)).text(details)
    }

    const fn empty() -> Self {
        Self { lines: Vec::new(), buttons: Vec::new(), room: MAX_TEXT_BYTES }
    }

    pub(crate) fn headed(title: &str, subject: Span) -> Self {
        Self::empty().line([Span::Bold(title.to_owned()), Span::Text(" in ".to_owned()), subject])
    }

    /// Adds each line of `text`.
    pub(crate) fn text(self, text: &str) -> Self {
        text.lines().fold(self, |message, line| message.line([Span::Text(line.to_owned())]))
    }

    /// Adds each line of a program's output, to be shown exactly as it is.
    pub(crate) fn quote(self, output: &str) -> Self {
        output.lines().fold(self, |message, line| message.line([Span::Quote(line.to_owned())]))
    }

    pub(crate) fn line(mut self, spans: impl IntoIterator<Item = Span>) -> Self {
        let line = Vec::from_iter(spans.into_iter().filter_map(|span| self.fit(span)));
        if !line.is_empty() && self.lines.len() < MAX_LINES {
            self.lines.push(line);
        }
        self
    }

    pub(crate) fn button(mut self, label: &str, url: &str) -> Self {
        self.buttons.push(Link { label: label.to_owned(), url: url.to_owned() });
        self
    }

    fn fit(&mut self, mut span: Span) -> Option<Span> {
        let (text, most) = (span.text_mut(), self.room.min(MAX_SPAN_BYTES));
        if text.is_empty() || most == 0 {
            return None;
        }
        *text = text::escaped(text);
        if text.len() > most {
            text.truncate(text.floor_char_boundary(most));
            text.push('…');
        }
        self.room = self.room.saturating_sub(text.len());
        Some(span)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_printable_and_bounded() {
        let message = Message::plain(&format!("a\u{202e}b\n\n{}", "é".repeat(300)));
        let expected = ["a\\u{202e}b".to_owned(), "é".repeat(250) + "…"];
        assert_eq!(message.lines, expected.map(|text| vec![Span::Text(text)]));
        assert_eq!(Message::plain(&"x\n".repeat(100)).lines.len(), MAX_LINES);
        assert_eq!(Message::plain(&("x".repeat(500) + "\n").repeat(10)).lines.len(), 6);
    }
}
