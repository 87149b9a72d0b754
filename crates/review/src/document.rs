//! Strings that hold a document: JSON, text of several lines, or either of them in base64.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::Json;
use crate::masked::split_mask;

/// A longer value is not shown beside its attribute's name.
pub(crate) const MAX_INLINE_LEN: usize = 120;

/// Whether a string is shown as a diff.
pub(crate) fn is_document(text: &str) -> bool {
    text.len() > MAX_INLINE_LEN || text.contains('\n') || json(text).is_some() || decoded(text).is_some()
}

/// The non-empty JSON object or array that a string holds.
pub(crate) fn json(text: &str) -> Option<Json> {
    if !text.trim_start().starts_with(['{', '[']) {
        return None;
    }
    serde_json::from_str(text).ok().filter(|json: &Json| !json.is_empty() && !matches!(json, Json::Opaque(_)))
}

/// The document that a base64 string holds. Single lines stay encoded, because they are usually tokens or hashes.
pub(crate) fn decoded(text: &str) -> Option<String> {
    let is_text = |char: char| !char.is_control() || matches!(char, '\n' | '\r' | '\t');
    let plain = String::from_utf8(decoded_bytes(text)?).ok()?;
    (plain.chars().all(is_text) && (plain.contains('\n') || json(&plain).is_some())).then_some(plain)
}

/// Decodes base64 that may contain masks. Each byte that depends on a masked character is masked too.
pub(crate) fn decoded_bytes(text: &str) -> Option<Vec<u8>> {
    let (mut letters, mut masks, mut rest) = (String::new(), Vec::new(), text);
    while let Some((before, mask, after)) = split_mask(rest) {
        let stars = mask.len() - mask.trim_start_matches('*').len();
        letters += before;
        masks.push((letters.len() * 6 / 8..((letters.len() + stars) * 6).div_ceil(8), mask));
        letters += &"A".repeat(stars);
        rest = after;
    }
    let bytes = BASE64_STANDARD.decode(letters + rest).ok()?;
    let (mut plain, mut start) = (Vec::new(), 0);
    for (hidden, mask) in masks {
        plain.extend(bytes.get(start..hidden.start).unwrap_or_default());
        plain.extend(mask.bytes());
        start = hidden.end;
    }
    plain.extend(bytes.get(start..).unwrap_or_default());
    Some(plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_documents_are_decoded() {
        let round_trip = |bytes: &[u8]| decoded(&BASE64_STANDARD.encode(bytes));
        assert_eq!(round_trip(b"a\nb").as_deref(), Some("a\nb"));
        assert_eq!(round_trip(br#"{"a":1}"#).as_deref(), Some(r#"{"a":1}"#));
        assert_eq!(
            [round_trip(b"user:password"), round_trip(b"\x1f\x8b\n"), decoded("name")],
            [None, None, None]
        );
    }

    #[test]
    fn masked_bytes_stay_masked_at_every_alignment() {
        for prefix in ["k\n", "ke\n", "key\n"] {
            let mut text = BASE64_STANDARD.encode(format!("{prefix}hunter2\nend"));
            let inside = (prefix.len() * 8).div_ceil(6)..(prefix.len() + 7) * 8 / 6;
            let mask = "*".repeat(inside.len()) + "(2)";
            text.replace_range(inside, &mask);
            assert_eq!(decoded(&text), Some(format!("{prefix}{mask}\nend")));
        }
    }
}
