//! Deleted plan exports.

use lifecycle::id;
use serde::{Deserialize, Serialize};

use super::ObjectData;

/// Marks the export of the parent run's plan as deleted. Exports are generated on demand, so only their deletion is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedPlanExport {}

impl ObjectData for DeletedPlanExport {
    type Kind = id::PlanExport;
}
