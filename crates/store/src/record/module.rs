//! The private module registry. Its records are never changed or deleted.

use lifecycle::id::{self, ModuleId};
use serde::{Deserialize, Serialize};

use super::ObjectData;
use crate::Digest;

/// The parent of a module's versions. It outlives the module's block in the config file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Module {}

impl Module {
    /// The ID of the module with this `NAME/PROVIDER`.
    pub fn id(name: &str) -> ModuleId {
        ModuleId::from_entropy(Digest::of(name.as_bytes()).first_half())
    }
}

impl ObjectData for Module {
    type Kind = id::Module;
}

/// A published version. Its name is the version number, so a unique index prevents a second publication.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModuleVersion {
    /// The tag that published it.
    pub tag: String,
    /// That tag's commit at the time.
    pub commit: String,
    /// The module's directory at the time.
    pub path: String,
    /// Its files, as a `.tar.gz`.
    pub archive: Digest,
}

impl ObjectData for ModuleVersion {
    type Kind = id::ModuleVersion;
}
