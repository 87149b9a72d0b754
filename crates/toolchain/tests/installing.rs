//! Installing from a mirror that may be slow, broken or hostile.
#![allow(clippy::unwrap_used, missing_docs, reason = "these are tests")]

use std::path::Path;
use std::sync::Mutex;

use release_mirror::{Faults, Mirror, Releases, public_key};
use tempfile::TempDir;
use toolchain::{Constraint, Engine, Error, Installed, Progress, Publisher, Toolchain, Version};

const PROGRAM: &[u8] = b"#!/bin/sh\necho hello\n";

fn version(text: &str) -> Version {
    text.parse().unwrap()
}

/// Builds one release with a binary, a license and an extra file.
fn release(engine: Engine) -> Releases {
    let content: [(&str, &[u8]); 3] =
        [("LICENSE.txt", b"free"), ("docs/read.me", b"read"), (engine.as_str(), PROGRAM)];
    Releases::of(engine).with(&version("1.11.4"), &content).unwrap()
}

struct Fixture {
    directory: TempDir,
    toolchain: Toolchain,
}

impl Fixture {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let toolchain = Toolchain::new(directory.path().join("toolchain"), []);
        Self { directory, toolchain }
    }

    /// Installs 1.11.4 from the mirror.
    async fn install(&self, engine: Engine, mirror: &Mirror) -> Result<Installed, Error> {
        self.toolchain.install(&publisher(engine, mirror), &version("1.11.4"), &|_| {}).await
    }

    /// Lists all files except lock files.
    fn files(&self) -> Vec<String> {
        fn walk(directory: &Path, found: &mut Vec<String>) {
            for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
                match entry.path() {
                    path if path.is_dir() => walk(&path, found),
                    path => found.push(path.to_str().unwrap().to_owned()),
                }
            }
        }
        let mut found = Vec::new();
        walk(self.directory.path(), &mut found);
        found.retain(|path| !path.ends_with(".lock"));
        let root = format!("{}/toolchain/", self.directory.path().display());
        let mut found: Vec<String> = found.iter().map(|path| path.replace(&root, "")).collect();
        found.sort();
        found
    }
}

fn publisher(engine: Engine, mirror: &Mirror) -> Publisher {
    Publisher::new(engine, Some(&mirror.url().unwrap()), Some(public_key().unwrap().as_bytes())).unwrap()
}

#[tokio::test]
async fn installed_binary_runs_and_is_listed() {
    for engine in Engine::ALL {
        let (place, mirror) = (Fixture::new(), Mirror::start(release(engine)).unwrap());
        let installed = place.install(engine, &mirror).await.unwrap();
        let said = std::process::Command::new(&installed.program).output().unwrap();
        assert_eq!(said.stdout, b"hello\n");
        assert_eq!(place.toolchain.installed(), std::slice::from_ref(&installed));
        assert_eq!(
            place.files(),
            ["LICENSE.txt", engine.as_str()].map(|file| format!("{engine}/1.11.4/{file}"))
        );
        // A second install sends no requests.
        let asked = mirror.requests().len();
        assert_eq!(place.install(engine, &mirror).await.unwrap(), installed);
        assert_eq!(mirror.requests().len(), asked);
        assert!(place.toolchain.uninstall(engine, &installed.version).await.unwrap());
        assert!(!place.toolchain.uninstall(engine, &installed.version).await.unwrap());
        assert_eq!((place.files(), place.toolchain.installed()), (vec![], vec![]));
    }
}

#[tokio::test]
async fn unverified_releases_are_rejected() {
    let flip = |file: &mut Vec<u8>| file[200] ^= 1;
    let table: [(&str, Releases, &str); 4] = [
        (
            "another archive",
            release(Engine::Terraform).corrupted(".zip", |file| file.push(0)),
            "its SHA-256 is",
        ),
        (
            "other sums",
            release(Engine::Terraform).corrupted("SUMS", |sums| sums.push(b'\n')),
            "is not signed by",
        ),
        ("another signature", release(Engine::Terraform).corrupted(".sig", flip), "is not signed by"),
        ("no signature", release(Engine::Terraform).corrupted(".sig", Vec::clear), "is not signed by"),
    ];
    for (what, releases, why) in table {
        let (place, mirror) = (Fixture::new(), Mirror::start(releases).unwrap());
        let error = place.install(Engine::Terraform, &mirror).await.unwrap_err().to_string();
        assert!(error.contains(why), "{what}: {error}");
        assert_eq!(place.files(), [""; 0], "{what}");
    }
    // A valid signature, but not HashiCorp's.
    let (place, mirror) = (Fixture::new(), Mirror::start(release(Engine::Terraform)).unwrap());
    let publisher = Publisher::new(Engine::Terraform, Some(&mirror.url().unwrap()), None).unwrap();
    let error =
        place.toolchain.install(&publisher, &version("1.11.4"), &|_| {}).await.unwrap_err().to_string();
    assert!(error.contains("C874011F0AB405110D02105534365D9472D7468F"), "{error}");
}

#[tokio::test]
async fn interrupted_download_resumes() {
    let (place, mirror) = (Fixture::new(), Mirror::start(release(Engine::Terraform)).unwrap());
    mirror.fail(Faults { cut_after: Some(100), ..Faults::default() });
    place.install(Engine::Terraform, &mirror).await.unwrap();
    let archives: Vec<_> = mirror.requests().into_iter().filter(|path| path.contains(".zip")).collect();
    assert!(archives.len() == 2 && archives[1].ends_with(".zip 100-"), "{archives:?}");
    // Without range support, the download restarts.
    let place = Fixture::new();
    mirror.fail(Faults { cut_after: Some(100), no_ranges: true, ..Faults::default() });
    place.install(Engine::Terraform, &mirror).await.unwrap();
}

#[tokio::test]
async fn throttled_requests_are_repeated() {
    let (place, mirror) = (Fixture::new(), Mirror::start(release(Engine::Terraform)).unwrap());
    mirror.fail(Faults { throttles: true, ..Faults::default() });
    place.install(Engine::Terraform, &mirror).await.unwrap();
    assert_eq!(mirror.requests().iter().filter(|path| path.ends_with("SHA256SUMS")).count(), 2);
}

#[tokio::test]
async fn install_recovers_from_leftover_files() {
    let mirror = Mirror::start(release(Engine::Terraform)).unwrap();
    for left in [b"PK\x03\x04".as_slice(), b"something else", &[0; 100_000]] {
        let place = Fixture::new();
        let incoming = place.toolchain.directories()[0].join("incoming");
        let partial = place.toolchain.directories()[0].join("terraform/.partial-1.11.4");
        [&incoming, &partial].map(std::fs::create_dir_all).into_iter().for_each(Result::unwrap);
        std::fs::write(partial.join("terraform"), "half").unwrap();
        std::fs::write(incoming.join("terraform-1.11.4.zip"), left).unwrap();
        assert_eq!(place.toolchain.installed(), []);
        let installed = place.install(Engine::Terraform, &mirror).await.unwrap();
        assert_eq!(std::fs::read(installed.program).unwrap(), PROGRAM);
        assert_eq!(place.files(), ["terraform/1.11.4/LICENSE.txt", "terraform/1.11.4/terraform"]);
    }
}

#[tokio::test]
async fn concurrent_installs_share_one_download() {
    let (place, mirror) = (Fixture::new(), Mirror::start(release(Engine::Terraform)).unwrap());
    let waited = Mutex::new(0);
    let publisher = publisher(Engine::Terraform, &mirror);
    let install = async || {
        let told =
            |progress: Progress<'_>| *waited.lock().unwrap() += u32::from(progress == Progress::Waiting);
        place.toolchain.install(&publisher, &version("1.11.4"), &told).await.unwrap()
    };
    let (one, other, third) = tokio::join!(install(), install(), install());
    assert!(one == other && other == third);
    assert_eq!(mirror.requests().iter().filter(|path| path.contains(".zip")).count(), 1);
    assert_eq!(*waited.lock().unwrap(), 2);
}

#[tokio::test]
async fn malicious_archive_leaves_no_files() {
    type Files<'a> = &'a [(&'a str, &'a [u8])];
    let outside = tempfile::tempdir().unwrap();
    let absolute = outside.path().join("evil");
    let hostile: [(&str, Files<'_>); 4] = [
        ("leads out of it", &[("terraform", PROGRAM), ("../evil", b"x")]),
        ("leads out of it", &[("terraform", PROGRAM), (absolute.to_str().unwrap(), b"x")]),
        ("is not a file", &[("terraform/", b"")]),
        ("there is no \"terraform\" in it", &[("elsewhere/terraform", PROGRAM)]),
    ];
    for (why, content) in hostile {
        let releases = Releases::of(Engine::Terraform).with(&version("1.11.4"), content).unwrap();
        let (place, mirror) = (Fixture::new(), Mirror::start(releases).unwrap());
        let error = place.install(Engine::Terraform, &mirror).await.unwrap_err().to_string();
        // `terraform/` does not match the name `terraform`.
        assert!(error.contains(why) || error.contains("there is no"), "{error}");
        assert_eq!(place.files(), [""; 0]);
        assert!(!absolute.exists());
    }
}

#[tokio::test]
async fn constraint_finds_newest_release() {
    let content: [(&str, &[u8]); 1] = [("terraform", PROGRAM)];
    let mut releases = Releases::of(Engine::Terraform);
    for release in ["1.9.8", "1.11.4", "1.10.5", "1.12.0-rc1"] {
        releases = releases.with(&version(release), &content).unwrap();
    }
    let mirror = Mirror::start(releases).unwrap();
    let publisher = publisher(Engine::Terraform, &mirror);
    let newest = async |wanted: Option<&str>| {
        let wanted: Option<Constraint> = wanted.map(|text| text.parse().unwrap());
        Toolchain::newest_release(&publisher, wanted.as_ref()).await.map(|version| version.to_string())
    };
    assert_eq!(newest(None).await.unwrap(), "1.11.4");
    assert_eq!(newest(Some("~> 1.10.0")).await.unwrap(), "1.10.5");
    let error = newest(Some("~> 2.0")).await.unwrap_err().to_string();
    assert!(error.starts_with("there is no release of terraform ~> 2.0 at http://127.0.0.1:"), "{error}");
    // A version that does not exist.
    let toolchain = Toolchain::new(tempfile::tempdir().unwrap().path().to_owned(), []);
    let error = toolchain.install(&publisher, &version("9.9.9"), &|_| {}).await.unwrap_err().to_string();
    assert!(error.starts_with("there is no release of terraform 9.9.9 at"), "{error}");
}

#[tokio::test]
async fn accepts_signature_named_after_key() {
    let signature = std::cell::RefCell::new(Vec::new());
    let mut releases =
        release(Engine::Terraform).corrupted(".sig", |file| signature.borrow_mut().append(file));
    let key = toolchain::PublicKey::read(release_mirror::public_key().unwrap().as_bytes()).unwrap();
    let name = format!("terraform_1.11.4_SHA256SUMS.{}.sig", &key.fingerprint().to_string()[32..]);
    releases.put(&version("1.11.4"), &name, signature.take());
    let installed = Fixture::new().install(Engine::Terraform, &Mirror::start(releases).unwrap()).await;
    assert_eq!(installed.err().map(|error| error.to_string()), None);
}
