//! Formatting helpers for log and error messages.

use std::io::Write;
use std::path::Path;

use text::escaped;

/// Formats a path, with control characters escaped.
pub(crate) fn display_path(path: &Path) -> String {
    if path.as_os_str().is_empty() { ".".to_owned() } else { escaped(&path.to_string_lossy()) }
}

/// Joins up to 12 names, and counts the rest. Returns `none` for an empty list.
pub(crate) fn listed(names: &[String], none: &str) -> String {
    const MAX_NAMES: usize = 12;
    if names.is_empty() {
        return none.to_owned();
    }
    let mut text = names.iter().take(MAX_NAMES).map(|name| escaped(name)).collect::<Vec<_>>().join(", ");
    if names.len() > MAX_NAMES {
        text.push_str(&format!(" and {} more", names.len() - MAX_NAMES));
    }
    text
}

/// Formats a repository URL without credentials, and with control characters escaped.
pub(crate) fn display_url(url: &str) -> String {
    escaped(&text::url::redacted(url))
}

/// Writes a log line. Errors are ignored, because they must not fail the fetch.
pub(crate) fn log_line(log: &mut dyn Write, line: &str) {
    let _ = writeln!(log, "{}", line.trim_end()).and_then(|()| log.flush());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(display_path(Path::new("a\u{1b}[2J\nb")), "a\\u{1b}[2J\\nb");
        assert_eq!(display_path(Path::new("")), ".");
        assert_eq!(display_url("https://u:s3cret@host/a\nb"), "https://host/a\\nb");
    }

    #[test]
    fn long_list_is_truncated_with_count() {
        let names: Vec<String> = (0..14).map(|number| format!("n{number}")).collect();
        assert!(listed(&names, "").ends_with("n11 and 2 more"));
        assert_eq!(listed(&[], "none"), "none");
    }
}
