//! Builds the config file and the sources of a [`World`].

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use client::Run;
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;

use super::{Daemon, Gate, World, auto_apply, token};

/// A builder for a [`World`]'s config file and workspace sources.
pub struct Setup {
    dir: TempDir,
    server: Vec<String>,
    blocks: Vec<String>,
}

/// A builder for a `workspace` block.
pub struct Workspace {
    name: String,
    /// Whether the workspace has a source. Otherwise, configurations are uploaded.
    source: bool,
    settings: Vec<String>,
}

impl Workspace {
    /// Adds an HCL setting to the block.
    #[must_use]
    pub fn with(mut self, setting: &str) -> Self {
        self.settings.push(setting.to_owned());
        self
    }
}

const SHARED: &str = "shared";
const USERS: [&str; 6] = ["owner", "operator", "planner", "reader", "admin", "stranger"];

impl Setup {
    pub fn new() -> Self {
        let dir = tempfile::Builder::new().prefix("signalbox-").tempdir().expect("a temporary directory");
        let mut blocks = vec!["organization = \"acme\"".to_owned()];
        for user in USERS {
            let digest = Sha256::digest(token(user)).iter().fold(String::new(), |mut hex, byte| {
                let _ = write!(hex, "{byte:02x}");
                hex
            });
            blocks.push(format!("user {user:?} {{\n  token_sha256 = {digest:?}\n}}"));
        }
        for (team, member) in [
            ("owners", "owner"),
            ("operators", "operator"),
            ("planners", "planner"),
            ("readers", "reader"),
            ("admins", "admin"),
        ] {
            blocks.push(format!("team {team:?} {{\n  members = [{member:?}]\n}}"));
        }
        std::fs::create_dir(dir.path().join("home")).expect("a home");
        std::fs::create_dir(dir.path().join(SHARED)).expect("a directory");
        Self { dir, server: Vec::new(), blocks }
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// A file that runs can create. Without user namespaces, they cannot create one beside the data directory.
    pub fn shared(&self, name: &str) -> PathBuf {
        self.path().join(SHARED).join(name)
    }

    pub fn gate(&self, name: &str) -> Gate {
        Gate::new(&self.path().join(SHARED), name)
    }

    /// Adds an HCL setting to the `server` block.
    #[must_use]
    pub fn server(mut self, setting: &str) -> Self {
        self.server.push(setting.to_owned());
        self
    }

    /// Adds a workspace whose source directory contains `main_tf`.
    #[must_use]
    pub fn workspace(self, name: &str, main_tf: &str) -> Self {
        self.workspace_with(name, main_tf, |workspace| workspace)
    }

    /// Starts a world with an apply in progress: `terraform_data.first` exists, and `terraform_data.second` is blocked
    /// at the gate.
    pub async fn applying(self) -> (World, Run, Gate) {
        let gate = self.gate("apply");
        let world = self.workspace("net", &super::terraform::gated_apply(&gate)).start();
        let run = world.queue_as("operator", "net", auto_apply()).await;
        gate.reached().await;
        (world, run, gate)
    }

    /// Like [`Self::workspace`], with extra settings.
    #[must_use]
    pub fn workspace_with(
        mut self,
        name: &str,
        main_tf: &str,
        settings: impl FnOnce(Workspace) -> Workspace,
    ) -> Self {
        let source = self.path().join("sources").join(name);
        std::fs::create_dir_all(&source).expect("a source");
        std::fs::write(source.join("main.tf"), main_tf).expect("a configuration");
        let workspace = settings(Workspace { name: name.to_owned(), source: true, settings: Vec::new() });
        self.blocks.push(workspace_block(&workspace));
        self
    }

    /// Adds a workspace whose configurations are uploaded.
    #[must_use]
    pub fn workspace_without_source(mut self, name: &str) -> Self {
        let workspace = Workspace { name: name.to_owned(), source: false, settings: Vec::new() };
        self.blocks.push(workspace_block(&workspace));
        self
    }

    /// Adds a workspace whose Terraform binary is a wrapper that runs `script`, then `exec terraform "$@"`.
    #[must_use]
    pub fn workspace_with_script(self, name: &str, main_tf: &str, script: &str) -> Self {
        self.workspace_with_script_and(name, main_tf, script, |workspace| workspace)
    }

    /// Like [`Self::workspace_with_script`], with extra settings.
    #[must_use]
    pub fn workspace_with_script_and(
        self,
        name: &str,
        main_tf: &str,
        script: &str,
        settings: impl FnOnce(Workspace) -> Workspace,
    ) -> Self {
        use std::os::unix::fs::PermissionsExt as _;
        let path = self.path().join(format!("terraform-{name}"));
        std::fs::write(&path, format!("#!/bin/sh\n{script}\nexec terraform \"$@\"\n")).expect("a script");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).expect("executable");
        let setting = format!("terraform = {path:?}");
        self.workspace_with(name, main_tf, |workspace| settings(workspace.with(&setting)))
    }

    /// Adds a Rego policy set for the matching workspaces.
    #[must_use]
    pub fn policy_set(self, name: &str, workspaces: &str, policies: &str, rego: &str) -> Self {
        self.policy_set_of(name, workspaces, "", &[("policies.hcl", policies), ("policy.rego", rego)])
    }

    /// Adds a policy set of `files` for the matching workspaces, with an extra HCL `setting`.
    #[must_use]
    pub fn policy_set_of(
        mut self,
        name: &str,
        workspaces: &str,
        setting: &str,
        files: &[(&str, &str)],
    ) -> Self {
        let path = self.path().join("policies").join(name);
        for (file, text) in files {
            let file = path.join(file);
            std::fs::create_dir_all(file.parent().expect("a parent")).expect("a folder");
            std::fs::write(file, text).expect("a file of a policy set");
        }
        self.blocks.push(format!(
            "policy_set {name:?} {{\n  path = {path:?}\n  workspaces = [{workspaces:?}]\n  {setting}\n}}"
        ));
        self
    }

    /// Adds raw HCL to the config file.
    #[must_use]
    pub fn block(mut self, block: &str) -> Self {
        self.blocks.push(block.to_owned());
        self
    }

    /// Writes the config file.
    pub fn write(&self) {
        let config = self.path().join("signalbox.hcl");
        std::fs::write(config, self.config()).expect("a config file");
    }

    fn config(&self) -> String {
        let mut server = vec![format!("data_dir = {:?}", self.path().join("data"))];
        let names = |setting: &str| setting.split('=').next().unwrap_or_default().trim().to_owned();
        for default in [
            "listen = \"127.0.0.1:0\"",
            "cancel_grace = \"30s\"",
            "force_cancel_after = \"100ms\"",
            "max_concurrent_runs = 8",
            "min_free_space = \"1 MiB\"",
        ]
        .map(str::to_owned)
        {
            if !self.server.iter().any(|setting| names(setting) == names(&default)) {
                server.push(default);
            }
        }
        if !self.server.iter().any(|setting| names(setting) == "writable_paths") {
            server.push(format!("writable_paths = [{:?}]", self.path()));
        }
        server.extend(self.server.iter().cloned());
        let indented: String = server.iter().map(|setting| format!("  {setting}\n")).collect();
        format!("server {{\n{indented}}}\n\n{}\n", self.blocks.join("\n\n"))
    }

    /// Starts the daemon as an unprivileged user.
    pub fn start_as_nobody(self) -> World {
        self.write();
        let daemon = Daemon::start_as_nobody(&self.path().join("signalbox.hcl"), &self.path().join("home"));
        World { dir: self.dir, daemon: Some(daemon) }
    }

    /// Builds the world without starting its daemon.
    pub fn build(self) -> World {
        self.write();
        World { dir: self.dir, daemon: None }
    }

    /// Starts the daemon.
    pub fn start(self) -> World {
        self.start_with_env(&[])
    }

    /// Starts the daemon with extra environment variables.
    pub fn start_with_env(self, environment: &[(&str, &str)]) -> World {
        self.write();
        let (config, home) = (self.path().join("signalbox.hcl"), self.path().join("home"));
        World { daemon: Some(Daemon::start_with_env(&config, &home, environment)), dir: self.dir }
    }
}

fn workspace_block(workspace: &Workspace) -> String {
    let name = &workspace.name;
    let mut settings = String::new();
    if workspace.source {
        let _ = writeln!(settings, "  source \"directory\" {{\n    path = \"./sources/{name}\"\n  }}");
    }
    for setting in &workspace.settings {
        let _ = writeln!(settings, "  {setting}");
    }
    format!(
        "workspace {name:?} {{\n{settings}  access = {{\n    operators = \"write\"\n    planners = \"plan\"\n    \
         readers = \"read\"\n    admins = \"admin\"\n  }}\n}}"
    )
}

/// A workspace's `hook` block, named after its moment.
pub fn hook(when: &str, command: &str) -> String {
    format!("hook {when:?} {{\nwhen = {when:?}\ncommand = {command:?}\n}}\n")
}
