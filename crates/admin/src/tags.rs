//! Tags of workspaces and projects, and the keys that an organization reserves.

use std::collections::{BTreeMap, BTreeSet};

use engine::Refusal;
use lifecycle::id::{OrganizationId, ProjectId, ReservedTagKeyId, WorkspaceId};
use lifecycle::names::{MAX_TAG_BYTES, check_overrides, is_tag_key};
use store::{Object, ObjectFilter, Relink, ReservedTagKey, TagKind, Workspace};

use crate::Admin;

impl Admin {
    /// Changes the tag bindings of a workspace or a project.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] for a value that the project of the workspace has fixed.
    pub async fn change_tags(
        &self,
        owner: impl ToString + Send,
        tags: BTreeMap<String, String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        let owner = owner.to_string();
        if let Ok(project) = owner.parse::<ProjectId>() {
            self.refuse_file_managed(project)?;
        }
        self.protect_file_tags(&owner, TagKind::Binding, &tags, how)?;
        if how != Relink::Remove
            && let Ok(workspace) = owner.parse::<WorkspaceId>()
        {
            let workspace = self.store().workspace(workspace).await?;
            self.check_tags(workspace.organization, workspace.project, &tags).await?;
        }
        let bindings =
            tags.iter().map(|(key, value)| format!("{key}={value}").trim_end_matches('=').to_owned());
        store::audit_fact("tags", Vec::from_iter(bindings));
        Ok(self.store().change_tags(owner, tags, how).await?)
    }

    /// Changes the tag names of a workspace.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] for a name that is a key whose value the project has fixed.
    pub async fn change_tag_names(
        &self,
        workspace: &Workspace,
        names: &BTreeSet<String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        self.protect_file_tags(&workspace.id.to_string(), TagKind::Name, &without_values(names), how)?;
        if how != Relink::Remove {
            self.check_tag_names(workspace.organization, workspace.project, names).await?;
        }
        store::audit_fact("tags", Vec::from_iter(names.iter().cloned()));
        Ok(self.store().change_tag_names(workspace.id, names, how).await?)
    }

    /// Policies see a name as a key with an empty value, so it must not hide a fixed value either.
    pub(crate) async fn check_tag_names(
        &self,
        organization: OrganizationId,
        project: ProjectId,
        names: &BTreeSet<String>,
    ) -> Result<(), Refusal> {
        self.check_tags(organization, project, &without_values(names)).await
    }

    /// Removes tag names from every workspace in an organization.
    pub async fn remove_tags(&self, organization: OrganizationId, keys: Vec<String>) -> Result<(), Refusal> {
        self.protect_file_tag_names(organization, &keys)?;
        store::audit_fact("tags", keys.clone());
        Ok(self.store().remove_tags(organization, keys).await?)
    }

    /// Returns the reserved tag keys whose project value workspaces cannot override.
    pub async fn fixed_tag_keys(&self, organization: OrganizationId) -> Result<BTreeSet<String>, Refusal> {
        let reserved: Vec<Object<ReservedTagKey>> =
            self.store().all_matching(&ObjectFilter::within(organization)).await?;
        let fixed = reserved.into_iter().filter(|key| key.data.disable_overrides);
        Ok(fixed.filter_map(|key| key.name).collect())
    }

    /// Rejects workspace tags that override a fixed project tag.
    pub(crate) async fn check_tags(
        &self,
        organization: OrganizationId,
        project: ProjectId,
        tags: &BTreeMap<String, String>,
    ) -> Result<(), Refusal> {
        let mut fixed = self.fixed_tag_keys(organization).await?;
        fixed.retain(|key| tags.contains_key(key));
        if fixed.is_empty() {
            return Ok(());
        }
        let of_project = self.store().tags([project]).await?.remove(&project.to_string());
        check_overrides(tags, &of_project.unwrap_or_default(), |key| fixed.contains(key))
            .map_err(|detail| Refusal::Invalid { pointer: "/data", detail })
    }

    /// Reserves a tag key.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the key is invalid or already reserved.
    pub async fn reserve_tag_key(
        &self,
        organization: OrganizationId,
        key: &str,
        disable_overrides: bool,
    ) -> Result<Object<ReservedTagKey>, Refusal> {
        let key = reservable(key)?;
        let data = ReservedTagKey { disable_overrides };
        let new = Object::new(organization, organization, Some(key), data, self.engine.now());
        self.create_object(new).await.map_err(map_key_conflict)
    }

    /// Changes a key that is reserved.
    ///
    /// # Errors
    /// As for [`reserve_tag_key`](Self::reserve_tag_key).
    pub async fn change_reserved_tag_key(
        &self,
        id: ReservedTagKeyId,
        key: &str,
        disable_overrides: bool,
    ) -> Result<Object<ReservedTagKey>, Refusal> {
        let key = reservable(key)?;
        let change = move |reserved: &mut Object<ReservedTagKey>| {
            reserved.name = Some(key);
            reserved.data = ReservedTagKey { disable_overrides };
            Ok(())
        };
        self.update_object(id, change).await.map_err(map_key_conflict)
    }
}

fn without_values(names: &BTreeSet<String>) -> BTreeMap<String, String> {
    names.iter().map(|name| (name.clone(), String::new())).collect()
}

const KEY: &str = "/data/attributes/key";

fn reservable(key: &str) -> Result<String, Refusal> {
    let key = key.trim();
    if is_tag_key(key) && !key.contains([' ', '/']) {
        return Ok(key.to_owned());
    }
    let detail = format!(
        "Key is invalid: a reserved key has 1 to {MAX_TAG_BYTES} characters, and no comma, space or slash among them"
    );
    Err(Refusal::Invalid { pointer: KEY, detail })
}

/// Maps a duplicate-name error to the `key` attribute.
fn map_key_conflict(refusal: Refusal) -> Refusal {
    match refusal {
        Refusal::Invalid { pointer: "/data/attributes/name", .. } => {
            let detail = "Key has already been taken: it is reserved already".to_owned();
            Refusal::Invalid { pointer: KEY, detail }
        }
        other => other,
    }
}
