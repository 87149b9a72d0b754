//! Connects commands to the daemon.

use client::Client;
use futures::FutureExt as _;

use super::args::Global;
use super::credentials::{Credentials, DEFAULT_ADDRESS};
use super::failure::Failure;
use super::output::Output;

/// The API client and output settings of a command.
#[derive(Debug, Clone)]
pub struct Context {
    /// The API client.
    pub client: Client,
    /// The output settings.
    pub output: Output,
}

impl Context {
    /// Finds the daemon and the token that the options select.
    pub fn new(global: &Global, output: Output) -> Result<Self, Failure> {
        let (address, token) = daemon(global)?;
        Ok(Self { client: Client::new(&address, &token)?, output })
    }
}

/// Resolves the daemon's address and the user's token for it.
pub fn daemon(global: &Global) -> Result<(String, String), Failure> {
    // Explicit values take precedence, and work even if the credentials file is unreadable.
    let kept = match (global.address(), global.token()) {
        (Some(address), Some(token)) => return Ok((address, token)),
        _ => Credentials::read()?,
    };
    let address = global.address().or_else(|| kept.address());
    let address = address.unwrap_or_else(|| DEFAULT_ADDRESS.to_owned());
    let token = global.token().or_else(|| kept.token(&address).map(str::to_owned)).ok_or_else(|| {
        Failure::usage(
            format!("no token for {address}"),
            "log in with `signalbox login`, or set SIGNALBOX_TOKEN; the daemon's operator creates tokens with \
             `signalbox token new USER`",
        )
    })?;
    Ok((address, token))
}

/// Runs a command to completion on a single-threaded runtime.
pub fn run_async<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::Local(format!("can't start: {error}")))?;
    // Boxed, so that the scheduler is not compiled for each command.
    runtime.block_on(work.boxed_local())
}
