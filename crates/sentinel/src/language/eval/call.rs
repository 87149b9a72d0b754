//! Evaluates function calls, rules and import members.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use super::stmt::Flow;
use super::{Imported, Interpreter};
use crate::data::{Data, Str};
use crate::error::{Error, Location};
use crate::language::builtins::Builtin;
use crate::language::compile::ir::{Expr, Func, Kind, Rule};
use crate::source::Span;
use crate::terraform::MODULES;
use crate::value::ops::{self, Truth};
use crate::value::{Closure, Frame, Map, NativeFn, Receiver, RuleCell, RuleState, Value, display};

/// The accounted size of a closure or rule.
const CLOSURE_SIZE: usize = 64;

impl Interpreter<'_> {
    pub(super) fn closure(
        &mut self,
        func: &Arc<Func>,
        frame: &Rc<Frame>,
        span: Span,
    ) -> Result<Value, Error> {
        let counted = self.meter.reserve(CLOSURE_SIZE).map_err(|error| self.locate(error, span))?;
        self.capture(frame);
        let (func, frame) = (func.clone(), frame.clone());
        Ok(Value::Func(Rc::new(Closure { func, frame, unit: self.unit, _counted: counted })))
    }

    pub(super) fn rule_value(&mut self, rule: &Arc<Rule>, frame: &Rc<Frame>) -> Result<Value, Error> {
        let counted = self.meter.reserve(CLOSURE_SIZE).map_err(|error| self.locate(error, rule.span))?;
        self.capture(frame);
        Ok(Value::Rule(Rc::new(RuleCell {
            rule: rule.clone(),
            frame: frame.clone(),
            unit: self.unit,
            state: RefCell::new(RuleState::Pending),
            _counted: counted,
        })))
    }

    /// Evaluates a rule, memoizing the result. Other values are returned unchanged.
    #[inline]
    pub(crate) fn force(&mut self, value: Value) -> Result<Value, Error> {
        match value {
            Value::Rule(rule) => self.force_rule(&rule),
            other => Ok(other),
        }
    }

    fn force_rule(&mut self, cell: &Rc<RuleCell>) -> Result<Value, Error> {
        let span = cell.rule.span;
        let known = match &*cell.state.borrow() {
            RuleState::Done(value) => Some(value.clone()),
            RuleState::Running => {
                let source = &self.units[cell.unit as usize].unit.source;
                return Err(Error::runtime("a rule needs its own value").at(source, span));
            }
            RuleState::Pending => None,
        };
        if let Some(value) = known {
            return self.transfer(value, cell.unit, self.unit, span);
        }
        *cell.state.borrow_mut() = RuleState::Running;
        self.meter.enter().map_err(|error| self.locate(error, span))?;
        let caller = std::mem::replace(&mut self.unit, cell.unit);
        let value = self.rule_body(&cell.rule, &cell.frame)?;
        self.unit = caller;
        self.meter.leave();
        *cell.state.borrow_mut() = RuleState::Done(value.clone());
        if cell.unit == 0 {
            self.record(&cell.rule, &value)?;
        }
        self.transfer(value, cell.unit, self.unit, span)
    }

    /// Passes a value between units. Values leaving a module are copied to protect its state. Values from the policy,
    /// or passed to an imported module, are shared as in any call.
    fn transfer(&self, value: Value, from: u32, to: u32, span: Span) -> Result<Value, Error> {
        let imports = |imported: &Imported| matches!(imported, Imported::Module(unit) if *unit == to);
        if from == to || from == 0 || self.units[from as usize].imports.iter().any(imports) {
            return Ok(value);
        }
        ops::duplicate(&value, &self.meter).map_err(|error| self.locate(error, span))
    }

    fn rule_body(&mut self, rule: &Rule, frame: &Rc<Frame>) -> Result<Value, Error> {
        if let Some(when) = &rule.when {
            match self.condition(when, frame)? {
                Truth::True => {}
                Truth::False => return Ok(Value::Bool(true)),
                // An undefined `when` makes the rule undefined.
                Truth::Undefined(origin) => return Ok(Value::Undefined(origin)),
            }
        }
        let value = self.eval(&rule.body, frame)?;
        match value {
            Value::Null => Err(self.runtime_error(rule.body.span, "the value of a rule cannot be null")),
            Value::Func(_) | Value::Builtin(_) | Value::Native(_) | Value::Rule(_) => Err(self
                .runtime_error(
                    rule.body.span,
                    format!("the value of a rule cannot be a {}", value.type_name()),
                )),
            value => Ok(value),
        }
    }

    /// Records a named rule's value in the trace.
    fn record(&mut self, rule: &Rule, value: &Value) -> Result<(), Error> {
        let Some(ident) = &rule.name else { return Ok(()) };
        let source = &self.units[0].unit.source;
        let data = ops::to_data(value, &self.meter).map_err(|error| error.at(source, rule.span))?;
        let data = data.unwrap_or_else(|| Data::from(display::show(value)));
        self.rules.record(rule, ident, source, data);
        Ok(())
    }

    pub(super) fn call_expr(
        &mut self,
        callee: &Expr,
        args: &[Expr],
        span: Span,
        frame: &Rc<Frame>,
    ) -> Result<Value, Error> {
        let function = match &callee.kind {
            Kind::ImportMember { import, slots, name } if !frame.has(slots) => {
                match self.imported(*import).clone() {
                    Imported::Std(std) => {
                        let args = self.args(args, frame)?;
                        let args = self.forced(args)?;
                        return std.call(name, args, span, self).map_err(|error| self.locate(error, span));
                    }
                    imported => self.member(&imported, name, callee.span)?,
                }
            }
            _ => self.eval(callee, frame)?,
        };
        if let Value::Undefined(origin) = function {
            return Ok(Value::Undefined(origin));
        }
        let args = self.args(args, frame)?;
        self.call(&function, args, span)
    }

    /// Evaluates arguments without forcing rules.
    fn args(&mut self, args: &[Expr], frame: &Rc<Frame>) -> Result<Vec<Value>, Error> {
        let mut values = Vec::with_capacity(args.len());
        for arg in args {
            values.push(self.eval_unforced(arg, frame)?);
        }
        Ok(values)
    }

    /// Forces all rule arguments for a native function.
    fn forced(&mut self, mut args: Vec<Value>) -> Result<Vec<Value>, Error> {
        for arg in args.iter_mut().filter(|arg| matches!(arg, Value::Rule(_))) {
            *arg = self.force(arg.clone())?;
        }
        Ok(args)
    }

    /// Calls a function value.
    pub(crate) fn call(&mut self, function: &Value, args: Vec<Value>, span: Span) -> Result<Value, Error> {
        match function {
            Value::Func(closure) => self.call_closure(closure, args, span),
            Value::Builtin(builtin) => {
                let args = match (builtin, &args[..]) {
                    // Appending a rule does not force it.
                    (Builtin::Append, [list, value]) => vec![self.force(list.clone())?, value.clone()],
                    _ => self.forced(args)?,
                };
                let here = self.here(span);
                builtin.call(&args, here, self).map_err(|error| {
                    let error = args.iter().fold(error, |error, arg| self.explain(error, arg));
                    self.locate(error, span)
                })
            }
            Value::Native(native) => {
                let args = self.forced(args)?;
                native.function.call(args, span, self).map_err(|error| self.locate(error, span))
            }
            Value::Undefined(origin) => Ok(Value::Undefined(*origin)),
            other => Err(self.runtime_error(span, format!("{} cannot be called", other.type_name()))),
        }
    }

    fn call_closure(&mut self, closure: &Rc<Closure>, args: Vec<Value>, span: Span) -> Result<Value, Error> {
        let func = &closure.func;
        if args.len() != func.params {
            let wanted = text::count(func.params, "argument");
            return Err(self.runtime_error(span, format!("the function takes {wanted}, not {}", args.len())));
        }
        self.meter
            .enter()
            .and_then(|()| self.meter.check_memory(Frame::bytes(func.frame)))
            .map_err(|error| self.locate(error, span))?;
        let frame = Rc::new(Frame::new(func.frame, Some(closure.frame.clone())));
        for (at, arg) in args.into_iter().enumerate() {
            frame.put(at as u16, self.transfer(arg, self.unit, closure.unit, span)?);
        }
        let caller = std::mem::replace(&mut self.unit, closure.unit);
        let flow =
            self.block(&func.body, &frame).map_err(|error| self.with_call_site(error, caller, span))?;
        let result = match flow {
            Flow::Return(value) => self.force(value)?,
            _ => {
                return Err(self
                    .runtime_error(func.end, "the function ends without `return`")
                    .note("a function that has nothing to return returns `undefined`"));
            }
        };
        self.unit = caller;
        self.meter.leave();
        self.transfer(result, closure.unit, self.unit, span)
    }

    /// Adds the call site to an error from another file, to show the arguments that the module received.
    fn with_call_site(&self, error: Error, caller: u32, span: Span) -> Error {
        match caller == self.unit {
            true => error,
            false => error.called_at(Location::of(&self.units[caller as usize].unit.source, span)),
        }
    }

    /// Evaluates `import.name`.
    pub(super) fn member_of(&mut self, import: u16, name: &Str, span: Span) -> Result<Value, Error> {
        let imported = self.imported(import).clone();
        self.member(&imported, name, span)
    }

    /// Looks up an import's member, or returns `undefined`.
    fn member(&mut self, imported: &Imported, name: &Str, span: Span) -> Result<Value, Error> {
        let missing = Value::Undefined(self.here(span));
        match imported {
            Imported::Std(std) => {
                let member = std.member(name, self).map_err(|error| self.locate(error, span))?;
                Ok(member.unwrap_or(missing))
            }
            Imported::Data(data) => {
                let value = Value::from_data(data);
                self.select(&value, name, span)
            }
            Imported::Module(unit) => {
                let loaded = &self.units[*unit as usize];
                let slot = name.as_str().and_then(|name| loaded.unit.names.get(name).copied());
                let frame = loaded.frame.clone();
                match slot.and_then(|at| frame.get(crate::language::compile::ir::Slot { out: 0, at })) {
                    Some(rule @ Value::Rule(_)) => self.force(rule),
                    Some(value) => self.transfer(value, *unit, self.unit, span),
                    None => Ok(missing),
                }
            }
            Imported::Host(host) => {
                let text = name.to_text();
                match self.meter.unmetered(|| host.data()).get(&text) {
                    // A nested legacy import needs its `module` method.
                    Some(Data::Map(map)) if map.get(MODULES).is_some() => {
                        return Ok(Value::Map(Map::object(map.clone(), Receiver::Namespaces)));
                    }
                    Some(data) => return Ok(Value::from_data(data)),
                    None => {}
                }
                if host.has_function(&text) {
                    let native = NativeFn::Host { import: host.clone(), name: text.into_owned() };
                    return Ok(native.into());
                }
                Ok(missing)
            }
        }
    }
}
