//! Prepares locked workspaces, and links them to each other.

use serde_json::{Value, json};

use super::writer::Writer;
use crate::api::Api;
use crate::declared::is_declared;
use crate::document::{Resource, body, elements, related_body, to_many, to_one};
use crate::error::{Result, ensure};
use crate::pairing::Pairing;
use crate::report::Kind;
use crate::snapshot::{List, Object};
use crate::{marker, settings};

impl Writer<'_> {
    pub(crate) async fn workspace(
        &self,
        source: &Api,
        pairing: &Pairing<'_>,
        original: &Object,
    ) -> Result<()> {
        if pairing.is_name_taken(original) {
            return Ok(());
        }
        let id = format!("workspaces/{}", original.name());
        let prepared = self.prepare(source, pairing, original, &id).await;
        self.record(prepared, Kind::Error, &id, &[original.name()]).map(drop)
    }

    async fn prepare(&self, source: &Api, pairing: &Pairing<'_>, original: &Object, id: &str) -> Result<()> {
        if let Some(copy) = pairing.copy(&original.id).filter(|copy| is_declared(copy)) {
            return marker::lock(self.api, copy, marker::DESTINATION_LOCK).await.map(drop);
        }
        let mut related = json!({});
        let project = original.related("project");
        match pairing.counterpart(List::PROJECTS, project) {
            Some(project) => related["project"] = to_one("projects", &project.id),
            None => ensure(project.is_none(), "its project could not be read or created")?,
        }
        let copy = match pairing.copy(&original.id) {
            Some(copy) => copy.clone(),
            None => {
                // Set the real name and tags only after locking, so that no `cloud` block can select the workspace
                // earlier.
                let name = format!("importing-{}", original.id);
                let attributes = json!({
                    "name": name,
                    "source-name": marker::UNFINISHED,
                    "source-url": source.url(&marker::path(original))?.as_str(),
                });
                let list = List::WORKSPACES.of(&pairing.destination.organization);
                // The whole list cannot be paged while other workspaces are being created.
                let list = format!("{list}?search%5Bname%5D={name}");
                let is_it = |other: &Resource| marker::original_id(other) == Some(&original.id);
                self.api.create(&list, &body("workspaces", &attributes), &is_it).await?.into()
            }
        };
        if !marker::has_lock(&copy, marker::DESTINATION_LOCK) {
            marker::lock(self.api, &copy, marker::DESTINATION_LOCK).await?;
        }
        let path = marker::path(&copy);
        let attributes = settings::passive(original, pairing.pool(original));
        self.api.patch(&path, &related_body("workspaces", &attributes, &related)).await?;

        let tag = |name| json!({ "type": "tags", "attributes": { "name": name } });
        let names: Vec<Value> = elements(&original.attributes["tag-names"]).iter().map(tag).collect();
        if !names.is_empty() {
            self.api.post(&format!("{path}/relationships/tags"), &json!({ "data": names })).await?;
        }
        self.tags(List::TAGS, original, &copy, id).await?;
        self.variables(List::VARIABLES, original, &copy, id, &[original.name()]).await?;
        self.grants(pairing, List::ACCESS, original, &copy).await
    }

    /// Copies remote state consumers and run triggers. A migrated workspace only gains links to unmigrated ones.
    pub(crate) async fn links(&self, pairing: &Pairing<'_>, original: &Object) -> Result<()> {
        let Some(copy) = pairing.copy(&original.id).filter(|copy| !is_declared(copy)) else { return Ok(()) };
        let consumers = original.items(List::CONSUMERS).iter().filter_map(|one| pairing.copy(&one.id));
        let ids: Vec<&str> =
            consumers.filter(|other| may_link(copy, other)).map(|one| one.id.as_str()).collect();
        let (path, consumers) = (List::CONSUMERS.of(copy), to_many("workspaces", &ids));
        let link = async {
            if !marker::is_finished(copy) {
                return self.api.patch(&path, &consumers).await;
            }
            if !ids.is_empty() {
                self.api.post(&path, &consumers).await?;
            }
            add_triggers(self.api, pairing, original, copy).await
        };
        let id = format!("workspaces/{}", original.name());
        self.record(link.await, Kind::Error, &id, &[original.name()]).map(drop)
    }
}

/// A link between two moved workspaces is not restored, because a user may have removed it.
fn may_link(one: &Resource, other: &Resource) -> bool {
    !marker::is_finished(one) || !marker::is_finished(other)
}

pub(crate) async fn add_triggers(
    api: &Api,
    pairing: &Pairing<'_>,
    original: &Object,
    copy: &Resource,
) -> Result<()> {
    let triggers = original.items(List::TRIGGERS).iter();
    let upstreams = triggers.filter_map(|trigger| pairing.copy(trigger.related("sourceable")?));
    for upstream in upstreams.filter(|upstream| may_link(copy, upstream)) {
        let related = json!({ "sourceable": to_one("workspaces", &upstream.id) });
        let is_it = |trigger: &Resource| trigger.related("sourceable") == Some(&upstream.id);
        api.create(&List::TRIGGERS.of(copy), &related_body("run-triggers", &json!({}), &related), &is_it)
            .await?;
    }
    Ok(())
}
