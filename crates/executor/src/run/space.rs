//! Releases reserved space when the disk fills up during an execution.

use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::fs::statvfs;

use crate::run::diagnostics::write_diagnostic;
use crate::spec::Reserve;

/// The interval between free space checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Monitors free disk space and releases the reserve.
pub(crate) struct SpaceMonitor {
    reserve: Option<Reserve>,
    look_at: Instant,
}

impl SpaceMonitor {
    pub(crate) fn new(reserve: Option<Reserve>) -> Self {
        Self { reserve, look_at: Instant::now() }
    }

    /// If a check is due and space is low, releases the reserve and returns a log message.
    ///
    /// Checks continue afterwards, because the shared reserve may be recreated.
    pub(crate) fn check(&mut self, now: Instant, directory: &Path) -> Option<String> {
        let reserve = self.reserve.as_ref().filter(|_| self.look_at <= now)?;
        self.look_at = now + CHECK_INTERVAL;
        let left = space_left(directory)
            .inspect_err(|error| write_diagnostic(format_args!("cannot read the free disk space: {error}")));
        if left.ok()? >= reserve.when_below {
            return None;
        }
        let size = fs::metadata(&reserve.path).ok()?.len();
        match fs::remove_file(&reserve.path) {
            Ok(()) => Some(format!(
                "the disk is nearly full; released a reserve of {}, so that the state can be written",
                text::bytes(size)
            )),
            Err(error) => {
                if error.kind() != io::ErrorKind::NotFound {
                    write_diagnostic(format_args!("cannot release the reserve: {error}"));
                }
                None
            }
        }
    }
}

/// Returns the bytes available on the file system that contains `directory`.
pub fn space_left(directory: &Path) -> io::Result<u64> {
    let space = statvfs(directory)?;
    Ok(space.f_bavail.saturating_mul(space.f_frsize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_reserve_only_when_space_is_low() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("reserve");
        let reserve = |when_below| Some(Reserve { path: path.clone(), when_below, log: 0 });
        fs::write(&path, [0; 2048]).unwrap();
        let now = Instant::now();
        assert_eq!(SpaceMonitor::new(reserve(0)).check(now, directory.path()), None);
        assert!(path.exists());

        let mut space = SpaceMonitor::new(reserve(u64::MAX));
        let words = space.check(now + CHECK_INTERVAL, directory.path()).unwrap();
        assert!(words.contains("2 KiB"), "{words}");
        assert!(!path.exists());
        // A recreated reserve is released at the next scheduled check.
        fs::write(&path, [0; 1]).unwrap();
        assert_eq!(space.check(now + CHECK_INTERVAL, directory.path()), None);
        assert!(path.exists() && space.look_at == now + CHECK_INTERVAL * 2);
        assert!(space.check(now + CHECK_INTERVAL * 2, directory.path()).is_some());
        assert_eq!(space.check(now + CHECK_INTERVAL * 3, directory.path()), None);
    }
}
