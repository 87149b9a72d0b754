//! Caches frequently polled reads. A write to the underlying records invalidates an entry, so responses are never
//! stale.
//!
//! Entries are shared between users, so each request must check permissions itself.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lifecycle::id::WorkspaceId;

use crate::revision::{Extent, Revision};
use crate::store::Records;

/// [`ReadCache::get`] clears the cache when it reaches this many entries.
const MAX_ENTRIES: usize = 512;
/// How many workspaces [`ReadCache::of_workspaces`] reads at once.
const BATCH: usize = 500;

/// A cache of values derived only from store records.
pub struct ReadCache<K, V>(Mutex<HashMap<K, CacheEntry<V>>>);

struct CacheEntry<V> {
    value: Arc<V>,
    from: Extent,
    at: Revision,
}

impl<K, V> Default for ReadCache<K, V> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Eq + Hash, V> ReadCache<K, V> {
    /// Returns the cached value, or awaits `read`. `from` returns the records that the value depends on, or `None` to
    /// skip caching.
    pub async fn get<E>(
        &self,
        records: &Records,
        key: K,
        read: impl Future<Output = Result<V, E>>,
        from: impl FnOnce(&V) -> Option<Extent>,
    ) -> Result<Arc<V>, E> {
        if let Some(known) =
            self.entries().get(&key).filter(|known| records.is_unchanged(known.from, known.at))
        {
            return Ok(Arc::clone(&known.value));
        }
        let at = records.revision();
        let value = Arc::new(read.await?);
        if let Some(from) = from(&value) {
            let mut known = self.entries();
            if known.len() >= MAX_ENTRIES {
                known.clear();
            }
            known.insert(key, CacheEntry { value: Arc::clone(&value), from, at });
        }
        Ok(value)
    }

    fn entries(&self) -> MutexGuard<'_, HashMap<K, CacheEntry<V>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<V> ReadCache<WorkspaceId, V> {
    /// Returns a value for each of the workspaces that `read` has one for, in no particular order. It reads only those that
    /// were written since the last call, so a value that `may_be_cached` depends on nothing outside its [`Extent::Workspace`].
    pub async fn of_workspaces<E, F: Future<Output = Result<Vec<(WorkspaceId, V)>, E>>>(
        &self,
        records: &Records,
        workspaces: &[WorkspaceId],
        read: impl Fn(Vec<WorkspaceId>) -> F,
        may_be_cached: impl Fn(&V) -> bool,
    ) -> Result<Vec<(WorkspaceId, Arc<V>)>, E> {
        let at = records.revision();
        let is_current = |known: &CacheEntry<V>| records.is_unchanged(known.from, known.at);
        let mut found = Vec::with_capacity(workspaces.len());
        let mut unknown = Vec::new();
        for id in workspaces {
            match self.entries().get(id).filter(|known| is_current(known)) {
                Some(known) => found.push((*id, Arc::clone(&known.value))),
                None => unknown.push(*id),
            }
        }
        if !unknown.is_empty() {
            self.entries().retain(|_, known| is_current(known));
        }
        for batch in unknown.chunks(BATCH) {
            for (id, value) in read(batch.to_vec()).await? {
                let value = Arc::new(value);
                if may_be_cached(&value) {
                    let entry = CacheEntry { value: Arc::clone(&value), from: Extent::Workspace(id), at };
                    self.entries().insert(id, entry);
                }
                found.push((id, value));
            }
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;
    use crate::{Lock, NewWorkspace, Store, Workspace};

    async fn write(store: &Store) {
        store.create_workspace(NewWorkspace::named("any", jiff::Timestamp::UNIX_EPOCH)).await.unwrap();
    }

    #[tokio::test]
    async fn caches_successful_reads_until_next_write() {
        let dir = tempfile::tempdir().unwrap();
        let (store, known) = (Store::open(dir.path()).await.unwrap(), ReadCache::default());
        let get = async |key, read| {
            known.get(&store, key, ready(read), |_| Some(Extent::All)).await.map(|value| *value)
        };
        assert_eq!(get("a", Err(())).await, Err(()));
        assert_eq!(get("a", Ok(1)).await, Ok(1));
        assert_eq!(get("a", Ok(2)).await, Ok(1));
        assert_eq!(get("b", Ok(3)).await, Ok(3));
        write(&store).await;
        assert_eq!(get("a", Ok(4)).await, Ok(4));
    }

    #[tokio::test]
    async fn concurrent_write_invalidates_read() {
        let dir = tempfile::tempdir().unwrap();
        let (store, known) = (Store::open(dir.path()).await.unwrap(), ReadCache::default());
        let overtaken = async {
            write(&store).await;
            Ok::<_, ()>("old")
        };
        known.get(&store, (), overtaken, |_| Some(Extent::All)).await.unwrap();
        assert_eq!(*known.get(&store, (), ready(Ok::<_, ()>("new")), |_| None).await.unwrap(), "new");
    }

    #[tokio::test]
    async fn reads_only_the_workspaces_that_were_written() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).await.unwrap();
        let now = jiff::Timestamp::UNIX_EPOCH;
        let locked = store.create_workspace(NewWorkspace::named("locked", now)).await.unwrap().id;
        let other = store.create_workspace(NewWorkspace::named("other", now)).await.unwrap().id;
        let known = ReadCache::default();
        let get = async |round: u32| {
            let read = |ids: Vec<_>| ready(Ok::<_, ()>(ids.into_iter().map(|id| (id, round)).collect()));
            let found = HashMap::<_, _>::from_iter(
                known.of_workspaces(&store, &[locked, other], read, |_| true).await.unwrap(),
            );
            [*found[&locked], *found[&other]]
        };
        assert_eq!(get(1).await, [1, 1]);
        assert_eq!(get(2).await, [1, 1]);
        store
            .lock_workspace(locked, Lock { by: "user".into(), reason: String::new(), at: now })
            .await
            .unwrap();
        assert_eq!(get(3).await, [3, 1]);
        store.remove(lifecycle::id::TokenId::generate()).await.unwrap();
        assert_eq!(get(4).await, [3, 1]);
        write(&store).await;
        assert_eq!(get(5).await, [5, 5]);
    }

    #[tokio::test]
    async fn removed_workspace_is_read_again_without_a_write() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).await.unwrap();
        let now = jiff::Timestamp::UNIX_EPOCH;
        let live = store.create_workspace(NewWorkspace::named("any", now)).await.unwrap();
        let removed = Workspace { removed_at: Some(now), ..live.clone() };
        for (workspace, expected) in [(live, 1), (removed, 2)] {
            let known = ReadCache::default();
            let get = async |round: u32| {
                let read = |_| ready(Ok::<_, ()>(vec![(workspace.id, (workspace.clone(), round))]));
                let ids = [workspace.id];
                known.of_workspaces(&store, &ids, read, |(one, _)| one.may_be_cached()).await.unwrap()[0].1.1
            };
            assert_eq!([get(1).await, get(2).await], [1, expected]);
        }
    }
}
