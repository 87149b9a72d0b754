//! The merged configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fmt, io};

use url::Url;
use versions::Engine;

use crate::error::Error;
use crate::host::{self, normalize_host};
use crate::installation::Installation;
use crate::locations::{Environment, config_files};
use crate::login;
use crate::parse::parse;
use crate::scope::ReadScope;
use crate::tree::{self, Object, Value, get};

/// Variables that the rendered file and the provider cache replace. Remove them from a run's environment.
pub const SUPERSEDED_VARIABLES: [&str; 3] =
    ["TF_PLUGIN_CACHE_DIR", "TF_PLUGIN_CACHE_MAY_BREAK_DEPENDENCY_LOCK_FILE", "TERRAFORM_CONFIG"];

const MAX_FILE_MIB: u64 = 1;
const MAX_FILES: usize = 100;

/// The settings of one or more CLI configuration files.
#[derive(Clone, Default)]
pub struct CliConfig {
    /// API tokens by normalized hostname.
    tokens: BTreeMap<String, String>,
    /// Service overrides by normalized hostname.
    services: BTreeMap<String, Object>,
    installation: Option<Installation>,
    /// Blocks that are passed through, by type and label.
    labelled: BTreeMap<(String, String), Object>,
    /// Other settings that are passed through.
    settings: Object,
    warnings: Vec<String>,
}

impl CliConfig {
    /// Loads the configuration that the engine would read with the workspace's environment added to the daemon's.
    ///
    /// Files that only the workspace selects are relative to `working_dir` and must be within `scope`. The daemon's
    /// `TF_TOKEN_*` variables become credentials; they override the daemon's files, but not the workspace's.
    ///
    /// # Errors
    /// If a file is unreadable or invalid. A missing file is a [warning](Self::warnings).
    pub fn load(
        engine: Engine,
        daemon: &Environment,
        workspace: &Environment,
        working_dir: &Path,
        scope: &ReadScope,
    ) -> Result<Self, Error> {
        let combined = daemon.clone().into_iter().chain(workspace.clone()).collect();
        let files = config_files(engine, &combined)?;
        if let Some(path) = files.get(MAX_FILES) {
            let problem = format!("there are more than {MAX_FILES} configuration files; merge some of them");
            return Err(Error::Invalid { path: path.clone(), problem });
        }
        let daemon_files = config_files(engine, daemon).unwrap_or_default();
        let (trusted, untrusted): (Vec<_>, Vec<_>) =
            files.iter().partition(|file| daemon_files.contains(file));
        let mut config = Self::default();
        for file in trusted {
            config.merge_file(file, &ReadScope { hidden: Vec::new(), visible: vec![file.clone()] })?;
        }
        config.add_token_variables(daemon);
        for file in untrusted {
            config.merge_file(&working_dir.join(file), scope)?;
        }
        Ok(config)
    }

    /// Reads a single file, and the `TF_TOKEN_*` variables that override it.
    ///
    /// # Errors
    /// As for [`load`](Self::load).
    pub fn read(file: &Path, environment: &Environment, scope: &ReadScope) -> Result<Self, Error> {
        let mut config = Self::default();
        config.merge_file(file, scope)?;
        config.add_token_variables(environment);
        Ok(config)
    }

    fn add_token_variables(&mut self, environment: &Environment) {
        for (name, token) in environment {
            self.tokens.extend(host::token_variable_host(name).map(|host| (host, token.clone())));
        }
    }

    fn merge_file(&mut self, path: &Path, scope: &ReadScope) -> Result<(), Error> {
        // The conventional way to select an empty configuration.
        if path == Path::new("/dev/null") {
            return Ok(());
        }
        let text = match scope.read(path, MAX_FILE_MIB) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.warnings.push(format!("The CLI configuration file {} does not exist.", path.display()));
                return Ok(());
            }
            text => text.map_err(|cause| Error::Read { path: path.to_owned(), cause })?,
        };
        let invalid = |problem| Error::Invalid { path: path.to_owned(), problem };
        for (name, value) in parse(&text).map_err(invalid)? {
            self.merge_setting(name.to_ascii_lowercase(), value, path).map_err(invalid)?;
        }
        Ok(())
    }

    fn merge_setting(&mut self, name: String, value: Value, file: &Path) -> Result<(), String> {
        match name.as_str() {
            "credentials" | "host" | "credentials_helper" | "oci_credentials" => {
                for (label, body) in value.block(&name)? {
                    let Value::Object(body) = body else {
                        return Err(format!("a {name} block requires a label"));
                    };
                    self.merge_labelled(&name, label, body)?;
                }
            }
            "provider_installation" => {
                if self.installation.replace(Installation::decode(value.block(&name)?)?).is_some() {
                    return Err("only one provider_installation block is allowed across all files".to_owned());
                }
                self.settings.push((name, value));
            }
            "oci_default_credentials" => {
                let block = anchor_docker_files(value.block(&name)?.clone(), file)?;
                self.settings.push((name, Value::Object(block)));
            }
            "disable_checkpoint" | "disable_checkpoint_signature" | "registry_protocols" => {
                self.settings.retain(|(existing, _)| *existing != name);
                self.settings.push((name, value));
            }
            "providers" | "provisioners" => self.settings.push((name, value)),
            "plugin_cache_dir" | "plugin_cache_may_break_dependency_lock_file" => self
                .warnings
                .push(format!("Ignoring {name} in {}: runs use Signalbox's provider cache.", file.display())),
            _ => self.warnings.push(format!("Ignoring the unknown setting {name:?} in {}.", file.display())),
        }
        Ok(())
    }

    fn merge_labelled(&mut self, kind: &str, label: &str, body: &Object) -> Result<(), String> {
        match kind {
            "credentials" => match get(body, "token") {
                Some(token) => self.set_credentials(label, token.string("token")?),
                None => drop(self.tokens.remove(&normalize_host(label))),
            },
            "host" => {
                let services =
                    get(body, "services").map(|services| services.block("services")).transpose()?;
                self.services.insert(normalize_host(label), services.cloned().unwrap_or_default());
            }
            _ => drop(self.labelled.insert((kind.to_owned(), label.to_owned()), body.clone())),
        }
        Ok(())
    }

    /// Removes the credentials for which `keep(normalized hostname, token)` is false.
    pub fn retain_credentials(&mut self, mut keep: impl FnMut(&str, &str) -> bool) {
        self.tokens.retain(|host, token| keep(host, token));
    }

    /// Sets or replaces the token for a host.
    pub fn set_credentials(&mut self, host: &str, token: &str) {
        self.tokens.insert(normalize_host(host), token.to_owned());
    }

    /// Sets or replaces one service in a `host` block.
    pub fn set_service(&mut self, host: &str, service: &str, url: &str) {
        let services = self.services.entry(normalize_host(host)).or_default();
        services.retain(|(existing, _)| existing != service);
        services.push((service.to_owned(), Value::String(url.to_owned())));
    }

    /// Directs the daemon's hostname and its aliases to the daemon, with this token.
    pub fn connect(&mut self, url: &Url, aliases: &BTreeSet<String>, token: &str) {
        // Any other service of an alias would receive the token.
        self.services.retain(|host, _| !aliases.contains(host));
        let own = (login::host(url), login::services_at(url).unwrap_or_default());
        for (host, services) in aliases.iter().map(|alias| (alias.clone(), login::services(url))).chain([own])
        {
            self.set_credentials(&host, token);
            services.iter().for_each(|(service, url)| self.set_service(&host, service, url));
        }
    }

    /// The token for a host.
    pub fn token(&self, host: &str) -> Option<&str> {
        self.tokens.get(&normalize_host(host)).map(String::as_str)
    }

    /// The service URLs of a host, if a `host` block replaces service discovery for it.
    pub fn services(&self, host: &str) -> Option<BTreeMap<&str, &str>> {
        let services = self.services.get(&normalize_host(host))?.iter();
        Some(services.filter_map(|(name, url)| Some((name.as_str(), url.string(name).ok()?))).collect())
    }

    /// Whether the engine runs a program to get credentials for hosts that have no token.
    pub fn has_credentials_helper(&self) -> bool {
        self.labelled.keys().any(|(kind, _)| kind == "credentials_helper")
    }

    /// The `provider_installation` block.
    pub fn installation(&self) -> Option<&Installation> {
        self.installation.as_ref()
    }

    /// The absolute paths that it names, such as those of filesystem mirrors and `dev_overrides`.
    pub fn paths(&self) -> Vec<PathBuf> {
        let texts = self.settings.iter().flat_map(|(_, value)| value.texts());
        texts.map(PathBuf::from).filter(|path| path.is_absolute()).collect()
    }

    /// Returns a warning for each ignored file or setting.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// The configuration as one HCL file.
    pub fn render(&self) -> String {
        let mut text = tree::render(&self.settings, "");
        for ((kind, label), body) in &self.labelled {
            text += &tree::render_labelled(kind, label, body);
        }
        for (name, services) in &self.services {
            let body = vec![("services".to_owned(), Value::Object(services.clone()))];
            text += &tree::render_labelled("host", &host::label(name), &body);
        }
        for (name, token) in &self.tokens {
            let body = vec![("token".to_owned(), Value::String(token.clone()))];
            text += &tree::render_labelled("credentials", &host::label(name), &body);
        }
        text
    }
}

impl fmt::Debug for CliConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CliConfig").field("credentials", &self.tokens.keys()).finish_non_exhaustive()
    }
}

/// Resolves `docker_style_config_files` against their source file, because the rendered file is in another directory.
fn anchor_docker_files(mut block: Object, file: &Path) -> Result<Object, String> {
    let file = std::path::absolute(file).map_err(|error| error.to_string())?;
    let anchor = |path: &String| Value::String(file.with_file_name(path).display().to_string());
    for (name, value) in block.iter_mut().filter(|(name, _)| name == "docker_style_config_files") {
        *value = Value::List(value.strings(name)?.iter().map(anchor).collect());
    }
    Ok(block)
}
