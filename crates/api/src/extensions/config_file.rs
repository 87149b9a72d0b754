//! The daemon's config file, for owners: whether its last reload was rejected, and what a reload would change.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use config::diff::{Action, BlockChange, SettingChange, Snapshot};
use config::{Config, Severity, SystemHost};
use engine::{ControlChange, Release, SyncError};
use schemars::SchemaGenerator;
use store::{Resources, SyncReport};
use wire::{
    ConfigAction, ConfigBlockChange, ConfigDiffRequest, ConfigPreview, ConfigSettingChange, ConfigStatus,
    WorkspaceEffect, WorkspaceEffectKind,
};

use crate::ApiState;
use crate::jsonapi::{ApiError, Result};
use crate::operation::{AuthorizedRequest, Body, BodyInfo, OnDaemon, Outline, Plain};
use crate::spool::{self, Limits};

/// Enough for the settings of about 30,000 workspaces.
const CANDIDATE: Limits = Limits { size: 16 << 20, time: Duration::from_secs(60) };

pub(super) async fn status(on: OnDaemon, _: AuthorizedRequest) -> Result<Plain<ConfigStatus>> {
    let api = &on.reader.api;
    let file = api.engine().config().file.display().to_string();
    Ok(Plain(ConfigStatus { file, rejected_reload: api.rejected_reload().borrow().clone() }))
}

pub(super) async fn discovery(
    on: OnDaemon,
    _: AuthorizedRequest,
) -> Result<Plain<Vec<wire::DiscoveryStatus>>> {
    let all = on.reader.api.watcher().discovery_status().into_iter().map(|block| {
        let [conflicts, ignored] = [block.conflicts, block.ignored]
            .map(|notes| notes.iter().map(|note| format!("{}: {}", note.directory, note.text)).collect());
        wire::DiscoveryStatus {
            block: block.label,
            repository: block.repository,
            commit: block.commit,
            workspaces: block.workspaces,
            error: block.error,
            conflicts,
            ignored,
        }
    });
    Ok(Plain(all.collect()))
}

/// The client evaluates a candidate, because the daemon would give its `file` and `env` calls access to the daemon's secrets.
pub(super) async fn diff(
    on: OnDaemon,
    request: AuthorizedRequest<ConfigDiffRequest>,
) -> Result<Plain<ConfigPreview>> {
    let engine = on.reader.api.engine();
    let (running, candidate) = (engine.config(), request.body.candidate.map(Snapshot));
    let loading =
        async_util::spawn_blocking(move || (load(&running, candidate.as_ref()), running, candidate));
    let (loaded, running, candidate) = loading.await.map_err(io::Error::other)?;
    let new = match loaded {
        Ok(new) => new,
        Err(errors) => return Ok(Plain(ConfigPreview::rejected(errors))),
    };
    let (expanded, unsearched) = on
        .reader
        .api
        .watcher()
        .preview_discovery(&new)
        .await
        .map_err(|error| io::Error::other(error.to_string()))?;
    if let Some(name) = expanded.lost.iter().find(|name| running.block_of(name).is_some()) {
        return Ok(Plain(ConfigPreview::rejected(vec![format!(
            "the block of {name} is invalid: {}",
            expanded.error
        )])));
    }
    let new = Arc::new(expanded.config);
    let synced = match engine.preview_reload(&new).await {
        Ok(synced) => synced,
        Err(SyncError::Conflicts(conflicts)) => return Ok(Plain(ConfigPreview::rejected(conflicts))),
        Err(SyncError::Store(error)) => return Err(error.into()),
    };
    let mut workspaces = effects(&synced);
    for block in new
        .workspaces
        .values()
        .filter(|block| block.discovery.is_some() && !running.workspaces.contains_key(&block.name))
    {
        let message = format!("{} is discovered in {}/", block.name, block.working_directory);
        workspaces.push(WorkspaceEffect::new(block.name.clone(), WorkspaceEffectKind::Discover, message));
    }
    for label in unsearched {
        let message =
            format!("the workspaces of the block {label} are unknown until its repository can be searched");
        workspaces.push(WorkspaceEffect::new(format!("{label}-*"), WorkspaceEffectKind::Discover, message));
    }
    for (name, changes) in Box::pin(engine.preview_confirmations(&new, &synced)).await? {
        let message =
            format!("the next plan of {name} will need confirmation if it has changes, because {changes}");
        workspaces.push(WorkspaceEffect::new(name, WorkspaceEffectKind::Confirm, message));
    }
    let controls = Box::pin(engine.preview_controls(&new, &synced)).await?;
    workspaces.extend(controls.into_iter().flat_map(control_effects));
    let changes = async_util::spawn_blocking(move || match candidate {
        None if synced.renamed.is_empty() => running.changes(&new),
        _ => running.changes_with_renames(candidate.unwrap_or_else(|| Snapshot::of(&new)), &synced.renamed),
    });
    let changes = changes.await.map_err(io::Error::other)?.into_iter().map(block).collect();
    Ok(Plain(ConfigPreview { diff: wire::ConfigDiff { errors: Vec::new(), changes }, workspaces }))
}

fn load(running: &Config, candidate: Option<&Snapshot>) -> std::result::Result<Config, Vec<String>> {
    if let Some(candidate) = candidate {
        return Ok(candidate.outline(running));
    }
    Config::load(&running.file, &SystemHost).map(|loaded| loaded.config).map_err(|findings| {
        findings
            .iter()
            .filter(|finding| finding.severity == Severity::Error)
            .map(ToString::to_string)
            .collect()
    })
}

fn effects(synced: &SyncReport) -> Vec<WorkspaceEffect> {
    use WorkspaceEffectKind::{Adopt, Hold, Remove, Rename, Restore, SkipRename};
    let mut all = Vec::new();
    let mut add = |name: &String, action, message, old: Option<&String>, count| {
        all.push(WorkspaceEffect {
            name: name.clone(),
            action,
            message,
            renamed_from: old.cloned(),
            resource_count: count,
            run: None,
        });
    };
    for (old, name) in &synced.renamed {
        add(
            name,
            Rename,
            format!("{old} will be renamed to {name}, with its state and runs"),
            Some(old),
            None,
        );
    }
    for (old, name) in &synced.not_renamed {
        let message = format!(
            "`renamed_from` in {name} will have no effect: no other workspace named {old} has resources"
        );
        add(name, SkipRename, message, Some(old), None);
    }
    for name in &synced.adopted {
        let message =
            format!("{name} will be adopted: its block replaces its settings, variables and team access");
        add(name, Adopt, message, None, None);
    }
    for (name, resources) in &synced.returned {
        let message = format!("{name} will inherit {resources} from the removed workspace of that name");
        add(name, Restore, message, None, resources.count());
    }
    for (name, resources) in &synced.removed {
        let left = resources.map_or_else(|| "no resources".to_owned(), |resources| resources.to_string());
        let message = format!("{name} will be removed, and leaves behind {left}");
        add(name, Remove, message, None, resources.map_or(Some(0), Resources::count));
    }
    for (name, reason) in &synced.held {
        add(name, Hold, format!("runs of {name} will be blocked, because {reason}"), None, None);
    }
    all
}

fn control_effects(ControlChange { workspace, left, released }: ControlChange) -> Vec<WorkspaceEffect> {
    let effect = |action, message| WorkspaceEffect::new(workspace.clone(), action, message);
    let mut all = Vec::new();
    if !left.is_empty() {
        let message = format!("{workspace} will leave {}", text::listed(&left, "and"));
        all.push(effect(WorkspaceEffectKind::LeaveControl, message));
    }
    for (run, Release { held_by, unless }) in released {
        let held_by = text::listed(&held_by, "and");
        let mut message = format!("the apply of {run} in {workspace}, which waits for {held_by}, will start");
        if !unless.is_empty() {
            message += &format!(" unless {} blocks it after the change", text::listed(&unless, "or"));
        }
        all.push(WorkspaceEffect {
            run: Some(run.to_string()),
            ..effect(WorkspaceEffectKind::StartApply, message)
        });
    }
    all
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
        let parsed = async_util::spawn_blocking(move || serde_json::from_slice(&bytes));
        parsed
            .await
            .map_err(io::Error::other)?
            .map(|body| (body, Outline::default()))
            .map_err(|error| ApiError::bad_request(format!("invalid body: {error}")))
    }
}
