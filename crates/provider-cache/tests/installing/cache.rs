//! Sharing, eviction and recovery.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::process::ExitCode;
use std::sync::Barrier;

use crate::fixture::*;
use crate::server::sha256;

#[test]
fn concurrent_runs_share_one_download() {
    for (via, downloads) in Via::ALL.into_iter().zip([2, 2, 0]) {
        let fixture = Fixture::new();
        fixture.publish("b", &["1.0.0"]);
        let runs = [(); 20].map(|()| fixture.run(via, &[USES_A, ("b.tf", "provider b {}")]));
        let barrier = Barrier::new(runs.len());
        let logs = std::thread::scope(|scope| {
            let threads = runs.each_ref().map(|run| scope.spawn(|| (barrier.wait(), run.install())));
            threads.map(|thread| thread.join().unwrap().1).concat()
        });
        assert_eq!(["Fetching", "- Using"].map(|word| logs.matches(word).count()), [2, 40], "{logs}");
        runs[0].terraform("init").unwrap();
        assert_eq!(fixture.server.state().downloads, downloads);
        let file = runs[0].executable().metadata().unwrap();
        assert_eq!((file.nlink(), file.mode() & 0o777), (21, 0o555));
    }
}

#[test]
fn single_use_cache_trusts_no_earlier_attempt_and_takes_no_shortcut() {
    let fixture = Fixture::new();
    let mut run = fixture.run(Via::Registry, &[USES_A]);
    run.request.is_single_use = true;
    assert!(run.fetches() && run.fetches());
    assert!(!provider_cache::init_environment_file(&run.request.packages_dir).exists());
    assert!(run.terraform("init").unwrap().contains("previously-installed"));
}

#[test]
fn replaced_package_is_refetched() {
    let fixture = Fixture::new();
    for content in ["first", "the second"] {
        fixture.release("a", "1.0.0", &package("a", content));
        let without_hashes =
            serde_json::json!({ "archives": { toolchain::platform(): { "url": "/files/a-1.0.0.zip" } } });
        fixture.server.put(&format!("/mirror/{}/1.0.0.json", address("a")), without_hashes.to_string());
        for via in Via::ALL {
            let run = fixture.run(via, &[USES_A]);
            assert!(run.fetches() && !fixture.run(via, &[USES_A]).fetches(), "{via:?}");
            assert_eq!(fs::read_to_string(run.executable()).unwrap(), content);
        }
    }
}

#[test]
fn eviction_is_lru_and_skips_linked_packages() {
    let fixture = Fixture::new();
    let waiting = fixture.run(Via::Registry, &[USES_A]);
    waiting.fetches();
    for name in ["b", "c", "d"] {
        fixture.publish(name, &["1.0.0"]);
        fixture.release(name, "1.0.0", &package(name, &"x".repeat(200_000)));
    }
    let fetched = ["b", "c", "b", "d", "b", "c"].map(|name| {
        let mut run = fixture.run(Via::Registry, &[("main.tf", &format!("provider {name} {{}}"))]);
        run.request.max_cache_bytes = 600_000;
        run.fetches()
    });
    assert_eq!(fetched, [true, true, false, true, false, true]);
    provider_cache::trim(&waiting.request.cache_dir, 0).unwrap();
    assert_eq!(fixture.count("packages"), 1);
    fs::remove_dir_all(&waiting.request.cache_dir).unwrap();
    assert_eq!(fs::read(waiting.executable()).unwrap(), b"1.0.0");
}

#[test]
fn corrupt_and_partial_entries_are_repaired() {
    let fixture = Fixture::new();
    let digest = sha256(&package("a", "1.0.0"));
    let cache = fixture.path("data/cache");
    let entry = cache.join("packages").join(&digest);
    let executable = entry.join("files/terraform-provider-a");
    let first = fixture.run(Via::Registry, &[USES_A]);
    first.fetches();
    let set_mode = |mode| fs::set_permissions(&executable, Permissions::from_mode(mode)).unwrap();
    let corrupt_silently = || {
        let modified = executable.metadata().unwrap().modified().unwrap();
        set_mode(0o755);
        write(&executable, "6.6.6");
        File::open(&executable).unwrap().set_modified(modified).unwrap();
        set_mode(0o555);
        provider_cache::request_verification(&cache, &first.request.packages_dir).unwrap();
    };
    let faults: [&dyn Fn(); 5] = [
        &|| fs::remove_file(&executable).unwrap(),
        &|| set_mode(0o444),
        &|| write(&entry.join("manifest.json"), "{"),
        &|| fs::read_dir(cache.join("receipts")).unwrap().for_each(|file| write(&file.unwrap().path(), "")),
        &corrupt_silently,
    ];
    for fault in faults {
        fault();
        write(&cache.join(format!("staging/{digest}/new/files/terraform-provider-a")), "partial");
        write(&cache.join("staging/abandoned/package.zip"), "partial");
        let run = fixture.run(Via::Registry, &[USES_A]);
        assert!(run.fetches());
        assert_eq!(fs::read(run.executable()).unwrap(), b"1.0.0");
        assert_eq!(fixture.count("staging"), 0);
    }
    provider_cache::request_verification(&cache, &first.request.packages_dir).unwrap();
    assert!(!fixture.run(Via::Registry, &[USES_A]).fetches());
}

#[test]
fn unusable_cache_is_bypassed() {
    let fixture = Fixture::new();
    let run = fixture.run(Via::Registry, &[USES_A]);
    write(&run.request.cache_dir, "not a directory");
    run.assert_bypassed("cannot cache the package");
    run.terraform("init").unwrap();
}

#[test]
fn run_install_reads_request_file() {
    let fixture = Fixture::new();
    let (run, file) = (fixture.run(Via::Registry, &[USES_A]), fixture.path("request.json"));
    assert_eq!(provider_cache::run_install(&file), ExitCode::FAILURE);
    write(&file, serde_json::to_vec(&run.request).unwrap());
    assert_eq!(provider_cache::run_install(&file), ExitCode::SUCCESS);
    assert!(run.executable().is_file());
}
