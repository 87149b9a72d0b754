//! The variables and options that a unit adds to the engine's commands, checked against the rules for workspaces.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use lifecycle::cli_args;
use lifecycle::extra_arguments::{self, Argument, Effect};
use serde::{Deserialize, Serialize};

use super::error::{Error, read, unsupported};
use super::hooks::Hooks;
use super::role::Role;
use crate::run_files::{write_private, write_private_text};

/// Where [`Commands`] are saved, relative to the root module. They reach agents with it.
const FILE: &str = ".terraform/signalbox-unit.json";
/// These files exist next to it if the steps for hooks or a role are not needed.
pub(crate) const NO_HOOKS: &str = ".terraform/signalbox-no-hooks";
pub(crate) const NO_ROLE: &str = ".terraform/signalbox-no-role";

pub(super) type Environment = BTreeMap<String, String>;

/// One call of the engine by Terragrunt. Holds secrets.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Call {
    pub(super) directory: PathBuf,
    /// The arguments after the subcommand.
    pub(super) arguments: Vec<String>,
    pub(super) environment: Environment,
    /// The variable file in which Terragrunt passes null inputs. It exists only during the call.
    pub(super) null_inputs: Option<String>,
}

/// The variables and options that a unit adds to one command. Holds secrets.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Additions {
    pub(super) environment: Environment,
    /// `-var` and `-var-file`.
    pub(super) variables: Vec<String>,
    pub(super) options: Vec<String>,
    /// The names of options and environment variables that were dropped.
    pub(super) ignored: BTreeSet<String>,
}

/// A unit's additions to `init`, `plan` and `apply`.
#[derive(Serialize, Deserialize)]
pub(super) struct Commands {
    pub(super) init: Additions,
    pub(super) plan: Additions,
    pub(super) apply: Additions,
    #[serde(default)]
    pub(super) hooks: Hooks,
    #[serde(default)]
    pub(super) roles: Roles,
}

/// The role of each stage.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Roles {
    pub(super) plan: Option<Role>,
    pub(super) apply: Option<Role>,
}

/// The forms of the file. A stored plan with hooks or a role may have the extended one.
#[derive(Deserialize)]
#[serde(untagged)]
enum Saved {
    Extended { extended: Commands },
    Plain(Commands),
}

impl Commands {
    /// Reads the file in the current directory.
    pub(super) fn read() -> Result<Self, Error> {
        Self::read_in(Path::new(""))
    }

    pub(super) fn read_in(root: &Path) -> Result<Self, Error> {
        let (Saved::Extended { extended: commands } | Saved::Plain(commands)) = read(&root.join(FILE))?;
        Ok(commands)
    }

    pub(super) fn save(self, root: &Path) -> Result<(), Error> {
        let needs = [
            (NO_HOOKS, !self.hooks.all.is_empty()),
            (NO_ROLE, self.roles.plan.is_some() || self.roles.apply.is_some()),
        ];
        write_private(&root.join(FILE), &self)?;
        for (marker, is_needed) in needs {
            files::remove(&root.join(marker))?;
            if !is_needed {
                write_private_text(&root.join(marker), "")?;
            }
        }
        Ok(())
    }

    /// `apply` is `None` if the unit treats it like the plan.
    pub(super) fn new(init: Additions, plan: Additions, apply: Option<Additions>) -> Result<Self, Error> {
        let mut apply = apply.unwrap_or_else(|| plan.clone());
        let is_input = |name: &str| name.starts_with("TF_VAR_");
        if apply.variables.iter().any(|variable| !plan.variables.contains(variable))
            || apply.environment.keys().any(|name| is_input(name) && !plan.environment.contains_key(name))
        {
            return Err(unsupported(
                "a variable for `apply` alone in `extra_arguments`",
                "add \"plan\" to its `commands`",
            ));
        }
        // The engine compares them with the values in the saved plan.
        apply.variables.clone_from(&plan.variables);
        apply.environment.extend(plan.environment.clone().into_iter().filter(|(name, _)| is_input(name)));
        Ok(Self { init, plan, apply, hooks: Hooks::default(), roles: Roles::default() })
    }
}

impl Additions {
    /// Checks a call of `command`. Terragrunt was started with `inherited`, and `work` holds the configuration.
    pub(super) fn of(
        command: &str,
        call: &Call,
        inherited: &Environment,
        work: &Path,
    ) -> Result<Self, Error> {
        let mut additions = Self::default();
        for (name, value) in
            call.environment.iter().filter(|(name, value)| inherited.get(*name) != Some(value))
        {
            let refused = |fix| unsupported(format!("{name} in `extra_arguments`"), fix);
            match name.as_str() {
                "PWD" => {}
                "TF_CLI_CONFIG_FILE" => return Err(refused("set it in the workspace's environment")),
                name if ["TF_INPUT", "TF_IN_AUTOMATION"].contains(&name)
                    || cli_config::SUPERSEDED_VARIABLES.contains(&name) =>
                {
                    additions.ignored.insert(name.to_owned());
                }
                name if cli_args::is_options_variable(name) => {
                    return Err(refused("use `arguments` instead"));
                }
                name => match config::forbidden_environment(name) {
                    Some(fix) => return Err(refused(fix)),
                    None => additions.environment.extend([(name.to_owned(), value.clone())]),
                },
            }
        }
        for argument in extra_arguments::split(&call.arguments) {
            let Argument::Option(name, value) = argument else {
                // A plan file for the apply, which Signalbox replaces with the approved one.
                if command == "apply" {
                    additions.ignored.insert("the plan file".to_owned());
                    continue;
                }
                return Err(unsupported(
                    format!("a positional argument of `{command}`"),
                    "remove it from `extra_arguments`",
                ));
            };
            let file = || portable(value, &call.directory, work);
            let refused = |fix| unsupported(format!("-{name:.40} for `{command}` in `extra_arguments`"), fix);
            match extra_arguments::effect(command, name, value).map_err(refused)? {
                Effect::Variable => additions.variables.push(format!("-var={value}")),
                Effect::VariableFile => additions.variables.push(format!("-var-file={}", file())),
                Effect::BackendConfig => additions.options.push(format!("-backend-config={}", file())),
                Effect::Ignored => additions.ignored.extend([format!("-{name}")]),
                Effect::Passed(options) => additions.options.extend(options),
            }
        }
        Ok(additions)
    }
}

/// Makes a path in `work` relative to `directory`, because an agent may apply the plan under another path.
fn portable(path: &str, directory: &Path, work: &Path) -> String {
    match (Path::new(path).strip_prefix(work), directory.strip_prefix(work)) {
        (Ok(file), Ok(directory)) => {
            format!("{}{}", "../".repeat(directory.components().count()), file.display())
        }
        _ => path.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn additions(command: &str, arguments: &str, environment: &[(&str, &str)]) -> Result<Additions, Error> {
        let call = Call {
            directory: "/work/app/cache".into(),
            arguments: arguments.split_whitespace().map(str::to_owned).collect(),
            environment: environment.iter().map(|&(name, value)| (name.into(), value.into())).collect(),
            null_inputs: None,
        };
        Additions::of(command, &call, &[("TF_WORKSPACE".into(), "prod".into())].into(), "/work".as_ref())
    }

    #[test]
    fn keeps_variables_and_safe_options() {
        let arguments = "-var a=b --var-file=/work/x.tfvars -out plan -lock=false -lock-timeout 1m";
        let plan = additions("plan", arguments, &[("TF_WORKSPACE", "prod"), ("TF_VAR_c", "d")]).unwrap();
        assert_eq!(plan.variables, ["-var=a=b", "-var-file=../../x.tfvars"]);
        assert_eq!(plan.options, ["-lock-timeout=60s"]);
        assert_eq!(Vec::from_iter(plan.ignored), ["-lock", "-out"]);
        assert_eq!(Vec::from_iter(plan.environment.keys()), ["TF_VAR_c"]);
    }

    #[test]
    fn rejections_name_option_but_omit_value() {
        let options = ["-destroy", "-target", "-refresh", "-state", "-migrate-state"]
            .map(|name| (name, additions("plan", &format!("{name}=hunter2"), &[])));
        let variables = ["TF_WORKSPACE", "TF_DATA_DIR", "TF_CLI_ARGS_plan", "TF_CLI_CONFIG_FILE"]
            .map(|name| (name, additions("plan", "", &[(name, "hunter2")])));
        for (name, result) in options.into_iter().chain(variables) {
            let error = result.err().unwrap().to_string();
            assert!(error.starts_with(name) && !error.contains("hunter2"), "{error}");
        }
    }

    #[test]
    fn apply_uses_plan_variables() {
        let plan = additions("plan", "-var=a=b", &[("TF_VAR_now", "1"), ("ROLE", "read")]).unwrap();
        let with = |apply: Result<_, _>| Commands::new(Additions::default(), plan.clone(), Some(apply?));
        let apply = with(additions("apply", "", &[("TF_VAR_now", "2"), ("ROLE", "write")])).unwrap().apply;
        assert_eq!(apply.variables, plan.variables);
        assert_eq!(Vec::from_iter(apply.environment.values()), ["write", "1"]);
        assert!(with(additions("apply", "-var=a=c", &[])).is_err());
        assert!(with(additions("apply", "", &[("TF_VAR_other", "1")])).is_err());
    }
}
