//! The input of a module installation.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use versions::Engine;

use crate::login::LoginScope;

/// The usual value of [`InstallRequest::max_cache_bytes`].
pub const MAX_CACHE_BYTES: u64 = 1 << 30;

/// The input of an installation. All paths are absolute.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InstallRequest {
    /// The engine that runs `init` afterwards.
    pub engine: Engine,
    /// The run's working directory.
    pub work: PathBuf,
    /// The root module, inside `work`.
    pub root: PathBuf,
    /// The [`route`](crate::route) of git's environment.
    pub route: String,
    /// The JSON file with the variables that hooks have exported to the engine. It need not exist.
    pub exports: PathBuf,
    /// The cache. It must exist, and be hidden from runs.
    pub cache_dir: PathBuf,
    /// The size above which the least recently used modules are evicted.
    pub max_cache_bytes: u64,
    /// A temporary directory for downloads, created on demand. It must be hidden from runs.
    pub scratch: PathBuf,
    /// Created if the engine has no module left to install.
    pub complete_marker: PathBuf,
    /// Where the token in [`LOGIN_VARIABLE`](crate::LOGIN_VARIABLE) may be used.
    #[serde(default)]
    pub login: Option<LoginScope>,
    /// Whether to install only the modules that need that token, because the shared cache is disabled.
    #[serde(default)]
    pub only_with_login: bool,
}
