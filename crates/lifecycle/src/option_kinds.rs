//! The types of workspace options, and their validation.

use std::ops::RangeInclusive;
use std::time::Duration;

use jiff::SignedDuration;

/// Valid values of `-parallelism`, as in HCP Terraform.
pub const PARALLELISM: RangeInclusive<u64> = 1..=256;
/// The maximum number of entries in a file list or backend configuration.
pub const MAX_ENTRIES: usize = 100;

const MAX_PATH: usize = 1024;
const MAX_NAME: usize = 90;
const MAX_TIMEOUT: Duration = Duration::from_hours(24);

/// The type of a workspace option: its stored form, its API form and its validation.
pub trait Kind {
    /// The type as the configuration reference names it.
    const NAME: &str;
    /// The stored value. Its default means that the option is unset.
    type Value: Default;
    /// The value in an API request.
    type Input;
    /// The value in an API response.
    type Output;

    /// Validates a value from an API request.
    fn parse(input: Self::Input) -> Result<Self::Value, String>;

    /// Converts a stored value for an API response.
    fn render(value: Self::Value) -> Self::Output;
}

/// Paths relative to the working directory.
pub struct Files;

impl Kind for Files {
    const NAME: &str = "up to 100 paths";
    type Value = Vec<String>;
    type Input = Vec<String>;
    type Output = Vec<String>;

    fn parse(input: Vec<String>) -> Result<Self::Value, String> {
        check_all(input.iter(), check_file).map(|()| input)
    }

    fn render(value: Self::Value) -> Self::Output {
        value
    }
}

/// Patterns of resource addresses. An empty list says that none is wanted.
pub struct Addresses;

impl Kind for Addresses {
    const NAME: &str = "up to 100 patterns";
    type Value = Option<Vec<String>>;
    type Input = Vec<String>;
    type Output = Option<Vec<String>>;

    fn parse(input: Vec<String>) -> Result<Self::Value, String> {
        check_all(input.iter(), check_address_pattern).map(|()| Some(input))
    }

    fn render(value: Self::Value) -> Self::Output {
        value
    }
}

/// The name of a Terraform CLI workspace.
pub struct WorkspaceName;

impl Kind for WorkspaceName {
    const NAME: &str = "name";
    type Value = Option<String>;
    type Input = String;
    type Output = Option<String>;

    fn parse(input: String) -> Result<Self::Value, String> {
        check_terraform_workspace(&input).map(|()| Some(input)).map_err(|error| error.to_string())
    }

    fn render(value: Self::Value) -> Self::Output {
        value
    }
}

/// A boolean whose absence differs from both values.
pub struct Choice;

impl Kind for Choice {
    const NAME: &str = "bool";
    type Value = Option<bool>;
    type Input = bool;
    type Output = Option<bool>;

    fn parse(input: bool) -> Result<Self::Value, String> {
        Ok(Some(input))
    }

    fn render(value: Self::Value) -> Self::Output {
        value
    }
}

/// A number in [`PARALLELISM`].
pub struct Parallelism;

impl Kind for Parallelism {
    const NAME: &str = "1–256";
    type Value = Option<u64>;
    type Input = u64;
    type Output = Option<u64>;

    fn parse(input: u64) -> Result<Self::Value, String> {
        parallelism(&input.to_string()).map(Some).map_err(|error| error.to_string())
    }

    fn render(value: Self::Value) -> Self::Output {
        value
    }
}

/// A duration of up to 24 hours.
pub struct Timeout;

impl Kind for Timeout {
    const NAME: &str = "duration";
    type Value = Option<Duration>;
    type Input = String;
    type Output = Option<String>;

    fn parse(input: String) -> Result<Self::Value, String> {
        timeout(&input).map(Some).map_err(|error| error.to_string())
    }

    fn render(value: Self::Value) -> Self::Output {
        value.map(duration_text)
    }
}

/// Validates each entry of a list, and the list's length.
pub fn check_all<'a>(
    mut entries: impl ExactSizeIterator<Item = &'a String>,
    check: fn(&str) -> Result<(), InvalidOption>,
) -> Result<(), String> {
    if entries.len() > MAX_ENTRIES {
        return Err(format!("more than {MAX_ENTRIES} entries"));
    }
    entries.try_for_each(|entry| check(entry).map_err(|why| format!("\"{entry:.80}\": {why}")))
}

/// A value that a setting does not accept. The message never quotes the value, which may be a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{problem}; {fix}")]
pub struct InvalidOption {
    /// A description of the problem.
    pub problem: &'static str,
    /// A suggested fix.
    pub fix: &'static str,
}

/// Validates a path in `var_files` or `backend_config_files`. A run checks that the file exists.
///
/// # Errors
/// [`InvalidOption`] if the value is invalid.
pub fn check_file(path: &str) -> Result<(), InvalidOption> {
    let problem = match path {
        _ if path.trim().is_empty() => "the path is empty",
        _ if path.len() > MAX_PATH => "the path is longer than 1024 bytes",
        _ if path.starts_with(['/', '~']) => "the path is not relative",
        _ if path.contains('\\') => "the path contains a backslash",
        _ if path.contains(char::is_control) => "the path contains a control character",
        // `-backend-config` would read it as KEY=VALUE.
        _ if path.contains('=') => "the path contains `=`",
        _ => return Ok(()),
    };
    Err(InvalidOption {
        problem,
        fix: "use a path relative to the working directory, such as \"env/prod.tfvars\"",
    })
}

/// Validates a pattern in `auto_apply_deletes`.
///
/// # Errors
/// [`InvalidOption`] if the value is invalid.
pub fn check_address_pattern(pattern: &str) -> Result<(), InvalidOption> {
    let before_key = pattern.split('[').next().unwrap_or_default();
    let problem = match pattern {
        _ if pattern.is_empty() => "the pattern is empty",
        _ if pattern.starts_with('!') => "a pattern cannot exclude resources",
        _ if pattern.trim() != pattern || before_key.contains([' ', ',']) => {
            "the pattern has a space or a comma"
        }
        _ if pattern.len() > MAX_PATH => "the pattern is longer than 1024 bytes",
        _ if pattern.contains(char::is_control) => "the pattern contains a control character",
        _ => return Ok(()),
    };
    Err(InvalidOption {
        problem,
        fix: "list each address that may be deleted, in which `*` stands for any text",
    })
}

/// Validates the name of a Terraform CLI workspace.
///
/// # Errors
/// [`InvalidOption`] if the value is invalid.
pub fn check_terraform_workspace(name: &str) -> Result<(), InvalidOption> {
    let valid = (1..=MAX_NAME).contains(&name.len())
        && !name.starts_with(['-', '.'])
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.~+@:".contains(c));
    valid.then_some(()).ok_or(InvalidOption {
        problem: "not a Terraform workspace name",
        fix: "use a name from `terraform workspace list`: up to 90 letters, digits, `-`, `_` and `.`",
    })
}

/// Validates the name of a backend argument.
///
/// # Errors
/// [`InvalidOption`] if the value is invalid.
pub fn check_backend_key(key: &str) -> Result<(), InvalidOption> {
    let valid = key.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && key.chars().all(|c| c.is_alphanumeric() || c == '_');
    valid.then_some(()).ok_or(InvalidOption {
        problem: "not the name of a backend argument",
        fix: "use letters, digits and `_`, and an object for nested arguments",
    })
}

/// Parses a value of `-parallelism`.
///
/// # Errors
/// [`InvalidOption`] if the value is invalid.
pub fn parallelism(text: &str) -> Result<u64, InvalidOption> {
    let number = text.trim().parse().ok().filter(|number| PARALLELISM.contains(number));
    number.ok_or(InvalidOption { problem: "invalid parallelism", fix: "use a whole number from 1 to 256" })
}

/// Parses a timeout.
///
/// # Errors
/// [`InvalidOption`] if the value is invalid.
pub fn timeout(text: &str) -> Result<Duration, InvalidOption> {
    let signed = if text == "0" { Some(SignedDuration::ZERO) } else { text.parse().ok() };
    let duration = signed.and_then(|signed| Duration::try_from(signed).ok());
    duration.filter(|duration| *duration <= MAX_TIMEOUT).ok_or(InvalidOption {
        problem: "invalid timeout",
        fix: "use a duration of up to 24 hours, such as \"30s\" or \"5m\"",
    })
}

/// Formats a duration so that both terraform and [`timeout`] parse it.
pub fn duration_text(duration: Duration) -> String {
    format!("{}s", duration.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_relative_paths() {
        for path in ["env/prod.tfvars", "../common.tfvars.json", "my env/é.tfvars"] {
            assert_eq!(check_file(path), Ok(()), "{path}");
        }
        for path in ["", " ", "/etc/a", "~/a", "env\\a", "a\nb", "key=a", &"a".repeat(1025)] {
            assert!(check_file(path).is_err(), "{path}");
        }
    }

    #[test]
    fn names_cannot_become_paths_options_or_hcl() {
        assert_eq!(check_terraform_workspace("prod-eu_1.a"), Ok(()));
        for name in ["", "..", "a/b", "-force", "a b"] {
            assert!(check_terraform_workspace(name).is_err(), "{name}");
        }
        assert_eq!(check_backend_key("secret_key"), Ok(()));
        for key in ["", "1a", "a.b", "a = 1\nb"] {
            assert!(check_backend_key(key).is_err(), "{key}");
        }
    }

    #[test]
    fn address_patterns_cannot_exclude_or_list() {
        for pattern in ["*", "module.db", "a.b[\"x, y\"]"] {
            assert_eq!(check_address_pattern(pattern), Ok(()), "{pattern}");
        }
        for pattern in ["", "!a.b", "a.b,c.d", "a.b c.d", "a.b[0] ", "a.b\nc"] {
            assert!(check_address_pattern(pattern).is_err(), "{pattern}");
        }
    }

    #[test]
    fn timeouts_round_trip() {
        for (given, shown) in [("5m", "300s"), ("0", "0s"), ("1500ms", "1.5s")] {
            assert_eq!(duration_text(timeout(given).unwrap()), shown);
            assert_eq!(timeout(shown), timeout(given));
        }
        for text in ["", "30", "-1s", "25h"] {
            assert!(timeout(text).is_err(), "{text}");
        }
    }
}
