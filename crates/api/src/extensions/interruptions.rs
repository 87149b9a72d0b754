//! The workspaces that pushes do not reach.

use std::collections::BTreeSet;

use store::Visibility;
use wire::Interruption;

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, InOrganization, Plain};

pub(super) async fn list(on: InOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<Interruption>>> {
    let InOrganization { reader, id, .. } = on;
    let mut all = reader.api.watcher().interruptions().await?;
    if !all.is_empty() && !matches!(reader.user.visible(id), Visibility::All) {
        let affected: Vec<_> = all.iter().flat_map(|(_, one)| one.workspaces.iter().copied()).collect();
        let mut visible = reader.visible_of(affected).await?;
        visible.retain(|_, workspace| workspace.organization == id);
        for (_, one) in &mut all {
            one.workspaces.retain(|workspace| visible.contains_key(workspace));
        }
    }
    let shown = all.into_iter().filter_map(|(repository, one)| {
        let ids: BTreeSet<_> = one.workspaces.iter().map(ToString::to_string).collect();
        (!ids.is_empty()).then(|| Interruption::new(repository, one.since, one.reason, ids))
    });
    Ok(Plain(shown.collect()))
}
