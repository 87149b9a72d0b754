//! Blocks that name API-managed workspaces.

use super::{assert_held, block, id, populate, reload, renamed, restart, settled, start};
use crate::manage::{fails, ok};

#[tokio::test]
async fn api_workspace_is_held_until_adopted() {
    let mut world = start(&[]);
    ok(&world, "workspace create app");
    ok(&world, "team-access set app readers admin");
    ok(&world, "variable set size large --workspace app");
    ok(&world, "variable set other 1 --workspace app");
    let app = populate(&world, "app").await;
    restart(&mut world, &[block("app", "one", "")]);
    assert_held(&world, "app", "adopt = true");
    assert!(world.client("operator").workspace("app").await.is_err());

    reload(&world, &[block("app", "one", "adopt = true\nvariables = { size = \"large\" }")]).await;
    assert_held(&world, "app", "(terraform/other)");
    ok(&world, "variable delete other --workspace app");
    settled(&world).await;
    assert_eq!(world.client("operator").workspace("app").await.unwrap().id, app);
    crate::support::wait_for("the API's grant is revoked", async || {
        world.client("reader").workspace("app").await.err()
    })
    .await;
    fails(&world, "owner", "workspace delete app --force --yes", 1, "defined in the config file");

    restart(&mut world, &[block("app", "one", "")]);
    assert_eq!(world.resources("app").await, ["terraform_data.app"]);
    settled(&world).await;
    ok(&world, "doctor --deep --config signalbox.hcl");
}

#[tokio::test]
async fn api_workspace_can_be_renamed_then_adopted() {
    let world = start(&[]);
    ok(&world, "workspace create app");
    let app = id(&world, "app").await;
    reload(&world, &[block("app", "one", "")]).await;
    assert_held(&world, "app", "created through the API");
    ok(&world, "workspace edit app --name legacy");
    assert_ne!(id(&world, "app").await, app);
    settled(&world).await;

    reload(&world, &[renamed("legacy", "core", "one")]).await;
    assert_held(&world, "core", "adopt = true");
    reload(&world, &[block("core", "one", "adopt = true\nrenamed_from = \"legacy\"")]).await;
    assert_eq!(id(&world, "core").await, app);
    ok(&world, "workspace create legacy");
    assert!(!ok(&world, "config diff").contains("legacy"));
}
