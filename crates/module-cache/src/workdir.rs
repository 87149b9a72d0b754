//! Writes to `.terraform/modules`. The working directory is untrusted, so every file is created anew, relative to an open
//! directory, and no symbolic link is followed.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::{AsFd, OwnedFd};
use std::path::Path;

use rustix::fs::{CWD, Mode, OFlags, mkdirat, openat, renameat, symlinkat};
use rustix::io::Errno;

use crate::manifest::Manifest;
use crate::package::{Kind, Package};

/// The engine's directory for modules, relative to the root module.
pub(crate) const MODULES: &str = ".terraform/modules";

/// A new `.terraform/modules`.
pub(crate) struct ModulesDir(OwnedFd);

impl ModulesDir {
    /// Fails if the directory exists. `root` is relative to `work`.
    pub(crate) fn create(work: &Path, root: &Path) -> io::Result<Self> {
        let root = root.iter().try_fold(open_directory(CWD, work.as_os_str())?, open_directory)?;
        match mkdirat(&root, ".terraform", Mode::from(0o777)) {
            Err(Errno::EXIST) => {}
            created => created?,
        }
        create_directory(open_directory(root, ".terraform".as_ref())?, "modules").map(Self)
    }

    pub(crate) fn add(&self, key: &str, package: &Package, with_dot_files: bool) -> io::Result<()> {
        let mut ancestors = vec![create_directory(&self.0, key)?];
        for (item, content) in package.items() {
            ancestors.truncate(item.depth + 1);
            // The descendants of an omitted directory have no parent.
            let Some(parent) = ancestors.get(item.depth) else { continue };
            match item.kind {
                _ if item.name.starts_with('.') && !with_dot_files => {}
                Kind::Directory => ancestors.push(create_directory(parent, &item.name)?),
                Kind::File => create_file(parent, &item.name, 0o666, content)?,
                Kind::Executable => create_file(parent, &item.name, 0o777, content)?,
                Kind::Link => symlinkat(content, parent, &item.name)?,
            }
        }
        Ok(())
    }

    pub(crate) fn write_manifest(&self, manifest: &Manifest) -> io::Result<()> {
        const TEMPORARY: &str = ".modules.json";
        create_file(&self.0, TEMPORARY, 0o666, &serde_json::to_vec(manifest)?)?;
        Ok(renameat(&self.0, TEMPORARY, &self.0, "modules.json")?)
    }
}

fn open_directory(parent: impl AsFd, name: &OsStr) -> io::Result<OwnedFd> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    Ok(openat(parent, name, flags, Mode::empty())?)
}

fn create_directory(parent: impl AsFd, name: &str) -> io::Result<OwnedFd> {
    mkdirat(&parent, name, Mode::from(0o777))?;
    open_directory(parent, name.as_ref())
}

fn create_file(parent: impl AsFd, name: &str, mode: rustix::fs::RawMode, content: &[u8]) -> io::Result<()> {
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
    File::from(openat(parent, name, flags, Mode::from(mode))?).write_all(content)
}
