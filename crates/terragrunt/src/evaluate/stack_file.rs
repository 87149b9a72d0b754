//! Evaluates a stack file, with the files that it includes, to its `unit` and `stack` blocks.

use std::borrow::Cow;
use std::collections::BTreeMap;

use hcl_eval::{Evaluator, Map, Value};
use hcl_reader::{Block, Body, quoted};

use super::configuration::{MAX_INCLUDES, blocks, label, parse};
use super::reader::{Reader, Scope};
use crate::files::{Entry, STACK_AUTOINCLUDE_FILE};
use crate::path::{self, Location};
use crate::unit::ReadKind;

const GENERATED: &str = ".terragrunt-stack";
const COMPONENTS: [&str; 2] = ["unit", "stack"];
/// The blocks of a unit's `autoinclude` whose effect on the order is known.
const UNIT_BLOCKS: [&str; 10] = [
    "catalog",
    "dependencies",
    "dependency",
    "engine",
    "errors",
    "exclude",
    "feature",
    "generate",
    "remote_state",
    "terraform",
];

/// A `unit` or `stack` block.
pub(crate) struct Component {
    pub(crate) kind: &'static str,
    pub(crate) label: String,
    /// Its attributes.
    pub(crate) settings: Value,
    /// Whether Terragrunt resolves its source from the stack's template instead of the generated copy.
    pub(crate) is_relative_to_template: bool,
    /// The `autoinclude` of a unit.
    pub(crate) autoinclude: Option<Value>,
    /// The blocks in the `autoinclude` of a stack.
    pub(crate) injected: Option<Vec<Component>>,
    /// A part that is not understood, and may declare an order.
    pub(crate) unsupported: Option<String>,
}

/// The result of evaluating a stack file.
pub(crate) struct StackFile {
    pub(crate) components: Vec<Component>,
    /// Why components, or their order, may be missing. Each is worded to follow the file name.
    pub(crate) problems: Vec<String>,
}

/// Where the stack in a directory generates a component with these attributes.
pub(crate) fn generated_directory(stack: &str, settings: &Value) -> Location {
    let is_hidden = settings.setting("no_dot_terragrunt_stack").as_bool() != Some(true);
    let base = if is_hidden { path::join(stack, GENERATED) } else { stack.to_owned() };
    path::locate(&base, &settings.setting("path").pattern())
}

#[derive(Clone, Copy, PartialEq)]
enum Origin {
    Own,
    Included,
    /// From an `autoinclude`. It replaces a block with the same name.
    Injected,
}

impl<'f> Reader<'f> {
    /// `injected` has the blocks that the parent stack adds.
    pub(crate) fn stack_file(
        &mut self,
        file: &str,
        injected: Option<Vec<Component>>,
    ) -> Result<StackFile, String> {
        let text = self.source_text(file)?;
        let document = parse(&text)?;
        let mut problems = Vec::new();
        let texts = self.other_texts(file, &document.body, injected.is_none(), &mut problems);
        let mut others = Vec::new();
        for (name, origin, text) in &texts {
            match parse(text) {
                Ok(other) => others.push((name, *origin, other)),
                Err(problem) => problems.push(format!("includes {name:.200}, which {problem}")),
            }
        }
        let unknown = unknown_block(&document.body, &["include", "locals", "stack", "unit"]);
        problems.extend(unknown.map(|block| format!("has {block}")));
        let mut bodies = vec![(Origin::Own, &document.body)];
        for (name, origin, other) in &others {
            let unknown = unknown_block(&other.body, &COMPONENTS);
            problems.extend(unknown.map(|block| format!("includes {name:.200}, which has {block}")));
            bodies.push((*origin, &other.body));
        }
        let components = Blocks::new(self, file, &document.body).all(&bodies, injected.unwrap_or_default());
        if self.report.budget.is_exhausted() {
            return Err("is too complex to evaluate".to_owned());
        }
        Ok(StackFile { components, problems })
    }

    /// The files whose blocks are added to the stack. A parent's `autoinclude` overwrites the file of that name.
    fn other_texts(
        &mut self,
        file: &str,
        body: &Body<'_>,
        reads_autoinclude: bool,
        problems: &mut Vec<String>,
    ) -> Vec<(String, Origin, Cow<'f, str>)> {
        let mut locations = Blocks::new(self, file, body).includes(body);
        if locations.len() > MAX_INCLUDES {
            problems.push(format!("has more than {MAX_INCLUDES} includes"));
            locations.clear();
        }
        let mut names = Vec::new();
        for location in locations {
            match self.report.read(ReadKind::Include, location, file) {
                Some(name) => names.push((name, Origin::Included)),
                None => problems.push("includes a file that cannot be located".to_owned()),
            }
        }
        let autoinclude = path::join(path::parent(file), STACK_AUTOINCLUDE_FILE);
        if reads_autoinclude {
            let exists = self.files.entry(&autoinclude) == Some(Entry::File);
            let kind = if exists { ReadKind::Include } else { ReadKind::Absent };
            self.report.read(kind, Location::Exact(autoinclude.clone()), file);
            names.extend(exists.then_some((autoinclude, Origin::Injected)));
        }
        let mut texts = Vec::new();
        for (name, origin) in names {
            match self.source_text(&name) {
                Ok(text) => texts.push((name, origin, text)),
                Err(problem) => problems.push(format!("includes {name:.200}, which {problem}")),
            }
        }
        texts
    }
}

/// Describes the first block whose type is not listed.
fn unknown_block(body: &Body<'_>, known: &[&str]) -> Option<String> {
    let block = body.blocks.iter().find(|block| !known.contains(&block.kind.as_str()))?;
    Some(format!("the unsupported block `{:.60}`", block.kind.as_str()))
}

fn components<'a>(body: &'a Body<'a>) -> impl Iterator<Item = (&'static str, &'a Block<'a>)> {
    COMPONENTS.into_iter().flat_map(|kind| blocks(body, kind).map(move |block| (kind, block)))
}

/// Evaluates blocks in the scope of a stack file, which its includes and `autoinclude` blocks share.
struct Blocks<'a, 'f>(Evaluator<'a, Scope<'a, 'f>>, &'a Body<'a>);

impl<'a, 'f> Blocks<'a, 'f> {
    fn new(reader: &'a mut Reader<'f>, file: &'a str, body: &'a Body<'a>) -> Self {
        let values = reader.values_in(path::parent(file), file);
        let mut evaluator = Evaluator::new(Scope::new(reader, file, path::parent(file)));
        evaluator.globals.extend(values.map(|values| ("values", values)));
        evaluator.define_locals(body);
        Self(evaluator, body)
    }

    fn includes(mut self, body: &'a Body<'a>) -> Vec<Location> {
        let directory = self.0.host.directory;
        let locate = |block| path::locate(directory, &self.attributes(block).setting("path").pattern());
        blocks(body, "include").map(locate).collect()
    }

    fn attributes(&mut self, block: &'a Block<'a>) -> Value {
        Value::map(self.0.body(&block.body, |_| false))
    }

    fn all(mut self, bodies: &[(Origin, &'a Body<'a>)], injected: Vec<Component>) -> Vec<Component> {
        // Terragrunt reads the files of unused locals too.
        for local in blocks(self.1, "locals").flat_map(|block| &block.body.attributes) {
            self.0.local(local.name.as_str());
        }
        let mut named = BTreeMap::new();
        for &(origin, body) in bodies {
            named.extend(components(body).map(|(kind, block)| ((kind, label(block)), (origin, block))));
        }
        for component in &injected {
            named.retain(|name, _| *name != (component.kind, component.label.as_str()));
        }
        for kind in COMPONENTS {
            let mut references = Map::new();
            for ((_, label), (_, block)) in named.iter().filter(|((other, _), _)| *other == kind) {
                let placing = ["path", "no_dot_terragrunt_stack"]
                    .into_iter()
                    .filter_map(|name| Some((name.into(), self.0.value(&block.body.attribute(name)?.value))));
                let settings = Value::map(placing.collect());
                references.insert((*label).into(), self.reference(&settings));
            }
            for component in injected.iter().filter(|component| component.kind == kind) {
                references.insert(component.label.as_str().into(), self.reference(&component.settings));
            }
            self.0.globals.insert(kind, Value::map(references));
        }
        let own = named.into_iter().map(|((kind, _), (origin, block))| self.component(kind, block, origin));
        own.chain(injected).collect()
    }

    /// The value of `unit.NAME` or `stack.NAME`.
    fn reference(&self, settings: &Value) -> Value {
        let path = match generated_directory(self.0.host.directory, settings) {
            Location::Exact(directory) => Value::text(&path::absolute(&directory)),
            _ => Value::Unknown,
        };
        Value::map([("path".into(), path)].into())
    }

    fn component(&mut self, kind: &'static str, block: &'a Block<'a>, origin: Origin) -> Component {
        let settings = self.attributes(block);
        // Terragrunt does not generate the `autoinclude` of an injected block.
        let known: &[&str] = if origin == Origin::Injected { &[] } else { &["autoinclude"] };
        let ordering = settings.entries().find(|(name, _)| name.starts_with("depend"));
        let mut unsupported = unknown_block(&block.body, known)
            .or_else(|| ordering.map(|(name, _)| format!("the unsupported attribute `{name:.60}`")));
        let (mut autoinclude, mut injected) = (None, None);
        if let Some(Block { body, .. }) = blocks(&block.body, "autoinclude").find(|_| !known.is_empty()) {
            let known: &[&str] = if kind == "unit" { &UNIT_BLOCKS } else { &COMPONENTS };
            let unknown = unknown_block(body, known).map(|block| format!("{block} in `autoinclude`"));
            unsupported = unsupported.or(unknown);
            if kind == "unit" {
                autoinclude = Some(Value::map(self.0.body(body, |_| true)));
            } else {
                let inject = |(kind, block)| self.component(kind, block, Origin::Injected);
                injected = Some(components(body).map(inject).collect());
            }
        }
        Component {
            kind,
            label: label(block).to_owned(),
            is_relative_to_template: origin == Origin::Own
                && settings.setting("update_source_with_cas").as_bool() == Some(true),
            settings,
            autoinclude,
            injected,
            unsupported: unsupported.map(|part| format!("has a {kind} {} with {part}", quoted(label(block)))),
        }
    }
}
