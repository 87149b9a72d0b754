//! Parsers for typed settings that are written as strings, with help messages for invalid input.

use std::net::SocketAddr;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use ::text::nearest;
use jiff::SignedDuration;
use lifecycle::AccessLevel;
use url::Url;

use crate::suggest::listed;

/// An error from parsing a string setting. Neither message quotes the input, which may be a secret.
#[derive(Debug)]
pub(crate) struct ValueError {
    /// The problem as a sentence fragment, such as "not a duration".
    pub(crate) problem: String,
    /// The suggested fix.
    pub(crate) help: String,
}

impl ValueError {
    pub(crate) fn new(what: impl Into<String>, help: impl Into<String>) -> Self {
        Self { problem: what.into(), help: help.into() }
    }
}

/// A value written as a string.
pub(crate) trait FromText: Sized {
    /// Parses `text`. Relative paths are resolved against `base`, the config file's directory.
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError>;

    /// Suggests a string to replace a bare number, such as `"90s"` for `90`.
    fn suggest_for_number(_: &str) -> Option<String> {
        None
    }
}

/// The maximum length of a name, as in Terraform Enterprise.
const NAME_LIMIT: usize = 90;

/// The name of an organization, a workspace, a team…
#[derive(Debug)]
pub(crate) struct Name(pub(crate) String);

impl FromText for Name {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let help = "a name has letters, digits, `-` and `_`";
        if text.is_empty() {
            return Err(ValueError::new("a name must not be empty", help));
        }
        if let Some(char) = text.chars().find(|char| !char.is_ascii_alphanumeric() && !"-_".contains(*char)) {
            return Err(ValueError::new(format!("a name must not contain {}", describe_char(char)), help));
        }
        if text.starts_with('-') {
            return Err(ValueError::new(
                "a name must not begin with `-`",
                "the command line would take it for an option",
            ));
        }
        if text.len() > NAME_LIMIT {
            return Err(ValueError::new(
                format!("a name must not be longer than {NAME_LIMIT} characters"),
                format!("this one has {}", text.len()),
            ));
        }
        Ok(Self(text.to_owned()))
    }
}

fn describe_char(char: char) -> String {
    match char {
        ' ' => "a space".into(),
        char if char.is_control() || char.is_whitespace() => format!("U+{:04X}", u32::from(char)),
        char => format!("`{char}`"),
    }
}

/// A line of text without control characters.
#[derive(Debug)]
pub(crate) struct Line(pub(crate) String);

impl FromText for Line {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        if text.chars().any(char::is_control) {
            return Err(ValueError::new("must be one line, without control characters", "leave them out"));
        }
        Ok(Self(text.to_owned()))
    }
}

impl FromText for SocketAddr {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        // Accept `localhost` as an alias for the loopback address.
        let address = match text.split_once(':') {
            Some(("localhost", port)) => format!("127.0.0.1:{port}"),
            _ => text.to_owned(),
        };
        address.parse().map_err(|_| {
            let port = text.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
            let help = match (text.rsplit_once(':'), port) {
                (Some(("" | "*", _)), Some(port)) => {
                    format!("write \"127.0.0.1:{port}\" for this machine only, \"0.0.0.0:{port}\" for all")
                }
                _ => "write it as \"127.0.0.1:8080\" or \"[::1]:8080\"".into(),
            };
            ValueError::new("not an IP address with a port", help)
        })
    }
}

impl FromText for Url {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        const HELP: &str = "write it as \"https://signalbox.example.com\"";
        let fault = |what: &str| Err(ValueError::new(what, HELP));
        let url = match Self::parse(text) {
            Ok(url) if matches!(url.scheme(), "http" | "https") => url,
            Ok(_) => return fault("the scheme must be http or https"),
            Err(_) => return fault("not an absolute URL"),
        };
        if !url.username().is_empty() || url.password().is_some() {
            return fault("it must not contain a user or a password, because every client sees it");
        }
        if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
            return fault("nothing may follow host and port: terraform looks for the API at the root");
        }
        Ok(url)
    }
}

/// Parses a duration of up to 24 hours.
impl FromText for Duration {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        const HELP: &str = "write it as \"90s\", \"2m\" or \"1h30m\"";
        let Ok(duration) = text.parse::<SignedDuration>() else {
            return Err(ValueError::new("not a duration", HELP));
        };
        match Self::try_from(duration) {
            Err(_) => Err(ValueError::new("a duration can't be negative", HELP)),
            Ok(duration) if duration > Self::from_secs(24 * 60 * 60) => {
                Err(ValueError::new("longer than a day", "the maximum is \"24h\""))
            }
            Ok(duration) => Ok(duration),
        }
    }

    fn suggest_for_number(number: &str) -> Option<String> {
        Some(format!("{number}s"))
    }
}

/// A number of bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Size(pub(crate) u64);

impl FromText for Size {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        const UNITS: [(&str, u32); 4] = [("KiB", 10), ("MiB", 20), ("GiB", 30), ("TiB", 40)];
        let fault = |what: &str| ValueError::new(what, "write it as \"64 MiB\" or \"2 GiB\"");
        let (number, shift) = UNITS
            .into_iter()
            .find_map(|(unit, shift)| Some((text.strip_suffix(unit)?, shift)))
            .ok_or_else(|| fault("not a size"))?;
        let number: u64 = number.trim_end().parse().map_err(|_| fault("not a size"))?;
        match number.checked_mul(1 << shift) {
            Some(0) => Err(fault("nothing would fit")),
            Some(bytes) if bytes <= 1 << 50 => Ok(Self(bytes)),
            _ => Err(fault("too large")),
        }
    }

    fn suggest_for_number(number: &str) -> Option<String> {
        Some(format!("{number} MiB"))
    }
}

/// A retention period in days. `None` means forever.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Days(pub(crate) Option<u32>);

impl FromText for Days {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        const HELP: &str = "write it as \"90d\", or \"forever\"";
        if text == "forever" {
            return Ok(Self(None));
        }
        let days = text.strip_suffix('d').and_then(|days| days.trim_end().parse().ok());
        match days {
            Some(0) => Err(ValueError::new("nothing would be retained", HELP)),
            Some(days @ ..=36_500) => Ok(Self(Some(days))),
            Some(_) => Err(ValueError::new("longer than a hundred years", HELP)),
            None => Err(ValueError::new("not a number of days", HELP)),
        }
    }

    fn suggest_for_number(number: &str) -> Option<String> {
        Some(format!("{number}d"))
    }
}

/// Parses an encryption key. Callers must mark the attribute as secret, so that diagnostics never quote it.
impl FromText for encryption::Key {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        Self::parse(text).map_err(|_| {
            ValueError::new(
                "not a key",
                "a key is 32 bytes in base64: `signalbox encryption key` prints a new one",
            )
        })
    }
}

/// A path, resolved to an absolute one.
#[derive(Debug)]
pub(crate) struct LocalPath(pub(crate) PathBuf);

impl FromText for LocalPath {
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError> {
        Ok(Self(resolve(text, base)?))
    }
}

/// Joins `text` to `base` and drops `.` components. Preserves `..`, whose meaning depends on symlinks.
pub(crate) fn resolve(text: &str, base: &Path) -> Result<PathBuf, ValueError> {
    const HELP: &str = "write an absolute path, or one relative to the config file's directory";
    if text.is_empty() {
        return Err(ValueError::new("a path must not be empty", HELP));
    }
    if text.contains('\0') {
        return Err(ValueError::new("a path must not contain a NUL", HELP));
    }
    if text == "~" || text.starts_with("~/") {
        return Err(ValueError::new(
            "`~` is only expanded by a shell",
            "write the path in full, or as \"${env(\"HOME\")}/…\"",
        ));
    }
    Ok(base.join(text).components().filter(|part| *part != Component::CurDir).collect())
}

/// An executable: a bare name to look up in `PATH`, or an absolute path.
#[derive(Debug)]
pub(crate) struct Program(pub(crate) PathBuf);

impl FromText for Program {
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError> {
        let path = resolve(text, base)?;
        if path.ends_with("terragrunt") {
            return Err(ValueError::new(
                "Terragrunt cannot be the engine",
                "name Terraform or OpenTofu here, and set `terragrunt = true` in the workspace",
            ));
        }
        if text.contains('/') {
            return Ok(Self(path));
        }
        if matches!(text, "." | "..") || text.trim() != text || text.contains(char::is_whitespace) {
            return Err(ValueError::new(
                "not the name of a binary",
                "write a name such as \"terraform\", or a path, without arguments",
            ));
        }
        Ok(Self(text.into()))
    }
}

impl FromText for AccessLevel {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        if let Some(level) = Self::ALL.into_iter().find(|level| level.as_str() == text) {
            return Ok(level);
        }
        let names = Self::ALL.map(Self::as_str);
        let levels = format!("the levels are {}", listed(names, "and"));
        let help = match nearest(text, names) {
            Some(near) => format!("did you mean \"{near}\"? {levels}"),
            None => levels,
        };
        Err(ValueError::new("not an access level", help))
    }
}
