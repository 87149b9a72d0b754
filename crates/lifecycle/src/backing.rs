//! The backing data of a configuration or state version. Users can delete the file, for example if it contains a
//! secret, while the version's record remains.

use std::str::FromStr;

use thiserror::Error;

use crate::id::RunId;

/// The status of a version's backing data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Backing {
    /// The data is available.
    #[default]
    Available,
    /// The data is inaccessible, but can be restored.
    SoftDeleted,
    /// The data is permanently deleted.
    Deleted,
}

/// An operation on backing data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BackingChange {
    /// Make the data inaccessible.
    SoftDelete,
    /// Restore soft-deleted data.
    Restore,
    /// Permanently delete soft-deleted data.
    Delete,
    /// Permanently delete the data without soft-deleting it first.
    Archive,
}

/// The reason why backing data is still needed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BackingUse {
    /// This is the current version, which the next run needs.
    Current,
    /// An unfinished run uses the data.
    Run(RunId),
}

/// A rejected operation on backing data. Clients match on the start of the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum BackingRefused {
    /// See [`BackingUse::Current`].
    #[error("transition not allowed: {what} could not be {done} because it is current")]
    Current {
        /// The kind of version.
        what: &'static str,
        /// The attempted operation, such as `archived`.
        done: &'static str,
    },
    /// See [`BackingUse::Run`].
    #[error("transition not allowed: {0} uses it, and has not finished")]
    InUse(RunId),
    /// The data was permanently deleted, or never existed.
    #[error("transition not allowed: its content was permanently deleted")]
    Gone,
    /// The data must be soft-deleted first.
    #[error("transition not allowed: its content is in use; soft-delete it first (soft_delete_backing_data)")]
    NotDeleted,
}

impl Backing {
    /// Returns the status after `change`. Idempotent. `what` names the kind of version for error messages, and `used`
    /// is its current use, if any.
    ///
    /// # Errors
    /// [`BackingRefused`] if the transition is not allowed.
    pub fn change(
        self,
        change: BackingChange,
        what: &'static str,
        used: Option<BackingUse>,
    ) -> Result<Self, BackingRefused> {
        use BackingChange::{Archive, Delete, Restore, SoftDelete};
        match (self, change) {
            (Self::Deleted, Archive | Delete) => Ok(Self::Deleted),
            (Self::Deleted, SoftDelete | Restore) => Err(BackingRefused::Gone),
            (_, Restore) => Ok(Self::Available),
            (Self::Available, Delete) => Err(BackingRefused::NotDeleted),
            (Self::SoftDeleted, SoftDelete) => Ok(Self::SoftDeleted),
            (Self::SoftDeleted, Delete | Archive) => Ok(Self::Deleted),
            (Self::Available, SoftDelete | Archive) => match used {
                Some(BackingUse::Current) => {
                    let done = if change == Archive { "archived" } else { "deleted" };
                    Err(BackingRefused::Current { what, done })
                }
                Some(BackingUse::Run(run)) => Err(BackingRefused::InUse(run)),
                None if change == Archive => Ok(Self::Deleted),
                None => Ok(Self::SoftDeleted),
            },
        }
    }

    /// The name used in storage.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Available => "kept",
            Self::SoftDeleted => "soft_deleted",
            Self::Deleted => "deleted",
        }
    }
}

/// An unrecognized backing data status.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{0:?} is not a known backing data status")]
pub struct UnknownBacking(String);

impl FromStr for Backing {
    type Err = UnknownBacking;

    fn from_str(text: &str) -> Result<Self, UnknownBacking> {
        let all = [Self::Available, Self::SoftDeleted, Self::Deleted];
        all.into_iter().find(|one| one.as_str() == text).ok_or_else(|| UnknownBacking(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backing_data_transitions_match_table() {
        use Backing::{Available, Deleted, SoftDeleted};
        use BackingChange::{Archive, Delete, Restore, SoftDelete};
        let run = RunId::from_entropy([1; 16]);
        let current = |done| Err(BackingRefused::Current { what: "state", done });
        let (by_run, next) = (Some(BackingUse::Run(run)), Some(BackingUse::Current));
        let table = [
            (Available, SoftDelete, None, Ok(SoftDeleted)),
            (Available, SoftDelete, next, current("deleted")),
            (Available, SoftDelete, by_run, Err(BackingRefused::InUse(run))),
            (Available, Archive, None, Ok(Deleted)),
            (Available, Archive, next, current("archived")),
            (Available, Archive, by_run, Err(BackingRefused::InUse(run))),
            (Available, Delete, None, Err(BackingRefused::NotDeleted)),
            (Available, Restore, None, Ok(Available)),
            (SoftDeleted, Restore, None, Ok(Available)),
            (SoftDeleted, Delete, None, Ok(Deleted)),
            (SoftDeleted, Archive, None, Ok(Deleted)),
            (Deleted, Restore, None, Err(BackingRefused::Gone)),
            (Deleted, SoftDelete, None, Err(BackingRefused::Gone)),
            (Deleted, Delete, None, Ok(Deleted)),
        ];
        for (from, change, used, expected) in table {
            assert_eq!(from.change(change, "state", used), expected, "{from:?} {change:?} {used:?}");
        }
    }
}
