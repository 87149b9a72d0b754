//! Follows docs/guides/audit-evidence.md.

use client::{NewRun, RunAction};
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::{each, fails, json_of, ok, piped};
use crate::page::Visitor;
use crate::support::{Forge, Setup, World, binary, terraform, token, wait_for};

const GUIDE: &str = include_str!("../../../docs/guides/audit-evidence.md");
const FORMULA: &str = "=HYPERLINK(\"http://x\", \"<b>größe\")";

/// The guide's config, with a token in place of single sign-on.
fn auditors() -> String {
    let (block, _) = GUIDE.split_once("```hcl\n").unwrap().1.split_once("```").unwrap();
    let digest = store::Digest::of(token("iris").as_bytes());
    block.replace("email = \"iris@example.com\"", &format!("token_sha256 = \"{digest}\""))
}

/// Runs the guide's commands as Iris, with a period that ends today. Returns what they print.
fn follow_guide(world: &World) -> String {
    let today = jiff::Timestamp::now().strftime("%F").to_string();
    let lines = GUIDE.lines().map(|line| line.trim_start_matches("$ "));
    let script =
        Vec::from_iter(lines.filter_map(|line| Some(format!("\"$0\" {}", line.strip_prefix("signalbox ")?))));
    let mut shell = std::process::Command::new("sh");
    shell.env_clear().envs(world.cli("iris").get_envs().filter_map(|(name, value)| Some((name, value?))));
    shell
        .args(["-ec", &script.join("\n").replace("2026-12-31", &today)])
        .arg(binary())
        .current_dir(world.path());
    let output = shell.output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// In `prod-app`, an apply despite a freeze. In `prod-db`, a failed auto-apply.
async fn quarter() -> World {
    let setup =
        Setup::new().workspace("prod-app", terraform::SIMPLE).workspace("prod-db", terraform::BROKEN_APPLY);
    let world = setup.workspace("dev", terraform::SIMPLE).start();
    world.auto_applies("dev", "Applied").await;
    world.auto_applies("prod-db", "Apply Errored").await;
    let run = world
        .queue_as("operator", "prod-app", NewRun { message: Some(FORMULA.into()), ..NewRun::default() })
        .await;
    world.reaches(&run, "Needs Confirmation").await;
    ok(&world, "freeze start prod-app --reason holidays");
    ok(&world, &format!("run override {} frozen --reason @incident --yes", run.id));
    world.reaches(&run, "Applied").await;
    world
}

#[tokio::test]
async fn auditor_exports_what_was_applied_and_can_change_nothing() {
    let world = quarter().await;
    world.change_config(|config| config + &auditors()).await;

    let table = follow_guide(&world);

    let read = |name| std::fs::read_to_string(world.path().join(name)).unwrap();
    let exported: Value = serde_json::from_str(&read("applied.json")).unwrap();
    let applies = &exported["applies"];
    assert_eq!(exported["is_complete"], true);
    assert_eq!(each(applies, "workspace"), json!(["prod-app", "prod-db"]));
    assert_eq!(each(applies, "result"), json!(["applied", "failed"]));
    assert_eq!(each(applies, "is_auto_applied"), json!([false, true]));
    assert_eq!((&applies[0]["message"], &applies[0]["approvers"]), (&json!(FORMULA), &json!(["owner"])));
    assert_eq!(each(&applies[0]["overrides"], "why"), json!(["@incident"]), "{applies}");
    assert!(table.contains("(owner: @incident)") && !table.contains(" dev "), "{table}");
    assert!(
        read("applied.csv").contains(r#","'=HYPERLINK(""http://x"", ""<b>größe"")","#),
        "{}",
        read("applied.csv")
    );
    let grant = read("audit.jsonl");
    assert!(grant.lines().any(|line| line.contains("team.audit") && line.contains("auditor")), "{grant}");

    let iris = Visitor::sign_in(&world, "iris").await;
    let query =
        format!("?workspaces=prod-*&since=2026-10-01&until={}", exported["query"]["until"].as_str().unwrap());
    let page = iris.get(&format!("/app/acme/runs/applied{query}")).await.1;
    assert!(
        page.contains("(owner: @incident)") && page.contains("Audit log") && !page.contains("<b>"),
        "{page}"
    );
    assert_eq!(
        iris.get(&format!("/app/acme/runs/applied.csv{query}")).await.1.trim_start_matches('\u{feff}'),
        read("applied.csv").trim_start_matches('\u{feff}')
    );
    let downloaded = iris.get(&format!("/app/acme/runs/applied.json{query}")).await.1;
    assert_eq!(serde_json::from_str::<Value>(&downloaded).unwrap(), exported);

    let run = format!("/app/acme/workspaces/prod-app/runs/{}", applies[0]["id"].as_str().unwrap());
    for start in ["/app/acme/workspaces/prod-app", &run] {
        assert_navigation_opens(&iris, start).await;
    }
    let waiting = world.reaches(&world.queue("prod-db").await, "Needs Confirmation").await;
    world.act("iris", &waiting, RunAction::Apply).await.unwrap_err();
    for (command, cause) in [
        ("run start dev", "requires"),
        ("state pull dev", "may not read the state"),
        ("output dev", "may not read the outputs"),
        ("variable list --workspace dev", "requires"),
    ] {
        fails(&world, "iris", command, 1, cause);
    }
}

async fn assert_navigation_opens(visitor: &Visitor, start: &str) {
    let (status, page) = visitor.get(start).await;
    assert_eq!(status, StatusCode::OK, "{start}: {page}");
    let bars = page.split("<nav").skip(1).filter_map(|rest| rest.split("</nav>").next());
    let links = bars.flat_map(|bar| bar.split("href=\"/").skip(1)).filter_map(|rest| rest.split('"').next());
    for link in links {
        let (status, page) = visitor.get(&format!("/{link}")).await;
        assert!(status == StatusCode::OK && !page.contains("do not have permission"), "{link}: {page}");
    }
}

#[tokio::test]
async fn list_says_when_it_is_incomplete_or_the_question_is_wrong() {
    let world = Setup::new().workspace("a", terraform::SIMPLE).workspace("b", terraform::SIMPLE).start();
    for name in ["a", "b"] {
        world.auto_applies(name, "Applied").await;
    }
    for (user, arguments, rows, gap) in [
        ("owner", " -n 1", 1, "only the newest 1"),
        ("stranger", "", 0, "that you may read"),
        ("reader", "", 2, "that you may read"),
    ] {
        let (status, csv, warning) = piped(&world, user, &format!("run list --applied --csv{arguments}"), "");
        assert_eq!((status, csv.matches(",apply,applied,").count()), (0, rows), "{csv}{warning}");
        assert!(csv.contains(",incomplete,") && csv.contains(gap) && warning.contains(gap), "{csv}{warning}");
    }
    fails(&world, "owner", "run list a,c* --applied", 2, "matches \"c*\"");
    fails(&world, "stranger", "run list a --applied", 2, "matches \"a\"");
    fails(&world, "owner", "run list --applied --since 2026-02-01 --until 2026-01-01", 2, "must end after");
    fails(&world, "owner", "run list --applied --since soon", 2, "expected a time");
    fails(&world, "owner", "run list --csv", 2, "--applied");
}

/// Each value of `size`, and each release, changes its resource.
fn sized(release: u32) -> String {
    format!(
        "variable \"size\" {{ default = 0 }}\nresource \"terraform_data\" \"it\" {{ input = [var.size, {release}] }}"
    )
}

/// The workspace `app`, to which Old's commit was applied. Its variables belong to the user `stranger`.
async fn applied_once(settings: &str) -> (World, Forge) {
    let setup = Setup::new();
    let forge = Forge::start(setup.path(), &[("other/main.tf", terraform::SIMPLE)]);
    forge.push_as("Old", &[("app/main.tf", &sized(1))]);
    let blocks = format!(
        "team \"shop\" {{ members = [\"stranger\"] }}\nproject \"shop\" {{ access = {{ shop = \"admin\" }} }}\n\
         workspace \"app\" {{\n{}\nworking_directory = \"app\"\nproject = \"shop\"\n{settings}\n}}",
        forge.source()
    );
    let world = setup.block(&forge.connection()).block(&blocks).start();
    world.workspace("app").await;
    world.queue_as("owner", "app", NewRun::default()).await;
    assert_eq!(apply(&world).await["authors"], json!(["Old"]));
    (world, forge)
}

/// Confirms the next plan of `app`, and returns its record.
async fn apply(world: &World) -> Value {
    let waiting =
        async || Some(json_of(world, "run show app")).filter(|run| run["state"] == "Needs Confirmation");
    let run = wait_for("a plan waits", waiting).await;
    ok(world, &format!("run confirm {} --follow", run["id"].as_str().unwrap()));
    let record = json_of(world, "run list --applied")["applies"][0].take();
    assert_eq!((&record["id"], &record["authors"]), (&run["id"], &run["origin"]["authors"]));
    record
}

#[tokio::test]
async fn authors_are_those_whose_work_is_new() {
    let (world, forge) = applied_once("vcs { push = true }").await;
    ok(&world, "vcs sync");

    forge.push_as("Elsewhere", &[("other/more.tf", "# More.")]);
    forge.push_as("Quinn", &[("app/main.tf", &sized(2))]);
    forge.push_as("Dev", &[("app/typo.tf", "# Fixed.")]);
    ok(&world, "vcs sync");
    let pushed = apply(&world).await;
    assert_eq!([&pushed["authors"], &pushed["notes"]], [&json!(["Dev", "Quinn"]), &json!([])]);

    assert_eq!(piped(&world, "stranger", "variable set size 5 -w app", "").0, 0);
    world.queue_as("owner", "app", NewRun::default()).await;
    let edited = apply(&world).await;
    assert_eq!([&edited["authors"], &edited["notes"]], [&json!(["stranger"]), &json!([])]);
    assert_eq!([&edited["approvers"], &edited["uncounted_confirmers"]], [&json!(["owner"]), &json!([])]);
}

#[tokio::test]
async fn record_of_an_unwatched_source_says_that_authors_may_be_missing() {
    let (world, forge) = applied_once("").await;

    forge.push_as("Quinn", &[("app/main.tf", &sized(2))]);
    let commit = forge.push_as("Dev", &[("app/typo.tf", "# Fixed.")]);
    world.change_config(|config| config.replace("ref = \"main\"", &format!("ref = {commit:?}"))).await;
    world.queue_as("owner", "app", NewRun::default()).await;
    let pushed = apply(&world).await;
    assert_eq!(pushed["authors"], json!(["Dev"]));
    assert!(
        pushed["notes"].to_string().contains("other authors, because its repository is not watched"),
        "{pushed}"
    );

    assert_eq!(piped(&world, "stranger", "variable set size 5 -w app", "").0, 0);
    world.queue_as("owner", "app", NewRun::default()).await;
    let edited = apply(&world).await;
    assert_eq!([&edited["authors"], &edited["notes"]], [&json!(["stranger"]), &json!([])]);
}

#[tokio::test]
async fn author_who_confirms_is_no_approver() {
    let (world, _forge) = applied_once("").await;
    world.change_config(|config| config + "approval \"two\" { workspaces = [\"app\"] }").await;
    assert_eq!(piped(&world, "stranger", "variable set size 5 -w app", "").0, 0);
    let run = world
        .reaches(&world.queue_as("stranger", "app", NewRun::default()).await, "Needs Confirmation")
        .await;
    let owner = Visitor::sign_in(&world, "owner").await;

    assert_eq!(piped(&world, "stranger", &format!("run confirm {}", run.id), "").0, 0);

    let shown = ok(&world, "run show app");
    assert!(shown.contains("Not counted stranger") && !shown.contains("Approvers"), "{shown}");
    let page = owner.get(&format!("/app/acme/workspaces/app/runs/{}", run.id)).await.1;
    assert!(page.contains("id=\"uncounted\">stranger<") && !page.contains("id=\"approvers\""), "{page}");

    ok(&world, &format!("run confirm {} --follow", run.id));

    let record = &json_of(&world, "run list --applied")["applies"][0];
    assert_eq!(
        [&record["approvers"], &record["uncounted_confirmers"]],
        [&json!(["owner"]), &json!(["stranger"])]
    );
    let table = ok(&world, "run list --applied");
    assert!(table.contains("approvers     owner\n  not counted   stranger\n"), "{table}");
    assert!(ok(&world, "run list --applied --csv").contains(",stranger,stranger,owner,stranger,"));
    assert!(owner.get("/app/acme/runs/applied").await.1.contains("not counted:</span> stranger"));
}

#[tokio::test]
async fn record_of_a_push_under_a_rule_has_its_author_and_approver() {
    let (world, _forge) = applied_once("").await;
    world.change_config(|config| config + "approval \"two\" { workspaces = [\"app\"] }").await;
    let mut state: Value = serde_json::from_str(&ok(&world, "state pull app")).unwrap();
    state["serial"] = json!(99);

    assert_ne!(piped(&world, "stranger", "state push app -", &state.to_string()).0, 0);
    assert_eq!(piped(&world, "owner", "state push app -", &state.to_string()).0, 0);

    let record = &json_of(&world, "run list --applied")["applies"][0];
    assert_eq!(record["kind"], "state-push");
    assert_eq!([&record["authors"], &record["approvers"]], [&json!(["stranger"]), &json!(["owner"])]);
}

#[tokio::test]
async fn auto_apply_that_a_user_asked_for_is_no_second_approver() {
    let (world, _forge) = applied_once("").await;
    ok(&world, "run start app --var size=7 --auto-apply --follow");

    let table = ok(&world, "run list --applied -n 1");
    assert!(table.contains("approvers     owner (with auto-apply)\n"), "{table}");
    let record = json_of(&world, "run list --applied -n 1");
    assert_eq!((record["applies"].as_array().unwrap().len(), &record["is_complete"]), (1, &json!(false)));
}
