//! Finds the secrets that a plan can print before it has any result: the values of the variables that the root module declares
//! sensitive, and the states that it reads.
//!
//! This is a step in the run's sandbox, with the arguments and the environment of the plan. So it sees what the engine will see,
//! including the files that a hook has decrypted.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::ExitCode;

use module_reader::{Inputs, ModuleFile, Values};
use serde_json::Value;
use source_fetch::{Dialect, is_loaded_automatically, terraform_files};

use crate::secret_files::PlanInputs;
use crate::variables::{literal, secret_texts};

const MAX_FILE_BYTES: u64 = 64 << 20;

/// The variables in which the engine finds further options. A unit's wrapper sets the last for this step.
const OPTIONS: [&str; 3] = ["TF_CLI_ARGS", "TF_CLI_ARGS_plan", "TF_CLI_ARGS_read_inputs"];

/// Runs in the root module. The arguments are the plan's `-var` and `-var-file` options.
pub fn run_read(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let variable = |name: &str| std::env::var(name).ok();
    let options = OPTIONS.into_iter().filter_map(variable).filter_map(|text| shlex::split(&text)).flatten();
    let options = Vec::from_iter(options.chain(arguments.filter_map(|one| one.into_string().ok())));
    match serde_json::to_writer(io::stdout().lock(), &read(Path::new("."), &options, variable)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::FAILURE,
    }
}

/// The engine reports whatever cannot be read.
fn read(root: &Path, options: &[String], environment: impl Fn(&str) -> Option<String>) -> PlanInputs {
    let names = [Dialect::Terraform, Dialect::OpenTofu].map(|dialect| terraform_files(root, dialect));
    let names = BTreeSet::from_iter(names.into_iter().flatten().flatten());
    let file = |name: &OsString| Some((name.to_string_lossy().into_owned(), text_of(&root.join(name))?));
    let files = Vec::from_iter(names.iter().filter_map(file));
    let declared = Vec::from_iter(files.iter().flat_map(|(name, text)| module_reader::variables(name, text)));
    let secret_names = declared.iter().filter(|one| one.is_secret).map(|one| one.name.clone()).collect();
    let mut found = Assignments { secret_names, ..Assignments::default() };
    let reads_states = files.iter().any(|(_, text)| text.contains("terraform_remote_state"));
    if found.secret_names.is_empty() && !reads_states {
        return PlanInputs::default();
    }
    for variable in declared {
        found.assign(&variable.name, variable.default.unwrap_or_default());
        if let Some(text) = environment(&format!("TF_VAR_{}", variable.name)) {
            found.assign_text(&variable.name, &text);
        }
    }
    automatic_files(root).iter().for_each(|name| found.read_file(&root.join(name)));
    found.read_options(root, options);
    let mut states = Vec::new();
    if reads_states {
        let files = Vec::from_iter(files.iter().filter_map(|(name, text)| ModuleFile::read(name, text).ok()));
        let workspace = environment(crate::TERRAFORM_WORKSPACE).unwrap_or_else(|| "default".to_owned());
        let inputs = Inputs { variables: &found.values, workspace: &workspace };
        let reads = module_reader::state_reads(&Vec::from_iter(&files), inputs);
        states.extend(reads.into_iter().filter(|read| !read.is_tfe_outputs).map(|read| read.arguments));
    }
    PlanInputs { secrets: found.secrets, states }
}

fn text_of(path: &Path) -> Option<String> {
    let file = File::open(Some(path).filter(|path| path.is_file())?).ok()?;
    let bytes = files::text::read_bytes(file, MAX_FILE_BYTES).ok()?;
    // Terraform allows invalid UTF-8 in comments.
    Some(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned())
}

/// The variable files that the engine reads unasked, in its order.
fn automatic_files(root: &Path) -> Vec<String> {
    let entries = fs::read_dir(root).into_iter().flatten().flatten();
    let mut names = Vec::from_iter(entries.filter_map(|entry| entry.file_name().into_string().ok()));
    names.retain(|name| is_loaded_automatically(name));
    names.sort_by_cached_key(|name| (!name.starts_with("terraform.tfvars"), name.clone()));
    names
}

#[derive(Default)]
struct Assignments {
    secret_names: BTreeSet<String>,
    /// The last value of each variable.
    values: Values,
    /// Overridden values too, because an error can quote any of them.
    secrets: Vec<String>,
}

impl Assignments {
    fn assign(&mut self, name: &str, value: Value) {
        if self.secret_names.contains(name) {
            mask::leaves(&value, &mut self.secrets);
        }
        self.values.insert(name.to_owned(), value);
    }

    /// The engine takes the text as it is, or as HCL, depending on the variable's type.
    fn assign_text(&mut self, name: &str, text: &str) {
        self.assign(name, text.into());
        if text.starts_with(['[', '{']) {
            self.assign_expression(name, text);
        }
    }

    fn assign_expression(&mut self, name: &str, expression: &str) {
        let value = literal(expression);
        if value.is_err() && self.secret_names.contains(name) {
            self.secrets.extend(secret_texts(expression));
        }
        self.assign(name, value.unwrap_or_default());
    }

    fn read_file(&mut self, path: &Path) {
        let Some(text) = text_of(path) else { return };
        if let Ok(Value::Object(values)) = serde_json::from_str(&text) {
            values.into_iter().for_each(|(name, value)| self.assign(&name, value));
        } else if let Ok(document) = hcl_reader::parse(&text, text.len()) {
            for attribute in &document.body.attributes {
                self.assign_expression(attribute.name.as_str(), &text[attribute.value.span.clone()]);
            }
        } else if !self.secret_names.is_empty() {
            // The syntax error quotes a line, and any may hold a secret.
            self.secrets.push(text.clone());
        }
    }

    fn read_options(&mut self, root: &Path, options: &[String]) {
        let mut options = options.iter().map(String::as_str);
        while let Some(option) = options.next() {
            let (name, attached) =
                option.split_once('=').map_or((option, None), |(name, rest)| (name, Some(rest)));
            let mut value = || attached.or_else(|| options.next()).unwrap_or_default();
            match name.trim_start_matches('-') {
                "var-file" => self.read_file(&root.join(value())),
                "var" => {
                    value().split_once('=').into_iter().for_each(|(name, text)| self.assign_text(name, text))
                }
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inputs(files: &[(&str, &str)], options: &[&str]) -> PlanInputs {
        let root = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, text)| fs::write(root.path().join(name), text).unwrap());
        let options = Vec::from_iter(options.iter().map(|option| (*option).to_owned()));
        read(root.path(), &options, |name| (name == "TF_VAR_key").then(|| "exported".to_owned()))
    }

    const VARIABLES: &str =
        "variable key {\n sensitive = true\n default = \"default\"\n}\nvariable stage {}\n";

    #[test]
    fn finds_each_value_of_a_sensitive_variable() {
        let files = [
            ("main.tf", VARIABLES),
            ("terraform.tfvars", "\u{feff}key = { a = \"in \\\"hcl\\\"\", n = 1 }\r\nstage = \"prod\"\r\n"),
            ("b.auto.tfvars.json", r#"{"key": "in json"}"#),
            ("named.tfvars", "key = <<-END\n  heredoc\n  END\n"),
            ("unused.tfvars", "key = \"unused\""),
        ];
        let found = inputs(&files, &["-var-file=named.tfvars", "-var", "key=a=b", "-var=stage=dev"]);
        assert_eq!(found.secrets, ["default", "exported", "in \"hcl\"", "in json", "heredoc\n", "a=b"]);
    }

    #[test]
    fn every_line_of_an_invalid_file_is_secret() {
        let broken = "stage = \"prod\"\nkey = \"unclosed\n";
        let found = inputs(&[("main.tf", VARIABLES), ("terraform.tfvars", broken)], &[]);
        assert_eq!(found.secrets.last().unwrap(), broken);
    }

    #[test]
    fn states_are_located_with_the_last_value_of_a_variable() {
        let read = "data terraform_remote_state db {\n backend = \"s3\"\n config = { key = \"${var.stage}/db\" }\n}\n";
        let files = [
            ("main.tf", VARIABLES),
            ("read.tf", read),
            ("a.auto.tfvars", "stage = \"prod\""),
            ("terraform.tfvars", "stage = \"dev\""),
        ];
        assert_eq!(inputs(&files, &[]).states[0]["config"]["key"], "prod/db");
    }
}
