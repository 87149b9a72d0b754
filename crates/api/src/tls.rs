//! TLS termination. The certificate is reloaded when its files change, so renewal needs no restart.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, Instant, SystemTime};

use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::{ClientHello, ResolvesServerCert};
use tokio_rustls::rustls::sign::CertifiedKey;
use tokio_rustls::rustls::{self, ServerConfig};

/// The minimum interval between checks for changed files.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The certificate or its key cannot be loaded.
#[derive(Debug, thiserror::Error)]
#[error("the certificate {} and its key {} can't be used: {why}", cert.display(), key.display())]
pub struct TlsError {
    cert: PathBuf,
    key: PathBuf,
    why: String,
}

/// A TLS acceptor that reloads its certificate.
#[derive(Clone)]
pub struct Tls {
    pub(crate) acceptor: TlsAcceptor,
}

impl Tls {
    /// Loads a certificate and its key from PEM files.
    ///
    /// # Errors
    /// [`TlsError`] if a file cannot be read, or the key does not match the certificate.
    pub fn new(cert: &Path, key: &Path) -> Result<Self, TlsError> {
        let failed = |why: String| TlsError { cert: cert.to_owned(), key: key.to_owned(), why };
        let files = Files { cert: cert.to_owned(), key: key.to_owned() };
        let changed_at = files.changed_at().map_err(|error| failed(error.to_string()))?;
        let current = files.read().map_err(failed)?;
        let state =
            RwLock::new(Current { certified: Arc::new(current), changed_at, checked_at: Instant::now() });
        let config = ServerConfig::builder_with_provider(Arc::new(http_client::crypto_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|error| failed(error.to_string()))?;
        let mut config =
            config.with_no_client_auth().with_cert_resolver(Arc::new(ReloadingResolver { files, state }));
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Self { acceptor: TlsAcceptor::from(Arc::new(config)) })
    }
}

#[derive(Debug)]
struct Files {
    cert: PathBuf,
    key: PathBuf,
}

impl Files {
    /// Returns the later of the two modification times.
    fn changed_at(&self) -> io::Result<SystemTime> {
        let changed_at = |path: &Path| std::fs::metadata(path)?.modified();
        Ok(changed_at(&self.cert)?.max(changed_at(&self.key)?))
    }

    fn read(&self) -> Result<CertifiedKey, String> {
        let words = |error: rustls::pki_types::pem::Error| error.to_string();
        let (cert, key) = (read_pem(&self.cert)?, read_pem(&self.key)?);
        let chain: Vec<_> = CertificateDer::pem_slice_iter(&cert).collect::<Result<_, _>>().map_err(words)?;
        let key = PrivateKeyDer::from_pem_slice(&key)
            .map_err(|error| format!("the key file has no usable PEM private key: {error}"))?;
        let certified = CertifiedKey::from_der(chain, key, &http_client::crypto_provider())
            .map_err(|error| error.to_string())?;
        certified.keys_match().map_err(|_| "they don't belong together".to_owned())?;
        Ok(certified)
    }
}

fn read_pem(path: &Path) -> Result<Vec<u8>, String> {
    let read = || -> io::Result<Vec<u8>> {
        let bytes = files::text::read_bytes(std::fs::File::open(path)?, 1 << 20)?;
        Ok(files::text::without_mark(&bytes)?.to_vec())
    };
    read().map_err(|error| format!("can't read {}: {error}", path.display()))
}

#[derive(Debug)]
struct Current {
    certified: Arc<CertifiedKey>,
    changed_at: SystemTime,
    checked_at: Instant,
}

/// Resolves the current certificate, reloading it if its files changed.
#[derive(Debug)]
struct ReloadingResolver {
    files: Files,
    state: RwLock<Current>,
}

impl ResolvesServerCert for ReloadingResolver {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let state = self.state.read().unwrap_or_else(PoisonError::into_inner);
        if state.checked_at.elapsed() < CHECK_INTERVAL {
            return Some(state.certified.clone());
        }
        drop(state);
        let mut state = self.state.write().unwrap_or_else(PoisonError::into_inner);
        state.checked_at = Instant::now();
        // Keep the current certificate if the files are unreadable or partly written.
        let changed_at = self.files.changed_at().unwrap_or(state.changed_at);
        if changed_at != state.changed_at {
            match self.files.read() {
                Ok(renewed) => {
                    tracing::info!(cert = %self.files.cert.display(), "reloaded the certificate");
                    (state.certified, state.changed_at) = (Arc::new(renewed), changed_at);
                }
                Err(why) => {
                    tracing::error!(cert = %self.files.cert.display(), %why, "the changed certificate can't be used; still serving the previous one");
                }
            }
        }
        Some(state.certified.clone())
    }
}
