//! User and webhook requests for watched repositories and drift detection.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use authz::Principal;
use lifecycle::access::{Action, OrganizationPermissionSet};
use lifecycle::id::{OrganizationId, RunId, WorkspaceId};
use store::{Tracked as _, Workspace};
use vcs_types::Connection;
use vcs_types::webhook::Hint;
use watcher_rules::{Merge, PlanRequest};

use crate::Watcher;
use crate::drift;
use crate::plan_requests::{Asked, planned_run};
use crate::pull_requests::PullRequests;
use crate::records::{Assessment, CheckRequested, CheckRunning};
use engine::Refusal;
use engine::repositories::Repository;

/// The timeout for each step of a sync.
const SYNC_TIME_LIMIT: Duration = Duration::from_secs(25);

/// The result of polling one repository.
#[derive(Debug)]
pub struct Synced {
    /// The repository's `owner/name` or URL.
    pub repository: String,
    /// The error, if polling failed.
    pub error: Option<String>,
}

pub(crate) fn not_watched(workspace: &Workspace) -> Refusal {
    Refusal::Conflict(format!(
        "workspace {} does not watch a repository; add a `vcs` block, or set its vcs-repo",
        workspace.name
    ))
}

impl Watcher {
    /// Looks up a connection by the name in its webhook URL.
    pub async fn connection(&self, name: &str) -> Result<Option<Arc<Connection>>, store::Error> {
        Ok(self.context.repositories().registry().await?.connections.get(name).cloned())
    }

    /// Requests a fetch of the repositories named by a verified webhook.
    pub fn handle_webhook_hint(&self, connection: &Connection, hint: &Hint) {
        for repository in self.context.repositories().latest().repositories.values() {
            let is_meant = repository.remote.link.as_ref().is_some_and(|link| {
                // Two connections of the config file can share a repository.
                let is_same_forge = link.connection.name == connection.name
                    || (link.tenant.is_none()
                        && link.connection.site == connection.site
                        && self.context.config().connections.contains_key(&connection.name));
                is_same_forge
                    && match hint {
                        Hint::Nothing => false,
                        Hint::Repository(name) => name.eq_ignore_ascii_case(&link.identifier),
                        Hint::Everything => true,
                    }
            });
            if is_meant {
                repository.live.fetches.request();
            }
        }
    }

    /// Polls the repositories of the organization's modules, and of the workspaces in which the user may queue runs.
    /// Waits until the resulting runs are queued and versions are published.
    pub async fn sync(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
    ) -> Result<Vec<Synced>, Refusal> {
        let registry = self.context.repositories().registry().await?;
        let mut repositories: HashMap<&str, &Repository> = HashMap::new();
        for workspace in
            self.context.store().workspaces().await?.iter().filter(|one| one.organization == organization)
        {
            if let Some((repository, _)) = registry.watch_of(workspace.id)
                && !repositories.contains_key(repository.key.as_str())
                && self.engine.access(caller, workspace).allows(Action::QueueRun)
            {
                repositories.insert(&repository.key, repository);
            }
        }
        if organization == OrganizationId::CONFIG_FILE {
            // A block may have no workspaces yet.
            let permissions = self.engine.authorizer().organization_permissions(caller, organization);
            let is_owner = permissions.contains(OrganizationPermissionSet::OWN);
            let is_wanted = |one: &&Repository| !one.modules.is_empty() || is_owner && !one.blocks.is_empty();
            repositories
                .extend(registry.repositories.values().filter(is_wanted).map(|one| (one.key.as_str(), one)));
        }
        let syncs: Vec<_> = repositories
            .into_values()
            .map(|repository| async move {
                let mut result = sync(repository).await;
                if result.is_ok() && !repository.modules.is_empty() {
                    result = repository.live.publications.complete(SYNC_TIME_LIMIT).await;
                }
                Synced { repository: repository.remote.name(), error: result.err() }
            })
            .collect();
        let mut synced = futures::future::join_all(syncs).await;
        synced.sort_by(|one, other| one.repository.cmp(&other.repository));
        Ok(synced)
    }

    /// Plans a pull request's head in one workspace. An untrusted head needs `approves`, its full hash, and permission to apply.
    ///
    /// # Errors
    /// [`Refusal`]: no permission, no such open pull request, or another head.
    pub async fn plan_pull_request(
        &self,
        caller: Principal<'_>,
        id: WorkspaceId,
        number: u64,
        commit: Option<&str>,
        asked: PlanRequest,
    ) -> Result<RunId, Refusal> {
        let approves = asked.approves;
        let workspace = self
            .engine
            .workspace_for(caller, id, if approves { Action::Apply } else { Action::QueueRun })
            .await?;
        let registry = self.context.repositories().registry().await?;
        let (repository, watch) = registry.watch_of(id).ok_or_else(|| not_watched(&workspace))?;
        let (Some(pull_requests), Some(config)) =
            (PullRequests::of(&self.context, repository), &watch.pull_requests)
        else {
            return Err(Refusal::Conflict(format!(
                "workspace {} does not plan pull requests",
                workspace.name
            )));
        };
        let synced = sync(repository).await;
        let (Some(seen), Some(_)) = (
            pull_requests.one(number).await?.filter(|record| record.closed.is_none()),
            repository.live.refs(),
        ) else {
            return Err(synced.map_or_else(Refusal::Conflict, |()| {
                Refusal::not_found(format_args!("open pull request {number}"))
            }));
        };
        let asked = Asked { by: &caller.name(), commit, request: asked };
        if let Some(why) = pull_requests.objection_to_plan(&seen, watch, config, asked) {
            return Err(Refusal::Conflict(
                synced.err().filter(|_| seen.merge == Merge::Unknown).unwrap_or(why),
            ));
        }
        pull_requests.request_plan(&seen, id, asked).await?;
        Box::pin(pull_requests.reconcile(false)).await?;
        planned_run(pull_requests.one(number).await?.as_ref(), id, number)
    }

    /// Requests a drift check, which starts once the workspace is idle.
    ///
    /// # Errors
    /// [`Refusal`] if permission is missing, drift detection is disabled, or nothing has been applied.
    pub async fn request_drift_check(&self, caller: Principal<'_>, id: WorkspaceId) -> Result<(), Refusal> {
        let name = self.engine.workspace_for(caller, id, Action::QueueRun).await?.name;
        if self.context.repositories().registry().await?.drift_of(id).is_none() {
            return Err(Refusal::Conflict(format!(
                "workspace {name} has no drift detection; add a `drift_detection` block, or set assessments-enabled"
            )));
        }
        if drift::last_applied(&self.context, id).await?.is_none() {
            return Err(Refusal::Conflict(format!(
                "workspace {name} has no applied configuration to check; apply a run first"
            )));
        }
        // A check in progress may have read the infrastructure before the change that the user is asking about.
        let running: Vec<CheckRunning> = self.context.store().tracked(id).await?;
        let replaced = running.iter().map(|check| check.removed(id));
        self.context
            .store()
            .track(
                replaced
                    .chain([CheckRequested { at: self.context.now(), is_by_user: true }.saved(id)])
                    .collect(),
            )
            .await?;
        let runs = Vec::from_iter(running.iter().map(|check| check.run));
        self.context.cancel(&runs, "a newer drift check was requested").await?;
        Ok(())
    }

    /// The `ignore` patterns of each workspace that has drift detection, or of only one.
    pub async fn ignored_drift(
        &self,
        only: Option<WorkspaceId>,
    ) -> Result<HashMap<WorkspaceId, Vec<String>>, store::Error> {
        let registry = self.context.repositories().registry().await?;
        let ids = registry.timetables.keys().copied().filter(|id| only.is_none_or(|only| only == *id));
        Ok(ids.filter_map(|id| Some((id, registry.drift_of(id)?.ignore.clone()))).collect())
    }

    /// The workspaces whose next drift check is waiting or running.
    pub async fn pending_drift_checks(&self) -> Result<HashSet<WorkspaceId>, store::Error> {
        let store = self.context.store();
        // A check goes from requested to running, and back if it is repeated. So one of three reads finds it.
        let before = store.tracked_of::<CheckRequested>(None).await?;
        let running = store.tracked_of::<CheckRunning>(None).await?.into_iter().map(|(owner, _)| owner);
        let after = store.tracked_of::<CheckRequested>(None).await?;
        let requested = before.into_iter().chain(after).map(|(owner, _)| owner);
        Ok(requested.chain(running).filter_map(|owner| owner.parse().ok()).collect())
    }

    /// Returns the current drift results of `workspaces`, or of all workspaces if `None`.
    pub async fn assessments(
        &self,
        workspaces: Option<&[WorkspaceId]>,
    ) -> Result<HashMap<WorkspaceId, Assessment>, store::Error> {
        let registry = self.context.repositories().registry().await?;
        let is_checked = |id: &WorkspaceId| registry.drift_of(*id).is_some();
        let owners: Option<Vec<String>> =
            workspaces.map(|ids| ids.iter().filter(|id| is_checked(id)).map(ToString::to_string).collect());
        if owners.as_ref().is_some_and(Vec::is_empty) {
            return Ok(HashMap::new());
        }
        let stored = self.context.store().tracked_of(owners.as_deref()).await?;
        Ok(stored
            .into_iter()
            .filter_map(|(owner, assessment)| Some((owner.parse().ok().filter(is_checked)?, assessment)))
            .collect())
    }

    /// Returns the workspace and result of the drift check with this run ID.
    pub async fn assessment(&self, run: RunId) -> Result<Option<(WorkspaceId, Assessment)>, store::Error> {
        let Some(run) = self.context.store().runs_with(&[run]).await?.remove(&run) else {
            // A check that could not be started has no run.
            return Ok(self
                .assessments(None)
                .await?
                .into_iter()
                .find(|(_, assessment)| assessment.run == run));
        };
        if run.facts.cause != lifecycle::RunCause::DriftCheck || !run.state.is_final() {
            return Ok(None);
        }
        let findings = drift::findings(&self.context, &run).await?;
        Ok(Some((run.workspace, Assessment::after(None, run.id, run.state_changed_at, findings))))
    }
}

async fn sync(repository: &Repository) -> Result<(), String> {
    repository.live.fetches.complete(SYNC_TIME_LIMIT).await?;
    match repository.forge {
        Some(_) => repository.live.listings.complete(SYNC_TIME_LIMIT).await,
        None => Ok(()),
    }
}
