//! Notices that a plan destroys a real object that another workspace manages, or is about to.
//!
//! Objects are known by the keys that the `inventory` crate gives them. These types are stored as JSON.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::id::WorkspaceId;
use crate::names::HIDDEN;

const MAX_LISTED: usize = 5;

/// Why another workspace may still need an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ground {
    /// Its state has the object.
    Manages,
    /// Its plan imports the object.
    Imports,
    /// The plan is of an earlier release, which found claims in another way, or not at all.
    BeforeUpgrade,
}

/// Another workspace's claim to objects that a plan destroys or replaces.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// Why it may need them.
    pub ground: Ground,
    /// `None` if it is not known.
    pub workspace: Option<WorkspaceId>,
    /// Their addresses in the plan, with secrets masked.
    pub addresses: Vec<String>,
}

impl Claim {
    /// The warning, phrased to follow "because". `name` is that of the other workspace.
    pub fn warning(&self, name: &str) -> String {
        let other = if name == HIDDEN { "another workspace".to_owned() } else { format!("workspace {name}") };
        let claim = match self.ground {
            Ground::Manages => format!("which {other} also manages"),
            Ground::Imports => format!("which {other} imports"),
            Ground::BeforeUpgrade => {
                return "the plan destroys resources that other workspaces may need, and was made before an upgrade".to_owned();
            }
        };
        let addresses = text::some_listed(&self.addresses, MAX_LISTED, "and");
        format!("the plan destroys {}, {claim}", text::escaped(&addresses))
    }
}

/// The objects that one plan imports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Import {
    /// The plan's workspace.
    pub workspace: WorkspaceId,
    /// When the plan ended.
    pub at: Timestamp,
    /// Whether its run has yet to end.
    pub is_unfinished: bool,
    /// Their keys.
    pub objects: BTreeSet<String>,
}

/// What a plan destroys or replaces, and who else claims it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Destruction {
    /// The address of each object, by each of its keys.
    pub objects: BTreeMap<String, String>,
    /// The plan shows these even after they have ended.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub claims: Vec<Claim>,
}

impl Destruction {
    /// Whether the plan destroys no real object.
    pub fn is_empty(&self) -> bool {
        self.objects.is_empty()
    }

    /// Adds a claim to those of these objects that the plan destroys, unless the workspace already has one.
    fn claim<'k>(&mut self, ground: Ground, workspace: WorkspaceId, keys: impl IntoIterator<Item = &'k str>) {
        let workspace = Some(workspace);
        let mut addresses = BTreeSet::from_iter(keys.into_iter().filter_map(|key| self.objects.get(key)));
        for earlier in self.claims.iter().filter(|claim| claim.workspace == workspace) {
            for address in &earlier.addresses {
                addresses.remove(address);
            }
        }
        if !addresses.is_empty() {
            let addresses = addresses.into_iter().cloned().collect();
            self.claims.push(Claim { ground, workspace, addresses });
        }
    }

    /// Adds the claims of other workspaces' imports that are unfinished, or were planned after this run was queued.
    pub fn add_imports(&mut self, own: WorkspaceId, queued_at: Timestamp, imports: &[Import]) {
        self.add_related(own, imports.iter().filter(|one| one.is_unfinished || one.at >= queued_at));
    }

    /// Adds the claims of these imports of other workspaces, whatever has become of their runs.
    pub fn add_related<'i>(&mut self, own: WorkspaceId, imports: impl IntoIterator<Item = &'i Import>) {
        for import in imports.into_iter().filter(|one| one.workspace != own) {
            self.claim(Ground::Imports, import.workspace, import.objects.iter().map(String::as_str));
        }
    }

    /// Adds the claim of a workspace whose state has these keys. Unless a key `is_unique`, it may be an equal name in another
    /// account. An object gets into a second state by an import, so such a key counts only after one.
    pub fn add_state<'k>(
        &mut self,
        own: WorkspaceId,
        other: WorkspaceId,
        keys: impl IntoIterator<Item = &'k str>,
        is_unique: fn(&str) -> bool,
        imports: &[Import],
    ) {
        let of_both = imports.iter().filter(|one| [own, other].contains(&one.workspace));
        let imported =
            BTreeSet::from_iter(of_both.flat_map(|one| &one.objects).filter_map(|key| self.objects.get(key)));
        let was_imported =
            |key: &str| self.objects.get(key).is_some_and(|address| imported.contains(address));
        let shared = Vec::from_iter(
            keys.into_iter().filter(|key| other != own && (is_unique(key) || was_imported(key))),
        );
        self.claim(Ground::Manages, other, shared);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `app`, whose plan it is, and two others.
    fn workspaces() -> [WorkspaceId; 3] {
        [1, 2, 3].map(|byte| WorkspaceId::from_entropy([byte; 16]))
    }

    fn destruction() -> Destruction {
        let objects = [("unique", "bucket.logs"), ("name", "role.app")];
        Destruction { objects: objects.map(|(key, at)| (key.into(), at.into())).into(), claims: Vec::new() }
    }

    fn import(workspace: WorkspaceId, key: &str) -> Import {
        Import { workspace, at: Timestamp::MIN, is_unfinished: false, objects: [key.to_owned()].into() }
    }

    fn warnings(destruction: &Destruction) -> Vec<String> {
        destruction.claims.iter().map(|claim| claim.warning("storage")).collect()
    }

    #[test]
    fn equal_name_counts_only_if_one_of_the_two_has_imported_it() {
        let [app, storage, dev] = workspaces();
        for (other, importer, expected) in [
            (storage, dev, Some("bucket.logs")),
            (storage, storage, Some("bucket.logs and role.app")),
            (storage, app, Some("bucket.logs and role.app")),
            (app, app, None),
        ] {
            let mut plan = destruction();
            let imports = [import(importer, "name")];
            plan.add_state(app, other, ["unique", "name", "kept"], |key| key != "name", &imports);
            let expected =
                expected.map(|all| format!("the plan destroys {all}, which workspace storage also manages"));
            assert_eq!(warnings(&plan), Vec::from_iter(expected));
        }
    }

    #[test]
    fn import_under_one_key_counts_for_the_objects_other_keys() {
        let [app, storage, _] = workspaces();
        let mut plan = destruction();
        plan.objects.insert("id".into(), "bucket.logs".into());
        plan.add_state(app, storage, ["id", "name"], |_| false, &[import(app, "unique")]);
        assert_eq!(warnings(&plan), ["the plan destroys bucket.logs, which workspace storage also manages"]);
    }

    #[test]
    fn import_counts_while_unfinished_or_if_it_is_newer_than_the_run() {
        let [app, storage, _] = workspaces();
        let old = import(storage, "name");
        for (one, counts) in [
            (old.clone(), false),
            (Import { is_unfinished: true, ..old.clone() }, true),
            (Import { at: Timestamp::MAX, ..old }, true),
            (Import { is_unfinished: true, ..import(app, "name") }, false),
            (Import { is_unfinished: true, ..import(storage, "kept") }, false),
        ] {
            let mut plan = destruction();
            plan.add_imports(app, Timestamp::UNIX_EPOCH, std::slice::from_ref(&one));
            assert_eq!(!plan.claims.is_empty(), counts, "{one:?}");
        }
    }

    #[test]
    fn workspace_claims_each_object_once() {
        let [_, storage, _] = workspaces();
        let mut plan = destruction();
        plan.claim(Ground::Manages, storage, ["unique"]);
        plan.claim(Ground::Imports, storage, ["unique", "name"]);
        plan.claim(Ground::Manages, storage, ["name"]);
        let expected = [
            "the plan destroys bucket.logs, which workspace storage also manages",
            "the plan destroys role.app, which workspace storage imports",
        ];
        assert_eq!(warnings(&plan), expected);
        assert_eq!(
            plan.claims[1].warning(HIDDEN),
            "the plan destroys role.app, which another workspace imports"
        );
    }
}
