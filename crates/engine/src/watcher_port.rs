//! The engine's interface to the `watcher` crate.

use std::collections::HashMap;
use std::sync::Arc;

use authz::Authorizer;
use config::Config;
use futures::future::BoxFuture;
use jiff::Timestamp;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::queue::Entry;
use lifecycle::readiness::{Blocker, Readiness};
use ractor::ActorCell;
use store::{Delivery, Digest, JournalEntry, Notification, Run, Settings, Store, Workspace};
use webhooks::DeliveryResult;

use crate::context::Context;
use crate::repositories::Repositories;
use crate::runs::pinning::queue_current;
use crate::{Engine, Refusal, RunRequest, Submission, WorkspaceSettings, notifications};

/// Boxed, because an async function is compiled again in each crate that awaits it.
type Reply<'a, T, E = store::Error> = BoxFuture<'a, Result<T, E>>;

/// Privileged access to a running engine. No method checks permissions.
#[derive(Clone)]
pub struct WatcherPort {
    context: Arc<Context>,
    root: ActorCell,
}

impl WatcherPort {
    /// Opens the port. Clippy allows this call only in `watcher`.
    pub fn new(engine: &Engine) -> Self {
        Self { context: engine.context.clone(), root: engine.root.clone() }
    }

    /// The root supervisor, whose children stop with the engine.
    pub fn root(&self) -> ActorCell {
        self.root.clone()
    }

    /// The writable store.
    pub fn store(&self) -> &Store {
        &self.context.store
    }

    /// The watched repositories.
    pub fn repositories(&self) -> &Repositories {
        &self.context.repositories
    }

    /// The settings of workspaces.
    pub fn settings(&self) -> &WorkspaceSettings {
        &self.context.settings
    }

    /// See [`Engine::now`].
    pub fn now(&self) -> Timestamp {
        self.context.now()
    }

    /// When the daemon started accepting connections.
    pub fn listening_since(&self) -> Timestamp {
        self.context.listening_since
    }

    /// See [`Engine::config`].
    pub fn config(&self) -> Arc<Config> {
        self.context.config()
    }

    /// See [`Engine::authorizer`].
    pub fn authorizer(&self) -> Arc<Authorizer> {
        self.context.authorizer()
    }

    /// See [`Engine::address`].
    pub fn address(&self) -> &str {
        self.context.address()
    }

    /// Whether the data directory has less than `min_free_space`.
    pub fn is_low_on_space(&self) -> bool {
        self.context.capacity.disk.low_space().is_some()
    }

    /// Identifies what a pull request's plan with these settings would be given. `None` while a policy set is unknown.
    pub fn stamp<'a>(
        &'a self,
        workspace: &'a Workspace,
        settings: &'a Settings,
        policies: &'a mut crate::PolicyVersions,
    ) -> Reply<'a, Option<Digest>> {
        Box::pin(self.context.stamp_summary(workspace, settings, policies))
    }

    /// The stamp of the settings that a run after a merge would get now, if it could be queued.
    pub fn inputs_of_new_run(&self, workspace: WorkspaceId) -> Reply<'_, Option<String>> {
        Box::pin(self.context.inputs_of_new_run(workspace))
    }

    /// Queues the destroy run of a deleted root again, unless the root has returned.
    pub fn repeat_destroy<'a>(
        &'a self,
        workspace: &'a Workspace,
        submission: Submission<'a>,
        request: &'a RunRequest,
    ) -> Reply<'a, (), Refusal> {
        Box::pin(async move {
            if self.context.settings.is_retired(workspace) {
                self.context.queue_destroy(workspace, submission, request).await?;
            }
            Ok(())
        })
    }

    /// Ends a run, unless its apply has started.
    pub fn withdraw<'a>(&'a self, entry: &'a Entry, why: &'a str) -> Reply<'a, ()> {
        Box::pin(self.context.withdraw(entry.run, why))
    }

    /// What would keep the plans of pull requests from being applied if they were merged now.
    pub fn controls_after_merge<'a>(
        &'a self,
        repository: &'a crate::repositories::Repository,
        plans: &'a [(WorkspaceId, RunId)],
        roots: &'a watcher_rules::discovery::Proposals,
    ) -> Reply<'a, HashMap<RunId, (watcher_rules::Forecast, Vec<watcher_rules::review_news::Needed>)>> {
        Box::pin(self.context.controls_after_merge(repository, plans, roots))
    }

    /// Records who can now approve by a review in the repository's workspaces.
    pub fn note_reviewers<'a>(&'a self, repository: &'a crate::repositories::Repository) -> Reply<'a, ()> {
        Box::pin(self.context.note_reviewers(repository))
    }

    /// Whether a user's override of this requirement counts for the run.
    pub fn has_waiver(&self, run: RunId, waiver: store::Waiver) -> Reply<'_, bool> {
        Box::pin(self.context.has_waiver(run, waiver))
    }

    /// Queues a run with these settings.
    pub fn queue_with<'a>(
        &'a self,
        workspace: &'a Workspace,
        settings: Settings,
        submission: Submission<'a>,
        request: &'a RunRequest,
    ) -> Reply<'a, Run, Refusal> {
        self.context.queue_with(workspace, settings, submission, request)
    }

    /// Queues a run of the workspace's current commit.
    pub fn queue_current<'a>(
        &'a self,
        workspace: &'a Workspace,
        submission: Submission<'a>,
        request: &'a RunRequest,
    ) -> Reply<'a, Run, Refusal> {
        Box::pin(queue_current(&self.context, workspace, submission, request))
    }

    /// Ends the runs of a queue that can never continue, such as superseded ones.
    pub fn prune<'a>(&'a self, workspace: WorkspaceId, queue: &'a [Entry]) -> Reply<'a, ()> {
        Box::pin(async move { self.context.admit(workspace, queue).await.map(drop) })
    }

    /// Cancels a run on the daemon's behalf, unless it has ended.
    pub fn cancel<'a>(&'a self, runs: &'a [RunId], why: &'a str) -> Reply<'a, ()> {
        Box::pin(self.context.cancel(runs, why))
    }

    /// What each of the unfinished runs waits for.
    pub fn readiness_by_run<'a>(
        &'a self,
        runs: &'a HashMap<RunId, Run>,
    ) -> Reply<'a, HashMap<RunId, Readiness>> {
        Box::pin(self.context.readiness_by_run(runs))
    }

    /// Pauses each workspace that has something to apply, and is downstream of a pause that spreads.
    pub fn spread_pauses(&self) -> Reply<'_, ()> {
        Box::pin(self.context.spread_pauses())
    }

    /// What would block a run that joined the workspace's queue now.
    pub fn blockers_of_new_run<'a>(&'a self, workspace: &'a Workspace) -> Reply<'a, Vec<Blocker>> {
        Box::pin(self.context.blockers_of_new_run(workspace))
    }

    /// The end of the run's plan log, with secrets masked. Empty if it has none.
    pub fn plan_log<'a>(&'a self, run: &'a Run) -> Reply<'a, String> {
        Box::pin(crate::logs::log::tail(&self.context, run, lifecycle::Stage::Plan))
    }

    /// The mask for what is sent to a forge about a run.
    pub fn outbound_mask<'a>(&'a self, run: &'a Run) -> Reply<'a, crate::OutboundMask> {
        Box::pin(self.context.outbound_mask(run))
    }

    /// The results of each run's hooks, run tasks and policies, masked with its secrets.
    pub fn checks<'a>(&'a self, runs: &'a [&'a Run]) -> Reply<'a, Vec<Vec<checks::Check>>> {
        Box::pin(crate::check_results::of(self.store(), runs))
    }

    /// Builds the notification deliveries for a journal entry.
    pub fn deliveries_for<'a>(
        &'a self,
        entry: &'a JournalEntry,
        run: &'a Run,
        workspace: &'a Workspace,
    ) -> Reply<'a, Vec<Delivery>> {
        Box::pin(notifications::deliveries_for(&self.context, entry, run, workspace))
    }

    /// Posts `body` to the notification's URL.
    pub fn send_notification<'a>(
        &'a self,
        notification: &'a Notification,
        body: &'a str,
    ) -> Reply<'a, DeliveryResult> {
        Box::pin(notifications::send(&self.context, notification, body))
    }
}
