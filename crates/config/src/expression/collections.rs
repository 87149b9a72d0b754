//! Functions on lists, sets and maps, with the meaning that they have in Terraform.

use std::collections::{BTreeMap, HashSet};

use indexmap::IndexMap;

use crate::context::Span;
use crate::node::{Entry, NODE_BYTES, Node, Origin, Value};

/// A pure function. Both closures return `None` for arguments that do not fit `takes`.
pub(super) struct Function {
    pub(super) name: &'static str,
    pub(super) takes: &'static str,
    pub(super) example: &'static str,
    /// How many bytes the result may exceed the arguments by. It is checked before the result is built.
    pub(super) growth: fn(&[Node]) -> Option<usize>,
    pub(super) apply: fn(Vec<Node>, &Span) -> Option<Node>,
}

const fn function(
    name: &'static str,
    takes: &'static str,
    example: &'static str,
    apply: fn(Vec<Node>, &Span) -> Option<Node>,
) -> Function {
    Function { name, takes, example, growth: |_| Some(0), apply }
}

pub(super) const FUNCTIONS: [Function; 7] = [
    function("concat", "one or more lists", "concat([\"a\"], [\"b\"])", concat),
    function("flatten", "one list", "flatten([[\"a\"], [\"b\"]])", flatten),
    Function {
        growth: separators,
        ..function("join", "a separator and a list of strings", "join(\"-\", [\"a\", \"b\"])", join)
    },
    function("keys", "one map", "keys({ a = 1 })", keys),
    function("merge", "maps", "merge({ a = 1 }, { b = 2 })", merge),
    Function {
        growth: product_bytes,
        ..function("setproduct", "two or more lists or sets", "setproduct([\"a\"], [\"b\"])", setproduct)
    },
    function("toset", "one list of strings", "toset([\"a\", \"b\"])", toset),
];

fn only(arguments: Vec<Node>) -> Option<Node> {
    <[Node; 1]>::try_from(arguments).ok().map(|[node]| node)
}

fn into_items(node: Node) -> Option<Vec<Node>> {
    match node.value {
        Value::List(items) | Value::Set(items) => Some(items),
        _ => None,
    }
}

fn concat(arguments: Vec<Node>, span: &Span) -> Option<Node> {
    let lists: Vec<Vec<Node>> = arguments.into_iter().map(into_items).collect::<Option<_>>()?;
    (!lists.is_empty()).then(|| Node::computed(Value::List(lists.into_iter().flatten().collect()), span))
}

fn flatten(arguments: Vec<Node>, span: &Span) -> Option<Node> {
    fn add(items: Vec<Node>, flat: &mut Vec<Node>) {
        for item in items {
            match item.value {
                Value::List(items) | Value::Set(items) => add(items, flat),
                _ => flat.push(item),
            }
        }
    }
    let mut flat = Vec::new();
    add(into_items(only(arguments)?)?, &mut flat);
    Some(Node::computed(Value::List(flat), span))
}

fn separators(arguments: &[Node]) -> Option<usize> {
    let [separator, list] = arguments else { return None };
    Some(separator.to_text()?.len().saturating_mul(list.items()?.len()))
}

fn join(arguments: Vec<Node>, span: &Span) -> Option<Node> {
    let [separator, list] = arguments.as_slice() else { return None };
    let texts: Vec<String> = list.items()?.iter().map(Node::to_text).collect::<Option<_>>()?;
    let mut origin = separator.origin.clone();
    list.items()?.iter().for_each(|item| origin.add(&item.origin));
    Some(Node::string(texts.join(&separator.to_text()?), origin, span))
}

/// Sorted strings without duplicates.
fn sorted(texts: impl Iterator<Item = (String, Origin)>, span: &Span) -> Vec<Node> {
    let mut sorted: BTreeMap<String, Origin> = BTreeMap::new();
    texts.for_each(|(text, origin)| sorted.entry(text).or_default().add(&origin));
    sorted.into_iter().map(|(text, origin)| Node::string(text, origin, span)).collect()
}

fn keys(arguments: Vec<Node>, span: &Span) -> Option<Node> {
    let Value::Map(map) = only(arguments)?.value else { return None };
    let keys = map.into_entries().into_iter().map(|entry| (entry.key, entry.key_origin));
    Some(Node::computed(Value::List(sorted(keys, span)), span))
}

fn toset(arguments: Vec<Node>, span: &Span) -> Option<Node> {
    let texts = into_items(only(arguments)?)?.into_iter().map(|item| match item.value {
        Value::String(text) => Some((text, item.origin)),
        _ => None,
    });
    let texts: Vec<_> = texts.collect::<Option<_>>()?;
    Some(Node::computed(Value::Set(sorted(texts.into_iter(), span)), span))
}

fn merge(arguments: Vec<Node>, span: &Span) -> Option<Node> {
    let mut merged: IndexMap<String, Entry> = IndexMap::new();
    for argument in arguments {
        match argument.value {
            Value::Null => {}
            Value::Map(map) => {
                merged.extend(map.into_entries().into_iter().map(|entry| (entry.key.clone(), entry)))
            }
            _ => return None,
        }
    }
    Some(Node::computed(Value::Map(merged.into_values().collect::<Vec<_>>().into()), span))
}

fn product_bytes(arguments: &[Node]) -> Option<usize> {
    let lists: Vec<&[Node]> = arguments.iter().map(Node::items).collect::<Option<_>>()?;
    let count = lists.iter().fold(1_usize, |count, list| count.saturating_mul(list.len()));
    // Each element of a list appears in an equal share of the combinations.
    let bytes = |list: &&[Node]| {
        count.checked_div(list.len()).unwrap_or(0).saturating_mul(list.iter().map(Node::bytes).sum())
    };
    Some(lists.iter().map(bytes).fold(count.saturating_mul(NODE_BYTES), usize::saturating_add))
}

/// A list if all arguments are lists, and otherwise a set.
fn setproduct(arguments: Vec<Node>, span: &Span) -> Option<Node> {
    let is_set = arguments.iter().any(|argument| matches!(argument.value, Value::Set(_)));
    let mut lists: Vec<Vec<Node>> = arguments.into_iter().map(into_items).collect::<Option<_>>()?;
    if lists.len() < 2 {
        return None;
    }
    for list in lists.iter_mut().filter(|_| is_set) {
        let mut seen = HashSet::new();
        list.retain(|item| seen.insert(item.to_json()));
    }
    let count = lists.iter().fold(1_usize, |count, list| count.saturating_mul(list.len()));
    let combination = |number: usize| {
        let mut period = count;
        let items = lists.iter().map(|list| {
            period /= list.len();
            list[number / period % list.len()].clone()
        });
        Node::computed(Value::List(items.collect()), span)
    };
    let combinations = (0..count).map(combination).collect();
    Some(Node::computed(if is_set { Value::Set(combinations) } else { Value::List(combinations) }, span))
}
