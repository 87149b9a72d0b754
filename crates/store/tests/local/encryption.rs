//! Encryption of stored files.

use std::fs;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};

use encryption::{Key, Keyring};
use store::{Blob, Digest, Error, Store, reencrypt};

const SECRET: &[u8] = b"the password is hunter2";

fn key() -> Key {
    Key::ephemeral().unwrap()
}

fn with(current: &Key) -> Keyring {
    Keyring::new(Some(current.clone()), [])
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
        if entry.path().is_dir() { found.extend(files(&entry.path())) } else { found.push(entry.path()) }
    }
    found
}

fn contains_plaintext(dir: &Path) -> bool {
    let within = |bytes: Vec<u8>| bytes.windows(SECRET.len()).any(|window| window == SECRET);
    files(dir).into_iter().any(|file| within(fs::read(file).unwrap()))
}

fn content(blob: &Blob) -> Vec<u8> {
    let mut content = Vec::new();
    blob.reader().read_to_end(&mut content).unwrap();
    content
}

#[tokio::test]
async fn all_write_paths_encrypt_and_round_trip() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open_with(dir.path(), with(&key())).await.unwrap();
    let blobs = store.blobs();
    let digest = Digest::of(SECRET);
    let outside = tempfile::tempdir().unwrap();
    let file = outside.path().join("file");
    fs::write(&file, SECRET).unwrap();
    assert_eq!(blobs.put_bytes(SECRET).await.unwrap().digest, digest);
    assert_eq!(blobs.put_file(&file).await.unwrap().digest, digest);
    assert_eq!(blobs.adopt_file(&file).await.unwrap().digest, digest);
    let mut sink = blobs.sink().unwrap();
    sink.write_all(SECRET).unwrap();
    assert_eq!(sink.finish().unwrap().size, SECRET.len() as u64);
    let mut scratch = blobs.scratch();
    for _ in 0..10_000 {
        scratch.write_all(SECRET).unwrap();
    }
    let scratch = scratch.finish().unwrap();
    assert_eq!(content(&scratch), SECRET.repeat(10_000));
    assert!(!contains_plaintext(dir.path()));
    assert_eq!(blobs.read(digest).await.unwrap(), SECRET);
    assert_eq!(content(&blobs.open(digest).await.unwrap()), SECRET);
    let copy = outside.path().join("copy");
    assert_eq!(blobs.plaintext_file(digest, copy.clone()).await.unwrap(), copy);
    assert_eq!(fs::read(copy).unwrap(), SECRET);
    assert!(!store.may_have_plaintext());
}

#[tokio::test]
async fn open_requires_every_key_in_use() {
    let dir = tempfile::tempdir().unwrap();
    let (first, second) = (key(), key());
    let id = first.id();
    Store::open_with(dir.path(), with(&first)).await.unwrap().close().await;
    let path = dir.path().canonicalize().unwrap();
    let refused = Error::NoKey { path, key: id };
    assert_eq!(Store::open(dir.path()).await.unwrap_err(), refused);
    assert_eq!(Store::open_with(dir.path(), with(&second)).await.unwrap_err(), refused);
    assert!(
        refused.to_string().contains(&id.to_string())
            && refused.to_string().contains("previous_encryption_keys")
    );
    assert!(!refused.is_transient());
    let both = Keyring::new(Some(second), [first]);
    Store::open_with(dir.path(), both).await.unwrap();
}

#[tokio::test]
async fn tampered_blob_is_detected_and_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open_with(dir.path(), with(&key())).await.unwrap();
    let blob = store.blobs().put_bytes(SECRET).await.unwrap();
    let path = store.blobs().path(blob.digest);
    let mut bytes = fs::read(&path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&path, bytes).unwrap();
    assert_eq!(store.blobs().read(blob.digest).await, Err(Error::BlobDamaged { path }));
    assert_eq!(store.blobs().put_bytes(SECRET).await.unwrap(), blob);
    assert_eq!(store.blobs().read(blob.digest).await.unwrap(), SECRET);
}

#[tokio::test]
async fn swapped_blob_is_rejected() {
    for keys in [with(&key()), Keyring::default()] {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open_with(dir.path(), keys).await.unwrap();
        let blobs = store.blobs();
        let (mine, other) =
            (blobs.put_bytes(SECRET).await.unwrap(), blobs.put_bytes(*b"other").await.unwrap());
        let path = blobs.path(mine.digest);
        fs::copy(blobs.path(other.digest), &path).unwrap();
        let damaged = Error::BlobDamaged { path };
        assert_eq!(blobs.open_verified(mine.digest).await.unwrap_err(), damaged);
        let copy = dir.path().join("copy");
        assert_eq!(blobs.plaintext_file(mine.digest, copy.clone()).await, Err(damaged));
        assert!(!copy.exists());
    }
}

#[tokio::test]
async fn encryption_can_be_enabled_rotated_and_disabled() {
    let dir = tempfile::tempdir().unwrap();
    let (first, second) = (key(), key());
    let beside = dir.path().join("settings.json");
    let large = [SECRET, &vec![7; 300_000]].concat();
    let store = Store::open(dir.path()).await.unwrap();
    fs::write(&beside, SECRET).unwrap();
    let blob = store.blobs().put_bytes(large.clone()).await.unwrap();
    store.close().await;

    let rings = [with(&first), Keyring::new(Some(second.clone()), [first]), Keyring::new(None, [second])];
    for keys in rings {
        let clear = keys.current_id().is_none();
        let store = Store::open_with(dir.path(), keys.clone()).await.unwrap();
        assert!(store.may_have_plaintext() || !clear);
        // Re-encrypt while a store is open with the same keys.
        let one = std::slice::from_ref(&beside);
        let done = reencrypt(&store::Storage::local(dir.path(), &keys), one, |_| ()).unwrap();
        assert_eq!((done.rewritten, done.failed.as_slice()), (2, [].as_slice()));
        assert_eq!(reencrypt(&store::Storage::local(dir.path(), &keys), one, |_| ()).unwrap().unchanged, 2);
        assert_eq!(contains_plaintext(dir.path()), clear);
        assert_eq!(store.blobs().read(blob.digest).await.unwrap(), large);
        let settings = fs::read(&beside).unwrap();
        assert_eq!(store.blobs().unseal(settings, &beside).unwrap(), SECRET);
        store.close().await;
        // The previous keys are no longer needed.
        let alone = Keyring::new(keys.current().cloned(), []);
        let store = Store::open_with(dir.path(), alone).await.unwrap();
        assert_eq!(store.may_have_plaintext(), clear);
        assert_eq!(store.blobs().read(blob.digest).await.unwrap(), large);
        store.close().await;
    }
}

#[tokio::test]
async fn rotation_rejects_daemon_with_old_key() {
    let dir = tempfile::tempdir().unwrap();
    let (first, second) = (key(), key());
    let store = Store::open_with(dir.path(), with(&first)).await.unwrap();
    store.blobs().put_bytes(SECRET).await.unwrap();
    let keys = Keyring::new(Some(second), [first]);
    let refused = reencrypt(&store::Storage::local(dir.path(), &keys), &[], |_| ()).unwrap_err();
    assert!(matches!(&refused, Error::Refused(words) if words.contains("restart")), "{refused}");
    store.close().await;
    assert_eq!(reencrypt(&store::Storage::local(dir.path(), &keys), &[], |_| ()).unwrap().rewritten, 1);
}

#[tokio::test]
async fn unreadable_blob_keeps_old_key_required() {
    let dir = tempfile::tempdir().unwrap();
    let (first, second) = (key(), key());
    let store = Store::open_with(dir.path(), with(&first)).await.unwrap();
    let good = store.blobs().put_bytes(SECRET).await.unwrap();
    let bad = store.blobs().put_bytes(*b"other").await.unwrap();
    fs::write(store.blobs().path(bad.digest), "damaged").unwrap();
    store.close().await;
    let keys = Keyring::new(Some(second.clone()), [first.clone()]);
    let done = reencrypt(&store::Storage::local(dir.path(), &keys), &[], |_| ()).unwrap();
    assert_eq!((done.rewritten, done.failed.len()), (1, 1));
    assert!(done.failed[0].contains(&bad.digest.to_string()), "{:?}", done.failed);
    let refused = Store::open_with(dir.path(), with(&second)).await.unwrap_err();
    assert!(matches!(refused, Error::NoKey { key, .. } if key == first.id()));
    let store = Store::open_with(dir.path(), keys).await.unwrap();
    assert_eq!(store.blobs().read(good.digest).await.unwrap(), SECRET);
}
