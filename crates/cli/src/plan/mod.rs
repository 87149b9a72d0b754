//! `signalbox plan`: plans the working tree on the daemon (docs/guides/plan-your-edits.md).

mod edits;
mod generated;
mod git;
mod headline;
mod lock_files;
mod rehearsal;
mod tree;

use client::Decision;
use lifecycle::State;
use lifecycle::upgrade::UpgradeReport;
use serde_json::json;
use tokio::signal::unix::{Signal, SignalKind, signal};
use wire::{ChangeRun, QueuedPlans, WorkingTreePlan};

use self::edits::Edits;
use self::tree::Tree;
use crate::args::plan::PlanArgs;
use crate::change::{errors, follow, show};
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::json_output::snake_case;
use crate::output::Output;
use crate::review::View;
use crate::terminal::line;

/// The most workspaces that the first line names.
const MAX_NAMED: usize = 10;

/// The signals that cancel the plans.
struct Interrupts([Signal; 2]);

impl Interrupts {
    async fn recv(&mut self) {
        let [one, other] = &mut self.0;
        tokio::select! {
            _ = one.recv() => {}
            _ = other.recv() => {}
        }
    }
}

pub(crate) async fn run(args: &PlanArgs, context: &Context) -> Result<Exit, Failure> {
    let view = View::of(&args.view)?;
    args.rehearsal.generate_config_out.as_deref().map(generated::check).transpose()?;
    let tree = Tree::find()?;
    let request = request(args, &tree, context).await?;
    // A script's timeout sends the second signal.
    let [interrupts, terminations] = [SignalKind::interrupt(), SignalKind::terminate()]
        .map(|kind| signal(kind).map_err(|error| Failure::Local(format!("can't handle signals: {error}"))));
    let mut interrupts = Interrupts([interrupts?, terminations?]);
    // The first Ctrl-C waits for the reply, which names the plans to cancel.
    let mut queueing = std::pin::pin!(context.client.plan_working_tree(&request));
    let mut is_interrupted = false;
    let queued = loop {
        tokio::select! {
            queued = &mut queueing => break queued?,
            () = interrupts.recv() => if std::mem::replace(&mut is_interrupted, true) { return Ok(Exit::Interrupted) },
        }
    };
    announce(args, &queued, context.output)?;
    if !is_interrupted {
        tokio::select! {
            exit = Box::pin(review(args, &view, &tree, &queued, context)) => return exit,
            () = interrupts.recv() => {}
        }
    }
    tokio::select! {
        canceled = cancel(&queued, context) => canceled?,
        () = interrupts.recv() => {}
    }
    Ok(Exit::Interrupted)
}

/// With `--detailed-exitcode`, the status 2 means changes, so no failure may have it.
pub(crate) fn unambiguous(failure: Failure, args: &PlanArgs) -> Failure {
    if !args.detailed_exitcode || failure.exit() != Exit::Usage {
        return failure;
    }
    match failure.help() {
        Some(help) => Failure::refused(failure.to_string(), help),
        None => Failure::Local(failure.to_string()),
    }
}

async fn request(args: &PlanArgs, tree: &Tree, context: &Context) -> Result<WorkingTreePlan, Failure> {
    let parents = tree.parents(&context.client).await?;
    let Edits { files, untracked } = edits::since(tree, parents.first().map_or("HEAD", String::as_str))?;
    if !untracked.is_empty() && !context.output.json {
        let names = text::some_listed(&untracked, MAX_NAMED, "and");
        context.output.note(&line(&format!("sending what git neither tracks nor ignores: {names}")));
    }
    Ok(WorkingTreePlan {
        remotes: tree.remotes.clone(),
        parents,
        branch: tree.branch(),
        files,
        workspaces: args.workspaces.clone(),
        upgrade: args.rehearsal.upgrade(),
        terraform_version: args.rehearsal.terraform_version.clone(),
        generate_configuration: args.rehearsal.generate_config_out.is_some(),
    })
}

fn announce(args: &PlanArgs, queued: &QueuedPlans, output: Output) -> Result<(), Failure> {
    if output.json {
        let mut event = snake_case(queued);
        event["event"] = "queued".into();
        return output.document(&event, true);
    }
    let is_named = !args.workspaces.is_empty() || args.rehearsal.is_upgrade();
    output.print(&format!("{}\n", line(&headline(queued, is_named))))?;
    for skipped in &queued.skipped {
        output.note(&line(&format!("skipped {}: {}", skipped.workspace, skipped.reason)));
    }
    queued.notes.iter().for_each(|note| output.note(&line(note)));
    Ok(())
}

fn headline(queued: &QueuedPlans, is_named: bool) -> String {
    let planned = queued.plans.iter().map(|plan| plan.workspace.as_str());
    let names =
        Vec::from_iter(planned.chain(queued.skipped.iter().map(|skipped| skipped.workspace.as_str())));
    let listed = match names.len() > MAX_NAMED {
        true => format!("{} and {} more", names[..MAX_NAMED].join(", "), names.len() - MAX_NAMED),
        false => names.join(", "),
    };
    let workspaces = text::count(names.len(), "workspace");
    let files = match queued.changed_files {
        1 => "the file that you changed".to_owned(),
        count => format!("the {} that you changed", text::count(count, "file")),
    };
    match (names.len(), queued.changed_files) {
        (0, _) if is_named => "There is no workspace to plan.".to_owned(),
        (0, 0) => "You have changed no file. To plan a workspace anyway, name it.".to_owned(),
        (_, 0) => format!("Planning {workspaces} without edits: {listed}"),
        (0, _) => format!("No workspace that you can see uses {files}"),
        _ if is_named => format!("Planning {workspaces} with {files}: {listed}"),
        (1, _) => format!("{workspaces} uses {files}: {listed}"),
        _ => format!("{workspaces} use {files}: {listed}"),
    }
}

/// Follows the plans, and prints their review.
async fn review(
    args: &PlanArgs,
    view: &View,
    tree: &Tree,
    queued: &QueuedPlans,
    context: &Context,
) -> Result<Exit, Failure> {
    let output = context.output;
    let Some(id) = &queued.change else {
        if output.json {
            let edits = ::review::edits::Edits::default();
            let review = json!({ "event": "review", "runs": [], "edits": edits, "errors": [], "skipped": snake_case(&queued.skipped), "notes": queued.notes });
            output.document(&review, true)?;
        }
        rehearsal::check_names(&args.rehearsal, queued, &rehearsal::Reports::new())?;
        if args.rehearsal.generate_config_out.is_some() {
            return Err(Failure::refused(
                "no configuration was generated, because nothing was planned",
                "name the workspace",
            ));
        }
        return Ok(if queued.skipped.is_empty() { Exit::Success } else { Exit::Errored });
    };
    let followed = follow::until_settled(id, None, args.logs, context).await?;
    if followed == Exit::OutputClosed {
        return Ok(followed);
    }
    let change = show::fetch(id, view, context).await?;
    let errors = errors::of(&change, |run, file| {
        let plan = queued.plans.iter().find(|plan| plan.workspace == run.workspace)?;
        errors::in_repository(&plan.directory, file).filter(|file| tree.root.join(file).is_file())
    });
    let reports = rehearsal::reports(&args.rehearsal, queued, context).await?;
    if output.json {
        let mut document = snake_case(&change);
        document["event"] = "review".into();
        document["errors"] = json!(errors);
        document["skipped"] = snake_case(&queued.skipped);
        document["notes"] = json!(queued.notes);
        if args.rehearsal.upgrade.is_some() {
            let of = |(workspace, report): (&String, &UpgradeReport)| json!({ "workspace": workspace, "providers": report.providers });
            document["upgrades"] = reports.iter().map(of).collect();
        }
        output.document(&document, true)?;
    } else {
        output.print(&rehearsal::heading(&args.rehearsal, &change, &reports))?;
        show::print(&change, view, true, output)?;
        output.print(&String::from_iter(errors.iter().filter_map(|error| Some(error.text()? + "\n"))))?;
    }
    rehearsal::finish(&args.rehearsal, &tree.root, queued, &change, &reports, output)?;
    if let Some((path, plan)) = args.rehearsal.generate_config_out.as_deref().zip(queued.plans.first()) {
        generated::write(path, &plan.run, context).await?;
    }
    let has_changes = change.runs.iter().any(|run| run.state.known() != Some(State::NoChanges));
    Ok(match followed {
        _ if queued.skipped.iter().any(|skipped| skipped.is_error) => Exit::Errored,
        Exit::Success if args.detailed_exitcode && has_changes => Exit::HasChanges,
        Exit::Declined | Exit::Waiting if args.detailed_exitcode => Exit::Errored,
        exit => exit,
    })
}

async fn cancel(queued: &QueuedPlans, Context { client, output }: &Context) -> Result<(), Failure> {
    let Some(id) = &queued.change else { return Ok(()) };
    let change = client.change(id, false).await?;
    let runs = Vec::from_iter(change.runs.iter().filter(|run| run.is_stoppable()).map(ChangeRun::select));
    if runs.is_empty() {
        return Ok(());
    }
    let results = client
        .decide_change(id, Decision::Cancel, &runs, Some("`signalbox plan` was interrupted"), |_| ())
        .await?;
    let canceled = results.iter().filter(|result| result.error.is_none()).count();
    output.note(&format!("canceled {}", text::count(canceled, "plan")));
    if let Some(error) = results.iter().find_map(|result| result.error.as_ref()) {
        output.note(&line(&format!(
            "not all were canceled ({error}); see them with: signalbox change show {id}"
        )));
    }
    Ok(())
}
