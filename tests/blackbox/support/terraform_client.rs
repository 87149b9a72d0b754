//! Runs the Terraform CLI against a test daemon.

use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};

use client::{Run, RunFilter};

use super::{Terminal, WAIT_TIMEOUT, World};

/// The type of block that connects a configuration to the daemon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Block {
    Cloud,
    Remote,
}

impl Block {
    /// Renders the block, with `workspaces` as the body of its `workspaces` block.
    fn text(self, host: &str, workspaces: &str) -> String {
        let head = match self {
            Self::Cloud => "cloud",
            Self::Remote => "backend \"remote\"",
        };
        format!(
            "terraform {{\n  {head} {{\n    hostname     = \"{host}\"\n    organization = \"acme\"\n    workspaces {{\n      \
             {workspaces}\n    }}\n  }}\n}}\n"
        )
    }
}

/// A user's working directory and home for running the Terraform CLI.
pub struct TerraformClient {
    directory: PathBuf,
    home: PathBuf,
}

/// The result of a Terraform command.
#[derive(Debug)]
pub struct CommandOutput {
    pub status: ExitStatus,
    /// Combined stdout and stderr, without colours.
    pub output: String,
}

impl CommandOutput {
    /// Asserts the exit code and returns the output.
    #[track_caller]
    pub fn exits(self, code: i32) -> String {
        assert_eq!(self.status.code(), Some(code), "{}", self.output);
        self.output
    }
}

impl TerraformClient {
    /// Creates a directory with `main` and a backend block for `workspaces`. Does not run `terraform init`.
    pub fn new(world: &World, user: &str, block: Block, workspaces: &str, main: &str) -> Self {
        let place = tempfile::Builder::new().prefix("desk-").tempdir_in(world.path()).expect("a directory");
        let home = place.keep();
        let directory = home.join("infra");
        std::fs::create_dir(&directory).expect("a directory");
        let told = world.cli(user).arg("login-config").output().expect("signalbox");
        assert!(told.status.success(), "{}", String::from_utf8_lossy(&told.stderr));
        let config = ["disable_checkpoint = true\n".as_bytes(), &told.stdout].concat();
        std::fs::write(home.join("terraformrc"), config).expect("a file");
        let host = world.daemon().address.strip_prefix("http://").expect("an address");
        let desk = Self { directory, home };
        desk.write("backend.tf", &block.text(host, workspaces));
        desk.write("main.tf", main);
        desk
    }

    /// Creates a directory and initializes it for the workspace `net`, as `operator`.
    pub async fn init_net(world: &World, block: Block, main: &str) -> Self {
        let desk = Self::new(world, "operator", block, "name = \"net\"", main);
        desk.terraform(&["init"]).await.exits(0);
        desk
    }

    pub fn write(&self, name: &str, text: &str) {
        std::fs::write(self.directory.join(name), text).expect("a file");
    }

    pub fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.directory.join(name)).expect("a file")
    }

    fn command(&self, arguments: &[&str]) -> std::process::Command {
        let mut command = std::process::Command::new("terraform");
        command
            .args(arguments)
            .current_dir(&self.directory)
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .env("HOME", &self.home)
            .env("TF_CLI_CONFIG_FILE", self.home.join("terraformrc"));
        command
    }

    /// Runs Terraform to completion, without stdin.
    pub async fn terraform(&self, arguments: &[&str]) -> CommandOutput {
        let mut command = tokio::process::Command::from(self.command(arguments));
        command.stdin(Stdio::null());
        let output = tokio::time::timeout(*WAIT_TIMEOUT, command.output()).await;
        let output =
            output.unwrap_or_else(|_| panic!("terraform {arguments:?} does not end")).expect("terraform");
        let words = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        CommandOutput { status: output.status, output: text::without_colours(&words) }
    }

    /// Starts Terraform in a pseudo-terminal.
    pub fn at_terminal(&self, arguments: &[&str]) -> Terminal {
        Terminal::start(self.command(arguments))
    }
}

/// Returns the organization's newest run of any kind.
pub async fn newest(world: &World) -> Run {
    let runs = world.client("owner").runs(&RunFilter::default(), 1, 1).await.expect("the runs");
    runs.items.into_iter().next().expect("there is a run")
}
