//! Merge requests that share a head commit, as when one branch is proposed to two targets.

use std::collections::BTreeMap;

use store::Tracked as _;
use vcs_types::Pipeline;

use crate::posted::PostedStatus;
use crate::records::PullRequest;
use crate::statuses::{Naming, Statuses, wanted};

/// Gives each GitLab pipeline the statuses of only those merge requests that it decides on. In `routed`, every pipeline has the
/// worst result of its commit. That stays while one of the pipelines is unknown, because it may be one of the others.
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
    heads.retain(|_, pipelines| pipelines.len() > 1 && !pipelines.contains_key(&None));
    routed.retain(|_, status| status.is_push_status() || !heads.contains_key(&status.commit));
    for (pipeline, own) in heads.into_values().flatten() {
        for status in wanted(naming, &Vec::from_iter(own.into_iter().cloned()), &[], posted).into_values() {
            let status = PostedStatus { pipeline: pipeline.cloned(), ..status };
            routed.insert(status.name(), status);
        }
    }
    routed
}
