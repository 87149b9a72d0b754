//! The configuration file of the `terraform` command that lets it in at a daemon.

use hcl_reader::quoted;
use url::Url;

/// The services that terraform looks for: those of the `cloud` block, of `backend "remote"`, of the provider `tfe`, of states.
pub const SERVICES: [&str; 4] = ["tfe.v2", "tfe.v2.1", "tfe.v2.2", "state.v2"];

/// The daemon as terraform names it.
pub fn host(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    match url.port_or_known_default() {
        Some(443) | None => host.to_owned(),
        Some(port) => format!("{host}:{port}"),
    }
}

/// Where the API is, if terraform can't find out by asking the host: it does so only with TLS, and at the root.
pub fn services_at(url: &Url) -> Option<String> {
    let found = url.scheme() == "https" && url.path().trim_end_matches('/').is_empty();
    (!found).then(|| format!("{}/api/v2/", url.as_str().trim_end_matches('/')))
}

/// The blocks that lead terraform to the daemon at this address, and let it in with this token.
pub fn cli_config(url: &Url, token: &str) -> String {
    let services = services_at(url).map(|api| {
        let lines: String =
            SERVICES.iter().map(|service| format!("    {service:<10} = {}\n", quoted(&api))).collect();
        format!("host {} {{\n  services = {{\n{lines}  }}\n}}\n\n", quoted(&host(url)))
    });
    let host = quoted(&host(url));
    format!("{}credentials {host} {{\n  token = {}\n}}\n", services.unwrap_or_default(), quoted(token))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terraform_is_told_what_it_does_not_find_out() {
        let told = |address: &str| {
            let url = Url::parse(address).unwrap();
            (host(&url), services_at(&url))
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
