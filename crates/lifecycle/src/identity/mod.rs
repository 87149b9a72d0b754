//! Workload identity: the tokens that a run's environment asks for, and how providers receive them.

mod delivery;
mod rotation;
mod subject;
mod variables;

use std::collections::BTreeMap;

pub use delivery::{AZURE_LIBRARY_CREDENTIALS, Delivery, Placed};
pub use rotation::{MAX_TOKEN_LIFETIME, Rotation, Term, signing, terms};
use serde::{Deserialize, Serialize};
pub use subject::{Holder, SubjectTemplate, WEAKER};
pub use variables::wanted;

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
    /// The name of the account among those of its cloud. `None` for the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tag: Option<String>,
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

/// The variable of the Kubernetes and Helm providers.
const KUBE_TOKEN: &str = "KUBE_TOKEN";

#[cfg(test)]
mod tests {
    use super::*;

    fn environment(text: &str) -> Environment {
        let pairs = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    const TOKEN: &str = "TFC_WORKLOAD_IDENTITY_TOKEN";
    const VAULT_JWT: &str = "TERRAFORM_VAULT_AUTH_JWT";

    fn delivered(text: &str, phase: Phase) -> Result<Delivery, String> {
        let requests = wanted(&environment(text), phase)?;
        let tokens = Vec::from_iter(requests.iter().map(|one| format!("for {}", one.audience)));
        let placed = requests.iter().zip(&tokens).enumerate().map(|(index, (request, token))| Placed {
            request,
            token,
            token_file: format!("/{}{index}", phase.as_str()).into(),
            current_token_file: format!("/token{index}").into(),
            settings_file: format!("/settings{index}").into(),
            cli_directory: format!("/cli-{}{index}", phase.as_str()).into(),
        });
        Ok(Delivery::of(&Vec::from_iter(placed), "run-1", &environment(text)))
    }

    /// Returns the variables exported to the plan and to the apply.
    fn exported(text: &str) -> Result<[Environment; 2], String> {
        Ok([delivered(text, Phase::Plan)?.variables, delivered(text, Phase::Apply)?.variables])
    }

    /// The text of the file that an attribute of `var.tfc_<cloud>_dynamic_credentials` names.
    fn file_at<'a>(delivery: &'a Delivery, cloud: &str, pointer: &str) -> &'a str {
        let input = &delivery.variables[&format!("TF_VAR_tfc_{cloud}_dynamic_credentials")];
        let input: serde_json::Value = serde_json::from_str(input).unwrap();
        &delivery.files[std::path::Path::new(input.pointer(pointer).unwrap().as_str().unwrap())]
    }

    #[test]
    fn each_tag_has_its_own_account_and_no_variable_overrides_it() {
        let text = "TFC_AZURE_PROVIDER_AUTH=true TFC_AZURE_RUN_CLIENT_ID=main TFC_AZURE_PROVIDER_AUTH_DNS=true \
                    TFC_DEFAULT_AZURE_PLAN_CLIENT_ID=reader TFC_AZURE_APPLY_CLIENT_ID_DNS=dns \
                    TFC_KUBERNETES_PROVIDER_AUTH_EU=true TFC_KUBERNETES_WORKLOAD_IDENTITY_AUDIENCE_EU=eu";
        let [plan, apply] = [Phase::Plan, Phase::Apply].map(|phase| delivered(text, phase).unwrap());

        let client =
            |delivery, account| file_at(delivery, "azure", &format!("/{account}/client_id_file_path"));
        assert_eq!([client(&plan, "default"), client(&plan, "aliases/DNS")], ["main", "reader"]);
        assert_eq!(client(&apply, "aliases/DNS"), "dns");
        assert_eq!(file_at(&apply, "kubernetes", "/aliases/EU/token_path"), "for eu");
        assert!(["ARM_CLIENT_ID", "KUBE_TOKEN"].iter().all(|name| !plan.variables.contains_key(*name)));
        let inputs = |delivery: Delivery| {
            Vec::from_iter(delivery.variables.into_iter().filter(|(name, _)| name.starts_with("TF_VAR_")))
        };
        assert_eq!(inputs(plan), inputs(apply));
    }

    #[test]
    fn google_clients_get_a_file_and_a_pool_impersonates_no_one() {
        let text = "TFC_GCP_PROVIDER_AUTH=true TFC_GCP_WORKLOAD_PROVIDER_NAME=p TFC_GCP_PRINCIPAL_TYPE=workload_pool \
                    TFC_DEFAULT_GCP_RUN_SERVICE_ACCOUNT_EMAIL=c@d";
        let plan = delivered(text, Phase::Plan).unwrap();

        let file = &plan.files[std::path::Path::new(&plan.variables["GOOGLE_APPLICATION_CREDENTIALS"])];
        assert_eq!(*file, plan.variables["GOOGLE_CREDENTIALS"]);
        assert_eq!(file, file_at(&plan, "gcp", "/default/credentials"));
        assert!(!file.contains("impersonation"), "{file}");
    }

    #[test]
    fn the_clouds_own_tools_get_the_account_without_a_tag() {
        let text = "TFC_AZURE_PROVIDER_AUTH=true TFC_AZURE_RUN_CLIENT_ID=main ARM_TENANT_ID=tenant \
                    TFC_AZURE_PROVIDER_AUTH_DNS=true TFC_AZURE_RUN_CLIENT_ID_DNS=dns \
                    TFC_GCP_PROVIDER_AUTH=true TFC_GCP_WORKLOAD_PROVIDER_NAME=p \
                    TFC_KUBERNETES_PROVIDER_AUTH=true TFC_KUBERNETES_WORKLOAD_IDENTITY_AUDIENCE=k";
        let [plan, apply] = exported(text).unwrap();

        for (of_tool, of_provider) in [
            ("CLOUDSDK_AUTH_CREDENTIAL_FILE_OVERRIDE", "GOOGLE_APPLICATION_CREDENTIALS"),
            ("AZURE_FEDERATED_TOKEN_FILE", "ARM_OIDC_TOKEN_FILE_PATH"),
            ("HELM_KUBETOKEN", "KUBE_TOKEN"),
        ] {
            assert_eq!(apply[of_tool], apply[of_provider]);
        }
        assert_eq!([&plan["AZURE_CLIENT_ID"], &plan["AZURE_TENANT_ID"]], ["main", "tenant"]);
        assert!(["CLOUDSDK_CONFIG", "AZURE_CONFIG_DIR"].iter().all(|name| plan[*name] != apply[*name]));
        let [plan, _] = exported(&format!("{text} AZURE_CLIENT_SECRET=own")).unwrap();
        assert!(!plan.contains_key("AZURE_CLIENT_ID"));
    }

    #[test]
    fn issues_only_requested_tokens() {
        assert_eq!(
            exported(
                "TFC_WORKLOAD_IDENTITY_AUDIENCES=x TFC_AWS_PROVIDER_AUTH=false TFC_AWS_OWN=1 \
                 TFC_VAULT_PROVIDER_AUTH=false TFC_VAULT_ADDR=x"
            ),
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
        assert_eq!(plan["AWS_WEB_IDENTITY_TOKEN_FILE"], "/plan0");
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
            ("TFC_AWS_PROVIDER_AUHT=true", "TFC_AWS_PROVIDER_AUHT is not supported"),
            ("TFC_AWS_PROVIDER_AUTH=yes", "neither true nor false"),
            ("TFC_AWS_PROVIDER_AUTH_OTHER=true", "TFC_AWS_RUN_ROLE_ARN_OTHER is missing"),
            ("TFC_AWS_PROVIDER_AUTH_A-B=true", "letters, digits and underscores"),
            ("TFC_AWS_PROVIDER_AUTH=true TFC_AWS_PLAN_ROLE=x", "TFC_AWS_PLAN_ROLE is not supported"),
            ("TFC_AWS_PROVIDER_AUTH=true TFC_DEFAULT_AWS_RUN_ROLE_ARN_A=x", "ARN_A is not supported"),
            (
                "TFC_VAULT_BACKED_AWS_AUTH=true TFC_VAULT_PROVIDER_AUTH=false",
                "TFC_VAULT_BACKED_AWS_AUTH is not",
            ),
            ("TFC_HVS_BACKED_GCP_AUTH=true", "TFC_HVS_BACKED_GCP_AUTH is not"),
            ("TFC_DEFAULT_VAULT_ADDR=x", "TFC_DEFAULT_VAULT_ADDR is not"),
            (
                "TFC_GCP_PROVIDER_AUTH=true TFC_GCP_WORKLOAD_PROVIDER_NAME=p TFC_GCP_PRINCIPAL_TYPE=service_account",
                "TFC_GCP_RUN_SERVICE_ACCOUNT_EMAIL is missing",
            ),
        ] {
            assert!(exported(text).unwrap_err().contains(missing), "{text}");
        }
    }
}
