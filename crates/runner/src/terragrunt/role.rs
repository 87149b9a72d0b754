//! A unit's `iam_role`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The variables in which Terragrunt passes the role's credentials.
pub(super) const CREDENTIALS: [&str; 4] =
    ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN"];
const ATTRIBUTES: [&str; 4] =
    ["iam_role", "iam_assume_role_duration", "iam_assume_role_session_name", "iam_web_identity_token"];

/// The attributes that select a role, as HCL expressions. Empty if only Terragrunt's variables do. May hold a secret.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Role(pub(super) BTreeMap<String, String>);

impl Role {
    /// The role of a rendered configuration in this environment, if it has one.
    pub(super) fn of(rendered: &Value, environment: &BTreeMap<String, String>) -> Option<Self> {
        let is_set = |value: &Value| !value.is_null() && value != "";
        let by_variable = ["TG_IAM_ASSUME_ROLE", "TERRAGRUNT_IAM_ROLE"]
            .iter()
            .any(|name| environment.get(*name).is_some_and(|role| !role.is_empty()));
        let attributes = ATTRIBUTES.iter().filter(|name| is_set(&rendered[**name])).map(|name| {
            let value = &rendered[*name];
            // The next stage has a new token in the same variable.
            let variable =
                environment.iter().find(|(_, text)| *name == "iam_web_identity_token" && value == *text);
            let read = variable.map(|(variable, _)| format!("get_env({})", hcl_reader::quoted(variable)));
            ((*name).to_owned(), read.unwrap_or_else(|| hcl_reader::literal_of(value)))
        });
        (by_variable || is_set(&rendered["iam_role"])).then(|| Self(attributes.collect()))
    }
}
