//! Property test: fetching a random tree copies exactly its selected entries.

use std::fs;
use std::path::{Path, PathBuf};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use source_fetch::{Error, Source};

use crate::common::{Fixture, Found, fetch_ok, refused};

/// An entry of a generated tree. Names come from a small set, so that they collide.
#[derive(Clone, Debug)]
enum Node {
    File { mode: u32, content: Vec<u8> },
    Directory,
    Link(String),
}

fn things() -> impl Strategy<Value = Vec<(PathBuf, Node)>> {
    let name = prop_oneof![
        6 => "[a-c]{1,2}".prop_map(|name| name),
        1 => Just("main.tf".to_owned()),
        1 => Just(".git".to_owned()),
        1 => Just(".terraform".to_owned()),
        1 => Just("terraform.tfstate".to_owned()),
        1 => Just("ü \n".to_owned()),
        1 => Just("n".repeat(130)),
    ];
    let path = prop::collection::vec(name, 1..5).prop_map(|names| names.into_iter().collect::<PathBuf>());
    let thing = prop_oneof![
        3 => (0_u32..0o1000, prop::collection::vec(any::<u8>(), 0..200))
            .prop_map(|(mode, content)| Node::File { mode: mode | 0o600, content }),
        1 => Just(Node::Directory),
        1 => prop::collection::vec(prop_oneof!["[a-c]{1,2}", Just("..".to_owned())], 1..4)
            .prop_map(|parts| Node::Link(parts.join("/"))),
    ];
    prop::collection::vec((path, thing), 0..20)
}

fn make(root: &Path, things: &[(PathBuf, Node)]) {
    for (path, thing) in things {
        let path = root.join(path);
        // Skip entries that conflict with earlier ones.
        if fs::create_dir_all(path.parent().unwrap()).is_err() || path.symlink_metadata().is_ok() {
            continue;
        }
        match thing {
            Node::File { mode, content } => {
                use std::os::unix::fs::PermissionsExt;
                fs::write(&path, content).unwrap();
                fs::set_permissions(&path, fs::Permissions::from_mode(*mode)).unwrap();
            }
            Node::Directory => fs::create_dir(&path).unwrap(),
            Node::Link(target) => std::os::unix::fs::symlink(target, &path).unwrap(),
        }
    }
}

/// Uses the kernel to check whether the symlink at `path` resolves outside `root`.
///
/// Creates missing directories, because the kernel does not resolve `..` after them.
fn escapes(root: &Path, path: &Path, target: &Path, links: u32) -> bool {
    // A loop inside the tree does not escape.
    if links == 0 {
        return false;
    }
    let mut at = fs::canonicalize(root.join(path.parent().unwrap())).unwrap();
    for component in target.components() {
        at.push(component);
        if let Ok(next) = fs::read_link(&at) {
            if escapes(root, at.strip_prefix(root).unwrap(), &next, links - 1) {
                return true;
            }
        } else if at.symlink_metadata().is_err() && component != std::path::Component::ParentDir {
            // This fails below a file, where the path is resolved lexically instead.
            let _ = fs::create_dir(&at);
        }
        match fs::canonicalize(&at) {
            Ok(real) => at = real,
            Err(_) if component == std::path::Component::ParentDir => {
                at.pop();
                at.pop();
            }
            Err(_) if fs::read_link(&at).is_ok() => return false,
            Err(_) => {}
        }
        if !at.starts_with(root) {
            return true;
        }
    }
    false
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(200) })]

    #[test]
    fn fetch_copies_exactly_selected_entries(things in things()) {
        let place = Fixture::with_main();
        let source = fs::canonicalize(place.source()).unwrap();
        make(&source, &things);
        let mut expected = crate::common::found(&source);
        expected.retain(|path, _| {
            !path.components().any(|part| part.as_os_str() == ".git" || part.as_os_str() == ".terraform")
                && !path.starts_with("terraform.tfstate")
        });
        // Resolve symlinks against the filtered tree.
        let model = tempfile::tempdir().unwrap();
        let model = fs::canonicalize(model.path()).unwrap().join("m");
        let inside: Vec<(PathBuf, Node)> = expected.iter().map(|(path, found)| (path.clone(), match found {
            Found::Directory => Node::Directory,
            Found::File { mode, content } => Node::File { mode: *mode, content: content.clone() },
            Found::Link(target) => Node::Link(target.to_str().unwrap().to_owned()),
        })).collect();
        fs::create_dir_all(&model).unwrap();
        make(&model, &inside);
        let leaving = expected.iter().any(|(path, found)| match found {
            Found::Link(target) => escapes(&model, path, target, 100),
            _ => false,
        });
        fs::remove_dir_all(model.parent().unwrap()).unwrap();

        let request = place.directory();
        if leaving {
            let error = refused(&request);
            prop_assert!(matches!(&error, Error::LinkEscapes { .. }), "{}", error);
            return Ok(());
        }
        let (report, _) = fetch_ok(&request);
        prop_assert_eq!(&place.work_entries(), &expected);

        // The archive holds the same configuration, without state files.
        expected.retain(|path, found| !(path.ends_with("terraform.tfstate") && matches!(found, Found::File { .. })));
        let again = Fixture::new();
        let (copy, _) = fetch_ok(&again.request(Source::Archive { path: request.archive.unwrap() }));
        let mut again = again.work_entries();
        // Ignore the generated workspace selection.
        again.retain(|path, _| !path.starts_with(".terraform") && !path.starts_with("terraform.tfstate.d"));
        prop_assert_eq!(&again, &expected);
        prop_assert_eq!(copy.digest, report.digest);
    }
}
