//! Refuses versions before Terragrunt 1.0, which create a missing state bucket even during a plan.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// The last binary that passed the check, with its inode and change time.
static SUPPORTED: Mutex<Option<(PathBuf, u64, i64)>> = Mutex::new(None);

/// Returns the version line of a Terragrunt binary.
///
/// # Errors
/// Why it cannot be used.
pub fn check_version(program: &Path) -> Result<String, String> {
    let printed = |arguments: &[&str]| {
        let output = Command::new(program).args(arguments).current_dir("/").stdin(Stdio::null()).output();
        let output = output.map_err(|error| {
            format!("cannot start `terragrunt` ({error}); install it in the PATH of the daemon or agent")
        })?;
        Ok::<_, String>(String::from_utf8_lossy(&output.stdout).into_owned())
    };
    let line = printed(&["--version"])?.lines().next().unwrap_or_default().to_owned();
    let version = line.rsplit(' ').next().unwrap_or_default().trim_start_matches('v');
    let is_supported = match version.split_once('.').and_then(|(major, _)| major.parse::<u32>().ok()) {
        Some(major) => major >= 1,
        // Some builds call themselves `latest`. This option came with 1.0.
        None => printed(&["run", "--help"])?.contains("--no-cas"),
    };
    match is_supported {
        true => Ok(line),
        false => {
            Err(format!("Terragrunt {version:.40} is older than 1.0; upgrade it on the daemon or agent"))
        }
    }
}

/// Whether the Terragrunt in the machine's own search path is supported. A result is reused until the file changes.
pub(crate) fn is_known_to_be_supported(search_path: &str) -> bool {
    let found = std::env::split_paths(search_path)
        .map(|directory| directory.join("terragrunt"))
        .find(|path| path.is_file());
    let Some((metadata, program)) = found.and_then(|path| Some((path.metadata().ok()?, path))) else {
        return false;
    };
    let identity = (program, metadata.ino(), metadata.ctime());
    let mut supported = SUPPORTED.lock().unwrap_or_else(PoisonError::into_inner);
    if supported.as_ref() != Some(&identity) {
        *supported =
            Some(identity).filter(|(program, ..)| program.is_absolute() && check_version(program).is_ok());
    }
    supported.is_some()
}
