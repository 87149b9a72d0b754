//! Parses `.terraformignore` with the Terraform CLI's rules, which differ from git's:
//!
//! - A pattern without a leading `/` matches at any depth, even if it contains a `/`.
//! - Only `name/` matches a directory's contents. `name` matches the entry alone, and a directory with included
//!   contents is still created.
//! - The last matching pattern wins.
//! - `!` can re-include a file in an excluded directory.

use std::io::Read;
use std::path::{Path, PathBuf};

use globset::{GlobBuilder, GlobMatcher};

use crate::error::Error;

/// The file name, which is recognized only at the source root.
pub(crate) const FILE_NAME: &str = ".terraformignore";

/// The maximum file size, in bytes.
const MAX_SIZE: u64 = 1024 * 1024;

/// Whether to include a source entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Include,
    /// Exclude the entry and its contents.
    Exclude,
    /// Exclude the directory itself, but check its contents.
    ExcludeButDescend,
}

/// The rules of a `.terraformignore`, in file order.
#[derive(Debug, Default)]
pub struct IgnoreRules(Vec<Rule>);

#[derive(Debug)]
struct Rule {
    pattern: GlobMatcher,
    is_negated: bool,
}

/// Reads and parses an ignore file.
pub(crate) fn read(file: impl Read) -> Result<IgnoreRules, Error> {
    let unreadable = |cause| Error::Unreadable {
        path: FILE_NAME.into(),
        cause,
        advice: "write one pattern per line, in UTF-8, up to 1 MiB in total",
    };
    let bytes = files::text::read_stream(file, MAX_SIZE).map_err(unreadable)?;
    let text =
        files::text::decode(&bytes).and_then(|text| files::text::check_line_endings(&bytes).map(|()| text));
    IgnoreRules::parse(text.map_err(|error| unreadable(error.into()))?)
}

/// The error for a symlinked ignore file, which cannot be resolved before the source is copied.
pub(crate) fn must_be_a_file(target: &Path) -> Error {
    Error::LinkNotFollowed {
        path: PathBuf::from(FILE_NAME),
        target: target.to_owned(),
        advice: "replace the link with a regular file",
    }
}

impl IgnoreRules {
    pub(crate) fn parse(text: &str) -> Result<Self, Error> {
        let rules = text.lines().enumerate().filter_map(|(index, line)| {
            let pattern = line.trim();
            if pattern.is_empty() || pattern.starts_with('#') {
                return None;
            }
            Some(Rule::parse(pattern).map_err(|reason| Error::Ignore {
                line: index + 1,
                pattern: pattern.to_owned(),
                reason,
            }))
        });
        rules.collect::<Result<_, _>>().map(Self)
    }

    /// Whether a run never gets this file, and does not depend on it. Its path is relative to the source root.
    pub fn excludes_file(&self, path: &Path) -> bool {
        let mut directories = path.ancestors().skip(1).filter(|directory| !directory.as_os_str().is_empty());
        // The rules have their effect even if they list their own file.
        path != FILE_NAME
            && (directories.any(|directory| self.verdict(directory, true) == Verdict::Exclude)
                || self.verdict(path, false) != Verdict::Include)
    }

    /// Decides whether to include `path`, which is relative to the source root.
    pub(crate) fn verdict(&self, path: &Path, directory: bool) -> Verdict {
        if directory {
            let mut content = path.as_os_str().to_owned();
            content.push("/");
            match self.last_match(Path::new(&content)) {
                Some((index, rule)) if !rule.is_negated => {
                    let later_exception = self.0[index..].iter().any(|rule| rule.is_negated);
                    return if later_exception { Verdict::ExcludeButDescend } else { Verdict::Exclude };
                }
                _ => {}
            }
        }
        match self.last_match(path) {
            Some((_, rule)) if !rule.is_negated && directory => Verdict::ExcludeButDescend,
            Some((_, rule)) if !rule.is_negated => Verdict::Exclude,
            _ => Verdict::Include,
        }
    }

    fn last_match(&self, path: &Path) -> Option<(usize, &Rule)> {
        self.0.iter().enumerate().rev().find(|(_, rule)| rule.pattern.is_match(path))
    }
}

impl Rule {
    fn parse(text: &str) -> Result<Self, String> {
        let (is_negated, text) = text.strip_prefix('!').map_or((false, text), |rest| (true, rest));
        let anchored = text.strip_prefix('/');
        let text = anchored.unwrap_or(text);
        if text.is_empty() {
            return Err("it names nothing".to_owned());
        }
        // Braces are literal.
        let text = text.replace('{', "[{]").replace('}', "[}]");
        let anywhere = if anchored.is_some() { "" } else { "**/" };
        let content = if text.ends_with('/') { "**" } else { "" };
        let pattern = GlobBuilder::new(&format!("{anywhere}{text}{content}"))
            .literal_separator(true)
            .backslash_escape(true)
            .build()
            .map_err(|error| error.kind().to_string())?
            .compile_matcher();
        Ok(Self { pattern, is_negated })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_included(rules: &str, path: &str) -> bool {
        !IgnoreRules::parse(rules).unwrap().excludes_file(Path::new(path))
    }

    #[test]
    fn patterns_follow_terraform_semantics() {
        let table = [
            ("", "a", true),
            ("# a\n\n  \n", "a", true),
            ("*", ".terraformignore", true),
            ("*.log", "a.log", false),
            ("*.log", "d/e/a.log", false),
            ("*.log", "a.log.tf", true),
            ("  *.log  ", "a.log", false),
            ("/*.log", "a.log", false),
            ("/*.log", "d/a.log", true),
            ("build/", "build/x", false),
            ("build/", "d/build/e/x", false),
            ("build/", "build", true),
            ("/build/", "d/build/x", true),
            // Unlike in git, a bare name matches only the entry itself.
            ("build", "build/x", true),
            ("build", "build", false),
            // Unlike in git, an inner slash does not anchor the pattern.
            ("d/build/", "e/d/build/x", false),
            ("d/*.txt", "d/a.txt", false),
            ("d/*.txt", "d/e/a.txt", true),
            ("d/**/a.txt", "d/e/f/a.txt", false),
            ("d/**/a.txt", "d/a.txt", false),
            ("a?c", "abc", false),
            ("a?c", "a/c", true),
            ("[ab].tf", "b.tf", false),
            ("\\*.tf", "a.tf", true),
            ("\\*.tf", "*.tf", false),
            ("{a,b}", "a", true),
            ("{a,b}", "{a,b}", false),
            // The last match wins, even inside an excluded directory.
            ("*.tf\n!keep.tf", "keep.tf", true),
            ("!keep.tf\n*.tf", "keep.tf", false),
            ("build/\n!build/keep/", "build/keep/x", true),
            ("build/\n!build/keep/", "build/x", false),
            ("build/\n!keep.txt", "build/e/keep.txt", true),
        ];
        for (rules, path, expected) in table {
            assert_eq!(is_included(rules, path), expected, "{path} by {rules:?}");
        }
    }

    #[test]
    fn invalid_pattern_reports_line() {
        for (rules, line) in [("a\n[b", 2), ("!", 1), ("\n\n/", 3)] {
            match IgnoreRules::parse(rules) {
                Err(Error::Ignore { line: found, .. }) => assert_eq!(found, line),
                other => panic!("{rules:?}: {other:?}"),
            }
        }
    }
}
