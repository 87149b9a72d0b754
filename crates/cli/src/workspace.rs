//! `signalbox workspace …`.

use std::fmt::Write as _;

use client::{LockedBy, Workspace, WorkspaceFilter, WorkspaceSource};
use jiff::Timestamp;
use serde_json::json;

use super::args::workspace::WorkspaceCommand;
use super::context::Context;
use super::failure::Failure;
use super::json_output::{WorkspaceJson, snake_case};
use super::manage::{team_access, workspaces};
use super::paint::{self, Paint};
use super::table::{Cell, Table};
use super::{names, pause, terminal, time, workspace_warnings};

pub(crate) async fn run(command: WorkspaceCommand, context: &Context) -> Result<(), Failure> {
    let client = &context.client;
    super::rejected_reload::warn(context).await;
    match command {
        WorkspaceCommand::List { search, project, tag, sort } => {
            let filter =
                WorkspaceFilter { search, tags: tag, with_labels: true, ..WorkspaceFilter::default() };
            let is_filtered = project.is_some() || filter != WorkspaceFilter::default();
            let mut found = names::workspaces(&filter, project.as_deref(), context).await?;
            found.sort_by(|one, other| {
                let [one, other] = [one, other].map(|row| (row.name.as_str(), row.current_run.as_deref()));
                sort.compare(one, other)
            });
            list(&found, is_filtered, context)
        }
        WorkspaceCommand::Show { workspace } => {
            let found = names::workspace(&workspace.workspace, context).await?;
            show(&client.labeled_workspace(&found.id).await?, context).await
        }
        WorkspaceCommand::Create { name, options } => {
            done(&workspaces::create(name, &options, context).await?, "created", context).await
        }
        WorkspaceCommand::Edit { workspace, name, options, remove_tag } => {
            let found = names::workspace(&workspace.workspace, context).await?;
            done(
                &Box::pin(workspaces::edit(found, name, &options, &remove_tag, context)).await?,
                "changed",
                context,
            )
            .await
        }
        WorkspaceCommand::Delete { workspace, force, yes } => {
            workspaces::delete(&names::workspace(&workspace.workspace, context).await?, force, yes, context)
                .await
        }
        WorkspaceCommand::Forget { workspace, yes } => {
            workspaces::forget(&names::workspace(&workspace.workspace, context).await?, yes, context).await
        }
        WorkspaceCommand::Pause { targets, reason } => {
            pause::pause(&targets, reason.as_deref().unwrap_or_default(), context).await
        }
        WorkspaceCommand::Resume { targets } => pause::resume(&targets, context).await,
        WorkspaceCommand::Lock { workspace, reason } => {
            let found = names::workspace(&workspace.workspace, context).await?;
            client.lock_workspace(&found.id, reason.as_deref().unwrap_or_default()).await?;
            done(&found, "locked; no run starts until it is unlocked", context).await
        }
        WorkspaceCommand::Unlock { workspace, force } => {
            let found = names::workspace(&workspace.workspace, context).await?;
            if force {
                client.force_unlock_workspace(&found.id).await?;
            } else {
                client.unlock_workspace(&found.id).await?;
            }
            done(&found, "unlocked", context).await
        }
    }
}

async fn done(workspace: &Workspace, what: &str, context: &Context) -> Result<(), Failure> {
    if context.output.json {
        let workspace = context.client.labeled_workspace(&workspace.id).await?;
        return context.output.document(&WorkspaceJson::new(&workspace), false);
    }
    context.output.print(&format!("{}: {what}\n", terminal::line(&workspace.name)))
}

fn list(workspaces: &[Workspace], is_filtered: bool, context: &Context) -> Result<(), Failure> {
    let output = context.output;
    if output.json {
        let shapes: Vec<_> = workspaces.iter().map(WorkspaceJson::new).collect();
        return output.document(&json!({ "workspaces": shapes }), false);
    }
    if workspaces.is_empty() {
        output.note(if is_filtered {
            "no workspaces match"
        } else {
            "there are no workspaces that you have access to"
        });
        return Ok(());
    }
    output.print(&list_text(workspaces, Timestamp::now(), output.width, output.paint))?;
    for warning in workspace_warnings::about(workspaces, Timestamp::now()) {
        output.note(&format!(
            "{} {}",
            output.notes.with(paint::ATTENTION, "warning:"),
            terminal::line(&warning)
        ));
    }
    Ok(())
}

fn list_text(workspaces: &[Workspace], now: Timestamp, width: Option<usize>, paint: Paint) -> String {
    let checks_drift = workspaces.iter().any(|one| one.signalbox.drift.is_some());
    let mut table = Table::new([
        "NAME",
        "STATE",
        "PLAN",
        "RUN",
        "CHANGED",
        "STATUS",
        "LOCKED BY",
        if checks_drift { "DRIFT" } else { "" },
        "PROJECT",
        "TAGS",
    ]);
    for workspace in workspaces {
        let run = workspace.current_run.as_deref();
        let locked_by = match &workspace.locked_by {
            Some(LockedBy::User(name)) => terminal::line(name),
            // The run has its own column.
            Some(LockedBy::Run(_)) | None => String::new(),
        };
        let status = &workspace.status;
        let labels = terminal::line(&status.labels.join(", "));
        let label = if labels.is_empty() { labels } else { format!(" ({labels})") };
        table.row([
            (terminal::line(&workspace.name) + &label).into(),
            run.map_or_else(
                || Cell::styled("no runs yet", paint::FAINT),
                |run| Cell::styled(terminal::line(run.label()), paint::state(run)),
            ),
            Cell::counts(run.and_then(client::Run::plan_counts)),
            run.map(|run| terminal::line(&run.id)).unwrap_or_default().into(),
            time::ago(workspace.latest_change_at, now).into(),
            Cell::styled(status.summary.label(), paint::tone(status.tone())),
            Cell::styled(locked_by, paint::ATTENTION),
            workspace.signalbox.drift.as_ref().map_or_else(
                || String::new().into(),
                |drift| Cell::styled(drift.status.as_str(), paint::drift(drift.status)),
            ),
            terminal::line(&workspace.project).into(),
            terminal::line(&workspace.tags.join(", ")).into(),
        ]);
    }
    table.render(width, paint)
}

async fn show(workspace: &Workspace, context: &Context) -> Result<(), Failure> {
    let (output, settings) = (context.output, context.client.file_settings(&workspace.id).await?);
    let governance = context.client.governance(&workspace.id).await?;
    let access = context.client.workspace_access(&workspace.id).await?;
    if output.json {
        let mut shape = json!(WorkspaceJson::new(workspace));
        shape["file_settings"] = json!(settings);
        shape["access"] = json!(access);
        shape["governance"] = snake_case(&governance);
        return output.document(&shape, false);
    }
    let mut text = show_text(workspace, Timestamp::now(), output.paint);
    text += &super::governance::sections(&workspace.name, &governance, output.paint);
    let _ = write!(text, "\n{}", team_access::table(&access, output));
    for (title, settings) in settings.sections() {
        let mut table = Table::new([title, ""]);
        settings
            .iter()
            .for_each(|one| table.row([&one.name, &one.value].map(|text| terminal::line(text).into())));
        let _ = write!(text, "\n{}", table.render(None, output.paint));
    }
    output.print(&text)
}

fn show_text(workspace: &Workspace, now: Timestamp, paint: Paint) -> String {
    let mut text = paint.with(paint::HEADING, &terminal::line(&workspace.name)) + "\n";
    let mut field = |name: &str, value: &str| {
        if !value.is_empty() {
            // Writing to a `String` cannot fail.
            let _ = writeln!(text, "{} {value}", paint.with(paint::FAINT, &format!("{name:<12}")));
        }
    };
    field("Id", &terminal::line(&workspace.id));
    let removed_at = workspace.signalbox.removed_at;
    field("Removed", &removed_at.map(|at| time::exact_and_ago(at, now)).unwrap_or_default());
    if let Some(notice) = &workspace.conditions.conflict {
        field("Warning", &paint.with(paint::ATTENTION, &terminal::line(&notice.message)));
    }
    if let Some(interruption) = &workspace.conditions.interruption {
        let warning = workspace_warnings::describe(interruption, "this workspace", now);
        field("Warning", &paint.with(paint::ATTENTION, &terminal::line(&warning)));
    }
    field("Description", &terminal::line(workspace.description.as_deref().unwrap_or_default()));
    field("Project", &terminal::line(&workspace.project));
    field("Tags", &terminal::line(&workspace.tags.join(", ")));
    field("Defined at", &terminal::line(workspace.signalbox.defined_at.as_deref().unwrap_or_default()));
    let run = workspace.current_run.as_deref();
    field("State", &run.map_or_else(|| "no runs yet".to_owned(), |run| paint.state(run)));
    field("Run", &run.map(|run| terminal::line(&run.id)).unwrap_or_default());
    let status = &workspace.status;
    let is_paused = status.summary == wire::StatusSummary::Paused;
    let remark = if is_paused { "its plans wait for a person" } else { &status.remark };
    field("Status", &terminal::line(&format!("{}: {remark}", status.summary.label())));
    for reason in &status.pause {
        let line = format!("{}, {}", reason.message, time::ago(reason.at, now));
        field("Paused", &paint.with(paint::ATTENTION, &terminal::line(&line)));
    }
    field("", &status.pause.first().map(|reason| terminal::line(&reason.advice)).unwrap_or_default());
    if let Some(branch) = workspace.conditions.branch.as_ref().filter(|branch| branch.behind.is_some()) {
        field("Branch", &terminal::line(&branch.describe()));
    }
    field("Lock", &lock(workspace, now));
    if let Some(drift) = &workspace.signalbox.drift {
        let checked = drift
            .checked_at
            .map_or_else(|| "not checked yet".to_owned(), |at| format!("checked {}", time::ago(at, now)));
        field(
            "Drift",
            &format!("{}, {checked}", paint.with(paint::drift(drift.status), drift.status.as_str())),
        );
    }
    field("Auto-apply", if workspace.auto_apply { "on" } else { "off" });
    match workspace.source() {
        Some(WorkspaceSource::Git { url, r#ref }) => {
            field("Source", &terminal::line(url));
            field("Ref", &terminal::line(r#ref));
        }
        Some(WorkspaceSource::Directory { path }) => field("Source", &terminal::line(path)),
        Some(WorkspaceSource::Other) => {}
        None if removed_at.is_some() => {}
        None => field("Source", "uploaded with each run"),
    }
    field("Directory", &terminal::line(&workspace.working_directory));
    field("Var files", &terminal::line(&workspace.commands.var_files.join(", ")));
    field(
        "TF workspace",
        &terminal::line(workspace.commands.terraform_workspace.as_deref().unwrap_or_default()),
    );
    let terraform = workspace.terraform_version_unknown().map(|why| format!("version unknown: {why}"));
    field(
        workspace.engine_title(),
        &terminal::line(terraform.as_deref().unwrap_or(workspace.terraform_version_in_use())),
    );
    field("Created", &time::exact_and_ago(workspace.created_at, now));
    field("Changed", &time::exact_and_ago(workspace.latest_change_at, now));
    text
}

fn lock(workspace: &Workspace, now: Timestamp) -> String {
    let reason = terminal::line(&workspace.locked_reason);
    let since = workspace.locked_at().map(|at| format!(" since {}", time::exact_and_ago(at, now)));
    let since = since.unwrap_or_default();
    match &workspace.locked_by {
        Some(LockedBy::User(name)) if reason.is_empty() => format!("by {}{since}", terminal::line(name)),
        Some(LockedBy::User(name)) => format!("by {}{since}: {reason}", terminal::line(name)),
        Some(LockedBy::Run(id)) => format!("by {}", terminal::line(id)),
        None if workspace.locked => "locked".to_owned(),
        None => "not locked".to_owned(),
    }
}
