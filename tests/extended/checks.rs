//! The reports of hooks and the outcomes of run tasks, as the checks of a run.

use client::Run;
use serde_json::{Value, json};

use crate::support::agents::{self, Agent, IN_POOL};
use crate::support::{
    Setup, World, auto_apply, hook, http, next_request, resume_tokens, run_with_config_ok, terraform,
};

const SECRET: &str = "hunter2<&>secret";

fn named(name: &str, when: &str, command: &str) -> String {
    format!("hook {name:?} {{\nwhen = {when:?}\ncommand = {command:?}\n}}\n")
}

/// A command that reports one result in `main.tf`. The shell expands the message.
fn sarif(level: &str, message: &str) -> String {
    let location =
        json!({ "artifactLocation": { "uri": "file://$PWD/main.tf" }, "region": { "startLine": 2 } });
    let result = json!({
        "ruleId": "open", "level": level, "message": { "text": "MESSAGE" }, "locations": [{ "physicalLocation": location }],
    });
    let log = json!({ "version": "2.1.0", "runs": [{ "tool": { "driver": { "name": "scan" } }, "results": [result] }] });
    format!("cat > $SIGNALBOX_REPORT <<END\n{}\nEND\n", log.to_string().replace("MESSAGE", message))
}

fn cli(world: &World, arguments: &[&str]) -> String {
    let output = world.cli("reader").args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn shown(world: &World, run: &Run) -> String {
    cli(world, &["run", "show", &run.id, "--expand"])
}

/// The run's checks, by name.
fn checks(world: &World, run: &Run) -> Value {
    let document: Value = serde_json::from_str(&cli(world, &["run", "show", &run.id, "--json"])).unwrap();
    let all = document["checks"].as_array().unwrap().iter();
    all.map(|check| (check["name"].as_str().unwrap().to_owned(), check.clone())).collect()
}

fn result_and_line(check: &Value) -> [&str; 2] {
    [&check["result"], &check["report"]["summary"]["line"]].map(|text| text.as_str().unwrap_or("missing"))
}

const POINTS: [&str; 6] =
    ["before_init", "after_init", "before_plan", "after_plan", "before_apply", "after_apply"];

/// Text at every point, SARIF, and secrets of the workspace, of an export and of the plan.
fn reporting_hooks() -> String {
    let text = |when| {
        hook(
            when,
            &format!("printf '{when} says $720\\nmore\\n' > $TMPDIR/r; mv $TMPDIR/r $SIGNALBOX_REPORT"),
        )
    };
    let at_limit =
        "printf '%0290d %s\\n' 0 \"$KEY\" > $SIGNALBOX_REPORT; cat $SIGNALBOX_PLAN_JSON >> $SIGNALBOX_REPORT";
    [
        POINTS.map(text).concat(),
        named("login", "before_init", "echo TOKEN=$(echo exported-terces | rev) >> $SIGNALBOX_ENV"),
        named("scan", "after_plan", &sarif("error", "key \\u0068unter2\\u003c&>secret, token $TOKEN")),
        named("leak", "after_plan", at_limit),
        named("smoke", "after_apply", "echo trying; echo \"$KEY is refused\"; exit 1"),
        format!("sensitive_environment = {{ KEY = {SECRET:?} }}"),
    ]
    .concat()
}

const MARKED: &str = r#"
resource "terraform_data" "thing" {
  input = { password = sensitive(join("-", ["marked", "by", "Terraform", "9f3k"])) }
}
"#;

fn assert_reported(world: &World, run: &Run) {
    let checks = checks(world, run);
    for when in POINTS {
        assert_eq!(result_and_line(&checks[when]), ["passed", &format!("{when} says $720")]);
    }
    assert_eq!(result_and_line(&checks["login"]), ["passed", ""]);
    assert_eq!(result_and_line(&checks["smoke"]), ["failed", "**** is refused"]);
    assert_eq!(checks["scan"]["result"], "warned");
    let text = shown(world, run);
    assert!(text.contains("error   main.tf:2: key ****, token ****  open"), "{text}");
    assert!(text.contains("  login  passed") && text.contains("\"password\":\"****\""), "{text}");
    for secret in ["hunter", "secret-detropxe", "marked-by"] {
        assert!(!checks.to_string().contains(secret), "{checks}");
    }
}

#[tokio::test]
async fn reports_are_masked_and_survive_a_crash_and_a_restore() {
    let key = format!("encryption_key = {:?}", encryption::Key::generate().unwrap());
    let mut world =
        Setup::new().server(&key).workspace_with("net", MARKED, |net| net.with(&reporting_hooks())).start();
    world.arm("run-actor-record", 1);
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    assert!(world.fault_fired("run-actor-record"));
    world.kill_daemon();
    world.start_daemon();
    world.confirm(&run).await;
    world.reaches(&run, "Applied").await;
    assert_reported(&world, &run);

    let backup = world.path().join("backup").display().to_string();
    run_with_config_ok(&world, &["backup", &backup]);
    world.stop_daemon();
    std::fs::remove_dir_all(world.data_dir()).unwrap();
    run_with_config_ok(&world, &["restore", &backup]);
    world.start_daemon();
    resume_tokens(&world);
    assert_reported(&world, &run);
}

#[tokio::test]
async fn agent_sends_masked_reports() {
    let failing = named("scan", "before_plan", &format!("{}exit 1", sarif("error", "it is open")));
    let world = agents::setup()
        .workspace_with("net", MARKED, |net| net.with(IN_POOL).with(&reporting_hooks()))
        .workspace_with("db", terraform::SIMPLE, |db| db.with(IN_POOL).with(&failing))
        .start();
    let _agent = Agent::start(&world, "one").await;
    assert_reported(&world, &world.auto_applies("net", "Applied").await);
    let text = shown(&world, &world.auto_applies("db", "Plan Errored").await);
    assert!(text.contains("scan  failed") && text.contains("main.tf:2: it is open"), "{text}");
}

#[tokio::test]
async fn plan_that_a_hook_rejects_is_shown_and_never_applied() {
    let rejecting = named("scan", "after_plan", "exit 1");
    let world = agents::setup()
        .workspace_with("local", terraform::SIMPLE, |local| local.with(&rejecting))
        .workspace_with("remote", terraform::SIMPLE, |remote| remote.with(IN_POOL).with(&rejecting))
        .start();
    let _agent = Agent::start(&world, "one").await;
    for name in ["local", "remote"] {
        let text = shown(&world, &world.auto_applies(name, "Plan Errored").await);
        assert!(text.contains("scan  failed") && text.contains("+ terraform_data."), "{text}");
    }
}

#[tokio::test]
async fn unreadable_reports_get_a_note_and_fail_nothing() {
    let cases = [
        ("large", "yes | head -c 10000000 > $SIGNALBOX_REPORT", "it is larger than 4 MiB"),
        ("malformed", "echo '{\"runs\": [' > $SIGNALBOX_REPORT", "it is not valid SARIF 2.1.0 (line 2,"),
        ("binary", "head -c 9 /dev/zero > $SIGNALBOX_REPORT", "it is not UTF-8 text"),
        ("link", "ln -s $PWD/main.tf $SIGNALBOX_REPORT", "it is a symbolic link"),
        ("pipe", "mkfifo $SIGNALBOX_REPORT", "it is not a regular file"),
    ];
    let hooks = cases.map(|(name, command, _)| named(name, "after_plan", command)).concat();
    let world = Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with(&hooks)).start();
    let checks = checks(&world, &world.auto_applies("net", "Applied").await);
    for (name, _, why) in cases {
        let [result, line] = result_and_line(&checks[name]);
        assert!(result == "warned" && line.starts_with(&format!("The report is not shown: {why}")), "{line}");
    }
}

#[tokio::test]
async fn change_shows_equal_findings_once_and_the_last_lines_of_a_failure() {
    let lint = named("lint", "before_plan", &sarif("warning", "<b>zone</b> is unused"));
    let tests = named("tests", "after_plan", "seq 100; echo '1 test failed'; exit 1");
    let world = Setup::new()
        .workspace_with("dev", terraform::SIMPLE, |dev| dev.with(&lint))
        .workspace_with("broken", "resource {", |broken| {
            broken.with(&lint.replace("before_plan", "before_init"))
        })
        .workspace_with("prod", terraform::SIMPLE, |prod| prod.with(&lint).with(&tests))
        .start();
    let mut runs = Vec::new();
    for name in ["dev", "broken", "prod"] {
        runs.push(world.ends(&world.queue_as("operator", name, auto_apply()).await).await.id.clone());
    }
    let text = cli(&world, &["change", "show", &runs.join(",")]);
    for part in [
        "Checks\n  tests  failed in prod  hook, after_plan\n    1 test failed\n      72\n",
        "  lint  warned in dev and prod  hook, before_plan\n    warning main.tf:2: <b>zone</b> is unused  open\n",
        "  lint  warned in broken  hook, before_init\n",
    ] {
        assert!(text.contains(part), "{part}\n{text}");
    }
    let page = crate::page::Visitor::sign_in(&world, "reader").await;
    let (_, page) = page.get(&format!("/app/acme/changes/{}", runs.join(","))).await;
    assert!(
        page.contains("is unused") && page.contains("in dev and prod") && !page.contains("<b>zone"),
        "{page}"
    );
}

#[tokio::test]
async fn outcomes_of_a_run_task_are_shown_masked() {
    let secret = format!("sensitive_environment = {{ KEY = {SECRET:?} }}");
    let world = Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with(&secret)).start();
    let received = crate::run_tasks::task(&world, "costs", &["post_plan", "pre_apply"]).await;
    let run = world.queue("net").await;
    let (question, _) = next_request(received).await;
    assert_eq!(question["capabilities"]["outcomes"], true);
    let outcome = |id, description: &str, level, body: String| {
        let tags = json!({ "Severity": [{ "label": "Some", "level": level }] });
        let url = format!("https://costs.example/{id}");
        let attributes =
            json!({ "outcome-id": id, "description": description, "tags": tags, "body": body, "url": url });
        json!({ "type": "task-result-outcomes", "attributes": attributes })
    };
    let outcomes = [
        outcome("C-1", "The disk is fine", "info", "long ".repeat(400_000)),
        outcome("C-2", "The database costs $720", "error", format!("It uses {SECRET}")),
    ];
    let body = json!({ "data": {
        "type": "task-results", "attributes": { "status": "running" }, "relationships": { "outcomes": { "data": outcomes } },
    } });
    let request = http().build().unwrap().patch(question["task_result_callback_url"].as_str().unwrap());
    let answer =
        request.bearer_auth(question["access_token"].as_str().unwrap()).json(&body).send().await.unwrap();
    assert_eq!(answer.status(), 200);
    assert_eq!(checks(&world, &run)["costs"]["result"], "running");

    assert_eq!(
        crate::run_tasks::send_result(&question, "failed", &format!("{SECRET} is too dear")).await,
        200
    );
    world.reaches(&run, "Plan Errored").await;
    let text = shown(&world, &run);
    let expected = "  costs  failed (mandatory)  run task, post_plan
    **** is too dear  https://costs.example/1
    error   The database costs $720  C-2
      Severity: Some
      It uses ****
      https://costs.example/C-2
    note    The disk is fine  C-1
";
    assert!(text.contains(expected) && !text.contains("hunter2") && !text.contains("pre_apply"), "{text}");
}

#[tokio::test]
async fn policy_is_failed_until_it_is_overridden() {
    let soft = "policy \"soft\" {\n  query = \"data.p.deny\"\n  enforcement_level = \"soft-mandatory\"\n}\n";
    let rego = "package p\ndeny contains \"it has no owner\"\n";
    let world =
        Setup::new().workspace("net", terraform::SIMPLE).policy_set("rules", "net", soft, rego).start();
    let run = world.queue("net").await;
    world.reaches(&run, "Policy Override").await;
    let text = shown(&world, &run);
    assert!(
        text.contains("  rules/soft  failed (soft-mandatory)  policy\n    error   it has no owner\n"),
        "{text}"
    );
    world.override_policies("owner", &run).await.unwrap();
    world.reaches(&run, "Policy Checked").await;
    assert_eq!(checks(&world, &run)["rules/soft"]["result"], "overridden");
}
