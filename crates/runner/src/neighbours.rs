//! Keeps a run from the data and the token of other agents on its machine, which may have the same user.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// Lists an agent's private files outside its data directory, as JSON. It also marks that directory.
const RECORD: &str = "private-files.json";
/// The parts of a data directory that hold what runs have written or downloaded.
const OF_RUNS: [&str; 6] = ["runs", "work", "checkouts", "modules", "providers", "mirrors"];

/// Has the runs of other agents, and those of the daemon, kept from this agent's data directory and from `private`.
pub fn record(data_dir: &Path, private: &[PathBuf]) -> io::Result<()> {
    let files = Vec::from_iter(private.iter().filter_map(|file| std::path::absolute(file).ok()));
    let json = serde_json::to_vec(&files)?;
    // On a full disk, writing it again would leave it empty.
    if fs::read(data_dir.join(RECORD)).is_ok_and(|known| known == json) {
        return Ok(());
    }
    fs::write(data_dir.join(RECORD), json)
}

/// The private paths of those agents that are on this machine. Whoever has a pool's token can name any directory, so only one with
/// a record counts.
pub(crate) fn private_paths(data_dirs: &[PathBuf], own: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    let own = own.canonicalize().unwrap_or_else(|_| own.to_owned());
    for data_dir in data_dirs.iter().filter_map(|dir| dir.canonicalize().ok()).filter(|dir| *dir != own) {
        let outer = data_dir.ancestors().skip(1).find(|outer| *outer == own || outer.join(RECORD).exists());
        // A run can write a record in its own files.
        let is_forged =
            outer.is_some_and(|outer| OF_RUNS.iter().any(|name| data_dir.starts_with(outer.join(name))));
        let Some(json) = fs::read(data_dir.join(RECORD)).ok().filter(|_| !is_forged) else { continue };
        let files: Vec<PathBuf> = serde_json::from_slice(&json).unwrap_or_default();
        paths.extend(files.into_iter().filter(|file| file.is_file()));
        paths.extend((!data_dir.starts_with(&own)).then_some(data_dir));
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_agents_directory_and_files_are_private() {
        let root = tempfile::tempdir().unwrap();
        let [own, other, inner, forged, plain] =
            ["own", "other", "own/agent", "own/runs/work", "usr"].map(|name| root.path().join(name));
        let token = root.path().join("token");
        fs::write(&token, "secret").unwrap();
        fs::create_dir(&plain).unwrap();
        for data_dir in [&own, &other, &inner, &forged] {
            fs::create_dir_all(data_dir).unwrap();
            record(data_dir, &[token.clone(), plain.clone()]).unwrap();
        }
        let named = [own.clone(), other.clone(), inner, forged, plain, root.path().join("elsewhere")];
        assert_eq!(private_paths(&named, &own), [token.clone(), other, token]);
    }
}
