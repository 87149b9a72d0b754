//! The functions that depend on files, on the unit's location or on the environment.

use hcl_eval::{ANY, Budget, CallSite, Evaluator, Host, Value, glob_pattern};
use hcl_reader::native::template_expression;

use super::reader::Scope;
use crate::files::{Entry, UNIT_FILES};
use crate::path::{self, Location, ROOT};
use crate::unit::{Input, ReadKind, Subject};

impl Host for Scope<'_, '_> {
    fn budget(&mut self) -> &mut Budget {
        &mut self.reader.report.budget
    }

    fn call(&mut self, site: CallSite<'_>, arguments: &[Value]) -> Option<Value> {
        if let ("get_env", [name], false) = (site.name, arguments, site.is_guarded) {
            self.reader.required_variables.extend(name.known_text().map(|name| name.to_string()));
        }
        self.builtin(site.name, arguments)
    }

    fn escape(&mut self, value: &Value) {
        self.reader.report.record_paths(value, self.file);
    }
}

impl Scope<'_, '_> {
    /// Evaluates a context-dependent function. Returns `None` for other functions, or if it cannot be evaluated.
    fn builtin(&mut self, name: &str, arguments: &[Value]) -> Option<Value> {
        let base = path::parent(self.file);
        Some(match (name, arguments) {
            // The repository's own location is unknown.
            ("dirname", [path]) => path
                .known_text()
                .and_then(|path| path::dirname(&path))
                .map_or(Value::Unknown, |it| Value::text(&it)),
            ("basename", [path]) if path.pattern().trim_end_matches('/') == ROOT => {
                self.reader.input(Input::CloneName, None)
            }
            ("get_env", [name, ..]) if &*name.pattern() == "HOME" => Value::concat(["/home/", ANY]),
            ("get_env", [name, default @ ..]) => {
                self.reader.input(Input::Variable(path::display(&name.pattern())), default.first())
            }
            _ if name.starts_with("get_aws_") => self.reader.input(Input::Account, None),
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
                Value::Text(text) if !file.pattern().ends_with("json") => tfvars(&text)?,
                other => other,
            },
            ("fileexists", [file]) => {
                let file = self.record(base, &file.pattern())?;
                Value::Bool(self.reader.files.entry(&file).is_some())
            }
            ("fileset", [directory, glob]) => {
                let form = glob_pattern(&glob.pattern());
                self.record(base, &path::join(&directory.pattern(), &form));
                // A match is relative, even if nothing else is known about its start.
                let name = Value::text(&if form.starts_with(ANY) { format!("./{form}") } else { form });
                Value::open(name.clone(), name)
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
                let form = format!("{start}{}", glob_pattern(&glob.pattern()));
                self.record(self.directory, &form);
                Value::open(Value::Unknown, Value::text(&absolute(self.directory, &form)?))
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
        let text = format!("value = {}\n", template_expression(template)?);
        let document = hcl_reader::parse_with_operations(&text, text.len()).ok()?;
        let mut scope = Evaluator::new(Scope::new(self.reader, self.file, self.directory));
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
        let (mut directory, mut found) = (self.directory, Vec::from_iter(fallback.cloned()));
        while !directory.is_empty() && self.reader.report.spend(name.len()) {
            directory = path::parent(directory);
            let file = path::absolute(&path::join(directory, name));
            self.record("", &file);
            found.push(Value::text(&file));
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
        self.reader.configuration(&file, Subject::Unreadable)
    }

    fn command(&mut self, arguments: &[Value]) -> Value {
        let words: Vec<_> = arguments.iter().map(Value::pattern).collect();
        let words: Vec<_> =
            words.iter().map(|word| &**word).skip_while(|word| word.starts_with("--")).collect();
        match words.as_slice() {
            ["git", "rev-parse", "--show-toplevel"] => return Value::text(ROOT),
            ["basename", path, ..] if path.trim_end_matches('/') == ROOT => {
                return self.reader.input(Input::CloneName, None);
            }
            ["echo" | "date" | "whoami", ..] => {}
            _ => self.reader.report.problem(Subject::Command, self.file, "calls run_cmd"),
        }
        for argument in arguments {
            self.record_paths(argument);
            if self.reader.report.spend(argument.weight()) {
                self.reader.report.record_relative_paths(argument, self.directory, self.file);
            }
        }
        // A run has no git remote, and a directory of its own.
        let script = words.join(" ");
        let names_clone = script.contains("remote.origin.url")
            || script.contains("remote get-url")
            || script.contains("basename") && script.contains("--show-toplevel");
        let program = path::display(words.first().map_or("", |word| word.rsplit('/').next().unwrap_or(word)));
        self.reader.input(if names_clone { Input::CloneName } else { Input::Command(program) }, None)
    }
}

fn absolute(directory: &str, file: &str) -> Option<String> {
    let (Location::Exact(file) | Location::Pattern(file)) = path::locate(directory, file) else {
        return None;
    };
    Some(path::absolute(&file))
}

/// The result of `read_tfvars_file`, which is JSON text.
fn tfvars(text: &str) -> Option<Value> {
    let attributes = hcl_reader::parse(text, text.len()).ok()?.body.attributes;
    let members = attributes.iter().map(|it| Some((it.name.as_str().to_owned(), it.value.to_json().ok()?)));
    Some(Value::text(&serde_json::Value::Object(members.collect::<Option<_>>()?).to_string()))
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
