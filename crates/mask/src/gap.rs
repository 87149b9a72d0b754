//! The formatting that Terraform inserts between the words of a secret.

/// The maximum gap between two words. The longest is the resource address that prefixes provisioner output.
pub(crate) const MAX_GAP_BYTES: usize = 512;

/// The end of the prefix on each line of provisioner output.
const PROVISIONER_MARKER: &[u8] = b"-exec):";

/// The formatting at an offset.
pub(crate) struct Formatting {
    /// Its length, if there is any.
    pub(crate) length: Option<usize>,
    /// Whether further input could change the result.
    pub(crate) is_unfinished: bool,
}

/// Reads the formatting at `at`, which is inside a gap of which `room` bytes remain.
pub(crate) fn formatting(bytes: &[u8], at: usize, room: usize) -> Formatting {
    let rest = &bytes[at..bytes.len().min(at + room)];
    let reaches_end = rest.len() < room;
    let mut is_unfinished = false;
    if bytes[..at].ends_with(b"\n") {
        let line = &rest[..memchr::memchr(b'\n', rest).unwrap_or(rest.len())];
        if let Some(start) = memchr::memmem::find(line, PROVISIONER_MARKER) {
            return Formatting { length: Some(start + PROVISIONER_MARKER.len()), is_unfinished };
        }
        is_unfinished = reaches_end && line.len() == rest.len();
    }
    // Whitespace, a diff marker, a diagnostic bar or an ANSI colour code.
    let (length, is_cut_off) = match rest {
        [b' ' | b'\t' | b'\r' | b'\n' | 0x0c | b'+' | b'-' | b'~', ..] => (Some(1), false),
        [0xe2, 0x94, 0x82, ..] => (Some(3), false),
        [0x1b, b'[', parameters @ ..] => {
            let end = parameters.iter().position(|byte| !matches!(byte, b'0'..=b'9' | b';'));
            (end.map(|end| end + 3), end.is_none())
        }
        [] | [0x1b] | [0xe2] | [0xe2, 0x94] => (None, true),
        _ => (None, false),
    };
    Formatting { length, is_unfinished: is_unfinished || is_cut_off && reaches_end }
}
