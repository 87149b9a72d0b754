//! Orders the steps of a body so that each variable is bound before it is read, and refuses unsafe variables.

use std::collections::BTreeSet;

use regorus::unstable::Span;

use super::CompileError;
use crate::rego::program::{Op, Replacement, Root, Slot, Step, Term};

type Slots = BTreeSet<Slot>;

/// A variable that a step needs and nothing has bound.
struct Unbound(Slot, Span);

/// Orders the body of a clause. `names` has the name of each slot, and `results` the terms of the head.
pub(super) fn order<'t>(
    body: &mut Vec<Step>,
    names: &[Option<String>],
    parameters: &[Term],
    results: impl Iterator<Item = &'t Term>,
    rule: &Span,
) -> Result<(), CompileError> {
    let message = |slot: Slot| {
        let name = names[slot].as_deref().unwrap_or("_");
        format!("the variable {name} is unsafe: nothing gives it a value")
    };
    let mut bound = Slots::new();
    parameters.iter().for_each(|term| term.variables(&mut |slot| _ = bound.insert(slot)));
    Orderer { names }
        .closure(body, &mut bound)
        .map_err(|Unbound(slot, span)| CompileError::new(&span, message(slot)))?;
    flatten(body);
    require(results, &bound, rule).map_err(|Unbound(slot, span)| CompileError::deferred(&span, message(slot)))
}

struct Orderer<'a> {
    names: &'a [Option<String>],
}

impl Orderer<'_> {
    /// Orders a body that has its own scope.
    fn closure(&self, body: &mut Vec<Step>, bound: &mut Slots) -> Result<(), Unbound> {
        let mut visible = Slots::new();
        variables(body, false, &mut |slot| _ = visible.insert(slot));
        self.body(body, bound, &visible)
    }

    /// Takes the steps that are ready, in repeated passes. `visible` has the variables of the enclosing scope.
    fn body(&self, body: &mut Vec<Step>, bound: &mut Slots, visible: &Slots) -> Result<(), Unbound> {
        let mut waiting = std::mem::take(body);
        loop {
            let before = body.len();
            let mut problems = Vec::new();
            for mut step in std::mem::take(&mut waiting) {
                match self.step(&mut step, bound, visible) {
                    Ok(()) => body.push(step),
                    Err(problem) => {
                        problems.push(problem);
                        waiting.push(step);
                    }
                }
            }
            // A temporary variable is unbound only because a named one is.
            let Some(problem) = problems.into_iter().min_by_key(|problem| self.names[problem.0].is_none())
            else {
                return Ok(());
            };
            if body.len() == before {
                body.append(&mut waiting);
                return Err(problem);
            }
        }
    }

    /// Adds what the step binds to `bound`, or leaves `bound` unchanged if the step is not ready.
    fn step(&self, step: &mut Step, bound: &mut Slots, visible: &Slots) -> Result<(), Unbound> {
        let span = &step.span;
        let mut binds = Vec::new();
        match &mut step.op {
            Op::Test(term) => require([&*term], bound, span)?,
            Op::Print(terms) => require(terms.iter(), bound, span)?,
            Op::Unify(left, right) => match require([&*right], bound, span) {
                Ok(()) => pattern(left, bound, &mut binds, span)?,
                Err(problem) => {
                    require([&*left], bound, span).map_err(|_| problem)?;
                    pattern(right, bound, &mut binds, span)?;
                }
            },
            Op::Lookup { root, path, out } => {
                if let Root::Term(term) = root {
                    require([&*term], bound, span)?;
                }
                path.iter().try_for_each(|key| pattern(key, bound, &mut binds, span))?;
                binds.push(*out);
            }
            Op::Call { args, out, .. } => {
                require(args.iter(), bound, span)?;
                binds.push(*out);
            }
            Op::Collect { item, body, out, .. } => {
                let mut used = Slots::new();
                item.variables(&mut |slot| _ = used.insert(slot));
                require_captured(body, used, bound, visible, span)?;
                let mut inner = bound.clone();
                self.closure(body, &mut inner)?;
                require([&*item], &inner, span)?;
                binds.push(*out);
            }
            Op::Every { key, value, domain, body } => {
                require([&*domain], bound, span)?;
                require_captured(body, Slots::new(), bound, visible, span)?;
                self.closure(body, &mut bound.iter().copied().chain([*key, *value]).collect())?;
            }
            Op::Not(body) => drop(self.group(body, true, bound, visible, span)?),
            Op::Group { negated, body } => binds = self.group(body, *negated, bound, visible, span)?,
            Op::With { replacements, body } => {
                require(replacements.iter().filter_map(replacing), bound, span)?;
                binds = self.group(body, false, bound, visible, span)?;
            }
        }
        bound.extend(binds);
        Ok(())
    }

    /// Orders steps that share the enclosing scope, and returns what they bind.
    fn group(
        &self,
        body: &mut Vec<Step>,
        negated: bool,
        bound: &Slots,
        visible: &Slots,
        span: &Span,
    ) -> Result<Vec<Slot>, Unbound> {
        let mut inner = bound.clone();
        self.body(body, &mut inner, visible)?;
        let binds: Vec<Slot> = inner.difference(bound).copied().collect();
        match binds.iter().find(|slot| negated && self.names[**slot].is_some()) {
            Some(slot) => Err(Unbound(*slot, span.clone())),
            None => Ok(binds),
        }
    }
}

fn require<'t>(terms: impl IntoIterator<Item = &'t Term>, bound: &Slots, span: &Span) -> Result<(), Unbound> {
    let mut missing = None;
    for term in terms {
        term.variables(&mut |slot| missing = missing.or((!bound.contains(&slot)).then_some(slot)));
    }
    missing.map_or(Ok(()), |slot| Err(Unbound(slot, span.clone())))
}

/// A nested scope waits for every variable that it shares with the enclosing one.
fn require_captured(
    body: &[Step],
    mut used: Slots,
    bound: &Slots,
    visible: &Slots,
    span: &Span,
) -> Result<(), Unbound> {
    variables(body, true, &mut |slot| _ = used.insert(slot));
    let missing = used.intersection(visible).find(|slot| !bound.contains(slot));
    missing.map_or(Ok(()), |slot| Err(Unbound(*slot, span.clone())))
}

/// Adds the variables that matching the term binds. Members of sets and keys of objects must be bound already.
fn pattern(term: &Term, bound: &Slots, binds: &mut Vec<Slot>, span: &Span) -> Result<(), Unbound> {
    match term {
        Term::Value(_) => Ok(()),
        Term::Var(slot) => {
            binds.push(*slot);
            Ok(())
        }
        Term::Array(items) => items.iter().try_for_each(|item| pattern(item, bound, binds, span)),
        Term::Set(items) => require(items, bound, span),
        Term::Object(fields) => fields.iter().try_for_each(|(key, value)| {
            require([key], bound, span)?;
            pattern(value, bound, binds, span)
        }),
    }
}

fn replacing(replacement: &Replacement) -> Option<&Term> {
    match replacement {
        Replacement::Input(_, term) | Replacement::Data(_, term) | Replacement::Result(_, term) => Some(term),
        Replacement::Function(..) => None,
    }
}

/// Visits the variables of a body, including those of nested scopes if `deep`.
fn variables(body: &[Step], deep: bool, visit: &mut dyn FnMut(Slot)) {
    for step in body {
        let (terms, inner): (Vec<&Term>, &[Step]) = match &step.op {
            Op::Test(term) => (vec![term], &[]),
            Op::Unify(left, right) => (vec![left, right], &[]),
            Op::Lookup { root: Root::Term(term), path, .. } => (path.iter().chain([term]).collect(), &[]),
            Op::Lookup { path: terms, .. } | Op::Call { args: terms, .. } | Op::Print(terms) => {
                (terms.iter().collect(), &[])
            }
            Op::Collect { item, body, .. } if deep => (vec![item], body),
            Op::Collect { .. } => (Vec::new(), &[]),
            Op::Every { domain, body, .. } => (vec![domain], if deep { body } else { &[] }),
            Op::Not(body) | Op::Group { body, .. } => (Vec::new(), body),
            Op::With { replacements, body } => (replacements.iter().filter_map(replacing).collect(), body),
        };
        terms.into_iter().for_each(|term| term.variables(visit));
        variables(inner, deep, visit);
    }
}

/// Replaces each group with its steps.
fn flatten(body: &mut Vec<Step>) {
    for mut step in std::mem::take(body) {
        match &mut step.op {
            Op::Group { body: inner, .. } => {
                flatten(inner);
                body.append(inner);
                continue;
            }
            Op::Collect { body, .. } | Op::Every { body, .. } | Op::Not(body) | Op::With { body, .. } => {
                flatten(body)
            }
            _ => {}
        }
        body.push(step);
    }
}
