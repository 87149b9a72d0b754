//! Renders diagnostics with source snippets.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use annotate_snippets::{Annotation, AnnotationKind, Element, Group, Level, Origin, Renderer, Snippet};

use crate::diagnostic::{Diagnostic, Diagnostics, Severity};
use crate::source::Location;

/// The maximum snippet size in bytes. The renderer scans the whole snippet for each diagnostic.
const WINDOW: usize = 16 << 10;

impl Diagnostics {
    /// Renders the diagnostics like rustc, with source snippets and help. Non-empty output ends with a newline.
    ///
    /// Masks literals of sensitive attributes and their possible misspellings, tokens, invalid token digests and, after
    /// a syntax error, every string.
    pub fn render(&self, colour: bool) -> String {
        let renderer = if colour { Renderer::styled() } else { Renderer::plain() };
        let related =
            self.iter().flat_map(|finding| &finding.related).filter_map(|related| related.file.as_deref());
        let names: HashSet<&str> = self.iter().map(|finding| finding.file.as_str()).chain(related).collect();
        let files = self.sources.iter().map(|placed| &placed.file).filter(|file| names.contains(file.name()));
        let shown: Texts<'_> = files.map(|file| (file.name(), file.redacted())).collect();
        self.iter().map(|finding| renderer.render(&[group(finding, &shown)]) + "\n\n").collect()
    }
}

/// The redacted text of each file.
type Texts<'a> = HashMap<&'a str, String>;

fn group<'a>(finding: &'a Diagnostic, texts: &'a Texts<'_>) -> Group<'a> {
    let text_of = |file: &str| texts.get(file).map_or("", String::as_str);
    let source = text_of(&finding.file);
    let level = match finding.severity {
        Severity::Error => Level::ERROR,
        Severity::Warning => Level::WARNING,
    };
    let title = level.primary_title(&finding.message).id(finding.code.as_str());
    let mut group = match &finding.location {
        None => title.element(Origin::path(&finding.file)),
        Some(place) => {
            let primary = (AnnotationKind::Primary, place, finding.label.as_str());
            let related = finding
                .related
                .iter()
                .filter(|related| related.file.is_none())
                .map(|related| (AnnotationKind::Context, &related.location, related.label.as_str()));
            let marks: Vec<Mark<'_>> = std::iter::once(primary).chain(related).collect();
            match lines(&marks, source) {
                Some(_) => title.element(snippet(&finding.file, &marks, source)),
                None => title.elements(marks.chunks(1).map(|mark| snippet(&finding.file, mark, source))),
            }
        }
    };
    for related in &finding.related {
        let Some(file) = &related.file else { continue };
        let mark = (AnnotationKind::Context, &related.location, related.label.as_str());
        group = group.element(snippet(file, &[mark], text_of(file)));
    }
    if let Some(help) = &finding.help {
        group = group.element(Level::HELP.message(annotate_snippets::normalize_untrusted_str(help)));
    }
    group
}

/// An annotation's kind, location and label.
type Mark<'a> = (AnnotationKind, &'a Location, &'a str);

/// Returns the byte range of the lines that cover `marks`, or `None` if it is too large to show.
fn lines(marks: &[Mark<'_>], source: &str) -> Option<Range<usize>> {
    let first = marks.iter().map(|(_, place, _)| place.span.start).min()?;
    let last = marks.iter().map(|(_, place, _)| place.span.end).max()?;
    let before = source.as_bytes().get(first.saturating_sub(WINDOW)..first)?;
    let start = match before.iter().rposition(|byte| *byte == b'\n') {
        Some(newline) => first - before.len() + newline + 1,
        None => first - before.len(),
    };
    let after = source.as_bytes().get(last..source.len().min(last + WINDOW))?;
    let end = last + after.iter().position(|byte| *byte == b'\n').map_or(after.len(), |newline| newline + 1);
    (end - start < WINDOW).then_some(start..end)
}

/// Builds the annotated snippet. If the lines are too long, shows only the first mark's location.
fn snippet<'a>(file: &'a str, marks: &[Mark<'a>], source: &'a str) -> Element<'a> {
    let Some((_, first, _)) = marks.iter().min_by_key(|(_, place, _)| place.span.start) else {
        return Origin::path(file).into();
    };
    let Some(lines) = lines(marks, source) else {
        return Origin::path(file).line(first.line).char_column(first.column).into();
    };
    let annotation = |(kind, place, label): &Mark<'a>| -> Annotation<'a> {
        let label = (!label.is_empty()).then_some(*label);
        kind.span(place.span.start - lines.start..place.span.end - lines.start).label(label)
    };
    Snippet::source(&source[lines.clone()])
        .line_start(first.line)
        .path(file)
        .annotations(marks.iter().map(annotation))
        .into()
}
