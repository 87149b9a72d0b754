//! The cause, code and people of runs.

use std::collections::{BTreeSet, HashMap};

use lifecycle::RunCause;
use lifecycle::access::DAEMON;
use lifecycle::evidence::AppliedReview;
use lifecycle::id::RunId;
use lifecycle::reviews::Review;
use store::{Commit, Predecessor, Run};
use wire::{Reviewer, RunOrigin};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnRun, Plain};
use crate::reader::Reader;

pub(super) async fn show(on: OnRun, _: AuthorizedRequest) -> Result<Plain<RunOrigin>> {
    Ok(Plain(of_runs(&on.reader, &[&on.run]).await?.remove(&on.run.id).unwrap_or_default()))
}

pub(super) async fn of_runs(reader: &Reader, runs: &[&Run]) -> Result<HashMap<RunId, RunOrigin>> {
    let versions = Vec::from_iter(runs.iter().filter_map(|run| run.configuration_version));
    let versions = reader.api.store().configuration_versions_with(&versions).await?;
    let upstream = Vec::from_iter(runs.iter().filter_map(|run| Some(run.options.triggered_by?.workspace)));
    let (upstream, mut origins) = (reader.visible_of(upstream).await?, HashMap::new());
    for run in runs {
        let fetched = run.configuration_version.and_then(|id| versions.get(&id)?.commit.as_ref());
        let upstream =
            run.options.triggered_by.and_then(|by| Some(upstream.get(&by.workspace)?.name.as_str()));
        let engine = reader.api.engine().engine_of(run).await?;
        origins.insert(run.id, document(run, fetched, upstream, engine.title()));
    }
    Ok(origins)
}

fn document(run: &Run, fetched: Option<&Commit>, upstream: Option<&str>, engine: &str) -> RunOrigin {
    let pinned = run.options.commit.as_deref();
    let undone = run.options.undoes.as_ref().map(|undone| undone.run);
    let earlier = run.options.follows.as_deref().map(Predecessor::run).or(undone);
    let approvals = run.approvals();
    let mut authors = distinct(run.authors());
    let is_recorded = approvals.authors.is_some() || approvals.credited.is_some();
    // Neither puts the work of its commit's author into effect.
    if !is_recorded && run.options.undoes.is_none() && run.options.state_edit.is_none() {
        let proposer = pinned.and_then(|commit| Some(&commit.pull_request()?.author));
        authors = distinct(proposer.or_else(|| fetched?.author.as_ref()));
    }
    RunOrigin {
        cause: cause(run, upstream),
        follows: earlier.map(|run| run.to_string()),
        commit: pinned.map(|commit| &commit.sha).or(fetched.map(|commit| &commit.sha)).cloned(),
        commit_subject: fetched.and_then(|commit| Some(commit.message.as_ref()?.lines().next()?.to_owned())),
        commit_url: pinned.and_then(|commit| Some(commit.links.as_ref()?.commit_url.clone())),
        authors,
        is_auto_applied: run.is_auto_applied(),
        approvers: run.approvers(),
        uncounted_confirmers: run.uncounted_confirmers(),
        reviewers: approvals.reviews.all.iter().map(reviewer).collect(),
        overridden_by: distinct(approvals.overridden.values().chain(approvals.overridden_rules.values())),
        engine: engine.to_owned(),
    }
}

fn reviewer(review: &Review) -> Reviewer {
    let AppliedReview { login, user, verdict, void_because } = review.described();
    Reviewer { login, user, verdict, void_because }
}

fn distinct<'n>(names: impl IntoIterator<Item = &'n String>) -> Vec<String> {
    BTreeSet::from_iter(names).into_iter().cloned().collect()
}

/// `upstream` is the triggering workspace, if the caller can see it.
fn cause(run: &Run, upstream: Option<&str>) -> String {
    let pinned = run.options.commit.as_deref();
    match run.options.follows.as_deref() {
        Some(Predecessor::Retried { .. }) => return format!("Retry by {}", run.created_by),
        Some(Predecessor::Replaced { because, .. }) => return format!("Planned again, because {because}"),
        None => {}
    }
    if let Some(commit) = &run.options.deleted_in {
        return format!("Its root was deleted in {commit:.10}");
    }
    match run.facts.cause {
        RunCause::Undo if run.created_by == DAEMON => {
            format!("Undo, planned again after the apply in {}", upstream.unwrap_or("another workspace"))
        }
        RunCause::Undo => format!("Undo by {}", run.created_by),
        _ if run.options.triggered_by.is_some_and(|by| by.workspace == run.workspace) => {
            "An outdated plan was repeated".to_owned()
        }
        RunCause::Push => match pinned.map(|commit| &commit.reference) {
            Some(name) if name.tag().is_some() => format!("Push of the tag {}", name.as_str()),
            Some(name) => format!("Push to {}", name.as_str()),
            None => "Push".to_owned(),
        },
        RunCause::PullRequest => match pinned.and_then(|commit| commit.pull_request()) {
            Some(link) => format!("Pull request #{}", link.number),
            None => "Pull request".to_owned(),
        },
        RunCause::WorkingTree => format!("Working tree of {}", run.created_by),
        RunCause::Trigger => format!("Apply in {}", upstream.unwrap_or("another workspace")),
        RunCause::Schedule => "Schedule".to_owned(),
        RunCause::DriftCheck => "Drift check".to_owned(),
        RunCause::User | RunCause::Command if run.created_by == DAEMON => "Started by the daemon".to_owned(),
        RunCause::User | RunCause::Command => format!("Started by {}", run.created_by),
    }
}
