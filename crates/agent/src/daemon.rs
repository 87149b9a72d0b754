//! Requests to the daemon. Each can be repeated.

use std::io::{self, Seek as _, Write};
use std::path::Path;
use std::time::Duration;

use reqwest::header::{AUTHORIZATION, CONTENT_LENGTH, HeaderMap, HeaderValue};
use reqwest::{Method, RequestBuilder, Response, StatusCode};
use runner::protocol::{self, Grant, News, Poll, Receipt, Report, Ticket};
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use url::Url;

use crate::error::Error;
use crate::stall;

/// Added to a poll's longest wait. An answered poll, an unanswered one and its retry have to fit in one lease.
const POLL_MARGIN: Duration = Duration::from_secs(7);
/// Shorter than every time limit, so that a retry does not reuse another connection to a daemon that hangs.
const IDLE_CONNECTION_LIMIT: Duration = Duration::from_secs(5);
const MESSAGE_TIME_LIMIT: Duration = Duration::from_secs(45);
const FILE_TIME_LIMIT: Duration = Duration::from_secs(3600);

/// Why a request failed.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum Failure {
    /// It may succeed later.
    #[error("{0}")]
    Transient(String),
    /// The job is no longer this agent's.
    #[error("the daemon has withdrawn the job")]
    Withdrawn,
    /// No request will succeed with this token.
    #[error(
        "the daemon rejected the pool token; it may be revoked or expired, or be a user's token. Restart the agent with a valid one"
    )]
    Unauthorized,
    /// No request will succeed with this version or these options.
    #[error("{0}")]
    Rejected(String),
}

impl From<reqwest::Error> for Failure {
    fn from(error: reqwest::Error) -> Self {
        Self::Transient(format!("cannot reach the daemon: {}", text::innermost(&error)))
    }
}

/// The pause after this many consecutive failures. It stays well below a lease.
pub(crate) fn pause_after(failures: u32) -> Duration {
    Duration::from_millis(100 << failures.min(5))
}

/// Repeats a request until it succeeds or fails permanently.
pub(crate) async fn persist<T, F: Future<Output = Result<T, Failure>>>(
    mut request: impl FnMut() -> F,
) -> Result<T, Failure> {
    let mut failures = 0;
    loop {
        match request().await {
            Err(Failure::Transient(error)) if failures % 20 == 0 => {
                tracing::warn!(%error, "a request failed; retrying")
            }
            Err(Failure::Transient(_)) => {}
            done => return done,
        }
        tokio::time::sleep(pause_after(failures)).await;
        failures += 1;
    }
}

pub(crate) struct Daemon {
    http: reqwest::Client,
    base: String,
}

impl Daemon {
    pub(crate) fn new(address: &str, token: &str, key: &str) -> Result<Self, Error> {
        let url = Url::parse(address).ok().filter(|url| ["http", "https"].contains(&url.scheme()));
        let url = url.ok_or_else(|| {
            Error::Invalid(format!("{address} is not an HTTP or HTTPS URL; check --address"))
        })?;
        let mut headers = HeaderMap::new();
        for (name, value) in [
            (AUTHORIZATION.as_str(), format!("Bearer {token}")),
            (protocol::KEY_HEADER, key.to_owned()),
            (protocol::VERSION_HEADER, protocol::VERSION.to_owned()),
        ] {
            let mut value = HeaderValue::try_from(value).map_err(|_| {
                Error::Invalid(
                    "the pool token contains invalid characters; check that it is one line".to_owned(),
                )
            })?;
            value.set_sensitive(true);
            headers.insert(name, value);
        }
        let is_loopback = http_client::is_loopback(&url);
        if url.scheme() == "http" && !is_loopback {
            tracing::warn!(
                "the connection to the daemon is unencrypted, and carries secrets and states; use HTTPS"
            );
        }
        let http = http_client::build(|builder| {
            let builder = builder
                .default_headers(headers.clone())
                .redirect(reqwest::redirect::Policy::none())
                // With HTTP/2, a retry would share the stalled connection.
                .http1_only()
                .pool_idle_timeout(IDLE_CONNECTION_LIMIT)
                .connect_timeout(Duration::from_secs(10));
            if is_loopback { builder.no_proxy() } else { builder }
        });
        let http = http.map_err(|error| Error::Invalid(text::innermost(&error)))?;
        Ok(Self { http, base: format!("{}{}", url.as_str().trim_end_matches('/'), protocol::PATH) })
    }

    fn request(&self, method: Method, name: &str) -> RequestBuilder {
        self.http.request(method, format!("{}{name}", self.base)).timeout(MESSAGE_TIME_LIMIT)
    }

    fn about(&self, ticket: Ticket, method: Method, name: &str) -> RequestBuilder {
        self.request(method, name).query(&[("job", ticket.to_string())])
    }

    pub(crate) async fn poll(&self, poll: &Poll) -> Result<News, Failure> {
        json(self.request(Method::POST, "poll").json(poll).timeout(poll.longest_wait() + POLL_MARGIN)).await
    }

    pub(crate) async fn start(&self, ticket: Ticket) -> Result<Grant, Failure> {
        // the daemon may have a working directory to pack
        let request = || self.about(ticket, Method::POST, "start").timeout(FILE_TIME_LIMIT);
        stall::retry(|limit| stall::watch(limit, || (), json(request()))).await
    }

    pub(crate) async fn download(
        &self,
        ticket: Ticket,
        digest: &str,
        into: &mut impl Write,
    ) -> Result<(), Failure> {
        let request =
            || self.about(ticket, Method::GET, "file").query(&[("sha256", digest)]).timeout(FILE_TIME_LIMIT);
        let mut response = stall::retry(|limit| stall::watch(limit, || (), send(request()))).await?;
        let stalled = |_| Failure::Transient("a download from the daemon made no progress".to_owned());
        while let Some(chunk) = timeout(stall::LIMIT, response.chunk()).await.map_err(stalled)?? {
            into.write_all(&chunk)
                .map_err(|error| Failure::Transient(format!("cannot write a download: {error}")))?;
        }
        Ok(())
    }

    pub(crate) async fn upload(&self, ticket: Ticket, path: &Path) -> Result<(), Failure> {
        stall::retry(|limit| async move { self.try_upload(ticket, path, limit).await.transpose() })
            .await
            .map(drop)
    }

    /// Returns `None` if the upload stalls for `limit`.
    async fn try_upload(
        &self,
        ticket: Ticket,
        path: &Path,
        limit: Duration,
    ) -> Result<Option<Response>, Failure> {
        let unreadable =
            |error: io::Error| Failure::Transient(format!("cannot read {}: {error}", path.display()));
        let file = tokio::fs::File::open(path).await.map_err(unreadable)?;
        let length = file.metadata().await.map_err(unreadable)?.len();
        // A clone shares the offset, which shows how much has been sent.
        let clone = file.try_clone().await.map_err(unreadable)?.into_std().await;
        let request = self.about(ticket, Method::PUT, "file").header(CONTENT_LENGTH, length).body(file);
        let offset = || (&clone).stream_position().ok();
        stall::watch(limit, offset, send(request.timeout(FILE_TIME_LIMIT))).await.transpose()
    }

    /// Returns how many bytes of the log the daemon has.
    pub(crate) async fn append_log(
        &self,
        ticket: Ticket,
        offset: u64,
        chunk: Vec<u8>,
    ) -> Result<u64, Failure> {
        json(self.about(ticket, Method::PUT, "log").query(&[("offset", offset)]).body(chunk)).await
    }

    pub(crate) async fn end(&self, ticket: Ticket, report: &Report) -> Result<Receipt, Failure> {
        json(self.about(ticket, Method::POST, "end").json(report)).await
    }
}

async fn json<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, Failure> {
    let bytes = send(request).await?.bytes().await?;
    // the error of the parser may quote a secret
    serde_json::from_slice(&bytes)
        .map_err(|_| Failure::Transient("the reply is not a Signalbox daemon's; check --address".to_owned()))
}

async fn send(request: RequestBuilder) -> Result<Response, Failure> {
    let response = request.send().await?;
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let body = response.json::<serde_json::Value>().await.unwrap_or_default();
    let detail = body["errors"][0]["detail"].as_str().map(text::escaped);
    Err(match (status, detail) {
        (StatusCode::UNAUTHORIZED, _) => Failure::Unauthorized,
        (StatusCode::CONFLICT, Some(_)) => Failure::Withdrawn,
        (StatusCode::UNPROCESSABLE_ENTITY, Some(detail)) => Failure::Rejected(detail),
        (_, detail) => Failure::Transient(format!(
            "the daemon replied {status}: {}",
            detail.as_deref().unwrap_or("check --address")
        )),
    })
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};
    use std::net::TcpListener;

    use lifecycle::Stage;
    use lifecycle::id::RunId;

    use super::*;

    /// Pauses the clock when the body starts to arrive, so that the next time limit expires at once.
    struct PauseClock;

    impl Write for PauseClock {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            tokio::time::pause();
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[tokio::test]
    async fn a_download_that_stalls_in_its_body_is_a_transient_failure() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let daemon = Daemon::new(&format!("http://{}", listener.local_addr().unwrap()), "t", "k").unwrap();
        let server = std::thread::spawn(move || {
            let (mut connection, _) = listener.accept().unwrap();
            BufReader::new(&connection).lines().map(Result::unwrap).find(String::is_empty).unwrap();
            connection.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nx").unwrap();
            // It stays open until the thread is joined.
            connection
        });
        let ticket = Ticket { run: RunId::generate(), stage: Stage::Plan, epoch: 1 };
        let failure = daemon.download(ticket, "digest", &mut PauseClock).await.unwrap_err();
        assert!(matches!(&failure, Failure::Transient(why) if why.contains("no progress")), "{failure:?}");
        server.join().unwrap();
    }
}
