//! Run-specific plan options and variables.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A run's options for `terraform plan`.
///
/// The create request, the stored run and the API response all use this struct. A new mode needs a field here, entries
/// in `arguments` and `modes`, and a CLI flag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PlanOptions {
    /// Whether to refresh the state before planning.
    pub refresh: bool,
    /// Whether to only refresh the state, without changing infrastructure.
    pub refresh_only: bool,
    /// The addresses of the resources and modules to target.
    pub target_addrs: Vec<String>,
    /// The addresses of the resources to replace.
    pub replace_addrs: Vec<String>,
}

impl Default for PlanOptions {
    fn default() -> Self {
        Self { refresh: true, refresh_only: false, target_addrs: Vec::new(), replace_addrs: Vec::new() }
    }
}

/// An option that is invalid or conflicts with another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Contradiction {
    /// The option's location in the create request, as a JSON pointer.
    pub pointer: &'static str,
    /// The error message.
    pub why: &'static str,
}

impl PlanOptions {
    /// The arguments of `terraform plan`.
    pub fn arguments(&self) -> Vec<String> {
        let flags = [(self.refresh_only, "-refresh-only"), (!self.refresh, "-refresh=false")];
        let flags = flags.into_iter().filter(|(on, _)| *on).map(|(_, flag)| flag.to_owned());
        let targets = self.target_addrs.iter().map(|address| format!("-target={address}"));
        let replaces = self.replace_addrs.iter().map(|address| format!("-replace={address}"));
        flags.chain(targets).chain(replaces).collect()
    }

    /// Returns the display names of the non-default modes.
    pub fn modes(&self) -> Vec<&'static str> {
        let modes = [(self.refresh_only, "refresh-only"), (!self.refresh, "without refresh")];
        modes.into_iter().filter(|(on, _)| *on).map(|(_, mode)| mode).collect()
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
                self.refresh_only && !self.refresh,
                "/data/attributes/refresh",
                "a refresh-only run can't disable refresh",
            ),
            (
                self.refresh_only && replaces,
                "/data/attributes/replace-addrs",
                "a refresh-only run replaces nothing",
            ),
            (destroy && replaces, "/data/attributes/replace-addrs", "a destroy run replaces nothing"),
            (no_address(&self.target_addrs), "/data/attributes/target-addrs", address),
            (no_address(&self.replace_addrs), "/data/attributes/replace-addrs", address),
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
    use super::*;

    #[test]
    fn only_non_default_options_become_arguments() {
        assert_eq!(PlanOptions::default().arguments(), [""; 0]);
        let options = PlanOptions {
            refresh: false,
            refresh_only: true,
            target_addrs: vec!["a.b".into(), "module.c".into()],
            replace_addrs: vec!["d.e[\"x\"]".into()],
        };
        let arguments =
            ["-refresh-only", "-refresh=false", "-target=a.b", "-target=module.c", "-replace=d.e[\"x\"]"];
        assert_eq!(options.arguments(), arguments);
        assert_eq!(options.modes(), ["refresh-only", "without refresh"]);
    }

    #[test]
    fn conflicting_options_are_rejected() {
        let plain = PlanOptions::default;
        let refresh_only = || PlanOptions { refresh_only: true, ..plain() };
        let replacing = |options| PlanOptions { replace_addrs: vec!["a.b".into()], ..options };
        let targeting = |address: &str| PlanOptions { target_addrs: vec![address.into()], ..plain() };
        let table = [
            (plain(), true, None),
            (refresh_only(), false, None),
            (refresh_only(), true, Some("refresh-only")),
            (PlanOptions { refresh: false, ..refresh_only() }, false, Some("refresh")),
            (replacing(refresh_only()), false, Some("replace-addrs")),
            (replacing(plain()), true, Some("replace-addrs")),
            (replacing(plain()), false, None),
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
