//! Generates the Terraform CLI configuration for authenticating with a daemon.

use std::collections::{BTreeMap, BTreeSet};

use hcl_reader::quoted;
use url::Url;

use crate::host::{label, normalize_host};

/// The hostname by which a configuration refers to whichever server runs it.
const GENERIC_HOST: &str = "localterraform.com";

/// The services that terraform looks for, and their paths.
const SERVICES: [(&str, &str); 5] = [
    ("tfe.v2", "/api/v2/"),
    ("tfe.v2.1", "/api/v2/"),
    ("tfe.v2.2", "/api/v2/"),
    ("state.v2", "/api/v2/"),
    ("modules.v1", "/api/registry/v1/modules/"),
];

/// URLs by service name.
pub type Services = BTreeMap<&'static str, String>;

/// Returns the daemon's hostname in Terraform's format, which omits port 443.
pub fn host(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    match url.port_or_known_default() {
        Some(443) | None => host.to_owned(),
        Some(port) => format!("{host}:{port}"),
    }
}

pub(crate) fn services(url: &Url) -> Services {
    SERVICES.map(|(name, path)| (name, format!("{}{path}", url.as_str().trim_end_matches('/')))).into()
}

/// Returns the daemon's services if Terraform cannot discover them. Discovery requires HTTPS and no path prefix.
pub fn services_at(url: &Url) -> Option<Services> {
    let found = url.scheme() == "https" && url.path().trim_end_matches('/').is_empty();
    (!found).then(|| services(url))
}

/// The daemon's other hostnames, normalized: `localterraform.com`, and the configured ones.
pub fn aliases(url: &Url, configured: &[String]) -> BTreeSet<String> {
    let all = configured.iter().map(String::as_str).chain([GENERIC_HOST]);
    all.map(normalize_host).filter(|alias| *alias != host(url)).collect()
}

/// Renders the `host` and `credentials` blocks for the daemon's hostname and each alias.
pub fn cli_config(url: &Url, aliases: &BTreeSet<String>, token: &str) -> String {
    let blocks = |host: &str, services: Option<Services>| {
        let host = quoted(&label(host));
        let services = services.map(|services| {
            let lines: String =
                services.iter().map(|(name, url)| format!("    {name:<10} = {}\n", quoted(url))).collect();
            format!("host {host} {{\n  services = {{\n{lines}  }}\n}}\n\n")
        });
        format!("{}credentials {host} {{\n  token = {}\n}}\n", services.unwrap_or_default(), quoted(token))
    };
    let mut all = vec![blocks(&host(url), services_at(url))];
    all.extend(aliases.iter().map(|alias| blocks(alias, Some(services(url)))));
    all.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_are_listed_only_without_discovery() {
        let told = |address: &str| {
            let url = Url::parse(address).unwrap();
            (host(&url), services_at(&url).map(|services| services["tfe.v2"].clone()))
        };
        let api = |address: &str| Some(address.to_owned());
        assert_eq!(told("https://box.example.com"), ("box.example.com".into(), None));
        assert_eq!(told("https://box.example.com:8443/"), ("box.example.com:8443".into(), None));
        assert_eq!(
            told("http://127.0.0.1:8080"),
            ("127.0.0.1:8080".into(), api("http://127.0.0.1:8080/api/v2/"))
        );
        assert_eq!(
            told("https://example.com/signalbox/"),
            ("example.com".into(), api("https://example.com/signalbox/api/v2/"))
        );
    }
}
