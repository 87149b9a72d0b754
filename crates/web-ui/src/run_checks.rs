//! The results of a run's policies and tasks, as its page lists them.

use client::{CheckedPolicy, PolicyCheck};
use serde_json::Value;
use text::terminal;
use wire::{PolicyResult, TaskResult};

/// A policy's result.
pub(crate) struct PolicyRow {
    pub(crate) name: String,
    pub(crate) level: String,
    pub(crate) class: &'static str,
    pub(crate) result: String,
    pub(crate) description: String,
    pub(crate) says: Vec<String>,
}

/// A run task's result.
pub(crate) struct TaskRow {
    pub(crate) name: String,
    /// The task's stage and enforcement level.
    pub(crate) level: String,
    pub(crate) class: &'static str,
    pub(crate) result: String,
    pub(crate) message: String,
    /// The URL of the task's details.
    pub(crate) link: Option<String>,
}

pub(crate) fn task(result: &TaskResult) -> TaskRow {
    let said = &result.attributes;
    let is_address = |url: &&String| url.starts_with("https://") || url.starts_with("http://");
    TaskRow {
        name: terminal::line(&said.task_name),
        level: format!("{}, {}", said.stage.replace('_', "-"), said.workspace_task_enforcement_level),
        class: match said.status.as_ref() {
            "passed" => "good",
            "failed" | "errored" => "bad",
            _ => "works",
        },
        result: said.status.to_string(),
        message: terminal::text(&said.message),
        link: said.url.as_ref().filter(is_address).cloned(),
    }
}

pub(crate) fn policies(check: &PolicyCheck) -> Vec<PolicyRow> {
    let mut rows = Vec::new();
    for set in check.result.as_ref().map(PolicyResult::sets).unwrap_or_default() {
        if let Some(error) = &set.error {
            rows.push(PolicyRow {
                name: terminal::line(&set.name),
                level: "hard-mandatory".to_owned(),
                class: "bad",
                result: "can't be loaded".to_owned(),
                description: String::new(),
                says: texts(error),
            });
        }
        rows.extend(set.policies.iter().map(|policy| row(&set.name, policy)));
    }
    rows
}

fn row(set: &str, policy: &CheckedPolicy) -> PolicyRow {
    let class = match (policy.result.as_str(), policy.level.as_str()) {
        ("passed", _) => "good",
        (_, "advisory") => "waits",
        _ => "bad",
    };
    let says = ["messages", "error", "prints"].into_iter().filter_map(|key| policy.more.get(key));
    PolicyRow {
        name: terminal::line(&format!("{set}/{}", policy.name)),
        level: terminal::line(&policy.level),
        class,
        result: terminal::line(&policy.result),
        description: terminal::text(policy.description.as_deref().unwrap_or_default().trim()),
        says: says.flat_map(texts).collect(),
    }
}

/// Recursively collects the messages in a policy result.
fn texts(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => vec![terminal::text(text.trim())],
        Value::Array(all) => all.iter().flat_map(texts).collect(),
        Value::Object(all) => all
            .get("message")
            .or_else(|| all.get("text"))
            .map(texts)
            .unwrap_or_else(|| all.values().flat_map(texts).collect()),
        _ => Vec::new(),
    }
}
