//! YAML as Atlantis reads it. Scalars stay as written, so that version `1.10` is not `1.1`. Unlike in Terraform's
//! `yamldecode`, a map's own keys override merged ones, and a repeated key is an error.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use granit_parser::{Event, Parser, ScalarStyle, StrInput};

const MAX_DEPTH: usize = 64;
/// The maximum size of the document with its aliases expanded.
const MAX_EXPANDED: usize = 32 << 20;
/// The overhead per node that counts towards the expanded size.
const NODE_BYTES: usize = 32;

/// An error in the YAML file.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: {problem}")]
pub(crate) struct Invalid {
    line: usize,
    problem: String,
}

pub(crate) type Result<T> = std::result::Result<T, Invalid>;
pub(crate) type Map = BTreeMap<String, Node>;

#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub(crate) line: usize,
    value: Rc<Value>,
}

#[derive(Debug)]
enum Value {
    Null,
    Text(String),
    List(Vec<Node>),
    Map(Map),
}

impl Node {
    pub(crate) fn invalid(&self, problem: impl Into<String>) -> Invalid {
        Invalid { line: self.line, problem: problem.into() }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(*self.value, Value::Null)
    }

    pub(crate) fn text(&self) -> Result<&str> {
        match &*self.value {
            Value::Text(text) => Ok(text),
            _ => Err(self.invalid("expected a string")),
        }
    }

    pub(crate) fn bool(&self) -> Result<bool> {
        match self.text().unwrap_or_default().to_lowercase().as_str() {
            "true" | "yes" | "on" | "y" => Ok(true),
            "false" | "no" | "off" | "n" => Ok(false),
            _ => Err(self.invalid("expected true or false")),
        }
    }

    pub(crate) fn list(&self) -> Result<&[Self]> {
        match &*self.value {
            Value::List(items) => Ok(items),
            _ => Err(self.invalid("expected a list")),
        }
    }

    pub(crate) fn entries(&self) -> Result<Map> {
        match &*self.value {
            Value::Map(map) => Ok(map.clone()),
            Value::Null => Ok(Map::new()),
            _ => Err(self.invalid("expected a map")),
        }
    }

    pub(crate) fn fields(&self) -> Result<Fields> {
        self.entries().map(Fields)
    }
}

/// A map whose keys are removed as they are read, so that the rest can be reported.
#[derive(Clone, Default)]
pub(crate) struct Fields(pub(crate) Map);

impl Fields {
    pub(crate) fn take(&mut self, key: &str) -> Option<Node> {
        self.0.remove(key).filter(|node| !node.is_null())
    }

    pub(crate) fn text(&mut self, key: &str) -> Result<Option<String>> {
        self.take(key).map(|node| node.text().map(Into::into)).transpose()
    }

    pub(crate) fn list(&mut self, key: &str) -> Result<Vec<Node>> {
        self.take(key).map_or(Ok(Vec::new()), |node| node.list().map(Into::into))
    }

    pub(crate) fn texts(&mut self, key: &str) -> Result<Vec<String>> {
        self.list(key)?.iter().map(|node| node.text().map(Into::into)).collect()
    }

    pub(crate) fn fields(&mut self, key: &str) -> Result<Self> {
        self.take(key).map_or(Ok(Self::default()), |node| node.fields())
    }
}

pub(crate) fn parse(text: &str) -> Result<Node> {
    document(text).map_err(|error| with_hint(error, text))
}

fn document(text: &str) -> Result<Node> {
    let parser = Parser::new_from_str(text);
    let mut reader = Reader { parser, anchors: HashMap::new(), line: 1, size: 0 };
    let root = reader.node(0)?.ok_or_else(|| reader.invalid("the file is empty"))?;
    while let Some(further) = reader.node(0)? {
        if !further.is_null() {
            return Err(further.invalid("there is more than one document"));
        }
    }
    Ok(root)
}

/// Adds a hint about a nearby no-break space, which the parser may report one line late.
fn with_hint(mut error: Invalid, text: &str) -> Invalid {
    if text.lines().take(error.line).skip(error.line.saturating_sub(2)).any(|line| line.contains('\u{a0}')) {
        error.problem += " (replace the no-break space in this line or the previous one)";
    }
    error
}

struct Reader<'t> {
    parser: Parser<'t, StrInput<'t>>,
    /// Each anchor's value and expanded size.
    anchors: HashMap<usize, (Node, usize)>,
    line: usize,
    size: usize,
}

impl<'t> Reader<'t> {
    fn invalid(&self, problem: &str) -> Invalid {
        Invalid { line: self.line, problem: problem.into() }
    }

    fn event(&mut self) -> Result<Event<'t>> {
        for result in &mut self.parser {
            let (event, span) =
                result.map_err(|error| Invalid { line: error.marker().line(), problem: error.info() })?;
            self.line = span.start.line();
            if !matches!(
                event,
                Event::StreamStart { .. } | Event::DocumentStart { .. } | Event::DocumentEnd { .. }
            ) {
                return Ok(event);
            }
        }
        Ok(Event::stream_end())
    }

    /// The next value, or `None` at the end of the enclosing collection.
    fn node(&mut self, depth: usize) -> Result<Option<Node>> {
        let event = self.event()?;
        let (line, size_before) = (self.line, self.size);
        if depth > MAX_DEPTH {
            return Err(self.invalid(&format!("nested more than {MAX_DEPTH} levels deep")));
        }
        if event.tag().is_some_and(|tag| tag.suffix_in_namespace("tag:yaml.org,2002:").is_none()) {
            return Err(self.invalid("a string that starts with `!` needs quotes"));
        }
        let value = match &event {
            Event::Scalar { value: text, style: ScalarStyle::Plain { .. }, .. }
                if matches!(&**text, "" | "~" | "null" | "Null" | "NULL") =>
            {
                Value::Null.into()
            }
            Event::Scalar { value: text, .. } => {
                self.size += text.len();
                Value::Text(text.to_string()).into()
            }
            Event::SequenceStart { .. } => {
                let items = std::iter::from_fn(|| self.node(depth + 1).transpose());
                Value::List(items.collect::<Result<_>>()?).into()
            }
            Event::MappingStart { .. } => Value::Map(self.map(depth + 1)?).into(),
            Event::Alias { anchor_id: anchor, .. } => {
                let (node, size) =
                    self.anchors.get(anchor).ok_or_else(|| self.invalid("an anchor contains itself"))?;
                self.size += size;
                node.value.clone()
            }
            _ => return Ok(None),
        };
        self.size += NODE_BYTES;
        if self.size > MAX_EXPANDED {
            return Err(self
                .invalid(&format!("its values and aliases expand to more than {} MiB", MAX_EXPANDED >> 20)));
        }
        let node = Node { line, value };
        if let Some(anchor) = event.anchor_id() {
            self.anchors.insert(anchor, (node.clone(), self.size - size_before));
        }
        Ok(Some(node))
    }

    fn map(&mut self, depth: usize) -> Result<Map> {
        let (mut own, mut merged) = (Map::new(), Map::new());
        while let Some(key) = self.node(depth)? {
            let value = self.node(depth)?.ok_or_else(|| key.invalid("a key has no value"))?;
            let name = key.text()?;
            if name.contains('\u{a0}') {
                return Err(key.invalid("invalid key"));
            } else if name == "<<" {
                // Earlier maps in a list win.
                for source in value.list().unwrap_or(std::slice::from_ref(&value)).iter().rev() {
                    merged.extend(source.entries()?);
                }
            } else if own.insert(name.into(), value).is_some() {
                return Err(key.invalid(format!("the key `{name:.60}` is repeated")));
            }
        }
        merged.extend(own);
        Ok(merged)
    }
}
