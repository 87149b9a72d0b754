//! `format` and `formatlist`.

mod number;
mod verb;

use unicode_segmentation::UnicodeSegmentation as _;

use self::verb::Verb;
use super::call::{Call, Failure, Outcome, invalid, text};
use super::convert::boolean;
use super::{decimal, json};
use crate::node::{NODE_BYTES, Node, Value};

pub(super) fn format(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let (template, values) = arguments.split_first().ok_or(Failure::Misuse)?;
    fill(call, &text(template)?, &values.iter().collect::<Vec<_>>())
}

pub(super) fn formatlist(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let (template, values) = arguments.split_first().ok_or(Failure::Misuse)?;
    let template = text(template)?;
    let mut lengths = values.iter().filter_map(Node::items).map(<[Node]>::len);
    let length = lengths.next().unwrap_or(1);
    if lengths.any(|other| other != length) {
        return Err(invalid("the lists have different lengths"));
    }
    let rows = (0..length).map(|index| {
        let row: Vec<_> =
            values.iter().map(|value| value.items().map_or(value, |items| &items[index])).collect();
        fill(call, &template, &row)
    });
    let rows = rows.collect::<Outcome<_>>()?;
    call.list(rows)
}

fn fill(call: &mut Call, mut template: &str, values: &[&Node]) -> Outcome {
    call.spend(NODE_BYTES + template.len() + values.len())?;
    let (mut output, mut position, mut used) = (String::new(), 0, 0);
    while let Some((before, after)) = template.split_once('%') {
        output += before;
        template = after;
        if let Some(rest) = template.strip_prefix('%') {
            output.push('%');
            template = rest;
            continue;
        }
        let verb = Verb::parse(&mut template)?;
        position = verb.position.unwrap_or(position + 1);
        used = used.max(position);
        let value = values.get(position - 1).ok_or_else(|| invalid("the format needs more values"))?;
        call.spend(value.bytes().saturating_add(verb.width).saturating_add(verb.precision.unwrap_or(0)))?;
        let piece = render(&verb, value).map_err(|failure| match failure {
            Failure::Misuse => {
                invalid(format!("value {position} is {}, which its verb cannot format", value.kind()))
            }
            Failure::Invalid(problem) => invalid(format!("value {position}: {problem}")),
            other => other,
        })?;
        call.append(&mut output, &piece)?;
    }
    if used < values.len() {
        return Err(invalid(format!("the format has no verb for value {}", used + 1)));
    }
    Ok(call.derived(Value::String(output + template)))
}

fn render(verb: &Verb<'_>, value: &Node) -> Outcome<String> {
    let shortened = || {
        let length = verb.precision.filter(|length| *length > 0).unwrap_or(usize::MAX);
        text(value).map(|text| text.graphemes(true).take(length).collect::<String>())
    };
    let text = match (verb.letter, &value.value) {
        ('v', Value::String(text)) if !verb.has('#') => text.clone(),
        ('v', Value::Number(_)) if !verb.has('#') => number::float(&Verb::GENERAL, &decimal::number(value)?),
        ('v', _) => json::encode(value),
        ('s', _) => shortened()?,
        ('q', _) => json::quote(&shortened()?),
        ('t', _) => return Ok(boolean(value)?.to_string()),
        ('b' | 'd' | 'o' | 'x' | 'X', _) => return Ok(number::integer(verb, &decimal::whole(value)?)),
        ('e' | 'E' | 'f' | 'g' | 'G', _) => return Ok(number::float(verb, &decimal::number(value)?)),
        _ => return Err(invalid("unknown verb (a percent sign is `%%`)")),
    };
    Ok(verb.pad(&text, if verb.has('0') { "0" } else { " " }))
}
