//! The names and arities of the predeclared functions.

/// A predeclared function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Builtin {
    Append,
    Bool,
    Compare,
    Delete,
    Error,
    Float,
    Int,
    Keys,
    Length,
    Print,
    Range,
    String,
    Values,
}

impl Builtin {
    /// All builtins, sorted by name.
    pub(crate) const ALL: [Builtin; 13] = [
        Builtin::Append,
        Builtin::Bool,
        Builtin::Compare,
        Builtin::Delete,
        Builtin::Error,
        Builtin::Float,
        Builtin::Int,
        Builtin::Keys,
        Builtin::Length,
        Builtin::Print,
        Builtin::Range,
        Builtin::String,
        Builtin::Values,
    ];

    pub(crate) fn lookup(name: &str) -> Option<Builtin> {
        Builtin::ALL.into_iter().find(|builtin| builtin.name() == name)
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Builtin::Append => "append",
            Builtin::Bool => "bool",
            Builtin::Compare => "compare",
            Builtin::Delete => "delete",
            Builtin::Error => "error",
            Builtin::Float => "float",
            Builtin::Int => "int",
            Builtin::Keys => "keys",
            Builtin::Length => "length",
            Builtin::Print => "print",
            Builtin::Range => "range",
            Builtin::String => "string",
            Builtin::Values => "values",
        }
    }

    /// The minimum and maximum number of arguments.
    pub(crate) fn arity(self) -> (usize, usize) {
        match self {
            Builtin::Append | Builtin::Compare | Builtin::Delete => (2, 2),
            Builtin::Range => (1, 3),
            Builtin::Print | Builtin::Error => (0, usize::MAX),
            _ => (1, 1),
        }
    }
}
