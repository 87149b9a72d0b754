//! The form in which a plan's diff is stored, so that a page of many plans need not compare them again.

use crate::PlanDiff;

/// Increase it whenever a plan gets another diff, so that readers ignore the stored ones.
pub const FORMAT: u32 = 5;

/// The diff of a larger plan would delay its run, so it is computed on request.
pub const MAX_PLAN_BYTES: usize = 4 << 20;

/// Compares the JSON of a plan, which has a `masked` copy if it contains secrets. `None` if it is not a plan.
#[must_use]
pub fn write(original: &[u8], masked: Option<&[u8]>) -> Option<Vec<u8>> {
    let diff = PlanDiff::read_masked(original, masked, PlanDiff::MAX_DIFF_BYTES);
    serde_json::to_vec(&(FORMAT, diff.ok()?)).ok()
}

/// Reads the result of [`write()`]. `None` if it has another format.
#[must_use]
pub fn read(stored: &[u8]) -> Option<PlanDiff> {
    let (format, diff): (u32, PlanDiff) = serde_json::from_slice(stored).ok()?;
    (format == FORMAT).then_some(diff)
}
