//! `yamldecode`. It reads parser events, so that each alias is charged to the budget before it is expanded.

use std::collections::{BTreeMap, HashMap};

use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, StrInput, Tag};

use super::call::{Call, Failure, Outcome, check_depth, invalid, texts};
use super::yaml_scalar::resolve;
use crate::node::{Node, Value};

pub(super) fn yamldecode(call: &mut Call, arguments: Vec<Node>) -> Outcome {
    let [text] = texts(arguments)?;
    let parser = Parser::new_from_str(&text);
    let mut reader = Reader { call, parser, anchors: HashMap::new(), line: 1 };
    reader.document().map_err(|failure| {
        let hint = hint(&text, reader.line);
        let locate = |problem| format!("line {} of the YAML: {problem}{hint}", reader.line);
        match failure {
            Failure::Invalid(problem) => Failure::Invalid(locate(problem)),
            Failure::Unsupported(problem, fix) => Failure::Unsupported(locate(problem), fix),
            other => other,
        }
    })
}

/// Returns a hint about copy-paste artifacts near an error. The parser may report them one line late.
fn hint(text: &str, line: usize) -> &'static str {
    let found = text.lines().take(line).skip(line.saturating_sub(2)).find_map(|line| match line {
        _ if line.starts_with("```") => Some(" (remove the Markdown fence)"),
        _ if line.contains('\u{a0}') => Some(" (this line or the previous one has a no-break space)"),
        _ => None,
    });
    found.unwrap_or_default()
}

struct Reader<'c, 't> {
    call: &'c mut Call,
    parser: Parser<'t, StrInput<'t>>,
    anchors: HashMap<usize, Node>,
    /// The line of the latest event or error.
    line: usize,
}

impl<'t> Reader<'_, 't> {
    fn document(&mut self) -> Outcome {
        let node = self.node(0)?.ok_or_else(|| invalid("there is no document"))?;
        match self.event()? {
            Event::StreamEnd { .. } => Ok(node),
            _ => Err(invalid("there is more than one document")),
        }
    }

    fn event(&mut self) -> Outcome<Event<'t>> {
        for result in &mut self.parser {
            match result {
                Ok((
                    Event::StreamStart { .. } | Event::DocumentStart { .. } | Event::DocumentEnd { .. },
                    _,
                )) => {}
                Ok((event, span)) => {
                    self.line = span.start.line();
                    return Ok(event);
                }
                Err(error) => {
                    self.line = error.marker().line();
                    match error.kind() {
                        ErrorKind::RecursionLimitExceeded => check_depth(usize::MAX)?,
                        // The parser's message quotes the character, which may start a password.
                        ErrorKind::UnexpectedCharacter { .. } => return Err(invalid("unexpected character")),
                        _ => return Err(invalid(error.info())),
                    }
                }
            }
        }
        Ok(Event::stream_end())
    }

    /// The next value, or `None` at the end of the enclosing collection.
    fn node(&mut self, depth: usize) -> Outcome<Option<Node>> {
        let event = self.event()?;
        let tag = event.tag().map(tag_name).transpose()?;
        let node = match &event {
            Event::Scalar { value: text, style, .. } => match tag.as_deref() {
                Some("str" | "binary") => self.call.string(&**text)?,
                _ if !matches!(style, ScalarStyle::Plain { .. }) => self.call.string(&**text)?,
                Some("null") => self.call.scalar(Value::Null)?,
                tag => match (tag, resolve(text)?) {
                    (Some("bool" | "float" | "int"), Value::String(_)) => {
                        return Err(invalid("a value does not match its tag"));
                    }
                    (_, value) => self.call.scalar(value)?,
                },
            },
            Event::SequenceStart { .. } => self.sequence(depth + 1)?,
            Event::MappingStart { .. } => self.mapping(depth + 1)?,
            Event::Alias { anchor_id: anchor, .. } => {
                let node =
                    self.anchors.get(anchor).ok_or_else(|| invalid("an anchor contains its own alias"))?;
                self.call.spend(node.bytes())?;
                check_depth(depth + node.depth())?;
                node.clone()
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } | Event::StreamEnd { .. } => {
                return Ok(None);
            }
            _ => return Err(invalid("expected a value")),
        };
        if let Some(anchor) = event.anchor_id() {
            self.call.spend(node.bytes())?;
            self.anchors.insert(anchor, node.clone());
        }
        Ok(Some(node))
    }

    fn sequence(&mut self, depth: usize) -> Outcome {
        check_depth(depth)?;
        let items = std::iter::from_fn(|| self.node(depth).transpose()).collect::<Outcome<_>>()?;
        self.call.list(items)
    }

    /// As in Terraform, the last value of a key wins, even if it comes from `<<`.
    fn mapping(&mut self, depth: usize) -> Outcome {
        check_depth(depth)?;
        let mut pairs = BTreeMap::new();
        while let Some(key) = self.node(depth)? {
            let key = key.to_text().ok_or_else(|| invalid(format!("{} cannot be a key", key.kind())))?;
            let value = self.node(depth)?.ok_or_else(|| invalid("a key has no value"))?;
            if key != "<<" {
                pairs.insert(key, value);
            } else if let Value::Map(map) = value.value {
                pairs.extend(map.into_entries().into_iter().map(|entry| (entry.key, entry.value)));
            } else {
                return Err(invalid("`<<` takes one map, and can be repeated"));
            }
        }
        self.call.map(pairs)
    }
}

fn tag_name(tag: &Tag) -> Outcome<String> {
    const SUPPORTED: [&str; 9] = ["binary", "bool", "float", "int", "map", "null", "seq", "str", "timestamp"];
    let name = tag.suffix_in_namespace("tag:yaml.org,2002:").filter(|name| SUPPORTED.contains(&&**name));
    name.map(String::from)
        .ok_or_else(|| invalid("unsupported tag (a string that starts with `!` needs quotes)"))
}
