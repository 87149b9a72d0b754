//! Compiles expressions into terms, and into the steps that compute their parts.

use regorus::{
    Value,
    unstable::{ArithOp, BinOp, BoolOp, Expr, Query, Ref, Span},
};

use super::{CompileError, scope::Lowering};
use crate::rego::{
    builtins::Builtin,
    metadata, number,
    program::{Collection, Function, Op, Root, Term},
    source::path_of,
};

/// A function, its arguments, and the extra argument that receives its result.
type Call = (Function, Vec<Term>, Option<Term>);

impl Lowering<'_> {
    pub(super) fn terms(&mut self, expressions: &[Ref<Expr>]) -> Result<Vec<Term>, CompileError> {
        expressions.iter().map(|expression| self.term(expression)).collect()
    }

    pub(super) fn term(&mut self, expression: &Expr) -> Result<Term, CompileError> {
        let span = expression.span();
        let term = match expression {
            Expr::String { value, .. }
            | Expr::RawString { value, .. }
            | Expr::Bool { value, .. }
            | Expr::Null { value, .. } => Term::Value(value.clone()),
            Expr::Number { .. } => Term::Value(
                number::parse(span.text()).map_err(|error| CompileError::new(span, error.to_string()))?,
            ),
            Expr::Array { items, .. } => Term::Array(self.terms(items)?),
            Expr::Set { items, .. } => Term::Set(self.terms(items)?),
            Expr::Object { fields, .. } => {
                let fields = fields.iter().map(|(_, key, value)| Ok((self.term(key)?, self.term(value)?)));
                Term::Object(fields.collect::<Result<_, _>>()?)
            }
            Expr::ArrayCompr { term, query, .. } => {
                self.collect(Collection::Array, None, term, query, span)?
            }
            Expr::SetCompr { term, query, .. } => self.collect(Collection::Set, None, term, query, span)?,
            Expr::ObjectCompr { key, value, query, .. } => {
                self.collect(Collection::Object, Some(key), value, query, span)?
            }
            Expr::Var { .. } | Expr::RefDot { .. } | Expr::RefBrack { .. } => {
                match self.reference(expression)? {
                    (Root::Term(term), path) if path.is_empty() => term,
                    (root, path) => {
                        let out = self.temporary();
                        self.push(Op::Lookup { root, path, out }, span);
                        Term::Var(out)
                    }
                }
            }
            Expr::Call { fcn, params, .. }
                if params.is_empty() && self.is_builtin(fcn, "rego.metadata.rule") =>
            {
                let annotations = metadata::of_rule(self.globals.file, self.rule);
                Term::Value(annotations.map_err(|(span, message)| CompileError::new(&span, message))?)
            }
            _ => {
                // A nested call is a group of its own, ahead of the statement that contains it.
                let outer = std::mem::take(&mut self.steps);
                let Some((function, args, _)) = self.call(expression, false)? else {
                    return Err(CompileError::new(span, "an assignment cannot be used as a value"));
                };
                let out = self.temporary();
                self.push(Op::Call { function, args, out }, span);
                self.end_group(false, span);
                self.steps = outer;
                Term::Var(out)
            }
        };
        Ok(term.value(&|_| None).map_or(term, Term::Value))
    }

    /// The last key of `a.b` or `a[b]`.
    pub(super) fn key(&mut self, reference: &Expr) -> Result<Term, CompileError> {
        match reference {
            Expr::RefDot { field, .. } => Ok(Term::Value(field.1.clone())),
            Expr::RefBrack { index, .. } => self.term(index),
            other => Err(CompileError::new(other.span(), "expected a reference")),
        }
    }

    fn reference(&mut self, expression: &Expr) -> Result<(Root, Vec<Term>), CompileError> {
        match expression {
            Expr::Var { span, .. } => {
                let (root, path) = self.resolve(span.text());
                Ok((root, path.into_iter().map(Term::Value).collect()))
            }
            Expr::RefDot { refr, .. } | Expr::RefBrack { refr, .. } => {
                let (root, mut path) = self.reference(refr)?;
                path.push(self.key(expression)?);
                Ok((root, path))
            }
            other => Ok((Root::Term(self.term(other)?), Vec::new())),
        }
    }

    fn collect(
        &mut self,
        into: Collection,
        key: Option<&Ref<Expr>>,
        value: &Expr,
        query: &Query,
        span: &Span,
    ) -> Result<Term, CompileError> {
        let (body, item) = self.closure(span, |this| {
            this.statements(query)?;
            match key {
                Some(key) => Ok(Term::Array(vec![this.term(key)?, this.term(value)?])),
                None => this.term(value),
            }
        })?;
        let out = self.temporary();
        self.push(Op::Collect { into, item, body, out }, span);
        Ok(Term::Var(out))
    }

    pub(super) fn is_builtin(&self, function: &Expr, name: &str) -> bool {
        path_of(function)
            .is_some_and(|path| path.join(".") == name && self.globals.resolve(&path[0]).is_none())
    }

    pub(super) fn operator(name: &str, span: &Span) -> Result<Function, CompileError> {
        let unknown = || CompileError::new(span, format!("could not find function {name}"));
        Builtin::find(name).map(Function::Builtin).ok_or_else(unknown)
    }

    /// Compiles the arguments of a call or an operator. Returns `None` for any other expression.
    pub(super) fn call(
        &mut self,
        expression: &Expr,
        is_statement: bool,
    ) -> Result<Option<Call>, CompileError> {
        let span = expression.span();
        let (name, operands): (&str, Vec<&Ref<Expr>>) = match expression {
            Expr::Call { fcn, .. } if is_statement && self.is_builtin(fcn, "rego.metadata.rule") => {
                return Ok(None);
            }
            Expr::Call { fcn, params, .. } => {
                return self.named_call(fcn, params, is_statement, span).map(Some);
            }
            Expr::UnaryExpr { expr, .. } => {
                // The parser takes `-a + b` for `-(a + b)`.
                if !matches!(
                    expr.as_ref(),
                    Expr::Number { .. }
                        | Expr::Var { .. }
                        | Expr::RefDot { .. }
                        | Expr::RefBrack { .. }
                        | Expr::Call { .. }
                ) {
                    return Err(CompileError::deferred(
                        span,
                        "unary minus is not supported here; subtract from 0",
                    ));
                }
                let args = vec![Term::Value(Value::from(0)), self.term(expr)?];
                return Ok(Some((Self::operator("minus", span)?, args, None)));
            }
            Expr::ArithExpr { op, lhs, rhs, .. } => {
                let name = match op {
                    ArithOp::Add => "plus",
                    ArithOp::Sub => "minus",
                    ArithOp::Mul => "mul",
                    ArithOp::Div => "div",
                    ArithOp::Mod => "rem",
                };
                (name, vec![lhs, rhs])
            }
            Expr::BoolExpr { op, lhs, rhs, .. } => {
                let name = match op {
                    BoolOp::Lt => "lt",
                    BoolOp::Le => "lte",
                    BoolOp::Eq => "equal",
                    BoolOp::Ge => "gte",
                    BoolOp::Gt => "gt",
                    BoolOp::Ne => "neq",
                };
                (name, vec![lhs, rhs])
            }
            Expr::BinExpr { op: BinOp::Intersection, lhs, rhs, .. } => ("and", vec![lhs, rhs]),
            Expr::BinExpr { op: BinOp::Union, lhs, rhs, .. } => ("or", vec![lhs, rhs]),
            Expr::Membership { key: None, value, collection, .. } => {
                ("internal.member_2", vec![value, collection])
            }
            Expr::Membership { key: Some(key), value, collection, .. } => {
                ("internal.member_3", vec![key, value, collection])
            }
            _ => return Ok(None),
        };
        let args = operands.into_iter().map(|operand| self.term(operand)).collect::<Result<_, _>>()?;
        Ok(Some((Self::operator(name, span)?, args, None)))
    }

    fn named_call(
        &mut self,
        name: &Expr,
        params: &[Ref<Expr>],
        is_statement: bool,
        span: &Span,
    ) -> Result<Call, CompileError> {
        let text = name.span().text();
        let Some((function, arity)) = path_of(name).and_then(|path| self.globals.function(&path)) else {
            return Err(CompileError::deferred(span, format!("could not find function {text}")));
        };
        let mut args = self.terms(params)?;
        let result = if is_statement && args.len() == arity + 1 { args.pop() } else { None };
        if args.len() != arity {
            let message = format!("{text} takes {}, not {}", text::count(arity, "argument"), args.len());
            return Err(CompileError::deferred(span, message));
        }
        Ok((function, args, result))
    }
}
