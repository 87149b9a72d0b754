//! Whatever a random edit or push does to a workspace is in `config diff` and in the audit log.
//!
//! The oracle shares no code with the diff. It compares the running workspaces with `==`, and asks the API what each user may do.

use std::collections::{BTreeMap, BTreeSet};

use config::{Config, Presence, SystemHost, WorkspaceConfig};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

use super::{SOURCE, Site, addresses, root};
use crate::support::body;

const STEPS: usize = 100;

const KEYS: [&str; 4] = ["app", "db", "dns", "web"];

/// Settings of a workspace, each with two values for the `@`.
const SETTINGS: [(&str, [&str; 2]); 13] = [
    ("access = @", [r#"{ shop = "admin" }"#, r#"{ shop = "read", ops = "write" }"#]),
    ("project = @", [r#""payments""#, r#""lab""#]),
    ("auto_apply = @", ["true", "false"]),
    ("allow_destroy_plan = @", ["false", "true"]),
    ("parallelism = @", ["2", "3"]),
    ("keep_runs = @", ["5", "6"]),
    ("description = @", [r#""one""#, "local.secret"]),
    ("variables = @", ["{ size = 1 }", "{ size = 2 }"]),
    ("sensitive_variables = @", ["{ password = local.secret }", r#"{ password = "hunter1" }"#]),
    ("environment = @", [r#"{ ROLE = "a" }"#, "{ ROLE = local.roles[KEY] }"]),
    ("tags = @", [r#"{ tier = "1" }"#, "{ tier = workspace.name }"]),
    ("remote_state_consumers = @", [r#"["prod-*"]"#, r#"["own"]"#]),
    ("hook \"check\" {\nwhen = \"before_plan\"\ncommand = @\n}", [r#""true""#, r#""false""#]),
];

/// How a block uses the values `A` and `B` of a setting. With the first, it omits the setting.
const USES: [&str; 6] =
    ["", "A", "B", r#"KEY == "db" ? A : B"#, "KEY == local.chosen ? A : B", r#"KEY == "app" ? B : A"#];

/// The blocks that have settings, each with what stands for its `KEY`.
const BLOCKS: [(&str, &str); 4] = [
    ("workspace \"prod\" {\ndiscover = local.patterns\nSOURCE", "each.key"),
    ("workspace \"lab\" {\nfor_each = toset(local.keys)", "each.key"),
    ("workspace_defaults {", r#"trimprefix(workspace.name, "prod-")"#),
    ("workspace \"own\" {", r#""db""#),
];

/// The other parts of the file, each with its alternatives.
const OTHERS: [(&str, &[&str]); 9] = [
    ("locals { chosen = @ }", &[r#""app""#, r#""dns""#, r#""web""#]),
    ("locals { secret = @ }", &[r#""hunter2""#, r#""hunter3""#]),
    ("locals { keys = @ }", &[r#"["app", "db"]"#, r#"["db", "dns"]"#]),
    ("locals { patterns = @ }", &[r#"["prod/*"]"#, r#"["prod/*", "!prod/dns"]"#]),
    // The second is invalid only for a discovered workspace.
    (
        "locals { roles = @ }",
        &[
            r#"{ app = "a", db = "b", dns = "c", web = "d" }"#,
            r#"{ app = "a", db = "b", dns = "c" }"#,
            r#"{ app = "a", db = "e", dns = "c", web = "d" }"#,
        ],
    ),
    ("team \"shop\" { members = @ }", &[r#"["ann"]"#, r#"["ann", "bob"]"#]),
    ("team \"ops\" { members = @ }", &[r#"["bob"]"#, "[]"]),
    (
        "project \"payments\" { access = @ }",
        &["{}", r#"{ shop = "admin" }"#, r#"{ shop = "read", ops = "write" }"#],
    ),
    // The second conflicts with a set from the API.
    ("project \"lab\" {}\nvariable_set @ {}", &[r#""free""#, r#""taken""#]),
];

#[derive(Debug, Clone)]
enum Edit {
    Setting { block: usize, setting: usize, usage: usize },
    Other { part: usize, choice: usize },
}

#[derive(Debug, Clone)]
enum Step {
    Edit { edit: Edit, is_copy: bool, is_stopped: bool },
    Push { key: &'static str, is_deleted: bool, has_file: bool },
}

fn step() -> impl Strategy<Value = Step> {
    // Templates with `discover`, `access` and `project` get more than their share.
    let setting = (
        prop_oneof![Just(0), 0..BLOCKS.len()],
        prop_oneof![1 => 0..2_usize, 3 => 0..SETTINGS.len()],
        0..USES.len(),
    );
    let edit = prop_oneof![
        setting.prop_map(|(block, setting, usage)| Edit::Setting { block, setting, usage }),
        (0..OTHERS.len(), 0..6_usize).prop_map(|(part, choice)| Edit::Other { part, choice }),
    ];
    let push = (prop::sample::select(&KEYS[..]), prop::bool::weighted(0.25), any::<bool>());
    prop_oneof![
        7 => (edit, any::<bool>(), prop::bool::weighted(0.4)).prop_map(|(edit, is_copy, is_stopped)| Step::Edit { edit, is_copy, is_stopped }),
        1 => push.prop_map(|(key, is_deleted, has_file)| Step::Push { key, is_deleted, has_file }),
    ]
}

#[derive(Clone, Default)]
struct File {
    uses: [[usize; SETTINGS.len()]; BLOCKS.len()],
    choices: [usize; OTHERS.len()],
}

impl File {
    fn edited(&self, edit: &Edit) -> Self {
        let mut file = self.clone();
        match *edit {
            Edit::Setting { block, setting, usage } => file.uses[block][setting] = usage,
            Edit::Other { part, choice } => file.choices[part] = choice % OTHERS[part].1.len(),
        }
        file
    }

    fn text(&self) -> String {
        let others =
            OTHERS.iter().zip(self.choices).map(|((part, all), choice)| part.replace('@', all[choice]));
        let mut lines = Vec::from_iter(others);
        for ((header, key), uses) in BLOCKS.iter().zip(self.uses) {
            lines.push(header.replace("SOURCE", SOURCE));
            for ((setting, [a, b]), usage) in SETTINGS.iter().zip(uses).filter(|(_, usage)| *usage > 0) {
                let value = USES[usage].replace('B', b).replace('A', a);
                lines.push(setting.replace('@', &value).replace("KEY", key));
            }
            lines.push("}".to_owned());
        }
        lines.join("\n")
    }
}

/// What is in effect.
struct Effective {
    /// Each workspace's settings, and whether it is removed.
    workspaces: BTreeMap<String, (WorkspaceConfig, bool)>,
    /// Each user's permissions, by workspace and user.
    permissions: BTreeMap<(String, &'static str), Value>,
}

impl Effective {
    async fn of(site: &Site) -> Self {
        let config = site.server.engine.config();
        let all = config.workspaces.iter().chain(&config.retired);
        let workspaces =
            all.map(|(name, one)| (name.clone(), (one.clone(), config.retired.contains_key(name))));
        let mut permissions = BTreeMap::new();
        for user in ["ann", "bob"] {
            let listed = site.server.get(user, "/api/v2/organizations/acme/workspaces").await.json();
            for one in listed["data"].as_array().into_iter().flatten().map(|one| &one["attributes"]) {
                permissions
                    .insert((one["name"].as_str().unwrap().to_owned(), user), one["permissions"].clone());
            }
        }
        Self { workspaces: workspaces.collect(), permissions }
    }

    /// Checks that `reported` has exactly the workspaces that differ in `after`, and a cause of each change of access.
    fn check(&self, after: &Self, reported: &BTreeSet<String>, context: &str) {
        let addresses =
            differing(&self.workspaces, &after.workspaces).map(|name| format!("workspace.{name}"));
        let workspaces = reported.iter().filter(|one| one.starts_with("workspace.") && !one.ends_with('*'));
        assert_eq!(BTreeSet::from_iter(workspaces.cloned()), BTreeSet::from_iter(addresses), "{context}");
        for (name, user) in differing(&self.permissions, &after.permissions) {
            let project = after.workspaces.get(name).and_then(|(one, _)| one.project.as_ref());
            let mut causes = vec![format!("workspace.{name}")];
            causes.extend(project.map(|project| format!("project.{project}")));
            // Only his teams change.
            causes
                .extend(["team.shop", "team.ops"].map(str::to_owned).into_iter().filter(|_| *user == "bob"));
            assert!(causes.iter().any(|cause| reported.contains(cause)), "{user} in {name}: {context}");
        }
    }
}

fn differing<'a, K: Ord, V: PartialEq>(
    old: &'a BTreeMap<K, V>,
    new: &'a BTreeMap<K, V>,
) -> impl Iterator<Item = &'a K> {
    old.keys().chain(new.keys()).filter(|key| old.get(key) != new.get(key))
}

/// The addresses that `config diff` lists, with or without its argument, or `None` if it fails.
async fn preview(site: &Site, is_copy: bool) -> Option<BTreeSet<String>> {
    let file = &site.server.engine.config().file;
    let candidate = is_copy.then(|| Config::read_candidate(file, file, &SystemHost)).transpose().ok()?;
    let shown = site.diff(json!({ "candidate": candidate })).await;
    assert!(!shown.to_string().contains("hunter"), "{shown}");
    let changes = shown["changes"].as_array().unwrap().iter();
    (shown["errors"] == json!([]))
        .then(|| changes.map(|one| one["address"].as_str().unwrap().to_owned()).collect())
}

/// Returns what `config diff` has predicted, if the daemon has accepted the edit.
async fn install(
    site: &mut Site,
    file: &File,
    is_copy: bool,
    is_stopped: bool,
) -> Result<BTreeSet<String>, &'static str> {
    let config = site.write(&file.text());
    let predicted = preview(site, is_copy).await;
    let outcome = match config {
        None => Err("invalid"),
        Some(config) if is_stopped && predicted.is_some() => {
            site.server.restart(config).await;
            Ok(())
        }
        Some(config) => site.reload(config).await.then_some(()).ok_or("rejected"),
    };
    assert_eq!(predicted.is_some(), outcome.is_ok(), "{}", file.text());
    outcome.map(|()| predicted.unwrap())
}

#[tokio::test]
async fn whatever_changes_a_workspace_is_in_the_diff_and_the_log() {
    let steps =
        prop::collection::vec(step(), STEPS).new_tree(&mut TestRunner::deterministic()).unwrap().current();
    let mut file = File::default();
    let mut site = Site::start(&file.text()).await;
    let taken = body("varsets", &json!({ "name": "taken" }));
    site.server.post("owner", "/api/v2/organizations/acme/varsets", taken).await.ok(201);
    site.push(KEYS.map(|key| root(key, Presence::Present))).await;
    site.new_events().await;
    let mut before = Effective::of(&site).await;
    let mut seen = BTreeSet::new();
    for step in steps {
        let mut predicted = None;
        let kind = match &step {
            Step::Push { key, is_deleted, has_file } => {
                let mut one = root(key, if *is_deleted { Presence::Deleted } else { Presence::Present });
                one.root.var_files.extend(has_file.then(|| "prod.tfvars".to_owned()));
                site.push([one]).await;
                "push"
            }
            Step::Edit { edit, is_copy, is_stopped } => {
                match install(&mut site, &file.edited(edit), *is_copy, *is_stopped).await {
                    Ok(addresses) => {
                        file = file.edited(edit);
                        predicted = Some(addresses);
                        if *is_stopped { "restart" } else { "reload" }
                    }
                    Err(why) => why,
                }
            }
        };

        let after = Effective::of(&site).await;
        let events = site.new_events().await;
        let logged = addresses(&events);
        let context = format!("{kind} with {step:?} in\n{}", file.text());
        before.check(&after, &logged, &context);
        assert!(predicted.is_none_or(|predicted| predicted == logged), "{logged:?} after {context}");
        assert!(!format!("{events:?}").contains("hunter"), "{context}");

        let is_of_one_root = logged.len() == 1 && logged.iter().all(|one| one.starts_with("workspace.prod-"));
        let has_granted = before.permissions != after.permissions;
        seen.insert((kind, "any"));
        seen.extend(is_of_one_root.then_some((kind, "one root")));
        seen.extend(has_granted.then_some((kind, "access")));
        seen.extend((has_granted && logged.contains("project.payments")).then_some(("edit", "project")));
        before = after;
    }
    let effects =
        ["push", "reload", "restart"].into_iter().flat_map(|kind| [(kind, "one root"), (kind, "access")]);
    for expected in effects.chain([("rejected", "any"), ("edit", "project")]) {
        assert!(seen.contains(&expected), "no step covers {expected:?}: {seen:?}");
    }
}
