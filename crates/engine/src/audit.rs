//! The audit log's entries for the config file (docs/operations/audit-log.md).

use config::Config;
use config::diff::{Action, BlockChange, Checksums, SettingChange};
use store::{AuditEvent, Store};

use crate::Engine;

/// The settings of `server` that differ between the daemons of a cluster. A failover does not change them.
const PER_DAEMON: [&str; 4] = ["listen", "metrics_listen", "data_dir", "cluster.address"];

impl Engine {
    /// Records how `new` differs from the running configuration. Call it before [`Engine::reconfigure`].
    ///
    /// # Errors
    /// If the store fails, the new configuration must not be applied.
    pub async fn audit_reload(&self, new: &Config) -> Result<(), store::Error> {
        let changes = self.config().changes(new);
        if changes.is_empty() {
            return Ok(());
        }
        record(&self.context.store, "config.reload", new, changes, Checksums::of(new)).await
    }

    /// Records that the last audited reload was rejected.
    pub async fn audit_rejected_reload(&self) -> Result<(), store::Error> {
        let running = self.config();
        record(&self.context.store, "config.reject", &running, Vec::new(), Checksums::of(&running)).await
    }
}

/// Records the start, and what changed in the config file while no daemon was running.
pub(crate) async fn record_start(store: &Store, config: &Config) -> Result<(), store::Error> {
    let new = Checksums::of(config);
    let old = store.config_audit_baseline().await?;
    let mut changes = old.map_or(Ok(Vec::new()), |old| Checksums(old).changes(&new)).unwrap_or_else(|error| {
        tracing::warn!(%error, "the stored config checksums are damaged, so the audit log omits changes since the last start");
        Vec::new()
    });
    if store.is_clustered() {
        changes.retain_mut(|block| {
            block
                .settings
                .retain(|setting| block.address != "server" || !PER_DAEMON.contains(&&*setting.name));
            block.action != Action::Change || !block.settings.is_empty()
        });
    }
    record(store, "config.load", config, changes, new).await
}

async fn record(
    store: &Store,
    action: &str,
    config: &Config,
    changes: Vec<BlockChange>,
    baseline: Checksums,
) -> Result<(), store::Error> {
    let whole = AuditEvent::of_config_file(action, config.file.display().to_string(), Vec::new());
    let blocks = changes.into_iter().map(|BlockChange { address, action, settings }| {
        let action = match action {
            Action::Add => "config.add",
            Action::Change => "config.change",
            Action::Remove => "config.remove",
        };
        let facts = settings.iter().filter_map(fact).collect();
        AuditEvent {
            facts,
            ..AuditEvent::of_config_file(
                action,
                address,
                settings.into_iter().map(|setting| setting.name).collect(),
            )
        }
    });
    let events = std::iter::once(whole).chain(blocks).collect();
    store.record_config_audit(events, baseline.0).await
}

/// The new value of a flag or an access level.
fn fact(SettingChange { name, after, .. }: &SettingChange) -> Option<(String, serde_json::Value)> {
    let value: serde_json::Value = serde_json::from_str(after.as_ref()?).ok()?;
    let is_flag = value.is_boolean() && (!name.contains('.') || name.starts_with("vcs."));
    (is_flag || name.starts_with("access.")).then(|| (name.clone(), value))
}
