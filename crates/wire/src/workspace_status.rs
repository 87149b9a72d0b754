//! Whether a workspace's infrastructure has its code.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How a workspace's infrastructure relates to its code.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct WorkspaceStatus {
    /// The finding.
    pub currency: Currency,
    /// A few words that follow its label, such as `with its branch`.
    pub remark: String,
    /// The ID of the run that shows it.
    pub run: Option<String>,
}

/// The findings of a [`WorkspaceStatus`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Currency {
    /// No commit and no plan has anything left to apply.
    UpToDate,
    /// A commit, or the last plan, is not applied.
    Behind,
    /// A user has paused auto-apply.
    Paused,
    /// An apply failed or was canceled midway, and no run of the whole configuration has succeeded since.
    PartlyApplied,
    /// An `after_apply` hook of the last apply failed.
    HookFailed,
    /// The last run destroyed all resources.
    Destroyed,
    /// The last plan failed, there is none, or the repository cannot be fetched.
    #[default]
    #[serde(other)]
    Unknown,
}

impl Currency {
    /// The finding in a word or two.
    pub const fn label(self) -> &'static str {
        match self {
            Self::UpToDate => "Up to date",
            Self::Behind => "Behind",
            Self::Paused => "Paused",
            Self::PartlyApplied => "Partly applied",
            Self::HookFailed => "Hook failed",
            Self::Destroyed => "Destroyed",
            Self::Unknown => "Unknown",
        }
    }
}
