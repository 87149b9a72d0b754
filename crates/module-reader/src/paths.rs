//! The paths that a module reads, or passes to providers and other modules.

use std::collections::{BTreeSet, HashMap};

use hcl_eval::{ANY, Budget, CallSite, Evaluator, Host, Value, display, glob_pattern};
use hcl_reader::native::template_expression;
use hcl_reader::{Block, Body};

use crate::file::ModuleFile;
use crate::hints::{FILE_FUNCTIONS, may_name_path, may_read_files};
use crate::module::Joined;

/// Stands for `path.module` in [`PathUse::text`]. No path contains it.
pub const MODULE_DIRECTORY: &str = "\0";
/// The unknown texts of `path.module` and of the working directory.
const MODULE: &str = "\u{1}\u{4}";
const WORKING_DIRECTORY: &str = "\u{1}\u{5}";
const MAX_PATH_BYTES: usize = 16 << 10;

/// How a module uses a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PathKind {
    /// A function reads the file, and fails if it cannot.
    Read,
    /// A function may fail to read it without an error: a pattern of `fileset`, or a read in `try` or `can`.
    UncheckedRead,
    /// It is passed to a provider or a module, such as `source_dir`, and may be a directory.
    Argument,
}

/// A path that a module may use.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PathUse {
    /// The index of the file that has the expression.
    pub file: usize,
    /// How it is used.
    pub kind: PathKind,
    /// The path, with `*` and `**` for unknown text. It is relative to the working directory unless it has [`MODULE_DIRECTORY`].
    pub text: String,
}

#[derive(Default)]
pub(crate) struct Collector<'a> {
    budget: Budget,
    variables: HashMap<&'a str, Value>,
    /// `path.module`, in one instance of the module.
    directory: Option<&'a str>,
    /// The offset of each use, with its kind and text.
    uses: BTreeSet<(usize, PathKind, String)>,
}

impl<'a> Collector<'a> {
    pub(crate) fn of_instance(directory: &'a str, variables: HashMap<&'a str, Value>) -> Self {
        Self { variables, directory: Some(directory), ..Self::default() }
    }

    /// The uses, unless some were not followed.
    pub(crate) fn finish(self, joined: &Joined) -> Option<Vec<PathUse>> {
        (!self.budget.is_exhausted()).then(|| self.into_uses(joined))
    }

    fn into_uses(self, joined: &Joined) -> Vec<PathUse> {
        let uses = self.uses.into_iter();
        uses.map(|(offset, kind, text)| PathUse { file: joined.file_at(offset), kind, text }).collect()
    }

    fn record(&mut self, offset: usize, kind: PathKind, text: &str) {
        if text.len() > MAX_PATH_BYTES {
            self.budget.exhaust();
        } else if self.budget.spend(text.len()) {
            let text = display(&text.replace(MODULE, MODULE_DIRECTORY).replace(WORKING_DIRECTORY, "."));
            self.uses.insert((offset, kind, text));
        }
    }
}

impl Host for Collector<'_> {
    fn budget(&mut self) -> &mut Budget {
        &mut self.budget
    }

    fn reference(&mut self, root: &str, name: &str) -> Option<Value> {
        let value = match (root, name) {
            ("path", "module") => Value::text(self.directory.unwrap_or(MODULE)),
            ("path", "root" | "cwd") => Value::text(WORKING_DIRECTORY),
            ("var", _) => self.variables.get(name)?.clone(),
            // What these write is not in the repository. Each has instances, whose attributes are such a path.
            ("data", "archive_file") if self.directory.is_some() => generated(3),
            ("archive_file" | "local_file" | "local_sensitive_file", _) if self.directory.is_some() => {
                generated(2)
            }
            _ => return None,
        };
        self.budget.spend(value.weight()).then_some(value)
    }

    fn call(&mut self, site: CallSite<'_>, arguments: &[Value]) -> Option<Value> {
        Some(match (site.name, arguments) {
            (name, [path, ..]) if FILE_FUNCTIONS.contains(&name) => {
                let kind = if site.is_guarded { PathKind::UncheckedRead } else { PathKind::Read };
                self.record(site.offset, kind, &path.pattern());
                Value::Unknown
            }
            ("fileset", [directory, glob]) => {
                let names = glob_pattern(&glob.pattern());
                self.record(
                    site.offset,
                    PathKind::UncheckedRead,
                    &format!("{}/{names}", directory.pattern()),
                );
                Value::open(Value::text(&names), Value::text(&names))
            }
            ("pathexpand", [path]) => path.clone(),
            ("abspath", [path]) if path.pattern().starts_with(['/', '\u{1}']) => path.clone(),
            ("abspath", [path]) => Value::concat([WORKING_DIRECTORY, "/", &path.pattern()]),
            ("dirname", [Value::Text(path)]) if path.contains(ANY) => Value::concat([path, "/.."]),
            _ => return None,
        })
    }
}

/// A value whose members, down to `depth`, are a path outside the repository.
fn generated(depth: usize) -> Value {
    let path = || Value::text("/generated");
    (0..depth).fold(path(), |inner, _| Value::one_of([path(), Value::open(Value::Unknown, inner)]))
}

/// Finds the paths in the files of one module.
///
/// # Errors
/// With the paths found so far, the index of a file whose expressions are too complex to follow.
pub fn paths(files: &[&ModuleFile]) -> Result<Vec<PathUse>, (Vec<PathUse>, usize)> {
    if !files.iter().any(|file| file.names_paths) {
        return Ok(Vec::new());
    }
    let (joined, mut collector) = (Joined::new(files), Collector::default());
    for variable in files.iter().flat_map(|file| &file.variables) {
        // A run may set any variable, but its default is the one value that is known.
        let others = collector.variables.remove(variable.name.as_str()).unwrap_or(Value::Unknown);
        let default = variable.default.as_ref().map(Value::from_json);
        collector.variables.insert(&variable.name, Value::one_of(default.into_iter().chain([others])));
    }
    let bodies = joined.bodies();
    let mut evaluator = Evaluator::new(collector);
    bodies.iter().for_each(|body| evaluator.define_locals(body));
    let exhausting = bodies.iter().position(|body| {
        body.blocks.iter().for_each(|block| visit(&mut evaluator, block, block.kind.as_str(), &joined.text));
        evaluator.host.budget.is_exhausted()
    });
    let uses = evaluator.host.into_uses(&joined);
    match exhausting {
        None => Ok(uses),
        Some(file) => Err((uses, file)),
    }
}

/// Evaluates each instance of a block that is, or is nested in, a top-level block of type `top`.
pub(crate) fn visit<'a>(
    evaluator: &mut Evaluator<'a, Collector<'_>>,
    block: &'a Block<'a>,
    top: &str,
    text: &str,
) {
    let iterator = block.body.attribute("iterator").map(|name| &name.value.kind);
    let name = match (block.kind.as_str(), iterator, block.labels.first()) {
        ("dynamic", Some(hcl_reader::Kind::Variable(name)), _) => name,
        ("dynamic", _, Some(label)) => label.as_str(),
        _ => "each",
    };
    match block.body.attribute("for_each").filter(|_| top != "locals") {
        Some(each) => {
            evaluator.for_each(name, &each.value, |evaluator| visit_body(evaluator, &block.body, top, text))
        }
        None => visit_body(evaluator, &block.body, top, text),
    }
}

fn visit_body<'a>(evaluator: &mut Evaluator<'a, Collector<'_>>, body: &'a Body<'a>, top: &str, text: &str) {
    // `for_each` repeats this search.
    if !evaluator.host.budget.spend(body.attributes.iter().map(|it| it.span().len()).sum::<usize>() + 64) {
        return;
    }
    for attribute in body.attributes.iter().filter(|attribute| may_name_path(attribute, text)) {
        let name = attribute.name.as_str();
        let value = match (top, name) {
            ("locals", _) => evaluator.local(name),
            ("module", "source") | (_, "for_each") => continue,
            _ => evaluator.value(&attribute.value),
        };
        let starts = [MODULE, WORKING_DIRECTORY, "./", "../"];
        for path in value.choices().iter().filter(|_| matches!(top, "module" | "resource" | "data")) {
            if path.len() <= MAX_PATH_BYTES && starts.iter().any(|start| path.starts_with(start)) {
                evaluator.host.record(attribute.name.span.start, PathKind::Argument, path);
            }
        }
    }
    body.blocks.iter().for_each(|block| visit(evaluator, block, top, text));
}

/// Whether a template may read a file and ignore a failure.
pub fn template_ignores_read_errors(template: &str) -> bool {
    let is_checked = || {
        let text = format!("value = {}\n", template_expression(template)?);
        let document = hcl_reader::parse_with_operations(&text, usize::MAX).ok()?;
        let mut evaluator = Evaluator::new(Collector::default());
        evaluator.value(&document.body.attribute("value")?.value);
        let Collector { budget, uses, .. } = evaluator.host;
        (!budget.is_exhausted() && uses.iter().all(|(_, kind, _)| *kind == PathKind::Read)).then_some(())
    };
    may_read_files(template) && is_checked().is_none()
}
