//! The private file in which `signalbox login` stores one token per daemon.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::failure::Failure;

/// The daemon's default address.
pub(crate) const DEFAULT_ADDRESS: &str = "http://127.0.0.1:8080";

/// The contents of the credentials file.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Credentials {
    /// The default daemon, set by the last login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    /// The daemons that `init` has set up since the last login, by the directories of their config files.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    directories: BTreeMap<String, OwnDaemon>,
    /// Logins by daemon address.
    #[serde(default)]
    daemons: BTreeMap<String, Login>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Login {
    token: String,
}

/// It has its own token, because two such daemons may take turns at one address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct OwnDaemon {
    address: String,
    #[serde(flatten)]
    login: Login,
}

impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Login(…)")
    }
}

/// Returns `$XDG_CONFIG_HOME/signalbox/credentials.json`, which defaults to under `~/.config`, or `None` without a home
/// directory.
pub fn path() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let config = set("XDG_CONFIG_HOME").filter(|path| path.is_absolute());
    let config = config.or_else(|| set("HOME").map(|home| home.join(".config")))?;
    Some(config.join("signalbox").join("credentials.json"))
}

/// Normalizes an address for use as a map key.
fn key(address: &str) -> &str {
    address.trim_end_matches('/')
}

impl Credentials {
    /// Reads the user's credentials, which are empty if the file does not exist.
    pub fn read() -> Result<Self, Failure> {
        path().map_or_else(|| Ok(Self::default()), |path| Self::read_from(&path))
    }

    fn read_from(path: &Path) -> Result<Self, Failure> {
        let broken = |why: String| {
            Failure::refused(
                format!("can't read {}: {why}", path.display()),
                "remove it, and log in again with `signalbox login`",
            )
        };
        let text = match files::text::read(path, 1 << 20) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Self::default()),
            Err(error) => return Err(broken(error.to_string())),
        };
        let mode = fs::metadata(path).map_err(|error| broken(error.to_string()))?.permissions().mode();
        if mode & 0o077 != 0 {
            return Err(Failure::refused(
                format!("{} holds your tokens, and other users can read it", path.display()),
                format!("chmod 600 {}", path.display()),
            ));
        }
        serde_json::from_str(&text).map_err(|error| broken(error.to_string()))
    }

    fn of_working_directory(&self) -> Option<&OwnDaemon> {
        std::env::current_dir()
            .ok()?
            .ancestors()
            .find_map(|directory| self.directories.get(directory.to_str()?))
    }

    /// The daemon that commands use by default in the working directory.
    pub fn address(&self) -> Option<String> {
        self.of_working_directory().map(|own| &own.address).or(self.address.as_ref()).cloned()
    }

    /// The token for this daemon.
    pub fn token(&self, address: &str) -> Option<&str> {
        let own = self.of_working_directory().filter(|own| own.address == key(address));
        own.map(|own| &own.login).or_else(|| self.daemons.get(key(address))).map(|login| login.token.as_str())
    }

    /// Stores a token, and makes its daemon the default everywhere.
    pub fn insert(&mut self, address: &str, token: &str) {
        self.directories.clear();
        self.make_default(address, token);
    }

    /// Stores a new daemon's token, and makes it the default, except in the directories of other such daemons.
    pub fn insert_for(&mut self, directory: &Path, address: &str, token: &str) {
        let own = OwnDaemon { address: key(address).to_owned(), login: Login { token: token.to_owned() } };
        self.directories.insert(directory.display().to_string(), own);
        self.make_default(address, token);
    }

    fn make_default(&mut self, address: &str, token: &str) {
        self.address = Some(key(address).to_owned());
        self.daemons.insert(key(address).to_owned(), Login { token: token.to_owned() });
    }

    /// Removes a daemon's token, and returns whether it existed.
    pub(crate) fn remove(&mut self, address: &str) -> bool {
        if self.address.as_deref() == Some(key(address)) {
            self.address = None;
        }
        self.directories.retain(|_, own| own.address != key(address));
        self.daemons.remove(key(address)).is_some()
    }

    /// Writes the file atomically, and returns its path.
    pub fn write(&self) -> Result<PathBuf, Failure> {
        let path = path().ok_or_else(|| {
            Failure::refused(
                "there is no home directory to save tokens in",
                "set HOME, or use SIGNALBOX_TOKEN",
            )
        })?;
        self.write_to(&path)
            .map_err(|error| Failure::Local(format!("can't write {}: {error}", path.display())))?;
        Ok(path)
    }

    fn write_to(&self, path: &Path) -> std::io::Result<()> {
        let directory = path.parent().unwrap_or(Path::new("."));
        fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        let temporary = directory.join(format!(".credentials.{}", std::process::id()));
        let mut options = fs::OpenOptions::new();
        let mut file = options.write(true).create(true).truncate(true).mode(0o600).open(&temporary)?;
        file.write_all(serde_json::to_string_pretty(self)?.as_bytes())?;
        file.write_all(b"\n")?;
        file.sync_all()?;
        fs::rename(&temporary, path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_stored_privately_per_daemon() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("deep").join("credentials.json");
        assert_eq!(Credentials::read_from(&path).unwrap(), Credentials::default());
        let mut credentials = Credentials::default();
        credentials.insert("https://one.example/", "first");
        credentials.insert("https://two.example", "second");
        credentials.write_to(&path).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let mut read = Credentials::read_from(&path).unwrap();
        assert_eq!(read.token("https://one.example"), Some("first"));
        assert_eq!(read.address.as_deref(), Some("https://two.example"));
        assert!(read.remove("https://two.example/") && !read.remove("https://two.example"));
        assert_eq!((read.token("https://two.example"), read.address.as_deref()), (None, None));
        assert!(!format!("{credentials:?}").contains("first"));
    }

    #[test]
    fn world_readable_or_malformed_file_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("credentials.json");
        fs::write(&path, "{}").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
        assert!(Credentials::read_from(&path).unwrap_err().to_string().contains("other users can read"));
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        fs::write(&path, "{").unwrap();
        assert!(Credentials::read_from(&path).unwrap_err().to_string().contains("can't read"));
    }
}
