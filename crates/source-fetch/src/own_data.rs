//! Recognizes Signalbox's own backups and data, which hold the states of every workspace.
//!
//! A fetch from a directory withholds them. A configuration that contains them is never served.

use std::io::{self, Read};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, statat};

use crate::gzip::Gunzip;
use crate::long_names::LongNames;

const DATABASE: &str = "signalbox.db";
const BLOBS: &str = "blobs";
/// The names of tables that every format of the database has.
const TABLES: [&str; 3] = ["configuration_versions", "state_versions", "journal"];
/// How much of a database or an archive is inspected, after decompression.
const MAX_INSPECTED_BYTES: u64 = 1 << 20;
/// The size of a tar header.
const START_BYTES: u64 = 512;

/// Returns the first file of a configuration's `.tar.gz` that is a backup or other data of Signalbox.
///
/// # Errors
/// If the archive cannot be read.
pub fn find_own_data(packed: impl Read) -> io::Result<Option<PathBuf>> {
    find_in_tar(Gunzip::new(packed), is_own_file)
}

/// Whether the file or directory at `path` is a backup or other data of Signalbox.
pub fn is_own_data(path: &Path) -> bool {
    if path.is_dir() {
        return [DATABASE, BLOBS].iter().all(|name| path.join(name).exists());
    }
    let file = path.canonicalize().and_then(|path| files::open(&path)?.file());
    file.and_then(|mut file| is_own_file(path, &mut file)).unwrap_or(false)
}

/// Whether this is a data directory, a copy of one, or an unpacked backup.
pub(crate) fn is_own_directory(directory: &OwnedFd) -> bool {
    [DATABASE, BLOBS].iter().all(|name| statat(directory, *name, AtFlags::SYMLINK_NOFOLLOW).is_ok())
}

/// Whether a file is a stored blob, a database, or an archive of these. Only its start is read, so an unfinished backup counts.
pub(crate) fn is_own_file(path: &Path, content: &mut dyn Read) -> io::Result<bool> {
    if has_own_name(path) {
        return Ok(true);
    }
    let mut start = Vec::new();
    content.take(START_BYTES).read_to_end(&mut start)?;
    let whole = start.as_slice().chain(content.take(MAX_INSPECTED_BYTES));
    Ok(match start[..] {
        [0x1f, 0x8b, ..] => is_database_or_archive(&mut Gunzip::new(whole).take(MAX_INSPECTED_BYTES)),
        _ => is_database_or_archive(&mut { whole }),
    })
}

/// Content is judged as far as it can be read, because users' files may be damaged.
fn is_database_or_archive(content: &mut dyn Read) -> bool {
    let mut bytes = Vec::new();
    let _ = content.take(START_BYTES).read_to_end(&mut bytes);
    if bytes.starts_with(b"SQLite format 3\0") {
        let _ = content.read_to_end(&mut bytes);
        return contains_all(&bytes, &TABLES);
    }
    let is_own = |path: &Path, content: &mut dyn Read| Ok(has_own_name(path) || is_manifest(path, content)?);
    bytes.get(257..262) == Some(b"ustar")
        && find_in_tar(bytes.as_slice().chain(content), is_own).is_ok_and(|found| found.is_some())
}

/// Whether this is the first entry of a backup.
fn is_manifest(path: &Path, content: &mut dyn Read) -> io::Result<bool> {
    let mut start = Vec::new();
    content.take(START_BYTES).read_to_end(&mut start)?;
    Ok(path.ends_with("manifest.json")
        && contains_all(&start, &["\"release\":", "\"taken_at\":", "\"blobs\":"]))
}

/// The files of the database, and blobs: `ab/abcd…`, named by their SHA-256.
fn has_own_name(path: &Path) -> bool {
    let mut names = path.iter().rev().map(|name| name.to_str().unwrap_or_default());
    let (name, directory) = (names.next().unwrap_or_default(), names.next().unwrap_or_default());
    let digest = name.strip_suffix(".sealed").unwrap_or(name);
    let is_digest = digest.len() == 64 && digest.bytes().all(|byte| byte.is_ascii_hexdigit());
    matches!(name.strip_prefix(DATABASE), Some("" | "-wal")) || is_digest && digest[..2] == *directory
}

fn contains_all(bytes: &[u8], texts: &[&str]) -> bool {
    let bytes = String::from_utf8_lossy(bytes);
    texts.iter().all(|text| bytes.contains(text))
}

fn find_in_tar(
    stream: impl Read,
    is_wanted: impl Fn(&Path, &mut dyn Read) -> io::Result<bool>,
) -> io::Result<Option<PathBuf>> {
    for entry in tar::Archive::new(LongNames::new(stream)).entries()? {
        let mut entry = entry?;
        let path = entry.path()?.into_owned();
        // Other entries, such as the links that stand for withheld files, have no content.
        if entry.size() > 0 && is_wanted(&path, &mut entry)? {
            return Ok(Some(path));
        }
    }
    Ok(None)
}
