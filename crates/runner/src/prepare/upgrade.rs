//! The steps that rehearse a provider upgrade. See [`provider_cache::UpgradeRequest`].

use executor::Step;
use lifecycle::StageError;
use lifecycle::upgrade::Upgrade;
use provider_cache::{InstallRequest, UpgradeRequest};

use super::provider_cache::helper;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::run_files::write_private;
use crate::stage_settings::Options;
use crate::steps::{INIT, REPORT_UPGRADE, UNLOCK_PROVIDERS};

/// Drops the options of `init` that would move every provider, or none.
pub(super) fn override_options(options: &mut Options) {
    options.init.retain(|option| !["-upgrade", "-lockfile"].iter().any(|name| option.starts_with(name)));
    // A unit's own options are not known yet, and come before these.
    if options.unit.is_some() {
        options.init.extend(["-upgrade=false", "-lockfile="].map(str::to_owned));
    }
}

/// Adds one step before the engine's `steps`, and one after `init`.
pub(super) fn add_steps(
    runner: &Runner,
    run_dir: &RunDir,
    upgrade: &Upgrade,
    install: Option<InstallRequest>,
    steps: &mut Vec<Step>,
) -> Result<(), StageError> {
    let unknown =
        || StageError::Permanent("cannot upgrade providers: the run has no CLI configuration".to_owned());
    let request = UpgradeRequest {
        install: install.ok_or_else(unknown)?,
        upgrade: upgrade.clone(),
        original: run_dir.root().join("original-lock-file.json"),
        report: run_dir.upgrade_report(),
    };
    let path = run_dir.upgrade_request();
    write_private(&path, &request)?;
    let after_init = steps.iter().take_while(|step| step.name != INIT).count() + 1;
    steps.insert(after_init, helper(runner, run_dir, REPORT_UPGRADE, &path));
    steps.insert(0, helper(runner, run_dir, UNLOCK_PROVIDERS, &path));
    Ok(())
}
