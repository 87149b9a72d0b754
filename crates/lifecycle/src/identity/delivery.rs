//! How providers, backends and hooks find a run's tokens.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::{Consumer, Environment, KUBE_TOKEN, TokenRequest};

/// A signed token, and the files that a stage may use for it.
#[derive(Debug, Clone)]
pub struct Placed<'a> {
    /// The request that it was issued for.
    pub request: &'a TokenRequest,
    /// The JWT.
    pub token: &'a str,
    /// Its file, which belongs to one phase.
    pub token_file: PathBuf,
    /// A place for the token that is the same in both phases, because a saved plan has the values of its variables.
    pub current_token_file: PathBuf,
    /// The same for the settings that go with the token.
    pub settings_file: PathBuf,
    /// A writable place for the login and the cached tokens of the cloud's CLI, which belongs to one phase.
    pub cli_directory: PathBuf,
}

/// What a stage needs for its tokens.
#[derive(Debug, Default)]
pub struct Delivery {
    /// Environment variables.
    pub variables: Environment,
    /// The files to write, with their texts.
    pub files: BTreeMap<PathBuf, String>,
}

impl Consumer {
    /// The cloud's name in `var.tfc_<cloud>_dynamic_credentials`.
    fn cloud(&self) -> Option<&'static str> {
        match self {
            Self::Aws { .. } => Some("aws"),
            Self::Google { .. } => Some("gcp"),
            Self::Azure { .. } => Some("azure"),
            Self::Variable(name) => (name == KUBE_TOKEN).then_some("kubernetes"),
        }
    }
}

impl Delivery {
    /// Delivers the tokens of one stage. `session` names the run to the clouds, and `environment` is the run's own.
    pub fn of(tokens: &[Placed<'_>], session: &str, environment: &Environment) -> Self {
        let mut delivery = Self::default();
        let mut inputs = BTreeMap::new();
        for placed in tokens {
            let TokenRequest { to, tag, .. } = placed.request;
            let is_alias =
                |other: &Placed<'_>| other.request.tag.is_some() && other.request.to.cloud() == to.cloud();
            let (account, variables) = delivery.add_files(placed, session, tokens.iter().any(is_alias));
            if tag.is_none() {
                let variables = variables.into_iter().chain(for_tools(placed, environment));
                delivery.variables.extend(variables.map(|(name, value)| (name.to_owned(), value)));
            }
            let Some(cloud) = to.cloud() else { continue };
            let input = inputs.entry(cloud).or_insert_with(|| json!({ "default": null, "aliases": {} }));
            match tag {
                Some(tag) => input["aliases"][tag] = account,
                None => input["default"] = account,
            }
        }
        for (cloud, input) in inputs {
            delivery.variables.insert(format!("TF_VAR_tfc_{cloud}_dynamic_credentials"), input.to_string());
        }
        delivery
    }

    /// Adds a token's files. Returns its account as a Terraform value, and the variables that make it the default. If the cloud
    /// `has_aliases`, those are variables that a provider block can override.
    fn add_files<'a>(
        &mut self,
        placed: &Placed<'a>,
        session: &str,
        has_aliases: bool,
    ) -> (Value, Vec<(&'a str, String)>) {
        let mut write = |path: &Path, text: &str| {
            self.files.insert(path.to_owned(), text.to_owned());
            path.display().to_string()
        };
        let token_file = write(&placed.token_file, placed.token);
        match &placed.request.to {
            Consumer::Variable(name) => {
                let path = (name == KUBE_TOKEN).then(|| write(&placed.current_token_file, placed.token));
                (json!({ "token_path": path }), vec![(name, placed.token.to_owned())])
            }
            Consumer::Aws { role } => {
                let config = format!(
                    "[default]\nrole_arn = {role}\nweb_identity_token_file = {token_file}\nrole_session_name = {session}\n"
                );
                let config = write(&placed.settings_file, &config);
                let account = json!({ "shared_config_file": config });
                // The SDK prefers a role in the environment to any config file, so every alias would assume it.
                if has_aliases {
                    return (account, vec![("AWS_CONFIG_FILE", config)]);
                }
                let variables = vec![
                    ("AWS_ROLE_ARN", role.clone()),
                    ("AWS_WEB_IDENTITY_TOKEN_FILE", token_file),
                    ("AWS_ROLE_SESSION_NAME", session.to_owned()),
                ];
                (account, variables)
            }
            Consumer::Google { provider, account } => {
                let text = google_credentials(provider, account.as_deref(), &token_file);
                let file = write(&placed.settings_file, &text);
                (json!({ "credentials": file }), vec![("GOOGLE_CREDENTIALS", text)])
            }
            Consumer::Azure { client } => {
                let client_file = write(&placed.settings_file, client);
                let current = write(&placed.current_token_file, placed.token);
                let account = json!({ "client_id_file_path": client_file, "oidc_token_file_path": current });
                // The providers refuse a file whose client differs from `ARM_CLIENT_ID`.
                let client = if has_aliases {
                    ("ARM_CLIENT_ID_FILE_PATH", client_file)
                } else {
                    ("ARM_CLIENT_ID", client.clone())
                };
                (
                    account,
                    vec![
                        ("ARM_USE_OIDC", "true".to_owned()),
                        ("ARM_OIDC_TOKEN_FILE_PATH", token_file),
                        client,
                    ],
                )
            }
        }
    }
}

/// The variables that Azure's libraries prefer to a workload identity.
pub const AZURE_LIBRARY_CREDENTIALS: [&str; 2] = ["AZURE_CLIENT_SECRET", "AZURE_CLIENT_CERTIFICATE_PATH"];

/// The variables for a cloud's CLI and client libraries, which do not read those of its provider. Without them, a hook or a
/// provisioner would act as the machine.
fn for_tools(placed: &Placed<'_>, environment: &Environment) -> Vec<(&'static str, String)> {
    let text = |path: &Path| path.display().to_string();
    match &placed.request.to {
        Consumer::Google { .. } => vec![
            ("GOOGLE_APPLICATION_CREDENTIALS", text(&placed.settings_file)),
            ("CLOUDSDK_AUTH_CREDENTIAL_FILE_OVERRIDE", text(&placed.settings_file)),
            ("CLOUDSDK_CONFIG", text(&placed.cli_directory)),
        ],
        // The workspace's own secret goes with its own client.
        Consumer::Azure { .. }
            if AZURE_LIBRARY_CREDENTIALS.iter().any(|name| environment.contains_key(*name)) =>
        {
            vec![("AZURE_CONFIG_DIR", text(&placed.cli_directory))]
        }
        Consumer::Azure { client } => {
            let mut variables = vec![
                ("AZURE_CLIENT_ID", client.clone()),
                ("AZURE_FEDERATED_TOKEN_FILE", text(&placed.token_file)),
                ("AZURE_CONFIG_DIR", text(&placed.cli_directory)),
            ];
            variables
                .extend(environment.get("ARM_TENANT_ID").map(|tenant| ("AZURE_TENANT_ID", tenant.clone())));
            variables
        }
        Consumer::Variable(name) if name == KUBE_TOKEN => vec![("HELM_KUBETOKEN", placed.token.to_owned())],
        Consumer::Aws { .. } | Consumer::Variable(_) => Vec::new(),
    }
}

fn google_credentials(provider: &str, account: Option<&str>, token_file: &str) -> String {
    let mut credentials = json!({
        "type": "external_account",
        "audience": format!("//iam.googleapis.com/{provider}"),
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
        "token_url": "https://sts.googleapis.com/v1/token",
        "credential_source": { "file": token_file },
    });
    if let Some(account) = account {
        credentials["service_account_impersonation_url"] =
            format!("https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/{account}:generateAccessToken")
                .into();
    }
    credentials.to_string()
}
