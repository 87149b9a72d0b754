//! In generated repositories, `signalbox init` lists the workspaces that the daemon then creates.

#[path = "../../../crates/discovery/tests/discovery/generated.rs"]
mod generated;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use serde_json::Value;

use self::generated::{DIRECTORIES, INCLUDE, LAYOUTS, PARENT, PARTIAL, PLACES, RESOURCE, additions, layout};
use super::{Account, PORTS};
use crate::support::Daemon;

fn write(account: &Account, path: &str, text: &str) {
    let path = account.infra().join(path.trim_start_matches('/'));
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

fn git(directory: &Path, line: &str) {
    let mut git = Command::new("git");
    git.args(["-c", "user.name=Test", "-c", "user.email=test@example.com"]).args(line.split(' '));
    let output = git.current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
}

fn push(account: &Account) {
    git(account.home.path(), "init -q --bare -b main origin.git");
    for line in [
        "init -q -b main",
        "remote add origin ../origin.git",
        "add .",
        "commit -qm all",
        "push -q origin main",
    ] {
        git(&account.infra(), line);
    }
}

/// The names that `init` lists, and those that a daemon has with its config file.
fn listed_and_created(account: &Account) -> [BTreeSet<String>; 2] {
    let _guard = PORTS.blocking_lock();
    let json = |line: &str| serde_json::from_str::<Value>(&account.run_ok(line)).unwrap();
    let listed = serde_json::from_value(json("--json init --git-workflow")["workspaces"].take()).unwrap();
    // A run would contact the generated backend.
    let config = account.infra().join("signalbox.hcl");
    let text = fs::read_to_string(&config).unwrap();
    assert!(text.contains("push = true") || !text.contains("push"), "{text}");
    fs::write(&config, text.replace("push = true", "push = false")).unwrap();
    let _daemon = Daemon::start(&config, account.home.path());
    let all = json("--json workspace list");
    [
        listed,
        all["workspaces"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| one["name"].as_str().unwrap().to_owned())
            .collect(),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, max_shrink_iters: 20, ..ProptestConfig::default() })]

    #[test]
    fn init_lists_what_the_daemon_creates(
        kinds in vec(0..LAYOUTS, 2..=5),
        added in vec(any::<[Index; 3]>(), 0..4),
        is_unpushed in any::<[bool; 2]>(),
    ) {
        let account = Account::new();
        let shared = [("root.hcl", PARENT), ("units/u/terragrunt.hcl", INCLUDE), ("modules/m/main.tf", PARTIAL)];
        shared.iter().chain(&[("global/dns/main.tf", RESOURCE)]).for_each(|(path, text)| write(&account, path, text));
        for (kind, directory) in kinds.iter().zip(DIRECTORIES) {
            layout(*kind, directory).iter().for_each(|(name, text)| write(&account, &format!("{directory}/{name}"), text));
        }
        for [place, file, target] in added {
            let (name, text) = file.get(&additions(DIRECTORIES[target.index(kinds.len())])).clone();
            write(&account, &format!("{}/{name}", place.get(&[&DIRECTORIES[..], &PLACES].concat())), &text);
        }
        push(&account);
        if is_unpushed[0] {
            write(&account, "live/unpushed/main.tf", RESOURCE);
        }
        if is_unpushed[1] {
            fs::remove_dir_all(account.infra().join(DIRECTORIES[1])).unwrap();
        }
        let [listed, created] = listed_and_created(&account);
        prop_assert_eq!(listed, created);
    }
}

#[test]
fn roots_with_one_state_are_left_out_with_one_remedy() {
    let account = Account::new();
    write(&account, "live/own/main.tf", &generated::s3("own"));
    for name in ["a", "b", "c"] {
        let backend =
            generated::s3("same").replace("bucket", &format!("workspace_key_prefix = \"{name}\"\n bucket"));
        write(&account, &format!("live/{name}/main.tf"), &backend);
    }
    push(&account);
    write(&account, "live/new/main.tf", &generated::s3("new"));
    let said = account.run_ok("init --git-workflow");
    assert_eq!(
        Vec::from_iter(said.lines().filter(|line| line.starts_with("  workspace "))),
        ["  workspace live-own  live/own"]
    );
    assert_eq!(said.matches("`terraform_workspace`").count(), 1, "{said}");
    assert!(said.contains("3 roots, such as live/a,") && said.contains("live/a, live/b, live/c\n"), "{said}");
    assert!(said.contains("when you commit and push it\n      live/new\n"), "{said}");
}
