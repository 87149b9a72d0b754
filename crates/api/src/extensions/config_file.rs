//! The daemon's config file, for owners: whether its last reload was rejected, and what a reload would change.

use std::io;
use std::time::Duration;

use axum::extract::Request;
use config::diff::{Action, BlockChange, SettingChange, Snapshot};
use config::{Config, Severity, SystemHost};
use schemars::SchemaGenerator;
use wire::{
    ConfigAction, ConfigBlockChange, ConfigDiff, ConfigDiffRequest, ConfigSettingChange, ConfigStatus,
};

use crate::ApiState;
use crate::jsonapi::{ApiError, Result};
use crate::operation::{Ask, Body, BodyInfo, OnDaemon, Outline, Plain};
use crate::spool::{self, Limits};

/// Enough for the settings of about 30,000 workspaces.
const CANDIDATE: Limits = Limits { size: 16 << 20, time: Duration::from_secs(60) };

pub(super) async fn status(on: OnDaemon, _: Ask) -> Result<Plain<ConfigStatus>> {
    let api = &on.reader.api;
    let file = api.engine().config().file.display().to_string();
    Ok(Plain(ConfigStatus { file, rejected_reload: api.rejected_reload().borrow().clone() }))
}

/// The client evaluates a candidate, because the daemon would give its `file` and `env` calls access to the daemon's secrets.
pub(super) async fn diff(on: OnDaemon, ask: Ask<ConfigDiffRequest>) -> Result<Plain<ConfigDiff>> {
    let running = on.reader.api.engine().config();
    let candidate = ask.body.candidate.map(Snapshot);
    let diff = tasks::spawn_blocking(move || compare(&running, candidate));
    Ok(Plain(diff.await.map_err(io::Error::other)?))
}

fn compare(running: &Config, candidate: Option<Snapshot>) -> ConfigDiff {
    let changes = match candidate {
        Some(new) => Ok(running.changes_to(new)),
        None => Config::load(&running.file, &SystemHost).map(|loaded| running.changes(&loaded.config)),
    };
    match changes {
        Ok(changes) => ConfigDiff { errors: Vec::new(), changes: changes.into_iter().map(block).collect() },
        Err(findings) => {
            let errors = findings.iter().filter(|finding| finding.severity == Severity::Error);
            ConfigDiff { errors: errors.map(ToString::to_string).collect(), changes: Vec::new() }
        }
    }
}

fn block(change: BlockChange) -> ConfigBlockChange {
    let settings = change.settings.into_iter().map(setting).collect();
    ConfigBlockChange { address: change.address, action: action(change.action), settings }
}

fn setting(change: SettingChange) -> ConfigSettingChange {
    let SettingChange { name, before, after, needs_restart, .. } = change;
    ConfigSettingChange { name, action: action(change.action), before, after, needs_restart }
}

const fn action(action: Action) -> ConfigAction {
    match action {
        Action::Add => ConfigAction::Add,
        Action::Change => ConfigAction::Change,
        Action::Remove => ConfigAction::Remove,
    }
}

impl Body for ConfigDiffRequest {
    fn info() -> Option<BodyInfo> {
        Some(BodyInfo { required: true, schema: Some(SchemaGenerator::subschema_for::<Self>) })
    }

    async fn read(api: &ApiState, request: Request) -> Result<(Self, Outline)> {
        let (head, body) = request.into_parts();
        let bytes = spool::receive(&head.headers, body, CANDIDATE, Vec::new()).await?;
        let _share = api.budget().take(3 * bytes.len() as u64).await?;
        let parsed = tasks::spawn_blocking(move || serde_json::from_slice(&bytes));
        parsed
            .await
            .map_err(io::Error::other)?
            .map(|body| (body, Outline::default()))
            .map_err(|error| ApiError::bad_request(format!("invalid body: {error}")))
    }
}
