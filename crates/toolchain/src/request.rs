//! Runs an installation as an execution step, so that it appears in the run's log and can be canceled.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::{Deserialize, Serialize};
use url::Url;
use versions::{Engine, Version};

use crate::{Progress, Publisher, Toolchain};

/// The input of the installation step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallRequest {
    /// The engine to install.
    pub engine: Engine,
    /// The version to install.
    pub version: String,
    /// A mirror URL to use instead of the publisher.
    pub mirror: Option<String>,
    /// The signer's key, instead of the publisher's.
    pub key: Option<String>,
    /// The directories to search for installed versions. New versions go into the first.
    pub places: Vec<PathBuf>,
}

/// Runs the hidden subcommand `install-engine REQUEST`, printing progress as plain text.
pub fn run_install(request: &Path) -> ExitCode {
    match install(request) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            // The log may be full, but the exit status still reports the failure.
            let _ = writeln!(io::stderr(), "Error: Not installed: {why}.");
            ExitCode::FAILURE
        }
    }
}

fn install(path: &Path) -> Result<(), String> {
    let text = fs::read(path).map_err(|error| format!("can't read {}: {error}", path.display()))?;
    let request: InstallRequest = serde_json::from_slice(&text).map_err(|error| error.to_string())?;
    let version = Version::parse(&request.version).map_err(|error| error.to_string())?;
    let mirror = request.mirror.as_deref().map(Url::parse).transpose().map_err(|error| error.to_string())?;
    let key = request.key.as_deref().map(str::as_bytes);
    let publisher =
        Publisher::new(request.engine, mirror.as_ref(), key).map_err(|error| error.to_string())?;
    let mut places = request.places.into_iter();
    let toolchain = Toolchain::new(places.next().ok_or("no download location is set")?, places);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| error.to_string())?;
    let title = request.engine.title();
    let said = AtomicBool::new(false);
    let say = |progress: Progress<'_>| {
        let words = match progress {
            Progress::Waiting => {
                format!("{title} {version} is being installed by another process: waiting for it.")
            }
            Progress::Downloading { host, of, .. } if !said.swap(true, Ordering::Relaxed) => {
                let size = of.map(|bytes| format!(" ({})", text::bytes(bytes))).unwrap_or_default();
                format!("{title} {version} is not installed yet: downloading it from {host}{size}.")
            }
            Progress::Downloading { .. } => return,
        };
        let _ = writeln!(io::stdout(), "{words}");
    };
    runtime.block_on(toolchain.install(&publisher, &version, &say)).map_err(|error| error.to_string())?;
    let _ = writeln!(io::stdout(), "{title} {version} is installed.\n");
    Ok(())
}
