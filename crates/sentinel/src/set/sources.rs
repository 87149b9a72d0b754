//! Resolves, fetches, compiles and caches policy, module and data sources.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use sha2::{Digest, Sha256};

use crate::data::Data;
use crate::error::{Error, ErrorKind, Location};
use crate::host::HostError;
use crate::language::compile::{Policy, compile};
use crate::language::eval::Environment;
use crate::set::config::plan::{PLAN_PATH, SCHEMAS_PATH};
use crate::set::config::{Config, ImportConfig, Mock};
use crate::set::files::{Files, is_remote, read_text, without_bom};
use crate::terraform::{DocumentError, IMPORTS, read_document};

/// Loads the files of a policy set, caching each result.
pub struct Sources<'f> {
    files: &'f dyn Files,
    compiled: Mutex<HashMap<Located, Result<Arc<Policy>, Error>>>,
    data: Mutex<HashMap<Located, Result<Data, Error>>>,
}

/// A resolved source. Only the source string determines whether it is remote, because a directory name could look like
/// a URL.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Located {
    /// The URL as written.
    Remote(String),
    /// A local path with an optional expected checksum.
    Local { path: String, sum: Option<String> },
}

impl Located {
    fn name(&self) -> &str {
        match self {
            Located::Remote(name) | Located::Local { path: name, .. } => name,
        }
    }
}

impl<'f> Sources<'f> {
    /// Creates an empty cache that reads from `files`.
    pub fn new(files: &'f dyn Files) -> Sources<'f> {
        Sources { files, compiled: Mutex::default(), data: Mutex::default() }
    }

    /// The files.
    pub fn files(&self) -> &'f dyn Files {
        self.files
    }

    /// Compiles `source`, resolved relative to `folder`.
    pub fn compile(&self, folder: &str, source: &str) -> Result<Arc<Policy>, Error> {
        self.compiled(&self.locate(folder, source)?)
    }

    /// Compiles the file at a literal path, in which `::` and `?` have no special meaning.
    pub fn compile_path(&self, path: &str) -> Result<Arc<Policy>, Error> {
        self.compiled(&Located::Local { path: path.to_owned(), sum: None })
    }

    fn compiled(&self, at: &Located) -> Result<Arc<Policy>, Error> {
        cached(&self.compiled, at, || compile(at.name(), self.text(at)?))
    }

    /// Loads `source` as JSON, resolved relative to `folder`.
    pub fn json(&self, folder: &str, source: &str) -> Result<Data, Error> {
        let at = self.locate(folder, source)?;
        cached(&self.data, &at, || {
            read_document(without_bom(&self.text(&at)?).as_bytes()).map_err(|error| {
                let what = match error {
                    DocumentError::NotJson(_) => "is not JSON",
                    DocumentError::NumberTooLarge { .. } => "cannot be read",
                };
                Error::new(ErrorKind::File, format!("`{}` {what}: {error}", at.name()))
            })
        })
    }

    fn locate(&self, folder: &str, source: &str) -> Result<Located, Error> {
        if is_remote(source) {
            return Ok(Located::Remote(source.to_owned()));
        }
        let (path, sum) = match source.split_once('?') {
            None => (source, None),
            Some((path, query)) => (path, Some(local_checksum(source, query)?)),
        };
        let path = self.files.resolve(folder, path).ok_or_else(|| {
            let refused = |why| Error::new(ErrorKind::Outside, format!("the source `{source}` {why}"));
            match path.starts_with('/') {
                true => {
                    refused("is absolute").note("it must be relative to the folder of the file that names it")
                }
                false => refused("is outside of the policy set"),
            }
        })?;
        Ok(Located::Local { path, sum })
    }

    fn text(&self, at: &Located) -> Result<String, Error> {
        let refused = |why: String| Error::new(ErrorKind::File, why);
        let (name, bytes) = match at {
            Located::Local { path, sum: None } => return read_text(self.files, path),
            Located::Local { path, sum: Some(sum) } => {
                let bytes =
                    self.files.read(path).map_err(|why| refused(format!("cannot read `{path}`: {why}")))?;
                verify_checksum(&bytes, sum, path)?;
                (path.as_str(), bytes)
            }
            Located::Remote(source)
                if is_unpinned(source)
                    && let Some(fetched) = self.files.fetch_unsummed(source) =>
            {
                (source.as_str(), fetched.map_err(|why| fetch_error(source, &why))?)
            }
            Located::Remote(source) => {
                let (url, sum) = checksum(source)?;
                let bytes = self.files.fetch(url).map_err(|why| fetch_error(url, &why))?;
                verify_checksum(&bytes, &sum, url)?;
                (url, bytes)
            }
        };
        String::from_utf8(bytes).map_err(|_| refused(format!("cannot read `{name}`: it is not UTF-8")))
    }

    /// Builds the imports and globals that `config` defines. A source that fails to load affects only the policies that
    /// import it.
    pub fn environment(&self, config: &Config, folder: &str) -> Environment {
        let mut environment = Environment::default();
        let at = |source: &str| config.named_at.get(source);
        for (name, import) in &config.imports {
            match import {
                ImportConfig::Module { source } => {
                    self.bind_module(&mut environment, name, folder, source, at(source));
                }
                ImportConfig::Static { source } => match self.json(folder, source) {
                    Ok(data) => environment.set_data(name, data),
                    Err(error) => environment.set_missing(name, error.at_location(at(source))),
                },
                ImportConfig::Plugin { source: None, config } => {
                    if !self.bind_plan(&mut environment, name, folder, config, at) {
                        environment.configure(name, config.clone());
                    }
                }
                ImportConfig::Plugin { source: Some(program), .. } => environment.set_missing(
                    name,
                    Error::config(format!("the import `{name}` is the program {program}, which is not run"))
                        .note("plugins are not run, because policy code is untrusted; use a module")
                        .at_location(at(program)),
                ),
            }
        }
        for (name, mock) in &config.mocks {
            match mock {
                Mock::Module { source } => {
                    self.bind_module(&mut environment, name, folder, source, at(source));
                }
                Mock::Data(data) => environment.set_data(name, data.clone()),
            }
        }
        for (name, value) in &config.globals {
            environment.set_global(name, value.clone());
        }
        environment
    }

    /// Binds a Terraform import to the plan file in its `plan_path` setting. Returns `false` for other imports, or if
    /// the setting is absent.
    fn bind_plan<'c>(
        &self,
        environment: &mut Environment,
        name: &str,
        folder: &str,
        config: &Data,
        at: impl Fn(&str) -> Option<&'c Location>,
    ) -> bool {
        let path_of = |setting| config.get(setting).and_then(Data::as_str);
        let Some(path) = path_of(PLAN_PATH).filter(|_| IMPORTS.contains(&name)) else {
            return false;
        };
        let document =
            |path: &str, what: &str, check: fn(&Data) -> Result<(), WrongDocument>, created: &str| {
                let refused = |why| {
                    Error::new(ErrorKind::File, format!("`{path}` is not a {what}: {why}"))
                        .note(format!("create it with: {created}"))
                };
                self.json(folder, path)
                    .and_then(|data| check(&data).map(|()| data).map_err(refused))
                    .map_err(|error| error.at_location(at(path)))
            };
        let derived = document(path, "plan", require_plan, "terraform show -json PLAN").and_then(|plan| {
            let schemas = path_of(SCHEMAS_PATH)
                .map(|path| {
                    document(path, "schema of providers", require_schemas, "terraform providers schema -json")
                })
                .transpose()?;
            Ok(crate::terraform::imports(&crate::terraform::Documents { plan, schemas, run: None }))
        });
        match derived {
            Err(error) => environment.set_missing(name, error),
            Ok(imports) => {
                for (known, import) in imports.into_iter().filter(|(known, _)| known == name) {
                    environment.set_import(known, import);
                }
            }
        }
        true
    }

    fn bind_module(
        &self,
        environment: &mut Environment,
        name: &str,
        folder: &str,
        source: &str,
        named_at: Option<&Location>,
    ) {
        match self.compile(folder, source) {
            Ok(module) => environment.set_module(name, module),
            Err(error) => environment.set_missing(name, error.at_location(named_at)),
        }
    }
}

/// A Terraform JSON document is not of the expected kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WrongDocument {
    /// Expected a plan, but found a state.
    #[error("it is a state, without `planned_values`")]
    State,
    /// A required field is missing.
    #[error("it has no `{0}`")]
    Lacks(&'static str),
}

/// Checks that a document is a JSON plan. Policies would pass vacuously on anything else, such as a state.
pub fn require_plan(document: &Data) -> Result<(), WrongDocument> {
    match document.get("planned_values") {
        Some(Data::Map(_)) => Ok(()),
        _ if document.get("values").is_some() || document.get("resources").is_some() => {
            Err(WrongDocument::State)
        }
        _ => Err(WrongDocument::Lacks("planned_values")),
    }
}

/// Checks that a document is `terraform providers schema -json` output. With no providers, it has only
/// `format_version`.
fn require_schemas(document: &Data) -> Result<(), WrongDocument> {
    let is_empty = document.entries().len() == 1 && document.get("format_version").is_some();
    match document.get("provider_schemas") {
        Some(Data::Map(_)) => Ok(()),
        None if is_empty => Ok(()),
        _ => Err(WrongDocument::Lacks("provider_schemas")),
    }
}

fn cached<T: Clone>(
    cache: &Mutex<HashMap<Located, Result<T, Error>>>,
    at: &Located,
    make: impl FnOnce() -> Result<T, Error>,
) -> Result<T, Error> {
    if let Some(known) = cache.lock().unwrap_or_else(PoisonError::into_inner).get(at) {
        return known.clone();
    }
    let created = make();
    cache.lock().unwrap_or_else(PoisonError::into_inner).insert(at.clone(), created.clone());
    created
}

/// Whether a source is an `https://` or `git::` address without a checksum.
fn is_unpinned(source: &str) -> bool {
    (source.starts_with("https://") || source.starts_with("git::")) && !source.contains("checksum=")
}

fn fetch_error(url: &str, why: &HostError) -> Error {
    Error::new(ErrorKind::Remote, format!("cannot fetch {url}: {why}"))
}

fn verify_checksum(bytes: &[u8], sum: &str, name: &str) -> Result<(), Error> {
    let found = hex::encode(Sha256::digest(bytes));
    match found == sum {
        true => Ok(()),
        false => Err(Error::new(ErrorKind::File, format!("the sha256 sum of {name} is {found}, not {sum}"))),
    }
}

/// Parses the value of `checksum=` as a SHA-256 digest.
fn sha256_sum(text: &str) -> Option<String> {
    let sum = text.strip_prefix("sha256:").unwrap_or(text).to_ascii_lowercase();
    (sum.len() == 64 && sum.bytes().all(|b| b.is_ascii_hexdigit())).then_some(sum)
}

/// Parses a local source's checksum. Other query options are rejected rather than ignored.
fn local_checksum(source: &str, query: &str) -> Result<String, Error> {
    query.strip_prefix("checksum=").and_then(sha256_sum).ok_or_else(|| {
        Error::new(ErrorKind::File, format!("the source `{source}` has unsupported options"))
            .note("a file source accepts only a checksum: `?checksum=sha256:…`")
    })
}

/// Splits a remote source into the URL to fetch and its checksum.
fn checksum(source: &str) -> Result<(&str, String), Error> {
    let refused = |why: &str| {
        Error::new(ErrorKind::Remote, format!("the remote source {source} {why}"))
            .note("a remote source must be an https URL with a checksum: `?checksum=sha256:…`")
    };
    if !source.starts_with("https://") {
        return Err(refused("is not fetched over https"));
    }
    let (url, query) = source.split_once('?').ok_or_else(|| refused("has no checksum"))?;
    let sum = query.split('&').find_map(|pair| pair.strip_prefix("checksum="));
    let sum = sum.ok_or_else(|| refused("has no checksum"))?;
    let sum = sha256_sum(sum).ok_or_else(|| refused("has a checksum that is not a sha256 sum"))?;
    // Strip the query only if the checksum is its sole parameter.
    let others = query.split('&').any(|pair| !pair.starts_with("checksum="));
    Ok((if others { source } else { url }, sum))
}
