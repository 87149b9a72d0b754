//! The program that Terragrunt calls as its engine. It reads the outputs of dependencies, and only records other commands.

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Output};
use std::{env, fs};

use base64::Engine as _;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use source_fetch::Dialect;

use super::commands::Call;
use super::edits::CACHE;
use super::error::{Error, exit_code, read, unsupported};
use super::hooks::{self, Hook, Point};
use crate::run_files::{create_directory, read_json, write_private};

/// The file name under which this binary is the recorder.
pub const RECORDER: &str = "signalbox-recorder";
/// Marks Signalbox's own command, as opposed to one that a hook runs.
pub(super) const MARK: &str = "-signalbox-record";
/// The file for [`Call::null_inputs`].
pub(super) const NULL_INPUTS: &str = ".terragrunt-null-vars.auto.tfvars.json";

/// The directory with the recorder's link and its files.
pub(super) struct Recorder(PathBuf);

#[derive(Serialize, Deserialize)]
pub(super) struct Engine {
    pub(super) program: PathBuf,
    /// The first line that `-version` prints, if it is known.
    pub(super) version: Option<String>,
    /// The unit that is being prepared.
    pub(super) unit: PathBuf,
}

/// The result of `output -json` for a dependency. Holds secrets.
#[derive(Serialize, Deserialize)]
pub(super) struct Outputs {
    pub(super) directory: PathBuf,
    json: String,
}

impl Outputs {
    pub(super) fn parse(&self) -> Map<String, Value> {
        serde_json::from_str(&self.json).unwrap_or_default()
    }
}

/// Runs the recorder that was started through `link`.
pub fn run_recorder(link: &Path, arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let mut arguments = arguments.map(|argument| argument.to_string_lossy().into_owned());
    let command = arguments.next().unwrap_or_default();
    exit_code(Recorder(link.with_file_name("")).handle(&command, arguments.collect()))
}

impl Recorder {
    pub(super) fn create(directory: &Path, engine: &Engine) -> Result<Self, Error> {
        let recorder = Self(directory.to_owned());
        files::remove_tree(directory)?;
        ["outputs", "no-providers"].iter().try_for_each(|name| create_directory(&directory.join(name)))?;
        write_private(&directory.join("engine"), engine)?;
        // This path still leads to the running binary after an upgrade has replaced its file.
        std::os::unix::fs::symlink(fs::canonicalize("/proc/self")?.join("exe"), recorder.program())?;
        Ok(recorder)
    }

    pub(super) fn program(&self) -> PathBuf {
        self.0.join(RECORDER)
    }

    /// Removes and returns the marked call.
    pub(super) fn take_marked(&self) -> Result<Option<Call>, Error> {
        let path = self.0.join("marked");
        let call = read_json(&path)?;
        files::remove(&path)?;
        Ok(call)
    }

    /// Removes and returns the hooks that were recorded, in order.
    pub(super) fn take_hooks(&self) -> Result<Vec<Hook>, Error> {
        let path = self.0.join("hooks");
        let hooks = read_json(&path)?;
        files::remove(&path)?;
        Ok(hooks.unwrap_or_default())
    }

    /// Records a hook of the unit for its stage. Runs one that belongs to the preparation, or to a dependency.
    fn hook(&self, arguments: &[String]) -> Result<(), Error> {
        let [point, unit, execute @ ..] = arguments else { return Err(Error::Failed) };
        let (Some(point), [program, arguments @ ..]) = (Point::parse(point), execute) else {
            return Err(Error::Failed);
        };
        let [command, name] =
            ["TG_CTX_COMMAND", "TG_CTX_HOOK_NAME"].map(|name| env::var(name).unwrap_or_default());
        if !point.is_deferred(&command)
            || fs::canonicalize(unit)? != read::<Engine>(&self.0.join("engine"))?.unit
        {
            return Err(Command::new(program).args(arguments).exec().into());
        }
        let (execute, directory) = (execute.to_vec(), Some(env::current_dir()?));
        let mut all = self.take_hooks()?;
        all.push(Hook {
            point,
            command,
            name,
            execute,
            directory,
            runs_on_error: false,
            is_quiet: false,
            on_errors: Vec::new(),
        });
        Ok(write_private(&self.0.join("hooks"), &all)?)
    }

    /// The last call of `init` in a directory.
    pub(super) fn init(&self, directory: &Path) -> Result<Option<Call>, Error> {
        Ok(read_json(&self.init_file(directory))?)
    }

    /// The outputs that have been read so far.
    pub(super) fn outputs(&self) -> Result<Vec<Outputs>, Error> {
        fs::read_dir(self.0.join("outputs"))?.map(|entry| read(&entry?.path())).collect()
    }

    fn init_file(&self, directory: &Path) -> PathBuf {
        self.0.join("init").join(digest(directory.as_os_str().as_encoded_bytes()))
    }

    fn handle(&self, command: &str, mut arguments: Vec<String>) -> Result<(), Error> {
        if command == hooks::RECORD {
            return self.hook(&arguments);
        }
        let is_marked = arguments.iter().any(|argument| argument == MARK);
        arguments.retain(|argument| argument != MARK);
        let call = Call {
            directory: env::current_dir()?,
            arguments,
            environment: env::vars().collect(),
            null_inputs: fs::read_to_string(NULL_INPUTS).ok(),
        };
        let engine: Engine = read(&self.0.join("engine"))?;
        let answer = match command {
            _ if is_marked => return Ok(write_private(&self.0.join("marked"), &call)?),
            // Only the next command shows whether it belongs to the unit or to a dependency.
            "init" => return Ok(write_private(&self.init_file(&call.directory), &call)?),
            "output" => self.output(&engine, &call)?,
            "-version" | "--version" | "version" => match &engine.version {
                Some(version) if call.arguments.is_empty() => format!("{version}\n"),
                _ => printed(engine.run(command, &call, &[])?)?,
            },
            _ => {
                return Err(unsupported(
                    format!("running `{command:.40}` from a hook"),
                    "use a `hook` block in the workspace instead",
                ));
            }
        };
        Ok(io::stdout().write_all(answer.as_bytes())?)
    }

    /// Each dependency is read once, so that all of Terragrunt's evaluations see the same outputs.
    fn output(&self, engine: &Engine, call: &Call) -> Result<String, Error> {
        let file = self.0.join("outputs").join(state_key(call)?);
        if let Some(Outputs { json, .. }) = read_json(&file)? {
            return Ok(json);
        }
        let output = match self.init(&call.directory)? {
            Some(init) => self.initialize_and_read(engine, &init, call)?,
            None => engine.run("output", call, &[])?,
        };
        let outputs = Outputs { directory: call.directory.clone(), json: printed(output)? };
        write_private(&file, &outputs)?;
        Ok(outputs.json)
    }

    /// Outputs need no providers. `init` sets up the backend before it fails to find them, which saves their download.
    fn initialize_and_read(&self, engine: &Engine, init: &Call, call: &Call) -> Result<Output, Error> {
        let lock_file = Path::new(".terraform.lock.hcl");
        let locks = fs::read(lock_file).ok();
        files::remove(lock_file)?;
        engine.run("init", init, &[format!("-plugin-dir={}", self.0.join("no-providers").display())])?;
        let mut output = engine.run("output", call, &[])?;
        locks.map(|locks| fs::write(lock_file, locks)).transpose()?;
        if !output.status.success() {
            files::remove_tree(".terraform".as_ref())?;
            io::stderr().write_all(&engine.run("init", init, &[])?.stderr)?;
            output = engine.run("output", call, &[])?;
        }
        files::remove_tree(".terraform".as_ref())?;
        Ok(output)
    }
}

impl Engine {
    fn run(&self, command: &str, call: &Call, options: &[String]) -> io::Result<Output> {
        Command::new(&self.program)
            .arg(command)
            .args(options)
            .args(&call.arguments)
            .env_clear()
            .envs(&call.environment)
            .output()
    }
}

/// The standard output of a successful command.
fn printed(output: Output) -> Result<String, Error> {
    io::stderr().write_all(&output.stderr)?;
    if !output.status.success() {
        return Err(io::Error::other(format!("the engine failed ({})", output.status)).into());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns a cache key for the state that `call` reads. Terragrunt uses either a dependency's module, or a randomly
/// named directory with only a backend.
fn state_key(call: &Call) -> io::Result<String> {
    let parent = call.directory.parent().filter(|parent| parent.ends_with(CACHE));
    let mut key = serde_json::to_vec(&(
        parent.unwrap_or(&call.directory),
        &call.arguments,
        call.environment.get("TF_WORKSPACE"),
    ))?;
    for name in source_fetch::terraform_files(&call.directory, Dialect::OpenTofu)? {
        key.extend(fs::read(name)?);
    }
    Ok(digest(&key))
}

fn digest(bytes: &[u8]) -> String {
    base64::engine::general_purpose::URL_SAFE_NO_PAD
        .encode(ring::digest::digest(&ring::digest::SHA256, bytes))
}
