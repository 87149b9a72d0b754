//! Merge requests that share a head commit, as when one branch is proposed to two targets.

use std::collections::{BTreeMap, HashSet};

use store::Tracked as _;
use vcs_types::Pipeline;

use crate::posted::PostedStatus;
use crate::records::PullRequest;
use crate::statuses::{Naming, Statuses, wanted};

/// Gives each GitLab pipeline the statuses of only those merge requests that it decides on. In `routed`, every pipeline has the
/// worst result of its commit. That stays unless they are known to be separate.
pub fn separate_pipelines<'a>(
    mut routed: Statuses,
    naming: Naming<'_>,
    records: &[PullRequest],
    posted: &Statuses,
    pipeline_of: impl Fn(u64) -> Option<&'a Pipeline>,
) -> Statuses {
    let mut heads = BTreeMap::<_, BTreeMap<_, Vec<_>>>::new();
    for record in records.iter().filter(|record| record.closed.is_none()) {
        heads
            .entry(&record.head)
            .or_default()
            .entry(pipeline_of(record.link.number))
            .or_default()
            .push(record);
    }
    heads.retain(|_, pipelines| are_separate(&Vec::from_iter(pipelines.keys().copied())));
    routed.retain(|_, status| status.is_push_status() || !heads.contains_key(&status.commit));
    for (pipeline, own) in heads.into_values().flatten() {
        for status in wanted(naming, &Vec::from_iter(own.into_iter().cloned()), &[], posted).into_values() {
            let status = PostedStatus { pipeline: pipeline.cloned(), ..status };
            routed.insert(status.name(), status);
        }
    }
    routed
}

/// An unknown pipeline may be one of the others, and a status without a pipeline's ID goes to the newest one of its ref.
fn are_separate(pipelines: &[Option<&Pipeline>]) -> bool {
    let refs = HashSet::<_>::from_iter(pipelines.iter().flatten().map(|one| (one.fork, &one.reference)));
    refs.len() > 1 && refs.len() == pipelines.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pipelines_of_one_ref_and_unknown_ones_are_not_separate() {
        let [first, second, branch, external] =
            [("1/head", Some(1)), ("2/head", Some(2)), ("topic", Some(3)), ("topic", None)].map(
                |(reference, id)| Pipeline {
                    fork: None,
                    id,
                    commit: "c".to_owned(),
                    reference: reference.to_owned(),
                },
            );

        assert!(are_separate(&[Some(&first), Some(&second), Some(&branch)]));
        assert!(!are_separate(&[Some(&first), Some(&second), None]));
        assert!(!are_separate(&[Some(&first), Some(&branch), Some(&external)]));
    }
}
