//! Pausing and resuming on a workspace's page.

use super::ok;
use crate::page::Visitor;
use crate::support::{Setup, terraform};

const NET: &str = "/app/acme/workspaces/net";

fn shown(page: &str) -> &str {
    let form = page.split_once("/resume\"").unwrap().1;
    form.split_once("name=\"shown\" value=\"").unwrap().1.split_once('"').unwrap().0
}

#[tokio::test]
async fn page_resumes_only_from_the_reasons_that_it_has_shown() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let visitor = Visitor::sign_in(&world, "operator").await;
    visitor.post(&format!("{NET}/pause"), "reason=%3Cb%3Emigration").await.unwrap();
    let earlier = visitor.get(NET).await.1;
    assert!(earlier.contains("Paused: operator paused it") && !earlier.contains("<b>migration"), "{earlier}");
    let for_reader = Visitor::sign_in(&world, "reader").await.get(NET).await.1;
    assert!(for_reader.contains("migration") && !for_reader.contains("/resume\""), "{for_reader}");

    ok(&world, "workspace pause net --reason audit");
    assert!(visitor.post(&format!("{NET}/resume"), &format!("shown={}", shown(&earlier))).await.is_err());
    let current = visitor.get(NET).await.1;
    visitor.post(&format!("{NET}/resume"), &format!("shown={}", shown(&current))).await.unwrap();

    assert!(!visitor.get(NET).await.1.contains("Paused"));
}
