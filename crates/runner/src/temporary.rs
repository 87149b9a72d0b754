//! A run's own temporary directories (docs/reference/variables.md).

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use executor::Replacement;
use lifecycle::StageError;

use crate::run_dir::RunDir;
use crate::run_files::create_directory;

/// The directories in which every user of a machine can create files.
pub(crate) const SHARED: [&str; 3] = ["/tmp", "/var/tmp", "/dev/shm"];

const SOCKETS: &str = "PLUGIN_UNIX_SOCKET_DIR";
/// A socket's path has at most 107 bytes, and providers name theirs `/plugin` and up to ten digits.
const MAX_FOR_SOCKETS: usize = 90;

fn own(run_dir: &RunDir, shared: &str) -> PathBuf {
    run_dir.replacements().join(shared.trim_start_matches('/').replace('/', "-"))
}

/// The run's replacements for the shared directories, except those that the operator has made writable.
pub(crate) fn replacements(run_dir: &RunDir, writable: &[PathBuf]) -> Vec<Replacement> {
    let is_private = |shared: &&str| !writable.iter().any(|given| Path::new(shared).starts_with(given));
    let replacement = |shared| Replacement { shared: PathBuf::from(shared), own: own(run_dir, shared) };
    SHARED.into_iter().filter(is_private).map(replacement).collect()
}

/// Gives the run a `TMPDIR`, unless its workspace sets one.
pub(crate) fn provide_variable(
    run_dir: &RunDir,
    environment: &mut BTreeMap<String, String>,
) -> Result<(), StageError> {
    let path = run_dir.temporary();
    environment.entry("TMPDIR".to_owned()).or_insert_with(|| path.display().to_string());
    create_directory(&path)
}

/// Creates what a stage's environment and replacements lead to. `can_write_tmp`: whether the stage has a writable `/tmp`.
pub(crate) fn provide(
    run_dir: &RunDir,
    environment: &mut BTreeMap<String, String>,
    can_write_tmp: bool,
) -> Result<(), StageError> {
    for path in SHARED.map(|shared| own(run_dir, shared)) {
        // They may come from an archive, and are mounted with the machine's rights.
        if path.ancestors().take(2).any(Path::is_symlink) {
            return Err(StageError::Permanent(format!("{} is a link; start a new run", path.display())));
        }
        create_directory(&path)?;
        fs::set_permissions(&path, Permissions::from_mode(0o1777))
            .map_err(|error| StageError::file("create", &path, &error))?;
    }
    if environment.contains_key(SOCKETS)
        || environment.get("TMPDIR").is_none_or(|path| path.len() <= MAX_FOR_SOCKETS)
    {
        return Ok(());
    }
    let short = if can_write_tmp { PathBuf::from("/tmp") } else { run_dir.temporary_link() };
    if !can_write_tmp && !fs::read_link(&short).is_ok_and(|target| target == run_dir.temporary()) {
        symlink(run_dir.temporary(), &short).map_err(|error| StageError::file("create", &short, &error))?;
    }
    environment.insert(SOCKETS.to_owned(), short.display().to_string());
    Ok(())
}
