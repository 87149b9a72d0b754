//! The parts of the host environment that runs inherit.

use std::collections::BTreeMap;
use std::path::PathBuf;

use percent_encoding::percent_decode_str;

/// Proxy variables. Programs differ in whether they prefer the upper-case or the lower-case name.
const PROXY_VARIABLES: [&str; 4] = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"];

const CA_VARIABLES: [&str; 8] = [
    "SSL_CERT_FILE",
    "SSL_CERT_DIR",
    "GIT_SSL_CAINFO",
    "GIT_SSL_CAPATH",
    "CURL_CA_BUNDLE",
    "AWS_CA_BUNDLE",
    "REQUESTS_CA_BUNDLE",
    "NODE_EXTRA_CA_CERTS",
];

/// Whether the variable selects a proxy or certificate authorities.
pub fn is_network_variable(name: &str) -> bool {
    CA_VARIABLES.contains(&name) || PROXY_VARIABLES.iter().any(|proxy| proxy.eq_ignore_ascii_case(name))
}

/// Whether the variable's name suggests a credential.
pub(crate) fn is_credential_variable(name: &str) -> bool {
    ["_TOKEN", "_USER", "_USERNAME", "_PASSWORD"].iter().any(|end| name.ends_with(end))
}

/// Sets a workspace's variables. Its proxy settings replace the daemon's in both spellings.
pub(crate) fn overlay<'a>(
    environment: &mut BTreeMap<String, String>,
    own: impl Iterator<Item = (&'a String, &'a String)> + Clone,
) {
    for proxy in
        PROXY_VARIABLES.iter().filter(|proxy| own.clone().any(|(name, _)| name.eq_ignore_ascii_case(proxy)))
    {
        environment.retain(|name, _| !name.eq_ignore_ascii_case(proxy));
    }
    environment.extend(own.map(|(name, value)| (name.clone(), value.clone())));
    // Git reads only the second name of each pair.
    for (common, for_git) in [
        ("SSL_CERT_FILE", "GIT_SSL_CAINFO"),
        ("SSL_CERT_DIR", "GIT_SSL_CAPATH"),
        ("HTTP_PROXY", "http_proxy"),
    ] {
        if let Some(value) = environment.get(common).filter(|value| !value.is_empty()).cloned() {
            environment.entry(for_git.to_owned()).or_insert(value);
        }
    }
}

/// The host's environment. Runs inherit only selected parts of it.
#[derive(Clone, Default)]
pub struct HostEnvironment {
    /// `PATH`.
    pub path: String,
    /// `HOME`, where Git and providers look for credentials.
    pub home: String,
    /// The directory of the user's installed Terraform versions.
    pub toolchain: Option<PathBuf>,
    /// The daemon's whole environment. It may hold secrets; runs receive only selected variables.
    pub variables: BTreeMap<String, String>,
}

impl HostEnvironment {
    /// The environment of this process.
    pub fn from_env(toolchain: Option<PathBuf>) -> Self {
        let variables = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        Self {
            path: std::env::var("PATH").unwrap_or_else(|_| "/usr/local/bin:/usr/bin:/bin".to_owned()),
            home: std::env::var("HOME").unwrap_or_else(|_| "/".to_owned()),
            toolchain,
            variables: variables.collect(),
        }
    }

    /// The proxy and CA variables, which every step receives.
    pub(crate) fn network(&self) -> impl Iterator<Item = (&String, &String)> {
        self.variables.iter().filter(|(name, _)| is_network_variable(name))
    }

    /// The environment in which the daemon's own git fetches a repository, with the variables that the operator set for it.
    pub fn for_git(&self, configured: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let agent = self.variables.get_key_value("SSH_AUTH_SOCK");
        let mut environment =
            BTreeMap::from([("PATH".to_owned(), self.path.clone()), ("HOME".to_owned(), self.home.clone())]);
        environment.extend(self.network().chain(agent).map(|(name, value)| (name.clone(), value.clone())));
        overlay(&mut environment, configured.iter());
        environment
    }

    /// The passwords in proxy URLs, as written and decoded, for masking.
    pub fn proxy_passwords(&self) -> impl Iterator<Item = String> {
        let passwords = self.network().filter_map(|(_, url)| {
            let (credentials, _) = url.rsplit("://").next()?.rsplit_once('@')?;
            Some(credentials.split_once(':')?.1)
        });
        passwords.flat_map(|password| {
            [password.to_owned(), percent_decode_str(password).decode_utf8_lossy().into_owned()]
        })
    }
}
