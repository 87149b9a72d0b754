//! Run-specific plan options and variables.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use crate::Refresh;
use crate::upgrade::Upgrade;

/// A run's options for `terraform plan`.
///
/// The create request, the stored run and the API response all use this struct, in the form of [`PlanAttributes`]. A new mode
/// needs a field in both, entries in `arguments` and `modes`, and a CLI flag.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "PlanAttributes", into = "PlanAttributes")]
pub struct PlanOptions {
    /// The refresh that was asked for. An engine without a minimal one does a full one.
    pub refresh: Refresh,
    /// Whether to only refresh the state, without changing infrastructure.
    pub refresh_only: bool,
    /// The addresses of the resources and modules to target.
    pub target_addrs: Vec<String>,
    /// The addresses of the resources to replace.
    pub replace_addrs: Vec<String>,
    /// The provider upgrade to rehearse.
    pub upgrade: Option<Box<Upgrade>>,
}

/// A run's options for `terraform plan`, as the Terraform Enterprise API names them.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PlanAttributes {
    /// Whether to refresh the state before planning.
    refresh: bool,
    /// Whether to refresh only the resources that would be updated or replaced. Engines other than Terraform 1.17 and later
    /// refresh all.
    minimal_refresh: bool,
    /// Whether to only refresh the state, without changing infrastructure.
    refresh_only: bool,
    /// The addresses of the resources and modules to target.
    target_addrs: Vec<String>,
    /// The addresses of the resources to replace.
    replace_addrs: Vec<String>,
    /// The provider upgrade that a plan-only run rehearses.
    #[serde(skip_serializing_if = "Option::is_none")]
    upgrade: Option<Box<Upgrade>>,
}

impl Default for PlanAttributes {
    fn default() -> Self {
        PlanOptions::default().into()
    }
}

impl From<PlanOptions> for PlanAttributes {
    fn from(
        PlanOptions { refresh, refresh_only, target_addrs, replace_addrs, upgrade }: PlanOptions,
    ) -> Self {
        Self {
            refresh: refresh != Refresh::Skipped,
            minimal_refresh: refresh == Refresh::Minimal,
            refresh_only,
            target_addrs,
            replace_addrs,
            upgrade,
        }
    }
}

impl TryFrom<PlanAttributes> for PlanOptions {
    type Error = Contradiction;

    fn try_from(attributes: PlanAttributes) -> Result<Self, Contradiction> {
        let PlanAttributes { refresh, minimal_refresh, refresh_only, target_addrs, replace_addrs, upgrade } =
            attributes;
        let refresh = match (refresh, minimal_refresh) {
            (true, false) => Refresh::Full,
            (true, true) => Refresh::Minimal,
            (false, false) => Refresh::Skipped,
            (false, true) => {
                let why = "a run can't both disable refresh and have a minimal one; choose one of the two";
                return Err(Contradiction { pointer: MINIMAL_REFRESH, why });
            }
        };
        Ok(Self { refresh, refresh_only, target_addrs, replace_addrs, upgrade })
    }
}

impl JsonSchema for PlanOptions {
    fn schema_name() -> Cow<'static, str> {
        "PlanOptions".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        PlanAttributes::json_schema(generator)
    }
}

const MINIMAL_REFRESH: &str = "/data/attributes/minimal-refresh";

/// An option that is invalid or conflicts with another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct Contradiction {
    /// The option's location in the create request, as a JSON pointer.
    pub pointer: &'static str,
    /// The error message.
    pub why: &'static str,
}

impl PlanOptions {
    /// The arguments of `terraform plan`, except that of [`Self::refresh`], which depends on the engine.
    pub fn arguments(&self) -> Vec<String> {
        let flags = self.refresh_only.then(|| "-refresh-only".to_owned()).into_iter();
        let targets = self.target_addrs.iter().map(|address| format!("-target={address}"));
        let replaces = self.replace_addrs.iter().map(|address| format!("-replace={address}"));
        flags.chain(targets).chain(replaces).collect()
    }

    /// Returns the display names of the non-default modes, except [`Self::refresh`].
    pub fn modes(&self) -> Vec<&'static str> {
        let upgrade = self.upgrade.as_ref().map(|_| "provider upgrade");
        self.refresh_only.then_some("refresh-only").into_iter().chain(upgrade).collect()
    }

    /// Validates the options against each other and against `destroy`.
    ///
    /// # Errors
    /// The first [`Contradiction`].
    pub fn check(&self, destroy: bool) -> Result<(), Contradiction> {
        let replaces = !self.replace_addrs.is_empty();
        let no_address = |addresses: &[String]| {
            addresses.iter().any(|address| address.trim().is_empty() || address.contains(['\0', '\n']))
        };
        let address = "each must be a resource address, such as module.a.terraform_data.b";
        let table = [
            (
                self.refresh_only && destroy,
                "/data/attributes/refresh-only",
                "a run is either refresh-only or is-destroy, not both",
            ),
            (
                self.refresh_only && self.refresh == Refresh::Skipped,
                "/data/attributes/refresh",
                "a refresh-only run can't disable refresh",
            ),
            (
                self.refresh_only && self.refresh == Refresh::Minimal,
                MINIMAL_REFRESH,
                "a refresh-only run reads every resource, so it can't have a minimal refresh; choose one of the two",
            ),
            (
                self.refresh_only && replaces,
                "/data/attributes/replace-addrs",
                "a refresh-only run replaces nothing",
            ),
            (destroy && replaces, "/data/attributes/replace-addrs", "a destroy run replaces nothing"),
            (no_address(&self.target_addrs), "/data/attributes/target-addrs", address),
            (no_address(&self.replace_addrs), "/data/attributes/replace-addrs", address),
            (
                self.upgrade
                    .iter()
                    .flat_map(|upgrade| &upgrade.providers)
                    .any(|name| !Upgrade::is_provider(name)),
                "/data/attributes/upgrade",
                "each provider must be a name or a source address, such as aws or hashicorp/aws",
            ),
        ];
        match table.into_iter().find(|(wrong, ..)| *wrong) {
            Some((_, pointer, why)) => Err(Contradiction { pointer, why }),
            None => Ok(()),
        }
    }
}

/// A run-specific variable. The value may be secret, so debug output omits it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunVariable {
    /// The variable's name.
    pub key: String,
    /// The value as an HCL literal. Strings must be quoted.
    pub value: String,
}

impl fmt::Debug for RunVariable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RunVariable").field("key", &self.key).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_non_default_options_become_arguments() {
        assert_eq!(PlanOptions::default().arguments(), [""; 0]);
        let options = PlanOptions {
            refresh: Refresh::Full,
            refresh_only: true,
            target_addrs: vec!["a.b".into(), "module.c".into()],
            replace_addrs: vec!["d.e[\"x\"]".into()],
            upgrade: None,
        };
        let arguments = ["-refresh-only", "-target=a.b", "-target=module.c", "-replace=d.e[\"x\"]"];
        assert_eq!(options.arguments(), arguments);
        assert_eq!(options.modes(), ["refresh-only"]);
    }

    #[test]
    fn two_attributes_select_the_refresh() {
        let read = |attributes| serde_json::from_value::<PlanOptions>(attributes);
        for (attributes, refresh) in [
            (json!({}), Refresh::Full),
            (json!({ "refresh": false }), Refresh::Skipped),
            (json!({ "refresh": true, "minimal-refresh": true }), Refresh::Minimal),
        ] {
            let options = read(attributes).unwrap();
            assert_eq!(options.refresh, refresh);
            assert_eq!(read(json!(options)).unwrap(), options);
        }
        assert!(read(json!({ "refresh": false, "minimal-refresh": true })).is_err());
    }

    #[test]
    fn conflicting_options_are_rejected() {
        let plain = PlanOptions::default;
        let refresh_only = || PlanOptions { refresh_only: true, ..plain() };
        let replacing = |options| PlanOptions { replace_addrs: vec!["a.b".into()], ..options };
        let targeting = |address: &str| PlanOptions { target_addrs: vec![address.into()], ..plain() };
        let upgrading = |name: &str| {
            let upgrade = Upgrade { providers: vec![name.into()], lock_file: false };
            PlanOptions { upgrade: Some(upgrade.into()), ..plain() }
        };
        let table = [
            (plain(), true, None),
            (refresh_only(), false, None),
            (refresh_only(), true, Some("refresh-only")),
            (PlanOptions { refresh: Refresh::Skipped, ..refresh_only() }, false, Some("refresh")),
            (PlanOptions { refresh: Refresh::Minimal, ..refresh_only() }, false, Some("minimal-refresh")),
            (PlanOptions { refresh: Refresh::Minimal, ..plain() }, true, None),
            (replacing(refresh_only()), false, Some("replace-addrs")),
            (replacing(plain()), true, Some("replace-addrs")),
            (replacing(plain()), false, None),
            (upgrading("hashicorp/aws"), false, None),
            (upgrading("aws 6"), false, Some("upgrade")),
            (targeting("a.b"), true, None),
            (targeting(" "), false, Some("target-addrs")),
            (targeting("a.b\n-destroy"), false, Some("target-addrs")),
            (PlanOptions { replace_addrs: vec![String::new()], ..plain() }, false, Some("replace-addrs")),
        ];
        for (options, destroy, refused) in table {
            let pointer = options.check(destroy).err().map(|contradiction| contradiction.pointer);
            let attribute = pointer.and_then(|pointer| pointer.strip_prefix("/data/attributes/"));
            assert_eq!(attribute, refused, "{options:?} destroy: {destroy}");
        }
    }
}
