//! Web UI authorization and escaping, tested over HTTP. Tests that need a real browser are in `browser`.

use client::{NewRun, RunVariable};
use reqwest::StatusCode;
use reqwest::header::{COOKIE, LOCATION, SET_COOKIE};

use crate::support::{Setup, World, auto_apply, terraform, token};

/// A signed-in web UI session.
pub struct Visitor {
    http: reqwest::Client,
    address: String,
    cookie: String,
}

fn http() -> reqwest::Client {
    crate::support::http().redirect(reqwest::redirect::Policy::none()).build().unwrap()
}

impl Visitor {
    pub async fn sign_in(world: &World, user: &str) -> Self {
        let (http, address) = (http(), world.daemon().address.clone());
        let given = format!("token={}&next=/app/acme/workspaces", token(user));
        let answer = post(&http, &format!("{address}/app/sign-in"), "", given).await;
        assert_eq!(
            (answer.status(), answer.headers()[LOCATION].to_str().unwrap()),
            (StatusCode::SEE_OTHER, "/app/acme/workspaces")
        );
        let cookie = answer.headers()[SET_COOKIE].to_str().unwrap();
        assert!(cookie.contains("HttpOnly") && cookie.contains("SameSite=Lax"), "{cookie}");
        Self { http, address, cookie: cookie.split(';').next().unwrap().to_owned() }
    }

    pub async fn get(&self, path: &str) -> (StatusCode, String) {
        let answer = self
            .http
            .get(format!("{}{path}", self.address))
            .header(COOKIE, &self.cookie)
            .send()
            .await
            .unwrap();
        (answer.status(), answer.text().await.unwrap())
    }

    /// Sends a form that is on the page at `path` or above it. Returns the page that follows, as an error if it has a refusal.
    pub async fn post(&self, path: &str, form: &str) -> Result<String, String> {
        let answer =
            post(&self.http, &format!("{}{path}", self.address), &self.cookie, form.to_owned()).await;
        assert_eq!(answer.status(), StatusCode::SEE_OTHER, "{path}");
        let (status, page) = self.follow(answer).await;
        if status.is_success() && !page.contains("notice bad") { Ok(page) } else { Err(page) }
    }

    async fn follow(&self, mut answer: reqwest::Response) -> (StatusCode, String) {
        while let Some(next) = answer.headers().get(LOCATION) {
            let url = format!("{}{}", self.address, next.to_str().unwrap());
            answer = self.http.get(url).header(COOKIE, &self.cookie).send().await.unwrap();
        }
        (answer.status(), answer.text().await.unwrap())
    }

    /// The hidden fields of the form at `path` whose action ends like this, encoded for [`Self::post`].
    pub async fn shown(&self, path: &str, action: &str) -> String {
        let page = self.get(path).await.1;
        let form =
            page.split_once(&format!("{action}\">")).unwrap_or_else(|| panic!("no {action} in {page}")).1;
        let fields = form
            .split_once("</form>")
            .unwrap()
            .0
            .split("<input ")
            .filter(|tag| tag.starts_with("type=\"hidden\""));
        let attribute = |tag: &str, name| {
            tag.split_once(&format!(" {name}=\"")).unwrap().1.split_once('"').unwrap().0.to_owned()
        };
        let pairs = fields.map(|tag| (attribute(tag, "name"), attribute(tag, "value")));
        url::form_urlencoded::Serializer::new(String::new())
            .extend_pairs(pairs.filter(|(name, _)| name != "once"))
            .finish()
    }
}

async fn post(http: &reqwest::Client, url: &str, cookie: &str, form: String) -> reqwest::Response {
    let request = http.post(url).header("content-type", "application/x-www-form-urlencoded");
    request.header(COOKIE, cookie).body(form).send().await.unwrap()
}

#[tokio::test]
async fn web_ui_requires_sign_in() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let address = &world.daemon().address;
    let answer = http().get(format!("{address}/app/acme/workspaces?q=n")).send().await.unwrap();
    let to = answer.headers()[LOCATION].to_str().unwrap();
    assert_eq!((answer.status().as_u16(), to), (303, "/app/sign-in?next=%2Fapp%2Facme%2Fworkspaces%3Fq%3Dn"));
    let refused = post(&http(), &format!("{address}/app/sign-in"), "", "token=nonsense".to_owned()).await;
    let nobody = Visitor { http: http(), address: address.clone(), cookie: String::new() };
    assert!(nobody.follow(refused).await.1.contains("not valid"));

    let visitor = Visitor::sign_in(&world, "reader").await;
    let (status, page) = visitor.get("/app/acme/workspaces").await;
    assert!(status.is_success() && page.contains("/app/acme/workspaces/net\""), "{page}");
    // Signing out revokes the token as well as the cookie.
    visitor.post("/app/sign-out", "").await.unwrap();
    assert_eq!(visitor.get("/app/acme/workspaces").await.0, 303);
}

#[tokio::test]
async fn run_actions_require_write_access() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    let path = format!("/app/acme/workspaces/net/runs/{}", run.id);
    let reader = Visitor::sign_in(&world, "reader").await;
    let (_, page) = reader.get(&path).await;
    assert!(page.contains("Waiting for admin, operator or owner to apply"), "{page}");
    assert!(!page.contains("/apply\"") && !page.contains("/discard\""), "{page}");
    assert!(!page.contains("/comments\""), "{page}");
    let operator = Visitor::sign_in(&world, "operator").await;
    let shown = operator.shown(&path, "/apply").await;
    let page = reader.post(&format!("{path}/apply"), &shown).await.unwrap_err();
    assert!(page.contains("it requires write access"), "{page}");
    let stranger = Visitor::sign_in(&world, "stranger").await;
    assert_eq!(stranger.get(&path).await.0, 404);
    assert_eq!(world.run(&run).await.state_name(), "Needs Confirmation");

    let (_, page) = operator.get(&path).await;
    assert!(page.contains("/apply\"") && page.contains("1 to add"), "{page}");
    operator.post(&format!("{path}/discard"), "comment=not+today").await.unwrap();
    // A conflicting action shows which user acted first.
    let page = operator.post(&format!("{path}/apply"), &shown).await.unwrap_err();
    assert!(page.contains("Not done") && page.contains("Discarded"), "{page}");
    assert!(page.contains("by operator") && page.contains("not today"), "{page}");
}

#[tokio::test]
async fn cli_sign_in_link_is_single_use() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let said = world.cli("operator").arg("open").output().unwrap();
    let link = String::from_utf8(said.stdout).unwrap().trim().to_owned();
    let http = http();
    let answer = http.get(&link).send().await.unwrap();
    let cookie = answer.headers()[SET_COOKIE].to_str().unwrap().split(';').next().unwrap().to_owned();
    let visitor = Visitor { http: http.clone(), address: world.daemon().address.clone(), cookie };
    assert!(visitor.get("/app/acme/workspaces").await.1.contains("operator"));
    assert_eq!(http.get(&link).send().await.unwrap().status(), 404);
    let nobody = http.post(format!("{}/app/sign-in-link", visitor.address)).send().await.unwrap();
    assert!(!nobody.status().is_success());
}

#[tokio::test]
async fn open_leads_to_a_workspace_or_a_run() {
    let world = Setup::new().workspace("run-book", terraform::SIMPLE).start();
    let started = world.cli("operator").args(["run", "start", "run-book", "--json"]).output().unwrap();
    let run: serde_json::Value = serde_json::from_slice(&started.stdout).unwrap();
    let (id, workspace) = (run["id"].as_str().unwrap(), "/app/acme/workspaces/run-book");

    for (target, expected) in
        [("run-book", workspace.to_owned()), (&id[..10], format!("{workspace}/runs/{id}"))]
    {
        let link = world.cli("operator").args(["open", target]).output().unwrap().stdout;
        let mut answer = http().get(String::from_utf8(link).unwrap().trim()).send().await.unwrap();
        let cookie = answer.headers()[SET_COOKIE].to_str().unwrap().split(';').next().unwrap().to_owned();
        while let Some(path) = answer.headers().get(LOCATION) {
            let url = format!("{}{}", world.daemon().address, path.to_str().unwrap());
            answer = http().get(url).header(COOKIE, &cookie).send().await.unwrap();
        }

        assert_eq!((answer.status(), answer.url().path()), (StatusCode::OK, &*expected));
    }
    assert_eq!(run["url"], format!("{}{workspace}/runs/{id}", world.daemon().address));
}

#[tokio::test]
async fn only_owners_freeze_and_read_the_audit_log() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let (owner, operator) =
        (Visitor::sign_in(&world, "owner").await, Visitor::sign_in(&world, "operator").await);
    let (path, form) = ("/app/acme/freezes/new", "workspaces=net&reason=%3Cb%3E&until=4");

    operator.post(path, form).await.unwrap_err();
    let mistyped = owner.post(path, "workspaces=nte&reason=x&until=").await.unwrap_err();
    owner.post(path, form).await.unwrap();

    assert_eq!(operator.get("/app/acme/audit").await.0, StatusCode::FORBIDDEN);
    assert!(mistyped.contains("no workspace matches"), "{mistyped}");
    let listed = operator.get("/app/acme/freezes").await.1;
    assert!(
        listed.contains("start or end one: owner")
            && listed.contains("&#60;b&#62;")
            && !listed.contains("End the freeze")
    );
    assert!(world.client("owner").freezes().await.unwrap()[0].until.is_some());
    let audit = owner.get("/app/acme/audit?q=FREEZES").await.1;
    assert!(
        audit.contains(" started a freeze")
            && !audit.contains("<b>")
            && !audit.contains("authentication-tokens"),
        "{audit}"
    );
}

#[tokio::test]
async fn rejects_cross_site_requests() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.queue("net").await;
    world.reaches(&run, "Needs Confirmation").await;
    let visitor = Visitor::sign_in(&world, "operator").await;
    let url = format!("{}/app/acme/workspaces/net/runs/{}/apply", visitor.address, run.id);
    for (name, value) in [("sec-fetch-site", "cross-site"), ("origin", "https://evil.example")] {
        let request = visitor.http.post(&url).header(COOKIE, &visitor.cookie).header(name, value);
        let request = request.header("content-type", "application/x-www-form-urlencoded").body("comment=");
        assert_eq!(request.send().await.unwrap().status(), 403, "{name}");
    }
    // A link with an encoded form path is also rejected.
    let hidden =
        format!("/app/acme%2Fworkspaces%2Fnet%2Fruns%2F{}%2Fapply%3F/workspaces/net/runs/{}", run.id, run.id);
    assert_eq!(visitor.get(&hidden).await.0, 404);
    assert_eq!(visitor.get(&format!("/app/other/workspaces/net/runs/{}", run.id)).await.0, 404);
    // DNS rebinding is also rejected.
    let request = visitor.http.get(format!("{}/app", visitor.address)).header("host", "evil.example");
    assert_eq!(request.send().await.unwrap().status(), 421);
    assert_eq!(world.run(&run).await.state_name(), "Needs Confirmation");
}

const HOSTILE: &str = r#"
variable "name" {
  type    = string
  default = "x"
}

resource "terraform_data" "thing" {
  input = var.name
  provisioner "local-exec" {
    command = "printf '<script>alert(1)</script>\\033[2J\\000\\377 \\033[31mred\\033[0m\\n'"
  }
}
"#;

#[tokio::test]
async fn untrusted_content_is_escaped() {
    let world = Setup::new().workspace("net", HOSTILE).start();
    let markup = "<img src=x onerror=alert(1)>";
    let run = NewRun {
        message: Some(markup.to_owned()),
        variables: vec![RunVariable { key: "name".into(), value: format!("\"{markup}\"") }],
        ..auto_apply()
    };
    let run = world.queue_as("operator", "net", run).await;
    world.reaches(&run, "Applied").await;
    let visitor = Visitor::sign_in(&world, "reader").await;
    let of_run = format!("/app/acme/workspaces/net/runs/{}", run.id);
    for path in
        ["/app/acme/workspaces", "/app/acme/workspaces/net", "/app/acme/workspaces/net/state", &of_run]
    {
        let (status, page) = visitor.get(path).await;
        assert!(status.is_success() && !page.contains("<img src=x"), "{path}: {page}");
    }
    let (_, page) = visitor.get(&format!("{of_run}/logs/apply")).await;
    assert!(page.contains("&lt;script&gt;alert(1)&lt;/script&gt;\u{241b}[2J"), "{page}");
    assert!(page.contains("<i class=\"c1\">red</i>"), "{page}");
    let (_, found) = visitor.get(&format!("{of_run}/logs/apply?find=ALERT")).await;
    assert!(found.contains("1 line with") || found.contains("2 lines with"), "{found}");
    let plain = visitor.get(&format!("{of_run}/logs/apply/raw")).await.1;
    assert!(plain.contains("<script>alert(1)</script>") && !plain.contains('\u{1b}'), "{plain}");
    let raw = visitor.get(&format!("{of_run}/logs/apply/raw?colors=true")).await.1;
    assert!(raw.contains("<script>alert(1)</script>\u{1b}[2J"), "{raw}");
}

#[tokio::test]
async fn terraform_run_url_redirects_to_run() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let run = world.queue("net").await;
    let visitor = Visitor::sign_in(&world, "operator").await;
    let url = format!("{}/app/acme/net/runs/{}", visitor.address, run.id);
    let answer = visitor.http.get(url).header(COOKIE, &visitor.cookie).send().await.unwrap();
    assert_eq!(answer.headers()[LOCATION], format!("/app/acme/workspaces/net/runs/{}", run.id));
    assert_eq!(visitor.get("/app/acme/workspaces/net/runs/run-aaaaaaaaaaaaaaaa").await.0, 404);
}

#[tokio::test]
async fn state_form_rolls_back_version() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    for size in ["\"small\"", "\"large\""] {
        let variables = vec![RunVariable { key: "size".into(), value: size.into() }];
        let run = world.queue_as("operator", "net", NewRun { variables, ..auto_apply() }).await;
        world.reaches(&run, "Applied").await;
    }
    let id = world.workspace("net").await.resource.id;
    let versions = world.client("owner").state_versions(&id).await.unwrap().items;
    let earlier = versions.last().unwrap();
    let large = world.state("net").await.unwrap();
    let reader = Visitor::sign_in(&world, "reader").await;
    let operator = Visitor::sign_in(&world, "operator").await;
    let form = operator.shown("/app/acme/workspaces/net/state", "/roll-back").await;
    assert!(form.contains(&earlier.id), "{form}");
    reader.post("/app/acme/workspaces/net/state/roll-back", &form).await.unwrap_err();
    operator.post("/app/acme/workspaces/net/state/roll-back", &form).await.unwrap();
    // The form was made for a state that is no longer the current one.
    operator.post("/app/acme/workspaces/net/state/roll-back", &form).await.unwrap_err();
    let now = world.state("net").await.unwrap();
    assert!(now["serial"].as_u64() > large["serial"].as_u64(), "{now}");
    assert_eq!((&now["outputs"]["size"]["value"], &now["lineage"]), (&"small".into(), &large["lineage"]));
    assert!(!world.workspace("net").await.locked);
    // After the rollback, planning the newer size shows a change again.
    let variables = vec![RunVariable { key: "size".into(), value: "\"large\"".into() }];
    let run = world.queue_as("operator", "net", NewRun { variables, ..NewRun::default() }).await;
    world.reaches(&run, "Needs Confirmation").await;
}

#[tokio::test]
async fn run_form_requires_explicit_auto_apply() {
    let world =
        Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with("auto_apply = true")).start();
    let visitor = Visitor::sign_in(&world, "operator").await;
    assert!(visitor.get("/app/acme/workspaces/net").await.1.contains("Plan and apply automatically"));
    visitor.post("/app/acme/workspaces/net/runs", "kind=auto-apply").await.unwrap();
    world.reaches(&crate::support::newest(&world).await, "Applied").await;
    std::fs::write(world.source("net").join("more.tf"), r#"resource "terraform_data" "more" {}"#).unwrap();
    visitor.post("/app/acme/workspaces/net/runs", "kind=apply").await.unwrap();
    let run = world.reaches(&crate::support::newest(&world).await, "Needs Confirmation").await;
    world.cancel(&run).await;
    let page = visitor.get("/app/acme/workspaces/net").await.1;
    assert!(page.contains("Paused: operator stopped") && !page.contains("apply automatically"), "{page}");
}
