//! Workload identity: the tokens that a run's environment asks for, and how providers receive them.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::json;

/// The stage that a token is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The plan.
    Plan,
    /// The apply.
    Apply,
}

impl Phase {
    /// Returns the name used in JWT claims and file names.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Plan => "plan",
            Self::Apply => "apply",
        }
    }
}

type Environment = BTreeMap<String, String>;

/// A request for a workload identity token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenRequest {
    /// The token's `aud` claim.
    pub audience: String,
    to: Consumer,
}

/// The token's consumer and its settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
enum Consumer {
    /// The token is passed in the named environment variable.
    Variable(String),
    Aws {
        role: String,
    },
    Google {
        provider: String,
        account: Option<String>,
    },
    Azure {
        client: String,
    },
}

const AUDIENCE: &str = "TFC_WORKLOAD_IDENTITY_AUDIENCE";
const TOKEN: &str = "TFC_WORKLOAD_IDENTITY_TOKEN";

/// Read by the Vault provider's `auth_login_jwt` block.
const VAULT_JWT: &str = "TERRAFORM_VAULT_AUTH_JWT";

const CLOUDS: [&str; 4] = ["AWS", "GCP", "AZURE", "KUBERNETES"];

/// The clouds whose `TFC_<CLOUD>_PROVIDER_AUTH` is true. Any other variable of that form is refused unless it is off, because
/// its provider would fall back to other credentials.
fn enabled_clouds(environment: &Environment) -> Result<Vec<&str>, String> {
    let mut clouds = Vec::new();
    for (name, value) in environment {
        let parts = name.strip_prefix("TFC_").and_then(|rest| rest.split_once("_PROVIDER_AUTH"));
        let Some((cloud, tag)) = parts.filter(|(_, tag)| tag.is_empty() || tag.starts_with('_')) else {
            continue;
        };
        if value.is_empty() || value.eq_ignore_ascii_case("false") {
            continue;
        }
        let fix = match cloud {
            "VAULT" => {
                "give the vault provider an auth_login_jwt block, and set TFC_WORKLOAD_IDENTITY_AUDIENCE_VAULT"
            }
            _ if !tag.is_empty() => {
                "a run acts as one account of a cloud; give other providers a token of their own"
            }
            _ if cloud.starts_with("DEFAULT_") => "remove DEFAULT_ from its name",
            _ if !CLOUDS.contains(&cloud) => {
                "set TFC_WORKLOAD_IDENTITY_AUDIENCE, and pass that token to the provider"
            }
            _ if value.eq_ignore_ascii_case("true") => {
                clouds.push(cloud);
                continue;
            }
            _ => return Err(format!("{name} is neither true nor false; set it to one of these")),
        };
        return Err(format!("{name} is not supported: {fix} (docs/guides/cloud-credentials.md)"));
    }
    Ok(clouds)
}

/// Returns the tokens requested by `environment`.
///
/// # Errors
/// A user-facing message if a variable is missing, invalid or unsupported.
pub fn wanted(environment: &Environment, phase: Phase) -> Result<Vec<TokenRequest>, String> {
    let mut wanted = Vec::new();
    for (name, audience) in environment {
        let Some(tag) = name.strip_prefix(AUDIENCE).filter(|tag| tag.is_empty() || tag.starts_with('_'))
        else {
            continue;
        };
        wanted.push(TokenRequest {
            audience: audience.clone(),
            to: Consumer::Variable(format!("{TOKEN}{tag}")),
        });
        if tag == "_VAULT" && !environment.contains_key(VAULT_JWT) {
            wanted.push(TokenRequest {
                audience: audience.clone(),
                to: Consumer::Variable(VAULT_JWT.to_owned()),
            });
        }
    }
    for cloud in enabled_clouds(environment)? {
        // The first of these names that is set, or else the first that has a default.
        let first = |names: &[&str]| {
            let full = ["", "DEFAULT_"]
                .into_iter()
                .flat_map(|kind| names.iter().map(move |name| format!("TFC_{kind}{cloud}_{name}")));
            full.filter_map(|name| environment.get(&name)).find(|value| !value.is_empty())
        };
        let get = |name: &str| first(&[name]);
        // Plan- and apply-specific variables take precedence.
        let of_phase = |name: &str| {
            first(&[&format!("{}_{name}", phase.as_str().to_uppercase()), &format!("RUN_{name}")])
        };
        let needed = |name: &str| {
            let missing =
                || format!("TFC_{cloud}_PROVIDER_AUTH is on, and TFC_{cloud}_RUN_{name} is missing");
            of_phase(name).cloned().ok_or_else(missing)
        };
        let (audience, to) = match cloud {
            "AWS" => ("aws.workload.identity".to_owned(), Consumer::Aws { role: needed("ROLE_ARN")? }),
            "AZURE" => {
                ("api://AzureADTokenExchange".to_owned(), Consumer::Azure { client: needed("CLIENT_ID")? })
            }
            "KUBERNETES" => {
                let missing = "TFC_KUBERNETES_PROVIDER_AUTH is on, and TFC_KUBERNETES_WORKLOAD_IDENTITY_AUDIENCE is missing";
                (
                    get("WORKLOAD_IDENTITY_AUDIENCE").ok_or(missing)?.clone(),
                    Consumer::Variable("KUBE_TOKEN".to_owned()),
                )
            }
            _ => {
                let parts = [get("PROJECT_NUMBER"), get("WORKLOAD_POOL_ID"), get("WORKLOAD_PROVIDER_ID")];
                let provider = match (get("WORKLOAD_PROVIDER_NAME"), parts) {
                    (Some(name), _) => name.clone(),
                    (None, [Some(project), Some(pool), Some(provider)]) => format!(
                        "projects/{project}/locations/global/workloadIdentityPools/{pool}/providers/{provider}"
                    ),
                    _ => {
                        return Err(
                            "TFC_GCP_PROVIDER_AUTH is on, and TFC_GCP_WORKLOAD_PROVIDER_NAME is missing"
                                .to_owned(),
                        );
                    }
                };
                let account = of_phase("SERVICE_ACCOUNT_EMAIL").cloned();
                (format!("//iam.googleapis.com/{provider}"), Consumer::Google { provider, account })
            }
        };
        let audience = get("WORKLOAD_IDENTITY_AUDIENCE").cloned().unwrap_or(audience);
        wanted.push(TokenRequest { audience, to });
    }
    Ok(wanted)
}

impl TokenRequest {
    /// Sets the variables through which the consumer finds `token`, which is stored in `file`.
    pub fn export(&self, token: &str, file: &Path, session: &str, environment: &mut Environment) {
        let path = file.display().to_string();
        let told: Vec<(&str, String)> = match &self.to {
            Consumer::Variable(name) => vec![(name, token.to_owned())],
            Consumer::Aws { role } => vec![
                ("AWS_ROLE_ARN", role.clone()),
                ("AWS_WEB_IDENTITY_TOKEN_FILE", path),
                ("AWS_ROLE_SESSION_NAME", session.to_owned()),
            ],
            Consumer::Google { provider, account } => {
                let mut credentials = json!({
                    "type": "external_account",
                    "audience": format!("//iam.googleapis.com/{provider}"),
                    "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
                    "token_url": "https://sts.googleapis.com/v1/token",
                    "credential_source": { "file": path },
                });
                if let Some(account) = account {
                    credentials["service_account_impersonation_url"] = format!(
                        "https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/{account}:generateAccessToken"
                    )
                    .into();
                }
                vec![("GOOGLE_CREDENTIALS", credentials.to_string())]
            }
            Consumer::Azure { client } => vec![
                ("ARM_USE_OIDC", "true".to_owned()),
                ("ARM_OIDC_TOKEN_FILE_PATH", path),
                ("ARM_CLIENT_ID", client.clone()),
            ],
        };
        for (name, value) in told {
            environment.insert(name.to_owned(), value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn environment(text: &str) -> Environment {
        let pairs = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// Returns the variables exported to the plan and to the apply.
    fn exported(text: &str) -> Result<[Environment; 2], String> {
        let told = |phase| {
            let mut told = Environment::new();
            for one in wanted(&environment(text), phase)? {
                one.export(&format!("for {}", one.audience), Path::new("/x"), "run-1", &mut told);
            }
            Ok::<_, String>(told)
        };
        Ok([told(Phase::Plan)?, told(Phase::Apply)?])
    }

    #[test]
    fn issues_only_requested_tokens() {
        assert_eq!(
            exported("TFC_WORKLOAD_IDENTITY_AUDIENCES=x TFC_AWS_PROVIDER_AUTH=false"),
            Ok(Default::default())
        );
        let [plan, _] =
            exported("TFC_WORKLOAD_IDENTITY_AUDIENCE=a TFC_WORKLOAD_IDENTITY_AUDIENCE_VAULT=v").unwrap();
        assert_eq!(plan[TOKEN], "for a");
        assert_eq!(plan["TFC_WORKLOAD_IDENTITY_TOKEN_VAULT"], "for v");
        assert_eq!(plan[VAULT_JWT], "for v");
        let [plan, _] =
            exported("TFC_WORKLOAD_IDENTITY_AUDIENCE_VAULT=v TERRAFORM_VAULT_AUTH_JWT=own").unwrap();
        assert!(!plan.contains_key(VAULT_JWT));
        let [_, apply] =
            exported("TFC_KUBERNETES_PROVIDER_AUTH=True TFC_KUBERNETES_WORKLOAD_IDENTITY_AUDIENCE=k")
                .unwrap();
        assert_eq!(apply["KUBE_TOKEN"], "for k");
    }

    #[test]
    fn explicit_variables_override_defaults() {
        let defaults =
            "TFC_AWS_PROVIDER_AUTH=true TFC_DEFAULT_AWS_RUN_ROLE_ARN=run TFC_DEFAULT_AWS_PLAN_ROLE_ARN=plan";
        let roles = |text: &str| exported(text).unwrap().map(|told| told["AWS_ROLE_ARN"].clone());
        assert_eq!(roles(defaults), ["plan", "run"]);
        assert_eq!(roles(&format!("{defaults} TFC_AWS_RUN_ROLE_ARN=own")), ["own", "own"]);
    }

    #[test]
    fn exports_cloud_provider_variables() {
        let aws = "TFC_AWS_PROVIDER_AUTH=true TFC_AWS_RUN_ROLE_ARN=both TFC_AWS_PLAN_ROLE_ARN=reads";
        let [plan, apply] = exported(aws).unwrap();
        assert_eq!((&*plan["AWS_ROLE_ARN"], &*apply["AWS_ROLE_ARN"]), ("reads", "both"));
        assert_eq!(plan["AWS_WEB_IDENTITY_TOKEN_FILE"], "/x");
        let google = "TFC_GCP_PROVIDER_AUTH=true TFC_GCP_PROJECT_NUMBER=1 TFC_GCP_WORKLOAD_POOL_ID=a \
                      TFC_GCP_WORKLOAD_PROVIDER_ID=b TFC_GCP_RUN_SERVICE_ACCOUNT_EMAIL=c@d";
        let [plan, _] = exported(google).unwrap();
        let credentials: serde_json::Value = serde_json::from_str(&plan["GOOGLE_CREDENTIALS"]).unwrap();
        let provider = "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/a/providers/b";
        assert_eq!(credentials["audience"], provider);
        assert!(credentials["service_account_impersonation_url"].as_str().unwrap().contains("/c@d:"));
        let [_, apply] = exported("TFC_AZURE_PROVIDER_AUTH=true TFC_AZURE_RUN_CLIENT_ID=id").unwrap();
        assert_eq!((&*apply["ARM_CLIENT_ID"], &*apply["ARM_USE_OIDC"]), ("id", "true"));
    }

    #[test]
    fn errors_name_missing_or_unsupported_variable() {
        for (text, missing) in [
            ("TFC_AWS_PROVIDER_AUTH=true", "TFC_AWS_RUN_ROLE_ARN"),
            ("TFC_GCP_PROVIDER_AUTH=true", "TFC_GCP_WORKLOAD_PROVIDER_NAME"),
            ("TFC_AZURE_PROVIDER_AUTH=true", "TFC_AZURE_RUN_CLIENT_ID"),
            ("TFC_VAULT_PROVIDER_AUTH=true", "auth_login_jwt"),
            ("TFC_VAULT_PROVIDER_AUTH_OTHER=true", "auth_login_jwt"),
            ("TFC_KUBERNETES_PROVIDER_AUTH=true", "TFC_KUBERNETES_WORKLOAD_IDENTITY_AUDIENCE"),
            ("TFC_HCP_PROVIDER_AUTH=true", "TFC_HCP_PROVIDER_AUTH is not supported"),
            ("TFC_DEFAULT_AWS_PROVIDER_AUTH=true", "remove DEFAULT_"),
            ("TFC_AWS_PROVIDER_AUTH=yes", "neither true nor false"),
            ("TFC_AWS_PROVIDER_AUTH_OTHER=true", "TFC_AWS_PROVIDER_AUTH_OTHER is not supported"),
        ] {
            assert!(exported(text).unwrap_err().contains(missing), "{text}");
        }
    }
}
