//! Plans that destroy a real object that another workspace manages or imports.

use std::time::Duration;

use authz::Principal;
use engine::RunAction;
use lifecycle::confirmation::Reason;
use lifecycle::id::RunId;
use lifecycle::readiness::Readiness;
use lifecycle::{Stage, State};
use serde_json::{Value, json};

use crate::errors::sql;
use crate::support::{End, Script, TestConfig, TestDaemon, World, auto, plain, plan_only};

const IMPORTS: &str = "the plan destroys a.b, which workspace other imports";
const MANAGES: &str = "the plan destroys a.b, which workspace other also manages";

/// Makes the next plans and applies do this to the object with these attributes.
fn script(world: &World, action: &'static str, attributes: &Value) {
    for stage in [Stage::Plan, Stage::Apply] {
        world.executor().script(stage, Script::ends(End::Object(action, attributes.clone())));
    }
}

fn apply(world: &World, daemon: &TestDaemon, workspace: &str, action: &'static str, attributes: &Value) {
    script(world, action, attributes);
    daemon.reaches(daemon.queue(workspace, &auto()), State::Applied);
}

fn readiness(daemon: &TestDaemon, run: RunId, user: &str) -> Readiness {
    let run = daemon.run(run);
    let workspace = daemon.workspace("net");
    let runs = [(&run, &workspace)];
    daemon.wait("its readiness", daemon.engine().readiness(Principal::User(user), &runs)).unwrap().remove(0)
}

fn warnings(daemon: &TestDaemon, run: RunId, user: &str) -> Vec<String> {
    let found = readiness(daemon, run, user);
    found.warnings().filter(|one| matches!(one, Reason::Claimed(..))).map(ToString::to_string).collect()
}

fn role(account: u8) -> Value {
    json!({ "id": "app", "arn": format!("arn:aws:iam::{account}:role/app") })
}

#[test]
fn destroy_of_an_object_that_is_being_imported_needs_a_person_even_after_a_crash() {
    let world = World::new();
    let daemon = world.start_daemon();
    script(&world, "import", &role(1));
    let import = daemon.queue("other", &plain());
    daemon.reaches(import, State::NeedsConfirmation);
    script(&world, "delete", &role(1));
    let run = daemon.queue("net", &auto());
    daemon.reaches(run, State::NeedsConfirmation);
    daemon.crash();

    let daemon = world.start_daemon();
    assert_eq!(warnings(&daemon, run, "operator"), [IMPORTS]);
    assert_eq!(
        warnings(&daemon, run, "stranger"),
        ["the plan destroys a.b, which another workspace imports"]
    );
    daemon.act(run, RunAction::Apply);
    daemon.reaches(run, State::Applied);
}

#[test]
fn state_of_another_workspace_counts_only_if_it_has_the_same_object() {
    let name = || json!({ "id": "app" });
    for (how, theirs, own, is_same) in [
        ("create", role(1), role(1), true),
        ("import", role(1), role(2), false),
        ("create", name(), name(), false),
        ("import", name(), name(), true),
    ] {
        let world = World::new();
        let daemon = world.start_daemon();
        apply(&world, &daemon, "other", how, &theirs);
        script(&world, "delete", &own);
        let run = daemon.queue("net", &auto());
        if is_same {
            daemon.reaches(run, State::NeedsConfirmation);
            assert_eq!(warnings(&daemon, run, "operator"), [MANAGES]);
        } else {
            daemon.reaches(run, State::Applied);
        }
    }
}

#[test]
fn object_that_the_other_workspace_has_forgotten_or_only_previewed_is_destroyed() {
    let world = World::new();
    let daemon = world.start_daemon();
    apply(&world, &daemon, "other", "import", &role(1));
    apply(&world, &daemon, "other", "forget", &role(1));
    script(&world, "import", &role(1));
    daemon.reaches(daemon.queue("other", &plan_only()), State::PlannedAndFinished);
    apply(&world, &daemon, "net", "delete", &role(1));
}

#[test]
fn later_import_is_a_warning_that_no_earlier_confirmation_covers() {
    let world = World::new();
    let daemon = world.start_daemon();
    script(&world, "delete", &role(1));
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    let confirmation = readiness(&daemon, run, "operator").confirmation_by("operator");

    apply(&world, &daemon, "other", "import", &role(1));

    let found = readiness(&daemon, run, "operator");
    let uncovered = found.warnings().filter(|warning| !confirmation.covers(warning));
    assert_eq!(Vec::from_iter(uncovered.map(ToString::to_string)), [IMPORTS]);
}

#[test]
fn each_destroy_sees_what_the_other_workspace_has_done_since_the_last() {
    let world = World::new();
    let daemon = world.start_daemon();
    apply(&world, &daemon, "net", "delete", &role(1));
    apply(&world, &daemon, "other", "create", &role(1));
    let preview = || {
        script(&world, "delete", &role(1));
        let run = daemon.reaches(daemon.queue("net", &plan_only()), State::PlannedAndFinished);
        run.plan.unwrap().preview_warnings.unwrap()
    };
    assert_eq!(preview(), ["The plan destroys a.b, which another workspace also manages."]);
    apply(&world, &daemon, "other", "forget", &role(1));
    assert!(preview().is_empty());
}

#[test]
fn destroy_that_an_earlier_release_planned_is_not_auto_applied() {
    let world = World::new();
    let daemon = world.start_daemon();
    script(&world, "delete", &role(1));
    world.executor().script(Stage::PolicyCheck, Script::gated());
    let run = daemon.queue("guarded", &auto());
    daemon.until("its policies are checked", |executor| executor.is_running(run, Stage::PolicyCheck));
    let downgrade = "UPDATE runs SET plan = json_remove(plan, '$.claim-warnings', '$.basis.destruction')";
    daemon.wait("its plan is old", sql(&world, downgrade.to_owned()));
    daemon.crash();
    world.executor().end(run, Stage::PolicyCheck);

    let daemon = world.start_daemon();
    daemon.reaches(run, State::PolicyChecked);
    daemon.wait_idle();
    let run_now = daemon.run(run);
    let workspace = daemon.workspace("guarded");
    let runs = [(&run_now, &workspace)];
    let found = daemon.wait("its readiness", daemon.engine().readiness(Principal::User("operator"), &runs));
    let expected =
        "the plan destroys resources that other workspaces may need, and was made before an upgrade";
    assert_eq!(Vec::from_iter(found.unwrap()[0].warnings().map(ToString::to_string)), [expected]);
    assert_eq!(run_now.state, State::PolicyChecked);
    daemon.act(run, RunAction::Apply);
    daemon.reaches(run, State::Applied);
}

#[test]
fn history_is_indexed_in_the_background_although_a_destroy_has_updated_the_search_index() {
    let world = World::of(TestConfig { sweeps: true, ..TestConfig::default() });
    let daemon = world.start_daemon();
    let other = daemon.workspace("other").id;
    let is_indexed = async || daemon.store().unindexed_changes(other, 1).await.unwrap().is_empty();
    // The first pass looks at every workspace, and the second at the active ones.
    for _ in 0..2 {
        apply(&world, &daemon, "other", "create", &role(1));
        apply(&world, &daemon, "net", "delete", &role(2));
        assert!(!daemon.wait("its history", is_indexed()));
        daemon.advance_by(Duration::from_secs(10), Duration::from_secs(320));
        daemon.wait("the history is indexed", async {
            while !is_indexed().await {
                tokio::task::yield_now().await;
            }
        });
    }
}
