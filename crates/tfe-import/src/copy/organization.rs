//! Copies teams, projects and variable sets.

use serde_json::json;

use super::writer::Writer;
use crate::document::{Resource, body, related_body, to_many, to_one};
use crate::error::Result;
use crate::marker;
use crate::pairing::Pairing;
use crate::report::Kind;
use crate::settings::{organization_access, scope};
use crate::snapshot::{List, Object, Snapshot};

const TEAM: &[&str] =
    &["name", "visibility", "sso-team-id", "organization-access", "allow-member-token-management"];

impl Writer<'_> {
    /// Creates the missing teams and projects, and adds them to `destination`.
    pub(crate) async fn teams_and_projects(
        &self,
        source: &Snapshot,
        destination: &mut Snapshot,
    ) -> Result<()> {
        for (list, attributes) in [(List::TEAMS, TEAM), (List::PROJECTS, &["name", "description"])] {
            for original in source.organization.items(list) {
                let is_it = |other: &Resource| other.has_name_of(original);
                if destination.organization.items(list).iter().any(is_it) {
                    continue;
                }
                let mut attributes = original.pick(attributes);
                if attributes["organization-access"].is_object() {
                    attributes["organization-access"] = organization_access(original).0;
                }
                if original.text("default-execution-mode") == "local" {
                    attributes["default-execution-mode"] = json!("local");
                }
                let path = list.of(&destination.organization);
                let created = self.api.create(&path, &body(list.name, &attributes), &is_it).await;
                let id = format!("{}/{}", list.name, original.name());
                let Some(created) = self.record(created, Kind::Error, &id, &[])? else { continue };
                if list == List::PROJECTS {
                    destination.projects.push(created.clone().into());
                }
                destination.organization.push(list, created);
            }
        }
        Ok(())
    }

    /// Copies the variable sets, and the tags and team access of projects.
    pub(crate) async fn shared_settings(&self, pairing: &Pairing<'_>) -> Result<()> {
        for original in &pairing.source.projects {
            if let Some(copy) = pairing.project(original).filter(|copy| is_unused(pairing, copy)) {
                self.tags(List::PROJECT_TAGS, original, copy, &format!("projects/{}", original.name()))
                    .await?;
                self.grants(pairing, List::PROJECT_ACCESS, original, copy).await?;
            }
        }
        for set in pairing.source.sets.iter().filter(|set| !pairing.is_set_name_taken(set)) {
            let (id, holds) = (format!("variable-sets/{}", set.name()), pairing.pending_with_set(set));
            self.record(self.set(pairing, set, &id, &holds).await, Kind::NotCopied, &id, &holds)?;
        }
        Ok(())
    }

    async fn set(&self, pairing: &Pairing<'_>, original: &Object, id: &str, holds: &[&str]) -> Result<()> {
        let copy = match pairing.set(original) {
            Some(copy) => copy.clone(),
            None => self.create_set(pairing, original).await?.into(),
        };
        if !pairing.any_in_use(&|workspace| scope(&copy, workspace).is_some()) {
            self.variables(List::SET_VARIABLES, original, &copy, id, holds).await?;
        }
        let needs_link = |workspace: &&Object| {
            let target = pairing.copy(&workspace.id)?;
            let is_direct = original.all_related("workspaces").any(|id| id == workspace.id);
            let is_missing = scope(original, workspace).is_some() && scope(&copy, target).is_none();
            (is_direct || is_missing).then_some(target.id.as_str())
        };
        let ids: Vec<&str> = pairing.pending.iter().filter_map(needs_link).collect();
        if !ids.is_empty() && !copy.flag("global") {
            let path = format!("varsets/{}/relationships/workspaces", copy.id);
            self.api.post(&path, &to_many("workspaces", &ids)).await?;
        }
        Ok(())
    }

    /// Creates a variable set, omitting any scope that would affect a workspace in use. [`Self::set`] then attaches the
    /// set directly.
    async fn create_set(&self, pairing: &Pairing<'_>, original: &Resource) -> Result<Resource> {
        let description = format!("{} {}", original.text("description"), marker::set_suffix(original));
        let description = description.trim_start();
        let mut attributes = original.pick(&["name", "priority"]);
        attributes["description"] = json!(description);
        let is_empty = !pairing.any_in_use(&|_| true);
        attributes["global"] = json!(original.flag("global") && is_empty);
        let projects: Vec<&str> = original
            .all_related("projects")
            .filter_map(|id| pairing.counterpart(List::PROJECTS, Some(id)))
            .filter(|project| !original.flag("global") && is_unused(pairing, project))
            .map(|project| project.id.as_str())
            .collect();
        let mut related = json!({});
        if !projects.is_empty() {
            related["projects"] = to_many("projects", &projects);
        }
        if let Some(parent) = pairing.counterpart(List::PROJECTS, original.related("parent")) {
            related["parent"] = to_one("projects", &parent.id);
        }
        let path = List::SETS.of(&pairing.destination.organization);
        let body = related_body("varsets", &attributes, &related);
        self.api.create(&path, &body, &|set| set.text("description") == description).await
    }
}

/// Returns whether all of the project's workspaces are still awaiting cutover.
fn is_unused(pairing: &Pairing<'_>, project: &Resource) -> bool {
    !pairing.any_in_use(&|workspace| workspace.related("project") == Some(&project.id))
}
