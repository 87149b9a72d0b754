//! The runner's interface to the daemon or agent that hosts it.

use std::path::PathBuf;

use lifecycle::StageError;
use lifecycle::id::RunId;

use crate::run_files::Cipher;

/// The services that the daemon or agent provides to its runner.
pub trait Owner: Sync {
    /// Encrypts the files that only the owner reads.
    fn cipher(&self) -> &impl Cipher;

    /// A readable file with the content of this digest. If a copy is needed, it is written to `copy`.
    fn input(&self, digest: &str, copy: PathBuf) -> impl Future<Output = Result<PathBuf, StageError>> + Send;

    /// Whether this run no longer needs its working directory.
    fn is_finished(&self, run: RunId) -> impl Future<Output = Result<bool, StageError>> + Send;

    /// Whether the daemon accepts this token. Such tokens are removed from a run's CLI configuration.
    fn is_daemon_token(&self, token: &str) -> bool;
}
