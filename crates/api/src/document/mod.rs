//! Pure conversions from store records to API resources. Run, plan, apply and policy check derive from one run record,
//! so they are always consistent.

pub(crate) mod access;
pub(crate) mod agent;
pub(crate) mod assessment;
pub(crate) mod commit;
pub(crate) mod configuration_version;
pub(crate) mod measures;
mod notes;
pub(crate) mod organization;
pub(crate) mod policy;
pub(crate) mod policy_check;
pub(crate) mod policy_evaluation;
pub(crate) mod project;
pub(crate) mod run;
pub(crate) mod run_event;
pub(crate) mod run_task;
pub(crate) mod source;
pub(crate) mod stage;
pub(crate) mod state_version;
pub(crate) mod task_outcome;
pub(crate) mod team;
mod timestamps;
pub(crate) mod user;
pub(crate) mod variable;
pub(crate) mod workspace;

#[cfg(test)]
pub(crate) mod fixture;
