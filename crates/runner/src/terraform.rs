//! Which programs are here that can carry a run out, which version each is, and which one a run gets.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use config::Config;
use serde::Deserialize;
use serde::de::IgnoredAny;
use source::Dialect;
use tokio::io::AsyncReadExt as _;
use toolchain::{Installed, Toolchain};
use versions::{Constraint, Engine, EngineSettings, Version};

use crate::host::HostEnvironment;

/// Why a binary that identifies itself as Terragrunt has no version.
pub(crate) const IS_TERRAGRUNT: &str = "the engine's binary is Terragrunt; use Terraform or OpenTofu, and set `terragrunt = true` in the workspace";

/// The versions that a daemon with this data directory uses: its own, and those of its user.
pub fn toolchain(data_dir: &Path, of_user: Option<PathBuf>) -> Toolchain {
    Toolchain::new(data_dir.join("toolchain"), of_user)
}

/// `terraform version` takes 35 ms of CPU: asked once for each binary, and again when the file changes.
#[derive(Debug)]
pub struct Programs {
    known: Mutex<HashMap<Binary, Result<Identity, String>>>,
    /// The versions that are installed by us. Nobody has to ask these.
    pub toolchain: Toolchain,
}

/// What a binary reports about itself.
#[derive(Debug, Clone)]
struct Identity {
    version: String,
    is_tofu: bool,
}

/// A file that was found, as it was then.
type Binary = (PathBuf, Option<SystemTime>);

/// What a run is carried out with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Terraform {
    /// Terraform or OpenTofu.
    pub engine: Engine,
    /// Absolute where it was found, else as it was configured.
    pub program: PathBuf,
    /// `1.11.4`; `None` if it could not be asked. Its stage will say why.
    pub version: Option<String>,
}

impl Terraform {
    /// Whether it reads the configuration with variables in the places of modules, and so has to be given their values by `init` and
    /// all that come after it: terraform since 1.15, OpenTofu since 1.8.
    pub fn needs_variables_early(&self) -> bool {
        let since = match self.engine {
            Engine::Terraform => (1, 15),
            Engine::Tofu => (1, 8),
        };
        self.version.as_deref().is_some_and(|version| is_since(version, since))
    }

    /// Which configuration files it reads. OpenTofu reads `.tofu` files since 1.8.
    pub fn dialect(&self) -> Dialect {
        let is_recent = self.version.as_deref().is_none_or(|version| is_since(version, (1, 8)));
        if self.engine == Engine::Tofu && is_recent { Dialect::OpenTofu } else { Dialect::Terraform }
    }

    /// One of which nothing is known yet.
    fn missing(engine: Engine) -> Self {
        Self { engine, program: engine.as_str().into(), version: None }
    }
}

/// Whether `1.11.4` is one of these or later.
pub(crate) fn is_since(version: &str, least: (u32, u32)) -> bool {
    let mut parts = version.split(['.', '-']).map(str::parse::<u32>);
    matches!((parts.next(), parts.next()), (Some(Ok(major)), Some(Ok(minor))) if (major, minor) >= least)
}

impl Programs {
    pub(crate) fn new(toolchain: Toolchain) -> Self {
        Self { known: Mutex::default(), toolchain }
    }

    /// What the settings mean now; `None` if it has to be installed first.
    pub async fn find(&self, settings: &EngineSettings, host: &HostEnvironment) -> Option<Terraform> {
        let engine = settings.engine;
        let name = settings.terraform.as_deref().unwrap_or(Path::new(engine.as_str()));
        let exact = settings.terraform_version.as_ref().and_then(Constraint::exact);
        let is_installed = exact.is_some_and(|version| self.toolchain.find(engine, version).is_some());
        if let (Some(binary), false) = (binary(name, host), is_installed) {
            self.ask_once(binary, host).await;
        }
        let (engine, found) = (self.engine(settings, host), self.chosen(settings, host));
        match (&settings.terraform, found) {
            (_, Some((program, version))) => Some(Terraform { engine, program, version: version.ok() }),
            // its stage will say that it is not there
            (Some(program), None) => Some(Terraform { engine, program: program.clone(), version: None }),
            (None, None) => None,
        }
    }

    async fn ask_once(&self, binary: Binary, host: &HostEnvironment) {
        if matches!(self.told(&binary), Some(Ok(_))) {
            return;
        }
        // not under the lock: a binary that hangs must not keep others waiting
        let said = ask(&binary.0, host).await;
        if let Err(why) = &said {
            tracing::warn!(program = %binary.0.display(), "can't get terraform's version: {why}");
        }
        self.known_versions().insert(binary, said);
    }

    /// The version that a run would get, as far as it is known without asking anybody; or why there is none.
    pub fn known(&self, settings: &EngineSettings, host: &HostEnvironment) -> Result<String, String> {
        if let Some((_, version)) = self.chosen(settings, host) {
            return version;
        }
        Err(match &settings.terraform {
            Some(program) => {
                let place = if program.components().count() > 1 { "there" } else { "in PATH" };
                format!("{} is not {place}", program.display())
            }
            None => format!("{settings} is not installed yet"),
        })
    }

    fn chosen(
        &self,
        settings: &EngineSettings,
        host: &HostEnvironment,
    ) -> Option<(PathBuf, Result<String, String>)> {
        let told = |binary: Binary| {
            let version = self.told(&binary);
            let version =
                version.unwrap_or_else(|| Err(format!("{} has not been checked yet", binary.0.display())));
            (binary.0, version)
        };
        if let Some(program) = &settings.terraform {
            return binary(program, host).map(told);
        }
        let in_path = binary(Path::new(settings.engine.as_str()), host).map(told);
        let version = |version: &Result<String, String>| Version::parse(version.as_ref().ok()?).ok();
        let installed: Vec<Installed> =
            self.toolchain.installed().into_iter().filter(|found| found.engine == settings.engine).collect();
        let choice = choose(
            settings.terraform_version.as_ref(),
            &installed.iter().map(|found| &found.version).collect::<Vec<_>>(),
            in_path.as_ref().map(|(_, said)| version(said)).as_ref(),
        )?;
        match choice {
            Choice::InPath => in_path,
            Choice::Installed(place) => {
                let Installed { program, version, .. } = installed.get(place)?;
                Some((program.clone(), Ok(version.to_string())))
            }
        }
    }

    /// A panic leaves nothing half done in it.
    fn known_versions(&self) -> MutexGuard<'_, HashMap<Binary, Result<Identity, String>>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn told(&self, binary: &Binary) -> Option<Result<String, String>> {
        Some(self.known_versions().get(binary)?.clone().map(|identity| identity.version))
    }

    /// The engine that the settings select. A binary that identifies itself as OpenTofu is OpenTofu under any name.
    pub fn engine(&self, settings: &EngineSettings, host: &HostEnvironment) -> Engine {
        let binary = self.chosen(settings, host).and_then(|(program, _)| binary(&program, host));
        match binary.and_then(|binary| self.known_versions().get(&binary).cloned()) {
            Some(Ok(Identity { is_tofu: true, .. })) => Engine::Tofu,
            _ => settings.engine,
        }
    }

    /// As [`Programs::find`], with a placeholder for a version that is not installed yet.
    pub async fn expected(&self, settings: &EngineSettings, host: &HostEnvironment) -> Terraform {
        self.find(settings, host).await.unwrap_or_else(|| Terraform::missing(settings.engine))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Choice {
    InPath,
    /// By its place in the list.
    Installed(usize),
}

/// Which of the programs that are here is taken, if one will do. `in_path`: that in `PATH`, with its version if it tells one.
/// Where no version is wanted it goes first, since that is the terraform of this machine; else the newest goes first.
fn choose(
    wanted: Option<&Constraint>,
    installed: &[&Version],
    in_path: Option<&Option<Version>>,
) -> Option<Choice> {
    let newest = versions::newest(installed.iter().copied(), wanted);
    let in_path = match (wanted, in_path) {
        (None, Some(_)) => return Some(Choice::InPath),
        (Some(wanted), Some(Some(version))) if wanted.allows(version) => Some(version),
        _ => None,
    };
    if in_path > newest {
        return Some(Choice::InPath);
    }
    installed.iter().position(|version| Some(*version) == newest).map(Choice::Installed)
}

/// What runs of some workspaces are carried out with, for who looks after a machine.
#[derive(Debug, Clone)]
pub struct Program {
    /// What the config file says.
    pub settings: EngineSettings,
    /// Where it is, and its version or why that is not known. `None`: it is not installed.
    pub found: Option<(PathBuf, Result<String, String>)>,
}

/// The programs that runs with this configuration use, each once.
pub async fn programs_of(config: &Config, host: &HostEnvironment) -> Vec<Program> {
    let programs = Programs::new(toolchain(&config.server.data_dir, host.toolchain.clone()));
    let mut all = vec![config.default_engine()];
    for settings in config.workspaces.values().map(|workspace| config.engine_of(workspace)) {
        if !all.contains(&settings) {
            all.push(settings);
        }
    }
    let mut found = Vec::new();
    for settings in all {
        programs.find(&settings, host).await;
        found.push(Program { found: programs.chosen(&settings, host), settings });
    }
    found
}

/// What installs a version for the daemon with this config file.
pub fn install_command(engine: Engine, wanted: Option<&Constraint>, config: &Path) -> String {
    let mut command = "signalbox terraform install".to_owned();
    match wanted {
        Some(wanted) if wanted.exact().is_some() => command += &format!(" {wanted}"),
        Some(wanted) => command += &format!(" '{wanted}'"),
        None => {}
    }
    if engine != Engine::default() {
        command += &format!(" --engine {engine}");
    }
    command + &format!(" --config {}", config.display())
}

fn binary(program: &Path, host: &HostEnvironment) -> Option<Binary> {
    let found = look_up(program, &host.path)?;
    let changed = std::fs::metadata(&found).and_then(|meta| meta.modified()).ok();
    Some((found, changed))
}

/// Finds a program as a shell does: a bare name in `PATH`, anything with a slash as a path.
pub fn look_up(program: &Path, path: &str) -> Option<PathBuf> {
    let is_file = |candidate: &PathBuf| candidate.is_file();
    if program.components().count() > 1 {
        return Some(program.to_owned()).filter(is_file);
    }
    std::env::split_paths(path).filter(|dir| dir.is_absolute()).map(|dir| dir.join(program)).find(is_file)
}

/// What the binary says, or why it says nothing.
async fn ask(program: &Path, host: &HostEnvironment) -> Result<Identity, String> {
    #[derive(Deserialize)]
    struct Version {
        terraform_version: String,
        /// OpenTofu omits it.
        terraform_outdated: Option<IgnoredAny>,
    }
    let json = output_of(program, &["version", "-json"], host).await?;
    if json.starts_with(b"terragrunt") {
        return Err(IS_TERRAGRUNT.to_owned());
    }
    let version: Version = serde_json::from_slice(&json)
        .map_err(|_| format!("{} version: unexpected output", program.display()))?;
    let is_tofu = version.terraform_outdated.is_none()
        && output_of(program, &["version"], host).await?.starts_with(b"OpenTofu");
    Ok(Identity { version: version.terraform_version, is_tofu })
}

async fn output_of(program: &Path, arguments: &[&str], host: &HostEnvironment) -> Result<Vec<u8>, String> {
    let child = tokio::process::Command::new(program)
        .args(arguments)
        .env_clear()
        .env("PATH", &host.path)
        .env("HOME", &host.home)
        .env("CHECKPOINT_DISABLE", "1")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn();
    let named = |why: &dyn std::fmt::Display| format!("{} version: {why}", program.display());
    let mut child = child.map_err(|error| named(&error))?;
    let mut said = Vec::new();
    let stdout = child.stdout.as_mut().ok_or_else(|| named(&"it has no output"))?;
    let heard = tokio::time::timeout(Duration::from_secs(10), stdout.read_to_end(&mut said)).await;
    // it has said what it had to say, or hangs
    let _ = child.kill().await;
    heard.map_err(|_| named(&"no response within ten seconds"))?.map_err(|error| named(&error))?;
    Ok(said)
}

/// The three lines that clients of the API expect at the head of a log, and drop (docs/internals/client-quirks.md, "Log preamble").
pub(crate) fn preamble(terraform: &Terraform) -> String {
    let version = terraform.version.as_ref().map(|version| format!(" v{version}")).unwrap_or_default();
    format!(
        "{}{version}\non {}_{}\nInitializing plugins and modules...\n",
        terraform.engine.title(),
        std::env::consts::OS,
        match std::env::consts::ARCH {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            other => other,
        }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host() -> HostEnvironment {
        HostEnvironment {
            path: std::env::var("PATH").unwrap(),
            home: "/".into(),
            ..HostEnvironment::default()
        }
    }

    #[test]
    fn a_bare_name_is_looked_up_in_the_path_and_a_path_is_taken_as_it_is() {
        assert_eq!(look_up(Path::new("sh"), "/nowhere:/bin"), Some(PathBuf::from("/bin/sh")));
        assert_eq!(look_up(Path::new("sh"), "bin:/nowhere"), None);
        assert_eq!(look_up(Path::new("/bin/sh"), ""), Some(PathBuf::from("/bin/sh")));
        assert_eq!(look_up(Path::new("/bin/nothing-of-this-name"), "/bin"), None);
    }

    #[test]
    fn the_newest_that_will_do_is_taken_and_without_a_wish_that_of_the_machine() {
        use Choice::{InPath, Installed};
        let version = |text: &str| Version::parse(text).unwrap();
        let installed = ["1.12.0-rc1", "1.11.4", "1.9.8"].map(version);
        let installed: Vec<&Version> = installed.iter().collect();
        for (wanted, in_path, choice) in [
            ("", Some("1.5.7"), Some(InPath)),
            ("", Some(""), Some(InPath)),
            ("", None, Some(Installed(1))),
            ("~> 1.9", Some("1.5.7"), Some(Installed(1))),
            ("~> 1.9", Some("1.12.1"), Some(InPath)),
            ("~> 1.9", Some("1.11.4"), Some(Installed(1))),
            ("1.12.0-rc1", None, Some(Installed(0))),
            ("1.5.7", Some("1.5.7"), Some(InPath)),
            // it does not tell its version
            ("1.5.7", Some(""), None),
            ("~> 2.0", Some("1.12.1"), None),
        ] {
            let constraint: Option<Constraint> = wanted.parse().ok();
            let in_path = in_path.map(|text| Version::parse(text).ok());
            assert_eq!(
                choose(constraint.as_ref(), &installed, in_path.as_ref()),
                choice,
                "{wanted} {in_path:?}"
            );
        }
        assert_eq!(choose(None, &[], None), None);
    }

    fn named(program: &str) -> EngineSettings {
        EngineSettings { terraform: Some(program.into()), ..EngineSettings::default() }
    }

    #[tokio::test]
    async fn the_version_is_what_the_binary_says() {
        let programs = Programs::new(Toolchain::new("/nowhere".into(), []));
        let settings = EngineSettings::default();
        let known = || programs.known(&settings, &host());
        assert!(known().unwrap_err().contains("not been checked yet"));
        let terraform = programs.find(&settings, &host()).await.unwrap();
        assert!(terraform.program.is_absolute());
        assert_eq!(terraform.version, known().ok());
        assert!(terraform.version.is_some_and(|version| version.starts_with("1.")));
        let tofu = EngineSettings { terraform_version: Some("~> 99.0".parse().unwrap()), ..settings.clone() };
        assert_eq!(programs.find(&tofu, &host()).await, None);
        assert_eq!(programs.known(&tofu, &host()).unwrap_err(), "terraform ~> 99.0 is not installed yet");
    }

    #[tokio::test]
    async fn a_terraform_that_is_missing_has_no_version_and_stops_nothing() {
        let programs = Programs::new(Toolchain::new("/nowhere".into(), []));
        let missing = programs.find(&named("terraform-nowhere"), &host()).await.unwrap();
        let why = programs.known(&named("terraform-nowhere"), &host()).unwrap_err();
        assert!(why.contains("terraform-nowhere is not in PATH"), "{why}");
        programs.find(&named("true"), &host()).await;
        let why = programs.known(&named("true"), &host()).unwrap_err();
        assert!(why.ends_with("true version: unexpected output"), "{why}");
        assert_eq!(preamble(&missing).lines().count(), 3);
        assert_eq!((missing.program, missing.version), ("terraform-nowhere".into(), None));
    }
}
