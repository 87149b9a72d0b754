//! Masks the IDs that a running stage reports for what it has just created, changed or read.
//!
//! A provider can build an ID from a secret that is known only once the stage has ended.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use memchr::memmem::find;

/// How far a line can begin before the part that is read.
const MAX_LINE_BYTES: u64 = 16 << 10;
const BEFORE_ID: &[u8] = b" [id=";

/// Masks `part`, which was read from `log` at `offset`. The log's first `start` bytes stay as they are.
pub(crate) fn mask(log: &File, start: u64, offset: u64, part: &mut [u8]) -> io::Result<()> {
    let place = |at: u64| usize::try_from(at).map_err(io::Error::other);
    let end = offset + part.len() as u64;
    if end <= start {
        return Ok(());
    }
    let from = offset.saturating_sub(MAX_LINE_BYTES).max(start);
    // The next byte tells whether a bracket closes the ID.
    let mut window = vec![0; place(log.metadata()?.len().min(end + 1) - from)?];
    log.read_exact_at(&mut window, from)?;
    let mut line_start = from;
    for line in window.split_inclusive(|byte| *byte == b'\n') {
        for at in id_in(line).into_iter().flatten().map(|at| line_start + at as u64) {
            if (offset..end).contains(&at) {
                part[place(at - offset)?] = b'*';
            }
        }
        line_start += line.len() as u64;
    }
    Ok(())
}

fn id_in(line: &[u8]) -> Option<Range<usize>> {
    let verb = find(line, b" complete after ")?;
    let start = verb + find(&line[verb..], BEFORE_ID)? + BEFORE_ID.len();
    let closes = |pair: &[u8; 2]| matches!(pair, [b']', b'\n' | b'\r' | 0x1b]);
    let length = line[start..].array_windows().position(closes);
    Some(start..length.map_or(line.trim_ascii_end().len(), |length| start + length))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn masks_only_new_ids_in_any_part() {
        let early = "a.b: Read complete after 0s [id=one]\n";
        let text = format!(
            "{early}a.c: Destroying... [id=two]\na.c: Creation complete after 1s [id=x]y]\x1b[0m\na.d: Read complete after 0s [id=z]\n"
        );
        let expected = text.replace("=x]y]", "=***]").replace("=z]", "=*]");
        let log = tempfile::tempfile().unwrap();
        log.write_all_at(text.as_bytes(), 0).unwrap();
        for cut in 0..text.len() {
            let mut bytes = text.clone().into_bytes();
            let (first, second) = bytes.split_at_mut(cut);
            mask(&log, early.len() as u64, 0, first).unwrap();
            mask(&log, early.len() as u64, cut as u64, second).unwrap();
            assert_eq!(String::from_utf8(bytes).unwrap(), expected, "{cut}");
        }
    }
}
