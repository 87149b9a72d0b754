//! What ten waiting runs say without scrolling, and what the home page says about them.

use client::{NewRun, Run};

use crate::audit;
use crate::changes::cli;
use crate::driver::{Browser, LAPTOP, PHONE};
use crate::pictures::picture;
use crate::support::{Setup, World, replay, terraform, wait_for};

const RULES: &str = r#"
# The author of a directory is unknown, so each rule needs two approvals.
approval "production" {
  workspaces = ["prod-network", "prod-storage"]
}
approval "databases" {
  workspaces = ["prod-database"]
}
"#;
const SOFT: &str =
    "policy \"keep-buckets\" {\n  query = \"data.p.deny\"\n  enforcement_level = \"soft-mandatory\"\n}\n";
const DENY: &str = "package p\nimport rego.v1\ndeny contains \"buckets must not be deleted\"\n";

/// A run's workspace, its recorded plan and its message. `operator` starts them all.
const PLANS: [(&str, &str, &str); 8] = [
    ("dev-app", "instance-type/dev", "Use larger instances"),
    ("dev-storage", "remove-bucket/dev", "Remove the assets bucket"),
    ("prod-network", "replace-subnet/dev", "Move the private subnet"),
    ("prod-storage", "remove-bucket/dev", "Remove the assets bucket in production"),
    ("prod-database", "create-before-destroy/dev", "Rename the security group"),
    ("prod-app", "user-data/prod", "Change the boot script"),
    ("staging-storage", "remove-bucket/dev", "Remove the assets bucket in staging"),
    ("staging-network", "remove-rule/dev", "Remove an ingress rule"),
];

/// The workspace, the reader, the sentence, the primary button, and what is said to be destroyed.
const SCREENS: [(&str, &str, &str, &str, &str); 10] = [
    ("dev-app", "operator", "You can apply it.", "Apply…", ""),
    ("dev-storage", "reader", "Waiting for admin, operator or owner to apply", "", "aws_s3_bucket"),
    (
        "prod-network",
        "admin",
        "This plan needs one more approval. You can give it.",
        "Approve and apply…",
        "aws_subnet",
    ),
    ("prod-storage", "operator", "Waiting for approval by admin or owner.", "", "aws_s3_bucket"),
    ("prod-database", "owner", "This plan needs 2 approvals. You can give one.", "Approve…", "aws_"),
    ("prod-app", "operator", "You can apply it.", "Apply when possible…", ""),
    (
        "staging-storage",
        "operator",
        "A policy failed. Waiting for owner to override it.",
        "",
        "aws_s3_bucket",
    ),
    ("staging-app", "operator", "Waiting for admin to unlock the workspace.", "", ""),
    ("staging-network", "admin", "You can apply it.", "Apply…", ""),
    ("site-web", "operator", "Held, because the run in site-dns did not succeed.", "Open that run", ""),
];

async fn current_run(world: &World, workspace: &str) -> Run {
    *wait_for("the workspace has a run", async || world.workspace(workspace).await.current_run).await
}

fn approve_as_operator(world: &World, run: &Run) {
    let output = world.cli("operator").args(["run", "confirm", &run.id, "--yes"]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

async fn busy_world() -> World {
    let setup = PLANS.iter().fold(Setup::new(), |setup, (name, ..)| replay::workspace(setup, name));
    let world = setup
        .workspace("staging-app", terraform::SIMPLE)
        .workspace("site-dns", terraform::BROKEN_PLAN)
        .workspace_with("site-web", terraform::SIMPLE, |web| web.with("depends_on = [\"site-dns\"]"))
        .policy_set("storage", "staging-storage", SOFT, DENY)
        .block(RULES)
        .start();
    world.workspace("prod-app").await;
    cli(&world, "freeze start prod-app --reason Incident", 0);
    let mut runs = Vec::new();
    for (workspace, recording, message) in PLANS {
        replay::select(&world, workspace, recording);
        let run = NewRun { message: Some(message.to_owned()), ..NewRun::default() };
        runs.push(world.queue_as("operator", workspace, run).await);
    }
    for run in &runs {
        wait_for("the plan waits", async || world.run(run).await.awaits_user().then_some(())).await;
    }
    for workspace in ["prod-network", "prod-storage"] {
        approve_as_operator(&world, &current_run(&world, workspace).await);
    }
    cli(&world, "run start site-* --follow --message Rename", 1);
    let locked = world.workspace("staging-app").await;
    world.client("admin").lock_workspace(&locked.id, "moving the state").await.unwrap();
    world.queue("staging-app").await;
    world
}

/// The text of the elements that lie wholly within the first screen.
async fn visible(browser: &Browser, css: &str) -> String {
    let script = format!(
        "return [...document.querySelectorAll({css:?})].filter((one) => one.checkVisibility() \
        && one.getBoundingClientRect().bottom <= innerHeight).map((one) => one.textContent).join('\\n')"
    );
    browser.eval(&script).await.as_str().unwrap().to_owned()
}

#[tokio::test]
async fn says_who_acts_how_and_what_is_destroyed() {
    let world = Box::pin(busy_world()).await;
    for (looks, size) in [(LAPTOP, "wide"), (PHONE, "phone")] {
        for user in ["operator", "admin", "owner", "reader"] {
            let browser = Browser::signed_in(&world, user, looks).await;
            browser.shows("#needs-attention", "This holds 1 later run").await;
            audit(&browser, looks, &format!("home-{user}-{size}")).await;
            if (user, size) == ("operator", "wide") {
                let claims = [
                    (".freeze", "Applies are frozen"),
                    ("#waiting-for-you", "Use larger instances"),
                    ("#needs-attention", "Plan Errored"),
                ];
                picture("home.png", &browser, looks, &claims).await;
            }
            for (workspace, _, sentence, button, destroyed) in
                SCREENS.into_iter().filter(|screen| screen.1 == user)
            {
                let run = current_run(&world, workspace).await;
                browser.goes_to(&format!("/app/acme/workspaces/{workspace}/runs/{}", run.id)).await;
                audit(&browser, looks, &format!("first-{workspace}-{size}")).await;
                let said = visible(&browser, "#next-step").await;
                assert!(said.contains(sentence), "{workspace}, {size}: {said}");
                assert_eq!(visible(&browser, ".next .primary").await, button, "{workspace}, {size}");
                let shown = visible(&browser, ".losses").await;
                assert!(shown.contains(destroyed), "{workspace}, {size}: {shown}");
                assert_eq!(browser.excess_width().await, 0, "{workspace}, {size}");
                if (workspace, size) == ("prod-network", "wide") {
                    let claims = [
                        ("#next-step", "This plan needs one more approval"),
                        (".losses", "It destroys 2 resources"),
                        (".losses", "aws_route_table_association.private"),
                        (".losses", "aws_subnet.private"),
                        ("#plan .changes > :nth-child(2)", "forces replacement"),
                    ];
                    picture("run.png", &browser, looks, &claims).await;
                }
            }
        }
    }
}

#[tokio::test]
async fn phone_approves_from_the_folded_menu_without_zooming() {
    let rule = "approval \"production\" {\n  workspaces = [\"net\"]\n}";
    let world = Setup::new().workspace("net", terraform::SIMPLE).block(rule).start();
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    approve_as_operator(&world, &run);
    let browser = Browser::signed_in(&world, "admin", PHONE).await;
    browser.goes_to("/app/acme/runs").await;
    assert_eq!(visible(&browser, ".top nav").await, "");

    browser.clicks(".top .fold").await;
    audit(&browser, PHONE, "menu-phone").await;
    browser.clicks(".top nav a").await;
    browser.clicks("#waiting-for-you .primary").await;
    browser.clicks("#decide summary.primary").await;
    audit(&browser, PHONE, "approve-phone").await;

    // A phone zooms in on a field whose text is smaller than 16 pixels.
    let size = "return parseFloat(getComputedStyle(document.getElementById('why-apply')).fontSize)";
    assert_eq!(browser.eval(size).await, 16);
    assert_eq!(visible(&browser, "form[action$=apply] button").await, "Approve and apply");
    browser.clicks("form[action$=apply] button").await;
    world.reaches(&run, "Applied").await;
}
