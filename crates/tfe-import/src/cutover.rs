//! Moves one workspace: locks the source, copies the state, and activates the copy. Every step can be repeated.

use reqwest::Method;
use serde_json::json;

use crate::api::Api;
use crate::declared::is_declared;
use crate::document::{Resource, body};
use crate::error::{Error, Result, ensure};
use crate::pairing::Pairing;
use crate::report::{Finding, Kind, StateSummary};
use crate::snapshot::Object;
use crate::state::{self, State};
use crate::{copy, marker, settings};

/// Run statuses that cannot write state while the workspace is locked. An unknown status counts as active.
const IDLE: [&str; 8] = [
    "pending",
    "applied",
    "planned_and_finished",
    "planned_and_saved",
    "discarded",
    "errored",
    "canceled",
    "force_canceled",
];

pub(crate) struct Cutover<'a> {
    pub(crate) source: &'a Api,
    pub(crate) destination: &'a Api,
    pub(crate) pairing: &'a Pairing<'a>,
    pub(crate) original: &'a Object,
    pub(crate) copy: &'a Object,
}

#[derive(Default)]
pub(crate) struct Outcome {
    pub(crate) is_moved: bool,
    pub(crate) state: Option<StateSummary>,
    pub(crate) findings: Vec<Finding>,
    is_source_locked: bool,
}

impl Cutover<'_> {
    pub(crate) async fn run(&self) -> Result<Outcome> {
        let mut outcome = Outcome::default();
        match Box::pin(self.steps(&mut outcome)).await {
            Ok(()) => outcome.is_moved = true,
            Err(error) if error.is_fatal() => return Err(error),
            Err(error) => {
                let lock =
                    if outcome.is_source_locked { " (the import does not unlock the source)" } else { "" };
                outcome.findings.push(Finding::failed(self.original.name(), format!("{error}{lock}")));
            }
        }
        Ok(outcome)
    }

    async fn steps(&self, outcome: &mut Outcome) -> Result<()> {
        if !marker::is_finished(self.copy) {
            self.preflight().await?;
            let locked = marker::lock(self.source, self.original, &marker::source_lock(self.copy)).await?;
            outcome.is_source_locked = true;
            self.check_idle(&locked).await?;
            outcome.state = self.copy_state(&locked).await?;
            if is_declared(self.copy) {
                self.check_unchanged(&locked).await?;
                return self.unlock().await;
            }
            match self.copy_configuration(&locked).await {
                Err(error) if !error.is_fatal() => {
                    let id = format!("workspaces/{}/configuration", self.original.name());
                    let message = format!("{error}; upload it with `terraform apply`");
                    outcome.findings.push(Finding::new(Kind::NotCopied, id, message));
                }
                other => other?,
            }
            self.check_unchanged(&locked).await?;
            copy::add_triggers(self.destination, self.pairing, self.original, self.copy).await?;
            let token = self.pairing.oauth_token(self.original);
            let attributes = settings::active(self.original, &self.pairing.source.organization, token);
            self.destination.patch(&marker::path(self.copy), &body("workspaces", &attributes)).await?;
        }
        self.unlock().await
    }

    /// Finds the predictable failures before the source is locked.
    async fn preflight(&self) -> Result<()> {
        let path = marker::path(self.copy);
        // A run snapshots its variables when queued, so it may lack secrets.
        let queued =
            self.destination.list(&format!("{path}/runs?filter%5Bstatus_group%5D=non_final")).await?;
        if let Some(run) = queued.first() {
            return Err(Error::Check(format!("{} was queued in Signalbox too early; discard it", run.id)));
        }
        let current = self.source.get(&marker::path(self.original)).await?;
        let is_available =
            !current.flag("locked") || marker::has_lock(&current, &marker::source_lock(self.copy));
        ensure(is_available, &marker::foreign_lock(&current, self.source.name()))?;
        self.check_idle(&current).await?;
        if let Some(version) = state::current_version(self.source, &current).await? {
            let limits =
                self.destination.call(Method::GET, &format!("../signalbox/v1/{path}/limits"), None).await?;
            state::check_version(&version, limits["max-state-size"].as_u64().unwrap_or(u64::MAX))?;
        }
        if self.copy.related("current-state-version").is_some() {
            state::verify(self.destination, self.copy, self.download(&current).await?.as_ref()).await?;
        }
        Ok(())
    }

    /// Fails if the current run is active. A run normally holds the lock, but continues without it after a
    /// force-unlock.
    async fn check_idle(&self, workspace: &Resource) -> Result<()> {
        let Some(id) = workspace.related("current-run") else { return Ok(()) };
        let run = self.source.get(&format!("runs/{id}")).await?;
        let status = run.text("status");
        ensure(IDLE.contains(&status), &format!("{id} is {status} in the source; finish or discard it"))
    }

    async fn download(&self, workspace: &Resource) -> Result<Option<State>> {
        match state::current_version(self.source, workspace).await? {
            Some(version) => State::download(self.source, &version).await.map(Some),
            None => Ok(None),
        }
    }

    async fn copy_state(&self, locked: &Resource) -> Result<Option<StateSummary>> {
        let state = self.download(locked).await?;
        if let Some(state) = &state
            && state::current_version(self.destination, self.copy).await?.is_none()
        {
            match state.upload(self.destination, self.copy).await {
                // A retry can conflict with its own successful first attempt.
                Err(error) if state::current_version(self.destination, self.copy).await?.is_none() => {
                    return Err(error);
                }
                _ => {}
            }
        }
        state::verify(self.destination, self.copy, state.as_ref()).await?;
        Ok(state.map(State::summary))
    }

    /// Copies the last uploaded configuration, which a workspace without a repository needs for triggered runs and
    /// drift checks.
    async fn copy_configuration(&self, locked: &Resource) -> Result<()> {
        let Some(id) = locked.related("current-configuration-version") else { return Ok(()) };
        if settings::has_repository(locked) || locked.text("execution-mode") == "local" {
            return Ok(());
        }
        let path = format!("configuration-versions/{id}");
        let is_speculative = self.source.get(&path).await?.flag("speculative");
        ensure(!is_speculative, "the source's configuration is only for plans")?;
        let archive = self.source.download(&format!("{path}/download")).await?;
        let list = format!("{}/configuration-versions", marker::path(self.copy));
        let version = body("configuration-versions", &json!({ "auto-queue-runs": false }));
        self.destination.upload(&list, &version, "upload-url", &archive).await
    }

    async fn check_unchanged(&self, locked: &Resource) -> Result<()> {
        let now = self.source.get(&marker::path(locked)).await?;
        let is_unchanged = now.flag("locked")
            && now.text("locked-reason") == locked.text("locked-reason")
            && ["locked-by", "current-state-version"]
                .iter()
                .all(|name| now.related(name) == locked.related(name));
        ensure(is_unchanged, "the source's lock or state changed during the copy")
    }

    async fn unlock(&self) -> Result<()> {
        let path = marker::path(self.copy);
        let is_held = async || -> Result<bool> {
            Ok(marker::has_lock(&self.destination.get(&path).await?, marker::DESTINATION_LOCK))
        };
        if is_held().await?
            && let Err(error) = self.destination.post(&format!("{path}/actions/unlock"), &json!({})).await
            && is_held().await?
        {
            return Err(error);
        }
        Ok(())
    }
}
