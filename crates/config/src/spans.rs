//! A set of byte ranges.

use std::collections::BTreeMap;

use hcl_reader::Span;

/// A set of byte offsets, stored as disjoint, non-adjacent spans.
#[derive(Debug, Default)]
pub(crate) struct Spans {
    /// Maps each span's start to its end.
    ends: BTreeMap<usize, usize>,
}

impl Spans {
    /// Adds `span`, merging it with overlapping and adjacent spans.
    pub(crate) fn add(&mut self, span: &Span) {
        let (mut start, mut end) = (span.start, span.end);
        while let Some((&other, &other_end)) =
            self.ends.range(..=end).next_back().filter(|(_, other_end)| **other_end >= start)
        {
            self.ends.remove(&other);
            start = start.min(other);
            end = end.max(other_end);
        }
        self.ends.insert(start, end);
    }

    /// Whether `span` overlaps the set.
    pub(crate) fn overlaps(&self, span: &Span) -> bool {
        self.ends.range(..span.end).next_back().is_some_and(|(_, end)| *end > span.start)
    }

    /// Iterates over the spans in source order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Span> {
        self.ends.iter().map(|(start, end)| *start..*end)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn overlap_agrees_with_naive_model(
            added in prop::collection::vec((0..40_usize, 1..6_usize), 0..8),
            (start, length) in (0..40_usize, 1..6_usize),
        ) {
            let mut spans = Spans::default();
            let added: Vec<Span> = added.into_iter().map(|(start, length)| start..start + length).collect();
            added.iter().for_each(|span| spans.add(span));
            let span = start..start + length;
            let by_definition = span.clone().any(|byte| added.iter().any(|span| span.contains(&byte)));
            prop_assert_eq!(spans.overlaps(&span), by_definition);
            let kept: Vec<Span> = spans.iter().collect();
            prop_assert!(kept.windows(2).all(|pair| pair[0].end < pair[1].start), "{:?}", kept);
            let bytes = |spans: &[Span]| -> std::collections::BTreeSet<usize> { spans.iter().cloned().flatten().collect() };
            prop_assert_eq!(bytes(&kept), bytes(&added));
        }
    }
}
