//! The payload of a Microsoft Teams workflow's webhook: one Adaptive Card.

use serde_json::{Value, json};

use crate::message::{Link, Message, Span};

/// The first version with `RichTextBlock`. Workflows have refused versions after 1.4.
const CARD_VERSION: &str = "1.2";

/// All text is in `TextRun` elements, because a `TextBlock` would read a user's text as Markdown.
pub(crate) fn payload(message: &Message) -> Value {
    let block = |line: &Vec<Span>| json!({ "type": "RichTextBlock", "spacing": "small", "inlines": Value::from_iter(line.iter().map(run)) });
    json!({
        "type": "message",
        "attachments": [{
            "contentType": "application/vnd.microsoft.card.adaptive",
            "contentUrl": null,
            "content": {
                "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
                "type": "AdaptiveCard",
                "version": CARD_VERSION,
                "body": Value::from_iter(message.lines.iter().map(block)),
                "actions": Value::from_iter(message.buttons.iter().map(action)),
            },
        }],
    })
}

fn run(span: &Span) -> Value {
    match span {
        Span::Text(text) => json!({ "type": "TextRun", "text": literal(text) }),
        Span::Quote(text) => json!({ "type": "TextRun", "text": literal(text), "fontType": "monospace" }),
        Span::Bold(text) => json!({ "type": "TextRun", "text": text, "weight": "bolder" }),
        Span::Link(link) => {
            json!({ "type": "TextRun", "text": link.label, "color": "accent", "selectAction": action(link) })
        }
    }
}

/// A card replaces `{{DATE(…)}}` and `{{TIME(…)}}`, unless a space follows the braces.
fn literal(text: &str) -> String {
    text.replace("{{DATE(", "{{ DATE(").replace("{{TIME(", "{{ TIME(")
}

fn action(Link { label, url }: &Link) -> Value {
    json!({ "type": "Action.OpenUrl", "title": label, "url": url })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_daemons_links_are_actions() {
        let text = "[x](https://x) <at>all</at>";
        let sent = payload(&Message::about("Drift", "net", "https://s/w", text).button("Run", "https://s/r"));
        let card = &sent["attachments"][0]["content"];
        assert_eq!(card["body"][0]["inlines"][2]["selectAction"]["url"], "https://s/w");
        assert_eq!(card["body"][1]["inlines"], json!([{ "type": "TextRun", "text": text }]));
        assert_eq!(
            card["actions"],
            json!([{ "type": "Action.OpenUrl", "title": "Run", "url": "https://s/r" }])
        );
    }

    #[test]
    fn quote_calls_no_function() {
        let sent = payload(&Message::plain("").quote("**a** {{DATE(2017-02-14T06:00:00Z)}}"));
        let run = json!({ "type": "TextRun", "text": "**a** {{ DATE(2017-02-14T06:00:00Z)}}", "fontType": "monospace" });
        assert_eq!(sent["attachments"][0]["content"]["body"][0]["inlines"], json!([run]));
    }

    #[test]
    fn card_fits_even_if_teams_escapes_every_character() {
        let sent = payload(&Message::plain("").quote(&("<".repeat(94) + "\n").repeat(1000))).to_string();
        assert!(sent.replace('<', "\\u003c").len() < 24_000, "{}", sent.len());
    }
}
