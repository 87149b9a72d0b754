//! The form in which the audit log stores a configuration, to compare it with the one at the next start.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use sha2::{Digest as _, Sha256};

use super::settings::{self, DIGEST_PREFIX};
use super::{BlockChange, Settings, Snapshot};
use crate::model::Config;

/// A [`Snapshot`] with a checksum in place of each value, as a JSON object of objects of strings.
pub struct Checksums(pub String);

impl Checksums {
    /// Computes checksums that are safe to store. Only the name of a hidden value is recorded, because a weak password
    /// could be guessed from its checksum. Token digests are the exception: they are as safe to store as those of API
    /// tokens.
    pub fn of(config: &Config) -> Self {
        let mut json = String::from("{");
        settings::each_block(config, &mut |address, settings| {
            push_key(&mut json, &address);
            json.push('{');
            for (name, value) in settings {
                push_key(&mut json, &name);
                json.push('"');
                if !value.starts_with(DIGEST_PREFIX) || name == "token_sha256" {
                    json += &text::hex(&Sha256::digest(value)[..8]);
                }
                json.push('"');
            }
            json.push('}');
        });
        Self(json + "}")
    }

    /// Returns the changes from `self` to `new`, sorted by address.
    ///
    /// # Errors
    /// Fails if either JSON document is corrupt.
    pub fn changes(&self, new: &Self) -> serde_json::Result<Vec<BlockChange>> {
        if self.0 == new.0 {
            return Ok(Vec::new());
        }
        let (old, new): (Blocks<'_>, Blocks<'_>) =
            (serde_json::from_str(&self.0)?, serde_json::from_str(&new.0)?);
        Ok(unpack_differing(&old, &new)?.changes(&unpack_differing(&new, &old)?))
    }
}

/// Begins the next member of an open JSON object.
fn push_key(json: &mut String, key: &str) {
    if !json.ends_with('{') {
        json.push(',');
    }
    *json += &serde_json::Value::from(key).to_string();
    json.push(':');
}

type Blocks<'a> = BTreeMap<String, &'a RawValue>;

fn unpack_differing(blocks: &Blocks<'_>, others: &Blocks<'_>) -> serde_json::Result<Snapshot> {
    blocks
        .iter()
        .filter(|(address, block)| others.get(*address).is_none_or(|other| other.get() != block.get()))
        .map(|(address, block)| Ok((address.clone(), serde_json::from_str::<Settings>(block.get())?)))
        .collect::<Result<_, _>>()
        .map(Snapshot)
}
