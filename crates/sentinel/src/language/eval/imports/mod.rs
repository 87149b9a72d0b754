//! The standard imports. [`Std::ALL`] lists them, and each module has a table of its functions.

mod base64;
mod collection;
mod decimal;
pub(crate) mod http;
mod json;
mod lists;
mod maps;
mod namespaces;
mod sockaddr;
mod strings;
#[cfg_attr(not(feature = "time"), path = "no_time.rs")]
mod time;
mod units;
mod version;

use std::borrow::Cow;
use std::cell::Cell;

use crate::data::{Data, Key, Str, show};
use crate::error::{Error, nearest};
use crate::language::eval::Interpreter;
use crate::memory::Counted;
use crate::source::Span;
use crate::value::{ENTRY_SIZE, Map, NATIVE, NativeFn, Peeked, Receiver, Value, ops};

/// A table of functions, each with its name and aliases.
type Table<Body> = &'static [(&'static [&'static str], Body)];
type Functions = Table<fn(&mut Call<'_, '_>) -> Result<Value, Error>>;
type Methods = Table<Method>;
type Method = fn(&mut Call<'_, '_>, &Map) -> Result<Value, Error>;

fn named<Body: Copy>(table: Table<Body>, name: &str) -> Option<Body> {
    table.iter().find(|(names, _)| names.contains(&name)).map(|(_, body)| *body)
}

/// A standard import.
#[derive(Debug)]
pub(crate) struct Std {
    pub(crate) name: &'static str,
    pub(crate) functions: Functions,
    /// Looks up a non-function member by name.
    constant: fn(&str, &mut Interpreter<'_>) -> Result<Option<Value>, Error>,
    /// The names of the supported settings.
    settings: &'static [&'static str],
}

impl Std {
    pub(crate) const ALL: &[Std] = &[
        Std::of("base64", base64::FUNCTIONS),
        Std::of("collection", collection::FUNCTIONS),
        Std::of("collection/lists", lists::FUNCTIONS),
        Std::of("collection/maps", maps::FUNCTIONS),
        Std { constant: |name, _| Ok(decimal::constant(name)), ..Std::of("decimal", decimal::FUNCTIONS) },
        Std {
            constant: |name, _| Ok(http::constant(name)),
            settings: &["proxy_address"],
            ..Std::of("http", http::FUNCTIONS)
        },
        Std::of("json", json::FUNCTIONS),
        Std {
            constant: |name, _| Ok((name == "version").then(|| Value::str(VERSION))),
            ..Std::of("runtime", &[])
        },
        Std::of("sockaddr", sockaddr::FUNCTIONS),
        Std::of("strings", strings::FUNCTIONS),
        Std {
            constant: time::constant,
            settings: &["fixed_time", "timezone"],
            ..Std::of("time", time::FUNCTIONS)
        },
        Std::of(
            "types",
            &[(&["type_of"], |call| call.exactly().and_then(|[of]| call.result(of.type_name())))],
        ),
        Std { constant: |name, _| Ok(units::constant(name)), ..Std::of("units", &[]) },
        Std::of("version", version::FUNCTIONS),
    ];

    const fn of(name: &'static str, functions: Functions) -> Std {
        Std { name, functions, constant: |_, _| Ok(None), settings: &[] }
    }

    pub(crate) fn lookup(name: &str) -> Option<&'static Std> {
        Std::ALL.iter().find(|std| std.name == name)
    }

    /// Rejects unknown settings and values of the wrong type.
    pub(crate) fn check_settings(&self, settings: &Data) -> Result<(), Error> {
        for (key, value) in settings.entries() {
            let name = show::show_key(key);
            let known = self.settings;
            if !known.contains(&&*name) {
                let error = Error::config(format!("the import `{}` has no setting `{name}`", self.name));
                return Err(match nearest(&name, known.iter().copied()) {
                    Some(near) => error.note(format!("did you mean `{near}`?")),
                    None if known.is_empty() => error.note("it has none"),
                    None => error.note(format!("known are {}", known.join(", "))),
                });
            }
            let proper = match value {
                Data::Str(_) => true,
                Data::Int(_) => name == "fixed_time",
                _ => false,
            };
            if !proper {
                return Err(Error::config(format!("the setting `{name}` must be a string")));
            }
        }
        Ok(())
    }

    /// Looks up a constant or function as a value.
    pub(crate) fn member(
        &'static self,
        name: &Str,
        eval: &mut Interpreter<'_>,
    ) -> Result<Option<Value>, Error> {
        let text = name.to_text();
        let constant = (self.constant)(&text, eval)?;
        if constant.is_some() {
            return Ok(constant);
        }
        if named(self.functions, &text).is_some()
            && let Some(import) = Std::ALL.iter().position(|std| std.name == self.name)
        {
            eval.meter.check_memory(NATIVE)?;
            return Ok(Some(NativeFn::Std { import, name: name.clone() }.into()));
        }
        Ok(None)
    }

    /// Calls a function of the import.
    pub(crate) fn call(
        &'static self,
        name: &Str,
        args: Vec<Value>,
        span: Span,
        eval: &mut Interpreter<'_>,
    ) -> Result<Value, Error> {
        let text = name.to_text();
        let Some(function) = named(self.functions, &text) else {
            return match self.member(name, eval)? {
                Some(member) => Err(Error::runtime(format!(
                    "`{}.{text}` is a {}, which cannot be called",
                    self.name,
                    member.type_name()
                ))),
                None => Err(Error::runtime(format!("the import `{}` has no function `{text}`", self.name))),
            };
        };
        let held = Cell::default();
        let result = function(&mut Call { import: self.name, function: &text, args, span, eval, held })?;
        count_object(&result, eval)?;
        Ok(result)
    }
}

/// The implemented Sentinel language version, exposed as `runtime.version`.
pub const VERSION: &str = "0.40.0";

/// The context of a call to an import's function.
pub(crate) struct Call<'c, 'e> {
    import: &'static str,
    function: &'c str,
    args: Vec<Value>,
    span: Span,
    eval: &'c mut Interpreter<'e>,
    /// The memory reserved for temporary copies of arguments.
    held: Cell<Counted>,
}

impl Call<'_, '_> {
    fn error(&self, message: impl std::fmt::Display) -> Error {
        Error::runtime(format!("`{}.{}` {message}", self.import, self.function))
    }

    /// Returns the arguments, or an error unless there are exactly `N`.
    fn exactly<const N: usize>(&self) -> Result<[Value; N], Error> {
        self.args.clone().try_into().map_err(|args: Vec<Value>| {
            self.error(format!("takes {}, not {}", text::count(N, "argument"), args.len()))
        })
    }

    /// Runs `body`, or returns `undefined` if any argument is undefined.
    fn if_defined(&mut self, body: impl FnOnce(&mut Self) -> Result<Value, Error>) -> Result<Value, Error> {
        match self.args.iter().find(|arg| arg.is_undefined()) {
            Some(undefined) => Ok(undefined.clone()),
            None => body(self),
        }
    }

    /// Like [`Self::if_defined`], and requires exactly `N` arguments.
    fn with<const N: usize>(
        &mut self,
        body: impl FnOnce(&mut Self, [Value; N]) -> Result<Value, Error>,
    ) -> Result<Value, Error> {
        self.if_defined(|call| call.exactly().and_then(|args| body(call, args)))
    }

    /// Runs `body` on the only argument, propagating `undefined`.
    fn with_one(&self, body: impl FnOnce(&Self, &Value) -> Result<Value, Error>) -> Result<Value, Error> {
        let [value] = self.exactly()?;
        if value.is_undefined() { Ok(value) } else { body(self, &value) }
    }

    fn missing(&self) -> Value {
        Value::Undefined(self.eval.here(self.span))
    }

    fn type_error(&self, what: &str, value: &Value) -> Error {
        let error = self.error(format!("needs {what}, not {}", value.type_name()));
        self.eval.explain(error, value)
    }

    fn string(&self, value: &Value) -> Result<Str, Error> {
        match value {
            Value::Str(text) => Ok(text.clone()),
            other => Err(self.type_error("a string", other)),
        }
    }

    /// Decodes a string argument, and charges for processing each character.
    fn text<'v>(&self, value: &'v Value) -> Result<Cow<'v, str>, Error> {
        match value {
            Value::Str(text) => {
                self.eval.meter.read(text.len())?;
                // Invalid UTF-8 requires a copy.
                self.eval.meter.check_memory(text.len())?;
                Ok(text.to_text())
            }
            other => Err(self.type_error("a string", other)),
        }
    }

    /// Charges for a string result and returns it. If it can be longer than its input, the caller must check the memory
    /// limit before building it.
    fn result<T: AsRef<[u8]> + Into<Str>>(&self, text: T) -> Result<Value, Error> {
        self.eval.meter.text(text.as_ref().len())?;
        Ok(Value::Str(text.into()))
    }

    /// Reserves memory until the call returns.
    fn hold(&self, bytes: usize) -> Result<(), Error> {
        self.eval.meter.check_memory(bytes)?;
        let mut held = self.held.take();
        held.grow(bytes);
        self.held.set(held);
        Ok(())
    }

    /// Copies the elements of a list argument.
    fn list(&self, value: &Value) -> Result<Vec<Value>, Error> {
        match value {
            Value::List(list) => {
                self.hold(list.len() * size_of::<Value>())?;
                list.snapshot(&self.eval.meter)
            }
            other => Err(self.type_error("a list", other)),
        }
    }

    /// Copies the entries of a map.
    fn entries(&self, map: &Map) -> Result<Vec<(Key, Value)>, Error> {
        self.hold(map.len() * ENTRY_SIZE)?;
        map.snapshot(&self.eval.meter)
    }

    fn callback(&mut self, function: &Value, args: Vec<Value>) -> Result<Value, Error> {
        self.eval.meter.step()?;
        self.eval.call(function, args, self.span)
    }
}

/// Charges for an object that a function returned. Charging afterwards is safe because the object's inputs are bounded.
fn count_object(result: &Value, eval: &Interpreter<'_>) -> Result<(), Error> {
    let Value::Map(map) = result else { return Ok(()) };
    if map.receiver().is_none() {
        return Ok(());
    }
    for (_, member) in map.peek(map.len()) {
        eval.meter.check_memory(ENTRY_SIZE)?;
        if let Peeked::Data(Data::Str(text)) = member {
            eval.meter.text(text.len())?;
        }
    }
    Ok(())
}

impl NativeFn {
    pub(crate) fn call(
        &self,
        args: Vec<Value>,
        span: Span,
        eval: &mut Interpreter<'_>,
    ) -> Result<Value, Error> {
        match self {
            NativeFn::Std { import, name } => Std::ALL[*import].call(name, args, span, eval),
            NativeFn::Method { receiver, map, name, method } => {
                let ((import, methods), function, held) = (receiver.kind(), &name.to_text(), Cell::default());
                let (_, method) = methods[*method];
                let result = method(&mut Call { import, function, args, span, eval, held }, map)?;
                // Namespaces are host data, which is not metered.
                if !matches!(receiver, Receiver::Namespaces) {
                    count_object(&result, eval)?;
                }
                Ok(result)
            }
            NativeFn::Host { import, name } => {
                let mut data = Vec::with_capacity(args.len());
                for arg in &args {
                    let converted = ops::to_data(arg, &eval.meter)?;
                    data.push(converted.ok_or_else(|| {
                        Error::runtime(format!("`{name}` cannot be given a {}", arg.type_name()))
                    })?);
                }
                let result = import.call(name, &data);
                let result: Data = result.map_err(|why| Error::runtime(why.to_string()))?;
                Ok(match result {
                    Data::Undefined => Value::Undefined(eval.here(span)),
                    data => Value::from_data(&data),
                })
            }
        }
    }
}

impl Receiver {
    /// Returns the type name for errors, and the method table.
    pub(crate) fn kind(self) -> (&'static str, Methods) {
        match self {
            Receiver::Timespace => ("timespace", time::METHODS),
            Receiver::Decimal => ("decimal", decimal::METHODS),
            Receiver::Version => ("version", version::METHODS),
            Receiver::HttpClient => ("client", http::CLIENT_METHODS),
            Receiver::HttpRequest => ("request", http::REQUEST_METHODS),
            Receiver::Namespaces => ("namespaces", namespaces::METHODS),
        }
    }
}

/// Looks up a method and binds it to `map`.
pub(crate) fn method(receiver: Receiver, map: &Map, name: &Str) -> Option<Value> {
    let (_, methods) = receiver.kind();
    let text = name.to_text();
    let method = methods.iter().position(|(names, _)| names.contains(&&*text))?;
    Some(NativeFn::Method { receiver, map: map.clone(), name: name.clone(), method }.into())
}
