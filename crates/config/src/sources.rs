//! The main file and the files that it includes. Their spans do not overlap, so a span identifies its file.

use std::path::Path;
use std::sync::Arc;

use hcl_reader::Span;

use crate::source::{Location, SourceFile};

/// A source file and its position in the shared span space.
#[derive(Debug)]
pub(crate) struct SourceEntry {
    /// The span offset of the file's first byte.
    pub(crate) start: usize,
    /// The file's absolute path.
    pub(crate) path: Arc<Path>,
    pub(crate) file: SourceFile,
}

impl SourceEntry {
    fn local_span(&self, span: &Span) -> Span {
        span.start - self.start..span.end.saturating_sub(self.start)
    }

    pub(crate) fn locate(&self, span: &Span) -> Location {
        self.file.locate(&self.local_span(span))
    }

    pub(crate) fn text(&self, span: &Span) -> &str {
        self.file.text().get(self.local_span(span)).unwrap_or_default()
    }

    /// Returns the base directory for the file's relative paths.
    pub(crate) fn directory(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }
}

/// The source map of all config files. The main file is always first.
#[derive(Debug)]
pub(crate) struct Sources(Vec<SourceEntry>);

impl Sources {
    pub(crate) fn new(path: &Path, file: SourceFile) -> Self {
        Self(vec![SourceEntry { start: 0, path: path.into(), file }])
    }

    /// Adds a file after the others, and returns its offset.
    pub(crate) fn add(&mut self, path: &Path, file: SourceFile) -> usize {
        // The gap keeps a span at the end of one file out of the next.
        let start = self.0.last().map_or(0, |last| last.start + last.file.text().len() + 1);
        self.0.push(SourceEntry { start, path: path.into(), file });
        start
    }

    pub(crate) fn main(&self) -> &SourceEntry {
        &self.0[0]
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &SourceEntry> {
        self.0.iter()
    }

    fn index(&self, span: &Span) -> usize {
        self.0.partition_point(|placed| placed.start <= span.start) - 1
    }

    pub(crate) fn of(&self, span: &Span) -> &SourceEntry {
        &self.0[self.index(span)]
    }

    pub(crate) fn hide(&mut self, span: &Span) {
        let index = self.index(span);
        let own = self.0[index].local_span(span);
        self.0[index].file.hide(&own);
    }
}
