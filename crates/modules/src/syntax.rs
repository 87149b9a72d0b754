//! One tree for both configuration syntaxes, in the shape of the JSON syntax: labels are nested objects.

use hcl_reader::{Body, Expression, Kind, json};
use serde::Deserialize;

/// A configuration file, or a part of one.
#[derive(Debug, Deserialize)]
#[serde(from = "json::Node")]
pub enum Node {
    /// A string, a number, or the first name of a reference.
    Text(String),
    /// Keys may repeat.
    Object(Vec<(String, Node)>),
    /// A JSON array.
    List(Vec<Node>),
    /// Any other expression.
    Other,
}

impl Node {
    /// Parses a file in the syntax that its name implies.
    ///
    /// # Errors
    /// A description of the syntax error.
    pub fn parse(name: &str, text: &str) -> Result<Self, String> {
        if name.ends_with(".json") {
            return serde_json::from_str(text).map_err(|error| error.to_string());
        }
        let document = hcl_reader::parse(text, text.len()).map_err(|error| error.to_string())?;
        Ok(Self::from_body(&document.body, text))
    }

    fn from_body(body: &Body<'_>, text: &str) -> Self {
        let attributes = body.attributes.iter();
        let attributes =
            attributes.map(|each| (each.name.text.to_string(), Self::from_value(&each.value, text)));
        let blocks = body.blocks.iter().map(|block| {
            // No valid block has more labels, and the limit bounds the depth of the tree.
            let labels = block.labels.iter().take(2).rev();
            let body = Self::from_body(&block.body, text);
            let nested =
                labels.fold(body, |inner, label| Self::Object(vec![(label.text.to_string(), inner)]));
            (block.kind.text.to_string(), nested)
        });
        Self::Object(attributes.chain(blocks).collect())
    }

    fn from_value(value: &Expression<'_>, text: &str) -> Self {
        match &value.kind {
            Kind::String(string) => Self::Text(string.to_string()),
            Kind::Variable(name) => Self::Text((*name).to_owned()),
            Kind::Number(_) => Self::Text(text[value.span.clone()].to_owned()),
            Kind::Map(entries) => {
                let entries = entries.iter().filter_map(|entry| match &entry.key.kind {
                    Kind::String(key) => Some((key.to_string(), Self::from_value(&entry.value, text))),
                    _ => None,
                });
                Self::Object(entries.collect())
            }
            _ => Self::Other,
        }
    }

    /// The node itself, or each element if it is a list of repeated blocks.
    pub fn repeated(&self) -> &[Self] {
        match self {
            Self::List(nodes) => nodes,
            node => std::slice::from_ref(node),
        }
    }

    /// Keys and values, without JSON comments.
    pub fn members(&self) -> impl Iterator<Item = (&str, &Self)> {
        let members = self.repeated().iter().flat_map(|node| match node {
            Self::Object(members) => members.as_slice(),
            _ => &[],
        });
        members.map(|(key, value)| (key.as_str(), value)).filter(|(key, _)| *key != "//")
    }

    /// The values of the members with this name.
    pub fn all<'n>(&'n self, name: &'n str) -> impl Iterator<Item = &'n Self> {
        self.members().filter(move |(key, _)| *key == name).map(|(_, value)| value)
    }

    /// The value of an optional attribute, which must be a literal.
    ///
    /// # Errors
    /// If it is another expression.
    pub fn text(&self, name: &str) -> Result<Option<String>, String> {
        match self.all(name).next() {
            None => Ok(None),
            Some(Self::Text(text)) => Ok(Some(text.clone())),
            Some(_) => Err(format!("a {name} argument is not a literal string")),
        }
    }
}

impl From<json::Node> for Node {
    fn from(node: json::Node) -> Self {
        match node {
            json::Node::String(text) => Self::Text(text),
            json::Node::Object(members) => {
                Self::Object(members.into_iter().map(|(key, value)| (key, value.into())).collect())
            }
            json::Node::Array(items) => Self::List(items.into_iter().map(Self::from).collect()),
            json::Node::Null | json::Node::Scalar => Self::Other,
        }
    }
}
