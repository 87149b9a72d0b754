//! Compiles parsed modules into a [`Program`], with the scoping and safety rules of OPA's compiler.

mod literal;
mod order;
mod scope;
mod term;

use std::collections::{BTreeMap, BTreeSet};

use regorus::{
    Value,
    unstable::{Expr, Module, Query, Ref, Rule, RuleHead, Span},
};

use self::scope::{Globals, Lowering};
use super::{
    program::{Clause, Definition, Kind, Node, NodeId, Program, ROOT, Term, located},
    source::{RegoFile, path_of},
};
use crate::{Diagnostic, Location};

/// A compile error in a rule.
struct CompileError {
    span: Span,
    message: String,
    /// Whether the error fails only the policies that evaluate the rule, rather than the whole set.
    is_deferred: bool,
}

impl CompileError {
    fn new(span: &Span, message: impl Into<String>) -> Self {
        Self { span: span.clone(), message: message.into(), is_deferred: false }
    }

    fn deferred(span: &Span, message: impl Into<String>) -> Self {
        Self { is_deferred: true, ..Self::new(span, message) }
    }

    fn into_diagnostic(self, file: &RegoFile) -> Diagnostic {
        Diagnostic::at(
            &file.name,
            &file.text,
            Location { line: self.span.line, column: self.span.col },
            self.message,
        )
    }
}

/// The parts of a rule's head, whatever syntax it uses.
struct Head<'a> {
    /// The constant prefix of the rule's path, without the package.
    path: Vec<Value>,
    keys: Vec<&'a Expr>,
    parameters: &'a [Ref<Expr>],
    value: HeadValue<'a>,
    is_member: bool,
}

#[derive(Clone, Copy)]
enum HeadValue<'a> {
    Expression(&'a Expr),
    Constant(&'a Value),
    True,
}

impl<'a> Head<'a> {
    fn of(rule: &'a Rule) -> Result<Self, CompileError> {
        let assigned = |value: Option<&'a Expr>| value.map_or(HeadValue::True, HeadValue::Expression);
        let (reference, parameters, value, is_member): (&Expr, &[Ref<Expr>], _, _) = match rule {
            Rule::Default { refr, args, value, .. } => (refr, args, assigned(Some(value)), false),
            Rule::Spec { head: RuleHead::Func { refr, args, assign, .. }, .. } => {
                (refr, args, assigned(assign.as_ref().map(|assign| &*assign.value)), false)
            }
            Rule::Spec { head: RuleHead::Set { refr, key: Some(key), .. }, .. } => {
                (refr, &[], assigned(Some(key)), true)
            }
            // In Rego v0, `deny.name { … }` adds "name" to the set `deny`.
            Rule::Spec { head: RuleHead::Set { refr, key: None, .. }, .. } => match refr.as_ref() {
                Expr::RefDot { refr, field, .. } => (refr, &[], HeadValue::Constant(&field.1), true),
                other => return Err(CompileError::new(other.span(), "the rule head is not valid")),
            },
            Rule::Spec { head: RuleHead::Compr { refr, assign: None, .. }, bodies, .. }
                if bodies.is_empty() =>
            {
                let message = format!("the rule {} has neither a value nor a body", refr.span().text());
                return Err(CompileError::new(refr.span(), message));
            }
            Rule::Spec { head: RuleHead::Compr { refr, assign, .. }, .. } => {
                (refr, &[], assigned(assign.as_ref().map(|assign| &*assign.value)), false)
            }
        };
        let (mut prefix, mut keys) = (reference, Vec::new());
        let path = loop {
            match (path_of(prefix), prefix) {
                (Some(path), _) => break path,
                (None, Expr::RefBrack { refr, .. } | Expr::RefDot { refr, .. }) => {
                    keys.insert(0, prefix);
                    prefix = refr;
                }
                _ => return Err(CompileError::new(reference.span(), "the rule head is not valid")),
            }
        };
        Ok(Self { path: values(&path), keys, parameters, value, is_member })
    }

    fn kind(&self) -> Kind {
        match (self.parameters.len(), self.keys.is_empty(), self.is_member) {
            (0, false, _) => Kind::Object,
            (0, true, true) => Kind::Set,
            (0, true, false) => Kind::Complete,
            (arity, ..) => Kind::Function(arity),
        }
    }
}

/// A path as the keys of a document.
pub(super) fn values(path: &[String]) -> Vec<Value> {
    path.iter().map(|name| name.as_str().into()).collect()
}

/// A rule with its position in the tree.
struct Declared<'a> {
    file: &'a RegoFile,
    rule: &'a Rule,
    head: Head<'a>,
    node: NodeId,
}

/// Compiles the files together. Also returns a warning for each rule that will fail if it is evaluated.
pub(super) fn compile(files: &[RegoFile], data: Value) -> Result<(Program, Vec<String>), Vec<Diagnostic>> {
    let mut program = Program { nodes: vec![Node::default()], data };
    let mut diagnostics = Vec::new();
    let mut declared = Vec::new();
    let mut rule_names: BTreeMap<Vec<Value>, BTreeSet<Value>> = BTreeMap::new();
    for file in files {
        let package = package_of(&file.module);
        insert(&mut program, &package);
        let names = rule_names.entry(package.clone()).or_default();
        for rule in &file.module.policy {
            match Head::of(rule) {
                Ok(head) => {
                    names.extend(head.path.first().cloned());
                    let node = insert(&mut program, &[package.as_slice(), &head.path].concat());
                    program.nodes[node].kind.get_or_insert(head.kind());
                    declared.push(Declared { file, rule, head, node });
                }
                Err(problem) => diagnostics.push(problem.into_diagnostic(file)),
            }
        }
    }
    let mut warnings = Vec::new();
    for rule in &declared {
        let package = package_of(&rule.file.module);
        let globals = Globals { program: &program, file: rule.file, rules: &rule_names[&package], package };
        let added = check_conflicts(rule, &globals).and_then(|()| definitions(rule, &globals));
        match added {
            Ok(definitions) => {
                let errors = definitions.iter().filter_map(|definition| definition.clauses.as_ref().err());
                warnings.extend(errors.map(|error| format!("{error}; a policy that uses this rule fails")));
                let node = &mut program.nodes[rule.node];
                match rule.rule {
                    Rule::Default { .. } => node.default = definitions.into_iter().next(),
                    Rule::Spec { .. } => node.definitions.extend(definitions),
                }
            }
            Err(problem) => diagnostics.push(problem.into_diagnostic(rule.file)),
        }
    }
    if diagnostics.is_empty() { Ok((program, warnings)) } else { Err(diagnostics) }
}

fn package_of(module: &Module) -> Vec<Value> {
    values(&path_of(&module.package.refr).unwrap_or_default())
}

fn insert(program: &mut Program, path: &[Value]) -> NodeId {
    path.iter().fold(ROOT, |parent, key| {
        let next = program.nodes.len();
        let child = *program.nodes[parent].children.entry(key.clone()).or_insert(next);
        if child == next {
            let path = program.nodes[parent].path.iter().cloned().chain([Term::Value(key.clone())]).collect();
            program.nodes.push(Node { path, ..Node::default() });
        }
        child
    })
}

/// Refuses a rule whose path is also defined in another way, since one definition would hide the other.
fn check_conflicts(rule: &Declared<'_>, globals: &Globals<'_>) -> Result<(), CompileError> {
    let node = &globals.program.nodes[rule.node];
    let kind = rule.head.kind();
    let is_default = matches!(rule.rule, Rule::Default { .. });
    let mut path = globals.package.iter().chain(&rule.head.path);
    let data = path.try_fold(&globals.program.data, |data, key| match data {
        Value::Object(fields) => fields.get(key),
        other => Some(other),
    });
    let message = if node.kind != Some(kind) || (kind != Kind::Object && !node.children.is_empty()) {
        "the rule conflicts with another rule or package at the same path; rename one of them"
    } else if data.is_some() {
        "the rule conflicts with a value in the set's data files; rename one of them"
    } else if is_default && node.default.is_some() {
        "the rule has more than one default; remove one of them"
    } else if !rule.head.keys.is_empty() && (is_default || kind != Kind::Object) {
        "the name of a function or default rule must be constant"
    } else {
        return Ok(());
    };
    Err(CompileError::new(rule.rule.span(), message))
}

/// One definition for each body of the rule that is not an `else`.
fn definitions(rule: &Declared<'_>, globals: &Globals<'_>) -> Result<Vec<Definition>, CompileError> {
    let head = &rule.head;
    let mut chains: Vec<Vec<(Option<&Query>, HeadValue<'_>)>> = Vec::new();
    if let Rule::Spec { bodies, .. } = rule.rule {
        for body in bodies {
            match chains.last_mut() {
                Some(_) if body.is_else && matches!(head.kind(), Kind::Set | Kind::Object) => {
                    return Err(CompileError::new(&body.span, "else cannot be used in a partial rule"));
                }
                Some(chain) if body.is_else => {
                    let value = body.assign.as_ref().map(|assign| HeadValue::Expression(&assign.value));
                    chain.push((Some(&body.query), value.unwrap_or(HeadValue::True)));
                }
                _ => chains.push(vec![(Some(&body.query), head.value)]),
            }
        }
    }
    if chains.is_empty() {
        chains.push(vec![(None, head.value)]);
    }
    let span = rule.rule.span();
    let definition = |chain: Vec<(Option<&Query>, HeadValue<'_>)>| {
        let clauses =
            chain.into_iter().map(|(body, value)| clause(head, body, value, globals, span)).collect();
        let clauses = match clauses {
            Ok(clauses) => Ok(clauses),
            Err(CompileError { span, message, is_deferred: true }) => Err(located(&span, message)),
            Err(problem) => return Err(problem),
        };
        Ok(Definition { span: span.clone(), is_member: head.is_member, clauses })
    };
    chains.into_iter().map(definition).collect()
}

fn clause(
    head: &Head<'_>,
    query: Option<&Query>,
    value: HeadValue<'_>,
    globals: &Globals<'_>,
    rule: &Span,
) -> Result<Clause, CompileError> {
    let mut lowering = Lowering::new(globals, rule);
    let parameters = lowering.parameters(head.parameters)?;
    if let Some(query) = query {
        lowering.statements(query)?;
    }
    let keys = head.keys.iter().map(|key| lowering.key(key)).collect::<Result<Vec<_>, _>>()?;
    let value = match value {
        HeadValue::Expression(expression) => lowering.term(expression)?,
        HeadValue::Constant(value) => Term::Value(value.clone()),
        HeadValue::True => Term::Value(true.into()),
    };
    lowering.end_group(false, rule);
    let (mut body, names) = lowering.finish();
    order::order(&mut body, &names, &parameters, keys.iter().chain([&value]), rule)?;
    Ok(Clause { slots: names.len(), parameters, body, keys, value })
}
