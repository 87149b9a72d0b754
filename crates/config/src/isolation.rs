//! The `isolation` setting.

use std::path::Path;

use crate::text::{FromText, ValueError};

/// Whether runs are sandboxed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum IsolationMode {
    /// Isolate runs as far as the kernel supports.
    #[default]
    On,
    /// Refuse to start unless the kernel supports full isolation.
    Required,
    /// Disable isolation.
    Off,
}

impl FromText for IsolationMode {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        match text {
            "on" => Ok(Self::On),
            "required" => Ok(Self::Required),
            "off" => Ok(Self::Off),
            _ => Err(ValueError::new(
                "not an isolation mode",
                "write \"on\", \"required\" (the daemon does not start without kernel support) or \"off\"",
            )),
        }
    }
}
