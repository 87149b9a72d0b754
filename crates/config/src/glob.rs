//! Finds files by pattern. Unlike the usual libraries, it fails on an unreadable directory and bounds its work.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

/// The maximum number of directory entries per search. The daemon repeats each search every second.
const MAX_ENTRIES: usize = 100_000;

/// `*` and `?` match within a name, and `**` matches any number of directories, without following links. As in a shell,
/// wildcards do not match a leading dot.
pub(crate) fn find(directory: &Path, pattern: &str) -> io::Result<Vec<PathBuf>> {
    let mut parts: Vec<&str> = pattern.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
    if parts.last() == Some(&"**") {
        parts.push("*");
    }
    let (mut found, mut entries) = (BTreeSet::new(), 0);
    let mut pending = vec![(directory.to_owned(), parts.as_slice())];
    while let Some((directory, parts)) = pending.pop() {
        let [part, rest @ ..] = parts else { continue };
        if *part == "**" {
            pending.push((directory.clone(), rest));
        }
        let in_directory =
            |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", directory.display()));
        for entry in std::fs::read_dir(&directory).map_err(in_directory)? {
            entries += 1;
            if entries > MAX_ENTRIES {
                return Err(io::Error::other(format!("more than {MAX_ENTRIES} directory entries to search")));
            }
            let entry = entry.map_err(in_directory)?;
            if !matches(part, &entry.file_name().to_string_lossy()) {
                continue;
            }
            let path = entry.path();
            if *part == "**" {
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    pending.push((path, parts));
                }
            } else if path.is_dir() {
                pending.push((path, rest));
            } else if rest.is_empty() {
                found.insert(path);
            }
        }
    }
    Ok(found.into_iter().collect())
}

fn matches(part: &str, name: &str) -> bool {
    (part.starts_with('.') || !name.starts_with('.')) && ::text::matches_wildcard(part, name)
}
