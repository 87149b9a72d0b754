//! Evaluates a file to a map of its attributes and blocks, as `read_terragrunt_config` returns it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use hcl_reader::{Block, Body};

use super::scope::{Local, Overrides, Reader, Scope};
use crate::files::Entry;
use crate::path::{self, Location};
use crate::unit::{ReadKind, Subject};
use crate::value::{Map, Value};
use crate::{merge, syntax};

const VALUES_FILE: &str = "terragrunt.values.hcl";
/// The recursion depth charged per file, which uses as much stack as several expressions.
const FILE_DEPTH: usize = 6;
const MAX_INCLUDES: usize = 100;

impl Reader<'_> {
    /// Evaluates a file and merges its includes. A failure marks `subject` as unresolved.
    pub(crate) fn configuration(&mut self, file: &str, subject: Subject) -> Value {
        if let Some(value) = self.configurations.get(file) {
            return value.clone();
        }
        let value = self.load(file, None, subject);
        self.configurations.insert(file.to_owned(), value.clone());
        value
    }

    /// Evaluates a file and reports any failure. `includer` is the directory of the including file.
    fn load(&mut self, file: &str, includer: Option<&str>, subject: Subject) -> Value {
        self.depth += FILE_DEPTH;
        let result = self.evaluate(file, includer, subject);
        self.depth -= FILE_DEPTH;
        result.unwrap_or_else(|problem| {
            self.report.problem(subject, file, &problem);
            Value::Unknown
        })
    }

    fn evaluate(&mut self, file: &str, includer: Option<&str>, subject: Subject) -> Result<Value, String> {
        self.files.entry(file).ok_or("does not exist")?;
        let mut text = self.text(file).ok_or("cannot be read as UTF-8 text of at most 1 MiB")?;
        let is_json = file.ends_with(".json");
        if is_json {
            text = Cow::Owned(syntax::from_json(&text).ok_or("cannot be parsed")?);
        }
        let document = hcl_reader::parse_with_operations(&text, text.len()).map_err(|broken| {
            let position = hcl_reader::position(&text, broken.error.span.start);
            if is_json { "cannot be parsed".to_owned() } else { format!("cannot be parsed at {position}") }
        })?;
        let mut scope = Scope::new(self, file, includer.unwrap_or(path::parent(file)));
        match blocks(&document.body, "include").count() {
            0 if includer.is_some() => scope.includes.push(("", Some(file.to_owned()))),
            _ if includer.is_some() => return Err("is included, so it cannot include a file".to_owned()),
            0..=MAX_INCLUDES => {}
            _ => return Err(format!("has more than {MAX_INCLUDES} includes")),
        }
        match scope.configuration(&document.body, subject) {
            Value::Unknown => Err("has values that are too large to evaluate".to_owned()),
            value => Ok(value),
        }
    }
}

fn blocks<'a>(body: &'a Body<'a>, kind: &'a str) -> impl Iterator<Item = &'a Block<'a>> {
    body.blocks.iter().filter(move |block| block.kind.as_str() == kind)
}

fn label<'a>(block: &'a Block<'_>) -> &'a str {
    block.labels.first().map_or("", |label| label.as_str())
}

/// An `include` block, and the configuration that it names.
struct Included {
    settings: Value,
    configuration: Value,
}

impl<'a> Scope<'a, '_> {
    fn configuration(&mut self, body: &'a Body<'a>, subject: Subject) -> Value {
        let values = path::join(self.directory, VALUES_FILE);
        if !self.file.ends_with(VALUES_FILE) && self.reader.files.entry(&values) == Some(Entry::File) {
            self.reader.report.read(ReadKind::Configuration, Location::Exact(values.clone()), self.file);
            self.globals.insert("values", self.reader.configuration(&values, Subject::Read));
        }
        let parents = self.include_all(body, subject);
        let locals = blocks(body, "locals").flat_map(|block| &block.body.attributes);
        self.locals.extend(locals.map(|local| (local.name.as_str(), Local::Pending(&local.value))));
        if self.reader.overrides == Overrides::None {
            self.define_features(body, &parents);
        }
        let mut locals = Map::new();
        for local in blocks(body, "locals").flat_map(|block| &block.body.attributes) {
            locals.insert(local.name.as_str().into(), self.local(local.name.as_str()));
        }
        let mut merged = self.body(body);
        // A merge with unknown inputs would lose these paths.
        if let Some(inputs) = merged.get("inputs").filter(|_| subject == Subject::Configuration) {
            self.record_paths(inputs);
        }
        merged.insert("locals".into(), Value::map(locals));
        for Included { settings, configuration } in parents.into_iter().rev() {
            let strategy = settings.setting("merge_strategy").pattern();
            if let Some(parent) = self.charged(configuration).as_map().filter(|_| &*strategy != "no_merge") {
                merged = merge::configurations(parent.clone(), merged, &*strategy == "deep");
            }
        }
        Value::map(merged)
    }

    fn include_all(&mut self, body: &'a Body<'a>, subject: Subject) -> Vec<Included> {
        let (mut parents, mut files, mut exposed) = (Vec::new(), Vec::new(), Map::new());
        for block in blocks(body, "include") {
            let settings = Value::map(self.body(&block.body));
            let location = path::locate(self.directory, &settings.setting("path").pattern());
            let file = Some(location)
                .filter(|location| matches!(location, Location::Exact(_)))
                .and_then(|location| self.reader.report.read(ReadKind::Include, location, self.file));
            let configuration = match &file {
                Some(file) => self.reader.load(file, Some(self.directory), subject),
                None => {
                    self.reader.report.problem(subject, self.file, "includes a file that cannot be located");
                    Value::Unknown
                }
            };
            let expose = settings.setting("expose");
            if *expose != Value::Null && expose.as_bool() != Some(false) {
                exposed.insert(label(block).into(), configuration.clone());
            }
            files.push((label(block), file));
            parents.push(Included { settings, configuration });
        }
        if self.file == self.reader.unit {
            self.reader.includes = files.iter().filter_map(|(_, file)| file.clone()).collect();
        }
        self.includes.extend(files);
        let bare = exposed.get("").filter(|_| parents.len() == 1).cloned();
        self.globals.insert("include", bare.unwrap_or_else(|| Value::map(exposed)));
        parents
    }

    fn define_features(&mut self, body: &'a Body<'a>, parents: &[Included]) {
        let flag = |block: &Value| Value::map([("value".into(), block.setting("default").clone())].into());
        let inherited = parents.iter().flat_map(|parent| parent.configuration.setting("feature").entries());
        let mut flags: Map = inherited.map(|(name, block)| (name.clone(), flag(block))).collect();
        for block in blocks(body, "feature") {
            flags.insert(label(block).into(), flag(&Value::map(self.body(&block.body))));
        }
        self.globals.insert("feature", Value::map(flags));
    }

    /// Evaluates a body. Labelled blocks become maps keyed by label.
    fn body(&mut self, body: &'a Body<'a>) -> Map {
        let mut map: Map =
            body.attributes.iter().map(|it| (it.name.as_str().into(), self.value(&it.value))).collect();
        let mut labelled: BTreeMap<&str, Map> = BTreeMap::new();
        self.reader.depth += 1;
        for block in body.blocks.iter().filter(|block| !matches!(block.kind.as_str(), "locals" | "include")) {
            let (kind, mut inner) = (block.kind.as_str(), self.body(&block.body));
            if kind == "dependency" {
                inner.extend(["outputs", "inputs"].map(|name| (name.into(), Value::Unknown)));
                // Terragrunt orders by such a block, even if a deep merge would disable it.
                if inner.contains_key("config_path") {
                    inner.entry("enabled".into()).or_insert(Value::Bool(true));
                }
            }
            if block.labels.is_empty() {
                map.insert(kind.into(), Value::map(inner));
            } else {
                labelled.entry(kind).or_default().insert(label(block).into(), Value::map(inner));
            }
        }
        self.reader.depth -= 1;
        map.extend(labelled.into_iter().map(|(kind, blocks)| (kind.into(), Value::map(blocks))));
        map
    }
}
