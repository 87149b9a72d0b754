//! The step that has Terragrunt generate the root module of the unit in the current directory.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::ExitCode;

use serde_json::Value;

use super::commands::{self, Additions, CACHE, Commands};
use super::error::{Error, exit_code, log, read, unsupported};
use super::mocks::{self, MockFiles};
use super::recorder::NULL_INPUTS;
use super::rendered::Rendered;
use super::session::{Calls, PrepareRequest, Prepared, Session};
use crate::run_files::write_private;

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
    let (work, cache) = (request.work.canonicalize()?, std::env::current_dir()?.join(CACHE));
    let mut session = Session::start(request)?;
    let rendered = session
        .render(&request.scratch.join("rendered.json"))
        .map_err(|error| refused_block(&work).unwrap_or(error))?;
    rendered.check(request.destroys)?;
    let mut ignored = BTreeSet::new();
    if rendered.has("/download_dir") {
        session.environment.insert("TG_DOWNLOAD_DIR".to_owned(), cache.join("sources").display().to_string());
        ignored.insert("download_dir");
    }
    ignored.extend(rendered.has("/errors/retry").then_some("errors.retry"));
    ignored.extend(rendered.has("/terraform_binary").then_some("terraform_binary"));

    let Calls { init, plan, apply } = record(&session, &rendered, &work, request.allows_mocks)?;
    let root = &plan.directory;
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
    write_private(&root.join(commands::FILE), &commands)?;
    let outputs = session.recorder.outputs()?;
    let sensitive = outputs
        .iter()
        .flat_map(|outputs| outputs.parse().into_values())
        .filter(|output| output["sensitive"] == true);
    let prepared = Prepared {
        root: root.strip_prefix(&work).map_err(|_| Error::Outside)?.to_owned(),
        secrets: sensitive.filter_map(|output| Some(output["value"].as_str()?.to_owned())).collect(),
    };
    Ok(write_private(&request.result, &prepared)?)
}

/// Looks for an unsupported block that explains a rendering failure.
fn refused_block(work: &Path) -> Option<Error> {
    let unit = source::read_unit(work, std::env::current_dir().ok()?.strip_prefix(work).ok()?)?;
    Some(unsupported(format!("`{}`", unit.refused.first()?), "see docs/guides/terragrunt.md"))
}

/// Records the calls without mock outputs. If that fails or changes them, the unit needs its mocks.
fn record(session: &Session, rendered: &Rendered, work: &Path, allows_mocks: bool) -> Result<Calls, Error> {
    let record = || session.record(rendered.has_own_apply() && !allows_mocks);
    let missing = missing_outputs(session, rendered)?;
    let names = if missing.is_empty() { String::new() } else { format!(" ({:.500})", missing.join(", ")) };
    let with_mocks = (!missing.is_empty()).then(record).transpose()?;
    let mocked = match with_mocks {
        Some(calls) if allows_mocks => calls,
        with_mocks => {
            let files = MockFiles::find(work)?;
            rendered.mocked().keys().try_for_each(|label| files.check_covers(label))?;
            if with_mocks.is_some() {
                log("Preparing it again, without mock outputs...");
            }
            match (files.without(record), with_mocks) {
                (Ok(calls), Some(mocked)) if calls != mocked => mocked,
                (Err(Error::Failed), Some(mocked)) => mocked,
                (Err(Error::Failed), None)
                    if !files.is_empty() && !session.recorder.outputs()?.is_empty() =>
                {
                    log("Preparing it again, with mock outputs...");
                    record()?
                }
                (result, _) => return result,
            }
        }
    };
    if !allows_mocks {
        return Err(Error::NeedsMocks(names));
    }
    log(&format!("Warning: this plan may contain mock outputs{names}."));
    Ok(mocked)
}

/// The mock outputs for which no real output was read, as `DEPENDENCY.OUTPUT`.
fn missing_outputs(session: &Session, rendered: &Rendered) -> Result<Vec<String>, Error> {
    let read = session.recorder.outputs()?;
    let real = |path: &str| {
        let path = Path::new(path).canonicalize().ok()?;
        let cache = if path.is_file() { path.with_file_name(CACHE) } else { path.join(CACHE) };
        let outputs = read.iter().find(|outputs| outputs.directory.starts_with(&cache))?.parse();
        Some(outputs.into_iter().map(|(name, output)| (name, output["value"].clone())).collect::<Value>())
    };
    let mocked = rendered.mocked().into_iter();
    Ok(mocked
        .flat_map(|(label, dependency)| {
            mocks::missing(label, dependency.mocks, &real(dependency.path).unwrap_or_default())
        })
        .collect())
}
