//! The `isolation` setting.

use std::path::Path;

use crate::text::{Fault, FromText};

/// Whether the code of runs is kept from what is not theirs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum IsolationMode {
    /// As far as the kernel can.
    #[default]
    On,
    /// Wholly: the daemon does not start where the kernel can't.
    Required,
    /// Not at all.
    Off,
}

impl FromText for IsolationMode {
    fn from_text(text: &str, _: &Path) -> Result<Self, Fault> {
        match text {
            "on" => Ok(Self::On),
            "required" => Ok(Self::Required),
            "off" => Ok(Self::Off),
            _ => Err(Fault::new(
                "not an isolation mode",
                "write \"on\", \"required\" (the daemon does not start without kernel support) or \"off\"",
            )),
        }
    }
}
