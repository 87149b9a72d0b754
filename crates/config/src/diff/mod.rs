//! Compares two expanded configurations, without revealing secrets or the values of variables.

mod checksums;
mod grouping;
mod settings;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use serde_json::Value;

use crate::model::Config;
pub use checksums::Checksums;
pub use grouping::group_alike;
use settings::{DELETED, DIGEST_PREFIX};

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

/// The settings whose values are names of users, groups, workspaces or other blocks.
const OF_NAMES: [&str; 6] =
    ["members", "oidc_groups", "project", "renamed_from", "agent_pool", "remote_state_consumers"];

/// A block's values as JSON, by name. One that may be secret is replaced by its digest, which a weak password does not survive,
/// so these never leave this module.
type Settings = BTreeMap<String, String>;

/// The settings of blocks, by addresses such as `server` and `workspace.network`.
type Blocks = BTreeMap<String, Settings>;

/// The kind of change to a block or setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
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

/// Whether a setting is a flag, a grant or a list of names. The audit log records such values, and no summary omits them.
pub fn is_fact(name: &str, value: Option<&str>) -> bool {
    let is_flag =
        matches!(value, Some("true" | "false")) && (!name.contains('.') || name.starts_with("vcs."));
    is_flag || name.starts_with("access.") || OF_NAMES.contains(&name)
}

impl SettingChange {
    /// The new value if it [is a fact](is_fact). It is null for a setting that was removed.
    pub fn fact(&self) -> Option<Value> {
        let after = self.after.as_deref();
        is_fact(&self.name, after)
            .then(|| after.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default())
    }
}

impl BlockChange {
    /// The name of the workspace that it is about. The template of a block with `discover` is none.
    pub fn workspace(&self) -> Option<&str> {
        self.address.strip_prefix("workspace.").filter(|name| !name.ends_with('*'))
    }
}

impl Config {
    /// Returns the changes from `self` to `new`, sorted by address.
    pub fn changes(&self, new: &Self) -> Vec<BlockChange> {
        self.changes_with_renames(new, &[])
    }

    /// Like [`changes`](Self::changes), but compares each renamed workspace with its previous block. `renamed` holds
    /// `(old, new)` names.
    pub fn changes_with_renames(&self, new: &Self, renamed: &[(String, String)]) -> Vec<BlockChange> {
        let address = |name| format!("workspace.{name}");
        let known = renamed.iter().filter(|(from, _)| self.block_of(from).is_some());
        let moved: HashMap<_, _> = known.map(|(from, to)| (address(from), address(to))).collect();
        let replaced: HashSet<_> = moved.values().collect();
        let each_old = |visit: &mut dyn FnMut(String, Settings)| {
            settings::each_block(self, &mut |address, settings| match moved.get(&address) {
                Some(to) => visit(to.clone(), settings),
                None if replaced.contains(&address) => {}
                None => visit(address, settings),
            });
        };
        // Only the blocks that differ are kept as maps, because those of many workspaces are large.
        let json = |settings: &Settings| serde_json::json!(settings).to_string();
        let mut unmatched = BTreeMap::new();
        each_old(&mut |address, settings| drop(unmatched.insert(address, json(&settings))));
        let mut after = Blocks::new();
        settings::each_block(new, &mut |address, settings| {
            if unmatched.get(&address) == Some(&json(&settings)) {
                unmatched.remove(&address);
            } else {
                after.insert(address, settings);
            }
        });
        let mut before = Blocks::new();
        each_old(&mut |address, settings| {
            if unmatched.contains_key(&address) {
                before.insert(address, settings);
            }
        });
        block_changes(&before, &after)
    }

    /// The settings of `server` that differ in `new` and take effect only after a restart.
    pub fn changes_that_need_restart(&self, new: &Self) -> Vec<String> {
        let changes =
            setting_changes("server", &settings::of_server(&self.server), &settings::of_server(&new.server));
        changes.into_iter().filter(|change| change.needs_restart).map(|change| change.name).collect()
    }
}

/// A workspace whose directory was deleted keeps its settings for a destroy run, but counts as removed until it returns.
fn block_changes(old: &Blocks, new: &Blocks) -> Vec<BlockChange> {
    let empty = Settings::new();
    let is_deleted = |settings: Option<&Settings>| settings.map(|settings| settings.contains_key(DELETED));
    let change = |(address, action, before, after): Difference<'_, Settings>| {
        let since = |before| after.map(|after| setting_changes(address, before, after)).unwrap_or_default();
        let (action, settings) = match (is_deleted(before), is_deleted(after)) {
            (Some(false), Some(true)) => (Action::Remove, Vec::new()),
            (Some(true), Some(false)) => (Action::Add, since(&empty)),
            _ => (action, since(before.unwrap_or(&empty))),
        };
        BlockChange { address: address.to_owned(), action, settings }
    };
    differences(old, new).map(change).collect()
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

fn shown(value: Option<&String>) -> Option<String> {
    value.filter(|value| !value.starts_with(DIGEST_PREFIX)).cloned()
}

fn setting_changes(address: &str, old: &Settings, new: &Settings) -> Vec<SettingChange> {
    let change = |(name, action, before, after): Difference<'_, String>| SettingChange {
        name: name.to_owned(),
        action,
        before: shown(before),
        after: shown(after),
        needs_restart: address == "server" && NEED_RESTART.contains(&name),
    };
    differences(old, new).map(change).collect()
}
