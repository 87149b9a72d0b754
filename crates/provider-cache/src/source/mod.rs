//! Selects the installation methods that apply to a provider.

mod filesystem_mirror;
mod http;
mod network_mirror;
mod offer;
mod registry;

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock, PoisonError};

use cli_config::{CliConfig, Location};
use url::Url;
use versions::Engine;

use self::filesystem_mirror::FilesystemMirror;
use self::http::Http;
use self::network_mirror::NetworkMirror;
pub(crate) use self::offer::{Listing, Offer, Source};
use self::registry::Registry;
use crate::address::{Address, default_registry};
use crate::error::Bypass;
use crate::request::InstallRequest;

pub(crate) struct Sources<'r> {
    request: &'r InstallRequest,
    config: CliConfig,
    /// Created on first use, because loading certificates is slow.
    http: OnceLock<Result<Http, Bypass>>,
    /// The result of service discovery, by host.
    registries: Mutex<BTreeMap<String, Result<Url, Bypass>>>,
}

impl<'r> Sources<'r> {
    pub(crate) fn new(request: &'r InstallRequest) -> Result<Self, Bypass> {
        let config = CliConfig::read(&request.cli_config, &request.environment, &request.scope);
        let config = config.map_err(|error| Bypass::new(error.to_string()))?;
        Ok(Self { request, config, http: OnceLock::new(), registries: Mutex::default() })
    }

    pub(crate) fn has_dev_overrides(&self) -> bool {
        self.config.installation().is_some_and(|installation| !installation.dev_overrides.is_empty())
    }

    /// The sources that the engine would query for a provider, in order.
    pub(crate) fn of(&self, address: &Address) -> Result<Vec<Box<dyn Source + '_>>, Bypass> {
        let Some(installation) = self.config.installation() else { return self.implied(address) };
        let matches = |patterns| address.matches(patterns, self.request.engine);
        if matches(&installation.dev_overrides) {
            return Err(Bypass::new("it has a development override"));
        }
        let methods = installation.methods.iter();
        methods
            .filter(|method| {
                (method.include.is_empty() || matches(&method.include)) && !matches(&method.exclude)
            })
            .map(|method| self.open(&method.location, address))
            .collect()
    }

    /// Returns the sources without a `provider_installation` block: the implied mirrors that have the provider, or else
    /// its registry.
    fn implied(&self, address: &Address) -> Result<Vec<Box<dyn Source + '_>>, Bypass> {
        let request = self.request;
        let mut sources: Vec<Box<dyn Source>> = Vec::new();
        for root in cli_config::implied_mirrors(request.engine, &request.environment) {
            // The engine skips directories that it cannot see.
            if request.scope.resolve(&request.working_dir.join(&root)).is_ok() {
                let mirror = FilesystemMirror::scan(request, &root, address)?;
                if !mirror.is_empty() {
                    sources.push(Box::new(mirror));
                }
            }
        }
        if sources.is_empty() {
            sources.push(self.open(&Location::Direct, address)?);
        }
        Ok(sources)
    }

    fn open(&self, location: &Location, address: &Address) -> Result<Box<dyn Source + '_>, Bypass> {
        Ok(match location {
            Location::Direct => Box::new(self.registry(address)?),
            Location::FilesystemMirror(root) => {
                Box::new(FilesystemMirror::scan(self.request, root, address)?)
            }
            Location::NetworkMirror(base) => {
                let base = Url::parse(base).ok().filter(|url| url.scheme() == "https");
                let base = base.ok_or_else(|| Bypass::new("a network mirror requires an https URL"))?;
                let url = http::join(&base, &format!("./{address}"))?;
                Box::new(NetworkMirror { token: self.token(http::host(&base))?, http: self.http()?, url })
            }
            Location::Other(method) => {
                return Err(Bypass::new(format!("the cache does not support {method}")));
            }
        })
    }

    fn registry(&self, address: &Address) -> Result<Registry<'_>, Bypass> {
        let tofu = self.request.engine == Engine::Tofu;
        let enforced = |name| tofu && self.request.variable(name) == Some("true");
        if enforced("OPENTOFU_ENFORCE_GPG_EXPIRATION") {
            return Err(Bypass::new("the cache does not support OPENTOFU_ENFORCE_GPG_EXPIRATION"));
        }
        let Address { host, namespace, name } = address;
        let allow_unsigned =
            tofu && host == default_registry(Engine::Tofu) && !enforced("OPENTOFU_ENFORCE_GPG_VALIDATION");
        let (token, http) = (self.token(host)?, self.http()?);
        let mut registries = self.registries.lock().unwrap_or_else(PoisonError::into_inner);
        let base =
            registries.entry(host.clone()).or_insert_with(|| registry::discover(http, &self.config, host));
        let url = http::join(&base.clone()?, &format!("{namespace}/{name}"))?;
        Ok(Registry { http, token, url, allow_unsigned })
    }

    fn token(&self, host: &str) -> Result<Option<&str>, Bypass> {
        let token = self.config.token(host);
        let public = Engine::ALL.map(default_registry).contains(&host);
        if token.is_none() && !public && self.config.has_credentials_helper() {
            return Err(Bypass::new(format!("the credentials for {host} come from a credentials helper")));
        }
        Ok(token)
    }

    fn http(&self) -> Result<&Http, Bypass> {
        self.http.get_or_init(|| Http::new(self.request)).as_ref().map_err(Bypass::clone)
    }
}
