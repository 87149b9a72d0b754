//! Stores and reads large configurations, whose parts are shared between commits and workspaces.

use std::collections::HashMap;
use std::io::{self, BufWriter};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use checkout::{Merger, Part, Revision};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::{SignedDuration, Timestamp};
use lifecycle::StageError;
use runner::RunDir;
use store::{Blob, BlobStore, Digest, Error, Records};

/// Half of the time for which the store keeps a blob that nothing refers to. Storing a part again also repairs it.
const RECENT: SignedDuration = SignedDuration::from_hours(12);
/// How many parts wait for the disk or the bucket at once.
const AT_ONCE: usize = 8;

/// The parts that this process has stored recently, by source and key. A fetch need not archive them again.
#[derive(Debug, Default)]
pub(crate) struct RecentParts(Mutex<HashMap<String, PartsByKey>>);

type PartsByKey = HashMap<String, (Part, Timestamp)>;

impl RecentParts {
    pub(crate) fn of(&self, source: &source_fetch::Source, now: Timestamp) -> Vec<Part> {
        let mut sources = self.lock();
        let Some(parts) = sources.get_mut(&location(source)) else { return Vec::new() };
        parts.retain(|_, (_, at)| now.duration_since(*at).abs() < RECENT);
        parts.values().map(|(part, _)| part.clone()).collect()
    }

    /// Stores the parts that a fetch has written. Returns the digests of all parts that the configuration lists.
    pub(crate) async fn store(
        &self,
        blobs: &BlobStore,
        run_dir: &RunDir,
        source: &source_fetch::Source,
        revision: Revision,
        now: Timestamp,
    ) -> Result<Vec<Digest>, StageError> {
        let stores = revision.parts.into_iter().map(|part| async move {
            let digest = digest(&part)?;
            let path = run_dir.transfers().join(digest.to_string());
            if path.exists() {
                if blobs.adopt_file(&path).await?.digest != digest {
                    return Err(StageError::Permanent(format!(
                        "{} is damaged; start a new run",
                        path.display()
                    )));
                }
                self.lock().entry(location(source)).or_default().insert(part.key.clone(), (part, now));
                files::remove(&path).map_err(|error| StageError::file("remove", &path, &error))?;
            }
            Ok(digest)
        });
        stream::iter(Vec::from_iter(stores)).buffered(AT_ONCE).try_collect().await
    }

    /// Ignores poisoning, because a panic cannot leave the map inconsistent.
    fn lock(&self) -> MutexGuard<'_, HashMap<String, PartsByKey>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn location(source: &source_fetch::Source) -> String {
    match source {
        source_fetch::Source::Directory { path } | source_fetch::Source::Archive { path } => {
            path.display().to_string()
        }
        source_fetch::Source::Git { url, .. } => text::url::without_login(url),
        source_fetch::Source::Revision => String::new(),
    }
}

/// Reads the configuration with this digest as a revision. Returns `None` if it is one archive.
pub(crate) async fn read(records: &Records, digest: Digest) -> Result<Option<Revision>, Error> {
    if !records.is_list_of_parts(digest).await? {
        return Ok(None);
    }
    let list = records.blobs().read(digest).await?;
    serde_json::from_slice(&list).map(Some).map_err(|error| damaged(&digest.to_string(), &error))
}

/// Opens the configuration with this digest as one verified `.tar.gz`.
pub async fn configuration_archive(records: &Records, digest: Digest) -> Result<Blob, Error> {
    let Some(revision) = read(records, digest).await? else {
        return records.blobs().open_verified(digest).await;
    };
    let blobs = records.blobs().clone();
    let cannot = |error: io::Error| Error::file(Path::new("the configuration"), &error);
    let merge = move || {
        let mut scratch = blobs.scratch();
        let mut into = BufWriter::with_capacity(64 << 10, &mut scratch);
        let mut merger = Merger::new(&mut into);
        for part in &revision.parts {
            merger
                .add_part(&mut blobs.open_verified_blocking(self::digest(part)?)?.reader())
                .map_err(cannot)?;
        }
        merger.finish().map_err(cannot)?;
        drop(into);
        scratch.finish()
    };
    async_util::spawn_blocking(merge).await.map_err(|error| cannot(io::Error::other(error)))?
}

fn digest(part: &Part) -> Result<Digest, Error> {
    part.digest.parse().map_err(|error| damaged(&part.key, &error))
}

fn damaged(id: &str, reason: &dyn std::fmt::Display) -> Error {
    Error::Damaged { id: format!("the configuration's part or list {id}"), reason: reason.to_string() }
}
