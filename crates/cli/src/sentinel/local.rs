//! File and network access for policies evaluated by the CLI.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use std::{fs, io};

use super::git;
use crate::args::CONFIG_FILE;
use config::HttpHost;
use policy::{PolicyHost, fetch_source};
use sentinel::set::{Files, LocalFiles};
use sentinel::{Host, HostError, HttpRequest, HttpResponse, Limits, SystemHost};

/// Builds limits with a shared time budget. Without one, each evaluation has the default time limit.
pub(super) fn limits(together: Option<Duration>) -> Limits {
    let usual = Limits::default();
    match together {
        Some(time) => usual.with_time(time).with_deadline(Instant::now().checked_add(time)),
        None => usual,
    }
}

/// The default number of concurrent evaluations.
pub(super) fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, Into::into)
}

/// Unrestricted local files, and remote sources over HTTPS or git.
pub(super) struct CliFiles;

impl Files for CliFiles {
    fn resolve(&self, folder: &str, path: &str) -> Option<String> {
        LocalFiles.resolve(folder, path)
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        LocalFiles.read(path)
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        // The daemon's config file is not Sentinel configuration, even in the same directory.
        let names = LocalFiles.list(folder)?;
        Ok(names.into_iter().filter(|name| name != CONFIG_FILE).collect())
    }

    fn fetch(&self, url: &str) -> Result<Vec<u8>, HostError> {
        Ok(fetch_source(url)?)
    }

    fn fetch_unsummed(&self, source: &str) -> Option<Result<Vec<u8>, HostError>> {
        UNVERIFIED_SOURCES.lock().unwrap_or_else(PoisonError::into_inner).insert(source.to_owned());
        let fetched = match source.strip_prefix("git::") {
            Some(source) => git::fetch(source),
            None => fetch_source(source),
        };
        Some(fetched.map_err(Into::into))
    }
}

/// The sources fetched without a checksum.
static UNVERIFIED_SOURCES: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Drains the warnings about sources without a checksum, which a daemon rejects.
pub(super) fn warnings() -> impl Iterator<Item = String> {
    let unsummed = std::mem::take(&mut *UNVERIFIED_SOURCES.lock().unwrap_or_else(PoisonError::into_inner));
    unsummed.into_iter().map(|source| {
        format!("{source} has no checksum, which a daemon requires: an https URL with `?checksum=sha256:…`")
    })
}

/// Resolves paths relative to the configuration, and falls back to the working directory, which the Sentinel CLI uses.
pub(super) struct FallbackFiles;

impl Files for FallbackFiles {
    fn resolve(&self, folder: &str, path: &str) -> Option<String> {
        let beside = CliFiles.resolve(folder, path)?;
        let here = CliFiles.resolve("", path)?;
        // Fall back only if the file is missing, so that other errors are reported.
        let is_missing = |error: io::Error| error.kind() == io::ErrorKind::NotFound;
        let is_here =
            fs::symlink_metadata(&beside).is_err_and(is_missing) && fs::symlink_metadata(&here).is_ok();
        Some(if is_here { here } else { beside })
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        CliFiles.read(path)
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        CliFiles.list(folder)
    }

    fn fetch(&self, url: &str) -> Result<Vec<u8>, HostError> {
        CliFiles.fetch(url)
    }

    fn fetch_unsummed(&self, source: &str) -> Option<Result<Vec<u8>, HostError>> {
        CliFiles.fetch_unsummed(source)
    }
}

/// Provides the system clock, and HTTP access to the `--http-host` hosts.
pub(super) struct CliHost {
    hosts: Vec<String>,
    /// The request timeout. It is the full evaluation limit, because the caller's remaining time is unknown.
    time: Duration,
}

impl CliHost {
    pub(super) fn new(hosts: &[HttpHost], limits: Limits) -> Self {
        Self { hosts: hosts.iter().map(|host| host.as_str().to_owned()).collect(), time: limits.time }
    }
}

impl Host for CliHost {
    fn now(&self) -> i128 {
        SystemHost.now()
    }

    fn http(&self, request: &HttpRequest) -> Result<HttpResponse, HostError> {
        if self.hosts.is_empty() {
            return Err(format!(
                "requests to {} are not allowed; allow the host with --http-host",
                request.url
            )
            .into());
        }
        PolicyHost::new(&self.hosts, self.time).http(request)
    }
}
