//! The step that assumes a unit's `iam_role`. Each stage gets new credentials, from those that it has itself.

use std::path::Path;
use std::process::ExitCode;
use std::{env, fs};

use super::commands::Commands;
use super::error::{Error, exit_code, log};
use super::role::{CREDENTIALS, Role};
use super::session::Session;
use crate::exports;

/// Runs the step in the root module. The last name of `scratch`, a directory that it may create, is the stage.
pub fn run_assume_role(scratch: &Path) -> ExitCode {
    let result = assume(scratch);
    exit_code(result.and(files::remove_tree(scratch).map_err(Into::into)))
}

/// Has Terragrunt assume the role in a unit that has nothing else, so that none of the real unit is evaluated again.
fn assume(scratch: &Path) -> Result<(), Error> {
    let roles = Commands::read()?.roles;
    let Some(Role(attributes)) = (if scratch.ends_with("apply") { roles.apply } else { roles.plan }) else {
        return Ok(());
    };
    log("Assuming the unit's IAM role...");
    let session = Session::without_engine(&scratch.join("recorder"))?;
    let unit = scratch.join("unit");
    fs::create_dir_all(&unit)?;
    fs::write(unit.join("main.tf"), "")?;
    fs::write(
        unit.join("terragrunt.hcl"),
        attributes.iter().map(|(name, value)| format!("{name} = {value}\n")).collect::<String>(),
    )?;
    env::set_current_dir(&unit)?;
    let call = session
        .record_one("plan")
        .map_err(|error| if matches!(error, Error::Failed) { Error::Role } else { error })?;
    let key = CREDENTIALS[0];
    if call.environment.get(key) == session.environment.get(key) {
        return Err(Error::Role);
    }
    let lines =
        CREDENTIALS.iter().filter_map(|name| Some(format!("{name}={}\n", call.environment.get(*name)?)));
    Ok(fs::write(env::var_os(exports::VARIABLE).unwrap_or_default(), lines.collect::<String>())?)
}
