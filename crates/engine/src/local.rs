//! Connects the daemon's own runner to the store.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use authz::Authorizer;
use config::{Config, IsolationMode, Source, TokenDigest, WorkspaceConfig};
use jiff::Timestamp;
use lifecycle::StageError;
use lifecycle::id::RunId;
use runner::run_files::Cipher;
use runner::{MachineSettings, Owner};
use store::{Blobs, Store};

/// The runner's settings in the config file. `hidden`: further files that runs must not read.
pub(crate) fn machine_settings(config: &Config, hidden: &[PathBuf]) -> MachineSettings {
    let server = &config.server;
    let directory = |workspace: &WorkspaceConfig| match workspace.source.as_ref()? {
        Source::Directory { path } => Some(path.clone()),
        Source::Git(_) => None,
    };
    MachineSettings {
        isolation: server.isolation != IsolationMode::Off,
        writable_paths: server.writable_paths.clone(),
        pass_env: server.pass_env.clone(),
        hidden: hidden.iter().chain(&config.secret_files).cloned().collect(),
        sources: config.workspaces.values().filter_map(directory).collect(),
        config_directory: std::path::absolute(&config.file)
            .ok()
            .and_then(|file| Some(file.parent()?.to_owned())),
        provider_cache_bytes: server.provider_cache.then_some(server.provider_cache_size),
    }
}

/// Encrypts run files with the key of the blobs.
pub(crate) struct BlobKeys<'a>(pub(crate) &'a Blobs);

impl Cipher for BlobKeys<'_> {
    fn seal(&self, bytes: Vec<u8>) -> io::Result<Vec<u8>> {
        self.0.seal(bytes)
    }

    fn unseal(&self, bytes: Vec<u8>, path: &Path) -> Result<Vec<u8>, StageError> {
        Ok(self.0.unseal(bytes, path)?)
    }
}

/// The daemon, as the owner of its runner.
pub(crate) struct Local<'a> {
    pub(crate) store: &'a Store,
    pub(crate) keys: BlobKeys<'a>,
    pub(crate) authorizer: Arc<Authorizer>,
}

impl Owner for Local<'_> {
    fn cipher(&self) -> &impl Cipher {
        &self.keys
    }

    async fn input(&self, digest: &str, copy: PathBuf) -> Result<PathBuf, StageError> {
        let digest =
            digest.parse().map_err(|error: store::InvalidDigest| StageError::Permanent(error.to_string()))?;
        Ok(self.store.blobs().plaintext_file(digest, copy).await?)
    }

    async fn is_finished(&self, run: RunId) -> Result<bool, StageError> {
        match self.store.run(run).await {
            Ok(run) => Ok(run.state.is_final()),
            Err(store::Error::NotFound(_)) => Ok(true),
            Err(error) => Err(error.into()),
        }
    }

    fn is_daemon_token(&self, token: &str) -> bool {
        let (token, now) = (TokenDigest::of(token), Timestamp::now());
        self.authorizer.authenticate(&token, now).is_some()
            || self.authorizer.authenticate_pool(&token, now).is_some()
    }
}
