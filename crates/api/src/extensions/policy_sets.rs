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
    let of_file =
        Vec::from_iter(config.policy_sets.values().filter(|_| on.id == OrganizationId::CONFIG_FILE));
    let projects = of_file.iter().flat_map(|set| set.projects.clone()).collect();
    let projects = on.reader.visible_projects(projects).await?;
    let shown = of_file.into_iter().filter_map(|set| {
        let patterns = set.workspaces.iter().map(|pattern| pattern.as_str().to_owned());
        let shown = ConfiguredPolicySet {
            name: set.name.clone(),
            workspaces: patterns.filter(&is_visible).collect(),
            projects: set.projects.iter().filter(|name| projects.contains(name)).cloned().collect(),
        };
        // Its name could give away another team's project.
        (set.projects.is_empty() || !shown.projects.is_empty() || !shown.workspaces.is_empty())
            .then_some(shown)
    });
    Ok(Plain(shown.collect()))
}
