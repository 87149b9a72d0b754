//! Helpers that create and evaluate temporary policy sets.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a helper of tests fails the test")]
#![cfg_attr(not(feature = "rego"), allow(dead_code, reason = "only the Rego tests use some helpers"))]

use std::{fs, path::Path, sync::Arc, time::Duration};

use policy::{Input, Limits, LoadError, PolicyResult, PolicySet, SetSettings, Verdict};
use serde_json::{Value, json};
use tempfile::TempDir;

/// Creates a temporary directory with `files`.
pub(crate) fn folder(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), files);
    dir
}

pub(crate) fn write(dir: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        let path = dir.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
}

/// Loads a set of `files`, and returns the expected error.
pub(crate) fn load_error(files: &[(&str, &str)]) -> LoadError {
    PolicySet::load("test", folder(files).path(), &SetSettings::default()).unwrap_err()
}

pub(crate) fn input(plan: &Value) -> Arc<Input> {
    let run = json!({
        "id": "run-test", "message": "a change", "is_destroy": false,
        "workspace": {"name": "network-prod"}, "organization": {"name": "acme"},
    });
    Arc::new(Input::new(plan.to_string(), run).unwrap())
}

pub(crate) const SECOND: Limits = Limits { time: Duration::from_secs(1) };

/// Evaluates a set of `files` against `plan`.
pub(crate) fn evaluate(files: &[(&str, &str)], plan: &Value, limits: Limits) -> Vec<PolicyResult> {
    let dir = folder(files);
    let set = PolicySet::load("test", dir.path(), &SetSettings::default()).unwrap_or_else(|e| panic!("{e}"));
    set.evaluate(&input(plan), limits)
}

/// Returns the verdict of `data.test.deny`. `rego` must omit the package line.
pub(crate) fn verdict(rego: &str) -> Verdict {
    let result = result(rego);
    result.verdict
}

/// Like [`verdict`], but returns the full result.
pub(crate) fn result(rego: &str) -> PolicyResult {
    let manifest = "policy \"p\" { query = \"data.test.deny\" }";
    let rego = format!("package test\n{rego}");
    let files = [("policies.hcl", manifest), ("p.rego", rego.as_str())];
    evaluate(&files, &json!({"resource_changes": []}), Limits { time: Duration::from_secs(5) }).remove(0)
}

pub(crate) fn failed(messages: &[&str]) -> Verdict {
    Verdict::Failed { messages: messages.iter().map(|m| (*m).to_owned()).collect() }
}

pub(crate) fn error_of(verdict: Verdict) -> String {
    match verdict {
        Verdict::Errored { error } => error,
        other => panic!("not errored: {other:?}"),
    }
}
