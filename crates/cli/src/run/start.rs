//! `signalbox run start`, `retry`, `replan` and `undo`.

use client::{LockedBy, NewRun, Run, Workspace};

use super::super::args::{ActionArgs, RetryArgs, RunArg, StartArgs};
use super::super::context::Context;
use super::super::failure::{Exit, Failure};
use super::super::follow::{self, Options};
use super::super::json_output::{RunJson, WithUrl};
use super::super::{change, names, paint, rejected_reload, terminal, variable};

/// Returns warnings about why the new run may not proceed as expected.
fn remarks(auto_apply: Option<bool>, workspace: &Workspace, run: &Run) -> Vec<String> {
    let mut remarks = Vec::new();
    if auto_apply == Some(true) && !run.permissions.can_apply {
        remarks.push(format!(
            "applying in {} requires write access, which you don't have; another user must confirm the plan",
            workspace.name
        ));
    }
    if let Some(LockedBy::User(name)) = &workspace.locked_by {
        let reason = &workspace.locked_reason;
        let why = if reason.is_empty() { String::new() } else { format!(" ({reason})") };
        remarks
            .push(format!("{} is locked by {name}{why}: the run waits until it is unlocked", workspace.name));
    }
    remarks
}

pub(super) async fn run(args: &StartArgs, context: &Context) -> Result<Exit, Failure> {
    let variables = variable::merge(&args.var_file, &args.var)?;
    rejected_reload::warn(context).await;

    let new = NewRun {
        variables: variables.values,
        command_line_variables: variables.command_line,
        exclude_addrs: args.exclude.clone(),
        ..args.new_run()?
    };
    let name = args.workspace.as_deref().unwrap_or("*");
    let is_many = name.contains(['*', '?']) || !args.tag.is_empty() || args.project.is_some();
    if is_many || names::means_drifted(name, context).await {
        variables
            .remarks
            .iter()
            .for_each(|remark| context.output.note(&format!("note: {}", terminal::line(remark))));
        let selected =
            change::start::select(name, &args.tag, args.project.as_deref(), new.is_destroy, context).await?;
        return Box::pin(change::start::run(&selected, &new, args.follow, context)).await;
    }
    let workspace = names::workspace(name, context).await?;
    let run = context.client.create_run(&workspace.id, &new).await?;
    let remarks = [remarks(args.auto_apply, &workspace, &run), variables.remarks].concat();
    report(&run, &workspace, remarks, args.follow, context).await
}

pub(super) async fn retry(mut args: RetryArgs, context: &Context) -> Result<Exit, Failure> {
    let variables = variable::merge(&args.var_file, &args.var)?;
    names::resolve_run(&mut args.run, context).await?;
    let earlier = context.client.run(&args.run.run).await?;
    let workspace = names::workspace(earlier.workspace_name.as_deref().unwrap_or_default(), context).await?;
    let run = context.client.retry_run(&earlier, &variables.values, variables.command_line).await?;
    let remarks = [remarks(None, &workspace, &run), variables.remarks].concat();
    report(&run, &workspace, remarks, args.follow, context).await
}

pub(super) async fn replan(mut args: ActionArgs, follows: bool, context: &Context) -> Result<Exit, Failure> {
    names::resolve_run(&mut args.run, context).await?;
    let run = context.client.replan_run(&args.run.run, args.comment.as_deref()).await?;
    let workspace = names::workspace(run.workspace_name.as_deref().unwrap_or_default(), context).await?;
    report(&run, &workspace, remarks(None, &workspace, &run), follows, context).await
}

pub(super) async fn undo(mut run: RunArg, follows: bool, context: &Context) -> Result<Exit, Failure> {
    let meant = std::mem::take(&mut run.run);
    run.run = names::applied_run_id(&meant, context).await?;
    if !meant.starts_with("run-") && context.client.run(&run.run).await?.signalbox.is_undo {
        return Err(names::names_an_undo(&meant, &run.run, &format!("signalbox run undo {}", run.run)));
    }
    let step = context.client.undo(&run.run, None).await?.steps.pop().unwrap_or_default();
    let Some(queued) = &step.queued else {
        let why = step.error.or(step.left_out).unwrap_or_default();
        return Err(Failure::refused(
            format!("{} cannot be undone in {}, because {why}", run.run, step.workspace),
            format!("`signalbox run list {}` shows what was applied", terminal::line(&step.workspace)),
        ));
    };
    let (run, workspace) =
        (context.client.run(queued).await?, names::workspace(&step.workspace, context).await?);
    let remarks = [
        vec![step.describe(), "An undo pauses auto-apply in its workspace.".to_owned()],
        remarks(None, &workspace, &run),
    ]
    .concat();
    report(&run, &workspace, remarks, follows, context).await
}

/// Reports a queued run, and optionally follows it.
async fn report(
    run: &Run,
    workspace: &Workspace,
    remarks: Vec<String>,
    follows: bool,
    context: &Context,
) -> Result<Exit, Failure> {
    let output = context.output;
    let hold = run.wait_reason(lifecycle::catalog::BlockerKind::EarlierHeld);
    let hold = hold.map(|wait| format!("the run waits for {}. {}", wait.message, wait.remedy));
    for remark in remarks.into_iter().chain(hold) {
        output.note(&format!("{} {}", output.notes.with(paint::ATTENTION, "note:"), terminal::line(&remark)));
    }
    let url = context.client.run_page(&workspace.name, &run.id).await?;
    if follows {
        if !output.json {
            output.note(&format!(
                "{}: queued in {}",
                terminal::line(&run.id),
                terminal::line(&workspace.name)
            ));
            output.note(url.as_str());
        }
        return follow::follow(&run.id, Options::default(), context).await;
    }
    if output.json {
        let run = context.client.run(&run.id).await?;
        output.document(&WithUrl { document: RunJson::new(&run), url: url.as_str() }, false)?;
    } else {
        output.print(&format!(
            "{}: queued in {}\n",
            terminal::line(&run.id),
            terminal::line(&workspace.name)
        ))?;
        output.note(url.as_str());
        output.note(&format!("follow it with: signalbox logs -f {}", terminal::line(&run.id)));
    }
    Ok(Exit::Success)
}
