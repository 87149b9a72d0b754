//! Lists the entries of the audit log as sentences, newest first.

use jiff::Timestamp;
use store::AuditCursor;
use wire::{AuditSentence, AuditSentences, AuditTopic};

use super::entries::{line, parameter, text_parameter};
use super::sentence::sentence;
use super::workspaces::{self, WorkspaceFilter};
use crate::jsonapi::{Parameter, Result};
use crate::operation::{AuthorizedRequest, OnDaemon, Plain};

pub(in crate::extensions) const PARAMETERS: [Parameter; 8] = [
    Parameter::new("before", "The `next` of the previous page."),
    Parameter::new("user", "Selects what this user did."),
    Parameter::new("topic", "Selects one kind of action, such as approvals."),
    workspaces::PARAMETER,
    Parameter::new("since", "The earliest time, in RFC 3339 format."),
    Parameter::new("until", "The time before which entries were written, in RFC 3339 format."),
    Parameter::new("reads", "With true, includes reads of states and plans."),
    Parameter::new("q", "Selects the entries whose sentence, topic or details have each of these words."),
];

const PAGE_SIZE: usize = 100;
const BATCH_SIZE: u32 = 500;
/// A request that has read this many batches answers with what it has found, so that a rare word cannot keep it busy.
const MAX_BATCHES: usize = 20;

struct Filter<'a> {
    user: &'a str,
    topic: Option<AuditTopic>,
    has_reads: bool,
    words: Vec<String>,
}

impl Filter<'_> {
    fn selects(&self, sentence: &AuditSentence) -> bool {
        let entry = &sentence.line.entry;
        let has_words = || {
            let details = serde_json::to_string(&sentence.line).unwrap_or_default();
            let all = format!("{} {} {details}", sentence.text(), keywords(sentence.topic)).to_lowercase();
            self.words.iter().all(|word| all.contains(word))
        };
        let has_topic = match self.topic {
            // A confirmation can override a freeze too.
            Some(AuditTopic::Overrides) if sentence.line.facts.contains_key("override-freeze") => true,
            Some(topic) => topic == sentence.topic,
            None => self.has_reads || sentence.topic != AuditTopic::Reads,
        };
        (self.user.is_empty() || entry.actor == self.user)
            && has_topic
            && (self.words.is_empty() || has_words())
    }
}

/// What people search for when they mean a topic.
const fn keywords(topic: AuditTopic) -> &'static str {
    match topic {
        AuditTopic::Approvals => "approved approvals confirmed confirmations",
        AuditTopic::Overrides => "overrides overridden",
        _ => "",
    }
}

pub(in crate::extensions) async fn list(
    on: OnDaemon,
    request: AuthorizedRequest,
) -> Result<Plain<AuditSentences>> {
    let store = on.reader.api.store();
    let query = &request.query;
    let filter = Filter {
        user: text_parameter(query, "user")?,
        topic: parameter(query, "topic")?,
        has_reads: parameter(query, "reads")?.unwrap_or_default(),
        words: text_parameter(query, "q")?.split_whitespace().map(str::to_lowercase).collect(),
    };
    let (since, until): (Option<Timestamp>, _) = (parameter(query, "since")?, parameter(query, "until")?);
    let workspaces = WorkspaceFilter::of(query, store).await?;
    // The database skips most other entries.
    let mentioned = if filter.user.is_empty() { workspaces.texts() } else { vec![filter.user.to_owned()] };
    let mut before: Option<AuditCursor> = parameter(query, "before")?;
    let mut page = AuditSentences { entries: Vec::new(), next: None };
    for _ in 0..MAX_BATCHES {
        let mut entries = store.newest_audit_entries(before, until, &mentioned, BATCH_SIZE).await?;
        entries.retain(|entry| since.is_none_or(|since| entry.cursor.at >= since));
        let Some(last) = entries.last() else { return Ok(Plain(page)) };
        before = Some(last.cursor);
        entries.retain(|entry| workspaces.selects(entry));
        for sentence in entries.into_iter().map(line).map(sentence).filter(|one| filter.selects(one)) {
            if page.entries.len() == PAGE_SIZE {
                page.next = page.entries.last().map(|last| last.line.entry.cursor.clone());
                return Ok(Plain(page));
            }
            page.entries.push(sentence);
        }
    }
    page.next = before.map(|cursor| cursor.to_string());
    Ok(Plain(page))
}
