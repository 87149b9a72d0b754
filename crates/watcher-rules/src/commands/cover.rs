//! Which waiting plans `signalbox apply` confirms: only those that its author was shown.

use jiff::Timestamp;

use crate::offer::{Offer, Offers};
use crate::records::Entry;

/// What the author of a command has seen.
#[derive(Debug, Clone, Copy)]
pub enum Cover<'a> {
    /// The plans that the comment had offered when the command was written, as far as they are the reviewed ones.
    Review {
        /// What the comment has offered.
        offers: &'a Offers,
        /// The pull request's number.
        number: u64,
        /// When the command was written.
        written_at: Timestamp,
    },
    /// The plans that the comment listed with the command's token, if that is known.
    Shown(Option<&'a Offer>),
}

/// Why a command does not cover a workspace's run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Uncovered {
    /// The run has no plan that waits for a confirmation or an approval.
    NotWaiting,
    /// The comment did not offer the plan yet when the command was written.
    Later,
    /// The command has no token, and the plan is not known to be the pull request's own.
    NotAsReviewed,
    /// The command has no token, and the plan has a warning.
    Warning,
    /// The token does not list the plan.
    NotListed,
    /// The plan has gained a warning since it was listed.
    NewWarning,
    /// The plan is destructive or has a warning, and the command does not name it.
    NotNamed,
}

impl Cover<'_> {
    /// Checks that the command covers the current plan of a run after the merge.
    ///
    /// # Errors
    /// Why it does not.
    pub fn check(self, entry: &Entry, is_named: bool) -> Result<(), Uncovered> {
        let (run, plan) = entry.decision().ok_or(Uncovered::NotWaiting)?;
        match self {
            Self::Review { .. } if !plan.warnings.is_empty() => return Err(Uncovered::Warning),
            Self::Review { number, .. } if !entry.waits_as_reviewed_in(number) => {
                return Err(Uncovered::NotAsReviewed);
            }
            Self::Review { offers, written_at, .. } if !offers.had_offered(run, written_at) => {
                return Err(Uncovered::Later);
            }
            Self::Review { .. } => {}
            Self::Shown(offer) => {
                let shown = offer.and_then(|offer| offer.warnings_of(run)).ok_or(Uncovered::NotListed)?;
                if !plan.warnings.keys().all(|key| shown.contains(key)) {
                    return Err(Uncovered::NewWarning);
                }
            }
        }
        if plan.must_be_named() && !is_named { Err(Uncovered::NotNamed) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::id::RunId;

    use super::*;
    use crate::{Decision, Followed, Progress, Wait};

    fn waiting(run: RunId, change: impl FnOnce(&mut Decision)) -> Entry {
        let mut plan = Decision { reviewed_in: Some(1), ..Decision::default() };
        change(&mut plan);
        Entry::new(
            "app",
            Progress::Started(Followed {
                wait: Some(Box::new(Wait::Decision(plan))),
                ..Followed::queued(run)
            }),
        )
    }

    fn warn(plan: &mut Decision, key: &str) {
        plan.warnings.insert(key.to_owned(), String::new());
    }

    #[test]
    fn command_without_a_token_covers_only_the_reviewed_plan_that_was_offered() {
        let run = RunId::generate();
        let (same, mut offers) = (waiting(run, |_| ()), Offers::default());
        let (offer, written_at) = (Offer::of(same.decision()), Timestamp::MAX);
        offers.add(&offer, &[run]);
        assert_eq!(
            Cover::Review { offers: &offers, number: 1, written_at }.check(&same, true),
            Err(Uncovered::Later)
        );
        [10_500, 20_000]
            .into_iter()
            .for_each(|at| offers.publish(&offer, Timestamp::from_millisecond(at).unwrap()));
        let at = |second| Cover::Review {
            offers: &offers,
            number: 1,
            written_at: Timestamp::from_second(second).unwrap(),
        };
        assert_eq!([9, 10].map(|second| at(second).check(&same, true)), [Err(Uncovered::Later), Ok(())]);
        for other in [
            waiting(run, |plan| plan.reviewed_in = None),
            waiting(run, |plan| plan.reviewed_in = Some(2)),
            Entry { commit: Some("later".to_owned()), ..same },
        ] {
            assert_eq!(at(11).check(&other, true), Err(Uncovered::NotAsReviewed));
        }
        assert_eq!(
            at(11).check(&waiting(run, |plan| warn(plan, "first-plan")), true),
            Err(Uncovered::Warning)
        );
        let destructive = waiting(run, |plan| plan.is_destructive = true);
        assert_eq!(
            [false, true].map(|is_named| at(11).check(&destructive, is_named)),
            [Err(Uncovered::NotNamed), Ok(())]
        );
        let queued = Entry::new("app", Progress::Started(Followed::queued(run)));
        assert_eq!(at(11).check(&queued, true), Err(Uncovered::NotWaiting));
    }

    #[test]
    fn token_covers_its_runs_with_the_warnings_that_they_had() {
        let run = RunId::generate();
        let listed = waiting(run, |plan| warn(plan, "newer-commit a"));
        let offer = Offer::of(listed.decision());
        let check = |entry: &Entry, is_named| Cover::Shown(Some(&offer)).check(entry, is_named);
        assert_eq!([check(&listed, false), check(&listed, true)], [Err(Uncovered::NotNamed), Ok(())]);
        assert_eq!(check(&waiting(run, |_| ()), false), Ok(()));
        assert_eq!(
            check(&waiting(run, |plan| warn(plan, "newer-commit b")), true),
            Err(Uncovered::NewWarning)
        );
        assert_eq!(check(&waiting(RunId::generate(), |_| ()), true), Err(Uncovered::NotListed));
        assert_eq!(Cover::Shown(None).check(&listed, true), Err(Uncovered::NotListed));
    }
}
