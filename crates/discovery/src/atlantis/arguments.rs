//! Turns Terraform's options and environment variables into workspace settings.

use lifecycle::option_kinds::{self, check_backend_key, check_file};

use super::shell::{self, UNKNOWN, Variables};
use crate::module::Module;
use crate::paths::{is_among, normal};
use crate::pins::engine_named;
use crate::tree::Tree;
use crate::workspace::Workspace;

/// Options whose value may be the next argument.
const WITH_VALUE: &str = "var var-file backend-config parallelism lock-timeout out target replace state";
/// Options that only affect prompts, output or a reused working directory.
const IGNORED_OPTIONS: &str = "input no-color out auto-approve reconfigure detailed-exitcode compact-warnings non-interactive \
    terragrunt-non-interactive terragrunt-no-color tf-forward-stdout terragrunt-forward-tf-stdout";
/// A placeholder for the paths of the saved plan and its JSON form.
pub(super) const PLAN_FILE: &str = "\0plan";
/// A placeholder for the project's absolute path.
pub(super) const DIRECTORY: &str = "\0directory";

/// A workspace whose settings are being collected from a workflow.
pub(super) struct Settings<'a> {
    pub(super) tree: &'a Tree,
    pub(super) module: Option<&'a Module>,
    pub(super) workspace: Workspace,
    /// The variables that the workflow's shell commands see.
    pub(super) variables: Variables,
    /// The translation problems of the current step.
    pub(super) problems: Vec<String>,
}

impl Settings<'_> {
    pub(super) fn arguments(&mut self, words: &[String]) {
        let mut words = words.iter().filter(|word| !word.starts_with('>') && *word != PLAN_FILE).peekable();
        while let Some(word) = words.next() {
            if !word.starts_with('-') {
                self.problems.push("an argument that is computed, or is not an option".into());
                continue;
            }
            let option = word.trim_start_matches('-');
            let (name, value) = option.split_once('=').unwrap_or_else(|| {
                let value = words.next_if(|next| is_among(option, WITH_VALUE) && !next.starts_with('-'));
                (option, value.map_or("true", String::as_str))
            });
            if let Err(problem) = self.option(name, value) {
                self.problems.push(format!("`-{:.40}`: {problem}", first_word(name)));
            }
        }
    }

    fn option(&mut self, name: &str, value: &str) -> Result<(), String> {
        let options = &mut self.workspace.options;
        match (name, value) {
            _ if is_among(name, IGNORED_OPTIONS) => {}
            ("lock" | "refresh" | "backend" | "get", "true") | ("upgrade", "false") | ("", _) => {}
            ("upgrade", "true") => self.init_option("-upgrade"),
            ("lockfile", "readonly") => self.init_option("-lockfile=readonly"),
            ("parallelism", _) => {
                options.parallelism = Some(option_kinds::parallelism(value).map_err(|e| e.problem)?)
            }
            ("lock-timeout", _) => {
                options.lock_timeout = Some(option_kinds::timeout(value).map_err(|e| e.problem)?);
            }
            ("var-file", _) => self.var_file(value)?,
            ("var", _) => {
                let (key, text) = assignment(value, "variables")?;
                let value = match self.module.filter(|module| module.structured.contains(key)) {
                    Some(_) => {
                        hcl_reader::literal(text, text.len()).map_err(|error| format!("{key}: {error}"))?
                    }
                    None => text.into(),
                };
                self.workspace.variables.insert(key.into(), value);
            }
            ("backend-config", _) if value.contains('=') => {
                let (key, text) = assignment(value, "backend_config")?;
                check_backend_key(key).map_err(|invalid| invalid.problem)?;
                let is_structured =
                    is_among(key, "assume_role endpoints workspaces") || text.starts_with('[');
                let parsed = hcl_reader::literal(text, text.len()).ok().filter(|_| is_structured);
                options.backend_config.insert(key.into(), parsed.unwrap_or_else(|| text.into()));
            }
            ("backend-config", _) => {
                let file = self.file(value)?;
                let set = self.tree.values(&self.workspace.directory.join(&file));
                self.workspace.options.backend_config.retain(|key, _| !set.contains_key(key));
                move_to_end(&mut self.workspace.options.backend_config_files, file);
            }
            ("lock", _) => return Err("Signalbox always locks the state".into()),
            _ => return Err("no workspace setting corresponds to it".into()),
        }
        Ok(())
    }

    fn init_option(&mut self, option: &str) {
        let value = self.workspace.environment.entry("TF_CLI_ARGS_init".into()).or_default();
        let before = value.as_str().unwrap_or_default().replace(option, "");
        *value = format!("{before} {option}").trim().into();
    }

    pub(super) fn var_file(&mut self, path: &str) -> Result<(), String> {
        let file = self.file(path)?;
        // On the command line the last assignment wins, whereas `variables` overrides every file.
        let set = self.tree.values(&self.workspace.directory.join(&file));
        self.workspace.variables.retain(|key, _| !set.contains_key(key));
        move_to_end(&mut self.workspace.options.var_files, file);
        Ok(())
    }

    fn file(&self, path: &str) -> Result<String, String> {
        let path = path.replacen(DIRECTORY, ".", 1);
        if path.contains(UNKNOWN) {
            return Err("the path is computed on the Atlantis server".into());
        }
        let path = path.trim_start_matches("./");
        check_file(path).map_err(|invalid| invalid.problem)?;
        normal(&self.workspace.directory.join(path)).ok_or("the file is outside the repository")?;
        Ok(path.into())
    }

    pub(super) fn environment(&mut self, name: &str, value: &str) {
        self.variables.insert(name.into(), value.into());
        if let Err(problem) = self.try_environment(name, value) {
            self.problems.push(format!("the environment variable {:.60}: {problem}", first_word(name)));
        }
    }

    fn try_environment(&mut self, name: &str, value: &str) -> Result<(), String> {
        match name {
            "TF_IN_AUTOMATION" | "TF_INPUT" | "TG_NON_INTERACTIVE" | "TERRAGRUNT_NON_INTERACTIVE" => {}
            "TERRAGRUNT_TFPATH" | "TG_TF_PATH" => {
                self.workspace.engine = Some(engine_named(program(value)).ok_or("set `engine` instead")?);
            }
            _ if !shell::is_name(name) => return Err("not a valid name".into()),
            _ if value.contains(UNKNOWN) => {
                return Err("it is computed on the Atlantis server; set it in `sensitive_environment`".into());
            }
            // The plan step reads this from `variables`.
            "TF_WORKSPACE" => {}
            _ if name.starts_with("TF_CLI_ARGS") => {
                self.arguments(&shell::words(value, &Variables::new()).ok_or("not a list of options")?);
            }
            _ => {
                config::forbidden_environment(name).map_or(Ok(()), Err)?;
                config::check_environment_size(name, value)?;
                lifecycle::cli_args::parse(name, value).map_err(|invalid| invalid.problem)?;
                self.workspace.environment.insert(name.into(), value.into());
            }
        }
        Ok(())
    }
}

/// `terraform` for `/bin/terraform1.9.0` and `terraform$ATLANTIS_TERRAFORM_VERSION`.
pub(super) fn program(word: &str) -> &str {
    let name = word.rsplit('/').next().unwrap_or(word);
    name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.' || c == UNKNOWN)
}

fn first_word(name: &str) -> &str {
    name.split([UNKNOWN, ' ']).next().unwrap_or_default()
}

fn assignment<'v>(text: &'v str, setting: &str) -> Result<(&'v str, &'v str), String> {
    match text.split_once('=').filter(|(key, _)| hcl_reader::is_identifier(key)) {
        None => Err("expected NAME=VALUE".into()),
        Some((key, value)) if value.contains(UNKNOWN) => Err(format!(
            "{key} is computed on the Atlantis server; set it in `sensitive_{setting}`, with `env()`"
        )),
        Some(pair) => Ok(pair),
    }
}

fn move_to_end(files: &mut Vec<String>, file: String) {
    files.retain(|other| *other != file);
    files.push(file);
}
