//! The tags that apply to a workspace or project, including inherited ones.

use std::collections::BTreeMap;

use lifecycle::id::OrganizationId;
use store::TagKind;
use wire::{
    EffectiveTagBinding, EffectiveTagBindingAttributes, EffectiveTagBindingRelationships, ProjectAttributes,
    Relationship,
};

use crate::document::project;
use crate::jsonapi::Result;
use crate::reader::Reader;

/// The tag bindings of the last owner, and those that it inherits from the project before it. Its own values win, except for
/// keys whose overrides are disabled.
pub(crate) async fn effective(
    reader: &Reader,
    organization: OrganizationId,
    owners: &[String],
) -> Result<Vec<EffectiveTagBinding>> {
    let mut of = reader.api.store().tags_of_kind(TagKind::Binding, owners).await?;
    let fixed = reader.api.admin().fixed_tag_keys(organization).await?;
    let mut all = BTreeMap::new();
    for owner in owners {
        for (key, value) in of.remove(owner).unwrap_or_default() {
            if !(fixed.contains(&key) && all.contains_key(&key)) {
                all.insert(key, (owner, value));
            }
        }
    }
    let document = |(key, (owner, value)): (String, (&String, String))| {
        let binding = project::tag_binding(owner, &key, &value);
        let binding = EffectiveTagBinding::new(binding.id, EffectiveTagBindingAttributes { key, value });
        if Some(owner) == owners.last() {
            return binding;
        }
        // go-tfe v1 reads the link, and v2 the relationship.
        let inherited_from = Relationship::one::<ProjectAttributes>(owner);
        binding
            .related(EffectiveTagBindingRelationships { inherited_from })
            .link("inherited-from", format!("/api/v2/projects/{owner}"))
    };
    Ok(all.into_iter().map(document).collect())
}
