//! Resolves names to local variables, imports, rules and functions.

use std::collections::{BTreeMap, BTreeSet};

use regorus::{
    Value,
    unstable::{AssignOp, Expr, Literal, Query, Ref, Span},
};

use super::{CompileError, values};
use crate::rego::{
    builtins::Builtin,
    program::{Function, Kind, Op, Program, Root, Slot, Step, Term},
    source::{RegoFile, path_of},
};

/// The names that all rules of a file can use.
pub(super) struct Globals<'a> {
    pub(super) program: &'a Program,
    pub(super) file: &'a RegoFile,
    pub(super) package: Vec<Value>,
    /// The rules of the package, in all of its files.
    pub(super) rules: &'a BTreeSet<Value>,
}

impl Globals<'_> {
    /// Resolves a global name to its root document and path.
    pub(super) fn resolve(&self, name: &str) -> Option<(Root, Vec<Value>)> {
        let absolute = |path: &[String]| match path.split_first()? {
            (root, rest) if root == "input" => Some((Root::Input, values(rest))),
            (root, rest) if root == "data" => Some((Root::Data, values(rest))),
            _ => None,
        };
        let imported = self.file.module.imports.iter().find_map(|import| {
            let path = path_of(&import.refr)?;
            let alias = import.r#as.as_ref().map(Span::text).or(path.last().map(String::as_str))?;
            if alias == name { absolute(&path) } else { None }
        });
        let rule = || {
            let name = Value::from(name);
            self.rules.contains(&name).then(|| (Root::Data, [self.package.as_slice(), &[name]].concat()))
        };
        imported.or_else(rule).or_else(|| absolute(&[name.to_owned()]))
    }

    /// The function that a path names, with its number of parameters. A rule hides a built-in of the same name.
    pub(super) fn function(&self, path: &[String]) -> Option<(Function, usize)> {
        let (first, rest) = path.split_first()?;
        match self.resolve(first) {
            Some((Root::Data, prefix)) => {
                let node = self.program.find(&[prefix, values(rest)].concat())?;
                match self.program.nodes[node].kind? {
                    Kind::Function(arity) => Some((Function::Rule(node), arity)),
                    Kind::Complete => Some((Function::Rule(node), 0)),
                    Kind::Set | Kind::Object => None,
                }
            }
            Some(_) => None,
            None => Builtin::find(&path.join(".")).map(|builtin| {
                let arity = builtin.arity;
                (Function::Builtin(builtin), arity)
            }),
        }
    }
}

/// The variables of a rule body, a comprehension or an `every`.
#[derive(Default)]
pub(super) struct Scope {
    declared: BTreeMap<String, Slot>,
    /// Names that the body declares anywhere. They hide rules and imports before the declaration too.
    reserved: BTreeSet<String>,
    /// Names that the body has used without declaring them.
    used: BTreeSet<String>,
}

/// The state of compiling one clause.
pub(super) struct Lowering<'a> {
    pub(super) globals: &'a Globals<'a>,
    pub(super) rule: &'a Span,
    /// The name of each slot, or `None` for a temporary variable.
    names: Vec<Option<String>>,
    scopes: Vec<Scope>,
    /// Variables without a declaration, which all bodies of the clause share.
    implicit: BTreeMap<String, Slot>,
    /// The finished groups of the current body.
    pub(super) body: Vec<Step>,
    /// The steps of the current group.
    pub(super) steps: Vec<Step>,
}

impl<'a> Lowering<'a> {
    pub(super) fn new(globals: &'a Globals<'a>, rule: &'a Span) -> Self {
        Self {
            globals,
            rule,
            names: Vec::new(),
            scopes: vec![Scope::default()],
            implicit: BTreeMap::new(),
            body: Vec::new(),
            steps: Vec::new(),
        }
    }

    pub(super) fn finish(self) -> (Vec<Step>, Vec<Option<String>>) {
        (self.body, self.names)
    }

    pub(super) fn push(&mut self, op: Op, span: &Span) {
        self.steps.push(Step { op, span: span.clone() });
    }

    pub(super) fn end_group(&mut self, negated: bool, span: &Span) {
        let body = std::mem::take(&mut self.steps);
        self.body.push(Step { op: Op::Group { negated, body }, span: span.clone() });
    }

    /// Runs `lower` on an empty body, and returns that body.
    pub(super) fn nested<T>(
        &mut self,
        span: &Span,
        lower: impl FnOnce(&mut Self) -> Result<T, CompileError>,
    ) -> Result<(Vec<Step>, T), CompileError> {
        let (body, steps) = (std::mem::take(&mut self.body), std::mem::take(&mut self.steps));
        let result = lower(self)?;
        self.end_group(false, span);
        self.steps = steps;
        Ok((std::mem::replace(&mut self.body, body), result))
    }

    /// Like [`Self::nested`], in a scope of its own.
    pub(super) fn closure<T>(
        &mut self,
        span: &Span,
        lower: impl FnOnce(&mut Self) -> Result<T, CompileError>,
    ) -> Result<(Vec<Step>, T), CompileError> {
        self.scopes.push(Scope::default());
        let result = self.nested(span, lower);
        self.scopes.pop();
        result
    }

    pub(super) fn temporary(&mut self) -> Slot {
        self.slot(None)
    }

    fn slot(&mut self, name: Option<&str>) -> Slot {
        self.names.push(name.map(str::to_owned));
        self.names.len() - 1
    }

    pub(super) fn is_local(&self, name: &str) -> bool {
        self.scopes.iter().any(|scope| scope.declared.contains_key(name) || scope.reserved.contains(name))
    }

    /// Resolves a name to a local variable or a global path.
    pub(super) fn resolve(&mut self, name: &str) -> (Root, Vec<Value>) {
        let variable = |slot| (Root::Term(Term::Var(slot)), Vec::new());
        if name == "_" {
            return variable(self.slot(Some(name)));
        }
        if let Some(slot) = self.scopes.iter().rev().find_map(|scope| scope.declared.get(name)) {
            return variable(*slot);
        }
        if (!self.is_local(name) || matches!(name, "input" | "data"))
            && let Some(global) = self.globals.resolve(name)
        {
            return global;
        }
        if let Some(scope) = self.scopes.last_mut() {
            scope.used.insert(name.to_owned());
        }
        let slot = self.implicit.get(name).copied().unwrap_or_else(|| self.slot(Some(name)));
        self.implicit.insert(name.to_owned(), slot);
        variable(slot)
    }

    pub(super) fn declare(&mut self, variable: &Span) -> Result<Slot, CompileError> {
        let name = variable.text();
        let slot = self.slot(Some(name));
        if let Some(scope) = self.scopes.last_mut().filter(|_| name != "_")
            && (scope.used.contains(name) || scope.declared.insert(name.to_owned(), slot).is_some())
        {
            let message = format!("the variable {name} is already used above; give this one another name");
            return Err(CompileError::new(variable, message));
        }
        Ok(slot)
    }

    /// Declares each variable of the patterns once.
    pub(super) fn declare_all<'e>(
        &mut self,
        patterns: impl IntoIterator<Item = &'e Ref<Expr>>,
    ) -> Result<(), CompileError> {
        let mut variables = BTreeMap::new();
        for pattern in patterns {
            pattern_variables(pattern, &mut |variable| _ = variables.insert(variable.text(), variable));
        }
        variables.into_values().try_for_each(|variable| self.declare(variable).map(drop))
    }

    pub(super) fn parameters(&mut self, parameters: &[Ref<Expr>]) -> Result<Vec<Term>, CompileError> {
        self.declare_all(parameters)?;
        let terms = self.terms(parameters)?;
        match self.steps.first().or(self.body.first()) {
            Some(step) => {
                Err(CompileError::new(&step.span, "a parameter cannot contain a reference or a call"))
            }
            None => Ok(terms),
        }
    }

    /// Records the names that the query declares.
    pub(super) fn reserve(&mut self, query: &Query) {
        let Some(scope) = self.scopes.last_mut() else { return };
        let mut reserve = |variable: &Span| _ = scope.reserved.insert(variable.text().to_owned());
        for statement in &query.stmts {
            match &statement.literal {
                Literal::SomeVars { vars, .. } => vars.iter().for_each(&mut reserve),
                Literal::SomeIn { key, value, .. } => {
                    key.iter().chain([value]).for_each(|pattern| pattern_variables(pattern, &mut reserve));
                }
                Literal::Expr { expr, .. } => {
                    if let Expr::AssignExpr { op: AssignOp::ColEq, lhs, .. } = expr.as_ref() {
                        pattern_variables(lhs, &mut reserve);
                    }
                }
                Literal::NotExpr { .. } | Literal::Every { .. } => {}
            }
        }
    }
}

fn pattern_variables<'e>(pattern: &'e Expr, visit: &mut dyn FnMut(&'e Span)) {
    match pattern {
        Expr::Var { span, .. } => visit(span),
        Expr::Array { items, .. } => items.iter().for_each(|item| pattern_variables(item, visit)),
        Expr::Object { fields, .. } => {
            fields.iter().for_each(|(_, _, value)| pattern_variables(value, visit))
        }
        _ => {}
    }
}
