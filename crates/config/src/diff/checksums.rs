//! The form in which the audit log stores a configuration, to compare it with the one at the next start.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Map, Value};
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
        let mut blocks = Map::new();
        settings::each_block(config, &mut |address, settings| {
            let checksums = settings.into_iter().map(|(name, value)| {
                let is_safe = !value.starts_with(DIGEST_PREFIX) || name == "token_sha256";
                (name, if is_safe { hex::encode(&Sha256::digest(value)[..8]) } else { String::new() })
            });
            blocks.insert(address, checksums.collect());
        });
        Self(Value::Object(blocks).to_string())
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

type Blocks<'a> = BTreeMap<String, &'a RawValue>;

fn unpack_differing(blocks: &Blocks<'_>, others: &Blocks<'_>) -> serde_json::Result<Snapshot> {
    blocks
        .iter()
        .filter(|(address, block)| others.get(*address).is_none_or(|other| other.get() != block.get()))
        .map(|(address, block)| Ok((address.clone(), serde_json::from_str::<Settings>(block.get())?)))
        .collect::<Result<_, _>>()
        .map(Snapshot)
}
