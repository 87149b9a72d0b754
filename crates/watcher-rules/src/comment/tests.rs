use std::convert::identity;

use checks::{Check, Finding, Level, Place, Report, Source, Summary, Verdict};
use lifecycle::id::RunId;
use lifecycle::{Failure, PLAN_STEP};
use review::PlanDiff;
use serde_json::{Value, json};
use vcs_types::StatusState;

use super::*;
use crate::failure::tests::failure;
use crate::{Decision, Followed, Progress, Wait};

fn entry(workspace: &str, state: StatusState, description: &str, wait: Option<Wait>) -> &'static Entry {
    let followed = Followed {
        outcome: Outcome::new(state, description),
        wait: wait.map(Box::new),
        ..Followed::queued(RunId::generate())
    };
    Box::leak(Box::new(Entry::new(workspace, Progress::Started(followed))))
}

fn row_of<'a>(entry: &'a Entry, details: Option<&'a Details>) -> Row<'a> {
    let url = Some("https://signalbox.example/run".into());
    Row {
        entry,
        url,
        outcome: entry.outcome(),
        details,
        is_unread: false,
        counts: Some(Counts::default()),
        names_people: true,
        takes_commands: true,
    }
}

fn row<'a>(workspace: &str, details: &'a Details) -> Row<'a> {
    row_of(entry(workspace, StatusState::Success, "Planned", None), Some(details))
}

fn comment<'a>(plans: Vec<Row<'a>>, applies: Vec<Row<'a>>) -> Comment<'a> {
    Comment {
        head: "abc",
        base: "main",
        obstacle: None,
        lacks_statuses: false,
        withholds_values: false,
        review: Some("https://signalbox.example/review".into()),
        rollout: None,
        number: 1,
        is_open: applies.is_empty(),
        plans,
        starts: vec![],
        notes: vec![],
        applies,
    }
}

/// A plan that matches the review of pull request 1, before `change` is applied to it.
fn waiting(workspace: &str, change: impl FnOnce(&mut Decision)) -> &'static Entry {
    let mut plan = Decision { changes: "1 to add".into(), reviewed_in: Some(1), ..Decision::default() };
    change(&mut plan);
    entry(workspace, StatusState::Pending, "Waiting for approval: 1 to add", Some(Wait::Decision(plan)))
}

/// `count` resources, whose `tags` get a value.
fn plan(action: &str, address: &str, count: usize, value: &str) -> Details {
    let change =
        serde_json::json!({ "actions": [action], "before": {}, "after": { "tags": { "SECRET": value } } });
    let resources: Vec<_> = (0..count)
        .map(|n| serde_json::json!({ "address": format!("{address}{n}"), "change": change }))
        .collect();
    details_of(&resources, false)
}

fn details_of(resources: &[Value], has_values: bool) -> Details {
    let json = json!({ "terraform_version": "1", "resource_changes": resources }).to_string();
    let mut plan = PlanDiff::read(json.as_bytes(), usize::MAX).unwrap();
    if !has_values {
        plan.remove_values();
    }
    Details { has_values, plan, ..Details::default() }
}

fn resource(action: &str, address: &str, before: Value, after: Value) -> Value {
    json!({ "address": address, "change": { "actions": [action], "before": before, "after": after } })
}

fn replicas(count: u32) -> Value {
    resource("update", "app.web", json!({ "replicas": 2 }), json!({ "replicas": count }))
}

fn hook(name: &str, result: Verdict, report: Report) -> Check {
    Check { source: Source::Hook, name: name.to_owned(), when: None, result, enforcement: None, report }
}

fn finding(message: &str) -> Report {
    let place = Some(Place { path: "a|b/main.tf".to_owned(), line: Some(41) });
    let finding = Finding {
        level: Level::Error,
        place,
        rule: "rule-7".to_owned(),
        message: message.to_owned(),
        text: String::new(),
        url: None,
    };
    Report { findings: vec![finding], ..Report::default() }
}

#[test]
fn values_appear_only_for_the_workspaces_that_show_them() {
    let mut open = details_of(&[replicas(20)], true);
    let mut closed = details_of(&[replicas(77)], false);
    for (details, word) in [(&mut open, "shown"), (&mut closed, "SECRET")] {
        let messages = vec![format!("{word} detail")];
        details.add_error(&Failure { messages, ..failure(PLAN_STEP, &["Invalid"], "main.tf") }, identity);
        let summary = Summary { line: format!("{word} line"), text: format!("{word} text"), url: None };
        details.checks =
            vec![hook("scan", Verdict::Failed, Report { summary, ..finding(&format!("{word} finding")) })];
        details.files = Some("https://forge.example/files".to_owned());
    }
    let (text, _) = comment(vec![row("closed", &closed), row("open", &open)], vec![]).render();
    for expected in [
        "-   replicas = 2\n+   replicas = 20\n",
        "!          shown detail\n",
        "! error    main.tf line 3\n",
        "❌ failed in `closed` and `open`: 2 errors",
        "`open`: shown line",
        "`open`: shown finding (`rule-7`), [`a\\|b/main.tf:41`](https://forge.example/files/a%7Cb/main.tf#L41)",
        "`closed`: [`a\\|b/main.tf:41`]",
        "    shown text\n",
    ] {
        assert!(text.contains(expected), "{expected} in {text}");
    }
    assert!(!text.contains("SECRET") && !text.contains("77"), "{text}");
}

#[test]
fn results_are_folded_unless_one_has_a_remark() {
    type Edit = fn(&mut Entry, &mut Followed);
    let cases: [(Edit, bool); 9] = [
        (|_, _| (), true),
        (|entry, _| entry.forecast.needs_approval = true, true),
        (|entry, _| entry.forecast.is_frozen = true, false),
        (|entry, _| entry.forecast.is_paused = true, false),
        (|entry, _| entry.kept_from = Some("abc".to_owned()), false),
        (|entry, _| entry.provisional = Some(Provisional::UpstreamChanges), false),
        (|_, plan| plan.refresh = lifecycle::Refresh::Skipped, false),
        (|_, plan| plan.override_policies(), false),
        (|_, plan| plan.outcome = Outcome::new(StatusState::Canceled, "Canceled"), false),
    ];
    for (edit, is_folded) in cases {
        let outcome = Outcome::new(StatusState::Success, "Planned");
        let mut plan =
            Followed { outcome, ended: true, has_changes: true, ..Followed::queued(RunId::generate()) };
        let plain = Entry::new("w", Progress::Started(plan.clone()));
        let mut edited = plain.clone();
        edit(&mut edited, &mut plan);
        edited.progress = Progress::Started(plan);
        let counts = Some(Counts { additions: 1, ..Counts::default() });
        let rows = [&plain, &edited].map(|entry| Row { counts, ..row_of(entry, None) });
        let (text, _) = comment(rows.into(), vec![]).render();
        assert_eq!(text.contains("<summary>Each workspace"), is_folded, "{text}");
    }
}

#[test]
fn error_of_a_hook_is_shown_only_if_it_adds_to_the_check() {
    for (errors, lines) in [(&[][..], 0), (&["Invalid"], 1)] {
        let checks = vec![hook("lint", Verdict::Failed, Report::default())];
        let mut details = Details { has_values: true, checks, ..Details::default() };
        details.add_error(&failure("lint", errors, "main.tf"), identity);
        assert_eq!(details.lines.len(), lines);
    }
}

#[test]
fn unusual_value_comes_first() {
    let [usual, unusual] = [5, 50].map(|count| details_of(&[replicas(count)], true));
    let (text, _) = comment(vec![row("a", &usual), row("b", &usual), row("c", &unusual)], vec![]).render();
    let first = "**Look at this first:** only `c`\n\n```diff\n! differs  app.web\n-   replicas = 2\n+   replicas = 50\n";
    assert!(text.find(first).is_some_and(|at| at < text.find("**3 workspaces:** ").unwrap()), "{text}");
}

#[test]
fn values_and_reports_cannot_become_markup() {
    let hostile = "```\n/merge\n@all <img> https://a.example | </details>";
    let before = json!({ "script": format!("{hostile}\nold") });
    let after = json!({ "script": format!("{hostile}\nnew") });
    let mut details = details_of(&[resource("update", "a.b", before, after)], true);
    details.add_error(&hostile.to_owned().into(), identity);
    let summary = Summary { line: hostile.to_owned(), text: hostile.to_owned(), url: None };
    details.checks = vec![hook("a|b", Verdict::Failed, Report { summary, ..finding(hostile) })];
    let (text, _) = comment(vec![row("a", &details)], vec![]).render();
    let mut is_fenced = false;
    for line in text.lines() {
        is_fenced ^= line.starts_with("```");
        if is_fenced && !line.starts_with("```") {
            assert!(line.starts_with(['+', '-', '!', '#']) || line.starts_with("    "), "{line}");
        } else {
            let marks = ["@all", "<img>", "https://a.example", "</details>"];
            assert!(!line.starts_with('/') && !marks.iter().any(|mark| line.contains(mark)), "{line}");
            assert!(!line.starts_with('|') || line.replace("\\|", "").matches('|').count() == 3, "{line}");
        }
    }
    assert!(!is_fenced && text.contains("@all"), "{text}");
}

#[test]
fn two_hundred_workspaces_fit_with_every_destruction() {
    let all = Vec::from_iter((0..200).map(|number| {
        let name = format!("payments-production-eu-west-{number:03}");
        let lost = |kind: &str| format!("module.storage.aws_{kind}.archive[\"tenant-{number:03}\"]");
        let mut resources = Vec::from_iter(
            ["s3_bucket", "kms_key"].map(|kind| resource("delete", &lost(kind), json!({}), Value::Null)),
        );
        resources.extend((0..20).map(|own| {
            let value = |word: &str| json!({ "policy": format!("{word} {number} {own}\n").repeat(30) });
            resource("update", &format!("aws_iam_policy.p{number}_{own}"), value("old"), value("new"))
        }));
        let mut details = details_of(&resources, true);
        details.checks = Vec::from_iter((0..30).map(|check| {
            hook(
                &format!("check-{check}"),
                Verdict::Failed,
                finding(&format!("{number} {}", "[long] ".repeat(50))),
            )
        }));
        (name, lost("s3_bucket"), lost("kms_key"), details)
    }));
    let (text, _) =
        comment(all.iter().map(|(name, .., details)| row(name, details)).collect(), vec![]).render();
    assert!(
        text.len() < 65_000 && text.contains("[the review](https://signalbox.example/review)"),
        "{}",
        text.len()
    );
    for (name, bucket, key, _) in &all {
        let listed = format!("**Destructive:** `{name}`\n\n```diff\n");
        let block =
            text.split_once(&listed).and_then(|(_, rest)| rest.split("```").next()).unwrap_or_default();
        assert!(block.contains(bucket) && block.contains(key), "{name}: {block}");
    }
}

#[test]
fn destructions_without_room_are_counted() {
    let address = |number| format!("aws_s3_bucket.{}{number}", "b".repeat(100));
    let resources =
        Vec::from_iter((0..900).map(|number| resource("delete", &address(number), json!({}), Value::Null)));
    let details = details_of(&resources, true);
    let (text, _) = comment(vec![row("a", &details)], vec![]).render();
    let warning = format!("no room for {} more destructions", 900 - text.matches("- destroy").count());
    assert!(text.len() < 65_000 && text.contains(&warning), "{text}");
}

#[test]
fn each_edit_is_listed_once_without_values() {
    let (small, large) = (plan("update", "app.a", 2, "SECRET"), plan("update", "app.a", 7, "SECRET"));
    let (other, db) = (plan("update", "app.b", 1, "SECRET-2"), plan("delete", "db.main", 1, ""));
    let plans = vec![row("a", &small), row("b", &other), row("c", &large), row("d", &db)];
    let (text, _) = comment(plans, vec![]).render();
    let headings: Vec<_> = text.lines().filter(|line| line.starts_with("**")).skip(1).collect();
    assert_eq!(
        headings,
        ["**Destructive:** `d`", "**Look at this first:** only `b`", "**2 workspaces:** `a`, `c`"]
    );
    let repeated =
        "! update   tags changes on 9 resources in 2 workspaces\n#          app.a0, app.a1 and 5 more";
    assert!(text.contains(repeated) && text.contains("! update   app.b0 (tags)\n"), "{text}");
    assert!(!text.contains("SECRET"), "{text}");
}

#[test]
fn replaced_move_names_both_addresses() {
    let moved = |name: &str| {
        let change = serde_json::json!({ "actions": ["delete", "create"], "before": {}, "after": {} });
        serde_json::json!({ "address": format!("db.{name}"), "previous_address": format!("db.old_{name}"), "change": change })
    };
    let details = details_of(&[moved("a"), moved("b")], false);
    let (text, _) = comment(vec![row("w", &details)], vec![]).render();
    let expected = ["a", "b"].map(|name| format!("- replace  db.{name} (moved from db.old_{name})\n"));
    assert!(text.contains(&expected.concat()), "{text}");
}

#[test]
fn text_from_users_cannot_become_markup() {
    let lines = plan("create", "a.b[\"\n```\n/merge\r<img>\"]", 1, "");
    let (text, _) = Comment { base: "x``@all`", ..comment(vec![row("a", &lines)], vec![]) }.render();
    assert!(text.contains("``` x``@all` ```"), "{text}");
    assert_eq!(text.lines().filter(|line| line.starts_with("```")).count(), 2, "{text}");
    assert!(!text.contains('\r') && !text.contains("\n/"), "{text}");
}

#[test]
fn truncated_comment_keeps_destroyed_resources() {
    let (created, destroyed) =
        (plan("create", &"\u{1}".repeat(1000), 200, ""), plan("delete", "aws_db_instance.main", 1, ""));
    let names: Vec<String> = (0..300).map(|number| format!("{number:090}")).collect();
    let rows = || names.iter().map(|name| row(name, &created)).chain([row("z", &destroyed)]).collect();
    let (text, _) = comment(rows(), rows()).render();
    assert!(text.len() < 65_000, "{}", text.len());
    assert_eq!(text.matches("aws_db_instance.main").count(), 2);
    assert_eq!(text.matches("```").count() % 2, 0);
}

#[test]
fn rollout_says_who_waits_and_what_to_type() {
    let approvers = Some("Waiting for approval by ada or cy.".to_owned());
    let behind = |name: &str| {
        Some(Wait::Workspace {
            name: name.to_owned(),
            sentence: format!("Waiting for {name}, which runs first."),
        })
    };
    let entries = [
        waiting("staging", |plan| plan.approvers = approvers),
        entry("production", StatusState::Pending, "Queued", behind("staging")),
        entry("other", StatusState::Pending, "Queued", behind("unlisted")),
    ];
    let rows = |takes_commands| {
        entries
            .iter()
            .map(|entry| Row { takes_commands, names_people: takes_commands, ..row_of(entry, None) })
            .collect()
    };
    let (text, _) = comment(vec![], rows(true)).render();
    for expected in [
        "Waiting for approval by ada or cy: 1 to add",
        "Waiting for staging, which runs first",
        "```\nsignalbox apply staging\n```",
    ] {
        assert!(text.contains(expected) && !text.contains("unlisted"), "{text}");
    }
    let (text, offer) = comment(vec![], rows(false)).render();
    assert!(
        !text.contains("ada") && !text.contains("signalbox apply") && offer == Offer::default(),
        "{text}"
    );
    assert!(
        text.contains(&format!("signalbox run confirm {}", entries[0].progress.run().unwrap())),
        "{text}"
    );
}

#[test]
fn risky_plans_get_a_command_of_their_own() {
    let details = plan("update", "app.a", 1, "");
    let warned = waiting("warned", |plan| {
        plan.warnings = [("key".to_owned(), "the last apply was incomplete".to_owned())].into()
    });
    let entries = [waiting("same", |_| ()), waiting("db", |plan| plan.is_destructive = true), warned];
    let (text, offer) =
        comment(vec![], entries.iter().map(|entry| row_of(entry, Some(&details))).collect()).render();
    let commands = Vec::from_iter(text.lines().filter(|line| line.starts_with("signalbox")));
    assert_eq!(
        commands,
        ["signalbox apply same".to_owned(), format!("signalbox apply --shown {} db warned", offer.token())]
    );
    assert!(text.contains("The last apply was incomplete."), "{text}");
}

#[test]
fn only_plans_that_fit_are_offered() {
    let all = Vec::from_iter((0..300).map(|number| {
        let entry = waiting(&format!("{number:090}"), |plan| {
            (plan.reviewed_in, plan.is_destructive) = (None, number % 2 == 0)
        });
        (entry, plan("create", &format!("r{number}_{}.end", "x".repeat(200)), 5, &number.to_string()))
    }));
    let unread = waiting("0-unread", |plan| (plan.reviewed_in, plan.is_destructive) = (None, true));
    let rows = all.iter().map(|(entry, details)| row_of(entry, Some(details))).chain([row_of(unread, None)]);
    let (text, offer) = comment(vec![], rows.collect()).render();
    let is_offered = |entry: &Entry| offer.warnings_of(entry.progress.run().unwrap()).is_some();
    assert!(
        text.len() < 65_000 && !is_offered(unread) && all.iter().any(|(entry, _)| is_offered(entry)),
        "{text}"
    );
    for (number, (entry, _)) in all.iter().enumerate() {
        assert!(!is_offered(entry) || text.contains(&format!(" r{number}_")), "{number}");
    }
}

#[test]
fn every_stop_has_a_next_step_until_a_later_commit_succeeds() {
    let held = Some(Wait::Workspace { name: "stopped".to_owned(), sentence: "Held.".to_owned() });
    let failed = entry("failed", StatusState::Failure, "The apply failed", None);
    let fixed = Entry {
        workspace: "fixed".to_owned(),
        overtaken_by: Some("0123456789".to_owned()),
        ..failed.clone()
    };
    let entries = [
        failed,
        &fixed,
        entry("stopped", StatusState::Canceled, "Discarded", None),
        entry("unwanted", StatusState::Canceled, "Discarded", None),
        entry("held", StatusState::Pending, "Queued", held),
        entry("alone", StatusState::Pending, "Waiting for approval", Some(Wait::Approvers)),
    ];
    let (text, offer) = comment(vec![], entries.iter().map(|entry| row_of(entry, None)).collect()).render();
    for expected in [
        "To recover `failed` and `stopped`, merge a fix",
        "The apply failed; the later commit 0123456 has succeeded since",
        "Too few people may approve `alone`.",
    ] {
        assert!(text.contains(expected) && offer == Offer::default(), "{text}");
    }
}
