//! The commands that create, change and delete objects.

use serde_json::json;

use super::{each, fails, json_of, ok, piped};
use crate::support::{Setup, Terminal, WAIT_TIMEOUT, receiver, terraform};

#[tokio::test]
async fn workspaces_are_created_edited_filtered_and_deleted() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.create("organizations/acme/projects", json!({ "name": "shop" })).await;
    ok(&world, "workspace create app --project shop --tag web --tag env=prod --tag tier=1 --auto-apply");
    ok(&world, "workspace edit net --tag env=test");
    let names =
        |filter: &str| each(&json_of(&world, &format!("workspace list {filter}"))["workspaces"], "name");
    assert_eq!(names("--tag env"), json!(["app", "net"]));
    for filter in ["--project shop", "--tag env=prod --tag tier=1 --tag web", "--search ap"] {
        assert_eq!(names(filter), json!(["app"]), "{filter}");
    }
    assert!(ok(&world, "workspace list").contains("web, env=prod, tier=1"));

    let edited =
        json_of(&world, "workspace edit app --name store --tag env=dev --remove-tag web --remove-tag tier");
    assert_eq!(
        json!([edited["name"], edited["project"], edited["tags"], edited["auto_apply"]]),
        json!(["store", "shop", ["env=dev"], true])
    );
    assert_eq!(json_of(&world, "workspace edit store --auto-apply=false")["auto_apply"], false);
    fails(&world, "owner", "workspace edit store", 2, "nothing to change");
    fails(&world, "owner", "workspace edit store --terraform-version new", 2, "terraform-version");
    fails(&world, "owner", "workspace create other --project shoq", 1, "did you mean shop?");
    fails(&world, "reader", "workspace create other", 1, "error");

    for change in
        ["workspace edit net --auto-apply", "workspace delete net -y", "team-access set net readers admin"]
    {
        fails(&world, "owner", change, 1, "signalbox.hcl:");
    }
    fails(&world, "admin", "variable set a b -w net", 1, "signalbox.hcl:");
    ok(&world, "workspace lock store");
    fails(&world, "owner", "workspace delete store", 2, "--yes");
    fails(&world, "owner", "workspace delete store --yes", 1, "--force");
    ok(&world, "workspace delete store --yes --force");
    assert_eq!(names("--tag env"), json!(["net"]));
}

#[tokio::test]
async fn variable_set_secret_from_stdin_reaches_run() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    ok(&world, "variable-set create shared --description sizes");
    let set = "variable set size -s shared --sensitive --stdin --json";
    fails(&world, "owner", set, 2, "it is empty");
    let (status, stdout, stderr) = piped(&world, "owner", set, "hunter2\r\n");
    assert!(status == 0 && !stdout.contains("hunter2"), "{stdout}{stderr}");
    // Updating another attribute preserves the value.
    ok(&world, "variable set size -s shared --description why");
    assert!(ok(&world, "variable list -s shared").contains("(sensitive)"));
    assert_eq!(json_of(&world, "variable-set attach shared -w net")["workspaces"], json!(["net"]));
    world.auto_applies("net", "Applied").await;
    assert_eq!(world.state("net").await.unwrap()["outputs"]["size"]["value"], "hunter2");
    // The configuration does not declare the variable sensitive, so the state does not mark it.
    let diff = ok(&world, "state diff net");
    assert!(diff.contains("+ terraform_data.thing") && !diff.contains("hunter2"), "{diff}");
    assert!(!ok(&world, "state diff net --show-unmarked").contains("hunter2"));

    fails(&world, "reader", "variable-set detach shared -w net", 1, "error");
    assert_eq!(json_of(&world, "variable-set detach shared -w net")["workspaces"], json!([]));
    assert_eq!(json_of(&world, "variable-set edit shared --global")["description"], "sizes");
    ok(&world, "variable-set delete shared --yes");
    assert_eq!(json_of(&world, "variable-set list")["variable_sets"], json!([]));
}

#[tokio::test]
async fn team_access_controls_variable_changes() {
    let world = Setup::new().start();
    ok(&world, "workspace create app");
    ok(&world, "team-access set app readers read");
    fails(&world, "reader", "variable set size 1 -w app", 1, "write access");
    fails(&world, "reader", "team-access set app readers admin", 1, "admin access");
    ok(&world, "team-access set app readers write");
    assert_eq!(each(&json_of(&world, "team-access list app")["teams"], "access"), json!(["owner", "write"]));
    assert_eq!(piped(&world, "reader", "variable set size [1] --hcl -w app", "").0, 0);
    fails(&world, "reader", "variable set size [1 -w app", 2, "the value of size");

    let mut command = world.cli("reader");
    command.args("variable set size --env --sensitive --stdin -w app".split(' '));
    let mut terminal = Terminal::start(command);
    terminal.shows("Enter the value", 1).await;
    terminal.types("hunter2\n");
    assert!(terminal.ends().await.success() && !terminal.screen().contains("hunter2"));

    ok(&world, "variable delete size -w app");
    assert_eq!(each(&json_of(&world, "variable list -w app")["variables"], "category"), json!(["env"]));
    ok(&world, "team-access revoke app readers");
    fails(&world, "reader", "variable list -w app", 1, "no workspaces");
}

#[test]
fn notification_commands_verify_and_hide_urls() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let (url, received) = receiver(&[200, 200, 500]);
    let (status, _, stderr) =
        piped(&world, "admin", "notification create ci -w net --type generic --url -", &format!("{url}\n"));
    assert_eq!(status, 0, "{stderr}");
    assert_eq!(received.recv_timeout(*WAIT_TIMEOUT).unwrap().1, "");
    assert_eq!(
        piped(&world, "admin", "notification edit ci -w net --signing-key - --trigger run:created", "key").0,
        0
    );
    assert_ne!(received.recv_timeout(*WAIT_TIMEOUT).unwrap().1, "");
    let listed = json_of(&world, "notification list -w net");
    assert_eq!(listed["notifications"][0]["triggers"], json!(["run:created"]));
    assert!(!listed.to_string().contains("/hook"), "{listed}");
    let (status, _, stderr) = piped(&world, "admin", "notification test ci -w net", "");
    assert!(status != 0 && stderr.contains("500"), "{stderr}");
    fails(&world, "operator", "notification delete ci -w net", 1, "admin access");
    ok(&world, "notification delete ci -w net");
    assert_eq!(json_of(&world, "notification list -w net")["notifications"], json!([]));
}
