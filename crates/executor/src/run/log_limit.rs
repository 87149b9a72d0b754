//! Keeps the start and the end of a log that is too long. Steps write to the file directly, so no write ever fails or waits.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::time::Duration;

use rustix::fs::{FallocateFlags, fallocate};

/// How much is kept of the start, and at least of the end.
const KEPT: u64 = 32 << 20;
/// A cut moves by up to this much, to the end of a line. Half a secret could not be masked.
const LINE: u64 = 64 << 10;
/// The bytes of a log that never move. What follows can be read only once the log is complete.
pub const STABLE_LOG: u64 = KEPT - LINE;
/// How often the middle is freed.
pub(super) const INTERVAL: Duration = Duration::from_millis(50);

const NOTICE: &str = "signalbox: the log is too long, so only its first and its last 32 MiB are kept\n";

/// The start of the part that ends the log, if a part before it must go. `reserved` is the room for a printed state.
fn start_of_end(log: &File, reserved: u64) -> io::Result<Option<u64>> {
    let start = log.metadata()?.len().saturating_sub(KEPT.max(reserved));
    Ok((start > KEPT + LINE).then_some(start))
}

/// Frees the disk space of the middle, while steps go on writing.
pub(super) fn free_middle(log: &File, reserved: u64) -> io::Result<()> {
    let Some(end) = start_of_end(log, reserved)? else { return Ok(()) };
    Ok(fallocate(log, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, KEPT, end - KEPT)?)
}

/// Replaces the middle with a notice. No step may be running.
pub(super) fn remove_middle(mut log: &File, reserved: u64) -> io::Result<()> {
    let Some(from) = start_of_end(log, reserved)? else { return Ok(()) };
    let start = read(log, STABLE_LOG, KEPT)?;
    let end = read(log, from, log.metadata()?.len())?;
    let is_newline = |byte: &u8| *byte == b'\n';
    let start = &start[..start.iter().rposition(is_newline).unwrap_or(0)];
    let skipped = end
        .iter()
        .take(usize::try_from(LINE).map_err(io::Error::other)?)
        .position(is_newline)
        .map_or(0, |at| at + 1);
    let joined = [start, b"\n", NOTICE.as_bytes(), &end[skipped..]].concat();
    log.set_len(STABLE_LOG)?;
    log.write_all(&joined)
}

fn read(log: &File, from: u64, to: u64) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(to - from).map_err(io::Error::other)?];
    log.read_exact_at(&mut bytes, from).map(|()| bytes)
}
