//! The environment variables that affect which modules are installed, and where.

use cli_config::Environment;
use sha2::{Digest as _, Sha256};

/// Whether the variable can change the server that git reaches, the files that it writes, or where the engine expects them.
pub(crate) fn is_relevant(name: &str) -> bool {
    const NAMES: [&str; 5] = ["HOME", "NETRC", "PATH", "TF_DATA_DIR", "XDG_CONFIG_HOME"];
    const PREFIXES: [&str; 6] = ["CURL_", "GIT_", "LD_", "SSH_", "SSL_", "TF_CLI_ARGS"];
    NAMES.contains(&name)
        || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || name.to_ascii_lowercase().ends_with("_proxy")
}

fn relevant(environment: &Environment) -> impl Iterator<Item = (&String, &String)> {
    environment.iter().filter(|(name, _)| is_relevant(name))
}

/// Whether both environments lead to the same modules.
pub fn is_equivalent(one: &Environment, other: &Environment) -> bool {
    relevant(one).eq(relevant(other))
}

/// A digest of the settings that decide which server answers for a URL. Only runs with the same route share modules.
pub fn route(environment: &Environment, ssh_key: Option<&str>) -> String {
    let variables = relevant(environment).flat_map(|(name, value)| [name.as_str(), value]);
    digest(variables.chain(ssh_key))
}

/// The SHA-256 of a list, in hexadecimal.
pub(crate) fn digest<'p>(parts: impl IntoIterator<Item = &'p str>) -> String {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update((part.len() as u64).to_le_bytes());
        hash.update(part);
    }
    hex::encode(hash.finalize())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn route_depends_only_on_settings_of_git() {
        let (none, with) = (Environment::new(), |name: &str| Environment::from([(name.into(), "x".into())]));
        for (name, is_shared) in [
            ("TF_VAR_name", true),
            ("TMPDIR", true),
            ("PINGDOM_TOKEN", true),
            ("https_proxy", false),
            ("ALL_PROXY", false),
            ("SSL_CERT_FILE", false),
            ("GIT_CONFIG_KEY_0", false),
            ("HOME", false),
        ] {
            assert_eq!(route(&with(name), None) == route(&none, None), is_shared, "{name}");
            assert_eq!(is_equivalent(&with(name), &none), is_shared, "{name}");
        }
        assert_ne!(route(&none, Some("one key")), route(&none, Some("another")));
    }
}
