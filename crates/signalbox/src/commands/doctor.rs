//! `signalbox doctor`: diagnoses the config file, the stored data and the host.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use cli::failure::{Exit, Failure};
use cli::output::Output;
use config::{Checked, Config, IsolationMode, Severity, SystemHost};
use executor::Isolation;
use jiff::{SignedDuration, Timestamp};
use provider_cache::{Shortcut, Subject, Verdict};
use runner::{HostEnvironment, Program};
use rustix::process::{Resource, getrlimit};

use super::check::{check_local_paths, check_policy_sets};
use super::findings::Findings;
use super::{pass_env, terraform, upgrade_steps};
use crate::daemon::isolation;
use crate::storage_settings;

/// The minimum file descriptor limit for a busy daemon.
const MIN_OPEN_FILES: u64 = 4096;

/// How long before its expiry a connection's token gets a warning.
const TOKEN_NOTICE: SignedDuration = SignedDuration::from_hours(30 * 24);

pub(crate) async fn run(file: &Path, deep: bool, output: Output) -> Result<Exit, Failure> {
    let mut findings = Findings::default();
    let config = check_config(file, &mut findings);
    if let Some(config) = &config {
        check_secrets(config, &mut findings);
        check_credentials(config, &mut findings);
        check_sources(config, &mut findings);
        check_engines(config, &mut findings).await;
        check_terragrunt(config, &mut findings);
        if check_storage(config, &mut findings).await {
            check_data(config, deep, &mut findings).await;
            check_runs(config, &mut findings).await;
        }
        check_address(config, &mut findings);
        check_repositories(config, &mut findings).await;
    }
    check_git(&mut findings);
    if !http_client::has_system_certificates() {
        findings.warn(
            "certificates",
            "no CA certificates, so HTTPS requests fail",
            "install ca-certificates, or set SSL_CERT_FILE",
        );
    }
    check_kernel(config.as_ref().map(|config| config.server.isolation).unwrap_or_default(), &mut findings);
    findings.report(output)
}

async fn check_repositories(config: &Config, findings: &mut Findings) {
    let mut expiries = BTreeMap::new();
    for watcher::ConnectionCheck { repository, result, token_expiry, unknown_accounts } in
        watcher::check_repositories(config, &HostEnvironment::from_env(None)).await
    {
        expiries.extend(token_expiry);
        for [connection, user, login] in unknown_accounts {
            findings.warn(
                "account",
                format!("{connection} has no account {login}, which the user {user} links to"),
                "correct the login in `vcs_accounts`",
            );
        }
        match result {
            Ok(found) => findings.good("repository", format!("{repository}: {found}")),
            Err(why) => findings.bad(
                "repository",
                format!("{repository}: {why}"),
                "check the source's URL and the connection's credentials",
            ),
        }
    }
    for (connection, at) in expiries {
        let found = format!("the token of {connection} expires at {}", text::time::exact(at));
        if at.duration_since(Timestamp::now()) <= TOKEN_NOTICE {
            findings.warn("connection", found, "replace it before then, or pushes stop arriving");
        } else {
            findings.good("connection", found);
        }
    }
}

/// Warns about world-readable secret files.
fn check_secrets(config: &Config, findings: &mut Findings) {
    let is_open = |path: &PathBuf| {
        std::fs::metadata(path).is_ok_and(|metadata| metadata.permissions().mode() & 0o004 != 0)
    };
    for path in config.secret_files.difference(&config.included_files).filter(|path| is_open(path)) {
        let shown = path.display();
        findings.warn(
            "secrets",
            format!("{shown} can be read by every user on this machine"),
            format!("chmod o-r {shown}"),
        );
    }
}

fn check_credentials(config: &Config, findings: &mut Findings) {
    if let Some(setting) = pass_env::suggestion(&config.server.pass_env) {
        findings.warn(
            "credentials",
            "this environment has cloud credentials, which runs do not get",
            format!("if they should, set `{setting}` in the server block (docs/guides/cloud-credentials.md)"),
        );
    }
}

fn check_config(file: &Path, findings: &mut Findings) -> Option<Config> {
    let Checked { findings: found, config } = Config::check(file, &SystemHost);
    let (errors, warnings) = (found.count(Severity::Error), found.count(Severity::Warning));
    let advice = format!("signalbox config check {}", file.display());
    match (&config, errors) {
        (Some(config), 0) => {
            let counts = format!(
                "{}{}, {}",
                text::count(config.workspaces.len(), "workspace"),
                if config.discover.is_empty() { "" } else { " besides those that are discovered" },
                text::count(config.users.len(), "user")
            );
            match warnings {
                0 => findings.good("config", counts),
                warnings => {
                    findings.warn("config", format!("{counts}; {}", text::count(warnings, "warning")), advice)
                }
            }
        }
        _ => findings.bad("config", text::count(errors.max(1), "mistake"), advice),
    }
    config
}

fn check_sources(config: &Config, findings: &mut Findings) {
    let missing = check_local_paths(config);
    if missing.is_empty() {
        findings.good("sources", "all directories and programs in the config file exist");
    }
    for what in missing {
        findings.warn("sources", what, "its runs fail until that is fixed");
    }
    let sets = check_policy_sets(config.policy_sets.values());
    for broken in sets.broken {
        findings.bad("policies", broken, "every run that it applies to fails until that is fixed");
    }
}

async fn check_engines(config: &Config, findings: &mut Findings) {
    let host = HostEnvironment::from_env(terraform::user_toolchain_dir());
    for Program { settings, found } in runner::programs_of(config, &host).await {
        let engine = settings.engine;
        match found {
            Some((program, Ok(version))) => {
                findings.good("terraform", format!("{settings}: {version} ({})", program.display()));
                check_shortcuts(config, program, &version, findings);
            }
            Some((_, Err(why))) => findings.bad("terraform", why, "run it by hand to see the error"),
            None if settings.terraform.is_some() => findings.bad(
                "terraform",
                format!("{settings} was not found"),
                "install it, or leave `terraform` out of the config file and have it installed",
            ),
            None => {
                let found = format!("{settings} is not installed");
                let command =
                    runner::install_command(engine, settings.terraform_version.as_ref(), &config.file);
                match config.engine(engine).install {
                    true => findings.warn(
                        "terraform",
                        found,
                        format!("the first run that needs it installs it; or {command}"),
                    ),
                    false => findings.bad("terraform", found, command),
                }
            }
        }
    }
}

/// Reports the verdict of an engine's self-test on this machine.
fn check_shortcuts(config: &Config, program: PathBuf, version: &str, findings: &mut Findings) {
    let server = &config.server;
    if !server.provider_cache {
        return;
    }
    let is_isolated = server.isolation != IsolationMode::Off;
    let engine = program.file_name().unwrap_or_default().display().to_string();
    let subject = Subject { engine: program, version: Some(version.to_owned()), is_isolated };
    let found = match provider_cache::stored_verdict(&runner::provider_cache_dir(&server.data_dir), &subject)
    {
        Some(verdict) => describe_shortcuts(verdict, server.schema_cache),
        None => "is tested by its first run with a provider".to_owned(),
    };
    findings.good("shortcuts", format!("{engine} {version} {found}"));
}

fn describe_shortcuts(mut verdict: Verdict, has_schema_cache: bool) -> String {
    if !has_schema_cache {
        verdict.refusals.insert(Shortcut::SchemaCache, "`schema_cache` is off".to_owned());
    }
    let names = Vec::from_iter(verdict.allowed().into_iter().map(|shortcut| shortcut.name().to_owned()));
    let used = if names.is_empty() { "no shortcut".to_owned() } else { text::listed(&names, "and") };
    let refused =
        verdict.refusals.iter().map(|(shortcut, why)| format!("; not {}, because {why}", shortcut.name()));
    format!("uses {used}{}", refused.collect::<String>())
}

/// Runs a version command, and returns the first line of its output.
fn version(program: &Path, arguments: &[&str]) -> Option<String> {
    let mut command = Command::new(program);
    command.args(arguments).env("CHECKPOINT_DISABLE", "1").env_remove("TF_CLI_CONFIG_FILE");
    let output = command.stdin(Stdio::null()).stderr(Stdio::null()).output().ok()?;
    let text = String::from_utf8(output.stdout).ok().filter(|_| output.status.success())?;
    text.lines().next().map(str::to_owned)
}

/// Returns whether the database and the bucket can be used.
async fn check_storage(config: &Config, findings: &mut Findings) -> bool {
    let storage = storage_settings::of(&config.server);
    let places =
        [storage.database_url.as_ref().map(|_| "PostgreSQL"), storage.bucket.as_ref().map(|_| "the bucket")];
    if storage.is_local() {
        return true;
    }
    match storage.check().await {
        Ok(()) => findings.good(
            "storage",
            format!("connected to {}", places.into_iter().flatten().collect::<Vec<_>>().join(" and ")),
        ),
        Err(error) => {
            findings.bad("storage", error.to_string(), "see docs/operations/postgresql-and-s3.md");
            return false;
        }
    }
    if config.server.cluster.is_some() {
        match storage.leader().await {
            Ok(Some(leader)) => findings.good("cluster", format!("{leader} holds the leader's lease")),
            Ok(None) => findings.good("cluster", "no daemon holds the leader's lease".to_owned()),
            Err(error) => {
                findings.bad("cluster", error.to_string(), "see docs/operations/postgresql-and-s3.md")
            }
        }
    }
    true
}

async fn check_data(config: &Config, deep: bool, findings: &mut Findings) {
    let data_dir = &config.server.data_dir;
    let shown = data_dir.display();
    let metadata = match std::fs::metadata(data_dir) {
        Ok(metadata) => metadata,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            findings.good("data", format!("{shown} does not exist yet; the daemon creates it"));
            return;
        }
        Err(error) => {
            findings.bad("data", format!("{shown}: {error}"), "give the daemon's user access to it");
            return;
        }
    };
    let user = rustix::process::geteuid();
    if !user.is_root() && metadata.uid() != user.as_raw() {
        findings.bad(
            "data",
            format!("{shown} belongs to user {}", metadata.uid()),
            "run this as the user that the daemon runs as",
        );
        return;
    }
    if metadata.permissions().mode() & 0o077 != 0 {
        findings.warn("data", format!("other users can read {shown}"), format!("chmod 700 {shown}"));
    }
    match executor::space_left(data_dir) {
        Ok(free) if free < config.server.min_free_space => findings.bad(
            "space",
            format!(
                "{} free, which is less than min_free_space ({}); the data directory's largest parts are {}",
                text::bytes(free),
                text::bytes(config.server.min_free_space),
                super::disk_usage::largest(data_dir)
            ),
            "free some space: no run starts until then (docs/operations/troubleshooting.md)",
        ),
        Ok(free) => findings.good("space", format!("{} free", text::bytes(free))),
        Err(error) => findings.warn("space", error.to_string(), "check the free space yourself"),
    }
    const RESTORE: &str = "restore a backup with `signalbox restore`";
    let size = std::fs::metadata(data_dir.join("signalbox.db")).map(|file| file.len());
    let is_blank = |blobs: std::fs::ReadDir| blobs.count() <= 1;
    if size.as_ref().is_ok_and(|size| *size == 0)
        && config.server.database_url.is_some()
        && std::fs::read_dir(data_dir.join("blobs")).is_ok_and(is_blank)
    {
        // A first start with a wrong database URL leaves this empty file.
        findings.good("data", format!("{shown} is empty; the daemon starts with new data"));
        return;
    }
    if size.is_err() {
        if ["blobs", ".restoring"].iter().any(|name| data_dir.join(name).exists()) {
            findings.bad("data", format!("{shown} has stored files but no database"), RESTORE);
        } else {
            findings.good("data", format!("{shown} is empty; the daemon starts with new data"));
        }
        return;
    }
    let examined = store::examine(&storage_settings::of(&config.server), deep).await;
    // A PostgreSQL database of an earlier format is refused.
    let is_readable = matches!(examined, Ok(_) | Err(store::Error::Refused(_)));
    let is_earlier = is_readable && upgrade_steps::check_format(config, findings).await;
    if examined.is_ok() {
        check_workspaces(config, findings).await;
    }
    let unencrypted = examined.as_ref().map_or(0, |examined| examined.unencrypted);
    match examined {
        Ok(examined) if examined.problems.is_empty() => {
            let how = if deep { "all intact" } else { "all present" };
            findings.good(
                "data",
                format!("{}, {}: {how}", text::count(examined.files, "file"), text::bytes(examined.bytes)),
            );
        }
        Ok(examined) => {
            for problem in examined.problems {
                findings.bad(
                    "data",
                    problem.to_string(),
                    "restore a backup (`signalbox restore`), or add the missing key to the config file",
                );
            }
        }
        Err(error @ store::Error::NewerRelease { .. }) => {
            findings.bad("data", error.to_string(), "upgrade signalbox");
        }
        Err(store::Error::Refused(_)) if is_earlier => {
            findings.warn(
                "data",
                "not verified",
                "run `signalbox doctor` again after the daemon has converted it",
            );
        }
        Err(error @ (store::Error::Refused(_) | store::Error::Bucket(_))) => {
            findings.bad("data", error.to_string(), "see docs/operations/postgresql-and-s3.md");
        }
        Err(error) => findings.bad("data", error.to_string(), RESTORE),
    }
    match config.server.encryption.current_id() {
        Some(key) if unencrypted > 0 => findings.warn(
            "encryption",
            format!("on, with key {key}; still unencrypted: {}", text::count(unencrypted, "older file")),
            "run `signalbox encryption rotate`",
        ),
        Some(key) => findings.good("encryption", format!("on, with key {key}")),
        None => findings.warn(
            "encryption",
            "off: states and configurations are stored unencrypted",
            "`signalbox encryption key` creates a key (docs/security/secrets.md)",
        ),
    }
}

async fn check_runs(config: &Config, findings: &mut Findings) {
    // `check_data` reports a missing or unreadable database.
    for run in store::stalled_runs(&storage_settings::of(&config.server)).await.unwrap_or_default() {
        let Some(stall) = &run.stall else { continue };
        let found = format!("{} waits for {}: {}", run.id, stall.machine, stall.cause);
        findings.warn("runs", found, "see docs/operations/troubleshooting.md");
    }
}

async fn check_workspaces(config: &Config, findings: &mut Findings) {
    let workspaces = match store::held_or_orphaned(&storage_settings::of(&config.server)).await {
        Ok(workspaces) => workspaces,
        Err(error) => return findings.bad("workspaces", error.to_string(), "run `signalbox doctor --deep`"),
    };
    for workspace in workspaces {
        let store::Notice { problem, fix } = workspace.notice().unwrap_or_default();
        let fix = fix.unwrap_or_else(|| "see docs/guides/workspaces.md".to_owned());
        match workspace.hold_reason() {
            Some(_) => findings.bad("workspaces", problem, fix),
            None => findings.warn("workspaces", problem, fix),
        }
    }
}

fn check_address(config: &Config, findings: &mut Findings) {
    let listen = config.server.listen;
    match TcpListener::bind(listen) {
        Ok(_) => findings.good("address", format!("{listen} is free")),
        Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {
            findings.good("address", format!("{listen} is in use, by the daemon if it is running"));
        }
        Err(error) => findings.bad(
            "address",
            format!("{listen}: {error}"),
            "set `listen` to an address of this machine",
        ),
    }
}

fn check_git(findings: &mut Findings) {
    match version(Path::new("git"), &["--version"]) {
        Some(version) => findings.good("git", version),
        None => findings.warn("git", "not found", "install it: workspaces with a git source need it"),
    }
}

fn check_terragrunt(config: &Config, findings: &mut Findings) {
    if config
        .workspaces_and_templates()
        .any(|workspace| workspace.command_options.terragrunt || workspace.run_on_changed_outputs)
    {
        match version(Path::new("terragrunt"), &["--version"]) {
            Some(_) => match runner::terragrunt::check_version(Path::new("terragrunt")) {
                Ok(version) => findings.good("terragrunt", version),
                Err(problem) => findings.warn("terragrunt", problem, "runs of units fail until then"),
            },
            None => findings.warn("terragrunt", "not found", "install it, unless all units run on agents"),
        }
    }
}

fn check_kernel(mode: IsolationMode, findings: &mut Findings) {
    const NEWER: &str = "Linux 6.12 with Landlock prevents that (docs/security/isolation.md)";
    let kernel = Isolation::detect();
    match kernel {
        _ if let Err(why) = isolation::supported(mode, kernel) => {
            findings.bad("isolation", "the daemon will not start", why.to_string());
        }
        Isolation::Full => findings.good("isolation", "complete"),
        Isolation::WithoutSignals => {
            findings.warn("isolation", "a run can signal processes of the same user", NEWER);
        }
        Isolation::None => findings.warn("isolation", "a run can read the daemon's data", NEWER),
    }
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    if limit < MIN_OPEN_FILES {
        findings.warn(
            "open files",
            format!("at most {limit}"),
            format!(
                "`ulimit -n {MIN_OPEN_FILES}`, or LimitNOFILE in the unit: connections are limited by it"
            ),
        );
    }
}
