//! Derives a [`Unit`] from its merged configuration.

use std::collections::{BTreeSet, HashMap};

use hcl_eval::{ANY, Value};

use crate::files::{Entry, Files, STACK_FILE, UNIT_FILES};
use crate::path::{self, Location};
use crate::refusals::{excluded_actions, extra_arguments, refused};
use crate::rendered;
use crate::report::Report;
use crate::unit::{Backend, Read, ReadKind, Source, Subject, Unit, Unresolved};

/// Summarizes the configuration of a unit's `file`. `read` has the results of `read_terragrunt_config`, by file.
pub(crate) fn summarize(
    files: &dyn Files,
    file: &str,
    report: Report,
    configuration: &Value,
    read: &HashMap<String, Value>,
) -> Unit {
    Summary::new(files, file, report).unit(configuration, read)
}

/// The dependencies that a part of a unit's configuration declares. `None` if one of them cannot be located.
pub(crate) fn declared_dependencies(files: &dyn Files, file: &str, part: &Value) -> Option<BTreeSet<String>> {
    let mut summary = Summary::new(files, file, Report::default());
    let directories = summary.dependencies(file, part, part.setting("dependencies"));
    (!summary.lacks_dependency && !summary.report.budget.is_exhausted()).then_some(directories)
}

/// Whether a `terraform` block sets `update_source_with_cas`.
pub(crate) fn needs_store(terraform: &Value) -> bool {
    terraform.setting("update_source_with_cas").as_bool() == Some(true)
}

struct Summary<'a> {
    files: &'a dyn Files,
    file: &'a str,
    directory: &'a str,
    report: Report,
    lacks_dependency: bool,
}

impl<'a> Summary<'a> {
    fn new(files: &'a dyn Files, file: &'a str, report: Report) -> Self {
        Self { files, file, directory: path::parent(file), report, lacks_dependency: false }
    }

    fn unit(mut self, configuration: &Value, read: &HashMap<String, Value>) -> Unit {
        let is_partial = self.report.budget.is_exhausted()
            || self.report.unresolved.iter().any(|problem| problem.subject == Subject::Configuration);
        let source = match configuration.setting("terraform").setting("source") {
            Value::Null if is_partial => Source::Unknown,
            Value::Null => Source::InPlace,
            source => self.possible_source(source),
        };
        let mut dependencies =
            self.dependencies(self.file, configuration, configuration.setting("dependencies"));
        // Terragrunt reads the outputs of these files' dependencies too, although it does not order by them.
        for (file, other) in read
            .iter()
            .filter(|(file, other)| *file != self.file && matches!(other, Value::Map(..)))
            .collect::<Vec<_>>()
        {
            dependencies.extend(
                self.dependencies(file, other, &Value::Null).into_iter().filter(|one| one != self.directory),
            );
        }
        // Terraform runs in a copy of the module, into which Terragrunt has copied the unit.
        let module = if let Source::Local { module, .. } = &source { module } else { self.directory };
        for base in BTreeSet::from([self.directory, module]) {
            self.arguments(configuration, base);
        }
        self.generated_modules(configuration, module);
        if self.report.budget.is_exhausted() {
            let (file, problem) = (self.file.to_owned(), "is too complex to evaluate".to_owned());
            self.report.unresolved.insert(Unresolved { subject: Subject::Configuration, file, problem });
        }
        self.report.reads.retain(|Read { kind, path, .. }| {
            // A parent of the unit or its module is a base for other paths.
            let is_base = path::contains(path, self.directory) || path::contains(path, module);
            let is_command = || path.contains(' ') && self.files.entry(path).is_none();
            *kind != ReadKind::Named || !(is_base || is_command())
        });
        let hint = |name| configuration.setting(name).known_text().map(|text| path::display(&text));
        Unit {
            file: self.file.to_owned(),
            source,
            dependencies: dependencies.into_iter().collect(),
            reads: self.report.reads.into_iter().collect(),
            backend: backend(configuration, is_partial),
            terraform_binary: hint("terraform_binary"),
            terraform_version_constraint: hint("terraform_version_constraint"),
            terragrunt_version_constraint: hint("terragrunt_version_constraint"),
            rendered: rendered::predict(configuration)
                .filter(|_| !is_partial && !self.report.budget.is_exhausted()),
            unresolved: self.report.unresolved.into_iter().collect(),
            needs_store: needs_store(configuration.setting("terraform")),
            refused: refused(configuration),
            extra_arguments: extra_arguments(configuration),
            excluded_actions: if is_partial { Vec::new() } else { excluded_actions(configuration) },
            state_config: configuration.setting("remote_state").setting("config").to_json(),
            ..Unit::default()
        }
    }

    /// Resolves a possibly conditional source. Prefers a local directory to a remote release, because only the
    /// directory can change.
    fn possible_source(&mut self, value: &Value) -> Source {
        let sources = value.choices().into_iter().map(|address| self.source(&address));
        let mut local: Vec<_> = sources.filter(|source| !matches!(source, Source::Remote(_))).collect();
        local.dedup();
        if local.len() > 1 {
            self.report.problem(Subject::Source, self.file, "computes its source");
            return Source::Unknown;
        }
        local.pop().unwrap_or_else(|| Source::Remote(path::display(&value.pattern())))
    }

    fn source(&mut self, address: &str) -> Source {
        if address.is_empty() {
            return Source::InPlace;
        }
        let local = address.trim_start_matches("file::").trim_start_matches("file://");
        if is_remote(local) {
            return Source::Remote(path::display(address));
        }
        let local = local.split('?').next().unwrap_or(local);
        let root = local.split("//").next().unwrap_or(local);
        let problem = match (path::locate(self.directory, root), path::locate(self.directory, local)) {
            (Location::Exact(root), Location::Exact(module)) => return Source::Local { root, module },
            (_, Location::Outside) => "has a source outside the repository",
            _ => "computes its source",
        };
        self.report.problem(Subject::Source, self.file, problem);
        Source::Unknown
    }

    fn dependencies(&mut self, file: &str, configuration: &Value, ordering: &Value) -> BTreeSet<String> {
        let paths = ordering.setting("paths").possible_items();
        let mut named: Vec<_> = paths.iter().map(|path| ("dependencies".to_owned(), path)).collect();
        for (label, block) in configuration.setting("dependency").entries() {
            let (name, enabled) =
                (format!("dependency {}", hcl_reader::quoted(label)), block.setting("enabled"));
            if !enabled.is_known() {
                self.report.problem(
                    Subject::Dependency,
                    file,
                    &format!("computes whether {name} is enabled"),
                );
            }
            if enabled.as_bool() != Some(false) {
                named.push((name, block.setting("config_path")));
            }
        }
        let mut directories = BTreeSet::new();
        for (name, path) in named {
            match path::locate(path::parent(file), &path.pattern()) {
                Location::Exact(path) => {
                    // The file of a generated unit or stack does not exist yet.
                    let name = path.rsplit('/').next().unwrap_or_default();
                    let is_file = name == STACK_FILE
                        || UNIT_FILES.contains(&name)
                        || self.files.entry(&path) == Some(Entry::File);
                    directories.insert(if is_file { path::parent(&path).to_owned() } else { path });
                }
                _ => {
                    self.lacks_dependency = true;
                    let problem = format!("has a path in {name} that cannot be located");
                    self.report.problem(Subject::Dependency, file, &problem);
                }
            }
            if !self.report.spend(path::MAX_PATH_BYTES) {
                break;
            }
        }
        directories
    }

    /// Records the paths that Terraform and hooks receive.
    fn arguments(&mut self, configuration: &Value, base: &str) {
        let terraform = configuration.setting("terraform");
        for (_, block) in terraform.setting("extra_arguments").entries() {
            for file in var_files(block).iter().flat_map(Value::choices) {
                self.report.read(ReadKind::VarFile, path::locate(base, &file), self.file);
            }
        }
        let blocks = ["extra_arguments", "before_hook", "after_hook"].map(|kind| terraform.setting(kind));
        let settings = ["inputs", "generate"].map(|name| configuration.setting(name));
        for value in blocks.into_iter().chain(settings) {
            self.report.record_paths(value, self.file);
            self.report.record_relative_paths(value, base, self.file);
        }
    }

    fn generated_modules(&mut self, configuration: &Value, base: &str) {
        for code in generated_code(configuration) {
            let sources = after_word(&code, "source").filter_map(|rest| quoted(rest.strip_prefix('=')?));
            for source in sources.filter(|source| source.starts_with(['.', '/'])) {
                let location = match path::locate(base, source) {
                    Location::Pattern(_) => Location::Unknown,
                    location => location,
                };
                self.report.read(ReadKind::Module, location, self.file);
            }
        }
    }
}

/// Whether go-getter recognizes `address` as remote. Terragrunt treats any other address as a path, even without `./`.
pub(crate) fn is_remote(address: &str) -> bool {
    let host = address.split('/').next().unwrap_or(address);
    host.contains(':')
        || ["github.com", "gitlab.com", "bitbucket.org"].contains(&host)
        || [".amazonaws.com", ".googleapis.com"].iter().any(|domain| host.ends_with(domain))
}

fn var_files(block: &Value) -> Vec<Value> {
    let lists = ["required_var_files", "optional_var_files"].map(|name| block.setting(name).possible_items());
    let mut files = lists.concat();
    let mut arguments = block.setting("arguments").possible_items().into_iter().map(|word| word.pattern());
    while let Some(argument) = arguments.next() {
        let (flag, value) =
            argument.split_once('=').map_or((&*argument, None), |(flag, it)| (flag, Some(it)));
        let flag = flag.trim_start_matches('-');
        let may_name_file = |start| ["var-file", "backend-config"].iter().any(|name| name.starts_with(start));
        if flag.split_once(ANY).is_some_and(|(start, _)| may_name_file(start)) {
            files.push(Value::Unknown);
        } else if matches!(flag, "var" | "var-file" | "backend-config") {
            let value = value.map(Into::into).or_else(|| arguments.next());
            let file = value.filter(|value| flag == "var-file" || (flag != "var" && !value.contains('=')));
            files.extend(file.map(Value::Text));
        }
    }
    files
}

/// The Terraform files that may be generated, without comment lines. Unknown parts prevent parsing them.
pub(crate) fn generated_code(configuration: &Value) -> impl Iterator<Item = String> {
    let blocks = configuration.setting("generate").entries().map(|(_, block)| block).filter(|block| {
        let name = block.setting("path").pattern();
        block.setting("disable").as_bool() != Some(true)
            && [".tf", ".tofu", ANY].iter().any(|end| name.trim_end_matches(".json").ends_with(end))
    });
    blocks.map(|block| {
        let contents = block.setting("contents").choices().join("\n");
        let lines =
            contents.lines().map(str::trim).filter(|line| !line.starts_with('#') && !line.starts_with("//"));
        lines.collect::<Vec<_>>().join("\n")
    })
}

/// The text after each use of a word as the name of a block or attribute.
fn after_word<'t>(code: &'t str, word: &'t str) -> impl Iterator<Item = &'t str> {
    let starts = code.match_indices(word).map(|(start, _)| start);
    starts
        .filter(|start| code[..*start].trim_end_matches(' ').ends_with(['\n', '{']))
        .map(|start| code[start + word.len()..].trim_start())
}

fn quoted(text: &str) -> Option<&str> {
    text.trim_start().strip_prefix('"')?.split('"').next()
}

fn backend(configuration: &Value, is_partial: bool) -> Backend {
    let known = |kind: &str| (!kind.contains(ANY)).then(|| kind.to_owned());
    let remote_state = configuration.setting("remote_state");
    if *remote_state != Value::Null {
        return Backend::RemoteState(known(&remote_state.setting("backend").pattern()));
    }
    let mut is_unknown =
        is_partial || !matches!(configuration.setting("generate"), Value::Null | Value::Map(..));
    for code in generated_code(configuration) {
        let cloud = after_word(&code, "cloud").any(|rest| rest.starts_with('{')).then_some("cloud");
        if let Some(kind) = after_word(&code, "backend").find_map(quoted).or(cloud) {
            return Backend::Generated(known(kind));
        }
        is_unknown |= code.contains("\"backend\"")
            || code.lines().any(|line| line.contains(ANY) && !line.contains('='));
    }
    if is_unknown { Backend::Unknown } else { Backend::None }
}
