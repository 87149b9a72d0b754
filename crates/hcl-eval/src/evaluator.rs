//! Evaluates expressions.

use std::collections::{BTreeMap, HashMap};

use hcl_reader::{Body, Call, Expression, Kind, Loop, Operation, Operator, Output, Part, Step};

use crate::budget::Budget;
use crate::functions;
use crate::operators::binary;
use crate::value::{MAX_CHOICES, Map, Value};

/// The names and functions that one language adds.
pub trait Host {
    /// The budget of the whole analysis.
    fn budget(&mut self) -> &mut Budget;

    /// Evaluates `root.name`, such as `var.region`. `None` leaves it to [`Evaluator::globals`].
    fn reference(&mut self, _root: &str, _name: &str) -> Option<Value> {
        None
    }

    /// Evaluates a function for one combination of arguments. `None` leaves it to Terraform's pure functions.
    fn call(&mut self, _site: CallSite<'_>, _arguments: &[Value]) -> Option<Value> {
        None
    }

    /// Receives a value that has gone into an unknown result.
    fn escape(&mut self, _value: &Value) {}
}

impl Host for Budget {
    fn budget(&mut self) -> &mut Budget {
        self
    }
}

/// A call of a function.
#[derive(Debug, Clone, Copy)]
pub struct CallSite<'a> {
    /// The function's name.
    pub name: &'a str,
    /// The offset of the call in its text.
    pub offset: usize,
    /// Whether an enclosing `try` or `can` would catch an error.
    pub is_guarded: bool,
}

enum Local<'a> {
    /// Override files can define a name again.
    Pending(Vec<&'a Expression<'a>>),
    Evaluated(Value),
}

/// Evaluates the expressions of one scope.
pub struct Evaluator<'a, H> {
    /// The language.
    pub host: H,
    /// Top-level names. Any other is unknown.
    pub globals: HashMap<&'a str, Value>,
    locals: HashMap<&'a str, Local<'a>>,
    /// Loop variables, innermost last.
    bound: Vec<(&'a str, Value)>,
    is_guarded: bool,
}

/// Evaluates a body without variables to JSON, with null for what is unknown. A block and its label become maps.
pub fn constants(body: &Body<'_>) -> serde_json::Map<String, serde_json::Value> {
    let mut values = serde_json::Map::new();
    let mut evaluator = Evaluator::new(Budget::default());
    for attribute in &body.attributes {
        let value = attribute.value.to_json().unwrap_or_else(|_| evaluator.value(&attribute.value).to_json());
        values.insert(attribute.name.as_str().to_owned(), value);
    }
    for block in &body.blocks {
        let inner = constants(&block.body);
        let inner = match block.labels.first() {
            Some(label) => serde_json::Map::from_iter([(label.as_str().to_owned(), inner.into())]),
            None => inner,
        };
        values.insert(block.kind.as_str().to_owned(), inner.into());
    }
    values
}

impl<'a, H: Host> Evaluator<'a, H> {
    /// Creates a scope without names.
    pub fn new(host: H) -> Self {
        Self { host, globals: HashMap::new(), locals: HashMap::new(), bound: Vec::new(), is_guarded: false }
    }

    /// Defines the attributes of a file's `locals` blocks. Each is evaluated when it is first used.
    pub fn define_locals(&mut self, file: &'a Body<'a>) {
        let blocks = file.blocks.iter().filter(|block| block.kind.as_str() == "locals");
        for local in blocks.flat_map(|block| &block.body.attributes) {
            if let Local::Pending(all) =
                self.locals.entry(local.name.as_str()).or_insert(Local::Pending(Vec::new()))
            {
                all.push(&local.value);
            }
        }
    }

    /// Evaluates `local.NAME`.
    pub fn local(&mut self, name: &'a str) -> Value {
        self.host.budget().spend(name.len());
        // The placeholder breaks reference cycles.
        let expressions = match self.locals.get_mut(name) {
            Some(Local::Evaluated(value)) => return value.clone(),
            Some(local) => std::mem::replace(local, Local::Evaluated(Value::Unknown)),
            None => return Value::Unknown,
        };
        let Local::Pending(expressions) = expressions else { return Value::Unknown };
        let outer = (std::mem::take(&mut self.bound), std::mem::take(&mut self.is_guarded));
        let values = expressions.into_iter().map(|expression| self.value(expression)).collect();
        (self.bound, self.is_guarded) = outer;
        let value = self.union(values);
        self.locals.insert(name, Local::Evaluated(value.clone()));
        value
    }

    /// Calls `visit` for each possible element of `for_each`, with its `key` and `value` under `name`.
    pub fn for_each(
        &mut self,
        name: &'a str,
        collection: &'a Expression<'a>,
        mut visit: impl FnMut(&mut Self),
    ) {
        for (key, value) in self.operand(collection).possible_entries() {
            self.bound.push((name, Value::map([("key".into(), key), ("value".into(), value)].into())));
            visit(self);
            self.bound.pop();
        }
    }

    /// Evaluates a body's attributes, and the nested blocks that `keep` selects. Labelled blocks become maps keyed by label.
    pub fn body(&mut self, body: &'a Body<'a>, keep: fn(&str) -> bool) -> Map {
        let mut map: Map =
            body.attributes.iter().map(|it| (it.name.as_str().into(), self.value(&it.value))).collect();
        let mut labelled: BTreeMap<&str, Map> = BTreeMap::new();
        self.host.budget().depth += 1;
        for block in body.blocks.iter().filter(|block| keep(block.kind.as_str())) {
            let (kind, inner) = (block.kind.as_str(), Value::map(self.body(&block.body, keep)));
            match block.labels.first() {
                Some(label) => labelled.entry(kind).or_default().insert(label.as_str().into(), inner),
                None => map.insert(kind.into(), inner),
            };
        }
        self.host.budget().depth -= 1;
        map.extend(labelled.into_iter().map(|(kind, blocks)| (kind.into(), Value::map(blocks))));
        map
    }

    /// Evaluates an expression.
    pub fn value(&mut self, expression: &'a Expression<'a>) -> Value {
        if !self.host.budget().step() {
            return Value::Unknown;
        }
        self.host.budget().depth += 1;
        let value = match &expression.kind {
            Kind::Null => Value::Null,
            Kind::Bool(value) => Value::Bool(*value),
            Kind::Number(number) if self.host.budget().spend(expression.span.len()) => {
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
        self.host.budget().depth -= 1;
        value
    }

    /// Charges a value's weight to the budget. Returns an unknown value if the budget is exhausted.
    pub fn charged(&mut self, value: Value) -> Value {
        if self.host.budget().spend(value.weight()) { value } else { Value::Unknown }
    }

    /// Evaluates an expression whose result will be traversed.
    fn operand(&mut self, expression: &'a Expression<'a>) -> Value {
        let value = self.value(expression);
        self.charged(value)
    }

    fn escape(&mut self, value: &Value) {
        if self.host.budget().spend(value.weight()) {
            self.host.escape(value);
        }
    }

    fn union(&mut self, mut values: Vec<Value>) -> Value {
        if values.len() == 1 {
            return values.swap_remove(0);
        }
        if !self.host.budget().spend(values.iter().map(Value::weight).sum()) {
            return Value::Unknown;
        }
        if values.iter().map(|value| value.alternatives().len()).sum::<usize>() > MAX_CHOICES {
            values.iter().for_each(|value| self.escape(value));
        }
        Value::one_of(values)
    }

    /// Applies `operation` to each combination of alternatives. Where there are too many, a value is widened to one.
    fn distribute(
        &mut self,
        mut values: Vec<Value>,
        mut operation: impl FnMut(&mut Self, &[Value]) -> Value,
    ) -> Value {
        let mut count = 1;
        for value in &mut values {
            match value.alternatives().len() {
                1 => {}
                choices if count == 1 || count * choices <= MAX_CHOICES => count *= choices,
                _ => {
                    self.escape(value);
                    *value = Value::text(&value.pattern());
                }
            }
        }
        let mut results = Vec::new();
        for mut rest in 0..count {
            if !self.host.budget().spend(values.len()) {
                return Value::Unknown;
            }
            let choose = |value: &Value| {
                let choices = value.alternatives();
                let chosen = choices[rest % choices.len()].clone();
                rest /= choices.len();
                chosen
            };
            results.push(operation(self, &values.iter().map(choose).collect::<Vec<_>>()));
        }
        self.union(results)
    }

    fn variable(&mut self, name: &str) -> Value {
        self.host.budget().spend(name.len());
        let bound = self.bound.iter().rfind(|(bound, _)| *bound == name).map(|(_, value)| value);
        bound.or_else(|| self.globals.get(name)).cloned().unwrap_or(Value::Unknown)
    }

    fn map(&mut self, pairs: Vec<(Value, Value)>) -> Value {
        if pairs.iter().any(|(key, value)| *key == Value::Error || *value == Value::Error) {
            pairs.iter().for_each(|(_, value)| self.escape(value));
            return Value::Error;
        }
        let entries =
            pairs.iter().map(|(key, value)| Some((self.charged(key.clone()).known_text()?, value.clone())));
        match entries.collect::<Option<Map>>() {
            Some(map) => Value::map(map),
            None => self.open(pairs),
        }
    }

    fn open(&mut self, pairs: Vec<(Value, Value)>) -> Value {
        let (keys, values) = pairs.into_iter().unzip();
        Value::open(self.union(keys), self.union(values))
    }

    fn template(&mut self, parts: &'a [Part<'a>]) -> Value {
        let mut values = Vec::new();
        for part in parts {
            match part {
                Part::Text(text) | Part::Value(Expression { kind: Kind::String(text), .. }) => {
                    self.host.budget().step();
                    values.extend((!text.is_empty()).then(|| Value::text(text)));
                }
                Part::Value(expression) => values.push(self.operand(expression)),
            }
        }
        self.distribute(values, |this, values| {
            this.charged(match values {
                [only] => only.clone(),
                _ if values.contains(&Value::Error) || values.contains(&Value::Null) => Value::Error,
                _ => Value::concat(values.iter().map(Value::pattern)),
            })
        })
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
                        let both = vec![self.value(then), self.value(otherwise)];
                        if condition == Value::Error { condition } else { self.union(both) }
                    }
                }
            }
            Operation::Access { value, steps } => self.access(value, steps),
            Operation::For(header, output) => {
                let collection = self.operand(&header.collection);
                self.distribute(vec![collection], |this, one| this.repeat(&one[0], header, output))
            }
        }
    }

    fn access(&mut self, start: &'a Expression<'a>, steps: &'a [Step<'a>]) -> Value {
        let named = match (&start.kind, steps) {
            (Kind::Variable(root), _) if self.bound.iter().any(|(bound, _)| bound == root) => None,
            (Kind::Variable("local"), [Step::Attribute(name), rest @ ..]) if !self.locals.is_empty() => {
                Some((self.local(name), rest))
            }
            (Kind::Variable(root), [Step::Attribute(name), rest @ ..]) => {
                self.host.reference(root, name).map(|value| (value, rest))
            }
            _ => None,
        };
        let (mut value, steps) = named.unwrap_or_else(|| (self.value(start), steps));
        for step in steps {
            let key = match step {
                Step::Attribute(name) => self.charged(Value::text(name)),
                Step::Index(index) => self.operand(index),
                Step::Splat | Step::AttributeSplat => {
                    self.escape(&std::mem::replace(&mut value, Value::Unknown));
                    continue;
                }
            };
            value = self.distribute(vec![value, key], |this, pair| {
                if !pair[1].is_known() || matches!(pair[0], Value::Open(..)) {
                    this.escape(&pair[0]);
                }
                pair[0].index(&pair[1])
            });
        }
        value
    }

    fn repeat(&mut self, collection: &Value, header: &'a Loop<'a>, output: &'a Output<'a>) -> Value {
        if matches!(collection, Value::Error | Value::Null) {
            return Value::Error;
        }
        let mut is_exact = matches!(collection, Value::List(..) | Value::Set(..) | Value::Map(..));
        let (outer, mut pairs) = (self.bound.len(), Vec::new());
        for (key, element) in collection.possible_entries() {
            self.bound.extend(header.key.as_ref().map(|name| (name.as_str(), key)));
            self.bound.push((header.value.as_str(), element));
            let passes = header.filter.as_ref().map_or(Some(true), |filter| self.operand(filter).as_bool());
            is_exact &= passes.is_some();
            if passes != Some(false) {
                pairs.push(match output {
                    Output::List(value) | Output::Text(value) => (Value::Unknown, self.value(value)),
                    Output::Map { key, value, .. } => (self.value(key), self.value(value)),
                });
            }
            self.bound.truncate(outer);
        }
        let values = pairs.iter().map(|(_, value)| value);
        match output {
            Output::List(_) if is_exact => list(values.cloned().collect()),
            Output::Text(_) if is_exact => self.charged(Value::concat(values.map(Value::pattern))),
            Output::Map { grouped: false, .. } if is_exact => self.map(pairs),
            Output::List(_) | Output::Map { grouped: false, .. } => self.open(pairs),
            Output::Text(_) | Output::Map { grouped: true, .. } => {
                values.for_each(|value| self.escape(value));
                Value::Unknown
            }
        }
    }

    fn call(&mut self, call: &'a Call<'a>) -> Value {
        let name = call.name.as_str().trim_start_matches("core::");
        let site = CallSite { name, offset: call.name.span.start, is_guarded: self.is_guarded };
        self.is_guarded |= matches!(name, "try" | "can");
        let value = match (name, &call.arguments[..]) {
            ("try", choices) if !call.expands => self.first_success(choices),
            ("can", [argument]) => match self.operand(argument) {
                Value::Error => Value::Bool(false),
                value if value.is_known() => Value::Bool(true),
                _ => Value::Unknown,
            },
            _ => {
                let mut arguments: Vec<_> =
                    call.arguments.iter().map(|argument| self.value(argument)).collect();
                if let Some(last) = arguments.pop_if(|_| call.expands) {
                    let last = self.charged(last);
                    if last.as_list().is_none() {
                        self.escape(&last);
                    }
                    arguments.extend(last.as_list().unwrap_or(&[Value::Unknown]).iter().cloned());
                }
                self.distribute(arguments, |this, arguments| this.apply(site, arguments))
            }
        };
        self.is_guarded = site.is_guarded;
        value
    }

    fn apply(&mut self, site: CallSite<'_>, arguments: &[Value]) -> Value {
        if arguments.contains(&Value::Error) {
            return Value::Error;
        }
        if !self.host.budget().spend(functions::cost(site.name, arguments)) {
            return Value::Unknown;
        }
        if let Some(value) = self.host.call(site, arguments) {
            return self.charged(value);
        }
        // A path such as `join("/", [local.root, local.name])` has its alternatives inside the list.
        if let ("join", [separator, Value::List(items, _)]) = (site.name, arguments)
            && items.iter().any(|item| matches!(item, Value::OneOf(..)))
        {
            let join = |this: &mut Self, items: &[Value]| {
                this.apply(site, &[separator.clone(), list(items.to_vec())])
            };
            return self.distribute(items.to_vec(), join);
        }
        match functions::call(site.name, arguments, self.host.budget()) {
            Some(value) if value != Value::Unknown => self.charged(value),
            _ => {
                arguments.iter().for_each(|argument| self.escape(argument));
                Value::Unknown
            }
        }
    }

    /// Evaluates `try`. An unknown value may turn out to be an error, so later arguments count too.
    fn first_success(&mut self, choices: &'a [Expression<'a>]) -> Value {
        let mut results = Vec::new();
        for choice in choices {
            let value = self.value(choice);
            // A reference or a configuration cannot fail because of its unknown parts.
            let is_stored = match &choice.kind {
                Kind::Operation(operation) => matches!(**operation, Operation::Access { .. }),
                Kind::Call(call) => call.name.as_str() == "read_terragrunt_config",
                _ => false,
            };
            let may_fail =
                value.alternatives().iter().any(|value| matches!(value, Value::Unknown | Value::Error));
            results.extend(value.alternatives().iter().filter(|value| **value != Value::Error).cloned());
            if !may_fail && (is_stored || self.charged(value).is_known()) {
                break;
            }
        }
        self.union(results)
    }
}

fn list(items: Vec<Value>) -> Value {
    if items.contains(&Value::Error) { Value::Error } else { Value::list(items) }
}
