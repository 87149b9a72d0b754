//! Resolves `import` declarations.

use std::collections::HashMap;
use std::sync::Arc;

use super::Interpreter;
use crate::data::Data;
use crate::error::{Error, ErrorKind, nearest};
use crate::host::Import;
use crate::language::compile::Policy;
use crate::language::compile::ir::ImportDecl;
use crate::language::eval::imports::Std;

/// The imports and globals available to policies. Built once per policy set, and shared by all evaluations.
///
/// ```
/// use sentinel::{Data, Environment};
/// let mut environment = Environment::default();
/// environment.set_data("people", Data::map([("names", Data::list(["Ada".into()]))]));
/// ```
#[derive(Default, Clone)]
pub struct Environment {
    imports: HashMap<String, Binding>,
    globals: HashMap<String, Data>,
    settings: HashMap<String, Data>,
}

/// The definition of an import.
#[derive(Clone)]
pub(crate) enum Binding {
    /// A Sentinel file: a module, or a mock written as one.
    Module(Arc<Policy>),
    /// Data: a static import, or a mock given as data.
    Data(Data),
    /// A host-provided import.
    Host(Arc<dyn Import>),
    /// A standard import, with its configuration.
    Std(&'static Std),
    /// An unavailable import. The error is reported when a policy imports it.
    Missing(Error),
}

/// An import resolved for one evaluation.
#[derive(Clone)]
pub(crate) enum Imported {
    Std(&'static Std),
    Data(Data),
    /// The index of the loaded unit.
    Module(u32),
    Host(Arc<dyn Import>),
}

impl Environment {
    /// Registers a compiled module or mock as an import.
    pub fn set_module(&mut self, name: impl Into<String>, unit: Arc<Policy>) {
        self.bind(name, Binding::Module(unit));
    }

    /// Registers static or mock data as an import.
    pub fn set_data(&mut self, name: impl Into<String>, data: Data) {
        self.bind(name, Binding::Data(data));
    }

    /// Registers a custom import.
    pub fn set_import(&mut self, name: impl Into<String>, import: Arc<dyn Import>) {
        self.bind(name, Binding::Host(import));
    }

    /// Marks an import as unavailable. Policies that import it fail with `error`.
    pub fn set_missing(&mut self, name: impl Into<String>, error: Error) {
        self.bind(name, Binding::Missing(error));
    }

    pub(crate) fn bind(&mut self, name: impl Into<String>, binding: Binding) {
        self.imports.insert(name.into(), binding);
    }

    /// Defines a global variable.
    pub fn set_global(&mut self, name: impl Into<String>, data: Data) {
        self.globals.insert(name.into(), data);
    }

    pub(crate) fn global(&self, name: &str) -> Option<&Data> {
        self.globals.get(name)
    }

    pub(crate) fn globals(&self) -> impl Iterator<Item = &str> {
        self.globals.keys().map(String::as_str)
    }

    /// Configures a standard import: `timezone` and `fixed_time` for `time`, or `proxy_address` for `http`.
    pub fn configure(&mut self, import: impl Into<String>, settings: Data) {
        self.settings.insert(import.into(), settings);
    }

    pub(crate) fn setting(&self, import: &str, name: &str) -> Option<&Data> {
        self.settings.get(import)?.get(name)
    }

    /// Whether an import is registered. Standard imports need no registration.
    pub fn has(&self, name: &str) -> bool {
        self.imports.contains_key(name)
    }

    /// Looks up a registered import, falling back to the standard imports.
    pub(crate) fn get(&self, name: &str) -> Option<Binding> {
        self.imports.get(name).cloned().or_else(|| Std::lookup(name).map(Binding::Std))
    }

    /// The compiled files that can be imported.
    pub(crate) fn modules(&self) -> impl Iterator<Item = &Arc<Policy>> {
        self.imports.values().filter_map(|binding| match binding {
            Binding::Module(unit) => Some(unit),
            _ => None,
        })
    }

    /// Returns the errors of unavailable imports, except those in `given`.
    pub(crate) fn missing(&self, given: &[&str]) -> impl Iterator<Item = &Error> {
        self.imports.iter().filter_map(|(name, binding)| match binding {
            Binding::Missing(error) if !given.contains(&name.as_str()) => Some(error),
            _ => None,
        })
    }

    /// Returns an error for each import of `unit` that is neither defined nor in `given`.
    pub(crate) fn unlinked(&self, unit: &Policy, given: &[&str]) -> Vec<Error> {
        unit.imports
            .iter()
            .filter(|import| !given.contains(&import.path.as_str()) && self.get(&import.path).is_none())
            .map(|import| self.unknown(&import.path, given).at(&unit.source, import.span))
            .collect()
    }

    fn unknown(&self, path: &str, given: &[&str]) -> Error {
        let error = Error::new(ErrorKind::Semantic, format!("there is no import `{path}`"));
        match nearest(path, self.names().chain(given.iter().copied())) {
            Some(name) => error.note(format!("did you mean `{name}`?")),
            None => error.note(
                "it is not a standard import, and the configuration has no module or mock of this name",
            ),
        }
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.imports.keys().map(String::as_str).chain(Std::ALL.iter().map(|std| std.name))
    }
}

impl Interpreter<'_> {
    pub(super) fn link(&mut self, import: &ImportDecl) -> Result<Imported, Error> {
        let imported = match self.bindings.get(&import.path) {
            Some(Binding::Std(std)) => Imported::Std(std),
            Some(Binding::Data(data)) => Imported::Data(data),
            Some(Binding::Host(host)) => Imported::Host(host),
            Some(Binding::Module(unit)) => Imported::Module(self.module(&unit, &import.path)?),
            Some(Binding::Missing(error)) => return Err(error),
            None => return Err(self.bindings.unknown(&import.path, &[])),
        };
        if import.members.is_empty() {
            return Ok(imported);
        }
        let Imported::Data(mut data) = imported else {
            return Err(Error::new(
                ErrorKind::Semantic,
                "only a static import can be gone into at its import",
            )
            .note("import the whole module, and select its members"));
        };
        for member in &import.members {
            match data.get(member) {
                Some(inner) => data = inner.clone(),
                None => {
                    return Err(Error::new(
                        ErrorKind::Semantic,
                        format!("the static import `{}` has no member `{member}` there", import.path),
                    ));
                }
            }
        }
        Ok(Imported::Data(data))
    }

    /// Loads a module once per evaluation, even if it is imported under several names.
    fn module(&mut self, unit: &Arc<Policy>, path: &str) -> Result<u32, Error> {
        if let Some(index) = self.modules.get(&Arc::as_ptr(unit)) {
            return Ok(*index);
        }
        if self.loading.iter().any(|loading| loading == unit.name()) {
            return Err(Error::new(ErrorKind::Semantic, format!("the import `{path}` imports itself"))
                .note(format!("the way there: {}", self.loading.join(" → "))));
        }
        self.loading.push(unit.name().to_owned());
        self.meter.enter()?;
        let index = self.load(unit, None)?;
        self.meter.leave();
        self.loading.pop();
        self.modules.insert(Arc::as_ptr(unit), index);
        Ok(index)
    }
}
