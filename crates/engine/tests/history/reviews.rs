//! Reviews on the forge. `oracle::reviews` judges which of them may count.

use std::time::Duration;

use forge_client::Verdict;
use lifecycle::id::RunId;

use crate::process::now;
use crate::simulation::controls::Person;
use crate::simulation::forge::Review;
use crate::world::World;

impl World {
    pub fn review_on_forge(&mut self, by: Person, verdict: Verdict) -> Option<()> {
        self.advance(Duration::from_secs(1));
        // An apply that has started meanwhile is judged by the earlier reviews.
        self.verify_step();
        let outside = &mut *self.outside.lock();
        let pull = outside.forge.pull_requests.last_mut()?;
        if verdict == Verdict::Dismissed {
            pull.reviews.get_mut(&by)?.verdict = verdict;
        } else {
            let review = Review {
                by,
                verdict,
                head: pull.head(),
                at: now(),
                could_approve: outside.settings.controls.may_review(by),
                commented_at: pull.commented_at,
                withdrawn_in: [].into(),
            };
            pull.reviews.insert(by, review);
        }
        self.oracle.count("reviews on the forge");
        Some(())
    }

    /// A withdrawal from a run covers the person's reviews of what it would apply.
    pub fn withdraw_reviews(&self, run: RunId, by: Person) {
        let run = self.oracle.seen(run);
        let outside = &mut *self.outside.lock();
        let history = run.pinned.map(|commit| outside.repository.history(commit)).unwrap_or_default();
        let pulls = outside.forge.pull_requests.iter_mut();
        let merged = pulls.filter(|pull| pull.merged.is_some_and(|(commit, _)| history.contains(&commit)));
        for review in merged.filter_map(|pull| pull.reviews.get_mut(&by)) {
            review.withdrawn_in.insert(run.workspace);
        }
    }
}
