//! Finds the path segments that nearly all workspaces share.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use crate::paths::{is_stage, words};

/// A segment in at least this percentage of the directories is shared.
const NEARLY_ALL: usize = 90;

/// The segments that names omit.
pub(super) struct Shared(HashSet<String>);

impl Shared {
    pub(super) fn among<'a>(directories: impl Iterator<Item = &'a Path>) -> Self {
        let directories: HashSet<_> = directories.collect();
        let mut counts: HashMap<&str, usize> = HashMap::new();
        for directory in &directories {
            for segment in segments(directory).collect::<HashSet<_>>() {
                *counts.entry(segment).or_default() += 1;
            }
        }
        // A production workspace must be recognizable even if nearly all others are production too.
        counts.retain(|segment, count| {
            *count * 100 >= directories.len() * NEARLY_ALL
                && (*count == directories.len() || !words(segment).any(|word| is_stage(&word)))
                && !is_stage(segment)
        });
        Self(counts.into_keys().map(Into::into).collect())
    }

    /// Joins the segments of a directory that are not shared, and its last one if `keeps_last` is set.
    pub(super) fn without(&self, directory: &Path, keeps_last: bool) -> String {
        let mut all: Vec<_> = segments(directory).collect();
        let last = if keeps_last { all.pop() } else { None };
        all.retain(|segment| !self.0.contains(*segment));
        all.extend(last);
        all.join("-")
    }
}

/// Splits a path at slashes, and between a host and its domain: `eu.example.com/app` has three segments.
fn segments(directory: &Path) -> impl Iterator<Item = &str> {
    directory.iter().filter_map(|name| name.to_str()).flat_map(|name| {
        let is_domain = |text: &str| text.contains('.') && text.ends_with(char::is_alphabetic);
        let parts = name.split_once('.').filter(|(_, domain)| is_domain(domain));
        parts.map_or([Some(name), None], |(host, domain)| [Some(host), Some(domain)]).into_iter().flatten()
    })
}
