//! Evidence of applies in the bucket, which reveals a database that was rolled back.
//!
//! The database numbers the applies of each workspace. After it has committed the start or the end of one, the bucket gets an
//! empty object, `applies/WORKSPACE/NUMBER.RUN.PHASE`. A marker that is ahead of the database therefore proves a rollback.
//! All information is in the names, so a delayed request cannot overwrite newer evidence, and one listing reads it all.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Path, PathBuf};

use async_util::blocking;
use lifecycle::id::{RunId, WorkspaceId};

use crate::bucket::Bucket;
use crate::db::Db;
use crate::sql::recovery::{self, LatestApply};
use crate::{Digest, Error};

const DIRECTORY: &str = "applies";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    Started,
    /// With the workspace's state at that time, if Signalbox stores it.
    Ended(Option<Digest>),
}

/// The markers of a workspace sort from oldest to newest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Marker {
    pub(crate) workspace: WorkspaceId,
    pub(crate) number: i64,
    pub(crate) run: RunId,
    pub(crate) phase: Phase,
}

/// The latest apply of a workspace, if the database has lost its start or its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LostApply {
    /// The database may not have this workspace.
    pub workspace: WorkspaceId,
    /// The database may not have this run.
    pub run: RunId,
    /// The state after the last lost apply that ended, which may be an earlier one.
    pub state: Option<Digest>,
    pub(crate) number: i64,
}

impl Marker {
    fn name(&self) -> PathBuf {
        let phase = match self.phase {
            Phase::Started => "started".to_owned(),
            Phase::Ended(None) => "ended".to_owned(),
            Phase::Ended(Some(state)) => format!("ended.{state}"),
        };
        format!("{DIRECTORY}/{}/{}.{}.{phase}", self.workspace, self.number, self.run).into()
    }

    fn parse(name: &Path) -> Option<Self> {
        let parts: Vec<_> = name.to_str()?.split(['/', '.']).collect();
        let [DIRECTORY, workspace, number, run, phase @ ..] = parts.as_slice() else { return None };
        let phase = match phase {
            ["started"] => Phase::Started,
            ["ended"] => Phase::Ended(None),
            ["ended", state] => Phase::Ended(Some(state.parse().ok()?)),
            _ => return None,
        };
        Some(Self {
            workspace: workspace.parse().ok()?,
            number: number.parse().ok()?,
            run: run.parse().ok()?,
            phase,
        })
    }

    fn is_ahead_of(&self, latest: Option<&LatestApply>, unfinished: &HashSet<RunId>) -> bool {
        match latest {
            Some(latest) if (latest.number, latest.run) == (self.number, self.run) => {
                self.phase != Phase::Started && unfinished.contains(&self.run)
            }
            Some(latest) => latest.number <= self.number,
            None => true,
        }
    }

    pub(crate) async fn upload(self, bucket: &Bucket) -> Result<(), Error> {
        let bucket = bucket.clone();
        blocking(move || bucket.upload(&self.name(), &mut std::io::empty())).await
    }

    /// Deletes the workspace's older markers. Upload this one first.
    pub(crate) async fn delete_older(self, bucket: &Bucket) -> Result<(), Error> {
        let bucket = bucket.clone();
        blocking(move || {
            let markers = list_in(&bucket, &Path::new(DIRECTORY).join(self.workspace.to_string()))?;
            markers
                .iter()
                .filter(|marker| **marker < self)
                .try_for_each(|marker| bucket.delete(&marker.name()))
        })
        .await
    }
}

fn list_in(bucket: &Bucket, directory: &Path) -> Result<Vec<Marker>, Error> {
    let mut markers: Vec<_> =
        bucket.list_in(directory)?.keys().filter_map(|name| Marker::parse(name)).collect();
    markers.sort_unstable();
    Ok(markers)
}

/// All markers of an installation, sorted.
#[derive(Debug, Default)]
pub(crate) struct Markers(Vec<Marker>);

impl Markers {
    /// Call it before reading the database, which a running daemon keeps ahead of the bucket.
    pub(crate) async fn list(bucket: Option<&Bucket>) -> Result<Self, Error> {
        let Some(bucket) = bucket.cloned() else { return Ok(Self::default()) };
        blocking(move || list_in(&bucket, Path::new(DIRECTORY))).await.map(Self)
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The latest apply of each workspace, if its end has no marker yet.
    pub(crate) fn in_progress(&self) -> impl Iterator<Item = Marker> {
        let latest = self.0.chunk_by(|one, next| one.workspace == next.workspace).filter_map(<[_]>::last);
        latest.copied().filter(|marker| marker.phase == Phase::Started)
    }

    pub(crate) async fn lost_by(&self, db: &mut Db) -> Result<Vec<LostApply>, Error> {
        if self.is_empty() {
            return Ok(Vec::new());
        }
        let latest = recovery::latest_applies(db, None).await?;
        Ok(self.ahead_of(&latest, &recovery::unfinished_runs(db).await?))
    }

    /// Refuses a database that has lost an apply.
    pub(crate) async fn verify(&self, db: &mut Db) -> Result<(), Error> {
        self.lost_by(db).await?.first().map_or(Ok(()), |lost| Err(Error::LostApply(lost.run)))
    }

    fn ahead_of(
        &self,
        latest: &HashMap<WorkspaceId, LatestApply>,
        unfinished: &HashSet<RunId>,
    ) -> Vec<LostApply> {
        let mut lost = BTreeMap::<WorkspaceId, LostApply>::new();
        let ahead =
            self.0.iter().filter(|marker| marker.is_ahead_of(latest.get(&marker.workspace), unfinished));
        for &Marker { workspace, number, run, phase } in ahead {
            let state = match phase {
                Phase::Started => lost.get(&workspace).and_then(|earlier| earlier.state),
                Phase::Ended(state) => state,
            };
            lost.insert(workspace, LostApply { workspace, run, state, number });
        }
        lost.into_values().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn started() -> Marker {
        Marker {
            workspace: WorkspaceId::generate(),
            number: 2,
            run: RunId::generate(),
            phase: Phase::Started,
        }
    }

    #[test]
    fn marker_name_round_trips() {
        for phase in [Phase::Started, Phase::Ended(None), Phase::Ended(Some(Digest::of(b"state")))] {
            let marker = Marker { phase, ..started() };
            assert_eq!(Marker::parse(&marker.name()), Some(marker));
            assert_eq!(Marker::parse(marker.name().parent().unwrap()), None);
        }
    }

    #[test]
    fn marker_detects_older_or_diverged_database() {
        let (marker, other) = (started(), RunId::generate());
        for (phase, latest, is_unfinished, is_ahead) in [
            (Phase::Started, None, false, true),
            (Phase::Started, Some((1, other)), true, true),
            (Phase::Started, Some((2, other)), false, true),
            (Phase::Started, Some((2, marker.run)), true, false),
            (Phase::Started, Some((2, marker.run)), false, false),
            (Phase::Ended(None), Some((2, marker.run)), true, true),
            (Phase::Ended(None), Some((2, marker.run)), false, false),
            (Phase::Ended(None), Some((3, other)), false, false),
            (Phase::Ended(None), Some((3, marker.run)), true, false),
        ] {
            let latest = latest.map(|(number, run)| LatestApply { number, run });
            let unfinished = is_unfinished.then_some(marker.run).into_iter().collect();
            let found = Marker { phase, ..marker }.is_ahead_of(latest.as_ref(), &unfinished);
            assert_eq!(found, is_ahead, "{phase:?} {latest:?} {is_unfinished}");
        }
    }

    #[test]
    fn unfinished_lost_apply_uses_previous_state() {
        let (last, state) = (started(), Some(Digest::of(b"state")));
        let previous = Marker { number: 1, run: RunId::generate(), phase: Phase::Ended(state), ..last };
        let lost = Markers(vec![previous, last]).ahead_of(&HashMap::new(), &HashSet::new());
        assert_eq!(lost, [LostApply { workspace: last.workspace, run: last.run, state, number: 2 }]);
    }
}
