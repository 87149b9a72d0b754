//! A compiled policy set: a tree of rules whose bodies are flat sequences of steps.
//!
//! References, calls and comprehensions are steps of their own that bind a temporary variable, as in OPA's compiler.
//! An undefined operand therefore fails only the solution in which it occurs.

use std::collections::BTreeMap;

use regorus::{Value, unstable::Span};

use super::builtins::Builtin;

/// The index of a variable in the frame of its clause.
pub(super) type Slot = usize;
/// The index of a node in [`Program::nodes`].
pub(super) type NodeId = usize;
/// The node of `data`.
pub(super) const ROOT: NodeId = 0;

/// A value that may contain variables.
#[derive(Clone)]
pub(super) enum Term {
    Value(Value),
    Var(Slot),
    Array(Vec<Term>),
    Set(Vec<Term>),
    Object(Vec<(Term, Term)>),
}

/// The root of a reference.
pub(super) enum Root {
    Input,
    Data,
    Term(Term),
}

#[derive(Clone, PartialEq)]
pub(super) enum Function {
    Builtin(Builtin),
    Rule(NodeId),
}

#[derive(Clone, Copy)]
pub(super) enum Collection {
    Array,
    Set,
    /// Collects `[key, value]` pairs.
    Object,
}

/// The override that a `with` modifier applies.
pub(super) enum Replacement {
    Input(Vec<Value>, Term),
    Data(Vec<Value>, Term),
    Result(Function, Term),
    Function(Function, Function),
}

pub(super) struct Step {
    pub(super) op: Op,
    pub(super) span: Span,
}

pub(super) enum Op {
    Unify(Term, Term),
    /// Succeeds unless the term is `false`.
    Test(Term),
    /// Iterates over every part of the path that contains an unbound variable.
    Lookup {
        root: Root,
        path: Vec<Term>,
        out: Slot,
    },
    Call {
        function: Function,
        args: Vec<Term>,
        out: Slot,
    },
    Collect {
        into: Collection,
        item: Term,
        body: Vec<Step>,
        out: Slot,
    },
    Every {
        key: Slot,
        value: Slot,
        domain: Term,
        body: Vec<Step>,
    },
    Not(Vec<Step>),
    /// Steps that are ordered as a unit. A negated group may bind only temporary variables.
    Group {
        negated: bool,
        body: Vec<Step>,
    },
    With {
        replacements: Vec<Replacement>,
        body: Vec<Step>,
    },
    /// Each operand is the set of values of one argument of `print`.
    Print(Vec<Term>),
}

/// A rule head with one body.
pub(super) struct Clause {
    pub(super) slots: usize,
    pub(super) parameters: Vec<Term>,
    pub(super) body: Vec<Step>,
    /// The part of the rule's path that is computed.
    pub(super) keys: Vec<Term>,
    pub(super) value: Term,
}

/// One definition of a rule.
pub(super) struct Definition {
    pub(super) span: Span,
    /// Whether the value is a member of a set (`contains`).
    pub(super) is_member: bool,
    /// The clause and its `else` clauses, or the error that evaluating the rule reports.
    pub(super) clauses: Result<Vec<Clause>, String>,
}

/// The kind of the rules at one path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Complete,
    Set,
    /// An object with computed keys.
    Object,
    /// A function with this number of parameters.
    Function(usize),
}

/// A path below `data`.
#[derive(Default)]
pub(super) struct Node {
    pub(super) path: Vec<Term>,
    pub(super) children: BTreeMap<Value, NodeId>,
    /// `None` for a package, or a prefix of a rule's path.
    pub(super) kind: Option<Kind>,
    pub(super) definitions: Vec<Definition>,
    pub(super) default: Option<Definition>,
}

pub(super) struct Program {
    pub(super) nodes: Vec<Node>,
    /// The contents of the set's data files.
    pub(super) data: Value,
}

impl Program {
    /// The node at a path below `data`.
    pub(super) fn find(&self, path: &[Value]) -> Option<NodeId> {
        path.iter().try_fold(ROOT, |node, key| self.nodes[node].children.get(key).copied())
    }
}

impl Term {
    /// The value of the term, or `None` if `variable` has no value for one of its variables.
    pub(super) fn value(&self, variable: &impl Fn(Slot) -> Option<Value>) -> Option<Value> {
        match self {
            Self::Value(value) => Some(value.clone()),
            Self::Var(slot) => variable(*slot),
            Self::Array(items) => {
                items.iter().map(|item| item.value(variable)).collect::<Option<Vec<_>>>().map(Value::from)
            }
            Self::Set(items) => items
                .iter()
                .map(|item| item.value(variable))
                .collect::<Option<regorus::value::Set>>()
                .map(Value::from),
            Self::Object(fields) => fields
                .iter()
                .map(|(key, value)| Some((key.value(variable)?, value.value(variable)?)))
                .collect::<Option<BTreeMap<_, _>>>()
                .map(Value::from),
        }
    }

    /// Calls `visit` for each variable.
    pub(super) fn variables(&self, visit: &mut dyn FnMut(Slot)) {
        match self {
            Self::Value(_) => {}
            Self::Var(slot) => visit(*slot),
            Self::Array(items) | Self::Set(items) => items.iter().for_each(|item| item.variables(visit)),
            Self::Object(fields) => {
                fields.iter().flat_map(|(key, value)| [key, value]).for_each(|term| term.variables(visit));
            }
        }
    }
}

/// Prefixes a message with its file, line and column.
pub(super) fn located(span: &Span, message: impl std::fmt::Display) -> String {
    format!("{}:{}:{}: {message}", span.source.get_path(), span.line, span.col)
}
