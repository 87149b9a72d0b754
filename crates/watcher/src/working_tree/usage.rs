//! Finds the roots that are known not to use the providers of an upgrade. All others rehearse it.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use engine::Engine;
use engine::repositories::Git;
use lifecycle::id::WorkspaceId;
use lifecycle::upgrade::Upgrade;
use store::{Inventory, Store, Visibility};

const INDEX_TIME_LIMIT: Duration = Duration::from_secs(10);
const LOCK_FILE: &str = ".terraform.lock.hcl";

/// What the search index says about an upgrade.
pub(super) struct Usage {
    upgrade: Upgrade,
    /// The workspaces whose entry is current, and has none of the providers.
    unused: HashSet<WorkspaceId>,
}

impl Usage {
    pub(super) async fn load(
        engine: &Engine,
        store: &Store,
        visible: &Visibility,
        upgrade: Upgrade,
    ) -> Result<Self, store::Error> {
        let outdated = engine.update_search_index(visible, INDEX_TIME_LIMIT).await?;
        let mut unused = HashSet::new();
        let mut each = |id, Inventory { components, .. }| {
            // An entry without an engine comes from no successful run, and from no state.
            unused.extend(
                (components.starts_with("engine ") && !names_provider(&upgrade, &components)).then_some(id),
            );
        };
        // PostgreSQL sends the resources only if they have this term.
        store.scan_inventories(visible, "provider ", &mut each).await?;
        Ok(Self { upgrade, unused: &unused - &HashSet::from_iter(outdated) })
    }

    /// Those of these workspaces whose directory has no lock file with one of the providers either.
    pub(super) async fn unused_among(
        &self,
        mirror: &dyn Git,
        commit: &str,
        mut roots: Vec<(WorkspaceId, &str)>,
    ) -> Result<HashSet<WorkspaceId>, git_mirror::Error> {
        roots.retain(|(id, _)| self.unused.contains(id));
        let mut unused = HashSet::new();
        if roots.is_empty() {
            return Ok(unused);
        }
        let files = mirror.files(commit, "").await?;
        let lock_files =
            files.iter().filter_map(|(path, object)| Some((path.strip_suffix(LOCK_FILE)?, object)));
        let lock_files = HashMap::<_, _>::from_iter(lock_files);
        // Most roots have the same file.
        let mut is_locked = HashMap::new();
        for (id, directory) in roots {
            let prefix = if directory.is_empty() { String::new() } else { format!("{directory}/") };
            let object = lock_files.get(prefix.as_str());
            if let Some(object) = object.filter(|object| !is_locked.contains_key(object)) {
                is_locked.insert(object, names_provider(&self.upgrade, &mirror.file_text(object).await?));
            }
            unused.extend((object.and_then(|object| is_locked.get(object)) != Some(&true)).then_some(id));
        }
        Ok(unused)
    }
}

/// Reads a lock file or an entry of the index. In both, a provider's line starts with that word and its address.
fn names_provider(upgrade: &Upgrade, text: &str) -> bool {
    let addresses = text
        .lines()
        .filter_map(|line| line.trim_start().strip_prefix("provider ")?.split_whitespace().next());
    addresses.map(|address| address.trim_matches('"')).any(|address| upgrade.covers(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_provider_is_found_in_a_lock_file_and_in_the_index() {
        let names = |text| names_provider(&Upgrade { providers: vec!["aws".into()], lock_file: false }, text);
        assert!(names("# Comment\n\nprovider \"registry.terraform.io/hashicorp/aws\" {\n"));
        assert!(names("engine tofu 1.11.5\nprovider registry.opentofu.org/hashicorp/aws 5.1.0\n"));
        assert!(!names(
            "provider registry.terraform.io/hashicorp/awscc 1.0.0\nmodule vpc acme/vpc/aws 5.0.0\n"
        ));
    }
}
