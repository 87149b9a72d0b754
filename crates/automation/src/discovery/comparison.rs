//! Matches the roots of a commit with a block's workspaces by their identity.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use config::{DiscoverBlock, Discovered, Presence, Root, Scan};

/// The differences between a block's workspaces and a commit.
pub struct Comparison<'a> {
    pub(super) block: &'a DiscoverBlock,
    pub(super) known: &'a BTreeMap<String, Discovered>,
    pub(super) scan: &'a Scan,
    /// The workspaces whose settings have changed, or that the block no longer covers.
    pub(super) updated: Vec<Discovered>,
    /// The roots of the commit that have a workspace already, with its name.
    pub(super) settled: Vec<(&'a Root, &'a str)>,
    pub(super) vanished: Vec<&'a Discovered>,
    pub(super) newcomers: Vec<&'a Root>,
}

impl<'a> Comparison<'a> {
    /// `explicit` has the directories with a block of their own.
    pub fn new(
        block: &'a DiscoverBlock,
        explicit: &BTreeSet<&str>,
        known: &'a BTreeMap<String, Discovered>,
        scan: &'a Scan,
    ) -> Self {
        let is_covered = |directory: &str| block.selector.covers(directory) && !explicit.contains(directory);
        let mut open: HashMap<_, _> = scan
            .roots
            .iter()
            .filter(|root| is_covered(&root.id.directory))
            .map(|root| (&root.id, root))
            .collect();
        let (mut updated, mut vanished, mut frozen) = (Vec::new(), Vec::new(), HashSet::new());
        let of_explicit = scan.roots.iter().filter(|root| explicit.contains(root.id.directory.as_str()));
        let mut settled: Vec<_> = of_explicit.map(|root| (root, root.id.directory.as_str())).collect();
        for one in known.values().filter(|one| one.presence == Presence::Present) {
            let directory = one.root.id.directory.as_str();
            if !is_covered(directory) {
                updated.push(Discovered { presence: Presence::Left, ..one.clone() });
            } else if is_unreadable(scan, directory) {
                // A syntax error hides the backend and the variables, and must not change what the workspace is.
                frozen.insert(directory);
                settled.push((&one.root, &one.name));
            } else if let Some(root) = open.remove(&one.root.id) {
                settled.push((root, &one.name));
                let root = continued(&one.root, root);
                updated.extend((root != one.root).then(|| Discovered { root, ..one.clone() }));
            } else {
                vanished.push(one);
            }
        }
        let mut newcomers: Vec<_> =
            open.into_values().filter(|root| !frozen.contains(root.id.directory.as_str())).collect();
        newcomers.sort_by_key(|root| &root.id);
        Self { block, known, scan, updated, settled, vanished, newcomers }
    }

    /// Whether a root was added or removed. If not, default facts will do.
    pub const fn needs_facts(&self) -> bool {
        !self.vanished.is_empty() || !self.newcomers.is_empty()
    }
}

fn is_unreadable(scan: &Scan, directory: &str) -> bool {
    let stacks =
        directory.match_indices(".terragrunt-stack").map(|(start, name)| &directory[..start + name.len()]);
    stacks.chain([directory]).any(|path| scan.unreadable.contains(path))
}

/// The new settings of a root. A Terraform workspace that was only assumed stays, because it selects the state.
pub(super) fn continued(old: &Root, new: &Root) -> Root {
    if old.is_declared || new.is_declared || old.terraform_workspace == new.terraform_workspace {
        return new.clone();
    }
    Root {
        terraform_workspace: old.terraform_workspace.clone(),
        location: old.location.clone(),
        ..new.clone()
    }
}
