//! Finds the paths that a configuration file reads.

use hcl_reader::{Body, Call, Expression, Kind, Loop, Operation, Output, Part, Step};
use serde_json::Value;

use crate::path_value::PathValue;

/// The functions whose first argument is the path of a file.
const FILE_FUNCTIONS: [&str; 10] = [
    "file",
    "filebase64",
    "filebase64sha256",
    "filebase64sha512",
    "fileexists",
    "filemd5",
    "filesha1",
    "filesha256",
    "filesha512",
    "templatefile",
];

/// The paths in one file. They may use names that other files of its module define.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct FileReads {
    /// Paths passed to file functions.
    pub(crate) files: Vec<PathValue>,
    /// Those of the `files` that may be unreadable without an error: the patterns of `fileset`, and reads in `try` or `can`.
    pub(crate) unchecked: Vec<PathValue>,
    /// Paths that are passed to a provider or a module, such as `source_dir`. They may be directories.
    pub(crate) arguments: Vec<PathValue>,
    /// Local values and variables.
    pub(crate) definitions: Vec<(String, PathValue)>,
}

impl FileReads {
    pub(crate) fn of_native(file: &Body<'_>) -> Self {
        let mut reader = Reader::default();
        for block in &file.blocks {
            let label = block.labels.first().map_or("", |label| label.as_str());
            reader.bound.clear();
            if let Some(for_each) = block.body.attribute("for_each") {
                let value = reader.value(&for_each.value);
                reader.bound = vec![("each.key", keys(&for_each.value, &value)), ("each.value", value)];
            }
            reader.body(block.kind.as_str(), label, &block.body);
        }
        reader.found
    }

    /// `None` if a template that may read a file cannot be parsed.
    pub(crate) fn of_json(file: &Value) -> Option<Self> {
        let mut found = Self::default();
        for (kind, blocks) in members(file) {
            let labels = match kind.as_str() {
                "locals" | "terraform" | "import" => 0,
                "resource" | "data" | "ephemeral" => 2,
                _ => 1,
            };
            let mut bodies = vec![(kind, blocks)];
            for _ in 0..labels {
                bodies = bodies.into_iter().flat_map(|(_, body)| members(body)).collect();
            }
            for (label, body) in bodies {
                for (name, value) in
                    members(body).filter(|(name, _)| !matches!(name.as_str(), "//" | "description"))
                {
                    let value = found.json_value(value)?;
                    found.attribute(kind, label, name, value);
                }
            }
        }
        Some(found)
    }

    fn json_value(&mut self, value: &Value) -> Option<PathValue> {
        let elements: Option<_> = match value {
            Value::String(text) => return self.json_template(text),
            Value::Array(items) => items.iter().map(|item| self.json_value(item)).collect(),
            Value::Object(members) => members
                .iter()
                .map(|(key, item)| self.json_template(key).and_then(|_| self.json_value(item)))
                .collect(),
            Value::Null | Value::Bool(_) | Value::Number(_) => return Some(PathValue::Unknown),
        };
        elements.map(PathValue::OneOf)
    }

    fn json_template(&mut self, text: &str) -> Option<PathValue> {
        if !text.contains("${") && !text.contains("%{") {
            return Some(PathValue::text(text));
        }
        // Like a JSON string, a heredoc is a template without backslash escapes. The `~` removes its final line break.
        let source = format!("value = <<END_OF_JSON_STRING\n{text}${{\"\"~}}\nEND_OF_JSON_STRING\n");
        let Ok(document) = hcl_reader::parse_with_operations(&source, source.len()) else {
            return (!may_read_files(text)).then_some(PathValue::Unknown);
        };
        let mut reader = Reader::default();
        let value = reader.value(&document.body.attribute("value")?.value);
        self.files.extend(reader.found.files);
        self.unchecked.extend(reader.found.unchecked);
        Some(value)
    }

    fn attribute(&mut self, block: &str, label: &str, name: &str, value: PathValue) {
        match (block, name) {
            ("locals", _) => self.definitions.push((format!("local.{name}"), value)),
            ("variable", "default") => {
                self.definitions
                    .push((format!("var.{label}"), PathValue::one_of([value, PathValue::Unknown])));
            }
            ("module", "source") => {}
            ("module" | "resource" | "data", _) if value.looks_like_path() => self.arguments.push(value),
            _ => {}
        }
    }
}

/// Whether a template may read a file and ignore a failure.
pub fn template_ignores_read_errors(text: &str) -> bool {
    let mut found = FileReads::default();
    may_read_files(text) && (found.json_template(text).is_none() || !found.unchecked.is_empty())
}

/// Whether text that cannot be analyzed appears to call a file function.
pub(crate) fn may_read_files(text: &str) -> bool {
    text.split('(')
        .rev()
        .skip(1)
        .map(str::trim_end)
        .any(|before| before.ends_with("fileset") || FILE_FUNCTIONS.iter().any(|name| before.ends_with(name)))
}

/// In the JSON syntax, a list of objects can stand wherever an object can.
pub(crate) fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    let objects = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    objects.iter().filter_map(Value::as_object).flatten()
}

/// The keys of a collection. Those of a set are its elements.
fn keys(collection: &Expression<'_>, elements: &PathValue) -> PathValue {
    match &collection.kind {
        Kind::Call(call) if matches!(call.name.as_str(), "toset" | "fileset") => elements.clone(),
        _ => PathValue::one_of([elements.clone(), PathValue::Unknown]),
    }
}

#[derive(Default)]
struct Reader<'a> {
    found: FileReads,
    /// The loop variables in scope, innermost last.
    bound: Vec<(&'a str, PathValue)>,
}

impl<'a> Reader<'a> {
    fn body(&mut self, kind: &str, label: &str, body: &'a Body<'_>) {
        for attribute in &body.attributes {
            let value = self.value(&attribute.value);
            self.found.attribute(kind, label, attribute.name.as_str(), value);
        }
        for block in &body.blocks {
            self.body(kind, label, &block.body);
        }
    }

    /// Also records the file functions anywhere in the expression.
    fn value(&mut self, expression: &'a Expression<'_>) -> PathValue {
        match &expression.kind {
            Kind::Null | Kind::Bool(_) | Kind::Number(_) | Kind::Computed(_) => PathValue::Unknown,
            Kind::String(text) => PathValue::text(text),
            Kind::Variable(name) => self.named(name).unwrap_or(PathValue::Unknown),
            Kind::List(items) => PathValue::one_of(items.iter().map(|item| self.value(item))),
            Kind::Map(entries) => PathValue::one_of(entries.iter().map(|entry| {
                self.value(&entry.key);
                self.value(&entry.value)
            })),
            Kind::Template(parts) => PathValue::concat(parts.iter().filter_map(|part| match part {
                Part::Text(text) => (!text.is_empty()).then(|| PathValue::text(text)),
                Part::Value(value) => Some(self.value(value)),
            })),
            Kind::Call(call) => self.call(call),
            Kind::Operation(operation) => self.operation(operation),
        }
    }

    fn named(&self, name: &str) -> Option<PathValue> {
        match name.split_once('.') {
            Some(("path", "module")) => Some(PathValue::Module),
            Some(("path", "root" | "cwd")) => Some(PathValue::text(".")),
            Some(("local" | "var", _)) => Some(PathValue::Named(name.into())),
            _ => self.bound.iter().rfind(|(bound, _)| *bound == name).map(|(_, value)| value.clone()),
        }
    }

    fn visit(&mut self, expressions: impl IntoIterator<Item = &'a Expression<'a>>) -> PathValue {
        for expression in expressions {
            self.value(expression);
        }
        PathValue::Unknown
    }

    fn operation(&mut self, operation: &'a Operation<'_>) -> PathValue {
        match operation {
            Operation::Not(operand) | Operation::Negate(operand) => self.visit([operand]),
            Operation::Binary { first, rest } => {
                self.visit(rest.iter().map(|(_, operand)| operand).chain([first]))
            }
            Operation::Conditional { condition, then, otherwise } => {
                self.value(condition);
                PathValue::one_of([self.value(then), self.value(otherwise)])
            }
            Operation::Access { value, steps } => {
                self.visit(
                    steps
                        .iter()
                        .filter_map(|step| if let Step::Index(index) = step { Some(index) } else { None }),
                );
                let named = match (&value.kind, steps.first()) {
                    (Kind::Variable(scope), Some(Step::Attribute(name))) => {
                        self.named(&format!("{scope}.{name}"))
                    }
                    _ => None,
                };
                named.unwrap_or_else(|| self.value(value))
            }
            Operation::For(Loop { key, value, collection, filter }, output) => {
                let (outer, elements) = (self.bound.len(), self.value(collection));
                self.bound.extend(key.iter().map(|key| (key.as_str(), keys(collection, &elements))));
                self.bound.push((value.as_str(), elements));
                self.visit(filter);
                let result = match output {
                    Output::List(value) => self.value(value),
                    Output::Map { key, value, .. } => {
                        self.value(key);
                        self.value(value)
                    }
                    Output::Text(text) => self.visit([text]),
                };
                self.bound.truncate(outer);
                result
            }
        }
    }

    fn call(&mut self, call: &'a Call<'_>) -> PathValue {
        let (name, earlier) = (call.name.as_str().trim_start_matches("core::"), self.found.files.len());
        let arguments: Vec<_> = call.arguments.iter().map(|argument| self.value(argument)).collect();
        if matches!(name, "try" | "can") {
            self.found.unchecked.extend_from_slice(&self.found.files[earlier..]);
        }
        let ends_with_flat_list =
            matches!(call.arguments.last(), Some(Expression { kind: Kind::List(_), .. })) && !call.expands;
        match (name, arguments.as_slice()) {
            (name, [path, ..]) if FILE_FUNCTIONS.contains(&name) => {
                self.found.files.push(path.clone());
                PathValue::Unknown
            }
            ("fileset", [directory, pattern]) => {
                let matches = PathValue::Glob(pattern.clone().into());
                let paths = PathValue::concat([directory.clone(), PathValue::text("/"), matches.clone()]);
                self.found.unchecked.push(paths.clone());
                self.found.files.push(paths);
                matches
            }
            (
                "abspath" | "pathexpand" | "tostring" | "toset" | "tolist" | "tomap" | "sort" | "distinct"
                | "compact" | "flatten" | "values" | "element",
                [value, ..],
            ) => value.clone(),
            ("try" | "coalesce" | "concat" | "merge" | "setunion" | "lookup", _) => {
                PathValue::one_of(arguments)
            }
            ("dirname", [path]) => PathValue::concat([path.clone(), PathValue::text("/..")]),
            ("join", [separator, PathValue::OneOf(items)]) if ends_with_flat_list => {
                PathValue::concat(items.iter().flat_map(|item| [separator, item]).skip(1).cloned())
            }
            ("format" | "formatlist", [PathValue::Text(format), values @ ..]) => formatted(format, values),
            _ => PathValue::Unknown,
        }
    }
}

/// The result of `format`. Everything from the first verb with options is unknown.
fn formatted(format: &str, values: &[PathValue]) -> PathValue {
    let (mut pieces, mut values) = (format.split('%'), values.iter());
    let mut parts: Vec<_> =
        pieces.next().filter(|start| !start.is_empty()).map(PathValue::text).into_iter().collect();
    for piece in pieces {
        let Some((text, value)) = piece.strip_prefix(['s', 'v', 'd']).zip(values.next()) else {
            parts.push(PathValue::Unknown);
            break;
        };
        parts.extend([value.clone(), PathValue::text(text)]);
    }
    PathValue::concat(parts)
}
