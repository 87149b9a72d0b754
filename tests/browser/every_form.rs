//! Takes every form that links lead to through what browsers and colleagues do to it.
//!
//! A new form needs no entry here. If `scene` does not show it, the test says so.

use std::collections::{BTreeMap, BTreeSet};

use client::NewRun;
use serde_json::{Value, json};

use crate::driver::{Browser, BrowserOptions, DESKTOP};
use crate::run_path;
use crate::support::{Gate, Setup, World, auto_apply, terraform, token, wait_for};

const SCRIPT: &str = include_str!("every_form.js");
const SOFT: &str =
    "policy \"soft\" {\n  query = \"data.p.deny\"\n  enforcement_level = \"soft-mandatory\"\n}\n";
const DENY: &str = "package p\nimport rego.v1\ndeny contains \"nothing is good enough\"\n";

async fn in_page(browser: &Browser, kind: &str, code: &str) -> Value {
    browser.eval(&format!("{SCRIPT}\nconst form = formOf({kind:?});\n{code}")).await
}

fn cli(world: &World, user: &str, arguments: &str) {
    let output = world.cli(user).args(arguments.split(' ')).output().unwrap();
    assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
}

/// A daemon in which every form appears, each often enough that the others leave one.
async fn scene() -> (World, Gate) {
    let names = |prefix: &str, count| Vec::from_iter((0..count).map(|number| format!("{prefix}-{number}")));
    let mut setup = Setup::new().server("max_concurrent_runs = 8").server("cancel_grace = \"1h\"");
    let (gate, outside) = (setup.gate("plan"), setup.shared("outside"));
    let plain =
        [names("waits", 8), names("policy", 4), names("ruled", 4), names("idle", 3), names("locked", 3)];
    for name in plain.concat().iter().map(String::as_str).chain(["bystander"]) {
        setup = setup.workspace(name, terraform::SIMPLE);
    }
    for name in names("fails", 3) {
        setup = setup.workspace(&name, terraform::BROKEN_PLAN);
    }
    let stuck = format!("case \" $* \" in *\" plan \"*) trap '' INT; {};; esac", gate.wait_command());
    for name in names("stuck", 3) {
        setup = setup.workspace_with_script(&name, terraform::SIMPLE, &stuck);
    }
    std::fs::write(&outside, "before").unwrap();
    let drifting = format!("resource \"terraform_data\" \"thing\" {{\n  input = file({outside:?})\n}}");
    for name in names("drifts", 3) {
        setup = setup.workspace_with(&name, &drifting, |drifts| drifts.with("drift_detection {}"));
    }
    let world = setup
        .policy_set("rules", "policy-*", SOFT, DENY)
        .block("approval \"two\" {\nworkspaces = [\"ruled-*\"]\ncount = 2\n}")
        .start();
    crate::forms::pages(&world).await;
    for size in ["small", "large"] {
        cli(&world, "operator", &format!("run start idle-* --auto-apply --follow --var size={size}"));
    }
    cli(&world, "operator", "run start drifts-* --auto-apply --follow");
    std::fs::write(&outside, "after").unwrap();
    world.cli("operator").args(["drift", "check", "drifts-*"]).output().unwrap();
    for (prefix, count, state) in [
        ("waits", 8, "Needs Confirmation"),
        ("ruled", 4, "Needs Confirmation"),
        ("policy", 4, "Policy Override"),
        ("fails", 3, "Plan Errored"),
        ("stuck", 3, "Planning"),
    ] {
        cli(&world, "operator", &format!("run start {prefix}-*"));
        for name in names(prefix, count) {
            let is_there =
                async || world.workspace(&name).await.current_run.filter(|run| run.state_name() == state);
            wait_for(&format!("{name} is {state}"), is_there).await;
        }
    }
    cli(&world, "owner", "run confirm ruled-0 --yes");
    cli(&world, "owner", "workspace lock locked-0");
    cli(&world, "operator", "workspace lock locked-1");
    (world, gate)
}

/// What the owner has done since the last call, except for signing in.
async fn deeds(world: &World, cursor: &mut Option<String>) -> Vec<String> {
    let mut deeds = Vec::new();
    loop {
        let lines = world.client("owner").audit_lines(cursor.as_deref(), None, &[]).await.unwrap();
        let Some(last) = lines.last() else { return deeds };
        *cursor = Some(last.entry.cursor.clone());
        let own = lines.iter().map(|line| &line.entry).filter(|entry| entry.actor == "owner");
        let writes = own.filter(|entry| !entry.action.starts_with("GET"));
        deeds.extend(writes.map(|entry| format!("{} {} {:?}", entry.action, entry.target, entry.resources)));
    }
}

async fn arrives(browser: &Browser) {
    let is_there = "return !window.isLeft && document.readyState === 'complete'";
    wait_for("the next page has loaded", async || (browser.try_eval(is_there).await? == true).then_some(()))
        .await;
}

async fn signs_in_again(browser: &Browser) {
    browser.types("#token", &token("owner")).await;
    browser.eval("window.isLeft = true").await;
    browser.clicks("button.primary").await;
    arrives(browser).await;
}

/// `kind` is on the page that the browser shows.
async fn tries(world: &World, browser: &Browser, kind: &str, serial: usize, cursor: &mut Option<String>) {
    let page = browser.path().await;
    eprintln!("{kind} on {page}");
    let fill = format!("fill(form, {serial}); return typedIn(form)");
    let typed = in_page(browser, kind, &format!("watchReads(); {fill}")).await;
    let still_typed = async || in_page(browser, kind, "return typedIn(form)").await;

    // Another user changes something.
    cli(world, "admin", ["workspace lock bystander", "workspace unlock bystander"][serial % 2]);
    let is_current = "return !document.body.dataset.events || window.reads > 0";
    wait_for("the page is read again", async || (browser.eval(is_current).await == true).then_some(())).await;
    assert_eq!(still_typed().await, typed, "an update has changed the form");

    // The session ends.
    deeds(world, cursor).await;
    browser.eval("window.fetch = () => new Promise(() => {})").await;
    browser.forgets_cookies().await;
    in_page(browser, kind, "send(form, 1)").await;
    arrives(browser).await;
    assert_eq!(deeds(world, cursor).await, [""; 0], "it has acted without a session");
    signs_in_again(browser).await;
    browser.shows("#outcome", "your session had ended").await;
    assert_eq!((browser.path().await, still_typed().await), (page, typed), "the sign-in has lost the form");

    // A double click.
    deeds(world, cursor).await;
    in_page(browser, kind, &format!("fill(form, {serial}); send(form, 2)")).await;
    arrives(browser).await;
    let refusal = browser.eval("return document.querySelector('#outcome .bad')?.innerText ?? null").await;
    assert_eq!(refusal, Value::Null);
    let done = deeds(world, cursor).await;
    assert!(
        !done.is_empty() && BTreeSet::from_iter(&done).len() == done.len(),
        "it has not acted once: {done:?}"
    );

    for step in ["location.reload()", "history.back()"] {
        browser.eval(&format!("window.isLeft = true; addEventListener('pagehide', () => {{ window.isLeft = false; }}); {step}")).await;
        arrives(browser).await;
        assert_eq!(browser.count("main h1").await, 1, "{step} shows no page");
        assert_eq!(deeds(world, cursor).await, [""; 0], "{step} has repeated it");
    }
}

/// The end of each `action` in the templates.
fn actions_in_templates() -> BTreeSet<String> {
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../web-ui/templates")).unwrap();
    let all = String::from_iter(files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()));
    let actions =
        all.split(r#"method="post" action=""#).skip(1).map(|rest| rest.split_once("\">").unwrap().0);
    actions.map(|action| action.rsplit('/').next().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn every_form_acts_once() {
    let (world, _gate) = scene().await;
    let browser = Browser::signed_in(&world, "owner", DESKTOP).await;
    let (mut tried, mut cursor) = (BTreeSet::new(), None);
    let route = |kind: &str| kind.split(' ').next().unwrap().to_owned();
    let removes = |kind: &str| ["delete", "detach", "people"].iter().any(|word| route(kind).contains(word));
    // A form can lead to further ones, so those that remove something come last.
    for may_remove in [false, false, true, true] {
        browser.goes_to("/app/acme").await;
        let found: BTreeMap<String, Vec<String>> =
            serde_json::from_value(in_page(&browser, "", "return crawl()").await).unwrap();
        let mut due = Vec::from_iter(found.into_iter().filter(|(kind, _)| {
            !tried.contains(kind) && (may_remove || !removes(kind)) && route(kind) != "/app/sign-out"
        }));
        due.sort_by_key(|(kind, _)| (route(kind).ends_with("/delete"), std::cmp::Reverse(route(kind).len())));
        due.sort_by_key(|(kind, _)| route(kind).ends_with("settings/delete"));
        for (kind, pages) in due {
            for page in pages.iter().rev() {
                browser.goes_to(page).await;
                if in_page(&browser, &kind, "return Boolean(form)").await == true {
                    tries(&world, &browser, &kind, tried.len(), &mut cursor).await;
                    tried.insert(kind);
                    break;
                }
            }
        }
    }

    browser.goes_to("/app/acme").await;
    in_page(&browser, "/app/sign-out once", "send(form, 2)").await;
    browser.shows("h1", "Sign in").await;
    let reached = tried.iter().map(|kind| route(kind).rsplit('/').next().unwrap().to_owned());
    let reached = BTreeSet::from_iter(reached.chain(["sign-in", "sign-out"].map(str::to_owned)));
    assert_eq!(
        Vec::from_iter(actions_in_templates().difference(&reached)),
        [""; 0],
        "`scene` lacks these forms"
    );
}

#[tokio::test]
async fn approval_that_would_now_apply_is_shown_again() {
    // The unknown author of a directory makes this two approvals.
    let rule = "approval \"one\" {\nworkspaces = [\"net\"]\n}";
    let world = Setup::new().workspace("net", terraform::SIMPLE).block(rule).start();
    let run =
        world.reaches(&world.queue_as("operator", "net", auto_apply()).await, "Needs Confirmation").await;
    let (live, unscripted) = (
        Browser::signed_in(&world, "owner", DESKTOP).await,
        Browser::signed_in(&world, "owner", BrowserOptions { script: false, ..DESKTOP }).await,
    );
    let button = "form[action$=apply] button";
    for browser in [&live, &unscripted] {
        browser.goes_to(&run_path(&run)).await;
        browser.clicks("#decide summary.primary").await;
        browser.types("#why-apply", "looks right").await;
    }

    cli(&world, "admin", "run confirm net --yes");

    unscripted.clicks(button).await;
    unscripted.shows("#outcome", "Not done").await;
    live.shows(".recheck", "This changed while it was open").await;
    for browser in [&live, &unscripted] {
        browser.shows(button, "Approve and apply").await;
        assert_eq!(browser.value("#why-apply").await, "looks right");
    }
    live.clicks(button).await;
    assert_eq!(world.run(&run).await.state_name(), "Needs Confirmation");
    live.clicks(".recheck input").await;
    live.clicks(button).await;
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn end_of_freeze_is_refused_if_it_releases_more_than_it_showed() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    world.workspace("net").await;
    cli(&world, "owner", "freeze start net --reason incident");
    let browser = Browser::signed_in(&world, "owner", BrowserOptions { script: false, ..DESKTOP }).await;
    browser.goes_to("/app/acme/freezes").await;
    browser.clicks("main summary").await;
    let run = world
        .reaches(&world.queue_as("operator", "net", NewRun::default()).await, "Needs Confirmation")
        .await;
    cli(&world, "operator", "run confirm net --yes");

    browser.clicks("form[action$=end] button").await;

    browser.shows("#outcome", "Not done").await;
    assert_eq!(world.client("owner").freezes().await.unwrap().len(), 1);
    browser.shows("form[action$=end]", "net").await;
    browser.clicks("form[action$=end] button").await;
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn cleared_box_stays_clear() {
    let world = Setup::new().workspace("a", terraform::SIMPLE).workspace("b", terraform::SIMPLE).start();
    world.workspace("b").await;
    world.cli("operator").args(["run", "start", "*", "--follow"]).output().unwrap();
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    browser.goes_to("/app/acme/changes/waiting").await;
    let boxes = "return [...document.getElementById('selection').elements].filter((one) => one.type === 'checkbox').map((one) => one.checked)";
    browser.clicks("input[form=selection]").await;
    assert_eq!(browser.eval(boxes).await, json!([false, true]));

    browser.goes_to("/app/acme/runs").await;
    for step in ["history.back()", "location.reload()"] {
        browser.eval(&format!("window.isLeft = true; {step}")).await;
        wait_for("the change is shown", async || (browser.count("#selection").await == 1).then_some(()))
            .await;
        assert_eq!(browser.eval(boxes).await, json!([false, true]), "{step}");
    }

    let first_box = "return document.querySelector('[data-choice=a]')?.id ?? null";
    let old = browser.eval(first_box).await;
    cli(&world, "operator", "run replan a");
    wait_for("the new plan is shown", async || {
        browser.goes_to("/app/acme/changes/waiting").await;
        (browser.count("input[form=selection]").await == 2 && browser.eval(first_box).await != old)
            .then_some(())
    })
    .await;
    let cleared = "return [...document.querySelectorAll('input[form=selection]:not(:checked)')].map((box) => box.dataset.choice)";
    assert_eq!(browser.eval(cleared).await, json!(["a"]));
}
