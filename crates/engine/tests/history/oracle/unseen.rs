//! A push, trigger or schedule applies no deletion and no first plan that no one has seen or allowed.

use std::collections::BTreeSet;

use lifecycle::id::RunId;

use super::facts::{Oracle, Verdict, require};
use super::seen::SeenRun;
use crate::settings::Feature;
use crate::simulation::outside::Outside;
use crate::simulation::repository::Commit;

/// Whether each change of the run was in a plan of a pull request's last head before its merge.
pub fn was_reviewed(outside: &Outside, run: RunId) -> bool {
    let Outside { repository, checkouts, plans, forge, .. } = outside;
    let directory = checkouts[&run].directory;
    let Some(commit) = checkouts[&run].code.commit() else { return false };
    let history = repository.history(commit);
    let mut reviewed = BTreeSet::new();
    for pull in &forge.pull_requests {
        let Some((_, merged_at)) = pull.merged.filter(|(commit, _)| history.contains(commit)) else {
            continue;
        };
        let has_final_code =
            |head: Commit| pull.heads.contains(&head) && !repository.affects(directory, head, pull.head());
        let of_pull = checkouts.iter().filter(|(_, other)| {
            let head = other.code.commit().and_then(|commit| repository.get(commit).proposal);
            other.directory == directory && head.is_some_and(has_final_code)
        });
        let shown = of_pull.filter_map(|(id, _)| plans.get(id));
        let shown = shown.filter(|plan| !plan.has_failed() && plan.ended_at <= merged_at);
        reviewed.extend(shown.flat_map(|plan| plan.changes()));
    }
    plans[&run].changes().into_iter().all(|change| reviewed.contains(&change))
}

impl Oracle {
    /// Judges the moment at which an apply starts.
    pub fn check_unseen(&mut self, outside: &Outside, run: &SeenRun) -> Verdict {
        let Outside { ledger, settings, plans, .. } = outside;
        if run.creator.is_some() || ledger.runs[&run.id].is_confirmed() {
            return Ok(());
        }
        let deletes = plans[&run.id].changes().values().any(Option::is_none);
        let was_applied =
            |other: &SeenRun| ledger.runs.get(&other.id).is_some_and(|one| one.applied_in.is_some());
        let mut others = self.seen_in(run.workspace).filter(|other| other.id != run.id);
        let is_first = !others.any(|other| other.has_succeeded() || was_applied(other));
        drop(others);
        let first_waits =
            is_first && (run.workspace.is_discovered() || settings.has(Feature::FirstPlansWait));
        if (deletes || first_waits) && was_reviewed(outside, run.id) {
            self.count(if deletes {
                "applies of reviewed deletions"
            } else {
                "applies of reviewed first plans"
            });
            return Ok(());
        }
        require(!first_waits, &format!("the first plan {} was applied unseen", run.id))?;
        if deletes {
            self.count("applies of listed deletions");
        }
        let is_listed = settings.has(Feature::ListedDeletes);
        require(!deletes || is_listed, &format!("{} deleted what no one had seen or listed", run.id))
    }
}
