//! Adds and removes the launcher's hash, in a lock file and in the copy that a saved plan contains.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Write as _};
use std::path::Path;

use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

use crate::error::Error;

/// Its name in a root module, and in a saved plan.
pub(crate) const LOCK_FILE: &str = ".terraform.lock.hcl";

/// Lists `added` wherever `existing` is, so the file accepts one package only if it accepts the other.
pub(crate) fn with_hash(text: &str, existing: &str, added: &str) -> Result<String, Error> {
    let existing = format!("\"{existing}\"");
    match text.contains(&existing) {
        false => Err(Error::Unsupported("the lock file no longer has the provider's hash".to_owned())),
        true if text.contains(added) => Ok(text.to_owned()),
        true => Ok(text.replace(&existing, &format!("{existing}, \"{added}\""))),
    }
}

/// Only for text that the engine has written, which has one hash on each line.
pub(crate) fn without_hash(text: &str, hash: &str) -> Result<String, Error> {
    let element = format!("\"{hash}\",");
    let rest: String = text.split_inclusive('\n').filter(|line| line.trim() != element).collect();
    if rest.contains(hash) {
        return Err(Error::Unsupported("the plan's lock file has an unknown layout".to_owned()));
    }
    Ok(rest)
}

/// Copies a saved plan with an edited lock file. The other entries are not even decompressed.
pub(crate) fn copy_plan(
    from: &Path,
    to: &mut File,
    edit: impl FnOnce(&str) -> Result<String, Error>,
) -> Result<(), Error> {
    let mut plan = ZipArchive::new(BufReader::new(File::open(from)?))?;
    let edited = edit(&io::read_to_string(plan.by_name(LOCK_FILE)?)?)?;
    let mut copy = ZipWriter::new(BufWriter::new(to));
    for index in 0..plan.len() {
        let entry = plan.by_index_raw(index)?;
        if entry.name() == LOCK_FILE {
            copy.start_file(LOCK_FILE, SimpleFileOptions::default())?;
            copy.write_all(edited.as_bytes())?;
        } else {
            copy.raw_copy_file(entry)?;
        }
    }
    Ok(copy.finish()?.flush()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adds_the_hash_once_and_only_beside_the_providers() {
        let added = with_hash(r#"["a", "b"]"#, "a", "x").unwrap();
        assert_eq!(added, r#"["a", "x", "b"]"#);
        assert_eq!(with_hash(&added, "a", "x").unwrap(), added);
        with_hash(r#"["b"]"#, "a", "x").unwrap_err();
    }

    #[test]
    fn removes_the_hash_at_any_position() {
        let list = |hashes: &[&str]| format!("hashes = [\n    \"{}\",\n  ]\n", hashes.join("\",\n    \""));
        for hashes in [["x", "a", "b"], ["a", "x", "b"], ["a", "b", "x"]] {
            assert_eq!(without_hash(&list(&hashes), "x").unwrap(), list(&["a", "b"]));
        }
        without_hash(r#"hashes = ["a", "x"]"#, "x").unwrap_err();
    }
}
