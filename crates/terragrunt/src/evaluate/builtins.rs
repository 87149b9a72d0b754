//! The functions that depend on files, on the unit's location or on the environment.

use super::scope::{Overrides, Scope};
use crate::files::{Entry, UNIT_FILES};
use crate::path::{self, Location, ROOT};
use crate::unit::{ReadKind, Subject};
use crate::value::{ANY, Value};
use crate::{decode, syntax};

impl Scope<'_, '_> {
    /// Evaluates a context-dependent function. Returns `None` for other functions, or if it cannot be evaluated.
    pub(super) fn builtin(&mut self, name: &str, arguments: &[Value]) -> Option<Value> {
        let base = path::parent(self.file);
        Some(match (name, arguments) {
            (_, [Value::OneOf(files), rest @ ..]) if name.contains("file") || name.starts_with("read_") => {
                let results = files.iter().map(|file| {
                    self.builtin(name, &[&[Value::text(file)], rest].concat()).unwrap_or(Value::Unknown)
                });
                results.reduce(|left, right| left.or(&right))?
            }
            ("can", [value]) if value.is_known() => Value::Bool(true),
            ("get_env", [name, ..]) if &*name.pattern() == "HOME" => Value::concat(["/home/", ANY]),
            ("get_env", [_, default]) if self.reader.overrides == Overrides::None => default.clone(),
            ("run_cmd", _) => self.command(arguments),
            ("find_in_parent_folders", _) => self.find_in_parents(arguments),
            ("read_terragrunt_config", [file, default @ ..]) => {
                self.read_configuration(file, default.first())
            }
            ("file", [file]) => self.content(base, file),
            ("templatefile", [file, variables]) => match self.content(base, file) {
                Value::Text(text) => self.render(&text, variables)?,
                Value::Error => Value::Error,
                _ => return None,
            },
            ("read_tfvars_file", [file]) => match self.content(self.directory, file) {
                Value::Text(text) if !file.pattern().ends_with("json") => decode::tfvars(&text)?,
                other => other,
            },
            ("fileexists", [file]) => {
                let file = self.record(base, &file.pattern())?;
                Value::Bool(self.reader.files.entry(&file).is_some())
            }
            ("fileset", [directory, glob]) => {
                let form = path::widen(&glob.pattern());
                self.record(base, &path::join(&directory.pattern(), &form));
                // A match is relative, even if nothing else is known about its start.
                Value::Matches(if form.starts_with(ANY) { format!("./{form}") } else { form }.into())
            }
            (_, [file]) if name.starts_with("file") || name == "sops_decrypt_file" => {
                self.record(if name.starts_with("file") { base } else { self.directory }, &file.pattern());
                Value::Unknown
            }
            ("mark_as_read", [file]) => {
                self.record(self.directory, &file.pattern());
                file.clone()
            }
            ("mark_glob_as_read", [.., glob]) => {
                let start = if glob.pattern().starts_with(['*', '?', '{', '[']) { "./" } else { "" };
                let form = format!("{start}{}", path::widen(&glob.pattern()));
                self.record(self.directory, &form);
                Value::Matches(absolute(self.directory, &form)?.into())
            }
            _ => match name.strip_prefix("get_terraform_commands_that_need_") {
                Some(need) => Value::list(commands_that_need(need)?.split(' ').map(Value::text)),
                None => Value::text(&self.location(name, arguments)?),
            },
        })
    }

    fn location(&self, name: &str, arguments: &[Value]) -> Option<String> {
        let original = path::parent(self.reader.unit);
        let included = || match self.includes.as_slice() {
            [] => Some(self.directory),
            [(_, file)] => file.as_deref().map(path::parent),
            several => {
                let wanted = arguments.first()?.pattern();
                several.iter().find(|(label, _)| **label == *wanted)?.1.as_deref().map(path::parent)
            }
        };
        Some(match name {
            "get_repo_root" => ROOT.to_owned(),
            "get_terragrunt_dir" => path::absolute(self.directory),
            "get_original_terragrunt_dir" => path::absolute(original),
            "get_parent_terragrunt_dir" => path::absolute(included()?),
            "get_working_dir" => path::absolute(&path::join(original, &format!(".terragrunt-cache/{ANY}"))),
            "get_path_from_repo_root" => path::relative("", self.directory),
            "get_path_to_repo_root" => path::relative(self.directory, ""),
            "path_relative_to_include" => path::relative(included()?, self.directory),
            "path_relative_from_include" => path::relative(self.directory, included()?),
            "abspath" => absolute(original, &arguments.first()?.pattern())?,
            _ => return None,
        })
    }

    fn record(&mut self, base: &str, file: &str) -> Option<String> {
        self.reader.report.read(ReadKind::File, path::locate(base, file), self.file)
    }

    fn content(&mut self, base: &str, file: &Value) -> Value {
        let Some(file) = self.record(base, &file.pattern()) else { return Value::Unknown };
        if self.reader.files.entry(&file) != Some(Entry::File) {
            return Value::Error;
        }
        self.reader.text(&file).map_or(Value::Unknown, |text| Value::text(&text))
    }

    fn render(&mut self, template: &str, variables: &Value) -> Option<Value> {
        let text = format!("value = {}\n", syntax::template(template)?);
        let document = hcl_reader::parse_with_operations(&text, text.len()).ok()?;
        let mut scope = Scope::new(self.reader, self.file, self.directory);
        scope.globals.extend(variables.entries().map(|(name, value)| (&**name, value.clone())));
        Some(scope.value(&document.body.attribute("value")?.value))
    }

    /// The first of the names that exists in a directory. Those before it are recorded as absent.
    fn probe(&mut self, directory: &str, names: &[&str]) -> Option<String> {
        names.iter().find_map(|name| {
            let Location::Exact(file) = path::locate(directory, &format!("./{name}")) else { return None };
            if self.reader.report.spend(1024) && self.reader.files.entry(&file).is_some() {
                return Some(file);
            }
            self.reader.report.read(ReadKind::Absent, Location::Exact(file), self.file);
            None
        })
    }

    /// Evaluates `find_in_parent_folders` for a partly unknown name, which may match in any parent.
    fn find_in_any_parent(&mut self, name: &str, fallback: Option<&Value>) -> Value {
        let (mut directory, mut found) = (self.directory, fallback.map(Value::choices).unwrap_or_default());
        while !directory.is_empty() && self.reader.report.spend(name.len()) {
            directory = path::parent(directory);
            let file = path::absolute(&path::join(directory, name));
            self.record("", &file);
            found.push(file.into());
        }
        Value::one_of(found)
    }

    fn find_in_parents(&mut self, arguments: &[Value]) -> Value {
        let name = arguments.first().map_or_else(|| "".into(), Value::pattern);
        if name.contains(ANY) {
            return self.find_in_any_parent(&name, arguments.get(1));
        }
        let names: &[&str] = if name.is_empty() { &UNIT_FILES } else { &[&name] };
        let mut directory = self.directory;
        while !directory.is_empty() {
            directory = path::parent(directory);
            if let Some(found) = self.probe(directory, names) {
                return Value::text(&path::absolute(&found));
            }
        }
        // Some repositories find their root through `.git`, which a commit does not contain.
        let git = (&*name == ".git").then(|| Value::text(&path::absolute(".git")));
        git.or_else(|| arguments.get(1).cloned()).unwrap_or(Value::Error)
    }

    fn read_configuration(&mut self, file: &Value, default: Option<&Value>) -> Value {
        let location = path::locate(self.directory, &file.pattern());
        let Location::Exact(file) = location else {
            if location != Location::Outside {
                self.reader.report.problem(
                    Subject::Read,
                    self.file,
                    "computes a path for read_terragrunt_config",
                );
            }
            return Value::Unknown;
        };
        let file = match self.reader.files.entry(&file) {
            Some(Entry::Directory) => self.probe(&file, &UNIT_FILES),
            _ => self.probe("", &[&file]),
        };
        let Some(file) = file else { return default.cloned().unwrap_or(Value::Error) };
        self.reader.report.read(ReadKind::Configuration, Location::Exact(file.clone()), self.file);
        self.reader.configuration(&file, Subject::Read)
    }

    fn command(&mut self, arguments: &[Value]) -> Value {
        let words: Vec<_> = arguments.iter().map(Value::pattern).collect();
        let words: Vec<_> =
            words.iter().map(|word| &**word).skip_while(|word| word.starts_with("--")).collect();
        match words.as_slice() {
            ["git", "rev-parse", "--show-toplevel"] => return Value::text(ROOT),
            ["echo" | "date" | "whoami", ..] => {}
            _ => self.reader.report.problem(Subject::Command, self.file, "calls run_cmd"),
        }
        for argument in arguments {
            self.record_paths(argument);
            if !self.reader.report.is_exhausted() {
                self.reader.report.record_relative_paths(argument, self.directory, self.file);
            }
        }
        Value::Unknown
    }
}

fn absolute(directory: &str, file: &str) -> Option<String> {
    let (Location::Exact(file) | Location::Pattern(file)) = path::locate(directory, file) else {
        return None;
    };
    Some(path::absolute(&file))
}

fn commands_that_need(need: &str) -> Option<&'static str> {
    match need {
        "vars" => Some("apply console destroy import plan push refresh"),
        "locking" => Some("apply destroy import plan refresh taint untaint"),
        "input" => Some("apply import init plan refresh"),
        "parallelism" => Some("apply plan destroy"),
        _ => None,
    }
}
