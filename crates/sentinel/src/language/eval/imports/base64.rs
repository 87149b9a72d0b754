//! `base64`: encoding and decoding, the standard and the URL alphabet.

use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, STANDARD, URL_SAFE};

use super::{Call, Functions};
use crate::data::Str;
use crate::error::Error;
use crate::value::Value;

pub(super) const FUNCTIONS: Functions = &[
    (&["encode"], |call| call.with_one(|call, value| encode(call, value, &STANDARD))),
    (&["decode"], |call| call.with_one(|call, value| decode(call, value, &STANDARD))),
    (&["urlencode"], |call| call.with_one(|call, value| encode(call, value, &URL_SAFE))),
    (&["urldecode"], |call| call.with_one(|call, value| decode(call, value, &URL_SAFE))),
];

fn encode(call: &Call<'_, '_>, value: &Value, alphabet: &GeneralPurpose) -> Result<Value, Error> {
    call.result(alphabet.encode(counted(call, value)?.as_bytes()))
}

fn decode(call: &Call<'_, '_>, value: &Value, alphabet: &GeneralPurpose) -> Result<Value, Error> {
    match alphabet.decode(counted(call, value)?.as_bytes()) {
        Ok(bytes) => call.result(bytes),
        Err(error) => Err(call.error(format!("cannot decode the string: {error}"))),
    }
}

fn counted(call: &Call<'_, '_>, value: &Value) -> Result<Str, Error> {
    let text = call.string(value)?;
    call.eval.meter.read(text.len())?;
    // Base64 encodes three bytes as four.
    call.eval.meter.check_memory(text.len().saturating_mul(4) / 3)?;
    Ok(text)
}
