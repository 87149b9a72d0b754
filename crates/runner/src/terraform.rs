//! Finds engine binaries, detects their versions, and selects one for a run.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use config::Config;
use serde::Deserialize;
use serde::de::IgnoredAny;
use source_fetch::Dialect;
use tokio::io::AsyncReadExt as _;
use toolchain::{Installed, Toolchain};
use versions::{Constraint, Engine, EngineSettings, Version};

use crate::host::HostEnvironment;

/// The error for an engine binary that turns out to be Terragrunt.
pub(crate) const IS_TERRAGRUNT: &str = "the engine's binary is Terragrunt; use Terraform or OpenTofu, and set `terragrunt = true` in the workspace";

/// Returns the toolchain that combines the data directory's engines with the user's.
pub fn toolchain(data_dir: &Path, of_user: Option<PathBuf>) -> Toolchain {
    Toolchain::new(data_dir.join("toolchain"), of_user)
}

/// A cache of engine versions, keyed by path and mtime, because `terraform version` takes 35 ms of CPU.
#[derive(Debug)]
pub struct Programs {
    known: Mutex<HashMap<Binary, Result<Identity, String>>>,
    /// The engines installed by Signalbox, whose versions are known without running them.
    pub toolchain: Toolchain,
}

/// The version and flavour that a binary reports.
#[derive(Debug, Clone)]
struct Identity {
    version: String,
    is_tofu: bool,
}

/// A binary's path and modification time.
type Binary = (PathBuf, Option<SystemTime>);

/// The engine binary that executes a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Terraform {
    /// Terraform or OpenTofu.
    pub engine: Engine,
    /// The binary's absolute path, or the configured name if it was not found.
    pub program: PathBuf,
    /// The version, such as `1.11.4`. `None` if detection failed, in which case the stage reports the error.
    pub version: Option<String>,
}

impl Terraform {
    /// Returns the engine's configuration dialect. OpenTofu reads `.tofu` files since 1.8.
    pub fn dialect(&self) -> Dialect {
        let is_recent = self.version.as_deref().is_none_or(|version| is_at_least(version, (1, 8)));
        if self.engine == Engine::Tofu && is_recent { Dialect::OpenTofu } else { Dialect::Terraform }
    }

    /// A placeholder for an engine that is not installed.
    fn missing(engine: Engine) -> Self {
        Self { engine, program: engine.as_str().into(), version: None }
    }
}

/// Whether `version` is at least the given `(major, minor)`.
pub(crate) fn is_at_least(version: &str, min: (u32, u32)) -> bool {
    let mut parts = version.split(['.', '-']).map(str::parse::<u32>);
    matches!((parts.next(), parts.next()), (Some(Ok(major)), Some(Ok(minor))) if (major, minor) >= min)
}

impl Programs {
    pub(crate) fn new(toolchain: Toolchain) -> Self {
        Self { known: Mutex::default(), toolchain }
    }

    /// Resolves `settings` to an engine, or returns `None` if it must be installed first.
    pub async fn find(&self, settings: &EngineSettings, host: &HostEnvironment) -> Option<Terraform> {
        let engine = settings.engine;
        let name = settings.terraform.as_deref().unwrap_or(Path::new(engine.as_str()));
        let exact = settings.terraform_version.as_ref().and_then(Constraint::exact);
        let is_installed = exact.is_some_and(|version| self.toolchain.find(engine, version).is_some());
        if let (Some(binary), false) = (binary(name, host), is_installed) {
            self.detect_once(binary, host).await;
        }
        let (engine, found) = (self.engine(settings, host), self.chosen(settings, host));
        match (&settings.terraform, found) {
            (_, Some((program, version))) => Some(Terraform { engine, program, version: version.ok() }),
            // The stage will report the missing binary.
            (Some(program), None) => Some(Terraform { engine, program: program.clone(), version: None }),
            (None, None) => None,
        }
    }

    /// Asks the binary that `settings` name for its version again. A version manager's shim changes it without being modified.
    pub async fn detect_again(&self, settings: &EngineSettings, host: &HostEnvironment) {
        let name = settings.terraform.as_deref().unwrap_or(Path::new(settings.engine.as_str()));
        let Some(binary) = binary(name, host).filter(|binary| self.cached_version(binary).is_some()) else {
            return;
        };
        if let Ok(identity) = detect_version(&binary.0, host).await {
            self.known_versions().insert(binary, Ok(identity));
        }
    }

    /// Calls [`Self::detect_again`] if the binary that `settings` name is a script, as most shims are.
    pub(crate) async fn detect_script_again(&self, settings: &EngineSettings, host: &HostEnvironment) {
        let name = settings.terraform.as_deref().unwrap_or(Path::new(settings.engine.as_str()));
        let mut start = [0; 2];
        let file = look_up(name, &host.path).and_then(|path| std::fs::File::open(path).ok());
        if file.is_some_and(|mut file| std::io::Read::read_exact(&mut file, &mut start).is_ok())
            && start == *b"#!"
        {
            self.detect_again(settings, host).await;
        }
    }

    async fn detect_once(&self, binary: Binary, host: &HostEnvironment) {
        if matches!(self.cached_version(&binary), Some(Ok(_))) {
            return;
        }
        // Do not hold the lock, so that a hung binary cannot block other callers.
        let said = detect_version(&binary.0, host).await;
        if let Err(why) = &said {
            tracing::warn!(program = %binary.0.display(), "can't get terraform's version: {why}");
        }
        self.known_versions().insert(binary, said);
    }

    /// Returns the version that a run would use, or the reason it is unknown. Never spawns a process.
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
            let version = self.cached_version(&binary);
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

    /// Ignores poisoning, because a panic cannot leave the map inconsistent.
    fn known_versions(&self) -> MutexGuard<'_, HashMap<Binary, Result<Identity, String>>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn cached_version(&self, binary: &Binary) -> Option<Result<String, String>> {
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
    /// An index into the installed versions.
    Installed(usize),
}

/// Selects an engine. Without a constraint the binary in `PATH` is preferred, and otherwise the newest matching
/// version. `in_path` is `Some(None)` if that binary's version is unknown.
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

/// A configured engine and the binary it resolves to, for diagnostics.
#[derive(Debug, Clone)]
pub struct Program {
    /// The settings from the config file.
    pub settings: EngineSettings,
    /// The binary's path and its version or detection error. `None` if it is not installed.
    pub found: Option<(PathBuf, Result<String, String>)>,
}

/// Resolves each distinct engine setting in `config`.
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

/// Formats the `signalbox terraform install` command to suggest to the user.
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

/// Runs `version` to identify a binary.
async fn detect_version(program: &Path, host: &HostEnvironment) -> Result<Identity, String> {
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
    // The child has either finished its output or hung.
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
    fn resolves_bare_names_and_explicit_paths() {
        assert_eq!(look_up(Path::new("sh"), "/nowhere:/bin"), Some(PathBuf::from("/bin/sh")));
        assert_eq!(look_up(Path::new("sh"), "bin:/nowhere"), None);
        assert_eq!(look_up(Path::new("/bin/sh"), ""), Some(PathBuf::from("/bin/sh")));
        assert_eq!(look_up(Path::new("/bin/nothing-of-this-name"), "/bin"), None);
    }

    #[test]
    fn chooses_newest_match_or_path_default() {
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
            // The binary in `PATH` reports no version.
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
    async fn detects_version_from_binary() {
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
    async fn missing_binary_has_no_version() {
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
