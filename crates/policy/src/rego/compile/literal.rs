//! Compiles the statements of a body.

use regorus::unstable::{AssignOp, BoolOp, Expr, Literal, Query, Ref, Span, WithModifier};

use super::{CompileError, scope::Lowering, values};
use crate::rego::{
    program::{Collection, Function, Op, Replacement, Root, Step, Term},
    source::path_of,
};

impl Lowering<'_> {
    pub(super) fn statements(&mut self, query: &Query) -> Result<(), CompileError> {
        self.reserve(query);
        for statement in &query.stmts {
            let span = &statement.span;
            if statement.with_mods.is_empty() {
                self.literal(&statement.literal, span)?;
            } else {
                let modifiers = statement.with_mods.iter();
                let replacements = modifiers.map(|with| self.replacement(with)).collect::<Result<_, _>>()?;
                let (body, ()) = self.nested(span, |this| this.literal(&statement.literal, span))?;
                self.push(Op::With { replacements, body }, span);
                self.end_group(false, span);
            }
        }
        Ok(())
    }

    fn literal(&mut self, literal: &Literal, span: &Span) -> Result<(), CompileError> {
        match literal {
            Literal::SomeVars { vars, .. } => vars.iter().try_for_each(|var| self.declare(var).map(drop))?,
            Literal::SomeIn { key, value, collection, .. } => {
                let root = Root::Term(self.term(collection)?);
                self.declare_all(key.iter().chain([value]))?;
                let key = match key {
                    Some(key) => self.term(key)?,
                    None => Term::Var(self.temporary()),
                };
                let (value, out) = (self.term(value)?, self.temporary());
                self.push(Op::Lookup { root, path: vec![key], out }, span);
                self.push(Op::Unify(value, Term::Var(out)), span);
            }
            Literal::Every { key, value, domain, query, .. } => {
                let domain = self.term(domain)?;
                let (body, (key, value)) = self.closure(span, |this| {
                    let key = match key {
                        Some(key) => this.declare(key)?,
                        None => this.temporary(),
                    };
                    let value = this.declare(value)?;
                    let (body, ()) = this.closure(span, |this| this.statements(query))?;
                    this.body = body;
                    Ok((key, value))
                })?;
                self.push(Op::Every { key, value, domain, body }, span);
            }
            Literal::Expr { expr, .. } => {
                let steps = self.condition(expr)?;
                self.steps.extend(steps);
            }
            Literal::NotExpr { expr, .. } => {
                if matches!(expr.as_ref(), Expr::AssignExpr { op: AssignOp::ColEq, .. }) {
                    return Err(CompileError::new(span, "a negated expression cannot assign a variable"));
                }
                let steps = self.condition(expr)?;
                self.push(Op::Not(steps), span);
            }
        }
        self.end_group(matches!(literal, Literal::NotExpr { .. }), span);
        Ok(())
    }

    /// Returns the steps that `not` would negate, and adds the rest to the current group.
    ///
    /// OPA evaluates the arguments of a call outside the negation: `not f(input.missing)` is undefined. The two sides of
    /// an equality stay inside it: `not input.missing == 1` is true.
    fn condition(&mut self, expression: &Expr) -> Result<Vec<Step>, CompileError> {
        let span = expression.span();
        let step = |op| Step { op, span: span.clone() };
        let mut steps = Vec::new();
        match expression {
            Expr::AssignExpr { op, lhs, rhs, .. } => {
                let right = self.operand(rhs, &mut steps)?;
                if *op == AssignOp::ColEq {
                    if !matches!(lhs.as_ref(), Expr::Var { .. } | Expr::Array { .. } | Expr::Object { .. }) {
                        return Err(CompileError::new(
                            span,
                            "only variables can be assigned; use == to compare",
                        ));
                    }
                    self.declare_all([lhs])?;
                }
                let mut first = Vec::new();
                let left = self.operand(lhs, &mut first)?;
                steps.splice(..0, first);
                unify(left, right, &mut |left, right| steps.push(step(Op::Unify(left, right))));
            }
            Expr::BoolExpr { op: BoolOp::Eq, lhs, rhs, .. } => {
                let args = vec![self.operand(lhs, &mut steps)?, self.operand(rhs, &mut steps)?];
                let (function, out) = (Self::operator("equal", span)?, self.temporary());
                steps.extend([Op::Call { function, args, out }, Op::Test(Term::Var(out))].map(step));
            }
            Expr::Call { fcn, params, .. } if self.is_builtin(fcn, "print") => {
                let sets = params.iter().map(|param| self.printed(param)).collect::<Result<_, _>>()?;
                steps.push(step(Op::Print(sets)));
            }
            _ => match self.call(expression, true)? {
                Some((function, args, result)) => {
                    let out = self.temporary();
                    let check = match result {
                        Some(result) => Op::Unify(result, Term::Var(out)),
                        None => Op::Test(Term::Var(out)),
                    };
                    steps.extend([Op::Call { function, args, out }, check].map(step));
                }
                None => {
                    let term = self.operand(expression, &mut steps)?;
                    steps.push(step(Op::Test(term)));
                }
            },
        }
        Ok(steps)
    }

    /// Compiles a term. If it is a reference, its lookup goes to `steps` and not to the current group.
    fn operand(&mut self, expression: &Expr, steps: &mut Vec<Step>) -> Result<Term, CompileError> {
        let term = self.term(expression)?;
        let is_lookup = |step: &mut Step| matches!((&step.op, &term), (Op::Lookup { out, .. }, Term::Var(slot)) if out == slot);
        steps.extend(self.steps.pop_if(is_lookup));
        Ok(term)
    }

    /// The set of all values of an argument of `print`, which may be undefined.
    fn printed(&mut self, argument: &Ref<Expr>) -> Result<Term, CompileError> {
        let (body, item) = self.closure(argument.span(), |this| this.term(argument))?;
        let out = self.temporary();
        self.push(Op::Collect { into: Collection::Set, item, body, out }, argument.span());
        Ok(Term::Var(out))
    }

    fn replacement(&mut self, with: &WithModifier) -> Result<Replacement, CompileError> {
        let invalid = || CompileError::new(&with.span, "with can replace only input, data or a function");
        let path = path_of(&with.refr).ok_or_else(invalid)?;
        let (first, rest) =
            path.split_first().filter(|(first, _)| !self.is_local(first)).ok_or_else(invalid)?;
        let is_function =
            |(function, arity): &(Function, usize)| *arity > 0 || matches!(function, Function::Builtin(_));
        if let Some((function, arity)) = self.globals.function(&path).filter(is_function) {
            let name = path_of(&with.r#as).filter(|name| !self.is_local(&name[0]));
            return match name.and_then(|name| self.globals.function(&name)).filter(is_function) {
                Some((other, count)) if count == arity => Ok(Replacement::Function(function, other)),
                Some(_) => Err(CompileError::new(
                    &with.span,
                    "the two functions take different numbers of arguments",
                )),
                None => Ok(Replacement::Result(function, self.term(&with.r#as)?)),
            };
        }
        let (root, mut target) = self.globals.resolve(first).ok_or_else(invalid)?;
        target.extend(values(rest));
        let value = self.term(&with.r#as)?;
        if matches!(root, Root::Input) {
            return Ok(Replacement::Input(target, value));
        }
        let program = self.globals.program;
        if (0..target.len())
            .filter_map(|end| program.find(&target[..end]))
            .any(|id| program.nodes[id].kind.is_some())
        {
            return Err(CompileError::new(
                &with.span,
                "with cannot replace a part of a rule's value; replace the whole rule",
            ));
        }
        Ok(Replacement::Data(target, value))
    }
}

/// Splits a unification of two arrays or objects into one for each element, so that both sides can bind variables.
fn unify(left: Term, right: Term, add: &mut dyn FnMut(Term, Term)) {
    match (left, right) {
        (Term::Array(left), Term::Array(right)) if left.len() == right.len() => {
            left.into_iter().zip(right).for_each(|(left, right)| unify(left, right, add));
        }
        (Term::Object(left), Term::Object(right)) => {
            let counterpart = |key: &Term| {
                right
                    .iter()
                    .find(|(other, _)| matches!((key, other), (Term::Value(a), Term::Value(b)) if a == b))
            };
            match left.iter().map(|(key, _)| counterpart(key)).collect::<Option<Vec<_>>>() {
                Some(pairs) if left.len() == right.len() => {
                    left.into_iter()
                        .zip(pairs)
                        .for_each(|((_, left), (_, right))| unify(left, right.clone(), add));
                }
                _ => add(Term::Object(left), Term::Object(right)),
            }
        }
        (left, right) => add(left, right),
    }
}
