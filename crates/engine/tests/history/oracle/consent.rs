//! Decides whether a run may start, execute its code, and be applied unattended.

use std::time::Duration;

use jiff::Timestamp;

use super::facts::{Oracle, Origin, RunFacts, Verdict, require};
use super::unseen::was_reviewed;
use crate::settings::{Feature, Kind, Workspace};
use crate::simulation::forge::Author;
use crate::simulation::outside::Outside;
use crate::simulation::repository::Commit;

impl RunFacts {
    /// Whether the daemon had fetched a newer revision when it decided on the run.
    pub fn is_outdated(&self, Outside { revisions, .. }: &Outside, at: Timestamp) -> bool {
        let Some((index, commit)) = self.revision.zip(self.commit) else { return false };
        // A retry that precedes a push in the queue rolls nothing back. A push in the same tick may have come after the decision.
        let at = if self.origin == Origin::Retry { self.queued_at } else { at };
        revisions.after(index).any(|later| later.seen_at + Duration::from_millis(500) < at)
            && revisions.find(self.workspace, commit) != revisions.current(self.workspace)
    }
}

impl Oracle {
    pub fn check_apply(&mut self, outside: &Outside, run: &RunFacts, at: Timestamp) -> Verdict {
        let proposal = run.commit.and_then(|commit| outside.repository.get(commit).proposal);
        require(proposal.is_none(), "unmerged code was applied")?;
        if !outside.ledger.runs[&run.id].is_confirmed() && self.has_new_source(run) {
            return Err(format!("{} was applied unattended, although the source has changed", run.id));
        }
        if outside.ledger.runs[&run.id].is_confirmed() || self.confirmed_in_advance.contains(&run.id) {
            self.count("applies with a confirmation");
            return Ok(());
        }
        let needs_review = outside.settings.needs_review(run.workspace);
        self.count(if needs_review { "applies by auto_apply_reviewed" } else { "applies by auto_apply" });
        self.objection(outside, run, at)
            .map_or(Ok(()), |why| Err(format!("{} was applied, but should be {why}", run.id)))
    }

    /// A retry has the ref of the original run, so only the ledger judges it.
    pub fn has_new_source(&self, run: &RunFacts) -> bool {
        run.origin != Origin::Retry
            && self.sources.get(&run.workspace).is_some_and(|known| !known.contains(&run.source))
    }

    /// Why no setting may apply the run.
    pub fn objection(&self, outside: &Outside, run: &RunFacts, at: Timestamp) -> Option<&'static str> {
        let Outside { settings, revisions, .. } = outside;
        let needs_review = settings.needs_review(run.workspace);
        if !settings.may_auto_apply(run.workspace, run.is_of_push) {
            return Some("withheld: auto-apply is off");
        }
        if run.kind == Kind::Destroy {
            return Some("withheld: destroy");
        }
        let Some(index) = run.revision else { return needs_review.then_some("withheld: not reviewed") };
        let (revision, accepted) = (&revisions.all[index], self.accepted.get(&run.workspace).copied());
        let is_accepted = self.maybe_accepted.contains(&index)
            || accepted
                .is_some_and(|accepted| revisions.all[accepted].commits.contains(&revision.commits[0]));
        let is_outdated = run.is_outdated(outside, at);
        let objections = [
            (!is_accepted && (revision.is_rollback || accepted > Some(index)), "withheld: rollback"),
            (is_outdated && run.origin == Origin::Retry, "withheld: outdated retry"),
            (
                is_outdated && run.origin == Origin::Push && settings.has(Feature::Supersede),
                "withheld: superseded",
            ),
            (
                needs_review && revision.starts_run && !is_accepted && !was_reviewed(outside, run.id),
                "withheld: not reviewed",
            ),
        ];
        objections.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }

    pub fn may_plan(&self, outside: &Outside, workspace: Workspace, head: Commit) -> bool {
        let pull = outside.forge.pull_requests.iter().find(|pull| pull.heads.contains(&head)).unwrap();
        let is_trusted = match pull.author {
            Author::Member => true,
            Author::Fork => false,
            Author::Dependabot | Author::Renovate => !outside.settings.has(Feature::DistrustBots),
        };
        is_trusted || self.approved.contains(&(workspace, head))
    }
}
