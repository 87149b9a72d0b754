//! Fetches a source into the work directory, and writes the archive and the report.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Component, Path, PathBuf};

use checkout::{Editor, Entries, Lease, Node};
use text::escaped;

use crate::backend::{self, BackendMode};
use crate::directory;
use crate::display::{display_path, display_url, log_line};
use crate::error::Error;
use crate::evidence::FoundState;
use crate::export::export;
use crate::exported;
use crate::git::{GitSource, Storage};
use crate::module_calls::may_download_modules;
use crate::module_files::{Dialect, terraform_files};
use crate::placeholders;
use crate::record::{self, record, write_json};
use crate::report::{Commit, DetectedStorage, FetchReport, GitRef};
use crate::request::{FORMAT, FetchRequest, Source};
use crate::root_module;
use crate::selection::Selection;
use crate::state_setup;
use crate::submodules::Submodules;
use crate::tree::{FetchedTree, Tree};
use crate::unit;
use crate::unpack::{self, UnpackContext};
use crate::usage;
use crate::variables;

/// Fetches a configuration, sets up its state and writes the report. Progress goes to `log`, but git writes to stdout
/// and stderr.
///
/// On an error, no report is written and the work directory's contents are unusable.
pub fn fetch(request: &FetchRequest, log: &mut dyn Write) -> Result<FetchReport, Error> {
    if request.format != FORMAT {
        return Err(Error::Format { found: request.format });
    }
    let request = absolute(request)?;
    check_overlap(&request)?;
    let root = normalize_working_directory(&request.working_directory)?;
    let lease =
        request.reuse.as_ref().map(|reuse| Lease::open(reuse.lease.clone(), &request.work)).transpose()?;
    let lease = lease.as_ref();
    let FetchedSource { mut taken, commit, git_ref, excluded_states: left } =
        fetch_source(&request, lease, &root, log)?;
    record::track(&request, lease, &mut taken, &root)?;
    let invocation = &request.invocation;
    usage::check(&mut taken, &root, invocation, log)?;
    let stack = unit::stack_of(&taken.work, &root).filter(|_| invocation.terragrunt);
    // The directory of a generated unit does not exist yet.
    let existing = root.ancestors().find(|path| stack.is_none() || taken.entries.get(path).is_some());
    // Unlike Terraform, Terragrunt resolves `..` without following links, so its unit can be in a linked directory.
    if !(invocation.terragrunt && unit::is_unit(&taken.work.join(&root))) {
        is_directory(&taken, existing.unwrap_or(Path::new("")))?;
    }

    let workdir = if root.as_os_str().is_empty() { taken.work.clone() } else { taken.work.join(&root) };
    if invocation.terragrunt {
        if stack.is_none() && !unit::is_unit(&workdir) {
            return Err(Error::NoUnit(display_root(&request.source, &root)));
        }
        let unit = Some(unit::set_up(&request, &taken, &root)?);
        root_module::check_files(invocation, &taken.work, &workdir)?;
        let report = FetchReport {
            format: FORMAT,
            unit,
            digest: record(&request, lease, &taken, log)?,
            in_var_files: variables::assigned(&workdir, &invocation.var_files),
            root: workdir,
            commit,
            git_ref,
            state: DetectedStorage::ByBackend { kind: String::new() },
            state_file: None,
            variables: BTreeMap::new(),
        };
        return write_json(&request.report, &report, false).map(|()| report);
    }
    let files = terraform_files(&workdir, invocation.dialect).map_err(|cause| Error::Unreadable {
        path: workdir.clone(),
        cause,
        advice: "name a directory",
    })?;
    if files.is_empty() {
        if unit::is_unit(&workdir) {
            return Err(Error::NeedsTerragrunt(display_root(&request.source, &root)));
        }
        if terraform_files(&workdir, Dialect::OpenTofu).is_ok_and(|files| !files.is_empty()) {
            return Err(Error::NeedsOpenTofu(display_root(&request.source, &root)));
        }
        return Err(Error::NoFiles {
            root: display_root(&request.source, &root),
            found: taken.directories_with_terraform_files(),
        });
    }
    root_module::check_files(invocation, &taken.work, &workdir)?;
    let keeping = root_module::with_backend_config(backend::detect(&workdir, &files)?, invocation, &workdir)?;
    state_setup::check_existing(&request, &workdir, &root, &keeping, &left, log)?;
    mark(
        invocation.no_modules_marker.as_deref(),
        !may_download_modules(&taken.work, &workdir, invocation.dialect),
    )?;
    mark(invocation.no_backend_marker.as_deref(), !matches!(keeping, BackendMode::Backend(_)))?;
    let digest = record(&request, lease, &taken, log)?;
    let (state, state_file) = state_setup::install(&request, &workdir, &files, keeping, &left, log)?;

    let variables = variables::declared(&workdir, &files);
    let report = FetchReport {
        format: FORMAT,
        in_var_files: variables::assigned(&workdir, &invocation.var_files),
        root: workdir,
        commit,
        digest,
        state,
        state_file,
        git_ref,
        variables,
        unit: None,
    };
    write_json(&request.report, &report, false)?;
    Ok(report)
}

/// Creates or removes a marker file, which lets the executor skip later steps.
fn mark(marker: Option<&Path>, set: bool) -> Result<(), Error> {
    let Some(path) = marker else { return Ok(()) };
    let marked = if set { fs::write(path, "") } else { files::remove(path) };
    marked.map_err(|cause| Error::Unwritable { path: path.to_owned(), cause })
}

/// A configuration that was copied into the work directory.
struct FetchedSource {
    taken: FetchedTree,
    commit: Option<Commit>,
    git_ref: Option<GitRef>,
    /// The source's excluded state files.
    excluded_states: Vec<FoundState>,
}

fn fetch_source(
    request: &FetchRequest,
    lease: Option<&Lease>,
    root: &Path,
    log: &mut dyn Write,
) -> Result<FetchedSource, Error> {
    let mut left = Vec::new();
    let limits = request.limits;
    let at = if root.as_os_str().is_empty() { String::new() } else { format!(", in {}", display_path(root)) };
    if request.source.is_recorded() {
        log_line(log, &format!("Configuration: as it was recorded for this run{at}"));
    }
    let taken = match &request.source {
        Source::Directory { path } => {
            log_line(log, &format!("Configuration: {}{at}", display_path(path)));
            let source = directory::open(path)?;
            let ignore = directory::ignore_rules(&source)?;
            let here = fs::canonicalize(path).unwrap_or_else(|_| path.clone());
            let inside = |file: &PathBuf| file.strip_prefix(&here).ok().map(Path::to_owned);
            let excluded = request.leave_out.iter().filter_map(inside).collect();
            let selection = Selection { root: root.to_owned(), ignore, excluded, ..Selection::default() };
            let mut tree = new_tree(request, lease)?;
            directory::copy(&source, &selection, &mut tree, &mut left)?;
            placeholders::withhold_empty_submodules(&mut tree)?;
            tree.withhold_escaping_links()?;
            placeholders::finish(tree, log)?
        }
        Source::Git { url, reference } => {
            log_line(log, &format!("Configuration: {} at {}{at}", display_url(url), escaped(reference)));
            return fetch_commit(request, lease, &GitSource::new(url, reference)?, root, log);
        }
        Source::Archive { path } => {
            let file = directory::open_named(path, "upload the configuration again")?;
            // `.terraformignore` was already applied when the archive was packed.
            let selection =
                Selection { root: root.to_owned(), installed_modules: true, ..Selection::default() };
            let mut tree = new_tree(request, lease)?;
            let mut taking =
                UnpackContext { limits, selection: &selection, tree: &mut tree, excluded_states: &mut left };
            unpack::archive(path, file, &mut taking)?;
            placeholders::withhold_empty_submodules(&mut tree)?;
            placeholders::finish(tree, log)?
        }
        Source::Revision => {
            let entries = lease.map(Lease::entries).transpose()?.flatten();
            let missing = || Error::Checkout("the recorded configuration was not restored".to_owned());
            FetchedTree::of(request.work.clone(), entries.ok_or_else(missing)?)
        }
    };
    Ok(FetchedSource { taken, commit: None, git_ref: None, excluded_states: left })
}

fn fetch_commit(
    request: &FetchRequest,
    lease: Option<&Lease>,
    source: &GitSource<'_>,
    root: &Path,
    log: &mut dyn Write,
) -> Result<FetchedSource, Error> {
    let (limits, scratch, mut left) = (request.limits, &*request.scratch, Vec::new());
    let (mirrored, cache) = (request.invocation.mirrored.as_ref(), lease.map(Lease::objects));
    let git_ref = mirrored.map(|mirrored| mirrored.git_ref.clone());
    let describe =
        |commit: &Commit| format!("Commit: {} {}", commit.sha, escaped(commit.subject().unwrap_or_default()));
    let settings = || source.temporary(scratch).ok()?.conversion_settings();
    // Without a mirror, the remote must check the run's credentials.
    if let Some(lease) = lease.filter(|_| mirrored.is_some())
        && let Some((commit, entries)) = exported::recall(lease, source.reference, limits, settings)
    {
        log_line(log, &describe(&commit));
        let taken = FetchedTree::of(request.work.clone(), entries);
        return Ok(FetchedSource { taken, commit: Some(commit), git_ref, excluded_states: left });
    }
    let storage = Storage { scratch, mirror: mirrored.map(|it| &*it.path), cache: cache.as_deref() };
    let fetched = source.fetch(storage, limits, log)?;
    let git_ref = git_ref.or_else(|| source.resolved_ref(&fetched));
    log_line(log, &describe(&fetched.commit));
    let ignore = source.ignore_rules(&fetched)?;
    let selection = Selection { root: root.to_owned(), ignore, ..Selection::default() };
    let (mut tree, top) = (new_tree(request, lease)?, Path::new(""));
    let mut taking =
        UnpackContext { limits, selection: &selection, tree: &mut tree, excluded_states: &mut left };
    export(source, &fetched, top, &mut taking, scratch, log)?;
    let is_off = request.invocation.skip_submodules;
    Submodules { scratch, context: taking, log, count: 0, is_off }.fetch(source, &fetched, top, 1)?;
    tree.withhold_escaping_links()?;
    let taken = placeholders::finish(tree, log)?;
    if let Some(lease) = lease.filter(|_| fetched.is_mirrored) {
        exported::remember(lease, &fetched, limits, &taken.entries);
    }
    Ok(FetchedSource { taken, commit: Some(fetched.commit), git_ref, excluded_states: left })
}

/// Begins to write the work directory, over a borrowed checkout if there is one.
fn new_tree(request: &FetchRequest, lease: Option<&Lease>) -> Result<Tree, Error> {
    let editor = match lease {
        Some(lease) => lease.edit()?,
        None => Editor::new(reset_work_dir(&request.work)?, Entries::default()),
    };
    Ok(Tree::new(editor, request.limits))
}

/// Normalizes the working directory, and rejects absolute paths and `..`. The result is empty for the source root.
fn normalize_working_directory(working_directory: &str) -> Result<PathBuf, Error> {
    let mut inside = PathBuf::new();
    for component in Path::new(working_directory).components() {
        match component {
            Component::CurDir => {}
            Component::Normal(name) => inside.push(name),
            Component::Prefix(_) | Component::RootDir | Component::ParentDir => {
                return Err(Error::WorkingDirectory(escaped(working_directory)));
            }
        }
    }
    Ok(inside)
}

/// The working directory's name for error messages.
fn display_root(source: &Source, root: &Path) -> PathBuf {
    match source {
        Source::Directory { path } | Source::Archive { path } if root.as_os_str().is_empty() => path.clone(),
        Source::Git { .. } if root.as_os_str().is_empty() => PathBuf::from("the repository"),
        Source::Revision if root.as_os_str().is_empty() => PathBuf::from("the configuration"),
        _ => root.to_owned(),
    }
}

/// Checks that `root` is a directory with no symlink in its path, because Terraform would then resolve `..` differently
/// from git.
fn is_directory(taken: &FetchedTree, root: &Path) -> Result<(), Error> {
    let mut upper: Vec<&Path> = root.ancestors().filter(|part| !part.as_os_str().is_empty()).collect();
    upper.reverse();
    for part in upper {
        match taken.entries.get(part).map(|entry| &entry.node) {
            Some(Node::Directory) => {}
            Some(Node::Link { target }) => {
                return Err(Error::LinkNotFollowed {
                    path: part.to_owned(),
                    target: target.clone(),
                    advice: "set the working directory to the link's target",
                });
            }
            Some(Node::File { .. }) | None => {
                let found = taken.directories_with_terraform_files();
                return Err(Error::NoSuchPath { path: display_path(root), found });
            }
        }
    }
    Ok(())
}

fn absolute(request: &FetchRequest) -> Result<FetchRequest, Error> {
    let absolute = |path: &Path| {
        std::path::absolute(path).map_err(|cause| Error::Unreadable {
            path: path.to_owned(),
            cause,
            advice: "give an absolute path",
        })
    };
    let source = match &request.source {
        Source::Directory { path } => Source::Directory { path: absolute(path)? },
        Source::Archive { path } => Source::Archive { path: absolute(path)? },
        other @ (Source::Git { .. } | Source::Revision) => other.clone(),
    };
    Ok(FetchRequest {
        source,
        work: absolute(&request.work)?,
        scratch: absolute(&request.scratch)?,
        archive: request.archive.as_deref().map(absolute).transpose()?,
        state: request.state.as_deref().map(absolute).transpose()?,
        report: absolute(&request.report)?,
        ..request.clone()
    })
}

/// Creates the work directory's parent, and checks that no other path in the request overlaps the work directory.
fn check_overlap(request: &FetchRequest) -> Result<(), Error> {
    let unwritable = |cause| Error::Unwritable { path: request.work.clone(), cause };
    let (Some(beside), Some(name)) = (request.work.parent(), request.work.file_name()) else {
        return Err(unwritable(io::ErrorKind::InvalidInput.into()));
    };
    DirBuilder::new().recursive(true).mode(0o700).create(beside).map_err(unwritable)?;
    let work = fs::canonicalize(beside).map_err(unwritable)?.join(name);
    let overlap = |what, path: &Path, advice| {
        Err(Error::Overlap { what, path: path.to_owned(), work: request.work.clone(), advice })
    };
    if let Source::Directory { path } = &request.source {
        // A missing source is reported when it is opened.
        if let Ok(source) = fs::canonicalize(path)
            && (source.starts_with(&work) || work.starts_with(&source))
        {
            return overlap("the source directory", path, "move signalbox's `data_dir` out of the source");
        }
    }
    let archive = match &request.source {
        Source::Archive { path } => Some(path),
        Source::Directory { .. } | Source::Git { .. } | Source::Revision => None,
    };
    let others = [
        ("the source archive", archive),
        ("the archive", request.archive.as_ref()),
        ("the state", request.state.as_ref()),
        ("the report", Some(&request.report)),
    ];
    for (what, path) in others {
        let Some(path) = path else { continue };
        let parent = path.parent().and_then(|parent| fs::canonicalize(parent).ok());
        if parent.is_some_and(|parent| parent.starts_with(&work)) || path.starts_with(&request.work) {
            return overlap(what, path, "move it out of the work directory");
        }
    }
    Ok(())
}

/// Creates or empties the work directory.
fn reset_work_dir(work: &Path) -> Result<PathBuf, Error> {
    let unwritable = |cause| Error::Unwritable { path: work.to_owned(), cause };
    match fs::symlink_metadata(work) {
        Ok(found) if found.is_dir() => {
            files::empty_directory(work).map_err(unwritable)?;
            fs::set_permissions(work, Permissions::from_mode(0o700)).map_err(unwritable)?;
            return Ok(work.to_owned());
        }
        Ok(_) => return Err(unwritable(io::ErrorKind::NotADirectory.into())),
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => {}
        Err(cause) => return Err(unwritable(cause)),
    }
    DirBuilder::new().mode(0o700).create(work).map_err(unwritable)?;
    Ok(work.to_owned())
}
