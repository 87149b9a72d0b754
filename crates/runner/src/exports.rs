//! The variables that a hook exports to the rest of its stage, as `NAME=value` lines in `$SIGNALBOX_ENV`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Read as _, Write as _};
use std::path::Path;
use std::process::ExitCode;

use lifecycle::StageError;

use crate::public_variables::{is_public_variable, is_short_setting};
use crate::run_files::{open_required, read_json, write_private};

/// The hidden subcommand that follows each hook: `read-exports FILE COLLECTED [PROTECTED]…`.
pub const READ_EXPORTS: &str = "read-exports";
/// The variable that names a hook's file.
pub(crate) const VARIABLE: &str = "SIGNALBOX_ENV";
/// The pattern that protects all variables.
pub(crate) const EVERY_NAME: &str = "*";
const MAX_BYTES: usize = 64 << 10;

/// Validates the file of a hook, and adds its variables to a JSON file that no hook can write. Ignores those
/// that match a protected pattern.
pub fn run_read_exports(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let (Some(file), Some(collected)) = (arguments.next(), arguments.next()) else {
        return ExitCode::FAILURE;
    };
    let protected = Vec::from_iter(arguments.map(|pattern| pattern.to_string_lossy().into_owned()));
    let Err(error) = collect(file.as_ref(), collected.as_ref(), &protected) else { return ExitCode::SUCCESS };
    let _ = writeln!(io::stderr(), "Error: ${VARIABLE}: {error}");
    ExitCode::FAILURE
}

fn collect(file: &Path, collected: &Path, protected: &[String]) -> Result<(), StageError> {
    let (ignored, exported): (BTreeMap<_, _>, BTreeMap<_, _>) = parse(&read(file)?)
        .map_err(StageError::Permanent)?
        .into_iter()
        .partition(|(name, _)| is_protected(name, protected));
    let why = if protected.iter().any(|pattern| pattern == EVERY_NAME) {
        "this plan has the environment for pull requests; if its code may have the value, set `pull_requests = true` in the hook"
    } else {
        "a hook cannot override the environment for pull requests"
    };
    for name in ignored.keys() {
        let _ = writeln!(io::stderr(), "Warning: the exported {name} is ignored, because {why}");
    }
    if exported.is_empty() {
        return Ok(());
    }
    let mut all: BTreeMap<String, String> = read_json(collected)?.unwrap_or_default();
    all.extend(exported);
    write_private(collected, &all)
}

/// Ignores case, as programs do for proxy settings and registry tokens.
fn is_protected(name: &str, patterns: &[String]) -> bool {
    let name = name.to_ascii_uppercase();
    patterns.iter().any(|pattern| text::matches_wildcard(&pattern.to_ascii_uppercase(), &name))
}

fn read(path: &Path) -> Result<Vec<u8>, StageError> {
    let mut bytes = Vec::new();
    open_required(path)?
        .take(MAX_BYTES as u64 + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| StageError::file("read", path, &error))?;
    Ok(bytes)
}

/// Returns the values to mask from an exports file, which may be incomplete or invalid.
pub(crate) fn values(path: &Path) -> Vec<String> {
    let bytes = read(path).unwrap_or_default();
    String::from_utf8_lossy(&bytes)
        .lines()
        .map(|line| line.split_once('=').unwrap_or(("", line)))
        .filter(|(name, value)| !is_public_variable(name, value) && !is_short_setting(name, value))
        .map(|(_, value)| value.to_owned())
        .collect()
}

/// Parses `NAME=value` lines. Errors never include a value.
fn parse(bytes: &[u8]) -> Result<BTreeMap<String, String>, String> {
    if bytes.len() > MAX_BYTES {
        return Err("the file is larger than 64 KiB".to_owned());
    }
    let text = files::text::decode(bytes).map_err(|error| error.to_string())?;
    let is_name = |name: &str| {
        name.starts_with(|c: char| !c.is_ascii_digit())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    let mut variables = BTreeMap::new();
    for (number, line) in
        (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'))
    {
        let assignment = line.split_once('=').filter(|(name, value)| is_name(name) && !value.contains('\r'));
        let (name, value) =
            assignment.ok_or_else(|| format!("line {number} is not NAME=value; omit `export` and quotes"))?;
        if let Some(why) = config::reserved_environment(name) {
            return Err(format!("a hook cannot export {name}: {why}"));
        }
        variables.insert(name.to_owned(), value.to_owned());
    }
    Ok(variables)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_literal() {
        let parsed = parse("\u{feff}A=old\r\n\n# note\nA= \"$x\"==\r\nB=".as_bytes()).unwrap();
        assert_eq!(Vec::from_iter(parsed.values()), [" \"$x\"==", ""]);
    }

    #[test]
    fn errors_omit_values() {
        let large = format!("A={}", "hunter2".repeat(10_000));
        for (text, expected) in [
            ("A=1\nhunter2", "line 2"),
            ("export A=hunter2", "line 1"),
            ("=hunter2", "line 1"),
            ("TF_WORKSPACE=hunter2", "TF_WORKSPACE"),
            ("TF_CLI_ARGS_apply=hunter2", "TF_CLI_ARGS_apply"),
            ("SIGNALBOX_EXECUTION=hunter2", "reserved"),
            (&large, "64 KiB"),
        ] {
            let error = parse(text.as_bytes()).unwrap_err();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
    }

    #[test]
    fn public_exports_are_not_masked() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "AWS_REGION=us-east-1\nAWS_SESSION_TOKEN=hunter2\nno assignment").unwrap();
        assert_eq!(values(file.path()), ["hunter2", "no assignment"]);
    }
}
