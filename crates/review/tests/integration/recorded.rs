//! The plans in `tests/plans`, which Terraform and OpenTofu made for the reference configuration.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use review::edits::{Edits, Grouper, Printer};
use review::{PlanDiff, Warning, stored_diff};
use sha2::{Digest as _, Sha256};

/// By path, such as `terraform/default-tag/dev.json`.
pub(crate) static FILES: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let archive =
        std::fs::File::open(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/plans/plans.tar.gz")).unwrap();
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(archive));
    let files =
        archive.entries().unwrap().map(Result::unwrap).filter(|entry| entry.header().entry_type().is_file());
    files
        .map(|file| (file.path().unwrap().display().to_string(), std::io::read_to_string(file).unwrap()))
        .collect()
});

/// Reads a plan such as `terraform/default-tag/dev`.
pub(crate) fn diff(plan: &str) -> PlanDiff {
    let mut diff =
        PlanDiff::read(FILES[&format!("{plan}.json")].as_bytes(), PlanDiff::MAX_DIFF_BYTES).unwrap();
    diff.warnings
        .extend(FILES.get(&format!("{plan}.log")).map(|log| Warning::in_log(log)).unwrap_or_default());
    diff
}

pub(crate) fn grouped(plans: impl IntoIterator<Item = PlanDiff>) -> Edits {
    let mut grouper = Grouper::default();
    plans.into_iter().enumerate().for_each(|(index, plan)| grouper.add(index, plan));
    grouper.finish()
}

/// The environments in which an edit, such as `terraform/default-tag`, was recorded.
pub(crate) fn environments(edit: &str) -> Vec<&'static str> {
    FILES
        .keys()
        .filter_map(|path| path.strip_prefix(edit)?.strip_prefix('/')?.strip_suffix(".json"))
        .collect()
}

/// Groups the environments of an edit, and prints them.
pub(crate) fn printed(edit: &str, expands: bool) -> String {
    let names = environments(edit);
    let edits = grouped(names.iter().map(|name| diff(&format!("{edit}/{name}"))));
    Printer { names: &names, expands, paint: &|_, text| text.to_owned() }.lines(&edits).join("\n")
}

#[test]
fn stored_diffs_change_only_with_their_format() {
    let mut all = Sha256::new();
    for (path, json) in FILES.iter().filter(|(path, _)| path.ends_with("/dev.json")) {
        let stored = stored_diff::write(json.as_bytes(), None).unwrap();
        let compared = PlanDiff::read(json.as_bytes(), PlanDiff::MAX_DIFF_BYTES).unwrap();
        assert_eq!(stored_diff::read(&stored), Some(compared), "{path}");
        all.update(stored);
    }
    let found = (stored_diff::FORMAT, hex::encode(&all.finalize()[..8]));
    assert_eq!(
        found,
        (5, "acc36a095ba9b6e2".to_owned()),
        "increase `stored_diff::FORMAT`, unless only the recordings changed"
    );
}

#[test]
fn stored_diff_of_another_format_is_ignored() {
    let stored = |format: u32| serde_json::to_vec(&(format, PlanDiff::default())).unwrap();
    assert!(stored_diff::read(&stored(stored_diff::FORMAT)).is_some());
    assert!(stored_diff::read(&stored(stored_diff::FORMAT + 1)).is_none());
}
