//! Two users do a week's work in the web UI. Only pushes come from outside.

use std::path::Path;
use std::process::Command;

use crate::audit;
use crate::changes::{cli, commit};
use crate::driver::{Browser, DESKTOP, PHONE};
use crate::support::{Setup, World, wait_for};

const CONFIG: &str = r#"
workspace "environment" {
  for_each   = { staging = [], production = ["staging"] }
  name       = each.key
  depends_on = each.value
  variables  = { name = each.key }
  access     = { operators = "write", readers = "read" }
  source "git" {
    url = "URL"
    ref = "main"
  }
  vcs { push = true }
}

# Without a forge the authors are unknown, so both users must approve.
approval "production" {
  workspaces = ["production"]
}

module "app/generic" {
  source "git" {
    url  = "URL"
    path = "app"
  }
}
"#;

const APP: &str = "module.app.terraform_data.app";

fn module(release: &str, more: &str) -> String {
    let input = format!(r#"{{ image = "shop/app:{release}", password = sensitive("x7Kq-29fLm") }}"#);
    format!("variable \"name\" {{}}\nresource \"terraform_data\" \"app\" {{\n  input = {input}\n}}\n{more}")
}

struct Team {
    world: World,
    owner: Browser,
    operator: Browser,
}

impl Team {
    fn push(&self, module: &str, message: &str) {
        commit(&self.world.path().join("repository"), module, message);
        cli(&self.world, "vcs sync", 0);
    }

    /// Waits until the workspace's current run has this message and label, and opens it from the list of runs.
    async fn opens(&self, browser: &Browser, workspace: &str, message: &str, label: &str) {
        let run = wait_for(&format!("{message} is {label} in {workspace}"), async || {
            let run = self.world.workspace(workspace).await.current_run?;
            (run.message.contains(message) && run.label().starts_with(label)).then_some(run)
        })
        .await;
        browser.clicks(".top a[href$='/runs']").await;
        browser.clicks(&format!("a.run[href$='{}']", run.id)).await;
        browser.shows("#facts", &run.id).await;
    }

    async fn confirms(&self, browser: &Browser, workspace: &str, message: &str) {
        self.opens(browser, workspace, message, "Needs").await;
        browser.clicks("#decide summary.primary").await;
        browser.types("#why-apply", "reviewed").await;
        browser.clicks("#decide form[action$=apply] button").await;
        browser.shows("#moments", "reviewed").await;
    }

    async fn approves_production(&self, message: &str) {
        self.confirms(&self.operator, "production", message).await;
        self.operator.shows("#next-step", "Waiting for approval by owner.").await;
        self.owner.clicks(".top nav a").await;
        self.owner.shows("main", message).await;
        self.confirms(&self.owner, "production", message).await;
        self.owner.shows("#head", "Applied").await;
    }
}

/// Checks the page that `wide` has open, also on a phone.
async fn looks_at(wide: &Browser, phone: &Browser, name: &str) {
    audit(wide, DESKTOP, &format!("week-{name}-wide")).await;
    phone.goes_to(wide.eval("return location.pathname + location.search").await.as_str().unwrap()).await;
    audit(phone, PHONE, &format!("week-{name}-phone")).await;
    assert_eq!(phone.excess_width().await, 0, "{name}");
}

fn tag(repository: &Path) {
    assert!(Command::new("git").args(["tag", "v1.0.0"]).current_dir(repository).status().unwrap().success());
}

#[tokio::test]
async fn two_users_need_no_cli() {
    let setup = Setup::new();
    let (repository, outage) = (setup.path().join("repository"), setup.shared("outage"));
    commit(&repository, &module("0.9", ""), "Add the app");
    tag(&repository);
    let world = setup.block(&CONFIG.replace("URL", repository.to_str().unwrap())).start();
    cli(&world, "vcs sync", 0);
    let (owner, operator, phone) = tokio::join!(
        Browser::signed_in(&world, "owner", DESKTOP),
        Browser::signed_in(&world, "operator", DESKTOP),
        Browser::signed_in(&world, "owner", PHONE),
    );
    let team = Team { world, owner, operator };
    let Team { world, owner, operator } = &team;

    // A change is reviewed and approved.
    team.push(&module("1.0", ""), "Release 1.0");
    team.opens(operator, "staging", "Release 1.0", "Needs").await;
    operator.shows("#cause", "Push to main").await;
    operator.clicks("#facts a[href*='/changes/']").await;
    operator.shows("main", "Not planned").await;
    looks_at(operator, &phone, "change").await;
    operator.clicks("#confirm summary").await;
    operator.clicks("#confirm button").await;
    team.approves_production("Release 1.0").await;
    owner.shows("#approvers", "operator, owner").await;

    // The apply fails in staging, and production's page leads to the retry.
    std::fs::write(&outage, "").unwrap();
    let command = format!("test ! -e {}", outage.display());
    let migration = format!(
        "resource \"terraform_data\" \"migration\" {{\n provisioner \"local-exec\" {{ command = {command:?} }}\n}}\n"
    );
    team.push(&module("1.1", &migration), "Release 1.1");
    team.confirms(operator, "staging", "Release 1.1").await;
    operator.shows("#head", "Apply Errored").await;
    std::fs::remove_file(&outage).unwrap();
    team.opens(operator, "production", "Release 1.1", "Pending (held)").await;
    looks_at(operator, &phone, "held").await;
    operator.clicks("#decide a.primary").await;
    operator.clicks("#retry summary").await;
    operator.clicks("#retry button").await;
    team.confirms(operator, "staging", "Release 1.1").await;
    team.approves_production("Release 1.1").await;

    // Production is frozen, and a fix overrides that.
    owner.goes_to("/app/acme/workspaces/production/governance").await;
    owner.shows("#rules", "1 approval from any user who may apply, for every plan").await;
    owner.clicks("#freezes a").await;
    owner.types("#reason", "Year end").await;
    looks_at(owner, &phone, "new-freeze").await;
    owner.clicks("#editor button").await;
    owner.shows("main section.card", "Year end").await;
    owner.goes_to("/app/acme/workspaces/production/governance").await;
    owner.shows("#order", "staging").await;
    looks_at(owner, &phone, "governance").await;
    team.push(&module("1.2", &migration), "Fix the checkout");
    team.confirms(operator, "staging", "Fix the checkout").await;
    team.confirms(operator, "production", "Fix the checkout").await;
    operator.clicks("#wait-reasons summary").await;
    operator.shows("#wait-reasons", "owner can override frozen").await;
    team.opens(owner, "production", "Fix the checkout", "Needs").await;
    owner.clicks("#more > summary").await;
    owner.clicks("#override summary").await;
    owner.types("#why-override", "Customers cannot pay").await;
    owner.clicks("#override button").await;
    owner.shows("#head", "Applied").await;
    owner.clicks(".top nav a").await;
    owner.clicks(".freeze a").await;
    owner.clicks("main section.card summary").await;
    looks_at(owner, &phone, "freezes").await;
    owner.clicks("main section.card button").await;
    owner.shows("main", "There are no freezes").await;

    // Who changed the app last?
    operator.goes_to("/app/acme/workspaces/production/state").await;
    operator.types("#q", "data.app\u{e007}").await;
    operator.shows("#state", "1 of 2 resources").await;
    looks_at(operator, &phone, "resources").await;
    operator.clicks("#resources a").await;
    operator
        .shows("#history li", "Fix the checkout · by test · approved by operator, owner (override)")
        .await;
    operator.shows("#attributes", "input.password = (sensitive value)").await;
    operator.shows("main", APP).await;
    assert_eq!(operator.count("#history li").await, 3);
    looks_at(operator, &phone, "resource").await;

    for (page, text) in [("audit", "owner overrode "), ("runs", "Apply Errored"), ("modules", "1.0.0")] {
        owner.clicks(&format!(".top a[href$='/{page}']")).await;
        owner.shows("main", text).await;
        looks_at(owner, &phone, page).await;
    }
    owner.clicks(".top a[href$='/runs']").await;
    owner.clicks(".tabs a[href$='/applied']").await;
    owner.shows(".applies", "Overrode ").await;
    looks_at(owner, &phone, "applied").await;
    assert!(world.state("production").await.unwrap().to_string().contains("shop/app:1.2"));
}
