//! The main checks, in a user's terms. They judge the runs of every workspace.

use std::collections::BTreeSet;

use jiff::Timestamp;
use lifecycle::RunCause;
use lifecycle::id::RunId;
use vcs_types::StatusState;

use super::facts::{Oracle, Verdict, require};
use super::seen::SeenRun;
use crate::process::now;
use crate::settings::Workspace;
use crate::simulation::controls::{Person, Rule};
use crate::simulation::outside::Outside;
use crate::switches::Switch;

/// The author of a pull request or a command. A direct push has none.
type Contribution = Option<Person>;

impl Outside {
    /// Judges the answer to a person's push or rollback of a state, which the owner has proposed.
    pub fn judge_state_write(&mut self, workspace: Workspace, by: Person, is_accepted: bool) -> Verdict {
        let controls = &self.settings.controls;
        let people = self.ledger.pushed_by.entry(workspace).or_default();
        people.insert(by);
        let approvals =
            people.iter().filter(|one| **one != Person::Owner && controls.may_approve(**one)).count();
        let is_frozen = !controls.freezes(now()).is_empty();
        if !is_accepted {
            return require(
                is_frozen || controls.rule.is_some(),
                "a state was refused without a rule or a freeze",
            );
        }
        people.clear();
        require(!is_frozen, "a state was replaced during a freeze")?;
        require(
            controls.rule.is_none_or(|rule| approvals >= rule.count),
            "a state was replaced without its approvals",
        )
    }
}

impl Oracle {
    /// Judges the moment at which an apply starts.
    pub fn check_launch(&self, outside: &Outside, run: &SeenRun, at: Timestamp) -> Verdict {
        let (settings, record) = (&outside.settings, &outside.ledger.runs[&run.id]);
        let was_told = |time| record.confirmations.iter().any(|one| one.at > time);
        let is_replaced = self.replacement(outside, run).is_some_and(|push| {
            // A user who confirms old code in advance knows of the pushes before.
            push.is_recorded && push.queued_at > run.queued_at && !was_told(push.queued_at)
        });
        // Anyone who may apply can confirm a plan whose rule is met by reviews.
        let is_reviewed = Person::ALL.into_iter().any(|one| outside.is_approved_by_review(run, one));
        let is_ignored =
            !is_reviewed && record.is_confirmed() && record.confirmations.iter().all(|one| one.was_ignored);
        let is_thawed = record.thawed_at.is_some_and(|at| record.confirmations.iter().all(|one| one.at < at));
        let violations = [
            (is_thawed, "unconfirmed after an edit had lifted its freeze"),
            (!settings.controls.freezes(at).is_subset(&record.overridden), "during a freeze"),
            (
                is_replaced && run.switches.contains(&Switch::Freezes),
                "after a freeze in which its code was replaced",
            ),
            (is_replaced, "although the branch had replaced its code"),
            (is_ignored && !run.has_consent, "with confirmations that had not counted"),
            (
                self.lacks_approvals(outside, run) && run.is_destroy,
                "as a destroy without the required approvals",
            ),
            (self.lacks_approvals(outside, run), "without the required approvals"),
        ];
        let violation = violations.into_iter().find(|(holds, _)| *holds);
        violation.map_or(Ok(()), |(_, how)| Err(format!("{} was applied {how}", run.id)))
    }

    /// The run of the newest push, if that has other code than this run.
    fn replacement(&self, outside: &Outside, run: &SeenRun) -> Option<&SeenRun> {
        let checkout = outside
            .checkouts
            .get(&run.id)
            .filter(|_| !(run.is_destroy || run.is_repair) && run.cause != RunCause::Undo)?;
        let push = self.seen_in(run.workspace).rfind(|other| other.cause == RunCause::Push)?;
        let (own, pushed) = (checkout.code.commit()?, push.pinned?);
        // A run that fetches its own commit can get ahead of the pushes.
        let is_behind = run.pinned.is_some() || own < pushed;
        // Deleting a tag withdraws its push, and starts no run.
        let current = outside.revisions.current(run.workspace).map(|index| &outside.revisions.all[index]);
        let is_current = current.is_some_and(|current| !current.starts_run && current.commits.contains(&own));
        (is_behind && !is_current && outside.repository.affects(checkout.directory, own, pushed))
            .then_some(push)
    }

    /// Whether something has happened since a run was queued that its consent may not cover.
    pub fn may_have_lost_consent(&self, outside: &Outside, id: RunId) -> bool {
        let run = self.seen(id);
        let has_consent = run.has_consent || outside.ledger.runs[&id].is_confirmed();
        let is_later_push =
            |other: &SeenRun| other.cause == RunCause::Push && other.queued_at > run.queued_at;
        let has_newer_code = self.seen_in(run.workspace).any(is_later_push)
            || self.run(id).revision != outside.revisions.current(run.workspace);
        run.switches.contains(&Switch::Freezes)
            || outside.settings.reloaded_at >= run.queued_at
            || has_consent && has_newer_code
    }

    fn matching_rule(outside: &Outside, run: &SeenRun) -> Option<Rule> {
        let deletes = outside.plans.get(&run.id)?.changes().values().any(Option::is_none);
        outside.settings.controls.rule.filter(|rule| deletes || !rule.only_deletes)
    }

    fn lacks_approvals(&self, outside: &Outside, run: &SeenRun) -> bool {
        let Some(rule) = Self::matching_rule(outside, run) else { return false };
        let people = outside.ledger.runs[&run.id].confirmations.iter().map(|one| one.by);
        let contributions = self.contributions(outside, run);
        let reviewers = Person::ALL
            .into_iter()
            .filter(|one| !contributions.contains(&Some(*one)) && outside.is_approved_by_review(run, *one));
        let people = BTreeSet::from_iter(
            people.chain(reviewers).filter(|one| outside.settings.controls.may_approve(*one)),
        );
        let lacks = |author: &Contribution| {
            // An unknown author may be one of the approvers.
            people.iter().filter(|one| Some(**one) != *author).count()
                < rule.count + usize::from(author.is_none())
        };
        people.len() < rule.count || contributions.iter().any(lacks)
    }

    /// Whether a rule matches the run, and this person's approval cannot count for it.
    pub fn ignores(&self, outside: &Outside, id: RunId, person: Person) -> bool {
        let run = self.seen(id);
        Self::matching_rule(outside, run).is_some() && !outside.settings.controls.may_approve(person)
    }

    /// What the run would put into effect for the first time.
    fn contributions(&self, outside: &Outside, run: &SeenRun) -> Vec<Contribution> {
        let Outside { repository, checkouts, forge, .. } = outside;
        let succeeded = self.seen_in(run.workspace).filter(|other| other.has_succeeded());
        let known = succeeded.filter_map(|other| checkouts.get(&other.id)?.code.commit());
        let known = BTreeSet::from_iter(known.flat_map(|commit| repository.history(commit)));
        let checkout = checkouts.get(&run.id).filter(|_| !(run.is_destroy || run.is_repair));
        let code = checkout.and_then(|one| Some(repository.changes_of(one.directory, one.code.commit()?)));
        let deletion = run.deleted_in.zip(checkouts.get(&run.id));
        let deletion = deletion.and_then(|(commit, one)| repository.changes_of(one.directory, commit).next());
        let commits = code.into_iter().flatten().chain(deletion).filter(|commit| !known.contains(commit));
        let authors = commits.map(|commit| forge.merged_as(commit).map(|pull| pull.contributor()));
        authors.chain(run.creator.map(Some)).collect()
    }

    /// Checks, at rest, that no commit is green while the destroy of a root that it deleted has not succeeded.
    pub fn check_green_commits(&self, outside: &Outside) -> Verdict {
        for (index, run) in self.seen.iter().enumerate() {
            let Some(commit) = run.deleted_in else { continue };
            let has_succeeded = self.seen[index..]
                .iter()
                .any(|other| other.workspace == run.workspace && other.is_destroy && other.has_succeeded());
            let mut statuses = outside.forge.statuses.iter().filter(|((of, _), _)| *of == commit);
            let is_green = statuses.all(|(_, status)| status.state == StatusState::Success);
            let was_connected = run.queued_at > outside.settings.connected_at;
            require(
                has_succeeded || !is_green || !was_connected,
                &format!("a commit is green, although {} has not succeeded", run.id),
            )?;
        }
        Ok(())
    }
}
