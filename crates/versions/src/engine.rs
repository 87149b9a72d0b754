use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The program that carries out what a terraform configuration says.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Engine {
    /// HashiCorp's.
    #[default]
    Terraform,
    /// OpenTofu, its fork.
    Tofu,
}

impl Engine {
    /// All of them.
    pub const ALL: [Self; 2] = [Self::Terraform, Self::Tofu];

    /// The word for it in settings, which is the name of its program.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Terraform => "terraform",
            Self::Tofu => "tofu",
        }
    }

    /// Its name, for people.
    pub const fn title(self) -> &'static str {
        match self {
            Self::Terraform => "Terraform",
            Self::Tofu => "OpenTofu",
        }
    }
}

impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// There is no engine of that name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("unknown engine: use terraform or tofu")]
pub struct NoSuchEngine;

impl FromStr for Engine {
    type Err = NoSuchEngine;

    fn from_str(text: &str) -> Result<Self, NoSuchEngine> {
        Self::ALL.into_iter().find(|engine| engine.as_str() == text).ok_or(NoSuchEngine)
    }
}
