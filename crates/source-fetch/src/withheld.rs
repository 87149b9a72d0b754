//! Stands in for content that cannot be fetched.
//!
//! A missing file would change the result of `fileexists`, and a placeholder would be read as content. A symlink
//! that leads through itself cannot be read. Its target names the cause, which therefore survives storage.

use std::path::{Path, PathBuf};
use std::{fs, io};

use checkout::Node;

const PREFIX: &str = "withheld by Signalbox: ";

/// Why an entry is withheld.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Withheld {
    Encrypted,
    LfsPointer,
    LfsObject,
    Submodule,
    Link,
    Unreadable,
    OwnData,
}

impl Withheld {
    const ALL: [Self; 7] = [
        Self::Encrypted,
        Self::LfsPointer,
        Self::LfsObject,
        Self::Submodule,
        Self::Link,
        Self::Unreadable,
        Self::OwnData,
    ];

    /// Stored configurations contain these texts.
    pub(crate) const fn description(self) -> &'static str {
        match self {
            Self::Encrypted => "encrypted by git-crypt",
            Self::LfsPointer => "only a Git LFS pointer",
            Self::LfsObject => "not downloaded from Git LFS",
            Self::Submodule => "a submodule that was not fetched",
            Self::Link => "a link that leaves the configuration",
            Self::Unreadable => "not a readable file or directory",
            Self::OwnData => "Signalbox's own data",
        }
    }

    pub(crate) const fn may_be_directory(self) -> bool {
        matches!(self, Self::Submodule | Self::Link | Self::Unreadable | Self::OwnData)
    }

    /// The target of the link that stands in for `path`.
    pub(crate) fn target(self, path: &Path) -> PathBuf {
        Path::new(path.file_name().unwrap_or_default()).join([PREFIX, self.description()].concat())
    }

    /// Recognizes such a link.
    pub(crate) fn of(path: &Path, node: &Node) -> Option<Self> {
        let Node::Link { target } = node else { return None };
        let description = target.file_name()?.to_str()?.strip_prefix(PREFIX)?;
        Self::ALL.into_iter().find(|why| why.description() == description && why.target(path) == *target)
    }
}

/// The links that stand in for content below a directory, each with its target.
///
/// # Errors
/// If a directory cannot be listed.
pub fn withheld_links(directory: &Path) -> io::Result<Vec<(PathBuf, PathBuf)>> {
    let (mut found, mut pending) = (Vec::new(), vec![directory.to_owned()]);
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let (path, kind) = (entry.path(), entry.file_type()?);
            if kind.is_dir() {
                pending.push(path);
            } else if kind.is_symlink() {
                let target = fs::read_link(&path)?;
                let is_withheld = Withheld::of(&path, &Node::Link { target: target.clone() }).is_some();
                found.extend(is_withheld.then_some((path, target)));
            }
        }
    }
    Ok(found)
}
