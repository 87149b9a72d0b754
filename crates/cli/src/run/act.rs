//! Run actions, such as confirm, discard and cancel.

use std::time::Duration;

use client::{ClientError, Run, RunAction, Stage};
use jiff::Timestamp;
use lifecycle::catalog::ReasonKind;

use super::super::args::ActionArgs;
use super::super::context::Context;
use super::super::failure::{Exit, Failure};
use super::super::follow::prompt::{self, Decision, Input, LineReader, Question};
use super::super::follow::{self, Options};
use super::super::json_output::RunJson;
use super::super::review::View;
use super::super::{terminal, time};
use super::show::RunReport;
use crate::next_steps::hint;

/// The polling interval while waiting for a run to stop.
const POLL: Duration = Duration::from_millis(250);
/// The maximum number of polls after a force-cancel, which normally takes effect at once.
const SWEEP_POLLS: u32 = 40;

/// Confirms a plan. On a terminal, shows the plan and prompts first unless `yes` is set.
pub(super) async fn confirm(
    args: &ActionArgs,
    yes: bool,
    follow: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    let mut seen = None;
    if context.output.can_prompt && !yes {
        let shown = RunReport::fetch(&args.run.run, View::default(), context).await?;
        // If the run is not confirmable, let the daemon report why.
        if let Some(question) = Question::to_confirm(&shown.run) {
            shown.note_summary(context).await?;
            match ask(question, &shown, context).await {
                Decision::Confirm => seen = Some(shown.run.signalbox.standing.shown()),
                Decision::Discard => return discard(args, context).await,
                Decision::Override | Decision::Unclear => {
                    context.output.note(&format!("{}: not confirmed; the run still waits", args.run.run));
                    return Ok(Exit::Declined);
                }
            }
        }
    } else {
        let run = context.client.run(&args.run.run).await?;
        let step = run.next_step();
        let notes = step.notes.iter().filter(|_| !step.warnings.is_empty());
        for warning in step.warnings.iter().chain(notes).chain(&prompt::age(&run)) {
            context.output.note(&terminal::line(warning));
        }
    }
    if let Err(error) = context.client.confirm_run(&args.run.run, args.comment.as_deref(), seen.clone()).await
    {
        let now = context.client.run(&args.run.run).await.ok().filter(Run::can_confirm);
        if seen.zip(now).is_none_or(|(seen, now)| now.signalbox.standing.shown() == seen) {
            return Err(error.into());
        }
        context.output.note(&format!("\n{}\n", terminal::line(&error.to_string())));
        return Box::pin(confirm(args, yes, follow, context)).await;
    }
    let run = context.client.run(&args.run.run).await?;
    if !run.actions.is_confirmable {
        return decided(args, "confirmed", follow, context).await;
    }
    if context.output.json {
        context.output.document(&RunJson::new(&run), false)?;
    } else {
        let next = terminal::line(
            &run.wait_sentence().unwrap_or_else(|| "The apply waits for its turn.".to_owned()),
        );
        let wire::RunApprovals { confirmed_by, rules, authors, .. } =
            context.client.approvals(&run.id).await?;
        let counts =
            |user: &String| rules.is_empty() || rules.iter().any(|rule| rule.approved_by.contains(user));
        if let Some(user) = confirmed_by.last().filter(|user| !counts(user)) {
            let why =
                if authors.contains(user) { "an author of the plan" } else { "not an approver of this plan" };
            context.output.note(&format!("{} is {why}, so this is no approval", terminal::line(user)));
        }
        context.output.print(&format!("{}: confirmation recorded. {next}\n", run.id))?;
    }
    Ok(if follow { Exit::Waiting } else { Exit::Success })
}

/// Refuses to confirm a plan unseen: the name `meant` may now resolve to a different run than the one that the user reviewed.
/// `yes` accepts that, unless the plan is outdated, or the name is `latest`. `command` is the same action with the ID.
pub(super) async fn require_reviewed(
    meant: &str,
    id: &str,
    yes: bool,
    command: &str,
    context: &Context,
) -> Result<(), Failure> {
    if meant.starts_with("run-") || !yes && context.output.can_prompt {
        return Ok(());
    }
    if meant == crate::names::LATEST {
        return Err(crate::names::latest_is_unsure(id, command));
    }
    if yes {
        let run = context.client.run(id).await?;
        let has_plan = run.state().is_some_and(lifecycle::State::has_waiting_plan) && !run.is_destroy;
        let changed = ReasonKind::VariablesChanged.description().code;
        let doubt = match &run.signalbox.newer_commit {
            Some(newer) if has_plan => format!("whose commit has been replaced by {newer:.10}"),
            _ if run.signalbox.wait_reasons.iter().any(|reason| reason.code == changed) => {
                "whose variables or settings have changed since it was planned".to_owned()
            }
            _ => return Ok(()),
        };
        return Err(Failure::refused(
            format!("{meant} refers to {id}, {doubt}; nothing was confirmed"),
            format!("review it with `signalbox run show {id}`; to apply it anyway, name the run: {command}"),
        ));
    }
    Err(Failure::refused(
        format!(
            "{meant} now refers to {id}, and there is no terminal to confirm that this is the plan that you reviewed"
        ),
        format!("name the run: {command}; or add --yes"),
    ))
}

pub(super) async fn withdraw(args: &ActionArgs, context: &Context) -> Result<Exit, Failure> {
    context.client.withdraw_confirmation(&args.run.run, args.comment.as_deref()).await?;
    print_result(args, "confirmation withdrawn", context).await
}

/// Prompts until the user decides. Returns `Unclear` on EOF.
async fn ask(question: Question, shown: &RunReport, context: &Context) -> Decision {
    let output = context.output;
    let mut answers = LineReader::default();
    loop {
        answers.expect();
        output.prompt(&question.text(&shown.run, shown.review.as_ref()));
        match answers.next().await {
            Some(Input::Line(line)) => match question.decision(&line) {
                Decision::Unclear => output.note(&question.hint()),
                decision => return decision,
            },
            Some(Input::End) | None => {
                output.note("");
                return Decision::Unclear;
            }
        }
    }
}

pub(super) async fn discard(args: &ActionArgs, context: &Context) -> Result<Exit, Failure> {
    act(args, RunAction::Discard, context).await?;
    let exit = print_result(args, "", context).await;
    note_pause(args, context).await;
    exit
}

pub(super) async fn cancel(args: &ActionArgs, context: &Context) -> Result<Exit, Failure> {
    act(args, RunAction::Cancel, context).await?;
    let exit = print_result(args, "cancel requested", context).await;
    note_pause(args, context).await;
    exit
}

/// Says so if stopping the run has paused its workspace. The run is stopped either way, so a failed request is no error.
async fn note_pause(args: &ActionArgs, context: &Context) {
    if context.output.json {
        return;
    }
    let Ok(run) = context.client.run(&args.run.run).await else { return };
    let name = run.workspace_name.as_deref().unwrap_or_default();
    let Ok(workspace) = context.client.workspace_with_status(name).await else { return };
    if let Some(reason) = workspace.status.pause.iter().find(|reason| reason.run.as_ref() == Some(&run.id)) {
        let whose =
            if run.created_by.as_ref() == Some(&reason.by) { "other users' and automatic" } else { "its" };
        context.output.note(&terminal::line(&format!(
            "The workspace is paused, so {whose} plans wait for a person. {}",
            reason.advice
        )));
    }
}

/// Force-cancels a run, after the required cancel and cool-off period.
pub(super) async fn force_cancel(args: &ActionArgs, context: &Context) -> Result<Exit, Failure> {
    let id = &args.run.run;
    let mut run = context.client.run(id).await?;
    if !run.permissions.can_force_cancel {
        let message = "force-canceling a run requires admin access to its workspace".to_owned();
        return Err(Failure::Local(message));
    }
    if run.is_final() {
        // Let the daemon report that a finished run cannot be force-canceled.
        return act(args, RunAction::ForceCancel, context).await.map(|()| Exit::Success);
    }
    if run.canceled_at.is_none() {
        act(args, RunAction::Cancel, context).await?;
        run = context.client.run(id).await?;
    }
    let mut told = false;
    while !run.is_final() && !run.actions.is_force_cancelable {
        let now = Timestamp::now();
        let left = run.force_cancel_available_at.map_or(Duration::ZERO, |at| time::between(now, at));
        if !std::mem::replace(&mut told, true) && !context.output.json {
            context.output.note(&format!(
                "{id}: canceled; terraform is killed in {} unless it has stopped by then",
                time::took(left)
            ));
        }
        // Polling notices an early exit, and tolerates clock skew with the daemon.
        tokio::time::sleep((left / 4).clamp(POLL, Duration::from_secs(5))).await;
        run = context.client.run(id).await?;
    }
    if run.is_final() {
        return print_result(args, "stopped without being killed", context).await;
    }
    match act(args, RunAction::ForceCancel, context).await {
        Ok(()) => {
            for _ in 0..SWEEP_POLLS {
                if context.client.run(id).await?.is_final() {
                    break;
                }
                tokio::time::sleep(POLL).await;
            }
            print_result(args, "killed", context).await
        }
        // The run finished in the meantime.
        Err(Failure::Client(ClientError::Conflict(_))) if context.client.run(id).await?.is_final() => {
            print_result(args, "stopped without being killed", context).await
        }
        Err(failure) => Err(failure),
    }
}

async fn act(args: &ActionArgs, action: RunAction, context: &Context) -> Result<(), Failure> {
    Ok(context.client.act_on_run(&args.run.run, action, args.comment.as_deref()).await?)
}

/// Reports a confirmation or override, and optionally follows the run.
pub(super) async fn decided(
    args: &ActionArgs,
    what: &str,
    follow: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    if !follow {
        return print_result(args, what, context).await;
    }
    if !context.output.json {
        context.output.note(&format!("{}: {what}", args.run.run));
    }
    // Skip the earlier logs, which the user read before deciding.
    follow::follow(&args.run.run, Options { first: Stage::Apply, ..Options::default() }, context).await
}

pub(super) async fn print_result(args: &ActionArgs, what: &str, context: &Context) -> Result<Exit, Failure> {
    let run = context.client.run(&args.run.run).await?;
    let output = context.output;
    if output.json {
        output.document(&RunJson::new(&run), false)?;
    } else {
        // `what` is empty if the state alone describes the result.
        let what = if what.is_empty() { String::new() } else { format!("{what}; ") };
        output.print(&format!("{}: {what}{}\n", run.id, output.paint.state(&run)))?;
        if let Some(hint) = hint(&run) {
            output.note(&terminal::line(&hint));
        }
    }
    Ok(Exit::Success)
}
