//! `signalbox terraform …`: versions of terraform and OpenTofu on this machine.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use cli::args::arg_or_env;
use cli::failure::{Exit, Failure};
use cli::output::Output;
use cli::{paint, terminal};
use indicatif::{ProgressBar, ProgressStyle};
use serde_json::json;
use toolchain::{Constraint, Engine, Installed, Progress, Publisher, Toolchain, Version};
use url::Url;

use super::args::terraform::{PublisherArgs, TerraformCommand, ToolchainArgs};
use super::check::load_or_report;

pub(crate) async fn run(command: TerraformCommand, output: Output) -> Result<Exit, Failure> {
    match command {
        TerraformCommand::Install { version, place, publisher } => {
            let Some((toolchain, config)) = toolchain_for(&place, output)? else { return Ok(Exit::Usage) };
            let publisher = publisher.publisher(place.engine, config.as_ref())?;
            let installed = install(&toolchain, &publisher, version.as_ref(), output).await?;
            if output.json {
                output.document(&document(&installed), false)?;
            } else {
                output.print(&format!("{}\n", installed.program.display()))?;
            }
        }
        TerraformCommand::List { available: true, place, publisher } => {
            let Some((_, config)) = toolchain_for(&place, output)? else { return Ok(Exit::Usage) };
            let publisher = publisher.publisher(place.engine, config.as_ref())?;
            let mut releases = Toolchain::releases(&publisher).await.map_err(failure)?;
            releases.sort_by(|a, b| b.cmp(a));
            let releases: Vec<String> = releases.iter().map(Version::to_string).collect();
            if output.json {
                output.document(&releases, false)?;
            } else {
                output.print(&releases.iter().map(|version| format!("{version}\n")).collect::<String>())?;
            }
        }
        TerraformCommand::List { available: false, place, .. } => {
            let Some((toolchain, _)) = toolchain_for(&place, output)? else { return Ok(Exit::Usage) };
            list(&toolchain.installed(), output)?;
        }
        TerraformCommand::Uninstall { version, place } => {
            let Some((toolchain, _)) = toolchain_for(&place, output)? else { return Ok(Exit::Usage) };
            if !toolchain.uninstall(place.engine, &version).await.map_err(failure)? {
                return Err(Failure::refused(
                    format!("{} {version} is not installed", place.engine),
                    "`signalbox terraform list` shows the installed versions",
                ));
            }
            output.note(&format!("{} {version} is removed.", place.engine.title()));
        }
    }
    Ok(Exit::Success)
}

fn list(installed: &[Installed], output: Output) -> Result<(), Failure> {
    if output.json {
        return output.document(&installed.iter().map(document).collect::<Vec<_>>(), false);
    }
    if installed.is_empty() {
        output.note("Nothing is installed: `signalbox terraform install` installs the newest terraform.");
    }
    let widest = installed.iter().map(|one| one.version.to_string().len()).max().unwrap_or_default();
    let line = |one: &Installed| {
        let Installed { engine, version, program } = one;
        let program = output.paint.with(paint::FAINT, &terminal::line(&program.display().to_string()));
        format!("{engine:<9}  {:<widest$}  {program}\n", version.to_string())
    };
    output.print(&installed.iter().map(line).collect::<String>())
}

fn document(installed: &Installed) -> serde_json::Value {
    let Installed { engine, version, program } = installed;
    json!({ "engine": engine, "version": version.to_string(), "program": program })
}

/// Returns the daemon's toolchain with `--config`, and otherwise the user's. Returns `None` after reporting an invalid
/// config file.
fn toolchain_for(
    args: &ToolchainArgs,
    output: Output,
) -> Result<Option<(Toolchain, Option<config::Config>)>, Failure> {
    let Some(file) = &args.config else {
        let place = user_toolchain_dir().ok_or_else(|| {
            Failure::usage(
                "there is no home directory to install anything in",
                "set HOME, or name a config file",
            )
        })?;
        return Ok(Some((Toolchain::new(place, []), None)));
    };
    Ok(load_or_report(file, output)
        .map(|config| (runner::toolchain(&config.server.data_dir, user_toolchain_dir()), Some(config))))
}

/// The per-user install directory: `$XDG_DATA_HOME/signalbox/toolchain`, by default under `~/.local/share`.
pub(crate) fn user_toolchain_dir() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let data = set("XDG_DATA_HOME").filter(|path| path.is_absolute());
    let data = data.or_else(|| set("HOME").map(|home| home.join(".local").join("share")))?;
    Some(data.join("signalbox").join("toolchain"))
}

impl PublisherArgs {
    fn publisher(&self, engine: Engine, config: Option<&config::Config>) -> Result<Publisher, Failure> {
        let config = config.map(|config| config.engine(engine)).unwrap_or_default();
        let mirror = match arg_or_env(self.mirror.as_deref(), "SIGNALBOX_TERRAFORM_MIRROR") {
            Some(text) => Some(Url::parse(&text).map_err(|error| {
                Failure::usage(
                    format!("the mirror {text:?} is not a URL: {error}"),
                    "write it as https://HOST/PATH",
                )
            })?),
            None => config.mirror,
        };
        let key = match arg_or_env(self.key.as_deref(), "SIGNALBOX_TERRAFORM_KEY") {
            Some(file) => Some(read_key(&file).map_err(|error| {
                Failure::usage(
                    format!("can't read the key {file}: {error}"),
                    "name a file with an OpenPGP key",
                )
            })?),
            None => config.key.map(String::into_bytes),
        };
        Publisher::new(engine, mirror.as_ref(), key.as_deref()).map_err(failure)
    }
}

/// An OpenPGP key, which may be binary or ASCII-armoured.
fn read_key(file: &str) -> std::io::Result<Vec<u8>> {
    let bytes = files::text::read_bytes(std::fs::File::open(file)?, 16 << 20)?;
    // A binary key starts with the tag of a public key packet, in the old or the new format.
    if matches!(bytes[..], [0x98..=0x9a | 0xc6, ..]) {
        return Ok(bytes);
    }
    Ok(files::text::without_mark(&bytes)?.to_vec())
}

/// Installs the newest version that matches `wanted`, unless it is already installed.
async fn install(
    toolchain: &Toolchain,
    publisher: &Publisher,
    wanted: Option<&Constraint>,
    output: Output,
) -> Result<Installed, Failure> {
    let version = Toolchain::newest_release(publisher, wanted).await.map_err(failure)?;
    let bar = bar(output);
    let progress = |progress: Progress<'_>| match progress {
        Progress::Waiting => bar.set_message("another process is installing this version; waiting"),
        Progress::Downloading { archive, host, bytes, of } => {
            bar.set_length(of.unwrap_or(bytes));
            bar.set_position(bytes);
            bar.set_message(format!("{archive} from {host}"));
        }
    };
    let installed = toolchain.install(publisher, &version, &progress).await;
    bar.finish_and_clear();
    installed.map_err(failure)
}

/// Creates a progress bar, which is hidden with `--json` or without a terminal.
fn bar(output: Output) -> ProgressBar {
    if output.json || !std::io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let bar = ProgressBar::new(0);
    let template = "{msg} [{bar:24}] {bytes}/{total_bytes} {eta}";
    if let Ok(style) = ProgressStyle::with_template(template) {
        bar.set_style(style.progress_chars("=> "));
    }
    bar
}

fn failure(error: toolchain::Error) -> Failure {
    match error {
        toolchain::Error::Unreachable { .. } => Failure::refused(
            error.to_string(),
            "use --mirror for another download location, or set HTTPS_PROXY",
        ),
        error => Failure::Local(error.to_string()),
    }
}

/// Ensures that some Terraform version is available, and prints a notice before downloading one.
pub(crate) async fn ensure_installed(output: Output) -> Result<(), Failure> {
    let path = std::env::var("PATH").unwrap_or_default();
    let in_path = runner::find_program(Path::new(Engine::Terraform.as_str()), &path).is_some();
    let place = user_toolchain_dir();
    let toolchain = place.map(|place| Toolchain::new(place, []));
    let is_installed =
        |toolchain: &Toolchain| toolchain.installed().iter().any(|found| found.engine == Engine::Terraform);
    if in_path || toolchain.as_ref().is_some_and(is_installed) {
        return Ok(());
    }
    let toolchain = toolchain.ok_or_else(|| {
        Failure::usage("there is no terraform here, and no home directory to install it in", "set HOME")
    })?;
    let publisher = PublisherArgs::default().publisher(Engine::Terraform, None)?;
    output.note(&format!(
        "Terraform is not installed on this machine: downloading the newest version from {}, for your user only.",
        publisher.host()
    ));
    let Installed { version, program, .. } = install(&toolchain, &publisher, None, output).await?;
    output.note(&format!("Terraform {version} is installed: {}", program.display()));
    Ok(())
}
