//! The audit log's entries for the expanded configuration (docs/operations/audit-log.md, "Changes of the config file").

use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;

use config::Config;
use config::diff::{Action, BlockChange, Checksums, SettingChange, group_alike};
use jiff::Timestamp;
use serde_json::{Value, json};
use store::{AuditEvent, Store, TrackedWrite};

use crate::stamp_key;

/// The settings of `server` that differ between the daemons of a cluster. A failover does not change them.
const PER_DAEMON: [&str; 4] = ["listen", "metrics_listen", "data_dir", "cluster.address"];

/// The target of an entry about many workspaces, and its fact with their names.
const WORKSPACES: &str = "workspaces";

/// The most workspaces that one entry names.
const WORKSPACES_PER_ENTRY: usize = 500;

/// Values that an entry records, by name.
pub(crate) type Facts = BTreeMap<String, Value>;

/// Writes entries, each time with the checksums that the next start compares its configuration with.
pub(crate) struct ConfigAudit<'a> {
    pub(crate) store: &'a Store,
    pub(crate) now: Timestamp,
}

impl ConfigAudit<'_> {
    /// Records the start, and what has changed while no daemon was running.
    pub(crate) async fn start(&self, config: &Config) -> Result<(), store::Error> {
        let new = Checksums::of(config, self.key(config).await?.as_deref());
        let old = self.store.config_audit_baseline().await?;
        let changes = old.map_or(Ok(Vec::new()), |old| Checksums(old).changes(&new, config));
        let mut changes = changes.unwrap_or_else(|error| {
            tracing::warn!(%error, "the stored config checksums are damaged, so the audit log omits changes since the last start");
            Vec::new()
        });
        if self.store.is_clustered() {
            changes.retain_mut(|block| {
                block
                    .settings
                    .retain(|setting| block.address != "server" || !PER_DAEMON.contains(&&*setting.name));
                block.action != Action::Change || !block.settings.is_empty()
            });
        }
        let events = once(of_file("config.load", config)).chain(events("config", changes)).collect();
        self.store.record_config_audit(events, new.0).await
    }

    /// Records a reload before it takes effect. Returns whether it changes anything, and so has got entries.
    pub(crate) async fn reload(&self, running: &Config, new: &Config) -> Result<bool, store::Error> {
        let changes = running.changes(new);
        if changes.is_empty() {
            return Ok(false);
        }
        let events = once(of_file("config.reload", new)).chain(events("config", changes)).collect();
        self.store.record_config_audit(events, self.checksums(new).await.0).await?;
        Ok(true)
    }

    /// Records that a reload took no effect. Readers take that to be the last one in the log, so it gets an entry if it has none.
    pub(crate) async fn rejection(&self, running: &Config, is_recorded: bool) -> Result<(), store::Error> {
        let actions = (!is_recorded).then_some("config.reload").into_iter().chain(["config.reject"]);
        let events = actions.map(|action| of_file(action, running)).collect();
        self.store.record_config_audit(events, self.checksums(running).await.0).await
    }

    /// Records what a repository has changed, in one transaction with the `writes` that make it last.
    pub(crate) async fn discovery(
        &self,
        running: &Config,
        new: &Config,
        cause: Facts,
        writes: Vec<TrackedWrite>,
    ) -> Result<(), store::Error> {
        let mut events = events("discovery", running.changes(new));
        if events.is_empty() {
            return self.store.track(writes).await;
        }
        for event in &mut events {
            "system:discovery".clone_into(&mut event.actor);
            event.facts.extend(cause.clone());
        }
        self.store.track_with_config_audit(writes, events, self.checksums(new).await.0).await
    }

    /// A revoked token must not wait for the bucket, so these go without the key if it cannot be had.
    async fn checksums(&self, config: &Config) -> Checksums {
        let key = self.key(config).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "the next start cannot tell which variables were changed while the daemon was stopped");
            None
        });
        Checksums::of(config, key.as_deref())
    }

    async fn key(&self, config: &Config) -> Result<Option<String>, store::Error> {
        match stamp_key::load(self.store).await? {
            None if Checksums::need_key(config) => stamp_key::create(self.store, self.now).await.map(Some),
            key => Ok(key),
        }
    }
}

fn of_file(action: &str, config: &Config) -> AuditEvent {
    AuditEvent::of_config_file(action, config.file.display().to_string(), Vec::new())
}

/// An entry for each block. Many workspaces share one if it would say the same about each.
fn events(prefix: &str, changes: Vec<BlockChange>) -> Vec<AuditEvent> {
    let names = |change: &BlockChange| Vec::from_iter(change.settings.iter().map(|one| one.name.clone()));
    let groups = group_alike(changes, |change| {
        change.workspace().map(|_| (change.action, names(change), json!(facts(change)).to_string()))
    });
    let event = |alike: &[BlockChange]| {
        let first = &alike[0];
        let verb = match first.action {
            Action::Add => "add",
            Action::Change => "change",
            Action::Remove => "remove",
        };
        let mut event =
            AuditEvent::of_config_file(&format!("{prefix}.{verb}"), first.address.clone(), names(first));
        event.facts = facts(first);
        if alike.len() > 1 {
            WORKSPACES.clone_into(&mut event.target);
            event
                .facts
                .insert(WORKSPACES.to_owned(), alike.iter().filter_map(BlockChange::workspace).collect());
        }
        event
    };
    groups.iter().flat_map(|group| group.chunks(WORKSPACES_PER_ENTRY)).map(event).collect()
}

fn facts(change: &BlockChange) -> Facts {
    let mut facts =
        Facts::from_iter(change.settings.iter().filter_map(|one| Some((one.name.clone(), one.fact()?))));
    let members = change.settings.iter().find(|one| one.name == "members");
    facts.extend(members.and_then(joined_and_left).into_iter().flatten());
    facts
}

/// `None` if the earlier members are unknown, because an earlier release has stored only their checksum.
fn joined_and_left(members: &SettingChange) -> Option<Facts> {
    let parse = |json: &Option<String>| {
        serde_json::from_str::<BTreeSet<String>>(json.as_deref().unwrap_or("[]")).ok()
    };
    let before = parse(&members.before)?;
    let after = parse(&members.after)?;
    let both = [("joined", &after - &before), ("left", &before - &after)].into_iter();
    Some(
        both.filter(|(_, users)| !users.is_empty())
            .map(|(name, users)| (name.to_owned(), json!(users)))
            .collect(),
    )
}
