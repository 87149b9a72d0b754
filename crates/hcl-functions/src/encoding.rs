//! Encodings and digests of strings.

use base64::Engine as _;
use base64::engine::general_purpose::{GeneralPurpose, PAD};
use sha2::{Digest as _, Sha256};

use super::call::{Call, Outcome, invalid, texts};
use crate::node::Node;

const BASE64: GeneralPurpose =
    GeneralPurpose::new(&base64::alphabet::STANDARD, PAD.with_decode_allow_trailing_bits(true));

pub(super) fn base64encode(text: &str) -> String {
    BASE64.encode(text)
}

pub(super) fn base64decode(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [text] = texts(arguments)?;
    let bytes = BASE64.decode(text.replace(['\r', '\n'], "")).map_err(|_| invalid("invalid base64"))?;
    call.string(String::from_utf8(bytes).map_err(|_| invalid("the decoded bytes are not UTF-8"))?)
}

pub(super) fn urlencode(text: &str) -> String {
    let form: String = url::form_urlencoded::byte_serialize(text.as_bytes()).collect();
    // Terraform differs from HTML forms in these two characters.
    form.replace('*', "%2A").replace("%7E", "~")
}

pub(super) fn sha256(text: &str) -> String {
    hex::encode(Sha256::digest(text))
}
