//! The engine's record of installed modules, `.terraform/modules/modules.json`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The installed modules.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Manifest {
    /// One record for the root module, and one for each call.
    pub modules: Vec<Record>,
}

/// An installed module.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Record {
    /// The names of the calls that lead to the module, joined by dots.
    pub key: String,
    /// The normalized source. The engine installs the module again if this differs from the call.
    #[serde(default)]
    pub source: String,
    /// The module's directory, relative to the root module.
    pub dir: PathBuf,
}
