//! Reads the reviews of the pull requests that a plan puts into effect, and judges each by the facts of its time.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use jiff::Timestamp;
use lifecycle::access::DAEMON;
use lifecycle::approvals::{Approvals, Change};
use lifecycle::reviews::{Flaw, Reading, Review, Reviews, Verdict, Worth};
use lifecycle::{State, Work};
use store::{
    AuditEvent, AuditResource, Comment, NoteKind, Object, ObjectFilter, PageRequest, PlanSummary,
    RecordError, Run, RunFilter, RunWrite, Workspace,
};
use watcher_rules::reviews::{Eligibility, Sightings};
use watcher_rules::{Closed, PullRequest};

use super::merges::{Merges, merged};
use super::reviewed_plans::{MergedPlan, Shown};
use crate::context::Context;
use crate::readiness::controls::rules_of;
use crate::repositories::Error;

/// How many runs are searched for a withdrawal.
const MAX_SEARCHED: u32 = 100;
const TIME_LIMIT: Duration = Duration::from_secs(15);

/// An account's reviews, by pull request.
type Given = BTreeMap<u64, forge_client::Review>;

/// Asks the forge. If that fails, no review counts.
pub(super) async fn of(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    plan: &PlanSummary,
) -> Result<Reviews, store::Error> {
    let registry = context.repositories.registry().await?;
    let Some((Merges { repository, commits }, json)) =
        Merges::of(context, &registry, run).await?.zip(plan.plan_json)
    else {
        return Ok(Reviews::default());
    };
    let records: Vec<PullRequest> = context.store.tracked(&repository.key).await?;
    let merged = merged(&records, &commits, run);
    if merged.is_empty() {
        return Ok(Reviews::default());
    }
    let lookup =
        Box::pin(read(MergedPlan { context, repository, run, summary: plan, json }, workspace, &merged));
    let timed_out = |_| Err(Error::Other("timed out".to_owned()));
    Ok(match tokio::time::timeout(TIME_LIMIT, lookup).await.unwrap_or_else(timed_out) {
        Ok(all) => Reviews { all, reading: Reading::Complete, counted: BTreeSet::new() },
        Err(error) => {
            tracing::warn!(run = %run.id, %error, "cannot read the reviews of the run's pull request");
            plan.approvals.reviews.unread()
        }
    })
}

async fn read(
    plan: MergedPlan<'_>,
    workspace: &Workspace,
    merged: &[&PullRequest],
) -> Result<Vec<Review>, Error> {
    let MergedPlan { context, repository, .. } = plan;
    let Some(forge) = repository.forge.as_deref() else { return Ok(Vec::new()) };
    let is_judged = rules_of(&context.authorizer(), workspace).any(|rule| rule.forge_reviews);
    let mut accounts = BTreeMap::<i64, Given>::new();
    for record in merged {
        if is_judged && record.closed.as_ref().is_some_and(Closed::lacks_merge_time) {
            return Err(Error::Other("the forge has not given the time of the merge".to_owned()));
        }
        for review in forge.reviews(record.link.number).await? {
            accounts.entry(review.account).or_default().insert(record.link.number, review);
        }
    }
    let users = match accounts.is_empty() {
        true => HashMap::new(),
        false => context.repositories.linked_users(repository, forge).await?,
    };
    let mut all = Vec::new();
    for (account, given) in &accounts {
        let user = match users.get(account).map(Vec::as_slice) {
            Some([user]) => Some(user),
            _ => None,
        };
        let worth = match is_judged {
            true => worth(plan, merged, user, given).await?.map_or_else(Worth::Void, Worth::Approval),
            false => Worth::Unjudged,
        };
        // An objection to any of the pull requests outweighs an approval of another.
        let decisive = given.values().max_by_key(|one| one.verdict != forge_client::Verdict::Approved);
        all.extend(decisive.map(|one| Review {
            login: text::escaped(&one.login),
            user: user.cloned(),
            numbers: given.keys().copied().collect(),
            verdict: match one.verdict {
                forge_client::Verdict::Approved => Verdict::Approved,
                forge_client::Verdict::ChangesRequested => Verdict::ChangesRequested,
                forge_client::Verdict::Dismissed => Verdict::Dismissed,
            },
            worth,
        }));
    }
    Ok(all)
}

/// The rules under which an account's reviews approve the plan. Each of them must be a valid approval of a plan that was
/// shown. That of the last pull request suffices if its plan included the others.
async fn worth(
    plan: MergedPlan<'_>,
    merged: &[&PullRequest],
    user: Option<&String>,
    given: &Given,
) -> Result<Result<BTreeSet<String>, Flaw>, store::Error> {
    let MergedPlan { context, repository, run, .. } = plan;
    let Some(user) = user else { return Ok(Err(Flaw::Unlinked)) };
    let mut shown = Vec::new();
    let mut times = Vec::new();
    for record in merged {
        let Some(review) = given.get(&record.link.number) else { continue };
        let sightings: Option<Sightings> =
            context.store.tracked_named(&repository.key, &record.link.number.to_string()).await?;
        let mut sightings = sightings.unwrap_or_default();
        let (id, at) = match sightings.approved_by(review, record, run.workspace) {
            Ok(plan) => plan,
            Err(flaw) => return Ok(Err(flaw)),
        };
        let Some(run) = context.store.runs_with(&[id]).await?.remove(&id) else {
            return Ok(Err(Flaw::OtherPlan));
        };
        shown.push(Shown { run, inputs: sightings.inputs.remove(&id).flatten() });
        times.push(at);
    }
    let Some(last) = shown.last() else { return Ok(Err(Flaw::OtherPlan)) };
    // Suspensions and withdrawals are dated by our clock. So are the plans, which precede the reviews.
    let planned_at = shown.iter().fold(last.run.created_at, |first, one| first.min(one.run.created_at));
    if context.authorizer().was_distrusted_since(user, planned_at) {
        return Ok(Err(Flaw::Distrusted));
    }
    if has_withdrawn(context, run, user, planned_at).await? {
        return Ok(Err(Flaw::Withdrawn));
    }
    let has_last = merged.last().is_some_and(|record| given.contains_key(&record.link.number));
    let has_all = shown.len() == merged.len();
    if !(has_last && plan.is(last).await? || has_all && shown.len() > 1 && plan.is_sum_of(&shown).await?) {
        return Ok(Err(if has_all { Flaw::OtherPlan } else { Flaw::OtherPullRequest }));
    }
    let eligibility: Option<Eligibility> =
        context.store.tracked_named(&repository.key, &run.workspace.to_string()).await?;
    let first = times.into_iter().min();
    let rules = eligibility.zip(first).map(|(eligibility, at)| eligibility.rules_of(user, at));
    Ok(rules.filter(|rules| !rules.is_empty()).ok_or(Flaw::NoApproverThen))
}

/// Whether the user has since withdrawn from a plan of the workspace that was not applied. A repeat must not undo that.
async fn has_withdrawn(
    context: &Context,
    run: &Run,
    user: &str,
    since: Timestamp,
) -> Result<bool, store::Error> {
    let filter = RunFilter { workspace: Some(run.workspace), ..RunFilter::default() };
    let newest = context.store.newest_runs(&filter, PageRequest::first(MAX_SEARCHED)).await?.items;
    let is_unapplied = |other: &&Run| !other.facts.plan_only && other.state != State::Applied;
    for other in newest.iter().filter(is_unapplied).filter(|other| other.plan.is_some()) {
        let notes = context.store.all_matching::<Comment>(&ObjectFilter::within(other.id)).await?;
        let mut withdrawals = notes.iter().filter(|note| note.data.kind() == Some(NoteKind::Withdrawal));
        if withdrawals.any(|note| note.data.by == user && note.created_at >= since) {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Context {
    /// Reads the reviews again before an apply that may rest on one, and records whose count. Returns the run if it has changed.
    pub(super) async fn settle_reviews(&self, run: &Run) -> Result<Option<Run>, store::Error> {
        let stored = &run.approvals().reviews;
        let may_count = stored.all.iter().any(|one| matches!(one.worth, Worth::Approval(_)));
        let Some(plan) =
            run.plan.as_ref().filter(|_| may_count && run.state == State::Applying(Work::Queued))
        else {
            return Ok(None);
        };
        let workspace = self.store.workspace(run.workspace).await?;
        let current =
            Approvals { reviews: of(self, run, &workspace, plan).await?, ..run.approvals().clone() };
        let controls = self.readiness_of(run, &workspace).await?.controls;
        let counting = controls.reviews(&current).filter(|(_, counts)| counts.is_ok()).map(|(one, _)| one);
        let (known, new): (Vec<_>, Vec<_>) = counting.partition(|one| stored.counted.contains(one.name()));
        let counted = known.iter().map(|one| one.name().to_owned()).collect();
        let mut reviews = Reviews { counted, ..current.reviews.clone() };
        let mut changed = None;
        if reviews != *stored {
            changed = self.store_reviews(run, &reviews, Vec::new()).await?;
        }
        for review in new {
            reviews.counted.insert(review.name().to_owned());
            let numbers =
                text::listed(&Vec::from_iter(review.numbers.iter().map(|one| format!("#{one}"))), "and");
            let body =
                format!("The review of {} on pull request {numbers} counts as an approval.", review.name());
            let note = Comment { by: DAEMON.to_owned(), body, decision: None };
            let note = Object::new(workspace.organization, run.id, None, note, self.now());
            let write = Box::pin(self.store_reviews(run, &reviews, vec![note]));
            changed = store::audited(audit_event(run, review), write).await.0?;
        }
        Ok(changed)
    }

    /// `None` if the run has moved on, so that its launch will be refused.
    async fn store_reviews(
        &self,
        run: &Run,
        reviews: &Reviews,
        notes: Vec<Object<Comment>>,
    ) -> Result<Option<Run>, store::Error> {
        let write = RunWrite::of_record(run, vec![Change::Reviews(reviews.clone())], notes);
        match self.store.record_together(vec![write]).await {
            Err(RecordError::Store(error)) => Err(error),
            written => Ok(written.unwrap_or_default().pop()),
        }
    }
}

fn audit_event(run: &Run, review: &Review) -> AuditEvent {
    AuditEvent {
        actor: review.name().to_owned(),
        action: "run.review".to_owned(),
        target: run.id.to_string(),
        facts: [("pull-requests".to_owned(), Vec::from_iter(review.numbers.iter().copied()).into())].into(),
        resources: vec![AuditResource::new(run.id.to_string())],
        ..AuditEvent::default()
    }
}
