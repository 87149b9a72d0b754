//! Caches frequently polled reads. A write to the underlying records invalidates an entry, so responses are never
//! stale.
//!
//! Entries are shared between users, so each request must check permissions itself.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use store::{Extent, Records, Revision};

/// The cache is cleared when it reaches this many entries.
const MAX_ENTRIES: usize = 512;

/// A cache of values derived only from store records.
pub(crate) struct ReadCache<K, V>(Mutex<HashMap<K, CacheEntry<V>>>);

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
    pub(crate) async fn get<E>(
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

#[cfg(test)]
mod tests {
    use std::future::ready;

    use store::{NewWorkspace, Store};

    use super::*;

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
}
