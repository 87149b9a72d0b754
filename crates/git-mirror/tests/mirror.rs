//! A mirror of a repository on this machine.

#![cfg(test)]

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use change_impact::{Changes, Root, Tree, Triggers};
use git_mirror::{Access, Error, Mirror, Wanted};

fn sh(directory: &Path, script: &str) -> String {
    let mut command = Command::new("sh");
    command.args(["-ec", script]).current_dir(directory).env("GIT_CONFIG_GLOBAL", "/dev/null");
    for role in ["AUTHOR", "COMMITTER"] {
        command.env(format!("GIT_{role}_NAME"), "Test").env(format!("GIT_{role}_EMAIL"), "test@example.com");
    }
    let output = command.output().expect("sh runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

fn mirror_of(directory: &Path, url: &str) -> (Mirror, Access) {
    let access = Access {
        url: url.to_owned(),
        environment: Vec::new(),
        time_limit: Duration::from_secs(60),
        follow_redirects: false,
    };
    (Mirror::new(directory.join("mirror.git"), std::env::var("PATH").unwrap_or_default()), access)
}

#[tokio::test]
async fn merge_results_match_git() {
    let directory = tempfile::tempdir().unwrap();
    sh(
        directory.path(),
        r#"git init -q -b main work; cd work
        commit() { git add -A; git commit -qm Change; }
        mkdir app; seq 20 > app/old; commit
        git checkout -qb clean main; sed -i 1s/1/one/ app/old; ln -s app link; commit
        git checkout -qb conflict main; sed -i s/20/mine/ app/old; commit
        git checkout -q --orphan unrelated; commit
        git checkout -q main; git mv app/old app/new; sed -i s/20/twenty/ app/new; commit
        git checkout -qb merged; git merge -q clean
        mkdir ../old; printf '#!/bin/sh\ncase "$*" in *--write-tree*) echo usage: >&2; exit 129;; esac\nexec %s "$@"\n' \
            "$(command -v git)" > ../old/git; chmod +x ../old/git"#,
    );
    let (current, access) = mirror_of(directory.path(), &directory.path().join("work").display().to_string());
    let search_path = format!("{}/old:{}", directory.path().display(), std::env::var("PATH").unwrap());
    let without_merge_tree = Mirror::new(directory.path().join("old.git"), search_path);

    let mut merges = Vec::new();
    for mirror in [current, without_merge_tree] {
        let tips = mirror.fetch(&access, false).await.unwrap().branches;
        let merge = async |branch: &str| mirror.merge(&tips["main"], &tips[branch]).await.unwrap();
        assert_eq!([merge("conflict").await, merge("unrelated").await], [None, None]);
        assert_eq!(merge("merged").await.as_ref(), Some(&tips["merged"]));
        let clean = merge("clean").await.unwrap();
        assert!(mirror.changed_paths(&clean, &tips["merged"]).await.unwrap().is_empty());
        merges.push(clean);
    }
    assert_eq!(merges[0], merges[1]);
}

#[tokio::test]
async fn refs_changes_and_module_calls_are_read() {
    let directory = tempfile::tempdir().unwrap();
    let commit = |script: &str| {
        sh(
            directory.path(),
            &format!("cd work; {script}; git add -A; git commit -qm Change; git rev-parse HEAD"),
        )
    };
    sh(directory.path(), "git init -q -b trunk work");
    let first = commit(
        r#"mkdir app real; ln -s real linked; echo 'module "m" { source = "../linked" }' > app/main.tf; echo > real/old.tf"#,
    );
    let second = commit("git tag -am One v1; git mv real/old.tf 'real/new\nline.tf'");
    let (mirror, access) = mirror_of(directory.path(), &directory.path().join("work").display().to_string());

    let refs = mirror.fetch(&access, true).await.unwrap();
    assert_eq!(
        [refs.resolve("v1").unwrap().sha, refs.resolve("HEAD").unwrap().sha],
        [first.clone(), second.clone()]
    );
    let paths = mirror.changed_paths(&first, &second).await.unwrap();
    assert_eq!(paths.iter().collect::<Vec<_>>(), ["real/new\nline.tf", "real/old.tf"]);
    let root = Root { directory: "app".to_owned(), ..Root::default() };
    for _cached in [false, true] {
        let tree = mirror.tree(&second, None).await.unwrap();
        let reason = Triggers::of(&root, &tree).affected_by(&Changes::new(paths.clone(), &tree, [&root]));
        assert!(reason.unwrap().contains("real is a module that app/main.tf calls"));
    }
    assert!(!mirror.has_commit(&"0".repeat(40)).await.unwrap());

    let tree = sh(&directory.path().join("work"), &format!("git rev-parse {first}:real"));
    sh(
        mirror.path(),
        &format!("rm -f objects/{0}/{1}; echo damaged > objects/{0}/{1}", &tree[..2], &tree[2..]),
    );
    // The answer for the other direction is remembered.
    assert!(mirror.changed_paths(&second, &first).await.is_err());
    mirror.fetch(&access, false).await.unwrap();
    assert_eq!(mirror.changed_paths(&second, &first).await.unwrap(), paths);
}

/// What the watcher can learn from a tree.
fn described(tree: &Tree) -> String {
    let triggers = ["app", "lib", "unit"].map(|directory| {
        let root = Root { directory: directory.to_owned(), ..Root::default() };
        Vec::from_iter(Triggers::of(&root, tree).describe())
    });
    let (submodules, remote) = (Vec::from_iter(tree.submodules()), Vec::from_iter(tree.remote_sources()));
    format!("{triggers:?} {:?} {submodules:?} {remote:?}", tree.files_below(""))
}

#[tokio::test]
async fn tree_does_not_depend_on_the_commit_read_before() {
    let directory = tempfile::tempdir().unwrap();
    let commits = sh(
        directory.path(),
        r#"git init -q -b main work; cd work; mkdir app lib shared unit
        record() { git commit -qm Change; git rev-parse HEAD; }
        commit() { git add -A; record; }
        reads() { echo "locals { a = file(\"../$1\") }"; }
        echo 'module "m" { source = "../lib" }' > app/main.tf; reads one > lib/main.tf; reads two > shared/a.tf
        ln -s ../shared/a.tf app/linked.tf; commit
        twice=$( (git ls-tree HEAD; git ls-tree HEAD lib) | git mktree)
        git branch twice "$(git commit-tree -m Twice "$twice")"; git rev-parse twice
        reads three > shared/a.tf; commit
        rm app/linked.tf; reads four > app/linked.tf; git mv lib/main.tf lib/new.tf; commit
        rm -r lib; ln -s shared lib; echo 'module "r" { source = "a/b/c" }' > shared/r.tf; commit
        git rm -q lib; git update-index --add --cacheinfo "160000,$(git rev-parse HEAD),lib"; record
        echo 'terraform { source = "../app" }' > unit/terragrunt.hcl; commit"#,
    );
    let open = || mirror_of(directory.path(), &directory.path().join("work").display().to_string());
    let (mirror, access) = open();
    mirror.fetch(&access, false).await.unwrap();
    for wanted in [None, Some((|_| true) as Wanted)] {
        for commit in commits.lines() {
            let expected = described(&open().0.tree(commit, wanted).await.unwrap());
            for before in commits.lines() {
                // This also computes what the tree derives lazily.
                described(&mirror.tree(before, wanted).await.unwrap());
                let tree = mirror.tree(commit, wanted).await.unwrap();
                assert_eq!(described(&tree), expected, "{before}..{commit} of\n{commits}");
                assert!(Arc::ptr_eq(&tree, &mirror.tree(commit, wanted).await.unwrap()));
            }
        }
    }
}

#[tokio::test]
async fn next_commit_is_read_without_its_unchanged_directories() {
    let directory = tempfile::tempdir().unwrap();
    let hashes = sh(
        directory.path(),
        r"git init -q -b main work; cd work; mkdir old new
        for name in old new; do touch $name/$name.tf; git add -A; git commit -qm Add; done
        git rev-parse HEAD~ HEAD HEAD:old",
    );
    let [first, second, unchanged] = Vec::from_iter(hashes.lines()).try_into().unwrap();
    let (mirror, access) = mirror_of(directory.path(), &directory.path().join("work").display().to_string());
    mirror.fetch(&access, false).await.unwrap();
    mirror.tree(first, None).await.unwrap();
    std::fs::remove_file(mirror.path().join("objects").join(&unchanged[..2]).join(&unchanged[2..])).unwrap();
    let tree = mirror.tree(second, None).await.unwrap();
    assert!(["old/old.tf", "new/new.tf"].iter().all(|path| tree.configuration_file(path).is_some()));
}

#[tokio::test]
async fn unresponsive_server_times_out() {
    let directory = tempfile::tempdir().unwrap();
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (mirror, access) =
        mirror_of(directory.path(), &format!("git://{}/infra.git", silent.local_addr().unwrap()));
    let fetched = mirror.fetch(&Access { time_limit: Duration::from_millis(100), ..access }, false).await;
    assert!(matches!(fetched, Err(Error::TimedOut(_))), "{fetched:?}");
}

#[tokio::test]
async fn log_counts_a_merge_as_one_commit() {
    let directory = tempfile::tempdir().unwrap();
    let first = sh(
        directory.path(),
        r"git init -q -b main work; cd work
        touch old; git add -A; git commit -qm First; git rev-parse HEAD
        git commit -q --allow-empty --allow-empty-message -m ''
        git checkout -qb topic; git mv old 'new é'; git commit -qm Move
        git checkout -q main; git merge -q --no-ff -m '/Merge it' topic",
    );
    let (mirror, access) = mirror_of(directory.path(), &directory.path().join("work").display().to_string());
    let tip = mirror.fetch(&access, false).await.unwrap().branches["main"].clone();
    let log = async |from| {
        let commits = mirror.log(from, &tip).await.unwrap();
        Vec::from_iter(commits.iter().map(|commit| format!("{}: {:?}", commit.subject, commit.paths)))
    };
    assert_eq!(log(Some(&first)).await, [r#"/Merge it: {"new é", "old"}"#, ": {}"]);
    assert_eq!(log(None).await[2], r#"First: {"old"}"#);
}

#[tokio::test]
async fn work_has_the_authors_of_merged_branches_and_omits_rebased_commits() {
    let directory = tempfile::tempdir().unwrap();
    let applied = sh(
        directory.path(),
        r#"git init -q -b old work; cd work
        by() { echo "$1" >> "$2"; git add -A; git commit -qm Edit -m "$3" --author "$1 <a@b.c>"; }
        by First base; git branch main
        by Gone dropped; by Rebased kept; git rev-parse HEAD
        git checkout -q main; git cherry-pick old > /dev/null
        git checkout -qb topic; by Quinn shared 'Co-authored-by: Co Author <d@e.f>'
        git checkout -q main; by Dev shared
        git merge -q topic > /dev/null 2>&1 || by Merger shared"#,
    );
    let (mirror, access) = mirror_of(directory.path(), &directory.path().join("work").display().to_string());
    let tip = mirror.fetch(&access, false).await.unwrap().branches["main"].clone();

    let work = mirror.work_between(Some(&applied), &tip).await.unwrap();

    let mut found =
        Vec::from_iter(work.iter().map(|one| format!("{:?} {:?} {:?}", one.kind, one.authors, one.paths)));
    found.sort();
    let expected = [
        r#"Added ["Dev"] {"shared"}"#,
        r#"Added ["Quinn", "Co Author"] {"shared"}"#,
        r#"Merged ["Merger"] {"shared"}"#,
        r#"Removed ["Gone"] {"dropped"}"#,
    ];
    assert_eq!(found, expected);
    let all = mirror.work_between(None, &tip).await.unwrap();
    assert!(all.len() == 5 && all.iter().all(|one| one.kind != git_mirror::WorkKind::Removed), "{all:?}");
}

#[tokio::test]
async fn equal_questions_about_commits_start_one_process_until_a_ref_moves() {
    let directory = tempfile::tempdir().unwrap();
    sh(
        directory.path(),
        r#"git init -q -b main work; git -C work commit -q --allow-empty -m First; git -C work branch first
        git -C work commit -q --allow-empty -m Second
        mkdir bin; printf '#!/bin/sh\necho "$*" >> %s/calls\nexec %s "$@"\n' "$PWD" "$(command -v git)" > bin/git; chmod +x bin/git"#,
    );
    let (_, access) = mirror_of(directory.path(), &directory.path().join("work").display().to_string());
    let search_path = format!("{}/bin:{}", directory.path().display(), std::env::var("PATH").unwrap());
    let mirror = Mirror::new(directory.path().join("mirror.git"), search_path);
    let calls = || sh(directory.path(), "grep -c merge-base calls");

    let tips = mirror.fetch(&access, false).await.unwrap().branches;
    let base = || mirror.merge_base(&tips["first"], &tips["main"]);
    let expected = Some(tips["first"].clone());
    assert_eq!(tokio::join!(base(), base()), (expected.clone(), expected.clone()));
    mirror.fetch(&access, false).await.unwrap();
    assert_eq!(base().await, expected);
    assert_eq!(calls(), "1");

    let third =
        sh(directory.path(), "git -C work commit -q --allow-empty -m Third; git -C work rev-parse main");
    assert_eq!(mirror.merge_base(&tips["first"], &third).await, None);
    mirror.fetch(&access, false).await.unwrap();
    assert_eq!(mirror.merge_base(&tips["first"], &third).await, expected);
    assert_eq!(base().await, expected);
    assert_eq!(calls(), "4");
}
