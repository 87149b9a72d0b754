//! Reviews of recorded AWS plans.

use super::{fails, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::replay;

#[tokio::test]
async fn change_shows_each_edit_once_and_can_be_filtered() {
    let world = replay::start();
    replay::select_all(&world, "default-tag");
    assert_eq!(piped(&world, "owner", "run start * --follow", "").0, 4);
    let (_, text, notes) = piped(&world, "owner", "change show latest", "");
    assert!(text.lines().count() + notes.lines().count() <= 25, "{text}{notes}");
    assert_eq!(text.matches(r#"tags_all.Team = "platform" -> "payments""#).count(), 1, "{text}");
    assert!(!text.contains("outside") && notes.contains("--shown"), "{text}{notes}");

    // A part of a change cannot be confirmed.
    let (_, text, notes) =
        piped(&world, "owner", "change show latest --resource aws_vpc --action update", "");
    assert!(text.contains("update aws_vpc.main") && !text.contains("aws_subnet"), "{text}");
    assert!(!notes.contains("--shown"), "{notes}");
    let change = json_of(&world, "change show latest --resource aws_vpc");
    assert!(change["shown"].is_null() && change["edits"]["sections"].as_array().unwrap().len() == 1);
    let (visitor, id) = (Visitor::sign_in(&world, "owner").await, change["id"].as_str().unwrap());
    let page = async |query: &str| visitor.get(&format!("/app/acme/changes/{id}{query}")).await;
    assert_eq!(page("").await.1.matches("form=\"selection\"").count(), 3);
    let filtered = page("?address=aws_vpc&action=").await.1;
    assert!(!filtered.contains("type=\"checkbox\"") && !filtered.contains("value=\"confirm\""), "{filtered}");
    assert_eq!(page("?action=explode").await.0, 400);
    fails(&world, "owner", "change show latest --action explode", 2, "create, update");

    let run = change["runs"][0]["id"].as_str().unwrap();
    assert!(ok(&world, &format!("run show {run} --action destroy")).contains("Nothing matches the filter."));
    assert!(!ok(&world, &format!("run show {run}")).contains("aws_vpc.main"));
    assert!(ok(&world, &format!("run show {run} --expand")).contains("on aws_vpc.main"));
}

#[tokio::test]
async fn warnings_come_first_and_once() {
    let world = replay::start();
    for (workspace, edit) in
        [("dev", "deprecated-argument"), ("staging", "deprecated-argument"), ("prod", "failed-check")]
    {
        replay::select(&world, workspace, &format!("{edit}/dev"));
    }
    let (_, text, _) = piped(&world, "owner", "run start * --follow", "");
    let warnings = text.split_once("\nWarnings\n").unwrap().1.split("\n\n").next().unwrap();
    let headings: Vec<_> = warnings.lines().filter(|line| !line.starts_with("    ")).collect();
    assert!(headings[0].contains("Check failed") && headings[0].ends_with("in prod)"), "{text}");
    assert!(headings.len() == 2 && headings[1].ends_with("in dev, staging)"), "{text}");
}

#[tokio::test]
async fn forget_is_counted_and_named_in_the_prompt() {
    let world = replay::start();
    replay::select(&world, "dev", "forget/dev");
    let run = world.queue("dev").await;
    world.reaches(&run, "Needs Confirmation").await;
    let shown = ok(&world, &format!("run show {}", run.id));
    assert!(shown.contains("0 to destroy, 1 to forget") && shown.contains(".audit  forgotten"), "{shown}");
    let visitor = Visitor::sign_in(&world, "owner").await;
    let (_, page) = visitor.get(&format!("/app/acme/workspaces/dev/runs/{}", run.id)).await;
    assert!(page.contains("id=\"forgotten\"><li>aws_cloudwatch_log_group.audit</li>"), "{page}");
}
