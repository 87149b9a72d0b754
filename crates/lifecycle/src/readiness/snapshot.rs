//! The inputs of [`of`](super::of).

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::blocker::{Lock, LowSpace, Stall};
use crate::approvals::Approvals;
use crate::baseline::{Baseline, Basis};
use crate::claims::Claim;
use crate::consent::AutoApplySettings;
use crate::controls::Controls;
use crate::id::{RunId, WorkspaceId};
use crate::pause::{PauseReason, RunProfile};
use crate::queue::Entry;
use crate::revision::{Arrival, Revision};
use crate::rollout;
use crate::slots::SlotUsage;
use crate::{Facts, PlanFacts, Refresh, RunCause};

/// What the runs of one workspace have in common.
#[derive(Debug, Clone, Default)]
pub struct WorkspaceSnapshot {
    /// The unfinished runs, oldest first.
    pub queue: Vec<Entry>,
    /// The workspace's lock.
    pub lock: Option<Lock>,
    /// Why its block of the config file cannot take effect.
    pub conflict: Option<String>,
    /// Set if it was removed from the config file.
    pub removal: Option<Removal>,
    /// Set if the data directory has too little space.
    pub low_space: Option<LowSpace>,
    /// Whether a push to many workspaces of its repository is being recorded.
    pub is_recording_push: bool,
    /// The reasons of its pause, oldest first.
    pub pause: Vec<PauseReason>,
    /// What earlier runs established.
    pub baseline: Baseline,
    /// The current settings.
    pub settings: Settings,
    /// How it follows its repository.
    pub tracking: Tracking,
}

/// The removal of a workspace from the config file.
#[derive(Debug, Clone, Copy)]
pub struct Removal {
    /// When it was removed.
    pub at: Timestamp,
    /// Whether any user may still confirm or discard its runs.
    pub has_approver: bool,
}

/// The settings that decide on auto-apply.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// `auto_apply`.
    pub auto_apply: AutoApplySettings,
    /// `auto_apply_reviewed`.
    pub requires_review: bool,
    /// `auto_apply_deletes`.
    pub deletable: Vec<String>,
    /// `confirm_first_plan`, if it is set.
    pub confirms_first_plan: Option<bool>,
}

/// A workspace's position in its repository.
#[derive(Debug, Clone, Default)]
pub struct Tracking {
    /// Whether the workspace watches its repository.
    pub is_watched: bool,
    /// Whether a newer push replaces an unconfirmed plan.
    pub supersedes_plans: bool,
    /// The current revision.
    pub revision: Option<Revision>,
    /// The current commit of its branch or tag.
    pub tip: Option<String>,
    /// The run of the newest push.
    pub newest_run: Option<RunId>,
}

/// One run.
#[derive(Debug, Clone)]
pub struct RunSnapshot {
    /// Its entry in the queue.
    pub entry: Entry,
    /// Its fixed properties.
    pub facts: Facts,
    /// Its cause, or if it repeats an automatic run with the same code, the cause of that run.
    pub origin: RunCause,
    /// Whether the daemon queued it to repeat an outdated plan.
    pub is_repeat: bool,
    /// How many plans in a row that it repeats were outdated as soon as they were made.
    pub short_lived: u8,
    /// When it was queued.
    pub created_at: Timestamp,
    /// Whether its plan may leave out changes, as a targeted one does.
    pub is_partial: bool,
    /// Whether it is a repair, and its user holds the workspace's lock.
    pub has_own_lock: bool,
    /// A user whose override has let its plan get this far, and no longer counts.
    pub lapsed_override: Option<String>,
    /// Whether it is the destroy that the daemon has queued for a deleted root.
    pub is_of_deleted_root: bool,
    /// How other workspaces affect it.
    pub relations: Relations,
    /// The slots that it needs.
    pub slots: Option<SlotUsage>,
    /// The fault that keeps it from making progress.
    pub stall: Option<Stall>,
    /// Set if it executes on agents.
    pub agent: Option<AgentWait>,
    /// Set if its code is known to come from git.
    pub commit: Option<CommitSnapshot>,
    /// Whether its plan no longer fits the state; see [`is_outdated`](crate::gate::is_outdated).
    pub is_outdated: bool,
    /// What Signalbox gave its plan that a new plan would get differently.
    pub stamp: StampChanges,
    /// Whether its code comes from a repository that cannot be fetched.
    pub is_repository_unreachable: bool,
    /// The plan to decide on.
    pub plan: Option<PlanSnapshot>,
    /// The freezes, and with `plan` also the rules.
    pub controls: Controls,
    /// What users have decided about its plan.
    pub approvals: Approvals,
    /// The time since its plan ended.
    pub plan_age: SignedDuration,
}

impl RunSnapshot {
    /// A run of which only the queue entry is known.
    pub fn new(entry: Entry) -> Self {
        Self {
            entry,
            facts: Facts::default(),
            origin: RunCause::User,
            is_repeat: false,
            short_lived: 0,
            created_at: Timestamp::MIN,
            is_partial: false,
            has_own_lock: false,
            lapsed_override: None,
            is_of_deleted_root: false,
            relations: Relations::default(),
            slots: None,
            stall: None,
            agent: None,
            commit: None,
            is_outdated: false,
            stamp: StampChanges::default(),
            is_repository_unreachable: false,
            plan: None,
            controls: Controls::default(),
            approvals: Approvals::default(),
            plan_age: SignedDuration::ZERO,
        }
    }
}

/// How the settings, credentials, policies and engine of a plan differ from the current ones.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StampChanges {
    /// The names of those that differ.
    pub names: Vec<String>,
    /// Whether a policy, the backend or the engine is among them. No one can accept the old one.
    pub is_binding: bool,
    /// Whether the current content of a policy set is unknown, because its repository has not been fetched.
    pub is_incomplete: bool,
}

/// How other workspaces, given by name, affect a run. An override lifts `blockers` and `unmatched`.
#[derive(Debug, Clone, Default)]
pub struct Relations {
    /// The first workspace that it waits for, and the others that hold it.
    pub blockers: Vec<(String, rollout::Blocker)>,
    /// The entries of its workspace's `depends_on` that match no workspace.
    pub unmatched: Vec<String>,
    /// The first run of its queue, if a failure in another workspace holds that.
    pub held_ahead: Option<RunId>,
    /// The upstream workspaces from which a pause has spread to it, unless the reader may not know them.
    pub pause_origins: BTreeMap<WorkspaceId, String>,
    /// A workspace whose outputs have changed since its plan read them.
    pub changed_input: Option<String>,
    /// For a destroy plan, the downstream workspaces that have resources.
    pub dependents: Vec<String>,
    /// The claims to what its plan destroys.
    pub claims: Vec<(String, Claim)>,
}

/// A run's agent pool.
#[derive(Debug, Clone)]
pub struct AgentWait {
    /// The pool's name.
    pub pool: String,
    /// What the pool's launcher waits for, if it has reported that.
    pub note: Option<String>,
    /// About how many runs get an agent before it.
    pub ahead: usize,
}

/// A run's commit.
#[derive(Debug, Clone, Default)]
pub struct CommitSnapshot {
    /// The hash of the run's revision, or of its commit if the revision is unknown. Verdicts are recorded under it.
    pub key: String,
    /// The commit that the run was pinned to when it was queued.
    pub pinned: Option<String>,
    /// `None` if the revision is unknown.
    pub arrival: Option<Arrival>,
    /// Whether the workspace already had another revision when the run was queued.
    pub was_outdated: bool,
    /// Whether the run of the newest push was queued after this one. Needed only if the revision is unknown or was outdated.
    pub precedes_newest_push: bool,
}

/// A finished plan.
#[derive(Debug, Clone, Default)]
pub struct PlanSnapshot {
    /// `None` for a plan of an earlier release.
    pub basis: Option<Basis>,
    /// What pauses depend on.
    pub profile: RunProfile,
    /// What it does.
    pub facts: PlanFacts,
    /// How it compares with the plan of a merged pull request.
    pub review: Option<Review>,
    /// Whether the run's creator may apply now.
    pub creator_may_apply: bool,
    /// Whether the creator has been suspended, or has had a token revoked, since the run was queued.
    pub creator_was_distrusted: bool,
    /// The principals who have confirmed it, and may no longer apply.
    pub former_approvers: Vec<String>,
    /// Set if the run named no configuration, and uses the workspace's latest upload.
    pub upload: Option<Upload>,
}

/// The comparison with a pull request's plan.
#[derive(Debug, Clone, Copy)]
pub struct Review {
    /// The pull request's number.
    pub number: u64,
    /// Whether both plans do the same.
    pub matches: bool,
    /// The refresh of the pull request's plan.
    pub refresh: Refresh,
}

/// What users decided about an upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Upload {
    /// A user with the permission to apply has accepted it.
    Accepted,
    /// It has been neither accepted nor rejected.
    Undecided {
        /// Whether its uploader has the permission to apply.
        uploader_may_apply: bool,
    },
    /// Its run was discarded or canceled.
    Rejected,
}
