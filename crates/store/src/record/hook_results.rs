//! The results of hooks.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// How the hooks of a stage of the parent run ended. The object's name is the stage's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookResults {
    /// The blob with a check for each hook, masked.
    pub checks: Digest,
}

impl ObjectData for HookResults {
    type Kind = id::HookResults;
}
