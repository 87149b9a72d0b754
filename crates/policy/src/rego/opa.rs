//! Evaluates a set with an `opa` executable that the operator names.
//!
//! OPA is a child of the policy check, so it has the same confinement and memory limit, and ends with it. It gets a
//! private copy of the files that the embedded engine would load, and no built-in function that uses the network.

use std::{
    fs::{self, File},
    io::{self, Read, Seek, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use regorus::Value;
use serde_json::json;
use tempfile::TempDir;

use super::{
    builtins::NETWORK_FUNCTIONS,
    data::is_data_file,
    manifest::RegoVersion,
    source::{self, SourceFile},
    value::{entries, from_json, show},
};
use crate::{Diagnostic, Input};

/// The time limit of each command that loads a set.
const LOAD_TIME: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
const MAX_OUTPUT_BYTES: u64 = 64 << 20;

/// An error from running OPA.
#[derive(Debug, thiserror::Error)]
pub(super) enum OpaError {
    #[error("cannot start it: {0}; install OPA 1.0 or later there, or correct `opa` in the policy_set block")]
    Start(io::Error),
    #[error("cannot exchange files with it: {0}")]
    Files(#[from] io::Error),
    #[error("it did not finish in time")]
    OutOfTime,
    #[error("it wrote more than {MAX_OUTPUT_BYTES} bytes")]
    TooMuchOutput,
    #[error("its output is not what OPA 1.0 or later prints")]
    Output,
    #[error("{0}")]
    Failed(String),
}

/// A set that OPA has compiled without errors.
pub(super) struct Opa {
    pub(super) program: PathBuf,
    /// Contains `bundle/` and `capabilities.json`.
    directory: TempDir,
}

impl Opa {
    pub(super) fn load(
        program: &Path,
        files: &[SourceFile],
        version: Option<RegoVersion>,
    ) -> Result<Self, Diagnostic> {
        let load = || {
            let directory = tempfile::Builder::new().prefix("signalbox-opa-").tempdir()?;
            let opa = Self { program: program.to_owned(), directory };
            opa.write_bundle(files, version)?;
            opa.write_capabilities()?;
            let check = ["check", "--bundle", "--format=json", "--capabilities=../capabilities.json", "."];
            opa.run(&check, Stdio::null(), LOAD_TIME, &mut Vec::new())?;
            Ok(opa)
        };
        load().map_err(|error: OpaError| Diagnostic::of_file("", format!("{}: {error}", program.display())))
    }

    fn bundle(&self) -> PathBuf {
        self.directory.path().join("bundle")
    }

    fn write_bundle(&self, files: &[SourceFile], version: Option<RegoVersion>) -> io::Result<()> {
        let bundle = self.bundle();
        let mut versions = serde_json::Map::new();
        for file in files {
            let path = bundle.join(&file.path);
            fs::create_dir_all(path.parent().unwrap_or(&bundle))?;
            fs::write(path, &file.text)?;
            if !is_data_file(&file.name) && version.is_none() && source::is_only_v0(file) {
                // The keys are globs.
                let escaped = file
                    .path
                    .chars()
                    .flat_map(|c| "*?\\[]{}".contains(c).then_some('\\').into_iter().chain([c]));
                versions.insert(format!("/{}", escaped.collect::<String>()), 0.into());
            }
        }
        let default = u8::from(version != Some(RegoVersion::V0));
        fs::write(
            bundle.join(".manifest"),
            json!({"rego_version": default, "file_rego_versions": versions}).to_string(),
        )
    }

    fn capabilities(&self, v0: &str) -> Result<serde_json::Value, OpaError> {
        let output =
            self.run(&["capabilities", "--current", v0], Stdio::null(), LOAD_TIME, &mut Vec::new())?;
        serde_json::from_str(&output).map_err(|_| OpaError::Output)
    }

    /// Allows the syntax of both versions of Rego, and no use of the network.
    fn write_capabilities(&self) -> Result<(), OpaError> {
        let mut capabilities = self.capabilities("--v0-compatible=true")?;
        let v1 = self.capabilities("--v0-compatible=false")?;
        let features = capabilities.get_mut("features").and_then(serde_json::Value::as_array_mut);
        features.ok_or(OpaError::Output)?.extend(v1["features"].as_array().into_iter().flatten().cloned());
        let builtins = capabilities.get_mut("builtins").and_then(serde_json::Value::as_array_mut);
        builtins
            .ok_or(OpaError::Output)?
            .retain(|builtin| !NETWORK_FUNCTIONS.iter().any(|name| builtin["name"] == *name));
        // A JSON schema can refer to a URL.
        capabilities["allow_net"] = json!([]);
        Ok(fs::write(self.directory.path().join("capabilities.json"), capabilities.to_string())?)
    }

    /// The value at a path below `data`, or `None` if it is undefined. Adds what the policy prints to `prints`.
    pub(super) fn evaluate(
        &self,
        path: &[Value],
        input: &Input,
        limit: Duration,
        prints: &mut Vec<String>,
    ) -> Result<Option<Value>, OpaError> {
        let mut stdin = self.unnamed_file()?;
        for part in [r#"{"plan":"#, input.plan_json(), r#","run":"#, &input.run().to_string(), "}"] {
            stdin.write_all(part.as_bytes())?;
        }
        stdin.rewind()?;
        let query =
            path.iter().fold("data".to_owned(), |query, key| format!("{query}[{}]", json!(show(key))));
        let arguments = [
            "eval",
            "--bundle=.",
            "--format=json",
            "--capabilities=../capabilities.json",
            "--strict-builtin-errors",
            "--stdin-input",
            &query,
        ];
        let output =
            from_json(&self.run(&arguments, stdin.into(), limit, prints)?).map_err(|_| OpaError::Output)?;
        Ok(Some(output["result"][0_usize]["expressions"][0_usize]["value"].clone())
            .filter(|value| *value != Value::Undefined))
    }

    fn unnamed_file(&self) -> io::Result<File> {
        tempfile::tempfile_in(self.directory.path())
    }

    /// Runs OPA in the bundle and returns its standard output. Adds the lines of its standard error to `log`.
    fn run(
        &self,
        arguments: &[&str],
        stdin: Stdio,
        limit: Duration,
        log: &mut Vec<String>,
    ) -> Result<String, OpaError> {
        let started = Instant::now();
        let (stdout, stderr) = (self.unnamed_file()?, self.unnamed_file()?);
        let mut command = Command::new(&self.program);
        // `opa.runtime()` shows the environment to policies, and OPA reads flags from it.
        command
            .args(arguments)
            .current_dir(self.bundle())
            .env_clear()
            .envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command.stdin(stdin).stdout(stdout.try_clone()?).stderr(stderr.try_clone()?);
        let mut child = command.spawn().map_err(OpaError::Start)?;
        let mut wait = || loop {
            let status = child.try_wait()?;
            if stdout.metadata()?.len() + stderr.metadata()?.len() > MAX_OUTPUT_BYTES {
                return Err(OpaError::TooMuchOutput);
            }
            match status {
                Some(status) => return Ok(status),
                None if started.elapsed() >= limit => return Err(OpaError::OutOfTime),
                None => thread::sleep(POLL_INTERVAL),
            }
        };
        let status = wait().inspect_err(|_| drop(child.kill().and_then(|()| child.wait())))?;
        let (output, messages) = (read(stdout)?, read(stderr)?);
        log.extend(messages.lines().map(str::to_owned));
        if status.success() {
            return Ok(output);
        }
        let errors = errors(&output).or_else(|| errors(&messages));
        let first_line = messages.lines().next().unwrap_or_default();
        Err(OpaError::Failed(errors.unwrap_or_else(|| format!("it ended with {status}. {first_line}"))))
    }
}

fn read(mut file: File) -> io::Result<String> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.take(MAX_OUTPUT_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The errors in OPA's JSON output, on one line.
fn errors(output: &str) -> Option<String> {
    let output = from_json(output).ok()?;
    let describe = |error: &Value| {
        let (location, message) = (&error["location"], show(&error["message"]));
        match location["file"].as_string() {
            Ok(file) => format!("{file}:{}:{}: {message}", show(&location["row"]), show(&location["col"])),
            Err(_) => message,
        }
    };
    let errors: Vec<_> = entries(&output["errors"]).map(|(_, error)| describe(error)).collect();
    (!errors.is_empty()).then(|| errors.join("; "))
}
