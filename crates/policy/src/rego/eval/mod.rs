//! Evaluates a [`Program`] top-down, with backtracking.

mod documents;
mod frame;

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Instant,
};

use regorus::{Value, unstable::Span};

use self::frame::{Frame, Next};
use super::{
    builtins::State,
    program::{Collection, Function, NodeId, Op, Program, ROOT, Replacement, Root, Step, Term, located},
    value::{entries, is_collection, show, with_value_at},
};

/// Steps between two checks of the deadline.
const STEPS_PER_CHECK: u32 = 256;

/// Why a search for solutions ended early.
pub(super) enum Stop {
    /// The caller needs no more solutions.
    Enough,
    OutOfTime,
    Error(String),
}

type Outcome<T = ()> = Result<T, Stop>;

fn error(span: &Span, message: impl std::fmt::Display) -> Stop {
    Stop::Error(located(span, message))
}

#[derive(Clone)]
enum Mock {
    Result(Value),
    Function(Function),
}

/// The state that `with` can override, and the rule values cached for that state.
struct Context {
    input: Value,
    data: Value,
    /// The nodes whose rules are replaced by `data`.
    replaced: Vec<NodeId>,
    mocks: Vec<(Function, Mock)>,
    cache: RefCell<HashMap<NodeId, Option<Value>>>,
}

impl Context {
    fn derive(&self, mocks: Vec<(Function, Mock)>) -> Self {
        let (input, data) = (self.input.clone(), self.data.clone());
        Self { input, data, replaced: self.replaced.clone(), mocks, cache: RefCell::default() }
    }
}

/// One evaluation of one policy.
pub(super) struct Evaluator<'a> {
    program: &'a Program,
    deadline: Option<Instant>,
    steps: Cell<u32>,
    /// The rules and functions that are being evaluated.
    active: RefCell<Vec<NodeId>>,
    pub(super) state: RefCell<State>,
    pub(super) prints: RefCell<Vec<String>>,
}

impl<'a> Evaluator<'a> {
    pub(super) fn new(program: &'a Program, deadline: Option<Instant>) -> Self {
        Self {
            program,
            deadline,
            steps: Cell::new(0),
            active: RefCell::default(),
            state: RefCell::default(),
            prints: RefCell::default(),
        }
    }

    /// The value of a rule, or `None` if it is undefined.
    pub(super) fn evaluate(&self, rule: NodeId, input: Value) -> Outcome<Option<Value>> {
        let data = self.program.data.clone();
        let context =
            Context { input, data, replaced: Vec::new(), mocks: Vec::new(), cache: RefCell::default() };
        self.document(rule, None, &context)
    }

    fn check_deadline(&self) -> Outcome {
        self.steps.set(self.steps.get().wrapping_add(1));
        let is_due = self.steps.get().is_multiple_of(STEPS_PER_CHECK);
        match is_due && self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            true => Err(Stop::OutOfTime),
            false => Ok(()),
        }
    }

    fn run(&self, body: &[Step], context: &Context, frame: &mut Frame, next: Next<'_>) -> Outcome {
        self.check_deadline()?;
        match body.split_first() {
            None => next(frame),
            Some((step, rest)) => {
                self.step(step, context, frame, &mut |frame| self.run(rest, context, frame, next))
            }
        }
    }

    fn has_solution(&self, body: &[Step], context: &Context, frame: &mut Frame) -> Outcome<bool> {
        match self.run(body, context, frame, &mut |_| Err(Stop::Enough)) {
            Ok(()) => Ok(false),
            Err(Stop::Enough) => Ok(true),
            Err(stop) => Err(stop),
        }
    }

    fn step(&self, step: &Step, context: &Context, frame: &mut Frame, next: Next<'_>) -> Outcome {
        let span = &step.span;
        let holds = match &step.op {
            Op::Unify(left, right) => {
                return match frame.value(right) {
                    Some(value) => frame.matching(left, &value, next),
                    None => frame.matching(right, &bound(left, frame, span)?, next),
                };
            }
            Op::Lookup { root, path, out } => {
                let found =
                    &mut |frame: &mut Frame, value: &Value| frame.matching(&Term::Var(*out), value, next);
                return match root {
                    Root::Input => self.descend(&context.input, path, frame, found),
                    Root::Term(term) => self.descend(&bound(term, frame, span)?, path, frame, found),
                    Root::Data => self.lookup(Some(ROOT), Some(&context.data), path, context, frame, found),
                };
            }
            Op::Call { function, args, out } => {
                let args = args.iter().map(|arg| bound(arg, frame, span)).collect::<Outcome<Vec<_>>>()?;
                let found = &mut |value: &Value| frame.matching(&Term::Var(*out), value, next);
                return self.call(function, &args, context, span, found);
            }
            Op::Collect { into, item, body, out } => {
                let mut items = Vec::new();
                self.run(body, context, frame, &mut |frame| {
                    bound(item, frame, span).map(|item| items.push(item))
                })?;
                return frame.matching(&Term::Var(*out), &collection(*into, items, span)?, next);
            }
            Op::Group { body, .. } => return self.run(body, context, frame, next),
            Op::With { replacements, body } => {
                let context = self.replace(replacements, context, frame, span)?;
                return self.run(body, &context, frame, next);
            }
            Op::Test(term) => bound(term, frame, span)? != Value::Bool(false),
            Op::Not(body) => !self.has_solution(body, context, frame)?,
            Op::Every { key, value, domain, body } => {
                let pattern = Term::Array(vec![Term::Var(*key), Term::Var(*value)]);
                self.every(&pattern, &bound(domain, frame, span)?, body, context, frame)?
            }
            Op::Print(operands) => {
                self.print(operands, frame, span)?;
                true
            }
        };
        if holds { next(frame) } else { Ok(()) }
    }

    fn every(
        &self,
        pattern: &Term,
        domain: &Value,
        body: &[Step],
        context: &Context,
        frame: &mut Frame,
    ) -> Outcome<bool> {
        for (key, value) in entries(domain) {
            let mut holds = false;
            frame.matching(pattern, &vec![key, value.clone()].into(), &mut |frame| {
                self.has_solution(body, context, frame).map(|found| holds = found)
            })?;
            if !holds {
                return Ok(false);
            }
        }
        Ok(is_collection(domain))
    }

    fn call(
        &self,
        function: &Function,
        args: &[Value],
        context: &Context,
        span: &Span,
        found: &mut dyn FnMut(&Value) -> Outcome,
    ) -> Outcome {
        let result = match (context.mocks.iter().rfind(|(mocked, _)| mocked == function), function) {
            (Some((_, Mock::Result(value))), _) => Some(value.clone()),
            // A replacement can call the function that it replaces.
            (Some((_, Mock::Function(other))), _) => {
                return self.call(other, args, &context.derive(Vec::new()), span, found);
            }
            (None, Function::Rule(node)) if args.is_empty() => {
                let path = &self.program.nodes[*node].path;
                let found = &mut |_: &mut Frame, value: &Value| found(value);
                return self.lookup(
                    Some(ROOT),
                    Some(&context.data),
                    path,
                    context,
                    &mut Frame::new(0),
                    found,
                );
            }
            (None, Function::Rule(node)) => {
                self.guarded(*node, || self.single_value(*node, args, context))?
            }
            (None, Function::Builtin(builtin)) if builtin.is_walk() => {
                return walk(&args[0], &mut Vec::new(), found);
            }
            (None, Function::Builtin(builtin)) => {
                builtin.call(args, &mut self.state.borrow_mut(), span).map_err(|why| error(span, why))?
            }
        };
        result.map_or(Ok(()), |value| found(&value))
    }

    fn replace(
        &self,
        replacements: &[Replacement],
        outer: &Context,
        frame: &Frame,
        span: &Span,
    ) -> Outcome<Context> {
        let mut context = outer.derive(outer.mocks.clone());
        for replacement in replacements {
            match replacement {
                Replacement::Input(path, term) => {
                    context.input = with_value_at(&context.input, path, bound(term, frame, span)?);
                }
                Replacement::Data(path, term) => {
                    context.data = with_value_at(&context.data, path, bound(term, frame, span)?);
                    context.replaced.extend(self.program.find(path));
                }
                Replacement::Result(function, term) => {
                    context.mocks.push((function.clone(), Mock::Result(bound(term, frame, span)?)));
                }
                Replacement::Function(function, other) => {
                    context.mocks.push((function.clone(), Mock::Function(other.clone())));
                }
            }
        }
        Ok(context)
    }

    /// Prints one line for each combination of the operands' values.
    fn print(&self, operands: &[Term], frame: &Frame, span: &Span) -> Outcome {
        let mut lines = vec![format!("{}:{}:", span.source.get_path(), span.line)];
        for operand in operands {
            let mut texts: Vec<String> =
                entries(&bound(operand, frame, span)?).map(|(_, value)| show(value)).collect();
            if texts.is_empty() {
                texts.push("<undefined>".to_owned());
            }
            lines = lines
                .iter()
                .flat_map(|line| texts.iter().map(move |text| format!("{line} {text}")))
                .collect();
        }
        self.prints.borrow_mut().append(&mut lines);
        Ok(())
    }
}

/// The value of a term whose variables the compiler has ordered earlier.
fn bound(term: &Term, frame: &Frame, span: &Span) -> Outcome<Value> {
    frame.value(term).ok_or_else(|| error(span, "a variable has no value"))
}

fn collection(kind: Collection, items: Vec<Value>, span: &Span) -> Outcome<Value> {
    Ok(match kind {
        Collection::Array => items.into(),
        Collection::Set => items.into_iter().collect::<BTreeSet<_>>().into(),
        Collection::Object => {
            let mut fields = BTreeMap::new();
            for pair in items {
                let (key, value) = (&pair[0_usize], &pair[1_usize]);
                if fields.insert(key.clone(), value.clone()).is_some_and(|other| other != *value) {
                    return Err(error(span, format!("the key {} has more than one value", show(key))));
                }
            }
            fields.into()
        }
    })
}

/// Produces `[path, value]` for a value and everything in it.
fn walk(value: &Value, path: &mut Vec<Value>, found: &mut dyn FnMut(&Value) -> Outcome) -> Outcome {
    found(&vec![path.clone().into(), value.clone()].into())?;
    for (key, child) in entries(value) {
        path.push(key);
        walk(child, path, found)?;
        path.pop();
    }
    Ok(())
}
