//! The names of steps. A name without a space is also the hidden subcommand that runs the step.

use lifecycle::hook::HookPoint;

/// Installs the engine.
pub const INSTALL: &str = "install-engine";
/// Puts the configuration into the working directory.
pub const FETCH: &str = "take-configuration";
/// Has Terragrunt generate a unit's root module.
pub const PREPARE_UNIT: &str = "prepare-unit";
/// Finds the backend and the variables of that module.
pub const INSPECT_UNIT: &str = "inspect-unit";
/// Assumes a unit's `iam_role`.
pub const ASSUME_ROLE: &str = "assume-role";
/// Installs git modules from the cache.
pub const MODULES: &str = "install-modules";
/// Warns if OpenTofu has yet to rewrite the state with another encryption.
pub const CHECK_ENCRYPTION: &str = "check-state-encryption";
/// Refuses an encryption key that the apply could get wrong.
pub const CHECK_KEY_VARIABLES: &str = "check-key-variables";
/// Refuses a state in a temporary directory.
pub const CHECK_STATE_PATH: &str = "check-state-path";
/// Finds the values of sensitive variables, and the states that the plan will read.
pub const READ_INPUTS: &str = "read-inputs";
/// Removes the providers of an upgrade from the run's lock file.
pub const UNLOCK_PROVIDERS: &str = "unlock-providers";
/// Records which versions an upgrade has installed.
pub const REPORT_UPGRADE: &str = "report-upgrade";
/// Creates the plan.
pub const PLAN: &str = lifecycle::PLAN_STEP;
pub(crate) const PROVIDERS: &str = "install-providers";
pub(crate) const GET: &str = "terraform get";
pub(crate) const INIT: &str = "terraform init";
pub(crate) const SHOW: &str = "terraform show";
pub(crate) const SHOW_FAILED: &str = "terraform show (for the generated configuration)";
pub(crate) const APPLY: &str = "terraform apply";
pub(crate) const PULL: &str = "terraform state pull";

pub(crate) fn hook(point: HookPoint, name: &str) -> String {
    format!("{} hook {name}", point.as_str())
}

pub(crate) fn is_hook(step: &str, point: HookPoint) -> bool {
    step.starts_with(&hook(point, ""))
}

/// The point and the name of the workspace's hook that this step runs. Other steps with such a prefix have further words.
pub(crate) fn hook_of(step: &str) -> Option<(HookPoint, &str)> {
    let found =
        HookPoint::ALL.into_iter().find_map(|point| Some((point, step.strip_prefix(&hook(point, ""))?)));
    found.filter(|(_, name)| !name.contains([' ', '/']))
}

/// Whether this step of a plan waits for the network rather than for the CPU.
pub fn is_download(step: &str) -> bool {
    step.starts_with(INIT) || [INSTALL, MODULES, GET, PROVIDERS, REPORT_UPGRADE].contains(&step)
}
