//! Runs Terragrunt in the current directory, with the recorder as its engine.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::{Deserialize, Serialize};

use super::commands::{CACHE, Call, Environment};
use super::error::{Error, read, unsupported};
use super::recorder::{Engine, MARK, Recorder};
use super::rendered::Rendered;

/// Terragrunt's variables, after `TG_` or `TERRAGRUNT_`, that select other units or engines, create resources, or provide
/// credentials and servers that are gone by the time of the apply.
const RESERVED: [&str; 16] = [
    "ALL",
    "AUTH_PROVIDER_CMD",
    "BACKEND_BOOTSTRAP",
    "CONFIG",
    "DOWNLOAD",
    "DOWNLOAD_DIR",
    "FILTER",
    "FILTER_AFFECTED",
    "GRAPH",
    "IAM_ASSUME_ROLE",
    "IAM_ROLE",
    "NO_AUTO_INIT",
    "PROVIDER_CACHE",
    "TFPATH",
    "TF_PATH",
    "WORKING_DIR",
];
const ENABLED: [&str; 5] =
    ["TG_NON_INTERACTIVE", "TG_NO_AUTO_PROVIDER_CACHE_DIR", "TG_NO_AUTO_RETRY", "TG_NO_CAS", "TG_NO_TIPS"];

/// The input of the step that prepares a unit.
#[derive(Serialize, Deserialize)]
pub(crate) struct PrepareRequest {
    /// The configuration, as the step sees it.
    pub(crate) work: PathBuf,
    /// A directory for the recorder.
    pub(crate) scratch: PathBuf,
    /// Where to write [`Prepared`].
    pub(crate) result: PathBuf,
    pub(crate) engine: PathBuf,
    /// The engine's version line, such as `Terraform v1.11.4`.
    pub(crate) engine_version: Option<String>,
    pub(crate) allows_mocks: bool,
    pub(crate) destroys: bool,
}

/// The output of the step that prepares a unit.
#[derive(Serialize, Deserialize)]
pub(super) struct Prepared {
    /// The root module, relative to the configuration.
    pub(super) root: PathBuf,
    /// The sensitive strings among the outputs of dependencies. Terragrunt passes them on without that mark.
    pub(super) secrets: Vec<String>,
}

pub(super) struct Session {
    pub(super) recorder: Recorder,
    pub(super) environment: Environment,
}

/// The calls that make up a run of the unit.
#[derive(PartialEq)]
pub(super) struct Calls {
    pub(super) init: Call,
    pub(super) plan: Call,
    pub(super) apply: Option<Call>,
}

impl Session {
    pub(super) fn start(request: &PrepareRequest) -> Result<Self, Error> {
        let mut environment: Environment = std::env::vars().collect();
        let is_reserved = |name: &&String| {
            name.strip_prefix("TG_")
                .or_else(|| name.strip_prefix("TERRAGRUNT_"))
                .is_some_and(|name| RESERVED.contains(&name))
        };
        if let Some(name) = environment.keys().find(is_reserved) {
            return Err(unsupported(name, "remove it from the workspace's environment"));
        }
        let engine = Engine { program: request.engine.clone(), version: request.engine_version.clone() };
        let recorder = Recorder::create(&request.scratch, &engine)?;
        environment.extend(ENABLED.map(|name| (name.to_owned(), "true".to_owned())));
        // Terragrunt spends a fifth of its startup on garbage collection.
        environment.entry("GOGC".to_owned()).or_insert_with(|| "400".to_owned());
        environment.insert("TG_TF_PATH".to_owned(), recorder.program().display().to_string());
        Ok(Self { recorder, environment })
    }

    /// Evaluates the configuration without running hooks. Its messages are shown only after a failure, because they recur.
    pub(super) fn render(&self, file: &Path) -> Result<Rendered, Error> {
        let output = self
            .terragrunt()
            .args(["render", "--json", "--write", "--out"])
            .arg(file)
            .output()
            .map_err(Error::Start)?;
        if !output.status.success() {
            io::stderr().write_all(&output.stderr)?;
            return Err(Error::Failed);
        }
        read(file)
    }

    /// The plan is recorded last, so that the generated files are the plan's.
    pub(super) fn record(&self, with_apply: bool) -> Result<Calls, Error> {
        let from_scratch = |command| {
            // A file that an earlier evaluation generated may hold a mock, and `if_exists` may keep it.
            files::remove_tree(&std::env::current_dir()?.join(CACHE))?;
            self.record_one(command)
        };
        let apply = with_apply.then(|| from_scratch("apply")).transpose()?;
        let plan = from_scratch("plan")?;
        let mut init = match self.recorder.init(&plan.directory)? {
            Some(init) => init,
            None => self.record_one("init")?,
        };
        // Terragrunt lists the arguments of `remote_state` in random order. The sort is stable, so later values still win.
        for values in init.arguments.split_mut(|argument| backend_key(argument).is_none()) {
            values.sort_by(|a, b| backend_key(a).cmp(&backend_key(b)));
        }
        Ok(Calls { init, plan, apply })
    }

    fn record_one(&self, command: &str) -> Result<Call, Error> {
        let status = self.terragrunt().args(["run", "--", command, MARK]).status().map_err(Error::Start)?;
        let call = self.recorder.take_marked()?;
        if !status.success() {
            return Err(Error::Failed);
        }
        call.ok_or_else(|| Error::NotRun(command.to_owned()))
    }

    fn terragrunt(&self) -> Command {
        let mut command = Command::new("terragrunt");
        command.envs(&self.environment);
        command
    }
}

fn backend_key(argument: &str) -> Option<&str> {
    Some(argument.strip_prefix("-backend-config=")?.split_once('=')?.0)
}
