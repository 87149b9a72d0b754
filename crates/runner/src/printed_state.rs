//! Finds states in the log of an apply. Terraform prints its state if it can write neither that nor `errored.tfstate`.
//!
//! Such a state may be the only copy, and holds secrets that readers of logs may not see.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, Mutex, PoisonError};

use lifecycle::{Stage, StageError};
use memchr::memmem;
use serde::de::IgnoredAny;

use crate::ended::Ended;
use crate::run_dir::RunDir;
use crate::run_files::open_optional;

/// The prefixes of a Terraform state, an OpenTofu state and an encrypted state.
const OPENINGS: [&[u8]; 3] = [
    b"{\n  \"version\": 4,\n  \"terraform_version\":",
    b"{\"version\":4,\"terraform_version\":",
    b"{\"serial\":",
];
/// The error that follows a state which was printed as a last resort, and not by a hook or a provisioner.
const LAST_RESORT: &[u8] = b"Failed to create local state file";
const CHUNK: u64 = 1 << 20;
/// The overlap between chunks. It exceeds every pattern's length, so matches can span chunks.
const OVERLAP: u64 = 64;

/// The positions of the states in one growing log. Clones share them, so the log is searched only once.
#[derive(Debug, Clone, Default)]
pub struct PrintedStates(Arc<Mutex<Scan>>);

#[derive(Debug, Clone, Default)]
struct Scan {
    /// Everything before this offset has been searched.
    searched: u64,
    states: Vec<Found>,
    /// The offset of the last [`LAST_RESORT`].
    last_resort: Option<u64>,
}

#[derive(Debug, Clone)]
struct Found {
    start: u64,
    /// The end of the opening, which readers may have seen before it was recognized.
    content: u64,
    end: Option<u64>,
    is_encrypted: bool,
}

impl Scan {
    fn update(&mut self, log: &File, until: u64) -> io::Result<()> {
        let length = log.metadata()?.len().min(until);
        while self.searched < length {
            let range = self.searched.saturating_sub(OVERLAP)..length.min(self.searched + CHUNK);
            self.search(range.start, &read(log, range.clone())?);
            self.searched = range.end;
        }
        Ok(())
    }

    fn search(&mut self, offset: u64, chunk: &[u8]) {
        let absolute = |index: usize| offset + index as u64;
        self.last_resort = memmem::rfind(chunk, LAST_RESORT).map(absolute).or(self.last_resort);
        let mut openings = Vec::from_iter(OPENINGS.iter().flat_map(|opening| {
            memmem::find_iter(chunk, opening).map(move |index| (absolute(index), *opening))
        }));
        openings.sort_unstable();
        self.find_end(offset, chunk);
        for (start, opening) in openings {
            if self.states.last().is_none_or(|last| last.end.is_some_and(|end| end <= start)) {
                let content = start + opening.len() as u64;
                self.states.push(Found { start, content, end: None, is_encrypted: opening == OPENINGS[2] });
                self.find_end(offset, chunk);
            }
        }
    }

    /// A state continues as long as its lines are indented, so a truncated one also has an end.
    fn find_end(&mut self, offset: u64, chunk: &[u8]) {
        let Some(state) = self.states.last_mut().filter(|state| state.end.is_none()) else { return };
        let from = index(state.content, offset, chunk.len());
        state.end = memchr::memchr_iter(b'\n', &chunk[from..]).find_map(|newline| {
            match chunk.get(from + newline + 1)? {
                b' ' => None,
                b'}' => Some(offset + (from + newline + 2) as u64),
                _ => Some(offset + (from + newline) as u64),
            }
        });
    }
}

impl PrintedStates {
    fn scanned<T>(&self, log: &File, until: u64, read: impl FnOnce(&Scan) -> T) -> io::Result<T> {
        let mut scan = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        scan.update(log, executor::STABLE_LOG)?;
        if until <= executor::STABLE_LOG {
            return Ok(read(&scan));
        }
        // The rest of a log can still move, so its positions are not kept.
        let mut rest = scan.clone();
        rest.update(log, until)?;
        Ok(read(&rest))
    }

    fn secret_ranges(&self, log: &File, until: u64) -> io::Result<Vec<Range<u64>>> {
        self.scanned(log, until, |scan| {
            let readable = scan.states.iter().filter(|state| !state.is_encrypted);
            readable.map(|state| state.content..state.end.unwrap_or(scan.searched)).collect()
        })
    }

    /// Whether the log has been searched up to `offset`. Never blocks.
    pub(crate) fn has_searched(&self, offset: u64) -> bool {
        self.0.try_lock().is_ok_and(|scan| scan.searched >= offset)
    }

    /// Masks the states in `bytes`, which were read from the log at `offset`.
    pub(crate) fn mask(&self, log: &File, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        for range in self.secret_ranges(log, offset + bytes.len() as u64)? {
            let [from, to] = [range.start, range.end].map(|at| index(at, offset, bytes.len()));
            blank(&mut bytes[from..to]);
        }
        Ok(())
    }

    /// Masks the states in the file itself. Call [`rescue`] first. `reopen` opens the log for writing. Safe to retry
    /// after an error.
    pub fn erase(&self, log: &File, reopen: impl Fn() -> io::Result<File>) -> io::Result<()> {
        for Range { mut start, end } in self.secret_ranges(log, u64::MAX)? {
            let writable = reopen()?;
            while start < end {
                let mut bytes = read(log, start..end.min(start + CHUNK))?;
                blank(&mut bytes);
                writable.write_all_at(&bytes, start)?;
                start += CHUNK;
            }
        }
        Ok(())
    }
}

/// Extracts the state that a failed apply printed as a last resort. Blocking and read-only.
///
/// # Errors
/// A transient failure to open the log, or a failure to read it.
pub fn rescue(run_dir: &RunDir, ended: &Ended) -> Result<Option<Vec<u8>>, StageError> {
    let path = run_dir.log(Stage::Apply);
    match ended.failure().map_or(Ok(None), |_| open_optional(&path)) {
        Ok(Some(log)) => last_resort(&log).map_err(|error| StageError::file("read", &path, &error)),
        Err(error) if error.is_transient() => Err(error),
        _ => Ok(None),
    }
}

fn last_resort(log: &File) -> io::Result<Option<Vec<u8>>> {
    let range = PrintedStates::default().scanned(log, u64::MAX, |scan| {
        let error = scan.last_resort?;
        let state = scan.states.iter().rfind(|state| state.start < error)?;
        Some(state.start..state.end?)
    })?;
    let state = range.map(|range| read(log, range)).transpose()?;
    Ok(state.filter(|state| serde_json::from_slice::<IgnoredAny>(state).is_ok()))
}

/// Keeps the indentation, by which the end of a partly erased state is found again.
fn blank(bytes: &mut [u8]) {
    bytes.iter_mut().filter(|byte| !matches!(byte, b' ' | b'\n')).for_each(|byte| *byte = b'*');
}

/// The position of `at` in a buffer that starts at `offset`, clamped to the buffer.
fn index(at: u64, offset: u64, length: usize) -> usize {
    usize::try_from(at.saturating_sub(offset)).map_or(length, |index| index.min(length))
}

fn read(log: &File, range: Range<u64>) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(range.end - range.start).map_err(io::Error::other)?];
    log.read_exact_at(&mut bytes, range.start)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    const INDENTED: &str =
        "{\n  \"version\": 4,\n  \"terraform_version\": \"1\",\n  \"a\": {\n    \"b\": \"hunter2\"\n  }\n}";
    const COMPACT: &str = r#"{"version":4,"terraform_version":"1","a":{"serial":"hunter2"}}"#;
    const ERROR: &str = "\n\nError: Failed to create local state file\n";

    fn log_with(text: &str) -> File {
        let mut log = tempfile::tempfile().unwrap();
        log.write_all(text.as_bytes()).unwrap();
        log
    }

    #[test]
    fn masks_state_across_appends() {
        for state in [INDENTED, COMPACT, &INDENTED[..INDENTED.len() - 7]] {
            for step in [1, 7, 1000] {
                let (mut log, states, mut seen) = (log_with(""), PrintedStates::default(), Vec::new());
                for piece in format!("before\n{state}{ERROR}").into_bytes().chunks_mut(step) {
                    log.write_all(piece).unwrap();
                    states.mask(&log, seen.len() as u64, piece).unwrap();
                    seen.extend_from_slice(piece);
                }
                PrintedStates::default().erase(&log, || log.try_clone()).unwrap();
                assert_eq!(read(&log, 0..seen.len() as u64).unwrap(), seen);
                let seen = String::from_utf8(seen).unwrap();
                assert!(
                    seen.starts_with("before\n") && seen.ends_with(ERROR) && !seen.contains("hunt"),
                    "{seen}"
                );
            }
        }
    }

    #[test]
    fn rescues_only_complete_last_resort_state() {
        let padding = "x".repeat((1 << 20) - 10);
        for (log, expected) in [
            (format!("{padding}\n{INDENTED}{ERROR}"), Some(INDENTED)),
            (format!("{INDENTED}\nApplying\n{COMPACT}{ERROR}"), Some(COMPACT)),
            (format!("{INDENTED}\nError: something else\n"), None),
            (format!("{COMPACT}\n{}{ERROR}", &INDENTED[..60]), None),
        ] {
            assert_eq!(last_resort(&log_with(&log)).unwrap().as_deref(), expected.map(str::as_bytes));
        }
    }
}
