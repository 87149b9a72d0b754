//! Detects a configuration's state backend.
//!
//! A wrong guess could lose or misplace state, so unparsable code that might declare a backend is an error. All other
//! errors are left to `terraform init`, which has better diagnostics.

mod json;
mod native;

use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::Path;

use crate::error::Error;
use crate::evidence::Local;
use crate::module_files::{is_override, stem};
use crate::report::DetectedStorage;

/// A backend declared in a `terraform` block.
#[derive(Clone, Debug, PartialEq, Eq)]
enum DeclaredBackend {
    /// `cloud {}`.
    Cloud,
    /// `backend "local" {}` with a relative path, whose state would be deleted with the working directory.
    LocalInside(Local),
    /// Any other `backend`, by its label.
    Backend(String),
}

/// A parse error and its line.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ParseError {
    line: usize,
    reason: String,
}

/// How a configuration's state is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BackendMode {
    /// An external backend of this type stores the state.
    Backend(String),
    /// The daemon stores the state, because no backend is declared.
    Daemon,
    /// The daemon stores the state, and the override `file` replaces the declared backend with `backend "local" {}`.
    DaemonOverride { of: ReplacedBackend, file: OsString },
}

impl BackendMode {
    /// Whether the configuration has a `cloud` block or the `remote` backend.
    pub(crate) fn is_remote(&self) -> bool {
        matches!(self, Self::DaemonOverride { of: ReplacedBackend::Cloud | ReplacedBackend::Remote, .. })
    }

    /// Returns the state's storage, a description of any replaced remote backend, and the local backend's arguments.
    pub(crate) fn storage(&self) -> (DetectedStorage, Option<&'static str>, Local) {
        match self {
            Self::Backend(kind) => {
                (DetectedStorage::ByBackend { kind: kind.clone() }, None, Local::default())
            }
            Self::Daemon => (DetectedStorage::ByDaemon, None, Local::default()),
            Self::DaemonOverride { of: ReplacedBackend::Local(local), .. } => {
                (DetectedStorage::ByDaemon, None, local.clone())
            }
            Self::DaemonOverride { of, .. } => {
                (DetectedStorage::ByDaemon, Some(of.description()), Local::default())
            }
        }
    }
}

/// A declared backend that the daemon replaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ReplacedBackend {
    /// `cloud {}`.
    Cloud,
    /// `backend "remote" {}`.
    Remote,
    /// `backend "local" {}`.
    Local(Local),
}

impl ReplacedBackend {
    pub(crate) const fn description(&self) -> &'static str {
        match self {
            Self::Cloud => "the cloud block",
            Self::Remote => "the backend \"remote\"",
            Self::Local(_) => "the backend \"local\"",
        }
    }
}

/// The content of the generated override file.
pub(crate) const OVERRIDE: &str =
    "# the state of this workspace is kept by signalbox\nterraform {\n  backend \"local\" {}\n}\n";

const OVERRIDE_NAME: &str = "zz_signalbox_override.tf";
const OVERRIDE_SUFFIX: &str = "_signalbox_override.tf";
const MAX_NAME: usize = 255;

/// The error for a path that cannot be classified as absolute or relative.
const PLAIN_PATH: &str = "the path of the backend \"local\" must begin with plain text";

/// Detects the backend of the module that consists of `files` in `root`.
pub(crate) fn detect(root: &Path, files: &[OsString]) -> Result<BackendMode, Error> {
    let mut named = None;
    for name in files {
        // Leave dangling symlinks for Terraform to report.
        let Ok(content) = fs::read(root.join(name)) else { continue };
        let text = String::from_utf8_lossy(&content);
        let read =
            if name.as_encoded_bytes().ends_with(b".json") { json::read(&text) } else { native::read(&text) };
        let found =
            read.map_err(|ParseError { line, reason }| Error::Backend { path: name.into(), line, reason })?;
        // The last declaration wins, as overrides come last. Terraform itself rejects duplicates.
        named = found.into_iter().next_back().or(named);
    }
    let of = match named {
        None => return Ok(BackendMode::Daemon),
        Some(DeclaredBackend::Backend(kind)) if kind != "remote" => return Ok(BackendMode::Backend(kind)),
        Some(DeclaredBackend::Backend(_)) => ReplacedBackend::Remote,
        Some(DeclaredBackend::Cloud) => ReplacedBackend::Cloud,
        Some(DeclaredBackend::LocalInside(local)) => ReplacedBackend::Local(local),
    };
    Ok(BackendMode::DaemonOverride { of, file: override_name(files)? })
}

/// The workspace that a `cloud` block or the `remote` backend names.
pub(crate) fn remote_name(root: &Path, files: &[OsString]) -> Option<String> {
    files.iter().rev().find_map(|name| {
        let text = fs::read_to_string(root.join(name)).ok()?;
        if name.as_encoded_bytes().ends_with(b".json") {
            json::remote_name(&text)
        } else {
            native::remote_name(&text)
        }
    })
}

/// Picks a file name that sorts after all existing overrides, which Terraform merges in byte order.
fn override_name(files: &[OsString]) -> Result<OsString, Error> {
    let last = files.iter().filter(|name| is_override(name)).max();
    let Some(last) = last.filter(|last| last.as_os_str() >= OsStr::new(OVERRIDE_NAME)) else {
        return Ok(OVERRIDE_NAME.into());
    };
    // `x_override_…` comes after `x_override.…`
    let mut name = stem(last.as_bytes()).unwrap_or_default().to_owned();
    name.extend_from_slice(OVERRIDE_SUFFIX.as_bytes());
    if name.len() > MAX_NAME {
        return Err(Error::OverrideName { path: last.into() });
    }
    Ok(OsString::from_vec(name))
}

/// Whether unparsable text might declare a backend.
fn may_declare_backend(text: &str) -> bool {
    text.contains("backend") || text.contains("cloud")
}

#[cfg(test)]
mod tests;
