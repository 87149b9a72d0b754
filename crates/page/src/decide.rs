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
    /// The newer commit that the page warned of.
    newer_commit: Option<String>,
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

/// Performs a run action, and redirects to the run. On a conflict, shows the last user action instead.
pub(crate) async fn act(
    visitor: CurrentUser,
    Path(of): Path<ActionPath>,
    Form(said): Form<CommentForm>,
) -> Result<Response> {
    let ActionPath { organization, workspace, run, action } = of;
    let place = RunPath { organization, workspace, run };
    let (client, id, comment) = (&visitor.client, place.run.as_str(), said.comment());
    if action == "apply"
        && client
            .run(id)
            .await?
            .signalbox
            .newer_commit
            .clone()
            .is_some_and(|newer| Some(newer) != said.newer_commit)
    {
        let notice =
            "Nothing was applied, because a newer commit has just arrived. Check it, and confirm again.";
        return run::with_notice(&visitor, place, notice.to_owned()).await;
    }
    let done = match action.as_str() {
        "apply" => client.confirm_run(id, comment, None).await,
        "withdraw" => client.withdraw_confirmation(id, comment).await,
        "release" => client.release_run(id, comment).await,
        "waive" => client.waive_run(id, comment).await,
        "force-execute" => client.act_on_run(id, RunAction::ForceExecute, comment).await,
        "discard" => client.act_on_run(id, RunAction::Discard, comment).await,
        "cancel" => client.act_on_run(id, RunAction::Cancel, comment).await,
        "force-cancel" => client.act_on_run(id, RunAction::ForceCancel, comment).await,
        "override" => override_policies(&visitor, id, comment).await,
        _ => return Err(Problem::not_found("Unknown run action.")),
    };
    match done {
        Ok(()) => Ok(Redirect::to(&place.address()).into_response()),
        Err(ClientError::Conflict(why)) => {
            let events = client.run_events(id).await?;
            let is_deed =
                |event: &&RunEvent| event.actor.is_some() && event.action != RunEventAttributes::COMMENTED;
            let last = events.iter().rev().find(is_deed);
            let last = last.map(|event| format!(" {}.", event.description)).unwrap_or_default();
            run::with_notice(&visitor, place, format!("The action failed: {why}.{last}")).await
        }
        Err(error) => Err(error.into()),
    }
}

async fn override_policies(
    visitor: &CurrentUser,
    run: &str,
    comment: Option<&str>,
) -> Result<(), ClientError> {
    let run = visitor.client.run(run).await?;
    let check = run.policy_check_id().unwrap_or_default();
    visitor.client.override_policy_check(check, comment).await.map(drop)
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
