//! HTTPS, and `terraform login`, which requires it.

use std::path::Path;

use reqwest::{Certificate, Client};

use crate::support::{Setup, World, command, http, terraform, token, wait_for};

/// Writes a self-signed certificate and key for localhost.
fn certificate(directory: &Path) -> Certificate {
    let created =
        rcgen::generate_simple_self_signed(["localhost".to_owned(), "127.0.0.1".to_owned()]).unwrap();
    // Include the byte order mark that Windows editors add.
    std::fs::write(directory.join("box.key"), format!("\u{feff}{}", created.signing_key.serialize_pem()))
        .unwrap();
    std::fs::write(directory.join("box.crt"), created.cert.pem()).unwrap();
    Certificate::from_pem(created.cert.pem().as_bytes()).unwrap()
}

fn encrypted() -> (World, Certificate, String) {
    let setup = Setup::new();
    let trusted = certificate(setup.path());
    let files = "tls {\n    cert = \"./box.crt\"\n    key  = \"./box.key\"\n  }";
    let world = setup.server(files).workspace("net", terraform::SIMPLE).start();
    let port = world.daemon().address.rsplit(':').next().unwrap().to_owned();
    (world, trusted, format!("localhost:{port}"))
}

fn trusting(certificate: Certificate) -> Client {
    // Tests follow redirects themselves.
    let stays = reqwest::redirect::Policy::none();
    http().tls_certs_only([certificate]).redirect(stays).build().unwrap()
}

#[tokio::test]
async fn serves_https_and_reloads_certificate() {
    let (world, trusted, host) = encrypted();
    let url = format!("https://{host}/.well-known/terraform.json");
    let answer = trusting(trusted.clone()).get(&url).send().await.unwrap();
    assert_eq!(answer.status(), 200);
    let refused = http().build().unwrap().get(format!("http://{host}/")).send().await.unwrap();
    assert_eq!(refused.status(), 400);
    assert!(refused.text().await.unwrap().contains("https://"));
    // The CLI uses the system's trust store.
    let mut listing = world.cli("owner");
    listing
        .env("SIGNALBOX_ADDRESS", format!("https://{host}"))
        .env("SSL_CERT_FILE", world.path().join("box.crt"));
    let listed = listing.args(["workspace", "list"]).output().unwrap();
    assert!(listed.status.success(), "{}", String::from_utf8_lossy(&listed.stderr));

    let renewed = certificate(world.path());
    // Use a new connection for each request.
    let ask = async || trusting(renewed.clone()).get(&url).send().await.ok();
    wait_for("the renewed certificate", ask).await;
    assert!(trusting(trusted).get(&url).send().await.is_err(), "the old one is gone");
    // A partly written certificate does not replace the current one.
    std::fs::write(world.path().join("box.crt"), "-----BEGIN CERT").unwrap();
    wait_for("it is noticed", async || {
        assert!(ask().await.is_some(), "whoever asks is answered");
        world.daemon().log().contains("can't be used").then_some(())
    })
    .await;
}

#[tokio::test]
async fn invalid_certificate_fails_startup() {
    let setup = Setup::new();
    certificate(setup.path());
    std::fs::write(setup.path().join("box.key"), "no key").unwrap();
    let files = "tls {\n    cert = \"./box.crt\"\n    key  = \"./box.key\"\n  }";
    let world = setup.server(files).workspace("net", terraform::SIMPLE).build();
    let refused =
        command(&world.home()).args(["serve", "--config"]).arg(world.config_file()).output().unwrap();
    assert_eq!(refused.status.code(), Some(2));
    let words = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(words.contains("box.crt") && words.contains("can't be used"), "{words}");
}

/// A signed-in web UI session.
struct Visitor {
    http: Client,
    cookie: String,
}

impl Visitor {
    async fn of(host: &str, trusted: Certificate) -> Self {
        let nobody = Self { http: trusting(trusted), cookie: String::new() };
        let signed_in = nobody
            .post(&format!("https://{host}/app/sign-in"), &format!("token={}", token("operator")))
            .await;
        let cookie = signed_in.headers()["set-cookie"].to_str().unwrap();
        assert!(cookie.contains("; Secure"), "{cookie}");
        Self { cookie: cookie.split(';').next().unwrap().to_owned(), ..nobody }
    }

    async fn post(&self, url: &str, form: &str) -> reqwest::Response {
        let request = self.http.post(url).header("cookie", &self.cookie);
        request
            .header("content-type", "application/x-www-form-urlencoded")
            .body(form.to_owned())
            .send()
            .await
            .unwrap()
    }

    /// Submits the consent form at `url`, and returns the redirect location.
    async fn authorize(&self, url: &str) -> String {
        self.post(url, "").await.headers()["location"].to_str().unwrap().to_owned()
    }

    async fn token_owner(&self, host: &str, token: &str) -> serde_json::Value {
        let asked = self.http.get(format!("https://{host}/api/v2/account/details")).bearer_auth(token);
        let account: serde_json::Value =
            serde_json::from_str(&asked.send().await.unwrap().text().await.unwrap()).unwrap();
        account["data"]["attributes"]["username"].clone()
    }
}

#[tokio::test]
async fn web_ui_creates_token() {
    let (_world, trusted, host) = encrypted();
    let visitor = Visitor::of(&host, trusted).await;
    let next = visitor.authorize(&format!("https://{host}/app/settings/tokens")).await;
    let page = visitor.http.get(format!("https://{host}{next}")).header("cookie", &visitor.cookie);
    let page = page.send().await.unwrap().text().await.unwrap();
    let (_, created) = page.split_once("class=\"secret\">").unwrap();
    assert_eq!(visitor.token_owner(&host, created.split_once("</code>").unwrap().0).await, "operator");
}

#[tokio::test]
async fn login_code_is_single_use_with_pkce() {
    const BACK: &str = "http://localhost:10003/login";
    let (_world, trusted, host) = encrypted();
    let visitor = Visitor::of(&host, trusted).await;
    // The challenge is the SHA-256 of `secret`.
    let page = format!(
        "https://{host}/app/oauth/authorize?client_id=terraform-cli&response_type=code&state=s&redirect_uri={BACK}\
         &code_challenge_method=S256&code_challenge=K7gNU3sdo-OL0wNhqoVWhr3g6s1xYv72ol_pe_Unols"
    );
    for (right, wrong) in
        [(":10003", ":10003@evil.example"), (":10003", ":80"), ("S256", "plain"), ("terraform-cli", "x")]
    {
        let next = visitor.authorize(&page.replace(right, wrong)).await;
        assert!(next.starts_with("/app/oauth/authorize") && !next.contains("&code="), "{wrong}: {next}");
    }
    let terraform = Visitor { http: visitor.http.clone(), cookie: String::new() };
    assert!(terraform.authorize(&page).await.starts_with("/app/sign-in"));
    let brings = async |led_to: &str, verifier: &str, back: &str| {
        let code = led_to.split_once('?').unwrap().1;
        let form =
            format!("grant_type=authorization_code&{code}&code_verifier={verifier}&redirect_uri={back}");
        terraform.post(&format!("https://{host}/app/oauth/token"), &form).await.status()
    };
    for (verifier, back, status) in
        [("guess", BACK, 400), ("secret", "elsewhere", 400), ("secret", BACK, 200)]
    {
        let led_to = visitor.authorize(&page).await;
        assert_eq!(brings(&led_to, verifier, back).await, status);
        assert_eq!(brings(&led_to, "secret", BACK).await, 400, "it is used");
    }
}

#[tokio::test]
async fn terraform_login_stores_token() {
    let (world, trusted, host) = encrypted();
    let visitor = Visitor::of(&host, trusted).await;
    let home = tempfile::tempdir_in(world.path()).unwrap();
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let program =
        std::env::split_paths(&folders).map(|folder| folder.join("terraform")).find(|it| it.is_file());
    let mut login = std::process::Command::new(program.unwrap());
    login
        .args(["login", &host])
        .env_clear()
        // Prevent Terraform from finding a browser to open.
        .env("PATH", home.path())
        .env("HOME", home.path())
        .env("SSL_CERT_FILE", world.path().join("box.crt"));
    let mut terminal = crate::support::Terminal::start(login);
    terminal.shows("Enter a value:", 1).await;
    terminal.types("yes\n");
    terminal.shows("will now wait", 1).await;
    let screen = terminal.screen();
    let page = screen.split_whitespace().find(|word| word.contains("/app/oauth/authorize")).unwrap();
    // Terraform may close its port before it responds.
    let _ = visitor.http.get(visitor.authorize(page).await).send().await;
    assert!(terminal.ends().await.success(), "{}", terminal.screen());
    let kept = std::fs::read_to_string(home.path().join(".terraform.d/credentials.tfrc.json")).unwrap();
    let kept: serde_json::Value = serde_json::from_str(&kept).unwrap();
    assert_eq!(
        visitor.token_owner(&host, kept["credentials"][&host]["token"].as_str().unwrap()).await,
        "operator"
    );
}

#[tokio::test]
async fn works_without_ca_certificates() {
    let none = [("SSL_CERT_FILE", "/dev/null"), ("SSL_CERT_DIR", "/nonexistent")];
    let world = Setup::new().workspace("net", crate::support::terraform::SIMPLE).start_with_env(&none);
    let run = world
        .cli("operator")
        .envs(none)
        .args(["run", "start", "net", "--auto-apply", "-f"])
        .output()
        .unwrap();
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
    let doctor = world
        .cli("operator")
        .envs(none)
        .args(["doctor", "--config"])
        .arg(world.config_file())
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&doctor.stdout).contains("no CA certificates"));
}
