//! Fetches `git::URL//PATH?ref=REF` sources.

use std::collections::HashMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use tempfile::TempDir;

/// A parsed git source.
#[derive(Debug, PartialEq, Eq)]
struct GitSource<'s> {
    url: &'s str,
    path: &'s str,
    reference: &'s str,
}

impl<'s> GitSource<'s> {
    /// Parses the text after `git::`.
    fn parse(source: &'s str) -> Result<Self, String> {
        let (place, query) = source.split_once('?').unwrap_or((source, ""));
        let reference = match query.split_once('=') {
            None if query.is_empty() => "HEAD",
            Some(("ref", reference)) if !reference.is_empty() && !reference.starts_with('-') => reference,
            _ => {
                return Err(format!(
                    "{query:?} is not understood: `?ref=` names a branch, a tag or a commit"
                ));
            }
        };
        // The first `//` after the scheme ends the repository URL.
        let from = place.find("://").map_or(0, |at| at + 3);
        let Some(at) = place[from..].find("//").map(|at| from + at) else {
            return Err("it names no file in the repository: `git::URL//PATH`".to_owned());
        };
        let (url, path) = (&place[..at], place[at..].trim_start_matches('/'));
        if url.starts_with('-') || path.is_empty() {
            return Err("it names no file in the repository: `git::URL//PATH`".to_owned());
        }
        Ok(Self { url, path, reference })
    }
}

/// Fetched repositories by URL and ref. A policy set's files usually share one.
static FETCHED: Mutex<Option<HashMap<(String, String), TempDir>>> = Mutex::new(None);

/// Fetches the file named by `source`, the text after `git::`.
pub(super) fn fetch(source: &str) -> Result<Vec<u8>, String> {
    let GitSource { url, path, reference } = GitSource::parse(source)?;
    let mut fetched = FETCHED.lock().unwrap_or_else(PoisonError::into_inner);
    let fetched = fetched.get_or_insert_default();
    let key = (url.to_owned(), reference.to_owned());
    if !fetched.contains_key(&key) {
        let place = tempfile::tempdir().map_err(|error| error.to_string())?;
        git(place.path(), &["init", "--quiet"])?;
        git(place.path(), &["fetch", "--quiet", "--depth=1", "--", url, reference])?;
        fetched.insert(key.clone(), place);
    }
    let place = fetched.get(&key).ok_or("it was not fetched")?;
    // Read the blob directly, so that no symlink is followed.
    git(place.path(), &["cat-file", "blob", &format!("FETCH_HEAD:{path}")])
}

fn git(place: &Path, arguments: &[&str]) -> Result<Vec<u8>, String> {
    let done = git::with_user_configuration(place).args(arguments).output();
    let done = done.map_err(|error| format!("git can't be run: {error}"))?;
    if done.status.success() {
        return Ok(done.stdout);
    }
    let said = String::from_utf8_lossy(&done.stderr);
    Err(said.trim().lines().last().unwrap_or("git failed").to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_url_path_and_ref() {
        let of = |url, path, reference| Ok(GitSource { url, path, reference });
        assert_eq!(
            GitSource::parse("https://h/r.git//a/b.sentinel"),
            of("https://h/r.git", "a/b.sentinel", "HEAD")
        );
        assert_eq!(GitSource::parse("git@h:r.git//b?ref=v1"), of("git@h:r.git", "b", "v1"));
        assert_eq!(GitSource::parse("file:///r//b?ref=main"), of("file:///r", "b", "main"));
        for wrong in
            ["https://h/r.git", "https://h/r.git//", "--upload-pack=x//b", "h//b?ref=--x", "h//b?depth=1"]
        {
            assert!(GitSource::parse(wrong).is_err(), "{wrong}");
        }
    }
}
