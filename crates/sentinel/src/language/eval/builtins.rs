//! Implements the predeclared functions.

use super::Interpreter;
use crate::error::{Error, ErrorKind};
use crate::language::builtins::Builtin;
use crate::value::{List, Origin, Value, display, ops, to_bool, to_float, to_int, to_string};

impl Builtin {
    pub(crate) fn call(
        self,
        args: &[Value],
        here: Origin,
        eval: &mut Interpreter<'_>,
    ) -> Result<Value, Error> {
        let (min, max) = self.arity();
        if args.len() < min || args.len() > max {
            let wanted = if min == max { min.to_string() } else { format!("{min} to {max}") };
            return Err(Error::runtime(format!(
                "`{}` takes {wanted} argument{}, not {}",
                self.name(),
                if max == 1 { "" } else { "s" },
                args.len()
            )));
        }
        let or_undefined = |value: Option<Value>, arg: &Value| {
            value.unwrap_or(match arg {
                Value::Undefined(origin) => Value::Undefined(*origin),
                _ => Value::Undefined(here),
            })
        };
        Ok(match self {
            Builtin::Append => {
                let Value::List(list) = &args[0] else {
                    return Err(type_error("append", "a list", &args[0]));
                };
                eval.track_list(list, &args[1]);
                list.push(args[1].clone(), &eval.meter)?;
                Value::Undefined(here)
            }
            Builtin::Delete => {
                let Value::Map(map) = &args[0] else {
                    return Err(type_error("delete", "a map", &args[0]));
                };
                if let Some(key) = args[1].to_key() {
                    eval.meter.look_up(&key)?;
                    map.remove(&key, &eval.meter)?;
                }
                Value::Undefined(here)
            }
            Builtin::Keys | Builtin::Values => match &args[0] {
                Value::Undefined(origin) => Value::Undefined(*origin),
                Value::Map(map) => {
                    eval.meter.check_memory(map.len() * size_of::<Value>())?;
                    let items = match self {
                        Builtin::Keys => map.keys(&eval.meter)?,
                        _ => map.snapshot(&eval.meter)?.into_iter().map(|(_, value)| value).collect(),
                    };
                    Value::list(items)
                }
                other => return Err(type_error(self.name(), "a map", other)),
            },
            Builtin::Length => length(&args[0])?,
            Builtin::Range => range(args, eval)?,
            Builtin::Int | Builtin::Float => {
                if let Value::Str(text) = &args[0] {
                    eval.meter.read(text.len())?;
                }
                let number = match self {
                    Builtin::Int => to_int(&args[0]).map(Value::Int),
                    _ => to_float(&args[0]).map(Value::Float),
                };
                or_undefined(number, &args[0])
            }
            Builtin::Bool => or_undefined(to_bool(&args[0]).map(Value::Bool), &args[0]),
            Builtin::String => {
                // A string is returned as is; other scalars allocate a short string.
                if !matches!(args[0], Value::Str(_)) {
                    eval.meter.text(SCALAR)?;
                }
                or_undefined(to_string(&args[0]).map(Value::Str), &args[0])
            }
            Builtin::Compare => match (&args[0], &args[1]) {
                (Value::Undefined(origin), _) | (_, Value::Undefined(origin)) => Value::Undefined(*origin),
                (a, b) if !ops::have_order(a, b) => {
                    return Err(Error::runtime(format!(
                        "{} and {} have no order: compare two numbers or two strings",
                        a.type_name(),
                        b.type_name()
                    )));
                }
                (a, b) => match ops::order(a, b, &eval.meter)? {
                    Some(order) => Value::Int(order as i64),
                    None => Value::Undefined(here),
                },
            },
            Builtin::Print => {
                let text = join_args(args, eval)?;
                eval.print(&text)?;
                Value::Bool(true)
            }
            Builtin::Error => {
                let text = join_args(args, eval)?;
                eval.print(&text)?;
                return Err(Error::new(ErrorKind::Raised, text));
            }
        })
    }
}

/// The accounted length of a formatted number or boolean.
const SCALAR: usize = 24;

fn type_error(name: &str, wanted: &str, got: &Value) -> Error {
    Error::runtime(format!("`{name}` needs {wanted}, not {}", got.type_name()))
}

fn join_args(args: &[Value], eval: &mut Interpreter<'_>) -> Result<String, Error> {
    let mut text = String::new();
    for (at, arg) in args.iter().enumerate() {
        if let Value::Str(whole) = arg {
            eval.meter.read(whole.len())?;
            eval.meter.check_memory(whole.len())?;
        }
        // `show` bounds the output of non-string values.
        let part = display::show(arg);
        eval.meter.check_memory(text.len() + part.len() + 1)?;
        eval.meter.read(part.len())?;
        if at > 0 {
            text.push(' ');
        }
        text.push_str(&part);
    }
    Ok(text)
}

/// Implements `length`, which also defines `is empty`.
pub(crate) fn length(value: &Value) -> Result<Value, Error> {
    Ok(match value {
        Value::Undefined(origin) => Value::Undefined(*origin),
        Value::Str(s) => Value::Int(s.len() as i64),
        Value::List(list) => Value::Int(list.len() as i64),
        Value::Map(map) => Value::Int(map.len() as i64),
        other => {
            return Err(Error::runtime(format!(
                "{} has no length: expected a string, a list or a map",
                other.type_name()
            )));
        }
    })
}

fn range(args: &[Value], eval: &mut Interpreter<'_>) -> Result<Value, Error> {
    let mut numbers = Vec::with_capacity(3);
    for arg in args {
        match arg {
            Value::Int(i) => numbers.push(i128::from(*i)),
            Value::Undefined(origin) => return Ok(Value::Undefined(*origin)),
            other => return Err(type_error("range", "integers", other)),
        }
    }
    let (start, end, step) = match numbers[..] {
        [end] => (0, end, 1),
        [start, end] => (start, end, 1),
        [start, end, step] => (start, end, step),
        _ => return Err(Error::runtime("`range` takes 1 to 3 arguments")),
    };
    if step == 0 {
        return Err(Error::runtime("the step of `range` must not be zero"));
    }
    let distance = if step > 0 { end - start } else { start - end };
    let count = if distance <= 0 { 0 } else { (distance - 1) / step.abs() + 1 };
    let Ok(count) = usize::try_from(count) else {
        return Err(Error::runtime("the range is too long"));
    };
    eval.meter.items(count, size_of::<Value>())?;
    let items = (0..count as i128).map(|at| Value::Int((start + at * step) as i64)).collect();
    Ok(Value::List(List::owned(items)))
}
