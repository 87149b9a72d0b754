//! Workspace sync, access and locks.

use std::collections::BTreeMap;

use jiff::Timestamp;
use lifecycle::id::WorkspaceId;
use lifecycle::{AccessLevel, Event};
use store::{
    Change, Error, Lock, LockError, NewWorkspace, PageRequest, RunEvent, RunFilter, Settings, Store,
    SyncReport, Visibility, Workspace,
};

use super::{TO_CONFIRMATION, at, event, new_run, queued, queued_plan_only, through, workspace};

fn lock(by: &str) -> Lock {
    Lock { by: by.into(), reason: "maintenance".into(), at: at(5) }
}

/// Syncs a config file that defines these workspaces, each with this team access.
async fn configure(
    store: &Store,
    names: &[&str],
    access: &BTreeMap<String, AccessLevel>,
    now: Timestamp,
) -> SyncReport {
    let configured = names.iter().map(|name| ((*name).to_owned(), access.clone())).collect();
    store.sync_workspaces(configured, now).await.unwrap()
}

async fn named(store: &Store, name: &str) -> Workspace {
    store.workspace_by_name(name).await.unwrap().unwrap()
}

pub(crate) async fn name_of_a_removed_empty_workspace_starts_anew(store: Store) {
    let mut changes = store.changes();
    let nobody = BTreeMap::new();
    configure(&store, &["network", "Network"], &nobody, at(0)).await;
    let first = named(&store, "network").await;
    assert_ne!(named(&store, "Network").await.id, first.id);
    assert_eq!(configure(&store, &["network", "Network"], &nobody, at(1)).await, SyncReport::default());
    assert_eq!(named(&store, "network").await, first);

    let synced = configure(&store, &["Network"], &nobody, at(2)).await;
    assert_eq!(synced, SyncReport { removed: vec![("network".into(), None)], ..SyncReport::default() });
    let removed = named(&store, "network").await;
    assert_eq!((removed.removed_at, removed.updated_at), (Some(at(2)), at(2)));
    assert_eq!(configure(&store, &["Network"], &nobody, at(3)).await, SyncReport::default());
    assert_eq!(store.workspaces().await.unwrap().len(), 2);

    let synced = configure(&store, &["network", "Network"], &nobody, at(4)).await;
    let next = named(&store, "network").await;
    assert_eq!((next.id == first.id, next.created_at, next.removed_at), (false, at(4), None));
    let earlier = store.workspace(first.id).await.unwrap();
    assert_eq!((&earlier.name, earlier.removed_at), (&format!("network-{}", first.id), Some(at(2))));
    assert_eq!(synced.replaced, [("network".to_owned(), earlier.name)]);

    assert_eq!(store.workspace_by_name("other").await.unwrap(), None);
    let unknown = WorkspaceId::generate();
    assert_eq!(store.workspace(unknown).await, Err(Error::NotFound(unknown.to_string())));

    // Three creations, one removal and one new name. No-op syncs publish nothing.
    let told: Vec<_> = std::iter::from_fn(|| changes.try_recv().ok()).collect();
    assert_eq!(told.iter().filter(|change| **change == Change::Workspace { id: first.id }).count(), 3);
    assert_eq!(told.len(), 5);
}

pub(crate) async fn readded_workspace_does_not_regain_old_access(store: Store) {
    configure(&store, &["network"], &[("operators".to_owned(), AccessLevel::Write)].into(), at(0)).await;
    configure(&store, &[], &BTreeMap::new(), at(1)).await;
    configure(&store, &["network"], &BTreeMap::new(), at(2)).await;
    assert_eq!(named(&store, "network").await.access, BTreeMap::new());
}

pub(crate) async fn sync_preserves_api_managed_workspaces(store: Store) {
    let settings = Settings { auto_apply: true, ..Settings::default() };
    let created = NewWorkspace { settings: settings.clone(), ..NewWorkspace::named("made", at(0)) };
    let created = store.create_workspace(created).await.unwrap();
    assert_eq!(store.workspace_settings(created.id).await.unwrap(), Some(settings));
    let taken = store.create_workspace(NewWorkspace::named("made", at(1))).await;
    assert_eq!(taken, Err(Error::Exists("workspace made".into())));

    let nobody = BTreeMap::new();
    configure(&store, &["network"], &nobody, at(2)).await;
    assert_eq!(store.workspace_settings(named(&store, "network").await.id).await.unwrap(), None);
    let synced = configure(&store, &["made"], &nobody, at(3)).await;
    assert_eq!(synced.removed, [("network".into(), None)]);
    let conflict = Some(synced.held[0].1.clone());
    assert_eq!(store.workspace(created.id).await.unwrap(), Workspace { conflict, ..created });
    assert_eq!(store.held_or_orphaned().await.unwrap().len(), 1);
    assert!(!store.is_sync_outdated().await.unwrap());
}

pub(crate) async fn removed_workspace_rejects_only_new_runs(store: Store) {
    configure(&store, &["network"], &BTreeMap::new(), at(0)).await;
    let network = named(&store, "network").await;
    let run = queued(&store, &network).await;
    configure(&store, &[], &BTreeMap::new(), at(2)).await;
    let refused = store.create_run(new_run(&network, run.facts)).await;
    assert_eq!(refused, Err(Error::WorkspaceRemoved("network".into())));
    let run = through(&store, &run, &TO_CONFIRMATION).await;
    through(&store, &run, &[Event::Discard]).await;
}

pub(crate) async fn removed_workspace_access_has_grace_period(store: Store) {
    let access: BTreeMap<_, _> = [("operators".to_owned(), AccessLevel::Write)].into();
    configure(&store, &["now", "long ago", "idle"], &access, at(0)).await;
    let [ended_now, ended_long_ago, idle] = ["now", "long ago", "idle"].map(|name| named(&store, name));
    let (ended_now, ended_long_ago, idle) = (ended_now.await, ended_long_ago.await, idle.await);
    assert_eq!([&ended_now.access, &ended_long_ago.access, &idle.access], [&access; 3]);
    // List visibility must agree with the workspace's access.
    let operators = Visibility::Teams(vec!["operators".into()]);
    let now_of = async |id| {
        let access = store.workspace(id).await.unwrap().access;
        let listed = RunFilter { visible: operators.clone(), workspace: Some(id), ..RunFilter::default() };
        let runs = store.runs(&listed, PageRequest::first(1)).await.unwrap();
        assert_eq!(runs.total > 0, !access.is_empty());
        access
    };
    let runs = [queued(&store, &ended_now).await, queued(&store, &ended_long_ago).await];
    // A run that finished before the removal does not extend access.
    let before = queued(&store, &idle).await;
    store.record(RunEvent { at: Timestamp::now(), ..event(&before, Event::Discard) }).await.unwrap();
    configure(&store, &["idle"], &access, at(2)).await;
    for id in [ended_now.id, ended_long_ago.id] {
        assert_eq!(now_of(id).await, access, "a run is under way");
    }
    configure(&store, &[], &access, Timestamp::now()).await;
    assert_eq!(now_of(idle.id).await, BTreeMap::new());
    let [now, long_ago] = runs;
    store.record(RunEvent { at: Timestamp::now(), ..event(&now, Event::Discard) }).await.unwrap();
    store.record(RunEvent { at: at(3), ..event(&long_ago, Event::Discard) }).await.unwrap();
    assert_eq!(now_of(ended_now.id).await, access, "people see how it ended");
    assert_eq!(now_of(ended_long_ago.id).await, BTreeMap::new());
}

pub(crate) async fn concurrent_locks_have_one_winner(store: Store) {
    let network = workspace(&store, "network").await;
    let (ada, grace) = tokio::join!(
        store.lock_workspace(network.id, lock("ada")),
        store.lock_workspace(network.id, lock("grace"))
    );
    let (won, lost) = if ada.is_ok() { (ada, grace) } else { (grace, ada) };
    let held = won.unwrap().lock.unwrap();
    assert_eq!(lost, Err(LockError::Locked(held.clone())));
    assert_eq!(store.workspace(network.id).await.unwrap().lock, Some(held));
}

pub(crate) async fn unlock_requires_holder_or_force(store: Store) {
    let network = workspace(&store, "network").await;
    assert_eq!(store.unlock_workspace(network.id, "ada", at(6)).await, Err(LockError::NotLocked));
    assert_eq!(store.force_unlock_workspace(network.id, at(6)).await, Err(LockError::NotLocked));

    store.lock_workspace(network.id, lock("ada")).await.unwrap();
    let refused = store.unlock_workspace(network.id, "grace", at(7)).await.unwrap_err();
    assert_eq!(refused, LockError::LockedByAnother(lock("ada")));
    assert_eq!(refused.to_string(), "the workspace is locked by User ada");
    let unlocked = store.unlock_workspace(network.id, "ada", at(8)).await.unwrap();
    assert_eq!((unlocked.lock, unlocked.updated_at), (None, at(8)));

    store.lock_workspace(network.id, lock("ada")).await.unwrap();
    assert_eq!(store.force_unlock_workspace(network.id, at(9)).await.unwrap().lock, None);
    let unknown = WorkspaceId::generate();
    let missing = LockError::Store(Error::NotFound(unknown.to_string()));
    assert_eq!(store.lock_workspace(unknown, lock("ada")).await, Err(missing));
}

pub(crate) async fn active_run_prevents_locking(store: Store) {
    let network = workspace(&store, "network").await;
    // Neither a pending run nor a plan-only run holds the workspace.
    let run = queued(&store, &network).await;
    let speculative = queued_plan_only(&store, &network).await;
    through(&store, &speculative, &TO_CONFIRMATION[..2]).await;
    store.lock_workspace(network.id, lock("ada")).await.unwrap();
    store.unlock_workspace(network.id, "ada", at(6)).await.unwrap();

    let run = through(&store, &run, &TO_CONFIRMATION).await;
    assert_eq!(store.lock_workspace(network.id, lock("ada")).await, Err(LockError::HeldByRun(run.id)));
    assert_eq!(store.unlock_workspace(network.id, "ada", at(7)).await, Err(LockError::HeldByRun(run.id)));
    assert_eq!(store.force_unlock_workspace(network.id, at(7)).await, Err(LockError::HeldByRun(run.id)));

    through(&store, &run, &[Event::Discard]).await;
    store.lock_workspace(network.id, lock("ada")).await.unwrap();
}
