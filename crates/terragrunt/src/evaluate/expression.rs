//! Evaluates expressions. Where the outcome is unknown, every branch is visited for the files that it reads.

use hcl_reader::{Call, Expression, Kind, Loop, Operation, Operator, Output, Part, Step};

use super::scope::{Local, Scope};
use crate::functions;
use crate::value::{Map, Value};

impl<'a> Scope<'a, '_> {
    pub(super) fn value(&mut self, expression: &'a Expression<'a>) -> Value {
        if !self.reader.step() {
            return Value::Unknown;
        }
        self.reader.depth += 1;
        let value = match &expression.kind {
            Kind::Null => Value::Null,
            Kind::Bool(value) => Value::Bool(*value),
            Kind::Number(number) if self.reader.report.spend(expression.span.len()) => {
                number.exact().and_then(|number| number.as_i64()).map_or(Value::Unknown, Value::Integer)
            }
            Kind::Number(_) | Kind::Computed(_) => Value::Unknown,
            Kind::String(text) => self.charged(Value::text(text)),
            Kind::List(items) => list(items.iter().map(|item| self.value(item)).collect()),
            Kind::Map(entries) => {
                let pairs =
                    entries.iter().map(|entry| (self.value(&entry.key), self.value(&entry.value))).collect();
                self.map(pairs)
            }
            Kind::Template(parts) => self.template(parts),
            Kind::Variable(name) => self.variable(name),
            Kind::Call(call) => self.call(call),
            Kind::Operation(operation) => self.operation(operation),
        };
        self.reader.depth -= 1;
        value
    }

    /// Evaluates an expression whose result will be traversed.
    fn operand(&mut self, expression: &'a Expression<'a>) -> Value {
        let value = self.value(expression);
        self.charged(value)
    }

    fn variable(&mut self, name: &str) -> Value {
        self.reader.report.spend(name.len());
        let bound = self.bound.iter().rfind(|(bound, _)| *bound == name).map(|(_, value)| value);
        bound.or_else(|| self.globals.get(name)).cloned().unwrap_or(Value::Unknown)
    }

    pub(super) fn local(&mut self, name: &'a str) -> Value {
        self.reader.report.spend(name.len());
        let expression = match self.locals.get(name) {
            Some(Local::Pending(expression)) => *expression,
            Some(Local::Evaluated(value)) => return value.clone(),
            None => return Value::Error,
        };
        // This placeholder breaks reference cycles.
        self.locals.insert(name, Local::Evaluated(Value::Unknown));
        let bound = std::mem::take(&mut self.bound);
        let value = self.value(expression);
        self.bound = bound;
        self.locals.insert(name, Local::Evaluated(value.clone()));
        value
    }

    fn map(&mut self, pairs: Vec<(Value, Value)>) -> Value {
        let fails = pairs.iter().any(|(key, value)| *key == Value::Error || *value == Value::Error);
        let entries =
            pairs.iter().map(|(key, value)| Some((self.charged(key.clone()).known_text()?, value.clone())));
        if let Some(map) = entries.collect::<Option<Map>>().filter(|_| !fails) {
            return Value::map(map);
        }
        pairs.iter().for_each(|(_, value)| self.record_paths(value));
        if fails { Value::Error } else { Value::Unknown }
    }

    fn template(&mut self, parts: &'a [Part<'a>]) -> Value {
        let mut values = Vec::new();
        for part in parts {
            match part {
                Part::Text(text) | Part::Value(Expression { kind: Kind::String(text), .. }) => {
                    self.reader.step();
                    values.extend((!text.is_empty()).then(|| Value::text(text)));
                }
                Part::Value(expression) => values.push(self.operand(expression)),
            }
        }
        self.charged(match values.as_slice() {
            [only] => only.clone(),
            _ if values.contains(&Value::Error) || values.contains(&Value::Null) => Value::Error,
            _ => Value::interpolate(&values),
        })
    }

    fn either(&mut self, left: &Value, right: &Value) -> Value {
        let both = self.charged(left.clone()).or(&self.charged(right.clone()));
        if !matches!(both, Value::OneOf(_)) {
            self.record_paths(left);
            self.record_paths(right);
        }
        both
    }

    fn operation(&mut self, operation: &'a Operation<'a>) -> Value {
        match operation {
            Operation::Not(operand) => match self.operand(operand) {
                Value::Error => Value::Error,
                value => value.as_bool().map_or(Value::Unknown, |value| Value::Bool(!value)),
            },
            Operation::Negate(operand) => {
                binary(&Value::Integer(0), Operator::Arithmetic('-'), &self.operand(operand))
            }
            Operation::Binary { first, rest } => {
                let first = self.operand(first);
                rest.iter()
                    .fold(first, |left, (operator, right)| binary(&left, *operator, &self.operand(right)))
            }
            Operation::Conditional { condition, then, otherwise } => {
                let condition = self.operand(condition);
                match condition.as_bool() {
                    Some(holds) => self.value(if holds { then } else { otherwise }),
                    None => {
                        let (then, otherwise) = (self.value(then), self.value(otherwise));
                        if condition == Value::Error { condition } else { self.either(&then, &otherwise) }
                    }
                }
            }
            Operation::Access { value, steps } => self.access(value, steps),
            Operation::For(header, output) => self.repeat(header, output),
        }
    }

    fn access(&mut self, start: &'a Expression<'a>, steps: &'a [Step<'a>]) -> Value {
        let (mut value, steps) = match (&start.kind, steps) {
            (Kind::Variable("local"), [Step::Attribute(name), rest @ ..]) if !self.locals.is_empty() => {
                (self.local(name), rest)
            }
            _ => (self.value(start), steps),
        };
        for step in steps {
            let key = match step {
                Step::Attribute(name) => self.charged(Value::text(name)),
                Step::Index(index) => self.operand(index),
                Step::Splat | Step::AttributeSplat => Value::Unknown,
            };
            if key.is_known() || key == Value::Error || value == Value::Error {
                value = value.index(&key);
            } else {
                self.record_paths(&std::mem::replace(&mut value, Value::Unknown));
            }
        }
        value
    }

    fn repeat(&mut self, header: &'a Loop<'a>, output: &'a Output<'a>) -> Value {
        let collection = self.operand(&header.collection);
        let elements: Vec<_> = match &collection {
            Value::Error => return Value::Error,
            Value::List(items, _) => (0..).map(Value::Integer).zip(items.iter().cloned()).collect(),
            Value::Map(map, _) => {
                map.iter().map(|(key, value)| (Value::Text(key.clone()), value.clone())).collect()
            }
            other => other.possible_items().into_iter().map(|item| (item.clone(), item)).collect(),
        };
        let mut is_exact = matches!(collection, Value::List(..) | Value::Set(..) | Value::Map(..));
        let (outer, mut pairs) = (self.bound.len(), Vec::new());
        for (key, element) in elements {
            self.bound.extend(header.key.as_ref().map(|name| (name.as_str(), key)));
            self.bound.push((header.value.as_str(), element));
            let passes = header.filter.as_ref().map_or(Some(true), |filter| self.operand(filter).as_bool());
            is_exact &= passes.is_some();
            if passes != Some(false) {
                pairs.push(match output {
                    Output::List(value) | Output::Text(value) => (Value::Null, self.value(value)),
                    Output::Map { key, value, .. } => (self.value(key), self.value(value)),
                });
            }
            self.bound.truncate(outer);
        }
        let values = pairs.iter().map(|(_, value)| value);
        match (output, pairs.as_slice()) {
            (Output::List(_), _) if is_exact => list(values.cloned().collect()),
            (Output::Text(_), _) if is_exact => self.charged(Value::concat(values.map(Value::pattern))),
            (Output::Map { grouped: false, .. }, _) if is_exact => self.map(pairs),
            (Output::List(_), [(_, Value::Text(form))]) => Value::Matches(form.clone()),
            _ => {
                values.for_each(|value| self.record_paths(value));
                Value::Unknown
            }
        }
    }

    fn call(&mut self, call: &'a Call<'a>) -> Value {
        let name = call.name.as_str();
        if name == "try" && !call.expands {
            return self.first_success(&call.arguments);
        }
        let mut arguments: Vec<_> = call.arguments.iter().map(|argument| self.value(argument)).collect();
        if arguments.contains(&Value::Error) {
            return if name == "can" { Value::Bool(false) } else { Value::Error };
        }
        if let Some(last) = arguments.pop_if(|_| call.expands) {
            arguments.extend(self.charged(last).as_list().unwrap_or(&[Value::Unknown]).iter().cloned());
        }
        if !self.reader.report.spend(functions::cost(name, &arguments)) {
            return Value::Unknown;
        }
        match self.builtin(name, &arguments).or_else(|| functions::call(name, &arguments)) {
            Some(value) => self.charged(value),
            None => {
                arguments.iter().for_each(|argument| self.record_paths(argument));
                Value::Unknown
            }
        }
    }

    /// Evaluates `try`. An unknown value may turn out to be an error, so later arguments count too.
    fn first_success(&mut self, choices: &'a [Expression<'a>]) -> Value {
        let mut result = Value::Error;
        for choice in choices {
            let value = self.value(choice);
            // A reference or a configuration cannot fail because of its unknown parts.
            let is_stored = match &choice.kind {
                Kind::Operation(operation) => matches!(**operation, Operation::Access { .. }),
                Kind::Call(call) => call.name.as_str() == "read_terragrunt_config",
                _ => false,
            };
            let succeeds = match value {
                Value::Error => continue,
                Value::Unknown => false,
                _ => is_stored || self.charged(value.clone()).is_known(),
            };
            result = if result == Value::Error { value } else { self.either(&result, &value) };
            if succeeds {
                break;
            }
        }
        result
    }
}

fn list(items: Vec<Value>) -> Value {
    if items.contains(&Value::Error) { Value::Error } else { Value::list(items) }
}

fn binary(left: &Value, operator: Operator, right: &Value) -> Value {
    let integers = left.as_integer().zip(right.as_integer());
    let truth = match operator {
        Operator::Or | Operator::And => {
            let (decisive, sides) = (operator == Operator::Or, [left.as_bool(), right.as_bool()]);
            if sides.contains(&Some(decisive)) { Some(decisive) } else { sides[0].and(sides[1]) }
        }
        _ if *left == Value::Error || *right == Value::Error => return Value::Error,
        Operator::Equal | Operator::NotEqual => {
            (left.is_known() && right.is_known()).then(|| (left == right) == (operator == Operator::Equal))
        }
        Operator::Less => integers.map(|(left, right)| left < right),
        Operator::LessOrEqual => integers.map(|(left, right)| left <= right),
        Operator::Greater => integers.map(|(left, right)| left > right),
        Operator::GreaterOrEqual => integers.map(|(left, right)| left >= right),
        Operator::Arithmetic(sign) => {
            let result = integers.and_then(|(left, right)| match sign {
                '+' => left.checked_add(right),
                '-' => left.checked_sub(right),
                '*' => left.checked_mul(right),
                '%' => left.checked_rem(right),
                _ => left.checked_div(right).filter(|quotient| quotient * right == left),
            });
            return result.map_or(Value::Unknown, Value::Integer);
        }
    };
    truth.map_or(Value::Unknown, Value::Bool)
}
