//! What the crate offers to others, as a list: a change of it is seen where changes are read.

use std::path::Path;
use std::process::Command;

/// The crate has no release that it could be compared with, so this is what tells a change that breaks others.
/// `INSTA_UPDATE=always just sentinel-api` writes the list anew.
#[test]
#[ignore = "reads the crate and all below it once more, which takes half a minute: `just sentinel-api`"]
fn the_public_api_is_the_listed_one() {
    // in a folder of its own, since cargo builds anew what may depend on this variable
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("api");
    let documented = Command::new(env!("CARGO"))
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .args(["rustdoc", "--locked", "--lib"])
        .arg("--target-dir")
        .arg(&target)
        .args(["--", "-Z", "unstable-options", "--output-format", "json", "--cap-lints", "allow"])
        // rustdoc's JSON is not stable yet; what reads it says which of its versions it knows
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
