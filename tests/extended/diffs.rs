//! Every change of a plan is visible in `terraform show`, the web UI and the CLI, and no secret is.

use client::Stage;

use crate::page::Visitor;
use crate::support::{Block, Setup, Terminal, TerraformClient, World, newest};

const SECRETS: &str = r#"
locals {
  v = VERSION
}
resource "terraform_data" "nested" {
  triggers_replace = {
    text    = sensitive("SECRET-${local.v}")
    same    = sensitive("SECRET")
    number  = sensitive(local.v)
    flag    = sensitive(local.v == 1)
    map     = sensitive({ "SECRET-${local.v}" = 1 })
    list    = ["open", sensitive("SECRET-${local.v}")]
    shifted = [[], [sensitive("SECRET")], ["new", sensitive("SECRET")]][local.v]
    marked  = [0, "SECRET-same", sensitive("SECRET-same")][local.v]
    unset   = [0, sensitive("SECRET"), null][local.v]
    unknown = sensitive(terraform_data.replaced.id)
    large   = 12345678901234567890120 + local.v
  }
}
resource "terraform_data" "replaced" { triggers_replace = sensitive("SECRET-${local.v}") }
resource "terraform_data" "swapped" {
  for_each         = toset(["v${local.v}"])
  triggers_replace = sensitive("SECRET")
}
output "changed" {
  value     = { key = "SECRET-${local.v}" }
  sensitive = true
}
output "same" {
  value     = "SECRET"
  sensitive = true
}
"#;

const MOVED_AND_IMPORTED: &str = r#"
resource "terraform_data" "renamed" { triggers_replace = sensitive("SECRET") }
moved {
  from = terraform_data.old
  to   = terraform_data.renamed
}
resource "terraform_data" "imported" {}
import {
  to = terraform_data.imported
  id = "existing"
}
"#;

fn diff_of(text: &str) -> Vec<&str> {
    let lines = text.lines().skip_while(|line| !line.starts_with("Terraform will perform"));
    lines
        .take_while(|line| !line.starts_with('─') && !line.starts_with("Run status"))
        .filter(|line| !line.is_empty())
        .collect()
}

#[tokio::test]
async fn terraform_show_matches_plan_diff() {
    let world = Setup::new().workspace_without_source("net").start();
    let old = r#"resource "terraform_data" "old" { triggers_replace = sensitive("SECRET") }"#;
    let desk =
        TerraformClient::init_net(&world, Block::Cloud, &(SECRETS.replace("VERSION", "1") + old + "\n"))
            .await;
    desk.terraform(&["apply", "-auto-approve"]).await.exits(0);
    desk.write("main.tf", &(SECRETS.replace("VERSION", "2") + MOVED_AND_IMPORTED));
    desk.terraform(&["plan", "-out=saved"]).await.exits(0);
    let run = newest(&world).await;
    let bare = text::without_colours(&world.log(&run, Stage::Plan).await);
    let shown = desk.terraform(&["show", "saved"]).await.exits(0);
    assert!(shown.contains("~ changed = (sensitive value)"), "{shown}");
    // The configuration marks one ID, so the log masks it.
    let [shown_lines, log_lines] = [&shown, &bare].map(|text| {
        Vec::from_iter(diff_of(text).into_iter().filter(|line| !line.trim_start().starts_with("~ id ")))
    });
    assert_eq!(shown_lines, log_lines, "{shown}\n{bare}");
    let path = format!("plans/{}/json-output-redacted", run.plan_id().unwrap());
    let (_, redacted) = world.api("reader", "GET", &path, serde_json::Value::Null).await;
    assert!(
        redacted["resource_changes"].is_array() && !redacted.to_string().contains("SECRET"),
        "{redacted}"
    );
    let page = run_page(&world, &run).await;
    assert!(page.contains("triggers_replace.map") && !page.contains("SECRET"), "{page}");
}

async fn run_page(world: &World, run: &client::Run) -> String {
    let visitor = Visitor::sign_in(world, "reader").await;
    let (status, page) = visitor.get(&format!("/app/acme/workspaces/net/runs/{}", run.id)).await;
    assert!(status.is_success(), "{page}");
    // Exclude the log, which also shows changes.
    page.split("<section id=\"logs\">").next().unwrap().to_owned()
}

const LONG: &str = r#"
locals {
  v = VERSION
}
resource "terraform_data" "role" {
  triggers_replace = {
    policy = jsonencode({ Statement = [{
      Action = concat([for n in range(600) : "s3:Get${n}"], local.v == 2 ? ["iam:*"] : [])
    }] })
    script = join("\n", [for n in range(600) : n == 590 ? "echo <b>${local.v}</b>" : "echo line ${n}"])
    tags   = { for n in range(450) : "tag${1000 + n}" => local.v }
  }
}
resource "terraform_data" "copy" { input = { open = local.v, map = sensitive({ "SECRET-${local.v}" = 1 }) } }
resource "terraform_data" "many" {
  count = local.v == 2 ? 21 : 0
}
output "url" { value = "https://example.com/?a=${local.v}&b=<c>" }
output "long" { value = "${join("", [for n in range(900) : "abcde"])}END" }
"#;

#[tokio::test]
async fn large_diffs_are_not_truncated() {
    let world = Setup::new().workspace("net", &LONG.replace("VERSION", "1")).start();
    world.auto_applies("net", "Applied").await;
    std::fs::write(world.source("net").join("main.tf"), LONG.replace("VERSION", "2")).unwrap();
    let run = world.queue("net").await;
    let run = world.reaches(&run, "Needs Confirmation").await;
    let page = run_page(&world, &run).await;
    for expected in [
        "&#34;iam:*&#34;</span></ins>",
        "<span>echo &#60;b&#62;<mark>2</mark>&#60;/b&#62;</span></ins>",
        "unchanged lines</span></summary>",
        "triggers_replace.tags.tag1449",
        "https://example.com/?a=2&#38;b=&#60;c&#62;",
    ] {
        assert!(page.contains(expected), "{expected} is not in:\n{page}");
    }
    assert!(!page.contains("SECRET"), "{page}");
    let visitor = Visitor::sign_in(&world, "operator").await;
    let (_, output) =
        visitor.get(&format!("/app/acme/workspaces/net/runs/{}/changes/outputs/0", run.id)).await;
    assert!(output.contains("?a=2&#38;b"), "{output}");
    let (_, state) = visitor.get("/app/acme/workspaces/net/state").await;
    assert!(state.contains("?a=1&#38;b=&#60;c&#62;") && state.contains("abcdeEND"), "{state}");

    let mut command = world.cli("operator");
    command.args(["run", "confirm", &run.id]);
    let mut terminal = Terminal::start(command);
    terminal.shows("discards it: ", 1).await;
    assert_eq!(terminal.screen().matches("terraform_data.many[").count(), 21, "{}", terminal.screen());
    terminal.types("\u{4}");
    terminal.ends().await;
}

#[tokio::test]
async fn shows_change_between_masked_secrets() {
    let main = |index: u8| {
        format!(
            "variable \"texts\" {{}}\nvariable \"pins\" {{}}\nresource \"terraform_data\" \"login\" {{\n  \
             input = {{ text = var.texts[{index}], pin = var.pins[{index}] }}\n}}\n"
        )
    };
    let secrets =
        r#"sensitive_variables = { texts = ["SECRET-1", "SECRET-2"], pins = [73519024, 73519025] }"#;
    let world = Setup::new().workspace_with("net", &main(0), |net| net.with(secrets)).start();
    world.auto_applies("net", "Applied").await;
    std::fs::write(world.source("net").join("main.tf"), main(1)).unwrap();
    let run = world.queue("net").await;
    let run = world.reaches(&run, "Needs Confirmation").await;
    let page = run_page(&world, &run).await;
    assert!(page.contains(">input.text = ") && page.contains(">input.pin = "), "{page}");
    assert!(!page.contains("SECRET") && !page.contains("7351902"), "{page}");
}
