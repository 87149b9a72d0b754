//! A snapshot as text. The daemon compares these, because a [`Snapshot`] of many workspaces takes ten times the memory.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use sha2::{Digest as _, Sha256};

use super::settings::{self, DIGEST_PREFIX};
use super::{BlockChange, Settings, Snapshot};
use crate::model::Config;

/// A [`Snapshot`] as a JSON object of objects of strings.
pub struct Packed(pub String);

impl Packed {
    /// Packs a configuration.
    pub fn of(config: &Config) -> Self {
        Self::with(config, |_, value| value)
    }

    /// Packs a checksum of each value, which is safe to store. A hidden value leaves only its name, because the checksum of a
    /// weak password can be guessed. Token digests are the exception: they are as safe to store as those of API tokens.
    pub fn of_checksums(config: &Config) -> Self {
        Self::with(config, |name, value| {
            if value.starts_with(DIGEST_PREFIX) && name != "token_sha256" {
                String::new()
            } else {
                text::hex(&Sha256::digest(value)[..8])
            }
        })
    }

    fn with(config: &Config, convert: fn(&str, String) -> String) -> Self {
        let mut text = String::from("{");
        settings::each_block(config, &mut |address, mut settings| {
            for (name, value) in &mut settings {
                *value = convert(name, std::mem::take(value));
            }
            let comma = if text.len() > 1 { "," } else { "" };
            text += &format!("{comma}{}:{}", serde_json::json!(address), serde_json::json!(settings));
        });
        Self(text + "}")
    }

    /// What differs in `new`, sorted by address. It is empty if either text is damaged.
    pub fn changes(&self, new: &Self) -> Vec<BlockChange> {
        if self.0 == new.0 {
            return Vec::new();
        }
        self.try_changes(new).unwrap_or_default()
    }

    fn try_changes(&self, new: &Self) -> serde_json::Result<Vec<BlockChange>> {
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
