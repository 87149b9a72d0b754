//! Collects errors and warnings, and turns them into diagnostics.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use hcl_reader::Span;

use crate::diagnostic::{Code, Counts, Diagnostic, Diagnostics, Related, Severity};
use crate::secret_scan;
use crate::sources::Sources;
use crate::suggest::quoted;

/// The maximum number of diagnostics shown per severity. The rest are only counted, because so many imply a common
/// cause or crafted input.
const MAX_DIAGNOSTICS: usize = 1_000;

/// A diagnostic under construction, to be added to [`Findings`].
#[derive(Debug)]
pub(crate) struct Issue {
    severity: Severity,
    code: Code,
    pub(crate) span: Span,
    message: String,
    label: String,
    help: Option<String>,
    related: Vec<(Span, String)>,
    /// Whether `try` and `can` suppress the issue.
    pub(crate) catchable: bool,
}

impl Issue {
    pub(crate) fn error(code: Code, span: &Span, message: impl Into<String>) -> Self {
        Self {
            severity: Severity::Error,
            code,
            span: span.clone(),
            message: message.into(),
            label: String::new(),
            help: None,
            related: Vec::new(),
            catchable: !matches!(
                code,
                Code::UndefinedVariable | Code::UnknownFunction | Code::NumberPrecision | Code::Duplicate
            ),
        }
    }

    pub(crate) fn warning(code: Code, span: &Span, message: impl Into<String>) -> Self {
        Self { severity: Severity::Warning, catchable: false, ..Self::error(code, span, message) }
    }

    pub(crate) fn uncatchable(mut self) -> Self {
        self.catchable = false;
        self
    }

    pub(crate) fn label(mut self, label: impl Into<String>) -> Self {
        self.label = label.into();
        self
    }

    pub(crate) fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }

    pub(crate) fn related(mut self, span: &Span, label: impl Into<String>) -> Self {
        self.related.push((span.clone(), label.into()));
        self
    }

    /// Masks API tokens, because a message may quote one that was pasted into the wrong setting.
    fn redact_tokens(&mut self) {
        let labels = self.related.iter_mut().map(|(_, label)| label);
        let texts = [&mut self.message, &mut self.label].into_iter().chain(&mut self.help).chain(labels);
        texts.for_each(secret_scan::mask_tokens);
    }

    /// Replaces everything that may quote a key.
    pub(crate) fn withhold_details(&mut self) {
        self.message = "this value has an invalid entry".to_owned();
        self.label.clear();
        self.help = Some("details are hidden because its keys may come from `env` or `file`".to_owned());
    }

    fn locate(mut self, sources: &Sources) -> Diagnostic {
        self.redact_tokens();
        let source = sources.of(&self.span);
        let related = self.related.into_iter().map(|(span, label)| {
            let other = sources.of(&span);
            let file = (other.start != source.start).then(|| other.file.name().to_owned());
            Related { file, location: other.locate(&span), label }
        });
        Diagnostic {
            code: self.code,
            severity: self.severity,
            file: source.file.name().to_owned(),
            location: Some(source.locate(&self.span)),
            message: self.message,
            label: self.label,
            help: self.help,
            related: related.collect(),
        }
    }
}

struct Recorded {
    issue: Issue,
    /// The first generated or inheriting workspace that had the issue.
    instance: Option<String>,
    /// Whether other workspaces have the same issue.
    repeated: bool,
}

impl Recorded {
    fn into_issue(mut self) -> Issue {
        if let Some(instance) = &self.instance {
            let others = if self.repeated { " and other workspaces" } else { "" };
            self.issue.message += &format!(" (in {}{others})", quoted(instance));
        }
        self.issue
    }
}

/// The collected issues. An issue in text that several workspaces share is recorded once.
#[derive(Default)]
pub(crate) struct Findings {
    issues: Vec<Recorded>,
    found: Counts,
    /// The index of the first issue for each shared span, code and severity.
    shared: HashMap<(Span, Code, Severity), usize>,
    /// Errors that are not counted in `found`, because they repeat or follow from another.
    silent: usize,
}

impl Findings {
    pub(crate) fn add(&mut self, issue: Issue, instance: Option<&str>) {
        let key = (issue.span.clone(), issue.code, issue.severity);
        if let Some(first) = self.repeats(&key, instance) {
            self.issues[first].repeated = true;
            self.silent += usize::from(issue.severity == Severity::Error);
        } else if self.found.add(issue.severity) <= MAX_DIAGNOSTICS {
            if instance.is_some() {
                self.shared.entry(key).or_insert(self.issues.len());
            }
            self.issues.push(Recorded { issue, instance: instance.map(str::to_owned), repeated: false });
        }
    }

    fn repeats(&self, key: &(Span, Code, Severity), instance: Option<&str>) -> Option<usize> {
        let (instance, first) = (instance?, *self.shared.get(key)?);
        (self.issues[first].instance.as_deref() != Some(instance)).then_some(first)
    }

    /// Whether such an error would be shown, and not only counted.
    pub(crate) fn would_show(&self, code: Code, span: &Span, instance: Option<&str>) -> bool {
        self.found.of(Severity::Error) < MAX_DIAGNOSTICS
            && self.repeats(&(span.clone(), code, Severity::Error), instance).is_none()
    }

    /// Counts a failure whose cause has been reported.
    pub(crate) fn add_silent(&mut self) {
        self.silent += 1;
    }

    /// Returns the number of failures, including silent ones.
    pub(crate) const fn failures(&self) -> usize {
        self.found.of(Severity::Error) + self.silent
    }

    /// Returns the diagnostics in source order, followed by the counts of omitted ones.
    pub(crate) fn finish(mut self, sources: Sources, included: Vec<PathBuf>) -> Diagnostics {
        self.issues.sort_by_key(|Recorded { issue, .. }| (issue.span.start, issue.severity, issue.span.end));
        let mut findings: Vec<_> =
            self.issues.into_iter().map(|recorded| recorded.into_issue().locate(&sources)).collect();
        findings.extend([Severity::Error, Severity::Warning].into_iter().filter_map(|severity| {
            let more = self.found.of(severity).checked_sub(MAX_DIAGNOSTICS).filter(|more| *more > 0)?;
            Some(omitted_summary(severity, more, sources.main().file.name()))
        }));
        Diagnostics { findings, found: self.found, sources: Arc::new(sources), included }
    }
}

/// Builds the diagnostic that reports how many others were omitted.
fn omitted_summary(severity: Severity, more: usize, file: &str) -> Diagnostic {
    Diagnostic {
        code: Code::TooMany,
        severity,
        file: file.to_owned(),
        location: None,
        message: format!("left out: {}", ::text::count(more, &format!("more {}", severity.as_str()))),
        label: String::new(),
        help: Some("fix the other errors first".to_owned()),
        related: Vec::new(),
    }
}
