//! What step 9 writes: the record of an apply or a push, as format 8 has it.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::Serialize;

use super::format_7::{Approvals, Note, PullRequest, Push, Run, Transition};
use super::warnings;

const DAEMON: &str = "signalbox";

const STOCK_MESSAGES: [&str; 4] =
    ["", "Queued manually using Terraform", "Queued manually via the CLI", "Queued manually via the API"];

#[derive(Default, Serialize)]
pub(super) struct Applied {
    #[serde(skip)]
    pub(super) organization: String,
    pub(super) id: String,
    pub(super) workspace: String,
    pub(super) workspace_id: String,
    kind: &'static str,
    pub(super) started_at: Timestamp,
    ended_at: Option<Timestamp>,
    result: &'static str,
    counts: Option<Counts>,
    message: String,
    started_by: String,
    commit: Option<String>,
    pull_requests: Vec<Merged>,
    authors: BTreeSet<String>,
    approvers: Vec<String>,
    uncounted_confirmers: Vec<String>,
    is_auto_applied: bool,
    /// No earlier format has reviews.
    reviewers: [(); 0],
    overrides: Vec<Override>,
    is_reviewed_plan: Option<bool>,
    notes: Vec<String>,
}

#[derive(Serialize)]
struct Counts {
    add: u64,
    change: u64,
    destroy: u64,
    import: u64,
    forget: u64,
    r#move: u64,
}

#[derive(Default, Serialize)]
struct Merged {
    number: u64,
    title: String,
    author: String,
    url: String,
    run: Option<String>,
}

#[derive(Serialize)]
struct Override {
    by: String,
    what: String,
    why: Option<String>,
}

pub(super) fn of_push(push: Push, has_lost_runs: bool) -> Applied {
    let note = has_lost_runs.then_some("It may also be the apply of a run that retention had deleted.");
    Applied {
        organization: push.workspace.organization,
        id: push.id,
        workspace: push.workspace.name,
        workspace_id: push.workspace.id,
        kind: "state-push",
        started_at: push.at,
        ended_at: Some(push.at),
        result: "applied",
        message: format!("State with serial {}", push.serial),
        started_by: push.by.clone(),
        authors: [push.by].into(),
        notes: Vec::from_iter(note.map(str::to_owned)),
        ..Applied::default()
    }
}

/// `comments` are the run's own, and those of its pull request's plan.
pub(super) fn of_run(run: &Run, journal: &[Transition], comments: &[&Note]) -> Applied {
    let no_approvals = Approvals::default();
    let approvals = run.plan.as_ref().map_or(&no_approvals, |plan| &plan.approvals);
    let title = run.options.message.trim().lines().next().unwrap_or_default().trim();
    let pinned = run.options.commit.as_ref().map(|commit| &commit.sha);
    let mut applied = Applied {
        organization: run.workspace.organization.clone(),
        id: run.id.clone(),
        workspace: run.workspace.name.clone(),
        workspace_id: run.workspace.id.clone(),
        kind: kind(run),
        started_at: run.launched_at,
        ended_at: run.ended_at,
        result: match run.state.as_str() {
            _ if run.ended_at.is_none() => "applying",
            "applied" => "applied",
            "canceled:apply" => "canceled",
            _ => "failed",
        },
        counts: run.plan.as_ref().map(|plan| Counts {
            add: plan.additions,
            change: plan.changes,
            destroy: plan.destructions,
            import: plan.imports,
            forget: plan.forgets.unwrap_or(0),
            r#move: plan.moves.unwrap_or(0),
        }),
        message: if STOCK_MESSAGES.contains(&title) {
            format!("Run by {}", run.created_by)
        } else {
            title.to_owned()
        },
        started_by: run.created_by.clone(),
        commit: pinned.or(run.fetched_commit.as_ref()).cloned(),
        pull_requests: pull_requests(run),
        is_auto_applied: run.confirmed_by.is_none() && approvals.confirmations.is_empty(),
        overrides: overrides(run, approvals, journal, comments),
        is_reviewed_plan: run.reviewed().map(|reviewed| reviewed.difference_count == 0),
        ..Applied::default()
    };
    applied.add_authors(run, approvals);
    applied.add_approvers(run, approvals);
    applied.add_notes(run);
    applied
}

impl Applied {
    fn add_authors(&mut self, run: &Run, approvals: &Approvals) {
        let mut doubt = None;
        let mut is_complete = false;
        if let Some(contributions) = &approvals.authors {
            for authors in &contributions.all {
                self.authors.extend(authors.users.iter().cloned());
                doubt = doubt.or(authors.unknown.as_deref());
            }
            is_complete = !contributions.is_provisional && doubt.is_none();
        } else if self.kind == "apply" {
            doubt = Some("an earlier release planned it, and did not record them");
        } else if run.created_by == DAEMON {
            doubt = Some("the daemon started it");
        }
        if self.kind != "apply" {
            self.authors.insert(run.created_by.clone());
        } else if !is_complete {
            self.authors.extend(self.pull_requests.iter().map(|merged| merged.author.clone()));
        }
        self.authors.retain(|name| !name.is_empty() && name != DAEMON);
        if let Some(why) = doubt {
            let start =
                if self.authors.is_empty() { "Its authors are unknown" } else { "It may have other authors" };
            self.notes.push(format!("{start}, because {why}."));
        }
    }

    fn add_approvers(&mut self, run: &Run, approvals: &Approvals) {
        let mut approvers = BTreeSet::new();
        let mut unrecorded = run.confirmed_by.as_ref();
        for confirmation in &approvals.confirmations {
            unrecorded.take_if(|user| **user == confirmation.by);
            if confirmation.rules.is_empty() || confirmation.rules.values().any(|has_counted| *has_counted) {
                approvers.insert(&confirmation.by);
            } else {
                self.uncounted_confirmers.push(confirmation.by.clone());
            }
        }
        self.approvers.extend(approvers.into_iter().chain(unrecorded).cloned());
        self.approvers.sort();
        if self.is_auto_applied && run.facts.consent == "creator" {
            // A rule lets such a plan through only by an override.
            if approvals.overridden_rules.is_empty() {
                self.approvers.push(run.created_by.clone());
            } else {
                self.uncounted_confirmers.push(run.created_by.clone());
            }
        }
    }

    fn add_notes(&mut self, run: &Run) {
        let options = &run.options;
        if !self.pull_requests.is_empty() {
            self.notes.push("The reviews of its pull requests were not read from the forge.".to_owned());
        }
        self.notes.extend(run.uploaded_by.iter().map(|user| format!("Its code was uploaded by {user}.")));
        self.notes.extend(options.undoes.iter().map(|undone| format!("It undoes {}.", undone.run)));
        for (words, names) in [
            ("It targets only", &options.target_addrs),
            ("It excludes", &options.exclude_addrs),
            ("It replaces", &options.replace_addrs),
            ("It has its own values of", &options.variable_names),
        ] {
            if !names.is_empty() {
                self.notes.push(format!("{words} {}.", names.join(", ")));
            }
        }
    }
}

const fn kind(run: &Run) -> &'static str {
    match &run.options {
        options if options.state_edit.is_some() => "state-repair",
        options if options.undoes.is_some() => "undo",
        _ if run.facts.destroy => "destroy",
        options if options.refresh_only => "refresh",
        _ => "apply",
    }
}

fn pull_requests(run: &Run) -> Vec<Merged> {
    let mut all: Vec<Merged> = Vec::new();
    let Some(reviewed) = run.reviewed() else { return all };
    let PullRequest { number, title, author, url } = reviewed.pull_request.clone();
    let last = Merged { number, title, author, url, run: Some(reviewed.run.clone()) };
    let others = reviewed.others.iter().map(|number| Merged { number: *number, ..Merged::default() });
    for merged in others.chain([last]) {
        if all.iter().all(|known| known.number != merged.number) {
            all.push(merged);
        }
    }
    all
}

fn overrides(run: &Run, approvals: &Approvals, journal: &[Transition], comments: &[&Note]) -> Vec<Override> {
    let mut all = Vec::new();
    for transition in journal.iter().filter(|transition| transition.is_policy_override) {
        all.push(Override {
            by: transition.by.as_deref().unwrap_or("system").to_owned(),
            what: "Overrode the failed policies".to_owned(),
            why: transition.why.clone(),
        });
    }
    all.extend(decisions(comments, "override"));
    for confirmation in &approvals.confirmations {
        let user = &confirmation.by;
        let approval = decisions(comments, "approval").into_iter().rfind(|decision| decision.by == *user);
        let confirmed = journal
            .iter()
            .find(|transition| transition.is_confirmation && transition.by.as_ref() == Some(user));
        let why = approval.and_then(|decision| decision.why).or_else(|| confirmed?.why.clone());
        for key in confirmation.seen.iter().flatten() {
            let what = format!("Confirmed although {}", warnings::words(run, key));
            all.push(Override { by: user.clone(), what, why: why.clone() });
        }
    }
    all
}

fn decisions(comments: &[&Note], kind: &str) -> Vec<Override> {
    let mut all = Vec::new();
    for note in comments.iter().filter(|note| note.kind.as_deref() == Some(kind)) {
        let (what, why) = match note.body.split_once(": ") {
            Some((what, why)) => (what, Some(why.to_owned())),
            None => (note.body.trim_end_matches('.'), None),
        };
        all.push(Override { by: note.by.clone(), what: what.to_owned(), why });
    }
    all
}
