//! Compares two configurations, without revealing secrets or the values of variables.

mod checksums;
mod outline;
mod settings;

use std::collections::{BTreeMap, BTreeSet};

use crate::model::Config;
pub use checksums::Checksums;
use settings::DIGEST_PREFIX;

/// The settings of the `server` block that are read only at startup.
pub(crate) const NEED_RESTART: [&str; 19] = [
    "listen",
    "metrics_listen",
    "data_dir",
    "database_url",
    "bucket.url",
    "bucket.region",
    "bucket.endpoint",
    "bucket.checksum",
    "bucket.server_side_encryption",
    "bucket.kms_key_id",
    "bucket.access_key",
    "bucket.secret_key",
    "cluster.address",
    "public_url",
    "tls.cert",
    "tls.key",
    "max_connections_per_address",
    "encryption_key",
    "previous_encryption_keys",
];

type Settings = BTreeMap<String, String>;

/// The settings of each block, by addresses such as `server` and `workspace.network`. A value that may be secret is replaced
/// by its digest. Digests of weak passwords can be guessed, so do not give a snapshot to anyone who lacks the secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct Snapshot(pub BTreeMap<String, Settings>);

/// The kind of change to a block or setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Present only in the new configuration.
    Add,
    /// Present in both configurations, with different values.
    Change,
    /// Present only in the old configuration.
    Remove,
}

/// An added, changed or removed block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockChange {
    /// The block's type and name, such as `workspace.network`.
    pub address: String,
    /// The kind of change.
    pub action: Action,
    /// The settings that differ. Empty if the block is removed.
    pub settings: Vec<SettingChange>,
}

/// An added, changed or removed setting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettingChange {
    /// The setting's name, such as `auto_apply` or `variables.region`.
    pub name: String,
    /// The kind of change.
    pub action: Action,
    /// The old value as JSON; `None` if there is none or it is hidden.
    pub before: Option<String>,
    /// The new value as JSON; `None` if there is none or it is hidden.
    pub after: Option<String>,
    /// Whether the change takes effect only after a restart.
    pub needs_restart: bool,
}

impl Snapshot {
    /// Flattens a configuration.
    pub fn of(config: &Config) -> Self {
        Self::select(config, &mut |_, _| true)
    }

    /// Snapshots only the blocks that `keep` selects, because a full snapshot of many workspaces is large.
    fn select(config: &Config, keep: &mut dyn FnMut(&str, &Settings) -> bool) -> Self {
        let mut blocks = BTreeMap::new();
        settings::each_block(config, &mut |address, settings| {
            if keep(&address, &settings) {
                blocks.insert(address, settings);
            }
        });
        Self(blocks)
    }

    fn changes(&self, new: &Self) -> Vec<BlockChange> {
        let empty = Settings::new();
        let change = |(address, action, before, after): Difference<'_, Settings>| BlockChange {
            address: address.to_owned(),
            action,
            settings: after
                .map(|after| setting_changes(address, before.unwrap_or(&empty), after))
                .unwrap_or_default(),
        };
        differences(&self.0, &new.0).map(change).collect()
    }
}

impl Config {
    /// Returns the changes from `self` to `new`, sorted by address.
    pub fn changes(&self, new: &Self) -> Vec<BlockChange> {
        let json = |settings: &Settings| serde_json::json!(settings).to_string();
        let mut unmatched = BTreeMap::new();
        settings::each_block(self, &mut |address, settings| drop(unmatched.insert(address, json(&settings))));
        let after = Snapshot::select(new, &mut |address, settings| {
            !remove_equal(&mut unmatched, address, &json(settings))
        });
        Snapshot::select(self, &mut |address, _| unmatched.contains_key(address)).changes(&after)
    }

    /// Like [`changes`](Self::changes), for a configuration that another process evaluated.
    pub fn changes_to(&self, mut new: Snapshot) -> Vec<BlockChange> {
        Snapshot::select(self, &mut |address, settings| !remove_equal(&mut new.0, address, settings))
            .changes(&new)
    }

    /// Like [`changes_to`](Self::changes_to), but compares each renamed workspace with its previous block. `renamed`
    /// holds `(old, new)` names.
    pub fn changes_with_renames(&self, new: Snapshot, renamed: &[(String, String)]) -> Vec<BlockChange> {
        if renamed.is_empty() {
            return self.changes_to(new);
        }
        let (mut old, address) = (Snapshot::of(self), |name| format!("workspace.{name}"));
        let moved: Vec<_> = renamed
            .iter()
            .filter_map(|(from, to)| Some((address(to), old.0.remove(&address(from))?)))
            .collect();
        old.0.extend(moved);
        old.changes(&new)
    }

    /// The settings of `server` that differ in `new` and take effect only after a restart.
    pub fn changes_that_need_restart(&self, new: &Self) -> Vec<String> {
        let changes =
            setting_changes("server", &settings::of_server(&self.server), &settings::of_server(&new.server));
        changes.into_iter().filter(|change| change.needs_restart).map(|change| change.name).collect()
    }
}

/// Removes the block at `address` if it equals `block`, and returns whether it did.
fn remove_equal<T: PartialEq>(blocks: &mut BTreeMap<String, T>, address: &str, block: &T) -> bool {
    blocks.get(address) == Some(block) && blocks.remove(address).is_some()
}

/// A key with its old and new value.
type Difference<'a, T> = (&'a str, Action, Option<&'a T>, Option<&'a T>);

fn differences<'a, T: PartialEq>(
    old: &'a BTreeMap<String, T>,
    new: &'a BTreeMap<String, T>,
) -> impl Iterator<Item = Difference<'a, T>> {
    let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    keys.into_iter().filter_map(|key| {
        let (before, after) = (old.get(key), new.get(key));
        let action = match (before, after) {
            _ if before == after => return None,
            (None, _) => Action::Add,
            (_, None) => Action::Remove,
            _ => Action::Change,
        };
        Some((key.as_str(), action, before, after))
    })
}

fn setting_changes(address: &str, old: &Settings, new: &Settings) -> Vec<SettingChange> {
    let shown = |value: Option<&String>| value.filter(|value| !value.starts_with(DIGEST_PREFIX)).cloned();
    let change = |(name, action, before, after): Difference<'_, String>| SettingChange {
        name: name.to_owned(),
        action,
        before: shown(before),
        after: shown(after),
        needs_restart: address == "server" && NEED_RESTART.contains(&name),
    };
    differences(old, new).map(change).collect()
}
