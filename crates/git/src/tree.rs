//! Parses the output of `git ls-tree -z`.

use std::ffi::{CStr, OsStr};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

/// A file, directory or submodule of a commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TreeEntry<'a> {
    /// The mode in octal digits, such as `100644`.
    pub mode: &'a str,
    /// The object's name.
    pub object: &'a str,
    /// The size of a readable blob, if the listing was made with `--long`.
    pub size: Option<u64>,
    /// Not validated: git does not check the names in a tree that it fetches.
    pub path: &'a Path,
}

impl TreeEntry<'_> {
    /// The mode of a symbolic link.
    pub const LINK: &'static str = "120000";
    /// The mode of a submodule.
    pub const SUBMODULE: &'static str = "160000";

    /// Whether it is a submodule.
    pub fn is_submodule(&self) -> bool {
        self.mode == Self::SUBMODULE
    }

    /// A submodule is an empty directory until it is fetched.
    pub fn is_directory(&self) -> bool {
        self.mode == "040000" || self.is_submodule()
    }
}

/// The entries of a listing, up to the first incomplete one.
pub fn tree_entries(mut listing: &[u8]) -> impl Iterator<Item = TreeEntry<'_>> {
    std::iter::from_fn(move || {
        // MODE TYPE OBJECT [SIZE] <tab> PATH <NUL>
        let line = CStr::from_bytes_until_nul(listing).ok()?.to_bytes();
        listing = &listing[line.len() + 1..];
        let (about, path) = line.split_at(line.iter().position(|byte| *byte == b'\t')?);
        let mut fields = str::from_utf8(about).ok()?.split_ascii_whitespace();
        Some(TreeEntry {
            mode: fields.next()?,
            object: fields.nth(1)?,
            size: fields.next().and_then(|size| size.parse().ok()),
            path: Path::new(OsStr::from_bytes(&path[1..])),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_short_and_long_entries() {
        let listing = b"100644 blob abc      12\ta\tb\x00160000 commit def       -\tsub\x00040000 tree 123\tdir\x00100644 bl";
        let entry = |mode, object, size, path| TreeEntry { mode, object, size, path: Path::new(path) };
        assert_eq!(
            Vec::from_iter(tree_entries(listing)),
            [
                entry("100644", "abc", Some(12), "a\tb"),
                entry("160000", "def", None, "sub"),
                entry("040000", "123", None, "dir")
            ]
        );
    }
}
