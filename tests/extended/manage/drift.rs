//! The drift pages, and the selector `drifted`.

use super::{each, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Setup, World};

const DRIFT: &str = "/app/acme/drift";

/// `one` and `two` have the same drift, and `calm` has none.
async fn drifted() -> World {
    let mut setup = Setup::new();
    let outside = setup.shared("outside");
    std::fs::write(&outside, "before").unwrap();
    let reads = format!("file({outside:?})");
    for (name, input) in [("one", &*reads), ("two", &*reads), ("calm", "1")] {
        let code = format!("resource \"terraform_data\" \"thing\" {{\n  input = {input}\n}}");
        setup = setup
            .workspace_with(name, &code, |workspace| workspace.with("auto_apply = true\ndrift_detection {}"));
    }
    let world = setup.start();
    for name in ["one", "two", "calm"] {
        world.auto_applies(name, "Applied").await;
    }
    std::fs::write(&outside, "after").unwrap();
    let (status, stdout, stderr) = piped(&world, "owner", "drift check *", "");
    assert!(stdout.contains("one") && stdout.contains("two"), "{status}: {stdout}{stderr}");
    world
}

#[tokio::test]
async fn equal_drift_is_shown_once_and_its_correction_waits() {
    let world = drifted().await;
    let owner = Visitor::sign_in(&world, "owner").await;
    let page = owner.get(DRIFT).await.1;
    assert!(page.contains("Drift in 2 of 3 workspaces.") && page.contains("In 2 workspaces"), "{page}");
    let for_reader = Visitor::sign_in(&world, "reader").await.get(DRIFT).await.1;
    assert!(for_reader.contains("Drift in 2 of") && !for_reader.contains("/drift/correct"), "{for_reader}");

    let id = world.workspace("one").await.id.to_string();
    owner.post(&format!("{DRIFT}/correct"), &format!("workspace.{id}={id}")).await.unwrap();

    let change = json_of(&world, "change show latest");
    assert_eq!(each(&change["runs"], "workspace"), serde_json::json!(["one"]));
    let run = world.client("owner").run(change["runs"][0]["id"].as_str().unwrap()).await.unwrap();
    world.reaches(&run, "Needs Confirmation").await;
    let again = owner.post(&format!("{DRIFT}/correct"), &format!("workspace.{id}={id}")).await.unwrap_err();
    assert!(again.contains("one has an unfinished run"), "{again}");
    assert!(owner.get(DRIFT).await.1.contains(&format!("/runs/{}\">one<", run.id)));
}

#[tokio::test]
async fn selector_takes_only_drifted_workspaces() {
    let world = drifted().await;

    ok(&world, "run start drifted --auto-apply=false");

    assert_eq!(
        each(&json_of(&world, "change show latest")["runs"], "workspace"),
        serde_json::json!(["one", "two"])
    );
}
