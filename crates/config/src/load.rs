//! The entry points for loading and checking a configuration.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use files::text::{TextError, check_line_endings, decode as decode_text};
use hcl_reader::{Block, Body};
use indexmap::IndexMap;

use crate::context::{Context, Names, Wanted};
use crate::diagnostic::{Code, Counts, Diagnostic, Diagnostics, Severity};
use crate::fields::Fields;
use crate::host::Host;
use crate::identities::Index;
use crate::include::{self, Included};
use crate::locals;
use crate::model::{Config, WorkspaceConfig};
use crate::parse::parse;
use crate::recipe::{Answers, Recipe, Recorder};
use crate::schema::{FILE, INCLUDED_FILE};
use crate::sections::{self, Identities, Shared, Workspaces};
use crate::source::SourceFile;
use crate::sources::Sources;
use crate::text::Name;

/// A valid configuration and its warnings.
#[derive(Debug, Clone)]
pub struct Loaded {
    /// The configuration.
    pub config: Config,
    /// The warnings. Contains no errors.
    pub warnings: Diagnostics,
}

/// The result of checking a config file, which may be invalid.
#[derive(Debug, Clone)]
pub struct Checked {
    /// Errors and warnings.
    pub findings: Diagnostics,
    /// The configuration without its invalid parts. Use it only if there are no errors. `None` if a file could not be
    /// read or parsed.
    pub config: Option<Config>,
}

impl Checked {
    pub(crate) fn into_result(self) -> Result<Loaded, Diagnostics> {
        match self.config {
            Some(config) if self.findings.count(Severity::Error) == 0 => {
                Ok(Loaded { config, warnings: self.findings })
            }
            _ => Err(self.findings),
        }
    }
}

impl Config {
    /// Loads a config file.
    ///
    /// # Errors
    ///
    /// Returns all errors and warnings if the configuration is invalid.
    pub fn load(path: &Path, host: &dyn Host) -> Result<Loaded, Diagnostics> {
        Self::check(path, host).into_result()
    }

    /// Checks a config file, and returns its diagnostics with the partial configuration.
    pub fn check(path: &Path, host: &dyn Host) -> Checked {
        Self::check_as(path.display().to_string(), path, host)
    }

    /// Checks the file at `path`, using `name` for it in diagnostics.
    pub(crate) fn check_as(name: String, path: &Path, host: &dyn Host) -> Checked {
        let content = match host.read_file(path) {
            Ok(content) => content,
            Err(error) => {
                let message = format!("can't read the config file: {error}");
                let help = "name a file that the daemon may read";
                let source = SourceFile::new(name, String::new());
                return fatal_error(path, source, Code::Unreadable, message, help, None);
            }
        };
        let error = match decode_text(&content).and_then(|text| check_line_endings(&content).map(|()| text)) {
            Ok(text) => return read(text, name, path, host),
            Err(error) => error,
        };
        let (code, at) = match error {
            TextError::NotUtf8 { .. } => {
                (Code::InvalidUtf8, str::from_utf8(&content).err().map(|error| error.valid_up_to()))
            }
            TextError::CarriageReturns => (Code::Syntax, None),
            TextError::Nul { .. } | TextError::ByteOrderMark => (Code::InvalidUtf8, None),
        };
        let source = SourceFile::new(name, String::from_utf8_lossy(&content).into_owned());
        fatal_error(
            path,
            source,
            code,
            format!("can't read the config file: {}", error.problem()),
            error.fix(),
            at,
        )
    }

    /// Parses `text` as the content of `file`. Only files that the text refers to are read.
    ///
    /// # Errors
    ///
    /// Returns all errors and warnings if the configuration is invalid.
    pub fn parse(text: &str, file: &Path, host: &dyn Host) -> Result<Loaded, Diagnostics> {
        read(text, file.display().to_string(), file, host).into_result()
    }
}

/// Builds the result for a single error that prevents further checks.
fn fatal_error(
    path: &Path,
    source: SourceFile,
    code: Code,
    message: String,
    help: &str,
    at: Option<usize>,
) -> Checked {
    let finding = Diagnostic {
        code,
        severity: Severity::Error,
        file: source.name().to_owned(),
        location: at.map(|at| source.locate(&(at..at + 1))),
        message,
        label: String::new(),
        help: Some(help.to_owned()),
        related: Vec::new(),
    };
    let mut found = Counts::default();
    found.add(finding.severity);
    let findings = Diagnostics {
        sources: Arc::new(Sources::new(path, source)),
        included: Vec::new(),
        findings: vec![finding],
        found,
    };
    Checked { findings, config: None }
}

fn read(text: &str, name: String, path: &Path, host: &dyn Host) -> Checked {
    let recorder = Recorder(host, Answers::default().into());
    let mut checked = evaluate(text, name, path, &recorder, Vec::new());
    if let Some(config) = checked.config.as_mut().filter(|_| checked.findings.count(Severity::Error) == 0) {
        config.link();
    }
    if let Some(config) = checked.config.as_mut().filter(|config| !config.discover.is_empty()) {
        config.recipe = Recipe(Some(Arc::new((text.to_owned(), recorder.1.into_inner()))));
    }
    checked
}

/// Evaluates a loaded configuration with these discovered workspaces. Returns those that are valid, and the first error.
pub(crate) fn evaluate_again(
    file: &Path,
    (text, answers): &(String, Answers),
    wanted: Vec<Wanted>,
) -> (HashMap<String, WorkspaceConfig>, Option<String>) {
    let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let Checked { findings, config } = evaluate(text, name, file, answers, wanted);
    let error = findings.iter().find(|finding| finding.severity == Severity::Error).map(ToString::to_string);
    (config.into_iter().flat_map(|config| config.workspaces).collect(), error)
}

fn evaluate(text: &str, name: String, path: &Path, host: &dyn Host, wanted: Vec<Wanted>) -> Checked {
    // Some editors prepend a byte order mark.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    // Paths stay relative if `path` is empty or there is no current directory.
    let file = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
    let base = file.parent().map(Path::to_path_buf).unwrap_or_default();
    let sources = Sources::new(&file, SourceFile::new(name, text.to_owned()));
    let mut context = Context::new(host, &base, sources);
    context.wanted = wanted;
    let config = read_all(text, file, &mut context);
    if config.is_none() {
        context.hide_all_strings();
    }
    Checked { findings: context.finish(), config }
}

/// Parses and decodes the main and included files. Returns `None` if any cannot be read or parsed.
fn read_all(text: &str, file: PathBuf, context: &mut Context<'_>) -> Option<Config> {
    let main = parse(text, 0, context)?;
    let Included { buffer, files } = include::read(&main, context)?;
    let mut bodies = vec![Some(main)];
    bodies.extend(files.iter().map(|file| parse(&buffer[..file.end], file.start, context)));
    let bodies: Vec<Body<'_>> = bodies.into_iter().collect::<Option<_>>()?;
    locals::define(&bodies, context);
    let (main, included) = bodies.split_first()?;
    let mut fields =
        Fields::read_some(main, "the config file".into(), &(0..0), &FILE, |name| name != "include", context);
    for body in included {
        fields.blocks.extend(Fields::read(body, String::new(), &(0..0), &INCLUDED_FILE, context).blocks);
    }
    Some(decode(&fields, file, context))
}

/// Decodes the configuration, reporting and omitting invalid parts.
fn decode(fields: &Fields<'_>, file: PathBuf, context: &mut Context<'_>) -> Config {
    let users = labelled(fields, "user", |names| &mut names.users, context);
    let teams = labelled(fields, "team", |names| &mut names.teams, context);
    let agent_pools = labelled(fields, "agent_pool", |names| &mut names.agent_pools, context);
    let connections = labelled(fields, "vcs", |names| &mut names.connections, context);
    let policy_sets = labelled(fields, "policy_set", |names| &mut names.policy_sets, context);
    let projects = labelled(fields, "project", |names| &mut names.projects, context);
    let variable_sets = labelled(fields, "variable_set", |names| &mut names.variable_sets, context);
    let run_tasks = labelled(fields, "run_task", |names| &mut names.run_tasks, context);
    let approvals = labelled(fields, "approval", |names| &mut names.approvals, context);
    let freezes = labelled(fields, "freeze", |names| &mut names.freezes, context);
    let blocks = |kind| fields.blocks(kind).collect::<Vec<_>>();
    let workspaces = Workspaces::new(&blocks("workspace"), &blocks("workspace_defaults"), context);

    let organization = fields.required("organization", context).map_or_else(String::new, |Name(name)| name);
    let server = sections::server(fields.blocks("server"), context);
    let engines = sections::engines(fields.blocks("engine"), context);
    let mut known = Identities::default();
    let users = decoded(users, |name, block| sections::user(name, block, &mut known, context));
    let agent_pools =
        decoded(agent_pools, |name, block| sections::agent_pool(name, block, &mut known.tokens, context));
    sections::warn_without_owners(&teams, context);
    let teams = decoded(teams, |name, block| sections::team(name, block, server.oidc.is_some(), context));
    let connections = decoded(connections, |name, block| sections::connection(name, block, context));
    let policy_sets =
        decoded(policy_sets, |name, block| sections::policy_set(name, block, &connections, context));
    let can_grow = server.oidc.as_ref().is_some_and(|oidc| oidc.create_users);
    let people = sections::People { users: users.len(), teams: &teams, can_grow };
    let approvals = decoded(approvals, |name, block| sections::approval(name, block, &people, context));
    let freezes = decoded(freezes, |name, block| sections::freeze(name, block, context));
    let modules = sections::modules(fields, &connections, context);
    let projects = decoded(projects, |name, block| Some(sections::project(name, block, context)));
    let variable_sets =
        decoded(variable_sets, |name, block| Some(sections::variable_set(name, block, context)));
    let run_tasks = decoded(run_tasks, |name, block| sections::run_task(name, block, context));
    let shared = Shared { retention: server.retention, connections: &connections, run_tasks: &run_tasks };
    let (workspaces, discover) = workspaces.read(&shared, context);
    let index = Index::of(&users, &teams);
    let included_files: BTreeSet<PathBuf> = context.included.iter().cloned().collect();
    let secret_files = &context.secret_files() | &included_files;
    Config {
        file,
        server,
        engines,
        organization,
        users,
        teams,
        agent_pools,
        connections,
        policy_sets,
        approvals,
        freezes,
        modules,
        projects,
        variable_sets,
        run_tasks,
        workspaces,
        discover,
        retired: IndexMap::new(),
        other_names: BTreeMap::new(),
        recipe: Recipe::default(),
        included_files,
        secret_files,
        index,
    }
}

/// Registers the labels of all blocks of type `kind`, and returns the blocks with their labels.
fn labelled<'a>(
    fields: &Fields<'a>,
    kind: &str,
    registry: impl FnOnce(&mut crate::context::Registry) -> &mut Names,
    context: &mut Context<'_>,
) -> Vec<(&'a str, &'a Block<'a>)> {
    let example = FILE.block(kind).map_or("", |entry| entry.example);
    let mut names = Names::new();
    let blocks = fields
        .blocks(kind)
        .map(|block| (sections::register(block, example, &mut names, context).unwrap_or_default(), block))
        .collect();
    *registry(&mut context.names) = names;
    blocks
}

/// Decodes every block, including duplicates, to report all errors. The first definition of a name wins.
fn decoded<'a, T>(
    blocks: Vec<(&'a str, &'a Block<'a>)>,
    mut decode: impl FnMut(&str, &'a Block<'a>) -> Option<T>,
) -> IndexMap<String, T> {
    let mut all = IndexMap::with_capacity(blocks.len());
    for (name, block) in blocks {
        if let Some(decoded) = decode(name, block) {
            all.entry(name.to_owned()).or_insert(decoded);
        }
    }
    all
}
