//! A backup or a restore that reports no problem is complete.

mod fixture;
mod remote;
mod settings_columns;
mod upgrade;
mod upgrade_steps;

use std::fs::{self, File};
use std::io::{Cursor, Read as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use encryption::{Key, Keyring};
use fixture::{Files, populated, read_files, write_files};
use flate2::Compression;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::{RngSeed, TestRunner};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _};
use store::{Error, Problem, Store};

const DATABASE: &str = "signalbox.db";

fn with_key() -> Keyring {
    Keyring::new(Some(Key::ephemeral().unwrap()), [])
}

/// The files of a populated data directory after a clean shutdown.
async fn data(keys: &Keyring) -> Files {
    let dir = tempfile::tempdir().unwrap();
    populated(dir.path(), keys).await.close().await;
    read_files(dir.path())
}

async fn back_up(files: &Files, keys: &Keyring) -> Result<(Vec<u8>, Vec<Problem>), Error> {
    let dir = tempfile::tempdir().unwrap();
    let (data_dir, archive) = (dir.path().join("data"), dir.path().join("backup"));
    write_files(&data_dir, files);
    let done = store::back_up(
        &store::Storage::local(&data_dir, keys),
        File::create(&archive).unwrap(),
        dir.path(),
        "test",
    )
    .await?;
    Ok((fs::read(archive).unwrap(), done.contents.problems))
}

async fn restore_to(data_dir: &Path, archive: &[u8], keys: &Keyring) -> Result<Vec<Problem>, Error> {
    Ok(store::restore(Cursor::new(archive.to_vec()), data_dir, keys).await?.finish()?.1)
}

/// All rows and all blobs.
#[derive(Debug, PartialEq)]
struct Contents {
    rows: Vec<String>,
    blobs: Files,
}

async fn restore(archive: &[u8], keys: &Keyring) -> Result<(Contents, Vec<Problem>), Error> {
    let dir = tempfile::tempdir().unwrap();
    let restored = restore_to(dir.path(), archive, keys).await;
    let problems = restored.inspect_err(|_| assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0))?;
    let mut db = SqliteConnectOptions::new().filename(dir.path().join(DATABASE)).connect().await.unwrap();
    let queries = "SELECT 'SELECT ' || group_concat('quote(\"' || c.name || '\")', ' || ') || ' FROM ' || t.name \
        FROM sqlite_master t, pragma_table_info(t.name) c WHERE t.type = 'table' GROUP BY t.name";
    let mut rows = Vec::new();
    if problems.is_empty() {
        for query in sqlx::query_scalar::<_, String>(queries).fetch_all(&mut db).await.unwrap() {
            rows.extend(
                sqlx::query_scalar::<_, String>(AssertSqlSafe(query)).fetch_all(&mut db).await.unwrap(),
            );
        }
    }
    db.close().await.unwrap();
    Ok((Contents { rows, blobs: blobs(read_files(dir.path())) }, problems))
}

fn blobs(mut files: Files) -> Files {
    files.retain(|path, _| path.starts_with("blobs"));
    files
}

fn unpack(archive: &[u8]) -> Vec<(PathBuf, Vec<u8>)> {
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(archive));
    let entries = archive.entries().unwrap().map(Result::unwrap).map(|mut entry| {
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes).unwrap();
        (entry.path().unwrap().into_owned(), bytes)
    });
    entries.collect()
}

fn pack(entries: &[(PathBuf, Vec<u8>)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(flate2::write::GzEncoder::new(Vec::new(), Compression::fast()));
    for (path, bytes) in entries {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        archive.append_data(&mut header, path, &bytes[..]).unwrap();
    }
    archive.into_inner().unwrap().finish().unwrap()
}

#[tokio::test]
async fn only_referenced_blobs_are_required() {
    let (dir, keys) = (tempfile::tempdir().unwrap(), Keyring::default());
    let store = populated(dir.path(), &keys).await;
    let next_week = SystemTime::now() + Duration::from_secs(7 * 86_400);
    assert_eq!(store.repair_blob_refs().await, Ok(0));
    assert_eq!(store.sweep_blobs(next_week).await.unwrap().files, 0);
    assert_eq!(store::examine(&store::Storage::local(dir.path(), &keys), true).await.unwrap().problems, []);
    let count = blobs(read_files(dir.path())).len();
    fs::remove_dir_all(dir.path().join("blobs")).unwrap();
    assert_eq!(
        store::examine(&store::Storage::local(dir.path(), &keys), false).await.unwrap().problems.len(),
        count
    );
}

#[tokio::test]
async fn partial_backup_restores_intact_blobs() {
    let keys = with_key();
    let mut files = data(&keys).await;
    let mut intact = blobs(files.clone());
    files.remove(&intact.pop_first().unwrap().0);
    files.get_mut(&intact.pop_first().unwrap().0).unwrap().pop();
    let (archive, problems) = back_up(&files, &keys).await.unwrap();
    assert_eq!(problems.len(), 2, "{problems:?}");
    let (contents, problems) = restore(&archive, &keys).await.unwrap();
    assert_eq!((contents.blobs, problems.len()), (intact, 2), "{problems:?}");
    assert!(matches!(restore(&archive, &with_key()).await, Err(Error::NoKey { .. })));
}

#[tokio::test]
async fn backup_without_key_restores_with_key() {
    let keys = with_key();
    let files = data(&keys).await;
    let (archive, problems) = back_up(&files, &Keyring::default()).await.unwrap();
    assert!(problems[0].to_string().contains("cannot be verified"), "{problems:?}");
    let (contents, problems) = restore(&archive, &keys).await.unwrap();
    assert_eq!((contents.blobs, problems), (blobs(files), Vec::new()));
}

#[tokio::test]
async fn damaged_wal_is_reported() {
    let (dir, keys) = (tempfile::tempdir().unwrap(), Keyring::default());
    populated(dir.path(), &keys).await.close().await;
    let store = Store::open(dir.path()).await.unwrap();
    for name in ["a", "b", "c", "d"] {
        crate::suite::workspace(&store, name).await;
    }
    // as a killed daemon leaves it
    let files = read_files(dir.path());
    assert_eq!(back_up(&files, &keys).await.unwrap().1, []);
    for offset in [3, 20, 40, 100, 9000] {
        let mut files = files.clone();
        files.get_mut(Path::new("signalbox.db-wal")).unwrap()[offset] ^= 1;
        let (archive, problems) = back_up(&files, &keys).await.unwrap();
        assert!(problems.iter().any(|problem| problem.to_string().contains("-wal is damaged")), "{offset}");
        assert_eq!(restore(&archive, &keys).await.unwrap().1, problems);
    }
}

#[tokio::test]
async fn interrupted_restore_blocks_open_until_retried() {
    let (dir, keys) = (tempfile::tempdir().unwrap(), Keyring::default());
    let files = data(&keys).await;
    let (archive, _) = back_up(&files, &keys).await.unwrap();
    let running = store::restore(Cursor::new(archive.clone()), dir.path(), &keys).await.unwrap();
    let second = restore_to(dir.path(), &archive, &keys).await.unwrap_err();
    assert!(second.to_string().contains("another restore"), "{second}");
    drop(running);
    // everything but the database has been moved
    let mut interrupted = blobs(files.clone());
    interrupted.insert(Path::new(".restoring").join(DATABASE), files[Path::new(DATABASE)].clone());
    write_files(dir.path(), &interrupted);
    assert!(Store::open(dir.path()).await.unwrap_err().to_string().contains("has not finished"));
    assert_eq!(restore_to(dir.path(), &archive, &keys).await.unwrap(), []);
    assert!(!dir.path().join(".restoring").exists());
    assert_eq!(Store::open(dir.path()).await.unwrap().workspaces().await.unwrap().len(), 1);
}

#[derive(Debug, Clone, Copy)]
enum Damage {
    Remove,
    Empty,
    Truncate(Index),
    /// Overwrites one 4 KiB block of the disk.
    Overwrite(Index, u8),
    FlipBit(Index, u8),
}

impl Damage {
    fn apply(self, mut bytes: Vec<u8>) -> Option<Vec<u8>> {
        let length = bytes.len();
        match self {
            Self::Remove => return None,
            _ if length == 0 => bytes.push(0),
            Self::Empty => bytes.clear(),
            Self::Truncate(at) => bytes.truncate(at.index(length)),
            Self::Overwrite(at, byte) => {
                bytes.chunks_mut(4096).nth(at.index(length) / 4096).unwrap().fill(byte)
            }
            Self::FlipBit(at, bit) => bytes[at.index(length)] ^= 1 << bit,
        }
        Some(bytes)
    }
}

#[derive(Debug, Clone, Copy)]
enum Target {
    DataFile(Index),
    Database,
    Archive,
    /// An entry of an archive that is otherwise valid.
    Entry(Index),
    ArchivedDatabase,
}

fn any_case() -> impl Strategy<Value = (bool, Target, Damage)> {
    let at = any::<Index>;
    let target = prop_oneof![
        at().prop_map(Target::DataFile),
        Just(Target::Database),
        Just(Target::Archive),
        at().prop_map(Target::Entry),
        Just(Target::ArchivedDatabase),
    ];
    let damage = prop_oneof![
        1 => Just(Damage::Remove),
        1 => Just(Damage::Empty),
        2 => at().prop_map(Damage::Truncate),
        3 => (at(), prop_oneof![Just(0), any::<u8>()]).prop_map(|(at, byte)| Damage::Overwrite(at, byte)),
        3 => (at(), 0..8_u8).prop_map(|(at, bit)| Damage::FlipBit(at, bit)),
    ];
    (any::<bool>(), target, damage)
}

struct Original {
    keys: Keyring,
    files: Files,
    archive: Vec<u8>,
    contents: Contents,
}

impl Original {
    async fn new(keys: Keyring) -> Self {
        let files = data(&keys).await;
        let (archive, at_backup) = back_up(&files, &keys).await.unwrap();
        let (contents, at_restore) = restore(&archive, &keys).await.unwrap();
        assert_eq!((at_backup, at_restore, &contents.blobs), (Vec::new(), Vec::new(), &blobs(files.clone())));
        Self { keys, files, archive, contents }
    }

    /// The restored contents, unless a step reported the damage.
    async fn after(&self, target: Target, damage: Damage) -> Option<Contents> {
        let mut entries = match target {
            Target::DataFile(_) | Target::Database => Vec::from_iter(self.files.clone()),
            Target::Entry(_) | Target::ArchivedDatabase => unpack(&self.archive),
            Target::Archive => vec![(PathBuf::new(), self.archive.clone())],
        };
        let index = match target {
            Target::DataFile(at) | Target::Entry(at) => at.index(entries.len()),
            _ => entries.iter().position(|(path, _)| path == Path::new(DATABASE)).unwrap_or(0),
        };
        let (path, bytes) = entries.remove(index);
        entries.splice(index..index, damage.apply(bytes).map(|bytes| (path, bytes)));
        let archive = match target {
            Target::DataFile(_) | Target::Database => {
                let backup = back_up(&Files::from_iter(entries), &self.keys).await.ok();
                let (archive, _) = backup.filter(|(_, problems)| problems.is_empty())?;
                let (contents, problems) = restore(&archive, &self.keys).await.unwrap();
                assert_eq!(problems, [], "a successful backup must restore");
                return Some(contents);
            }
            Target::Entry(_) | Target::ArchivedDatabase => pack(&entries),
            Target::Archive => entries.pop()?.1,
        };
        let (contents, problems) = restore(&archive, &self.keys).await.ok()?;
        problems.is_empty().then_some(contents)
    }
}

#[test]
fn corruption_is_harmless_or_reported() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let originals = [Keyring::default(), with_key()].map(|keys| runtime.block_on(Original::new(keys)));
    let config = ProptestConfig {
        cases: 100,
        rng_seed: RngSeed::Fixed(6),
        failure_persistence: None,
        max_shrink_iters: 0,
        ..ProptestConfig::default()
    };
    let checked = TestRunner::new(config).run(&any_case(), |(encrypted, target, damage)| {
        let original = &originals[usize::from(encrypted)];
        let Some(contents) = runtime.block_on(original.after(target, damage)) else { return Ok(()) };
        prop_assert!(contents.blobs == original.contents.blobs);
        // SQLite pages have no checksums, so a change that leaves one live row valid cannot be detected
        let undetectable = match (target, damage) {
            (Target::Database | Target::DataFile(_), Damage::FlipBit(..)) => 1,
            _ => 0,
        };
        let changed = contents.rows.iter().zip(&original.contents.rows).filter(|(now, then)| now != then);
        prop_assert_eq!(contents.rows.len(), original.contents.rows.len());
        prop_assert!(changed.count() <= undetectable);
        Ok(())
    });
    checked.unwrap();
}
