//! Finds the workspaces that may use a plan's state under another location. See [`lifecycle::shared_state`].

use std::collections::BTreeMap;

use lifecycle::baseline::{Baseline, StateIdentity};
use lifecycle::id::WorkspaceId;
use lifecycle::shared_state::{Holder, Read};
use store::{BackendLocation, Store};

use super::binding::name_for;

/// Returns [`lifecycle::baseline::Basis::shared_with`] for a plan that has read `state` at `location`.
pub(crate) async fn with(
    store: &Store,
    id: WorkspaceId,
    baseline: &Baseline,
    location: &BackendLocation,
    state: &StateIdentity,
) -> Result<BTreeMap<String, String>, store::Error> {
    let mut names = BTreeMap::new();
    let Some(lineage) = state.lineage.as_deref().filter(|lineage| !lineage.is_empty()) else {
        return Ok(names);
    };
    let own = location.fingerprint.to_string();
    let read = Read {
        holder: Holder { backend: &location.parts.backend, location: &own, baseline },
        lineage,
        is_adopted: state.has_resources && store.state_binding(id).await?.backend.is_none(),
    };
    for (other, bound, baseline) in &store.possible_holders(id, lineage).await? {
        let location = bound.fingerprint.to_string();
        if let Some(pair) =
            read.doubt_about(Holder { backend: &bound.parts.backend, location: &location, baseline })
        {
            names.insert(pair, name_for(store, *other, &store.workspace(id).await?).await?);
        }
    }
    Ok(names)
}
