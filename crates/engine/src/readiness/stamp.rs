//! A stamp identifies everything that Signalbox gives a plan. Comparing two is the only way to tell that settings have changed.

use std::collections::{BTreeMap, BTreeSet};

use lifecycle::baseline::PolicySets;
use lifecycle::readiness::StampChanges;
use ring::hmac;
use serde_json::Value;
use store::{Digest, Settings};

/// The settings that a plan does not depend on, or that another one stands for. Every other setting counts.
const EXCEPTIONS: [&str; 22] = [
    "description",
    "notes",
    "auto-apply",
    "auto-apply-run-trigger",
    "auto-apply-reviewed",
    "auto-apply-deletes",
    "confirm-first-plan",
    "forbid-destroy",
    "assessments-enabled",
    "global-remote-state",
    "project-remote-state",
    "vcs-repo",
    "ssh-key",
    "backend-secrets",
    "chosen-engine",
    "api-environment",
    "team-environment",
    "team-variables",
    "team-values",
    "ignored-variables",
    "replaced-environment",
    "fixed-variables",
];

/// What a change of a setting means for a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    /// A user may still apply their plan with the old value.
    Input,
    /// An input that lets the plan act, but does not shape it.
    Credential,
    /// The backend, the engine or a policy set. The plan must be repeated.
    Binding,
}

/// The digest of each setting, under the name that users know. `None` is not known yet. It has digests of secrets, so only its
/// [`summary`](Self::summary) may be stored.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Stamp(BTreeMap<(Part, String), Option<Digest>>);

impl Stamp {
    /// The stamp of these settings, without the variables that the run overrides.
    pub(crate) fn of(settings: &Settings) -> Self {
        let Ok(Value::Object(mut all)) = serde_json::to_value(settings) else { return Self::default() };
        if let Some(Value::Object(options)) = all.remove("command-options") {
            all.extend(options);
        }
        let mut stamp = Self::default();
        for (name, value) in all.iter().filter(|(name, _)| !EXCEPTIONS.contains(&name.as_str())) {
            match (name.as_str(), value) {
                (
                    "variables" | "sensitive-variables" | "environment" | "sensitive-environment",
                    Value::Object(values),
                ) => {
                    stamp.add_variables(name, values, settings);
                }
                _ => stamp.add(describe(name), &(name, value)),
            }
        }
        stamp
    }

    fn add_variables(&mut self, kind: &str, values: &serde_json::Map<String, Value>, settings: &Settings) {
        let is_environment = kind.ends_with("environment");
        let is_overridden = |input: &str| {
            settings.run_variables.iter().any(|own| own.key == input)
                && !settings.fixed_variables.contains(input)
        };
        for (name, value) in values {
            let input = if is_environment { name.strip_prefix("TF_VAR_") } else { Some(name.as_str()) };
            let part = if kind == "sensitive-environment" && input.is_none() {
                Part::Credential
            } else {
                Part::Input
            };
            if !input.is_some_and(is_overridden) {
                self.add((part, name.clone()), &(is_environment, value));
            }
        }
    }

    /// Several settings can share a name.
    fn add(&mut self, key: (Part, String), value: &impl serde::Serialize) {
        let digest = self.0.entry(key).or_default();
        *digest = Some(Digest::of_json(&(*digest, value)));
    }

    /// Adds policy sets. `name` turns a set's key into its name.
    pub(crate) fn with_policies(mut self, sets: &PolicySets, name: impl Fn(&str) -> String) -> Self {
        for (key, digest) in &sets.0 {
            let digest = digest.as_ref().map(Digest::of_json);
            self.0.insert((Part::Binding, format!("the policy set {}", name(key))), digest);
        }
        self
    }

    /// Adds the version of the engine.
    pub(crate) fn with_version(mut self, version: &str) -> Self {
        self.add((Part::Binding, "the version of the engine".to_owned()), &version);
        self
    }

    /// What differs in the stamp that a new plan would get.
    pub(crate) fn changes_to(&self, now: &Self) -> StampChanges {
        let differs = |key: &&(Part, String)| match (self.0.get(*key), now.0.get(*key)) {
            (Some(None), _) | (_, Some(None)) => false,
            (old, new) => old != new,
        };
        let changed = BTreeSet::from_iter(self.0.keys().chain(now.0.keys()).filter(differs));
        StampChanges {
            names: Vec::from_iter(BTreeSet::from_iter(changed.iter().map(|(_, name)| name.clone()))),
            is_binding: changed.iter().any(|(part, _)| *part == Part::Binding),
            is_incomplete: now.0.values().any(Option::is_none),
        }
    }

    /// One digest of all that shapes a plan, which excludes the values of credentials. `None` if a part is not known yet.
    pub(crate) fn summary(&self, key: &hmac::Key) -> Option<Digest> {
        let parts = self.0.iter().map(|((part, name), digest)| {
            digest.map(|digest| (name, (*part != Part::Credential).then_some(digest)))
        });
        let all = Digest::of_json(&parts.collect::<Option<Vec<_>>>()?);
        Some(Digest::of(hmac::sign(key, all.as_bytes()).as_ref()))
    }
}

fn describe(setting: &str) -> (Part, String) {
    let (part, name) = match setting {
        "backend-config" | "backend-config-files" | "sensitive-backend-config" => {
            (Part::Binding, "the backend")
        }
        "terraform-workspace" => (Part::Binding, "terraform_workspace"),
        "engine" | "terraform" | "terraform-version" => (Part::Binding, "the engine"),
        "source" | "working-directory" | "terragrunt" => (Part::Input, "the source or working directory"),
        "execution-mode" => (Part::Input, "the agent pool"),
        "ssh-private-key" => (Part::Credential, "the SSH key"),
        other => return (Part::Input, other.replace('-', "_")),
    };
    (part, name.to_owned())
}

#[cfg(test)]
mod tests {
    use lifecycle::RunVariable;

    use super::*;

    fn changes(edit: impl FnOnce(&mut Settings)) -> (String, bool) {
        let then = Settings {
            variables: ["size", "own"].map(|name| (name.to_owned(), 1.into())).into(),
            run_variables: vec![RunVariable { key: "own".into(), value: "1".into() }],
            ..Settings::default()
        };
        let mut now = then.clone();
        edit(&mut now);
        let found = Stamp::of(&then).changes_to(&Stamp::of(&now));
        (found.names.join(", "), found.is_binding)
    }

    #[test]
    fn every_setting_counts_unless_it_is_an_exception() {
        let named = |name: &str, is_binding| (name.to_owned(), is_binding);
        assert_eq!(changes(|now| now.variables.clear()), named("size", false));
        assert_eq!(
            changes(|now| now.environment.extend([("size".into(), "1".into())])),
            named("size", false)
        );
        assert_eq!(changes(|now| now.command_options.parallelism = Some(3)), named("parallelism", false));
        assert_eq!(changes(|now| now.ssh_private_key = Some("key".into())), named("the SSH key", false));
        assert_eq!(
            changes(|now| now.command_options.backend_config.extend([("key".into(), "a".into())])),
            named("the backend", true)
        );
        assert_eq!(
            changes(|now| (now.description, now.auto_apply) = (Some("new".into()), true)),
            named("", false)
        );
    }

    #[test]
    fn unknown_policy_content_is_no_change() {
        let stamp = |digest: Option<&str>| {
            let sets = PolicySets([("cost".to_owned(), digest.map(str::to_owned))].into());
            Stamp::default().with_policies(&sets, str::to_owned)
        };
        assert_eq!(stamp(Some("a")).changes_to(&stamp(Some("b"))).names, ["the policy set cost"]);
        assert_eq!(stamp(None).changes_to(&stamp(Some("b"))), StampChanges::default());
        let unfetched = stamp(Some("a")).changes_to(&stamp(None));
        assert!(unfetched.names.is_empty() && unfetched.is_incomplete);
    }

    #[test]
    fn summary_has_secret_inputs_but_no_credentials() {
        let summary = |name: &str, value: &str| {
            let settings = Settings {
                sensitive_environment: [(name.into(), value.into())].into(),
                ..Settings::default()
            };
            Stamp::of(&settings).summary(&hmac::Key::new(hmac::HMAC_SHA256, b"key"))
        };
        assert_eq!(summary("TOKEN", "a"), summary("TOKEN", "b"));
        assert_ne!(summary("TF_VAR_key", "a"), summary("TF_VAR_key", "b"));
    }
}
