//! The evaluator. Each instance runs one policy once, on one thread.
//!
//! Only immutable compiled units and data are shared between evaluations. On drop, the evaluator breaks reference
//! cycles among closures and collections, so that a long-running process does not leak.

mod builtins;
mod call;
mod expr;
pub(crate) mod imports;
mod link;
mod quantifier;
mod stmt;
mod trace;

use std::collections::{BTreeSet, HashMap};
use std::rc::{Rc, Weak};
use std::sync::Arc;

pub use link::Environment;
pub(crate) use link::Imported;
use trace::Rules;
pub use trace::{RuleTrace, Trace};

use crate::data::Data;
use crate::error::{Error, ErrorKind, Location};
use crate::host::Host;
use crate::language::compile::Policy;
use crate::language::regexp::Regexps;
use crate::limits::{Limits, Meter};
use crate::memory::Counted;
use crate::source::Span;
use crate::value::{Frame, List, ListCell, Map, MapCell, Origin, Value, ops};

/// One evaluation of one policy.
pub(crate) struct Interpreter<'e> {
    pub(crate) meter: Meter,
    pub(crate) host: &'e dyn Host,
    pub(crate) regexps: Regexps,
    pub(crate) bindings: &'e Environment,
    units: Vec<Loaded>,
    /// The unit whose code is running.
    unit: u32,
    print: String,
    printed: Counted,
    rules: Rules,
    cycles: Cycles,
    /// The globals accessed so far.
    globals: HashMap<Arc<str>, Value>,
    /// Explanations for `undefined` results of defined operands, by unit and offset.
    reasons: HashMap<(u32, u32), String>,
    /// HTTP credentials to mask in all output.
    pub(crate) credentials: BTreeSet<String>,
    /// The value of `time.now`, cached on first use.
    pub(crate) now: Option<Value>,
    /// Imports being loaded, to find cycles.
    loading: Vec<String>,
    modules: HashMap<*const Policy, u32>,
}

/// A unit with its file scope.
struct Loaded {
    unit: Arc<Policy>,
    frame: Rc<Frame>,
    imports: Vec<Imported>,
}

/// Weak references to objects that may be part of a reference cycle.
#[derive(Default)]
struct Cycles {
    frames: Vec<Weak<Frame>>,
    lists: Vec<Weak<ListCell>>,
    maps: Vec<Weak<MapCell>>,
}

/// The raw result and trace of an evaluation.
pub(crate) struct Evaluated {
    /// The value of `main`, or the error.
    pub(crate) main: Result<Data, Error>,
    /// The diagnostic for an undefined `main`.
    pub(crate) undefined: Option<Error>,
    pub(crate) trace: Trace,
    /// HTTP credentials to mask.
    pub(crate) credentials: BTreeSet<String>,
}

impl<'e> Interpreter<'e> {
    pub(crate) fn new(host: &'e dyn Host, bindings: &'e Environment, limits: Limits) -> Self {
        Interpreter {
            meter: Meter::new(limits),
            host,
            regexps: Regexps::default(),
            bindings,
            units: Vec::new(),
            unit: 0,
            print: String::new(),
            printed: Counted::default(),
            rules: Rules::default(),
            cycles: Cycles::default(),
            globals: HashMap::new(),
            reasons: HashMap::new(),
            credentials: BTreeSet::new(),
            now: None,
            loading: Vec::new(),
            modules: HashMap::new(),
        }
    }

    /// Runs a policy: the file from top to bottom, then `main`.
    pub(crate) fn run(mut self, unit: &Arc<Policy>, params: &HashMap<String, Data>) -> Evaluated {
        let result = self.policy(unit, params);
        let mut undefined = None;
        let main = result.and_then(|value| {
            if let Value::Undefined(origin) = value {
                undefined = Some(self.undefined_main(origin));
            }
            let data = ops::to_data(&value, &self.meter);
            match data.map_err(|error| error.at(&unit.source, Span::default()))? {
                Some(data) => Ok(data),
                None => {
                    Err(Error::runtime(format!("`main` is a {}, which is not a result", value.type_name())))
                }
            }
        });
        let trace = Trace {
            description: unit.description.clone().unwrap_or_default(),
            print: std::mem::take(&mut self.print),
            rules: std::mem::take(&mut self.rules).into_traces(),
        };
        Evaluated { main, undefined, trace, credentials: std::mem::take(&mut self.credentials) }
    }

    fn undefined_main(&self, origin: Origin) -> Error {
        let error = Error::runtime("the result of `main` is undefined");
        let Some(place) = self.origin(origin) else { return error };
        let error = error.at_location(Some(&place)).label("the undefined value came into being here");
        match self.reasons.get(&(origin.unit, origin.offset)) {
            Some(reason) => error.note(reason.as_str()),
            None => error,
        }
    }

    fn policy(&mut self, unit: &Arc<Policy>, params: &HashMap<String, Data>) -> Result<Value, Error> {
        self.load(unit, Some(params))?;
        let Some(at) = unit.names.get("main") else { return Err(no_main()) };
        let slot = crate::language::compile::ir::Slot { out: 0, at: *at };
        match self.units[0].frame.get(slot) {
            Some(value) => self.force(value),
            None => Err(no_main()),
        }
    }

    /// Runs the file scope of a unit and returns its index.
    fn load(&mut self, unit: &Arc<Policy>, params: Option<&HashMap<String, Data>>) -> Result<u32, Error> {
        let index = self.units.len() as u32;
        let frame = Rc::new(Frame::new(unit.frame, None));
        frame.captured.set(true);
        self.cycles.frames.push(Rc::downgrade(&frame));
        self.units.push(Loaded { unit: unit.clone(), frame: frame.clone(), imports: Vec::new() });
        let caller = std::mem::replace(&mut self.unit, index);
        for import in &unit.imports {
            let imported = self.link(import).map_err(|error| error.at(&unit.source, import.span))?;
            self.units[index as usize].imports.push(imported);
        }
        for param in &unit.params {
            let Some(values) = params else {
                return Err(Error::runtime("a module cannot have parameters").at(&unit.source, param.span));
            };
            let value = values.get(&*param.name).or(param.default.as_ref()).ok_or_else(|| {
                Error::runtime(format!("the parameter `{}` has no value", param.name))
                    .note("it has no default, so the policy set must give it one")
                    .at(&unit.source, param.span)
            })?;
            frame.put(param.slot, Value::from_data(value));
        }
        self.block(&unit.body, &frame)?;
        self.unit = caller;
        Ok(index)
    }

    fn source(&self) -> &crate::source::Source {
        &self.units[self.unit as usize].unit.source
    }

    /// Creates a runtime error at `span` in the current unit.
    pub(crate) fn runtime_error(&self, span: Span, message: impl Into<String>) -> Error {
        Error::new(ErrorKind::Runtime, message).at(self.source(), span)
    }

    /// Sets the error's location if it has none.
    pub(crate) fn locate(&self, error: Error, span: Span) -> Error {
        error.at(self.source(), span)
    }

    pub(crate) fn here(&self, span: Span) -> Origin {
        Origin { unit: self.unit, offset: span.start }
    }

    fn origin(&self, origin: Origin) -> Option<Location> {
        let loaded = self.units.get(origin.unit as usize)?;
        Some(Location::of(&loaded.unit.source, Span { start: origin.offset, end: origin.offset }))
    }

    /// Creates an `undefined` from defined operands, and records the reason.
    pub(crate) fn undefined_with_reason(&mut self, span: Span, why: impl FnOnce() -> String) -> Value {
        let origin = self.here(span);
        self.reasons.entry((origin.unit, origin.offset)).or_insert_with(why);
        Value::Undefined(origin)
    }

    /// If `value` is undefined, adds its origin to the error.
    pub(crate) fn explain(&self, error: Error, value: &Value) -> Error {
        match value {
            Value::Undefined(origin) => match self.origin(*origin) {
                Some(Location { position, .. }) => {
                    error.note(format!("the undefined value came into being at {position}"))
                }
                None => error,
            },
            _ => error,
        }
    }

    pub(crate) fn print(&mut self, text: &str) -> Result<(), Error> {
        self.meter.check_memory(text.len() + 1)?;
        self.printed.grow(text.len() + 1);
        self.print.push_str(text);
        self.print.push('\n');
        Ok(())
    }

    /// Registers a captured frame for cycle cleanup.
    fn capture(&mut self, frame: &Rc<Frame>) {
        if !frame.captured.replace(true) {
            self.cycles.frames.push(Rc::downgrade(frame));
        }
    }

    /// Registers a list for cycle cleanup if storing `value` could create a cycle.
    pub(crate) fn track_list(&mut self, list: &List, value: &Value) {
        if value.is_shared() && list.mark_tracked() {
            self.cycles.lists.push(list.downgrade());
        }
    }

    /// Registers a map for cycle cleanup if storing `value` could create a cycle.
    pub(crate) fn track_map(&mut self, map: &Map, value: &Value) {
        if value.is_shared() && map.mark_tracked() {
            self.cycles.maps.push(map.downgrade());
        }
    }
}

fn no_main() -> Error {
    Error::runtime("the policy has no `main`").note("the value of `main` is the result of a policy")
}

impl Drop for Interpreter<'_> {
    fn drop(&mut self) {
        self.now = None;
        self.globals.clear();
        for list in self.cycles.lists.drain(..).filter_map(|list| list.upgrade()) {
            list.clear();
        }
        for map in self.cycles.maps.drain(..).filter_map(|map| map.upgrade()) {
            map.clear();
        }
        for frame in self.cycles.frames.drain(..).filter_map(|frame| frame.upgrade()) {
            frame.clear();
        }
    }
}
