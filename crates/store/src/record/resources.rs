//! The resources that a removed or held workspace still manages.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Why a workspace is not empty. It displays as the object of "the workspace has".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Resources {
    /// Its current state has this many managed resources, at least one.
    Counted(usize),
    /// A backend stores its state, and its last apply was not a complete destroy.
    InBackend,
    /// An apply is in progress.
    Applying,
    /// Its state is encrypted, unreadable, or possibly incomplete.
    Unknown,
}

impl Resources {
    /// The number of resources, if it is known.
    pub const fn count(self) -> Option<usize> {
        match self {
            Self::Counted(count) => Some(count),
            Self::InBackend | Self::Applying | Self::Unknown => None,
        }
    }
}

impl fmt::Display for Resources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Counted(count) => f.write_str(&text::count(*count, "resource")),
            Self::InBackend => f.write_str("an unknown number of resources in its backend"),
            Self::Applying => f.write_str("the resources of an apply in progress"),
            Self::Unknown => f.write_str("an unknown number of resources"),
        }
    }
}
