//! Reserves disk space so that an apply can write its state on a full disk.
//!
//! All applies share one ballast file. An apply's executor deletes it when the disk is nearly full
//! ([`executor::Reserve`]), even if the daemon is down. It is recreated before the next apply if space allows.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use executor::Reserve;
use rustix::fs::{FallocateFlags, fallocate};

/// The ballast size in bytes. A state with 1,000 resources takes a few MiB, and Terraform writes it twice.
const SIZE: u64 = 32 << 20;

/// The free space below which the ballast is deleted. It is checked every second, so faster writes can briefly fill the
/// disk.
const RELEASE_THRESHOLD: u64 = 16 << 20;

/// The minimum number of bytes preallocated for an apply's log.
const LOG: u64 = 4 << 20;

fn path(data_dir: &Path) -> PathBuf {
    data_dir.join("reserve")
}

/// Builds the reserve settings for an apply, creating the ballast if possible. Failure does not block the apply.
///
/// The log also gets room for a printed state, estimated from the prior `state` and the compressed `plan`.
pub(crate) fn for_apply(data_dir: &Path, state: &Path, plan: &Path) -> Reserve {
    match allocate(data_dir) {
        Ok(true) => {}
        Ok(false) => {
            tracing::warn!("the disk is nearly full; an apply continues without a reserve for its state")
        }
        Err(error) => tracing::warn!(%error, "no space can be set aside for the state of an apply"),
    }
    let size = |path| fs::metadata(path).map_or(0, |file| file.len());
    let estimate = size(state).saturating_add(size(plan).saturating_mul(20));
    let log = LOG + estimate.min(executor::space_left(data_dir).unwrap_or_default() / 4);
    Reserve { path: path(data_dir), when_below: RELEASE_THRESHOLD, log }
}

/// Ensures that the ballast file exists. Returns `false` if there is too little free space.
pub fn allocate(data_dir: &Path) -> io::Result<bool> {
    let path = path(data_dir);
    // `blocks` is always in 512-byte units.
    if fs::metadata(&path).is_ok_and(|file| file.blocks().saturating_mul(512) >= SIZE) {
        return Ok(true);
    }
    if executor::space_left(data_dir)? < SIZE + 2 * RELEASE_THRESHOLD {
        return Ok(false);
    }
    let file = files::create_private(&path)?;
    fallocate(&file, FallocateFlags::empty(), 0, SIZE).inspect_err(|_| {
        // Remove the partial allocation.
        let _ = fs::remove_file(&path);
    })?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserve_is_reallocated_after_release() {
        let dir = tempfile::tempdir().unwrap();
        for _ in 0..2 {
            assert!(allocate(dir.path()).unwrap());
            let file = fs::metadata(path(dir.path())).unwrap();
            assert!(file.blocks() * 512 >= SIZE && file.mode() & 0o777 == 0o600);
            assert!(allocate(dir.path()).unwrap());
            fs::remove_file(path(dir.path())).unwrap();
        }
    }
}
