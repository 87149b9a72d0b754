//! Every reason why a run waits. The manual's page docs/reference/why-a-run-waits.md is generated from these tables.

/// Who can end a wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClearedBy {
    /// The wait ends without any action.
    Daemon,
    /// A user of the workspace.
    User,
    /// The operator of the daemon or its agents.
    Operator,
}

impl ClearedBy {
    /// The name in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Daemon => "daemon",
            Self::User => "user",
            Self::Operator => "operator",
        }
    }
}

/// The fixed description of one kind of wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Description {
    /// A stable identifier for programs.
    pub code: &'static str,
    /// Who can end the wait.
    pub cleared_by: ClearedBy,
    /// A short clause without names or user input, which is safe to publish.
    pub summary: &'static str,
    remedy: &'static str,
}

/// The status of a run that a failure in another workspace holds.
pub const HELD: &str = "Pending (held)";

/// Whether this is the code of a failure in another workspace, which holds the run.
pub fn is_hold(code: &str) -> bool {
    use BlockerKind::{DownstreamFailed, UpstreamFailed, UpstreamHook};
    [UpstreamFailed, UpstreamHook, DownstreamFailed].iter().any(|kind| kind.description().code == code)
}

impl Description {
    /// What to do about the wait, with commands for this run and workspace.
    pub fn remedy(&self, run: &str, workspace: &str) -> String {
        self.filled(run, workspace, "UPSTREAM", "DOWNSTREAM")
    }

    /// Like [`Self::remedy`], for a wait that concerns this upstream or downstream workspace.
    pub fn remedy_with(&self, run: &str, workspace: &str, other: &str) -> String {
        self.filled(run, workspace, other, other)
    }

    fn filled(&self, run: &str, workspace: &str, upstream: &str, downstream: &str) -> String {
        let own = self.remedy.replace("{run}", run).replace("{workspace}", workspace);
        own.replace("{upstream}", upstream).replace("{downstream}", downstream)
    }
}

macro_rules! catalog {
    ($(#[$doc:meta])* $name:ident { $($kind:ident: $code:literal, $by:ident, $summary:literal, $remedy:literal;)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum $name {
            $(#[doc = $summary] $kind,)*
        }

        impl $name {
            /// Every variant.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// The code, summary and remedy.
            pub const fn description(self) -> Description {
                match self {
                    $(Self::$kind => Description {
                        code: $code,
                        cleared_by: ClearedBy::$by,
                        summary: $summary,
                        remedy: $remedy,
                    },)*
                }
            }
        }
    };
}

catalog! {
    /// The kinds of [`Blocker`](crate::readiness::Blocker).
    BlockerKind {
        Conflict: "config-conflict", Operator, "the config file has a conflict, or names a missing workspace",
            "Correct the config file; `signalbox config diff` shows the conflict.";
        UpstreamUnfinished: "upstream-unfinished", Daemon, "an upstream workspace has an unfinished run",
            "Finish the upstream run, or skip it with `signalbox run override {run} upstream-unfinished --reason TEXT`.";
        UpstreamFailed: "upstream-failed", User, "an upstream run was not applied",
            "Push a fix, or use `signalbox run retry {upstream}`. To go ahead without it, use `signalbox run override {run} upstream-failed --reason TEXT`.";
        UpstreamHook: "upstream-hook-failed", User, "an upstream after_apply hook failed",
            "Push a fix, or repeat the hook with `signalbox run start {upstream} --allow-empty-apply`. To go ahead without it, use `signalbox run override {run} upstream-hook-failed --reason TEXT`.";
        DownstreamUnfinished: "downstream-unfinished", Daemon, "a downstream workspace is destroyed or undone first",
            "Finish the downstream run, or skip it with `signalbox run override {run} downstream-unfinished --reason TEXT`.";
        DownstreamFailed: "downstream-failed", User, "a downstream destroy or undo was not applied",
            "Retry the downstream run with `signalbox run retry {downstream}`, or skip it with `signalbox run override {run} downstream-failed --reason TEXT`.";
        Recovery: "machine-fault", Operator, "the daemon's machine or an agent has a fault",
            "Repair the machine, or stop the run with `signalbox run cancel {run}`.";
        EarlierDecision: "earlier-run-needs-user", User, "an earlier run needs a confirmation or an override",
            "Confirm or discard the earlier run. `signalbox run override {run} earlier-run-needs-user --reason TEXT` discards it for a pending run.";
        EarlierHeld: "earlier-run-held", User, "an earlier run is held by a failure in another workspace",
            "To go first, use `signalbox run override {run} earlier-run-held --reason TEXT`, which discards the runs ahead.";
        EarlierRun: "earlier-run", Daemon, "an earlier run has not finished",
            "Wait. `signalbox run override {run} earlier-run --reason TEXT` stops the plans ahead of a pending run.";
        Lock: "locked", User, "the workspace is locked",
            "Once the lock's reason is resolved, use `signalbox workspace unlock {workspace}`.";
        Freeze: "frozen", User, "applies are frozen",
            "Wait for the end of the freeze. If you may override it, use `signalbox run override {run} frozen --reason TEXT`.";
        Space: "low-disk-space", Operator, "the data directory is low on space",
            "Free space in the data directory, or lower `min_free_space`.";
        RecordingPush: "recording-push", Daemon, "the repository's pushes are being recorded",
            "Wait a few seconds.";
        Agent: "agent", Daemon, "no agent has started the stage",
            "Wait, or start an agent in the pool.";
        Slot: "slot", Daemon, "all slots are in use",
            "Wait, or raise `max_concurrent_runs`, `max_concurrent_fetches` or `max_concurrent_policy_checks`.";
        Fetch: "repository-unreachable", Operator, "the repository cannot be fetched",
            "`signalbox vcs sync` tries again, and shows the error. To apply without checking for newer commits, use `signalbox run override {run} repository-unreachable --reason TEXT`.";
    }
}

catalog! {
    /// The kinds of [`Reason`](crate::confirmation::Reason).
    ReasonKind {
        Off: "auto-apply-off", User, "auto-apply is off",
            "Review the plan, then use `signalbox run confirm {run}`.";
        SavedPlan: "saved-plan", User, "the plan is a saved plan",
            "Apply the plan file with Terraform, or use `signalbox run confirm {run}`.";
        NoPermission: "no-permission", User, "the user who queued the run may not apply",
            "Ask a user who may apply to use `signalbox run confirm {run}`.";
        WasWithheld: "was-withheld", User, "the plan could not be auto-applied when it finished",
            "The run's timeline has the reason. Review the plan, then use `signalbox run confirm {run}`.";
        Lapsed: "confirmation-lapsed", User, "a confirmation no longer covers the plan",
            "Review the plan and its warnings, then use `signalbox run confirm {run}`.";
        Unapproved: "needs-approval", User, "an approval rule is not met",
            "Each approver uses `signalbox run confirm {run}`. If too few can approve, an owner must add people to the rule's teams, or a member of its `override_teams` uses `signalbox run override {run} needs-approval --reason TEXT`.";
        Paused: "auto-apply-paused", User, "auto-apply is paused",
            "Review the plan, then use `signalbox run confirm {run}`. Applying a plan without options ends the pause, as does `signalbox workspace resume {workspace}`.";
        SourceChanged: "source-changed", User, "the source, working directory or variable files changed",
            "If the change is intended, use `signalbox run confirm {run}`. Otherwise restore the setting, and use `signalbox run replan {run}`.";
        LocationChanged: "location-changed", User, "the backend or Terraform workspace changed",
            "If the change is intended, use `signalbox run confirm {run}`. Otherwise restore the setting, and use `signalbox run replan {run}`.";
        EmptyState: "empty-state", User, "the state is empty, although the workspace had resources",
            "Discard the run and restore the state. If the resources are gone, use `signalbox run confirm {run}`.";
        UnrelatedState: "unrelated-state", User, "the state has another lineage than the last apply wrote",
            "Discard the run and restore the state. If it was replaced on purpose, use `signalbox run confirm {run}`.";
        OlderState: "older-state", User, "the state is older than the last apply wrote",
            "Discard the run and restore the newest state. If it was restored on purpose, use `signalbox run confirm {run}`.";
        SharedState: "shared-state", User, "another workspace may use the same state, under another name",
            "Discard the run, and give each workspace its own state. If the states are separate, as after copying one, use `signalbox run confirm {run}`.";
        Claimed: "destroys-claimed-resource", User, "the plan destroys a resource that another workspace manages or takes over",
            "To keep the resource, push a `removed` block with `destroy = false`, and import it in the other workspace. To destroy it, use `signalbox run confirm {run}`.";
        TeamValuesChanged: "team-values-changed", User, "a value stopped or started to be used, although no one edited it",
            "If that is intended, use `signalbox run confirm {run}`. Otherwise correct the code, the config file or the variable, and use `signalbox run replan {run}`.";
        FirstPlan: "first-plan", User, "no plan of the workspace was empty or confirmed yet",
            "Check that the plan matches the existing infrastructure, then use `signalbox run confirm {run}`.";
        NewExternalState: "new-external-state", User, "the first plan found no resources in an external backend",
            "Check the backend's state key. If the workspace is new, use `signalbox run confirm {run}`.";
        NotReviewed: "not-reviewed", User, "the plan matches no merged pull request's plan",
            "Review the plan, then use `signalbox run confirm {run}`.";
        Destroys: "destroys-everything", User, "the plan destroys every resource",
            "If that is intended, use `signalbox run confirm {run}`. Otherwise discard the run.";
        UnreviewedDestruction: "unreviewed-destruction", User, "the plan deletes or replaces a resource, and no one has reviewed that",
            "Review the plan, then use `signalbox run confirm {run}`. List resources that are replaced routinely in `auto_apply_deletes`.";
        Dependents: "dependents-have-resources", User, "workspaces that depend on this one still have resources",
            "Destroy them first, or all in one command. To go ahead, use `signalbox run confirm {run}`.";
        Rollback: "rollback-commit", User, "the commit is a rollback to older code, or an undo has side effects",
            "If the rollback is intended, use `signalbox run confirm {run}`.";
        Unreviewed: "unreviewed-commit", User, "the pushed code was neither reviewed nor confirmed",
            "Review the plan, then use `signalbox run confirm {run}`.";
        Unverified: "unverified-commit", User, "the repository could not be checked when the run was queued",
            "Check the run's commit, then use `signalbox run confirm {run}`.";
        Superseded: "superseded-commit", User, "a newer commit supersedes the run's commit",
            "Use `signalbox run replan {run}` to plan the newer commit, or apply this one with `signalbox run confirm {run}`.";
        NotAccepted: "upload-not-accepted", User, "the upload was rejected, or no user who may apply accepted it",
            "Upload the right configuration. To apply this one, use `signalbox run confirm {run}`.";
        NewerCommit: "newer-commit", User, "a newer commit changes the workspace",
            "Use `signalbox run replan {run}` to continue with the newer commit, or apply this one first with `signalbox run confirm {run}`.";
        VariablesChanged: "variables-changed", User, "a variable or a setting has changed since the run was queued",
            "Use `signalbox run replan {run}`, which also takes the current code. To apply the old value, use `signalbox run confirm {run}`.";
        FreezeLifted: "freeze-lifted", User, "a change of the configuration lifted a freeze that held the plan",
            "If the freeze should still hold, restore its block. Otherwise, use `signalbox run confirm {run}`.";
        DiffersFromReview: "differs-from-review", User, "the plan differs from the pull request's plan",
            "`signalbox run show {run}` lists the differences.";
    }
}
