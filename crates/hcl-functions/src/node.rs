//! Evaluated values with their source spans.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap};
use std::ops::Deref;
use std::path::PathBuf;
use std::rc::Rc;

use hcl_reader::Span;

/// The memory that a node is assumed to take, without its text.
pub const NODE_BYTES: usize = 64;

/// A value and its source span.
#[derive(Debug, Clone)]
pub struct Node {
    /// Where the value is written.
    pub span: Span,
    /// The value itself.
    pub value: Value,
    /// Whether the value is a literal. Diagnostics must not quote computed values, which may come from the environment
    /// or a file.
    pub literal: bool,
    /// Only primitive values have an origin. The elements of a collection have their own.
    pub origin: Origin,
}

/// Whether a value contains text from `env` or `file`, which may be a secret, and the files that it came from.
#[derive(Debug, Clone, Default)]
pub struct Origin {
    is_secret: bool,
    /// Retained by `nonsensitive`, so that a file that also feeds a sensitive attribute stays hidden from runs.
    files: Option<Rc<BTreeSet<PathBuf>>>,
}

impl Origin {
    /// The origin of text from the environment, or from this file.
    pub fn external(file: Option<PathBuf>) -> Self {
        Self { is_secret: true, files: file.map(|file| Rc::new([file].into())) }
    }

    /// Whether the value may contain a secret.
    pub const fn is_secret(&self) -> bool {
        self.is_secret
    }

    /// The files that the value came from.
    pub fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.files.iter().flat_map(|files| files.iter())
    }

    /// Adds the origins of a value, its keys and its elements.
    pub fn add_nested(&mut self, node: &Node) {
        self.add(&node.origin);
        node.items().unwrap_or_default().iter().for_each(|item| self.add_nested(item));
        let Value::Map(map) = &node.value else { return };
        for entry in map.iter() {
            self.add(&entry.key_origin);
            self.add_nested(&entry.value);
        }
    }

    /// Adds another origin.
    pub fn add(&mut self, other: &Self) {
        self.is_secret |= other.is_secret;
        match (&mut self.files, &other.files) {
            (_, None) => {}
            (None, other) => self.files.clone_from(other),
            (Some(files), Some(other)) if Rc::ptr_eq(files, other) => {}
            (Some(files), Some(other)) => Rc::make_mut(files).extend(other.iter().cloned()),
        }
    }
}

/// An evaluated value.
#[derive(Debug, Clone)]
pub enum Value {
    /// `null`.
    Null,
    /// A boolean.
    Bool(bool),
    /// A number, without loss of precision.
    Number(serde_json::Number),
    /// A string.
    String(String),
    /// A list or tuple.
    List(Vec<Node>),
    /// Distinct elements. A set has no indexes, so `for` uses each element as its own key.
    Set(Vec<Node>),
    /// A map or object.
    Map(Map),
    /// Evaluation failed and the error was reported. Decoders do not report it again.
    Invalid,
}

/// An entry of a map.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The key.
    pub key: String,
    /// Where the key is written.
    pub key_span: Span,
    /// Whether the key may contain a secret.
    pub key_origin: Origin,
    /// The value.
    pub value: Node,
}

/// A map with unique keys, in source order.
#[derive(Debug, Clone, Default)]
pub struct Map {
    entries: Vec<Entry>,
    /// Built by the first lookup in a large map, so that a lookup for each workspace takes linear time in total.
    index: OnceCell<Rc<HashMap<String, usize>>>,
}

impl Map {
    /// Looks up a key.
    pub fn find(&self, key: &str) -> Option<&Node> {
        if self.entries.len() <= 16 {
            return self.entries.iter().find(|entry| entry.key == key).map(|entry| &entry.value);
        }
        let keys = self.entries.iter().map(|entry| entry.key.clone());
        let index = self.index.get_or_init(|| Rc::new(keys.zip(0..).collect()));
        self.entries.get(*index.get(key)?).map(|entry| &entry.value)
    }

    /// The keys with their mutable values.
    pub fn pairs_mut(&mut self) -> impl Iterator<Item = (&str, &mut Node)> {
        self.entries.iter_mut().map(|entry| (entry.key.as_str(), &mut entry.value))
    }

    /// The entries, in source order.
    pub fn into_entries(self) -> Vec<Entry> {
        self.entries
    }
}

impl From<Vec<Entry>> for Map {
    fn from(entries: Vec<Entry>) -> Self {
        Self { entries, index: OnceCell::new() }
    }
}

impl Deref for Map {
    type Target = [Entry];

    fn deref(&self) -> &[Entry] {
        &self.entries
    }
}

impl Node {
    /// A computed value without secrets.
    pub fn computed(value: Value, span: &Span) -> Self {
        Self { span: span.clone(), value, literal: false, origin: Origin::default() }
    }

    /// A computed string with this origin.
    pub fn string(text: String, origin: Origin, span: &Span) -> Self {
        Self { origin, ..Self::computed(Value::String(text), span) }
    }

    /// A map with fixed keys, such as `each`.
    pub fn object<const N: usize>(fields: [(&str, Self); N], span: &Span) -> Self {
        let entries = fields.map(|(key, value)| Entry {
            key: key.to_owned(),
            key_span: span.clone(),
            key_origin: Origin::default(),
            value,
        });
        Self::computed(Value::Map(Vec::from(entries).into()), span)
    }

    /// The elements of a list or a set.
    pub fn items(&self) -> Option<&[Self]> {
        match &self.value {
            Value::List(items) | Value::Set(items) => Some(items),
            _ => None,
        }
    }

    /// Marks the value as computed, and gives every nested value this node's span.
    pub fn mark_computed(&mut self) {
        self.literal = false;
        let mark = |node: &mut Self| {
            node.span = self.span.clone();
            node.mark_computed();
        };
        match &mut self.value {
            Value::List(items) | Value::Set(items) => items.iter_mut().for_each(mark),
            Value::Map(map) => map.entries.iter_mut().for_each(|entry| {
                entry.key_span = self.span.clone();
                mark(&mut entry.value);
            }),
            _ => {}
        }
    }

    /// Declares that the value, its keys and its elements are not secret.
    pub fn mark_nonsensitive(&mut self) {
        self.origin.is_secret = false;
        match &mut self.value {
            Value::List(items) | Value::Set(items) => items.iter_mut().for_each(Self::mark_nonsensitive),
            Value::Map(map) => map.entries.iter_mut().for_each(|entry| {
                entry.key_origin.is_secret = false;
                entry.value.mark_nonsensitive();
            }),
            _ => {}
        }
    }

    /// Estimates the node's memory use.
    pub fn bytes(&self) -> usize {
        NODE_BYTES
            + match &self.value {
                Value::String(text) => text.len(),
                Value::List(items) | Value::Set(items) => items.iter().map(Self::bytes).sum(),
                Value::Map(entries) => {
                    entries.iter().map(|entry| entry.key.len() + entry.value.bytes()).sum()
                }
                _ => 0,
            }
    }

    /// Returns the nesting depth of lists and maps.
    pub fn depth(&self) -> usize {
        match &self.value {
            Value::List(items) | Value::Set(items) => 1 + items.iter().map(Self::depth).max().unwrap_or(0),
            Value::Map(entries) => 1 + entries.iter().map(|entry| entry.value.depth()).max().unwrap_or(0),
            _ => 0,
        }
    }

    /// Converts a string, number or boolean to a string, as Terraform does.
    pub fn to_text(&self) -> Option<String> {
        match &self.value {
            Value::String(text) => Some(text.clone()),
            Value::Bool(value) => Some(value.to_string()),
            // `f64` is displayed without an exponent.
            Value::Number(number) if number.is_f64() => number.as_f64().map(|float| float.to_string()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        }
    }

    /// Describes the value's type for error messages.
    pub fn kind(&self) -> &'static str {
        match self.value {
            Value::Null => "null",
            Value::Bool(_) => "true or false",
            Value::Number(_) => "a number",
            Value::String(_) => "a string",
            Value::List(_) => "a list",
            Value::Set(_) => "a set",
            Value::Map(_) => "a map",
            Value::Invalid => "nothing",
        }
    }

    /// Whether the value is null.
    pub fn is_null(&self) -> bool {
        matches!(self.value, Value::Null)
    }

    /// Whether evaluation failed.
    pub fn is_invalid(&self) -> bool {
        matches!(self.value, Value::Invalid)
    }

    /// Converts the value to JSON. Returns `None` if any part is invalid.
    pub fn to_json(&self) -> Option<serde_json::Value> {
        Some(match &self.value {
            Value::Null => serde_json::Value::Null,
            Value::Bool(value) => (*value).into(),
            Value::Number(number) => serde_json::Value::Number(number.clone()),
            Value::String(value) => value.clone().into(),
            Value::List(nodes) | Value::Set(nodes) => {
                nodes.iter().map(Self::to_json).collect::<Option<Vec<_>>>()?.into()
            }
            Value::Map(entries) => serde_json::Value::Object(
                entries
                    .iter()
                    .map(|entry| Some((entry.key.clone(), entry.value.to_json()?)))
                    .collect::<Option<_>>()?,
            ),
            Value::Invalid => return None,
        })
    }
}
