//! Temporary edits of the run's copy of the configuration, which change what Terragrunt evaluates.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::error::Error;

/// The directory of a unit in which Terragrunt generates its module.
pub(super) const CACHE: &str = ".terragrunt-cache";
const MAX_FILE_BYTES: u64 = 16 << 20;

/// Files with their original and their edited text.
#[derive(Default)]
pub(super) struct Edits(Vec<(PathBuf, String, String)>);

impl Edits {
    /// Passes each `.hcl` and `.hcl.json` file that contains `word` to `edit`, with whether it is JSON.
    pub(super) fn of(
        work: &Path,
        word: &str,
        mut edit: impl FnMut(&str, bool) -> String,
    ) -> io::Result<Self> {
        let (mut edits, mut directories) = (Self::default(), vec![work.to_owned()]);
        while let Some(directory) = directories.pop() {
            for entry in fs::read_dir(directory)? {
                let entry = entry?;
                let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
                if entry.file_type()?.is_dir() {
                    directories.extend((name != CACHE).then_some(path));
                } else if name.trim_end_matches(".json").ends_with(".hcl") && path.is_file() {
                    let bytes = files::text::read_bytes(fs::File::open(&path)?, MAX_FILE_BYTES)?;
                    let original = String::from_utf8_lossy(&bytes).into_owned();
                    if original.contains(word) {
                        let edited = edit(&original, name.ends_with(".json"));
                        edits.0.push((path, original, edited));
                    }
                }
            }
        }
        Ok(edits)
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Calls `action` while the files are edited.
    pub(super) fn during<T>(&self, action: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        self.0.iter().try_for_each(|(path, _, edited)| write(path, edited))?;
        let result = action();
        self.0.iter().try_for_each(|(path, original, _)| write(path, original))?;
        result
    }
}

/// Replaces a read-only file instead of changing it, because Terragrunt links such files to its content store.
fn write(path: &Path, text: &str) -> io::Result<()> {
    let path = path.canonicalize()?;
    if path.metadata()?.permissions().readonly() {
        fs::remove_file(&path)?;
    }
    fs::write(path, text)
}

/// Extends the end of an expression's span over its closing parentheses, which the span excludes.
pub(super) fn with_parentheses(text: &str, mut end: usize) -> usize {
    while let Some(rest) = text[end..].trim_start().strip_prefix(')') {
        end = text.len() - rest.len();
    }
    end
}
