//! The words about a plan that statuses and comments share.

use lifecycle::catalog::ClearedBy;
use lifecycle::readiness::Readiness;
use store::PlanSummary;

pub(crate) const MATCHES_REVIEW: &str = "matches the reviewed plan";

/// The plan's counts, and how it compares with the reviewed one.
pub(crate) fn changes(plan: &PlanSummary) -> String {
    let counts = plan.facts.in_one_line();
    match &plan.reviewed {
        Some(reviewed) if reviewed.matches() && reviewed.others.is_empty() => {
            format!("{counts}; {MATCHES_REVIEW}")
        }
        Some(reviewed) if reviewed.matches() => {
            let numbers = reviewed.others.iter().chain([&reviewed.pull_request.number]).map(u64::to_string);
            format!(
                "{counts}; {MATCHES_REVIEW}s of pull requests {}",
                text::some_listed(&Vec::from_iter(numbers), 5, "and")
            )
        }
        Some(reviewed) => {
            let cause = reviewed.refresh.labels().map(|labels| format!(", which {}", labels.predicate));
            format!("{counts}; differs from the reviewed plan{}", cause.unwrap_or_default())
        }
        None => counts,
    }
}

/// The public summary of the first blocker that does not end by itself.
pub(crate) fn lasting_blocker(readiness: &Readiness) -> Option<&'static str> {
    let mut blockers = readiness.blockers.iter().map(|blocker| blocker.description());
    blockers.find(|blocker| blocker.cleared_by != ClearedBy::Daemon).map(|blocker| blocker.summary)
}
