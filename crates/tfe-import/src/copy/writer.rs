//! Copies variables, grants and tags, for any type of owner.

use std::cell::RefCell;

use serde_json::{Value, json};

use crate::api::Api;
use crate::document::{Resource, body, related_body, to_one};
use crate::error::Result;
use crate::pairing::Pairing;
use crate::report::{Finding, Kind};
use crate::snapshot::{List, Object};
use crate::{environment, settings};

pub(crate) struct Writer<'a> {
    pub(super) api: &'a Api,
    findings: RefCell<Vec<Finding>>,
}

impl<'a> Writer<'a> {
    pub(crate) fn new(api: &'a Api) -> Self {
        Self { api, findings: RefCell::default() }
    }

    pub(crate) fn into_findings(self) -> Vec<Finding> {
        self.findings.into_inner()
    }

    /// Records a non-fatal error as a finding, so that the other objects are still copied.
    pub(super) fn record<T>(
        &self,
        result: Result<T>,
        kind: Kind,
        id: &str,
        holds: &[&str],
    ) -> Result<Option<T>> {
        match result {
            Err(error) if !error.is_fatal() => {
                self.findings.borrow_mut().push(Finding::new(kind, id, error.to_string()).holding(holds));
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    pub(super) async fn variables(
        &self,
        list: List,
        original: &Object,
        copy: &Object,
        owner: &str,
        holds: &[&str],
    ) -> Result<()> {
        for variable in original.items(list) {
            let is_it = |other: &Resource| settings::same_key(variable, other);
            let Some(value) = settings::readable_value(variable) else { continue };
            if copy.items(list).iter().any(is_it) || environment::refusal(variable).is_some() {
                continue;
            }
            let mut attributes = variable.pick(&["key", "category", "description"]);
            attributes["value"] = json!(value);
            attributes["hcl"] = json!(settings::is_hcl(variable));
            let created = self.api.create(&list.of(copy), &body("vars", &attributes), &is_it).await;
            self.record(created, Kind::NotCopied, &settings::variable_id(owner, variable), holds)?;
        }
        Ok(())
    }

    pub(super) async fn grants(
        &self,
        pairing: &Pairing<'_>,
        list: List,
        original: &Object,
        copy: &Object,
    ) -> Result<()> {
        let (relationship, owners) =
            if list == List::ACCESS { ("workspace", "workspaces") } else { ("project", "projects") };
        for grant in original.items(list) {
            let Some(team) = pairing.counterpart(List::TEAMS, grant.related("team")) else { continue };
            let is_it = |other: &Resource| other.related("team") == Some(&team.id);
            if copy.items(list).iter().any(is_it) {
                continue;
            }
            let related =
                json!({ "team": to_one("teams", &team.id), relationship: to_one(owners, &copy.id) });
            let body = related_body(&format!("team-{owners}"), &settings::access(grant), &related);
            let id = format!("{owners}/{}/team-access/{}", original.name(), team.name());
            self.record(self.api.create(&list.of(copy), &body, &is_it).await, Kind::NotCopied, &id, &[])?;
        }
        Ok(())
    }

    pub(super) async fn tags(&self, list: List, original: &Object, copy: &Object, owner: &str) -> Result<()> {
        let binding =
            |tag: &Resource| json!({ "type": "tag-bindings", "attributes": tag.pick(&["key", "value"]) });
        let tags: Vec<Value> = original.items(list).iter().map(binding).collect();
        if !tags.is_empty() {
            let added = self.api.patch(&list.of(copy), &json!({ "data": tags })).await;
            self.record(added, Kind::NotCopied, &format!("{owner}/tags"), &[])?;
        }
        Ok(())
    }
}
