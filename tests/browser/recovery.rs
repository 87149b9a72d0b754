//! Retrying, canceling and undoing a change.

use crate::audit;
use crate::changes::{cli, commit};
use crate::driver::{Browser, LAPTOP, PHONE};
use crate::support::Setup;

const MODULE: &str = r#"
variable "name" {}

resource "terraform_data" "image" {
  input = "shop/app:2.3"
  lifecycle {
    precondition {
      condition     = var.name != "" && !fileexists("EXPIRED")
      error_message = "The credential has expired."
    }
  }
}
"#;

const WORKSPACES: &str = r#"
workspace "app" {
  for_each   = { dev-eu = [], dev-us = [], prod = ["dev-eu", "dev-us"] }
  name       = each.key
  depends_on = each.value
  variables  = { name = each.key }
  source "git" {
    url = "URL"
    ref = "main"
  }
  vcs { push = true }
}
"#;

#[tokio::test]
async fn failed_release_is_retried_stopped_and_undone() {
    let setup = Setup::new();
    let repository = setup.path().join("repository");
    let expired = setup.shared("expired");
    let module = MODULE.replace("EXPIRED", expired.to_str().unwrap());
    commit(&repository, &module, "Add the app");
    let world = setup.block(&WORKSPACES.replace("URL", repository.to_str().unwrap())).start();
    cli(&world, "run start * --auto-apply --follow", 0);
    std::fs::write(&expired, "").unwrap();
    commit(&repository, &module.replace("2.3", "2.4"), "Release version 2.4 of the app");
    cli(&world, "vcs sync", 0);
    cli(&world, "change show latest --follow", 1);
    std::fs::remove_file(&expired).unwrap();
    let browser = Browser::signed_in(&world, "owner", LAPTOP).await;
    browser.goes_to("/app/acme/changes").await;
    browser.clicks("#changes a").await;
    browser.shows("#unreviewed h3", "in 2 workspaces").await;
    audit(&browser, LAPTOP, "recovery-failed").await;

    browser.clicks("#retry summary").await;
    browser.clicks("#retry button").await;
    browser.shows(".notice.good", "You have retried 2 runs").await;
    cli(&world, "change show latest --follow", 4);
    let change = crate::changes::newest_change(&world).await;
    cli(&world, &format!("change confirm {change} --only dev-eu --yes --follow"), 0);
    browser.goes_to("/app/acme/changes").await;
    browser.clicks("#changes a").await;
    browser.clicks("#cancel summary").await;
    audit(&browser, LAPTOP, "recovery-cancel").await;
    browser.clicks("#cancel button").await;
    browser.shows(".notice.good", "You have stopped 2 runs").await;

    browser.clicks("#undo").await;
    browser.shows(".next", "plans the earlier code in 1 workspace").await;
    audit(&browser, LAPTOP, "recovery-undo").await;
    let phone = Browser::signed_in(&world, "owner", PHONE).await;
    phone.goes_to(browser.eval("return location.pathname").await.as_str().unwrap()).await;
    audit(&phone, PHONE, "recovery-undo-phone").await;
    assert_eq!(phone.excess_width().await, 0);
    phone.clicks("#plan-undo").await;
    phone.shows("h1", "Undo: Release version 2.4").await;
    cli(&world, "change show latest --follow", 4);
    browser.goes_to("/app/acme/changes/waiting").await;
    browser.shows(".group .diff", "shop/app:2.3").await;
    audit(&browser, LAPTOP, "recovery-waiting").await;
}
