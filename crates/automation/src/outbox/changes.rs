//! The difference between the statuses that a forge should have and those that it has.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use store::Tracked as _;
use vcs::StatusState::{Canceled, Pending, Success};
use vcs::{Outcome, Pipeline};

use super::order::{Kind, Report};
use crate::posted::PostedStatus;

/// Statuses keyed by record name.
type Statuses = BTreeMap<String, PostedStatus>;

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
        Report { name: self.status.name(), commit: commit.clone(), scope, kind: self.kind }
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
    /// Compares desired and posted statuses. `summary` is the summary status's context.
    pub fn between(wanted: &Statuses, posted: &'a Statuses, summary: &str) -> Self {
        let summary_in = |all: &Statuses, of: &PostedStatus| all.get(&of.name_of_sibling(summary))?.state();
        let mut changes = Self::default();
        for (name, status) in wanted.iter().filter(|(name, status)| posted.get(*name) != Some(status)) {
            let before = posted.get(name);
            let may_be_green =
                before.is_some_and(|before| before.state().is_none_or(|state| state == Success));
            let kind = match (status.context == summary, status.state()) {
                (true, state) if may_be_green && state != Some(Success) => Kind::Withdrawal,
                (true, _) => Kind::Summary,
                // Without the summary, one workspace's success would pass a GitLab pipeline.
                _ if status.pipeline.is_some() && summary_in(posted, status).is_none() => continue,
                (false, Some(Pending)) if !may_be_green => Kind::Progress,
                (false, _) => Kind::Detail,
            };
            changes.send.push(Change { status: status.clone(), before, kind });
        }
        let checks: HashSet<_> = wanted.values().map(|status| (&status.commit, &status.context)).collect();
        for (_, old) in posted.iter().filter(|(name, _)| !wanted.contains_key(*name)) {
            // A status without a pipeline ID goes to the newest pipeline, where it could overwrite its successor.
            let is_replaced = old.pipeline.as_ref().is_none_or(|pipeline| pipeline.id.is_none())
                && checks.contains(&(&old.commit, &old.context));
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
    use vcs::StatusState::{self, Failure};

    use super::*;

    fn statuses(all: &[(&str, StatusState)]) -> Statuses {
        let all = all.iter().map(|(context, state)| PostedStatus {
            commit: "c".to_owned(),
            context: (*context).to_owned(),
            reference: "topic".to_owned(),
            pipeline: None,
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
        Changes::between(wanted, posted, "s").send.iter().map(line).collect()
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
    fn unaffected_workspace_stops_blocking() {
        let posted = statuses(&[("s", Pending), ("s/a", Failure), ("s/a (apply)", Failure)]);
        let pending = Changes::between(&statuses(&[("s", Pending)]), &posted, "s");
        assert_eq!((pending.send.len(), pending.forget), (0, vec![&posted["c s/a (apply)"]]));
        assert_eq!(sent(&statuses(&[("s", Success)]), &posted), ["c s Success", "c s/a Success"]);
    }
}
