//! HTTP downloads: small files into memory, and archives to disk with resume support.

use std::fs::{File, OpenOptions};
use std::io::{Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::time::Duration;

use async_util::Backoff;
use reqwest::header::{CONTENT_RANGE, RANGE};
use reqwest::{Client, ClientBuilder, Response, StatusCode};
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
/// The longest pause that a server can ask for.
const MAX_PAUSE: Duration = Duration::from_secs(60);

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
    let mut attempt = 1;
    loop {
        match try_get(client, url).await {
            Ok(content) => return Ok(content),
            Err(error) => {
                attempt += 1;
                error.wait_before(attempt, url).await?;
            }
        }
    }
}

async fn try_get(client: &Client, url: &Url) -> Result<Option<Vec<u8>>, AttemptError> {
    let mut answer = client.get(url.clone()).send().await.map_err(|error| match error.is_connect() {
        // A machine without a network should say so at once.
        true => AttemptError::refused(url, text::innermost(&error)),
        false => error.into(),
    })?;
    match answer.status() {
        // S3 returns 403 for missing objects.
        StatusCode::NOT_FOUND | StatusCode::GONE | StatusCode::FORBIDDEN => return Ok(None),
        status if !status.is_success() => return Err(AttemptError::of_status(url, &answer)),
        _ => {}
    }
    let mut content = Vec::new();
    while let Some(piece) = answer.chunk().await? {
        if content.len() + piece.len() > MAX_LIST {
            let why = format!("it is longer than {}", text::bytes(MAX_LIST as u64));
            return Err(AttemptError::refused(url, why));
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
            Err(error) => {
                // Any progress resets the attempt counter.
                attempt = if size(&file, path)? > before { 1 } else { attempt + 1 };
                error.wait_before(attempt, url).await?;
            }
        }
    }
}

enum AttemptError {
    /// The download can be retried, after the pause that the server asked for.
    Transient(String, Option<Duration>),
    Permanent(Error),
}

impl AttemptError {
    fn refused(url: &Url, why: String) -> Self {
        Self::Permanent(Error::Unreachable { url: url.clone(), why })
    }

    fn of_status(url: &Url, answer: &Response) -> Self {
        let why = format!("the server responded with {}", answer.status());
        match answer.status().as_u16() {
            408 | 429 | 500.. => {
                Self::Transient(why, http_client::requested_pause(answer.headers(), MAX_PAUSE))
            }
            _ => Self::refused(url, why),
        }
    }

    /// Waits until the given attempt is due, or fails if there must be none.
    async fn wait_before(self, attempt: u32, url: &Url) -> Result<(), Error> {
        match self {
            Self::Permanent(error) => Err(error),
            Self::Transient(why, _) if attempt > MAX_ATTEMPTS => {
                Err(Error::Unreachable { url: url.clone(), why })
            }
            Self::Transient(_, pause) => {
                // Each pause is four times the previous one.
                let backoff = Backoff { first: Duration::from_millis(100), max: MAX_PAUSE };
                tokio::time::sleep(pause.unwrap_or(backoff.pause(2 * (attempt - 1)))).await;
                Ok(())
            }
        }
    }
}

impl From<reqwest::Error> for AttemptError {
    fn from(error: reqwest::Error) -> Self {
        Self::Transient(text::innermost(&error), None)
    }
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
    let mut there = size(file, path)?;
    let mut request = client.get(url.clone());
    if there > 0 {
        request = request.header(RANGE, format!("bytes={there}-"));
    }
    let mut answer = request.send().await?;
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
        _ => return Err(AttemptError::of_status(url, &answer)),
    }
    let whole = answer.content_length().map(|left| there + left);
    progress(there, whole);
    while let Some(piece) = answer.chunk().await? {
        there += piece.len() as u64;
        if there > MAX_ARCHIVE {
            return Err(AttemptError::refused(
                url,
                format!("it is longer than {}", text::bytes(MAX_ARCHIVE)),
            ));
        }
        file.write_all(&piece).map_err(Error::file("write", path))?;
        progress(there, whole);
    }
    Ok(())
}

fn size(file: &File, path: &Path) -> Result<u64, Error> {
    Ok(file.metadata().map_err(Error::file("read", path))?.len())
}
