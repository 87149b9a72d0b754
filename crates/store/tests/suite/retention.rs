//! Expiry and garbage collection.

use std::time::{Duration, SystemTime};

use lifecycle::id::{ConfigurationVersionId, StateVersionId};
use lifecycle::retention::{Retention, RetentionLimit};
use lifecycle::{Backing, BackingChange, Event, Facts, RunCause};
use store::{
    ConfigurationPurpose, ConfigurationResult, Digest, Error, NewConfigurationVersion, NewRun,
    NewStateVersion, PageRequest, Run, RunFilter, RunUpdate, RunWrite, StateMeta, Store, Waived, Waiver,
    Workspace,
};

use super::{TO_CONFIRMATION, at, event, new_run, queued, record, through, workspace};

const DAY: i64 = 24 * 60 * 60;

/// Creates a run that finishes on `day`, with its own log and configuration version.
async fn ended_on(store: &Store, workspace: &Workspace, day: i64) -> (Run, Digest) {
    let log = store.blobs().put_bytes(format!("log of day {day}")).await.unwrap().digest;
    let configuration = NewConfigurationVersion {
        id: ConfigurationVersionId::generate(),
        workspace: workspace.id,
        source: "tfe-api".into(),
        purpose: ConfigurationPurpose::default(),
        created_by: None,
        created_at: at(day * DAY),
    };
    let archive = store.blobs().put_bytes(format!("configuration of day {day}")).await.unwrap();
    let result = ConfigurationResult::Uploaded { digest: archive.digest, size: archive.size, commit: None };
    let id = configuration.id;
    store.put_configuration_version(configuration, result, at(day * DAY)).await.unwrap();
    let new = NewRun { configuration_version: Some(id), ..new_run(workspace, Facts::default()) };
    let run = store.create_run(NewRun { created_at: at(day * DAY), ..new }).await.unwrap();
    let mut run = through(store, &run, &[Event::Start, Event::Launch]).await;
    let update = RunUpdate { log: Some((lifecycle::Stage::Plan, log)), ..RunUpdate::default() };
    run = store.record(store::RunEvent { update, ..event(&run, super::UNCHANGED) }).await.unwrap();
    assert!(run.state.is_final());
    (run, log)
}

async fn state_of(store: &Store, workspace: &Workspace, run: Option<&Run>, day: i64) -> StateVersionId {
    let content = store.blobs().put_bytes(format!("state of day {day}")).await.unwrap();
    let new = NewStateVersion {
        id: StateVersionId::generate(),
        workspace: workspace.id,
        run: run.map(|run| run.id),
        meta: StateMeta {
            serial: day.unsigned_abs() + 1,
            lineage: "a".into(),
            terraform_version: "1.11.4".into(),
        },
        digest: content.digest,
        size: content.size,
        created_at: at(day * DAY),
        created_by: "ada".into(),
        json: None,
    };
    let id = new.id;
    store.add_state_version(new).await.unwrap();
    id
}

fn retain_newest(runs: usize, states: usize) -> Retention {
    let of = |newest| RetentionLimit { newest, days: None };
    Retention { runs: of(runs), states: of(states) }
}

async fn expire(store: &Store, workspace: &Workspace, retention: Retention, day: i64) -> (usize, usize) {
    let mut removed = (0, 0);
    loop {
        let expired = store.expire(workspace.id, retention, Default::default(), at(day * DAY)).await.unwrap();
        removed = (removed.0 + expired.runs.len(), removed.1 + expired.states);
        if !expired.more {
            return removed;
        }
    }
}

/// Returns a time past the garbage collection grace period.
fn later() -> SystemTime {
    SystemTime::now() + Duration::from_secs(25 * 60 * 60)
}

pub(crate) async fn plans_of_working_trees_displace_no_other_run(store: Store) {
    let network = workspace(&store, "network").await;
    let (oldest, _) = ended_on(&store, &network, 0).await;
    ended_on(&store, &network, 1).await;
    let facts = Facts { cause: RunCause::WorkingTree, plan_only: true, ..Facts::default() };
    for _ in 0..25 {
        let run = store.create_run(new_run(&network, facts)).await.unwrap();
        through(&store, &run, &[Event::Start, Event::Launch, super::UNCHANGED]).await;
    }
    assert_eq!(expire(&store, &network, retain_newest(22, 1), 60).await, (5, 0));
    assert!(store.run(oldest.id).await.is_ok());
}

pub(crate) async fn expiry_deletes_records_and_frees_blobs(store: Store) {
    let network = workspace(&store, "network").await;
    let mut runs = Vec::new();
    for day in 0..30 {
        let (run, log) = ended_on(&store, &network, day).await;
        state_of(&store, &network, Some(&run), day).await;
        runs.push((run, log));
    }
    // The newest records are retained.
    assert_eq!(expire(&store, &network, retain_newest(1000, 200), 60).await, (0, 0));
    assert_eq!(expire(&store, &network, retain_newest(10, 5), 60).await, (20, 25));
    assert_eq!(expire(&store, &network, retain_newest(10, 5), 60).await, (0, 0), "once is enough");
    let left = store.runs(&RunFilter::default(), PageRequest::first(100)).await.unwrap();
    let expected: Vec<_> = runs[20..].iter().rev().map(|(run, _)| run.id).collect();
    assert_eq!(left.items.iter().map(|run| run.id).collect::<Vec<_>>(), expected);
    assert_eq!(store.state_versions(network.id, PageRequest::first(100)).await.unwrap().total, 5);
    let configurations = store.configuration_versions(network.id, PageRequest::first(100)).await.unwrap();
    assert_eq!(configurations.total, 10);
    let gone = &runs[0].0;
    assert_eq!(store.run(gone.id).await, Err(Error::NotFound(gone.id.to_string())));
    assert!(store.journal(gone.id).await.unwrap().is_empty());

    // Unreferenced blobs are deleted only after the grace period.
    assert_eq!(store.sweep_blobs(SystemTime::now()).await.unwrap().files, 0);
    let swept = store.sweep_blobs(later()).await.unwrap();
    assert_eq!(swept.files, 20 + 20 + 25);
    assert!(store.blobs().read(runs[0].1).await.is_err());
    for (_, log) in &runs[20..] {
        store.blobs().read(*log).await.unwrap();
    }
    // Deleted content can be stored again.
    let again = store.blobs().put_bytes("log of day 0").await.unwrap();
    assert_eq!(store.blobs().read(again.digest).await.unwrap(), b"log of day 0");
}

pub(crate) async fn active_runs_and_current_state_never_expire(store: Store) {
    let network = workspace(&store, "network").await;
    let (first, _) = ended_on(&store, &network, 0).await;
    // The oldest run created the current state.
    let current = state_of(&store, &network, Some(&first), 0).await;
    let (_, log) = ended_on(&store, &network, 1).await;
    let (last_success, _) = ended_on(&store, &network, 2).await;
    let waiting = through(&store, &queued(&store, &network).await, &TO_CONFIRMATION).await;
    let pending = queued(&store, &network).await;
    let retention = retain_newest(1, 1);
    assert_eq!(expire(&store, &network, retention, 1000).await, (1, 0));
    for run in [&first, &last_success, &waiting, &pending] {
        assert_eq!(store.run(run.id).await.unwrap().id, run.id);
    }
    assert_eq!(store.current_state(network.id).await.unwrap().unwrap().id, current);
    assert_eq!(store.baselines(&[network.id]).await.unwrap()[&network.id].state, Some(current));
    store.sweep_blobs(later()).await.unwrap();
    assert!(store.blobs().read(log).await.is_err());
    store.blobs().read(store.current_state(network.id).await.unwrap().unwrap().digest).await.unwrap();
    record(&store, &waiting, Event::Confirm).await.unwrap();
}

pub(crate) async fn sweep_retains_blob_named_in_error(store: Store) {
    let network = workspace(&store, "network").await;
    let blob = store.blobs().put_bytes("a state that its backend did not take").await.unwrap().digest;
    let run = through(&store, &queued(&store, &network).await, &[Event::Start, Event::Launch]).await;
    let update = RunUpdate {
        failure: Some(lifecycle::Failure { saved_states: vec![blob.to_string()], ..Default::default() }),
        ..RunUpdate::default()
    };
    let failed = Event::PlanEnded { outcome: lifecycle::PlanOutcome::Failed, policies: false };
    store.record(store::RunEvent { update, ..event(&run, failed) }).await.unwrap();
    assert_eq!(store.sweep_blobs(later()).await.unwrap().files, 0);
    store.blobs().read(blob).await.unwrap();
}

pub(crate) async fn puts_succeed_during_sweep(store: Store) {
    // Store the same blobs repeatedly, while sweeps with a future clock delete them.
    let puts = async {
        for round in 0..200 {
            let content = format!("content {}", round % 7);
            store.blobs().put_bytes(content).await.unwrap();
        }
    };
    let sweeps = async {
        let mut removed = 0;
        for _ in 0..40 {
            removed += store.sweep_blobs(later()).await.unwrap().files;
        }
        assert!(removed > 0, "this proves nothing");
    };
    tokio::join!(puts, sweeps);
    let kept = store.blobs().put_bytes("content 0").await.unwrap();
    assert_eq!(store.blobs().read(kept.digest).await.unwrap(), b"content 0");
}

pub(crate) async fn only_soft_deleted_data_is_restorable(store: Store) {
    let network = workspace(&store, "network").await;
    let [older, current] =
        [state_of(&store, &network, None, 0).await, state_of(&store, &network, None, 1).await];
    let change =
        async |id, change| store.change_state_backing(id, change).await.map(|version| version.backing);
    assert!(change(current, BackingChange::SoftDelete).await.is_err());
    assert_eq!(change(older, BackingChange::SoftDelete).await, Ok(Backing::SoftDeleted));
    store.sweep_blobs(later()).await.unwrap();
    assert_eq!(change(older, BackingChange::Restore).await, Ok(Backing::Available));
    let digest = store.state_version(older).await.unwrap().digest;
    store.blobs().open_verified(digest).await.unwrap();

    change(older, BackingChange::SoftDelete).await.unwrap();
    assert_eq!(change(older, BackingChange::Delete).await, Ok(Backing::Deleted));
    store.sweep_blobs(later()).await.unwrap();
    assert!(store.blobs().open_verified(digest).await.is_err());
    assert!(change(older, BackingChange::Restore).await.is_err());
    // The current configuration version cannot be archived.
    let (run, _) = ended_on(&store, &network, 2).await;
    let id = run.configuration_version.unwrap();
    let archived = store.change_configuration_backing(id, BackingChange::Archive).await;
    assert!(archived.is_err(), "the next run would get it");
    ended_on(&store, &network, 3).await;
    let archived = store.change_configuration_backing(id, BackingChange::Archive).await.unwrap();
    assert_eq!((archived.is_archived(), archived.digest()), (true, None));
}

pub(crate) async fn parts_are_kept_as_long_as_a_list_names_them(store: Store) {
    let network = workspace(&store, "network").await;
    let blob = async |content: &str| store.blobs().put_bytes(content).await.unwrap().digest;
    let (shared, old, new) = (blob("shared").await, blob("old").await, blob("new").await);
    let mut ids = Vec::new();
    for (list, own) in [("first list", old), ("second list", new), ("second list", new)] {
        let version = NewConfigurationVersion {
            id: ConfigurationVersionId::generate(),
            workspace: network.id,
            source: "tfe-api".into(),
            purpose: ConfigurationPurpose::default(),
            created_by: None,
            created_at: at(0),
        };
        let result = ConfigurationResult::Uploaded { digest: blob(list).await, size: 1, commit: None };
        ids.push(
            store.put_configuration_in_parts(version, result, vec![shared, own], at(0)).await.unwrap().id,
        );
    }
    assert!(store.is_list_of_parts(Digest::of(b"first list")).await.unwrap());
    assert!(!store.is_list_of_parts(shared).await.unwrap());
    store.sweep_blobs(later()).await.unwrap();
    store.blobs().verify(old).await.unwrap();

    for (id, change) in
        ids[..2].iter().flat_map(|id| [(id, BackingChange::SoftDelete), (id, BackingChange::Delete)])
    {
        store.change_configuration_backing(*id, change).await.unwrap();
    }
    store.sweep_blobs(later()).await.unwrap();
    assert!(store.blobs().verify(old).await.is_err());
    store.blobs().verify(shared).await.unwrap();
    store.blobs().verify(new).await.unwrap();
}

pub(crate) async fn expiry_retains_what_later_runs_read(store: Store) {
    let network = workspace(&store, "network").await;
    let (reviewed, _) = ended_on(&store, &network, 0).await;
    let (old, _) = ended_on(&store, &network, 1).await;
    let (baseline, _) = ended_on(&store, &network, 2).await;
    for _ in 0..3 {
        let run = through(&store, &queued(&store, &network).await, &TO_CONFIRMATION).await;
        let discard = store::RunEvent { at: at(3 * DAY), ..event(&run, Event::Discard) };
        store.record(discard).await.unwrap();
    }
    let in_use = std::sync::Arc::new([reviewed.id].into());
    let expired = store.expire(network.id, retain_newest(1, 1), in_use, at(60 * DAY)).await.unwrap();
    assert_eq!([reviewed.id, old.id, baseline.id].map(|id| expired.runs.contains(&id)), [false, true, false]);
    assert_eq!(store.last_applied_run(network.id).await.unwrap(), Some(baseline));
}

pub(crate) async fn waivers_last_as_long_as_their_run(store: Store) {
    let network = workspace(&store, "network").await;
    let runs = [ended_on(&store, &network, 0).await.0.id, ended_on(&store, &network, 1).await.0.id];
    let waived = |run, by: &str, second| Waived { run, by: by.to_owned(), at: at(second) };
    let writes = vec![
        RunWrite::Waive(Waiver::Order, waived(runs[1], "later", 2)),
        RunWrite::Waive(Waiver::Order, waived(runs[0], "earlier", 1)),
        RunWrite::Waive(Waiver::Failure, waived(runs[1], "other", 0)),
    ];
    store.record_together(writes).await.unwrap();
    let found = store.waivers(Waiver::Order, &runs).await.unwrap();
    assert_eq!(found, [waived(runs[0], "earlier", 1), waived(runs[1], "later", 2)]);
    assert_eq!(store.waivers(Waiver::Policies, &runs).await.unwrap(), []);

    store.expire(network.id, retain_newest(1, 1), Default::default(), at(60 * DAY)).await.unwrap();

    assert_eq!(store.waivers(Waiver::Order, &runs).await.unwrap(), [waived(runs[1], "later", 2)]);
}
