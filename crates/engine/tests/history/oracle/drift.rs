//! Checks the results of drift checks once all faults have ended.

use watcher::Assessment;

use super::facts::{Oracle, Verdict, require};
use crate::settings::{Kind, Workspace};
use crate::simulation::outside::Outside;

/// `is_free` means that the workspace is neither locked nor held.
pub fn check(
    oracle: &Oracle,
    outside: &Outside,
    workspace: Workspace,
    is_free: bool,
    assessment: Option<&Assessment>,
) -> Verdict {
    let is_idle = is_free && !oracle.runs_of(workspace).any(|run| run.is_queued());
    let requested_at = oracle.check_requests.get(&workspace).copied().filter(|_| is_idle);
    let Some(assessment) = assessment else {
        let was_destroyed =
            oracle.runs_of(workspace).any(|run| run.kind == Kind::Destroy && run.has_succeeded());
        return require(requested_at.is_none() || was_destroyed, "a requested drift check has no result");
    };
    require(requested_at.is_none_or(|at| at <= assessment.at), "a requested drift check has no result")?;
    let Ok(findings) = &assessment.result else { return Ok(()) };
    let plan = &outside.plans[&assessment.run];
    require(requested_at.is_none_or(|at| at <= plan.started_at), "a drift result predates its request")?;
    require(findings.drifted == plan.changes().len(), "a drift result differs from its plan")
}
