//! `signalbox state …`.

use std::fs::File;
use std::io::{self, Read, Write as _};
use std::path::Path;

use client::{ClientError, LockedBy, NewRun, Refresh, Stage, StateVersion, Workspace};
use futures::TryStreamExt as _;
use jiff::Timestamp;
use serde_json::json;
use tempfile::NamedTempFile;
use wire::StateEdit;
use wire::StateVersionAttributes;

use super::args::StateCommand;
use super::context::Context;
use super::failure::{Exit, Failure};
use super::table::Table;
use super::{names, state_diff, terminal, time};

pub(crate) async fn run(command: StateCommand, context: &Context) -> Result<Exit, Failure> {
    let repair = async |args, edit| Box::pin(super::run::repair(args, edit, context)).await;
    let done = match command {
        StateCommand::Untaint { repair: args, resource } => {
            return repair(args, StateEdit::Untaint { address: resource }).await;
        }
        StateCommand::Rm { repair: args, resources } => {
            return repair(args, StateEdit::Rm { addresses: resources }).await;
        }
        StateCommand::Mv { repair: args, from, to } => return repair(args, StateEdit::Mv { from, to }).await,
        StateCommand::List { workspace } => list(&workspace.workspace, context).await,
        StateCommand::Show { workspace, resource, limit } => {
            super::state_show::run(&workspace.workspace, &resource, limit.into(), context).await
        }
        StateCommand::Pull { workspace, state, output } => {
            pull(&workspace.workspace, state.as_deref(), output.as_deref(), context).await
        }
        StateCommand::Diff { workspace, from, to, show_unmarked } => {
            let workspace = names::workspace(&workspace.workspace, context).await?;
            let diff = context
                .client
                .state_diff(&workspace.id, from.as_deref(), to.as_deref(), show_unmarked)
                .await?;
            state_diff::print(&diff, context.output)
        }
        StateCommand::History { workspace } => history(&workspace.workspace, context).await,
        StateCommand::Rollback { workspace, state } => roll_back(&workspace.workspace, &state, context).await,
        StateCommand::ForceUnlock { workspace, lock_id } => {
            force_unlock(&workspace.workspace, lock_id, context).await
        }
        StateCommand::Push { workspace, file, force } => {
            push(&workspace.workspace, &file, force, context).await
        }
    };
    done.map(|()| Exit::Success)
}

async fn force_unlock(name: &str, lock_id: String, context: &Context) -> Result<(), Failure> {
    let client = &context.client;
    let workspace = names::workspace(name, context).await?;
    let message = Some(format!("Release the backend lock {lock_id}"));
    let mut new = NewRun { message, plan_only: Some(true), force_unlock: Some(lock_id), ..NewRun::default() };
    new.options.refresh = Refresh::Skipped;
    let run = client.create_run(&workspace.id, &new).await?;
    let (name, id) = (terminal::line(&workspace.name), terminal::line(&run.id));
    context.output.note(&format!("{id}: releasing the lock"));
    client.follow_run(&run.id).try_for_each(async |_| Ok(())).await?;
    // The plan that follows this step does not affect the lock.
    let steps = client.execution(&run.id, Stage::Plan).await?;
    if !steps.iter().any(|step| step.name == "terraform force-unlock" && step.ended == "exited with 0") {
        return Err(Failure::refused(
            "the lock was not released",
            format!("see the reason with: signalbox logs {id}"),
        ));
    }
    if context.output.json {
        return context.output.document(&json!({ "workspace": workspace.name, "run": run.id }), false);
    }
    context.output.print(&format!("{name}: the backend lock is released\n"))
}

/// Prints the resource addresses, like `terraform state list`.
async fn list(name: &str, context: &Context) -> Result<(), Failure> {
    let workspace = names::workspace(name, context).await?;
    let addresses = match workspace.backend() {
        Some(backend) => {
            let backend = terminal::line(backend);
            context
                .output
                .note(&format!("the state is in the {backend} backend, so this is as of the last run"));
            Some(context.client.known_addresses(&workspace.id).await?)
        }
        None => context.client.current_addresses(&workspace.id).await?,
    };
    let addresses = addresses.ok_or_else(|| no_state(&workspace))?;
    if context.output.json {
        return context.output.document(&json!({ "resources": addresses }), false);
    }
    if addresses.is_empty() {
        context.output.note("the state has no resources");
    }
    context
        .output
        .print(&addresses.iter().map(|address| format!("{}\n", terminal::line(address))).collect::<String>())
}

async fn pull(
    name: &str,
    version: Option<&str>,
    file: Option<&Path>,
    context: &Context,
) -> Result<(), Failure> {
    let client = &context.client;
    let state = match version {
        Some(version) => {
            let workspace = names::workspace(name, context).await?;
            client.download_state(&client.find_state_version(&workspace.id, version).await?.id).await?
        }
        None => current(name, context).await?,
    };
    let Some(file) = file else {
        // Write the raw bytes, because scripts consume them.
        let mut stdout = io::stdout().lock();
        stdout.write_all(&state)?;
        return Ok(stdout.flush()?);
    };
    save(&state, file).map_err(|error| {
        Failure::refused(
            format!("can't create {}: {error}", file.display()),
            "name a new file in a writable directory",
        )
    })?;
    if context.output.json {
        return context
            .output
            .document(&json!({ "file": file.to_string_lossy(), "size": state.len() }), false);
    }
    context.output.note(&format!("saved {}; it contains the state's secrets", file.display()));
    Ok(())
}

/// Atomically creates a private file. Never overwrites, because an existing file may be the only copy of another state.
fn save(state: &[u8], file: &Path) -> io::Result<()> {
    let mut partial = NamedTempFile::new_in(std::path::absolute(file)?.parent().unwrap_or(file))?;
    partial.write_all(state)?;
    partial.persist_noclobber(file).map(drop).map_err(|error| error.error)
}

/// The current state of the workspace.
async fn current(name: &str, context: &Context) -> Result<Vec<u8>, Failure> {
    let workspace = names::workspace(name, context).await?;
    context.client.current_state(&workspace.id).await?.ok_or_else(|| no_state(&workspace))
}

fn no_state(workspace: &Workspace) -> Failure {
    let name = terminal::line(&workspace.name);
    if !workspace.permissions.can_read_state_outputs {
        return Failure::refused(format!("you may not read the state of {name}"), "ask for access to it");
    }
    let location = workspace.signalbox.state_location.as_deref();
    Failure::Local(match workspace.signalbox.state_kept_by.as_deref() {
        None | Some("signalbox") if workspace.relationships.current_state_version.to_one().is_some() => {
            format!(
                "the state of {name} is encrypted by OpenTofu, or you may not read it; try `tofu state list`"
            )
        }
        None | Some("signalbox") => format!("{name} has no state"),
        Some(backend) => format!(
            "the state of {name} is stored in its backend \"{}\"{}; use terraform state pull in a directory that is \
             initialized with it",
            terminal::line(backend),
            location.map(|location| format!(" ({})", terminal::line(location))).unwrap_or_default()
        ),
    })
}

async fn push(name: &str, file: &Path, force: bool, context: &Context) -> Result<(), Failure> {
    let client = &context.client;
    let workspace = names::workspace(name, context).await?;
    let limit = client.max_state_size(&workspace.id).await?.unwrap_or(u64::MAX);
    let standard_input;
    let file = if file == Path::new("-") {
        standard_input = spool(io::stdin().lock(), limit)?;
        standard_input.path()
    } else {
        file
    };
    // Check the file before locking the workspace.
    let unreadable = |error: io::Error| {
        Failure::Local(format!("can't read {}: {error}", terminal::line(&file.display().to_string())))
    };
    let opened = File::open(file).map_err(unreadable)?;
    // A pipe can be read only once, and the client reads the state twice.
    let piped =
        if opened.metadata().map_err(unreadable)?.is_file() { None } else { Some(spool(opened, limit)?) };
    let content = piped.as_ref().map_or(file, NamedTempFile::path);
    if content.metadata().map_err(unreadable)?.len() > limit {
        return Err(Failure::usage(
            format!("the state is larger than {limit} bytes"),
            "raise max_state_size in the server block of the config file",
        ));
    }
    if let Some(origin) = source_fetch::terraform_workspace_of(file)
        && workspace.commands.terraform_workspace.as_deref() != Some(origin)
    {
        let origin = terminal::line(origin);
        context.output.note(&format!(
        "warning: this is the state of the Terraform workspace \"{origin}\"; add `terraform_workspace = \"{origin}\"` to the \
             workspace's settings, so that `terraform.workspace` keeps its value"
    ));
    }
    let push = client.push_state(&workspace.id, content, force);
    let pushed = locked(&workspace, "a state is being pushed", push, context).await?;
    print_result(&workspace, &pushed, context).await
}

/// Runs `work` with the workspace locked.
async fn locked(
    workspace: &Workspace,
    reason: &str,
    work: impl Future<Output = Result<StateVersion, ClientError>>,
    context: &Context,
) -> Result<StateVersion, Failure> {
    let client = &context.client;
    Ok(match holder(workspace) {
        LockHolder::Unlocked => {
            client.lock_workspace(&workspace.id, reason).await?;
            let done = work.await;
            let unlocked = client.unlock_workspace(&workspace.id).await;
            // Report the first error.
            let done = done?;
            unlocked?;
            done
        }
        LockHolder::Daemon => {
            let done = work.await?;
            client.unlock_workspace(&workspace.id).await?;
            done
        }
        // The daemon checks that this user holds the lock.
        LockHolder::Other => work.await?,
    })
}

async fn history(name: &str, context: &Context) -> Result<(), Failure> {
    let workspace = names::workspace(name, context).await?;
    let mut versions = Vec::new();
    let mut next = Some(1);
    while let Some(number) = next {
        let page = context.client.state_history(&workspace.id, number, 100).await?;
        next = page.next_page().filter(|next| *next > number);
        versions.extend(page.items);
    }
    if context.output.json {
        let shape = |version: &client::StateHistoryEntry| {
            let StateVersionAttributes { serial, created_at, terraform_version, size, .. } =
                &version.attributes;
            json!({
                "id": version.id, "serial": serial, "created_at": created_at, "terraform_version": terraform_version,
                "size": size, "created_by": version.user, "run": version.run,
            })
        };
        let states: Vec<_> = versions.iter().map(shape).collect();
        return context.output.document(&json!({ "states": states }), false);
    }
    if versions.is_empty() {
        return Err(no_state(&workspace));
    }
    let now = Timestamp::now();
    let mut table = Table::new(["SERIAL", "MADE", "TERRAFORM", "SIZE", "ID", "BY", "RUN"]);
    for version in &versions {
        let of = &version.attributes;
        table.row([
            of.serial.to_string().into(),
            time::ago(of.created_at, now).into(),
            terminal::line(&of.terraform_version).into(),
            text::bytes(of.size).into(),
            terminal::line(&version.id).into(),
            terminal::line(version.user.as_deref().unwrap_or_default()).into(),
            terminal::line(version.run.as_deref().unwrap_or_default()).into(),
        ]);
    }
    context.output.print(&table.render(context.output.width, context.output.paint))
}

async fn roll_back(name: &str, to: &str, context: &Context) -> Result<(), Failure> {
    let client = &context.client;
    let workspace = names::workspace(name, context).await?;
    let id = match to.parse::<u64>() {
        Ok(_) => client.find_state_version(&workspace.id, to).await?.id,
        Err(_) => to.to_owned(),
    };
    let back = client.roll_back_state(&workspace.id, &id);
    let now = locked(&workspace, "rolling back the state", back, context).await?;
    print_result(&workspace, &now, context).await
}

/// Copies a stream into a temporary file, and stops one byte past the limit.
fn spool(stream: impl Read, limit: u64) -> Result<NamedTempFile, Failure> {
    let kept = NamedTempFile::new().and_then(|mut file| {
        io::copy(&mut stream.take(limit.saturating_add(1)), &mut file)?;
        Ok(file)
    });
    kept.map_err(|error| Failure::Local(format!("can't copy the state to a temporary file: {error}")))
}

enum LockHolder {
    Unlocked,
    Daemon,
    Other,
}

fn holder(workspace: &Workspace) -> LockHolder {
    match &workspace.locked_by {
        Some(LockedBy::User(name)) if name == lifecycle::access::DAEMON => LockHolder::Daemon,
        None if !workspace.locked => LockHolder::Unlocked,
        _ => LockHolder::Other,
    }
}

async fn print_result(
    workspace: &Workspace,
    pushed: &StateVersion,
    context: &Context,
) -> Result<(), Failure> {
    let now = context.client.workspace_with_status(&workspace.name).await?;
    // A queued run may hold the workspace by now, which does not count as a lock.
    let locked = matches!(now.locked_by, Some(LockedBy::User(_)));
    let StateVersion { id, attributes, .. } = pushed;
    let serial = attributes.serial;
    if context.output.json {
        let shape =
            json!({ "workspace": workspace.name, "state_version": id, "serial": serial, "locked": locked });
        return context.output.document(&shape, false);
    }
    let lock = if locked { "locked" } else { "not locked" };
    let (name, id) = (terminal::line(&workspace.name), terminal::line(id));
    context
        .output
        .print(&format!("{name}: the state is {id} now, with serial {serial}; the workspace is {lock}\n"))?;
    if let Some(reason) = now.status.pause.first() {
        context.output.note(&terminal::line(&format!("Auto-apply is paused. {}", reason.advice)));
    }
    Ok(())
}
