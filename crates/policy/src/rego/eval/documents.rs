//! References into values and into `data`, and the values of rules.

use std::collections::{BTreeMap, BTreeSet, btree_map::Entry};

use regorus::{Value, unstable::Span};

use super::{Context, Evaluator, Outcome, Stop, bound, error, frame::Frame};
use crate::rego::{
    program::{Clause, Definition, Kind, NodeId, Term},
    value::{child, entries, show},
};

/// Receives each value that a reference leads to.
type Found<'a> = &'a mut dyn FnMut(&mut Frame, &Value) -> Outcome;

/// The value of a partial rule while its definitions add to it.
enum Partial {
    Value(Value),
    Set(BTreeSet<Value>),
    Object(BTreeMap<Value, Partial>),
}

impl Partial {
    /// Merges `other` into `self`. Returns `false` on a conflict.
    fn merge(&mut self, other: Self) -> bool {
        match (self, other) {
            (Self::Value(own), Self::Value(other)) => *own == other,
            (Self::Set(own), Self::Set(other)) => {
                own.extend(other);
                true
            }
            (Self::Object(own), Self::Object(other)) => {
                other.into_iter().all(|(key, part)| match own.entry(key) {
                    Entry::Occupied(entry) => entry.into_mut().merge(part),
                    Entry::Vacant(entry) => {
                        entry.insert(part);
                        true
                    }
                })
            }
            _ => false,
        }
    }

    fn into_value(self) -> Value {
        match self {
            Self::Value(value) => value,
            Self::Set(members) => members.into(),
            Self::Object(fields) => fields
                .into_iter()
                .map(|(key, part)| (key, part.into_value()))
                .collect::<BTreeMap<_, _>>()
                .into(),
        }
    }
}

impl Evaluator<'_> {
    /// Follows a path into a value.
    pub(super) fn descend(
        &self,
        value: &Value,
        path: &[Term],
        frame: &mut Frame,
        found: Found<'_>,
    ) -> Outcome {
        let Some((key, rest)) = path.split_first() else { return found(frame, value) };
        if let Some(key) = frame.value(key) {
            return child(value, &key).map_or(Ok(()), |child| self.descend(child, rest, frame, found));
        }
        entries(value).try_for_each(|(name, child)| {
            self.check_deadline()?;
            frame.matching(key, &name, &mut |frame| self.descend(child, rest, frame, found))
        })
    }

    /// Follows a path through the rules at `node` and the stored `data`, and evaluates only the rules that it reaches.
    pub(super) fn lookup(
        &self,
        node: Option<NodeId>,
        data: Option<&Value>,
        path: &[Term],
        context: &Context,
        frame: &mut Frame,
        found: Found<'_>,
    ) -> Outcome {
        let node = node.filter(|node| !context.replaced.contains(node));
        if let Some(node) = node.filter(|node| path.is_empty() || self.program.nodes[*node].kind.is_some()) {
            let value = self.document(node, data, context)?;
            return value.map_or(Ok(()), |value| self.descend(&value, path, frame, found));
        }
        let Some((key, rest)) = path.split_first() else {
            return data.map_or(Ok(()), |data| found(frame, data));
        };
        let children = node.map(|node| &self.program.nodes[node].children);
        let mut follow = |name: &Value, frame: &mut Frame| {
            let node = children.and_then(|children| children.get(name)).copied();
            self.lookup(node, data.and_then(|data| stored(data, name)), rest, context, frame, found)
        };
        if let Some(name) = frame.value(key) {
            return follow(&name, frame);
        }
        let mut names: Vec<Value> = data.into_iter().flat_map(entries).map(|(name, _)| name).collect();
        let is_new = |name: &&Value| data.and_then(|data| child(data, name)).is_none();
        names.extend(children.into_iter().flat_map(BTreeMap::keys).filter(is_new).cloned());
        names.iter().try_for_each(|name| {
            self.check_deadline()?;
            frame.matching(key, name, &mut |frame| follow(name, frame))
        })
    }

    /// Evaluates the whole document at a node. `data` is the base document at the same path.
    pub(super) fn document(
        &self,
        id: NodeId,
        data: Option<&Value>,
        context: &Context,
    ) -> Outcome<Option<Value>> {
        if context.replaced.contains(&id) {
            return Ok(data.cloned());
        }
        if let Some(value) = context.cache.borrow().get(&id) {
            return Ok(value.clone());
        }
        let node = &self.program.nodes[id];
        let value = match node.kind {
            Some(Kind::Function(_)) => None,
            Some(Kind::Complete) => self.guarded(id, || self.single_value(id, &[], context))?,
            Some(Kind::Set | Kind::Object) => {
                self.guarded(id, || self.partial(id, context))?.map(Partial::into_value)
            }
            None => {
                let stored = data.into_iter().flat_map(entries);
                let mut fields: BTreeMap<_, _> = stored.map(|(key, value)| (key, value.clone())).collect();
                for (key, node) in &node.children {
                    let value = self.document(*node, data.and_then(|data| child(data, key)), context)?;
                    fields.extend(value.map(|value| (key.clone(), value)));
                }
                Some(fields.into())
            }
        };
        context.cache.borrow_mut().insert(id, value.clone());
        Ok(value)
    }

    /// Evaluates a rule or function, and reports an error if that is already in progress.
    pub(super) fn guarded<T>(&self, id: NodeId, evaluate: impl FnOnce() -> Outcome<T>) -> Outcome<T> {
        let node = &self.program.nodes[id];
        if self.active.borrow().contains(&id)
            && let Some(definition) = node.definitions.first().or(node.default.as_ref())
        {
            return Err(error(&definition.span, "recursion detected: the rule depends on itself"));
        }
        self.active.borrow_mut().push(id);
        let result = evaluate();
        self.active.borrow_mut().pop();
        result
    }

    /// The value of a complete rule, or of a function for these arguments.
    pub(super) fn single_value(
        &self,
        id: NodeId,
        args: &[Value],
        context: &Context,
    ) -> Outcome<Option<Value>> {
        let node = &self.program.nodes[id];
        let mut result = None;
        for definition in &node.definitions {
            self.add_value(definition, args, context, &mut result)?;
        }
        if let (None, Some(default)) = (&result, &node.default) {
            self.add_value(default, args, context, &mut result)?;
        }
        Ok(result)
    }

    fn add_value(
        &self,
        definition: &Definition,
        args: &[Value],
        context: &Context,
        result: &mut Option<Value>,
    ) -> Outcome {
        let (span, clauses) = (&definition.span, clauses(definition)?);
        if matches!((clauses, &*result), ([Clause { value: Term::Value(value), .. }], Some(known)) if value == known)
        {
            return Ok(());
        }
        for clause in clauses {
            let mut frame = Frame::new(clause.slots);
            if !clause.parameters.iter().zip(args).all(|(parameter, arg)| frame.bind(parameter, arg)) {
                continue;
            }
            let mut is_defined = false;
            let outcome = self.run(&clause.body, context, &mut frame, &mut |frame| {
                is_defined = true;
                let value = bound(&clause.value, frame, span)?;
                if *result.get_or_insert_with(|| value.clone()) != value {
                    return Err(error(span, "the rule produces more than one value"));
                }
                if matches!(clause.value, Term::Value(_)) { Err(Stop::Enough) } else { Ok(()) }
            });
            match outcome {
                Ok(()) if !is_defined => {}
                Ok(()) | Err(Stop::Enough) => break,
                Err(stop) => return Err(stop),
            }
        }
        Ok(())
    }

    /// Combines the partial rules at a node with the rules below it.
    fn partial(&self, id: NodeId, context: &Context) -> Outcome<Option<Partial>> {
        let node = &self.program.nodes[id];
        let mut whole = match node.kind {
            Some(Kind::Complete | Kind::Function(_)) => {
                return Ok(self.document(id, None, context)?.map(Partial::Value));
            }
            Some(Kind::Set) => Partial::Set(BTreeSet::new()),
            Some(Kind::Object) | None => {
                let mut fields = BTreeMap::new();
                for (key, child) in &node.children {
                    let is_empty =
                        |part: &Partial| matches!(part, Partial::Object(fields) if fields.is_empty());
                    let part = self.partial(*child, context)?.filter(|part| !is_empty(part));
                    fields.extend(part.map(|part| (key.clone(), part)));
                }
                Partial::Object(fields)
            }
        };
        for definition in &node.definitions {
            let span = &definition.span;
            for clause in clauses(definition)? {
                self.run(&clause.body, context, &mut Frame::new(clause.slots), &mut |frame| match whole
                    .merge(part(clause, definition.is_member, frame, span)?)
                {
                    true => Ok(()),
                    false => Err(error(span, "the rule produces more than one value for a key")),
                })?;
            }
        }
        Ok(Some(whole))
    }
}

fn clauses(definition: &Definition) -> Outcome<&[Clause]> {
    definition.clauses.as_deref().map_err(|message| Stop::Error(message.clone()))
}

/// Returns the contribution of one solution of a clause to its partial rule.
fn part(clause: &Clause, is_member: bool, frame: &Frame, span: &Span) -> Outcome<Partial> {
    let value = bound(&clause.value, frame, span)?;
    let leaf = if is_member { Partial::Set([value].into()) } else { Partial::Value(value) };
    clause
        .keys
        .iter()
        .try_rfold(leaf, |part, key| Ok(Partial::Object([(bound(key, frame, span)?, part)].into())))
}

/// A child of stored data. OPA addresses its store by strings, so `1` and `"1"` are the same key.
fn stored<'v>(data: &'v Value, key: &Value) -> Option<&'v Value> {
    child(data, key).or_else(|| match (data, key) {
        (Value::Object(fields), Value::Number(_)) => fields.get(&show(key).into()),
        (Value::Array(items), Value::String(index)) => items.get(index.parse().ok()?),
        _ => None,
    })
}
