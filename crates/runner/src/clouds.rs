//! Where the clouds' tools find a machine's identity, and which runs get it (docs/guides/cloud-credentials.md).
//!
//! Variables select among the identities in the files, so a run with the files alone would silently use another account.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::secret_files::with_future_versions;

type Variables = BTreeMap<String, String>;

/// A cloud, or another service with a login on the machine.
pub(crate) struct Cloud {
    /// The `pass_env` entries that pass its identity. The first one passes the files.
    patterns: &'static [&'static str],
    /// Relative to the home directory.
    files: &'static [&'static str],
    /// The variable that picks one of the identities in the files.
    profile: Option<&'static str>,
    /// The variables that are an identity without the files. Providers prefer some to others, so a mixture of the run's and the
    /// machine's could silently select the machine's.
    credentials: &'static [&'static str],
    /// Further variables that decide which identity the tools use.
    selectors: &'static [&'static str],
    /// What its tools say when they find no identity, in lower case.
    complaints: &'static [&'static str],
}

impl Cloud {
    const fn new(
        patterns: &'static [&'static str],
        files: &'static [&'static str],
        profile: Option<&'static str>,
    ) -> Self {
        Self { patterns, files, profile, credentials: &[], selectors: &[], complaints: &[] }
    }
}

pub(crate) const CLOUDS: [Cloud; 14] = [
    Cloud {
        credentials: &[
            "AWS_ACCESS_KEY_ID",
            "AWS_SECRET_ACCESS_KEY",
            "AWS_SESSION_TOKEN",
            "AWS_WEB_IDENTITY_TOKEN_FILE",
            "AWS_CONTAINER_*",
            "TF_VAR_tfc_aws_dynamic_credentials",
        ],
        selectors: &["AWS_DEFAULT_PROFILE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"],
        complaints: &[
            "no valid credential sources",
            "failed to get shared config profile",
            "unable to locate credentials",
            "the config profile (",
        ],
        ..Cloud::new(&["AWS_*"], &[".aws"], Some("AWS_PROFILE"))
    },
    Cloud {
        credentials: &[
            "GOOGLE_CREDENTIALS",
            "GOOGLE_APPLICATION_CREDENTIALS",
            "GOOGLE_OAUTH_ACCESS_TOKEN",
            "TF_VAR_tfc_gcp_dynamic_credentials",
        ],
        selectors: &["GOOGLE_IMPERSONATE_SERVICE_ACCOUNT", "CLOUDSDK_CONFIG", "CLOUDSDK_CORE_ACCOUNT"],
        complaints: &[
            "could not find default credentials",
            "attempted to load application default credentials",
            "gcloud auth login",
        ],
        ..Cloud::new(&["GOOGLE_*", "CLOUDSDK_*"], &[".config/gcloud"], Some("CLOUDSDK_ACTIVE_CONFIG_NAME"))
    },
    Cloud {
        credentials: &[
            "ARM_CLIENT_SECRET*",
            "ARM_CLIENT_CERTIFICATE*",
            "ARM_OIDC_TOKEN*",
            "ARM_USE_AKS_WORKLOAD_IDENTITY",
            "TF_VAR_tfc_azure_dynamic_credentials",
        ],
        selectors: &["AZURE_CONFIG_DIR"],
        complaints: &["unable to build authorizer", "error building arm config", "az login"],
        ..Cloud::new(&["ARM_*", "AZURE_*"], &[".azure"], None)
    },
    Cloud {
        selectors: &["KUBECONFIG", "KUBE_CONFIG_PATH", "KUBE_CONFIG_PATHS"],
        complaints: &[
            "kubernetes cluster unreachable",
            "the connection to the server localhost:8080 was refused",
        ],
        ..Cloud::new(&["KUBE_*", "KUBECONFIG"], &[".kube"], Some("KUBE_CTX"))
    },
    Cloud::new(&["KUBERNETES_*"], &["/var/run/secrets/kubernetes.io"], Some("KUBERNETES_SERVICE_HOST")),
    Cloud { complaints: &["no vault token"], ..Cloud::new(&["VAULT_*"], &[".vault-token"], None) },
    Cloud::new(&["OCI_*"], &[".oci"], Some("OCI_CONFIG_FILE_PROFILE")),
    Cloud::new(&["ALIBABA_CLOUD_*"], &[".aliyun"], Some("ALIBABA_CLOUD_PROFILE")),
    Cloud::new(&["OS_*"], &[".config/openstack"], Some("OS_CLOUD")),
    Cloud::new(&["DIGITALOCEAN_*"], &[".config/doctl"], Some("DIGITALOCEAN_CONTEXT")),
    Cloud::new(&["HCLOUD_*"], &[".config/hcloud"], Some("HCLOUD_CONTEXT")),
    Cloud::new(&["SCW_*"], &[".config/scw"], Some("SCW_PROFILE")),
    Cloud::new(&["DATABRICKS_*"], &[".databrickscfg", ".databricks"], Some("DATABRICKS_CONFIG_PROFILE")),
    Cloud::new(&["SNOWFLAKE_*"], &[".snowflake"], Some("SNOWFLAKE_PROFILE")),
];

/// The variable that marks a run's workload identity for a cloud, and those that the cloud's own tools would prefer to that
/// identity. Providers do not read them, so they are no identity of a workspace.
const TOOL_CREDENTIALS: [(&str, &[&str]); 2] = [
    ("TF_VAR_tfc_gcp_dynamic_credentials", &["CLOUDSDK_AUTH_ACCESS_TOKEN*"]),
    ("TF_VAR_tfc_azure_dynamic_credentials", &lifecycle::identity::AZURE_LIBRARY_CREDENTIALS),
];

pub(crate) fn matches_any(patterns: &[impl AsRef<str>], name: &str) -> bool {
    patterns.iter().any(|pattern| text::matches_wildcard(pattern.as_ref(), name))
}

impl Cloud {
    fn is_identity(&self, name: &str) -> bool {
        self.profile == Some(name) || matches_any(self.credentials, name)
    }

    /// The machine's variables that decide its identity.
    fn deciding<'a>(&self, machine: &'a Variables) -> impl Iterator<Item = (&'a String, &'a String)> {
        let decides = |name: &str| self.is_identity(name) || self.selectors.contains(&name);
        machine.iter().filter(move |(name, value)| !value.is_empty() && decides(name))
    }

    /// The existing files and directories with the identity of a machine that has these variables.
    pub(crate) fn files(&self, machine: &Variables) -> Vec<PathBuf> {
        let home = Path::new(machine.get("HOME").map_or("/", String::as_str));
        let named = self.deciding(machine).flat_map(|(_, value)| std::env::split_paths(value));
        let named = named.filter(|path| path.is_absolute()).map(|path| with_future_versions(&path));
        self.files.iter().map(|file| home.join(file)).chain(named).filter(|path| path.exists()).collect()
    }

    /// Whether `pass_env` asks for the files, and leaves out no variable that selects among them.
    fn is_passed(&self, pass_env: &[String], machine: &Variables) -> bool {
        self.patterns.iter().take(1).chain(&self.profile).any(|name| matches_any(pass_env, name))
            && self.deciding(machine).all(|(name, _)| matches_any(pass_env, name))
    }

    /// Whether a run with the variables `own` gets the files by `pass_env`.
    pub(crate) fn passes_files(&self, pass_env: &[String], machine: &Variables, own: &Variables) -> bool {
        self.is_passed(pass_env, machine) && !own.keys().any(|name| matches_any(self.credentials, name))
    }

    /// Whether these variables pick an identity in the files.
    pub(crate) fn is_picked_by(&self, own: &Variables) -> bool {
        self.profile.is_some_and(|name| own.contains_key(name))
    }
}

/// Patterns of the variables that the machine's variable `name` would compete with, as an identity in the same cloud.
pub(crate) fn competing_identities(name: &str) -> Vec<&'static str> {
    let cloud = CLOUDS.iter().find(|cloud| cloud.is_identity(name));
    let of_providers = cloud.into_iter().flat_map(|cloud| cloud.credentials.iter().chain(&cloud.profile));
    let of_tools = TOOL_CREDENTIALS.iter().filter(|(_, names)| matches_any(names, name));
    of_providers.chain(of_tools.map(|(marker, _)| marker)).copied().collect()
}

/// The entries that `pass_env` lacks for runs to get the identities of a machine with these variables.
pub fn withheld_credentials(pass_env: &[String], machine: &Variables) -> Vec<String> {
    let mut missing = Vec::new();
    for cloud in CLOUDS.iter().filter(|cloud| !cloud.is_passed(pass_env, machine)) {
        let withheld = Vec::from_iter(
            cloud.deciding(machine).map(|(name, _)| name).filter(|name| !matches_any(pass_env, name)),
        );
        // Keys that are passed by name are an identity of their own.
        let has_only_files = cloud.deciding(machine).next().is_none() && !cloud.files(machine).is_empty();
        if has_only_files || !withheld.is_empty() {
            let (first, others) = cloud.patterns.split_at(1);
            let others =
                others.iter().filter(|pattern| withheld.iter().any(|name| matches_any(&[pattern], name)));
            missing.extend(first.iter().chain(others).map(|pattern| (*pattern).to_owned()));
        }
    }
    missing.retain(|pattern| !pass_env.contains(pattern));
    missing
}

/// The `pass_env` entries for the cloud whose identity an error, in lower case, misses.
pub(crate) fn missed_by(error: &str) -> Option<&'static [&'static str]> {
    let names_file = |file: &&str| error.contains(&format!("/{}", file.trim_start_matches('/')));
    let is_missed = |cloud: &&Cloud| {
        cloud.complaints.iter().any(|words| error.contains(words)) || cloud.files.iter().any(names_file)
    };
    CLOUDS.iter().find(is_missed).map(|cloud| cloud.patterns)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables(names: &str) -> Variables {
        names.split_whitespace().map(|name| (name.to_owned(), "x".to_owned())).collect()
    }

    fn patterns(patterns: &str) -> Vec<String> {
        patterns.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn files_go_only_with_every_variable_that_selects_among_them() {
        for (pass_env, machine, own, expected) in [
            ("", "AWS_PROFILE", "", false),
            ("", "", "", false),
            ("AWS_*", "", "", true),
            ("*", "AWS_PROFILE", "", true),
            ("AWS_PROFILE", "AWS_PROFILE AWS_REGION", "", true),
            ("AWS_PROFILE", "AWS_PROFILE AWS_CONFIG_FILE", "", false),
            ("AWS_PROFILE", "AWS_ACCESS_KEY_ID", "", false),
            ("AWS_REGION", "", "", false),
            ("AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY_ID", "", false),
            ("AWS_*", "", "AWS_PROFILE", true),
            ("AWS_*", "", "AWS_WEB_IDENTITY_TOKEN_FILE", false),
        ] {
            let found = CLOUDS[0].passes_files(&patterns(pass_env), &variables(machine), &variables(own));
            assert_eq!(found, expected, "{pass_env}; {machine}; {own}");
        }
    }

    #[test]
    fn suggests_what_makes_an_identity_whole() {
        let suggested = |pass_env, machine| withheld_credentials(&patterns(pass_env), &variables(machine));
        assert!(suggested("", "AWS_PROFILE").contains(&"AWS_*".to_owned()));
        assert!(!suggested("AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY_ID").contains(&"AWS_*".to_owned()));
        let google = suggested("GOOGLE_*", "CLOUDSDK_CONFIG");
        assert!(google.contains(&"CLOUDSDK_*".to_owned()) && !google.contains(&"GOOGLE_*".to_owned()));
    }
}
