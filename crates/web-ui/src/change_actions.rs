//! Carries out the forms of a change's page, and words their results. Each acts on the runs that it named, and on no others.

use std::collections::{BTreeMap, HashMap, HashSet};

use axum::extract::{Form, Path};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse as _, Response};
use client::Decision;
use jiff::Timestamp;
use serde::Deserialize;
use wire::ChangeRun;

use crate::change_forms::{RUN_FIELD, parse_field};
use crate::fields::Submitted;
use crate::form::invalid;
use crate::outcome::{Notice, Outcome};
use crate::problem::Result;
use crate::session::{CurrentUser, cookie};

/// The cookie with the time of the newest run that a change had when the user last confirmed some of its plans.
const CHOSEN: &str = "signalbox-chosen";
const MAX_NAMED: usize = 30;

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Action {
    Confirm,
    Override,
    Retry,
    Cancel,
    Discard,
}

/// The plans that waited at this time were left out by the user, so the page does not select them again.
pub(crate) fn chosen_at(headers: &HeaderMap) -> Option<Timestamp> {
    cookie(headers, CHOSEN)?.parse().ok()
}

pub(crate) async fn submit(
    user: CurrentUser,
    Path((organization, id, action)): Path<(String, String, Action)>,
    Form(form): Form<Submitted>,
) -> Result<Response> {
    let client = user.client.in_organization(&organization);
    let selected = form.all(RUN_FIELD).into_iter().map(parse_field).collect::<Option<Vec<_>>>();
    let selected = selected.filter(|runs| !runs.is_empty()).ok_or_else(|| invalid("No run was selected."))?;
    let change = client.change(&id, false).await?;
    let decide = async |decision| {
        let results = client.decide_change(&id, decision, &selected, form.comment().as_deref(), |_| ()).await;
        results.map(|results| Vec::from_iter(results.into_iter().map(|result| (result.id, result.error))))
    };
    let (done, results) = match action {
        Action::Confirm => ("confirmed", decide(Decision::Confirm).await?),
        Action::Override => ("overridden", decide(Decision::Override).await?),
        Action::Cancel => ("stopped", decide(Decision::Cancel).await?),
        Action::Discard => ("discarded", decide(Decision::Discard).await?),
        Action::Retry => {
            let results = client.retry_change(&id, &selected).await?;
            ("retried", results.into_iter().map(|result| (result.id, result.error)).collect())
        }
    };
    let mut notices = notices(done, results, &change.runs);
    let named = HashSet::<_>::from_iter(selected.iter().map(|run| &run.id));
    let missed = change
        .runs
        .iter()
        .filter(|run| action == Action::Cancel && run.can_cancel && !named.contains(&run.id));
    let missed = Vec::from_iter(missed.map(|run| run.workspace.clone()));
    if !missed.is_empty() {
        let names = text::some_listed(&missed, MAX_NAMED, "and");
        notices
            .push(Notice::bad(format!("The form did not show the newer runs in {names}, so they continue.")));
    }
    let page = format!("/app/{organization}/changes/{}", change.summary.id);
    let newest = change.runs.iter().map(|run| run.since).max().filter(|_| action == Action::Confirm);
    let chosen = newest
        .map(|at| [(header::SET_COOKIE, format!("{CHOSEN}={at}; Path={page}; HttpOnly; SameSite=Lax"))]);
    Ok((chosen, Outcome::of(notices).shown_at(&page)).into_response())
}

/// One notice for each distinct error, and one for the runs without any.
fn notices(done: &str, results: Vec<(String, Option<String>)>, runs: &[ChangeRun]) -> Vec<Notice> {
    let workspaces = HashMap::<_, _>::from_iter(runs.iter().map(|run| (&run.id, &run.workspace)));
    let mut by_error = BTreeMap::<_, Vec<_>>::new();
    for (id, error) in results {
        by_error.entry(error).or_default().push(workspaces.get(&id).copied().cloned().unwrap_or(id));
    }
    let notice = |(error, names): (Option<String>, Vec<String>)| {
        let listed = text::some_listed(&names, MAX_NAMED, "and");
        let was = if names.len() == 1 { "was" } else { "were" };
        match error {
            Some(error) => Notice::bad(format!("{listed} {was} not {done}: {error}.")),
            None => Notice::good(format!("You have {done} {}: {listed}.", text::count(names.len(), "run"))),
        }
    };
    by_error.into_iter().rev().map(notice).collect()
}
