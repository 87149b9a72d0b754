//! A blocking S3 client for one directory.

use std::collections::HashMap;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::TryStreamExt as _;
use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};
use object_store::client::{HttpClient, HttpConnector};
use object_store::path::Path as Key;
use object_store::{
    ClientOptions, GetOptions, GetRange, MultipartUpload, ObjectMeta, ObjectStore as _, ObjectStoreExt as _,
    RetryConfig,
};
use tokio::runtime::Handle;
use tokio::sync::watch;

use super::types::{BucketSettings, Object};
use crate::Error;

/// Larger objects are uploaded in parts of this size, which bounds the memory of an upload.
const PART: u64 = 8 << 20;

pub(super) struct Client {
    s3: AmazonS3,
    root: Key,
    /// The `s3://` URL, for messages.
    location: String,
    runtime: Handle,
    /// Its sender is in a task, so it closes when the runtime shuts down.
    is_running: watch::Receiver<()>,
}

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.location)
    }
}

/// Builds an HTTP client with a read timeout instead of a total timeout.
#[derive(Debug)]
struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = http_client::build(|builder| {
            builder.connect_timeout(Duration::from_secs(5)).read_timeout(Duration::from_secs(60)).http1_only()
        });
        client
            .map(HttpClient::new)
            .map_err(|error| object_store::Error::Generic { store: "S3", source: error.into() })
    }
}

fn failure(error: object_store::Error) -> Error {
    Error::Bucket(
        error.to_string().split_whitespace().collect::<Vec<_>>().join(" ").chars().take(600).collect(),
    )
}

/// Turns a missing object into `None`.
fn found<T>(answer: object_store::Result<T>) -> Result<Option<T>, Error> {
    match answer {
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        answer => answer.map(Some).map_err(failure),
    }
}

fn object(meta: &ObjectMeta) -> Object {
    Object { size: meta.size, modified: meta.last_modified.into() }
}

/// The library reads no profiles, and would use the machine's role instead.
fn from_environment() -> Result<AmazonS3Builder, Error> {
    let is_set = |name: &str| std::env::var_os(format!("AWS_{name}")).is_some_and(|value| !value.is_empty());
    let supported = [
        "ACCESS_KEY_ID",
        "WEB_IDENTITY_TOKEN_FILE",
        "CONTAINER_CREDENTIALS_FULL_URI",
        "CONTAINER_CREDENTIALS_RELATIVE_URI",
    ];
    if is_set("PROFILE") && !supported.into_iter().any(is_set) {
        let fix = "set `access_key` and `secret_key`, or unset it to use the machine's role";
        return Err(Error::Refused(format!("bucket: AWS_PROFILE is not supported; {fix}")));
    }
    Ok(AmazonS3Builder::from_env())
}

impl Client {
    pub(super) fn new(settings: &BucketSettings, directory: &str) -> Result<Self, Error> {
        let BucketSettings { name, prefix, region, endpoint, credentials, .. } = settings;
        let mut builder = match credentials {
            Some((id, secret)) => {
                AmazonS3Builder::new().with_access_key_id(id).with_secret_access_key(secret)
            }
            None => from_environment()?,
        };
        if let Some(region) = region {
            builder = builder.with_region(region);
        }
        if let Some(endpoint) = endpoint {
            builder = builder.with_endpoint(endpoint);
        }
        if settings.checksum {
            builder = builder.with_checksum_algorithm(Checksum::SHA256);
        }
        for (key, value) in [
            ("server_side_encryption", &settings.server_side_encryption),
            ("sse_kms_key_id", &settings.kms_key_id),
        ] {
            if let Some(value) = value {
                builder = builder.with_config(key.parse().map_err(failure)?, value);
            }
        }
        // Callers retry for much longer.
        let retry =
            RetryConfig { max_retries: 3, retry_timeout: Duration::from_secs(10), ..RetryConfig::default() };
        let builder = builder.with_bucket_name(name).with_retry(retry).with_disable_bulk_delete(true);
        let s3 = builder.with_http_connector(Connector).build().map_err(failure)?;
        let root = Key::from(format!("{prefix}/{directory}"));
        let (running, is_running) = watch::channel(());
        async_util::spawn(async move { running.closed().await });
        Ok(Self { s3, location: format!("s3://{name}/{root}"), root, runtime: Handle::current(), is_running })
    }

    /// Blocks on a request. A shutdown ends it with an error, because its timers would panic.
    fn wait<T>(&self, request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let mut is_running = self.is_running.clone();
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                _ = is_running.changed() => Err(Error::Closed),
                answer = request => answer,
            }
        })
    }

    pub(super) fn location(&self) -> &str {
        &self.location
    }

    fn key(&self, name: &Path) -> Key {
        Key::from(format!("{}/{}", self.root, name.display()))
    }

    pub(super) fn put(&self, name: &Path, content: &mut dyn Read) -> Result<(), Error> {
        let mut next_part = || {
            let mut part = Vec::new();
            content.take(PART).read_to_end(&mut part).map(|_| part).map_err(|error| Error::blob(name, &error))
        };
        let (key, mut part) = (self.key(name), next_part()?);
        self.wait(async {
            if (part.len() as u64) < PART {
                return self.s3.put(&key, part.into()).await.map(drop).map_err(failure);
            }
            let mut upload = self.s3.put_multipart(&key).await.map_err(failure)?;
            let send = async {
                while !part.is_empty() {
                    upload.put_part(part.into()).await.map_err(failure)?;
                    part = next_part()?;
                }
                upload.complete().await.map(drop).map_err(failure)
            };
            let sent = send.await;
            if sent.is_err() {
                // Parts that stay behind only take space.
                let _ = MultipartUpload::abort(&mut upload).await;
            }
            sent
        })
    }

    /// Returns whether the object exists.
    pub(super) fn get(&self, name: &Path, max: Option<u64>, into: &mut dyn Write) -> Result<bool, Error> {
        self.wait(async {
            let options =
                GetOptions { range: max.map(|max| GetRange::Bounded(0..max)), ..GetOptions::default() };
            let Some(answer) = found(self.s3.get_opts(&self.key(name), options).await)? else {
                return Ok(false);
            };
            let mut chunks = answer.into_stream();
            while let Some(chunk) = chunks.try_next().await.map_err(failure)? {
                into.write_all(&chunk).map_err(|error| Error::blob(name, &error))?;
            }
            Ok(true)
        })
    }

    pub(super) fn head(&self, name: &Path) -> Result<Option<Object>, Error> {
        Ok(self.wait(async { found(self.s3.head(&self.key(name)).await) })?.as_ref().map(object))
    }

    pub(super) fn list(&self, directory: &Path) -> Result<HashMap<PathBuf, Object>, Error> {
        let listed = self.s3.list(Some(&self.key(directory))).map_ok(|meta| {
            let name = meta.location.prefix_match(&self.root).into_iter().flatten();
            (name.map(|part| part.as_ref().to_owned()).collect(), object(&meta))
        });
        self.wait(listed.map_err(failure).try_collect())
    }

    pub(super) fn delete(&self, name: &Path) -> Result<(), Error> {
        self.wait(async { found(self.s3.delete(&self.key(name)).await) }).map(drop)
    }
}
