//! Reads the workspace and project relationships of a request body.

use store::Link;
use wire::Related;

use crate::jsonapi::Result;
use crate::reader::Reader;

impl Reader {
    /// Returns the new targets of a link that holds both workspaces and projects, given the names of the two
    /// relationships. One that the body omits keeps its targets. Returns `None` if it omits both.
    pub(super) async fn link_targets(
        &self,
        link: Link,
        owner: String,
        [workspaces, projects]: [&str; 2],
        related: &Related,
    ) -> Result<Option<Vec<String>>> {
        let given: Vec<_> = [(workspaces, "ws-"), (projects, "prj-")]
            .into_iter()
            .filter_map(|(name, prefix)| Some((prefix, related.get(name)?.ids())))
            .collect();
        if given.is_empty() {
            return Ok(None);
        }
        let mut targets = self.api.store().linked(link, [&owner]).await?.remove(&owner).unwrap_or_default();
        targets.retain(|id| !given.iter().any(|(prefix, _)| id.starts_with(prefix)));
        targets.extend(given.into_iter().flat_map(|(_, ids)| ids));
        Ok(Some(targets))
    }
}
