//! Tests of what added, moved and removed roots mean.

use std::collections::{BTreeMap, BTreeSet};

use config::{Config, Discovered, Presence, Root, RootId, Scan, SystemHost};
use vcs_types::{GitName, Tip};

use super::{Comparison, Existing, Facts};

/// `DIRECTORY[:ENVIRONMENT][@LOCATION]`, below `live`.
fn root(text: &str) -> Root {
    let (text, location) =
        text.split_once('@').map_or((text, None), |(text, location)| (text, Some(location.to_owned())));
    let (directory, environment) = text.split_once(':').unwrap_or((text, ""));
    let var_files = Vec::from_iter((!environment.is_empty()).then(|| format!("{environment}.tfvars")));
    Root {
        id: RootId { directory: format!("live/{directory}"), environment: environment.into() },
        var_files,
        location,
        ..Root::default()
    }
}

/// One block over a series of commits. Every workspace gets resources.
#[derive(Default)]
struct Repository {
    known: BTreeMap<String, Discovered>,
    conflicts: Vec<String>,
    others: Vec<Existing>,
}

impl Repository {
    fn with(roots: &[&str]) -> Self {
        let mut repository = Self::default();
        repository.commit(roots, |_, facts| facts.before = None);
        repository
    }

    fn commit(&mut self, roots: &[&str], adjust: impl FnOnce(&mut Scan, &mut Facts)) -> String {
        let text = "organization = \"a\"\nworkspace \"p\" {\n discover = \"live/**\"\n source \"git\" { url = \"https://h/r\" }\n}";
        let config = Config::parse(text, "/a.hcl".as_ref(), &SystemHost).unwrap().config;
        let mut roots: Vec<_> = roots.iter().map(|text| root(text)).collect();
        roots.sort_by(|one: &Root, other| one.id.cmp(&other.id));
        let mut scan = Scan {
            known: self.known.values().collect(),
            directories: roots.iter().map(|root| root.id.directory.clone()).collect(),
            roots,
            ..Scan::default()
        };
        let stored = self.known.values().map(|one| Existing {
            name: one.name.clone(),
            is_removed: one.presence != Presence::Present,
            has_resources: true,
            ..Existing::default()
        });
        let mut facts = Facts {
            workspaces: stored.chain(self.others.clone()).map(|one| (one.name.to_lowercase(), one)).collect(),
            before: Some(Tip { name: GitName::Branch("main".into()), sha: "1".into() }),
            other_labels: vec!["p-eu".into()],
            ..Facts::default()
        };
        adjust(&mut scan, &mut facts);
        let (block, explicit) = (&config.discover["p"], BTreeSet::new());
        let moved = Comparison::new(block, &explicit, &self.known, &scan).moved(&facts);
        self.known.extend(moved.into_iter().map(|one| (one.name.clone(), one)));
        scan.known = self.known.values().collect();
        let result = Comparison::new(block, &explicit, &self.known, &scan).resolve(&facts);
        let conflicts = result.conflicts.into_iter().map(|(_, note)| note);
        self.conflicts = conflicts
            .chain(result.undecided)
            .map(|note| format!("{}: {}", note.directory, note.text))
            .collect();
        self.known.extend(result.changed.into_iter().map(|one| (one.name.clone(), one)));
        let show =
            |one: &Discovered| format!("{}={} {:.4}", one.name, one.root.id, format!("{:?}", one.presence));
        self.known.values().map(show).collect::<Vec<_>>().join(", ").replace("live/", "").replace(" Pres", "")
    }

    fn push(&mut self, roots: &[&str]) -> String {
        self.commit(roots, |_, _| {})
    }
}

#[test]
fn a_taken_name_or_state_holds_only_the_newcomer() {
    let mut repository = Repository::with(&["a-b@1"]);
    repository.others.push(Existing { name: "P-api".into(), ..Existing::default() });
    assert_eq!(repository.push(&["a-b@1", "a/b", "api", "copy@1", "eu/x", "new"]), "p-a-b=a-b, p-new=new");
    for (conflict, cause) in repository.conflicts.iter().zip([
        "same state location as p-a-b",
        "belongs to live/a-b",
        "another workspace",
        "reserved",
    ]) {
        assert!(conflict.contains(cause), "{conflict}");
    }
    assert_eq!(repository.push(&["a/b"]), "p-a-b=a-b Dele, p-new=new Dele");
    assert_eq!(Repository::with(&["a-b", "a/b"]).known.len(), 0);
}

#[test]
fn a_moved_root_keeps_its_workspace() {
    let mut repository = Repository::with(&["a@1", "b", "c@3"]);
    let moved =
        |_: &mut Scan, facts: &mut Facts| facts.moves.certain.extend([("live/b".into(), "live/y".into())]);
    assert_eq!(repository.commit(&["x@1", "y"], moved), "p-a=x, p-b=y, p-c=c Dele");
    assert_eq!(repository.push(&["x@1", "y", "z@3"]), "p-a=x, p-b=y, p-c=z");
}

#[test]
fn the_same_files_with_another_state_are_no_move() {
    let renamed =
        |_: &mut Scan, facts: &mut Facts| facts.moves.certain.extend([("live/a".into(), "live/z".into())]);
    assert_eq!(Repository::with(&["a@1"]).commit(&["z@2"], renamed), "p-a=a Dele, p-z=z");
}

#[test]
fn a_moved_root_keeps_the_name_of_each_place() {
    let names = |repository: &Repository| Vec::from_iter(repository.known["p-dev-db"].other_names.clone());
    let mut repository = Repository::with(&["dev/db@1"]);
    assert!(names(&repository).is_empty());
    repository.push(&["prod/db@1"]);
    assert_eq!(names(&repository), ["p-prod-db"]);

    // An earlier release stored no names.
    repository.known.values_mut().for_each(|one| one.other_names.clear());
    repository.push(&["old/db@1"]);
    repository.push(&[]);
    assert_eq!(repository.push(&["dev/db@1"]), "p-dev-db=dev/db");
    assert_eq!(names(&repository), ["p-old-db", "p-prod-db"]);
}

#[test]
fn an_uncertain_move_holds_both_until_the_old_workspace_is_empty() {
    let mut repository = Repository::with(&["a"]);
    let copied = |_: &mut Scan, facts: &mut Facts| {
        facts.moves.possible.extend([("live/a".into(), ["live/x".into()].into())])
    };
    assert_eq!(repository.commit(&["x"], copied), "p-a=a Held");
    assert_eq!(repository.push(&["x"]), "p-a=a Held");
    assert!(repository.conflicts[0].contains("renamed_from = \"p-a\""));
    assert_eq!(repository.commit(&["x"], |_, facts| facts.workspaces.clear()), "p-a=a Held, p-x=x");
    assert_eq!(Repository::with(&["a"]).push(&["a:dev", "a:prod"]), "p-a=a Held");
}

#[test]
fn only_a_deleted_directory_is_destroyed() {
    let mut repository = Repository::with(&["broken:prod", "module", "gone"]);
    let adjust = |scan: &mut Scan, _: &mut Facts| {
        scan.unreadable.insert("live/broken".into());
        scan.directories.insert("live/module".into());
    };
    assert_eq!(
        repository.commit(&["broken"], adjust),
        "p-broken-prod=broken (prod), p-gone=gone Dele, p-module=module Left"
    );
    assert_eq!(
        repository.commit(&["gone"], |_, facts| facts.before = None),
        "p-broken-prod=broken (prod) Left, p-gone=gone, p-module=module Left"
    );
}

#[test]
fn a_removed_workspace_continues_only_in_its_own_directory() {
    let mut repository = Repository::default();
    let removed = |name: &str, directory| Existing {
        name: name.into(),
        is_removed: true,
        has_resources: true,
        last_used: Some(root(directory)),
        is_foreign: false,
    };
    repository.others = vec![removed("old", "a"), removed("p-b", "b"), removed("p-c", "elsewhere")];
    assert_eq!(repository.push(&["a", "b", "c"]), "p-a=a, p-b=b");
    assert_eq!(
        Vec::from_iter(repository.known.values().map(|one| one.renamed_from.as_deref())),
        [Some("old"), None]
    );
}

#[test]
fn roots_that_exchange_places_keep_their_workspaces_unless_their_states_stay() {
    let exchange = |pairs: [(&'static str, &'static str); 2]| {
        move |_: &mut Scan, facts: &mut Facts| {
            facts.exchanged.extend(pairs.map(|(old, new)| (format!("live/{old}"), format!("live/{new}"))));
        }
    };
    let (swap, chain) = (exchange([("a", "b"), ("b", "a")]), exchange([("a", "old"), ("b", "a")]));
    assert_eq!(Repository::with(&["a", "b"]).commit(&["a", "b"], swap), "p-a=b, p-b=a");
    assert_eq!(Repository::with(&["a@1", "b@2"]).commit(&["a@2", "old@1"], chain), "p-a=old, p-b=a");
    assert_eq!(Repository::with(&["a@1", "b@2"]).commit(&["a@1", "b@2"], swap), "p-a=a, p-b=b");
}
