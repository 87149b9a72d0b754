//! Writes the lock files of a rehearsed upgrade. Their directories and contents come from the daemon, so neither is trusted.

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::io::{self, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Component, Path};

use files::Found;
use lifecycle::upgrade::NewLockFile;
use rustix::fs::{AtFlags, CWD, Mode, OFlags};

const LOCK_FILE: &str = ".terraform.lock.hcl";
const TEMPORARY: &str = ".terraform.lock.hcl.signalbox";
const MAX_BYTES: u64 = 16 << 20;

/// What one workspace says about its directory.
pub(super) struct Proposal<'a> {
    pub(super) workspace: &'a str,
    pub(super) directory: &'a str,
    pub(super) has_succeeded: bool,
    /// `None` if the lock file needs no change.
    pub(super) file: Option<&'a NewLockFile>,
}

/// The content that all workspaces of a directory have planned with.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Agreed<'a> {
    original: Option<&'a str>,
    text: &'a str,
    pub(super) warnings: &'a [String],
}

/// Why a lock file is not written.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotWritten {
    #[error("the plan did not succeed; fix its error, and run the command again")]
    PlanFailed,
    #[error("{0}; update it with `terraform init -upgrade` and `terraform providers lock -platform=…`")]
    Refused(String),
    #[error("{0} and {1} share the directory, and need different lock files; name only one of them")]
    Disagreement(String, String),
    #[error(
        "the file is not the one that the plan started from; merge any newer version of it, check that git does not ignore it, and run the command again"
    )]
    Changed,
    #[error("it is not a directory of the working tree, or its path has a symbolic link")]
    Outside,
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// Decides each directory's file. A directory that needs no change is left out.
pub(super) fn decide<'a>(proposals: &[Proposal<'a>]) -> BTreeMap<&'a str, Result<Agreed<'a>, NotWritten>> {
    let mut directories = BTreeMap::<_, Vec<_>>::new();
    for proposal in proposals {
        directories.entry(proposal.directory).or_default().push(proposal);
    }
    directories
        .into_iter()
        .filter_map(|(directory, all)| Some((directory, agree(&all).transpose()?)))
        .collect()
}

fn agree<'a>(all: &[&Proposal<'a>]) -> Result<Option<Agreed<'a>>, NotWritten> {
    let Some(first) = all.first() else { return Ok(None) };
    if all.iter().any(|one| !one.has_succeeded) {
        return Err(NotWritten::PlanFailed);
    }
    if let Some(other) = all.iter().find(|other| other.file != first.file) {
        return Err(NotWritten::Disagreement(first.workspace.to_owned(), other.workspace.to_owned()));
    }
    match first.file {
        None => Ok(None),
        Some(NewLockFile::Refused(why)) => Err(NotWritten::Refused(why.clone())),
        Some(NewLockFile::Complete { original, text, warnings }) => {
            Ok(Some(Agreed { original: original.as_deref(), text, warnings }))
        }
    }
}

/// Replaces the lock file in `directory` of the working tree at `root`, unless it has changed.
pub(super) fn write(root: &Path, directory: &str, agreed: &Agreed<'_>) -> Result<(), NotWritten> {
    let directory = open_directory(root, directory).ok_or(NotWritten::Outside)?;
    let (current, mode) = match files::open_at(&directory, Path::new(LOCK_FILE))? {
        Found::Nothing => (None, 0o644),
        found => {
            let file = found.file()?;
            let mode = file.metadata()?.permissions().mode();
            (Some(files::text::read_bytes(file, MAX_BYTES)?), mode)
        }
    };
    // Git converts line endings, so the daemon may have others.
    let current = current.as_deref().map(String::from_utf8_lossy);
    if current.as_deref().map(lines) != agreed.original.map(lines) {
        return Err(NotWritten::Changed);
    }
    let ending = if current.is_some_and(|text| text.contains("\r\n")) { "\r\n" } else { "\n" };
    let text = String::from_iter(agreed.text.lines().flat_map(|line| [line, ending]));
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
    let mut file =
        File::from(rustix::fs::openat(&directory, TEMPORARY, flags, Mode::RUSR).map_err(io::Error::from)?);
    let mut replace = || {
        file.write_all(text.as_bytes())?;
        file.set_permissions(Permissions::from_mode(mode))?;
        io::Result::Ok(rustix::fs::renameat(&directory, TEMPORARY, &directory, LOCK_FILE)?)
    };
    Ok(replace().inspect_err(|_| _ = rustix::fs::unlinkat(&directory, TEMPORARY, AtFlags::empty()))?)
}

fn lines(text: &str) -> Vec<&str> {
    text.trim_start_matches('\u{feff}').lines().collect()
}

fn open_directory(root: &Path, relative: &str) -> Option<OwnedFd> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    let root = rustix::fs::openat(CWD, root, flags, Mode::empty()).ok()?;
    Path::new(relative).components().try_fold(root, |parent, component| match component {
        Component::CurDir => Some(parent),
        Component::Normal(name) if !name.eq_ignore_ascii_case(".git") => {
            rustix::fs::openat(parent, name, flags | OFlags::NOFOLLOW, Mode::empty()).ok()
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    const NEW: Agreed<'_> = Agreed { original: Some("old"), text: "new", warnings: &[] };

    #[test]
    fn the_workspaces_of_a_directory_must_succeed_and_agree() {
        let file = |text: &str| NewLockFile::Complete {
            original: Some("old".into()),
            text: text.into(),
            warnings: Vec::new(),
        };
        let [new, other] = ["new", "other"].map(file);
        let proposals = [
            ("agreed", true, Some(&new)),
            ("agreed", true, Some(&new)),
            ("differs", true, Some(&new)),
            ("differs", true, Some(&other)),
            ("failed", true, Some(&new)),
            ("failed", false, Some(&new)),
            ("one-stays", true, None),
            ("one-stays", true, Some(&new)),
            ("unchanged", true, None),
        ];
        let decided = decide(&proposals.map(|(directory, has_succeeded, file)| Proposal {
            workspace: "w",
            directory,
            has_succeeded,
            file,
        }));
        assert_eq!(decided["agreed"].as_ref().unwrap(), &NEW);
        assert!(matches!(decided["differs"], Err(NotWritten::Disagreement(..))));
        assert!(matches!(decided["one-stays"], Err(NotWritten::Disagreement(..))));
        assert!(matches!(decided["failed"], Err(NotWritten::PlanFailed)));
        assert!(!decided.contains_key("unchanged"));
    }

    #[test]
    fn a_file_saved_on_windows_is_replaced_with_its_line_endings() {
        let root = tempfile::tempdir().unwrap();
        let file = root.path().join(LOCK_FILE);
        fs::write(&file, "\u{feff}old\r\n").unwrap();
        write(root.path(), "", &NEW).unwrap();
        assert_eq!(fs::read_to_string(file).unwrap(), "new\r\n");
    }

    #[test]
    fn only_an_unchanged_file_in_the_working_tree_is_replaced() {
        let top = tempfile::tempdir().unwrap();
        let root = top.path().join("tree");
        let outside = top.path().join("outside");
        let file = |directory: &str| root.join(directory).join(LOCK_FILE);
        for directory in ["app", "edited", "deleted", "linked-file", ".git", "../outside"] {
            fs::create_dir_all(root.join(directory)).unwrap();
        }
        for (directory, text) in [("app", "old"), ("edited", "mine"), (".git", "old"), ("../outside", "old")]
        {
            fs::write(file(directory), text).unwrap();
        }
        symlink(&outside, root.join("linked")).unwrap();
        symlink(outside.join(LOCK_FILE), file("linked-file")).unwrap();

        for directory in ["../outside", outside.to_str().unwrap(), "linked", ".git", "missing"] {
            assert!(matches!(write(&root, directory, &NEW), Err(NotWritten::Outside)), "{directory}");
        }
        assert_eq!(write(&root, "linked-file", &NEW).unwrap_err().to_string(), "it is a symbolic link");
        for directory in ["edited", "deleted"] {
            assert!(matches!(write(&root, directory, &NEW), Err(NotWritten::Changed)), "{directory}");
        }
        write(&root, "app", &NEW).unwrap();
        let texts =
            ["app", "edited", "../outside"].map(|directory| fs::read_to_string(file(directory)).unwrap());
        assert_eq!(texts, ["new\n", "mine", "old"]);
        assert_eq!(fs::read_dir(root.join("app")).unwrap().count(), 1);
    }
}
