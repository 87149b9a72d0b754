//! The form in which the audit log stores a configuration, to compare it with the one at the next start.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use super::settings::{self, DIGEST_PREFIX};
use super::{BlockChange, Blocks, Settings, block_changes, shown};
use crate::model::Config;

/// In place of a block, identifies the key.
const HEADER: &str = "";

/// The one setting that is stored as it is, so that the log can name who joined or left a team.
const MEMBERS: &str = "members";

/// Each block's settings with a checksum in place of each value, as a JSON object of objects of strings.
pub struct Checksums(pub String);

impl Checksums {
    /// Computes checksums that are safe to store. A weak password could be guessed from a plain checksum, so those of hidden
    /// values need a secret `key`. Without one, only their names are recorded.
    pub fn of(config: &Config, key: Option<&str>) -> Self {
        let mut blocks = Map::new();
        blocks.insert(HEADER.to_owned(), json!({ "key": key.map(checksum).unwrap_or_default() }));
        settings::each_block(config, &mut |address, settings| {
            let checksums = settings.into_iter().map(|(name, value)| {
                let stored = match key {
                    _ if name == MEMBERS => value,
                    _ if is_public(&name, &value) => checksum(&value),
                    Some(key) if is_keyed(&address) => {
                        format!("{DIGEST_PREFIX}{}", checksum(&format!("{key} {address} {value}")))
                    }
                    _ => String::new(),
                };
                (name, stored)
            });
            let checksums = checksums.collect();
            blocks.insert(address, checksums);
        });
        Self(Value::Object(blocks).to_string())
    }

    /// Whether the configuration has a value whose change goes unnoticed without a key.
    pub fn need_key(config: &Config) -> bool {
        let mut is_needed = false;
        settings::each_block(config, &mut |address, settings| {
            is_needed |= is_keyed(&address) && !settings.iter().all(|(name, value)| is_public(name, value));
        });
        is_needed
    }

    /// Returns the changes from `self` to `new`, the checksums of `config`, sorted by address. The only old values are the members
    /// of teams.
    ///
    /// # Errors
    /// Fails if either JSON document is corrupt.
    pub fn changes(&self, new: &Self, config: &Config) -> serde_json::Result<Vec<BlockChange>> {
        if self.0 == new.0 {
            return Ok(Vec::new());
        }
        let mut old: Packed<'_> = serde_json::from_str(&self.0)?;
        let mut new: Packed<'_> = serde_json::from_str(&new.0)?;
        let has_other_key = old.remove(HEADER).map(RawValue::get) != new.remove(HEADER).map(RawValue::get);
        let mut before = unpack_differing(&old, &new)?;
        let after = unpack_differing(&new, &old)?;
        if has_other_key {
            assume_same_hidden_values(&mut before, &after);
        }
        let mut changes = block_changes(&before, &after);
        settings::each_block(config, &mut |address, values| {
            let Ok(place) = changes.binary_search_by(|change| change.address.cmp(&address)) else { return };
            for setting in &mut changes[place].settings {
                setting.before.take_if(|_| setting.name != MEMBERS);
                setting.after = shown(values.get(&setting.name));
            }
        });
        Ok(changes)
    }
}

fn checksum(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..8])
}

/// Token digests are as safe to store as those of API tokens.
fn is_public(name: &str, value: &str) -> bool {
    !value.starts_with(DIGEST_PREFIX) || name == "token_sha256"
}

/// The secrets of `server` open the storage that has the key, and can differ between the daemons of a cluster.
fn is_keyed(address: &str) -> bool {
    address != "server"
}

type Packed<'a> = BTreeMap<String, &'a RawValue>;

fn unpack_differing(blocks: &Packed<'_>, others: &Packed<'_>) -> serde_json::Result<Blocks> {
    blocks
        .iter()
        .filter(|(address, block)| others.get(*address).is_none_or(|other| other.get() != block.get()))
        .map(|(address, block)| Ok((address.clone(), serde_json::from_str::<Settings>(block.get())?)))
        .collect()
}

/// Checksums that were made with another key, or with none, cannot be compared.
fn assume_same_hidden_values(old: &mut Blocks, new: &Blocks) {
    let is_hidden = |value: &String| value.is_empty() || value.starts_with(DIGEST_PREFIX);
    for (address, block) in old {
        for (name, stored) in block.iter_mut().filter(|(_, stored)| is_hidden(stored)) {
            if let Some(value) = new.get(address).and_then(|block| block.get(name)).filter(|it| is_hidden(it))
            {
                stored.clone_from(value);
            }
        }
    }
}
