//! `signalbox run override`, and the routes that each override one obstacle.

use serde_json::json;

use super::{each, fails, json_of, ok, piped};
use crate::support::{Obstacle, Setup, Terminal, terraform};

crate::for_each_obstacle!(overrides);

async fn overrides(scene: &str) {
    let obstacle = Obstacle::of(scene).await;
    let Obstacle { world, run, code, earlier, .. } = &obstacle;
    let shown = ok(world, &format!("run show {} --verbose", run.id));
    assert!(shown.contains(&format!("{} {code} --reason TEXT", run.id)), "{shown}");
    assert!(shown.contains(&format!("Overrides\n  {code}  ")), "{shown}");

    let command = format!("run override {} {code} --reason hotfix", run.id);
    fails(world, "planner", &command, 1, "not authorized");
    assert!(world.client("planner").overrides(&run.id).await.unwrap()[0].refusal.is_some());
    let (status, stdout, stderr) = piped(world, "owner", &command, "");
    assert!(status == 0 && stdout.contains(&format!("{code} overridden")), "{stdout}{stderr}");
    assert!(stderr.contains(code) && earlier.iter().all(|earlier| stderr.contains(&earlier.id)), "{stderr}");
    obstacle.is_passed().await;

    let events = world.events(run).await;
    let overridden = Vec::from_iter(events.iter().filter(|event| event.action == "overridden"));
    let [event] = overridden[..] else { panic!("{events:#?}") };
    assert_eq!((event.actor.as_deref(), event.comment.as_deref()), (Some("owner"), Some("hotfix")));
    assert!(events.iter().all(|event| event.action != "commented"), "{events:#?}");
    let audit = ok(world, "audit --json");
    let entry = audit.lines().find(|line| line.contains(&format!(r#""codes":["{code}"]"#)));
    assert!(entry.is_some_and(|entry| entry.contains(r#""reason":"hotfix""#)), "{audit}");
    fails(world, "owner", &command, 1, "has nothing to override");
}

#[tokio::test]
async fn checks_every_code_before_it_overrides_any() {
    let obstacle = Obstacle::of("policy-failed").await;
    let (world, id) = (&obstacle.world, &obstacle.run.id);
    ok(world, "freeze start net --reason incident");
    let override_as = |user, rest: &str, status, cause| {
        fails(world, user, &format!("run override {id} {rest}"), status, cause)
    };
    override_as("owner", "frozen", 2, "--reason");
    override_as("owner", "frozen --reason=", 2, "needs a reason");
    override_as("owner", "policy-failed frozn --reason x", 2, "has policy-failed and frozen");
    override_as("owner", "policy-failed upstream-failed --reason x", 1, "has policy-failed and frozen");
    override_as("owner", "frozen --reason x", 1, "also override policy-failed");
    override_as("operator", "frozen policy-failed --reason x", 1, "not authorized");
    let hint = format!("{id} frozen policy-failed --reason TEXT; or add --yes");
    fails(world, "owner", "run override net frozen policy-failed --reason x", 1, &hint);
    assert_eq!(world.run(&obstacle.run).await.state_name(), "Policy Override");

    for (answer, status) in [("no\n", 3), ("yes\n", 0)] {
        let mut command = world.cli("owner");
        command.args(["run", "override", "net", "frozen", "policy-failed", "--reason", "x", "--follow"]);
        let mut terminal = Terminal::start(command);
        terminal.shows("Type yes", 1).await;
        assert!(terminal.screen().contains("terraform_data.thing"), "{}", terminal.screen());
        terminal.types(answer);
        assert_eq!(terminal.ends().await.code(), Some(status), "{}", terminal.screen());
    }
    assert_eq!(world.run(&obstacle.run).await.state_name(), "Applied");
}

#[tokio::test]
async fn refuses_what_would_not_help() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.workspace("net").await;
    ok(&world, "workspace lock net --reason repairs");
    let (first, second) = (world.queue("net").await, world.queue("net").await);
    fails(&world, "owner", &format!("run override {} locked --reason x", second.id), 1, "workspace unlock");
    fails(
        &world,
        "owner",
        &format!("run override {} earlier-run --reason x", second.id),
        1,
        "would not start",
    );
    let listed = &json_of(&world, &format!("run show {}", second.id))["overrides"];
    assert_eq!(each(listed, "code"), json!(["earlier-run"]));
    assert!(listed[0]["refusal"].is_string() && !world.run(&first).await.is_final());
}

#[tokio::test]
async fn routes_for_one_obstacle_override_it() {
    let comment = json!({ "comment": "why" });
    let freeze = json!({ "override-freeze": "why" });
    for (scene, route, body) in [
        ("earlier-run-needs-user", "runs/RUN/actions/force-execute", &comment),
        ("frozen", "../signalbox/v1/runs/RUN/actions/confirm", &freeze),
    ] {
        let obstacle = Box::pin(Obstacle::of(scene)).await;
        let path = route.replace("RUN", &obstacle.run.id);
        let (status, answer) = obstacle.world.api("owner", "POST", &path, body.clone()).await;
        assert_eq!(status, 202, "{route}: {answer}");
        obstacle.is_passed().await;
    }
}

#[tokio::test]
async fn overrides_policies_without_a_code() {
    let obstacle = Obstacle::of("policy-failed").await;
    let id = &obstacle.run.id;
    let stdout = ok(&obstacle.world, &format!("run override {id} --comment why"));
    assert!(stdout.starts_with(&format!("{id}: policies overridden; ")), "{stdout}");
    obstacle.is_passed().await;
}
