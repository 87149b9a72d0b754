//! The public API: a listing for code review, and a check that programs written against it still compile.

#![expect(clippy::expect_used, clippy::unwrap_used, reason = "test helpers panic on failure")]

mod compatibility;
mod listing;

const SNAPSHOT: &str = "tests/integration/api/snapshots/listing.snap";

/// Record additions with `INSTA_UPDATE=always just client-api`. That does not accept a breaking change.
#[test]
#[ignore = "needs the output of rustdoc: `just client-api`"]
fn public_api_is_listed_and_compatible() {
    let (snapshot, listing) = (std::fs::read_to_string(SNAPSHOT).unwrap(), listing::of_client());
    let (_header, released) = snapshot.split_once("\n---\n").unwrap();
    let breaks = compatibility::breaks(released, &listing);
    assert!(
        breaks.is_empty(),
        "These changes break programs that use the crate:\n{}\nPut new data into an accessor or a new \
         #[non_exhaustive] type. If an item has only moved between private modules, correct its path in {SNAPSHOT}.",
        breaks.join("\n")
    );
    insta::with_settings!({ prepend_module_to_snapshot => false }, { insta::assert_snapshot!("listing", listing) });
}
