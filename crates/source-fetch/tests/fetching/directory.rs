//! Tests of directory sources.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixListener;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};

use crate::common::{Fixture, Found, MAIN, fetch_ok, refused, step};
use rustix::fs::{CWD, FileType, Mode, makedev, mknodat};
use source_fetch::{DetectedStorage, Error, FetchRequest, Kind, Limits, Source};

fn names(place: &Fixture) -> Vec<String> {
    place.work_entries().keys().map(|path| path.to_str().unwrap().to_owned()).collect()
}

#[test]
fn copy_preserves_contents_modes_and_links() {
    let place = Fixture::with_main();
    let script = place.write("scripts/run.sh", "#!/bin/sh\n");
    fs::set_permissions(&script, fs::Permissions::from_mode(0o750)).unwrap();
    place.write(".terraform.lock.hcl", "# lock\n");
    fs::create_dir(place.source().join("empty")).unwrap();
    place.link("scripts/again", "run.sh");
    place.link("modules", "./scripts/../empty");

    let key = place.write("key", "private");
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    let (report, log) = fetch_ok(&place.directory());
    let file = |content: &str, mode| Found::File { mode, content: content.into() };
    let expected = [
        (".terraform.lock.hcl", file("# lock\n", 0o644)),
        ("empty", Found::Directory),
        ("key", file("private", 0o600)),
        ("main.tf", file(MAIN, 0o644)),
        ("modules", Found::Link("./scripts/../empty".into())),
        ("scripts", Found::Directory),
        ("scripts/again", Found::Link("run.sh".into())),
        ("scripts/run.sh", file("#!/bin/sh\n", 0o750)),
    ];
    assert_eq!(place.work_entries(), expected.map(|(path, found)| (PathBuf::from(path), found)).into());
    assert_eq!(report.root, place.work());
    assert_eq!(report.commit, None);
    assert_eq!(report.state, DetectedStorage::ByDaemon);
    assert!(log.contains("in 4 files"), "{log}");
}

#[test]
fn excludes_git_data_and_terraform_artifacts() {
    let place = Fixture::with_main();
    for name in [
        ".git/config",
        "modules/x/.git",
        ".terraform/providers/p",
        "modules/x/.terraform/modules/modules.json",
        "terraform.tfstate",
        "terraform.tfstate.backup",
        ".terraform.tfstate.lock.info",
        "errored.tfstate",
        "crash.log",
    ] {
        place.write(name, "{}");
    }
    place.write("modules/x/main.tf", MAIN);
    place.write("modules/x/terraform.tfstate", "{}");
    let (_, log) = fetch_ok(&place.directory());
    assert_eq!(
        names(&place),
        ["main.tf", "modules", "modules/x", "modules/x/main.tf", "modules/x/terraform.tfstate"]
    );
    assert!(
        log.contains("Left out terraform.tfstate: the state of this workspace is stored by signalbox."),
        "{log}"
    );
    assert!(!log.contains("modules/x"), "{log}");
}

#[test]
fn excluded_state_message_names_backend() {
    let place = Fixture::with_main();
    place.write("backend.tf", "terraform {\n  backend \"s3\" {}\n}\n");
    place.write("terraform.tfstate", "{}");
    let current = place.path("current.tfstate");
    fs::write(&current, "{\"serial\": 1}").unwrap();
    let request = source_fetch::FetchRequest { state: Some(current), ..place.directory() };
    let (report, log) = fetch_ok(&request);
    assert_eq!(report.state, DetectedStorage::ByBackend { kind: "s3".into() });
    assert!(log.contains(
        "Left out terraform.tfstate: the state of this workspace is stored by the backend \"s3\"."
    ));
    assert_eq!(names(&place), ["backend.tf", "main.tf"]);
}

#[test]
fn honours_terraformignore() {
    let place = Fixture::with_main();
    place.write(".terraformignore", "*.log\nbuild/\n!build/keep.txt\n/docs/\n");
    for name in ["a.log", "x/b.log", "build/out", "build/keep.txt", "docs/a.md", "x/docs/a.md"] {
        place.write(name, "x");
    }
    mknodat(CWD, place.source().join("docs/pipe"), FileType::Fifo, Mode::RWXU, 0).unwrap();
    fetch_ok(&place.directory());
    assert_eq!(
        names(&place),
        [".terraformignore", "build", "build/keep.txt", "main.tf", "x", "x/docs", "x/docs/a.md"]
    );

    place.write(".terraformignore", "ok\n[\n");
    fs::remove_file(place.path("report.json")).unwrap();
    assert!(matches!(refused(&place.directory()), Error::Ignore { line: 2, .. }));
    fs::remove_file(place.source().join(".terraformignore")).unwrap();
    place.link(".terraformignore", "main.tf");
    assert!(matches!(refused(&place.directory()), Error::LinkNotFollowed { .. }));
}

/// Opening a FIFO blocks, so a regression makes this test hang.
#[test]
fn special_files_are_rejected_with_path() {
    let place = Fixture::with_main();
    let pipe = place.source().join("x.tf");
    mknodat(CWD, &pipe, FileType::Fifo, Mode::RWXU, 0).unwrap();
    let error = refused(&place.directory());
    assert!(matches!(&error, Error::Kind { path, kind: Kind::Fifo } if path == Path::new("x.tf")), "{error}");
    assert!(error.to_string().starts_with("x.tf is a named pipe"), "{error}");
    fs::remove_file(&pipe).unwrap();

    fs::create_dir(place.source().join("d")).unwrap();
    let socket = UnixListener::bind(place.source().join("d/s")).unwrap();
    let error = refused(&place.directory());
    assert!(
        matches!(&error, Error::Kind { path, kind: Kind::Socket } if path == Path::new("d/s")),
        "{error}"
    );
    drop(socket);
    fs::remove_dir_all(place.source().join("d")).unwrap();

    mknodat(CWD, place.source().join(".terraformignore"), FileType::Fifo, Mode::RWXU, 0).unwrap();
    let error = refused(&place.directory());
    assert!(matches!(&error, Error::Kind { kind: Kind::Fifo, .. }), "{error}");
    fs::remove_file(place.source().join(".terraformignore")).unwrap();

    // Only root can create a device node, and not in every container.
    if mknodat(CWD, place.source().join("null"), FileType::CharacterDevice, Mode::RWXU, makedev(1, 3)).is_ok()
    {
        let error = refused(&place.directory());
        assert!(matches!(&error, Error::Kind { kind: Kind::Device, .. }), "{error}");
    }
}

#[test]
fn escaping_symlink_is_rejected_with_target() {
    let outside = tempfile::NamedTempFile::new().unwrap();
    for (name, target) in [
        ("absolute", outside.path().to_str().unwrap()),
        ("up", ".."),
        ("x/module", "../../modules/x"),
        ("x/main.tf", "/proc/self/environ"),
    ] {
        let place = Fixture::with_main();
        place.link(name, target);
        let error = refused(&place.directory());
        assert!(
            matches!(&error, Error::LinkEscapes { path, target: to } if path == Path::new(name) && to == Path::new(target)),
            "{error}"
        );
    }
    // Lexically inside, but resolves outside.
    let place = Fixture::with_main();
    place.link("here", ".");
    place.link("secret", "here/../secret");
    assert!(
        matches!(refused(&place.directory()), Error::LinkEscapes { path, .. } if path == Path::new("secret"))
    );
    // Absolute, although it points inside.
    let place = Fixture::with_main();
    place.link("m", place.source().join("main.tf").to_str().unwrap());
    assert!(matches!(refused(&place.directory()), Error::LinkEscapes { .. }));
    // Excluded symlinks are not checked.
    let place = Fixture::with_main();
    let outside = tempfile::tempdir().unwrap();
    place.link(".terraform/x", outside.path().to_str().unwrap());
    place.link("y", outside.path().to_str().unwrap());
    place.write(".terraformignore", "/y\n");
    fetch_ok(&place.directory());
}

#[test]
fn invalid_source_error_suggests_fix() {
    let place = Fixture::new();
    let table = [(place.path("missing"), "No such file"), (place.write("file", ""), "Not a directory")];
    for (path, words) in table {
        let error = refused(&place.request(Source::Directory { path: path.clone() }));
        assert!(matches!(error, Error::Unreadable { .. }));
        let text = error.to_string();
        assert!(text.contains(words) && text.contains(path.to_str().unwrap()), "{text}");
    }
    let error = refused(&place.directory());
    assert!(matches!(&error, Error::NoFiles { .. }), "{error}");

    place.write("live/network/main.tf", MAIN);
    place.write("live/dns/main.tf.json", "{}");
    place.write("x.tf/readme", "a directory is not a file");
    let text = refused(&place.directory()).to_string();
    assert!(text.ends_with("they are in live/dns, live/network"), "{text}");

    for name in ["only.tf.json", "override.tf"] {
        let file = place.write(name, "{}");
        fetch_ok(&place.directory());
        fs::remove_file(file).unwrap();
    }
}

#[test]
fn unreadable_file_is_reported() {
    let place = Fixture::with_main();
    let secret = place.write("d/secret", "x");
    fs::set_permissions(&secret, fs::Permissions::from_mode(0o000)).unwrap();
    fs::set_permissions(place.path(""), fs::Permissions::from_mode(0o777)).unwrap();
    let (taken, log) = step(&place, &place.directory(), |command| {
        // Root can read any file.
        if rustix::process::geteuid().is_root() { command.uid(65534).gid(65534) } else { command }
    });
    assert!(!taken);
    assert!(log.contains("d/secret cannot be read: Permission denied"), "{log}");
    assert!(log.contains("or exclude it with .terraformignore"), "{log}");
    assert!(!place.path("report.json").exists());
}

#[test]
fn limit_errors_name_offending_path() {
    let place = Fixture::with_main();
    place.write("a/data", &"x".repeat(1000));
    let mut request = place.directory();
    request.limits = Limits { max_bytes: 1000 + MAIN.len() as u64, max_files: 3 };
    fetch_ok(&request);
    fs::remove_file(&request.report).unwrap();

    request.limits.max_bytes -= 1;
    let error = refused(&request);
    assert!(matches!(&error, Error::TooLarge { path, .. } if path == Path::new("main.tf")), "{error}");
    assert!(error.to_string().contains("larger than 1 KiB"), "{error}");

    request.limits = Limits { max_files: 2, ..Limits::default() };
    let error = refused(&request);
    assert!(matches!(&error, Error::TooMany { limit: 2, path } if path == Path::new("main.tf")), "{error}");

    // An oversized file is rejected without being copied.
    let huge = fs::File::create(place.source().join("huge")).unwrap();
    huge.set_len(1 << 40).unwrap();
    let error = refused(&place.directory());
    assert!(matches!(&error, Error::TooLarge { path, .. } if path == Path::new("huge")), "{error}");
    fs::remove_file(place.source().join("huge")).unwrap();

    place.write(&format!("{}x", "d/".repeat(101)), "");
    assert!(matches!(refused(&place.directory()), Error::TooDeep { .. }));
}

#[test]
fn rejects_overlapping_source_and_work_directories() {
    let place = Fixture::with_main();
    let mut request = place.directory();
    for work in ["source", "source/data/work", "source/main.tf"] {
        request.work = place.path(work);
        assert!(matches!(refused(&request), Error::Overlap { .. }), "{work}");
    }
    // Emptying this work directory would delete the source.
    request.work = place.path("");
    assert!(matches!(refused(&request), Error::Overlap { .. }));
    std::os::unix::fs::symlink(place.source(), place.path("link")).unwrap();
    request.work = place.path("link/work");
    assert!(matches!(refused(&request), Error::Overlap { .. }));
    request = place.directory();
    request.source = Source::Directory { path: place.path("link") };
    fetch_ok(&request);
    fs::remove_file(&request.report).unwrap();
    assert_eq!(fs::read_to_string(place.source().join("main.tf")).unwrap(), MAIN);

    let inside = place.work().join("x");
    for change in [
        |request: &mut source_fetch::FetchRequest, inside: PathBuf| request.report = inside,
        |request: &mut source_fetch::FetchRequest, inside: PathBuf| request.archive = Some(inside),
        |request: &mut source_fetch::FetchRequest, inside: PathBuf| request.state = Some(inside),
        |request: &mut source_fetch::FetchRequest, inside: PathBuf| {
            request.source = Source::Archive { path: inside }
        },
    ] {
        let mut request = place.directory();
        change(&mut request, inside.clone());
        assert!(matches!(refused(&request), Error::Overlap { .. }));
    }
}

#[test]
fn refetch_clears_work_directory() {
    let place = Fixture::with_main();
    fs::create_dir_all(place.work().join("old/deep")).unwrap();
    fs::write(place.work().join("old.tf"), "old").unwrap();
    // A symlink is removed, not followed.
    let elsewhere = place.path("elsewhere");
    fs::create_dir(&elsewhere).unwrap();
    fs::write(elsewhere.join("precious"), "").unwrap();
    std::os::unix::fs::symlink(&elsewhere, place.work().join("away")).unwrap();
    let (first, _) = fetch_ok(&place.directory());
    let (second, _) = fetch_ok(&place.directory());
    assert_eq!(names(&place), ["main.tf"]);
    assert_eq!(first, second);
    assert!(elsewhere.join("precious").exists());

    fs::remove_dir_all(place.work()).unwrap();
    fs::remove_file(place.path("report.json")).unwrap();
    std::os::unix::fs::symlink(&elsewhere, place.work()).unwrap();
    assert!(matches!(refused(&place.directory()), Error::Unwritable { .. }));
    assert!(elsewhere.join("precious").exists());
}

#[test]
fn current_state_is_installed() {
    let place = Fixture::with_main();
    place.write("terraform.tfstate", "{\"old\": true}");
    let current = place.path("current.tfstate");
    fs::write(&current, "{\"serial\": 7}").unwrap();
    let mut request = place.directory();
    let (without, _) = fetch_ok(&request);
    request.state = Some(current.clone());
    let (with, _) = fetch_ok(&request);
    let state = place.work().join("terraform.tfstate");
    assert_eq!(fs::read_to_string(&state).unwrap(), "{\"serial\": 7}");
    assert_eq!(fs::metadata(&state).unwrap().mode() & 0o777, 0o600);
    // The state is not archived.
    assert_eq!(without.digest, with.digest);

    fs::remove_file(&request.report).unwrap();
    fs::remove_file(&current).unwrap();
    assert!(matches!(refused(&request), Error::Unreadable { path, .. } if path == current));
}

#[test]
fn archive_is_optional() {
    let place = Fixture::with_main();
    let request = source_fetch::FetchRequest { archive: None, ..place.directory() };
    let (report, _) = fetch_ok(&request);
    assert_eq!(report.digest, None);
    let mut beside: Vec<_> =
        fs::read_dir(place.path("")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    beside.sort();
    assert_eq!(beside, ["report.json", "run", "source"]);
}

#[test]
fn working_directory_retains_sibling_modules() {
    let place = Fixture::new();
    place.write("live/main.tf", MAIN);
    place.write("live/terraform.tfstate", "{}");
    place.write("modules/x/main.tf", "# x\n");
    place.write("modules/x/terraform.tfstate", "{}");
    let in_folder = |folder: &str| FetchRequest { working_directory: folder.into(), ..place.directory() };
    for folder in ["nope", "live/main.tf"] {
        let error = refused(&in_folder(folder));
        assert!(matches!(&error, Error::NoSuchPath { path, .. } if path == folder), "{folder}: {error}");
    }
    for folder in ["..", "a/../..", "/a"] {
        let error = refused(&in_folder(folder));
        assert!(matches!(&error, Error::WorkingDirectory(path) if path == folder), "{folder}: {error}");
    }
    let (report, log) = fetch_ok(&in_folder("./live/"));
    assert_eq!(report.root, place.work().join("live"));
    assert!(log.contains(&format!("Configuration: {}, in live", place.source().display())), "{log}");
    let paths: Vec<_> = place.work_entries().into_keys().collect();
    let expected =
        ["live", "live/main.tf", "modules", "modules/x", "modules/x/main.tf", "modules/x/terraform.tfstate"];
    assert_eq!(
        paths,
        expected.map(PathBuf::from),
        "a state is left out where terraform runs, and there alone"
    );
}

#[test]
fn excludes_daemon_files() {
    let place = Fixture::with_main();
    let own = place.write("signalbox.hcl", "server {}\n");
    place.write("keys/signalbox.hcl", "another file of that name\n");
    let request = FetchRequest { leave_out: vec![fs::canonicalize(own).unwrap()], ..place.directory() };
    fetch_ok(&request);
    assert_eq!(names(&place), ["keys", "keys/signalbox.hcl", "main.tf"]);
}

#[test]
fn rejects_incomplete_checkout() {
    let place = Fixture::with_main();
    place.write(".gitmodules", "[submodule \"x\"]\n\tpath = modules/x\n\turl = ../x\n");
    fs::create_dir_all(place.source().join("modules/x")).unwrap();
    place.write("modules/xy/main.tf", "");
    let words = refused(&place.directory()).to_string();
    assert!(words.contains("modules/x ") && words.contains("git submodule update --init"), "{words}");
    place.write("modules/x/main.tf", "");
    fetch_ok(&place.directory());
    let place = Fixture::with_main();
    place.write(".gitmodules", "[submodule \"x\"]\n\tpath = modules/x\n\turl = ../x\n");
    // A nested submodule.
    place.write("modules/x/.gitmodules", "[submodule \"y\"]\n\tpath = y\n\turl = ../y\n");
    fs::create_dir_all(place.source().join("modules/x/y")).unwrap();
    let words = refused(&place.directory()).to_string();
    assert!(words.contains("modules/x/y "), "{words}");
    place.write("modules/x/.gitmodules", "[submodule \"y\"]\n\tpath = y\n\turl = ../y\n\tupdate = none\n");
    assert!(refused(&place.directory()).to_string().contains("modules/x/y "));
    place.write(".terraformignore", "modules/x/y/\n");
    fetch_ok(&place.directory());

    let place = Fixture::with_main();
    for (content, advice) in [
        ("version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 12345\n", "git lfs pull"),
        ("\0GITCRYPT\0…", "git-crypt unlock"),
    ] {
        place.write("lambda.zip", content);
        let words = refused(&place.directory()).to_string();
        assert!(words.contains("lambda.zip is ") && words.contains(advice), "{words}");
    }
}
