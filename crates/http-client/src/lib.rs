//! Builds every outgoing HTTP client, with the same TLS provider and user agent.

use std::time::Duration;

use reqwest::header::HeaderMap;
use reqwest::{Client, ClientBuilder, RequestBuilder, Response, StatusCode};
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

/// How long a response asks its client to wait, up to `limit`. HCP Terraform and Signalbox send fractional seconds in
/// `X-RateLimit-Reset`; other servers send `Retry-After`.
pub fn requested_pause(headers: &HeaderMap, limit: Duration) -> Option<Duration> {
    let number =
        |name: &str| headers.get(name)?.to_str().ok()?.parse().ok().filter(|one: &f64| one.is_finite());
    let seconds = number("retry-after").or_else(|| number("x-ratelimit-reset"))?;
    Some(Duration::from_secs_f64(seconds.max(0.02).min(limit.as_secs_f64())))
}

/// Sends a request through `send`, and repeats it up to `retries` times while the response is 429. Each pause is as long as
/// requested, or one second, up to `max_pause`. A request with a streamed body is sent once.
///
/// # Errors
/// If `send` fails.
pub async fn send_throttled<F: Future<Output = reqwest::Result<Response>>>(
    mut request: RequestBuilder,
    retries: usize,
    max_pause: Duration,
    send: impl Fn(RequestBuilder) -> F,
) -> reqwest::Result<Response> {
    for _ in 0..retries {
        let Some(again) = request.try_clone() else { break };
        let response = send(request).await?;
        if response.status() != StatusCode::TOO_MANY_REQUESTS {
            return Ok(response);
        }
        let pause = requested_pause(response.headers(), max_pause);
        tokio::time::sleep(pause.unwrap_or(max_pause.min(Duration::from_secs(1)))).await;
        request = again;
    }
    send(request).await
}

/// The cryptography of every TLS connection, as a client or as a server.
#[expect(deprecated, reason = "the provider with post-quantum algorithms needs a long build of C code")]
pub fn crypto_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

fn builder() -> ClientBuilder {
    // This fails only if a provider is already installed.
    let _ = crypto_provider().install_default();
    Client::builder().user_agent(concat!("signalbox/", env!("CARGO_PKG_VERSION")))
}
