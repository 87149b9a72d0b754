//! The `provider_installation` block.

use std::path::{Path, PathBuf};

use crate::tree::{Object, Value, get, render};

/// A `provider_installation` block.
#[derive(Clone, Default)]
pub struct Installation {
    /// The installation methods, in order.
    pub methods: Vec<Method>,
    /// The source addresses in `dev_overrides`.
    pub dev_overrides: Vec<String>,
}

/// An installation method and the providers that it applies to.
#[derive(Clone)]
pub struct Method {
    /// The source of packages.
    pub location: Location,
    /// Address patterns. An empty list includes every provider.
    pub include: Vec<String>,
    /// Address patterns, which take precedence over `include`.
    pub exclude: Vec<String>,
}

/// The package source of an installation method.
#[derive(Clone, PartialEq, Eq)]
pub enum Location {
    /// The provider's origin registry.
    Direct,
    /// A directory, which may be relative to the working directory.
    FilesystemMirror(PathBuf),
    /// A base URL.
    NetworkMirror(String),
    /// The name of any other method, such as `oci_mirror`.
    Other(String),
}

impl Installation {
    pub(crate) fn decode(block: &Object) -> Result<Self, String> {
        let mut installation = Self::default();
        for (kind, body) in block {
            let body = body.block("each provider installation method")?;
            let required =
                |name| get(body, name).ok_or_else(|| format!("{kind} requires {name}"))?.string(name);
            let patterns = |name| get(body, name).map_or(Ok(Vec::new()), |list| list.strings(name));
            let location = match kind.as_str() {
                "dev_overrides" => {
                    installation.dev_overrides.extend(body.iter().map(|(address, _)| address.clone()));
                    continue;
                }
                "direct" => Location::Direct,
                "filesystem_mirror" => Location::FilesystemMirror(required("path")?.into()),
                "network_mirror" => Location::NetworkMirror(required("url")?.to_owned()),
                _ => Location::Other(kind.clone()),
            };
            let (include, exclude) = (patterns("include")?, patterns("exclude")?);
            installation.methods.push(Method { location, include, exclude });
        }
        Ok(installation)
    }
}

/// Renders a CLI configuration that contains only `dev_overrides` for `providers`.
pub fn with_dev_overrides<'a>(providers: impl IntoIterator<Item = (String, &'a Path)>) -> String {
    let block = |name: &str, body: Object| vec![(name.to_owned(), Value::Object(body))];
    let overrides =
        providers.into_iter().map(|(address, path)| (address, Value::String(path.display().to_string())));
    render(&block("provider_installation", block("dev_overrides", overrides.collect())), "")
}
