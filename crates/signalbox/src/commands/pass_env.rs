//! Advice about the cloud credentials in this process's environment.

/// The `pass_env` setting that would also give runs those credentials. `None` if none are withheld.
pub(super) fn suggestion(allowed: &[String]) -> Option<String> {
    let names = std::env::vars_os()
        .filter(|(_, value)| !value.is_empty())
        .filter_map(|(name, _)| name.into_string().ok());
    let missing = runner::withheld_credentials(allowed, names);
    let patterns = Vec::from_iter(allowed.iter().chain(&missing));
    (!missing.is_empty()).then(|| format!("pass_env = {patterns:?}"))
}
