//! The tags that apply to a workspace or project, including inherited ones.

use std::collections::BTreeMap;

use lifecycle::id::OrganizationId;
use wire::{EffectiveTagBinding, EffectiveTagBindingAttributes};

use crate::document::project;
use crate::jsonapi::Result;
use crate::reader::Reader;

/// The tags of all of these together. What stands later wins, but for keys that are fixed in a project.
pub(crate) async fn effective(
    reader: &Reader,
    organization: OrganizationId,
    owners: &[String],
) -> Result<Vec<EffectiveTagBinding>> {
    let mut of = reader.api.store().tags(owners).await?;
    let fixed = reader.api.engine().fixed_tag_keys(organization).await?;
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
        EffectiveTagBinding::new(binding.id, EffectiveTagBindingAttributes { key, value })
    };
    Ok(all.into_iter().map(document).collect())
}
