//! Provider source addresses.

use std::fmt;

use cli_config::normalize_host;
use versions::Engine;

use crate::error::Bypass;

/// A normalized source address. Each part is safe as a path or URL segment.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Address {
    pub(crate) host: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
}

pub(crate) fn default_registry(engine: Engine) -> &'static str {
    match engine {
        Engine::Terraform => "registry.terraform.io",
        Engine::Tofu => "registry.opentofu.org",
    }
}

fn split(source: &str, engine: Engine) -> [String; 3] {
    let mut parts = source.rsplitn(3, '/');
    let name = parts.next().unwrap_or_default().to_lowercase();
    let namespace = parts.next().unwrap_or("hashicorp").to_lowercase();
    [normalize_host(parts.next().unwrap_or(default_registry(engine))), namespace, name]
}

impl Address {
    pub(crate) fn parse(source: &str, engine: Engine) -> Result<Self, Bypass> {
        let [host, namespace, name] = split(source, engine);
        let valid = |part: &str, punctuation: &[u8]| {
            part.starts_with(|first: char| first.is_ascii_alphanumeric())
                && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || punctuation.contains(&byte))
        };
        if source.is_ascii() && valid(&host, b"-.:") && valid(&namespace, b"-_") && valid(&name, b"-") {
            Ok(Self { host, namespace, name })
        } else {
            Err(Bypass::new(format!("unsupported provider source address {source:?}")))
        }
    }

    pub(crate) fn is_builtin(&self) -> bool {
        self.host == "terraform.io" && self.namespace == "builtin"
    }

    /// Whether any `include` or `exclude` pattern matches.
    pub(crate) fn matches(&self, patterns: &[String], engine: Engine) -> bool {
        patterns.iter().any(|pattern| {
            let mut pairs = split(pattern, engine).into_iter().zip([&self.host, &self.namespace, &self.name]);
            pairs.all(|(pattern, part)| pattern == "*" || pattern == *part)
        })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.host, self.namespace, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_normalized_and_path_safe() {
        let parse = |source| Address::parse(source, Engine::Tofu).map(|address| address.to_string());
        assert_eq!(parse("AWS").unwrap(), "registry.opentofu.org/hashicorp/aws");
        assert_eq!(parse("Example.com:443/Acme/x").unwrap(), "example.com/acme/x");
        for source in ["", "../a/b", "a/../b", "a/..", "/a/b", "a/b/c/d", "user@host/a/b", "a/b?c"] {
            assert!(parse(source).is_err(), "{source}");
        }
    }
}
