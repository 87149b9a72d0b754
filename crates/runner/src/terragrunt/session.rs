//! Runs Terragrunt in the current directory, with the recorder as its engine.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde::{Deserialize, Serialize};

use super::commands::{Call, Environment};
use super::edits::CACHE;
use super::error::{Error, read, unsupported};
use super::hooks::{self, Hook};
use super::recorder::{Engine, MARK, Recorder};

/// Terragrunt's variables, after `TG_` or `TERRAGRUNT_`, that select other units or engines, create resources, or provide
/// credentials and servers that are gone by the time of the apply.
const RESERVED: [&str; 14] = [
    "ALL",
    "AUTH_PROVIDER_CMD",
    "BACKEND_BOOTSTRAP",
    "CONFIG",
    "DOWNLOAD",
    "DOWNLOAD_DIR",
    "FILTER",
    "FILTER_AFFECTED",
    "GRAPH",
    "NO_AUTO_INIT",
    "PROVIDER_CACHE",
    "TFPATH",
    "TF_PATH",
    "WORKING_DIR",
];
/// These let Terragrunt read a dependency's state itself, so the recorder would not see its sensitive outputs.
const STATE_READS: [&str; 4] = [
    "TG_DEPENDENCY_FETCH_OUTPUT_FROM_STATE",
    "TERRAGRUNT_FETCH_DEPENDENCY_OUTPUT_FROM_STATE",
    "TG_EXPERIMENT_MODE",
    "TERRAGRUNT_EXPERIMENT_MODE",
];
/// Turns off Terragrunt's content store, which is otherwise in the home directory that runs share.
const NO_STORE: &str = "TG_NO_CAS";
/// The setting that Terragrunt rejects without the store.
const NEEDS_STORE: &str = "update_source_with_cas";
const ENABLED: [&str; 5] =
    ["TG_NON_INTERACTIVE", "TG_NO_AUTO_PROVIDER_CACHE_DIR", "TG_NO_AUTO_RETRY", NO_STORE, "TG_NO_TIPS"];

/// The input of the step that prepares a unit.
#[derive(Serialize, Deserialize)]
pub(crate) struct PrepareRequest {
    /// The configuration, as the step sees it.
    pub(crate) work: PathBuf,
    /// The unit's directory in it, with any links.
    #[serde(default)]
    pub(crate) unit: Option<PathBuf>,
    /// A directory for the recorder.
    pub(crate) scratch: PathBuf,
    /// Where to write [`Prepared`].
    pub(crate) result: PathBuf,
    pub(crate) engine: PathBuf,
    /// The engine's version line, such as `Terraform v1.11.4`.
    pub(crate) engine_version: Option<String>,
    pub(crate) allows_mocks: bool,
    pub(crate) destroys: bool,
    /// See [`Plan::is_single`](crate::job::Plan::is_single).
    #[serde(default)]
    pub(crate) is_single: bool,
    /// Whether Terragrunt's version has been checked.
    #[serde(default)]
    pub(crate) is_version_supported: bool,
}

impl PrepareRequest {
    /// The Terragrunt commands that the run stands for, after `init`. A plan with mocks is never applied.
    pub(super) fn commands(&self) -> Vec<&'static str> {
        let applying = if self.destroys { "destroy" } else { "apply" };
        ["plan"].into_iter().chain((!self.allows_mocks).then_some(applying)).collect()
    }
}

/// The output of the step that prepares a unit.
#[derive(Serialize, Deserialize)]
pub(super) struct Prepared {
    /// The root module, relative to the configuration.
    pub(super) root: PathBuf,
    /// The strings and numbers in the sensitive outputs of dependencies. Terragrunt passes them on without that mark.
    pub(super) secrets: Vec<String>,
}

pub(super) struct Session {
    pub(super) recorder: Recorder,
    pub(super) environment: Environment,
    /// If set, Terragrunt's messages go here instead of the log.
    pub(super) held_messages: std::cell::RefCell<Option<Vec<u8>>>,
}

/// The calls that make up a run of the unit.
#[derive(PartialEq)]
pub(super) struct Calls {
    pub(super) init: Call,
    pub(super) plan: Call,
    pub(super) apply: Option<Call>,
    pub(super) hooks: Vec<Hook>,
}

impl Session {
    pub(super) fn start(request: &PrepareRequest) -> Result<Self, Error> {
        let (program, version) = (request.engine.clone(), request.engine_version.clone());
        Self::with(&request.scratch, &Engine { program, version, unit: std::env::current_dir()? })
    }

    /// A session for a unit that reads no dependency.
    pub(super) fn without_engine(scratch: &Path) -> Result<Self, Error> {
        let version = Some("Terraform v1.11.0".to_owned());
        Self::with(scratch, &Engine { program: PathBuf::new(), version, unit: PathBuf::new() })
    }

    fn with(scratch: &Path, engine: &Engine) -> Result<Self, Error> {
        let mut environment: Environment = std::env::vars().collect();
        environment.retain(|name, value| {
            if name.ends_with("_EXPERIMENT") && (name.starts_with("TG_") || name.starts_with("TERRAGRUNT_")) {
                *value = value
                    .split(',')
                    .filter(|one| !one.contains("fetch-output-from-state"))
                    .collect::<Vec<_>>()
                    .join(",");
                return !value.is_empty();
            }
            !STATE_READS.contains(&name.as_str())
        });
        let is_reserved = |name: &&String| {
            name.strip_prefix("TG_")
                .or_else(|| name.strip_prefix("TERRAGRUNT_"))
                .is_some_and(|name| RESERVED.contains(&name))
        };
        if let Some(name) = environment.keys().find(is_reserved) {
            return Err(unsupported(name, "remove it from the workspace's environment"));
        }
        let recorder = Recorder::create(scratch, engine)?;
        environment.extend(ENABLED.map(|name| (name.to_owned(), "true".to_owned())));
        // Terragrunt spends a fifth of its startup on garbage collection.
        environment.entry("GOGC".to_owned()).or_insert_with(|| "400".to_owned());
        environment.insert("TG_TF_PATH".to_owned(), recorder.program().display().to_string());
        Ok(Self { recorder, environment, held_messages: None.into() })
    }

    /// Evaluates the configuration without running hooks. Its messages are shown only after a failure, because they recur.
    pub(super) fn render(&self) -> Result<serde_json::Value, Error> {
        let file = &self.recorder.program().with_file_name("rendered.json");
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

    /// Gives Terragrunt an empty content store, which is removed with the recorder. Returns `false` if it has one.
    pub(super) fn enable_store(&mut self) -> bool {
        let cache = self.recorder.program().with_file_name("cache");
        self.environment.insert("XDG_CACHE_HOME".to_owned(), cache.display().to_string());
        self.environment.remove(NO_STORE).is_some()
    }

    /// Generates the units of the stacks in and below a directory. Only Terragrunt sees whether a remote one needs the store.
    pub(super) fn generate(&mut self, stack: &Path) -> Result<(), Error> {
        self.held_messages.replace(Some(Vec::new()));
        let result = self.run(self.terragrunt().args(["stack", "generate"]).current_dir(stack));
        let messages = self.held_messages.take().unwrap_or_default();
        if result.is_err() && String::from_utf8_lossy(&messages).contains(NEEDS_STORE) && self.enable_store()
        {
            return self.generate(stack);
        }
        io::stderr().write_all(&messages)?;
        result
    }

    /// Records the other commands, and then the plan, so that the generated files are the plan's. Of `apply`, the call is kept
    /// if `keeps_apply` is set. Hooks are kept for the commands in `hooked`.
    pub(super) fn record(&self, keeps_apply: bool, hooked: &[&str]) -> Result<Calls, Error> {
        let from_scratch = |command| {
            // A file that an earlier evaluation generated may hold a mock, and `if_exists` may keep it.
            files::remove_tree(&std::env::current_dir()?.join(CACHE))?;
            self.recorder.take_hooks()?;
            self.record_one(command)
        };
        let (mut apply, mut hooks) = (None, Vec::new());
        for command in ["destroy", "apply"] {
            let is_kept = keeps_apply && command == "apply";
            if is_kept || hooked.contains(&command) {
                apply = is_kept.then_some(from_scratch(command)?);
                let own = |hook: &Hook| hook.command == command && hooked.contains(&command);
                hooks.extend(self.recorder.take_hooks()?.into_iter().filter(own));
            }
        }
        let plan = from_scratch("plan")?;
        let mut init = match self.recorder.init(&plan.directory)? {
            Some(init) => init,
            None => self.record_one("init")?,
        };
        // Terragrunt lists the arguments of `remote_state` in random order. The sort is stable, so later values still win.
        for values in init.arguments.split_mut(|argument| backend_key(argument).is_none()) {
            values.sort_by(|a, b| backend_key(a).cmp(&backend_key(b)));
        }
        hooks.extend(self.recorder.take_hooks()?);
        Ok(Calls { init, plan, apply, hooks })
    }

    pub(super) fn record_one(&self, command: &str) -> Result<Call, Error> {
        let result = self.run(self.terragrunt().args(["run", "--", command, MARK]));
        let call = self.recorder.take_marked()?;
        result?;
        call.ok_or_else(|| Error::NotRun(command.to_owned()))
    }

    fn run(&self, command: &mut Command) -> Result<(), Error> {
        let mut child = command.stderr(Stdio::piped()).spawn().map_err(Error::Start)?;
        for line in child.stderr.take().into_iter().flat_map(|messages| BufReader::new(messages).split(b'\n'))
        {
            let line = [line?, vec![b'\n']].concat();
            let line = hooks::without_recorder(line);
            match &mut *self.held_messages.borrow_mut() {
                // Most hooks are only recorded here, and named again when they run.
                _ if String::from_utf8_lossy(&line).contains("Executing hook: ") => {}
                Some(held) => held.extend(line),
                None => io::stderr().write_all(&line)?,
            }
        }
        child.wait()?.success().then_some(()).ok_or(Error::Failed)
    }

    fn terragrunt(&self) -> Command {
        let mut command = Command::new("terragrunt");
        command.env_clear().envs(&self.environment);
        command
    }
}

fn backend_key(argument: &str) -> Option<&str> {
    Some(argument.strip_prefix("-backend-config=")?.split_once('=')?.0)
}
