use jiff::Timestamp;
use lifecycle::Backing;
use lifecycle::id::{ConfigurationVersionId, WorkspaceId};
use serde::{Deserialize, Serialize};

use super::vcs::PinnedCommit;
use crate::Digest;

/// A configuration that runs can be made of: a tar.gz in the blobs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigurationVersion {
    /// Which.
    pub id: ConfigurationVersionId,
    /// Whose.
    pub workspace: WorkspaceId,
    /// Where it came from: `tfe-api`, `terraform+cloud`, `git`, …
    pub source: String,
    /// Whether its content is there.
    pub status: ConfigurationStatus,
    /// The commit that it was taken from.
    pub commit: Option<Commit>,
    /// What is to come of it.
    pub purpose: ConfigurationPurpose,
    /// When it was announced.
    pub created_at: Timestamp,
    /// Who announced it; `None` for one that a run took from the source of its workspace.
    pub created_by: Option<String>,
    /// When it was uploaded, or errored.
    pub finished_at: Option<Timestamp>,
    /// Whether the content that was uploaded is still there.
    pub backing: Backing,
}

impl ConfigurationVersion {
    /// The blob with its content, if that is there.
    pub const fn digest(&self) -> Option<Digest> {
        match self.status {
            ConfigurationStatus::Uploaded { digest, .. } if matches!(self.backing, Backing::Kept) => {
                Some(digest)
            }
            _ => None,
        }
    }

    /// Whether it had content, and that was taken away.
    pub const fn is_archived(&self) -> bool {
        !matches!(self.backing, Backing::Kept)
    }
}

/// What is to come of a configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ConfigurationPurpose {
    /// Its runs are plan-only.
    pub speculative: bool,
    /// It is for a saved plan, and counts as the workspace's only once that is applied.
    pub provisional: bool,
    /// A run is queued as soon as its content is there.
    pub auto_queue_runs: bool,
}

/// What users decided about a configuration. An acceptance is final, a rejection is not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// A user with the permission to apply agreed to all of it.
    Accepted,
    /// A run of it was discarded or canceled.
    Rejected,
}

impl Verdict {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Accepted => "accepted",
            Self::Rejected => "rejected",
        }
    }
}

/// Whether a configuration's content is there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigurationStatus {
    /// Not yet.
    Pending,
    /// It is.
    Uploaded {
        /// Of the tar.gz.
        digest: Digest,
        /// Its bytes.
        size: u64,
    },
    /// It could not be taken.
    Errored {
        /// Why.
        message: String,
    },
}

impl ConfigurationStatus {
    /// The word in the API and in records.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Uploaded { .. } => "uploaded",
            Self::Errored { .. } => "errored",
        }
    }
}

/// How taking a configuration ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigurationResult {
    /// Its content is in the blobs.
    Uploaded {
        /// Of the tar.gz.
        digest: Digest,
        /// Its bytes.
        size: u64,
        /// The commit that it was taken from.
        commit: Option<Commit>,
    },
    /// It could not be taken.
    Errored {
        /// Why.
        message: String,
    },
}

/// A commit of a git repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Commit {
    /// The full hash.
    pub sha: String,
    /// The branch or tag that it was found by.
    #[serde(rename = "ref")]
    pub reference: String,
    /// The repository, without credentials.
    pub url: String,
    /// Its message, or the beginning of a long one.
    pub message: Option<String>,
    /// The name of its author.
    pub author: Option<String>,
    /// Where it came from, if it was pinned when its run was queued.
    pub pinned: Option<Box<PinnedCommit>>,
}

/// A configuration to be announced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewConfigurationVersion {
    /// A fresh id, made by the caller.
    pub id: ConfigurationVersionId,
    /// Whose.
    pub workspace: WorkspaceId,
    /// See [`ConfigurationVersion::source`].
    pub source: String,
    /// See [`ConfigurationVersion::purpose`].
    pub purpose: ConfigurationPurpose,
    /// When.
    pub created_at: Timestamp,
    /// See [`ConfigurationVersion::created_by`].
    pub created_by: Option<String>,
}
