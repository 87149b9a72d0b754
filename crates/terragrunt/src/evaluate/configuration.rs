//! Evaluates a file to a map of its attributes and blocks, as `read_terragrunt_config` returns it.

use std::borrow::Cow;

use hcl_eval::{Evaluator, Map, Value};
use hcl_reader::{Block, Body, Document, native};

use super::reader::{Overrides, Reader, Scope};
use crate::files::Entry;
use crate::path::{self, Location};
use crate::unit::{ReadKind, Subject};
use crate::{merge, syntax};

const VALUES_FILE: &str = "terragrunt.values.hcl";
/// The recursion depth charged per file, which uses as much stack as several expressions.
const FILE_DEPTH: usize = 6;
pub(super) const MAX_INCLUDES: usize = 100;
const UNPARSABLE: &str = "cannot be parsed";

impl<'f> Reader<'f> {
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
        self.report.budget.depth += FILE_DEPTH;
        let result = self.evaluate(file, includer, subject);
        self.report.budget.depth -= FILE_DEPTH;
        result.unwrap_or_else(|problem| {
            self.report.problem(subject, file, &problem);
            Value::Unknown
        })
    }

    /// The text of a configuration file, in the native syntax.
    pub(super) fn source_text(&mut self, file: &str) -> Result<Cow<'f, str>, String> {
        self.files.entry(file).ok_or("does not exist")?;
        let text = self.text(file).ok_or("cannot be read as UTF-8 text of at most 1 MiB")?;
        // The first comment would hide the rest of the file.
        if text.trim_end().contains('\r') && !text.trim_end().contains('\n') {
            return Err("has only carriage returns as line endings".to_owned());
        }
        if file.ends_with(".json") {
            return Ok(Cow::Owned(native::from_json(&text, syntax::member).map_err(|_| UNPARSABLE)?));
        }
        Ok(text)
    }

    /// The `values` that a file sees in a directory, from its stack or from the file beside it.
    pub(super) fn values_in(&mut self, directory: &str, file: &str) -> Option<Value> {
        if let Some(generated) = self.values.get(directory) {
            return Some(generated.clone());
        }
        let values = path::join(directory, VALUES_FILE);
        (!file.ends_with(VALUES_FILE) && self.files.entry(&values) == Some(Entry::File)).then(|| {
            self.report.read(ReadKind::Configuration, Location::Exact(values.clone()), file);
            self.configuration(&values, Subject::Unreadable)
        })
    }

    fn evaluate(&mut self, file: &str, includer: Option<&str>, subject: Subject) -> Result<Value, String> {
        let text = self.source_text(file)?;
        // A position in converted JSON would mean nothing to the user.
        let document = parse(&text)
            .map_err(|problem| if file.ends_with(".json") { UNPARSABLE.to_owned() } else { problem })?;
        let mut scope = Scope::new(self, file, includer.unwrap_or(path::parent(file)));
        match blocks(&document.body, "include").count() {
            0 if includer.is_some() => scope.includes.push(("", Some(file.to_owned()))),
            _ if includer.is_some() => return Err("is included, so it cannot include a file".to_owned()),
            0..=MAX_INCLUDES => {}
            _ => return Err(format!("has more than {MAX_INCLUDES} includes")),
        }
        match File(Evaluator::new(scope)).configuration(&document.body, subject) {
            Value::Unknown => Err("has values that are too large to evaluate".to_owned()),
            value => Ok(value),
        }
    }
}

pub(super) fn parse(text: &str) -> Result<Document<'_>, String> {
    hcl_reader::parse_with_operations(text, text.len())
        .map_err(|broken| format!("{UNPARSABLE} at {}", hcl_reader::position(text, broken.error.span.start)))
}

pub(super) fn blocks<'a>(body: &'a Body<'a>, kind: &'a str) -> impl Iterator<Item = &'a Block<'a>> {
    body.blocks.iter().filter(move |block| block.kind.as_str() == kind)
}

pub(super) fn label<'a>(block: &'a Block<'_>) -> &'a str {
    block.labels.first().map_or("", |label| label.as_str())
}

/// An `include` block, and the configuration that it names.
struct Included {
    settings: Value,
    configuration: Value,
}

/// The evaluation of one file.
struct File<'a, 'f>(Evaluator<'a, Scope<'a, 'f>>);

impl<'a> File<'a, '_> {
    fn configuration(mut self, body: &'a Body<'a>, subject: Subject) -> Value {
        let Scope { reader, file, directory, .. } = &mut self.0.host;
        let values = reader.values_in(directory, file);
        self.0.globals.extend(values.map(|values| ("values", values)));
        let parents = self.include_all(body, subject);
        self.0.define_locals(body);
        if self.0.host.reader.overrides != Overrides::Possible {
            self.define_features(body, &parents);
        }
        let mut locals = Map::new();
        for local in blocks(body, "locals").flat_map(|block| &block.body.attributes) {
            locals.insert(local.name.as_str().into(), self.0.local(local.name.as_str()));
        }
        let mut merged = self.body(body);
        if let Some(dependencies) = merged.get_mut("dependency") {
            let blocks = dependencies.entries().map(|(label, block)| (label.clone(), dependency(block)));
            *dependencies = Value::map(blocks.collect());
        }
        // A merge with unknown inputs would lose these paths.
        if let Some(inputs) = merged.get("inputs").filter(|_| subject == Subject::Configuration) {
            self.0.host.record_paths(inputs);
        }
        merged.insert("locals".into(), Value::map(locals));
        for Included { settings, configuration } in parents.into_iter().rev() {
            let strategy = settings.setting("merge_strategy").pattern();
            if let Some(parent) = self.0.charged(configuration).as_map().filter(|_| &*strategy != "no_merge")
            {
                merged = merge::configurations(parent.clone(), merged, &*strategy == "deep");
            }
        }
        Value::map(merged)
    }

    fn include_all(&mut self, body: &'a Body<'a>, subject: Subject) -> Vec<Included> {
        let (mut parents, mut files, mut exposed) = (Vec::new(), Vec::new(), Map::new());
        for block in blocks(body, "include") {
            let settings = Value::map(self.body(&block.body));
            let Scope { reader, file: own, directory, .. } = &mut self.0.host;
            let location = path::locate(directory, &settings.setting("path").pattern());
            let file = Some(location)
                .filter(|location| matches!(location, Location::Exact(_)))
                .and_then(|location| reader.report.read(ReadKind::Include, location, own));
            let configuration = match &file {
                Some(file) => reader.load(file, Some(directory), subject),
                None => {
                    reader.report.problem(subject, own, "includes a file that cannot be located");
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
        let scope = &mut self.0.host;
        if scope.file == scope.reader.unit {
            scope.reader.includes = files.iter().filter_map(|(_, file)| file.clone()).collect();
        }
        scope.includes.extend(files);
        let bare = exposed.get("").filter(|_| parents.len() == 1).cloned();
        self.0.globals.insert("include", bare.unwrap_or_else(|| Value::map(exposed)));
        parents
    }

    fn define_features(&mut self, body: &'a Body<'a>, parents: &[Included]) {
        let flag = |block: &Value| Value::map([("value".into(), block.setting("default").clone())].into());
        let inherited = parents.iter().flat_map(|parent| parent.configuration.setting("feature").entries());
        let mut flags: Map = inherited.map(|(name, block)| (name.clone(), flag(block))).collect();
        for block in blocks(body, "feature") {
            flags.insert(label(block).into(), flag(&Value::map(self.body(&block.body))));
        }
        self.0.globals.insert("feature", Value::map(flags));
    }

    fn body(&mut self, body: &'a Body<'a>) -> Map {
        self.0.body(body, |kind| !matches!(kind, "locals" | "include"))
    }
}

/// Completes a `dependency` block with the attributes that Terragrunt adds.
fn dependency(block: &Value) -> Value {
    let Some(mut block) = block.as_map().cloned() else { return Value::Unknown };
    block.extend(["outputs", "inputs"].map(|name| (name.into(), Value::Unknown)));
    // Terragrunt orders by such a block, even if a deep merge would disable it.
    if block.contains_key("config_path") {
        block.entry("enabled".into()).or_insert(Value::Bool(true));
    }
    Value::map(block)
}
