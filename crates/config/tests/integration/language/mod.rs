//! The semantics of valid config files.

mod diff;
mod for_each;
mod functions;
mod includes;
mod objects;
mod secrets;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::common::FakeHost;
use config::{Config, Diagnostics, EngineChoice, Loaded, Source, TokenDigest};
use lifecycle::AccessLevel;
use serde_json::json;

/// A representative configuration with valid token digests.
const EXAMPLE: &str = r##"
server {
  listen              = "127.0.0.1:8080"
  data_dir            = "/var/lib/signalbox"
  max_concurrent_runs = 4
  terraform           = "terraform"     # binary, by name or path; a workspace may name its own
  cancel_grace        = "2m"            # between the interrupt and the kill
}
organization = "acme"

user "owner"    { token_sha256 = "4c1029697ee358715d3a14a2add817c4b01651440de808371f78165ac90dc581" }
user "operator" { token_sha256 = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08" }
team "owners"   { members = ["owner"] }
team "platform" { members = ["operator"] }

policy_set "baseline" {
  path       = "./policies"
  policies_path = "./baseline/"
  workspaces = ["network-*"]
  time_limit = "30s"
  http_hosts = ["API.example.com", "10.0.0.1:8443"]
  parameters = { sizes = ["small", 3] }
  sensitive_parameters = { token = env("DB_PASSWORD") }
}

workspace "network-prod" {
  source "git" {                      # or: source "directory" { path = "./infra/network" }
    url  = "https://git.example/infra.git"
    ref  = "main"
    path = "network"
  }
  auto_apply          = false
  variables           = { region = "eu-west-1" }
  sensitive_variables = { db_password = env("DB_PASSWORD") }
  environment         = { AWS_PROFILE = "prod" }
  access              = { platform = "write" }   # read, plan, write, admin; owners may do all
}
"##;

fn parse(text: &str) -> Result<Loaded, Diagnostics> {
    Config::parse(text, Path::new("/etc/signalbox/signalbox.hcl"), &FakeHost::new())
}

fn workspace(body: &str) -> config::WorkspaceConfig {
    let text = format!(
        "organization = \"acme\"\nworkspace \"main\" {{\n  source \"directory\" {{ path = \"main\" }}\n{body}\n}}\n"
    );
    match parse(&text) {
        Ok(loaded) => loaded.config.workspaces["main"].clone(),
        Err(diagnostics) => panic!("{}", diagnostics.render(false)),
    }
}

/// Parses `text` together with the settings that every file needs.
fn with_head(text: &str) -> Result<Loaded, Diagnostics> {
    parse(&format!("{text}\n{HEAD}"))
}

const HEAD: &str = r#"organization = "acme"
user "owner" { email = "owner@example.com" }
team "owners" { members = ["owner"] }
team "platform" { members = ["owner"] }
"#;

fn valid(text: &str) -> Config {
    let loaded = with_head(text).unwrap_or_else(|diagnostics| panic!("{}", diagnostics.render(false)));
    assert!(loaded.warnings.is_empty(), "{}", loaded.warnings);
    loaded.config
}

fn variable(expression: &str) -> serde_json::Value {
    workspace(&format!("  variables = {{ value = {expression} }}")).variables["value"].clone()
}

#[test]
fn example_loads_without_warnings() {
    let loaded = parse(EXAMPLE).unwrap();
    assert!(loaded.warnings.is_empty(), "{}", loaded.warnings);
    let config = loaded.config;
    assert_eq!(config.organization, "acme");
    assert_eq!(config.file, Path::new("/etc/signalbox/signalbox.hcl"));
    assert_eq!(config.server.listen, "127.0.0.1:8080".parse().unwrap());
    assert_eq!(config.server.data_dir, Path::new("/var/lib/signalbox"));
    assert_eq!(config.server.max_concurrent_runs, 4);
    assert_eq!(config.server.engine.terraform.as_deref(), Some(Path::new("terraform")));
    assert_eq!(config.server.cancel_grace, Duration::from_secs(120));
    assert_eq!(config.users.keys().collect::<Vec<_>>(), ["owner", "operator"]);
    assert_eq!(config.policy_sets["baseline"].directory().unwrap(), Path::new("/etc/signalbox/policies"));
    assert_eq!(config.policy_sets["baseline"].policies_path, "baseline");

    let workspace = &config.workspaces["network-prod"];
    let Some(Source::Git(git)) = &workspace.source else { panic!("{:?}", workspace.source) };
    assert_eq!(workspace.working_directory, "network");
    assert_eq!((git.url.as_str(), git.reference.as_str()), ("https://git.example/infra.git", "main"));
    assert_eq!(workspace.variables["region"], json!("eu-west-1"));
    assert_eq!(workspace.sensitive_variables["db_password"].expose(), &json!("hunter2"));
    assert_eq!(workspace.environment["AWS_PROFILE"], "prod");
    assert_eq!(workspace.access["platform"], AccessLevel::Write);
    assert_eq!((workspace.defined_at.0.line, workspace.defined_at.0.column), (26, 1));
    assert!(!workspace.auto_apply);
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn omitted_settings_use_defaults() {
    let loaded = parse("organization = \"acme\"").unwrap();
    let server = loaded.config.server;
    assert_eq!(server.listen, "127.0.0.1:8080".parse().unwrap());
    assert_eq!(server.data_dir, Path::new("/etc/signalbox/data"));
    assert_eq!(server.max_concurrent_runs, 4);
    assert_eq!(server.engine, EngineChoice::default());
    assert_eq!(server.cancel_grace, Duration::from_secs(120));
    assert_eq!(server.force_cancel_after, Duration::from_secs(10));
    assert_eq!(server.public_url, None);

    let bare = workspace("");
    assert_eq!(bare.source, Some(Source::Directory { path: "/etc/signalbox/main".into() }));
    assert!(bare.description.is_none() && bare.engine == EngineChoice::default() && !bare.auto_apply);
    assert!(bare.variables.is_empty() && bare.environment.is_empty() && bare.access.is_empty());

    let text = "organization = \"acme\"\nworkspace \"w\" {\n  source \"git\" { url = \"./infra.git\" }\n}\n\
                policy_set \"p\" { path = \"policies/baseline\" }";
    let config = parse(text).unwrap().config;
    let Some(Source::Git(git)) = &config.workspaces["w"].source else { panic!() };
    assert_eq!((git.url.as_str(), git.reference.as_str()), ("/etc/signalbox/infra.git", "HEAD"));
    assert_eq!(config.workspaces["w"].working_directory, "");
    assert!(config.policy_sets["p"].applies_to(&config.target("anything", None)));

    let text = "organization = \"acme\"\nworkspace \"w\" {\n  working_directory = \"network\"\n}";
    let config = parse(text).unwrap().config;
    assert_eq!(config.workspaces["w"].source, None, "its configurations are uploaded");
    assert_eq!(config.workspaces["w"].working_directory, "network");
}

#[test]
fn public_url_defaults_to_listen_address() {
    let url = |server: &str, bound: &str| {
        let config = parse(&format!("organization = \"acme\"\nserver {{\n{server}\n}}")).unwrap().config;
        config.server.public_url(bound.parse().unwrap()).to_string()
    };
    assert_eq!(url("", "127.0.0.1:4711"), "http://127.0.0.1:4711/");
    assert_eq!(url("", "[::1]:4711"), "http://[::1]:4711/");
    assert_eq!(url("", "0.0.0.0:4711"), "http://127.0.0.1:4711/");
    assert_eq!(url("", "[::]:4711"), "http://[::1]:4711/");
    assert_eq!(
        url("public_url = \"https://signalbox.example.com\"", "0.0.0.0:1"),
        "https://signalbox.example.com/"
    );
}

#[test]
fn paths_resolve_against_config_directory() {
    let terraform = |path: &str| workspace(&format!("  terraform = \"{path}\"")).engine.terraform.unwrap();
    assert_eq!(terraform("terraform-1.11"), PathBuf::from("terraform-1.11"));
    assert_eq!(terraform("./bin/terraform"), PathBuf::from("/etc/signalbox/bin/terraform"));
    assert_eq!(terraform("../bin/terraform"), PathBuf::from("/etc/signalbox/../bin/terraform"));
    assert_eq!(terraform("/opt/terraform"), PathBuf::from("/opt/terraform"));
}

#[test]
fn variables_take_any_value() {
    assert_eq!(variable("[1, -2, 0.5, true, null, \"x\"]"), json!([1, -2, 0.5, true, null, "x"]));
    assert_eq!(variable("18446744073709551615"), json!(u64::MAX));
    assert_eq!(variable("-9223372036854775808"), json!(i64::MIN));
    assert_eq!(variable("{ a = { \"b c\" = [] }, (\"d\") : 1 }"), json!({"a": {"b c": []}, "d": 1}));
    assert_eq!(variable("\"tab\\t \\\"quoted\\\" $${x} é\""), json!("tab\t \"quoted\" ${x} é"));
    assert_eq!(variable("<<-EOT\n    two\n      lines\n    EOT\n"), json!("two\n  lines\n"));
}

#[test]
fn template_interpolation_matches_terraform() {
    assert_eq!(variable("\"a${\"b\"}c\""), json!("abc"));
    assert_eq!(variable("\"${\"${\"a\"}b\"}\""), json!("ab"));
    assert_eq!(variable("\"${1.50}-${-1e3}-${true}\""), json!("1.5--1000-true"));
    assert_eq!(variable("{ 1.50 = 1, (true) = 2 }"), json!({"1.5": 1, "true": 2}));
    assert_eq!(variable("<<-EOT\n    a ${\"b\"}\n      c\n    EOT\n"), json!("a b\n  c\n"));
}

#[test]
fn operations_are_evaluated() {
    for (expression, expected) in [
        (r#"1 < 2 && !false ? "yes" : "no""#, json!("yes")),
        (
            "[true || false && false, 1 < 2 == 2 >= 2, -1.5 <= -1, 1 == 1.0, 1 == \"1\"]",
            json!([true, true, true, true, false]),
        ),
        (
            "[{ a = 1, b = 2 } == { b = 2, a = 1 }, [1] != [1], 18446744073709551615 > 18446744073709551614]",
            json!([true, false, true]),
        ),
        ("false ? 1 : false ? 2 : 3", json!(3)),
        ("(\n true\n ? 1\n : 2\n)", json!(1)),
        (r#"true ? 1 : env("UNSET")"#, json!(1)),
        (r#"[for x in ["a", "b"] : "${x}!" if x != "a"]"#, json!(["b!"])),
        (r#"[for i, x in ["a", "b"] : [for x in [x, i] : "${x}"]]"#, json!([["a", 0], ["b", 1]])),
        ("[for k, v in { b = 1, a = 2 } : k]", json!(["b", "a"])),
        (r#"{ for k, v in { a = 1 } : "${k}${k}" => v }"#, json!({"aa": 1})),
        ("{\n for x in [1, 2, 3] :\n x > 1 => x...\n if x != 3\n}", json!({"false": [1], "true": [2]})),
        ("{ a = [1, [2, 3]] }.a[1][\"0\"]", json!(2)),
        ("[[1, 2]].0.1", json!(2)),
        ("[{ a = [1] }, { a = [2] }][*].a[0]", json!([1, 2])),
        ("[{ a = [1] }, { a = [2] }].*.a[0]", json!([1])),
        ("[null[*], 1[*]]", json!([[], [1]])),
        (r#""%{ for x in [1, 2] }${x};%{ endfor }""#, json!("1;2;")),
        (r#""%{ if false }a%{ else }${1 < 2}%{ endif }%{ if false }b%{ endif }""#, json!("true")),
        (r#""a \n ${~ "b" ~} \n c""#, json!("abc")),
        ("<<EOT\n%{ for x in [1, 2] ~}\n  - ${x}\n%{ endfor ~}\nEOT\n", json!("  - 1\n  - 2\n")),
        (r#"[for name in ["DB_PASSWORD"] : env(name)]"#, json!(["hunter2"])),
        (r#"true ? { (env("DB_PASSWORD")) = 1 } : {}"#, json!({"hunter2": 1})),
    ] {
        assert_eq!(variable(expression), expected, "{expression}");
    }
    assert_eq!(variable(r#"[for x in [env("TRICKY")] : "${x}"][0]"#), variable(r#"env("TRICKY")"#));
}

#[test]
fn working_directory_applies_to_any_source() {
    assert_eq!(workspace("  working_directory = \"./live//prod/\"").working_directory, "live/prod");
    let git = |attributes: &str| {
        let source = format!("  source \"git\" {{\n    url = \"./infra.git\"\n{attributes}\n  }}\n");
        let text = format!(
            "organization = \"acme\"\nworkspace \"w\" {{\n{source}  working_directory = \"live\"\n}}\n"
        );
        parse(&text).map(|loaded| loaded.config.workspaces["w"].working_directory.clone())
    };
    assert_eq!(git("").unwrap(), "live");
    assert!(git("    path = \"live\"").unwrap_err().to_string().contains("set twice"));
}

#[test]
fn git_password_from_env_does_not_warn() {
    let with = |password: &str| {
        let url = format!("https://user:{password}@git.example/x.git");
        let source = format!("source \"git\" {{\n    url = \"{url}\"\n  }}");
        parse(&format!("organization = \"acme\"\nworkspace \"w\" {{\n  {source}\n}}\n"))
            .unwrap()
            .warnings
            .to_string()
    };
    assert!(with("pw").contains("exposed-secret"), "{}", with("pw"));
    assert!(!with("${env(\"DB_PASSWORD\")}").contains("exposed-secret"));
}

#[test]
fn env_and_file_work_in_any_expression() {
    assert_eq!(variable("env(\"DB_PASSWORD\")"), json!("hunter2"));
    assert_eq!(variable("\"<${env(\"DB_PASSWORD\")}>\""), json!("<hunter2>"));
    assert_eq!(variable("[(env(\"DB_PASSWORD\"))]"), json!(["hunter2"]));
    assert_eq!(variable("{ a = [\"${env(\"DB_PASSWORD\")}\"] }"), json!({"a": ["hunter2"]}));
    assert_eq!(variable("file(\"secret\")"), json!("from a file"));
    assert_eq!(variable("file(\"./secret\")"), json!("from a file"));
    assert_eq!(variable("<<EOT\n${file(\"${\"sec\"}ret\")}\nEOT\n"), json!("from a file\n"));
}

#[test]
fn env_values_are_not_interpolated() {
    let tricky = "${file(\"/etc/shadow\")} %{ if true }\"\\\n";
    assert_eq!(variable("env(\"TRICKY\")"), json!(tricky));
    assert_eq!(variable("\"<${env(\"TRICKY\")}>\""), json!(format!("<{tricky}>")));
    assert_eq!(variable("\"<${\"${env(\"TRICKY\")}\"}>\""), json!(format!("<{tricky}>")));
    assert_eq!(variable("<<EOT\n${env(\"TRICKY\")}\nEOT\n"), json!(format!("{tricky}\n")));
}

#[test]
fn team_level_follows_workspace_access() {
    let text = format!(
        "{EXAMPLE}\nteam \"low\" {{ members = [\"operator\"] }}\nteam \"high\" {{ members = [\"operator\"] }}\n\
         workspace \"w\" {{\n  source \"directory\" {{ path = \"x\" }}\n  access = {{ high = \"admin\", low = \"read\" }}\n}}",
    );
    let config = parse(&text).unwrap().config;
    let never = BTreeMap::new();
    assert_eq!(config.level("low", "w", &never), Some(AccessLevel::Read));
    assert_eq!(config.level("high", "w", &never), Some(AccessLevel::Admin));
    assert_eq!(config.level("low", "unknown", &never), None);
    // The last known grants apply only to a workspace that was removed from the config.
    let last = [("low".to_owned(), AccessLevel::Plan)].into();
    assert_eq!(config.level("low", "unknown", &last), Some(AccessLevel::Plan));
    assert_eq!(config.level("low", "w", &last), Some(AccessLevel::Read));
    assert_eq!(config.level("low", "network-prod", &last), None);
}

#[test]
fn looks_up_user_by_token() {
    let config = parse(EXAMPLE).unwrap().config;
    let user = |token| config.user_by_token(&TokenDigest::of(token)).map(|user| user.name.as_str());
    assert_eq!(user("owner"), Some("owner"));
    assert_eq!(user("test"), Some("operator"));
    assert_eq!(user("guess"), None);
    assert_eq!(user(""), None);
}

#[test]
fn policy_sets_match_workspaces_by_pattern() {
    let config = parse(EXAMPLE).unwrap().config;
    let names = |workspace| {
        config
            .policy_sets_of(&config.target(workspace, None))
            .map(|set| set.name.as_str())
            .collect::<Vec<_>>()
    };
    assert_eq!(names("network-prod"), ["baseline"]);
    assert_eq!(names("compute-prod"), Vec::<&str>::new());
    let set = &config.policy_sets["baseline"];
    assert_eq!(set.time_limit.as_secs(), 30);
    let hosts: Vec<_> = set.http_hosts.iter().map(config::HttpHost::as_str).collect();
    assert_eq!(hosts, ["api.example.com", "10.0.0.1:8443"]);
    assert_eq!(set.parameters["sizes"], json!(["small", 3]));
    assert_eq!(set.sensitive_parameters["token"].expose(), &json!("hunter2"));
}

#[test]
fn equality_ignores_source_locations() {
    let before = parse(EXAMPLE).unwrap().config;
    let moved = parse(&format!("# a comment\n\n{EXAMPLE}")).unwrap().config;
    assert_eq!(before, moved);
    assert_ne!(before.workspaces[0].defined_at.0, moved.workspaces[0].defined_at.0);

    for (from, to) in [
        ("ref  = \"main\"", "ref  = \"next\""),
        ("region = \"eu-west-1\"", "region = \"eu-west-2\""),
        ("auto_apply          = false", "auto_apply          = true"),
        ("env(\"DB_PASSWORD\")", "\"another\""),
        ("platform = \"write\" }   #", "platform = \"plan\" }   #"),
    ] {
        assert!(EXAMPLE.contains(from), "{from}");
        let changed = parse(&EXAMPLE.replace(from, to)).unwrap().config;
        assert_ne!(before.workspaces, changed.workspaces, "{to}");
        assert_eq!(before.users, changed.users);
    }
}

#[test]
fn bom_and_crlf_are_ignored() {
    let windows = format!("\u{feff}{}", EXAMPLE.replace('\n', "\r\n"));
    assert_eq!(parse(&windows).unwrap().config, parse(EXAMPLE).unwrap().config);
}

#[test]
fn shipped_config_loads_with_all_settings_enabled() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config/signalbox.hcl");
    let text = std::fs::read_to_string(&path).unwrap();

    let nothing = FakeHost::default();
    let loaded = Config::parse(&text, Path::new("/etc/signalbox/signalbox.hcl"), &nothing);
    let loaded = loaded.unwrap_or_else(|diagnostics| panic!("{}", diagnostics.render(false)));
    assert!(loaded.warnings.is_empty(), "{}", loaded.warnings);
    let defaults = parse("organization = \"acme\"").unwrap().config.server;
    assert_eq!(loaded.config.server, defaults, "the file claims to show the defaults");

    let on = |line: &str| match line.trim_start().strip_prefix('#') {
        Some(setting) if !setting.starts_with(' ') || setting.starts_with("  ") => {
            line.replacen('#', "", 1) + "\n"
        }
        _ => format!("{line}\n"),
    };
    let all: String = text.lines().map(on).collect();
    let mut host = FakeHost::new();
    host.env.insert("AWS_SECRET_ACCESS_KEY".into(), "x".into());
    for name in ["API_TOKEN", "GIT_TOKEN", "WEBHOOK_SECRET", "SIGNING_KEY"] {
        host.env.insert(name.into(), "x".into());
    }
    host.env.insert("WEBHOOK_URL".into(), "https://chat.example.com/hook".into());
    host.files.insert("/etc/signalbox/api-key".into(), b"x\n".to_vec());
    let publisher = b"-----BEGIN PGP PUBLIC KEY BLOCK-----\n".to_vec();
    host.files.insert("/etc/signalbox/publisher.asc".into(), publisher);
    host.files.insert("/etc/signalbox/pod-template.yaml".into(), b"spec: {}\n".to_vec());
    let key = || encryption::Key::generate().unwrap();
    host.env.insert("OLD_KEY".into(), key().into());
    host.files.insert("/etc/signalbox/oidc.secret".into(), b"hunter2\n".to_vec());
    host.files.insert("/etc/signalbox/bucket.secret".into(), b"hunter2\n".to_vec());
    host.files.insert("/etc/signalbox/encryption.key".into(), format!("{}\n", key()).into_bytes());
    let loaded = Config::parse(&all, Path::new("/etc/signalbox/signalbox.hcl"), &host);
    let loaded = loaded.unwrap_or_else(|diagnostics| panic!("{}", diagnostics.render(false)));
    assert!(loaded.warnings.is_empty(), "{}", loaded.warnings);
    let config = loaded.config;
    let workspace = &config.workspaces["network-prod"];
    assert_eq!(config.server.encryption.ids().count(), 2);
    // Files without secrets stay readable by runs.
    let secret =
        ["api-key", "bucket.secret", "encryption.key", "kubeconfig", "oidc.secret", "pod-template.yaml"]
            .map(|name| Path::new("/etc/signalbox").join(name));
    assert!(config.secret_files.iter().eq(&secret), "{:?}", config.secret_files);
    assert!(config.server.public_url.is_some() && config.policy_sets.contains_key("baseline"));
    assert!(workspace.sensitive_variables.contains_key("api_key"));
    assert!(workspace.sensitive_environment.contains_key("AWS_SECRET_ACCESS_KEY"));
}

#[test]
fn agent_pool_tokens_do_not_authenticate_users() {
    let tokens = ["old", "new"].map(TokenDigest::of);
    let text = format!(
        "organization = \"acme\"\nworkspace \"remote\" {{ agent_pool = \"private\" }}\nworkspace \"local\" {{}}\n\
         agent_pool \"private\" {{ token_sha256 = [\"{}\", \"{}\"] }}\n",
        tokens[0], tokens[1]
    );
    let config = parse(&text).unwrap().config;
    assert_eq!(config.agent_pools["private"].tokens, tokens);
    assert_eq!(config.workspaces["remote"].agent_pool.as_deref(), Some("private"));
    assert_eq!(config.workspaces["local"].agent_pool, None);
    assert!(config.user_by_token(&tokens[0]).is_none());
}

#[test]
fn cluster_requires_storage_url_and_pool() {
    let text = "organization = \"acme\"\nserver {\ncluster {\naddress = \"10.0.0.11:8080\"\nagent_pool = \"typo\"\n}\n}\n";
    let errors = parse(text).unwrap_err().to_string();
    for expected in ["needs `database_url`", "needs `bucket`", "needs `public_url`", "typo"] {
        assert!(errors.contains(expected), "{errors}");
    }
}
