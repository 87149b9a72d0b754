//! Signalbox's own backups and data never become part of a configuration that users can download.

use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::{GzDecoder, GzEncoder};
use source_fetch::{FetchRequest, find_own_data};

use crate::common::{Fixture, Found, MAIN, fetch_ok};

/// Two backups, and an archive of a data directory.
const KEPT: [&[u8]; 3] = [
    include_bytes!("../../../../tests/kept/migration-6.tar.gz"),
    include_bytes!("../../../../tests/kept/migration-16.tar.gz"),
    include_bytes!("../../../../tests/kept/format-1.tar.gz"),
];

fn read(mut content: impl std::io::Read) -> Vec<u8> {
    let mut bytes = Vec::new();
    content.read_to_end(&mut bytes).unwrap();
    bytes
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    read(GzEncoder::new(bytes, Compression::fast()))
}

fn tar(name: &str, content: &[u8]) -> Vec<u8> {
    let (mut builder, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_gnu());
    header.set_size(content.len() as u64);
    builder.append_data(&mut header, name, content).unwrap();
    builder.into_inner().unwrap()
}

fn unpack(archive: &[u8], into: &Path) {
    tar::Archive::new(GzDecoder::new(archive)).unpack(into).unwrap();
}

/// The forms that a user may keep an archive in.
fn forms(archive: &[u8]) -> [Vec<u8>; 5] {
    let unpacked = tempfile::tempdir().unwrap();
    unpack(archive, unpacked.path());
    let database = fs::read(unpacked.path().join("signalbox.db")).unwrap();
    let unfinished = read(archive.take(2_000));
    [archive.to_vec(), unfinished, read(GzDecoder::new(archive)), gzip(&database), database]
}

/// The regular files that the run gets.
fn files(place: &Fixture) -> Vec<String> {
    let files = place.work_entries().into_iter().filter(|(_, found)| matches!(found, Found::File { .. }));
    files.map(|(path, _)| path.display().to_string()).collect()
}

fn stored(request: &FetchRequest) -> Option<PathBuf> {
    find_own_data(fs::File::open(request.archive.as_ref().unwrap()).unwrap()).unwrap()
}

#[test]
fn copies_are_withheld_under_any_name() {
    for content in KEPT.into_iter().flat_map(forms) {
        let place = Fixture::with_main();
        fs::write(place.source().join("notes.txt"), &content).unwrap();
        let (_, log) = fetch_ok(&place.directory());
        assert!(log.contains("Signalbox's own data") && log.contains("notes.txt"), "{log}");
        assert_eq!((files(&place), stored(&place.directory())), (vec!["main.tf".to_owned()], None));
        // A configuration that reads it fails, instead of finding nothing.
        assert_ne!(
            fs::read(place.work().join("notes.txt")).unwrap_err().kind(),
            std::io::ErrorKind::NotFound
        );

        let upload = gzip(&tar("deep/notes.txt", &content));
        assert_eq!(find_own_data(&upload[..]).unwrap(), Some("deep/notes.txt".into()));
    }
}

#[test]
fn data_directories_are_withheld_in_any_place() {
    let place = Fixture::new();
    place.write("network/main.tf", MAIN);
    place.write("old/copy/runs/run-1/checkpoint", "a state");
    for directory in ["old/copy", "", "network", "without-database"] {
        unpack(KEPT[0], &place.source().join(directory));
    }
    fs::remove_file(place.source().join("without-database/signalbox.db")).unwrap();
    let request = FetchRequest { working_directory: "network".into(), ..place.directory() };
    fetch_ok(&request);
    let harmless = "keys manifest.json network/keys network/main.tf network/manifest.json without-database/keys \
                    without-database/manifest.json";
    assert_eq!((files(&place).join(" "), stored(&request)), (harmless.to_owned(), None));
}

#[test]
fn other_archives_and_databases_are_copied() {
    let place = Fixture::with_main();
    let others = [
        ("app.db", b"SQLite format 3\0CREATE TABLE journal".to_vec()),
        ("damaged.gz", vec![0x1f, 0x8b, 0]),
        ("empty", Vec::new()),
        ("image.tar.gz", gzip(&tar("manifest.json", b"{\"blobs\":[]}"))),
        ("layer.tar", tar(&format!("blobs/sha256/{}", "ab".repeat(32)), b"layer")),
        ("schema.sql", b"configuration_versions state_versions journal".to_vec()),
    ];
    others.iter().for_each(|(name, content)| fs::write(place.source().join(name), content).unwrap());
    fetch_ok(&place.directory());
    for (name, content) in others {
        assert_eq!(fs::read(place.work().join(name)).unwrap(), content, "{name}");
    }
    assert_eq!(stored(&place.directory()), None);
}
