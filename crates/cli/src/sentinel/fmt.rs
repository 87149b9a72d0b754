//! `signalbox sentinel fmt`.

use std::fs;
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, fchown};
use std::path::Path;

use sentinel::format;
use serde_json::{Map, json};

use crate::args::sentinel::FmtArgs;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::terminal;

const STDIN: &str = "-";

pub(super) fn run(args: &FmtArgs, output: Output) -> Result<Exit, Failure> {
    let mut unformatted = Vec::new();
    let mut formatted = Map::new();
    let mut failed = None;
    for file in &args.files {
        match format_file(file, args, output) {
            Ok(FormatResult { changes, text }) => {
                if changes {
                    unformatted.push(file.as_str());
                }
                formatted.extend(text.map(|text| (file.clone(), text.into())));
            }
            Err(failure) if failure.is_closed_output() => return Err(failure),
            // Continue with the remaining files.
            Err(failure) => {
                output.failure(&failure);
                failed.get_or_insert(failure.exit());
            }
        }
    }
    if output.json {
        let mut document = json!({ "unformatted": unformatted, "written": args.write && !args.check });
        if !formatted.is_empty() {
            document["formatted"] = formatted.into();
        }
        output.document(&document, false)?;
    } else if args.check || args.write {
        // Stdin has no file name to print.
        let named = unformatted.iter().filter(|file| args.check || **file != STDIN);
        output.print(&named.map(|file| terminal::line(file) + "\n").collect::<String>())?;
    }
    Ok(match failed {
        Some(exit) => exit,
        None if args.check && !unformatted.is_empty() => Exit::Errored,
        None => Exit::Success,
    })
}

struct FormatResult {
    /// Whether formatting changes the file.
    changes: bool,
    /// The formatted text, if it goes into the JSON document instead of stdout.
    text: Option<String>,
}

fn format_file(file: &str, args: &FmtArgs, output: Output) -> Result<FormatResult, Failure> {
    let can_not = |what: &str, error: &io::Error| {
        Failure::usage(format!("can't {what} {file}: {error}"), "name a policy file in UTF-8")
    };
    let text = if file == STDIN { stdin() } else { fs::read_to_string(file) };
    let text = text.map_err(|error| can_not("read", &error))?;
    let formatted = format(if file == STDIN { "stdin" } else { file }, &text)?;
    let changes = formatted != text;
    let mut done = FormatResult { changes, text: None };
    if args.check {
        return Ok(done);
    }
    if file == STDIN || !args.write {
        if output.json {
            done.text = Some(formatted);
        } else {
            output.print(&formatted)?;
        }
    } else if changes {
        replace(Path::new(file), &text, &formatted)
            .map_err(|error| Failure::Local(format!("can't write {file}: {error}")))?;
    }
    Ok(done)
}

fn stdin() -> io::Result<String> {
    let mut text = String::new();
    io::stdin().lock().read_to_string(&mut text)?;
    Ok(text)
}

/// Replaces a file atomically, preserving its mode, owner and symlinks to it. Falls back to overwriting in place.
fn replace(path: &Path, old: &str, new: &str) -> io::Result<()> {
    let path = path.canonicalize()?;
    // Do not replace a read-only file.
    let file = fs::OpenOptions::new().write(true).open(&path)?;
    let metadata = file.metadata()?;
    // After a rename, other hard links would keep the old text.
    if metadata.nlink() == 1 && replace_by_rename(&path, &metadata, new)? {
        return Ok(());
    }
    overwrite(&file, old, new)
}

/// Renames a temporary file over `path`. Returns `false` and changes nothing if that is not permitted or would change
/// the owner.
fn replace_by_rename(path: &Path, metadata: &fs::Metadata, text: &str) -> io::Result<bool> {
    let folder = path.parent().unwrap_or_else(|| Path::new("/"));
    let mut other = match tempfile::Builder::new().prefix(".signalbox-fmt-").tempfile_in(folder) {
        Err(error) if is_forbidden(&error) => return Ok(false),
        created => created?,
    };
    // Set the owner first, because chown clears mode bits.
    if !try_copy_owner(other.as_file(), metadata)? {
        return Ok(false);
    }
    other.write_all(text.as_bytes())?;
    other.as_file().set_permissions(metadata.permissions())?;
    other.as_file().sync_all()?;
    match other.persist(path) {
        Err(error) if is_forbidden(&error.error) => Ok(false),
        Err(error) => Err(error.error),
        Ok(_) => Ok(true),
    }
}

/// Whether the directory is not writable, or the file is a mount point. After other errors, such as a full disk,
/// overwriting in place would fail too.
fn is_forbidden(error: &io::Error) -> bool {
    use io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem | ResourceBusy)
}

/// Tries to give `file` the owner and group of `old`. A user with only group write access cannot chown, and must not
/// lock the group out.
fn try_copy_owner(file: &fs::File, old: &fs::Metadata) -> io::Result<bool> {
    let new = file.metadata()?;
    let is_same = (new.uid(), new.gid()) == (old.uid(), old.gid());
    Ok(is_same || fchown(file, Some(old.uid()), Some(old.gid())).is_ok())
}

fn overwrite(file: &fs::File, old: &str, new: &str) -> io::Result<()> {
    if new.len() > old.len() {
        reserve(file, old.len() as u64, new.len() as u64)?;
    }
    write_or_restore(file, old, || put(file, new))
}

/// Preallocates space for the longer text, if the file system supports it.
#[cfg(target_os = "linux")]
fn reserve(file: &fs::File, old: u64, new: u64) -> io::Result<()> {
    use rustix::fs::{FallocateFlags, fallocate};
    use rustix::io::Errno;
    match fallocate(file, FallocateFlags::KEEP_SIZE, 0, new) {
        Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS) => Ok(()),
        Err(error) => {
            // Release any partial allocation.
            let _ = file.set_len(old);
            Err(error.into())
        }
    }
}

#[cfg(not(target_os = "linux"))]
fn reserve(_: &fs::File, _: u64, _: u64) -> io::Result<()> {
    Ok(())
}

fn put(file: &fs::File, text: &str) -> io::Result<()> {
    file.write_all_at(text.as_bytes(), 0)?;
    file.set_len(text.len() as u64)?;
    file.sync_all()
}

/// Restores the old text if `write` fails.
fn write_or_restore(file: &fs::File, old: &str, write: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    write().map_err(|error| match put(file, old) {
        Ok(()) => error,
        Err(again) => io::Error::new(
            error.kind(),
            format!("{error}; its original text can't be restored, so part of it may be lost: {again}"),
        ),
    })
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn failed_overwrite_restores_old_text() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.sentinel");
        for (old, new) in [("main=true # old\n", "main = 1\n"), ("main=1\n", "main = true # longer\n")] {
            fs::write(&path, old).unwrap();
            let file = fs::OpenOptions::new().write(true).open(&path).unwrap();
            let full = || {
                file.write_all_at(&new.as_bytes()[..new.len() - 2], 0)?;
                Err(io::ErrorKind::StorageFull.into())
            };
            let error = write_or_restore(&file, old, full).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::StorageFull);
            assert_eq!(fs::read_to_string(&path).unwrap(), old);
            overwrite(&file, old, new).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), new);
        }
    }

    #[test]
    fn only_access_errors_fall_back_to_overwrite() {
        for (errno, is) in [
            (Errno::ACCESS, true),
            (Errno::PERM, true),
            (Errno::ROFS, true),
            (Errno::BUSY, true),
            (Errno::NOSPC, false),
            (Errno::DQUOT, false),
            (Errno::IO, false),
            (Errno::MFILE, false),
        ] {
            assert_eq!(is_forbidden(&errno.into()), is, "{errno}");
        }
    }
}
