//! The input of a provider installation.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use cli_config::{Environment, ReadScope, variable};
use serde::{Deserialize, Serialize};
use versions::Engine;

use crate::error::Error;
use crate::sandbox::Sandbox;
use crate::shortcuts::{Shortcut, Subject};

/// The default for [`InstallRequest::max_cache_bytes`].
pub const DEFAULT_MAX_CACHE_BYTES: u64 = 10 << 30;

const MAX_TEXT_FILE_MIB: u64 = 16;

/// The input of an installation. It contains tokens. All paths are absolute.
#[derive(Clone, Serialize, Deserialize)]
pub struct InstallRequest {
    /// The engine that runs `init` afterwards.
    pub engine: Engine,
    /// The root module. Remote modules must already be installed.
    pub working_dir: PathBuf,
    /// The file that `TF_CLI_CONFIG_FILE` names for this run.
    pub cli_config: PathBuf,
    /// The environment of `init`, or its [relevant part](relevant_environment).
    pub environment: Environment,
    /// The paths that the run may read.
    pub scope: ReadScope,
    /// The cache. It is created on demand, and `scope` must hide it.
    pub cache_dir: PathBuf,
    /// The size above which unused packages are evicted.
    pub max_cache_bytes: u64,
    /// Whether nothing reads the cache after this stage. It is then emptied first, and filled only with what the stage gains from.
    #[serde(default)]
    pub is_single_use: bool,
    /// Receives this run's packages. It should be on the same mount as the cache, and read-only to the run.
    pub packages_dir: PathBuf,
    /// Where a provider is asked for its schemas. `None` if the schema cache is off.
    #[serde(default)]
    pub schemas: Option<Sandbox>,
    /// The shortcuts for later commands.
    #[serde(default)]
    pub shortcuts: Shortcuts,
    /// The options of `init`.
    #[serde(default)]
    pub init: InitOptions,
    /// Whether only this run can reach its providers' sockets, and it starts no provider that the configuration does not name.
    #[serde(default)]
    pub has_private_sockets: bool,
}

/// The options of `init` that change which providers it installs.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct InitOptions {
    /// `-upgrade`: it selects the newest allowed version, whichever is locked.
    pub upgrades: bool,
    /// `-lockfile=readonly`: it adds no provider and no hash to the lock file.
    pub keeps_lock_file: bool,
}

/// Which shortcuts the engine may take.
#[derive(Clone, Serialize, Deserialize)]
pub enum Shortcuts {
    /// These, without a test.
    Given(Vec<Shortcut>),
    /// Those with which it passes the self-test.
    Earned(Box<SelfTest>),
}

impl Default for Shortcuts {
    fn default() -> Self {
        Self::Given(Vec::new())
    }
}

/// How to test an engine.
#[derive(Clone, Serialize, Deserialize)]
pub struct SelfTest {
    /// The engine.
    pub subject: Subject,
    /// Where it runs.
    pub sandbox: Sandbox,
    /// The variables that it needs to start, such as `PATH`.
    pub environment: Environment,
}

impl InstallRequest {
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        variable(&self.environment, name)
    }

    /// The engine's data directory, usually relative to the working directory.
    pub(crate) fn data_dir(&self) -> &Path {
        Path::new(self.variable("TF_DATA_DIR").unwrap_or(".terraform"))
    }

    /// Reads a text file, if it exists, as the run would.
    pub(crate) fn read(&self, path: &Path) -> Result<Option<String>, Error> {
        match self.scope.read(&self.working_dir.join(path), MAX_TEXT_FILE_MIB) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            text => text.map(Some).map_err(Error::file("read", path)),
        }
    }

    /// Lists a directory, if it exists, as the run would.
    pub(crate) fn list(&self, path: &Path) -> Result<Vec<String>, Error> {
        self.scope.list(&self.working_dir.join(path)).map_err(Error::file("read", path))
    }
}

impl fmt::Debug for InstallRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("InstallRequest").field("working_dir", &self.working_dir).finish_non_exhaustive()
    }
}

/// The variables that affect provider installation. This keeps cloud credentials out of the request file.
pub fn relevant_environment(all: &Environment) -> Environment {
    const NAMES: [&str; 3] = ["HOME", "TF_DATA_DIR", "TF_REATTACH_PROVIDERS"];
    const PREFIXES: [&str; 4] = ["TF_TOKEN_", "SSL_CERT_", "XDG_DATA_", "OPENTOFU_ENFORCE_GPG_"];
    let mut relevant = all.clone();
    relevant.retain(|name, _| {
        NAMES.contains(&name.as_str())
            || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
            || ["http_proxy", "https_proxy", "no_proxy"].contains(&name.to_ascii_lowercase().as_str())
    });
    relevant
}
