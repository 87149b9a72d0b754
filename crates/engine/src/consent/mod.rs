//! Whether a plan may be applied: what users decide, auto-apply, and the checks with which each of a run's events is recorded.

pub(crate) mod author_lookups;
mod authors;
pub(crate) mod auto_apply;
pub(crate) mod confirm;
pub(crate) mod contributors;
mod credits;
mod decide;
mod effect;
pub(crate) mod follow;
pub(crate) mod freezes;
mod launch;
pub(crate) mod merges;
pub(crate) mod of_plan;
pub(crate) mod overrides;
mod plan_match;
mod record;
mod replaced;
pub(crate) mod request;
mod reviewed_plans;
mod reviewers;
mod reviews;
pub(crate) mod selection;
pub(crate) mod waivers;
