//! Runs an engine command with the schemas that it needs. This is inside the run's isolation.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, ExitStatus, Stdio};
use std::{env, fs};

use rustix::fs::{Mode, OFlags};
use serde::{Deserialize, Serialize};
use tempfile::{NamedTempFile, TempDir};

use crate::error::Error;
use crate::launcher::{REFUSAL_VARIABLE, SCHEMAS_VARIABLE, STUB_VARIABLE, SWAP_VARIABLE};
use crate::relay::{self, Relay};
use crate::schemas::Schemas;
use crate::swap::{self, Hashing, Swap, Swapped};
use crate::types::{self, Types};
use crate::{evidence, grpc, obstacles};

/// The hidden subcommand: `with-schemas WRAPPER PROGRAM ARGUMENTS…`, with a [`Wrapper`] in JSON.
pub const WRAP: &str = "with-schemas";

/// Go's collector takes a quarter of a large provider's start. Halving its work spends some of the memory that the cache saves.
const LESS_COLLECTION: (&str, &str) = ("GOGC", "200");

/// With a larger plan file, that would cost more memory than the cache saves, and an apply must not run out of it.
const SMALL_PLAN_BYTES: u64 = 1 << 20;

/// The input of the wrapper.
#[derive(Serialize, Deserialize)]
pub struct Wrapper {
    /// The directory of the [`Swap`], and of each provider's stored [`Schemas`]. Without it, the command simply replaces the wrapper.
    pub schemas: PathBuf,
    /// A directory to which only this run can write.
    pub temporary: PathBuf,
    /// The plan file that the command writes or reads.
    pub plan: PathBuf,
    /// What the command does.
    pub purpose: Purpose,
}

/// The engine's subcommand.
#[derive(Serialize, Deserialize)]
pub enum Purpose {
    /// Creates the plan.
    Plan {
        /// The program and the arguments that print the state.
        pull: Vec<String>,
        /// A JSON file of variables for `pull`, which need not exist.
        pull_environment: PathBuf,
        /// The file of `-generate-config-out`, which the engine refuses to overwrite.
        generated: PathBuf,
    },
    /// Prints the plan.
    Show,
    /// Applies the plan.
    Apply,
}

/// Runs the wrapper with the arguments after [`WRAP`], and ends as the command did.
pub fn run_wrap(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let wrapper = arguments.next().and_then(|json| serde_json::from_str::<Wrapper>(json.to_str()?).ok());
    let (Some(wrapper), Some(program)) = (wrapper, arguments.next()) else { return ExitCode::FAILURE };
    let arguments = Vec::from_iter(arguments);
    let command = |plan: &Path| {
        let mut command = Command::new(&program);
        let arguments =
            arguments.iter().map(|one| if *one == wrapper.plan.as_os_str() { plan.as_os_str() } else { one });
        command.args(arguments).env_remove(SCHEMAS_VARIABLE);
        command
    };
    let ended = match (wrapper.schemas.exists(), &wrapper.purpose) {
        (false, _) => Err(command(&wrapper.plan).exec().into()),
        (true, Purpose::Apply) => wrapper.apply(command),
        (true, _) => grpc::block_on(wrapper.run_repeatable(|| command(&wrapper.plan))),
    };
    ended.map_or_else(
        |error| {
            log(&format!("Error: cannot run {}: {error}", program.display()));
            ExitCode::FAILURE
        },
        relay::end_like,
    )
}

/// The root module.
fn root() -> &'static Path {
    Path::new(".")
}

/// Standard output may be the JSON plan.
fn log(line: &str) {
    let _ = writeln!(io::stderr(), "{}", text::escaped(line));
}

fn log_bypass(reason: &Error) {
    log(&format!("Not using the schema cache: {reason}"));
}

/// The schemas for one command.
struct Selection {
    directory: TempDir,
    /// A descriptor of this binary, whose file an upgrade may have replaced. It stays open across `exec`.
    _binary: OwnedFd,
    /// The path of that descriptor.
    stub: PathBuf,
    omitted: Types,
    swap: Swap,
    swap_file: PathBuf,
    refusal_file: PathBuf,
    collects_less: bool,
}

impl Selection {
    fn variables(&self) -> impl Iterator<Item = (&str, &OsStr)> {
        let (name, value) = LESS_COLLECTION;
        let paths: [(&str, &Path); 4] = [
            (SCHEMAS_VARIABLE, self.directory.path()),
            (STUB_VARIABLE, &self.stub),
            (SWAP_VARIABLE, &self.swap_file),
            (REFUSAL_VARIABLE, &self.refusal_file),
        ];
        let paths = paths.map(|(name, path)| (name, path.as_os_str()));
        paths.into_iter().chain(self.collects_less.then_some((name, OsStr::new(value))))
    }
}

impl Wrapper {
    /// Replaces this process, which leaves nothing between the executor and an apply.
    fn apply(&self, command: impl Fn(&Path) -> Command) -> Result<ExitStatus, Error> {
        let prepare = || {
            let selection = self.select(&types::in_plan(&self.plan)?)?;
            let mut plan = NamedTempFile::new_in(&self.temporary)?;
            selection.swap.add_to_plan(&self.plan, plan.as_file_mut())?;
            // This is the last check of the package before it changes anything.
            selection.swap.perform(root(), Hashing::Always)?;
            Ok((selection, plan))
        };
        Err(Error::Io(match prepare() {
            Ok((selection, plan)) => command(plan.path()).envs(selection.variables()).exec(),
            Err(reason) => {
                log_bypass(&reason);
                self.undo_partial_swap()?;
                command(&self.plan).exec()
            }
        }))
    }

    async fn run_repeatable(&self, command: impl Fn() -> Command) -> Result<ExitStatus, Error> {
        let mut relay = Relay::new()?;
        let selection = self.used_types(&mut relay).await.and_then(|used| self.select(&used));
        let swapped = selection.and_then(|it| Ok((it.swap.perform(root(), Hashing::UnlessVerified)?, it)));
        let (lock_file, selection) = match swapped {
            Ok(swapped) => swapped,
            Err(reason) => {
                // The plan before `show` has had the same reason.
                if !relay.was_interrupted() && !matches!(self.purpose, Purpose::Show) {
                    log_bypass(&reason);
                }
                self.undo_partial_swap()?;
                return relay.run(command()).await;
            }
        };
        let (mut held, mut errors) = (tempfile::tempfile_in(&self.temporary)?, Vec::new());
        let mut served = command();
        served.envs(selection.variables()).stderr(held.try_clone()?);
        let status = relay.run(served).await?;
        held.rewind()?;
        held.read_to_end(&mut errors)?;
        let doubt = self.remove_launcher(&selection.swap, &lock_file)?;
        let doubt =
            doubt.or_else(|| self.refusal()).or_else(|| self.doubt(status, &errors, &selection.omitted));
        let Some(doubt) = doubt.filter(|_| !relay.was_interrupted()) else {
            let _ = io::stderr().write_all(&errors);
            return Ok(status);
        };
        // Quoted, so that the run's error message comes from the attempt that counts.
        let errors = text::without_colours(&String::from_utf8_lossy(&errors));
        errors.trim().lines().for_each(|line| log(&format!("First attempt: {line}")));
        log(&format!("Repeating the command without the schema cache: {doubt}"));
        if let Purpose::Plan { generated, .. } = &self.purpose {
            files::remove(generated)?;
            files::remove(&self.plan)?;
        }
        relay.run(command()).await
    }

    /// It outlasts the command, so that the rest of the run does without the stub. An apply could not be repeated.
    fn refusal_file(&self) -> PathBuf {
        self.temporary.join("refused-by-schema-cache")
    }

    /// Describes the call that the stub has refused in this run, if any.
    fn refusal(&self) -> Option<String> {
        let method = fs::read_to_string(self.refusal_file()).ok()?;
        Some(format!(
            "the engine's first start of the provider was for {method:.64}, and not only for schemas"
        ))
    }

    fn undo_partial_swap(&self) -> io::Result<()> {
        Swap::read(&Swap::file(&self.schemas)).map_or(Ok(()), |swap| swap.undo(root()).map(drop))
    }

    /// Removes the launcher's traces after a command. Returns why a new plan may still have some.
    fn remove_launcher(&self, swap: &Swap, lock_file: &str) -> io::Result<Option<String>> {
        let was_visible = swap.undo(root())?;
        let has_planned = matches!(self.purpose, Purpose::Plan { .. }) && self.plan.exists();
        Ok(match (has_planned, was_visible) {
            (false, _) => None,
            (true, true) => Some("the engine did not ask for the cached schemas".to_owned()),
            (true, false) => {
                swap::restore_in_plan(&self.plan, lock_file).err().map(|error| error.to_string())
            }
        })
    }

    async fn used_types(&self, relay: &mut Relay) -> Result<Types, Error> {
        let Purpose::Plan { pull, pull_environment, .. } = &self.purpose else {
            return types::in_plan(&self.plan);
        };
        let data_dir = env::var_os("TF_DATA_DIR").unwrap_or_else(|| ".terraform".into());
        let mut used = types::in_configuration(root(), data_dir.as_ref())?;
        used.extend(types_in_state(pull, pull_environment, relay).await?);
        Ok(used)
    }

    fn select(&self, used: &Types) -> Result<Selection, Error> {
        obstacles::check_environment()?;
        if let Some(refusal) = self.refusal() {
            return Err(Error::Unsupported(refusal));
        }
        let swap_file = Swap::file(&self.schemas);
        let swap = Swap::read(&swap_file)?;
        let directory = TempDir::new_in(&self.temporary)?;
        let mut omitted = Types::new();
        for Swapped { launcher, .. } in &swap.providers {
            let (selected, others) = Schemas::decode(fs::read(self.schemas.join(launcher))?)?.select(used)?;
            fs::write(directory.path().join(launcher), selected.encode())?;
            omitted.extend(others);
        }
        let process = fs::canonicalize("/proc/self")?;
        let binary =
            rustix::fs::open(process.join("exe"), OFlags::PATH, Mode::empty()).map_err(io::Error::from)?;
        let is_large = self.plan.metadata().is_ok_and(|plan| plan.len() > SMALL_PLAN_BYTES);
        Ok(Selection {
            collects_less: !is_large && env::var_os(LESS_COLLECTION.0).is_none(),
            swap,
            swap_file,
            refusal_file: self.refusal_file(),
            directory,
            stub: process.join(format!("fd/{}", binary.as_raw_fd())),
            _binary: binary,
            omitted,
        })
    }

    /// Why the command might have had another result with all schemas.
    fn doubt(&self, status: ExitStatus, errors: &[u8], omitted: &Types) -> Option<String> {
        match (&self.purpose, status.code()) {
            (Purpose::Plan { .. }, Some(0 | 2)) if self.plan.exists() => {
                match types::in_plan_inputs(&self.plan) {
                    Ok(used) => used.intersection(omitted).next().map(|name| {
                        format!(
                            "the state or the configuration has changed, and names {}",
                            name.escape_ascii()
                        )
                    }),
                    Err(error) => Some(error.to_string()),
                }
            }
            (_, Some(1)) if evidence::lacked_schema(errors, omitted) => {
                Some("the engine reported a missing schema".to_owned())
            }
            _ => None,
        }
    }
}

/// Reads the state through the engine, whatever its backend. It is never written to a file.
async fn types_in_state(pull: &[String], environment: &Path, relay: &mut Relay) -> Result<Types, Error> {
    let [program, arguments @ ..] = pull else { return Err(Error::other("no command reads the state")) };
    let environment: BTreeMap<String, String> = match fs::read(environment) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => BTreeMap::new(),
        json => serde_json::from_slice(&json?).map_err(Error::other)?,
    };
    let (reader, writer) = io::pipe()?;
    let scanner = std::thread::spawn(|| {
        let mut types = Types::new();
        types::scan(reader, &mut types).map(|()| types)
    });
    let mut command = Command::new(program);
    command.args(arguments).envs(environment).stdout(writer).stderr(Stdio::null());
    let status = relay.run(command).await?;
    match status.success().then(|| scanner.join()) {
        Some(Ok(types)) => Ok(types?),
        _ => Err(Error::other("cannot read the state")),
    }
}
