//! Builds every outgoing HTTP client, with the same TLS provider and user agent.

use reqwest::{Client, ClientBuilder};
use url::Url;

/// Builds a client with the settings that `configure` adds.
///
/// On a machine without CA certificates, the client trusts only the certificates that `configure` adds. Plain HTTP still works,
/// and other HTTPS servers are refused.
///
/// # Errors
/// If the settings are invalid.
pub fn build(configure: impl Fn(ClientBuilder) -> ClientBuilder) -> reqwest::Result<Client> {
    configure(builder()).build().or_else(|_| configure(builder().tls_certs_only([])).build())
}

/// Whether this machine has CA certificates.
pub fn has_system_certificates() -> bool {
    builder().build().is_ok()
}

/// Whether the URL's host is `localhost` or a loopback address.
pub fn is_loopback(address: &Url) -> bool {
    match address.host() {
        Some(url::Host::Domain(name)) => name == "localhost" || name.ends_with(".localhost"),
        Some(url::Host::Ipv4(address)) => address.is_loopback(),
        Some(url::Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

fn builder() -> ClientBuilder {
    // This fails only if a provider is already installed.
    let _ = rustls::crypto::ring::default_provider().install_default();
    Client::builder().user_agent(concat!("signalbox/", env!("CARGO_PKG_VERSION")))
}
