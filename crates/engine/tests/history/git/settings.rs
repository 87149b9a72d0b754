//! The workspaces, and the config file that declares them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use config::{Config, SystemHost, TokenDigest};

/// Part of every secret.
pub const SECRET: &str = "s3cret";
pub const FULL_CREDENTIALS: &str = "s3cret-full";
pub const WEAK_CREDENTIALS: &str = "s3cret-weak";

/// The test workspaces, each with its own directory. The first four form a dependency diamond, and `Prod` follows tags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Workspace {
    Net,
    Db,
    App,
    Web,
    Prod,
}

impl Workspace {
    pub const fn name(self) -> &'static str {
        ["net", "db", "app", "web", "prod"][self as usize]
    }
}

/// Which auto-apply settings are on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Manual,
    Auto,
    Reviewed,
    AutoAndReviewed,
}

impl Mode {
    pub const fn needs_review(self) -> bool {
        matches!(self, Self::Reviewed | Self::AutoAndReviewed)
    }
}

/// How workspaces name their parents in the diamond.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Link {
    Independent,
    DependsOn,
    Triggers,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    Supersede,
    Policies,
    DistrustBots,
    NoConnection,
}

/// A Git history's configuration.
#[derive(Debug, Clone)]
pub struct Settings {
    pub workspaces: BTreeMap<Workspace, Mode>,
    pub link: Link,
    pub features: Vec<Feature>,
    /// How often the sensitive variable has changed.
    pub rotations: u32,
}

impl Settings {
    pub fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    pub fn parents(&self, workspace: Workspace) -> Vec<Workspace> {
        let mut parents = match workspace {
            Workspace::Net | Workspace::Prod => vec![],
            Workspace::Db | Workspace::App => vec![Workspace::Net],
            Workspace::Web => vec![Workspace::Db, Workspace::App],
        };
        parents.retain(|parent| self.link != Link::Independent && self.workspaces.contains_key(parent));
        parents
    }

    pub fn ancestors(&self, workspace: Workspace) -> BTreeSet<Workspace> {
        let parents = self.parents(workspace).into_iter();
        parents.flat_map(|parent| self.ancestors(parent).into_iter().chain([parent])).collect()
    }

    pub fn config(&self, root: &Path) -> Arc<Config> {
        let (data_dir, owner) = (root.join("data"), TokenDigest::of("owner"));
        let mut text = format!(
            r#"
            server {{
              data_dir            = {data_dir:?}
              isolation           = "off"
              min_free_space      = "1 MiB"
              max_concurrent_runs = 32
            }}
            organization = "acme"
            team "owners" {{ members = ["owner"] }}
            user "owner" {{ token_sha256 = "{owner}" }}
            "#
        );
        if !self.has(Feature::NoConnection) {
            text += &format!(
                "vcs \"gitea\" {{\nurl = \"https://forge.invalid\"\ntoken = \"{SECRET}-token\"\n}}\n"
            );
        }
        if self.has(Feature::Policies) {
            let names = Vec::from_iter(self.workspaces.keys().map(|workspace| workspace.name()));
            text += &format!("policy_set \"rules\" {{\npath = \"policies\"\nworkspaces = {names:?}\n}}\n");
        }
        text.extend(self.workspaces.iter().map(|(workspace, mode)| self.block(*workspace, *mode)));
        Arc::new(Config::parse(&text, &root.join("signalbox.hcl"), &SystemHost).unwrap().config)
    }

    pub fn plans_pull_requests(&self, workspace: Workspace) -> bool {
        workspace != Workspace::Prod && !self.has(Feature::NoConnection)
    }

    fn block(&self, workspace: Workspace, mode: Mode) -> String {
        let (name, rotations) = (workspace.name(), self.rotations);
        let auto_apply = matches!(mode, Mode::Auto | Mode::AutoAndReviewed);
        let parents = Vec::from_iter(self.parents(workspace).into_iter().map(Workspace::name));
        let link = if self.link == Link::DependsOn { "depends_on" } else { "run_triggers" };
        let mut vcs =
            String::from(if workspace == Workspace::Prod { "tags = [\"v*\"]\n" } else { "push = true\n" });
        if self.has(Feature::Supersede) {
            vcs += "supersede = true\n";
        }
        if self.plans_pull_requests(workspace) {
            vcs += &format!("auto_apply_reviewed = {}\npull_requests {{\n", mode.needs_review());
            if self.has(Feature::DistrustBots) {
                vcs += "untrusted_authors = [\"*[bot]\"]\nuntrusted_branches = [\"renovate/*\"]\n";
            }
            vcs += &format!("sensitive_environment = {{ CREDENTIALS = {WEAK_CREDENTIALS:?} }}\n}}");
        }
        format!(
            r#"
            workspace "{name}" {{
              source "git" {{
                url  = "https://forge.invalid/acme/infra.git"
                ref  = "main"
                path = "{name}"
              }}
              auto_apply            = {auto_apply}
              sensitive_environment = {{ CREDENTIALS = "{FULL_CREDENTIALS}" }}
              sensitive_variables   = {{ key = "{SECRET}-key-{rotations}" }}
              {link} = {parents:?}
              vcs {{
                {vcs}
              }}
            }}
            "#
        )
    }
}
