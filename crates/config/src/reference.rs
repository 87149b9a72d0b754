//! Generates the tables of docs/reference/configuration.md from the schema, and verifies their defaults.

use std::path::{Path, PathBuf};

use crate::diff::NEED_RESTART;
use crate::schema::{self, Schema};
use crate::{Config, SystemHost};

const MARKER: &str = "<!-- The rest is generated from crates/config/src/schema.rs by `just snapshots`. -->\n";

struct Section {
    title: &'static str,
    intro: &'static str,
    schema: &'static Schema,
    /// The prefix of the block's attributes in the flattened `server` settings.
    server_prefix: Option<&'static str>,
    /// A valid use of the block, with `@` where an attribute can go. Needed only to verify defaults.
    sample: &'static str,
}

const SECTIONS: &[Section] = &[
    Section { title: "Top level", intro: "", schema: &schema::FILE, server_prefix: None, sample: "@" },
    Section {
        title: "server",
        intro: "",
        schema: &schema::SERVER,
        server_prefix: Some(""),
        sample: "server {\n@\n}",
    },
    Section {
        title: "tls",
        intro: "In `server`. Renewed certificates are loaded without a restart.",
        schema: &schema::TLS,
        server_prefix: Some("tls."),
        sample: "",
    },
    Section {
        title: "oidc",
        intro: "In `server`, for [single sign-on](../operations/authentication.md).",
        schema: &schema::OIDC,
        server_prefix: Some("oidc."),
        sample: "server {\noidc {\nissuer = \"https://a.example\"\nclient_id = \"a\"\n@\n}\n}",
    },
    Section {
        title: "bucket",
        intro: "In `server`. Stores files in [S3](../operations/postgresql-and-s3.md#the-bucket).",
        schema: &schema::BUCKET,
        server_prefix: Some("bucket."),
        sample: "server {\nbucket {\nurl = \"s3://example\"\n@\n}\n}",
    },
    Section {
        title: "cluster",
        intro: "In `server`, for [high availability](../operations/postgresql-and-s3.md#high-availability). It needs `database_url`, `bucket` and `public_url`.",
        schema: &schema::CLUSTER,
        server_prefix: Some("cluster."),
        sample: "",
    },
    Section {
        title: "engine",
        intro: "`engine \"terraform\"` and `engine \"tofu\"` control [installation](../guides/terraform-versions.md#mirrors).",
        schema: &schema::ENGINE,
        server_prefix: None,
        sample: "engine \"tofu\" {\n@\n}",
    },
    Section {
        title: "user",
        intro: "`signalbox token new NAME` prints a token and its digest. No two users or pools can share a token.",
        schema: &schema::USER,
        server_prefix: None,
        sample: "",
    },
    Section {
        title: "team",
        intro: "",
        schema: &schema::TEAM,
        server_prefix: None,
        sample: "team \"t\" {\nmembers = []\n@\n}",
    },
    Section {
        title: "agent_pool",
        intro: "A pool of [agents](../guides/agents.md).",
        schema: &schema::AGENT_POOL,
        server_prefix: None,
        sample: "",
    },
    Section {
        title: "kubernetes",
        intro: "In `agent_pool`, instead of `token_sha256`. Runs each stage as a [Kubernetes Job](../guides/kubernetes.md).",
        schema: &schema::KUBERNETES,
        server_prefix: None,
        sample: "agent_pool \"a\" {\nkubernetes {\nnamespace = \"a\"\npod_template = \"Cargo.toml\"\naddress = \"https://a.example\"\n@\n}\n}",
    },
    Section {
        title: "vcs",
        intro: "A top-level `vcs \"NAME\"` block connects to a forge, for [pull requests](../guides/pull-requests.md).",
        schema: &schema::CONNECTION,
        server_prefix: None,
        sample: "",
    },
    Section {
        title: "approval",
        intro: "See [approvals and freezes](../guides/approvals-and-freezes.md).",
        schema: &schema::APPROVAL,
        server_prefix: None,
        sample: "user \"a\" { token_sha256 = \"0000000000000000000000000000000000000000000000000000000000000000\" }\napproval \"a\" {\n@\n}",
    },
    Section {
        title: "freeze",
        intro: "At least one of `cron`, `from` and `until` is required.",
        schema: &schema::FREEZE,
        server_prefix: None,
        sample: "team \"owners\" { members = [] }\nfreeze \"a\" {\ncron = \"* * * * *\"\n@\n}",
    },
    Section {
        title: "policy_set",
        intro: "",
        schema: &schema::POLICY_SET,
        server_prefix: None,
        sample: "policy_set \"a\" {\npath = \".\"\n@\n}",
    },
    Section {
        title: "source \"git\" in a policy set",
        intro: "Instead of `path`, for [policies in git](../guides/policies.md#policies-in-git).",
        schema: &schema::POLICY_SOURCE,
        server_prefix: None,
        sample: "policy_set \"a\" {\nsource \"git\" {\nurl = \"/a\"\n@\n}\n}",
    },
    Section {
        title: "module",
        intro: "`module \"NAME/PROVIDER\"` adds a module to the [registry](../guides/module-registry.md).",
        schema: &schema::MODULE,
        server_prefix: None,
        sample: "module \"a/b\" {\nsource \"git\" { url = \"/a\" }\n@\n}",
    },
    Section {
        title: "source \"git\" in a module",
        intro: "",
        schema: &schema::MODULE_SOURCE,
        server_prefix: None,
        sample: "",
    },
    Section {
        title: "project",
        intro: "See [how shared settings coexist with the API](../guides/workspaces.md#projects-and-shared-settings).",
        schema: &schema::PROJECT,
        server_prefix: None,
        sample: "project \"shop\" {\n@\n}",
    },
    Section {
        title: "variable_set",
        intro: "",
        schema: &schema::VARIABLE_SET,
        server_prefix: None,
        sample: "variable_set \"a\" {\n@\n}",
    },
    Section {
        title: "notification",
        intro: "In a project or a workspace. See [notifications](../guides/notifications.md).",
        schema: &schema::NOTIFICATION,
        server_prefix: None,
        sample: "project \"shop\" {\nnotification \"a\" {\ntype = \"slack\"\nurl = \"https://a.example\"\n@\n}\n}",
    },
    Section {
        title: "run_task",
        intro: "A top-level block defines a [run task](../guides/policies.md#run-tasks). One in a workspace attaches it, and can set only `stages` and `enforcement_level`.",
        schema: &schema::RUN_TASK,
        server_prefix: None,
        sample: "run_task \"a\" {\nurl = \"https://a.example\"\n@\n}",
    },
    Section {
        title: "workspace",
        intro: "`workspace_defaults` accepts all but `adopt`, `renamed_from`, `for_each`, `discover` and `name`. A workspace has at most one `source`.",
        schema: &schema::WORKSPACE,
        server_prefix: None,
        sample: "workspace \"a\" {\n@\n}",
    },
    Section {
        title: "source \"directory\"",
        intro: "In a workspace.",
        schema: &schema::DIRECTORY_SOURCE,
        server_prefix: None,
        sample: "",
    },
    Section {
        title: "source \"git\"",
        intro: "In a workspace.",
        schema: &schema::GIT_SOURCE,
        server_prefix: None,
        sample: "workspace \"a\" {\nsource \"git\" {\nurl = \"/a\"\n@\n}\n}",
    },
    Section {
        title: "vcs in a workspace",
        intro: "Starts [runs on push](../guides/pull-requests.md#runs-on-push).",
        schema: &schema::VCS,
        server_prefix: None,
        sample: "workspace \"a\" {\nsource \"git\" { url = \"https://git.example.com/a/b.git\" }\nvcs {\npush = true\n@\n}\n}",
    },
    Section {
        title: "pull_requests",
        intro: "In a workspace's `vcs` block. See [pull requests](../guides/pull-requests.md).",
        schema: &schema::PULL_REQUESTS,
        server_prefix: None,
        sample: "vcs \"gitea\" {\nurl = \"https://git.example.com\"\ntoken = \"a\"\n}\nworkspace \"a\" {\nsource \"git\" { url = \"https://git.example.com/a/b.git\" }\nvcs {\npull_requests {\n@\n}\n}\n}",
    },
    Section {
        title: "drift_detection",
        intro: "In a workspace. See [drift and schedules](../guides/drift-and-schedules.md).",
        schema: &schema::DRIFT_DETECTION,
        server_prefix: None,
        sample: "workspace \"a\" {\ndrift_detection {\n@\n}\n}",
    },
    Section {
        title: "schedule",
        intro: "In a workspace, with a name.",
        schema: &schema::SCHEDULE,
        server_prefix: None,
        sample: "workspace \"a\" {\nschedule \"a\" {\ncron = \"0 0 * * *\"\n@\n}\n}",
    },
    Section {
        title: "hook",
        intro: "In a workspace, with a name. See [hooks](../guides/variables.md#hooks).",
        schema: &schema::HOOK,
        server_prefix: None,
        sample: "workspace \"a\" {\nhook \"a\" {\nwhen = \"before_plan\"\ncommand = \"true\"\n@\n}\n}",
    },
];

fn crate_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn render(section: &Section) -> String {
    let mut text = format!("\n## {}\n\n", section.title);
    if !section.intro.is_empty() {
        text += &format!("{}\n\n", section.intro);
    }
    text += "| Setting | Type | Default | Purpose |\n|---|---|---|---|\n";
    for attribute in section.schema.attributes {
        let (name, [kind, default, purpose]) = (attribute.name, attribute.doc);
        assert!(!attribute.doc.contains(&""), "document `{name}` of {}", section.title);
        let needs_restart =
            section.server_prefix.is_some_and(|prefix| NEED_RESTART.contains(&&*format!("{prefix}{name}")));
        let note = if needs_restart { " (restart)" } else { "" };
        text += &format!("| `{name}`{note} | {kind} | {default} | {purpose} |\n");
    }
    if !section.schema.blocks.is_empty() {
        let names = Vec::from_iter(section.schema.blocks.iter().map(|block| format!("`{}`", block.name)));
        text += &format!("\nBlocks: {}.\n", names.join(", "));
    }
    text
}

#[test]
fn reference_is_up_to_date() {
    let file = crate_path("../../docs/reference/configuration.md");
    let text = std::fs::read_to_string(&file).unwrap();
    let (written, _) = text.split_once(MARKER).unwrap();
    let current = format!("{written}{MARKER}{}", SECTIONS.iter().map(render).collect::<String>());
    if std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
        std::fs::write(file, current).unwrap();
    } else {
        assert!(text == current, "docs/reference/configuration.md is outdated; run `just snapshots`");
    }
}

#[test]
fn documented_defaults_match_actual_defaults() {
    let load = |section: &Section, line: &str| {
        let text = format!("organization = \"acme\"\n{}\n", section.sample.replace('@', line));
        let loaded = Config::parse(&text, &crate_path("signalbox.hcl"), &SystemHost);
        loaded.unwrap_or_else(|errors| panic!("{text}{errors}")).config
    };
    let (mut verified, mut wrong) = (0, Vec::new());
    for section in SECTIONS {
        for attribute in section.schema.attributes {
            let Some(value) = attribute.doc[1].strip_prefix('`').and_then(|rest| rest.strip_suffix('`'))
            else {
                continue;
            };
            assert!(section.sample.contains('@'), "{} needs a sample", section.title);
            wrong.extend(load(section, "").changes(&load(section, &format!("{} = {value}", attribute.name))));
            verified += 1;
        }
    }
    assert_eq!(wrong, []);
    assert!(verified > 50);
}

#[test]
fn attribute_examples_parse() {
    for attribute in SECTIONS.iter().flat_map(|section| section.schema.attributes) {
        let text = format!("{} = {}", attribute.name, attribute.example);
        assert!(hcl_reader::parse(&text, text.len()).is_ok(), "{text}");
    }
}
