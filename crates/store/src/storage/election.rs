//! Decides when a daemon of a cluster may take the leader's lease.
//!
//! No clocks are compared for the lease. A leader trusts it for [`VALID_FOR`] after it sent a renewal, and a follower takes
//! it only after it has watched the same renewal for longer.

use std::time::{Duration, Instant};

use jiff::Timestamp;

use crate::db::{Db, query};
use crate::{Digest, Error};

pub(super) const RENEW_EVERY: Duration = Duration::from_secs(1);
pub(super) const VALID_FOR: Duration = Duration::from_secs(4);
const EXPIRES_AFTER: Duration = Duration::from_secs(5);

/// Identifies a daemon's config files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConfigStamp {
    /// The digest of the files' content.
    pub digest: Digest,
    /// The latest modification time.
    pub changed_at: Timestamp,
}

/// The row of the `cluster` table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LeaseRow {
    /// The leader's address, or `None` if the lease is free.
    pub(super) address: Option<String>,
    pub(super) renewals: i64,
    config: Option<String>,
    config_since: i64,
}

impl LeaseRow {
    /// `None` if the installation is not a cluster.
    pub(super) async fn find(db: &mut Db) -> Result<Option<Self>, Error> {
        if db.tables().await?.iter().any(|table| table == "cluster") {
            Self::read(db).await
        } else {
            Ok(None)
        }
    }

    /// Like [`Self::find`], but assumes that the table exists.
    pub(super) async fn read(db: &mut Db) -> Result<Option<Self>, Error> {
        let Some(row) = query("SELECT * FROM cluster").fetch_optional(db).await? else { return Ok(None) };
        Ok(Some(Self {
            address: row.try_get("address")?,
            renewals: row.try_get("renewals")?,
            config: row.try_get("config")?,
            config_since: row.try_get("config_since")?,
        }))
    }

    /// Whether these config files predate the leader's. Leading with them would undo changes, such as a revoked token.
    pub(super) fn supersedes(&self, own: ConfigStamp) -> bool {
        self.config.as_ref().is_some_and(|digest| *digest != own.digest.to_string())
            && own.changed_at.as_millisecond() < self.config_since
    }
}

/// The lease's status, as observed by a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LeaseStatus {
    /// The holder has renewed the lease since the last poll.
    Renewed,
    /// It may still be valid.
    Held,
    Free,
}

/// The last renewal that a follower saw, and when it first saw it.
#[derive(Debug, Default)]
pub(super) struct Watch(Option<(i64, Instant)>);

impl Watch {
    /// `now` is a time after the row was read.
    pub(super) fn observe(&mut self, row: &LeaseRow, now: Instant) -> LeaseStatus {
        match self.0 {
            _ if row.address.is_none() => LeaseStatus::Free,
            Some((renewals, since)) if renewals == row.renewals => {
                if now.duration_since(since) >= EXPIRES_AFTER { LeaseStatus::Free } else { LeaseStatus::Held }
            }
            earlier => {
                self.0 = Some((row.renewals, now));
                if earlier.is_some() { LeaseStatus::Renewed } else { LeaseStatus::Held }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(address: Option<&str>, renewals: i64) -> LeaseRow {
        let config = Some(Digest::of(b"leader").to_string());
        LeaseRow { address: address.map(str::to_owned), renewals, config, config_since: 2000 }
    }

    #[test]
    fn lease_expires_after_holder_validity_ends() {
        let (mut watch, start) = (Watch::default(), Instant::now());
        assert_eq!(watch.observe(&row(Some("a"), 1), start), LeaseStatus::Held);
        assert_eq!(watch.observe(&row(Some("a"), 1), start + VALID_FOR), LeaseStatus::Held);
        let renewed = start + EXPIRES_AFTER;
        assert_eq!(watch.observe(&row(Some("a"), 2), renewed), LeaseStatus::Renewed);
        assert_eq!(watch.observe(&row(Some("a"), 2), renewed + VALID_FOR), LeaseStatus::Held);
        assert_eq!(watch.observe(&row(Some("a"), 2), renewed + EXPIRES_AFTER), LeaseStatus::Free);
    }

    #[test]
    fn released_lease_is_immediately_free() {
        assert_eq!(Watch::default().observe(&row(None, 7), Instant::now()), LeaseStatus::Free);
    }

    #[test]
    fn only_older_differing_config_is_superseded() {
        let stamp = |content: &str, second| ConfigStamp {
            digest: Digest::of(content.as_bytes()),
            changed_at: Timestamp::from_second(second).unwrap(),
        };
        assert!(row(None, 1).supersedes(stamp("other", 1)));
        assert!(!row(None, 1).supersedes(stamp("other", 3)));
        assert!(!row(None, 1).supersedes(stamp("leader", 1)));
        assert!(!LeaseRow { config: None, ..row(None, 0) }.supersedes(stamp("other", 1)));
    }
}
