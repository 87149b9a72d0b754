//! `config diff` and the audit log, for configurations with templates and discovery. Pushes are simulated below the watcher.

mod random_edits;

use std::collections::BTreeSet;
use std::sync::Arc;

use config::{Config, Discovered, Presence, Root, RootId, SystemHost, TokenDigest};
use engine::{DerivedChange, WatcherPort};
use serde_json::{Value, json};
use store::{AuditCursor, AuditEvent};

use crate::support::{PUBLIC_URL, Seeding, Server, token};

const SOURCE: &str = r#"source "git" { url = "./no-repository" }"#;

struct Site {
    server: Server,
    /// The last entry that the test has read.
    cursor: Option<AuditCursor>,
}

fn config_file(blocks: &str) -> String {
    let user = |name| format!("user {name:?} {{ token_sha256 = \"{}\" }}\n", TokenDigest::of(&token(name)));
    let users = ["owner", "ann", "bob"].map(user).concat();
    format!(
        "organization = \"acme\"\nserver {{ data_dir = \"data\" }}\nteam \"owners\" {{ members = [\"owner\"] }}\n{users}{blocks}\n"
    )
}

fn root(key: &str, presence: Presence) -> Discovered {
    let id = RootId { directory: format!("prod/{key}"), ..RootId::default() };
    let root = Root { id, ..Root::default() };
    Discovered {
        name: format!("prod-{key}"),
        root,
        presence,
        before: None,
        renamed_from: None,
        other_names: [].into(),
    }
}

fn named(event: &AuditEvent) -> &[Value] {
    event.facts.get("workspaces").map_or(&[], |names| names.as_array().unwrap())
}

/// The addresses of the blocks and workspaces that entries are about.
fn addresses(events: &[AuditEvent]) -> BTreeSet<String> {
    let named = events.iter().flat_map(named).filter_map(Value::as_str);
    let targets = events.iter().map(|event| event.target.clone()).filter(|target| !target.starts_with('/'));
    named.map(|name| format!("workspace.{name}")).chain(targets).filter(|it| it != "workspaces").collect()
}

impl Site {
    async fn start(blocks: &str) -> Self {
        let server = Seeding::with_config(&config_file(blocks)).await.start_engine(PUBLIC_URL).await;
        let mut site = Self { server, cursor: None };
        site.new_events().await;
        site
    }

    fn write(&self, blocks: &str) -> Option<Config> {
        let file = &self.server.engine.config().file;
        std::fs::write(file, config_file(blocks)).unwrap();
        Config::load(file, &SystemHost).ok().map(|loaded| loaded.config)
    }

    async fn diff(&self, body: Value) -> Value {
        self.server.post("owner", "/api/signalbox/v1/config/diff", body.to_string()).await.ok(200)
    }

    async fn reload(&self, config: Config) -> bool {
        self.server.engine.reload(Arc::new(config)).await.is_ok()
    }

    #[expect(clippy::disallowed_methods, reason = "the test stands in for the watcher")]
    async fn push(&self, roots: impl IntoIterator<Item = Discovered>) {
        let changed = roots.into_iter().map(|one| ("prod".to_owned(), one)).collect();
        let port = WatcherPort::new(&self.server.engine);
        let change = DerivedChange { changed, ..DerivedChange::default() };
        Box::pin(port.settings().change_derived(change)).await.unwrap();
    }

    async fn new_events(&mut self) -> Vec<AuditEvent> {
        let entries = self.server.engine.store().audit_log(self.cursor, None, 1000).await.unwrap();
        self.cursor = entries.last().map(|entry| entry.cursor).or(self.cursor);
        entries.into_iter().map(|entry| entry.event).collect()
    }
}

fn template(settings: &str) -> String {
    format!(
        "team \"shop\" {{ members = [\"ann\"] }}\nworkspace \"prod\" {{\ndiscover = [\"prod/*\"]\n{SOURCE}\n{settings}\n}}"
    )
}

#[tokio::test]
async fn an_edit_of_many_workspaces_takes_few_entries_and_hides_no_exception() {
    let mut site = Site::start(&template("")).await;
    site.push((0..600).map(|key| root(&key.to_string(), Presence::Present))).await;
    assert_eq!(site.new_events().await.len(), 2);

    let edited = template(
        r#"tags = { root = each.key }
           access = { shop = each.key == "7" ? "admin" : "read" }"#,
    );
    assert!(site.reload(site.write(&edited).unwrap()).await);

    let events = site.new_events().await;
    let summary = |event: &AuditEvent| json!([event.target, event.facts["access.shop"], named(event).len()]);
    assert_eq!(
        Value::from_iter(events[1..].iter().map(summary)),
        json!([
            ["workspace.prod-*", "read", 0],
            ["workspaces", "read", 500],
            ["workspaces", "read", 99],
            ["workspace.prod-7", "admin", 0],
        ])
    );
    assert_eq!(addresses(&events).len(), 601);
}

#[tokio::test]
async fn a_restart_names_who_joined_and_left_a_team() {
    let mut site = Site::start(&template("")).await;

    site.server.restart(site.write(&template("").replace("[\"ann\"]", "[\"bob\"]")).unwrap()).await;

    let facts = json!(site.new_events().await[1].facts);
    assert_eq!(facts, json!({ "members": ["bob"], "joined": ["bob"], "left": ["ann"] }));
}

#[tokio::test]
async fn checksums_of_format_7_yield_only_real_changes() {
    let blocks = |settings: &str| {
        let others =
            "approval \"two\" {}\nworkspace \"own\" {\nconfirm_first_plan = false\nvariables = { a = 1 }\n";
        format!("{}\n{others}{settings}\n}}", template("access = { shop = \"read\" }"))
    };
    let mut site = Site::start(&blocks("")).await;
    site.push([root("db", Presence::Present), root("old", Presence::Deleted)]).await;
    site.new_events().await;
    let stored = site.server.engine.store().config_audit_baseline().await.unwrap().unwrap();
    let mut old: serde_json::Map<String, Value> = serde_json::from_str(&stored).unwrap();
    old.retain(|address, _| !["", "workspace.prod-db", "workspace.prod-old"].contains(&address.as_str()));
    for (name, value) in old.values_mut().flat_map(|block| block.as_object_mut().unwrap()) {
        let text = value.as_str().unwrap();
        *value = match name.as_str() {
            "members" => json!(&store::Digest::of(text.as_bytes()).to_string()[..16]),
            _ if text.starts_with('#') => json!(""),
            _ => continue,
        };
    }
    old["approval.two"].as_object_mut().unwrap().remove("forge_reviews");
    old["workspace.own"].as_object_mut().unwrap().remove("confirm_first_plan");
    site.server.sql(&format!("UPDATE audit_baseline SET settings = '{}'", Value::Object(old))).await;
    site.server.sql("INSERT INTO upgrades_due VALUES (13)").await;

    site.server.restart(site.write(&blocks("auto_apply = true")).unwrap()).await;

    let events = site.new_events().await;
    let changes = Value::from_iter(events[1..].iter().map(|event| json!([event.target, event.attributes])));
    assert_eq!(changes, json!([["workspace.own", ["auto_apply"]]]));
}

#[tokio::test]
async fn a_candidate_gets_nothing_that_only_the_daemon_can_read() {
    let site = Site::start("").await;
    let file = site.server.engine.config().file.clone();
    std::fs::write(file.with_file_name("secret"), "hunter2").unwrap();
    for (call, environment, expected) in [
        ("file(\"secret\")", json!({}), "can't read"),
        ("env(\"PATH\")", json!({}), "is not set"),
        // A reload would not find it either.
        ("env(\"ONLY_IN_THE_CLIENT\")", json!({ "ONLY_IN_THE_CLIENT": "a" }), "is not set"),
    ] {
        let text = config_file(&format!("workspace \"w\" {{ description = {call} }}"));
        let files = json!({ file.to_str().unwrap(): text });
        let candidate =
            json!({ "files": files, "environment": environment, "directories": [], "searches": [] });

        let shown = site.diff(json!({ "candidate": candidate })).await;

        assert!(shown["errors"][0].as_str().unwrap().contains(expected), "{shown}");
    }
}
