//! Workspaces whose blocks were removed.

use client::NewRun;
use serde_json::json;

use super::{back_up_and_restore, block, id, listed, populate, reload, restart, settled, start};
use crate::manage::{fails, ok, piped};
use crate::page::Visitor;
use crate::support::{World, terraform};

async fn destroy(world: &World) {
    assert!(super::in_conflict(world, "owner").await.contains(&"app".to_owned()));
    let run = world.queue_as("owner", "app", NewRun { is_destroy: true, ..NewRun::default() }).await;
    world.reaches(&run, "Needs Confirmation").await;
    let (status, _, error) = piped(world, "operator", &format!("run confirm {}", run.id), "");
    assert_eq!(status, 0, "a team keeps its access until the destroy: {error}");
    world.reaches(&run, "Applied").await;
    settled(world).await;
}

#[tokio::test]
async fn removed_workspace_is_destroyed_with_last_settings() {
    let hook = "hook \"check\" {\nwhen = \"before_plan\"\ncommand = \"test $REGION = north -a $KEY\"\n}";
    let settings = format!(
        "environment = {{ REGION = \"north\" }}\nsensitive_environment = {{ KEY = \"hunter22\" }}\n{hook}"
    );
    let mut world = start(&[block("app", "one", &settings), block("unused", "two", "")]);
    world.auto_applies("app", "Applied").await;
    std::fs::remove_dir_all(world.source("one")).unwrap();
    restart(&mut world, &[]);
    back_up_and_restore(&mut world);
    ok(&world, "token resume --yes");
    assert_eq!(listed(&world), json!(["app"]));
    assert!(ok(&world, "doctor --config signalbox.hcl").contains("still has 1 resource"));
    let owner = Visitor::sign_in(&world, "owner").await;
    assert!(owner.get("/app/acme/workspaces").await.1.contains(">removed<"));
    assert!(owner.get("/app/acme/workspaces/app").await.1.contains("Plan a destroy"));
    fails(&world, "owner", "run start app", 1, "only destroy runs");

    ok(&world, "variable-set create unrelated --global");
    ok(&world, "variable set KEY other-account --env --variable-set unrelated");
    fails(&world, "owner", "run start app --destroy", 1, "secrets are not stored (env/KEY)");
    ok(&world, "variable-set create keys");
    ok(&world, "variable set KEY rotated --env --variable-set keys");
    ok(&world, "variable-set attach keys --workspace app");
    destroy(&world).await;
    assert_eq!(listed(&world), json!([]));
}

#[tokio::test]
async fn removed_workspace_with_backend_stays_visible() {
    let world = start(&[block("app", "one", "")]);
    let backend = format!(
        "terraform {{\nbackend \"local\" {{ path = {:?} }}\n}}\n",
        world.source("two").join("app.tfstate")
    );
    std::fs::write(world.source("one").join("main.tf"), backend + terraform::SIMPLE).unwrap();
    world.auto_applies("app", "Applied").await;
    reload(&world, &[]).await;
    assert!(ok(&world, "workspace show app").contains("resources in its backend"));
    destroy(&world).await;
}

#[tokio::test]
async fn forget_frees_name_and_requires_permission() {
    let world = start(&[block("app", "one", "")]);
    let app = populate(&world, "app").await;
    let run =
        world.queue_as("operator", "app", NewRun { auto_apply: Some(false), ..NewRun::default() }).await;
    world.reaches(&run, "Needs Confirmation").await;
    fails(&world, "owner", "workspace forget app --yes", 1, "remove its block");
    reload(&world, &[]).await;
    assert!(piped(&world, "operator", "workspace list", "").1.contains("app (removed)"));
    for command in ["workspace forget app --yes", "run start app --destroy"] {
        assert_ne!(piped(&world, "operator", command, "").0, 0, "{command}");
    }
    fails(&world, "owner", "workspace create app", 2, "still has 1 resource");
    fails(&world, "owner", "workspace forget app", 2, "--yes");
    ok(&world, "workspace forget app --yes");
    assert_eq!(listed(&world), json!([]));
    reload(&world, &[block("app", "two", "")]).await;
    assert_ne!(id(&world, "app").await, app);
}

#[tokio::test]
async fn empty_removed_workspace_frees_source_and_name() {
    let world = start(&[block("app", "one", "")]);
    world.auto_applies("app", "Applied").await;
    ok(&world, "run start app --destroy --auto-apply --follow");
    reload(&world, &[block("next", "one", "")]).await;
    ok(&world, "run start next");
    ok(&world, "workspace create app");
}
