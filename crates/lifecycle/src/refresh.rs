//! How much of the real infrastructure a plan reads, and the labels that say so.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Which resources a plan reads from their providers. The variant that reads more is the greater.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Refresh {
    /// None: `-refresh=false`.
    Skipped,
    /// Those that it would update or replace: `-minimal-refresh`.
    Minimal,
    /// All of them.
    #[default]
    Full,
}

/// The words for a plan that did not read every resource.
#[derive(Debug, Clone, Copy)]
pub struct Labels {
    /// Among a run's modes.
    pub mode: &'static str,
    /// In a title or a commit status.
    pub tag: &'static str,
    /// After "the plan".
    pub predicate: &'static str,
    /// See [`Refresh::remark`].
    warning: &'static str,
}

impl Refresh {
    /// Whether the plan can show every change that was made outside Terraform.
    pub fn is_full(&self) -> bool {
        *self == Self::Full
    }

    /// The argument of `terraform plan`.
    pub const fn argument(self) -> Option<&'static str> {
        match self {
            Self::Skipped => Some("-refresh=false"),
            Self::Minimal => Some("-minimal-refresh"),
            Self::Full => None,
        }
    }

    /// What the engine does with that argument. A minimal refresh reads no resource that is to be destroyed.
    #[must_use]
    pub const fn effect(self, is_destroy: bool) -> Self {
        match self {
            Self::Minimal if is_destroy => Self::Skipped,
            _ => self,
        }
    }

    /// The value of `refresh` in the config file.
    pub fn setting(self) -> Value {
        match self {
            Self::Skipped => false.into(),
            Self::Minimal => "minimal".into(),
            Self::Full => true.into(),
        }
    }

    /// The line for the log and the review of a plan that was asked for this refresh, and had the refresh `used`.
    pub const fn remark(self, used: Self) -> Option<&'static str> {
        match (self, used.labels()) {
            (_, Some(labels)) => Some(labels.warning),
            (Self::Minimal, None) => {
                Some("Every resource is refreshed: only Terraform 1.17 and later have -minimal-refresh")
            }
            (Self::Skipped | Self::Full, None) => None,
        }
    }

    /// `None` for a full refresh, which has no label.
    pub const fn labels(self) -> Option<Labels> {
        match self {
            Self::Skipped => Some(Labels {
                mode: "without refresh",
                tag: "not refreshed",
                predicate: "was not refreshed",
                warning: "Not refreshed: changes made outside Terraform are not shown",
            }),
            Self::Minimal => Some(Labels {
                mode: "minimal refresh",
                tag: "minimal refresh",
                predicate: "had a minimal refresh",
                warning: "Minimal refresh: changes made outside Terraform are shown only for resources to update or replace",
            }),
            Self::Full => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Refresh::{Full, Minimal, Skipped};

    #[test]
    fn minimal_refresh_of_a_destroy_reads_nothing() {
        assert_eq!([Skipped, Minimal, Full].map(|one| one.effect(true)), [Skipped, Skipped, Full]);
        assert_eq!([Skipped, Minimal, Full].map(|one| one.effect(false)), [Skipped, Minimal, Full]);
    }
}
