//! Executors on this machine: how the daemon starts, watches and controls them.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use async_util::blocking;
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Interest};
use tokio::net::UnixStream;
use tokio::process::Command;

use crate::control::{self, Reply, Request};
use crate::directory::{Directory, read_versioned, replace};
use crate::error::Error;
use crate::handshake::Handshake;
use crate::observation::{BoxFuture, Delivery, Executor, Launched, Observation};
use crate::observe::{Observed, is_locked, observe};
use crate::procfs::Identity;
use crate::record::Claim;
use crate::revoke::revoke;
use crate::spec::{Spec, to_milliseconds};
use crate::standby::Standby;

/// A slower launch fails: either the disk is hung or the program is not an executor.
const LAUNCH_TIMEOUT: Duration = Duration::from_secs(30);

/// Connections are retried because an executor writes its claim before it binds the control socket.
const CONNECT_ATTEMPTS: u32 = 40;
const CONNECT_PAUSE: Duration = Duration::from_millis(50);

/// How long to wait for a killed executor to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);
const KILL_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Starts executors as processes of this machine.
#[derive(Clone, Debug)]
pub struct LocalExecutor {
    program: PathBuf,
    prefix_arguments: Vec<String>,
    standby: Standby,
}

impl Default for LocalExecutor {
    /// Uses the running binary as `<program> executor DIRECTORY`, even if its file has since been replaced.
    fn default() -> Self {
        Self {
            program: "/proc/self/exe".into(),
            prefix_arguments: vec!["executor".to_owned()],
            standby: Standby::default(),
        }
    }
}

impl LocalExecutor {
    /// Uses `program PREFIX_ARGUMENTS… DIRECTORY`, which must immediately call [`run`](crate::run()) with that
    /// directory. `program` must be absolute, because a `PATH` lookup would fork the whole daemon.
    pub fn new(program: impl Into<PathBuf>, prefix_arguments: Vec<String>) -> Result<Self, Error> {
        let program = program.into();
        if program.is_absolute() {
            Ok(Self { program, prefix_arguments, standby: Standby::default() })
        } else {
            Err(Error::RelativePath { path: program })
        }
    }

    /// Spawns a standby executor to hide process startup time from the next launch. Requires a Tokio runtime.
    pub fn stand_by(&self) {
        let (standby, command) = (self.standby.clone(), self.command());
        async_util::spawn(async move { standby.refill(command) });
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        // Keep this eligible for `posix_spawn`: no uid, group, pre-exec hook or `PATH` lookup.
        command.args(&self.prefix_arguments).env_clear().stdout(Stdio::piped()).stderr(Stdio::null());
        command
    }

    async fn start(&self, directory: &Directory) -> Result<Launched, Error> {
        let failed = |why: String| Error::Launch { program: self.program.clone(), why };
        let mut child = match self.standby.take(directory.path()).await {
            Some(child) => child,
            None => {
                let spawned = self.command().arg(directory.path()).stdin(Stdio::null()).spawn();
                spawned.map_err(|error| failed(error.to_string()))?
            }
        };
        let stdout = child.stdout.take();
        // Reap the child even if this launch fails or is dropped.
        let reaper = async_util::spawn(async move { child.wait().await });
        let mut said = Vec::new();
        let heard = tokio::time::timeout(LAUNCH_TIMEOUT, async {
            match stdout {
                Some(mut stdout) => stdout.read_to_end(&mut said).await,
                None => Ok(0),
            }
        });
        match heard.await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => return Err(failed(error.to_string())),
            Err(_) => {
                return Err(failed(format!(
                    "it did not respond within {} seconds",
                    LAUNCH_TIMEOUT.as_secs()
                )));
            }
        }
        self.stand_by();
        match serde_json::from_slice(&said) {
            Ok(Handshake::Claimed) => Ok(Launched::Now),
            Ok(Handshake::Before) => Ok(Launched::Before),
            Ok(Handshake::Failed { why }) => Err(failed(why)),
            Err(_) => {
                let end = match reaper.await {
                    Ok(Ok(status)) => format!("{status}"),
                    Ok(Err(error)) => error.to_string(),
                    Err(error) => error.to_string(),
                };
                let said = String::from_utf8_lossy(&said);
                Err(failed(format!(
                    "it exited ({end}) without an executor's greeting; its output was {said:?}"
                )))
            }
        }
    }

    async fn send_request(&self, directory: &Path, request: Request) -> Result<Delivery, Error> {
        let directory = Directory::new(directory)?;
        for _ in 0..CONNECT_ATTEMPTS {
            let answer = blocking({
                let directory = directory.clone();
                move || control::send(&directory, request)
            });
            let error = match answer.await {
                Ok(Reply::Accepted(_)) => return Ok(Delivery::Accepted),
                Ok(Reply::Refused { why }) => {
                    return Err(Error::Control { directory: directory.path().to_owned(), why });
                }
                Err(error) => error,
            };
            // The usual cause is that the executor has exited.
            match observe_async(&directory).await? {
                Observed::NotRunning(_) => return Ok(Delivery::NotRunning),
                Observed::Running(..) if is_unbound(&error) => tokio::time::sleep(CONNECT_PAUSE).await,
                Observed::Running(..) => {
                    return Err(Error::Control {
                        directory: directory.path().to_owned(),
                        why: error.to_string(),
                    });
                }
            }
        }
        Err(Error::Control {
            directory: directory.path().to_owned(),
            why: "it has no control socket".to_owned(),
        })
    }
}

impl Executor for LocalExecutor {
    fn launch<'a>(&'a self, directory: &'a Path, spec: &'a Spec) -> BoxFuture<'a, Result<Launched, Error>> {
        Box::pin(async move {
            spec.validate()?;
            let directory = Directory::new(directory)?;
            let prepared = blocking({
                let (directory, spec) = (directory.clone(), spec.clone());
                move || prepare(&directory, &spec)
            });
            let Some(to_sync) = prepared.await? else { return Ok(Launched::Before) };
            if spec.repeatable {
                return self.start(&directory).await;
            }
            // Sync new parent directories first, or a power failure could lose the claim. This is a no-op if the caller
            // has already created them.
            blocking(move || sync_all(&to_sync)).await?;
            self.start(&directory).await
        })
    }

    fn attach<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        Box::pin(async move {
            Ok(match observe_async(&Directory::new(directory)?).await? {
                Observed::Running(running, _) => Observation::Running(running),
                Observed::NotRunning(observation) => observation,
            })
        })
    }

    fn is_alive<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async move {
            let directory = Directory::new(directory)?;
            blocking(move || is_locked(&directory)).await
        })
    }

    fn interrupt<'a>(
        &'a self,
        directory: &'a Path,
        grace: Duration,
    ) -> BoxFuture<'a, Result<Delivery, Error>> {
        Box::pin(self.send_request(directory, Request::Interrupt { grace_ms: to_milliseconds(grace) }))
    }

    fn kill<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Delivery, Error>> {
        Box::pin(self.send_request(directory, Request::Kill))
    }

    fn destroy<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            let directory = Directory::new(directory)?;
            blocking(move || destroy(&directory)).await
        })
    }

    fn revoke<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async move {
            let directory = Directory::new(directory)?;
            blocking(move || revoke(&directory)).await
        })
    }

    fn wait<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        Box::pin(async move {
            let directory = Directory::new(directory)?;
            loop {
                match observe_async(&directory).await? {
                    Observed::NotRunning(observation) => return Ok(observation),
                    Observed::Running(_, executor) => tokio::select! {
                        () = result_ready(&directory) => {}
                        ended = wait_for_exit(executor) => ended?,
                    },
                }
            }
        })
    }

    fn settle<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            let directory = Directory::new(directory)?;
            let executor = blocking(move || read_versioned::<Claim>(&directory.claim())).await?;
            match executor {
                Some(claim) if claim.is_from_current_boot()? => wait_for_exit(claim.executor).await,
                _ => Ok(()),
            }
        })
    }
}

/// Writes the spec and returns the directories to sync, or `None` if the execution is already claimed.
///
/// The spec need not be durable, because relaunching an unclaimed execution rewrites it.
fn prepare(directory: &Directory, spec: &Spec) -> Result<Option<Vec<PathBuf>>, Error> {
    let to_sync = directory.create()?;
    if directory.is_claimed()? {
        return Ok(None);
    }
    replace(&directory.spec(), spec).map_err(Error::io("write", directory.spec()))?;
    Ok(Some(to_sync))
}

fn sync_all(directories: &[PathBuf]) -> Result<(), Error> {
    directories
        .iter()
        .try_for_each(|path| files::sync_directory(path).map_err(Error::io("make durable", path)))
}

/// Kills the executor, then observes the directory to kill any leftover processes.
fn destroy(directory: &Directory) -> Result<(), Error> {
    if let Some(claim) = read_versioned::<Claim>(&directory.claim())?
        && claim.is_from_current_boot()?
    {
        claim.executor.kill();
        let started = Instant::now();
        while claim.executor.is_alive() && started.elapsed() < KILL_TIMEOUT {
            std::thread::sleep(KILL_POLL_INTERVAL);
        }
    }
    observe(directory).map(drop)
}

async fn observe_async(directory: &Directory) -> Result<Observed, Error> {
    let directory = directory.clone();
    blocking(move || observe(&directory)).await
}

/// Resolves when the executor reports that its result is readable, which precedes the sync. Never resolves if the
/// executor dies first or is too old to support the request.
async fn result_ready(directory: &Directory) {
    let told = async {
        let socket = directory.control_socket()?;
        let mut stream = UnixStream::connect(socket.path()).await?;
        stream.write_all(&control::line(directory, Request::Wait)?).await?;
        let mut answer = String::new();
        BufReader::new(stream).read_line(&mut answer).await?;
        Ok::<_, std::io::Error>(matches!(serde_json::from_str(&answer)?, Reply::Accepted(_)))
    };
    if !matches!(told.await, Ok(true)) {
        std::future::pending::<()>().await;
    }
}

/// Waits for a process to exit. It need not be a child of this one.
async fn wait_for_exit(process: Identity) -> Result<(), Error> {
    let cannot = |error| Error::io("wait for the process of", format!("/proc/{}", process.pid))(error);
    let Some(handle) = process.open().map_err(cannot)? else { return Ok(()) };
    #[expect(
        deprecated,
        reason = "its successor is unsafe for the sake of types that lie about their descriptor"
    )]
    let handle = AsyncFd::with_interest(handle, Interest::READABLE).map_err(cannot)?;
    handle.readable().await.map_err(cannot)?.retain_ready();
    Ok(())
}

/// Whether `error` means that the socket is not bound.
fn is_unbound(error: &std::io::Error) -> bool {
    matches!(error.kind(), std::io::ErrorKind::NotFound | std::io::ErrorKind::ConnectionRefused)
}
