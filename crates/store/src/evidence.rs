//! Pure functions that turn runs and pushed states into the record of what was applied.

use lifecycle::access::DAEMON;
use lifecycle::approvals::Contributions;
use lifecycle::catalog::ReasonKind;
use lifecycle::evidence::{Applied, AppliedKind, AppliedOverride, AppliedResult, MergedPullRequest};
use lifecycle::reviews::{Reading, Review};
use lifecycle::{Consent, Rule, State};

use crate::record::{Comment, ConfigurationVersion, JournalEntry, NoteKind, PushConsent, Run, StateVersion};
use crate::transition::is_confirmation;

/// A run whose apply was launched, with the records that belong to it.
pub(crate) struct Launched<'a> {
    pub(crate) run: &'a Run,
    pub(crate) workspace: &'a str,
    pub(crate) configuration: Option<&'a ConfigurationVersion>,
    pub(crate) journal: &'a [JournalEntry],
    /// Those of its pull requests' plans, and then its own.
    pub(crate) comments: Vec<&'a Comment>,
}

impl Launched<'_> {
    pub(crate) fn applied(&self) -> Applied {
        let run = self.run;
        let pull_requests = pull_requests(run);
        let fetched = self.configuration.and_then(|version| version.commit.as_ref());
        let pinned = run.options.commit.as_ref().map(|commit| &commit.sha);
        let authors = self.authors(&pull_requests);
        let mut approvers = run.approvers();
        let mut uncounted_confirmers = run.uncounted_confirmers();
        if run.is_auto_applied()
            && run.facts.consent == Consent::Creator
            && !approvers.contains(&run.created_by)
        {
            // A rule lets such a plan through only for its reviews, or by an override.
            let has_rule = !(approvers.is_empty() && run.approvals().overridden_rules.is_empty());
            let list = if has_rule { &mut uncounted_confirmers } else { &mut approvers };
            list.push(run.created_by.clone());
        }
        Applied {
            id: run.id.to_string(),
            workspace: self.workspace.to_owned(),
            workspace_id: run.workspace.to_string(),
            kind: kind(run),
            started_at: run.timestamps.get("applying-at").copied().unwrap_or(run.state_changed_at),
            ended_at: run.state.is_final().then_some(run.state_changed_at),
            result: AppliedResult::of(run.state),
            counts: run.plan_facts().map(|facts| facts.counts.into()),
            message: lifecycle::wire::title(&run.options.message, &run.created_by),
            started_by: run.created_by.clone(),
            uploaded_by: self.configuration.and_then(|version| version.created_by.clone()),
            commit: pinned.or(fetched.map(|commit| &commit.sha)).cloned(),
            approvers,
            uncounted_confirmers,
            is_auto_applied: run.is_auto_applied(),
            reviewers: run.approvals().reviews.all.iter().map(Review::described).collect(),
            overrides: self.overrides().chain(self.accepted_warnings()).collect(),
            is_reviewed_plan: run.plan.as_ref().and_then(|plan| Some(plan.reviewed.as_ref()?.matches())),
            notes: self.notes(&pull_requests, &authors),
            authors,
            pull_requests,
        }
    }

    /// The users that an approval rule has identified. Unless that is all of them, also those whom git and the forge name.
    fn authors(&self, pull_requests: &[MergedPullRequest]) -> Vec<String> {
        let run = self.run;
        let mut all = run.authors();
        if kind(run) != AppliedKind::Apply {
            all.insert(&run.created_by);
        } else if !run.approvals().authors.as_ref().is_some_and(Contributions::is_complete) {
            all.extend(pull_requests.iter().map(|one| &one.author));
        }
        all.into_iter().filter(|name| !name.is_empty() && *name != DAEMON).cloned().collect()
    }

    /// Why it may have other authors.
    fn doubt_about_authors(&self) -> Option<&str> {
        let run = self.run;
        let approvals = run.approvals();
        match (&approvals.authors, &approvals.credited) {
            (Some(counted), _) => counted.all.iter().find_map(|one| one.unknown.as_deref()),
            (None, Some(credited)) => credited.unknown.as_deref(),
            (None, None) if kind(run) == AppliedKind::Apply => {
                Some("an earlier release planned it, and did not record them")
            }
            (None, None) => (run.created_by == DAEMON).then_some("the daemon started it"),
        }
    }

    /// An override of the policies is an event, and any other has a note.
    fn overrides(&self) -> impl Iterator<Item = AppliedOverride> {
        let of_policies = self.journal.iter().filter(|entry| {
            entry.from == Some(State::PolicyOverride)
                && matches!(entry.rule, Some(Rule::Overridden | Rule::PlanSaved))
        });
        let of_policies = of_policies.map(|entry| AppliedOverride {
            by: entry.by.to_string(),
            what: "Overrode the failed policies".to_owned(),
            why: entry.why.clone(),
        });
        of_policies.chain(self.decisions(NoteKind::Override))
    }

    fn decisions(&self, kind: NoteKind) -> impl Iterator<Item = AppliedOverride> {
        self.comments.iter().filter_map(move |note| {
            let decision = note.decision.as_ref().filter(|decision| decision.kind == kind)?;
            let why = note.text().map(str::to_owned);
            Some(AppliedOverride { by: note.by.clone(), what: decision.deed.clone(), why })
        })
    }

    fn accepted_warnings(&self) -> impl Iterator<Item = AppliedOverride> {
        self.run.approvals().confirmations.iter().flat_map(move |confirmation| {
            confirmation.seen.iter().flatten().map(move |key| AppliedOverride {
                by: confirmation.by.clone(),
                what: format!("Confirmed although {}", self.warning(key)),
                why: self.comment_on_confirmation(&confirmation.by),
            })
        })
    }

    /// Words a warning without the names of other workspaces, which a reader may not see.
    fn warning(&self, key: &str) -> String {
        let reason = self.run.basis().and_then(|basis| basis.pause.iter().find(|reason| reason.key == key));
        let code = key.split(' ').next().unwrap_or_default();
        let kind = ReasonKind::ALL.iter().map(|kind| kind.description()).find(|kind| kind.code == code);
        reason.map_or_else(|| kind.map_or(code, |kind| kind.summary).to_owned(), ToString::to_string)
    }

    fn comment_on_confirmation(&self, user: &str) -> Option<String> {
        let confirmed = self.journal.iter().find(|entry| {
            entry.by.user() == Some(user) && entry.rule.is_some_and(|rule| is_confirmation(entry.to, rule))
        });
        let recorded = self.decisions(NoteKind::Approval).filter(|one| one.by == user).last();
        recorded.and_then(|one| one.why).or_else(|| confirmed?.why.clone())
    }

    fn notes(&self, pull_requests: &[MergedPullRequest], authors: &[String]) -> Vec<String> {
        let run = self.run;
        let approvals = run.approvals();
        let is_unread = approvals.reviews.reading != Reading::Complete && !pull_requests.is_empty();
        let options = &run.options;
        let listed =
            |words: &str, all: &[String]| (!all.is_empty()).then(|| format!("{words} {}.", all.join(", ")));
        let doubt = if authors.is_empty() { "Its authors are unknown" } else { "It may have other authors" };
        let all = [
            self.doubt_about_authors().map(|why| format!("{doubt}, because {why}.")),
            is_unread.then(|| "The reviews of its pull requests were not read from the forge.".to_owned()),
            options.undoes.as_ref().map(|undone| format!("It undoes {}.", undone.run)),
            listed("It targets only", &options.plan.target_addrs),
            listed("It excludes", &options.exclude_addrs),
            listed("It replaces", &options.plan.replace_addrs),
            listed("It has its own values of", &options.variable_names),
        ];
        all.into_iter().flatten().collect()
    }
}

/// Adds the note that names the uploader. It is not stored, because the name may be replaced.
pub(crate) fn as_shown(mut applied: Applied) -> Applied {
    if let Some(user) = &applied.uploaded_by {
        applied.notes.push(format!("Its code was uploaded by {user}."));
    }
    applied
}

/// Replaces a user's name. Accounts on a forge keep theirs.
pub(crate) fn relabel(applied: &mut Applied, name: &str, label: &str) {
    let Applied {
        started_by,
        authors,
        approvers,
        uncounted_confirmers,
        reviewers,
        overrides,
        uploaded_by,
        ..
    } = applied;
    let listed = authors.iter_mut().chain(approvers).chain(uncounted_confirmers).chain(uploaded_by);
    let reviewing = reviewers.iter_mut().flat_map(|one| &mut one.user);
    let overriding = overrides.iter_mut().map(|one| &mut one.by);
    for user in listed.chain(reviewing).chain(overriding).chain([started_by]).filter(|user| *user == name) {
        label.clone_into(user);
    }
}

fn kind(run: &Run) -> AppliedKind {
    match &run.options {
        options if options.state_edit.is_some() => AppliedKind::StateRepair,
        options if options.undoes.is_some() => AppliedKind::Undo,
        _ if run.facts.destroy => AppliedKind::Destroy,
        options if options.plan.refresh_only => AppliedKind::Refresh,
        _ => AppliedKind::Apply,
    }
}

/// Those of its basis, and those whose plans it was compared with. Plans of earlier releases have only the latter.
pub(crate) fn pull_requests(run: &Run) -> Vec<MergedPullRequest> {
    let mut all = run.basis().map(|basis| basis.pull_requests.clone()).unwrap_or_default();
    if let Some(reviewed) = run.plan.as_ref().and_then(|plan| plan.reviewed.as_deref()) {
        let others =
            reviewed.others.iter().map(|number| MergedPullRequest { number: *number, ..Default::default() });
        for one in others.chain([reviewed.pull_request.merged(Some(reviewed.run))]) {
            if all.iter().all(|known| known.number != one.number) {
                all.push(one);
            }
        }
    }
    all
}

pub(crate) fn of_push(
    state: &StateVersion,
    workspace: &str,
    consent: Option<&PushConsent>,
    notes: Vec<String>,
) -> Applied {
    let author = consent.map_or(&state.created_by, |consent| &consent.author);
    Applied {
        id: state.id.to_string(),
        workspace: workspace.to_owned(),
        workspace_id: state.workspace.to_string(),
        kind: AppliedKind::StatePush,
        started_at: state.created_at,
        ended_at: Some(state.created_at),
        message: format!("State with serial {}", state.meta.serial),
        started_by: author.clone(),
        authors: vec![author.clone()],
        approvers: consent.map(|consent| consent.approvers.clone()).unwrap_or_default(),
        notes,
        ..Applied::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uploader_is_relabeled() {
        let mut applied = Applied { uploaded_by: Some("ada".to_owned()), ..Applied::default() };
        relabel(&mut applied, "ada", "ada (removed)");
        assert_eq!(as_shown(applied).notes, ["Its code was uploaded by ada (removed)."]);
    }
}
