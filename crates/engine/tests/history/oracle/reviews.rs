//! Decides from the forge's own record whose reviews may count as approvals of a run.

use std::collections::BTreeSet;

use forge_client::Verdict;

use super::seen::SeenRun;
use crate::simulation::controls::Person;
use crate::simulation::forge::{PullRequest, Review};
use crate::simulation::outside::Outside;
use crate::simulation::plan::Plan;

impl Outside {
    /// Whether the person had been shown each of the run's changes when they gave reviews that still stand.
    pub fn is_approved_by_review(&self, run: &SeenRun, person: Person) -> bool {
        let Some(commit) = run.pinned.filter(|_| self.settings.controls.may_review(person)) else {
            return false;
        };
        let history = self.repository.history(commit);
        let mut shown = Vec::new();
        for pull in &self.forge.pull_requests {
            let Some((review, (merge, merged_at))) = pull.reviews.get(&person).zip(pull.merged) else {
                continue;
            };
            if history.contains(&merge)
                && review.verdict == Verdict::Approved
                && review.head == pull.head()
                && review.at <= merged_at
                && review.could_approve
                && !review.withdrawn_in.contains(&run.workspace)
            {
                shown.extend(self.plans_before(review, pull, run));
            }
        }
        let changes = BTreeSet::from_iter(shown.iter().flat_map(|plan| plan.changes()));
        let is_covered =
            |plan: &Plan| plan.changes().iter().all(|(key, value)| changes.contains(&(*key, *value)));
        !shown.is_empty() && self.plans.get(&run.id).is_some_and(is_covered)
    }

    /// The plans of the pull request's final code that its comment could have shown to the reviewer.
    fn plans_before(&self, review: &Review, pull: &PullRequest, run: &SeenRun) -> Vec<&Plan> {
        let plans = self.plans.iter().filter(|(id, plan)| {
            let Some(checkout) = self.checkouts.get(id).filter(|one| one.workspace == run.workspace) else {
                return false;
            };
            let head = checkout.code.commit().and_then(|commit| self.repository.get(commit).proposal);
            let is_final = |head| {
                pull.heads.contains(&head) && !self.repository.affects(checkout.directory, head, pull.head())
            };
            head.is_some_and(is_final) && review.commented_at.is_some_and(|at| plan.ended_at <= at)
        });
        plans.map(|(_, plan)| plan).collect()
    }
}
