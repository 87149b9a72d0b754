//! The result of rehearsing a provider upgrade.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// What the parent run has installed for its upgrade. It exists even if the plan then failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpgradeResult {
    /// The blob with the [`lifecycle::upgrade::UpgradeReport`], masked.
    pub report: Digest,
}

impl ObjectData for UpgradeResult {
    type Kind = id::UpgradeResult;
}
