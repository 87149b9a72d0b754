//! Replaces the Git LFS pointers of a fetched commit with their content.
//!
//! `git-lfs` runs in a new repository whose only commit holds the wanted pointers under generated names. It never sees the
//! source's `.lfsconfig`, attributes or paths, so a commit cannot choose a server or a program. Ignored files are not
//! downloaded, and the commit need not exist on the server, as the merge result of a pull request does not.
//!
//! The checkout is the cache: a file whose checksum equals its pointer's is not downloaded again.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read as _, Write};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use checkout::{Entry, Node};
use text::escaped;

use crate::display::display_url;
use crate::error::Error;
use crate::git::{FetchedCommit, GitSource};
use crate::ignore;
use crate::lfs_pointer::{Pointer, PointerFile};
use crate::repository::{Failure, KillOnDrop, ObjectFormat, Repository};
use crate::tree::{Tree, permissions};
use crate::withheld::Withheld;

const BRANCH: &str = "refs/heads/pointers";
/// Overrides the settings of the daemon's user that would skip objects or store them elsewhere.
const SETTINGS: &str = "[lfs]\nstorage = lfs\nfetchinclude =\nfetchexclude =\nfetchrecentalways = false\n\
                        [core]\nhooksPath = /dev/null\n";
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Adds the content of a commit's pointers to the tree. Content that cannot be downloaded is withheld.
pub(crate) fn fetch(
    source: &GitSource<'_>,
    fetched: &FetchedCommit,
    files: Vec<PointerFile>,
    tree: &mut Tree,
    scratch: &Path,
    log: &mut dyn Write,
) -> Result<(), Error> {
    let may_read = LazyCell::new(|| source.is_readable(fetched));
    let (mut pointers, mut reused) = (Vec::new(), 0);
    for file in files {
        match parse(&file) {
            Ok(pointer) if tree.reuse(&file.path, |it| is_content(it, &file, &pointer) && *may_read)? => {
                reused += 1
            }
            Ok(pointer) => pointers.push((file, pointer)),
            Err(cause) => tree.withhold(&file.path, Withheld::LfsObject, Some(cause))?,
        }
    }
    if reused > 0 {
        let _ = writeln!(log, "Git LFS: {} reused from an earlier run.", text::count(reused, "file"));
    }
    // The largest files give way to the size limit.
    pointers.sort_by_key(|(_, pointer)| pointer.size);
    let (mut fitting, mut bytes) = (Vec::new(), 0_u64);
    for (file, pointer) in pointers {
        match tree.check_size(&file.path, bytes.saturating_add(pointer.size)) {
            Ok(()) => {
                bytes += pointer.size;
                fitting.push((file, pointer));
            }
            Err(cause) => tree.withhold(&file.path, Withheld::LfsObject, Some(cause))?,
        }
    }
    if fitting.is_empty() {
        return Ok(());
    }
    let _ = writeln!(log, "Git LFS: {} in {}.", text::bytes(bytes), text::count(fitting.len(), "file"));
    let (repository, url) =
        (Repository::temporary(scratch, &source.remote, ObjectFormat::Sha1)?, &source.remote.url);
    prepare(&repository, url, fitting.iter().map(|(_, pointer)| pointer).collect())
        .map_err(|failure| failure.into_error("prepare the Git LFS download"))?;
    let why_missing =
        download(&repository, bytes).map_or_else(|cause| not_started(&cause), |it| it.why_missing(url));
    for (PointerFile { path, mode, .. }, pointer) in &fitting {
        let oid = &pointer.oid;
        let object = repository.path().join(format!("lfs/objects/{}/{}/{oid}", &oid[..2], &oid[2..4]));
        let cannot_copy = |cause| Error::Copy { path: path.clone(), cause };
        let problem = if !object.exists() {
            &why_missing
        } else if !has_content(&object, pointer).map_err(cannot_copy)? {
            "its content does not match its pointer; commit the file again"
        } else {
            tree.file(path, *mode, pointer.size, None, &mut File::open(&object).map_err(cannot_copy)?)?;
            continue;
        };
        tree.withhold(path, Withheld::LfsObject, Some(refusal(path, problem)))?;
    }
    Ok(())
}

fn parse(PointerFile { path, content, .. }: &PointerFile) -> Result<Pointer, Error> {
    if path == Path::new(ignore::FILE_NAME) {
        return Err(refusal(path, "it is needed before the download; commit it as a regular file"));
    }
    Pointer::parse(content)
        .ok_or_else(|| refusal(path, "its pointer is malformed or uses an extension; commit the file again"))
}

fn is_content(entry: &Entry, file: &PointerFile, pointer: &Pointer) -> bool {
    matches!(&entry.node, Node::File { mode, size, content }
        if *mode == permissions(file.mode) && *size == pointer.size && hex::encode(content) == pointer.oid)
}

fn refusal(path: &Path, problem: &str) -> Error {
    Error::Lfs { path: path.to_owned(), problem: problem.to_owned() }
}

fn not_started(cause: &io::Error) -> String {
    if cause.kind() != io::ErrorKind::NotFound {
        return format!("git-lfs cannot run: {cause}");
    }
    let path = escaped(&std::env::var_os("PATH").unwrap_or_default().to_string_lossy());
    format!(
        "there is no `git-lfs` on the PATH ({path}); install it, or exclude the file with .terraformignore"
    )
}

/// Configures the repository, and commits the pointers.
fn prepare(repository: &Repository, url: &str, pointers: BTreeSet<&Pointer>) -> Result<(), Failure> {
    let mut commit = format!("commit {BRANCH}\ncommitter Signalbox <> 0 +0000\ndata 0\n");
    for (index, pointer) in pointers.into_iter().enumerate() {
        commit += &format!("M 100644 inline {}/{index}\ndata <<END\n{pointer}END\n", &pointer.oid[..2]);
    }
    let directory = repository.path();
    let import = || {
        File::options().append(true).open(directory.join("config"))?.write_all(SETTINGS.as_bytes())?;
        fs::write(directory.join("import"), commit)?;
        repository.command(&["fast-import", "--quiet"]).stdin(File::open(directory.join("import"))?).status()
    };
    match import().map_err(Failure::Start)? {
        status if status.success() => repository.run(&["config", "--", "remote.origin.url", url]),
        status => Err(Failure::Status(status)),
    }
}

/// How a download ended. The objects decide whether it succeeded, not its exit status.
enum Ending {
    Exited,
    Oversized,
}

impl Ending {
    fn why_missing(&self, url: &str) -> String {
        match self {
            Self::Oversized => {
                "the server sent more than the pointers declare; commit the files again".to_owned()
            }
            Self::Exited => format!(
                "git-lfs could not download it for {} (see its output above); check the credentials, \
                 and that the content was pushed there, because .lfsconfig is not used",
                display_url(url)
            ),
        }
    }
}

/// git-lfs stores whatever the server sends before it compares the checksum, so its disk usage is watched.
fn download(repository: &Repository, declared: u64) -> io::Result<Ending> {
    // A file that is renamed during a measurement can count twice.
    let limit = declared.saturating_mul(2).saturating_add(1 << 20);
    let mut command = repository.inside(git::extension("git-lfs", repository.path()));
    // Standard output has only progress. Errors reach the log.
    let mut child = KillOnDrop(command.args(["fetch", "origin", BRANCH]).stdout(Stdio::null()).spawn()?);
    while child.0.try_wait()?.is_none() {
        let start = Instant::now();
        if disk_usage(&repository.path().join("lfs")) > limit {
            return Ok(Ending::Oversized);
        }
        std::thread::sleep(POLL_INTERVAL.max(start.elapsed() * 4));
    }
    Ok(Ending::Exited)
}

fn disk_usage(directory: &Path) -> u64 {
    let sizes = fs::read_dir(directory).into_iter().flatten().flatten().filter_map(|entry| {
        let metadata = entry.metadata().ok()?;
        Some(if metadata.is_dir() { disk_usage(&entry.path()) } else { metadata.len() })
    });
    sizes.fold(0, u64::saturating_add)
}

fn has_content(object: &Path, pointer: &Pointer) -> io::Result<bool> {
    let (sha256, size) = files::sha256(File::open(object)?.take(pointer.size.saturating_add(1)))?;
    Ok(size == pointer.size && hex::encode(sha256) == pointer.oid)
}
