//! Selects the entries about some workspaces, under every name that they have had.

use std::collections::HashSet;

use lifecycle::id::WorkspaceId;
use serde_json::Value;
use store::{ACCOUNTS, AuditEntry, Records, WorkspaceName};
use text::matches_wildcard;

use super::entries::text_parameter;
use crate::jsonapi::{ApiError, Parameter, Query, Result};

pub(super) const PARAMETER: Parameter = Parameter::new(
    "workspace",
    "Names or patterns, separated by commas. Selects the entries about each workspace that has or had such a name.",
);

/// With more texts, the database would take longer than a look at every entry.
const MAX_TEXTS: usize = 20;

/// Texts of which an entry has one if it names a workspace that matches. That is all that remains of a deleted one.
fn traces(pattern: &str) -> Vec<String> {
    match pattern.split(['*', '?']).max_by_key(|part| part.len()).filter(|part| *part != pattern) {
        Some(literal) => vec![literal.to_owned()],
        None => vec![format!("\"{pattern}\""), format!("\"workspace.{pattern}\"")],
    }
}

/// Without patterns, it selects every entry.
pub(super) struct WorkspaceFilter {
    patterns: Vec<String>,
    /// All names of the renamed workspaces that have had a matching one.
    renamed: Vec<WorkspaceName>,
    ids: HashSet<WorkspaceId>,
}

impl WorkspaceFilter {
    pub(super) async fn of(query: &Query, store: &Records) -> Result<Self> {
        let patterns = text_parameter(query, PARAMETER.name)?.split([',', ' ']).filter(|one| !one.is_empty());
        let patterns = Vec::from_iter(patterns.map(str::to_owned));
        if patterns.is_empty() {
            return Ok(Self::new(patterns, Vec::new()));
        }
        let renamed: Vec<WorkspaceName> = store.tracked(ACCOUNTS).await?;
        let current = store.workspaces().await?;
        let names =
            Vec::from_iter(current.iter().map(|one| &one.name).chain(renamed.iter().map(|one| &one.name)));
        for pattern in &patterns {
            if !names.iter().any(|name| matches_wildcard(pattern, name))
                && store.audit_entries_with(None, None, &traces(pattern), 1).await?.is_empty()
            {
                let detail = format!("no workspace matches \"{pattern:.100}\", now or in the audit log");
                return Err(ApiError::bad_parameter(PARAMETER.name, detail));
            }
        }
        Ok(Self::new(patterns, renamed))
    }

    fn new(patterns: Vec<String>, mut renamed: Vec<WorkspaceName>) -> Self {
        let matching =
            renamed.iter().filter(|one| patterns.iter().any(|pattern| matches_wildcard(pattern, &one.name)));
        let ids = HashSet::from_iter(matching.map(|one| one.workspace));
        renamed.retain(|one| ids.contains(&one.workspace));
        Self { patterns, renamed, ids }
    }

    /// Texts of which every selected entry has one, so that the database can skip most others.
    pub(super) fn texts(&self) -> Vec<String> {
        let literals =
            self.patterns.iter().filter_map(|one| one.split(['*', '?']).max_by_key(|part| part.len()));
        let names = self.renamed.iter().map(|one| one.name.as_str());
        let mut all = Vec::from_iter(literals.chain(names).map(str::to_owned));
        if all.is_empty() || all.len() > MAX_TEXTS {
            return Vec::new();
        }
        all.extend(self.ids.iter().map(ToString::to_string));
        // The entries that can have patterns of their own.
        all.extend([r#""workspaces":["#, r#"*""#].map(str::to_owned));
        all
    }

    pub(super) fn selects(&self, AuditEntry { cursor, event }: &AuditEntry) -> bool {
        let matches = |name: &str| self.patterns.iter().any(|pattern| matches_wildcard(pattern, name));
        // Another workspace may have taken a former name since.
        let held = self.renamed.iter().filter(|one| one.until.is_none_or(|until| cursor.at <= until));
        let is_covered = |given: &str| {
            let mut names = self.patterns.iter().chain(held.clone().map(|one| &one.name));
            matches(given) || names.any(|name| matches_wildcard(given, name))
        };
        // The config file and freezes know workspaces only by name or pattern.
        let listed = event.facts.get("workspaces").and_then(Value::as_array).into_iter().flatten();
        let block = event.target.strip_prefix("workspace.");
        self.patterns.is_empty()
            || event.workspaces().any(|(id, name)| self.ids.contains(&id) || matches(name))
            || listed.filter_map(Value::as_str).chain(block).any(is_covered)
    }
}
