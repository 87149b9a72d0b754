//! The file behind a version of a configuration or of a state ("backing data" in the API). Who finds a secret in one takes it away;
//! the record that there was one stays.

use std::str::FromStr;

use thiserror::Error;

use crate::id::RunId;

/// Whether the file is there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Backing {
    /// It is.
    #[default]
    Kept,
    /// Nobody gets it, and it can be brought back.
    SoftDeleted,
    /// It is gone for good.
    Deleted,
}

/// What can be done about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BackingChange {
    /// Give it to nobody any more.
    SoftDelete,
    /// Bring it back.
    Restore,
    /// Remove it for good, after it was soft-deleted.
    Delete,
    /// Remove it for good, at once.
    Archive,
}

/// What needs the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BackingUse {
    /// The next run does: it is the current one.
    Current,
    /// This run does, which is not over.
    Run(RunId),
}

/// Why it stays as it is. Clients look for the first words.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum BackingRefused {
    /// See [`BackingUse::Current`].
    #[error("transition not allowed: {what} could not be {done} because it is current")]
    Current {
        /// Of what.
        what: &'static str,
        /// What was wanted.
        done: &'static str,
    },
    /// See [`BackingUse::Run`].
    #[error("transition not allowed: {0} uses it, and has not finished")]
    InUse(RunId),
    /// It is gone, or was never there.
    #[error("transition not allowed: its content was permanently deleted")]
    Gone,
    /// It has to be soft-deleted first.
    #[error("transition not allowed: its content is in use; soft-delete it first (soft_delete_backing_data)")]
    NotDeleted,
}

impl Backing {
    /// How it is after the change. `what` is whose file it is, in words; `used` is what needs it. Doing again what was done changes
    /// nothing.
    ///
    /// # Errors
    /// [`BackingRefused`]: it stays as it is.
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
            (_, Restore) => Ok(Self::Kept),
            (Self::Kept, Delete) => Err(BackingRefused::NotDeleted),
            (Self::SoftDeleted, SoftDelete) => Ok(Self::SoftDeleted),
            (Self::SoftDeleted, Delete | Archive) => Ok(Self::Deleted),
            (Self::Kept, SoftDelete | Archive) => match used {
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

    /// The word in records.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Kept => "kept",
            Self::SoftDeleted => "soft_deleted",
            Self::Deleted => "deleted",
        }
    }
}

/// A text that is no word for it.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{0:?} is not a known backing data status")]
pub struct UnknownBacking(String);

impl FromStr for Backing {
    type Err = UnknownBacking;

    fn from_str(text: &str) -> Result<Self, UnknownBacking> {
        let all = [Self::Kept, Self::SoftDeleted, Self::Deleted];
        all.into_iter().find(|one| one.as_str() == text).ok_or_else(|| UnknownBacking(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_needed_stays_and_what_is_gone_does_not_come_back() {
        use Backing::{Deleted, Kept, SoftDeleted};
        use BackingChange::{Archive, Delete, Restore, SoftDelete};
        let run = RunId::from_entropy([1; 16]);
        let current = |done| Err(BackingRefused::Current { what: "state", done });
        let (by_run, next) = (Some(BackingUse::Run(run)), Some(BackingUse::Current));
        let table = [
            (Kept, SoftDelete, None, Ok(SoftDeleted)),
            (Kept, SoftDelete, next, current("deleted")),
            (Kept, SoftDelete, by_run, Err(BackingRefused::InUse(run))),
            (Kept, Archive, None, Ok(Deleted)),
            (Kept, Archive, next, current("archived")),
            (Kept, Archive, by_run, Err(BackingRefused::InUse(run))),
            (Kept, Delete, None, Err(BackingRefused::NotDeleted)),
            (Kept, Restore, None, Ok(Kept)),
            (SoftDeleted, Restore, None, Ok(Kept)),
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
