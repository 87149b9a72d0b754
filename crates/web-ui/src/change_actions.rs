//! Carries out the change page's form, and words its results.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use client::{Client, Decision};
use wire::{ChangeRun, SelectedRun};

use crate::problem::{Problem, Result};

pub(crate) struct Notice {
    pub(crate) is_error: bool,
    pub(crate) text: String,
}

/// The value of a run's checkbox.
pub(crate) fn field(run: &ChangeRun) -> String {
    let SelectedRun { id, token, explicit } = run.select();
    format!("{id} {token} {explicit}")
}

fn parse_field(field: &str) -> Option<SelectedRun> {
    let [id, token, explicit] = field.split(' ').collect::<Vec<_>>()[..] else { return None };
    Some(SelectedRun { id: id.to_owned(), token: token.to_owned(), explicit: explicit.parse().ok()? })
}

/// Only the checked runs are confirmed or discarded. A retry or a cancel applies nothing, so it takes the runs as they are now.
pub(crate) async fn perform(client: &Client, id: &str, fields: &[(String, String)]) -> Result<Vec<Notice>> {
    let all = |wanted: &str| {
        Vec::from_iter(fields.iter().filter(|(name, _)| name == wanted).map(|(_, value)| value.as_str()))
    };
    let invalid = || Problem::new(StatusCode::BAD_REQUEST, "The form is invalid. Reload the page.");
    let [action] = all("decision")[..] else { return Err(invalid()) };
    let comment = all(action).into_iter().map(str::trim).find(|comment| !comment.is_empty());
    let change = client.change(id, false).await?;
    let (done, results): (_, Vec<_>) = match action {
        "retry" => {
            let results = client.retry_change(id, &change.runs_to_retry()).await?;
            ("retried", results.into_iter().map(|result| (result.id, result.error)).collect())
        }
        "cancel" => {
            let runs = Vec::from_iter(change.runs.iter().filter(|run| run.is_stoppable()));
            let results = client.cancel_change(id, &runs, comment).await?;
            ("stopped", results.into_iter().map(|result| (result.id, result.error)).collect())
        }
        "confirm" | "discard" => {
            let (done, decision) = if action == "confirm" {
                ("confirmed", Decision::Confirm)
            } else {
                ("discarded", Decision::Discard)
            };
            let selected =
                all("run").into_iter().map(parse_field).collect::<Option<Vec<_>>>().ok_or_else(invalid)?;
            let results = client.decide_change(id, decision, &selected, comment, |_| ()).await?;
            (done, results.into_iter().map(|result| (result.id, result.error)).collect())
        }
        _ => return Err(invalid()),
    };
    Ok(notices(done, results, &change.runs))
}

/// One notice for each distinct error, and one for the runs without any.
fn notices(done: &str, results: Vec<(String, Option<String>)>, runs: &[ChangeRun]) -> Vec<Notice> {
    if results.is_empty() {
        return vec![Notice { is_error: true, text: "No run was selected.".to_owned() }];
    }
    let mut by_error = BTreeMap::<_, Vec<_>>::new();
    for (id, error) in results {
        by_error
            .entry(error)
            .or_default()
            .push(runs.iter().find(|run| run.id == id).map_or(id, |run| run.workspace.clone()));
    }
    let notice = |(error, names): (Option<String>, Vec<String>)| match error {
        Some(error) => {
            let was = if names.len() == 1 { "was" } else { "were" };
            Notice {
                is_error: true,
                text: format!("{} {was} not {done}: {error}.", text::listed(&names, "and")),
            }
        }
        None => Notice {
            is_error: false,
            text: format!("You {done} {}: {}.", text::count(names.len(), "run"), names.join(", ")),
        },
    };
    by_error.into_iter().rev().map(notice).collect()
}
