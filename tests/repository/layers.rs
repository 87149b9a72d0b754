//! Crates that most others depend on stay independent of those that change often.

use std::collections::BTreeSet;
use std::fs;

use super::root;

/// The workspace crates that `name` needs outside its tests, directly or not.
fn dependencies(name: &str) -> BTreeSet<String> {
    let (mut found, mut unread) = (BTreeSet::new(), vec![name.to_owned()]);
    while let Some(name) = unread.pop() {
        let Ok(manifest) = fs::read_to_string(root().join("crates").join(&name).join("Cargo.toml")) else {
            continue;
        };
        if found.insert(name) {
            let table = manifest.lines().skip_while(|line| *line != "[dependencies]").skip(1);
            let names = table
                .take_while(|line| !line.starts_with('['))
                .filter_map(|line| line.split(['.', ' ']).next());
            unread.extend(names.filter(|name| !name.is_empty()).map(str::to_owned));
        }
    }
    found
}

#[test]
fn store_and_config_do_not_depend_on_terragrunt() {
    assert!(dependencies("engine").contains("terragrunt"));
    for name in ["store", "config"] {
        assert!(!dependencies(name).contains("terragrunt"), "{name}");
    }
}
