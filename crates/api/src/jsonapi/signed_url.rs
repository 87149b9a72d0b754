//! Signed URLs (docs/reference/api.md, "Signed URLs", "State versions").
//!
//! Clients fetch logs and upload state without a token, and replace a log URL's query, so the signature must be in the
//! path. It consists of an expiry time and an HMAC-SHA256 of the subject and that time, under the daemon's signing key.
//! URLs are signed afresh for each response.

use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::Timestamp;
use lifecycle::Stage;
use lifecycle::id::{ConfigurationVersionId, ModuleVersionId, PolicySetVersionId, RunId, StateVersionId};
use sha2::Sha256;

const FILE: &str = "log-key";
const LENGTH: usize = 32;

/// The minimum URL lifetime in seconds, as in Terraform Enterprise. The CLI uses one URL for an entire plan.
const URL_LIFETIME: i64 = 25 * 3600;
/// Expiry times are rounded up to a multiple of this many seconds.
const EXPIRY_GRANULARITY: i64 = 3600;
/// The lifetime of a module's URL, in seconds. Terraform uses it at once.
const MODULE_LIFETIME: i64 = 300;

/// The result of verifying a URL's signature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignatureStatus {
    Valid,
    /// The signature is authentic but has expired.
    Expired,
    Invalid,
}

/// The resource that a signed URL grants access to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subject {
    Log(RunId, Stage),
    StateUpload(StateVersionId),
    StateJsonUpload(StateVersionId),
    ConfigurationUpload(ConfigurationVersionId),
    PolicySetUpload(PolicySetVersionId),
    ModuleArchive(ModuleVersionId),
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Log(run, stage) => write!(f, "{run}/{stage}"),
            Self::ModuleArchive(id) => write!(f, "{id}/archive"),
            Self::StateUpload(id) => write!(f, "{id}/state"),
            Self::StateJsonUpload(id) => write!(f, "{id}/json-state"),
            Self::ConfigurationUpload(id) => write!(f, "{id}/content"),
            Self::PolicySetUpload(id) => write!(f, "{id}/content"),
        }
    }
}

/// The URL signing key cannot be read or created.
#[derive(Debug, thiserror::Error)]
#[error("{}: {source}: the data directory has to be readable and writable", path.display())]
pub struct UrlSigningKeyError {
    path: PathBuf,
    source: io::Error,
}

/// The URL signing key.
#[derive(Clone)]
pub(crate) struct UrlSigningKey([u8; LENGTH]);

impl UrlSigningKey {
    pub(crate) const fn new(key: [u8; LENGTH]) -> Self {
        Self(key)
    }

    /// Loads the key from the data directory, creating it on first use.
    pub(crate) fn load_or_create(data_dir: &Path) -> Result<Self, UrlSigningKeyError> {
        let path = data_dir.join(FILE);
        match fs::read(&path) {
            Ok(bytes) if bytes.len() == LENGTH => {
                let mut key = [0; LENGTH];
                key.copy_from_slice(&bytes);
                Ok(Self(key))
            }
            Err(source) if source.kind() != io::ErrorKind::NotFound => {
                Err(UrlSigningKeyError { path, source })
            }
            // The key is missing or was truncated by a crash. No URL was ever signed with a partial key.
            _ => Self::create(&path).map_err(|source| UrlSigningKeyError { path, source }),
        }
    }

    fn create(path: &Path) -> io::Result<Self> {
        let mut key = [0; LENGTH];
        getrandom::fill(&mut key).map_err(io::Error::other)?;
        let fresh = path.with_extension("new");
        let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&fresh)?;
        file.write_all(&key)?;
        file.sync_all()?;
        fs::rename(&fresh, path)?;
        path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())?;
        Ok(Self(key))
    }

    fn mac(&self, subject: Subject, expires: i64) -> Hmac<Sha256> {
        #[expect(clippy::expect_used, reason = "HMAC takes keys of any length")]
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("a key");
        mac.update(format!("{subject}/{expires}").as_bytes());
        mac
    }

    /// Signs `subject`. Except for modules, the signature is stable for an hour, so that unchanged documents stay
    /// identical.
    pub(crate) fn sign(&self, subject: Subject, now: Timestamp) -> String {
        let expires = match subject {
            Subject::ModuleArchive(_) => now.as_second() + MODULE_LIFETIME,
            _ => (now.as_second().div_euclid(EXPIRY_GRANULARITY) + 1) * EXPIRY_GRANULARITY + URL_LIFETIME,
        };
        let mac = self.mac(subject, expires).finalize().into_bytes();
        format!("{expires}-{}", hex::encode(mac))
    }

    /// Verifies a signature in constant time, and checks its expiry.
    pub(crate) fn check(&self, subject: Subject, secret: &str, now: Timestamp) -> SignatureStatus {
        let Some((expires, mac)) = secret.split_once('-') else { return SignatureStatus::Invalid };
        match expires.parse() {
            Ok(expires) if !self.is_mac(subject, expires, mac) => SignatureStatus::Invalid,
            Ok(expires) if expires <= now.as_second() => SignatureStatus::Expired,
            Ok(_) => SignatureStatus::Valid,
            Err(_) => SignatureStatus::Invalid,
        }
    }

    fn is_mac(&self, subject: Subject, expires: i64, secret: &str) -> bool {
        hex::decode(secret).is_ok_and(|bytes| self.mac(subject, expires).verify_slice(&bytes).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn run(n: u8) -> RunId {
        RunId::from_entropy([n; 16])
    }

    fn log(n: u8) -> Subject {
        Subject::Log(run(n), Stage::Plan)
    }

    #[test]
    fn signature_is_valid_for_one_log() {
        let key = UrlSigningKey([7; LENGTH]);
        let secret = key.sign(log(1), at(0));
        let check = |key: &UrlSigningKey, n, stage, secret: &str| {
            key.check(Subject::Log(run(n), stage), secret, at(0))
        };
        assert_eq!(check(&key, 1, Stage::Plan, &secret), SignatureStatus::Valid);
        assert_eq!(check(&key, 1, Stage::Apply, &secret), SignatureStatus::Invalid);
        assert_eq!(check(&key, 2, Stage::Plan, &secret), SignatureStatus::Invalid);
        assert_eq!(check(&UrlSigningKey([8; LENGTH]), 1, Stage::Plan, &secret), SignatureStatus::Invalid);
        let (expires, mac) = secret.split_once('-').unwrap();
        let later = format!("{}-{mac}", expires.parse::<i64>().unwrap() + 1);
        let cut = format!("{expires}-{}", &mac[2..]);
        for wrong in
            ["", "-", "00", "-00", mac, &secret[1..], &later, &cut, &format!("{secret}00"), &"é".repeat(32)]
        {
            assert_eq!(check(&key, 1, Stage::Plan, wrong), SignatureStatus::Invalid, "{wrong}");
        }
    }

    #[test]
    fn signature_expires_after_lifetime() {
        let key = UrlSigningKey([7; LENGTH]);
        for given in [0, 1, 3599, 3600] {
            let secret = key.sign(log(1), at(given));
            let check = |seconds| key.check(log(1), &secret, at(seconds));
            assert_eq!(check(given + URL_LIFETIME), SignatureStatus::Valid, "given out at {given}");
            assert_eq!(
                check(given + URL_LIFETIME + EXPIRY_GRANULARITY),
                SignatureStatus::Expired,
                "given out at {given}"
            );
        }
        let secret = |seconds| key.sign(log(1), at(seconds));
        assert_eq!(secret(3600), secret(7199));
        assert_ne!(secret(7199), secret(7200));
    }

    #[test]
    fn key_is_persistent_and_private() {
        let folder = tempfile::tempdir().unwrap();
        let secret = || UrlSigningKey::load_or_create(folder.path()).unwrap().sign(log(1), at(0));
        let first = secret();
        assert_eq!(first, secret());
        let mode = fs::metadata(folder.path().join(FILE)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        fs::write(folder.path().join(FILE), b"half").unwrap();
        let second = secret();
        assert_ne!(first, second);
        assert_eq!(second, secret());
    }

    #[test]
    fn error_names_missing_data_directory() {
        let error = UrlSigningKey::load_or_create(Path::new("/nonexistent/data")).err().unwrap();
        assert!(error.to_string().contains("/nonexistent/data"), "{error}");
    }
}
