//! Detects the kernel features that some tests need. A test that lacks one returns early, and each function here reports that.

use std::io::Write as _;
use std::process::{Command, Stdio};

/// CI sets this variable.
const FORBID_SKIPS: &str = "SIGNALBOX_TEST_FORBID_SKIPS";

/// Returns `is_available`. If that is false, reports that the current test skips something for lack of `feature`.
///
/// # Panics
/// If skips are forbidden.
pub fn has(feature: &str, is_available: bool) -> bool {
    if !is_available {
        let line =
            format!("skipped: {} needs {feature}\n", std::thread::current().name().unwrap_or("a test"));
        assert!(std::env::var_os(FORBID_SKIPS).is_none(), "{FORBID_SKIPS} is set, but {line}");
        // The test harness hides what `eprintln!` prints in a test that passes.
        let _ = std::io::stderr().write_all(line.as_bytes());
    }
    is_available
}

/// Whether the current user can mount in a namespace. Ubuntu 24.04 permits creating a user namespace, but not using it.
pub fn has_namespaces() -> bool {
    let works = |options| {
        let mut unshare = Command::new("unshare");
        unshare.args([options, "true"]).stderr(Stdio::null()).status().is_ok_and(|status| status.success())
    };
    has("user namespaces", works("-m") || works("-Urm"))
}
