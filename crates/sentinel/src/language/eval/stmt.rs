//! Statements.

use std::rc::Rc;
use std::sync::Arc;

use super::Interpreter;
use super::quantifier::Entries;
use crate::data::Spare;
use crate::error::{Error, ErrorKind};
use crate::language::compile::import_assignment_error;
use crate::language::compile::ir::{Expr, Slot, Stmt, StmtKind};
use crate::language::syntax::ast::BinaryOp;
use crate::source::Span;
use crate::value::ops::{self, Truth};
use crate::value::{Frame, Value, ops::Arithmetic};

/// The control flow after a statement.
pub(super) enum Flow {
    Next,
    Break,
    Continue,
    Return(Value),
}

impl Interpreter<'_> {
    pub(super) fn block(&mut self, statements: &[Stmt], frame: &Rc<Frame>) -> Result<Flow, Error> {
        for statement in statements {
            self.meter.step().map_err(|error| self.locate(error, statement.span))?;
            match self.statement(statement, frame)? {
                Flow::Next => {}
                other => return Ok(other),
            }
        }
        Ok(Flow::Next)
    }

    fn statement(&mut self, statement: &Stmt, frame: &Rc<Frame>) -> Result<Flow, Error> {
        match &statement.kind {
            StmtKind::Expr(expr) => {
                self.eval(expr, frame)?;
            }
            StmtKind::Assign { name, slots, op, value } => {
                let value = self.eval_unforced(value, frame)?;
                let value = match op {
                    None => value,
                    Some(op) => {
                        let current = slots.iter().find_map(|slot| frame.get(*slot));
                        let current = current.or_else(|| self.global(name));
                        let Some(current) = current else {
                            return Err(
                                self.runtime_error(statement.span, format!("`{name}` has no value yet"))
                            );
                        };
                        let current = self.force(current)?;
                        let value = self.force(value)?;
                        self.compound(*op, current, &value, statement.span)?
                    }
                };
                frame.assign(slots, value);
            }
            StmtKind::Add { name, slots, first, terms } => {
                let before = first.as_ref().map(|first| self.eval(first, frame)).transpose()?;
                let values =
                    terms.iter().map(|term| self.eval(term, frame)).collect::<Result<Vec<_>, _>>()?;
                match before {
                    // A term reassigned the variable, or its type cannot be extended in place.
                    Some(before) if !frame.holds(slots, &before) => {
                        let sum = self.sum(before, &values, statement.span)?;
                        frame.assign(slots, sum);
                    }
                    before => {
                        drop(before);
                        self.add_to(name, slots, &values, statement.span, frame)?;
                    }
                }
            }
            StmtKind::AssignIndex { root, base, index, op, value } => {
                if let Some(import) = root
                    && !frame.has(&import.slots)
                {
                    return Err(
                        self.locate(import_assignment_error(ErrorKind::Runtime, &import.name), base.span)
                    );
                }
                // Rules are stored unforced, as in a map literal.
                let value = self.eval_unforced(value, frame)?;
                let base_value = self.eval(base, frame)?;
                let index_value = self.eval(index, frame)?;
                self.assign_index(&base_value, &index_value, *op, value, statement.span)?;
            }
            StmtKind::Define { slot, func } => {
                let closure = self.closure(func, frame, func.end)?;
                frame.put(*slot, closure);
            }
            StmtKind::If { branches, otherwise } => {
                for (condition, body) in branches {
                    // Both `false` and `undefined` fall through to the next branch.
                    if self.condition(condition, frame)? == Truth::True {
                        return self.block(body, frame);
                    }
                }
                return self.block(otherwise, frame);
            }
            StmtKind::Case { subject, clauses, otherwise } => {
                return self.case(subject.as_ref(), clauses, otherwise, frame);
            }
            StmtKind::For { over, two, frame: size, body } => {
                return self.for_loop(over, *two, *size, body, frame);
            }
            StmtKind::Break => return Ok(Flow::Break),
            StmtKind::Continue => return Ok(Flow::Continue),
            StmtKind::Return(value) => {
                let value = match value {
                    Some(value) => self.eval(value, frame)?,
                    None => Value::Undefined(self.here(statement.span)),
                };
                return Ok(Flow::Return(value));
            }
        }
        Ok(Flow::Next)
    }

    /// Evaluates a condition. Per the specification, a non-boolean value counts as `undefined`.
    pub(super) fn condition(&mut self, expr: &Expr, frame: &Rc<Frame>) -> Result<Truth, Error> {
        Ok(match self.eval(expr, frame)? {
            Value::Bool(value) => value.into(),
            Value::Undefined(origin) => Truth::Undefined(origin),
            other => {
                let reason = || format!("a bool is needed here, not {}", other.type_name());
                match self.undefined_with_reason(expr.span, reason) {
                    Value::Undefined(origin) => Truth::Undefined(origin),
                    _ => Truth::False,
                }
            }
        })
    }

    /// Evaluates `x += a` or `x = x + a + b`. A uniquely owned string or list is extended in place, so repeated appends
    /// take linear time.
    fn add_to(
        &mut self,
        name: &Arc<str>,
        slots: &[Slot],
        terms: &[Value],
        span: Span,
        frame: &Rc<Frame>,
    ) -> Result<(), Error> {
        let (slot, current) = match frame.take(slots) {
            Some((slot, current)) => (Some(slot), current),
            None => match self.global(name) {
                Some(current) => (None, current),
                None => return Err(self.runtime_error(span, format!("`{name}` has no value yet"))),
            },
        };
        let current = self.force(current)?;
        let sum = self.sum(current, terms, span)?;
        match slot {
            Some(slot) => frame.set(slot, sum),
            None => frame.assign(slots, sum),
        }
        Ok(())
    }

    fn sum(&self, first: Value, terms: &[Value], span: Span) -> Result<Value, Error> {
        terms.iter().try_fold(first, |sum, term| self.add(sum, term, Spare::Double, span))
    }

    fn compound(&mut self, op: BinaryOp, current: Value, value: &Value, span: Span) -> Result<Value, Error> {
        let op = match op {
            BinaryOp::Add => return self.add(current, value, Spare::Double, span),
            BinaryOp::Sub => Arithmetic::Sub,
            BinaryOp::Mul => Arithmetic::Mul,
            BinaryOp::Div => Arithmetic::Div,
            _ => Arithmetic::Rem,
        };
        ops::arithmetic(op, &current, value).map_err(|error| self.locate(error, span))
    }

    fn assign_index(
        &mut self,
        base: &Value,
        index: &Value,
        op: Option<BinaryOp>,
        value: Value,
        span: Span,
    ) -> Result<(), Error> {
        let value = match op {
            None => value,
            Some(op) => {
                let current = self.index(base, index, span)?;
                let current = self.force(current)?;
                let value = self.force(value)?;
                if matches!(current, Value::Str(_) | Value::List(_)) {
                    // Release the container's reference, so that the value can be extended in place.
                    self.assign_index(base, index, None, Value::Null, span)?;
                }
                self.compound(op, current, &value, span)?
            }
        };
        match base {
            Value::Map(map) => {
                let Some(key) = index.to_key() else {
                    let error =
                        self.runtime_error(span, format!("{} cannot be a key of a map", index.type_name()));
                    return Err(self.explain(error, index));
                };
                self.meter.look_up(&key).map_err(|error| self.locate(error, span))?;
                self.track_map(map, &value);
                map.set(key, value, &self.meter).map_err(|error| self.locate(error, span))
            }
            Value::List(list) => {
                let Value::Int(at) = index else {
                    let error = self.runtime_error(
                        span,
                        format!("the index of a list is an int, not {}", index.type_name()),
                    );
                    return Err(self.explain(error, index));
                };
                let place = resolve_index(*at, list.len());
                self.track_list(list, &value);
                let set = place.map(|place| list.set(place, value, &self.meter)).transpose();
                match set.map_err(|error| self.locate(error, span))? {
                    Some(true) => Ok(()),
                    _ => Err(self.runtime_error(
                        span,
                        format!("the index {at} is out of range of a list with {} elements", list.len()),
                    )),
                }
            }
            other => {
                let error = self.runtime_error(
                    span,
                    format!(
                        "only an element of a list or a map can be assigned, not of {}",
                        other.type_name()
                    ),
                );
                Err(self.explain(error, other))
            }
        }
    }

    fn case(
        &mut self,
        subject: Option<&Expr>,
        clauses: &[(Vec<Expr>, Vec<Stmt>)],
        otherwise: &[Stmt],
        frame: &Rc<Frame>,
    ) -> Result<Flow, Error> {
        let subject = match subject {
            Some(subject) => self.eval(subject, frame)?,
            None => Value::Bool(true),
        };
        for (values, body) in clauses {
            for expr in values {
                let value = self.eval(expr, frame)?;
                let equal = ops::equal(&subject, &value, &self.meter);
                if equal.map_err(|error| self.locate(error, expr.span))? == Truth::True {
                    return self.block(body, frame);
                }
            }
        }
        self.block(otherwise, frame)
    }

    fn for_loop(
        &mut self,
        over: &Expr,
        two: bool,
        size: usize,
        body: &[Stmt],
        frame: &Rc<Frame>,
    ) -> Result<Flow, Error> {
        let collection = self.eval(over, frame)?;
        let Entries { entries, _held } = self.entries(&collection, over.span, "`for`")?;
        drop(collection);
        let mut inner = Rc::new(Frame::new(size, Some(frame.clone())));
        let mut flow = Flow::Next;
        for entry in entries {
            self.meter.step().map_err(|error| self.locate(error, over.span))?;
            inner = self.fresh(inner, size, frame, over.span)?;
            entry.bind(&inner, two);
            match self.block(body, &inner)? {
                Flow::Break => break,
                Flow::Next | Flow::Continue => {}
                returned @ Flow::Return(_) => {
                    flow = returned;
                    break;
                }
            }
        }
        Ok(flow)
    }

    /// Returns a frame for the next iteration, reusing `last` unless it was captured.
    pub(super) fn fresh(
        &mut self,
        last: Rc<Frame>,
        size: usize,
        parent: &Rc<Frame>,
        span: Span,
    ) -> Result<Rc<Frame>, Error> {
        if Rc::strong_count(&last) == 1 && !last.captured.get() {
            last.reset();
            return Ok(last);
        }
        self.charge(Frame::bytes(size), span)?;
        Ok(Rc::new(Frame::new(size, Some(parent.clone()))))
    }
}

/// Resolves a possibly negative index, or returns `None` if it is out of range.
pub(super) fn resolve_index(index: i64, length: usize) -> Option<usize> {
    let length = length as i64;
    let at = if index < 0 { index.checked_add(length)? } else { index };
    (0..length).contains(&at).then_some(at as usize)
}
