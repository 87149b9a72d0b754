//! HTTP downloads: small files into memory, and archives to disk with resume support.

use std::fs::{File, OpenOptions};
use std::io::{Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::time::Duration;

use reqwest::header::{CONTENT_RANGE, RANGE};
use reqwest::{Client, ClientBuilder, StatusCode};
use url::Url;

use crate::Error;

/// The maximum size of a release index or checksum list. HashiCorp's index is several megabytes.
const MAX_LIST: usize = 64 << 20;
/// The maximum size of an archive, in bytes.
const MAX_ARCHIVE: u64 = 1 << 30;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum number of consecutive attempts without progress.
const MAX_ATTEMPTS: u32 = 5;

pub(crate) fn client(url: &Url) -> Result<Client, Error> {
    download_client(|builder| builder)
        .map_err(|error| Error::Unreachable { url: url.clone(), why: text::innermost(&error) })
}

/// An HTTP client with the timeouts for downloads, and the settings that `configure` adds.
///
/// # Errors
/// If the settings are invalid.
pub fn download_client(configure: impl Fn(ClientBuilder) -> ClientBuilder) -> reqwest::Result<Client> {
    http_client::build(|builder| {
        configure(builder.connect_timeout(CONNECT_TIMEOUT).read_timeout(READ_TIMEOUT))
    })
}

/// Downloads a small file into memory. Returns `None` if it does not exist.
pub(crate) async fn get(client: &Client, url: &Url) -> Result<Option<Vec<u8>>, Error> {
    let unreachable = |why| Error::Unreachable { url: url.clone(), why };
    let mut answer =
        client.get(url.clone()).send().await.map_err(|error| unreachable(text::innermost(&error)))?;
    match answer.status() {
        // S3 returns 403 for missing objects.
        StatusCode::NOT_FOUND | StatusCode::GONE | StatusCode::FORBIDDEN => return Ok(None),
        status if !status.is_success() => {
            return Err(unreachable(format!("the server responded with {status}")));
        }
        _ => {}
    }
    let mut content = Vec::new();
    while let Some(piece) = answer.chunk().await.map_err(|error| unreachable(text::innermost(&error)))? {
        if content.len() + piece.len() > MAX_LIST {
            return Err(unreachable(format!("it is longer than {}", text::bytes(MAX_LIST as u64))));
        }
        content.extend_from_slice(&piece);
    }
    Ok(Some(content))
}

/// Downloads to `path`, resuming from its current length, and returns whether it had existing content. Calls `progress`
/// with the current and total byte counts.
///
/// # Errors
/// If the download fails or exceeds 1 GiB, or the file cannot be written.
pub async fn fill(
    client: &Client,
    url: &Url,
    path: &Path,
    progress: &(dyn Fn(u64, Option<u64>) + Sync),
) -> Result<bool, Error> {
    let mut options = OpenOptions::new();
    let mut file = options.create(true).append(true).open(path).map_err(Error::file("write", path))?;
    let went_on = size(&file, path)? > 0;
    let mut attempt = 1;
    loop {
        let before = size(&file, path)?;
        match try_download(client, url, path, &mut file, progress).await {
            Ok(()) => return Ok(went_on),
            Err(AttemptError::Permanent(error)) => return Err(error),
            Err(AttemptError::Transient(why)) => {
                // Any progress resets the attempt counter.
                attempt = if size(&file, path)? > before { 1 } else { attempt + 1 };
                if attempt > MAX_ATTEMPTS {
                    return Err(Error::Unreachable { url: url.clone(), why });
                }
                tokio::time::sleep(Duration::from_millis(100) * 4u32.pow(attempt - 1)).await;
            }
        }
    }
}

enum AttemptError {
    /// The download can be retried.
    Transient(String),
    Permanent(Error),
}

impl From<Error> for AttemptError {
    fn from(error: Error) -> Self {
        Self::Permanent(error)
    }
}

async fn try_download(
    client: &Client,
    url: &Url,
    path: &Path,
    file: &mut File,
    progress: &(dyn Fn(u64, Option<u64>) + Sync),
) -> Result<(), AttemptError> {
    let early = |error: reqwest::Error| AttemptError::Transient(text::innermost(&error));
    let refused = |why: String| AttemptError::Permanent(Error::Unreachable { url: url.clone(), why });
    let mut there = size(file, path)?;
    let mut request = client.get(url.clone());
    if there > 0 {
        request = request.header(RANGE, format!("bytes={there}-"));
    }
    let mut answer = request.send().await.map_err(early)?;
    let goes_on = format!("bytes {there}-");
    let range = answer.headers().get(CONTENT_RANGE).and_then(|range| range.to_str().ok());
    match answer.status() {
        StatusCode::PARTIAL_CONTENT if range.is_some_and(|range| range.starts_with(&goes_on)) => {}
        // The file is either complete or stale. The checksum decides.
        StatusCode::RANGE_NOT_SATISFIABLE if there > 0 => return Ok(()),
        StatusCode::OK => {
            file.set_len(0)
                .and_then(|()| file.seek(SeekFrom::Start(0)))
                .map_err(Error::file("write", path))?;
            there = 0;
        }
        status if status.is_server_error() => {
            return Err(AttemptError::Transient(format!("the server responded with {status}")));
        }
        status => return Err(refused(format!("the server responded with {status}"))),
    }
    let whole = answer.content_length().map(|left| there + left);
    progress(there, whole);
    while let Some(piece) = answer.chunk().await.map_err(early)? {
        there += piece.len() as u64;
        if there > MAX_ARCHIVE {
            return Err(refused(format!("it is longer than {}", text::bytes(MAX_ARCHIVE))));
        }
        file.write_all(&piece).map_err(Error::file("write", path))?;
        progress(there, whole);
    }
    Ok(())
}

fn size(file: &File, path: &Path) -> Result<u64, Error> {
    Ok(file.metadata().map_err(Error::file("read", path))?.len())
}
