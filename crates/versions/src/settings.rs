//! A workspace's engine settings.

use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::{Constraint, Engine};

/// The settings that select a workspace's Terraform or OpenTofu binary.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct EngineSettings {
    /// The engine.
    pub engine: Engine,
    /// The version constraint, which selects the newest installed match. `None` selects the binary in `PATH`, or else
    /// the newest version.
    pub terraform_version: Option<Constraint>,
    /// An explicit binary, as a name in `PATH` or an absolute path. Disables version selection and installation.
    pub terraform: Option<PathBuf>,
}

/// Formats the settings as, for example, `terraform ~> 1.11`.
impl fmt::Display for EngineSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.terraform, &self.terraform_version) {
            (Some(program), _) => program.display().fmt(f),
            (None, Some(version)) => write!(f, "{} {version}", self.engine),
            (None, None) => self.engine.fmt(f),
        }
    }
}
