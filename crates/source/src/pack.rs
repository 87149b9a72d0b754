//! Writes a reproducible archive of a fetched configuration.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};

use files::{Hashed, Replacement};
use flate2::Compression;
use flate2::write::GzEncoder;
use tar::{EntryType, Header};

use crate::entry::Entry;
use crate::error::Error;
use crate::report::Digest;
use crate::tree::FetchedTree;

/// Writes the archive.
pub(crate) fn pack(taken: &FetchedTree, omitted: &BTreeSet<PathBuf>, path: &Path) -> Result<Digest, Error> {
    let pack = || {
        let mut new = Replacement::begin(path)?;
        let digest = write(taken, omitted, new.file())?;
        new.commit()?;
        Ok(digest)
    };
    pack().map_err(|cause| Error::Unwritable { path: path.to_owned(), cause })
}

fn write(taken: &FetchedTree, omitted: &BTreeSet<PathBuf>, file: &mut File) -> io::Result<Digest> {
    // Every run waits for this, so speed matters more than size.
    let encoder = GzEncoder::new(Hashed::new(BufWriter::new(file)), Compression::fast());
    let mut builder = tar::Builder::new(encoder);
    for (path, entry) in taken.entries.iter().filter(|(path, _)| !omitted.contains(*path)) {
        match entry {
            Entry::Directory => {
                builder.append_data(&mut header(EntryType::Directory, 0o755, 0), path, io::empty())?;
            }
            Entry::File { mode, size } => {
                let content = File::open(taken.work.join(path))?;
                builder.append_data(&mut header(EntryType::Regular, *mode, *size), path, content)?;
            }
            Entry::Link { target } => {
                builder.append_link(&mut header(EntryType::Symlink, 0o777, 0), path, target)?;
            }
        }
    }
    let (sha256, size) = builder.into_inner()?.finish()?.finish()?;
    Ok(Digest { sha256: text::hex(&sha256), size })
}

/// Builds a header with a zero timestamp and owner, for reproducibility.
fn header(kind: EntryType, mode: u32, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(size);
    header.set_mtime(0);
    header.set_uid(0);
    header.set_gid(0);
    header
}
