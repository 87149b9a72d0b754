//! The intermediate representation: the syntax tree with names resolved to frame slots.
//!
//! A scope is the file or the body of a function, loop or quantifier. An assignment writes to the nearest scope in
//! which the name is set at run time. Each name therefore resolves to a list of candidate slots, innermost first, and
//! unset slots are skipped.

use std::collections::HashMap;
use std::sync::Arc;

use crate::data::{Data, Str};
use crate::language::builtins::Builtin;
use crate::language::syntax::ast::{BinaryOp, Quantifier, Test, UnaryOp};
use crate::source::{Source, Span};

/// A compiled file: immutable, shared by every policy and every thread that uses it.
#[derive(Debug)]
pub struct Policy {
    pub(crate) source: Source,
    pub(crate) imports: Vec<ImportDecl>,
    pub(crate) params: Vec<ParamDecl>,
    pub(crate) body: Vec<Stmt>,
    pub(crate) frame: usize,
    /// The slot of each file-scope name.
    pub(crate) names: HashMap<Arc<str>, u16>,
    pub(crate) description: Option<String>,
}

#[derive(Debug)]
pub(crate) struct ImportDecl {
    pub(crate) path: String,
    pub(crate) members: Vec<Arc<str>>,
    pub(crate) name: Arc<str>,
    pub(crate) span: Span,
}

#[derive(Debug)]
pub(crate) struct ParamDecl {
    pub(crate) name: Arc<str>,
    pub(crate) slot: u16,
    pub(crate) default: Option<Data>,
    pub(crate) span: Span,
}

/// A variable's address: slot `at` in the frame `out` levels up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Slot {
    pub(crate) out: u16,
    pub(crate) at: u16,
}

/// A variable reference.
#[derive(Debug)]
pub(crate) struct Var {
    pub(crate) name: Arc<str>,
    pub(crate) slots: Box<[Slot]>,
    pub(crate) otherwise: Fallback,
}

/// The fallback for a name that is not set in any scope.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Fallback {
    /// A global that the host injects, if there is one.
    Global,
    Builtin(Builtin),
    Import(u16),
}

#[derive(Debug)]
pub(crate) struct Stmt {
    pub(crate) kind: StmtKind,
    pub(crate) span: Span,
}

#[derive(Debug)]
pub(crate) enum StmtKind {
    Expr(Expr),
    /// Writes the first set slot, or else the first one.
    Assign {
        name: Arc<str>,
        slots: Box<[Slot]>,
        op: Option<BinaryOp>,
        value: Expr,
    },
    /// `x += a`, and `x = x + a + b`.
    Add {
        name: Arc<str>,
        slots: Box<[Slot]>,
        /// The leading `x` of the second form, which is read before the terms.
        first: Option<Expr>,
        terms: Vec<Expr>,
    },
    AssignIndex {
        /// The target's root variable, if it is named like an import that it may shadow at run time.
        root: Option<Var>,
        base: Expr,
        index: Expr,
        op: Option<BinaryOp>,
        value: Expr,
    },
    /// Always writes a slot of the innermost frame.
    Define {
        slot: u16,
        func: Arc<Func>,
    },
    If {
        branches: Vec<(Expr, Vec<Stmt>)>,
        otherwise: Vec<Stmt>,
    },
    For {
        over: Expr,
        two: bool,
        frame: usize,
        body: Vec<Stmt>,
    },
    Case {
        subject: Option<Expr>,
        clauses: Vec<(Vec<Expr>, Vec<Stmt>)>,
        otherwise: Vec<Stmt>,
    },
    Break,
    Continue,
    Return(Option<Expr>),
}

#[derive(Debug)]
pub(crate) struct Func {
    pub(crate) params: usize,
    pub(crate) frame: usize,
    pub(crate) body: Vec<Stmt>,
    pub(crate) end: Span,
}

#[derive(Debug)]
pub(crate) struct Rule {
    pub(crate) when: Option<Expr>,
    pub(crate) body: Expr,
    /// The rule's name in traces.
    pub(crate) name: Option<Arc<str>>,
    pub(crate) doc: Option<String>,
    pub(crate) span: Span,
}

#[derive(Debug)]
pub(crate) struct Expr {
    pub(crate) kind: Kind,
    pub(crate) span: Span,
}

#[derive(Debug)]
pub(crate) enum Kind {
    Const(Data),
    Var(Var),
    List(Vec<Expr>),
    Map(Vec<(Expr, Expr)>),
    Func(Arc<Func>),
    Rule(Arc<Rule>),
    Unary(UnaryOp, Box<Expr>),
    Chain {
        first: Box<Expr>,
        links: Vec<Link>,
    },
    /// A member of an import, or of a variable in `slots` that shadows it at run time.
    ImportMember {
        import: u16,
        slots: Box<[Slot]>,
        name: Str,
    },
    Select {
        base: Box<Expr>,
        name: Str,
    },
    Index {
        base: Box<Expr>,
        index: Box<Expr>,
    },
    Slice {
        base: Box<Expr>,
        low: Option<Box<Expr>>,
        high: Option<Box<Expr>>,
    },
    Call {
        callee: Box<Expr>,
        args: Vec<Expr>,
    },
    Quantifier {
        kind: Quantifier,
        over: Box<Expr>,
        two: bool,
        body: Box<Expr>,
    },
}

#[derive(Debug)]
pub(crate) enum Link {
    Binary { op: BinaryOp, right: Expr },
    Test { test: Test, span: Span },
}
