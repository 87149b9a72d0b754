//! Parses JSON configurations, in HCL's JSON syntax or the pre-0.16 format.

use std::collections::HashMap;

use serde_json::value::RawValue;

use super::blocks::{header, pairs, read, require_plain};
use super::plan::check_settings;
use super::tree::Block;
use super::{Config, ImportConfig, Mock, names_of};
use crate::data::Data;
use crate::error::{Error, ErrorKind, Location};
use crate::language::eval::imports::Std;
use crate::source::{Source, Span};

/// A JSON value with its source location.
struct Node<'s> {
    source: &'s Source,
    data: Data,
    /// The raw JSON, as a slice of the source text.
    text: &'s str,
}

impl<'s> Node<'s> {
    /// Returns the span of the value's key, or the value's start if it has no key.
    fn span(&self) -> Span {
        let whole = self.source.text();
        let start = self.text.as_ptr().addr() - whole.as_ptr().addr();
        let key = || {
            let to_key = whole[..start].trim_end().strip_suffix(':')?.trim_end();
            Some((to_key.strip_suffix('"')?.rfind('"')?, to_key.len()))
        };
        let (start, end) = key().unwrap_or((start, start));
        Span { start: start as u32, end: end as u32 }
    }

    fn error(&self, message: impl Into<String>) -> Error {
        Error::config(message).at(self.source, self.span())
    }

    fn inner(&self, data: Data, text: Option<&&'s RawValue>) -> Node<'s> {
        Node { source: self.source, data, text: text.map_or(self.text, |text| text.get()) }
    }

    /// Returns an object's members. For other types, fails with an error that mentions `name`.
    fn members(&self, name: &str) -> Result<Vec<(String, Node<'s>)>, Error> {
        let texts: HashMap<String, &RawValue> =
            serde_json::from_str(self.text).map_err(|_| self.error(format!("`{name}` must be an object")))?;
        let member = |(name, data)| {
            let node = self.inner(data, texts.get(&name));
            (name, node)
        };
        Ok(pairs(&self.data).into_iter().map(member).collect())
    }

    /// Returns the elements if the value is an array.
    fn items(&self) -> Option<Vec<Node<'s>>> {
        let texts: Vec<&RawValue> = serde_json::from_str(self.text).ok()?;
        let items = self.data.items().iter().zip(&texts);
        Some(items.map(|(data, text)| self.inner(data.clone(), Some(text))).collect())
    }

    fn has_only(&self, name: &str) -> bool {
        self.data.entries().len() == 1 && self.data.get(name).is_some()
    }
}

fn document(source: &Source) -> Result<Node<'_>, Error> {
    let data: Data = serde_json::from_str(source.text()).map_err(|error| {
        let before: usize =
            source.text().split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
        let start = (before + error.column().saturating_sub(1)).min(source.text().len()) as u32;
        Error::new(ErrorKind::Config, format!("the file is not JSON: {error}"))
            .at(source, Span { start, end: start })
    })?;
    match data {
        Data::Map(_) => Ok(Node { source, data: without_comments(&data, None), text: source.text() }),
        _ => Err(Error::config("the file must be a JSON object").at(source, Span::default())),
    }
}

/// Returns the label count for a block type, or `None` if the type is unknown.
fn labels_of(kind: &str) -> Option<usize> {
    match kind {
        "policy" | "module" | "mock" | "param" | "global" => Some(1),
        "import" => Some(2),
        "test" | "sentinel" => Some(0),
        _ => None,
    }
}

/// Removes `//` comment keys from blocks and label objects, but not from attribute values. `deeper` is the number of
/// label levels above the block body.
fn without_comments(data: &Data, deeper: Option<usize>) -> Data {
    let inner = |name: &str, value: &Data| match deeper {
        None => labels_of(name).map_or_else(|| value.clone(), |labels| without_comments(value, Some(labels))),
        Some(0) => value.clone(),
        Some(labels) => without_comments(value, Some(labels - 1)),
    };
    match data {
        Data::Map(map) => {
            let members = map.entries().iter().filter(|(key, _)| key.as_str() != Some("//"));
            Data::map(
                members.map(|(key, value)| (key.clone(), inner(key.as_str().unwrap_or_default(), value))),
            )
        }
        Data::List(items) => Data::list(items.iter().map(|item| without_comments(item, deeper))),
        other => other.clone(),
    }
}

pub(super) fn parse(source: &Source) -> Result<Config, Error> {
    let root = document(source)?;
    if is_legacy(&root.data) { legacy(&root) } else { read(source, &to_blocks(&root)?) }
}

pub(super) fn overrides(source: &Source) -> Result<Block, Error> {
    to_blocks(&document(source)?)
}

/// Detects the pre-0.16 format by `modules`, paths instead of `module` blocks, bare parameter values, or assertions
/// without `rules`.
fn is_legacy(data: &Data) -> bool {
    let bare = |name: &str, inner: &str| {
        let values = data.get(name).map(Data::entries).unwrap_or_default();
        values.iter().any(|(_, value)| value.get(inner).is_none() || value.entries().len() != 1)
    };
    let mocks = data.get("mock").map(Data::entries).unwrap_or_default();
    data.get("modules").is_some()
        || mocks.iter().any(|(_, mock)| mock.get("module").is_none() && mock.get("data").is_none())
        || bare("param", "value")
        || bare("global", "value")
        || data.get("test").is_some_and(|test| {
            !matches!(test.get("rules"), Some(Data::Map(_))) && !test.entries().is_empty()
        })
}

fn legacy(root: &Node<'_>) -> Result<Config, Error> {
    let source = root.source;
    // Mixing formats is ambiguous: the same object is a value in one and a wrapper in the other.
    let mixed = |node: &Node<'_>, what: &str| {
        node.error(format!("{what} uses the syntax of 0.16 and later, and other parts of the file use the earlier syntax"))
            .note("use the newer syntax throughout: \"param\": {\"p\": {\"value\": 1}}, \"test\": {\"rules\": {\"main\": true}}, \"import\": {\"module\": {\"m\": {\"source\": \"…\"}}}")
    };
    let values = |members: Vec<(String, Node<'_>)>| -> Vec<_> {
        members.into_iter().map(|(name, node)| (name, node.data)).collect()
    };
    let mut config = Config { legacy: true, ..Config::default() };
    for (key, value) in root.members("the file")? {
        let members = value.members(&key)?;
        for (name, member) in &members {
            require_plain(name).map_err(|error| error.at(source, member.span()))?;
        }
        match key.as_str() {
            "mock" | "mocks" => {
                for (name, mock) in members {
                    if mock.has_only("module") {
                        return Err(mixed(&mock, &format!("the mock `{name}`")));
                    }
                    // Only warn, because this is the only way to mock an import whose sole field is `data`.
                    if mock.has_only("data") {
                        config.warnings.push(format!(
                            "the file uses the syntax from before 0.16, in which `data` of the mock `{name}` is a member of the import"
                        ));
                    }
                    let mock = match &mock.data {
                        Data::Str(path) => {
                            Mock::Module { source: record_source(&mut config, &path.to_text(), &mock) }
                        }
                        other => Mock::Data(other.clone()),
                    };
                    config.mocks.push((name, mock));
                }
            }
            "modules" => {
                for (name, module) in members {
                    let path = module.data.get("path").or(module.data.get("source")).and_then(Data::as_str);
                    let Some(path) = path else {
                        return Err(module.error(format!("the module `{name}` needs `path`")));
                    };
                    let source = record_source(&mut config, path, &module);
                    config.imports.push((name, ImportConfig::Module { source }));
                }
            }
            "param" | "params" | "global" | "globals" => {
                if let Some((name, value)) = members.iter().find(|(_, value)| value.has_only("value")) {
                    return Err(mixed(value, &format!("the {} `{name}`", key.trim_end_matches('s'))));
                }
                let known = if key.starts_with('p') { &mut config.params } else { &mut config.globals };
                known.extend(values(members));
            }
            "test" if value.has_only("rules") && matches!(value.data.get("rules"), Some(Data::Map(_))) => {
                return Err(mixed(&value, "the test"));
            }
            "test" => config.test = Some(values(members)),
            "imports" | "plugins" => {
                for (name, plugin) in members {
                    config
                        .warnings
                        .push(format!("the plugin `{name}` is a program, and programs are not run"));
                    let config_data = plugin.data.get("config").cloned().unwrap_or(Data::map::<&str>([]));
                    let program = plugin.data.get("path").and_then(Data::as_str).map(str::to_owned);
                    if program.is_none() {
                        let std = Std::lookup(&name).map_or(Ok(()), |std| std.check_settings(&config_data));
                        std.and_then(|()| check_settings(&name, &config_data))
                            .map_err(|error| error.at(source, plugin.span()))?;
                    }
                    config
                        .imports
                        .push((name, ImportConfig::Plugin { source: program, config: config_data }));
                }
            }
            other => return Err(value.error(format!("unknown key `{other}`"))),
        }
    }
    let names = [
        ("mock", names_of(&config.mocks)),
        ("param", names_of(&config.params)),
        ("global", names_of(&config.globals)),
    ];
    for (kind, names) in names {
        config.headers.extend(names.iter().map(|name| header(kind, [name.as_str()])));
    }
    config.headers.extend(config.imports.iter().map(|(name, import)| match import {
        ImportConfig::Module { .. } => header("module", [name.as_str()]),
        _ => header("import", ["plugin", name]),
    }));
    Ok(config)
}

/// Records where a source is referenced, for load errors.
fn record_source(config: &mut Config, path: &str, by: &Node<'_>) -> String {
    config.named_at.entry(path.to_owned()).or_insert_with(|| Location::of(by.source, by.span()));
    path.to_owned()
}

/// Converts a JSON document to blocks. Each label is one level of object nesting.
fn to_blocks(document: &Node<'_>) -> Result<Block, Error> {
    let mut root = empty("", Vec::new(), document.span());
    for (kind, value) in document.members("the file")? {
        let labels = labels_of(&kind).ok_or_else(|| value.error(format!("unknown key `{kind}`")))?;
        labelled(&mut root, &kind, labels, Vec::new(), &value)?;
    }
    Ok(root)
}

fn empty(kind: &str, labels: Vec<String>, span: Span) -> Block {
    Block { kind: kind.to_owned(), labels, attributes: Vec::new(), blocks: Vec::new(), span }
}

fn labelled(
    root: &mut Block,
    kind: &str,
    count: usize,
    labels: Vec<String>,
    value: &Node<'_>,
) -> Result<(), Error> {
    if let Some(items) = value.items() {
        return items.iter().try_for_each(|item| labelled(root, kind, count, labels.clone(), item));
    }
    let members = value.members(kind)?;
    if labels.len() < count {
        for (label, inner) in members {
            let mut labels = labels.clone();
            labels.push(label);
            labelled(root, kind, count, labels, &inner)?;
        }
        return Ok(());
    }
    let mut block = empty(kind, labels, value.span());
    for (name, member) in members {
        if kind == "mock" && name == "module" {
            labelled(&mut block, "module", 0, Vec::new(), &member)?;
        } else {
            let span = member.span();
            block.attributes.push((name, member.data, span));
        }
    }
    root.blocks.push(block);
    Ok(())
}
