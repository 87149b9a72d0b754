//! The audit log.

use jiff::Timestamp;
use wire::{AuditEntry, AuditLine};

use crate::http::unexpected;
use crate::{Client, ClientError};

impl Client {
    /// The next entries after a cursor, oldest first. An empty list marks the end.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn audit_log(
        &self,
        after: Option<&str>,
        since: Option<Timestamp>,
    ) -> Result<Vec<AuditEntry>, ClientError> {
        Ok(self.audit_lines(after, since).await?.into_iter().map(|line| line.entry).collect())
    }

    /// The entries before a cursor that contain `text`, newest first. An empty list marks the end.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn newest_audit_lines(
        &self,
        before: Option<&str>,
        text: &str,
    ) -> Result<Vec<AuditLine>, ClientError> {
        let query = [("before", before.unwrap_or_default().to_owned()), ("q", text.to_owned())];
        self.get_json(self.extension_url(["audit-log", "newest"]), &query).await
    }

    /// Like [`Client::audit_log`], but includes each entry's `facts`.
    pub async fn audit_lines(
        &self,
        after: Option<&str>,
        since: Option<Timestamp>,
    ) -> Result<Vec<AuditLine>, ClientError> {
        let url = self.extension_url(["audit-log"]);
        let query = [("after", after.map(str::to_owned)), ("since", since.map(|since| since.to_string()))];
        let query: Vec<_> = query.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let lines = self.bytes(url.clone(), &query).await?;
        let entries = serde_json::Deserializer::from_slice(&lines).into_iter();
        entries.collect::<Result<_, _>>().map_err(|error| unexpected(&url, error))
    }
}
