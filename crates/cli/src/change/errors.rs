//! The errors of a change's failed runs, at their places in the repository.

use std::collections::HashMap;

use serde::Serialize;
use wire::{ChangeReview, ChangeRun};

use crate::terminal::line;

/// Where Terraform downloads modules to.
const DOWNLOADS: &str = ".terraform/";

/// An error, with all workspaces that have it.
#[derive(Debug, Serialize)]
pub(crate) struct Located {
    #[serde(flatten)]
    error: Error,
    workspaces: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
struct Error {
    /// Relative to the repository. `None` if that lacks the file, as for a downloaded module.
    file: Option<String>,
    line: Option<u32>,
    summary: String,
    detail: Option<String>,
}

impl Located {
    /// As compilers print an error, so that editors can jump to it. `None` if it has no place.
    pub(crate) fn text(&self) -> Option<String> {
        let error = &self.error;
        let detail = error.detail.as_ref().map(|detail| format!(": {detail}")).unwrap_or_default();
        Some(line(&format!("{}:{}: {}{detail}", error.file.as_ref()?, error.line?, error.summary)))
    }
}

/// Each distinct error once. `locate` finds a file of a run's root module in the repository.
pub(crate) fn of(change: &ChangeReview, locate: impl Fn(&ChangeRun, &str) -> Option<String>) -> Vec<Located> {
    let mut all: Vec<Located> = Vec::new();
    let mut places = HashMap::new();
    for run in change.runs.iter().filter(|run| run.has_failed()) {
        for error in errors_of(run, &locate) {
            let place = *places.entry(error).or_insert_with_key(|error| {
                all.push(Located { error: error.clone(), workspaces: Vec::new() });
                all.len() - 1
            });
            let workspaces = &mut all[place].workspaces;
            if !workspaces.contains(&run.workspace) {
                workspaces.push(run.workspace.clone());
            }
        }
    }
    all
}

fn errors_of(run: &ChangeRun, locate: impl Fn(&ChangeRun, &str) -> Option<String>) -> Vec<Error> {
    let Some(errors) = &run.errors else {
        let summary = run.policies.as_ref().unwrap_or(&run.standing.label).clone();
        return vec![Error { file: None, line: None, summary, detail: None }];
    };
    let mut found = Vec::new();
    for diagnostic in &errors.diagnostics {
        let location = diagnostic.location.as_ref();
        let (file, line) =
            location.and_then(|location| Some((locate(run, &location.file)?, location.line))).unzip();
        found.push(Error {
            file,
            line,
            summary: diagnostic.summary.clone(),
            detail: diagnostic.detail.clone(),
        });
    }
    found
}

/// The path in the repository of a file that Terraform names, for a root module in `directory`.
pub(crate) fn in_repository(directory: &str, file: &str) -> Option<String> {
    // Terraform describes what is no file in angle brackets.
    let is_foreign = file.is_empty() || file.starts_with(['/', '<']) || file.starts_with(DOWNLOADS);
    if is_foreign { None } else { text::path::resolve(directory, file) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn place_is_relative_to_the_repository() {
        let in_dev = |file| in_repository("envs/dev", file);
        assert_eq!(in_dev("main.tf").as_deref(), Some("envs/dev/main.tf"));
        assert_eq!(in_dev("../../m/a b.tf").as_deref(), Some("m/a b.tf"));
        for file in ["", "../../../a.tf", "/etc/a.tf", "<value for var.a>", ".terraform/modules/m/main.tf"] {
            assert_eq!(in_dev(file), None, "{file}");
        }
    }
}
