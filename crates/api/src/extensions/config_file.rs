//! The daemon's config file, for owners: whether its last reload was rejected, and what a reload would change.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use config::diff::{Action, BlockChange, SettingChange};
use config::{Candidate, Config, Severity, SystemHost};
use engine::{Admitted, ControlChange, Release, SyncError};
use schemars::SchemaGenerator;
use store::{Resources, SyncReport};
use wire::{
    ConfigAction, ConfigBlockChange, ConfigDiffRequest, ConfigPreview, ConfigSettingChange, ConfigStatus,
    WorkspaceEffect, WorkspaceEffectKind,
};

use crate::jsonapi::{ApiError, Result};
use crate::operation::{AuthorizedRequest, Body, BodyInfo, OnDaemon, Outline, Plain};
use crate::spool::{self, Limits};
use crate::{ApiState, ConfigOrigin};

/// Twice the limit of one config file, because JSON escapes its quotes and line breaks.
const CANDIDATE: Limits = Limits { size: 2 * SystemHost::FILE_LIMIT, time: Duration::from_secs(60) };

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

/// Takes the steps of a reload without their effects, and then predicts what discovery will add.
pub(super) async fn diff(
    on: OnDaemon,
    request: AuthorizedRequest<ConfigDiffRequest>,
) -> Result<Plain<ConfigPreview>> {
    let api = &on.reader.api;
    let engine = api.engine();
    let running = engine.config();
    let candidate =
        request.body.candidate.map(serde_json::from_value::<Candidate>).transpose().map_err(|_| {
            ApiError::bad_request(
                "the candidate is invalid; use `signalbox config diff` of the daemon's version",
            )
        })?;
    let origin = if candidate.is_some() { ConfigOrigin::Candidate } else { ConfigOrigin::Installed };
    let file = running.file.clone();
    let loaded =
        async_util::spawn_blocking(move || load(&file, candidate)).await.map_err(io::Error::other)?;
    let admitting = async {
        let mut config = loaded?;
        let unchecked =
            api.machine_check()(&mut config, &running, origin).await.map_err(|error| vec![error])?;
        Ok((engine.admit_reload(&Arc::new(config)).await?, unchecked))
    };
    let (Admitted { config: admitted, synced }, mut warnings) = match admitting.await {
        Ok(admitted) => admitted,
        Err(errors) => return Ok(Plain(ConfigPreview::rejected(errors))),
    };
    let synced = synced?;
    let searched = api.watcher().preview_discovery(&admitted).await;
    let (expanded, unsearched) = searched.map_err(|error| io::Error::other(error.to_string()))?;
    if !expanded.lost.is_empty() {
        let names = text::some_listed(&Vec::from_iter(expanded.lost), 3, "and");
        warnings
            .push(format!("discovery will omit {names}, for which the block is invalid: {}", expanded.error));
    }
    let discovered = Arc::new(expanded.config);
    let (new, synced) = if discovered == admitted {
        (admitted, synced)
    } else {
        match engine.preview_sync(&discovered).await {
            Ok(synced) => (discovered, synced),
            Err(SyncError::Store(error)) => return Err(error.into()),
            Err(conflict) => {
                warnings.push(format!("discovery will change no workspace, because {conflict}"));
                (admitted, synced)
            }
        }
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
    let mut confirmations = Box::pin(engine.preview_confirmations(&new, &synced)).await?;
    confirmations.extend(Box::pin(engine.preview_moves(&new, &synced)).await?);
    for (name, changes) in confirmations {
        let message =
            format!("the next plan of {name} will need confirmation if it has changes, because {changes}");
        workspaces.push(WorkspaceEffect::new(name, WorkspaceEffectKind::Confirm, message));
    }
    let controls = Box::pin(engine.preview_controls(&new, &synced)).await?;
    workspaces.extend(controls.into_iter().flat_map(control_effects));
    let changes = async_util::spawn_blocking(move || running.changes_with_renames(&new, &synced.renamed));
    let changes = changes.await.map_err(io::Error::other)?.into_iter().map(block).collect();
    Ok(Plain(ConfigPreview { diff: wire::ConfigDiff { errors: Vec::new(), changes }, workspaces, warnings }))
}

fn load(file: &Path, candidate: Option<Candidate>) -> std::result::Result<Config, Vec<String>> {
    let loaded = match candidate {
        Some(candidate) => candidate.load(file, &SystemHost),
        None => Config::load(file, &SystemHost),
    };
    loaded.map(|loaded| loaded.config).map_err(|findings| {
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
