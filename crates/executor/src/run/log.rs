//! The execution log, which holds step output and the executor's messages.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::process::Stdio;

use rustix::fs::{FallocateFlags, fallocate};

use crate::run::diagnostics::write_diagnostic;

/// The log file. All steps share one open file description, which preserves output order.
pub(crate) struct Log {
    file: File,
}

impl Log {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        // Unlink a log left by an attempt that lost its claim in a power failure. It may be hard-linked elsewhere.
        if fs::symlink_metadata(path).is_ok_and(|left| left.is_file()) {
            files::remove(path)?;
        }
        Self::open_append(path)
    }

    /// Opens a log for appending, creating it if needed.
    pub(crate) fn open_append(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(path)?;
        Ok(Self { file })
    }

    /// Appends `text`. Failures go to stderr, because a full disk must not stop the execution.
    pub(crate) fn write(&mut self, text: &str) {
        if let Err(error) = self.file.write_all(text.as_bytes()) {
            write_diagnostic(format_args!("cannot write to the log: {error}; it lacks {text:?}"));
        }
    }

    /// Preallocates disk blocks in case the disk fills up.
    pub(crate) fn reserve(&self, bytes: u64) {
        if bytes > 0
            && let Err(error) = fallocate(&self.file, FallocateFlags::KEEP_SIZE, 0, bytes)
        {
            write_diagnostic(format_args!("cannot set space aside for the log: {error}"));
        }
    }

    /// Releases unused preallocated blocks.
    pub(crate) fn release_reserve(&self) {
        let given_back = self.file.metadata().and_then(|metadata| self.file.set_len(metadata.len()));
        if let Err(error) = given_back {
            write_diagnostic(format_args!("cannot release the space that was reserved for the log: {error}"));
        }
    }

    /// Writes a `signalbox:` message on its own line.
    pub(crate) fn write_message(&mut self, words: &str) {
        let break_before = if self.ends_within_a_line() { "\n" } else { "" };
        self.write(&format!("{break_before}{}", diagnostics::mark::line(words)));
    }

    /// Returns a handle for a child's stdout or stderr.
    pub(crate) fn stdio(&self) -> io::Result<Stdio> {
        self.file.try_clone().map(Stdio::from)
    }

    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    pub(crate) fn length(&self) -> u64 {
        self.file.metadata().map_or(0, |metadata| metadata.len())
    }

    /// Copies what was logged since the offset `start` to a file, up to the last 256 KiB.
    pub(crate) fn copy_end(&self, start: u64, to: &Path) {
        let end = self.length();
        let start = start.max(end.saturating_sub(256 << 10));
        let mut text = vec![0; usize::try_from(end.saturating_sub(start)).unwrap_or_default()];
        let create = || OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(to);
        if let Err(error) =
            self.file.read_exact_at(&mut text, start).and_then(|()| create()?.write_all(&text))
        {
            write_diagnostic(format_args!("cannot copy the end of the log to {to:?}: {error}"));
        }
    }

    fn ends_within_a_line(&self) -> bool {
        let mut last = [0];
        self.file
            .metadata()
            .and_then(|metadata| metadata.len().checked_sub(1).ok_or(io::ErrorKind::UnexpectedEof.into()))
            .and_then(|offset| self.file.read_exact_at(&mut last, offset))
            .is_ok_and(|()| last != *b"\n")
    }
}
