//! `renamed_from` takes effect exactly once, or holds the workspace.

use client::{NewRun, RunAction};
use serde_json::json;

use super::{
    assert_held, back_up_and_restore, block, id, in_conflict, listed, populate, reload, renamed, restart,
    settled, start,
};
use crate::manage::{ok, piped};
use crate::page::Visitor;
use crate::support::{Setup, terraform};

fn manual() -> NewRun {
    NewRun { auto_apply: Some(false), ..NewRun::default() }
}

#[tokio::test]
async fn rename_replaces_empty_workspace() {
    let world = start(&[block("old", "one", ""), block("new", "one", "")]);
    world.auto_applies("old", "Applied").await;
    let old = id(&world, "old").await;
    let waiting =
        world.reaches(&world.queue_as("operator", "new", manual()).await, "Needs Confirmation").await;
    let pending = world.queue("new").await;
    reload(&world, &[renamed("old", "new", "one")]).await;
    assert_eq!(id(&world, "new").await, old);
    assert_eq!(listed(&world), json!(["new"]));
    world.reaches(&waiting, "Canceled").await;
    world.reaches(&pending, "Canceled").await;
    world.auto_applies("new", "No Changes").await;
}

#[tokio::test]
async fn rename_onto_populated_workspace_blocks_runs() {
    let mut world = start(&[block("old", "one", ""), block("new", "two", "")]);
    populate(&world, "old").await;
    populate(&world, "new").await;
    let waiting =
        world.reaches(&world.queue_as("operator", "new", manual()).await, "Needs Confirmation").await;
    let (conflicting, cause) = ([renamed("old", "new", "two")], "new already has 1 resource");
    reload(&world, &conflicting).await;
    assert_held(&world, "new", cause);
    let plan = world.queue_as("operator", "new", NewRun { plan_only: Some(true), ..NewRun::default() }).await;

    restart(&mut world, &conflicting);
    piped(&world, "owner", "workspace unlock new --force", "");
    let refusal = world.act("owner", &waiting, RunAction::Apply).await.unwrap_err().to_string();
    let (status, doctor, _) = piped(&world, "owner", "doctor --config signalbox.hcl", "");
    assert_eq!(status, 1);
    let page = Visitor::sign_in(&world, "operator").await.get("/app/acme/workspaces/new/state").await.1;
    for report in [refusal, doctor, page, world.daemon().log(), piped(&world, "owner", "config diff", "").1] {
        assert!(report.contains(cause), "{report}");
    }
    for run in [&waiting, &plan] {
        assert!(world.run(run).await.waits_for().unwrap().contains(cause));
    }
    assert!(in_conflict(&world, "owner").await.contains(&"new".to_owned()));
    assert!(in_conflict(&world, "stranger").await.is_empty());

    reload(&world, &[block("new", "two", "")]).await;
    world.ends(&plan).await;
    world.confirm(&waiting).await;
    world.reaches(&waiting, "Applied").await;
}

#[tokio::test]
async fn rename_conflict_blocks_in_progress_auto_apply() {
    let setup = Setup::new().server("max_concurrent_runs = 1");
    let gate = setup.gate("plan");
    let script = format!("if [ \"$1\" = plan ]; then {}; fi", gate.wait_command());
    let world = setup
        .workspace_with_script("net", terraform::SIMPLE, &script)
        .workspace("other", terraform::SIMPLE)
        .start();
    let run = world.queue_as("operator", "net", crate::support::auto_apply()).await;
    gate.reached().await;
    world.change_config(|config| config + "workspace \"copy\" { renamed_from = \"net\" }\n").await;
    gate.open();
    world.auto_applies("other", "Applied").await;
    assert_eq!(world.state("net").await, None);
    assert!(world.run(&run).await.waits_for().unwrap().contains("still defines net"));
}

#[tokio::test]
async fn swapped_and_chained_renames_apply_once() {
    let mut world = start(&[block("a", "one", ""), block("b", "two", "")]);
    let (a, b) = (populate(&world, "a").await, populate(&world, "b").await);
    reload(&world, &[renamed("b", "a", "two"), renamed("a", "b", "one")]).await;
    assert_eq!((&id(&world, "b").await, &id(&world, "a").await), (&a, &b));
    back_up_and_restore(&mut world);
    assert_eq!((&id(&world, "b").await, &id(&world, "a").await), (&a, &b));

    reload(&world, &[block("a", "two", ""), block("b", "one", "")]).await;
    let chain = [renamed("a", "b", "two"), renamed("b", "c", "one"), block("a", "one", "")];
    // The second start also reuses the freed name.
    for blocks in [&chain[..2], &chain] {
        restart(&mut world, blocks);
        assert_eq!((&id(&world, "c").await, &id(&world, "b").await), (&a, &b));
        settled(&world).await;
    }
}

#[tokio::test]
async fn ambiguous_rename_blocks_workspaces() {
    let world = start(&[block("a", "one", "")]);
    let a = populate(&world, "a").await;
    reload(&world, &[renamed("a", "b", "one"), renamed("a", "c", "one")]).await;
    assert_held(&world, "b", "several blocks");
    assert_held(&world, "c", "several blocks");
    reload(&world, &[renamed("a", "b", "one"), block("a", "two", "")]).await;
    assert_held(&world, "a", "still defines a");
    assert_held(&world, "b", "still defines a");
    let with_other_source = world.queue("a").await;
    reload(&world, &[renamed("a", "b", "one")]).await;
    assert_eq!(id(&world, "b").await, a);
    world.reaches(&with_other_source, "Canceled").await;
}

#[tokio::test]
async fn rename_conflicts_with_removed_or_api_workspace() {
    let mut world = start(&[block("a", "one", ""), block("gone", "two", "")]);
    let a = populate(&world, "a").await;
    populate(&world, "gone").await;
    reload(&world, &[block("a", "one", "")]).await;
    restart(&mut world, &[renamed("a", "gone", "one")]);
    back_up_and_restore(&mut world);
    assert_held(&world, "gone", "already has 1 resource");

    ok(&world, "workspace create api");
    reload(&world, &[renamed("a", "api", "one")]).await;
    assert_held(&world, "api", "created through the API");
    ok(&world, "workspace delete api --yes");
    assert_eq!(id(&world, "api").await, a);
}

#[tokio::test]
async fn rename_tag_conflict_does_not_block_startup() {
    let mut world = start(&[block("a", "one", ""), block("b", "two", "")]);
    ok(&world, "workspace edit a --tag tier=1");
    restart(
        &mut world,
        &[renamed("b", "a", "two"), block("b", "one", "renamed_from = \"a\"\ntags = { tier = \"2\" }")],
    );
    assert_held(&world, "b", "the tag \"tier\" has another value");
}
