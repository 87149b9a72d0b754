//! Binds a review on the forge to the plan that its reviewer was shown (docs/reference/approvals.md, "Reviews on the forge").
//!
//! Reviews are read only after the merge. So what was shown, and who could approve, is recorded beforehand. All times here are
//! by the forge's clock.

mod eligibility;
mod sightings;

pub use eligibility::{Approvers, Eligibility};
pub use sightings::Sightings;
