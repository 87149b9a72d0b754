//! `signalbox agent`.

use std::process::ExitCode;
use std::time::Duration;

use cli::args::{Global, arg_or_env};
use cli::context::run_async;
use cli::credentials;
use cli::failure::Failure;
use config::IsolationMode;
use runner::{HostEnvironment, MachineSettings};
use tokio::signal::unix::{SignalKind, signal};

use super::args::admin::{AgentArgs, Isolation};
use super::terraform;
use crate::daemon::{container_init, environment, isolation};

const TOKEN_VARIABLE: &str = "SIGNALBOX_AGENT_TOKEN";

pub(super) fn run(args: AgentArgs, global: &Global) -> Result<ExitCode, Failure> {
    let address = global.address().ok_or_else(|| {
        Failure::usage("the agent needs the daemon's address", "pass --address, or set SIGNALBOX_ADDRESS")
    })?;
    if global.has_token_option() {
        return Err(Failure::usage(
            "runs can read the agent's command line, so --token is not accepted",
            format!("set {TOKEN_VARIABLE}, or pass --token-file"),
        ));
    }
    let token = token(&args)?;
    let mode = match args.isolation {
        Isolation::On => IsolationMode::On,
        Isolation::Required => IsolationMode::Required,
        Isolation::Off => IsolationMode::Off,
    };
    let absolute = |path| {
        std::path::absolute(path).map_err(|error| {
            Failure::usage(format!("invalid --writable-path: {error}"), "pass an absolute path")
        })
    };
    let options = agent::Options {
        connection: agent::Connection::Http(address),
        executor: std::sync::Arc::new(executor::LocalExecutor::default()),
        token,
        name: args.name.unwrap_or_else(|| rustix::system::uname().nodename().to_string_lossy().into_owned()),
        data_dir: args.data_dir,
        slots: args.slots,
        program: "/proc/self/exe".into(),
        host: HostEnvironment::from_env(terraform::user_toolchain_dir()),
        machine: MachineSettings {
            isolation: mode != IsolationMode::Off,
            writable_paths: args.writable_path.into_iter().map(absolute).collect::<Result<_, _>>()?,
            pass_env: args.pass_env,
            hidden: args.token_file.into_iter().chain(credentials::path()).collect(),
            sources: std::collections::BTreeSet::new(),
            config_directory: None,
            provider_cache_bytes: Some(u64::from(args.provider_cache_size) << 30).filter(|bytes| *bytes > 0),
        },
    };
    run_async(async {
        if container_init::is_pid_1() {
            return container_init::run()
                .await
                .map(ExitCode::from)
                .map_err(|error| Failure::Local(format!("{error:#}")));
        }
        isolation::check(mode)
            .map_err(|error| Failure::usage(error.to_string(), "on an agent, that setting is --isolation"))?;
        let (stop, stops) = tokio::sync::mpsc::channel(2);
        for kind in [SignalKind::interrupt(), SignalKind::terminate()] {
            let mut signals =
                signal(kind).map_err(|error| Failure::Local(format!("cannot receive signals: {error}")))?;
            let stop = stop.clone();
            async_util::spawn(async move {
                while signals.recv().await.is_some() && stop.send(()).await.is_ok() {}
            });
        }
        environment::warn_about_environment().await;
        match args.single_job {
            Some(grace) => agent::run_single(options, Duration::from_secs(grace.into()), stops).await,
            None => agent::run(options, stops).await,
        }
        .map_err(|error| Failure::usage(error.to_string(), "see `signalbox agent --help`"))?;
        Ok(ExitCode::SUCCESS)
    })
}

fn token(args: &AgentArgs) -> Result<String, Failure> {
    let token = match &args.token_file {
        Some(path) => files::text::read(path, 4096).map_err(|error| {
            Failure::usage(format!("cannot read {}: {error}", path.display()), "check --token-file")
        })?,
        None => arg_or_env(None, TOKEN_VARIABLE).unwrap_or_default(),
    };
    match token.trim() {
        "" => Err(Failure::usage(
            "the agent needs a pool token",
            format!("set {TOKEN_VARIABLE}, or pass a --token-file that is not empty"),
        )),
        token => Ok(token.to_owned()),
    }
}
