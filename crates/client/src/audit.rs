//! The audit log.

use jiff::Timestamp;
use wire::{AuditLine, AuditSentences, AuditTopic};

use crate::{Client, ClientError};

/// Selects entries of the audit log. Empty text selects all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditFilter {
    /// The user who acted.
    pub user: String,
    /// The kind of action.
    pub topic: Option<AuditTopic>,
    /// Names or patterns of workspaces, separated by commas.
    pub workspace: String,
    /// The earliest time.
    pub since: Option<Timestamp>,
    /// The time before which entries were written.
    pub until: Option<Timestamp>,
    /// Words that an entry must all have.
    pub text: String,
    /// Whether reads of states and plans are included without their topic being asked for.
    pub includes_reads: bool,
}

impl Client {
    /// The selected entries before a cursor, as sentences, newest first.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner or an auditor.
    pub async fn audit_sentences(
        &self,
        filter: &AuditFilter,
        before: Option<&str>,
    ) -> Result<AuditSentences, ClientError> {
        let topic = AuditTopic::ALL.iter().find(|(topic, ..)| Some(*topic) == filter.topic);
        let time = |time: Option<Timestamp>| time.map(|time| time.to_string()).unwrap_or_default();
        let mut query = vec![
            ("before", before.unwrap_or_default().to_owned()),
            ("user", filter.user.clone()),
            ("topic", topic.map(|(_, name, _)| (*name).to_owned()).unwrap_or_default()),
            ("workspace", filter.workspace.clone()),
            ("since", time(filter.since)),
            ("until", time(filter.until)),
            ("reads", filter.includes_reads.to_string()),
            ("q", filter.text.clone()),
        ];
        query.retain(|(_, value)| !value.is_empty());
        self.get_json(self.extension_url(["audit-log", "sentences"]), &query).await
    }

    /// The next entries after a cursor, oldest first. An empty list marks the end. `workspaces` are patterns, and none selects all.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner or an auditor.
    pub async fn audit_lines(
        &self,
        after: Option<&str>,
        since: Option<Timestamp>,
        workspaces: &[String],
    ) -> Result<Vec<AuditLine>, ClientError> {
        let url = self.extension_url(["audit-log"]);
        let query = [
            ("after", after.map(str::to_owned)),
            ("since", since.map(|since| since.to_string())),
            ("workspace", (!workspaces.is_empty()).then(|| workspaces.join(","))),
        ];
        let query: Vec<_> = query.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let lines = self.bytes(url.clone(), &query).await?;
        let entries = serde_json::Deserializer::from_slice(&lines).into_iter();
        entries.collect::<Result<_, _>>().map_err(|error| self.unexpected(&url, error))
    }
}
