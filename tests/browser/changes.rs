//! The review of one commit across many workspaces.

use std::path::Path;
use std::process::Command;

use crate::audit;
use crate::driver::{Browser, DESKTOP, PHONE};
use crate::support::{Setup, World, terraform};

const MODULE: &str = r#"
variable "name" {}
locals { release = "2.3" }

resource "terraform_data" "image" {
  input = "shop/app:${local.release}"
}

resource "terraform_data" "database" {
  triggers_replace = var.name == "orders-us" ? local.release : ""
}
"#;

const WORKSPACES: &str = r#"
workspace "app" {
  for_each = toset([for pair in setproduct(
    ["auth", "billing", "cart", "catalog", "email", "media", "orders", "reviews", "search", "stock"], ["ap", "eu", "us"],
  ) : join("-", pair)])
  name      = each.key
  variables = { name = each.key }
  tags      = { team = "shop", tier = "production" }
  source "git" {
    url = "URL"
    ref = "main"
  }
  vcs { push = true }
}
"#;

pub fn commit(repository: &Path, module: &str, message: &str) {
    std::fs::create_dir_all(repository.join("app")).unwrap();
    std::fs::write(repository.join("app/main.tf"), module).unwrap();
    std::fs::write(
        repository.join("main.tf"),
        "variable \"name\" {}\nmodule \"app\" {\n source = \"./app\"\n name = var.name\n}",
    )
    .unwrap();
    for arguments in
        [&["init", "--initial-branch=main"][..], &["add", "."], &["commit", "--message", message]]
    {
        let identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
        assert!(
            Command::new("git")
                .args(identity)
                .args(arguments)
                .current_dir(repository)
                .output()
                .unwrap()
                .status
                .success()
        );
    }
}

pub async fn newest_change(world: &World) -> String {
    world.client("owner").list_changes(1, 1).await.unwrap().changes.remove(0).id
}

pub fn cli(world: &World, arguments: &str, status: i32) {
    let output = world.cli("owner").args(arguments.split(' ')).output().unwrap();
    assert_eq!(output.status.code(), Some(status), "{}", String::from_utf8_lossy(&output.stderr));
}

#[tokio::test]
async fn bulk_confirm_highlights_and_skips_replacement() {
    let setup = Setup::new();
    let repository = setup.path().join("repository");
    commit(&repository, MODULE, "Add the app");
    let world = setup.block(&WORKSPACES.replace("URL", repository.to_str().unwrap())).start();
    cli(&world, "run start * --auto-apply --follow", 0);
    commit(&repository, &MODULE.replace("2.3", "2.4"), "Release version 2.4 of the app");
    cli(&world, "vcs sync", 0);
    cli(&world, "change show latest --follow", 4);

    for (looks, name) in [(PHONE, "phone"), (DESKTOP, "wide")] {
        let browser = Browser::signed_in(&world, "owner", looks).await;
        for page in ["workspaces", "changes"] {
            browser.goes_to(&format!("/app/acme/{page}")).await;
            audit(&browser, looks, &format!("many-{page}-{name}")).await;
        }
        browser.clicks("#changes a").await;
        browser
            .shows(".destructive h3", "1 workspace also replaces module.app.terraform_data.database")
            .await;
        let fits = "const page = document.documentElement; return page.scrollWidth === page.clientWidth \
            && document.querySelector('.destructive .members').getBoundingClientRect().bottom < innerHeight";
        assert_eq!(browser.eval(fits).await, true);
        audit(&browser, looks, &format!("change-{name}")).await;
        browser.clicks("#confirm summary").await;
        audit(&browser, looks, &format!("change-confirm-{name}")).await;
        if name == "wide" {
            browser.clicks("#confirm button").await;
            browser.shows(".notice.good", "You have confirmed 29 runs").await;
            cli(&world, "change show latest --follow", 4);
            browser.shows("#tally", "29 Applied").await;
        }
    }
    assert_eq!(world.workspace("orders-us").await.current_run.unwrap().state_name(), "Needs Confirmation");
}

#[tokio::test]
async fn plan_that_arrives_later_is_not_selected() {
    let world = Setup::new()
        .workspace("network", terraform::SIMPLE)
        .workspace_with("app", terraform::SIMPLE, |app| app.with(r#"depends_on = ["network"]"#))
        .start();
    cli(&world, "run start * --follow", 4);
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    browser.goes_to("/app/acme/changes").await;
    browser.clicks("#changes a").await;
    browser.clicks("h1").await;
    cli(&world, &format!("change confirm {} --yes", newest_change(&world).await), 0);
    let later = async || (browser.count("input[aria-label='Select app']").await == 1).then_some(());
    crate::support::wait_for("the later plan arrives", later).await;
    assert_eq!([browser.count(".graph .good").await, browser.count(".graph .waits").await], [1, 1]);
    audit(&browser, DESKTOP, "change-graph").await;
    assert_eq!(browser.count("input[form=selection]:checked, #confirm button:enabled").await, 0);
    browser.clicks("input[aria-label='Select app']").await;
    browser.clicks("#confirm summary").await;
    browser.clicks("#confirm button").await;
    browser.shows(".notice.good", "1 run: app").await;
}

const GUARDED: &str = r#"
workspace "prod" {
  for_each   = toset(["orders-us", "search-us"])
  name       = "prod-${each.key}"
  variables  = { name = each.key }
  auto_apply = true
  access     = { operators = "write", admins = "admin" }
  source "git" {
    url = "URL"
    ref = "main"
  }
  vcs { push = true }
}

# The commit is pushed directly, so its unknown author makes this two approvals.
approval "databases" {
  workspaces = ["prod-*"]
  actions    = ["delete"]
  addresses  = ["*.database"]
}
"#;

#[tokio::test]
async fn database_replacement_waits_for_two_approvers() {
    let setup = Setup::new();
    let repository = setup.path().join("repository");
    commit(&repository, MODULE, "Add the app");
    let world = setup.block(&GUARDED.replace("URL", repository.to_str().unwrap())).start();
    cli(&world, "run start * --auto-apply --follow", 0);
    commit(&repository, &MODULE.replace("2.3", "2.4"), "Change the image's tag");
    cli(&world, "vcs sync", 0);
    cli(&world, "change show latest --follow", 4);
    world.reaches(&world.workspace("prod-search-us").await.current_run.unwrap(), "Applied").await;
    let run = world.workspace("prod-orders-us").await.current_run.unwrap();

    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    browser.shows("#waiting-for-you", "Needs Approval").await;
    browser.clicks(&format!("main a[href$='{}']", run.id)).await;
    browser.shows("#facts", "databases 0 of 2").await;
    browser.clicks("#decide summary.primary").await;
    browser.clicks("#decide form[action$=apply] button").await;
    browser.shows("#decide", "You have approved it").await;
    audit(&browser, DESKTOP, "run-approved-once").await;
    browser.clicks(".top nav a").await;
    browser.shows("#waiting-for-you", "Nothing waits for you").await;
    browser.shows("#waiting-for-others", "Waiting for approval by admin or owner").await;
    browser.goes_to("/app/acme/approvals").await;
    browser.shows("main", "No plan waits").await;
    let page = crate::run_path(&run).replace("/net/", "/prod-orders-us/");
    drop(browser);

    cli(&world, "freeze start prod-* --reason Incident", 0);
    let browser = Browser::signed_in(&world, "admin", DESKTOP).await;
    browser.goes_to("/app/acme/changes").await;
    browser.clicks("#changes a").await;
    browser.shows(".freeze", "Incident").await;
    browser.shows("#next-step", "1 plan waits for your approval").await;
    audit(&browser, DESKTOP, "change-frozen").await;
    browser.shows("#confirm summary", "Approve…").await;
    browser.clicks("input[aria-label='Select prod-orders-us']").await;
    browser.shows("#confirm summary", "Approve 1 plan…").await;
    browser.clicks("#confirm summary").await;
    browser.shows("#confirm", "module.app.terraform_data.database is destroyed and created again").await;
    browser.clicks("#confirm button").await;
    browser.shows(".notice.good", "You have confirmed 1 run").await;
    drop(browser);

    let browser = Browser::signed_in(&world, "owner", PHONE).await;
    browser.goes_to(&page).await;
    browser.shows("main", "The apply waits until an owner ends the freeze").await;
    audit(&browser, PHONE, "run-frozen-phone").await;
    cli(&world, "freeze end", 0);
    browser.shows("#head", "Applied").await;
}
