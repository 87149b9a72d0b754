//! The forms for API-managed objects. Each test uses one browser.

use serde_json::json;

use crate::driver::{Browser, BrowserOptions, DESKTOP};
use crate::support::{Setup, World, terraform};

const APP: &str = "/app/acme/workspaces/app";
const WITHOUT_SCRIPT: BrowserOptions = BrowserOptions { script: false, ..DESKTOP };

/// Runs a command as the owner, and returns the ID in its output.
fn cli(world: &World, arguments: &str) -> String {
    let output = world.cli("owner").args(arguments.split(' ')).arg("--json").output().unwrap();
    assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap()["id"].as_str().unwrap().to_owned()
}

/// Creates one object of each kind. Returns a name and a path for each distinct page that shows or edits them.
pub async fn pages(world: &World) -> Vec<(&'static str, String)> {
    world.create("organizations/acme/projects", json!({ "name": "Online shop" })).await;
    cli(
        world,
        "workspace create app --tag frontend --tag environment=production --tag cost-centre=platform-engineering",
    );
    cli(world, "team-access set app readers read");
    cli(
        world,
        "notification create deployments -w app --type slack --url http://127.0.0.1/hook --enabled=false",
    );
    let variable = cli(world, "variable set instance_type m7i.large -w app");
    let set = cli(world, "variable-set create credentials");
    cli(world, "variable set AWS_SECRET_ACCESS_KEY example --env --sensitive -s credentials");
    cli(world, "variable-set attach credentials -w app");
    vec![
        ("settings", format!("{APP}/settings")),
        ("workspace-form", format!("{APP}/settings/edit")),
        ("variable-form", format!("{APP}/variables/{variable}")),
        ("notification-form", format!("{APP}/notifications/new")),
        ("variable-sets", "/app/acme/variable-sets".to_owned()),
        ("variable-set", format!("/app/acme/variable-sets/{set}")),
    ]
}

/// Follows the link whose path ends like this, and waits for the form's heading.
async fn opens(browser: &Browser, link: &str, heading: &str) {
    browser.clicks(&format!("main a[href$='{link}']")).await;
    browser.shows("h1", heading).await;
}

async fn submits(browser: &Browser, css: &str, expected: &str) {
    browser.clicks("#editor button").await;
    browser.shows(css, expected).await;
}

async fn deletes(browser: &Browser, css: &str, expected: &str) {
    browser.clicks("#delete summary").await;
    browser.clicks("#delete button").await;
    browser.shows(css, expected).await;
}

#[tokio::test]
async fn workspace_forms_work_without_javascript() {
    let world = Setup::new().start();
    let browser = Browser::signed_in(&world, "owner", WITHOUT_SCRIPT).await;
    opens(&browser, "new-workspace", "New workspace").await;
    browser.types("#name", "app").await;
    browser.types("#description", "<b>\"shop\"</b>").await;
    browser.types("#terraform-version", "new").await;
    browser.clicks("#auto-apply").await;
    submits(&browser, "[role=alert]", "Version:").await;
    assert_eq!(browser.value("#terraform-version").await, "new");
    browser.replaces("#terraform-version", "").await;
    submits(&browser, "#head", "<b>\"shop\"</b>").await;
    assert!(world.workspace("app").await.auto_apply);

    browser.clicks(".tabs a[href$=settings]").await;
    opens(&browser, "settings/edit", "Edit settings").await;
    browser.clicks("#auto-apply").await;
    submits(&browser, ".facts", "Auto-apply\noff").await;

    opens(&browser, "settings/tags", "Edit tags").await;
    browser.types("#tags", "a,b").await;
    submits(&browser, "[role=alert]", "is not a tag").await;
    assert_eq!(browser.value("#tags").await, "a,b");
    browser.replaces("#tags", "web\nenv=prod").await;
    submits(&browser, ".facts", "web env=prod").await;

    opens(&browser, "access/new", "Add team").await;
    browser.types("#team", "readers").await;
    submits(&browser, "#teams", "readers read").await;
    browser.clicks("#teams td a").await;
    browser.types("#access", "write").await;
    submits(&browser, "#teams", "readers write").await;
    browser.clicks("#teams td a").await;
    deletes(&browser, "#teams", "No team has direct access").await;

    opens(&browser, "notifications/new", "New notification").await;
    browser.types("#name", "chat").await;
    browser.types("#url", "hunter2").await;
    browser.clicks("#enabled").await;
    submits(&browser, "[role=alert]", "URL:").await;
    assert_eq!([browser.value("#name").await, browser.value("#url").await], ["chat", ""]);
    browser.types("#url", &world.daemon().address).await;
    submits(&browser, "#notifications", "chat disabled").await;
    browser.clicks("#notifications td a").await;
    browser.clicks("[name='run:created']").await;
    submits(&browser, "#notifications", "127.0.0.1 run:created, run:needs_attention, run:errored").await;
    browser.clicks("#notifications td a").await;
    deletes(&browser, "#notifications", "None").await;

    opens(&browser, "settings/delete", "Delete app").await;
    browser.types("#confirmation", "ap").await;
    submits(&browser, "[role=alert]", "does not match").await;
    browser.replaces("#confirmation", "app").await;
    submits(&browser, "main", "No workspaces yet").await;
}

#[tokio::test]
async fn variable_forms_work_only_with_permission() {
    let world = Setup::new().start();
    cli(&world, "workspace create app");
    cli(&world, "team-access set app readers read");
    let browser = Browser::signed_in(&world, "owner", WITHOUT_SCRIPT).await;
    browser.goes_to(&format!("{APP}/variables/new")).await;
    browser.types("#key", "a b").await;
    browser.types("#value", "\nfirst\nsecond").await;
    submits(&browser, "[role=alert]", "Name:").await;
    browser.replaces("#key", "text").await;
    submits(&browser, ".variables", "second").await;
    let variables = world.client("owner").variables(&world.workspace("app").await.id).await.unwrap();
    assert_eq!(variables[0].value.as_deref(), Some("\nfirst\nsecond"));

    browser.goes_to("/app/acme/variable-sets").await;
    opens(&browser, "new/edit", "New variable set").await;
    browser.types("#name", "shared").await;
    submits(&browser, "#scopes", "No workspaces yet").await;
    opens(&browser, "variables/new", "New variable").await;
    browser.types("#key", "key").await;
    browser.types("#value", "hunter2").await;
    browser.clicks("#sensitive").await;
    submits(&browser, ".variables", "key sensitive").await;
    browser.clicks(".variables a").await;
    assert_eq!(browser.value("#value").await, "");
    deletes(&browser, "main", "No variables").await;
    opens(&browser, "attach", "Attach").await;
    browser.types("#name", "ap").await;
    submits(&browser, "[role=alert]", "no workspace named ap").await;
    assert_eq!(browser.value("#name").await, "ap");
    browser.replaces("#name", "app").await;
    submits(&browser, "#scopes", "app workspace").await;
    browser.clicks("#scopes button").await;
    browser.shows("#scopes", "No workspaces yet").await;
    opens(&browser, "edit", "Edit variable set").await;
    deletes(&browser, "main", "None that you may read").await;

    browser.clicks(".who button").await;
    browser.types("#token", &crate::support::token("reader")).await;
    browser.clicks("button.primary").await;
    browser.shows(".who", "reader").await;
    for (path, text) in [
        (format!("{APP}/variables"), "second"),
        (format!("{APP}/settings"), "readers read"),
        ("/app/acme/workspaces".to_owned(), "app"),
    ] {
        browser.goes_to(&path).await;
        browser.shows("main", text).await;
        assert_eq!(browser.count("main a.button, main .last a, main form[method=post]").await, 0, "{path}");
    }
    browser.goes_to(&format!("{APP}/variables/new")).await;
    browser.shows("main", "You do not have permission").await;
}

#[tokio::test]
async fn live_updates_work_with_20_windows() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.queue("net").await;
    world.cancel(&run).await;
    world.ends(&run).await;
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    // Windows, unlike background tabs, all stay visible and compete for the six connections.
    for _ in 1..20 {
        browser.opens_window("/app/acme/workspaces/net/runs").await;
    }
    browser.types("#user", "nobody\u{e007}").await;
    browser.shows("#runs", "None match").await;
    browser.goes_to(&crate::run_path(&run)).await;
    browser.clicks("#retry summary").await;
    browser.clicks("#retry button").await;
    browser.shows("#cause", "the earlier run").await;
    browser.shows("#head", "Needs Confirmation").await;
    browser.returns_to_first_window().await;
    browser.shows("#waiting-for-you", "Needs Confirmation").await;
}
