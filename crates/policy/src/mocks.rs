//! Generates mock data for testing policies against a plan.

use sentinel::terraform::{DocumentError, Documents, mocks, read_document};

/// Generates Sentinel mocks as `(file name, content)` pairs. `plan` is the output of `terraform show -json`, and `run`
/// is the `tfrun` document.
///
/// Uses about twelve times the plan's size in memory.
///
/// # Errors
/// [`DocumentError`] if either document cannot be parsed.
pub fn sentinel_mocks(plan: &[u8], run: &[u8]) -> Result<Vec<(String, String)>, DocumentError> {
    let documents = Documents { plan: read_document(plan)?, schemas: None, run: Some(read_document(run)?) };
    Ok(mocks(&documents).files)
}
