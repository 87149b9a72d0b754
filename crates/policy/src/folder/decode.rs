//! Decodes the files of a policy set, and refuses bytes that could hide part of a policy.

use crate::{Diagnostic, Location};

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The text of a UTF-8 file, without a byte order mark.
pub(crate) fn decode(name: &str, mut bytes: Vec<u8>) -> Result<String, Diagnostic> {
    if matches!(
        bytes[..],
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [1..=0x7f, 0, 1..=0x7f, 0, ..] | [0, 1..=0x7f, 0, 1..=0x7f, ..]
    ) {
        return Err(Diagnostic::of_file(name, "is encoded as UTF-16").help("save the file as UTF-8"));
    }
    if bytes.starts_with(BYTE_ORDER_MARK) {
        bytes.drain(..BYTE_ORDER_MARK.len());
    }
    let text = String::from_utf8(bytes).map_err(|error| {
        let text = String::from_utf8_lossy(&error.as_bytes()[..error.utf8_error().valid_up_to()]);
        Diagnostic::at(name, &text, Location::at(&text, text.len()), "is not UTF-8 from here on")
            .help("save the file as UTF-8")
    })?;
    let diagnostic = |offset, message| Diagnostic {
        place: Some(Location::at(&text, offset)),
        ..Diagnostic::of_file(name, message)
    };
    if let Some(offset) = text.find('\0') {
        return Err(diagnostic(offset, "contains a NUL byte").help("remove it"));
    }
    // An editor shows a line break here, but a comment would continue. JSON has no comments.
    let is_bare = |offset: &usize| !matches!(text.as_bytes().get(offset + 1), None | Some(b'\r' | b'\n'));
    match text.match_indices('\r').map(|(offset, _)| offset).find(is_bare) {
        Some(offset) if !name.ends_with(".json") => {
            Err(diagnostic(offset, "contains a carriage return without a line feed")
                .help("save the file with LF or CRLF line endings"))
        }
        _ => Ok(text),
    }
}
