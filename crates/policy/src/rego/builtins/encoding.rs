//! Encodings and digests.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow, bail};
use base64::{
    Engine, alphabet,
    engine::{GeneralPurpose, general_purpose::PAD},
};
use md5::{Digest, Md5};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use regorus::Value;
use ring::{digest, hmac};

use super::{
    Implementation::{self, Pure},
    arguments::{expected, members, object, string},
};
use crate::rego::{
    value::{entries, from_json, show},
    yaml::from_yaml,
};

const BASE64: GeneralPurpose =
    GeneralPurpose::new(&alphabet::STANDARD, PAD.with_decode_allow_trailing_bits(true));
const BASE64_URL: GeneralPurpose =
    GeneralPurpose::new(&alphabet::URL_SAFE, PAD.with_decode_allow_trailing_bits(true));
/// The characters that Go percent-encodes in a query. Spaces are handled separately.
const QUERY: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~').remove(b' ');

pub(super) fn find(name: &str) -> Option<(usize, Implementation)> {
    Some(match name {
        "json.unmarshal" => (1, Pure(|args| from_json(string(&args[0])?))),
        "json.is_valid" => (1, Pure(|args| Ok(string(&args[0]).is_ok_and(is_json).into()))),
        "json.marshal" => (1, Pure(|args| Ok(to_json(&args[0], None).into()))),
        "json.marshal_with_options" => (2, Pure(to_json_with_options)),
        "yaml.unmarshal" => (1, Pure(|args| Ok(from_yaml(string(&args[0])?)?))),
        "yaml.is_valid" => (1, Pure(is_yaml)),
        "base64.decode" => (1, Pure(|args| utf8(from_base64(&BASE64, string(&args[0])?)?))),
        "base64.is_valid" => {
            (1, Pure(|args| Ok(string(&args[0]).and_then(|text| from_base64(&BASE64, text)).is_ok().into())))
        }
        "base64url.decode" => (1, Pure(from_base64_url)),
        "hex.decode" => (1, Pure(|args| utf8(from_hex(string(&args[0])?)?))),
        "urlquery.encode" => (1, Pure(|args| Ok(escape(&args[0])?.into()))),
        "urlquery.decode" => (1, Pure(|args| unescape(string(&args[0])?))),
        "urlquery.encode_object" => (1, Pure(to_query)),
        "urlquery.decode_object" => (1, Pure(from_query)),
        "crypto.md5" => (1, Pure(|args| Ok(hex::encode(Md5::digest(string(&args[0])?)).into()))),
        "crypto.sha1" => (1, Pure(|args| hash(&digest::SHA1_FOR_LEGACY_USE_ONLY, args))),
        "crypto.sha256" => (1, Pure(|args| hash(&digest::SHA256, args))),
        "crypto.hmac.sha1" => (2, Pure(|args| sign(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, args))),
        "crypto.hmac.sha256" => (2, Pure(|args| sign(hmac::HMAC_SHA256, args))),
        "crypto.hmac.sha512" => (2, Pure(|args| sign(hmac::HMAC_SHA512, args))),
        "crypto.hmac.equal" => (2, Pure(|args| Ok((string(&args[0])? == string(&args[1])?).into()))),
        _ => return None,
    })
}

fn hash(algorithm: &'static digest::Algorithm, args: &[Value]) -> Result<Value> {
    Ok(hex::encode(digest::digest(algorithm, string(&args[0])?.as_bytes())).into())
}

fn sign(algorithm: hmac::Algorithm, args: &[Value]) -> Result<Value> {
    let key = hmac::Key::new(algorithm, string(&args[1])?.as_bytes());
    Ok(hex::encode(hmac::sign(&key, string(&args[0])?.as_bytes())).into())
}

fn is_json(text: &str) -> bool {
    serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok()
}

fn is_yaml(args: &[Value]) -> Result<Value> {
    let Ok(text) = string(&args[0]) else { return Ok(false.into()) };
    match from_yaml(text) {
        // OPA may accept a tag or a number that is refused here.
        Err(error) if yaml_serde::from_str::<serde::de::IgnoredAny>(text).is_ok() => Err(error.into()),
        result => Ok(result.is_ok().into()),
    }
}

/// JSON as Go writes it. `layout` is the text that starts the current line, and one level of indentation.
fn to_json(value: &Value, layout: Option<(&str, &str)>) -> String {
    let deeper = layout.map(|(start, indent)| (format!("{start}{indent}"), indent));
    let inner = deeper.as_ref().map(|(start, indent)| (start.as_str(), *indent));
    let (open, items, close): (_, Vec<String>, _) = match value {
        Value::Array(_) | Value::Set(_) => {
            ('[', entries(value).map(|(_, item)| to_json(item, inner)).collect(), ']')
        }
        Value::Object(fields) => {
            let name = |key: &Value| string(key).map_or_else(|_| to_json(key, None), str::to_owned);
            let fields: BTreeMap<_, _> = fields.iter().map(|(key, value)| (name(key), value)).collect();
            let colon = if layout.is_some() { ": " } else { ":" };
            let field = |(key, value): (String, &Value)| {
                format!("{}{colon}{}", to_json(&key.into(), None), to_json(value, inner))
            };
            ('{', fields.into_iter().map(field).collect(), '}')
        }
        Value::String(text) => {
            let json = serde_json::Value::from(&**text).to_string();
            let escaped = ['<', '>', '&', '\u{2028}', '\u{2029}'].into_iter();
            return escaped.fold(json, |json, c| json.replace(c, &format!("\\u{:04x}", u32::from(c))));
        }
        scalar => return show(scalar),
    };
    let (outer, inner) =
        layout.zip(inner).filter(|_| !items.is_empty()).map_or(("", ""), |(outer, inner)| (outer.0, inner.0));
    format!("{open}{inner}{}{outer}{close}", items.join(&format!(",{inner}")))
}

fn to_json_with_options(args: &[Value]) -> Result<Value> {
    let options = object(&args[1])?;
    let (mut pretty, mut prefix, mut indent) = (!options.is_empty(), "", "\t");
    for (name, value) in options.iter() {
        match string(name)? {
            "pretty" => pretty = *value.as_bool().map_err(|_| expected("a boolean", value))?,
            "prefix" => prefix = string(value)?,
            "indent" => indent = string(value)?,
            other => bail!("unknown option {other}"),
        }
    }
    Ok(Value::from(match pretty {
        true => format!("{prefix}{}", to_json(&args[0], Some((&format!("\n{prefix}"), indent)))),
        false => to_json(&args[0], None),
    }))
}

fn utf8(bytes: Vec<u8>) -> Result<Value> {
    let text = String::from_utf8(bytes);
    text.map(Value::from).map_err(|_| {
        anyhow!("the result is not UTF-8; set `opa` in the policy_set block to decode binary data")
    })
}

fn from_base64(engine: &GeneralPurpose, text: &str) -> Result<Vec<u8>> {
    Ok(engine.decode(text.replace(['\r', '\n'], ""))?)
}

fn from_base64_url(args: &[Value]) -> Result<Value> {
    let text = string(&args[0])?;
    let padding = if text.ends_with('=') { 0 } else { text.len().next_multiple_of(4) - text.len() };
    utf8(from_base64(&BASE64_URL, &format!("{text}{}", "=".repeat(padding)))?)
}

fn from_hex(text: &str) -> Result<Vec<u8>> {
    hex::decode(text).map_err(|_| anyhow!("the string is not hexadecimal"))
}

fn escape(text: &Value) -> Result<String> {
    Ok(utf8_percent_encode(string(text)?, QUERY).to_string().replace(' ', "+"))
}

fn unescape(text: &str) -> Result<Value> {
    if text.split('%').skip(1).any(|rest| rest.get(..2).is_none_or(|digits| from_hex(digits).is_err())) {
        bail!("a % is not followed by two hexadecimal digits");
    }
    utf8(percent_decode_str(&text.replace('+', " ")).collect())
}

fn to_query(args: &[Value]) -> Result<Value> {
    let mut pairs = Vec::new();
    for (key, values) in object(&args[0])?.iter_sorted() {
        for value in members(values).unwrap_or_else(|_| vec![values]) {
            pairs.push(format!("{}={}", escape(key)?, escape(value)?));
        }
    }
    Ok(pairs.join("&").into())
}

fn from_query(args: &[Value]) -> Result<Value> {
    let mut fields = BTreeMap::<Value, Vec<Value>>::new();
    for pair in string(&args[0])?.split('&').filter(|pair| !pair.is_empty()) {
        if pair.contains(';') {
            bail!("a query cannot contain a semicolon");
        }
        let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
        fields.entry(unescape(key)?).or_default().push(unescape(value)?);
    }
    Ok(fields.into_iter().map(|(key, values)| (key, values.into())).collect::<BTreeMap<_, Value>>().into())
}
