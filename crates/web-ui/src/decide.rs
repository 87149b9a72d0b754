//! Handlers for run actions, retries and comments.

use axum::extract::{Form, Path};
use axum::response::{IntoResponse as _, Redirect, Response};
use client::{ClientError, RunAction, RunEvent};
use serde::Deserialize;
use wire::RunEventAttributes;

use crate::problem::{Problem, Result};
use crate::run;
use crate::run_path::RunPath;
use crate::session::CurrentUser;

#[derive(Deserialize)]
pub(crate) struct CommentForm {
    #[serde(default)]
    comment: String,
    /// The keys of the warnings that the page showed, separated by spaces.
    #[serde(default)]
    warnings: String,
}

impl CommentForm {
    fn comment(&self) -> Option<&str> {
        Some(self.comment.trim()).filter(|comment| !comment.is_empty())
    }
}

#[derive(Deserialize)]
pub(crate) struct ActionPath {
    organization: String,
    workspace: String,
    run: String,
    action: String,
}

/// Performs a run action.
pub(crate) async fn act(
    visitor: CurrentUser,
    Path(of): Path<ActionPath>,
    Form(said): Form<CommentForm>,
) -> Result<Response> {
    let ActionPath { organization, workspace, run, action } = of;
    let place = RunPath { organization, workspace, run };
    let (client, id, comment) = (&visitor.client, place.run.as_str(), said.comment());
    if action == "apply"
        && let Some(refusal) = refuse_unseen(&visitor, &place, &said.warnings).await?
    {
        return Ok(refusal);
    }
    if action == "replan" {
        return match client.replan_run(id, comment).await {
            Ok(new) => Ok(Redirect::to(&RunPath { run: new.resource.id, ..place }.address()).into_response()),
            Err(error) => outcome(&visitor, place, Err(error)).await,
        };
    }
    let done = match action.as_str() {
        "apply" => client.confirm_run(id, comment).await,
        "withdraw" => client.withdraw_confirmation(id, comment).await,
        "discard" => client.act_on_run(id, RunAction::Discard, comment).await,
        "cancel" => client.act_on_run(id, RunAction::Cancel, comment).await,
        "force-cancel" => client.act_on_run(id, RunAction::ForceCancel, comment).await,
        _ => return Err(Problem::not_found("Unknown run action.")),
    };
    outcome(&visitor, place, done).await
}

/// Submits the override form.
pub(crate) async fn override_codes(
    visitor: CurrentUser,
    Path(place): Path<RunPath>,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Response> {
    let all = |wanted: &str| {
        Vec::from_iter(fields.iter().filter(|(name, _)| name == wanted).map(|(_, value)| value.clone()))
    };
    let (client, codes, reason) = (&visitor.client, all("code"), all("reason").concat());
    let confirms =
        client.overrides(&place.run).await?.iter().any(|one| one.confirms && codes.contains(&one.code));
    if confirms && let Some(refusal) = refuse_unseen(&visitor, &place, &all("warnings").concat()).await? {
        return Ok(refusal);
    }
    let done = client.override_run(&place.run, &codes, reason.trim()).await;
    outcome(&visitor, place, done).await
}

/// Returns the run's page with a notice, if its plan has a warning that is not among the keys `seen`.
async fn refuse_unseen(visitor: &CurrentUser, place: &RunPath, seen: &str) -> Result<Option<Response>> {
    let seen = Vec::from_iter(seen.split(' ').map(str::to_owned));
    if !visitor.client.run(&place.run).await?.has_warnings_beyond(&seen) {
        return Ok(None);
    }
    let notice = "Nothing was confirmed, because the plan has a new warning. Check it, and confirm again.";
    run::with_notice(visitor, place.clone(), notice.to_owned()).await.map(Some)
}

/// Redirects to the run after an action. On a conflict, shows the last user action instead.
async fn outcome(visitor: &CurrentUser, place: RunPath, done: Result<(), ClientError>) -> Result<Response> {
    match done {
        Ok(()) => Ok(Redirect::to(&place.address()).into_response()),
        Err(ClientError::Conflict(why)) => {
            let events = visitor.client.run_events(&place.run).await?;
            let is_deed =
                |event: &&RunEvent| event.actor.is_some() && event.action != RunEventAttributes::COMMENTED;
            let last = events.iter().rev().find(is_deed);
            let last = last.map(|event| format!(" {}.", event.description)).unwrap_or_default();
            run::with_notice(visitor, place, format!("The action failed: {why}.{last}")).await
        }
        Err(ClientError::Invalid(why)) => {
            run::with_notice(visitor, place, format!("The action failed: {why}.")).await
        }
        Err(error) => Err(error.into()),
    }
}

/// Retries the run as the signed-in user, and redirects to the new run.
pub(crate) async fn retry(visitor: CurrentUser, Path(place): Path<RunPath>) -> Result<Response> {
    let run = visitor.client.run(&place.run).await?;
    if run.workspace_name.as_ref() != Some(&place.workspace) {
        return Err(Problem::not_found(format!(
            "The workspace {} has no run {}.",
            place.workspace, place.run
        )));
    }
    match visitor.client.retry_run(&run, &[], Vec::new()).await {
        Ok(new) => Ok(Redirect::to(&RunPath { run: new.resource.id, ..place }.address()).into_response()),
        Err(ClientError::Conflict(why) | ClientError::Invalid(why)) => {
            run::with_notice(&visitor, place, format!("The retry failed: {why}.")).await
        }
        Err(error) => Err(error.into()),
    }
}

/// Adds a comment to a run.
pub(crate) async fn comment(
    visitor: CurrentUser,
    Path(place): Path<RunPath>,
    Form(said): Form<CommentForm>,
) -> Result<Redirect> {
    if let Some(comment) = said.comment() {
        visitor.client.comment_on_run(&place.run, comment).await?;
    }
    Ok(Redirect::to(&place.address()))
}
