//! In generated repositories, no edit changes a workspace unless it deletes or moves that workspace's own files.

use std::collections::BTreeSet;

use config::Presence;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

use crate::branch::{Branch, Files, rename};
use crate::support::{PARTIAL, RESOURCE, s3};

const DIRECTORIES: [&str; 5] = ["live/a", "live/b", "live/prod/c", "live/prod/d", "live/prod/c/e"];
/// Where else an edit may add a file.
const PLACES: [&str; 8] =
    ["", "live", "live/prod", "live/vars", "live/a/env", "live/new", "modules/m", "units/u"];
const VARIABLE: &str = "variable \"size\" {}\n";
const VALUES: &str = "size = 1\n";
const PARENT: &str =
    "remote_state {\n backend = \"s3\"\n config = { bucket = \"b\", key = path_relative_to_include() }\n}\n";
const INCLUDE: &str = "include { path = find_in_parent_folders(\"root.hcl\") }\n";

/// The files of one layout, relative to its directory.
fn layout(kind: usize, directory: &str) -> Vec<(&'static str, String)> {
    let code = |backend: &str| ("main.tf", format!("{backend}{VARIABLE}{RESOURCE}"));
    let values = |name| (name, VALUES.to_owned());
    let backend = |name, key: &str| (name, format!("bucket = \"b\"\nkey = \"{directory}/{key}\"\n"));
    let stack = |more: &str| {
        let block =
            format!("unit \"u\" {{\n source = \"${{get_repo_root()}}/units/u\"\n path = \"u\"\n{more}\n}}\n");
        ("terragrunt.stack.hcl", block)
    };
    match kind {
        0 => vec![("main.tf", RESOURCE.to_owned())],
        1 => vec![code(&s3(directory)), values("terraform.tfvars")],
        2 => vec![code(&s3(directory)), values("prod.tfvars")],
        3 => vec![code(&s3(directory)), values("dev.tfvars"), values("prod.tfvars"), values("common.tfvars")],
        4 => vec![
            code(PARTIAL),
            values("dev.tfvars"),
            backend("dev.tfbackend", "dev"),
            backend("prod.tfbackend", "prod"),
        ],
        5 => vec![code(""), values("env/dev.tfvars"), values("env/prod.tfvars")],
        6 => vec![(
            "terragrunt.hcl",
            format!("{INCLUDE}terraform {{ source = \"${{get_repo_root()}}/modules//m\" }}\n"),
        )],
        7 => vec![("terragrunt.hcl", INCLUDE.to_owned()), code(PARTIAL)],
        8 => vec![stack("")],
        _ => vec![stack("no_dot_terragrunt_stack = true")],
    }
}

/// A file of each kind that `init` reads. `target` is the directory of an existing root.
fn additions(target: &str) -> Vec<(&'static str, String)> {
    let source = format!("source = \"${{get_repo_root()}}/{target}\"");
    let mut all = vec![
        ("extra.tf", "variable \"more\" {}".to_owned()),
        ("call.tf", format!("module \"m\" {{ source = \"../../{target}\" }}")),
        ("url.tofu", format!("module \"u\" {{ source = \"git::https://h/r//{target}\" }}")),
        (
            "state.tf.json",
            r#"{"terraform": {"backend": {"s3": {"bucket": "b", "key": "other"}}}}"#.to_owned(),
        ),
        ("staging.tfbackend", "key = \"staging\"".to_owned()),
        ("backend.hcl", "bucket = \"other\"".to_owned()),
        ("prod.conf", "bucket = \"other\"\nkey = \"k\"".to_owned()),
        ("terragrunt.hcl", PARENT.to_owned()),
        ("other/terragrunt.hcl", format!("terraform {{ {source} }}")),
        (
            "child/terragrunt.hcl",
            format!("include {{ path = \"${{get_repo_root()}}/{target}/terragrunt.hcl\" }}"),
        ),
        (
            "more/terragrunt.stack.hcl",
            format!("unit \"x\" {{\n{source}\npath = \"x\"\n}}\nstack \"y\" {{\n{source}\npath = \"y\"\n}}"),
        ),
        ("terragrunt.values.hcl", VALUES.to_owned()),
        ("atlantis.yaml", format!("version: 3\nprojects: [{{ dir: {target}, workspace: blue }}]")),
        ("atlantis.yaml", "version: 3\nautodiscover: { mode: disabled }".to_owned()),
        ("atmos.yaml", "components: { terraform: { base_path: live } }".to_owned()),
        ("stack.tm.hcl", "stack {}".to_owned()),
        (".terraform-version", "1.9.0".to_owned()),
        ("terraform.tfstate.d/blue/terraform.tfstate", "{}".to_owned()),
    ];
    let values = [
        "terraform.tfvars",
        "x.auto.tfvars",
        "staging.tfvars",
        "global.tfvars",
        "prod/a.tfvars",
        "qa.tfvars.json",
    ];
    all.extend(values.map(|name| (name, VALUES.to_owned())));
    all
}

#[derive(Debug, Clone)]
enum Edit {
    Append(Index, &'static str),
    Add {
        place: Index,
        file: Index,
        target: Index,
    },
    /// Renames a file that no workspace owns to a name of [`additions`].
    Rename(Index, Index),
    Remove(Index),
}

fn edits() -> impl Strategy<Value = Edit> {
    let lines = vec![
        "\n# Production values.\n",
        "\n# path_relative_to_include() and source = \"../a\"\n",
        "\n}{ \"",
        "\nlocals { v = values.v }\n",
    ];
    prop_oneof![
        2 => (any::<Index>(), prop::sample::select(lines)).prop_map(|(file, line)| Edit::Append(file, line)),
        5 => any::<[Index; 3]>().prop_map(|[place, file, target]| Edit::Add { place, file, target }),
        1 => any::<[Index; 2]>().prop_map(|[old, new]| Edit::Rename(old, new)),
        1 => any::<Index>().prop_map(Edit::Remove),
    ]
}

/// `own` has the files that must stay where they are.
fn perform(edit: &Edit, files: &mut Files, own: &BTreeSet<String>) {
    let others = Vec::from_iter(files.keys().filter(|path| !own.contains(*path)).cloned());
    match edit {
        Edit::Append(file, line) => {
            let index = file.index(files.len());
            files.values_mut().nth(index).unwrap().push_str(line);
        }
        Edit::Add { place, file, target } => {
            let places = [&DIRECTORIES[..], &PLACES].concat();
            let (name, text) = file.get(&additions(DIRECTORIES[target.index(DIRECTORIES.len())])).clone();
            let path = format!("{}/{name}", place.get(&places));
            files.entry(path.trim_start_matches('/').to_owned()).or_insert(text);
        }
        Edit::Rename(old, new) => {
            let old = old.get(&others);
            let (name, _) = *new.get(&additions(""));
            let new =
                old.rsplit_once('/').map_or(name.to_owned(), |(directory, _)| format!("{directory}/{name}"));
            if !files.contains_key(&new) {
                rename(files, old, &new);
            }
        }
        Edit::Remove(file) => drop(files.remove(file.get(&others))),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(150))]

    #[test]
    fn unrelated_edits_change_no_workspace(kinds in vec(0..10_usize, 1..=5), edits in vec(edits(), 1..8)) {
        let mut branch = Branch::default();
        branch.edit(|files| {
            for (kind, directory) in kinds.iter().zip(DIRECTORIES) {
                files.extend(layout(*kind, directory).into_iter().map(|(name, text)| (format!("{directory}/{name}"), text)));
            }
        });
        let own = BTreeSet::from_iter(branch.files.keys().cloned());
        let spare = Vec::from_iter((0..8).map(|number| format!("live/a/notes-{number}.txt")));
        branch.write(&Vec::from_iter(spare.iter().map(|path| (path.as_str(), VALUES))));
        branch.write(&[("root.hcl", PARENT), ("units/u/terragrunt.hcl", INCLUDE), ("modules/m/main.tf", PARTIAL)]);
        let first = branch.workspaces();
        prop_assert!(!first.is_empty() && branch.known.values().all(|one| one.presence == Presence::Present));
        let (mut expected, mut has_removed) = (first.clone(), false);
        for edit in &edits {
            let found = branch.edit(|files| perform(edit, files, &own)).workspaces();
            // The workspaces that edits add are checked too, until an edit may have removed their files.
            has_removed |= matches!(edit, Edit::Rename(..) | Edit::Remove(_));
            for workspace in if has_removed { &first } else { &expected } {
                prop_assert!(found.contains(workspace), "{workspace} became {found:#?}\n{:#?}", branch.files);
            }
            expected = found;
        }
    }
}
