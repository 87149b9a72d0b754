//! Removes the files of a finished run, except those that are not stored yet.

use std::collections::BTreeSet;
use std::fs::DirEntry;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use lifecycle::Stage;

use super::RunDir;
use crate::workdir;

/// The modification time of a directory that was found clean. Any new entry replaces it.
const CLEAN: SystemTime = SystemTime::UNIX_EPOCH;

impl RunDir {
    /// A marker that the working directory holds a state that could not be stored.
    fn unstored_state_marker(&self) -> PathBuf {
        self.root.join("state-not-kept")
    }

    /// Exempts the working directory from cleanup, because it holds the only copy of a state.
    pub fn retain_workdir(&self) -> io::Result<()> {
        std::fs::write(self.unstored_state_marker(), "the state in `work` could not be stored\n")?;
        // Sync before the run is recorded as finished, because cleanup after a power failure relies on the marker.
        for path in [&self.unstored_state_marker(), &self.root] {
            std::fs::File::open(path)?.sync_all()?;
        }
        workdir::make_claim_durable(&self.data_dir, &self.work())
    }

    /// Whether [`retain_workdir`](Self::retain_workdir) has marked the working directory.
    pub fn is_workdir_retained(&self) -> bool {
        // An unreadable mark may exist.
        self.unstored_state_marker().try_exists().unwrap_or_else(|error| files::is_transient(&error))
    }

    /// Whether the directory was last modified, or [marked as clean](Self::check_clean), before `time`.
    pub fn is_older_than(&self, time: SystemTime) -> bool {
        let changed = std::fs::metadata(&self.root).and_then(|found| match found.modified()? {
            CLEAN => Ok(CLEAN + Duration::from_secs(found.ctime().unsigned_abs())),
            modified => Ok(modified),
        });
        changed.is_ok_and(|changed| changed < time)
    }

    /// Whether cleanup has nothing left to remove.
    pub fn is_clean(&self) -> bool {
        self.leftovers().is_ok_and(|leftovers| leftovers.is_empty())
    }

    /// Like [`is_clean`](Self::is_clean), but marks a clean directory, so that the next call reads only its metadata.
    pub fn check_clean(&self) -> bool {
        if std::fs::metadata(&self.root).and_then(|found| found.modified()).is_ok_and(|at| at == CLEAN) {
            return true;
        }
        if !self.is_clean() {
            return false;
        }
        let set_time = |time| std::fs::File::open(&self.root).and_then(|root| root.set_modified(time));
        // Without the mark it is only listed again.
        let _ = set_time(CLEAN);
        // The mark would hide an entry that was added just before it.
        let is_clean = self.is_clean();
        if !is_clean {
            let _ = set_time(SystemTime::now());
        }
        is_clean
    }

    /// Removes everything except claims, results, logs and any retained state. Also removes the logs of the stages in
    /// `logs`, which are stored as blobs.
    ///
    /// Secrets are removed first, and one failure does not stop the other removals.
    ///
    /// # Errors
    /// The first failure, with its path. Retrying is safe.
    pub fn clean_up(&self, logs: &BTreeSet<Stage>) -> io::Result<()> {
        let secrets = [
            self.settings(),
            self.stage_settings(),
            self.job(Stage::Plan),
            self.job(Stage::Apply),
            self.variables(),
            self.team_variables(),
            self.run_variables(),
            self.variables_request(),
            self.ssh_key(),
            self.secrets(),
            self.upgrade_request(),
            self.exports(Stage::Plan),
            self.exports(Stage::Apply),
            self.backend_config(),
            self.providers_request(),
            self.pulled_state(),
            self.cli_config(),
            self.fetch_request(),
            self.plaintext_copies(),
        ];
        let mut done = Ok(());
        for path in secrets.into_iter().chain(self.identity_tokens().iter().map(DirEntry::path)) {
            done = done.and(remove(&path));
        }
        if std::fs::read_link(self.temporary_link()).is_ok_and(|target| target == self.temporary()) {
            done = done.and(files::remove(&self.temporary_link()));
        }
        done = done.and(self.release_workdir());
        if !self.is_workdir_retained() {
            // This only saves the next run a copy.
            let _ = self.give_back();
        }
        let leftovers = self.leftovers().unwrap_or_else(|error| {
            done = std::mem::replace(&mut done, Ok(())).and(Err(error));
            Vec::new()
        });
        for path in leftovers.into_iter().chain(logs.iter().map(|stage| self.log(*stage))) {
            done = done.and(remove(&path));
        }
        done
    }

    /// [`clean_up`](Self::clean_up) on a thread that may block: a working directory can hold hundreds of megabytes of
    /// providers.
    pub async fn clean_up_in_background(self, logs: BTreeSet<Stage>) -> io::Result<()> {
        let clean_up = move || self.clean_up(&logs).inspect(|()| _ = self.check_clean());
        async_util::spawn_blocking(clean_up).await.map_err(io::Error::other)?
    }

    /// Like [`clean_up`](Self::clean_up), but also removes claims, results and logs unless a state is retained.
    pub fn discard(&self) -> io::Result<()> {
        self.clean_up(&BTreeSet::new())?;
        if self.is_workdir_retained() { Ok(()) } else { remove(&self.root) }
    }

    fn leftovers(&self) -> io::Result<Vec<PathBuf>> {
        let mut keep = Stage::EXECUTED.map(|stage| self.execution(stage)).to_vec();
        if self.is_workdir_retained() {
            // An agent deletes its copy once these have arrived, even if they cannot be unpacked.
            keep.extend([
                self.unstored_state_marker(),
                self.moved(),
                self.transfers(),
                self.printed_state(),
                self.checkpoint(),
            ]);
            if !self.work().is_symlink() {
                keep.push(self.work());
            }
        }
        let mut leftovers = Vec::new();
        for stage in Stage::EXECUTED {
            leftovers.extend(executor::expendable(&self.execution(stage))?);
        }
        match std::fs::read_dir(&self.root) {
            Ok(entries) => {
                for entry in entries {
                    let path = entry?.path();
                    if !keep.contains(&path) {
                        leftovers.push(path);
                    }
                }
                Ok(leftovers)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(leftovers),
            Err(error) => Err(error),
        }
    }
}

fn remove(path: &Path) -> io::Result<()> {
    files::remove_tree(path)
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use lifecycle::id::RunId;

    use super::*;

    fn run_dir() -> (tempfile::TempDir, RunDir) {
        let dir = tempfile::tempdir().unwrap();
        let run_dir = RunDir::new(dir.path(), RunId::generate());
        for path in [run_dir.work(), run_dir.execution(Stage::Plan)] {
            std::fs::create_dir_all(path).unwrap();
        }
        for path in [
            run_dir.settings(),
            run_dir.settings().with_extension("tmp"),
            run_dir.work().join("terraform.tfstate"),
            run_dir.log(Stage::Plan),
            run_dir.execution(Stage::Plan).join("spec.json"),
            run_dir.execution(Stage::Plan).join("result.json"),
        ] {
            std::fs::write(path, "x").unwrap();
        }
        (dir, run_dir)
    }

    #[test]
    fn cleanup_retains_results_and_unstored_logs() {
        let (_dir, run_dir) = run_dir();
        assert!(!run_dir.is_clean());
        run_dir.clean_up(&BTreeSet::new()).unwrap();
        assert!(run_dir.is_clean() && run_dir.log(Stage::Plan).exists());
        assert!(!run_dir.work().exists() && !run_dir.settings().exists());
        assert!(!run_dir.execution(Stage::Plan).join("spec.json").exists());
        let logs = [Stage::Plan, Stage::Apply].into();
        run_dir.clean_up(&logs).unwrap();
        assert!(run_dir.execution(Stage::Plan).join("result.json").exists());
        assert!(!run_dir.log(Stage::Plan).exists());
        run_dir.clean_up(&logs).unwrap();
    }

    #[test]
    fn clean_directory_is_marked_until_it_gets_an_entry() {
        let (_dir, run_dir) = run_dir();
        let is_marked = || run_dir.root().metadata().unwrap().modified().unwrap() == CLEAN;
        assert!(!run_dir.check_clean() && !is_marked());
        run_dir.clean_up(&BTreeSet::new()).unwrap();
        assert!(run_dir.check_clean() && is_marked());
        assert!(!run_dir.is_older_than(SystemTime::now() - Duration::from_hours(1)));
        std::fs::write(run_dir.job(Stage::Plan), "secrets").unwrap();
        assert!(!run_dir.check_clean() && !is_marked());
    }

    #[test]
    fn cleanup_retains_unstored_state() {
        let (_dir, run_dir) = run_dir();
        run_dir.retain_workdir().unwrap();
        run_dir.clean_up(&BTreeSet::new()).unwrap();
        assert!(run_dir.work().join("terraform.tfstate").exists());
        assert!(!run_dir.settings().exists() && run_dir.is_clean());
    }

    #[test]
    fn transfers_are_retained_only_for_unstored_state() {
        for is_stored in [true, false] {
            let (_dir, run_dir) = run_dir();
            let file = run_dir.transfers().join("digest");
            std::fs::create_dir_all(run_dir.transfers()).unwrap();
            std::fs::write(&file, "state").unwrap();
            if !is_stored {
                run_dir.retain_workdir().unwrap();
            }
            run_dir.clean_up(&BTreeSet::new()).unwrap();
            assert_eq!(file.exists(), !is_stored);
        }
    }
}
