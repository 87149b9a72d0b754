//! Functions that select and rearrange the elements of lists.

use super::call::{Call, Failure, Outcome, exactly, invalid, items, only, ordered, text};
use super::convert::{boolean, unified};
use super::decimal::natural;
use crate::node::{Node, Value};

pub(super) fn concat(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    if arguments.is_empty() {
        return Err(Failure::Misuse);
    }
    let lists: Vec<_> = arguments.into_iter().map(items).collect::<Outcome<_>>()?;
    Ok(call.plain(Value::List(lists.into_iter().flatten().collect())))
}

pub(super) fn flatten(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    fn add(items: Vec<Node>, flat: &mut Vec<Node>) {
        for item in items {
            match item.value {
                Value::List(items) | Value::Set(items) => add(items, flat),
                _ => flat.push(item),
            }
        }
    }
    let mut flat = Vec::new();
    add(items(only(arguments)?)?, &mut flat);
    Ok(call.plain(Value::List(flat)))
}

fn is_present(node: &Node) -> bool {
    !node.is_null() && !matches!(&node.value, Value::String(text) if text.is_empty())
}

fn into_string(node: Node) -> Outcome {
    Ok(Node { value: Value::String(text(&node)?), ..node })
}

pub(super) fn compact(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.list(
        items(only(arguments)?)?.into_iter().filter(is_present).map(into_string).collect::<Outcome<_>>()?,
    )
}

pub(super) fn coalesce(_: &mut Call, arguments: Vec<Node>) -> Outcome {
    unified(arguments)?.into_iter().find(is_present).ok_or_else(|| invalid("every argument is null or empty"))
}

pub(super) fn coalescelist(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let lists: Vec<_> =
        arguments.into_iter().filter(|list| !list.is_null()).map(ordered).collect::<Outcome<_>>()?;
    call.list(lists.into_iter().find(|list| !list.is_empty()).ok_or_else(|| invalid("every list is empty"))?)
}

pub(super) fn sort(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let mut list: Vec<_> = items(only(arguments)?)?.into_iter().map(into_string).collect::<Outcome<_>>()?;
    list.sort_by_cached_key(Node::to_text);
    call.list(list)
}

pub(super) fn reverse(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    call.list(items(only(arguments)?)?.into_iter().rev().collect())
}

pub(super) fn slice(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [list, start, end] = exactly(arguments)?;
    let (mut list, start, end) = (ordered(list)?, natural(&start)?, natural(&end)?);
    if end > list.len() {
        return Err(invalid("the end is beyond the list"));
    }
    if start > end {
        return Err(invalid("the start is after the end"));
    }
    call.list(list.drain(start..end).collect())
}

pub(super) fn chunklist(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [list, size] = exactly(arguments)?;
    let (list, size) = (unified(items(list)?)?, natural(&size)?);
    let chunks = list.chunks(if size == 0 { usize::MAX } else { size });
    let chunks = chunks.map(|chunk| call.list(chunk.to_vec())).collect::<Outcome<_>>()?;
    call.list(chunks)
}

pub(super) fn one(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let mut list = items(only(arguments)?)?;
    if list.len() > 1 {
        return Err(invalid("the list has more than one element"));
    }
    Ok(list.pop().unwrap_or_else(|| call.plain(Value::Null)))
}

fn booleans(arguments: Vec<Node>) -> Outcome<Vec<bool>> {
    items(only(arguments)?)?.iter().map(|item| Ok(!item.is_null() && boolean(item)?)).collect()
}

pub(super) fn alltrue(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    Ok(call.plain(Value::Bool(!booleans(arguments)?.contains(&false))))
}

pub(super) fn anytrue(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    Ok(call.plain(Value::Bool(booleans(arguments)?.contains(&true))))
}
