//! Searches the inventories of the workspaces that the caller may read.

use std::time::Duration;

use inventory::Query;
use wire::{SearchMatch, SearchResult};

use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{Action, AuthorizedRequest, InOrganization, Plain};

pub(super) const PARAMETERS: [Parameter; 2] = [
    Parameter::required("q", "Words that must all occur in one address, provider, module or engine version."),
    Parameter::new("limit", "How many matches to list for each workspace. The default is 10."),
];

const INDEX_TIME_LIMIT: Duration = Duration::from_secs(10);
/// Further matches are only counted.
const MAX_LISTED: usize = 50_000;

pub(super) async fn search(
    InOrganization { reader, id, .. }: InOrganization,
    ask: AuthorizedRequest,
) -> Result<Plain<SearchResult>> {
    let query = Query::new(ask.query.get("q").unwrap_or_default())
        .map_err(|error| ApiError::bad_parameter("q", error.to_string()))?;
    let (limit, visible) = (ask.query.number::<usize>("limit")?.unwrap_or(10), reader.user.visible(id));
    let outdated = reader.api.engine().update_search_index(&visible, INDEX_TIME_LIMIT).await?;
    let (mut found, mut left) = (Vec::new(), MAX_LISTED);
    let mut each = |workspace, inventory: store::Inventory| {
        let [components, resources] =
            [inventory.components, inventory.resources].map(|lines| query.find(&lines, limit.min(left)));
        left = left.saturating_sub(components.0.len() + resources.0.len());
        found.extend((components.1 + resources.1 > 0).then_some((workspace, components, resources)));
    };
    reader.api.store().scan_inventories(&visible, query.longest_word(), &mut each).await?;

    let ids: Vec<_> = found.iter().map(|(id, ..)| *id).chain(outdated.iter().copied()).collect();
    let workspaces = reader.visible_of(ids).await?;
    let mut result = SearchResult::default();
    for (id, (mut matches, mut count), resources) in found {
        let Some(workspace) = workspaces.get(&id) else { continue };
        let first_resource = matches.len();
        if reader.user.access(workspace).allows(Action::ViewState) {
            matches.extend(resources.0);
            count += resources.1;
        }
        matches.truncate(limit);
        result.workspaces.extend((count > 0).then(|| SearchMatch {
            workspace: workspace.name.clone(),
            matches,
            first_resource,
            count,
        }));
    }
    result.workspaces.sort_by(|one, other| one.workspace.cmp(&other.workspace));
    result.unindexed.extend(outdated.iter().filter_map(|id| Some(workspaces.get(id)?.name.clone())));
    result.unindexed.sort();
    Ok(Plain(result))
}
