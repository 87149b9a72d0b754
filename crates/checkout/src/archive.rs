//! Writes and reads reproducible `.tar.gz` archives.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use files::Hashed;
use flate2::Compression;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;
use tar::{EntryType, Header};

use crate::editor::Editor;
use crate::entry::{DIRECTORY_MODE, Entry, Node};
use crate::error::{At as _, Error};
use crate::part::{Part, key};

/// Archives entries of `root`, and returns the archive's hexadecimal SHA-256 and its size.
///
/// # Errors
/// [`Error::Damaged`] if a file differs from its entry.
pub fn pack(
    root: &Path,
    entries: &mut dyn Iterator<Item = (&PathBuf, &Entry)>,
    into: &mut File,
) -> Result<(String, u64), Error> {
    let mut builder = builder(Hashed::new(BufWriter::new(into)));
    for (path, entry) in entries {
        match &entry.node {
            Node::Directory => {
                builder.append_data(&mut header(EntryType::Directory, DIRECTORY_MODE, 0), path, io::empty())
            }
            Node::Link { target } => {
                builder.append_link(&mut header(EntryType::Symlink, 0o777, 0), path, target)
            }
            Node::File { mode, size, content } => {
                let mut file = Tee(File::open(root.join(path)).at(path)?, Hashed::new(io::sink()));
                builder
                    .append_data(&mut header(EntryType::Regular, *mode, *size), path, &mut file)
                    .at(path)?;
                if file.1.into_parts().1 != *content {
                    return Err(Error::Damaged(format!("the copy of {}", path.display())));
                }
                Ok(())
            }
        }
        .at(path)?;
    }
    let finish = || builder.into_inner()?.finish()?.finish();
    let (sha256, size) = finish().at(root)?;
    Ok((hex::encode(sha256), size))
}

/// Adds the entries of a part, and their directories. Returns their paths.
pub(crate) fn unpack(
    part: &Part,
    is_private: bool,
    packed: File,
    editor: &mut Editor,
) -> Result<Vec<PathBuf>, Error> {
    let name = Path::new(&part.digest);
    let damaged = || Error::Damaged(format!("the part {} of the configuration", part.digest));
    let mut paths = Vec::new();
    for entry in reader(packed).entries().at(name)? {
        let mut entry = entry.at(name)?;
        let path: PathBuf = entry.path().at(name)?.components().collect();
        add_directories(editor, path.parent().ok_or_else(damaged)?)?;
        match entry.header().entry_type() {
            EntryType::Directory => add_directories(editor, &path)?,
            EntryType::Regular => {
                editor.file(&path, entry.header().mode().at(name)?, None, &mut entry)?;
            }
            EntryType::Symlink => {
                editor.link(&path, entry.link_name().at(name)?.ok_or_else(damaged)?.into_owned(), None)?;
            }
            _ => return Err(damaged()),
        }
        paths.push(path);
    }
    let nodes = paths.iter().filter_map(|path| Some((path.as_path(), &editor.get(path)?.node)));
    if key(is_private, nodes) == part.key { Ok(paths) } else { Err(damaged()) }
}

/// Adds a directory and those above it, which may belong to other parts.
pub(crate) fn add_directories(editor: &mut Editor, path: &Path) -> Result<(), Error> {
    let is_missing = |above: &&Path| {
        !above.as_os_str().is_empty() && editor.get(above).is_none_or(|entry| entry.node != Node::Directory)
    };
    let missing = Vec::from_iter(path.ancestors().take_while(is_missing));
    missing.into_iter().rev().try_for_each(|directory| editor.directory(directory))
}

/// Combines parts into one `.tar.gz`, for readers that know nothing of revisions.
pub struct Merger<'a> {
    builder: tar::Builder<GzEncoder<&'a mut dyn Write>>,
}

impl<'a> Merger<'a> {
    /// Begins an archive.
    pub fn new(into: &'a mut dyn Write) -> Self {
        Self { builder: builder(into) }
    }

    /// Appends a part.
    pub fn add_part(&mut self, packed: &mut dyn Read) -> io::Result<()> {
        for entry in reader(packed).entries()? {
            let entry = entry?;
            let (path, original) = (entry.path()?.into_owned(), entry.header());
            let mut header = header(original.entry_type(), original.mode()?, entry.size());
            match entry.link_name()?.map(std::borrow::Cow::into_owned) {
                Some(target) => self.builder.append_link(&mut header, path, target)?,
                None => self.builder.append_data(&mut header, path, entry)?,
            }
        }
        Ok(())
    }

    /// Ends the archive.
    pub fn finish(self) -> io::Result<()> {
        self.builder.into_inner()?.finish()?.flush()
    }
}

fn builder<W: Write>(into: W) -> tar::Builder<GzEncoder<W>> {
    // A run waits for this, so speed matters more than size.
    tar::Builder::new(GzEncoder::new(into, Compression::fast()))
}

fn reader<R: Read>(packed: R) -> tar::Archive<GzDecoder<BufReader<R>>> {
    tar::Archive::new(GzDecoder::new(BufReader::new(packed)))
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

/// Copies what is read to a writer.
struct Tee<W>(File, W);

impl<W: Write> Read for Tee<W> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.write_all(&buffer[..count]).map(|()| count)
    }
}
