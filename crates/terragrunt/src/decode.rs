//! Converts JSON, YAML and variable files to values. `None` means that the result is unknown.

use std::collections::HashMap;

use granit_parser::{Event, Options, Parser, ScalarStyle, StrInput};
use serde_json::Value as Json;

use crate::value::{Map, Value};

const MAX_YAML_DEPTH: usize = 32;
/// The maximum number of entries that YAML merge keys may copy, per byte of input.
const MERGES_PER_BYTE: usize = 2;

pub(crate) fn from_json(json: &Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Bool(*value),
        Json::Number(number) => number.as_i64().map_or(Value::Unknown, Value::Integer),
        Json::String(text) => Value::text(text),
        Json::Array(items) => Value::list(items.iter().map(from_json)),
        Json::Object(members) => {
            Value::map(members.iter().map(|(key, value)| (key.as_str().into(), from_json(value))).collect())
        }
    }
}

/// The result of `read_tfvars_file`, which is JSON text.
pub(crate) fn tfvars(text: &str) -> Option<Value> {
    let attributes = hcl_reader::parse(text, text.len()).ok()?.body.attributes;
    let members = attributes.iter().map(|it| Some((it.name.as_str().to_owned(), it.value.to_json().ok()?)));
    Some(Value::text(&Json::Object(members.collect::<Option<_>>()?).to_string()))
}

pub(crate) fn yaml(text: &str) -> Option<Value> {
    let mut options = Options::default();
    options.emit_comments = false;
    let parser = Parser::new_from_str_with_options(text.trim_start_matches('\u{feff}'), options);
    let mut reader = Yaml { parser, anchors: HashMap::new(), merges: text.len() * MERGES_PER_BYTE };
    reader.nodes(0).filter(|documents| documents.len() == 1)?.pop()
}

struct Yaml<'t> {
    parser: Parser<'t, StrInput<'t>>,
    anchors: HashMap<usize, Value>,
    merges: usize,
}

impl Yaml<'_> {
    /// The values up to the end of the enclosing collection.
    fn nodes(&mut self, depth: usize) -> Option<Vec<Value>> {
        let mut nodes = Vec::new();
        loop {
            let (event, _) = self.parser.next()?.ok().filter(|_| depth < MAX_YAML_DEPTH)?;
            let node = match &event {
                Event::Scalar(..) if event.tag().is_some() => Value::Unknown,
                Event::Scalar(text, ScalarStyle::Plain, ..) => plain_scalar(text),
                Event::Scalar(text, ..) => Value::text(text),
                Event::SequenceStart(..) => Value::list(self.nodes(depth + 1)?),
                Event::MappingStart(..) => self.mapping(depth + 1)?,
                Event::Alias(anchor) => self.anchors.get(anchor)?.clone(),
                Event::SequenceEnd | Event::MappingEnd | Event::StreamEnd => return Some(nodes),
                _ => continue,
            };
            self.anchors.extend(event.anchor_id().map(|anchor| (anchor, node.clone())));
            nodes.push(node);
        }
    }

    fn mapping(&mut self, depth: usize) -> Option<Value> {
        let mut map = Map::new();
        for [key, value] in self.nodes(depth)?.as_chunks().0 {
            // An alias can repeat a long key at no cost in text.
            match Some(key).filter(|key| key.weight() < 1024).and_then(Value::known_text) {
                Some(key) if &*key == "<<" => {
                    self.merges = self.merges.checked_sub(value.as_map()?.len())?;
                    map.extend(value.as_map()?.clone());
                }
                Some(key) => map.extend([(key, value.clone())]),
                None => return Some(Value::Unknown),
            }
        }
        Some(Value::map(map))
    }
}

/// Numbers and dates that Terraform would reformat are unknown.
fn plain_scalar(text: &str) -> Value {
    let is_date =
        text.split_once('-').is_some_and(|(year, _)| year.len() == 4 && year.parse::<u16>().is_ok());
    match (text, text.parse::<i64>()) {
        ("" | "~" | "null" | "Null" | "NULL", _) => Value::Null,
        ("true" | "True" | "TRUE" | "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON", _) => {
            Value::Bool(true)
        }
        ("false" | "False" | "FALSE" | "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF", _) => {
            Value::Bool(false)
        }
        (_, Ok(number)) if number.to_string() == text => Value::Integer(number),
        _ if is_date || text.starts_with("0x") || text.parse::<f64>().is_ok() => Value::Unknown,
        _ => Value::text(text),
    }
}
