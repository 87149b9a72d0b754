//! Exposes a set's files to the `sentinel` crate, and converts its errors to diagnostics.

use std::io;

use ::sentinel::set::Files;
use ::sentinel::{Error, ErrorKind, HostError};

use super::network;
use crate::{Diagnostic, Location, SetFolder, folder::decode};

/// The files of a set, and remote sources over https.
pub(super) struct FolderFiles<'f>(pub(super) &'f SetFolder);

impl Files for FolderFiles<'_> {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        let missing = || io::Error::new(io::ErrorKind::NotFound, "there is no such file in the policy set");
        let file = self.0.file(path).ok_or_else(missing)?;
        let text = self.0.read(&file).map_err(|diagnostic| io::Error::other(problem(&diagnostic)))?;
        Ok(text.into_bytes())
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let inside = |name: &str| match folder {
            "" => Some(name.to_owned()),
            folder => Some(name.strip_prefix(folder)?.strip_prefix('/')?.to_owned()),
        };
        let mut names: Vec<String> = self
            .0
            .files()
            .iter()
            .filter_map(|file| inside(&file.name))
            .map(|name| name.split_once('/').map_or(name.clone(), |(first, _)| format!("{first}/")))
            .collect();
        names.dedup();
        Ok(names)
    }

    fn fetch(&self, url: &str) -> Result<Vec<u8>, HostError> {
        let bytes = network::fetch_source(url)?;
        decode(url, &bytes).map_err(|diagnostic| HostError::from(problem(&diagnostic)))?;
        Ok(bytes)
    }
}

/// Formats a diagnostic without its file name, which the caller reports.
fn problem(diagnostic: &Diagnostic) -> String {
    let line = diagnostic.place.map(|place| format!(" (line {})", place.line)).unwrap_or_default();
    let help = diagnostic.help.as_ref().map(|help| format!("; {help}")).unwrap_or_default();
    format!("{}{line}{help}", diagnostic.message)
}

/// Formats an error with its location, if any.
pub(super) fn format_error(error: &Error) -> String {
    diagnostic_in_file("", error).to_string()
}

/// Converts a Sentinel error to a diagnostic. An error without a location is attributed to the manifest.
pub(super) fn to_diagnostic(error: &Error, folder: &SetFolder) -> Diagnostic {
    let diagnostic = diagnostic_in_file(&folder.name_in_set(super::MANIFEST), error);
    match error.kind() {
        ErrorKind::Outside => diagnostic.help(
            "set `path` to the directory that holds everything the set uses, and `policies_path` to the set's location in it",
        ),
        _ => diagnostic,
    }
}

pub(super) fn diagnostic_in_file(file: &str, error: &Error) -> Diagnostic {
    let diagnostic = match error.location() {
        None => Diagnostic::of_file(file, error.message()),
        Some(place) => {
            let position = &place.position;
            let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
            // Sentinel columns count bytes, but diagnostics count characters.
            let before = place.line.get(..position.column.saturating_sub(1)).unwrap_or(&place.line);
            Diagnostic {
                file: position.filename.clone(),
                place: Some(Location {
                    line: count(position.line),
                    column: count(before.chars().count() + 1),
                }),
                source_line: Some(place.line.clone()),
                message: error.message().to_owned(),
                help: None,
            }
        }
    };
    match error.notes() {
        [] => diagnostic,
        notes => diagnostic.help(notes.join("; ")),
    }
}
