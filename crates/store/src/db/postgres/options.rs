//! Gives the parameters of a URL the meaning that they have in libpq.

use std::env::var_os;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use sqlx::ConnectOptions as _;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use url::Url;

/// The default of `connect_timeout`.
pub(super) const CONNECT_LIMIT: Duration = Duration::from_secs(5);

pub(super) struct Options {
    pub(super) connect: PgConnectOptions,
    /// The mode to try if the server refuses the first one.
    pub(super) fallback: Option<PgSslMode>,
    pub(super) connect_limit: Duration,
}

impl Options {
    pub(super) fn parse(text: &str) -> Result<Self, sqlx::Error> {
        let mut url = Url::parse(text).map_err(sqlx::Error::config)?;
        let parameters: Vec<_> = url.query_pairs().into_owned().collect();
        let get = |wanted: &str| parameters.iter().rfind(|(name, _)| name == wanted).map(|(_, value)| value);
        // sqlx does not know these. Every connection is checked to be to a primary.
        let known =
            parameters.iter().filter(|(name, _)| name != "connect_timeout" && name != "target_session_attrs");
        url.query_pairs_mut().clear().extend_pairs(known);
        // PgBouncer refuses `extra_float_digits` by default, and no column holds a float.
        let mut connect = PgConnectOptions::from_url(&url)?.extra_float_digits(None);
        if connect.get_application_name().is_none() {
            connect = connect.application_name("signalbox");
        }

        let in_home =
            || Some(Path::new(&var_os("HOME")?).join(".postgresql/root.crt")).filter(|path| path.exists());
        let root = get("sslrootcert")
            .map(PathBuf::from)
            .or_else(|| var_os("PGSSLROOTCERT").map(PathBuf::from))
            .or_else(in_home);
        let is_system = root.as_deref() == Some(Path::new("system"));
        let encrypted = if root.is_some() { PgSslMode::VerifyCa } else { PgSslMode::Require };
        let (mode, fallback) = match connect.get_ssl_mode() {
            _ if is_system => (PgSslMode::VerifyFull, None),
            PgSslMode::Allow => (PgSslMode::Disable, Some(encrypted)),
            PgSslMode::Prefer if root.is_some() => (encrypted, Some(PgSslMode::Disable)),
            PgSslMode::Prefer => (PgSslMode::Prefer, Some(PgSslMode::Disable)),
            PgSslMode::Require => (encrypted, None),
            mode => (mode, None),
        };
        connect = match (root.filter(|_| !is_system), mode) {
            (Some(path), _) => connect.ssl_root_cert(path),
            (None, PgSslMode::VerifyCa | PgSslMode::VerifyFull) => {
                connect.ssl_root_cert_from_pem(system_roots())
            }
            (None, _) => connect,
        };
        let seconds = get("connect_timeout").and_then(|seconds| seconds.parse().ok());
        Ok(Self {
            connect: connect.ssl_mode(mode),
            fallback,
            connect_limit: seconds.map_or(CONNECT_LIMIT, Duration::from_secs),
        })
    }
}

/// As PEM. sqlx has no roots of its own; see tools/webpki-roots.
fn system_roots() -> Vec<u8> {
    let certificates = rustls_native_certs::load_native_certs().certs.into_iter();
    // sqlx would fail on a certificate that it cannot parse.
    let usable =
        certificates.filter(|certificate| rustls::RootCertStore::empty().add(certificate.clone()).is_ok());
    let encoded = usable.map(|certificate| BASE64_STANDARD.encode(certificate));
    encoded
        .flat_map(|text| {
            format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n").into_bytes()
        })
        .collect()
}
