//! Commands that take a pull request's number or URL.

use serde_json::{Value, json};

use super::{each, fails, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Forge, Setup, World, terraform, wait_for};

const EMPTY: &str = "# Empty.";

/// A workspace for the forge's directory of the same name, which `team` may read.
fn watching(forge: &Forge, name: &str, team: &str) -> String {
    format!(
        "workspace {name:?} {{\n{}\nworking_directory = {name:?}\nconfirm_first_plan = false\naccess = {{ {team} = \"read\" }}\n\
         vcs {{\npush = true\npull_requests {{}}\n}}\n}}",
        forge.source()
    )
}

/// Waits until the pull request means a settled change of this commit, with this many runs.
async fn settled(world: &World, meant: &str, commit: Option<&str>, runs: usize) -> Value {
    ok(world, "vcs sync");
    wait_for(&format!("the change of {meant}"), async || {
        let (_, stdout, _) = piped(world, "owner", &format!("change show {meant} --json"), "");
        let change: Value = serde_json::from_str(&stdout).ok()?;
        let is_it = commit.is_none_or(|commit| change["commit"] == commit)
            && change["runs"].as_array()?.len() == runs;
        (is_it && change["is_settled"] == true).then_some(change)
    })
    .await
}

async fn passes(forge: &Forge) {
    wait_for("the status", async || (forge.status("signalbox")? == "success").then_some(())).await;
}

/// The page that `open` leads to, below the organization.
fn opened(world: &World, target: &str) -> String {
    ok(world, &format!("open {target}")).trim().split_once("?next=/app/acme/").unwrap().1.to_owned()
}

fn page_of(change: &Value) -> String {
    format!("changes/{}", change["id"].as_str().unwrap())
}

#[tokio::test]
async fn number_means_the_newest_head_and_then_the_rollout() {
    let setup = Setup::new();
    let forge = Forge::start(setup.path(), &[("app/main.tf", EMPTY), ("net/main.tf", EMPTY)]);
    let blocks =
        [forge.connection(), watching(&forge, "app", "readers"), watching(&forge, "net", "planners")];
    let world = setup.block(&blocks.join("\n")).start();
    world.workspace("net").await;
    ok(&world, "vcs sync");
    fails(&world, "owner", "change show 1", 1, "no workspace that you may read has the pull request #1");

    forge.propose(&[("app/main.tf", terraform::SIMPLE), ("net/main.tf", terraform::SIMPLE)]);
    let first = settled(&world, "1", None, 2).await;
    passes(&forge).await;
    let (_, _, note) = piped(&world, "owner", "change show #1", "");
    assert!(note.contains("pull request #1 is open; these are the plans of its head"), "{note}");
    fails(&world, "owner", "change confirm 1 --yes", 1, "the plans of a pull request are never applied");

    // This head keeps both plans, so no run has the ID of its change.
    let head = forge.amend(&[("README.md", "Hello.")]);
    let kept = settled(&world, "1", Some(&head), 2).await;
    assert_eq!(each(&kept["runs"], "id"), each(&first["runs"], "id"));
    assert_ne!(kept["id"], first["id"]);
    assert_eq!(opened(&world, "1"), page_of(&kept));
    let (status, html) =
        Visitor::sign_in(&world, "owner").await.get(&format!("/app/acme/{}", page_of(&kept))).await;
    assert!(status == 200 && html.contains("terraform_data.thing"), "{html}");
    let (_, of_reader, _) = piped(&world, "reader", "change show 1 --json", "");
    assert_eq!(
        each(&serde_json::from_str::<Value>(&of_reader).unwrap()["runs"], "workspace"),
        json!(["app"])
    );
    fails(&world, "stranger", &format!("change show {}", kept["id"].as_str().unwrap()), 1, "not found");

    let head = forge.amend(&[("net/main.tf", &terraform::SIMPLE.replace("small", "large"))]);
    let mixed = settled(&world, "1", Some(&head), 2).await;
    assert_eq!(mixed["runs"][0]["id"], first["runs"][0]["id"]);
    assert_ne!(mixed["runs"][1]["id"], first["runs"][1]["id"]);
    assert_eq!(each(&mixed["states"], "runs"), json!([2]));

    let commit = forge.merge();
    let url = format!("{}/acme/infra/pulls/1/files", forge.address());
    let rollout = settled(&world, &url, Some(&commit), 2).await;
    let id = rollout["id"].as_str().unwrap();
    assert_eq!(
        [opened(&world, "#1"), opened(&world, id), opened(&world, &id[..10])],
        [(); 3].map(|()| page_of(&rollout))
    );
    fails(
        &world,
        "owner",
        "change confirm 1 --yes",
        1,
        &format!("pass the ID: signalbox change confirm {id}"),
    );
    fails(&world, "owner", "change undo 1", 1, &format!("pass the ID: signalbox change undo {id}"));
    let (_, stdout, stderr) = piped(&world, "owner", "change show 1", "");
    let before = mixed["id"].as_str().unwrap();
    assert!(
        stderr.contains(&format!("this is its rollout; its plans before the merge are in {before}")),
        "{stderr}"
    );
    let printed = stdout + &stderr;
    // A rollout that is spread over several changes is printed as a list of its runs.
    let runs = [0, 1].map(|place| rollout["runs"][place]["id"].as_str().unwrap()).join(",");
    assert_eq!(
        each(&json_of(&world, &format!("change show {runs}"))["runs"], "id"),
        each(&rollout["runs"], "id")
    );
    let token = printed.split_once("--shown ").unwrap().1.split_whitespace().next().unwrap();
    ok(&world, &format!("change confirm 1 --shown {token} --follow"));
    assert_eq!(each(&json_of(&world, "change show 1")["runs"], "state_name"), json!(["Applied", "Applied"]));
}

#[tokio::test]
async fn number_is_looked_up_only_in_readable_repositories() {
    let setup = Setup::new();
    let apps = Forge::start(&setup.path().join("apps"), &[("app/main.tf", EMPTY)]);
    let secret = Forge::start(&setup.path().join("secret"), &[("net/main.tf", EMPTY)]);
    let other = secret.connection().replace("vcs \"gitea\" {", "vcs \"other\" {\nkind = \"gitea\"");
    let blocks =
        [apps.connection(), other, watching(&apps, "app", "readers"), watching(&secret, "net", "planners")];
    let world = setup.block(&blocks.join("\n")).workspace("1", terraform::SIMPLE).start();
    world.workspace("net").await;
    ok(&world, "vcs sync");
    apps.propose(&[("app/main.tf", terraform::SIMPLE)]);
    secret.propose(&[("net/main.tf", terraform::SIMPLE)]);
    let urls = [&apps, &secret].map(|forge| format!("{}/acme/infra/pulls/1", forge.address()));
    let of_apps = settled(&world, &urls[0], None, 1).await;
    settled(&world, &urls[1], None, 1).await;

    let (status, _, stderr) = piped(&world, "owner", "change show 1", "");
    assert!(status == 2 && urls.iter().all(|url| stderr.contains(url)), "{stderr}");
    let (status, stdout, stderr) = piped(&world, "reader", "change show 1", "");
    assert!(status == 0 && stdout.contains(of_apps["id"].as_str().unwrap()), "{stderr}");
    fails(&world, "reader", &format!("change show {}", urls[1]), 1, "no workspace that you may read has");
    assert_eq!(
        piped(&world, "stranger", "api /api/signalbox/v1/organizations/acme/pull-requests?number=1", "")
            .1
            .trim(),
        "[]"
    );
    assert_eq!(
        [opened(&world, "1"), opened(&world, &urls[0])],
        ["workspaces/1".to_owned(), page_of(&of_apps)]
    );
}
