//! Lock files, checksums and signatures.

use crate::fixture::*;
use crate::server::sha256;

const OTHER_H1: &str = "h1:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

fn locking(hashes: &[&str]) -> String {
    let hashes = if hashes.is_empty() { String::new() } else { format!("hashes = {hashes:?}") };
    format!("provider {:?} {{\r\n  version = \"1.0.0\"\r\n  {hashes}\r\n}}", address("a"))
}

#[test]
fn accepts_lock_file_from_other_platform() {
    let fixture = Fixture::new();
    fixture.publish("a", &["1.0.0", "2.0.0"]);
    let lock = locking(&[OTHER_H1, &format!("zh:{}", sha256(&package("a", "1.0.0")))]);
    for via in Via::ALL {
        assert_installs_like_engine(|| fixture.run(via, &[USES_A, (LOCK_FILE, &lock)]));
    }
}

#[test]
fn lock_file_completion_is_idempotent() {
    let fixture = Fixture::new();
    fixture.publish("b", &["1.0.0"]);
    let new_run =
        || fixture.run(Via::NetworkMirror, &[USES_A, ("b.tf", "provider b {}"), (LOCK_FILE, &locking(&[]))]);
    assert_installs_like_engine(new_run);
    let run = new_run();
    let [first, second] = [(); 2].map(|()| (run.fetches(), std::fs::read(run.path(LOCK_FILE)).unwrap()));
    assert_eq!(first, second);
}

#[test]
fn cached_package_must_match_locked_hashes() {
    let fixture = Fixture::new();
    for via in Via::ALL {
        assert!(fixture.run(via, &[USES_A]).fetches());
        for hash in [&format!("zh:{}", sha256(b"other")), OTHER_H1] {
            let new_run = || fixture.run(via, &[USES_A, (LOCK_FILE, &locking(&[hash]))]);
            assert_fails_like_engine("matches none of the checksums", new_run);
        }
    }
}

#[test]
fn locked_version_must_match_constraints() {
    let fixture = Fixture::new();
    let new_run =
        || fixture.run(Via::Registry, &[("main.tf", &requiring("a = \"> 1\"")), (LOCK_FILE, &locking(&[]))]);
    assert_fails_like_engine("locked version does not match", new_run);
}

#[test]
fn tampered_release_is_rejected_and_not_cached() {
    for (extension, content, reason) in [
        ("zip", package("a", "tampered"), "does not match its source's checksum"),
        ("sums", format!("{}  package.zip\n", sha256(b"other")).into_bytes(), "checksum list"),
        ("sig", release_mirror::signature(b"other").unwrap(), "signature"),
    ] {
        let fixture = Fixture::new();
        fixture.server.put(&format!("/files/a-1.0.0.{extension}"), content);
        assert_fails_like_engine(reason, || fixture.run(Via::Registry, &[USES_A]));
        assert_eq!(["packages", "receipts", "staging"].map(|name| fixture.count(name)), [0; 3]);
    }
}

#[test]
fn withdrawn_version_is_rejected_despite_cache() {
    let fixture = Fixture::new();
    let new_run = || fixture.run(Via::Registry, &[USES_A, (LOCK_FILE, &locking(&[]))]);
    new_run().fetches();
    fixture.server.put(
        "/v1/hashicorp/a/versions",
        r#"{"versions": [{"version": "2.0.0"}], "warnings": ["Archived."]}"#,
    );
    assert_fails_like_engine("no longer available", new_run);
    assert!(new_run().install().contains("Archived."));
}

#[test]
fn plan_verifies_providers_that_init_skips() {
    let fixture = Fixture::new();
    fixture.publish("b", &["1.0.0"]);
    // Only the state requires `b`, so `init` installs it and rewrites the lock file.
    let resources = ["a", "b"].map(|name| {
        serde_json::json!({
            "mode": "managed", "type": format!("{name}_thing"), "name": "x",
            "provider": format!("provider[{:?}]", address(name)), "instances": [{ "attributes": {} }],
        })
    });
    let state =
        serde_json::json!({ "version": 4, "serial": 1, "lineage": "l", "resources": resources }).to_string();
    let backend = "terraform {\n backend \"local\" { path = \"state.json\" }\n}";
    let files = [USES_A, ("backend.tf", backend), ("state.json", &state)];
    let [bare, cached] = [(); 2].map(|()| fixture.run(Via::Registry, &files));
    bare.terraform("init").unwrap();
    cached.fetches();
    write(&cached.executable().with_file_name("unexpected"), "");

    let output = cached.fast_init().unwrap();
    assert!(output.contains("Installing hashicorp/b") && !output.contains("hashicorp/a"), "{output}");
    assert_eq!(cached.selections(), bare.selections());
    let error = cached.terraform("plan").unwrap_err();
    assert!(error.contains("the cached package for"), "{error}");
}
