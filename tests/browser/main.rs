//! Web UI tests in a real browser. `just test-browser` installs their dependencies.
#![allow(unreachable_pub, reason = "modules of one test binary")]
#![allow(clippy::expect_used, clippy::unwrap_used, clippy::print_stderr, reason = "tests")]

mod changes;
mod driver;
mod every_form;
mod first_screen;
mod forms;
mod overrides;
mod pictures;
mod real_plans;
mod recovery;
#[path = "../blackbox/support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "what the black-box tests stand on")]
mod support;
mod week;

use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};

use client::{NewRun, Stage};
use fantoccini::key::Key;

use self::driver::{Browser, BrowserOptions, DESKTOP, PHONE};
use crate::support::{Setup, World, auto_apply, terraform, wait_for};

/// Resolves a file in the Node modules that `just test-browser` installs.
fn node_module(file: &str) -> PathBuf {
    let modules =
        std::env::var_os("SIGNALBOX_NODE_MODULES").expect("`just test-browser` says where they are");
    PathBuf::from(modules).join(file)
}

fn run_path(run: &client::Run) -> String {
    format!("/app/acme/workspaces/net/runs/{}", run.id)
}

#[tokio::test]
async fn updates_live_and_confirms_by_mouse() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).workspace("app", terraform::SIMPLE).start();
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    browser.clicks(".top a[href$=workspaces]").await;
    browser.shows("#workspaces", "No runs yet").await;
    let run = world.queue("net").await;
    browser.shows("#workspaces tbody tr:first-child", "Needs Confirmation").await;
    browser.shows("#choices .waits", "1").await;
    browser.clicks("#workspaces tbody tr:first-child a.run").await;
    browser.shows("#plan", "1 to add").await;
    browser.clicks("#decide summary.primary").await;
    browser.types("#why-apply", "looks right").await;
    browser.clicks("#decide form[action$=apply] button").await;
    browser.shows("#head", "Applied").await;
    browser.shows("#moments", "looks right").await;
    browser.shows("#log", "Apply complete!").await;
    assert_eq!(browser.path().await, run_path(&run));
}

#[tokio::test]
async fn starts_and_confirms_run_by_keyboard() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    browser.goes_to("/app/acme/workspaces/net").await;
    browser.types("summary.primary", "\u{e007}").await;
    browser.types("#message", "by hand\u{e007}").await;
    browser.shows("#head", "by hand").await;
    browser.shows("#head", "Needs Confirmation").await;
    browser.types("#decide summary.primary", "\u{e007}").await;
    // Tab past the comment field to the button.
    browser.presses(Key::Tab).await;
    browser.presses(Key::Tab).await;
    browser.presses(Key::Enter).await;
    browser.shows("#head", "Applied").await;
}

/// A test OIDC provider that accepts any email address.
struct OidcProvider(
    Child,
    #[expect(dead_code, reason = "it ends when nobody reads")] Lines<BufReader<ChildStdout>>,
);

impl Drop for OidcProvider {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts an OIDC provider with `daemon` as its client, and returns the issuer URL.
fn oidc_provider(daemon: &str) -> (OidcProvider, String) {
    let program = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/browser/account_provider.mjs");
    let mut provider = Command::new("node")
        .arg(program)
        .arg(node_module("oidc-provider/lib/index.js"))
        .arg(format!("{daemon}/app/account/back"))
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("node is there");
    let mut output = BufReader::new(provider.stdout.take().unwrap()).lines();
    let issuer = output.by_ref().map_while(Result::ok).find(|line| line.starts_with("http://"));
    (OidcProvider(provider, output), issuer.expect("it says where it listens"))
}

#[tokio::test]
async fn oidc_sign_in_requires_known_verified_email() {
    let users = "user \"ada\" {\n  email = \"ada@example.com\"\n}\nuser \"grace\" {\n  email = \"grace@example.com\"\n}\n\nteam \"sailors\" {\n  members = [\"ada\"]\n}";
    let world = Setup::new().block(users).workspace("net", terraform::SIMPLE).start();
    let (_provider, issuer) = oidc_provider(&world.daemon().address);
    let accounts = format!(
        "server {{\n  oidc {{\n    issuer = {issuer:?}\n    client_id = \"signalbox\"\n    client_secret = \"of-the-daemon\"\n  }}"
    );
    world.change_config(|config| config.replacen("server {", &accounts, 1)).await;
    let signs_in = async |browser: &Browser, address: &str| {
        browser.goes_to("/app/acme/workspaces?q=x").await;
        browser.clicks("a.primary").await;
        browser.types("input[name=login]", address).await;
        browser.types("input[name=password]", "anything").await;
        browser.clicks("button[type=submit]").await;
        // Accept the provider's consent screen.
        browser.shows("body", "Authorize").await;
        browser.clicks("button[type=submit]").await;
    };
    let browser = Browser::open(&world, DESKTOP).await;
    signs_in(&browser, "ada@example.com").await;
    browser.shows(".who", "ada").await;
    assert_eq!(browser.path().await, "/app/acme/workspaces");
    browser.clicks(".who button").await;

    let other = Browser::open(&world, DESKTOP).await;
    signs_in(&other, "eve@example.com").await;
    other.shows("main", "No user has the email address eve@example.com").await;
    let unsure = Browser::open(&world, DESKTOP).await;
    signs_in(&unsure, "grace@example.com").await;
    unsure.shows("main", "did not supply a verified email address").await;
    other.goes_to("/app/account/back?code=x&state=y").await;
    other.shows("main", "started in another browser").await;
}

#[tokio::test]
async fn terraform_login_redirects_to_local_port() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let terraform =
        (10000..=10010).find_map(|port| std::net::TcpListener::bind(("127.0.0.1", port)).ok()).unwrap();
    let port = terraform.local_addr().unwrap().port();
    // This server echoes each request.
    std::thread::spawn(move || {
        for connection in terraform.incoming().flatten() {
            std::thread::spawn(move || {
                let head = BufReader::new(&connection)
                    .lines()
                    .map_while(Result::ok)
                    .take_while(|line| !line.is_empty());
                let head: String = head.collect();
                write!(&connection, "HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\n{head}")
            });
        }
    });
    let browser = Browser::open(&world, DESKTOP).await;
    let challenge = "a".repeat(43);
    let page = format!(
        "/app/oauth/authorize?client_id=terraform-cli&response_type=code&state=mine&code_challenge_method=S256\
         &code_challenge={challenge}&redirect_uri=http%3A%2F%2Flocalhost%3A{port}%2Flogin"
    );
    browser.goes_to(&page).await;
    browser.types("#token", &support::token("operator")).await;
    browser.clicks("button").await;
    browser.shows("main", "all permissions of operator").await;
    browser.clicks("button").await;
    browser.shows("body", "GET /login?code=").await;
    browser.shows("body", "&state=mine").await;
}

#[tokio::test]
async fn streams_log_and_cancels_apply() {
    let (world, run, gate) = Setup::new().applying().await;
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    browser.goes_to(&run_path(&run)).await;
    browser.shows("#log", "terraform_data.second: Creating...").await;
    browser.clicks("#decide summary").await;
    browser.clicks("#decide form[action$=cancel] button").await;
    browser.shows("#head", "canceling").await;
    browser.shows("#log", "Interrupt received").await;
    gate.open();
    browser.shows("#head", "Canceled").await;
    assert_eq!(world.run(&run).await.state_name(), "Canceled");
}

#[tokio::test]
async fn large_log_loads_incrementally() {
    let talkative = r#"
resource "terraform_data" "talkative" {
  provisioner "local-exec" { command = "seq -f 'line %.0f' 12000" }
}
"#;
    let world = Setup::new().workspace("net", talkative).start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    browser.goes_to(&format!("{}/logs/apply", run_path(&run))).await;
    browser.shows("#log", "Apply complete!").await;
    // Request the earlier lines again while the first response is still arriving.
    let impatient = "const text = Response.prototype.text; Response.prototype.text = function () { \
        if (this.url.includes('/part?')) { \
            Response.prototype.text = text; document.querySelector('#log .older').click(); } \
        return text.call(this); }";
    browser.eval(impatient).await;
    // Scroll up until the last lines are unloaded.
    let up = "const log = document.getElementById('log'); log.scrollTop = 100; log.scrollTop = 0; \
        return !!log.querySelector('.newer')";
    wait_for("its end is a link", async || browser.eval(up).await.as_bool().filter(|is| *is)).await;
    // One script, because a pending response would move the link.
    let read = "const lines = [...document.querySelectorAll('#log p')] \
        .flatMap((line) => line.textContent.match(/(?<=: line )\\d+/) ?? []).map(Number); \
        const count = document.getElementById('log').childElementCount; \
        return [count, lines, document.querySelector('#log .newer').getAttribute('href')]";
    let (count, lines, later): (u32, Vec<u32>, String) =
        serde_json::from_value(browser.eval(read).await).unwrap();
    assert!(count <= 10_000, "{count}");
    assert_eq!(lines.windows(2).find(|pair| pair[0] + 1 != pair[1]), None);

    // The linked page loads earlier lines automatically, and keeps the linked line in view.
    browser.goes_to(&later).await;
    let linked = "const log = document.getElementById('log'); \
        const line = document.getElementById(`b${log.dataset.start}`); \
        const top = line.getBoundingClientRect().top - log.getBoundingClientRect().top; \
        return line.previousElementSibling.matches('p') && [line.textContent, top / log.clientHeight]";
    let (text, position): (String, f64) =
        wait_for("the earlier lines", async || serde_json::from_value(browser.eval(linked).await).ok()).await;
    assert!(text.ends_with(&format!("line {}", lines.last().unwrap() + 1)), "{text}");
    assert!((0.0..1.0).contains(&position), "{position}");
}

#[tokio::test]
async fn shows_and_overrides_failed_policies() {
    let soft = "policy \"soft\" {\n  query = \"data.p.deny\"\n  enforcement_level = \"soft-mandatory\"\n}\n";
    let rego = "package p\nimport rego.v1\ndeny contains \"nothing is good enough\"\n";
    let world =
        Setup::new().workspace("net", terraform::SIMPLE).policy_set("rules", "net", soft, rego).start();
    let run = world.queue("net").await;
    world.reaches(&run, "Policy Override").await;
    let browser = Browser::signed_in(&world, "owner", DESKTOP).await;
    browser.goes_to(&run_path(&run)).await;
    browser.shows("#plan", "nothing is good enough").await;
    browser.clicks("#decide summary.primary").await;
    browser.types("#why-override", "known").await;
    browser.clicks("#decide form[action$=override] button").await;
    browser.shows("#head", "Policy Checked").await;
}

#[tokio::test]
async fn reconnects_after_daemon_restart() {
    let mut world =
        Setup::new().server("listen = \"127.0.0.1:18099\"").workspace("net", terraform::SIMPLE).start();
    let browser = Browser::signed_in(&world, "operator", DESKTOP).await;
    world.kill_daemon();
    browser.shows("#connection", "No connection").await;
    world.start_daemon();
    world.queue("net").await;
    browser.shows("#waiting-for-you", "Needs Confirmation").await;
    let is_hidden =
        async || browser.eval("return document.getElementById('connection').hidden").await.as_bool();
    wait_for("the page has its connection", async || is_hidden().await.filter(|hidden| *hidden)).await;
}

#[tokio::test]
async fn renders_plan_with_5000_changes() {
    let many =
        "resource \"terraform_data\" \"thing\" {\n  count = 5000\n  input = \"thing ${count.index}\"\n}\n";
    let world = Setup::new().workspace("net", many).start();
    let run = world.queue_as("operator", "net", NewRun { plan_only: Some(true), ..NewRun::default() }).await;
    world.ends(&run).await;
    let browser = Browser::signed_in(&world, "reader", DESKTOP).await;
    browser.goes_to(&format!("{}?changes=all", run_path(&run))).await;
    assert_eq!(browser.count(".changes > details").await, 5000);
    browser.clicks("#changes-30 summary").await;
    browser.shows("#changes-30 .diff", "\"thing 30\"").await;
}

const HARBOUR: &str = r#"
variable "berths" {
  type    = number
  default = 2
}

variable "quay" {
  type    = string
  default = "north quay"
}

resource "terraform_data" "quay" {
  input = { name = var.quay, berths = var.berths }
}

resource "terraform_data" "berth" {
  count            = var.berths
  input            = "${var.quay}, berth ${count.index + 1}"
  triggers_replace = var.quay
}

output "berths" {
  value = terraform_data.berth[*].output
}
"#;

/// Starts a world with sample data for every page, and returns the pages' names and paths.
async fn populated_world() -> (World, Vec<(&'static str, String)>) {
    let level = |level: &str| {
        format!(
            "policy \"few-berths\" {{\n  query = \"data.p.deny\"\n  enforcement_level = \"{level}\"\n}}\n"
        )
    };
    let rego = "package p\nimport rego.v1\ndeny contains \"more than one berth\" if count(input.plan.resource_changes) > 2\n";
    let world = Setup::new()
        .workspace("harbour", HARBOUR)
        .workspace("broken", terraform::BROKEN_APPLY)
        .workspace("lighthouse", terraform::SIMPLE)
        .policy_set("harbour-rules", "harbour", &level("advisory"), rego)
        .start();
    let says = |message: &str, run: NewRun| NewRun { message: Some(message.to_owned()), ..run };
    let built = world.queue_as("operator", "harbour", says("Build the harbour", auto_apply())).await;
    world.reaches(&built, "Applied").await;
    let failed = world.queue_as("operator", "broken", says("Dredge the channel", auto_apply())).await;
    world.reaches(&failed, "Apply Errored").await;
    let variable = |key: &str, value: &str| client::RunVariable { key: key.into(), value: value.into() };
    let variables = vec![variable("quay", "\"south quay\""), variable("berths", "1")];
    let moved = says("Move to the south quay", NewRun { variables, ..NewRun::default() });
    let waits = world.queue_as("operator", "harbour", moved).await;
    world.reaches(&waits, "Policy Checked").await;
    let workspace = "/app/acme/workspaces";
    let mut pages = vec![
        ("home", "/app/acme".to_owned()),
        ("workspace-runs", format!("{workspace}/harbour/runs")),
        ("workspaces", workspace.to_owned()),
        ("workspace", format!("{workspace}/harbour")),
        ("state", format!("{workspace}/harbour/state")),
        ("state-diff", format!("{workspace}/harbour/state/diff")),
        ("variables", format!("{workspace}/harbour/variables")),
        ("run", format!("{workspace}/harbour/runs/{}", waits.id)),
        ("resource-change", format!("{workspace}/harbour/runs/{}/changes/changes/0", waits.id)),
        ("failed-run", format!("{workspace}/broken/runs/{}", failed.id)),
        ("log", format!("{workspace}/broken/runs/{}/logs/apply", failed.id)),
        ("found", format!("{workspace}/broken/runs/{}/logs/apply?find=Error", failed.id)),
        ("policies", "/app/acme/policies".to_owned()),
        ("search", "/app/acme/search?q=terraform".to_owned()),
        ("people", "/app/acme/people".to_owned()),
        ("user", "/app/acme/people/operator".to_owned()),
        ("tokens", "/app/settings/tokens".to_owned()),
        ("problem", format!("{workspace}/nothing")),
    ];
    pages.extend(forms::pages(&world).await);
    (world, pages)
}

#[tokio::test]
async fn pages_have_no_serious_accessibility_violations() {
    let (world, pages) = Box::pin(populated_world()).await;
    for (looks, name) in [(DESKTOP, "wide"), (PHONE, "phone")] {
        let browser = Browser::signed_in(&world, "owner", looks).await;
        for (page, path) in &pages {
            browser.goes_to(path).await;
            audit(&browser, looks, &format!("{page}-{name}")).await;
        }
    }
}

/// Checks the open page in both color schemes, and saves it in the directory in `SIGNALBOX_SCREENSHOTS`.
async fn audit(browser: &Browser, looks: BrowserOptions, name: &str) {
    let axe = std::fs::read_to_string(node_module("axe-core/axe.min.js")).unwrap();
    for (dark, scheme) in [(true, "dark"), (false, "light")] {
        browser.set_dark_mode(dark).await;
        assert_eq!(browser.accessibility_violations(&axe).await, Vec::<String>::new(), "{name}, {scheme}");
        if let Some(directory) = std::env::var_os("SIGNALBOX_SCREENSHOTS").map(PathBuf::from) {
            std::fs::create_dir_all(&directory).unwrap();
            std::fs::write(directory.join(format!("{name}-{scheme}.png")), browser.screenshot(looks).await)
                .unwrap();
        }
    }
}

#[tokio::test]
async fn pages_fit_phone_width() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    let managed = forms::pages(&world).await.into_iter().map(|(_, path)| path);
    let browser = Browser::signed_in(&world, "owner", PHONE).await;
    let pages = ["", "/runs", "/state", "/state/diff", "/variables", "/settings"]
        .map(|page| format!("/app/acme/workspaces/net{page}"));
    for path in pages.into_iter().chain(managed).chain(["/app/acme/workspaces".to_owned(), run_path(&run)]) {
        browser.goes_to(&path).await;
        assert_eq!(browser.excess_width().await, 0, "{path}");
    }
}

#[tokio::test]
async fn run_workflow_works_without_javascript() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let browser = Browser::signed_in(&world, "operator", BrowserOptions { script: false, ..DESKTOP }).await;
    browser.goes_to("/app/acme/workspaces/net").await;
    browser.clicks("summary.primary").await;
    browser.types("#message", "no script").await;
    browser.clicks("form[action$=runs] button").await;
    let run = wait_for("a run is there", async || world.workspace("net").await.current_run).await;
    world.reaches(&run, "Needs Confirmation").await;
    browser.goes_to(&run_path(&run)).await;
    browser.shows("#plan", "terraform_data.thing").await;
    browser.shows("#log", "Plan: 1 to add").await;
    browser.clicks("#decide summary.primary").await;
    browser.clicks("#decide form[action$=apply] button").await;
    world.reaches(&run, "Applied").await;
    browser.goes_to(&run_path(&run)).await;
    browser.shows("#head", "Applied").await;
    assert!(world.log(&run, Stage::Apply).await.contains("Apply complete!"));
}
