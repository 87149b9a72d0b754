//! The workspaces whose pushes or statuses are interrupted.

use std::collections::BTreeSet;

use engine::repositories::Flow;
use lifecycle::id::OrganizationId;
use store::Visibility;
use wire::Interruption;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};
use crate::reader::Reader;

pub(super) async fn list(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<Interruption>>> {
    Ok(Plain(visible(&on.reader, on.id).await?))
}

pub(crate) async fn visible(reader: &Reader, id: OrganizationId) -> Result<Vec<Interruption>> {
    let mut all = Vec::new();
    for flow in [Flow::Pushes, Flow::Statuses] {
        let found = reader.api.watcher().interruptions(flow).await?;
        all.extend(found.into_iter().map(|(repository, one)| ((repository, flow), one)));
    }
    if !all.is_empty() && !matches!(reader.user.visible(id), Visibility::All) {
        let affected: Vec<_> = all.iter().flat_map(|(_, one)| one.workspaces.iter().copied()).collect();
        let mut visible = reader.visible_of(affected).await?;
        visible.retain(|_, workspace| workspace.organization == id);
        for (_, one) in &mut all {
            one.workspaces.retain(|workspace| visible.contains_key(workspace));
        }
    }
    let shown = all.into_iter().filter_map(|((repository, flow), one)| {
        let ids: BTreeSet<_> = one.workspaces.iter().map(ToString::to_string).collect();
        let shown = Interruption {
            repository,
            since: one.since,
            reason: one.reason,
            workspaces: ids,
            only_statuses: flow == Flow::Statuses,
        };
        (!shown.workspaces.is_empty()).then_some(shown)
    });
    Ok(shown.collect())
}
