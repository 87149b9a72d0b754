//! Evaluates the subset of Terraform expressions that state locations usually use. An unknown value is `null`.

use std::collections::BTreeMap;

use hcl_reader::{Body, Expression, Kind, Operation, Part, Step};
use serde_json::Value;

/// Bounds one evaluation, in bytes of intermediate values.
const BUDGET: usize = 4 << 20;
const MAX_DEPTH: usize = 64;

/// Values by name.
pub(crate) type Values = serde_json::Map<String, Value>;

#[derive(Debug, Clone)]
pub(crate) enum Expr {
    Literal(Value),
    Template(Vec<Expr>),
    Map(BTreeMap<String, Expr>),
    /// A name such as `var`, and the attributes or keys that follow it.
    Reference(Vec<Expr>),
    Merge(Vec<Expr>),
}

impl Expr {
    const UNKNOWN: Self = Self::Literal(Value::Null);

    fn text(text: &str) -> Self {
        Self::Literal(text.into())
    }

    fn of(expression: &Expression<'_>) -> Self {
        match &expression.kind {
            Kind::Template(parts) => {
                let parts = parts.iter().map(|part| match part {
                    Part::Text(text) => Self::text(text),
                    Part::Value(value) => Self::of(value),
                });
                Self::Template(parts.collect())
            }
            Kind::Map(entries) => {
                let entries =
                    entries.iter().filter_map(|e| Some((e.key.key().ok()?.into(), Self::of(&e.value))));
                Self::Map(entries.collect())
            }
            Kind::Variable(name) => Self::Reference(name.split('.').map(Self::text).collect()),
            Kind::Call(call) if call.name.as_str() == "merge" => {
                Self::Merge(call.arguments.iter().map(Self::of).collect())
            }
            Kind::Operation(operation) => {
                let Operation::Access { value, steps } = &**operation else { return Self::UNKNOWN };
                let Self::Reference(mut path) = Self::of(value) else { return Self::UNKNOWN };
                path.extend(steps.iter().map(|step| match step {
                    Step::Attribute(name) => Self::text(name),
                    Step::Index(index) => Self::of(index),
                    Step::AttributeSplat | Step::Splat => Self::UNKNOWN,
                }));
                Self::Reference(path)
            }
            _ => Self::Literal(expression.to_json().unwrap_or_default()),
        }
    }

    /// A body in the shape of HCL's JSON syntax: a nested block and its label are maps.
    pub(crate) fn of_body(body: &Body<'_>) -> Self {
        let attributes = body.attributes.iter().map(|one| (one.name.as_str().into(), Self::of(&one.value)));
        let blocks = body.blocks.iter().map(|block| {
            let mut inner = Self::of_body(&block.body);
            if let Some(label) = block.labels.first() {
                inner = Self::Map([(label.as_str().into(), inner)].into());
            }
            (block.kind.as_str().into(), inner)
        });
        Self::Map(attributes.chain(blocks).collect())
    }

    pub(crate) fn of_json(value: &Value) -> Self {
        match value {
            Value::Object(map) => Self::Map(map.iter().map(|(k, v)| (k.clone(), Self::of_json(v))).collect()),
            Value::Array(items) if matches!(items[..], [Value::Object(_)]) => Self::of_json(&items[0]),
            Value::String(text) if text.contains("${") => Self::UNKNOWN,
            _ => Self::Literal(value.clone()),
        }
    }

    /// The entries of a map, evaluated without variables.
    pub(crate) fn constants(&self) -> Values {
        match (Scope { variables: &Values::new(), locals: &BTreeMap::new(), workspace: None }).evaluate(self)
        {
            Value::Object(values) => values,
            _ => Values::new(),
        }
    }
}

/// The variables, locals and workspace name available to expressions.
pub(crate) struct Scope<'a> {
    pub(crate) variables: &'a Values,
    pub(crate) locals: &'a BTreeMap<String, Expr>,
    pub(crate) workspace: Option<&'a str>,
}

impl Scope<'_> {
    pub(crate) fn evaluate(&self, expr: &Expr) -> Value {
        self.value(expr, 0, &mut { BUDGET }).unwrap_or_default()
    }

    fn value(&self, expr: &Expr, depth: usize, budget: &mut usize) -> Option<Value> {
        *budget = budget.checked_sub(32).filter(|_| depth < MAX_DEPTH)?;
        let mut inner = |expr: &Expr| self.value(expr, depth + 1, budget);
        let mut texts = |parts: &[Expr]| -> Option<Vec<String>> {
            parts.iter().map(|part| Some(inner(part)?.as_str()?.to_owned())).collect()
        };
        let value = match expr {
            Expr::Literal(value) => value.clone(),
            Expr::Template(parts) => texts(parts)?.concat().into(),
            Expr::Map(entries) => {
                return Some(entries.iter().map(|(key, value)| (key.clone(), inner(value))).collect());
            }
            Expr::Merge(maps) => {
                let maps = maps.iter().map(|map| inner(map)?.as_object().cloned());
                maps.collect::<Option<Vec<_>>>()?.into_iter().flatten().collect()
            }
            Expr::Reference(path) => {
                let path = texts(path)?;
                let [kind, name, rest @ ..] = &path[..] else { return None };
                let start = match (kind.as_str(), name.as_str()) {
                    ("var", _) => self.variables.get(name)?,
                    ("local", _) => &inner(self.locals.get(name)?)?,
                    ("terraform" | "tofu", "workspace") => &self.workspace.into(),
                    ("path", "module" | "root") => &".".into(),
                    _ => return None,
                };
                rest.iter().try_fold(start, |value, key| value.get(key))?.clone()
            }
        };
        *budget = budget.saturating_sub(value.to_string().len());
        Some(value)
    }
}
