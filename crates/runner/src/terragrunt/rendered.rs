//! The output of `terragrunt render --json`, and the blocks in it that a run cannot honour.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::error::{Error, unsupported};

/// The commands of a run that change infrastructure.
const APPLYING: [&str; 2] = ["apply", "destroy"];
/// The commands for which Terragrunt never sees the engine's result.
const RECORDED: [&str; 4] = ["init", "plan", "apply", "destroy"];

/// A unit's configuration, merged with its includes. Terragrunt omits an unused block or writes null.
#[derive(Deserialize)]
pub(super) struct Rendered(Value);

/// A `dependency` block with `mock_outputs`.
pub(super) struct Mocked<'a> {
    /// The other unit, relative to this one.
    pub(super) path: &'a str,
    pub(super) mocks: &'a Value,
}

impl Rendered {
    /// Rejects settings that would be silently skipped or would act on a wrong result.
    pub(super) fn check(&self, destroys: bool) -> Result<(), Error> {
        let config = &self.0;
        for (kind, commands) in
            [("before_hook", &APPLYING[..]), ("after_hook", &RECORDED), ("error_hook", &RECORDED)]
        {
            for (name, hook) in blocks(&config["terraform"][kind]) {
                let mut used = commands.iter().filter(|command| destroys || **command != "destroy");
                if let Some(command) = used.find(|command| lists(&hook["commands"], command)) {
                    return Err(unsupported(
                        format!("{kind} \"{name}\" for `{command}`"),
                        "use a `hook` block in the workspace instead",
                    ));
                }
            }
        }
        for (pointer, what, fix) in [
            (
                "/iam_role",
                "`iam_role`",
                "use `assume_role` in the provider and backend, or workload identity",
            ),
            ("/errors/ignore", "`ignore` in the `errors` block", "a failed command always fails the run"),
            ("/engine", "the `engine` block", "use the workspace setting `engine`"),
        ] {
            if self.has(pointer) {
                return Err(unsupported(what, fix));
            }
        }
        let excludes = |action| lists(&config["exclude"]["actions"], action);
        if config["exclude"]["if"] == true
            && (["all", "all_except_output", "plan"].into_iter().any(excludes)
                || excludes(APPLYING[usize::from(destroys)]))
        {
            return Err(unsupported(
                "an `exclude` block whose condition is true",
                "remove it, or remove the workspace",
            ));
        }
        if destroys && config["prevent_destroy"] == true {
            return Err(Error::Protected);
        }
        Ok(())
    }

    /// Whether the setting at this JSON pointer is present and not empty.
    pub(super) fn has(&self, pointer: &str) -> bool {
        match self.0.pointer(pointer) {
            None | Some(Value::Null) => false,
            Some(Value::String(text)) => !text.is_empty(),
            Some(Value::Array(items)) => !items.is_empty(),
            Some(_) => true,
        }
    }

    /// Whether `extra_arguments` treats the apply and the plan differently.
    pub(super) fn has_own_apply(&self) -> bool {
        blocks(&self.0["terraform"]["extra_arguments"])
            .any(|(_, block)| lists(&block["commands"], "plan") != lists(&block["commands"], "apply"))
    }

    /// Returns the dependencies that have mock outputs, keyed by label.
    pub(super) fn mocked(&self) -> BTreeMap<&str, Mocked<'_>> {
        blocks(&self.0["dependency"])
            .filter(|(_, block)| !block["mock_outputs"].is_null())
            .map(|(name, block)| {
                let path = block["config_path"].as_str().unwrap_or_default();
                (name.as_str(), Mocked { path, mocks: &block["mock_outputs"] })
            })
            .collect()
    }
}

fn blocks(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn lists(list: &Value, item: &str) -> bool {
    list.as_array().is_some_and(|items| items.iter().any(|listed| listed == item))
}
