//! HTTP with the run's proxy and CA settings.

use std::path::{Path, PathBuf};

use reqwest::header::{CONTENT_LENGTH, ETAG, LAST_MODIFIED};
use reqwest::{Certificate, Client, ClientBuilder, NoProxy, Proxy, StatusCode};
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use tokio::runtime::{self, Runtime};
use url::{Position, Url};

use crate::error::Bypass;
use crate::request::InstallRequest;

const MAX_DOCUMENT_BYTES: usize = 16 << 20;
const MAX_CERTIFICATE_BYTES: usize = 16 << 20;

pub(super) struct Http {
    client: Client,
    runtime: Runtime,
    /// A digest of the proxy and CA settings. A workspace that controls them can impersonate any server.
    pub(super) trust: String,
}

pub(super) struct Document {
    /// The URL after redirects, to which links in the document are relative.
    url: Url,
    pub(super) body: Vec<u8>,
}

impl Document {
    pub(super) fn json<T: DeserializeOwned>(&self) -> Result<T, Bypass> {
        serde_json::from_slice(&self.body).map_err(|_| failed(&self.url, "unexpected response format"))
    }

    pub(super) fn link(&self, reference: &str) -> Result<Url, Bypass> {
        join(&self.url, reference)
    }
}

pub(super) fn join(base: &Url, reference: &str) -> Result<Url, Bypass> {
    base.join(reference).map_err(|error| failed(base, &format!("invalid URL: {error}")))
}

/// Appends a path to a base URL, with or without a trailing slash.
pub(super) fn below(base: &Url, path: &str) -> Url {
    let mut url = base.clone();
    url.set_path(&format!("{}/{path}", base.path().trim_end_matches('/')));
    url.set_query(None);
    url
}

pub(super) fn host(url: &Url) -> &str {
    &url[Position::BeforeHost..Position::AfterPort]
}

/// Builds a request error that names only the host, because the rest of a URL may contain credentials.
pub(super) fn failed(url: &Url, cause: &str) -> Bypass {
    Bypass::new(format!("a request to {} failed: {cause}", host(url)))
}

impl Http {
    pub(super) fn new(request: &InstallRequest) -> Result<Self, Bypass> {
        let invalid = |error: reqwest::Error| {
            Bypass::new(format!(
                "unsupported proxy or CA settings: {}",
                text::innermost(&error.without_url())
            ))
        };
        let [http, https, exempt] = ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"]
            .map(|name| request.variable(name).or_else(|| request.variable(&name.to_lowercase())));
        let mut proxies = Vec::new();
        for proxy in http.map(Proxy::http).into_iter().chain(https.map(Proxy::https)) {
            let exempt = NoProxy::from_string(&exemptions(exempt.unwrap_or_default()));
            proxies.push(proxy.map_err(invalid)?.no_proxy(exempt));
        }
        let pem = certificates(request)?;
        let roots = Certificate::from_pem_bundle(pem.as_bytes()).map_err(invalid)?;
        // In Go, each variable replaces only its own default, and either default holds the system's roots.
        let exclusive = request.variable("SSL_CERT_FILE").and(request.variable("SSL_CERT_DIR")).is_some();
        let client = toolchain::download_client(|builder| {
            let builder =
                proxies.iter().cloned().fold(builder.no_proxy().referer(false), ClientBuilder::proxy);
            if exclusive {
                builder.tls_certs_only(roots.clone())
            } else {
                builder.tls_certs_merge(roots.clone())
            }
        });
        let trust = hex::encode(Sha256::digest(serde_json::json!([http, https, exempt, pem]).to_string()));
        let runtime = runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime =
            runtime.map_err(|error| Bypass::new(format!("cannot start an HTTP client: {error}")))?;
        Ok(Self { client: client.map_err(invalid)?, runtime, trust })
    }

    /// Gets a small document, or `None` for status 404.
    pub(super) fn find(&self, url: &Url, token: Option<&str>) -> Result<Option<Document>, Bypass> {
        let interrupted = |error: reqwest::Error| failed(url, &text::innermost(&error.without_url()));
        let mut request = self.client.get(url.clone());
        if let Some(token) = token {
            request = request.bearer_auth(token);
        }
        self.runtime.block_on(async {
            let mut response = request.send().await.map_err(interrupted)?;
            match response.status() {
                StatusCode::OK => {}
                StatusCode::NOT_FOUND => return Ok(None),
                status => return Err(failed(url, &status.to_string())),
            }
            let mut body = Vec::new();
            while let Some(chunk) = response.chunk().await.map_err(interrupted)? {
                body.extend_from_slice(&chunk);
                if body.len() > MAX_DOCUMENT_BYTES {
                    return Err(failed(url, "the response is too large"));
                }
            }
            Ok(Some(Document { url: response.url().clone(), body }))
        })
    }

    pub(super) fn get(&self, url: &Url, token: Option<&str>) -> Result<Document, Bypass> {
        self.find(url, token)?.ok_or_else(|| failed(url, "404 Not Found"))
    }

    /// Headers that change when the file at a URL changes, if the server sends any.
    pub(super) fn validator(&self, url: &Url) -> Option<String> {
        let response = self.runtime.block_on(async { self.client.head(url.clone()).send().await }).ok()?;
        let header = |name| response.headers().get(name)?.to_str().ok();
        let revision = header(ETAG).or(header(LAST_MODIFIED)).filter(|_| response.status().is_success())?;
        Some(format!("{url} {revision} {}", header(CONTENT_LENGTH).unwrap_or_default()))
    }

    /// Downloads an archive. Like the engine, sends no token.
    pub(super) fn download(&self, url: &Url, to: &Path) -> Result<(), Bypass> {
        match self.runtime.block_on(toolchain::download(&self.client, url, to, &|_, _| {})) {
            Ok(_) => Ok(()),
            Err(toolchain::Error::Unreachable { why, .. }) => Err(failed(url, &why)),
            Err(error) => Err(Bypass::new(error.to_string())),
        }
    }
}

/// Translates Go's `NO_PROXY`, which allows `*.domain` and ports, and never proxies loopback addresses.
fn exemptions(no_proxy: &str) -> String {
    let entries = no_proxy.split(',').map(str::trim).filter(|entry| !entry.is_empty()).map(|entry| {
        let entry = entry.strip_prefix("*.").unwrap_or(entry);
        entry.split_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(entry, |(host, _)| host)
    });
    entries.chain(["localhost", "127.0.0.0/8", "::1"]).collect::<Vec<_>>().join(",")
}

/// The contents of `SSL_CERT_FILE` and `SSL_CERT_DIR`. Like Go, skips unreadable files.
fn certificates(request: &InstallRequest) -> Result<String, Bypass> {
    let mut paths = Vec::from_iter(request.variable("SSL_CERT_FILE").map(PathBuf::from));
    for directory in request.variable("SSL_CERT_DIR").into_iter().flat_map(std::env::split_paths) {
        paths.extend(request.list(&directory)?.iter().map(|name| directory.join(name)));
    }
    let mut pem = String::new();
    for text in paths.iter().filter_map(|path| request.read(path).ok().flatten()) {
        pem.extend([&text, "\n"]);
        if pem.len() > MAX_CERTIFICATE_BYTES {
            return Err(Bypass::new("the certificates in SSL_CERT_DIR are too large"));
        }
    }
    Ok(pem)
}
