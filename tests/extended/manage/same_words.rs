//! The CLI, the lists, the home page and an object's own page name each state alike.

use super::{json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Setup, World, auto_apply, hook, terraform, wait_for};

const SOFT: &str =
    "policy \"soft\" {\n  query = \"data.p.deny\"\n  enforcement_level = \"soft-mandatory\"\n}\n";
const DENY: &str = "package p\nimport rego.v1\ndeny contains \"nothing is good enough\"\n";

/// Each workspace, with its status and that of its last run. `true` if the home page lists it under the former.
const EXPECTED: [(&str, &str, &str, bool); 17] = [
    ("w-applied", "Up to date", "Applied", false),
    ("w-applying", "Behind", "Applying", false),
    ("w-approval", "Behind", "Needs Approval", false),
    ("w-blocked", "Blocked", "", true),
    ("w-broken", "Unknown", "Plan Errored", false),
    ("w-destroyed", "Destroyed", "Applied", false),
    ("w-drifted", "Drifted", "Applied", true),
    ("w-frozen", "Behind", "Confirmed, frozen", false),
    ("w-hook", "Hook failed", "Applied", false),
    ("w-locked", "Unknown", "Pending", false),
    ("w-new", "Unknown", "", false),
    ("w-partly", "Partly applied", "Apply Errored", false),
    ("w-paused", "Paused", "Applied", true),
    ("w-planning", "Unknown", "Planning", false),
    ("w-policy", "Behind", "Policy Override", false),
    ("w-same", "Up to date", "No Changes", false),
    ("w-waiting", "Behind", "Needs Confirmation", false),
];

async fn scene() -> World {
    let mut setup = Setup::new().server("max_concurrent_runs = 8");
    let (gate, outside) = (setup.gate("never"), setup.shared("outside"));
    std::fs::write(&outside, "before").unwrap();
    for (name, ..) in EXPECTED {
        let (code, setting) = match name {
            "w-applying" => (terraform::gated_apply(&gate), String::new()),
            "w-broken" => (terraform::BROKEN_PLAN.to_owned(), String::new()),
            "w-drifted" => (
                format!("resource \"terraform_data\" \"a\" {{\n  input = file({outside:?})\n}}"),
                "drift_detection {}".to_owned(),
            ),
            "w-hook" => (terraform::SIMPLE.to_owned(), hook("after_apply", "exit 1")),
            "w-partly" => (terraform::BROKEN_APPLY.to_owned(), String::new()),
            "w-paused" => (terraform::SIMPLE.to_owned(), "auto_apply = true".to_owned()),
            "w-same" => ("locals {}".to_owned(), String::new()),
            "w-planning" => (terraform::SIMPLE.to_owned(), hook("before_plan", &gate.wait_command())),
            _ => (terraform::SIMPLE.to_owned(), String::new()),
        };
        setup = setup.workspace_with(name, &code, |workspace| workspace.with(&setting));
    }
    let world = setup
        .policy_set("rules", "w-policy", SOFT, DENY)
        .block("approval \"two\" {\nworkspaces = [\"w-approval\"]\ncount = 2\n}")
        .start();
    world.workspace("w-new").await;
    for name in ["w-applied", "w-blocked", "w-destroyed", "w-drifted", "w-paused", "w-hook"] {
        world.auto_applies(name, "Applied").await;
    }
    std::fs::write(&outside, "after").unwrap();
    piped(&world, "owner", "drift check w-drift*", "");
    world.auto_applies("w-same", "No Changes").await;
    world.auto_applies("w-partly", "Apply Errored").await;
    world.auto_applies("w-applying", "Applying").await;
    let destroy = client::NewRun { is_destroy: true, ..client::NewRun::default() };
    let destroy = world.queue_as("operator", "w-destroyed", destroy).await;
    world.confirm(&world.reaches(&destroy, "Needs Confirmation").await).await;
    ok(&world, "workspace pause w-paused");
    ok(&world, "workspace lock w-locked");
    ok(&world, "freeze start w-frozen --reason incident");
    for name in ["w-approval", "w-broken", "w-locked", "w-planning", "w-policy", "w-waiting"] {
        world.queue(name).await;
    }
    world.queue_as("operator", "w-frozen", auto_apply()).await;
    world.change_config(|config| without_block(&config, "workspace \"w-blocked\"")).await;
    world
}

fn without_block(config: &str, head: &str) -> String {
    let (before, rest) = config.split_once(head).unwrap();
    format!("{before}{}", rest.split_once("\n}\n").unwrap().1)
}

/// The part of a page, between two of `separator`, that names the workspace.
fn part<'p>(page: &'p str, separator: &str, name: &str) -> Option<&'p str> {
    page.split(separator).skip(1).find(|part| part.contains(&format!(">{name}<")))
}

#[tokio::test]
async fn every_interface_has_the_same_words() {
    let world = Box::pin(scene()).await;
    let visitor = Visitor::sign_in(&world, "owner").await;
    let page = async |path: &str| visitor.get(&format!("/app/acme{path}")).await.1;
    let line =
        |text: &str, name: &str| text.lines().find(|line| line.contains(name)).unwrap_or_default().to_owned();
    for (name, _, run, _) in EXPECTED.into_iter().filter(|(_, _, run, _)| !run.is_empty()) {
        let is_there = async || ok(&world, &format!("run list {name}")).contains(run).then_some(());
        wait_for(&format!("{name} is {run}"), is_there).await;
    }
    let (listed, status) = (ok(&world, "workspace list"), ok(&world, "status"));
    let (list, home, runs) = (page("/workspaces").await, page("?show=all").await, page("/runs").await);

    let mut differences = Vec::new();
    for (name, summary, run, is_listed_by_status) in EXPECTED {
        let mut expect = |place: &str, text: &str, words: &str| {
            if !text.contains(words) {
                differences.push(format!(
                    "{name}: {place} lacks {words:?}: {}",
                    &text[..text.floor_char_boundary(400)]
                ));
            }
        };
        let own = page(&format!("/workspaces/{name}")).await;
        expect("workspace show", &ok(&world, &format!("workspace show {name}")), summary);
        expect("its page", own.split_once("<main").unwrap().1, summary);
        if name != "w-blocked" {
            expect("workspace list", &line(&listed, name), summary);
            expect("the list", part(&list, "<tr ", name).unwrap_or_default(), &format!(">{summary}<"));
        }
        if let Some(item) = part(&home, "<li>", name) {
            let words = if is_listed_by_status { summary } else { run };
            expect("home", item, &format!(">{words}<"));
            expect("status", &status, &format!("  {words}  "));
        } else {
            assert!(!is_listed_by_status, "the home page lacks {name}");
        }
        if !run.is_empty() {
            let listed_runs = json_of(&world, &format!("run list {name}"));
            let mut ids =
                listed_runs["runs"].as_array().unwrap().iter().map(|run| run["id"].as_str().unwrap());
            let id = ids.find(|id| runs.contains(id)).unwrap();
            let badge = format!(">{run}<");
            expect("run show", &ok(&world, &format!("run show {id}")), run);
            expect("workspace list", &line(&listed, name), run);
            expect("the list", part(&list, "<tr ", name).unwrap_or_default(), &badge);
            expect("the run list", part(&runs, "<tr", name).unwrap_or_default(), &badge);
            expect("the run's page", &page(&format!("/workspaces/{name}/runs/{id}")).await, &badge);
            let label = url::form_urlencoded::byte_serialize(run.as_bytes()).collect::<String>();
            let found = world
                .api("owner", "GET", &format!("organizations/acme/runs?filter[label]={label}"), ().into())
                .await
                .1;
            expect("the filter", &found.to_string(), id);
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
