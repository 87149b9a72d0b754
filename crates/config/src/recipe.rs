//! A configuration's text, and the answers of the host, so that it can be evaluated again for discovered workspaces.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::host::Host;

/// What the host answered. As a [`Host`], it gives only those answers, so the name of a directory cannot select a secret.
#[derive(Default)]
pub(crate) struct Answers {
    pub(crate) variables: HashMap<String, OsString>,
    pub(crate) directories: HashMap<PathBuf, bool>,
    pub(crate) files: HashMap<PathBuf, Vec<u8>>,
    pub(crate) searches: HashMap<(PathBuf, String), Vec<PathBuf>>,
}

/// The main file's text and the answers. `None` unless a block has `discover`. Ignored by comparisons and `Debug`.
#[derive(Clone, Default)]
pub(crate) struct Recipe(pub(crate) Option<Arc<(String, Answers)>>);

impl PartialEq for Recipe {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl std::fmt::Debug for Recipe {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Recipe")
    }
}

pub(crate) struct Recorder<'h>(pub(crate) &'h dyn Host, pub(crate) RefCell<Answers>);

impl Host for Recorder<'_> {
    fn env(&self, name: &str) -> Option<OsString> {
        self.0
            .env(name)
            .inspect(|value| drop(self.1.borrow_mut().variables.insert(name.to_owned(), value.clone())))
    }

    fn is_dir(&self, path: &Path) -> bool {
        *self.1.borrow_mut().directories.entry(path.to_owned()).or_insert(self.0.is_dir(path))
    }

    fn read_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.0
            .read_file(path)
            .inspect(|content| drop(self.1.borrow_mut().files.insert(path.to_owned(), content.clone())))
    }

    fn find_files(&self, directory: &Path, pattern: &str) -> io::Result<Vec<PathBuf>> {
        let key = (directory.to_owned(), pattern.to_owned());
        self.0
            .find_files(directory, pattern)
            .inspect(|found| drop(self.1.borrow_mut().searches.insert(key, found.clone())))
    }
}

impl Host for Answers {
    fn env(&self, name: &str) -> Option<OsString> {
        self.variables.get(name).cloned()
    }

    fn is_dir(&self, path: &Path) -> bool {
        self.directories.get(path).is_some_and(|is_directory| *is_directory)
    }

    fn read_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.files.get(path).cloned().ok_or_else(unknown)
    }

    fn find_files(&self, directory: &Path, pattern: &str) -> io::Result<Vec<PathBuf>> {
        self.searches.get(&(directory.to_owned(), pattern.to_owned())).cloned().ok_or_else(unknown)
    }
}

fn unknown() -> io::Error {
    let why = "it was missing when the config file was loaded, or a block with `discover` builds its path from `each`";
    io::Error::new(io::ErrorKind::NotFound, why)
}
