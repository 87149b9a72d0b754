//! Moving to PostgreSQL and a bucket, and maintenance there.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

use encryption::{Key, Keyring};
use store::{BucketSettings, Error, Moved, NewWorkspace, NotOwner, Storage, Store, examine, move_storage};

use super::fixture::{populated, read_files, write_files};
use super::{Contents, blobs, restore, with_key};
use crate::servers::storage;
use crate::suite::{at, queued, workspace};

/// Backs up and restores the storage, and returns the restored contents.
async fn contents(storage: &Storage) -> Contents {
    let scratch = tempfile::tempdir().unwrap();
    let archive = scratch.path().join("backup");
    let done =
        store::back_up(storage, File::create(&archive).unwrap(), scratch.path(), "test").await.unwrap();
    assert_eq!(done.contents.problems, []);
    let (mut contents, problems) = restore(&fs::read(archive).unwrap(), &storage.keys).await.unwrap();
    assert_eq!(problems, []);
    // without the times of migrations, and counters that are still zero
    contents.rows.retain(|row| !row.contains("X'") && !row.ends_with("'0"));
    contents.rows.sort();
    contents
}

fn empty_cache(storage: &Storage) {
    for path in blobs(read_files(&storage.data_dir)).keys() {
        fs::remove_file(storage.data_dir.join(path)).unwrap();
    }
}

fn next_week() -> SystemTime {
    SystemTime::now() + Duration::from_secs(7 * 86_400)
}

#[tokio::test]
#[ignore = "needs PostgreSQL and S3"]
async fn move_preserves_data_in_either_order() {
    for (first_database, first_bucket) in [(true, true), (true, false), (false, true)] {
        let (remote, dir) = storage(&with_key()).await;
        populated(dir.path(), &remote.keys).await.close().await;
        let local = Storage::local(dir.path(), &remote.keys);
        let before = contents(&local).await;
        assert!(before.rows.len() > 40 && before.blobs.len() > 20);
        let first = Storage {
            database_url: remote.database_url.clone().filter(|_| first_database),
            bucket: remote.bucket.clone().filter(|_| first_bucket),
            ..local.clone()
        };
        let refused = Store::open_storage(&first).await.unwrap_err().to_string();
        assert!(refused.contains("signalbox storage move"), "{refused}");
        let moved = move_storage(&first).await.unwrap();
        assert_eq!((moved.records.is_some(), moved.files.is_some()), (first_database, first_bucket));
        assert_eq!(contents(&first).await, before);
        move_storage(&remote).await.unwrap();
        assert_eq!(move_storage(&remote).await, Ok(Moved::default()));
        empty_cache(&remote);
        assert_eq!(contents(&remote).await, before);
        assert!(matches!(Store::open_storage(&local).await, Err(Error::Refused(_))));

        let store = Store::open_storage(&remote).await.unwrap();
        assert_eq!(store.repair_blob_refs().await, Ok(0));
        assert_eq!(queued(&store, &workspace(&store, "next").await).await.seq, 2);
        store.close().await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and S3"]
async fn failed_move_is_safe_to_retry() {
    let (remote, dir) = storage(&Keyring::default()).await;
    populated(dir.path(), &remote.keys).await.close().await;
    let local = Storage::local(dir.path(), &remote.keys);
    let bucket = remote.bucket.clone().map(|bucket| BucketSettings { name: "missing".to_owned(), ..bucket });
    assert!(matches!(move_storage(&Storage { bucket, ..remote.clone() }).await, Err(Error::Bucket(_))));
    let interrupted = read_files(dir.path());

    // as after a crash between the commit and the switch
    move_storage(&remote).await.unwrap();
    write_files(dir.path(), &interrupted);
    let store = Store::open_storage(&local).await.unwrap();
    workspace(&store, "added meanwhile").await;
    assert!(matches!(move_storage(&remote).await, Err(Error::DataDirInUse { .. })));
    store.close().await;
    let before = contents(&local).await;
    move_storage(&remote).await.unwrap();
    assert_eq!(contents(&remote).await, before);

    let other = tempfile::tempdir().unwrap();
    Store::open(other.path()).await.unwrap().close().await;
    let refused = move_storage(&Storage { data_dir: other.path().to_owned(), ..remote.clone() }).await;
    assert_eq!(refused, Err(Error::NotOwner(NotOwner::Other)));
    assert_eq!(contents(&remote).await, before);
}

#[tokio::test]
#[ignore = "needs PostgreSQL and S3"]
async fn cache_is_evicted_refilled_and_repaired() {
    let (remote, dir) = storage(&Keyring::default()).await;
    populated(dir.path(), &remote.keys).await.close().await;
    move_storage(&remote).await.unwrap();
    let store = Store::open_storage(&remote).await.unwrap();
    let cached = blobs(read_files(dir.path()));
    // uploaded in parts
    let large: Vec<u8> = (0..17 << 20).map(|n: u32| (n % 251) as u8).collect();
    let (unused, empty) = (store.blobs().put_bytes(large.clone()).await, store.blobs().put_bytes("").await);
    let (unused, empty) = (unused.unwrap().digest, empty.unwrap().digest);
    fs::write(store.blobs().path(unused), "damaged").unwrap();
    fs::remove_file(store.blobs().path(empty)).unwrap();
    assert!(store.blobs().read(unused).await.unwrap() == large);
    assert_eq!(store.blobs().read(empty).await.unwrap(), b"");

    assert_eq!(store.sweep_blobs(SystemTime::now()).await.unwrap().files, 0);
    assert_eq!(store.sweep_blobs(next_week()).await.unwrap().files, 2);
    assert_eq!(blobs(read_files(dir.path())).len(), 0);
    assert!(matches!(store.blobs().read(unused).await, Err(Error::NotFound(_))));
    for (path, content) in cached {
        let digest = path.file_name().unwrap().to_str().unwrap().parse().unwrap();
        assert_eq!(store.blobs().read(digest).await.unwrap(), content);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and S3"]
async fn key_rotation_rewrites_bucket() {
    let (remote, dir) = storage(&Keyring::default()).await;
    populated(dir.path(), &remote.keys).await.close().await;
    move_storage(&remote).await.unwrap();
    let files = examine(&remote, true).await.unwrap().files;
    let (first, second) = (Key::ephemeral().unwrap(), Key::ephemeral().unwrap());
    for (old, new) in [(None, Some(&first)), (Some(&first), Some(&second)), (Some(&second), None)] {
        let only_new = Storage { keys: Keyring::new(new.cloned(), []), ..remote.clone() };
        if old.is_some() {
            // the bucket knows its keys
            fs::remove_file(dir.path().join("keys")).unwrap();
            empty_cache(&remote);
            assert!(matches!(Store::open_storage(&only_new).await, Err(Error::NoKey { .. })));
        }
        let both = Storage { keys: Keyring::new(new.cloned(), old.cloned()), ..remote.clone() };
        let done =
            tokio::task::spawn_blocking(move || store::reencrypt(&both, &[], |_| ())).await.unwrap().unwrap();
        assert_eq!((done.rewritten, done.failed), (files as u64, vec![]));
        let examined = examine(&only_new, true).await.unwrap();
        assert_eq!(
            (examined.problems, examined.unencrypted),
            (vec![], if new.is_some() { 0 } else { files })
        );
        fs::remove_file(dir.path().join("keys")).unwrap();
        let store = Store::open_storage(&only_new).await.unwrap();
        assert_eq!(store.may_have_plaintext(), new.is_none());
        store.close().await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and S3"]
async fn copied_data_directory_fences_original_daemon() {
    let (remote, dir) = storage(&Keyring::default()).await;
    let first = Store::open_storage(&remote).await.unwrap();
    workspace(&first, "before").await;
    let copy = tempfile::tempdir().unwrap();
    write_files(copy.path(), &read_files(dir.path()));
    let second = Store::open_storage(&Storage { data_dir: copy.path().to_owned(), ..remote }).await.unwrap();
    let taken_over = Error::NotOwner(NotOwner::TakenOver);
    assert_eq!(first.create_workspace(NewWorkspace::named("late", at(0))).await, Err(taken_over.clone()));
    assert_eq!(first.lost().await, taken_over);
    workspace(&second, "after").await;
    let names: Vec<_> =
        second.workspaces().await.unwrap().into_iter().map(|workspace| workspace.name).collect();
    assert_eq!(names, ["after", "before"]);
}
