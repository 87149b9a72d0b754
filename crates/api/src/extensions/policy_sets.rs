//! The policy sets of the config file, which have no records.

use lifecycle::OrganizationPermissionSet;
use lifecycle::id::OrganizationId;
use wire::ConfiguredPolicySet;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnOrganization, Plain};

/// Lists the sets in file order. Only the config file's organization has any.
pub(super) async fn configured(
    on: OnOrganization,
    _: AuthorizedRequest,
) -> Result<Plain<Vec<ConfiguredPolicySet>>> {
    let is_visible = on.reader.visible_patterns(OrganizationPermissionSet::MANAGE_POLICIES).await?;
    let config = on.reader.api.engine().config();
    let of_file = config.policy_sets.values().filter(|_| on.id == OrganizationId::CONFIG_FILE);
    let shown = of_file.map(|set| ConfiguredPolicySet {
        name: set.name.clone(),
        workspaces: set
            .workspaces
            .iter()
            .map(|pattern| pattern.as_str().to_owned())
            .filter(&is_visible)
            .collect(),
    });
    Ok(Plain(shown.collect()))
}
