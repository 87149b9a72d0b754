//! Builds a run's environment from scratch, because inherited daemon variables could leak or change a plan.

use std::collections::BTreeMap;

use lifecycle::StageError;
use lifecycle::cli_args::is_options_variable;

use crate::host::{HostEnvironment, is_credential_variable, is_network_variable, overlay};
use crate::job::{Access, Setup};
use crate::run_dir::RunDir;
use crate::temporary;

pub(super) type Environment = BTreeMap<String, String>;

/// The variable that selects the Terraform workspace.
pub const WORKSPACE: &str = "TF_WORKSPACE";
pub(super) const SSH_AGENT: &str = "SSH_AUTH_SOCK";

/// The whole environment of a run's terraform, git and provisioners.
pub(super) fn for_run(
    host: &HostEnvironment,
    run_dir: &RunDir,
    setup: &Setup,
) -> Result<Environment, StageError> {
    let mut environment = combine(host, &setup.run_environment, &setup.access);
    temporary::provide_variable(run_dir, &mut environment)?;
    let stack = rustix::process::getrlimit(rustix::process::Resource::Stack).current;
    // The kernel's limit for all arguments and variables together.
    let limit = (stack.unwrap_or(u64::MAX) / 4).clamp(128 << 10, 6 << 20);
    check_size(&environment, limit).map_err(StageError::Permanent)?;
    Ok(environment)
}

/// Builds the environment of the step that fetches the configuration. The daemon trusts its output, so API-set
/// variables are passed only if they cannot make Git or the loader run a program.
pub(super) fn for_source(
    host: &HostEnvironment,
    run_dir: &RunDir,
    access: &Access,
) -> Result<Environment, StageError> {
    let is_inert = |name: &str| is_network_variable(name) || is_credential_variable(name);
    let mut access = access.clone();
    access.environment.retain(|name, _| is_inert(name) || !access.api_environment.contains(name));
    let mut environment = combine(host, &[], &access);
    temporary::provide_variable(run_dir, &mut environment)?;
    Ok(for_downloads(host, environment))
}

/// Checks the environment's size limits. The error names the offending variable.
fn check_size(environment: &Environment, limit: u64) -> Result<(), String> {
    environment.iter().try_for_each(|(name, value)| config::check_environment_size(name, value))?;
    let total: u64 = environment.iter().map(|(name, value)| (name.len() + value.len() + 2) as u64).sum();
    match environment.iter().max_by_key(|(_, value)| value.len()) {
        Some((largest, _)) if total > limit => Err(format!(
            "the environment variables have {total} bytes together, and the limit is {limit}; shorten the largest, {largest}"
        )),
        _ => Ok(()),
    }
}

fn combine(host: &HostEnvironment, run_variables: &[(String, String)], access: &Access) -> Environment {
    let mut environment = minimal(host);
    for (name, value) in run_variables.iter().filter(|(_, value)| !value.is_empty()) {
        environment.insert(format!("TF_VAR_{name}"), value.clone());
        environment.insert(name.clone(), value.clone());
    }
    overlay(&mut environment, access.environment.iter());
    // The named socket would be exposed to the run even if isolation hides it.
    if access.api_environment.contains(SSH_AGENT) {
        environment.remove(SSH_AGENT);
    }
    environment.retain(|name, _| {
        !is_options_variable(name) && !cli_config::SUPERSEDED_VARIABLES.contains(&name.as_str())
    });
    // Set these last, so that a workspace cannot enable interactive prompts.
    for (name, value) in [
        ("TF_IN_AUTOMATION", "1"),
        ("TF_INPUT", "0"),
        ("CHECKPOINT_DISABLE", "1"),
        ("GIT_TERMINAL_PROMPT", "0"),
    ] {
        environment.insert(name.to_owned(), value.to_owned());
    }
    environment
}

/// Adds the daemon's SSH agent, which only the steps that download sources and modules receive.
pub(super) fn for_downloads(host: &HostEnvironment, mut environment: Environment) -> Environment {
    if let Some(socket) = host.variables.get(SSH_AGENT) {
        environment.entry(SSH_AGENT.to_owned()).or_insert_with(|| socket.clone());
    }
    environment
}

/// Warnings about workspace variables that have no effect.
pub(super) fn warnings(access: &Access) -> impl Iterator<Item = String> {
    let own = access.environment.keys();
    let agent = access.api_environment.contains(SSH_AGENT);
    own.filter(|name| cli_config::SUPERSEDED_VARIABLES.contains(&name.as_str()))
        .map(|name| format!("{name} is ignored; the server setting `provider_cache` replaces it"))
        .chain(
            agent
                .then(|| format!("{SSH_AGENT} is ignored; only the config file can give a run an SSH agent")),
        )
}

/// Returns the base environment, without workspace variables.
pub(super) fn minimal(host: &HostEnvironment) -> Environment {
    let basic = [("PATH", host.path.as_str()), ("HOME", host.home.as_str()), ("LANG", "C.UTF-8")];
    let network = host.network().map(|(name, value)| (name.as_str(), value.as_str()));
    basic.into_iter().chain(network).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oversized_environment_error_names_variable() {
        let with = |size| Environment::from([("A".into(), "a".repeat(50)), ("BIG".into(), "b".repeat(size))]);
        assert_eq!(check_size(&with(100), 200), Ok(()));
        assert!(check_size(&with(180), 200).unwrap_err().ends_with("the largest, BIG"));
        assert!(check_size(&with(200_000), 1 << 20).unwrap_err().contains("BIG is too large"));
    }

    #[test]
    fn workspace_proxy_overrides_daemon_case_insensitively() {
        let map = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
        };
        let variables =
            map(&[("https_proxy", "daemon"), ("NO_PROXY", "a"), ("SSL_CERT_FILE", "/ca"), ("SECRET", "x")]);
        let host = HostEnvironment { variables, ..HostEnvironment::default() };
        let access = Access { environment: map(&[("HTTPS_PROXY", "own")]), ..Access::default() };
        let environment = combine(&host, &[], &access);
        let found = ["HTTPS_PROXY", "https_proxy", "NO_PROXY", "GIT_SSL_CAINFO", "SECRET"]
            .map(|name| environment.get(name).map(String::as_str));
        assert_eq!(found, [Some("own"), None, Some("a"), Some("/ca"), None]);
    }
}
