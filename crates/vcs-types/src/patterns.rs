//! Patterns for paths and tags.

use globset::{GlobBuilder, GlobSet, GlobSetBuilder};
use regex::{Regex, RegexBuilder};

const MAX_PATTERNS: usize = 200;
const MAX_PATTERN_BYTES: usize = 1024;

/// Why a pattern is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidPattern(String);

/// Globs over paths from the repository's root. A pattern that matches a directory matches everything in it.
/// One that starts with `!` excludes its matches. The last matching pattern decides.
#[derive(Debug, Clone, Default)]
pub struct PathPatterns {
    patterns: Vec<String>,
    /// Two globs for each pattern: itself, and its contents.
    globs: GlobSet,
}

impl PathPatterns {
    /// Compiles the patterns.
    ///
    /// # Errors
    /// If one is malformed, or there are too many.
    pub fn new(patterns: Vec<String>) -> Result<Self, InvalidPattern> {
        if patterns.len() > MAX_PATTERNS || patterns.iter().any(|pattern| pattern.len() > MAX_PATTERN_BYTES) {
            return Err(InvalidPattern(format!(
                "the limit is {MAX_PATTERNS} patterns of {MAX_PATTERN_BYTES} bytes"
            )));
        }
        let invalid = |error: globset::Error| InvalidPattern(error.kind().to_string());
        let mut globs = GlobSetBuilder::new();
        for pattern in &patterns {
            if pattern == "!" {
                return Err(InvalidPattern("`!` must be followed by the paths to exclude".to_owned()));
            }
            let pattern = pattern.strip_prefix('!').unwrap_or(pattern);
            if pattern.split('/').any(|part| part == "..") {
                return Err(InvalidPattern("a pattern cannot contain `..`".to_owned()));
            }
            let path = match pattern.trim_start_matches("./").trim_matches('/') {
                "" | "." => "**",
                path => path,
            };
            for glob in [path, &format!("{path}/**")] {
                globs.add(GlobBuilder::new(glob).literal_separator(true).build().map_err(invalid)?);
            }
        }
        Ok(Self { patterns, globs: globs.build().map_err(invalid)? })
    }

    /// A pattern that matches exactly this path and its contents.
    pub fn escape(path: &str) -> String {
        let prefix = if path.starts_with('!') { "./" } else { "" };
        format!("{prefix}{}", globset::escape(path))
    }

    /// The patterns that include paths.
    #[must_use]
    pub fn without_exclusions(&self) -> Self {
        Self::new(self.patterns.iter().filter(|pattern| !is_exclusion(pattern)).cloned().collect())
            .unwrap_or_default()
    }

    /// The patterns as they were written.
    pub fn as_slice(&self) -> &[String] {
        &self.patterns
    }

    /// Whether the last pattern that matches a directory's files includes them. `None` if no pattern matches.
    pub fn selects_directory(&self, directory: &str) -> Option<bool> {
        let file = if directory.is_empty() { "\u{1}".to_owned() } else { format!("{directory}/\u{1}") };
        self.last_match(&file).map(|pattern| !is_exclusion(pattern))
    }

    /// The pattern that includes the path.
    pub fn including(&self, path: &str) -> Option<&str> {
        self.last_match(path).filter(|pattern| !is_exclusion(pattern))
    }

    /// Whether the last pattern that matches the path is an exclusion.
    pub fn excludes(&self, path: &str) -> bool {
        self.last_match(path).is_some_and(is_exclusion)
    }

    fn last_match(&self, path: &str) -> Option<&str> {
        self.patterns.get(self.globs.matches(path).last()? / 2).map(String::as_str)
    }
}

/// Whether a pattern excludes the paths that it matches.
pub fn is_exclusion(pattern: &str) -> bool {
    pattern.starts_with('!')
}

impl PartialEq for PathPatterns {
    fn eq(&self, other: &Self) -> bool {
        self.patterns == other.patterns
    }
}

/// Selects the tags that start runs.
#[derive(Debug, Clone)]
pub enum TagFilter {
    /// Patterns with `*` and `?`.
    Wildcards(Vec<String>),
    /// A regular expression, which may match anywhere in the name.
    Regex(Regex),
}

impl TagFilter {
    /// Compiles a regular expression.
    ///
    /// # Errors
    /// If it is malformed or too large.
    pub fn regex(text: &str) -> Result<Self, InvalidPattern> {
        let regex = (text.len() <= MAX_PATTERN_BYTES)
            .then(|| RegexBuilder::new(text).size_limit(1 << 20).build().ok());
        let invalid =
            || InvalidPattern(format!("not a regular expression of at most {MAX_PATTERN_BYTES} bytes"));
        regex.flatten().map(Self::Regex).ok_or_else(invalid)
    }

    /// Whether the filter matches `tag`.
    pub fn matches(&self, tag: &str) -> bool {
        match self {
            Self::Wildcards(patterns) => patterns.iter().any(|pattern| text::matches_wildcard(pattern, tag)),
            Self::Regex(regex) => regex.is_match(tag),
        }
    }
}

impl std::fmt::Display for TagFilter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Wildcards(patterns) => f.write_str(&patterns.join(", ")),
            Self::Regex(regex) => write!(f, "/{regex}/"),
        }
    }
}

impl PartialEq for TagFilter {
    fn eq(&self, other: &Self) -> bool {
        self.to_string() == other.to_string()
    }
}
