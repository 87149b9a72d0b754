//! Finding, merging and rendering CLI configuration files.
#![allow(clippy::unwrap_used, reason = "these are tests")]

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use cli_config::{CliConfig, Environment, Error, Location, ReadScope, token_files};
use versions::Engine::{self, Terraform, Tofu};

struct Home {
    directory: tempfile::TempDir,
    daemon: Environment,
    workspace: Environment,
}

impl Home {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let daemon = [("HOME".to_owned(), directory.path().display().to_string())].into();
        Self { directory, daemon, workspace: Environment::new() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().canonicalize().unwrap().join(name)
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        path
    }

    /// Writes a file whose token is its own name.
    fn login(&self, name: &str) -> PathBuf {
        self.write(name, &format!(r#"{{"credentials": {{"My-Host.example:443": {{"token": "{name}"}}}}}}"#))
    }

    fn load(&self, engine: Engine) -> Result<CliConfig, Error> {
        let scope = ReadScope { hidden: vec![self.path("")], visible: vec![self.path("work")] };
        CliConfig::load(engine, &self.daemon, &self.workspace, &self.path("work"), &scope)
    }

    fn token(&self, engine: Engine) -> String {
        self.load(engine).unwrap().token("my-host.example").unwrap_or("none").to_owned()
    }
}

fn parse(text: &str) -> Result<CliConfig, Error> {
    let home = Home::new();
    home.write(".terraformrc", text);
    home.load(Terraform)
}

#[test]
fn each_engine_follows_its_own_precedence() {
    let mut home = Home::new();
    home.daemon.insert("XDG_CONFIG_HOME".into(), home.path("xdg").display().to_string());
    for (added, terraform) in [
        ("xdg/opentofu/tofurc", "none"),
        (".terraformrc", ".terraformrc"),
        (".tofurc", ".terraformrc"),
        ("xdg/opentofu/z.tfrc", ".terraformrc"),
        (".terraform.d/a.tfrc", ".terraform.d/a.tfrc"),
        (".terraform.d/credentials.tfrc.json", ".terraform.d/credentials.tfrc.json"),
    ] {
        home.login(added);
        assert_eq!([home.token(Terraform), home.token(Tofu)], [terraform, added]);
    }
    home.daemon.insert("TF_CLI_CONFIG_FILE".into(), home.login("explicit").display().to_string());
    assert_eq!(home.token(Terraform), "explicit");
    home.daemon.insert("TF_TOKEN_my__host_example".into(), "variable".into());
    assert_eq!(home.token(Terraform), "variable");
    home.login("work/own.tfrc");
    home.workspace.insert("TF_CLI_CONFIG_FILE".into(), "own.tfrc".into());
    assert_eq!(home.token(Terraform), "work/own.tfrc");
}

#[test]
fn token_files_include_shadowed_files() {
    let mut home = Home::new();
    let names =
        [".config/opentofu/tofurc", ".terraform.d/credentials.tfrc.json", ".terraformrc", ".tofurc", "rc"];
    let expected = names.map(|name| home.login(name));
    home.write(".terraform.d/checkpoint_cache", "");
    home.daemon.insert("TF_CLI_CONFIG_FILE".into(), home.path("rc").display().to_string());
    assert_eq!(token_files(&home.daemon), expected);
}

#[test]
fn workspace_cannot_select_hidden_or_special_file() {
    let mut home = Home::new();
    home.write("work/large", &" ".repeat((1 << 20) + 1));
    std::os::unix::fs::symlink(home.login("other-run"), home.path("work/link")).unwrap();
    assert!(Command::new("mkfifo").arg(home.path("work/fifo")).status().unwrap().success());
    for (file, expected) in [
        ("../other-run", "runs may not read"),
        ("link", "runs may not read"),
        ("fifo", "not a regular file"),
        ("large", "larger than 1 MiB"),
    ] {
        home.workspace.insert("TF_CLI_CONFIG_FILE".into(), file.into());
        let error = home.load(Terraform).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    home.workspace.insert("TF_CLI_CONFIG_FILE".into(), "missing".into());
    assert!(home.load(Terraform).unwrap().warnings()[0].contains("does not exist"));
}

#[test]
fn rendered_config_is_valid_without_removed_tokens() {
    let mut config = parse(
        r#"# token = "secret"
        /* secret */ plugin_cache_dir = "${HOME}/secret" // secret
        disable_checkpoint = true
        old_credentials "box.example" { token = "secret" }
        credentials "BOX.example" { token = "secret" }
        credentials "café.example" { token = "kept", previous = "secret" }
        credentials_helper "vault" { args = ["a", "b",] }
        host "box.example" { services = { tfe.v2 = "/old/", "modules.v1" = "/m/" } }
        provider_installation {
          dev_overrides { "acme/dev" = "/tmp" }
          direct { exclude = ["acme/*"] }
        }"#,
    )
    .unwrap();
    assert_eq!(config.warnings().len(), 2);
    config.retain_credentials(|host, _| host != "box.example");
    config.set_credentials("localhost:8080", "a\"\\${b\n");
    config.set_service("box.example", "tfe.v2", "/new/");
    let text = config.render();
    assert!(!text.contains("secret"), "{text}");

    let again = parse(&text).unwrap();
    assert_eq!(again.token("localhost:8080"), Some("a\"\\${b\n"));
    assert_eq!(again.token("xn--caf-dma.example"), Some("kept"));
    assert_eq!(again.services("box.example").unwrap(), [("modules.v1", "/m/"), ("tfe.v2", "/new/")].into());
    assert!(again.has_credentials_helper());

    let home = Home::new();
    let mut terraform = Command::new("terraform");
    terraform.arg("validate").current_dir(home.path("")).env("CHECKPOINT_DISABLE", "1");
    let output = terraform.env("TF_CLI_CONFIG_FILE", home.write("run.tfrc", &text)).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    assert!(String::from_utf8_lossy(&output.stdout).contains("acme/dev in /tmp"));
}

#[test]
fn json_preserves_installation_method_order() {
    let json = r#"{"provider_installation": [{"network_mirror": [{"url": "a"}, {"url": "b", "include": null}],
        "oci_mirror": {"repository_template": "x/${type}"}, "direct": {}}]}"#;
    let config = parse(&parse(json).unwrap().render()).unwrap();
    let mirror = |url: &str| Location::NetworkMirror(url.into());
    let expected = [mirror("a"), mirror("b"), Location::Other("oci_mirror".into()), Location::Direct];
    assert!(config.installation().unwrap().methods.iter().map(|method| &method.location).eq(&expected));
}

#[test]
fn strings_follow_hcl_1() {
    for (written, expected) in [
        (r#""\x41\101\u00e9\t""#, "AAé\t"),
        (r#""${f("\n")}""#, r#"${f("\n")}"#),
        ("<<-E\r\n  a\r\n  E\r\n", "a\n"),
    ] {
        let config = parse(&format!("\u{feff}credentials h {{ token = {written} }}")).unwrap();
        assert_eq!(config.token("h"), Some(expected));
    }
}

#[test]
fn errors_never_quote_values() {
    for (text, expected) in [
        ("credentials h {\n token = \"secret\n}", "line 2: unterminated string"),
        ("credentials h { token = secret }", "double quotes"),
        ("credentials { token = \"secret\" }", "requires a label"),
        ("provider_installation { filesystem_mirror {} }", "requires path"),
        ("provider_installation {} provider_installation {}", "only one"),
        (&"a {".repeat(10_000), "nested too deeply"),
    ] {
        let error = parse(text).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("secret"), "{error}");
    }
}
