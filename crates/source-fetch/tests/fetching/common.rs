//! The shared fixture: a temporary source and work directory.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::Command;

use source_fetch::{Error, FORMAT, FetchReport, FetchRequest, Limits, Source, fetch};
use tempfile::TempDir;

pub(crate) const MAIN: &str = "resource \"terraform_data\" \"a\" {\n  input = 1\n}\n";

pub(crate) struct Fixture {
    directory: TempDir,
}

/// An entry in a directory snapshot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Found {
    Directory,
    /// A file with its permission bits.
    File {
        mode: u32,
        content: Vec<u8>,
    },
    Link(PathBuf),
}

impl Fixture {
    pub(crate) fn new() -> Self {
        Self::within(&std::env::temp_dir())
    }

    pub(crate) fn within(parent: &Path) -> Self {
        let place = Self { directory: tempfile::tempdir_in(parent).unwrap() };
        fs::create_dir(place.source()).unwrap();
        place
    }

    /// Creates a fixture whose source has a `main.tf`.
    pub(crate) fn with_main() -> Self {
        let place = Self::new();
        place.write("main.tf", MAIN);
        place
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn source(&self) -> PathBuf {
        self.path("source")
    }

    pub(crate) fn work(&self) -> PathBuf {
        self.path("run/work")
    }

    /// Writes a file of the source.
    pub(crate) fn write(&self, name: &str, content: &str) -> PathBuf {
        let path = self.source().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        path
    }

    pub(crate) fn link(&self, name: &str, target: &str) {
        let path = self.source().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::os::unix::fs::symlink(target, path).unwrap();
    }

    pub(crate) fn directory(&self) -> FetchRequest {
        self.request(Source::Directory { path: self.source() })
    }

    pub(crate) fn request(&self, source: Source) -> FetchRequest {
        FetchRequest {
            invocation: source_fetch::Invocation::default(),
            format: FORMAT,
            source,
            working_directory: String::new(),
            work: self.work(),
            scratch: self.path("run"),
            workspace: "net".to_owned(),
            kept: None,
            // Most tests do not exercise the existing-state check.
            allow_new_state: true,
            archive: Some(self.path("configuration.tar.gz")),
            state: None,
            report: self.path("report.json"),
            leave_out: Vec::new(),
            reuse: None,
            limits: Limits::default(),
        }
    }

    pub(crate) fn work_entries(&self) -> BTreeMap<PathBuf, Found> {
        found(&self.work())
    }
}

/// Runs a fetch that must succeed, and returns its report and log.
pub(crate) fn fetch_ok(request: &FetchRequest) -> (FetchReport, String) {
    let mut log = Vec::new();
    let report = fetch(request, &mut log).unwrap();
    let written: FetchReport = serde_json::from_slice(&fs::read(&request.report).unwrap()).unwrap();
    assert_eq!(written, report);
    assert_eq!(fs::metadata(&request.report).unwrap().mode() & 0o777, 0o600);
    assert_eq!(fs::metadata(&request.work).unwrap().mode() & 0o777, 0o700);
    (report, String::from_utf8(log).unwrap())
}

/// Runs a fetch that must fail without a report, and returns its error.
pub(crate) fn refused(request: &FetchRequest) -> Error {
    let error = fetch(request, &mut Vec::new()).unwrap_err();
    assert!(!request.report.exists(), "{error}");
    // The message has both a problem and a fix.
    assert!(error.to_string().contains([';', ',']), "{error}");
    error
}

/// Runs the step in a subprocess, and returns whether it succeeded, with its output.
pub(crate) fn step(
    place: &Fixture,
    request: &FetchRequest,
    change: impl FnOnce(&mut Command) -> &mut Command,
) -> (bool, String) {
    let path = place.path("request.json");
    fs::write(&path, serde_json::to_vec(request).unwrap()).unwrap();
    // Copy the binary, so that another user can execute it.
    let program = place.path("program");
    fs::copy(std::env::current_exe().unwrap(), &program).unwrap();
    let mut command = Command::new(program);
    command.args(["--exact", "step::subprocess_entry_point", "--include-ignored", "--nocapture"]);
    let command = change(command.env("TAKE_REQUEST", &path));
    // A child forked by another test may hold the copy open for writing until it execs.
    let output = loop {
        match command.output() {
            Err(error) if error.kind() == std::io::ErrorKind::ExecutableFileBusy => std::thread::yield_now(),
            other => break other.unwrap(),
        }
    };
    let words = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&words).into_owned())
}

pub(crate) fn found(root: &Path) -> BTreeMap<PathBuf, Found> {
    let mut all = BTreeMap::new();
    walk(root, Path::new(""), &mut all);
    all
}

fn walk(root: &Path, at: &Path, all: &mut BTreeMap<PathBuf, Found>) {
    for entry in fs::read_dir(root.join(at)).unwrap() {
        let entry = entry.unwrap();
        let path = at.join(entry.file_name());
        let kind = entry.file_type().unwrap();
        let found = if kind.is_dir() {
            walk(root, &path, all);
            Found::Directory
        } else if kind.is_symlink() {
            Found::Link(fs::read_link(entry.path()).unwrap())
        } else {
            let mode = entry.metadata().unwrap().permissions().mode() & 0o777;
            Found::File { mode, content: fs::read(entry.path()).unwrap() }
        };
        all.insert(path, found);
    }
}
