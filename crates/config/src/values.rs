//! Validated value types: token digests, workspace patterns and HTTP hosts.

use std::fmt;

use sha2::{Digest, Sha256};
use url::Url;

use crate::text::{FromText, ValueError};

/// The prefix of tokens from `signalbox token new`, which makes leaked tokens easy to detect.
pub const TOKEN_PREFIX: &str = "signalbox_";

/// The SHA-256 of a bearer token. Tokens are 256 random bits, so the digest gives nothing away and needs no salt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct TokenDigest([u8; 32]);

impl TokenDigest {
    /// Hashes a bearer token.
    pub fn of(token: &str) -> Self {
        Self(Sha256::digest(token).into())
    }

    /// The raw 32 bytes.
    pub const fn bytes(self) -> [u8; 32] {
        self.0
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        hex::FromHex::from_hex(text).ok().map(Self)
    }
}

/// Formats the digest as 64 lowercase hexadecimal digits.
impl fmt::Display for TokenDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl FromText for TokenDigest {
    fn from_text(text: &str, _: &std::path::Path) -> Result<Self, ValueError> {
        const HELP: &str = "`signalbox token new USER` creates a token and prints the line to add here";
        match Self::parse(text) {
            Some(digest) if digest == Self::of("") => {
                Err(ValueError::new("this is the digest of an empty token", HELP))
            }
            Some(digest) => Ok(digest),
            None if text.starts_with(TOKEN_PREFIX) => Err(ValueError::new(
                "this is a token, not the SHA-256 of one",
                "remove it and create a new one, because it was exposed here: `signalbox token new USER` prints the \
                 token and the line to add",
            )),
            None => Err(ValueError::new("a SHA-256 is 64 hexadecimal digits", HELP)),
        }
    }
}

/// A wildcard pattern for workspace names: `*` matches any characters, and `?` matches one.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Pattern(String);

impl Pattern {
    /// Returns a pattern that matches every workspace.
    pub(crate) fn any() -> Self {
        Self("*".into())
    }

    /// Returns the pattern as written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the pattern matches all of `name`.
    pub fn matches(&self, name: &str) -> bool {
        ::text::matches_wildcard(&self.0, name)
    }
}

impl FromText for Pattern {
    fn from_text(text: &str, _: &std::path::Path) -> Result<Self, ValueError> {
        let legal = |char: char| char.is_ascii_alphanumeric() || "-_*?".contains(char);
        if text.is_empty() || !text.chars().all(legal) {
            return Err(ValueError::new(
                "no workspace name can match this",
                "names have letters, digits, `-` and `_`; in a pattern, `*` matches any number of them and `?` matches one",
            ));
        }
        Ok(Self(text.to_owned()))
    }
}

/// A hostname or IP address that policies may reach, with an optional port. Without one, only the scheme's default port
/// is allowed. IPv6 addresses are bracketed.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct HttpHost(String);

impl HttpHost {
    /// Returns the host in lowercase.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl std::str::FromStr for HttpHost {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::from_text(text, std::path::Path::new(""))
            .map_err(|fault| format!("{}; {}", fault.problem, fault.help))
    }
}

impl FromText for HttpHost {
    fn from_text(text: &str, _: &std::path::Path) -> Result<Self, ValueError> {
        const HELP: &str =
            "write \"api.example.com\", or \"api.example.com:8443\" for another port than the usual one";
        let url = Url::parse(&format!("http://{text}"));
        // Reject input that does not round-trip through the URL parser as `host[:port]`.
        let same = |url: &Url| {
            let host = url.host_str().unwrap_or_default();
            let port = text.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
            let whole = match port {
                Some(port) => format!("{host}:{port}"),
                None => host.to_owned(),
            };
            // The parser accepts `*`, but wildcards are not supported.
            whole.eq_ignore_ascii_case(text) && !text.contains('*')
        };
        match url {
            Ok(url) if same(&url) => Ok(Self(text.to_ascii_lowercase())),
            _ => Err(ValueError::new("not a host", HELP)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn digest_is_normalized_to_lowercase() {
        let hex = "9F86D081884C7D659A2FEAA0C55AD015A3BF4F1B2B0B822CD15D6C15B0F00A08";
        let digest = TokenDigest::from_text(hex, Path::new("")).ok().unwrap();
        assert_eq!(digest, TokenDigest::of("test"));
        assert_eq!(digest.to_string(), hex.to_lowercase());
    }

    #[test]
    fn invalid_token_digests_are_rejected() {
        let long = "0".repeat(65);
        let odd = "é".repeat(32);
        let empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        for text in ["", "…", "9f86", &"0".repeat(63), &long, &odd, &"g".repeat(64), empty] {
            assert!(TokenDigest::from_text(text, Path::new("")).is_err(), "{text}");
        }
    }

    #[test]
    fn parses_host_with_optional_port() {
        let read = |text: &str| HttpHost::from_text(text, Path::new("")).ok().map(|host| host.0);
        for text in
            ["api.example.com", "API.example.com:8443", "localhost", "10.0.0.1:80", "[::1]", "[::1]:8080"]
        {
            assert_eq!(read(text), Some(text.to_ascii_lowercase()));
        }
        for text in [
            "",
            "*.example.com/",
            "https://api.example.com",
            "api.example.com/v1",
            "user@host",
            "a b",
            "host:",
            "host:99999",
            ":80",
            "host?x",
            "host#x",
            "::1",
            "*",
        ] {
            assert_eq!(read(text), None, "{text}");
        }
    }

    #[test]
    fn patterns_match_whole_names() {
        let matches = |pattern: &str, name| Pattern(pattern.into()).matches(name);
        for (pattern, name) in [
            ("*", ""),
            ("*", "a"),
            ("network-*", "network-"),
            ("network-*", "network-prod"),
            ("*-prod", "network-prod"),
            ("n*k-p*d", "network-prod"),
            ("?", "a"),
            ("a?c", "abc"),
            ("*a*b", "aab-ab"),
            ("**", "x"),
        ] {
            assert!(matches(pattern, name), "{pattern} {name}");
        }
        for (pattern, name) in
            [("network-*", "network"), ("network", "network-prod"), ("?", ""), ("?", "ab"), ("*a*b", "aab-a")]
        {
            assert!(!matches(pattern, name), "{pattern} {name}");
        }
    }

    fn matches_by_definition(pattern: &[u8], name: &[u8]) -> bool {
        match (pattern.split_first(), name.split_first()) {
            (None, _) => name.is_empty(),
            (Some((b'*', rest)), None) => matches_by_definition(rest, name),
            (Some((b'*', rest)), Some((_, tail))) => {
                matches_by_definition(rest, name) || matches_by_definition(pattern, tail)
            }
            (Some((byte, rest)), Some((first, tail))) => {
                (*byte == b'?' || byte == first) && matches_by_definition(rest, tail)
            }
            (Some(_), None) => false,
        }
    }

    proptest! {
        #[test]
        fn matching_agrees_with_naive_implementation(pattern in "[ab*?]{0,8}", name in "[ab]{0,8}") {
            prop_assert_eq!(
                Pattern(pattern.clone()).matches(&name),
                matches_by_definition(pattern.as_bytes(), name.as_bytes())
            );
        }
    }
}
