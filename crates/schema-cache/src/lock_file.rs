//! Edits the provider's hashes, in a lock file and in the copy that a saved plan contains.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Write as _};
use std::path::Path;

use versions::LOCK_FILE;
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

use crate::error::Error;

/// Lists `added` wherever `existing` is, so the file accepts one package only if it accepts the other.
pub(crate) fn with_hash(text: &str, existing: &str, added: &str) -> Result<String, Error> {
    let existing = format!("\"{existing}\"");
    match text.contains(&existing) {
        false => Err(lacks_hash()),
        true if text.contains(added) => Ok(text.to_owned()),
        true => Ok(text.replace(&existing, &format!("{existing}, \"{added}\""))),
    }
}

/// Removes the hashes of the provider that the engine finds at `link`, so that it does not read the package. They must
/// include `verified`.
pub(crate) fn without_hashes(text: &str, link: &Path, verified: &str) -> Result<String, Error> {
    let document = hcl_reader::parse(text, text.len()).map_err(|error| Error::other(error.to_string()))?;
    // The link ends with the address, the version and the platform.
    let address = link.ancestors().nth(2).unwrap_or(link);
    let own = document.body.blocks.iter().find(|block| {
        block
            .labels
            .first()
            .is_some_and(|label| address.ends_with(Path::new("providers").join(label.as_str())))
    });
    let is_verified = |hashes: &&hcl_reader::Attribute<'_>| {
        hashes
            .value
            .to_json()
            .is_ok_and(|list| list.as_array().is_some_and(|list| list.contains(&verified.into())))
    };
    let hashes =
        own.and_then(|block| block.body.attribute("hashes")).filter(is_verified).ok_or_else(lacks_hash)?;
    let mut rest = text.to_owned();
    rest.replace_range(hashes.span(), "");
    Ok(rest)
}

fn lacks_hash() -> Error {
    Error::Unsupported("the lock file no longer has the provider's hash".to_owned())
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
        if entry.name()? == LOCK_FILE {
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
    fn removes_only_the_hashes_of_the_verified_provider() {
        let block = |name: &str, hashes: &str| {
            format!("provider \"host/{name}/aws\" {{\n  version = \"1.0.0\"\n  {hashes}\n}}\n")
        };
        let (other, link) =
            (block("other", r#"hashes = ["a"]"#), Path::new("data/providers/host/own/aws/1.0.0/linux"));
        let text = other.clone() + &block("own", "hashes = [\n    \"a\", # \"x\"\n    \"b\",\n  ]");
        assert_eq!(without_hashes(&text, link, "a").unwrap(), other + &block("own", ""));
        without_hashes(&text, link, "x").unwrap_err();
    }
}
