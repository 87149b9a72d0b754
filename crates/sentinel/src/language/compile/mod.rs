//! Compiles the syntax tree to IR, resolving names and reporting static errors.

pub(crate) mod ir;
mod lower;
mod names;

pub use ir::Policy;
pub(crate) use lower::PREDECLARED;

use std::sync::Arc;

use crate::error::{Error, ErrorKind};
use crate::source::Source;

/// Compiles a file: a policy, or a module that policies import. The result can be shared by policies and threads.
///
/// ```
/// let policy = sentinel::compile("policy.sentinel", "main = rule { 1 < 2 }").unwrap();
/// assert_eq!(policy.name(), "policy.sentinel");
/// let error = sentinel::compile("broken.sentinel", "main = rule { 1 < }").unwrap_err();
/// assert_eq!(error.to_string(), "broken.sentinel:1:19: expected an expression, found `}`");
/// ```
pub fn compile(name: impl Into<String>, text: impl Into<String>) -> Result<Arc<Policy>, Error> {
    let source = Source::new(name, text);
    let file = crate::language::syntax::parse(&source)?;
    lower::lower(source, file).map(Arc::new)
}

/// Builds the error for an assignment to an import's data.
pub(crate) fn import_assignment_error(kind: ErrorKind, name: &str) -> Error {
    Error::new(kind, format!("`{name}` is an import, its data cannot be assigned to"))
        .note("assign the data to a variable first")
}

impl Policy {
    /// The name of the source.
    pub fn name(&self) -> &str {
        self.source.name()
    }

    /// The text of the source.
    pub fn text(&self) -> &str {
        self.source.text()
    }

    /// The comment at the top of the file, when a blank line follows it.
    pub fn description(&self) -> Option<&str> {
        self.description.as_deref()
    }

    /// Returns the import paths.
    pub fn imports(&self) -> impl Iterator<Item = &str> {
        self.imports.iter().map(|import| import.path.as_str())
    }

    /// Returns an error for each required parameter without a value.
    pub(crate) fn unset_params(&self, has: impl Fn(&str) -> bool) -> impl Iterator<Item = Error> {
        let unset = self.params.iter().filter(move |param| param.default.is_none() && !has(&param.name));
        unset.map(|param| {
            let name = &param.name;
            Error::new(ErrorKind::Semantic, format!("the parameter `{name}` has no value"))
                .note(format!(
                    "give it a default here, or a value in sentinel.hcl: param \"{name}\" {{ value = … }}"
                ))
                .at(&self.source, param.span)
        })
    }

    /// Returns each parameter's name and whether it is required.
    pub fn params(&self) -> impl Iterator<Item = (&str, bool)> {
        self.params.iter().map(|param| (&*param.name, param.default.is_none()))
    }
}
