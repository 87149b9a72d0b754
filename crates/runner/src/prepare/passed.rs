//! The variables that a machine's operator passes to runs, and the files that they name (docs/guides/cloud-credentials.md).

use std::path::{Path, PathBuf};

use lifecycle::StageError;

use super::environment::Environment;
use super::given::paths_in;
use crate::clouds::{CLOUDS, competing_identities, matches_any};
use crate::machine::Runner;
use crate::owner::Owner;
use crate::public_variables::{is_public_when_passed, is_short_setting};
use crate::run_dir::RunDir;
use crate::secret_files;
use crate::stage_settings::StageSettings;

fn allowed(runner: &Runner) -> impl Iterator<Item = (&String, &String)> {
    let settings = runner.settings();
    // Registry tokens are in the run's CLI configuration, where the run's own token replaces those for an alias.
    runner.host().variables.iter().filter(move |(name, _)| {
        matches_any(&settings.pass_env, name)
            && config::reserved_environment(name).is_none()
            && !name.starts_with("TF_TOKEN_")
    })
}

/// Whether a run with this environment has no use for the machine's variable.
fn is_overridden(name: &str, environment: &Environment) -> bool {
    let group = competing_identities(name);
    environment.keys().any(|own| own == name || matches_any(&group, own))
}

/// The names of the variables that this machine passes to runs.
pub(super) fn names(runner: &Runner) -> impl Iterator<Item = &String> {
    allowed(runner).map(|(name, _)| name)
}

fn is_file(value: &str) -> bool {
    value.starts_with('/') && Path::new(value).is_file()
}

/// Gives a stage the variables and the files that go with them, and has their secrets masked.
pub(super) fn provide(
    runner: &Runner,
    owner: &impl Owner,
    run_dir: &RunDir,
    stages: &mut StageSettings,
) -> Result<(), StageError> {
    let environment = &stages.operators_environment();
    let given = &mut stages.given;
    let host = runner.host();
    let settings = runner.settings();
    let clouds =
        CLOUDS.iter().filter(|cloud| cloud.passes_files(&settings.pass_env, &host.variables, environment));
    given.paths.extend(clouds.flat_map(|cloud| cloud.files(&host.variables)));
    let passed: Vec<_> = allowed(runner)
        .filter(|(name, value)| !is_overridden(name, environment) && !owner.is_daemon_token(value.trim()))
        .collect();
    let secrets = passed
        .iter()
        .filter(|(name, value)| !is_public_when_passed(name, value) && !is_short_setting(name, value))
        .map(|(_, value)| (*value).clone());
    let (files, texts) = secrets.partition(|value| is_file(value));
    secret_files::add(run_dir, texts, files)?;
    given.paths.extend(passed.iter().flat_map(|(_, value)| paths_in(value, &host.home)));
    let passed = passed.into_iter().map(|(name, value)| (name.clone(), value.clone()));
    let (displaced, kept): (Environment, Environment) =
        passed.partition(|(name, _)| is_overridden(name, &stages.environment));
    stages.displaced_environment = displaced;
    stages.environment.extend(kept);
    Ok(())
}

/// Splits the files that the variables name into those that a step with this environment uses, and those to hide from it.
pub(super) fn files(runner: &Runner, environment: &Environment) -> (Vec<PathBuf>, Vec<PathBuf>) {
    let named = allowed(runner).map(|(_, value)| value).filter(|value| is_file(value)).map(PathBuf::from);
    let (used, unused): (Vec<_>, Vec<_>) =
        named.partition(|path| environment.values().any(|value| path.as_os_str() == value.as_str()));
    let with_volume = |path: PathBuf| {
        let volume = secret_files::with_future_versions(&path);
        if used.iter().any(|used| used.starts_with(&volume)) { path } else { volume }
    };
    let hidden = unused.into_iter().map(with_volume).collect();
    (used, hidden)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identities_are_not_mixed() {
        let own = |name: &str| Environment::from([(name.to_owned(), String::new())]);
        assert!(is_overridden("AWS_ACCESS_KEY_ID", &own("AWS_WEB_IDENTITY_TOKEN_FILE")));
        assert!(is_overridden("AWS_SESSION_TOKEN", &own("AWS_ACCESS_KEY_ID")));
        assert!(is_overridden("CLOUDSDK_AUTH_ACCESS_TOKEN_FILE", &own("TF_VAR_tfc_gcp_dynamic_credentials")));
        assert!(is_overridden("AZURE_CLIENT_SECRET", &own("TF_VAR_tfc_azure_dynamic_credentials")));
        assert!(!is_overridden("ARM_CLIENT_SECRET", &own("AZURE_CLIENT_SECRET")));
        assert!(!is_overridden("AZURE_CLIENT_SECRET", &own("ARM_CLIENT_SECRET")));
        assert!(!is_overridden("GOOGLE_CREDENTIALS", &own("CLOUDSDK_AUTH_ACCESS_TOKEN")));
        assert!(!is_overridden("AZURE_FEDERATED_TOKEN_FILE", &own("ARM_USE_AKS_WORKLOAD_IDENTITY")));
        assert!(!is_overridden("AWS_WEB_IDENTITY_TOKEN_FILE", &own("AWS_ROLE_ARN")));
        assert!(!is_overridden("AWS_REGION", &own("AWS_ACCESS_KEY_ID")));
        assert!(!is_overridden("GOOGLE_CREDENTIALS", &own("AWS_ACCESS_KEY_ID")));
    }
}
