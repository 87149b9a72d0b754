//! Finds the types that a command may need. Every word that could name one counts, because a surplus type is harmless.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use memchr::memmem;

use crate::error::Error;

/// Names of types, and other words that look like them.
pub(crate) type Types = BTreeSet<Vec<u8>>;

/// The providers of the `hashicorp` namespace whose schemas are cached. The names of their types begin with their own name.
pub const PROVIDERS: [&str; 3] = ["aws", "google", "azurerm"];

const MAX_NAME_BYTES: usize = 256;
const CHUNK_BYTES: usize = 1 << 16;

fn prefix(provider: &str) -> String {
    format!("{provider}_")
}

fn word_length(text: &[u8]) -> usize {
    text.iter()
        .take(MAX_NAME_BYTES)
        .take_while(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
        .count()
}

/// Whether [`scan`] finds this name wherever it occurs.
pub(crate) fn is_recognized(name: &[u8]) -> bool {
    PROVIDERS.iter().any(|provider| name.starts_with(prefix(provider).as_bytes()))
        && word_length(name) == name.len()
}

/// Adds the words of a stream, in constant memory.
pub(crate) fn scan(mut stream: impl Read, types: &mut Types) -> io::Result<()> {
    let prefixes = PROVIDERS.map(prefix);
    let mut buffer = Vec::new();
    loop {
        let is_last = stream.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut buffer)? < CHUNK_BYTES;
        // A word that starts later may continue in the next chunk.
        let end = if is_last { buffer.len() } else { buffer.len() - MAX_NAME_BYTES };
        let starts = prefixes
            .iter()
            .flat_map(|prefix| memmem::find_iter(&buffer, prefix))
            .filter(|start| *start < end);
        types.extend(starts.map(|start| buffer[start..start + word_length(&buffer[start..])].to_vec()));
        if is_last {
            return Ok(());
        }
        buffer.drain(..end);
    }
}

/// The types in the configuration files of the root module and its installed modules.
pub(crate) fn in_configuration(root: &Path, data_dir: &Path) -> Result<Types, Error> {
    let mut directories = BTreeSet::from([PathBuf::new()]);
    match fs::read(root.join(data_dir).join("modules/modules.json")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        read => {
            let manifest: module_cache::Manifest = serde_json::from_slice(&read?).map_err(Error::other)?;
            directories.extend(manifest.modules.into_iter().map(|record| record.dir));
        }
    }
    let mut types = Types::new();
    // The manifest can list modules that no longer exist.
    for entry in directories.iter().flat_map(|directory| fs::read_dir(root.join(directory))).flatten() {
        let path = entry?.path();
        let name = path.to_string_lossy();
        let is_configuration =
            [".tf", ".tf.json", ".tofu", ".tofu.json"].iter().any(|end| name.ends_with(end));
        if is_configuration && path.is_file() {
            scan(File::open(&path)?, &mut types)?;
        }
    }
    Ok(types)
}

/// The types in a saved plan, which contains its configuration and its states.
pub(crate) fn in_plan(plan: &Path) -> Result<Types, Error> {
    in_entries(plan, |_| true)
}

/// The types in what a saved plan was created from. Values that it has read may be any word, so they are left out.
pub(crate) fn in_plan_inputs(plan: &Path) -> Result<Types, Error> {
    in_entries(plan, |name| name == "tfstate-prev" || name.starts_with("tfconfig/m-"))
}

fn in_entries(plan: &Path, is_wanted: fn(&str) -> bool) -> Result<Types, Error> {
    let mut archive = zip::ZipArchive::new(BufReader::new(File::open(plan)?))?;
    archive.by_name("tfstate-prev")?;
    let mut types = Types::new();
    for index in 0..archive.len() {
        let entry = archive.by_index(index)?;
        if is_wanted(&entry.name()?) {
            scan(entry, &mut types)?;
        }
    }
    Ok(types)
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    fn names(types: Types) -> Vec<String> {
        types.into_iter().map(|name| String::from_utf8(name).unwrap()).collect()
    }

    #[test]
    fn finds_a_word_at_every_offset_around_a_chunk_boundary() {
        for padding in CHUNK_BYTES - MAX_NAME_BYTES - 20..CHUNK_BYTES + 2 {
            let mut types = Types::new();
            scan(format!("{}aws_s3_bucket.this google_folder", " ".repeat(padding)).as_bytes(), &mut types)
                .unwrap();
            assert_eq!(names(types), ["aws_s3_bucket", "google_folder"], "{padding}");
        }
    }

    #[test]
    fn reads_installed_modules_but_not_other_files() {
        let root = tempfile::tempdir().unwrap();
        let manifest = r#"{"Modules": [{"Key": "a", "Dir": "child"}, {"Key": "b", "Dir": "deleted"}]}"#;
        for (name, text) in [
            ("main.tf", "moved { from = aws_alb.old }"),
            ("README.md", "aws_mentioned"),
            ("child/main.tf.json", r#"{"resource": {"aws_vpc": {}}}"#),
            ("unused/main.tf", "aws_uncalled"),
            ("data/modules/modules.json", manifest),
        ] {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        assert_eq!(names(in_configuration(root.path(), "data".as_ref()).unwrap()), ["aws_alb", "aws_vpc"]);
    }

    #[test]
    fn tells_a_plans_inputs_from_its_results() {
        let plan = tempfile::NamedTempFile::new().unwrap();
        assert!(in_plan(plan.path()).is_err());
        let mut archive = zip::ZipWriter::new(plan.as_file());
        for (name, text) in [("tfplan", "aws_a"), ("tfstate-prev", "aws_b"), ("tfconfig/m-/main.tf", "aws_c")]
        {
            archive.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
            archive.write_all(text.as_bytes()).unwrap();
        }
        archive.finish().unwrap();
        assert_eq!(names(in_plan(plan.path()).unwrap()), ["aws_a", "aws_b", "aws_c"]);
        assert_eq!(names(in_plan_inputs(plan.path()).unwrap()), ["aws_b", "aws_c"]);
    }
}
