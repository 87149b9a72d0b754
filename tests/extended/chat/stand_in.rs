//! Stand-ins for the webhooks of Slack and Microsoft Teams. They note each request that breaks a rule of the service.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::{receiver_with, wait_for};

#[derive(Default)]
struct State {
    /// What the channel shows, with each link as `<URL|label>`.
    posted: Vec<String>,
    problems: Vec<String>,
    closed_until: Option<Instant>,
    /// The `Retry-After` of the next response.
    next_limit: Option<u64>,
}

pub struct Chat {
    pub url: String,
    state: Arc<Mutex<State>>,
}

impl Chat {
    pub fn slack() -> Self {
        Self::start(200, slack_text)
    }

    /// A workflow answers 202 before it posts (github.com/atc0005/go-teams-notify/pull/265), so it also answers that for a card
    /// that it cannot post (github.com/MicrosoftDocs/msteams-docs/issues/11274).
    pub fn teams() -> Self {
        Self::start(202, teams_text)
    }

    fn start(accepted: u16, read: fn(&Value) -> Result<String, &'static str>) -> Self {
        let state = Arc::<Mutex<State>>::default();
        let shared = Arc::clone(&state);
        let url = receiver_with(move |body, signature| {
            let (mut state, now) = (shared.lock().unwrap(), Instant::now());
            if state.closed_until.is_some_and(|until| now < until) || !signature.is_empty() {
                state.problems.push(format!("too early, or signed: {body}"));
            }
            // One message a second, then 429 with `Retry-After` in seconds: docs.slack.dev/apis/web-api/rate-limits.
            let limit = state.next_limit.take();
            state.closed_until = Some(now + Duration::from_secs(limit.unwrap_or(1)));
            match read(&body) {
                Ok(_) if limit.is_some() => return (429, limit),
                Ok(text) => state.posted.push(text),
                Err(why) => state.problems.push(format!("{why}: {body}")),
            }
            (accepted, None)
        });
        Self { url, state }
    }

    pub fn limit_next_request(&self, seconds: u64) {
        self.state.lock().unwrap().next_limit = Some(seconds);
    }

    /// Ends a limit early.
    pub fn lift_limit(&self) {
        self.state.lock().unwrap().closed_until = None;
    }

    /// Waits for `count` messages, and checks that there are no others.
    pub async fn shows(&self, count: usize) -> Vec<String> {
        let posted = wait_for("the chat messages", async || {
            let state = self.state.lock().unwrap();
            assert_eq!(state.problems, [""; 0]);
            (state.posted.len() >= count).then(|| state.posted.clone())
        })
        .await;
        assert_eq!(posted.len(), count, "{posted:#?}");
        posted
    }
}

fn require(holds: bool, problem: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(problem) }
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// docs.slack.dev/reference/block-kit/composition-objects/text-object: 1 to 3,000 characters, in which Slack looks for URLs
/// and mentions unless `verbatim` is set. api.slack.com/docs/attachments: `&`, `<` and `>` are its control characters.
/// A `plain_text` object, which takes no markup, is shown as a code block.
fn slack_text(body: &Value) -> Result<String, &'static str> {
    let mut sections = Vec::new();
    for object in items(&body["blocks"]).map(|block| &block["text"]) {
        let text = object["text"].as_str().unwrap_or_default();
        require((1..=3000).contains(&text.chars().count()), "a section of invalid length")?;
        if object["type"] == "plain_text" {
            require(object["emoji"] == false && !text.contains('<'), "a quote would not be shown as it is")?;
            sections.push(format!("```\n{}\n```", text.replace('`', "'")));
            continue;
        }
        require(object["verbatim"] == true, "a user's URL would become a link")?;
        require(text.split('<').skip(1).all(|rest| rest.starts_with("http://127.0.0.1")), "foreign markup")?;
        sections.push(text.to_owned());
    }
    require(body["text"] == sections.join("\n"), "the fallback differs")?;
    Ok(sections.join("\n"))
}

/// learn.microsoft.com/connectors/teams has the envelope under "Request Body Schema", and the limit of about 28 KB.
fn teams_text(body: &Value) -> Result<String, &'static str> {
    let attachment = &body["attachments"][0];
    let card = &attachment["content"];
    require(body["type"] == "message" && card["type"] == "AdaptiveCard", "not a card")?;
    require(attachment["contentType"] == "application/vnd.microsoft.card.adaptive", "wrong content type")?;
    require(attachment.get("contentUrl") == Some(&Value::Null), "`contentUrl` must be null")?;
    require(body.to_string().len() < 28_000, "too large")?;
    // Text runs need 1.2, and github.com/microsoft/AdaptiveCards/issues/8965 reports that workflows stop at 1.4.
    require(matches!(card["version"].as_str(), Some("1.2" | "1.3" | "1.4")), "unsupported version")?;
    let link =
        |action: &Value| match (action["type"].as_str(), action["url"].as_str(), action["title"].as_str()) {
            (Some("Action.OpenUrl"), Some(url), Some(title)) => Ok(format!("<{url}|{title}>")),
            _ => Err("not a link"),
        };
    let mut lines = Vec::new();
    for block in items(&card["body"]) {
        // Only these read no Markdown: learn.microsoft.com/en-us/adaptive-cards/schema-explorer/text-run.
        require(block["type"] == "RichTextBlock", "a user's text would be read as Markdown")?;
        let runs = items(&block["inlines"]).map(|run| match run.get("selectAction") {
            Some(action) => link(action),
            None => run["text"].as_str().map(str::to_owned).ok_or("a run without text"),
        });
        lines.push(runs.collect::<Result<String, _>>()?);
    }
    lines.extend(items(&card["actions"]).map(link).collect::<Result<Vec<_>, _>>()?);
    Ok(lines.join("\n"))
}
