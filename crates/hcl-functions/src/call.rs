//! One call of a function: its arguments, its cost and its failures.

use hcl_reader::{MAX_DEPTH, Span};

use crate::node::{Entry, NODE_BYTES, Node, Origin, Value};

/// An error from a function call. Messages never quote an argument, which may be a secret.
pub enum Failure {
    /// The number or the types of the arguments are wrong.
    Misuse,
    /// An argument has an invalid value.
    Invalid(String),
    /// A call that Terraform may accept, so `try` must not catch the error. Holds the problem and the fix.
    Unsupported(String, &'static str),
    /// The call spent more than its budget.
    OverBudget,
}

/// The result of a call.
pub type Outcome<T = Node> = Result<T, Failure>;

pub(super) fn invalid(problem: impl Into<String>) -> Failure {
    Failure::Invalid(problem.into())
}

pub(super) fn check_depth(depth: usize) -> Outcome<()> {
    if depth > MAX_DEPTH {
        let problem = format!("the value is nested more than {MAX_DEPTH} levels deep");
        return Err(Failure::Unsupported(problem, "use fewer levels"));
    }
    Ok(())
}

/// Creates the values of a result within a budget.
pub struct Call {
    span: Span,
    origin: Origin,
    budget: usize,
    spent: usize,
}

impl Call {
    /// Starts a call that may create `budget` bytes.
    pub fn new(arguments: &[Node], span: &Span, budget: usize) -> Self {
        let mut origin = Origin::default();
        arguments.iter().for_each(|argument| origin.add_nested(argument));
        Self { span: span.clone(), origin, budget, spent: 0 }
    }

    /// The bytes that the call has created.
    pub const fn spent(&self) -> usize {
        self.spent
    }

    pub(super) fn spend(&mut self, bytes: usize) -> Outcome<()> {
        self.spent = self.spent.saturating_add(bytes);
        if self.spent > self.budget { Err(Failure::OverBudget) } else { Ok(()) }
    }

    pub(super) fn append(&mut self, text: &mut String, piece: &str) -> Outcome<()> {
        self.spend(piece.len()).map(|()| text.push_str(piece))
    }

    /// Creates a value that does not inherit the arguments' origins, such as a collection or a comparison result.
    pub(super) fn plain(&self, value: Value) -> Node {
        Node::computed(value, &self.span)
    }

    /// Creates a primitive value that inherits the arguments' origins. The caller charges the budget.
    pub(super) fn derived(&self, value: Value) -> Node {
        Node { origin: self.origin.clone(), ..self.plain(value) }
    }

    pub(super) fn scalar(&mut self, value: Value) -> Outcome {
        let node = self.derived(value);
        self.spend(node.bytes()).map(|()| node)
    }

    pub(super) fn string(&mut self, text: impl Into<String>) -> Outcome {
        self.scalar(Value::String(text.into()))
    }

    pub(super) fn list(&mut self, items: Vec<Node>) -> Outcome {
        self.spend(NODE_BYTES).map(|()| self.plain(Value::List(items)))
    }

    /// A map whose keys are distinct, and derived from the arguments.
    pub(super) fn map(&mut self, pairs: impl IntoIterator<Item = (String, Node)>) -> Outcome {
        let entries = pairs.into_iter().map(|(key, value)| self.entry(key, self.origin.clone(), value));
        let entries: Vec<_> = entries.collect();
        self.spend(NODE_BYTES + entries.iter().map(|entry| entry.key.len()).sum::<usize>())?;
        Ok(self.plain(Value::Map(entries.into())))
    }

    pub(super) fn entry(&self, key: String, key_origin: Origin, value: Node) -> Entry {
        Entry { key, key_span: self.span.clone(), key_origin, value }
    }
}

pub(super) fn exactly<T, const N: usize>(arguments: Vec<T>) -> Outcome<[T; N]> {
    arguments.try_into().map_err(|_| Failure::Misuse)
}

pub(super) fn only(arguments: Vec<Node>) -> Outcome {
    exactly(arguments).map(|[node]| node)
}

pub(super) fn text(node: &Node) -> Outcome<String> {
    node.to_text().ok_or(Failure::Misuse)
}

pub(super) fn texts<const N: usize>(arguments: Vec<Node>) -> Outcome<[String; N]> {
    exactly(arguments.iter().map(text).collect::<Outcome<_>>()?)
}

/// The elements of a list or a set.
pub(super) fn items(node: Node) -> Outcome<Vec<Node>> {
    match node.value {
        Value::List(items) | Value::Set(items) => Ok(items),
        _ => Err(Failure::Misuse),
    }
}

/// The elements of a list.
pub(super) fn ordered(node: Node) -> Outcome<Vec<Node>> {
    match node.value {
        Value::List(items) => Ok(items),
        Value::Set(_) => Err(invalid("a set has no indexes, so it needs `tolist`")),
        _ => Err(Failure::Misuse),
    }
}
