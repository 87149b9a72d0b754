//! Reads HCP Terraform's "dynamic provider credentials" variables.

use super::{Consumer, Environment, KUBE_TOKEN, Phase, TokenRequest};

const AUDIENCE: &str = "TFC_WORKLOAD_IDENTITY_AUDIENCE";
const TOKEN: &str = "TFC_WORKLOAD_IDENTITY_TOKEN";
/// Read by the Vault provider's `auth_login_jwt` block.
const VAULT_JWT: &str = "TERRAFORM_VAULT_AUTH_JWT";

/// The supported clouds. Each has the settings that `Account::request` reads, besides its switch and its audience.
const CLOUDS: [(&str, &[&str]); 4] = [
    ("AWS", &["RUN_ROLE_ARN", "PLAN_ROLE_ARN", "APPLY_ROLE_ARN"]),
    ("AZURE", &["RUN_CLIENT_ID", "PLAN_CLIENT_ID", "APPLY_CLIENT_ID"]),
    (
        "GCP",
        &[
            "PRINCIPAL_TYPE",
            "PROJECT_NUMBER",
            "WORKLOAD_POOL_ID",
            "WORKLOAD_PROVIDER_ID",
            "WORKLOAD_PROVIDER_NAME",
            "RUN_SERVICE_ACCOUNT_EMAIL",
            "PLAN_SERVICE_ACCOUNT_EMAIL",
            "APPLY_SERVICE_ACCOUNT_EMAIL",
        ],
    ),
    ("KUBERNETES", &[]),
];

/// The services whose variables HCP Terraform reads, and Signalbox does not.
const OTHER_SERVICES: [&str; 4] = ["VAULT", "HCP", "HVS", "TENCENTCLOUD"];

/// Returns the tokens requested by `environment`. Both phases get the same requests in the same order.
///
/// # Errors
/// A user-facing message if a variable is missing, invalid or unsupported.
pub fn wanted(environment: &Environment, phase: Phase) -> Result<Vec<TokenRequest>, String> {
    let mut wanted = Vec::new();
    for (name, audience) in environment {
        let Some(tag) = suffix(name, AUDIENCE) else { continue };
        let in_variable =
            |name| TokenRequest { audience: audience.clone(), to: Consumer::Variable(name), tag: None };
        wanted.push(in_variable(format!("{TOKEN}{tag}")));
        if tag == "_VAULT" && !environment.contains_key(VAULT_JWT) {
            wanted.push(in_variable(VAULT_JWT.to_owned()));
        }
    }
    let accounts = accounts(environment)?;
    refuse_unread(environment, &accounts)?;
    for account in accounts {
        wanted.push(account.request(phase)?);
    }
    Ok(wanted)
}

/// What follows `prefix` in `name`, if that is nothing or starts with `_`.
fn suffix<'a>(name: &'a str, prefix: &str) -> Option<&'a str> {
    name.strip_prefix(prefix).filter(|rest| rest.is_empty() || rest.starts_with('_'))
}

fn is_off(value: &str) -> bool {
    value.is_empty() || value.eq_ignore_ascii_case("false")
}

fn unsupported(name: &str, service: &str) -> String {
    let fix = match service {
        "VAULT" => {
            "give the vault provider an auth_login_jwt block, and set TFC_WORKLOAD_IDENTITY_AUDIENCE_VAULT"
        }
        _ if service.starts_with("DEFAULT_") => "remove DEFAULT_ from its name",
        _ if CLOUDS.iter().any(|(cloud, _)| *cloud == service) => "correct its name, or remove it",
        _ => "set TFC_WORKLOAD_IDENTITY_AUDIENCE, and pass that token to the provider",
    };
    format!("{name} is not supported: {fix} (docs/guides/cloud-credentials.md)")
}

/// An account of a cloud whose `TFC_<CLOUD>_PROVIDER_AUTH` is true.
struct Account<'a> {
    environment: &'a Environment,
    cloud: &'a str,
    /// What ends the names of its variables: `_` and its tag, or nothing for the default account.
    suffix: &'a str,
}

/// Lists the accounts. Any other `TFC_…_PROVIDER_AUTH` is refused unless it is off, because its provider would fall back to other
/// credentials.
fn accounts(environment: &Environment) -> Result<Vec<Account<'_>>, String> {
    let mut accounts = Vec::new();
    for (name, value) in environment.iter().filter(|(_, value)| !is_off(value)) {
        let parts = name.strip_prefix("TFC_").and_then(|rest| rest.split_once("_PROVIDER_AUTH"));
        let Some((cloud, suffix)) = parts.filter(|(_, rest)| suffix(rest, "").is_some()) else { continue };
        if !CLOUDS.iter().any(|(known, _)| *known == cloud) {
            return Err(unsupported(name, cloud));
        }
        if !value.eq_ignore_ascii_case("true") {
            return Err(format!("{name} is neither true nor false; set it to one of these"));
        }
        if suffix == "_" || !suffix.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_') {
            return Err(format!("the tag of {name} must consist of letters, digits and underscores"));
        }
        accounts.push(Account { environment, cloud, suffix });
    }
    Ok(accounts)
}

/// Refuses a variable that would have no effect: one of an unsupported service, or an unknown one of a cloud, unless that is
/// switched off.
fn refuse_unread(environment: &Environment, accounts: &[Account<'_>]) -> Result<(), String> {
    for name in environment.iter().filter(|(_, value)| !is_off(value)).map(|(name, _)| name) {
        let Some(rest) = name.strip_prefix("TFC_") else { continue };
        let of_default = rest.strip_prefix("DEFAULT_");
        let Some((service, setting)) = of_default.unwrap_or(rest).split_once('_') else { continue };
        let switch = environment.get(&format!("TFC_{service}_PROVIDER_AUTH"));
        let is_unread = match CLOUDS.iter().find(|(cloud, _)| *cloud == service) {
            Some((_, settings)) => {
                let mut known = settings.iter().chain(&["PROVIDER_AUTH", "WORKLOAD_IDENTITY_AUDIENCE"]);
                // A default has no tag.
                let is_known = known.any(|known| {
                    suffix(setting, known).is_some_and(|tag| tag.is_empty() || of_default.is_none())
                });
                !is_known && (switch.is_none() || accounts.iter().any(|account| account.cloud == service))
            }
            None => OTHER_SERVICES.contains(&service) && (switch.is_none() || setting.starts_with("BACKED_")),
        };
        if is_unread {
            return Err(unsupported(name, service));
        }
    }
    Ok(())
}

impl Account<'_> {
    /// The first of these settings that is set, or else the first that has a default.
    fn first(&self, settings: &[&str]) -> Option<&String> {
        let Self { cloud, suffix, .. } = self;
        let own = settings.iter().map(|setting| format!("TFC_{cloud}_{setting}{suffix}"));
        let defaults = settings.iter().map(|setting| format!("TFC_DEFAULT_{cloud}_{setting}"));
        own.chain(defaults).filter_map(|name| self.environment.get(&name)).find(|value| !value.is_empty())
    }

    fn get(&self, setting: &str) -> Option<&String> {
        self.first(&[setting])
    }

    /// The setting for this phase, or else the one for both.
    fn of_phase(&self, phase: Phase, setting: &str) -> Result<String, String> {
        let for_both = format!("RUN_{setting}");
        let own = format!("{}_{setting}", phase.as_str().to_uppercase());
        let has_phases =
            ["PLAN", "APPLY"].iter().any(|phase| self.get(&format!("{phase}_{setting}")).is_some());
        let found = self.first(&[&own, &for_both]).map(|value| value.trim().to_owned());
        found.ok_or_else(|| self.missing(if has_phases { &own } else { &for_both }))
    }

    fn missing(&self, setting: &str) -> String {
        let Self { cloud, suffix, .. } = self;
        format!("TFC_{cloud}_PROVIDER_AUTH{suffix} is on, and TFC_{cloud}_{setting}{suffix} is missing")
    }

    fn request(&self, phase: Phase) -> Result<TokenRequest, String> {
        let (usual_audience, to) = match self.cloud {
            "AWS" => {
                let role = self.of_phase(phase, "ROLE_ARN")?;
                // It becomes a line of a config file.
                if role.contains(char::is_control) {
                    return Err(format!("the AWS role {role:?} is no ARN"));
                }
                (Some("aws.workload.identity".to_owned()), Consumer::Aws { role })
            }
            "AZURE" => {
                let client = self.of_phase(phase, "CLIENT_ID")?;
                (Some("api://AzureADTokenExchange".to_owned()), Consumer::Azure { client })
            }
            "GCP" => {
                let provider = self.google_provider()?;
                let audience = format!("//iam.googleapis.com/{provider}");
                (Some(audience), Consumer::Google { provider, account: self.google_account(phase)? })
            }
            _ => (None, Consumer::Variable(KUBE_TOKEN.to_owned())),
        };
        let audience = self.get("WORKLOAD_IDENTITY_AUDIENCE").cloned().or(usual_audience);
        Ok(TokenRequest {
            audience: audience.ok_or_else(|| self.missing("WORKLOAD_IDENTITY_AUDIENCE"))?,
            to,
            tag: self.suffix.strip_prefix('_').map(str::to_owned),
        })
    }

    fn google_provider(&self) -> Result<String, String> {
        let parts = ["PROJECT_NUMBER", "WORKLOAD_POOL_ID", "WORKLOAD_PROVIDER_ID"].map(|part| self.get(part));
        match (self.get("WORKLOAD_PROVIDER_NAME"), parts) {
            (Some(name), _) => Ok(name.clone()),
            (None, [Some(project), Some(pool), Some(provider)]) => Ok(format!(
                "projects/{project}/locations/global/workloadIdentityPools/{pool}/providers/{provider}"
            )),
            _ => Err(self.missing("WORKLOAD_PROVIDER_NAME")),
        }
    }

    /// The service account to impersonate. `None` acts as the pool's own principal.
    fn google_account(&self, phase: Phase) -> Result<Option<String>, String> {
        let account = self.of_phase(phase, "SERVICE_ACCOUNT_EMAIL");
        match self.get("PRINCIPAL_TYPE").map(String::as_str) {
            None => Ok(account.ok()),
            Some("service_account") => account.map(Some),
            Some("workload_pool") => Ok(None),
            Some(_) => {
                Err(format!("TFC_GCP_PRINCIPAL_TYPE{} must be service_account or workload_pool", self.suffix))
            }
        }
    }
}
