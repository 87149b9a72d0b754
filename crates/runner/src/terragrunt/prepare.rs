//! The step that has Terragrunt generate the root module of the unit in the current directory.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::ExitCode;
use std::{env, fs};

use serde_json::Value;
use terragrunt::{Input, Overrides};

use super::commands::{Additions, Commands, Roles};
use super::edits::{CACHE, Edits};
use super::error::{Error, exit_code, log, read, unsupported};
use super::hooks::Hooks;
use super::order;
use super::recorder::NULL_INPUTS;
use super::recording::Recording;
use super::rendered::Rendered;
use super::role::{CREDENTIALS, Role};
use super::session::{Calls, PrepareRequest, Prepared, Session};
use super::sources::Sources;
use super::version::check_version;
use crate::run_files::write_private;

const CURRENT_COMMAND: &str = "get_terraform_command()";

/// Runs the step for the JSON request in a file.
pub fn run_prepare(request: &Path) -> ExitCode {
    exit_code(read(request).and_then(|request: PrepareRequest| {
        let prepared = prepare(&request);
        // The scratch directory holds dependency outputs, which may be secret.
        files::remove_tree(&request.scratch)?;
        prepared
    }))
}

fn prepare(request: &PrepareRequest) -> Result<(), Error> {
    log("Preparing the unit with Terragrunt...");
    if !request.is_version_supported {
        check_version(Path::new("terragrunt")).map_err(Error::Version)?;
    }
    let (work, here) = (request.work.canonicalize()?, env::current_dir()?);
    let (cache, physical) = (here.join(CACHE), here.strip_prefix(&work).map_err(|_| Error::Outside)?);
    let directory = request.unit.as_deref().unwrap_or(physical);
    let mut session = Session::start(request)?;
    // Terragrunt finds parent folders from this path, which may contain links.
    session
        .environment
        .insert("PWD".to_owned(), work.join(directory).components().as_path().display().to_string());
    let unit = source_fetch::read_unit(&work, directory, Overrides::Possible).unwrap_or_default();
    warn_about_state(&session, &work, directory);
    let hidden = prepare_in_order(&mut session, &work, directory)?.hidden;
    // Terragrunt replaces the directory of a unit that it takes from its store.
    env::set_current_dir(&here)?;
    let is_predicted = unit.rendered.is_some();
    let rendered = match unit.rendered.clone() {
        Some(predicted) => Rendered(predicted),
        None => Rendered(
            session.render().map_err(|error| unit.refused.first().cloned().map_or(error, Error::Refused))?,
        ),
    };
    rendered.check(request)?;
    let roles = roles(&session, request, &rendered, &work)?;
    let mut ignored = BTreeSet::new();
    if rendered.has("/download_dir") {
        session.environment.insert("TG_DOWNLOAD_DIR".to_owned(), cache.join("sources").display().to_string());
        ignored.insert("download_dir");
    }
    ignored.extend(rendered.has("/errors/retry").then_some("errors.retry"));
    ignored.extend(rendered.has("/terraform_binary").then_some("terraform_binary"));

    let hooked: Vec<_> = ["init"].into_iter().chain(request.commands()).collect();
    let Calls { mut init, mut plan, mut apply, hooks } = {
        let deferred: Vec<_> = hooked
            .iter()
            .copied()
            .filter(|command| rendered.deferred_hooks(command).next().is_some())
            .collect();
        let recording =
            Recording { session: &session, request, rendered: &rendered, work: &work, deferred: &deferred };
        recording.with_deferred_hooks(is_predicted)?
    };
    if roles.plan.is_some() || roles.apply.is_some() {
        // Each stage assumes the role itself.
        for call in [&mut init, &mut plan].into_iter().chain(&mut apply) {
            call.environment.retain(|name, _| !CREDENTIALS.contains(&name.as_str()));
        }
    }
    let root = &plan.directory;
    hidden.restore(&work, &unit, root)?;
    if root.join(".terraform/environment").exists() {
        return Err(unsupported(
            "selecting a Terraform workspace in a hook",
            "use the workspace setting `terraform_workspace`",
        ));
    }
    let additions = |command, call| Additions::of(command, call, &session.environment, &work);
    let apply = apply.as_ref().map(|apply| additions("apply", apply)).transpose()?;
    let commands = Commands::new(additions("init", &init)?, additions("plan", &plan)?, apply)?;
    for command in [&commands.init, &commands.plan, &commands.apply] {
        ignored.extend(command.ignored.iter().map(String::as_str));
    }
    if !ignored.is_empty() {
        log(&format!(
            "Warning: these settings of the unit have no effect: {}.",
            Vec::from_iter(ignored).join(", ")
        ));
    }
    plan.null_inputs.as_ref().map(|json| fs::write(root.join(NULL_INPUTS), json)).transpose()?;
    let relative = root.strip_prefix(&work).map_err(|_| Error::Outside)?.to_owned();
    let hooks = Hooks { all: rendered.hooks(hooks, &hooked), work: work.clone(), root: relative.clone() };
    Commands { hooks, roles, ..commands }.save(root)?;
    let outputs = session.recorder.outputs()?;
    let sensitive = outputs
        .iter()
        .flat_map(|outputs| outputs.parse().into_values())
        .filter(|output| output["sensitive"] == true);
    let mut secrets = Vec::new();
    sensitive.for_each(|output| mask::leaves(&output["value"], &mut secrets));
    Ok(write_private(&request.result, &Prepared { root: relative, secrets })?)
}

/// Warns if a value from outside the repository may select another state than the team uses.
fn warn_about_state(session: &Session, work: &Path, directory: &Path) {
    for input in source_fetch::state_inputs(work, directory) {
        match &input {
            Input::Variable(name) if !session.environment.contains_key(name) => {
                log(&format!(
                    "Warning: the state's location depends on {input}, which this run does not set."
                ));
            }
            Input::Command(_) | Input::CloneName => {
                log(&format!("Warning: the state's location depends on {input}."))
            }
            Input::Variable(_) | Input::Account => {}
        }
    }
}

/// Prepares the sources, unless the unit's stack declares an order that its runs do not follow.
fn prepare_in_order(session: &mut Session, work: &Path, directory: &Path) -> Result<Sources, Error> {
    let current = || source_fetch::read_unit(work, directory, Overrides::None).unwrap_or_default();
    let predicted = current();
    order::check_predicted(&predicted)?;
    let sources = Sources::prepare(session, work, directory)?;
    if !sources.stacks.is_empty() {
        let generated = current();
        let unread = order::check_generated(&predicted, &generated)?.join(", ");
        if !unread.is_empty() {
            log(&format!("Warning: only `depends_on` can order the unit after {unread:.500}."));
        }
    }
    Ok(sources)
}

/// A unit may choose its role by the command, which `render` cannot be given.
fn roles(
    session: &Session,
    request: &PrepareRequest,
    rendered: &Rendered,
    work: &Path,
) -> Result<Roles, Error> {
    let of = |rendered: &Value| Role::of(rendered, &session.environment);
    let may_have_role = rendered.0.get("iam_role").is_some()
        && !Edits::of(work, "iam_role", |text, _| text.to_owned())?.is_empty();
    let mut roles = request.commands().into_iter().map(|command| {
        let as_command = |text: &str, is_json| {
            let literal = if is_json { format!("\\\"{command}\\\"") } else { format!("\"{command}\"") };
            text.replace(CURRENT_COMMAND, &literal)
        };
        match may_have_role.then(|| Edits::of(work, CURRENT_COMMAND, as_command)).transpose()? {
            Some(edits) if !edits.is_empty() => Ok::<_, Error>(of(&edits.during(|| session.render())?)),
            _ => Ok(of(&rendered.0)),
        }
    });
    Ok(Roles { plan: roles.next().transpose()?.flatten(), apply: roles.next().transpose()?.flatten() })
}
