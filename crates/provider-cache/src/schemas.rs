//! Stores a package's schemas beside it, and gives a run the schemas and the launcher. See [`schema_cache`].

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use files::Replacement;
use module_cache::configuration_files;
use schema_cache::{Package, Schemas, Swap, launcher};
use versions::Engine;

use crate::address::{Address, default_registry};
use crate::cache::Entry;
use crate::error::{Bypass, Error};
use crate::request::{InstallRequest, SchemaRequest};

const MAX_ERROR_BYTES: u64 = 4096;

/// Returns the path of the run's schemas. The file exists only if the run has a package with the launcher.
pub fn schemas_file(packages_dir: &Path) -> PathBuf {
    packages_dir.join("schemas")
}

/// The schemas of other providers are small, or depend on their environment.
pub(crate) fn covers(address: &Address) -> bool {
    [Engine::Terraform, Engine::Tofu].map(default_registry).contains(&address.host.as_str())
        && (address.namespace.as_str(), address.name.as_str()) == ("hashicorp", "aws")
}

/// Gives the run the schemas and a second copy of the package, with the launcher. Returns that copy's path.
pub(crate) fn install(
    request: &InstallRequest,
    how: &SchemaRequest,
    entry: &Entry,
    link: &Path,
    log: &dyn Fn(&str),
) -> Result<PathBuf, Bypass> {
    let provider = match entry.executables("aws")[..] {
        _ if !how.is_engine_tested => Err("it is not tested with this version of the engine"),
        _ if !Path::new(launcher::INTERPRETER).exists() => Err("this machine has no /bin/sh"),
        [provider] if provider.starts_with(launcher::PROVIDER_PREFIX) => Ok(provider),
        _ => Err("the package has an unusual layout"),
    };
    let provider = provider.map_err(Bypass::new)?;
    check_root_module(request)?;
    let package = request.packages_dir.join(&entry.digest);
    let (stored, own) = (entry.schemas(), schemas_file(&request.packages_dir));
    if !fs::read(&stored).is_ok_and(|bytes| Schemas::decode(bytes).is_ok()) {
        log("- Reading the provider's schemas for the schema cache...");
        let schemas = read(how, &package.join(provider));
        let schemas = schemas.map_err(|error| Bypass::new(format!("cannot read the schemas: {error}")))?;
        write(&stored, &schemas, 0o444).map_err(Error::file("write", &stored))?;
    }
    let directory = request.packages_dir.join("with-launcher");
    let swap = Swap {
        data_dir: request.data_dir().to_owned(),
        link: link.to_owned(),
        original: Package { directory: package, hash: entry.h1() },
        with_launcher: Package {
            directory: directory.clone(),
            hash: entry.h1_with(launcher::NAME, launcher::SCRIPT),
        },
    };
    let install = || {
        entry.link_again(&request.packages_dir, &directory)?;
        write(&directory.join(launcher::NAME), launcher::SCRIPT.as_bytes(), 0o555)?;
        write(&Swap::file(&own), &serde_json::to_vec(&swap)?, 0o444)?;
        fs::hard_link(&stored, &own).or_else(|_| write(&own, &fs::read(&stored)?, 0o444))
    };
    install().map_err(Error::file("write", &request.packages_dir))?;
    log("- Using the schema cache");
    Ok(directory)
}

fn check_root_module(request: &InstallRequest) -> Result<(), Bypass> {
    for name in configuration_files(&request.list(Path::new("."))?, request.engine) {
        let text =
            if request.working_dir.join(name).is_dir() { None } else { request.read(Path::new(name))? };
        if let Some(obstacle) = text.as_deref().and_then(schema_cache::obstacle_in_root_module) {
            return Err(Bypass::new(format!("{obstacle} ({name})")));
        }
    }
    Ok(())
}

/// Runs the provider in its sandbox, and returns the stored form of its schemas.
fn read(how: &SchemaRequest, provider: &Path) -> io::Result<Vec<u8>> {
    fs::create_dir_all(&how.directory)?;
    let prepare = |command: &mut Command| {
        command.arg(schema_cache::READ).arg(provider).current_dir(&how.directory);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        Ok(())
    };
    let mut child = match &how.confinement {
        Some(confinement) => executor::spawn_confined(&how.program, confinement, prepare)?,
        None => {
            let mut command = Command::new(&how.program);
            prepare(&mut command)?;
            command.spawn()?
        }
    };
    let schemas = child.stdout.take().map(|output| files::text::read_stream(output, schema_cache::MAX_BYTES));
    let errors = child.stderr.take().map(|output| files::text::read_stream(output, MAX_ERROR_BYTES));
    let status = child.wait()?;
    if !status.success() {
        let errors = errors.and_then(Result::ok).filter(|errors| !errors.is_empty());
        let reason =
            errors.map_or_else(|| status.to_string(), |errors| String::from_utf8_lossy(&errors).into_owned());
        return Err(io::Error::other(reason));
    }
    let schemas = schemas.transpose()?.unwrap_or_default();
    Schemas::decode(schemas.clone()).map_err(io::Error::other)?;
    Ok(schemas)
}

fn write(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let mut replacement = Replacement::begin(path)?;
    replacement.file().write_all(content)?;
    replacement.file().set_permissions(fs::Permissions::from_mode(mode))?;
    replacement.commit_durably()
}
