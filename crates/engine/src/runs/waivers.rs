//! Decisions that lift a requirement for one run. Each is stored as a comment, so it appears in the run's timeline.

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::RunId;
use lifecycle::{Stage, State};
use store::{Comment, NoteKind, Object, ObjectFilter, Run, Waiver, Workspace};
use watcher_rules::{PullRequest, Retried};

use crate::context::Context;
use crate::runs::request::check_text;
use crate::{Engine, Refusal};

/// Whether the failed soft-mandatory policies of a pull request's plan can be overridden.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PullRequestOverride {
    /// The policies can be overridden.
    Possible,
    /// The policies have been overridden.
    Done,
    /// The pull request is closed, or has a newer plan.
    Outdated,
}

impl Context {
    pub(crate) async fn has_waiver(&self, run: RunId, waiver: Waiver) -> Result<bool, store::Error> {
        Ok(!self.waived(&[run], waiver).await?.is_empty())
    }

    /// Which of these runs have the waiver.
    pub(crate) async fn waived(&self, runs: &[RunId], waiver: Waiver) -> Result<Vec<RunId>, store::Error> {
        let mut found = Vec::new();
        for batch in runs.chunks(500) {
            let parents = Some(batch.iter().map(ToString::to_string).collect());
            let filter = ObjectFilter { parents, ..ObjectFilter::default() };
            let comments: Vec<Object<Comment>> = self.store.all_matching(&filter).await?;
            let waivers = comments.iter().filter(|comment| comment.data.waiver == Some(waiver));
            found.extend(waivers.filter_map(|comment| comment.parent.parse::<RunId>().ok()));
        }
        Ok(found)
    }
}

impl Engine {
    /// Lets a pending run start without waiting for other workspaces.
    ///
    /// # Errors
    /// [`Refusal`]: no such run, no permission to apply, or the run waits for no other workspace.
    pub async fn release_run(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<(), Refusal> {
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        let (run, workspace) = self.run_for(caller, run, Action::Apply).await?;
        if !self.context.readiness_of(&run, &workspace).await?.is_releasable() {
            return Err(Refusal::Conflict(format!("{} is not waiting for an upstream workspace", run.id)));
        }
        self.waive(caller, &run, &workspace, Waiver::Order, comment).await
    }

    /// Returns the override status, or `None` unless the run is a pull request's plan that failed soft-mandatory
    /// policies.
    pub async fn pull_request_override(
        &self,
        run: &Run,
    ) -> Result<Option<PullRequestOverride>, store::Error> {
        if run.state == State::PolicySoftFailed {
            self.waiver_status(run, Waiver::Policies).await
        } else {
            Ok(None)
        }
    }

    /// Whether the run is the current plan of a pull request, and has a failure that can be waived.
    pub async fn is_waivable(&self, run: &Run) -> Result<bool, store::Error> {
        Ok(run.state == State::PlanErrored(Stage::Plan)
            && self.waiver_status(run, Waiver::Failure).await? == Some(PullRequestOverride::Possible))
    }

    /// Lets a pull request be merged although this plan failed.
    ///
    /// # Errors
    /// [`Refusal`]: no such run, no permission to apply, or the run is not waivable.
    pub async fn waive_failure(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<(), Refusal> {
        check_text("/comment", comment.as_deref().unwrap_or_default())?;
        let (run, workspace) = self.run_for(caller, run, Action::Apply).await?;
        let why = match self.waiver_status(&run, Waiver::Failure).await? {
            None => "only the failed plan of a pull request can be waived",
            Some(_) if run.state != State::PlanErrored(Stage::Plan) => {
                "only a failure of the plan itself can be waived, not one of a policy or a run task"
            }
            Some(PullRequestOverride::Possible) => {
                return self.waive(caller, &run, &workspace, Waiver::Failure, comment).await;
            }
            Some(PullRequestOverride::Done) => "the failure has already been waived",
            Some(PullRequestOverride::Outdated) => "this is not the current plan of an open pull request",
        };
        Err(Refusal::Conflict(why.to_owned()))
    }

    /// `None` unless the run plans a pull request.
    async fn waiver_status(
        &self,
        run: &Run,
        waiver: Waiver,
    ) -> Result<Option<PullRequestOverride>, store::Error> {
        let commit = run.options.commit.as_ref();
        let Some((key, link)) = commit.and_then(|commit| Some((&commit.repository, commit.pull_request()?)))
        else {
            return Ok(None);
        };
        if self.context.has_waiver(run.id, waiver).await? {
            return Ok(Some(PullRequestOverride::Done));
        }
        let store = &self.context.store;
        let is_new_retry = store.tracked_named::<Retried>(key, &run.id.to_string()).await?.is_some();
        let record = store.tracked_named::<PullRequest>(key, &link.number.to_string()).await?;
        let current = record
            .filter(|record| record.closed.is_none())
            .and_then(|record| record.plans.get(&run.workspace)?.progress.run());
        Ok(Some(if is_new_retry || current == Some(run.id) {
            PullRequestOverride::Possible
        } else {
            PullRequestOverride::Outdated
        }))
    }

    /// Overrides the policies of a pull request's plan. Returns `false` for any other run. The caller has checked permissions.
    pub(crate) async fn override_for_pull_request(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        comment: Option<String>,
    ) -> Result<bool, Refusal> {
        let why = match self.pull_request_override(run).await? {
            None => return Ok(false),
            Some(PullRequestOverride::Possible) => {
                return self.waive(caller, run, workspace, Waiver::Policies, comment).await.map(|()| true);
            }
            Some(PullRequestOverride::Done) => "the policies have already been overridden",
            Some(PullRequestOverride::Outdated) => "this is not the current plan of an open pull request",
        };
        Err(Refusal::Conflict(why.to_owned()))
    }

    async fn waive(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        waiver: Waiver,
        comment: Option<String>,
    ) -> Result<(), Refusal> {
        let action = match waiver {
            Waiver::Order if run.facts.destroy => "Released the run from its downstream workspaces",
            Waiver::Order => "Released the run from its upstream workspaces",
            Waiver::Failure => "Waived the failed plan for the pull request",
            Waiver::Policies => "Overrode the failed policies for the pull request",
        };
        self.record_override(caller, run, workspace, action, Some(waiver), comment).await?;
        if let Some((repository, _)) = self.context.watched.latest().watch_of(workspace.id) {
            repository.live.report.notify_one();
        }
        Ok(())
    }

    /// Adds an override to the run's timeline.
    pub(super) async fn record_override(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        action: &str,
        waiver: Option<Waiver>,
        comment: Option<String>,
    ) -> Result<(), store::Error> {
        let body = comment.map_or_else(|| action.to_owned(), |comment| format!("{action}: {comment}"));
        let note = Comment { by: caller.name(), body, waiver, kind: Some(NoteKind::Override) };
        self.context
            .store
            .create(Object::new(workspace.organization, run.id, None, note, self.now()))
            .await?;
        Ok(())
    }
}
