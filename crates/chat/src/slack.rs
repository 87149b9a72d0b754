//! The payload of a Slack incoming webhook.

use serde_json::{Value, json};

use crate::message::{Link, Message, Span};

/// Slack refuses a longer text in a section block.
const MAX_SECTION_BYTES: usize = 3000;

/// Consecutive lines of one kind, escaped.
struct Section {
    is_quote: bool,
    text: String,
}

impl Section {
    /// `verbatim` keeps Slack from finding links and mentions in a user's text. `mrkdwn` has no escape for `*`, `_` and `~`,
    /// which fill errors and masked secrets, so a quote is `plain_text`.
    fn block(&self) -> Value {
        let text = match self.is_quote {
            true => json!({ "type": "plain_text", "text": self.text, "emoji": false }),
            false => json!({ "type": "mrkdwn", "text": self.text, "verbatim": true }),
        };
        json!({ "type": "section", "text": text })
    }

    /// This is always read as markup, so a quote is a code block that its text cannot end.
    fn fallback(&self) -> String {
        match self.is_quote {
            true => format!("```\n{}\n```", self.text.replace('`', "'")),
            false => self.text.clone(),
        }
    }
}

/// Slack shows the blocks. `text` is for push notifications, and for compatible services that ignore blocks.
pub(crate) fn payload(message: &Message) -> Value {
    let buttons = Vec::from_iter(message.buttons.iter().map(link)).join(" · ");
    let lines = message.lines.iter().map(|line| Section {
        is_quote: matches!(line[..], [Span::Quote(_)]),
        text: String::from_iter(line.iter().map(markup)),
    });
    let mut sections: Vec<Section> = Vec::new();
    for line in lines.chain((!buttons.is_empty()).then_some(Section { is_quote: false, text: buttons })) {
        match sections.last_mut() {
            Some(last)
                if last.is_quote == line.is_quote
                    && last.text.len() + line.text.len() < MAX_SECTION_BYTES =>
            {
                last.text.extend(["\n", &line.text]);
            }
            _ => sections.push(line),
        }
    }
    json!({
        "text": Vec::from_iter(sections.iter().map(Section::fallback)).join("\n"),
        "blocks": Value::from_iter(sections.iter().map(Section::block)),
        "unfurl_links": false,
        "unfurl_media": false,
    })
}

fn markup(span: &Span) -> String {
    match span {
        Span::Text(text) | Span::Quote(text) => escaped(text),
        Span::Bold(text) => format!("*{}*", escaped(text)),
        Span::Link(target) => link(target),
    }
}

fn link(Link { label, url }: &Link) -> String {
    format!("<{}|{}>", escaped(url), escaped(label))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_text_is_neither_mention_nor_link() {
        let sent = payload(&Message::about("Drift", "a>b", "https://s/w", "<!channel> & <https://x|y>"));
        let text = "*Drift* in <https://s/w|a&gt;b>\n&lt;!channel&gt; &amp; &lt;https://x|y&gt;";
        assert_eq!(sent["text"], text);
        assert_eq!(sent["blocks"][0]["text"], json!({ "type": "mrkdwn", "text": text, "verbatim": true }));
    }

    #[test]
    fn quote_takes_no_markup() {
        let message =
            Message::plain("Failed").quote("*a* :x: ```\n<!here> https://x").button("Run", "https://s");
        let sent = payload(&message);
        let quote =
            json!({ "type": "plain_text", "text": "*a* :x: ```\n&lt;!here&gt; https://x", "emoji": false });
        assert_eq!(sent["blocks"][1]["text"], quote);
        assert_eq!(sent["text"], "Failed\n```\n*a* :x: '''\n&lt;!here&gt; https://x\n```\n<https://s|Run>");
    }

    #[test]
    fn escaped_text_is_split_into_sections_that_fit() {
        let sent = payload(&Message::plain(&("&".repeat(5000) + "\n").repeat(50)).button("Run", "https://s"));
        let blocks = sent["blocks"].as_array().unwrap();
        let texts = Vec::from_iter(blocks.iter().map(|block| block["text"]["text"].as_str().unwrap()));
        assert_eq!(texts.len(), 6);
        assert!(texts.iter().all(|text| text.len() <= MAX_SECTION_BYTES));
        assert!(texts[5].ends_with("…\n<https://s|Run>"));
    }
}
