//! The difference between the statuses that a forge should have and those that it has.

use std::collections::{BTreeSet, HashMap, HashSet};

use store::Tracked as _;
use vcs_types::StatusState::{Canceled, Failure, Pending, Success};
use vcs_types::{Outcome, Pipeline};

use super::order::{Kind, Place, Report};
use crate::posted::PostedStatus;
use crate::statuses::Statuses;

/// A status to send.
#[derive(Debug)]
pub struct Change<'a> {
    /// The desired status.
    pub status: PostedStatus,
    /// The status last sent, which may be unconfirmed.
    pub before: Option<&'a PostedStatus>,
    /// The kind of report.
    pub kind: Kind,
}

impl Change<'_> {
    /// Returns the key for ordering and retries.
    pub fn report(&self) -> Report {
        let PostedStatus { commit, reference, pipeline, .. } = &self.status;
        let scope = match pipeline {
            Some(Pipeline { fork: Some(project), .. }) => format!("fork {project}"),
            Some(pipeline) => pipeline.reference.clone(),
            None => reference.clone(),
        };
        let place = match pipeline {
            _ if self.status.is_push_status() => Place::Push,
            Some(Pipeline { fork: Some(_), .. }) => Place::Fork,
            _ => Place::Head,
        };
        Report { name: self.status.name(), commit: commit.clone(), scope, kind: self.kind, place }
    }
}

/// The updates needed to reconcile a forge's statuses.
#[derive(Debug, Default)]
pub struct Changes<'a> {
    /// Statuses to send.
    pub send: Vec<Change<'a>>,
    /// Records that are no longer needed.
    pub forget: Vec<&'a PostedStatus>,
}

impl<'a> Changes<'a> {
    /// Compares desired and posted statuses.
    pub fn between(wanted: &Statuses, posted: &'a Statuses) -> Self {
        let summary_in = |all: &Statuses, of: &PostedStatus| all.get(&of.name_of_summary())?.state();
        let mut changes = Self::default();
        for (name, status) in wanted {
            let before = posted.get(name);
            let job_of = before.or_else(|| posted.get(&status.name_of_summary())).and_then(|one| one.job_of);
            let status = PostedStatus { job_of, ..status.clone() };
            let (earlier, state) = (before.and_then(PostedStatus::state), status.state());
            let may_be_green = before.is_some() && earlier.is_none_or(|state| state == Success);
            let kind = match state {
                _ if before == Some(&status) => continue,
                Some(Pending) if earlier == state => Kind::Progress,
                _ if earlier == state => Kind::Detail,
                _ if status.is_summary() && may_be_green && state != Some(Success) => Kind::Withdrawal,
                _ if status.is_summary() => Kind::Summary,
                // Without the summary, one workspace's success would pass a GitLab pipeline or a pushed commit.
                _ if (status.pipeline.is_some() || status.is_push_status())
                    && summary_in(posted, &status).is_none() =>
                {
                    continue;
                }
                Some(Failure) => Kind::Failure,
                Some(Pending) if !may_be_green => Kind::Progress,
                _ => Kind::Detail,
            };
            changes.send.push(Change { status, before, kind });
        }
        let mut pipelines: HashMap<_, HashSet<_>> = HashMap::new();
        for (name, status) in wanted {
            let id = status.pipeline.as_ref().and_then(|one| one.id).or_else(|| posted.get(name)?.job_of);
            pipelines.entry((&status.commit, &status.context)).or_default().insert(id);
        }
        for (_, old) in posted.iter().filter(|(name, _)| !wanted.contains_key(*name)) {
            // Ending it would overwrite a successor in the same pipeline. Without an ID, that could be any.
            let id = old.pipeline.as_ref().and_then(|pipeline| pipeline.id).or(old.job_of);
            let is_replaced = pipelines
                .get(&(&old.commit, &old.context))
                .is_some_and(|ids| id.is_none() || ids.contains(&id));
            let is_open = old.state().is_none_or(|state| state == Pending);
            let ending = match summary_in(wanted, old).filter(|_| !old.is_push_status()) {
                _ if is_replaced || old.state() == Some(Success) => None,
                // A workspace that is no longer affected must not block the merge.
                Some(Success) => Some((Success, Kind::Obsolete)),
                Some(_) if is_open => Some((Canceled, Kind::Detail)),
                Some(_) => continue,
                None => is_open.then_some((Canceled, Kind::Obsolete)),
            };
            match ending {
                Some((state, kind)) => {
                    let status =
                        PostedStatus { outcome: Some(Outcome::new(state, "Superseded")), ..old.clone() };
                    changes.send.push(Change { status, before: Some(old), kind });
                }
                None => changes.forget.push(old),
            }
        }
        changes
    }
}

/// Copies each merge request status into the GitLab pipelines of its commit.
///
/// `heads` has the head and pipeline of each open merge request. If that pipeline is unknown, or the merge request is closed,
/// the statuses stay in the pipelines that already have them.
pub fn into_pipelines<'a>(
    wanted: Statuses,
    posted: &'a Statuses,
    heads: impl Iterator<Item = (&'a str, Option<&'a Pipeline>)>,
) -> Statuses {
    let mut targets: HashMap<&str, BTreeSet<Option<&Pipeline>>> = HashMap::new();
    let mut is_known: HashMap<&str, bool> = HashMap::new();
    for (head, pipeline) in heads {
        targets.entry(head).or_default().extend(pipeline.map(Some));
        *is_known.entry(head).or_insert(true) &= pipeline.is_some();
    }
    for status in posted.values().filter(|status| !status.is_push_status()) {
        if is_known.get(status.commit.as_str()) != Some(&true) {
            targets.entry(&status.commit).or_default().insert(status.pipeline.as_ref());
        }
    }
    let (mut all, of_requests): (Statuses, Statuses) =
        wanted.into_iter().partition(|(_, status)| status.is_push_status());
    for status in of_requests.values() {
        for pipeline in targets.get(status.commit.as_str()).into_iter().flatten() {
            let copy = PostedStatus { pipeline: pipeline.cloned(), ..status.clone() };
            all.insert(copy.name(), copy);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use vcs_types::StatusState;

    use super::*;

    fn statuses(all: &[(&str, StatusState)]) -> Statuses {
        let all = all.iter().map(|(context, state)| PostedStatus {
            commit: "c".to_owned(),
            context: (*context).to_owned(),
            reference: "topic".to_owned(),
            pipeline: None,
            job_of: None,
            url: String::new(),
            outcome: Some(Outcome::new(*state, "")),
        });
        all.map(|status| (status.name(), status)).collect()
    }

    fn routed(wanted: &Statuses, posted: &Statuses, ids: &[Option<u64>]) -> Statuses {
        let pipeline =
            |&id| Pipeline { fork: None, id, commit: "c".to_owned(), reference: "topic".to_owned() };
        let pipelines: Vec<_> = ids.iter().map(pipeline).collect();
        into_pipelines(wanted.clone(), posted, pipelines.iter().map(|pipeline| ("c", Some(pipeline))))
    }

    fn sent(wanted: &Statuses, posted: &Statuses) -> Vec<String> {
        let line = |one: &Change<'_>| format!("{} {:?}", one.status.name(), one.status.state().unwrap());
        Changes::between(wanted, posted).send.iter().map(line).collect()
    }

    #[test]
    fn statuses_follow_head_pipeline() {
        let (wanted, none) = (statuses(&[("s", Pending), ("s/a", Success)]), Statuses::new());
        let (external, first) = (routed(&wanted, &none, &[None]), routed(&wanted, &none, &[Some(1)]));
        assert_eq!(sent(&first, &external), ["c s #1 Pending"]);
        assert_eq!(
            sent(&routed(&wanted, &first, &[Some(2), Some(3)]), &first),
            ["c s #2 Pending", "c s #3 Pending", "c s #1 Canceled"]
        );
        assert_eq!(routed(&wanted, &first, &[]), first);
    }

    #[test]
    fn status_stays_in_the_pipeline_that_received_it() {
        let (wanted, none) = (statuses(&[("s", Pending)]), Statuses::new());
        let received_by = |mut all: Statuses, id| {
            all.values_mut().for_each(|status| status.job_of = Some(id));
            all
        };
        let external = received_by(routed(&wanted, &none, &[None]), 1);
        assert_eq!(
            sent(&routed(&wanted, &none, &[Some(2)]), &external),
            ["c s #2 Pending", "c s 0:topic Canceled"]
        );
        assert_eq!(sent(&routed(&wanted, &none, &[Some(1)]), &external), ["c s #1 Pending"]);

        let posted = received_by(statuses(&[("s (apply)", Pending)]), 7);
        let changes =
            Changes::between(&statuses(&[("s (apply)", Success), ("s/a (apply)", Success)]), &posted);
        assert_eq!(Vec::from_iter(changes.send.iter().map(|one| one.status.job_of)), [Some(7); 2]);
    }

    #[test]
    fn summary_of_a_push_is_sent_first() {
        let wanted = statuses(&[("s (apply)", Pending), ("s/a (apply)", Success)]);
        assert_eq!(sent(&wanted, &Statuses::new()), ["c s (apply) Pending"]);
    }

    #[test]
    fn unaffected_workspace_stops_blocking() {
        let posted = statuses(&[("s", Pending), ("s/a", Failure), ("s/a (apply)", Failure)]);
        let pending = Changes::between(&statuses(&[("s", Pending)]), &posted);
        assert_eq!((pending.send.len(), pending.forget), (0, vec![&posted["c s/a (apply)"]]));
        assert_eq!(sent(&statuses(&[("s", Success)]), &posted), ["c s Success", "c s/a Success"]);
    }
}
