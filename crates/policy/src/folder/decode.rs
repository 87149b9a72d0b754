//! Decodes the files of a policy set, and refuses bytes that could hide part of a policy.

use files::text::TextError;

use crate::{Diagnostic, Location};

/// The text of a UTF-8 file, without a byte order mark.
pub(crate) fn decode(name: &str, bytes: &[u8]) -> Result<String, Diagnostic> {
    let text = files::text::decode(bytes).map_err(|error| {
        let diagnostic = if let TextError::NotUtf8 { .. } = error {
            let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
            Diagnostic::at(name, valid, Location::at(valid, valid.len()), "is not UTF-8 from here on")
        } else {
            Diagnostic::of_file(name, format!("cannot be read: {}", error.problem()))
        };
        diagnostic.help(error.fix())
    })?;
    // An editor shows a line break here, but a comment would continue. JSON has no comments.
    let is_bare = |offset: &usize| !matches!(text.as_bytes().get(offset + 1), None | Some(b'\r' | b'\n'));
    match text.match_indices('\r').map(|(offset, _)| offset).find(is_bare) {
        Some(offset) if !name.ends_with(".json") => {
            let diagnostic = Diagnostic::of_file(name, "contains a carriage return without a line feed");
            Err(Diagnostic { place: Some(Location::at(text, offset)), ..diagnostic }
                .help("save the file with LF or CRLF line endings"))
        }
        _ => Ok(text.to_owned()),
    }
}
