//! Tests of archive sources, and of the archive that a fetch writes.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use crate::common::{Fixture, MAIN, fetch_ok};
use flate2::Compression;
use flate2::write::GzEncoder;
use sha2::{Digest, Sha256};
use source_fetch::{Error, FetchRequest, Kind, Limits, Source};
use tar::{EntryType, Header};

type Builder = tar::Builder<GzEncoder<File>>;

fn upload(place: &Fixture, fill: impl FnOnce(&mut Builder)) -> FetchRequest {
    let path = place.path("upload.tar.gz");
    let mut builder = tar::Builder::new(GzEncoder::new(File::create(&path).unwrap(), Compression::default()));
    fill(&mut builder);
    builder.into_inner().unwrap().finish().unwrap();
    place.request(Source::Archive { path })
}

/// Appends an entry with a raw name, bypassing the builder's path validation.
fn add(builder: &mut Builder, kind: EntryType, name: &str, target: &str, content: &[u8]) {
    let mut header = Header::new_gnu();
    let old = header.as_gnu_mut().unwrap();
    old.name[..name.len()].copy_from_slice(name.as_bytes());
    old.linkname[..target.len()].copy_from_slice(target.as_bytes());
    old.realsize = *b"00000000000\0";
    header.set_entry_type(kind);
    header.set_mode(0o644);
    header.set_size(content.len() as u64);
    header.set_cksum();
    builder.append(&header, content).unwrap();
}

fn file(builder: &mut Builder, name: &str, content: &str) {
    add(builder, EntryType::Regular, name, "", content.as_bytes());
}

/// Returns the fetch error, and checks that upload validation reports the same archive errors.
fn refused(request: &FetchRequest) -> Error {
    let refusal = crate::common::refused(request);
    let Source::Archive { path } = &request.source else { unreachable!() };
    if !matches!(refusal, Error::Unreadable { .. } | Error::NoFiles { .. }) {
        let examined = source_fetch::validate_archive(File::open(path).unwrap(), request.limits).unwrap_err();
        assert_eq!(std::mem::discriminant(&examined), std::mem::discriminant(&refusal), "{examined}");
    }
    refusal
}

fn names(place: &Fixture) -> Vec<PathBuf> {
    place.work_entries().into_keys().collect()
}

#[test]
fn upload_includes_installed_modules() {
    let place = Fixture::new();
    let request = upload(&place, |builder| {
        add(builder, EntryType::Directory, "./", "", b"");
        file(builder, "./main.tf", MAIN);
        file(builder, ".terraformignore", "main.tf\n");
        add(builder, EntryType::Directory, ".terraform/", "", b"");
        file(builder, ".terraform/modules/modules.json", "{}");
        file(builder, ".terraform/modules/m/.git/config", "");
        file(builder, ".terraform/providers/p", "");
        file(builder, ".terraform/terraform.tfstate", "{}");
        file(builder, "terraform.tfstate", "{}");
        add(builder, EntryType::Symlink, "a.tf", "./main.tf", b"");
        // A directory may follow its contents.
        file(builder, "d/e/x", "");
        add(builder, EntryType::Directory, "d/", "", b"");
    });
    let (report, log) = fetch_ok(&request);
    let expected = [
        ".terraform",
        ".terraform/environment",
        ".terraform/modules",
        ".terraform/modules/modules.json",
        ".terraformignore",
        "a.tf",
        "d",
        "d/e",
        "d/e/x",
        "main.tf",
        "terraform.tfstate.d",
        "terraform.tfstate.d/net",
    ];
    assert_eq!(names(&place), expected.map(PathBuf::from));
    assert_eq!(report.root, place.work());
    assert!(log.contains("Left out terraform.tfstate"), "{log}");
    let Source::Archive { path } = &request.source else { unreachable!() };
    source_fetch::validate_archive(File::open(path).unwrap(), request.limits).unwrap();
}

#[test]
fn forbidden_entries_are_rejected_with_path() {
    let kinds = [
        (EntryType::Fifo, Kind::Fifo),
        (EntryType::Char, Kind::Device),
        (EntryType::Block, Kind::Device),
        (EntryType::GNUSparse, Kind::Special),
        (EntryType::new(b'Z'), Kind::Special),
    ];
    for (entry, kind) in kinds {
        let place = Fixture::new();
        let request = upload(&place, |builder| {
            file(builder, "main.tf", MAIN);
            add(builder, entry, "d/x.tf", "main.tf", b"");
        });
        let error = refused(&request);
        assert!(
            matches!(&error, Error::Kind { path, kind: found } if *found == kind && path == Path::new("d/x.tf")),
            "{error}"
        );
    }
    let outside = tempfile::tempdir().unwrap();
    let absolute = outside.path().join("evil");
    for name in ["../evil.tf", absolute.to_str().unwrap(), "a/../../evil", "a/.."] {
        let place = Fixture::new();
        let error = refused(&upload(&place, |builder| file(builder, name, "")));
        assert!(matches!(&error, Error::EntryEscapes { path } if path == Path::new(name)), "{error}");
        assert!(!place.path("run/evil.tf").exists() && !absolute.exists());
    }
    for (name, target) in [("l", outside.path().to_str().unwrap()), ("l", ".."), ("d/l", "../../x")] {
        let place = Fixture::new();
        let error = refused(&upload(&place, |builder| add(builder, EntryType::Symlink, name, target, b"")));
        assert!(matches!(&error, Error::LinkEscapes { path, .. } if path == Path::new(name)), "{error}");
    }
    for (first, second) in [("a", "a"), ("a", "a/b"), ("a/b", "a")] {
        let place = Fixture::new();
        let error = refused(&upload(&place, |builder| {
            file(builder, first, "");
            file(builder, second, "");
        }));
        assert!(matches!(&error, Error::DuplicateEntry { .. }), "{first} {second}: {error}");
    }
}

#[test]
fn hard_links_become_copies_and_padding_is_ignored() {
    let place = Fixture::new();
    let mut request = upload(&place, |builder| {
        file(builder, "./main.tf", MAIN);
        add(builder, EntryType::Link, "./d/x.tf", "./main.tf", b"");
        add(builder, EntryType::Link, "main.tf", "./main.tf", b"");
    });
    let mut archive = File::options().append(true).open(place.path("upload.tar.gz")).unwrap();
    archive.write_all(&[0; 40_000]).unwrap();
    fetch_ok(&request);
    assert_eq!(fs::read_to_string(place.work().join("d/x.tf")).unwrap(), MAIN);
    fs::remove_file(&request.report).unwrap();
    request.limits.max_bytes = MAIN.len() as u64;
    assert!(matches!(refused(&request), Error::TooLarge { .. }));

    let linked = |target| refused(&upload(&place, |builder| add(builder, EntryType::Link, "x", target, b"")));
    assert!(matches!(linked("missing"), Error::Kind { kind: Kind::HardLink, .. }));
    assert!(matches!(linked("../upload.tar.gz"), Error::EntryEscapes { .. }));
}

#[test]
fn rejects_pax_sparse_file() {
    let place = Fixture::new();
    let request = upload(&place, |builder| {
        builder.append_pax_extensions([("GNU.sparse.name", &b"real"[..])]).unwrap();
        file(builder, "GNUSparseFile.0/real", "1\n0\n0\n");
    });
    assert!(matches!(refused(&request), Error::Kind { kind: Kind::Special, .. }));
}

/// A symlink, followed by a file below it.
#[test]
fn never_writes_through_symlink() {
    let place = Fixture::new();
    let elsewhere = place.path("elsewhere");
    fs::create_dir(&elsewhere).unwrap();
    for target in ["../../elsewhere", elsewhere.to_str().unwrap(), "d"] {
        let request = upload(&place, |builder| {
            add(builder, EntryType::Directory, "d/", "", b"");
            add(builder, EntryType::Symlink, "l", target, b"");
            file(builder, "l/x", "evil");
        });
        assert!(matches!(refused(&request), Error::DuplicateEntry { .. }), "{target}");
    }
    assert_eq!(fs::read_dir(&elsewhere).unwrap().count(), 0);
}

#[test]
fn limits_stop_archive_bombs() {
    let small = Limits { max_bytes: 1024 * 1024, max_files: 100 };
    let zeros = vec![0; 40 * 1024 * 1024];
    // An oversized file.
    let place = Fixture::new();
    let mut request = upload(&place, |builder| {
        file(builder, "main.tf", MAIN);
        add(builder, EntryType::Regular, "big", "", &zeros);
    });
    request.limits = small;
    assert!(matches!(refused(&request), Error::TooLarge { path, .. } if path == Path::new("big")));
    // A high compression ratio is fine within the limit.
    request.limits = Limits::default();
    fetch_ok(&request);
    assert_eq!(fs::metadata(place.work().join("big")).unwrap().len(), zeros.len() as u64);
    fs::remove_file(&request.report).unwrap();
    // An oversized excluded file.
    let mut request = upload(&place, |builder| add(builder, EntryType::Regular, ".git/big", "", &zeros));
    request.limits = small;
    assert!(matches!(refused(&request), Error::Stream { .. }));
    // An oversized entry name, which would be buffered in memory.
    let request = upload(&place, |builder| add(builder, EntryType::GNULongName, "n", "", &zeros));
    assert!(
        matches!(refused(&request), Error::Archive { cause, .. } if cause.to_string().contains("a name in it"))
    );
    // Too many entries.
    let mut request = upload(&place, |builder| (0..101).for_each(|n| file(builder, &format!("f{n}"), "")));
    request.limits = small;
    assert!(matches!(refused(&request), Error::TooMany { limit: 100, .. }));
    // A header that overstates the file's size.
    let mut header = Header::new_gnu();
    header.set_path("x").unwrap();
    header.set_entry_type(EntryType::Regular);
    header.set_mode(0o644);
    header.set_size(u64::MAX / 2);
    header.set_cksum();
    let request = upload(&place, |builder| builder.append(&header, std::io::empty()).unwrap());
    assert!(matches!(refused(&request), Error::TooLarge { .. }));
}

#[test]
fn rejects_corrupt_archive() {
    let place = Fixture::new();
    let sound = upload(&place, |builder| {
        file(builder, "main.tf", MAIN);
        file(builder, "data", &"0123456789abcdef".repeat(10_000));
    });
    let Source::Archive { path } = &sound.source else { unreachable!() };
    let bytes = fs::read(path).unwrap();
    fetch_ok(&sound);
    fs::remove_file(&sound.report).unwrap();
    let refuse = |bytes: &[u8], what: &str| {
        fs::write(path, bytes).unwrap();
        let error = refused(&sound);
        assert!(matches!(&error, Error::Archive { .. }), "{what}: {error}");
        assert!(error.to_string().contains("upload.tar.gz"), "{error}");
    };
    for length in [5, bytes.len() / 2, bytes.len() - 1, bytes.len() - 8] {
        refuse(&bytes[..length], "cut off");
    }
    refuse(b"terraform {}\n", "text");
    refuse(&[&bytes[..], b"x"].concat(), "followed by something");
    let mut flipped = bytes.clone();
    let end = flipped.len() - 6;
    flipped[end] ^= 1;
    refuse(&flipped, "a wrong checksum");
    let mut text = GzEncoder::new(Vec::new(), Compression::fast());
    text.write_all(&b"no tar, but long enough for a header ".repeat(40)).unwrap();
    refuse(&text.finish().unwrap(), "not of tar");

    fs::remove_file(path).unwrap();
    assert!(matches!(refused(&sound), Error::Unreadable { .. }));
    rustix::fs::mknodat(rustix::fs::CWD, path, rustix::fs::FileType::Fifo, rustix::fs::Mode::RWXU, 0)
        .unwrap();
    assert!(matches!(refused(&sound), Error::Unreadable { .. }));
}

#[test]
fn empty_archive_reports_no_files() {
    let place = Fixture::new();
    assert!(matches!(refused(&upload(&place, |_| ())), Error::NoFiles { .. }));
}

#[test]
fn archive_is_valid_and_matches_digest() {
    let place = Fixture::with_main();
    place.write("b/x", "1");
    place.link("b/l", "x");
    place.write(&format!("{}/{}.tf", "n".repeat(120), "m".repeat(120)), "long");
    place.link("long", &format!("{}/{}.tf", "n".repeat(120), "m".repeat(120)));
    let request = place.directory();
    let (report, _) = fetch_ok(&request);
    let digest = report.digest.unwrap();
    let bytes = fs::read(request.archive.as_ref().unwrap()).unwrap();
    assert_eq!(digest.size, bytes.len() as u64);
    let sha256 = hex::encode(Sha256::digest(&bytes));
    assert_eq!(digest.sha256, sha256);

    let unpacked = place.path("unpacked");
    fs::create_dir(&unpacked).unwrap();
    let status = std::process::Command::new("tar")
        .arg("-xzf")
        .arg(request.archive.as_ref().unwrap())
        .arg("-C")
        .arg(&unpacked)
        .status()
        .unwrap();
    assert!(status.success());
    assert_eq!(crate::common::found(&unpacked), place.work_entries());
}

#[test]
fn archives_are_reproducible() {
    let fill = |order: &[&str]| {
        let place = Fixture::with_main();
        order.iter().for_each(|name| drop(place.write(name, name)));
        let (report, _) = fetch_ok(&place.directory());
        (fs::read(place.path("configuration.tar.gz")).unwrap(), report.digest)
    };
    let first = fill(&["b", "a/c", "a/b", "d"]);
    assert_eq!(first, fill(&["d", "a/b", "b", "a/c"]));
    assert_ne!(first, fill(&["d", "a/b", "b", "a/d"]));
}

#[test]
fn lfs_pointers_allowed_only_in_module_docs() {
    for (path, is_linked, is_accepted) in [
        (".terraform/modules/vpc/docs/plan.bin", false, true),
        ("app/.terraform/modules/vpc/diagram.PNG", false, true),
        (".terraform/modules/vpc/diagram.png", true, false),
        (".terraform/modules/docs/lambda.zip", false, false),
        ("docs/diagram.png", false, false),
    ] {
        let place = Fixture::new();
        let request = upload(&place, |builder| {
            file(builder, "main.tf", MAIN);
            file(builder, path, "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 1\n");
            if is_linked {
                add(builder, EntryType::Symlink, "logo.png", path, b"");
            }
        });
        if is_accepted {
            assert!(fetch_ok(&request).1.contains("1 Git LFS pointer"), "{path}");
        } else {
            assert!(matches!(crate::common::refused(&request), Error::NotCheckedOut { .. }), "{path}");
        }
    }
}
