//! Packs a directory of a commit for the module registry.

use std::io;

use flate2::Compression;
use flate2::write::GzEncoder;

use crate::git::{Error, Mirror};
use crate::module_files::{File, Files, Listing, MAX_PATH_BYTES, Node, check_content, select};
use crate::trees::{Blobs, LINK, SUBMODULE, entries};

const EXECUTABLE: &str = "100755";
/// 2000-01-01. Modules often zip their own files, and that format has no dates before 1980.
const MODIFIED_AT: u64 = 946_684_800;

impl Mirror {
    /// A directory of a commit as a `.tar.gz` of regular files, without the paths that match `exclude`.
    ///
    /// # Errors
    /// [`Error::Unpublishable`] if it would be incomplete or too large.
    pub async fn package(&self, commit: &str, directory: &str, exclude: &[String]) -> Result<Vec<u8>, Error> {
        let (listing, directory, exclude) =
            (self.listing(commit).await?, directory.to_owned(), exclude.to_vec());
        let selected = async_util::spawn_blocking(move || select(&listing, &directory, &exclude));
        let files = selected.await.map_err(io::Error::from)??;
        let blobs = self.blobs(files.values().map(|file| (&*file.object, file.size)).collect()).await?;
        async_util::spawn_blocking(move || pack(&files, &blobs)).await.map_err(io::Error::from)?
    }

    async fn listing(&self, commit: &str) -> Result<Listing, Error> {
        let (listed, mut listing, mut links) = (self.list(commit).await?, Listing::new(), Vec::new());
        for entry in entries(&listed) {
            let node = match entry.mode {
                SUBMODULE => Node::Submodule,
                // Git prints no size for an object that it cannot read.
                _ if entry.size == usize::MAX => return Err(self.bad_object(entry.object)),
                LINK => {
                    links.extend((entry.size < MAX_PATH_BYTES).then_some(entry));
                    Node::Link(String::new())
                }
                mode => Node::File(File {
                    object: entry.object.to_owned(),
                    size: entry.size,
                    is_executable: mode == EXECUTABLE,
                }),
            };
            listing.insert(entry.path.to_owned(), node);
        }
        let targets = self.blobs(links.iter().map(|link| (link.object, link.size)).collect()).await?;
        for (link, target) in links.iter().zip(targets.iter()) {
            listing.insert(link.path.to_owned(), Node::Link(String::from_utf8_lossy(target).into_owned()));
        }
        Ok(listing)
    }
}

fn pack(files: &Files, blobs: &Blobs) -> Result<Vec<u8>, Error> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for ((path, file), content) in files.iter().zip(blobs.iter()) {
        check_content(path, content)?;
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::Regular);
        header.set_mode(if file.is_executable { 0o755 } else { 0o644 });
        header.set_size(content.len() as u64);
        header.set_mtime(MODIFIED_AT);
        archive.append_data(&mut header, path, content)?;
    }
    Ok(archive.into_inner()?.finish()?)
}
