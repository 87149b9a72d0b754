//! A commit's configuration file, as far as it could be read.

use std::sync::Arc;

use module_reader::{ModuleFile, ModuleSource};

/// The result of reading one file. Clones are cheap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ModuleCalls {
    /// The file was parsed.
    Parsed(Arc<ModuleFile>),
    /// The file is too large, or cannot be parsed.
    Unknown,
}

impl ModuleCalls {
    /// Reads a file's content.
    pub fn read(path: &str, content: &[u8]) -> Self {
        ModuleFile::read(path, &String::from_utf8_lossy(content))
            .map_or(Self::Unknown, |file| Self::Parsed(file.into()))
    }

    pub(crate) fn remote_sources(&self) -> impl Iterator<Item = &str> {
        let calls = match self {
            Self::Parsed(file) => file.calls.as_slice(),
            Self::Unknown => &[],
        };
        calls.iter().filter_map(|call| match call.source.as_ref()? {
            ModuleSource::Remote(source) => Some(source.as_str()),
            ModuleSource::Local(_) | ModuleSource::Computed => None,
        })
    }

    /// The file, if all its module sources and file reads can be followed.
    pub(crate) fn complete(&self) -> Option<&ModuleFile> {
        let Self::Parsed(file) = self else { return None };
        let is_computed = file.calls.iter().any(|call| call.source == Some(ModuleSource::Computed));
        (!is_computed && !file.has_hidden_reads).then_some(file)
    }
}
