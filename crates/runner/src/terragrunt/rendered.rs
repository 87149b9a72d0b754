//! The output of `terragrunt render --json`, and what it means for a run.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::error::{Error, unsupported};
use super::hooks::{Hook, Point};
use super::session::PrepareRequest;

/// A unit's configuration, merged with its includes. Terragrunt omits an unused block or writes null.
#[derive(Deserialize)]
pub(super) struct Rendered(pub(super) Value);

/// A `dependency` block with `mock_outputs`.
pub(super) struct Mocked<'a> {
    /// The other unit, relative to this one.
    pub(super) path: &'a str,
    pub(super) mocks: &'a Value,
    pub(super) skips_outputs: bool,
}

impl Rendered {
    /// Rejects settings that would be silently skipped or would act on a wrong result.
    pub(super) fn check(&self, request: &PrepareRequest) -> Result<(), Error> {
        let config = &self.0;
        for (pointer, what, fix) in [
            ("/errors/ignore", "`ignore` in the `errors` block", "a failed command always fails the run"),
            ("/engine", "the `engine` block", "use the workspace setting `engine`"),
        ] {
            if self.has(pointer) {
                return Err(unsupported(what, fix));
            }
        }
        let exclude = &config["exclude"];
        let actions = texts(&exclude["actions"]);
        for command in request.commands().into_iter().filter(|_| exclude["if"] == true) {
            // Without `no_run`, Terragrunt runs a single unit unless the command is listed by name.
            let is_excluded = match exclude["no_run"].as_bool() {
                _ if !request.is_single => terragrunt::excludes(&actions, command),
                Some(no_run) => no_run && terragrunt::excludes(&actions, command),
                None => lists(&exclude["actions"], command),
            };
            if is_excluded {
                return Err(Error::Excluded(command));
            }
        }
        if request.destroys && config["prevent_destroy"] == true {
            return Err(Error::Protected);
        }
        Ok(())
    }

    /// The labels of the before and after hooks that run as steps of this command.
    pub(super) fn deferred_hooks<'r>(&'r self, command: &'r str) -> impl Iterator<Item = &'r String> {
        let points =
            [Point::Before, Point::After].into_iter().filter(move |point| point.is_deferred(command));
        let hooks = points.flat_map(|point| blocks(&self.0["terraform"][point.as_str()]));
        hooks.filter(move |(_, hook)| lists(&hook["commands"], command)).map(|(label, _)| label)
    }

    /// Completes the recorded hooks with their options, and adds the error hooks of these commands.
    pub(super) fn hooks(&self, mut recorded: Vec<Hook>, commands: &[&str]) -> Vec<Hook> {
        let terraform = &self.0["terraform"];
        for (name, block) in blocks(&terraform[Point::Error.as_str()]) {
            let listed = commands.iter().filter(|command| lists(&block["commands"], command));
            recorded.extend(listed.map(|command| Hook {
                point: Point::Error,
                command: (*command).to_owned(),
                name: name.clone(),
                execute: texts(&block["execute"]),
                directory: block["working_dir"].as_str().filter(|path| !path.is_empty()).map(Into::into),
                runs_on_error: false,
                is_quiet: false,
                on_errors: texts(&block["on_errors"]),
            }));
        }
        for hook in &mut recorded {
            let block = &terraform[hook.point.as_str()][&hook.name];
            (hook.runs_on_error, hook.is_quiet) =
                (block["run_on_error"] == true, block["suppress_stdout"] == true);
        }
        recorded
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
                // `render` calls it `skip`.
                let skips_outputs = block["skip"] == true || block["skip_outputs"] == true;
                (name.as_str(), Mocked { path, mocks: &block["mock_outputs"], skips_outputs })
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

fn texts(list: &Value) -> Vec<String> {
    let text = |item: &Value| item.as_str().map_or_else(|| item.to_string(), str::to_owned);
    list.as_array().into_iter().flatten().map(text).collect()
}
