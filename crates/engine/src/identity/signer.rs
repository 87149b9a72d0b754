//! The daemon's signing key and JWT encoding.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64_URL;
use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;
use ring::rsa::{KeyPair, PublicKeyComponents};
use ring::signature::RSA_PKCS1_SHA256;
use ring::{hkdf, hmac};
use rsa::PrivateKey;
use rsa::pkcs8::EncodePrivateKey as _;
use serde_json::{Value, json};

/// The RSA key size. RS256 at this size is the only algorithm that every cloud accepts.
const BITS: usize = 2048;

/// Signs tokens.
pub(crate) struct Signer {
    key: KeyPair,
    public: PublicKeyComponents<Vec<u8>>,
    /// Authenticates the tokens of single jobs. It is derived from the private key.
    pub(crate) job_key: hmac::Key,
    /// Signs URLs in a cluster. Derived from the private key.
    pub(crate) url_key: [u8; 32],
}

impl Signer {
    /// Generates a key in its stored form, which is slow. `ring` cannot generate RSA keys. The `rsa` crate is used for
    /// nothing else, because its signing is not constant-time (RUSTSEC-2023-0071).
    pub(super) fn generate() -> Result<String, String> {
        let key = PrivateKey::new(&mut getrandom::SysRng, BITS)
            .map_err(|error| format!("cannot generate a key: {error}"))?;
        let der = key.to_pkcs8_der().map_err(|error| error.to_string())?;
        Ok(BASE64_URL.encode(der.as_bytes()))
    }

    /// Parses a stored key.
    pub(super) fn read(text: &str) -> Result<Self, String> {
        let der = BASE64_URL.decode(text).map_err(|error| error.to_string())?;
        let key = KeyPair::from_pkcs8(&der).map_err(|error| error.to_string())?;
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, b"signalbox").extract(&der);
        let job_key =
            secret.expand(&[b"job tokens"], hmac::HMAC_SHA256).map_err(|error| error.to_string())?;
        let mut url_key = [0; 32];
        let derived =
            secret.expand(&[b"signed urls"], hkdf::HKDF_SHA256).and_then(|key| key.fill(&mut url_key));
        derived.map_err(|error| error.to_string())?;
        Ok(Self { public: key.public().into(), key, job_key: job_key.into(), url_key })
    }

    /// Returns the public key as a JWK (RFC 7517).
    pub(super) fn public(&self) -> Value {
        json!({
            "kty": "RSA", "use": "sig", "alg": "RS256", "kid": self.id(),
            "n": BASE64_URL.encode(&self.public.n), "e": BASE64_URL.encode(&self.public.e),
        })
    }

    pub(super) fn id(&self) -> String {
        BASE64_URL.encode(&digest(&SHA256, &self.public.n).as_ref()[..12])
    }

    /// Signs `claims` as a JWT (RFC 7519).
    pub(super) fn sign(&self, claims: &Value) -> Result<String, String> {
        let header = json!({ "alg": "RS256", "typ": "JWT", "kid": self.id() });
        let [header, claims] = [&header, claims].map(|part| BASE64_URL.encode(part.to_string()));
        let signed = format!("{header}.{claims}");
        let mut signature = vec![0; self.key.public().modulus_len()];
        let created =
            self.key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), signed.as_bytes(), &mut signature);
        created.map_err(|_| "cannot sign a workload identity token".to_owned())?;
        Ok(format!("{signed}.{}", BASE64_URL.encode(signature)))
    }
}

#[cfg(test)]
mod tests {
    use rsa::pkcs1v15::{Signature, VerifyingKey};
    use rsa::pkcs8::DecodePrivateKey as _;
    use rsa::sha2::{Digest as _, Sha256};
    use rsa::signature::Verifier as _;
    use rsa::traits::PublicKeyParts as _;

    use super::*;

    #[test]
    fn token_verifies_with_independent_implementation() {
        let stored = Signer::generate().unwrap();
        let public =
            PrivateKey::from_pkcs8_der(&BASE64_URL.decode(&stored).unwrap()).unwrap().to_public_key();
        let signer = Signer::read(&stored).unwrap();
        let modulus = public.n().to_be_bytes();
        assert_eq!(signer.public()["kid"], BASE64_URL.encode(&Sha256::digest(&modulus)[..12]));
        assert_eq!(
            (&signer.public()["n"], &signer.public()["e"]),
            (&BASE64_URL.encode(modulus).into(), &"AQAB".into())
        );
        let token = signer.sign(&json!({ "sub": "run" })).unwrap();
        let (signed, signature) = token.rsplit_once('.').unwrap();
        let signature = Signature::try_from(&*BASE64_URL.decode(signature).unwrap()).unwrap();
        VerifyingKey::<Sha256>::new(public).verify(signed.as_bytes(), &signature).unwrap();
    }
}
