//! Keeps a directory out of git.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::Path;

/// Has git ignore everything in `directory`, unless that has its own rules.
///
/// # Errors
/// If the file cannot be written.
pub fn ignore_in_git(directory: &Path) -> io::Result<()> {
    let path = directory.join(".gitignore");
    // A full disk can leave an empty file.
    if path.metadata().is_ok_and(|found| found.len() > 0) {
        return Ok(());
    }
    File::create(path)?.write_all(b"*\n")
}
