//! The engines' search paths for configuration files and local providers.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use versions::Engine;

use crate::error::Error;
use crate::scope::ReadScope;

/// Environment variables by name.
pub type Environment = BTreeMap<String, String>;

/// Variables that replace all default config file locations, in order of precedence.
const FILE_VARIABLES: [&str; 2] = ["TF_CLI_CONFIG_FILE", "TERRAFORM_CONFIG"];

/// The value of a variable. The engines treat an empty variable as unset.
pub fn variable<'e>(environment: &'e Environment, name: &str) -> Option<&'e str> {
    environment.get(name).map(String::as_str).filter(|value| !value.is_empty())
}

fn home(environment: &Environment) -> PathBuf {
    variable(environment, "HOME").map(PathBuf::from).or_else(std::env::home_dir).unwrap_or_else(|| "/".into())
}

fn tofu_directory(engine: Engine, environment: &Environment, base: &str) -> Option<PathBuf> {
    variable(environment, base)
        .filter(|_| engine == Engine::Tofu)
        .map(|base| Path::new(base).join("opentofu"))
}

/// Candidates for the main file, in order of preference.
fn main_files(engine: Engine, environment: &Environment) -> impl Iterator<Item = PathBuf> {
    let home = home(environment);
    let tofurc = (engine == Engine::Tofu).then(|| home.join(".tofurc"));
    let xdg =
        tofu_directory(engine, environment, "XDG_CONFIG_HOME").map(|directory| directory.join("tofurc"));
    tofurc.into_iter().chain([home.join(".terraformrc")]).chain(xdg)
}

/// Candidates for the directory of additional files, in order of preference.
fn directories(engine: Engine, environment: &Environment) -> impl Iterator<Item = PathBuf> {
    let xdg = tofu_directory(engine, environment, "XDG_CONFIG_HOME");
    [home(environment).join(".terraform.d")].into_iter().chain(xdg)
}

fn files_in(directory: &Path) -> Result<Vec<PathBuf>, Error> {
    let names = ReadScope::default().list(directory);
    let names = names.map_err(|cause| Error::Read { path: directory.to_owned(), cause })?;
    let names = names.iter().filter(|name| name.ends_with(".tfrc") || name.ends_with(".tfrc.json"));
    Ok(names.map(|name| directory.join(name)).collect())
}

/// The files that an engine reads. Later files override earlier ones.
pub(crate) fn config_files(engine: Engine, environment: &Environment) -> Result<Vec<PathBuf>, Error> {
    if let Some(file) = FILE_VARIABLES.iter().find_map(|name| variable(environment, name)) {
        return Ok(vec![file.into()]);
    }
    let mut files = Vec::from_iter(main_files(engine, environment).find(|file| file.exists()));
    if let Some(directory) = directories(engine, environment).find(|directory| directory.exists()) {
        files.extend(files_in(&directory)?);
    }
    Ok(files)
}

/// The canonical paths of this user's files that may hold tokens, including files that neither engine currently reads.
pub fn token_files(daemon: &Environment) -> Vec<PathBuf> {
    // The user's shell may set XDG_CONFIG_HOME although the service manager does not.
    let mut shell = daemon.clone();
    shell.insert("XDG_CONFIG_HOME".to_owned(), home(daemon).join(".config").display().to_string());
    let mut files: Vec<PathBuf> =
        FILE_VARIABLES.iter().filter_map(|name| variable(daemon, name)).map(PathBuf::from).collect();
    for environment in [daemon, &shell] {
        // OpenTofu's locations include Terraform's.
        files.extend(main_files(Engine::Tofu, environment));
        for directory in directories(Engine::Tofu, environment) {
            files.extend(
                files_in(&directory).unwrap_or_else(|_| vec![directory.join("credentials.tfrc.json")]),
            );
        }
    }
    let existing = files.iter().filter_map(|file| file.canonicalize().ok()).filter(|file| file.is_file());
    existing.collect::<BTreeSet<_>>().into_iter().collect()
}

/// The filesystem mirrors that an engine searches when there is no `provider_installation` block, in order.
/// They may not exist, and may be relative to the working directory.
pub fn implied_mirrors(engine: Engine, environment: &Environment) -> Vec<PathBuf> {
    let home = home(environment);
    let mut bases = vec!["terraform.d".into(), home.join(".terraform.d")];
    bases.extend(tofu_directory(engine, environment, "XDG_DATA_HOME"));
    let user = variable(environment, "XDG_DATA_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    bases.push(user.unwrap_or_else(|| home.join(".local/share")).join("terraform"));
    let system = variable(environment, "XDG_DATA_DIRS").unwrap_or("/usr/local/share:/usr/share");
    let system = system.split(':').map(Path::new).filter(|path| path.is_absolute());
    bases.extend(system.map(|path| path.join("terraform")));
    bases.iter().map(|base| base.join("plugins")).collect()
}
