//! Runs git in a mirror.

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Command;
use tokio::sync::Mutex;

use crate::answers::Answers;
use crate::cache::Cache;
use crate::module_files::Unpublishable;

pub(crate) const MAX_OUTPUT: u64 = 128 << 20;
pub(crate) const LOCAL_TIME_LIMIT: Duration = Duration::from_secs(600);
/// Git's prefix for the lines that a server sends.
const FROM_SERVER: &str = "remote:";

/// Why git failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Git could not be started, or the mirror could not be written.
    #[error("cannot run git: {0}")]
    Io(#[from] io::Error),
    /// Git exited with this error message.
    #[error("git failed: {0}")]
    Failed(String),
    /// Git was killed at its time limit.
    #[error("git did not finish in {}", text::time::took(*.0))]
    TimedOut(Duration),
    /// Git's output exceeded the size limit.
    #[error("git printed more than {}", text::bytes(MAX_OUTPUT))]
    TooLarge,
    /// A directory that was to be exported has this submodule.
    #[error("{0} is a submodule, which is not fetched")]
    Submodule(String),
    /// A directory cannot be packed as a complete module. Trying again does not help.
    #[error(transparent)]
    Unpublishable(#[from] Unpublishable),
}

impl Error {
    /// Whether Git's message indicates a corrupt repository, such as after a crash.
    pub(crate) fn shows_damage(&self) -> bool {
        const SIGNS: [&str; 8] = [
            ".lock': File exists",
            "corrupt",
            "bad object",
            "object file",
            "unable to unpack",
            "unable to read tree",
            "fatal: not a git repository",
            "unable to resolve reference",
        ];
        self.has_any(&SIGNS)
    }

    /// Whether one of the mirror and its remote uses SHA-1, and the other SHA-256.
    pub(crate) fn shows_other_object_format(&self) -> bool {
        self.has_any(&["mismatched algorithms", "does not support this repository's object format"])
    }

    /// Searches git's own messages. The server's are not about the mirror.
    fn has_any(&self, signs: &[&str]) -> bool {
        let Self::Failed(why) = self else { return false };
        let own = why.split(FROM_SERVER).next().unwrap_or_default();
        signs.iter().any(|sign| own.contains(sign))
    }
}

/// A bare repository, which the first fetch creates.
#[derive(Debug)]
pub struct Mirror {
    path: PathBuf,
    search_path: String,
    /// Set when a read detects corruption. The next fetch recreates the mirror.
    pub(crate) is_damaged: AtomicBool,
    /// Held while objects or refs are written.
    pub(crate) writing: Mutex<()>,
    /// Held while a commit is parsed, so that concurrent callers share the result.
    pub(crate) cache: Mutex<Cache>,
    pub(crate) answers: Answers,
}

impl Mirror {
    /// `search_path` is the `PATH` in which git is found.
    pub fn new(path: PathBuf, search_path: String) -> Self {
        Self {
            path,
            search_path,
            is_damaged: AtomicBool::new(false),
            writing: Mutex::default(),
            cache: Mutex::default(),
            answers: Answers::default(),
        }
    }

    /// The directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        self.command_in(self.search_path.as_ref(), arguments)
    }

    /// Like [`Self::command`], with another `PATH`.
    pub(crate) fn command_in(&self, search_path: &OsStr, arguments: &[&str]) -> Command {
        let mut command = Command::from(git::isolated(Some(search_path)));
        // `signalbox init` reads a user's checkout, which may be a partial clone.
        command
            .env("GIT_NO_LAZY_FETCH", "1")
            .args(["--no-replace-objects", "--git-dir"])
            .arg(&self.path)
            .args(arguments);
        command
    }

    /// The output of a command that needs no network.
    pub(crate) async fn read(&self, arguments: &[&str], input: &[u8]) -> Result<Vec<u8>, Error> {
        run(self.command(arguments), input, LOCAL_TIME_LIMIT).await.map_err(|error| self.note_damage(error))
    }

    pub(crate) fn note_damage(&self, error: Error) -> Error {
        self.is_damaged.fetch_or(error.shows_damage(), Ordering::SeqCst);
        error
    }

    pub(crate) async fn text(&self, arguments: &[&str]) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(&self.read(arguments, &[]).await?).trim_end_matches('\n').to_owned())
    }

    /// Like [`Self::text`], but remembered. The arguments must name commits by their hashes.
    pub(crate) async fn answer(&self, arguments: &[&str]) -> Result<Arc<str>, Error> {
        self.answers.get(arguments.join("\0"), self.text(arguments)).await
    }
}

/// Kills a process group when it is dropped.
struct Group(Option<Pid>);

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(leader) = self.0 {
            let _ = kill_process_group(leader, Signal::KILL);
        }
    }
}

pub(crate) async fn run(mut command: Command, input: &[u8], limit: Duration) -> Result<Vec<u8>, Error> {
    command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    let mut group = Group(child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)));
    let stdin = child.stdin.take();
    let write = async move {
        if let Some(mut stdin) = stdin {
            // If Git exited early, its exit status reports the error.
            let _ = stdin.write_all(input).await;
        }
        Ok(())
    };
    let finished = async {
        let ((), output, errors) =
            tokio::try_join!(write, read_all(child.stdout.take()), read_all(child.stderr.take()))?;
        let status = child.wait().await?;
        group.0 = None;
        if status.success() {
            Ok(output)
        } else {
            Err(Error::Failed(explanation(&masked(&errors, &command))))
        }
    };
    tokio::time::timeout(limit, finished).await.map_err(|_| Error::TimedOut(limit))?
}

async fn read_all(pipe: Option<impl AsyncRead + Unpin>) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe
        && pipe.take(MAX_OUTPUT + 1).read_to_end(&mut bytes).await? as u64 > MAX_OUTPUT
    {
        return Err(Error::TooLarge);
    }
    Ok(bytes)
}

/// Git's messages without the passwords in its environment, which a server could quote.
fn masked(errors: &[u8], command: &Command) -> String {
    let passwords =
        command.as_std().get_envs().filter(|(name, _)| name.as_encoded_bytes().ends_with(b"PASSWORD"));
    let passwords = passwords.filter_map(|(_, value)| value?.to_str()).filter(|value| !value.is_empty());
    passwords
        .fold(String::from_utf8_lossy(errors).into_owned(), |text, password| text.replace(password, "***"))
}

/// The beginning of git's own messages, then of the server's, on one line.
fn explanation(errors: &str) -> String {
    let lines = errors.lines().map(str::trim);
    let lines = lines.filter(|line| line.trim_start_matches(FROM_SERVER).contains(char::is_alphanumeric));
    let (server, own): (Vec<_>, Vec<_>) = lines.partition(|line| line.starts_with(FROM_SERVER));
    let shown = own.iter().take(3).chain(server.iter().take(3));
    text::escaped(&shown.map(|line| format!("{line:.400}")).collect::<Vec<_>>().join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_error_does_not_mark_mirror_corrupt() {
        let error = Error::Failed(explanation("remote: ====\nremote: corrupt pack\nfatal: early EOF\n"));
        assert_eq!(error.to_string(), "git failed: fatal: early EOF; remote: corrupt pack");
        assert!(!error.shows_damage());
    }
}
