//! Where a configuration keeps its state.
//!
//! A wrong guess loses a state or puts it where it does not belong, so there is none: what cannot be read, and could
//! name a backend, is refused. Every other mistake is left to `terraform init`, which says more about it.

mod json;
mod native;

use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::Path;

use serde::Deserialize;

use crate::error::Error;
use crate::module_files::{is_override, stem};
use crate::report::StateKept;

/// What a `terraform` block says of the state.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Named {
    /// `cloud {}`.
    Cloud,
    /// `backend "local" {}` whose file lies in the working directory, and would be lost with it.
    LocalInside(Local),
    /// Any other `backend`, by its label.
    Backend(String),
}

/// Where a local backend keeps its states, as far as that is said: that of the terraform workspace `default`, and the
/// directory of all others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct Local {
    pub(crate) path: Option<String>,
    pub(crate) workspace_dir: Option<String>,
}

/// What cannot be read, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Unclear {
    line: usize,
    reason: String,
}

/// Where the state of a configuration is kept, and what that takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Keeping {
    /// By the backend of this kind.
    Backend(String),
    /// By the daemon: no backend is named.
    Daemon,
    /// By the daemon, once an override file of this name has put `backend "local" {}` in place of what is named.
    DaemonInstead { of: Instead, file: OsString },
}

impl Keeping {
    /// Whether the configuration names a server that keeps the state and runs terraform.
    pub(crate) fn is_for_a_server(&self) -> bool {
        matches!(self, Self::DaemonInstead { of: Instead::Cloud | Instead::Remote, .. })
    }

    /// Who keeps it, what that is in place of where it lies elsewhere, and what is said of the local backend.
    pub(crate) fn by(&self) -> (StateKept, Option<&'static str>, Local) {
        match self {
            Self::Backend(kind) => (StateKept::ByBackend { kind: kind.clone() }, None, Local::default()),
            Self::Daemon => (StateKept::ByDaemon, None, Local::default()),
            Self::DaemonInstead { of: Instead::Local(local), .. } => {
                (StateKept::ByDaemon, None, local.clone())
            }
            Self::DaemonInstead { of, .. } => (StateKept::ByDaemon, Some(of.words()), Local::default()),
        }
    }
}

/// What the daemon keeps the state in place of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Instead {
    /// `cloud {}`.
    Cloud,
    /// `backend "remote" {}`.
    Remote,
    /// `backend "local" {}`.
    Local(Local),
}

impl Instead {
    pub(crate) const fn words(&self) -> &'static str {
        match self {
            Self::Cloud => "the cloud block",
            Self::Remote => "the backend \"remote\"",
            Self::Local(_) => "the backend \"local\"",
        }
    }
}

/// The content of that override file.
pub(crate) const OVERRIDE: &str =
    "# the state of this workspace is kept by signalbox\nterraform {\n  backend \"local\" {}\n}\n";

const OVERRIDE_NAME: &str = "zz_signalbox_override.tf";
const OVERRIDE_SUFFIX: &str = "_signalbox_override.tf";
const MAX_NAME: usize = 255;

/// For a path of which it cannot be told whether it is absolute.
const PLAIN_PATH: &str = "the path of the backend \"local\" must begin with plain text";

/// Where the configuration whose `files` lie in `root` keeps its state.
pub(crate) fn keeping(root: &Path, files: &[OsString]) -> Result<Keeping, Error> {
    let mut named = None;
    for name in files {
        // terraform says better what is wrong with a link that leads nowhere
        let Ok(content) = fs::read(root.join(name)) else { continue };
        let text = String::from_utf8_lossy(&content);
        let read =
            if name.as_encoded_bytes().ends_with(b".json") { json::read(&text) } else { native::read(&text) };
        let found =
            read.map_err(|Unclear { line, reason }| Error::Backend { path: name.into(), line, reason })?;
        // of several in one file terraform refuses all, and an override takes the place of all before it
        named = found.into_iter().next_back().or(named);
    }
    let of = match named {
        None => return Ok(Keeping::Daemon),
        Some(Named::Backend(kind)) if kind != "remote" => return Ok(Keeping::Backend(kind)),
        Some(Named::Backend(_)) => Instead::Remote,
        Some(Named::Cloud) => Instead::Cloud,
        Some(Named::LocalInside(local)) => Instead::Local(local),
    };
    Ok(Keeping::DaemonInstead { of, file: override_name(files)? })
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

/// A name that terraform reads after all override files that there are: it takes them in the order of their bytes.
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

/// Whether a text that cannot be read could name a backend.
fn could_name_one(text: &str) -> bool {
    text.contains("backend") || text.contains("cloud")
}

#[cfg(test)]
mod tests;
