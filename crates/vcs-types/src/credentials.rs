//! Credentials for authenticating to a forge.

use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ring::rand::SystemRandom;
use ring::rsa::KeyPair;
use ring::signature::RSA_PKCS1_SHA256;
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::PemObject as _;
use serde_json::json;

/// A token or a webhook secret. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Wraps the text, without surrounding whitespace. `None` if it is empty or has a control character.
    pub fn new(text: &str) -> Option<Self> {
        let text = text.trim();
        (!text.is_empty() && !text.contains(char::is_control)).then(|| Self(text.to_owned()))
    }

    /// The text.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// The credentials of a connection.
#[derive(Debug, Clone, PartialEq)]
pub enum Credentials {
    /// An access token.
    Token(Secret),
    /// A GitHub App.
    App(App),
}

/// A GitHub App's ID and private key.
#[derive(Debug, Clone)]
pub struct App {
    id: String,
    key: Arc<KeyPair>,
}

impl App {
    /// `None` unless `pem` is an unencrypted RSA key in PKCS#1 or PKCS#8 format.
    pub fn new(id: String, pem: &str) -> Option<Self> {
        // A key in a heredoc may be indented.
        let pem = pem.lines().map(str::trim).collect::<Vec<_>>().join("\n");
        let der = PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok()?;
        let key =
            KeyPair::from_der(der.secret_der()).or_else(|_| KeyPair::from_pkcs8(der.secret_der())).ok()?;
        Some(Self { id, key: Arc::new(key) })
    }

    /// A JWT that identifies the app for a few minutes after the Unix time `now`.
    pub fn jwt(&self, now: i64) -> Option<Secret> {
        // GitHub allows ten minutes, and recommends backdating against clock skew.
        let claims = json!({ "iat": now - 60, "exp": now + 480, "iss": self.id });
        let parts = [json!({ "alg": "RS256", "typ": "JWT" }), claims];
        let signed = parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let mut signature = vec![0; self.key.public().modulus_len()];
        self.key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), signed.as_bytes(), &mut signature).ok()?;
        Some(Secret(format!("{signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(signature))))
    }
}

impl PartialEq for App {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id && self.key.public().as_ref() == other.key.public().as_ref()
    }
}
