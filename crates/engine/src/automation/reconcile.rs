//! Brings the records of a repository up to date.

use std::collections::{BTreeMap, HashMap, HashSet};

use automation::{Entry, Progress, PullRequest, Pushed};
use lifecycle::id::{RunId, WorkspaceId};
use store::Tracked as _;

use super::pull_requests::PullRequests;

#[derive(Default)]
pub(super) struct Reconciler {
    /// The commits of each recent push.
    ranges: HashMap<(String, String), HashSet<String>>,
}

impl Reconciler {
    /// Brings the records up to date with their runs. This needs no forge.
    pub(super) async fn settle(
        &mut self,
        of: &PullRequests<'_>,
    ) -> Result<(Vec<PullRequest>, Vec<Pushed>), store::Error> {
        let (store, key) = (&of.context.store, &of.repository.key);
        let mut pushes: Vec<Pushed> = store.tracked(key).await?;
        pushes.sort_by(|one, other| (one.at, &one.name).cmp(&(other.at, &other.name)));
        let active: Vec<RunId> =
            pushes.iter().filter(|push| !push.followed.ended).map(|push| push.followed.run).collect();
        let (runs, mut writes) = (store.runs_with(&active).await?, Vec::new());
        for push in pushes.iter_mut().filter(|push| !push.followed.ended) {
            push.followed.update(runs.get(&push.followed.run));
            writes.extend(push.followed.ended.then(|| push.saved(key)));
        }
        store.track(writes).await?;
        self.read_ranges(of, &pushes).await;

        let _alone = of.repository.live.pull_requests.lock().await;
        let mut records = Vec::new();
        for mut record in of.all().await?.into_values() {
            if self.link_applies(&mut record, &pushes) {
                store.track(vec![record.saved(key)]).await?;
            }
            let is_settled = record.outdated.is_empty() && record.active_runs().is_empty();
            records.push(if is_settled { record } else { of.settle(record).await? });
        }
        Ok((records, pushes))
    }

    async fn read_ranges(&mut self, of: &PullRequests<'_>, pushes: &[Pushed]) {
        let needed: HashSet<_> = pushes.iter().filter_map(range).collect();
        self.ranges.retain(|range, _| needed.contains(range));
        for range in needed {
            if !self.ranges.contains_key(&range)
                && let Ok(commits) = of.repository.live.mirror.commits(&range.0, &range.1).await
            {
                self.ranges.insert(range, commits);
            }
        }
    }

    /// Gives a merged pull request the newest run of each workspace that covers its merge. Says whether the record has changed.
    fn link_applies(&self, record: &mut PullRequest, pushes: &[Pushed]) -> bool {
        let covering: HashSet<_> = self
            .ranges
            .iter()
            .filter(|(_, commits)| record.is_merged_in(commits))
            .map(|(range, _)| range)
            .collect();
        if covering.is_empty() {
            return false;
        }
        let covers = |push: &&Pushed| {
            let is_planned = record.plans.contains_key(&push.workspace)
                || record.closed.as_ref().is_some_and(|closed| !closed.head_was_planned);
            is_planned && range(push).is_some_and(|range| covering.contains(&range))
        };
        let newest: BTreeMap<WorkspaceId, &Pushed> =
            pushes.iter().filter(covers).map(|push| (push.workspace, push)).collect();
        let mut has_changed = false;
        for (id, push) in newest {
            if record.applies.get(&id).and_then(|entry| entry.progress.run()) != Some(push.followed.run) {
                let progress = Progress::Started(push.followed.clone());
                record
                    .applies
                    .insert(id, Entry { workspace: push.name.clone(), reason: String::new(), progress });
                has_changed = true;
            }
        }
        has_changed
    }
}

fn range(push: &Pushed) -> Option<(String, String)> {
    Some((push.previous.clone()?, push.tip.sha.clone()))
}
