//! What an unfinished run waits for, as a pull request's comment tells it.

use std::collections::BTreeMap;

use lifecycle::WorkspacePermissionSet;
use lifecycle::id::RunId;
use lifecycle::next_step::{Audience, NextStep, Situation};
use lifecycle::readiness::{Blocker, Readiness};
use serde::{Deserialize, Serialize};
use store::{PullRequestLink, Run};

use crate::plan_words;

/// A wait that does not end by itself, or only after other runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Wait {
    /// Another workspace goes first.
    Workspace {
        /// Its name.
        name: String,
        /// The web UI's sentence, which names it.
        sentence: String,
    },
    /// An earlier run of the same workspace has not finished.
    EarlierRun {
        /// That run.
        run: RunId,
        /// The pull request whose merge it applies, if that is known.
        merge_of: Option<PullRequestLink>,
        /// The web UI's sentence.
        sentence: String,
    },
    /// A freeze holds the confirmed plan.
    Freeze,
    /// Too few people may approve the plan.
    Approvers,
    /// A failed policy needs an override.
    Override,
    /// The plan needs a confirmation or an approval.
    Decision(Decision),
}

/// A plan that waits for a confirmation or an approval.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// Its counts, and how it compares with its review unless `reviewed_in` says so.
    #[serde(default)]
    pub changes: String,
    /// The public summary of what else keeps it from being applied.
    pub blocker: Option<String>,
    /// The web UI's sentence about the missing approvals, which names users.
    pub approvers: Option<String>,
    /// The key and the public summary of each warning.
    pub warnings: BTreeMap<String, String>,
    /// Whether it destroys or forgets resources.
    pub is_destructive: bool,
    /// The pull request whose plan was the same, if the plan contains no other one.
    pub reviewed_in: Option<u64>,
}

impl Wait {
    /// `None` if the run is working, has ended, or its status says all that may be published.
    pub fn of(run: &Run, readiness: &Readiness) -> Option<Self> {
        let situation = Situation::of(run.state, readiness);
        let anyone = Audience { name: "", access: WorkspacePermissionSet::NONE, permitted: &|_| Vec::new() };
        let sentence = || NextStep::of(run.state, situation, readiness, anyone).sentence;
        match situation {
            _ if run.facts.plan_only => None,
            Situation::Blocked(
                Blocker::Upstream(name, _) | Blocker::Downstream(name, _) | Blocker::DownstreamUndo(name, _),
            ) => Some(Self::Workspace { name: name.clone(), sentence: sentence() }),
            Situation::Blocked(
                Blocker::Run { run, .. } | Blocker::HeldRun(run) | Blocker::FrozenRun(run),
            ) => Some(Self::EarlierRun { run: *run, merge_of: None, sentence: sentence() }),
            Situation::Blocked(Blocker::Freeze(_)) => Some(Self::Freeze),
            Situation::NeedsOverride => Some(Self::Override),
            Situation::NeedsApproval if readiness.is_deadlocked() => Some(Self::Approvers),
            Situation::NeedsApproval | Situation::NeedsConfirmation => {
                let plan = run.plan.as_ref()?;
                let review =
                    plan.reviewed.as_ref().filter(|review| review.matches() && review.others.is_empty());
                let warnings = readiness.warnings();
                Some(Self::Decision(Decision {
                    changes: if review.is_some() {
                        plan.facts.in_one_line()
                    } else {
                        plan_words::changes(plan)
                    },
                    blocker: plan_words::lasting_blocker(readiness).map(str::to_owned),
                    approvers: (situation == Situation::NeedsApproval).then(sentence),
                    warnings: warnings
                        .map(|one| (one.key(), one.kind().description().summary.to_owned()))
                        .collect(),
                    is_destructive: plan.facts.counts.is_destructive(),
                    reviewed_in: review.map(|review| review.pull_request.number),
                }))
            }
            _ => None,
        }
    }
}

impl Decision {
    /// Whether a command confirms the plan only if it names the workspace.
    pub fn must_be_named(&self) -> bool {
        self.is_destructive || !self.warnings.is_empty()
    }
}
