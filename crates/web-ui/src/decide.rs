//! Carries out the forms of a run's page.

use axum::extract::{Form, Path};
use axum::http::StatusCode;
use axum::response::Redirect;
use client::{Client, ClientError, Progress, Run, RunAction, Stage};
use serde::Deserialize;
use wire::{RunEventAttributes, ShownPlan};

use crate::fields::Submitted;
use crate::problem::{Problem, Result};
use crate::run_path::RunPath;
use crate::session::CurrentUser;

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Action {
    Apply,
    Override,
    Withdraw,
    Discard,
    Cancel,
    ForceCancel,
    Replan,
    Retry,
    Comments,
}

#[derive(Deserialize)]
pub(crate) struct ActionPath {
    organization: String,
    workspace: String,
    run: String,
    action: Action,
}

/// What a cancel does: whether it interrupts an apply.
pub(crate) fn is_applying(run: &Run) -> bool {
    run.progress(Stage::Apply) == Progress::Begun
}

/// Redirects to the run, or to the one that takes its place.
pub(crate) async fn act(
    user: CurrentUser,
    Path(ActionPath { organization, workspace, run, action }): Path<ActionPath>,
    Form(form): Form<Submitted>,
) -> Result<Redirect> {
    let client = &user.client;
    let (shown, details) = client.run_view(&run).await?;
    if !shown.is_in(&organization, &workspace) {
        return Err(Problem::not_found(format!("The workspace {workspace} has no run {run}.")));
    }
    match action {
        Action::Cancel if !form.has_shown(&is_applying(&shown)) => {
            return Err(Problem::changed("The apply has started"));
        }
        Action::Retry if !form.has_shown(&details.successor) => {
            return Err(Problem::changed("A later run has taken this one's place"));
        }
        _ => {}
    }
    match perform(client, &shown, action, &form).await {
        Ok(successor) => {
            Ok(Redirect::to(&RunPath { organization, workspace, run: successor.unwrap_or(run) }.address()))
        }
        Err(ClientError::Conflict(why)) => {
            let mut deeds =
                details.timeline.iter().filter(|moment| moment.action != RunEventAttributes::COMMENTED);
            let last = deeds.rfind(|moment| moment.by.is_some());
            let last =
                last.map(|moment| format!(" Last action: {}.", moment.description)).unwrap_or_default();
            Err(Problem::new(StatusCode::CONFLICT, format!("{why}.{last}")))
        }
        Err(error) => Err(error.into()),
    }
}

/// Returns the ID of the run that the action has queued, if any.
async fn perform(
    client: &Client,
    run: &Run,
    action: Action,
    form: &Submitted,
) -> Result<Option<String>, ClientError> {
    let id = &run.id;
    let comment = form.comment();
    let comment = comment.as_deref();
    match action {
        Action::Replan => return Ok(Some(client.replan_run(id, comment).await?.resource.id)),
        Action::Retry => return Ok(Some(client.retry_run(run, &[], Vec::new()).await?.resource.id)),
        Action::Apply => {
            let shown = ShownPlan { token: form.text("token"), applies: form.text("applies") == "true" };
            client.confirm_run(id, comment, Some(shown)).await?;
        }
        Action::Override => {
            let codes = Vec::from_iter(form.all("code.").into_iter().map(str::to_owned));
            let shown = form.all("shown").into_iter().map(str::to_owned).collect();
            client.override_run(id, &codes, form.text("reason").trim(), Some(shown)).await?;
        }
        Action::Withdraw => client.withdraw_confirmation(id, comment).await?,
        Action::Discard => client.act_on_run(id, RunAction::Discard, comment).await?,
        Action::Cancel => client.act_on_run(id, RunAction::Cancel, comment).await?,
        Action::ForceCancel => client.act_on_run(id, RunAction::ForceCancel, comment).await?,
        Action::Comments => client.comment_on_run(id, comment.unwrap_or_default()).await?,
    }
    Ok(None)
}
