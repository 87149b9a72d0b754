//! Advice about the cloud credentials in this process's environment and home directory.

/// The `pass_env` setting that would also give runs those credentials. `None` if none are withheld.
pub(super) fn suggestion(allowed: &[String]) -> Option<String> {
    let missing = runner::withheld_credentials(allowed, &runner::HostEnvironment::from_env(None).variables);
    let patterns = Vec::from_iter(allowed.iter().chain(&missing));
    (!missing.is_empty()).then(|| format!("pass_env = {patterns:?}"))
}
