//! State shared by the decoders: diagnostics, defined names, redactions and the evaluation budget.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use hcl_functions::Node;
use hcl_functions::Patterns;
use indexmap::IndexMap;

use crate::diagnostic::{Code, Diagnostics};
use crate::discover::RootId;
use crate::findings::Findings;
use crate::host::Host;
use crate::secret_scan;
use crate::source::{DefinedAt, SourceFile};
use crate::sources::Sources;
use crate::spans::Spans;

pub(crate) use crate::findings::Issue;
pub(crate) use hcl_reader::Span;

/// The evaluation budget for loops, functions, local values and generated workspaces, including intermediate values.
const MAX_COMPUTED_MIB: usize = 64;

/// The additional evaluation budget per workspace.
const COMPUTED_KIB_PER_WORKSPACE: usize = 4;

/// Names with the span of their first definition, in source order.
pub(crate) type Names = IndexMap<String, Span>;

/// The names of all blocks. They are collected before any body is decoded, so that order does not matter, and an
/// invalid block can still be referenced.
#[derive(Debug, Default)]
pub(crate) struct Registry {
    pub(crate) users: Names,
    pub(crate) teams: Names,
    pub(crate) agent_pools: Names,
    pub(crate) connections: Names,
    pub(crate) policy_sets: Names,
    pub(crate) projects: Names,
    pub(crate) variable_sets: Names,
    pub(crate) run_tasks: Names,
    pub(crate) approvals: Names,
    pub(crate) freezes: Names,
    pub(crate) workspaces: Names,
    /// Whether a `for_each` failed, so that an unknown workspace may be one that it would have generated.
    pub(crate) lacks_workspaces: bool,
    /// The start of the names of each block with `discover`, with the span of its label.
    pub(crate) prefixes: Names,
}

/// A discovered workspace to evaluate a block for.
pub(crate) struct Wanted {
    pub(crate) label: String,
    pub(crate) name: String,
    pub(crate) root: RootId,
    /// Whether the tracked branch has it.
    pub(crate) is_present: bool,
    /// See [`Config::names_of`](crate::Config::names_of).
    pub(crate) other_names: BTreeSet<String>,
}

/// The workspace that is being read.
#[derive(Default)]
pub(crate) struct Scope {
    /// The value of `each`.
    pub(crate) each: Option<Rc<Node>>,
    /// The value of `workspace`.
    pub(crate) workspace: Option<Rc<Node>>,
    /// The workspace's name in diagnostics, if it shares text with others through `for_each` or defaults.
    pub(crate) instance: Option<String>,
    /// Whether `each` is invented, to check a block with `discover`. No map can be expected to have its keys.
    pub(crate) is_example: bool,
}

/// The state for loading one configuration.
pub(crate) struct Context<'a> {
    pub(crate) host: &'a dyn Host,
    /// The directory of the main file.
    pub(crate) base: &'a Path,
    pub(crate) names: Registry,
    /// The local values that have been evaluated.
    pub(crate) locals: IndexMap<String, Rc<Node>>,
    pub(crate) scope: Scope,
    pub(crate) wanted: Vec<Wanted>,
    /// The files that `include` matched.
    pub(crate) included: Vec<PathBuf>,
    /// The cache of `file` reads, so that all workspaces see the same content.
    pub(crate) contents: HashMap<PathBuf, Rc<[u8]>>,
    pub(crate) patterns: Patterns,
    /// The number of errors caught by the innermost `try` or `can`. `None` outside them.
    pub(crate) caught: Option<usize>,
    sources: Sources,
    findings: Findings,
    hidden: Spans,
    /// The spans of secret values, whatever their origin.
    secret: Spans,
    /// The files read by `file(…)`, with the spans that use their content.
    files: HashSet<(Span, PathBuf)>,
    /// Values that contain text from `env` or `file`.
    external: Spans,
    /// Values whose keys come from `env` or `file`. Messages quote keys, so they are replaced there.
    withheld: Spans,
    /// The remaining evaluation budget in bytes. `None` once it is exceeded.
    budget: Option<usize>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(host: &'a dyn Host, base: &'a Path, sources: Sources) -> Self {
        let mut hidden = Spans::default();
        secret_scan::tokens(sources.main().file.text()).for_each(|span| hidden.add(&span));
        Self {
            host,
            base,
            names: Registry::default(),
            locals: IndexMap::new(),
            scope: Scope::default(),
            wanted: Vec::new(),
            included: Vec::new(),
            contents: HashMap::new(),
            patterns: Patterns::default(),
            caught: None,
            sources,
            findings: Findings::default(),
            hidden,
            secret: Spans::default(),
            files: HashSet::new(),
            external: Spans::default(),
            withheld: Spans::default(),
            budget: Some(MAX_COMPUTED_MIB << 20),
        }
    }

    pub(crate) const fn sources(&self) -> &Sources {
        &self.sources
    }

    /// Adds an included file, and returns the offset of its spans.
    pub(crate) fn add_source(&mut self, path: &Path, name: String, text: &str) -> usize {
        let start = self.sources.add(path, SourceFile::new(name, text.to_owned()));
        secret_scan::tokens(text).for_each(|span| self.hidden.add(&(start + span.start..start + span.end)));
        start
    }

    /// Returns the base directory for relative paths at `span`.
    pub(crate) fn base_of(&self, span: &Span) -> &Path {
        self.sources.of(span).directory()
    }

    pub(crate) fn report(&mut self, mut issue: Issue) {
        if let Some(caught) = self.caught.as_mut().filter(|_| issue.catchable) {
            *caught += 1;
            return;
        }
        if self.withheld.overlaps(&issue.span) {
            issue.withhold_details();
        }
        self.findings.add(issue, self.scope.instance.as_deref());
    }

    /// Whether such an error would be shown. If not, callers can skip building its message.
    pub(crate) fn would_show(&self, code: Code, span: &Span) -> bool {
        self.findings.would_show(code, span, self.scope.instance.as_deref())
    }

    /// Records a failure caused by an error that has already been reported.
    pub(crate) fn fail_silently<T>(&mut self) -> Option<T> {
        self.findings.add_silent();
        None
    }

    /// Returns the failure count. Compare it before and after a step to detect whether the step failed.
    pub(crate) fn errors(&self) -> usize {
        self.findings.failures() + self.caught.unwrap_or(0)
    }

    /// Counts computed bytes towards the limit, and reports an error once it is exceeded.
    pub(crate) fn charge(&mut self, bytes: usize, span: &Span) -> Option<()> {
        let Some(budget) = self.budget else { return self.fail_silently() };
        self.budget = budget.checked_sub(bytes);
        if self.budget.is_none() {
            let message = format!(
                "the expressions compute more than {MAX_COMPUTED_MIB} MiB plus {COMPUTED_KIB_PER_WORKSPACE} KiB per workspace"
            );
            let issue = Issue::error(Code::InvalidExpression, span, message);
            self.report(issue.help("use fewer or smaller loops and shared values").uncatchable());
        }
        self.budget.map(drop)
    }

    /// Returns the remaining evaluation budget in bytes.
    pub(crate) fn budget(&self) -> usize {
        self.budget.unwrap_or(0)
    }

    /// Raises the evaluation budget for the given number of workspaces.
    pub(crate) fn allow_for(&mut self, workspaces: usize) {
        self.budget = self.budget.map(|budget| budget + workspaces * (COMPUTED_KIB_PER_WORKSPACE << 10));
    }

    pub(crate) const fn is_over_budget(&self) -> bool {
        self.budget.is_none()
    }

    /// Replaces later diagnostics at `span` with a generic message.
    pub(crate) fn withhold_details(&mut self, span: &Span) {
        self.withheld.add(span);
    }

    /// Marks `span` for redaction.
    pub(crate) fn hide(&mut self, span: &Span) {
        self.hidden.add(span);
    }

    /// Redacts every string. Used when parsing fails, so that the sensitive ones cannot be identified.
    pub(crate) fn hide_all_strings(&mut self) {
        for placed in self.sources.iter() {
            let start = placed.start;
            secret_scan::strings(placed.file.text())
                .for_each(|span| self.hidden.add(&(start + span.start..start + span.end)));
        }
    }

    /// Marks a value as secret, along with any file that it was read from.
    pub(crate) fn secret(&mut self, span: &Span) {
        self.secret.add(span);
    }

    pub(crate) fn record_file_read(&mut self, span: &Span, path: PathBuf) {
        self.files.insert((span.clone(), path));
    }

    /// The files that secret values come from.
    pub(crate) fn secret_files(&self) -> BTreeSet<PathBuf> {
        let secret = self.files.iter().filter(|(span, _)| self.secret.overlaps(span));
        secret.map(|(_, path)| path.clone()).collect()
    }

    pub(crate) fn mark_external(&mut self, span: &Span) {
        self.external.add(span);
    }

    /// Whether the value at the span contains possibly secret text from `env` or `file`.
    pub(crate) fn is_external(&self, span: &Span) -> bool {
        self.external.overlaps(span)
    }

    pub(crate) fn is_hidden(&self, span: &Span) -> bool {
        self.hidden.overlaps(span)
    }

    /// Returns the value's source text, if diagnostics may quote it.
    pub(crate) fn quotable(&self, node: &Node) -> Option<&str> {
        (node.literal && !self.is_hidden(&node.span)).then(|| self.sources.of(&node.span).text(&node.span))
    }

    pub(crate) fn defined_at(&self, span: &Span) -> DefinedAt {
        let source = self.sources.of(span);
        DefinedAt(source.locate(span), source.path.clone())
    }

    pub(crate) fn finish(mut self) -> Diagnostics {
        self.hidden.iter().for_each(|span| self.sources.hide(&span));
        self.findings.finish(self.sources, self.included)
    }
}
