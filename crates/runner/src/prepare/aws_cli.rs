//! Lets the AWS CLI use a run's workload identity.
//!
//! It fails unless it can cache the role's credentials in `~/.aws`, to which isolated runs cannot write. No setting moves that
//! cache, so a launcher at the start of `PATH` gives the CLI alone another home directory.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use executor::Spec;
use lifecycle::StageError;

use super::environment::Environment;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::run_files::write_private_text;
use crate::terraform::look_up;

const PROGRAM: &str = "aws";
/// The variable that every step with a workload identity for AWS has.
const ACCOUNTS: &str = "TF_VAR_tfc_aws_dynamic_credentials";

/// Gives the launcher to the steps that need it.
pub(super) fn provide(runner: &Runner, run_dir: &RunDir, spec: &mut Spec) -> Result<(), StageError> {
    let home = &runner.host().home;
    let cache = Path::new(home).join(".aws/cli/cache");
    let needs_launcher = |environment: &Environment| {
        environment.contains_key(ACCOUNTS) && environment.get("HOME") == Some(home)
    };
    let Some(path) = spec.environment.get("PATH").filter(|_| needs_launcher(&spec.environment)) else {
        return Ok(());
    };
    let settings = runner.settings();
    let can_cache =
        !settings.isolation || settings.writable_paths.iter().any(|given| cache.starts_with(given));
    let Some(program) = look_up(Path::new(PROGRAM), path).filter(|_| !can_cache) else { return Ok(()) };

    let directory = run_dir.root().join("launchers");
    let launcher = directory.join(PROGRAM);
    write_private_text(&launcher, &script(&program, &run_dir.temporary().join("login-aws")))?;
    fs::set_permissions(&launcher, Permissions::from_mode(0o700))
        .map_err(|error| StageError::file("write", &launcher, &error))?;
    for step in &mut spec.steps {
        let Some(confinement) = &mut step.confinement else { continue };
        if needs_launcher(step.environment.as_ref().unwrap_or(&spec.environment)) {
            confinement.visible.push(directory.clone());
            let environment = step.environment.get_or_insert_with(|| spec.environment.clone());
            if let Some(path) = environment.get_mut("PATH") {
                *path = format!("{}:{path}", directory.display());
            }
        }
    }
    Ok(())
}

/// The CLI still finds its settings, and its own code if pip has installed it, in the real home directory.
fn script(program: &Path, home: &Path) -> String {
    let word = |path: &Path| text::shell_word(&path.to_string_lossy());
    format!(
        r#"#!/bin/sh
export AWS_CONFIG_FILE="${{AWS_CONFIG_FILE:-$HOME/.aws/config}}"
export AWS_SHARED_CREDENTIALS_FILE="${{AWS_SHARED_CREDENTIALS_FILE:-$HOME/.aws/credentials}}"
export PYTHONUSERBASE="${{PYTHONUSERBASE:-$HOME/.local}}"
HOME={} exec {} "$@"
"#,
        word(home),
        word(program)
    )
}
