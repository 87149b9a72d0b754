//! The two steps that rehearse an upgrade: one before the providers are installed, and one after `terraform init`.
//!
//! The first removes the named providers from the run's copy of the lock file. The cache and the engine then select their newest
//! versions, as in any root that has not locked them. `init -upgrade` would move all providers, and download each in every run.

mod platforms;
mod release;
mod render;
mod report;

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use lifecycle::upgrade::Upgrade;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use versions::LOCK_FILE;

use self::render::{Block, render};
use crate::error::{Bypass, Error};
use crate::lock_file::LockFile;
use crate::request::InstallRequest;
use crate::workdir;

/// The input of both steps. It contains tokens.
#[derive(Serialize, Deserialize)]
pub struct UpgradeRequest {
    /// How the run installs providers.
    pub install: InstallRequest,
    /// What it upgrades.
    pub upgrade: Upgrade,
    /// Where the first step leaves the old lock file for the second. The run's code must be unable to write it.
    pub original: PathBuf,
    /// Receives the [`lifecycle::upgrade::UpgradeReport`].
    pub report: PathBuf,
}

/// Runs the first step for the JSON [`UpgradeRequest`] in a file.
pub fn run_unlock(request: &Path) -> ExitCode {
    run(request, |UpgradeRequest { install, upgrade, original, .. }| {
        // A plan that was lost in a power failure runs again, with the lock file that it has edited.
        if !original.exists() {
            write_json(original, &install.read(Path::new(LOCK_FILE))?)?;
        }
        let Some(text) = read_json::<Option<String>>(original)? else { return Ok(()) };
        let lock_file = LockFile::parse(text.clone())?;
        let kept = lock_file.entries().iter().filter(|(address, _)| !upgrade.covers(address));
        let text = render(&text, kept.map(|(address, locked)| (address.as_str(), Block::from(locked))));
        Ok(workdir::replace_lock_file(&install.working_dir, &text)
            .map_err(Error::file("write", Path::new(LOCK_FILE)))?)
    })
}

/// Runs the second step for the JSON [`UpgradeRequest`] in a file.
pub fn run_report_upgrade(request: &Path) -> ExitCode {
    run(request, |request| {
        // A full log must not fail the step.
        let log = |line: &str| drop(writeln!(io::stdout(), "{}", text::escaped(line)));
        let report = report::create(&request.install, &request.upgrade, read_json(&request.original)?, &log)?;
        Ok(write_json(&request.report, &report)?)
    })
}

fn run(request: &Path, step: impl FnOnce(&UpgradeRequest) -> Result<(), Bypass>) -> ExitCode {
    match read_json(request).map_err(Bypass::from).and_then(|request| step(&request)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(
                io::stderr(),
                "Error: cannot upgrade the providers: {}",
                text::escaped(&error.to_string())
            );
            ExitCode::FAILURE
        }
    }
}

fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, Error> {
    fs::read(path).and_then(|json| Ok(serde_json::from_slice(&json)?)).map_err(Error::file("read", path))
}

fn write_json(path: &Path, value: &impl Serialize) -> Result<(), Error> {
    let write = || {
        let mut replacement = files::Replacement::begin(path)?;
        replacement.file().write_all(&serde_json::to_vec(value)?)?;
        replacement.commit_durably()
    };
    write().map_err(Error::file("write", path))
}
