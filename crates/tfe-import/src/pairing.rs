//! Finds the counterpart in Signalbox of each object of the source, without I/O.

use std::collections::{HashMap, HashSet};

use crate::document::Resource;
use crate::marker;
use crate::options::Options;
use crate::settings::scope;
use crate::snapshot::{List, Object, Snapshot};

pub(crate) struct Pairing<'a> {
    pub(crate) source: &'a Snapshot,
    pub(crate) destination: &'a Snapshot,
    pub(crate) selected: Vec<&'a Object>,
    /// The selected workspaces that have not moved.
    pub(crate) pending: Vec<&'a Object>,
    /// The workspaces of Signalbox that did not come from this source. The import must not affect them.
    pub(crate) foreign: Vec<&'a Object>,
    copies: HashMap<&'a str, &'a Object>,
}

impl<'a> Pairing<'a> {
    pub(crate) fn new(source: &'a Snapshot, destination: &'a Snapshot, options: &Options) -> Self {
        let originals: HashSet<&str> = source.workspaces.iter().map(|one| one.id.as_str()).collect();
        let (mut copies, mut foreign) = (HashMap::new(), Vec::new());
        for workspace in &destination.workspaces {
            match marker::original_id(workspace).filter(|id| originals.contains(id)) {
                Some(id) => drop(copies.insert(id, workspace)),
                None => foreign.push(workspace),
            }
        }
        let selected: Vec<_> = source.workspaces.iter().filter(|one| options.selects(one.name())).collect();
        let mut pending = selected.clone();
        pending.retain(|one| !copies.get(one.id.as_str()).is_some_and(|copy| marker::is_finished(copy)));
        Self { source, destination, selected, pending, foreign, copies }
    }

    pub(crate) fn copy(&self, original_id: &str) -> Option<&'a Object> {
        self.copies.get(original_id).copied()
    }

    pub(crate) fn is_name_taken(&self, workspace: &Resource) -> bool {
        self.foreign.iter().any(|other| other.has_name_of(workspace))
    }

    /// Finds the destination object with the same name as a source object.
    pub(crate) fn counterpart(&self, list: List, original_id: Option<&str>) -> Option<&'a Resource> {
        let original = self.source.organization.item(list, original_id)?;
        self.destination.organization.items(list).iter().find(|other| other.has_name_of(original))
    }

    pub(crate) fn project(&self, original: &Resource) -> Option<&'a Object> {
        self.destination.projects.iter().find(|other| other.has_name_of(original))
    }

    pub(crate) fn has_foreign_workspaces(&self, project: &Resource) -> bool {
        self.foreign.iter().any(|workspace| workspace.related("project") == Some(&project.id))
    }

    pub(crate) fn set(&self, original: &Resource) -> Option<&'a Object> {
        let suffix = marker::set_suffix(original);
        self.destination.sets.iter().find(|set| set.text("description").ends_with(&suffix))
    }

    pub(crate) fn is_set_name_taken(&self, original: &Resource) -> bool {
        self.set(original).is_none() && self.destination.sets.iter().any(|set| set.has_name_of(original))
    }

    pub(crate) fn pending_where(&self, condition: &dyn Fn(&Object) -> bool) -> Vec<&'a str> {
        self.pending.iter().filter(|one| condition(one)).map(|one| one.name()).collect()
    }

    pub(crate) fn pending_with_set(&self, set: &Resource) -> Vec<&'a str> {
        self.pending_where(&|workspace| scope(set, workspace).is_some())
    }

    /// Returns whether any foreign or migrated workspace matches. The import must not change their shared objects.
    pub(crate) fn any_in_use(&self, condition: &dyn Fn(&Object) -> bool) -> bool {
        let moved = self.copies.values().filter(|copy| marker::is_finished(copy));
        moved.chain(&self.foreign).any(|workspace| condition(workspace))
    }

    pub(crate) fn pool(&self, workspace: &Resource) -> Option<&'a Resource> {
        let project = self.source.organization.item(List::PROJECTS, workspace.related("project"));
        let id = workspace
            .related("agent-pool")
            .or_else(|| project?.related("default-agent-pool"))
            .or_else(|| self.source.organization.related("default-agent-pool"));
        self.counterpart(List::POOLS, id).filter(|_| workspace.text("execution-mode") == "agent")
    }

    /// The token of the only VCS connection to the repository's forge, or else of the one with the original's name.
    pub(crate) fn oauth_token(&self, workspace: &Resource) -> Option<&'a str> {
        let repository = &workspace.attributes["vcs-repo"];
        let url = repository["repository-http-url"].as_str()?;
        let mut candidates: Vec<_> = self.destination.organization.items(List::CONNECTIONS).iter().collect();
        candidates.retain(|one| url.starts_with(&format!("{}/", one.text("http-url").trim_end_matches('/'))));
        if candidates.len() > 1 {
            let is_used = |one: &&Resource| {
                one.all_related("oauth-tokens").any(|id| repository["oauth-token-id"] == id)
            };
            let original = self.source.organization.items(List::CONNECTIONS).iter().find(is_used)?;
            candidates.retain(|one| one.has_name_of(original));
        }
        match candidates[..] {
            [only] => only.all_related("oauth-tokens").next(),
            _ => None,
        }
    }
}
