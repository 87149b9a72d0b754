//! Tests of the executor step's request file, exit code and report.

use std::fs;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use crate::common::{Fixture, MAIN, fetch_ok};
use source_fetch::{
    DetectedStorage, Error, FORMAT, FetchReport, FetchRequest, Limits, Source, fetch, run_fetch,
};

#[test]
fn accepts_documented_request_format() {
    let place = Fixture::with_main();
    let request = place.path("request.json");
    let text = format!(
        r#"{{"format": 3, "source": {{"type": "directory", "path": {:?}}}, "work": {:?}, "scratch": {:?}, "report": {:?}}}"#,
        place.source(),
        place.work(),
        place.path("run"),
        place.path("report.json")
    );
    fs::write(&request, text).unwrap();
    assert_eq!(run_fetch(&request), ExitCode::SUCCESS);
    let report: FetchReport = serde_json::from_slice(&fs::read(place.path("report.json")).unwrap()).unwrap();
    let expected = FetchReport {
        unit: None,
        in_var_files: Default::default(),
        variables: Default::default(),
        git_ref: None,
        format: FORMAT,
        root: place.work(),
        commit: None,
        digest: None,
        state: DetectedStorage::ByDaemon,
        state_file: Some(place.work().join("terraform.tfstate")),
    };
    assert_eq!(report, expected);
    // The path appears in messages and environment variables, so it has no trailing slash.
    assert_eq!(report.root.as_os_str(), place.work().as_os_str());

    let git: Source = serde_json::from_str(r#"{"type": "git", "url": "u", "reference": "r"}"#).unwrap();
    assert_eq!(git, Source::Git { url: "u".into(), reference: "r".into() });
    let limits: Limits = serde_json::from_str("{}").unwrap();
    assert_eq!((limits.max_bytes, limits.max_files), (2 << 30, 500_000));
    let kept = serde_json::to_string(&DetectedStorage::ByBackend { kind: "s3".into() }).unwrap();
    assert_eq!(kept, r#"{"by":"backend","kind":"s3"}"#);
}

/// The entry point for tests that run the step in a subprocess.
#[test]
#[ignore = "started by other tests"]
fn subprocess_entry_point() {
    let request = std::env::var_os("TAKE_REQUEST").unwrap();
    assert_eq!(run_fetch(Path::new(&request)), ExitCode::SUCCESS);
}

#[test]
fn invalid_request_exits_with_failure() {
    let place = Fixture::with_main();
    let request = place.path("request.json");
    assert_eq!(run_fetch(&request), ExitCode::FAILURE);
    for text in ["", "{}", "[", r#"{"format": 1, "unknown": 2}"#] {
        fs::write(&request, text).unwrap();
        assert_eq!(run_fetch(&request), ExitCode::FAILURE, "{text}");
    }
    let other = FetchRequest { format: FORMAT + 1, ..place.directory() };
    let refused = fetch(&other, &mut Vec::new());
    assert!(matches!(refused, Err(Error::Format { found }) if found == FORMAT + 1), "{refused:?}");
}

#[test]
fn report_is_written_last_and_replaced() {
    let place = Fixture::with_main();
    fetch_ok(&place.directory());
    place.write("x.tf", MAIN);
    let (second, _) = fetch_ok(&place.directory());
    assert_eq!(second.root, place.work());
    // An unwritable report fails the fetch.
    let request = FetchRequest { report: place.path("missing/report.json"), ..place.directory() };
    assert!(
        matches!(fetch(&request, &mut Vec::new()), Err(Error::Unwritable { path, .. }) if path == request.report)
    );
}

/// Every run pays this cost. The limit is generous, because tests share the machine.
#[test]
fn small_directory_fetch_is_fast() {
    let place = Fixture::with_main();
    place.write("variables.tf", "variable \"x\" {\n  default = 1\n}\n");
    place.write("versions.tf", "terraform {\n  required_version = \">= 1.0\"\n}\n");
    let mut times: Vec<Duration> = (0..40)
        .map(|_| {
            let begin = Instant::now();
            fetch_ok(&place.directory());
            begin.elapsed()
        })
        .collect();
    times.sort();
    eprintln!("three files: median {:?}, best {:?}", times[times.len() / 2], times[0]);
    assert!(times[0] < Duration::from_millis(50), "{times:?}");
}
