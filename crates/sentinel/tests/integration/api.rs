//! A snapshot of the public API, so that changes appear in code review.

use std::path::Path;
use std::process::Command;

/// Detects breaking changes, since there is no published release to compare with. Update the snapshot with
/// `INSTA_UPDATE=always just sentinel-api`.
#[test]
#[ignore = "reads the crate and all below it once more, which takes half a minute: `just sentinel-api`"]
fn public_api_matches_snapshot() {
    // Use a separate target directory, because `RUSTC_BOOTSTRAP` triggers rebuilds.
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("api");
    let documented = Command::new(env!("CARGO"))
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .args(["rustdoc", "--locked", "--lib"])
        .arg("--target-dir")
        .arg(&target)
        .args(["--", "-Z", "unstable-options", "--output-format", "json", "--cap-lints", "allow"])
        // rustdoc's JSON format is unstable, so `public-api` must support this toolchain's version.
        .env("RUSTC_BOOTSTRAP", "1")
        .status()
        .unwrap();
    assert!(documented.success());
    let api = public_api::Builder::from_rustdoc_json(target.join("doc/sentinel.json"))
        .omit_blanket_impls(true)
        .omit_auto_trait_impls(true)
        .omit_auto_derived_impls(true)
        .build()
        .expect("another version of the toolchain may need another one of the crate `public-api`");
    insta::assert_snapshot!(api);
}
