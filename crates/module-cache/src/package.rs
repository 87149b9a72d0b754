//! The files of a commit, and their encoding in a cache entry: a SHA-256, a line of JSON, and the contents.

use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::{fs, io};

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A commit's files, or the reason why it cannot be cached. Storing the reason saves later runs a futile download.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Package {
    pub(crate) refusal: Option<String>,
    /// Each directory is directly followed by its descendants.
    items: Vec<Item>,
    #[serde(skip)]
    contents: Vec<u8>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Item {
    /// The number of directories above the item.
    pub(crate) depth: usize,
    pub(crate) name: String,
    pub(crate) kind: Kind,
    size: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Kind {
    Directory,
    File,
    Executable,
    /// The content is the target.
    Link,
}

impl Package {
    pub(crate) fn refused(reason: &str) -> Self {
        Self { refusal: Some(reason.to_owned()), ..Self::default() }
    }

    /// Reads a checkout that has no `.git`.
    pub(crate) fn read(directory: &Path) -> io::Result<Self> {
        let mut package = Self::default();
        package.add(directory, 0)?;
        Ok(package)
    }

    fn add(&mut self, directory: &Path, depth: usize) -> io::Result<()> {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let (path, metadata) = (entry.path(), entry.metadata()?);
            let (kind, content) = if metadata.is_dir() {
                (Kind::Directory, Vec::new())
            } else if metadata.is_symlink() {
                (Kind::Link, fs::read_link(&path)?.into_os_string().into_vec())
            } else {
                let is_executable = metadata.permissions().mode() & 0o100 != 0;
                (if is_executable { Kind::Executable } else { Kind::File }, fs::read(&path)?)
            };
            let name = entry.file_name().to_string_lossy().into_owned();
            self.items.push(Item { depth, name, kind, size: content.len() });
            self.contents.extend(content);
            if kind == Kind::Directory {
                self.add(&path, depth + 1)?;
            }
        }
        Ok(())
    }

    /// Each item with its content.
    pub(crate) fn items(&self) -> impl Iterator<Item = (&Item, &[u8])> {
        self.items
            .iter()
            .scan(self.contents.as_slice(), |rest, item| Some((item, rest.split_off(..item.size)?)))
    }

    /// Whether git may pass a file through a program, such as Git LFS.
    pub(crate) fn has_filters(&self) -> bool {
        self.items().any(|(item, content)| {
            item.name == ".gitattributes" && String::from_utf8_lossy(content).contains("filter=")
        })
    }

    /// Whether its code or scripts may read the `.git` directory, which only the engine's own download has.
    pub(crate) fn may_read_repository(&self) -> bool {
        const USES: [&str; 8] = [
            "/.git/",
            "/.git\"",
            "\".git/",
            "\"git\"",
            "git -C ",
            "git describe",
            "git log",
            "git rev-parse",
        ];
        let mut top = "";
        self.items().any(|(item, content)| {
            if item.depth == 0 {
                top = &item.name;
            }
            let is_code =
                [".tf", ".tofu", ".tf.json", ".sh", ".py"].iter().any(|end| item.name.ends_with(end));
            let is_used = !top.starts_with('.') && !["examples", "test", "tests"].contains(&top);
            is_code && is_used && USES.iter().any(|text| String::from_utf8_lossy(content).contains(text))
        })
    }

    pub(crate) fn encode(&self) -> io::Result<Vec<u8>> {
        let body = [serde_json::to_vec(self)?.as_slice(), b"\n", &self.contents].concat();
        Ok([Sha256::digest(&body).as_slice(), &body].concat())
    }

    /// Returns `None` if the bytes are damaged.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (checksum, body) = bytes.split_at_checked(Sha256::output_size())?;
        if Sha256::digest(body).as_slice() != checksum {
            return None;
        }
        let mut parts = body.splitn(2, |byte| *byte == b'\n');
        let header = serde_json::from_slice(parts.next()?).ok()?;
        Some(Self { contents: parts.next()?.to_owned(), ..header })
    }
}
