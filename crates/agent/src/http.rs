//! The agent protocol over HTTP.

use std::io::{self, Seek as _, Write};
use std::time::Duration;

use reqwest::header::{AUTHORIZATION, CONTENT_LENGTH, HeaderMap, HeaderValue};
use reqwest::{Method, RequestBuilder, Response, StatusCode};
use runner::protocol::{self, Grant, Poll, PollResponse, Receipt, Report, Ticket};
use runner::transfer::Outgoing;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use tokio_util::io::ReaderStream;
use url::Url;

use crate::daemon::{Daemon, Failure, Reply};
use crate::error::Error;
use crate::stall;

/// Added to the long-poll duration to get its timeout. A successful poll, a timed-out one and its retry must fit in one
/// lease.
const POLL_MARGIN: Duration = Duration::from_secs(7);
/// Shorter than every time limit, so that a retry does not reuse another connection to a daemon that hangs.
const IDLE_CONNECTION_LIMIT: Duration = Duration::from_secs(5);
const MESSAGE_TIME_LIMIT: Duration = Duration::from_secs(45);
const FILE_TIME_LIMIT: Duration = Duration::from_secs(3600);
const RATE_LIMIT_WINDOW: Duration = Duration::from_secs(1);
const RATE_LIMIT_RETRIES: usize = 3;

impl From<reqwest::Error> for Failure {
    fn from(error: reqwest::Error) -> Self {
        Self::Transient(format!("cannot reach the daemon: {}", text::innermost(&error)))
    }
}

pub(crate) struct HttpDaemon {
    http: reqwest::Client,
    base: String,
}

impl HttpDaemon {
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

    fn job_request(&self, ticket: Ticket, method: Method, name: &str) -> RequestBuilder {
        self.request(method, name).query(&[("job", ticket.to_string())])
    }

    async fn put(&self, ticket: Ticket, name: &str, content: &Outgoing) -> Result<(), Failure> {
        let request = || self.job_request(ticket, Method::PUT, name).timeout(FILE_TIME_LIMIT);
        stall::retry(|limit| async move { try_upload(request(), content, limit).await.transpose() })
            .await
            .map(drop)
    }
}

impl Daemon for HttpDaemon {
    fn poll<'a>(&'a self, poll: &'a Poll) -> Reply<'a, PollResponse> {
        Box::pin(json(self.request(Method::POST, "poll").json(poll).timeout(poll.max_wait() + POLL_MARGIN)))
    }

    fn start(&self, ticket: Ticket) -> Reply<'_, Grant> {
        // The daemon may need to archive a working directory first.
        let request = move || self.job_request(ticket, Method::POST, "start").timeout(FILE_TIME_LIMIT);
        Box::pin(stall::retry(move |limit| stall::watch(limit, || (), json(request()))))
    }

    fn launch<'a>(&'a self, ticket: Ticket, execution: &'a str) -> Reply<'a, ()> {
        let request = self.job_request(ticket, Method::POST, "launch").query(&[("execution", execution)]);
        Box::pin(async { json::<Ticket>(request).await.map(drop) })
    }

    fn download<'a>(
        &'a self,
        ticket: Ticket,
        digest: &'a str,
        into: &'a mut (dyn Write + Send),
    ) -> Reply<'a, ()> {
        Box::pin(async move {
            let request = || {
                self.job_request(ticket, Method::GET, "file")
                    .query(&[("sha256", digest)])
                    .timeout(FILE_TIME_LIMIT)
            };
            let mut response = stall::retry(|limit| stall::watch(limit, || (), send(request()))).await?;
            let stalled = |_| Failure::Transient("a download from the daemon made no progress".to_owned());
            while let Some(chunk) = timeout(stall::LIMIT, response.chunk()).await.map_err(stalled)?? {
                into.write_all(&chunk)
                    .map_err(|error| Failure::Transient(format!("cannot write a download: {error}")))?;
            }
            Ok(())
        })
    }

    fn upload<'a>(&'a self, ticket: Ticket, content: &'a Outgoing) -> Reply<'a, ()> {
        Box::pin(self.put(ticket, "file", content))
    }

    fn checkpoint<'a>(&'a self, ticket: Ticket, state: &'a Outgoing) -> Reply<'a, ()> {
        Box::pin(self.put(ticket, "checkpoint", state))
    }

    fn append_log(&self, ticket: Ticket, offset: u64, chunk: Vec<u8>) -> Reply<'_, u64> {
        Box::pin(json(self.job_request(ticket, Method::PUT, "log").query(&[("offset", offset)]).body(chunk)))
    }

    fn end<'a>(&'a self, ticket: Ticket, report: &'a Report) -> Reply<'a, Receipt> {
        Box::pin(json(self.job_request(ticket, Method::POST, "end").json(report)))
    }
}

/// Each read is a round trip to another thread, which dominates an upload at the default of 4 KiB.
const UPLOAD_CHUNK_BYTES: usize = 128 << 10;

/// Returns `None` if the upload stalls for `limit`.
async fn try_upload(
    request: RequestBuilder,
    content: &Outgoing,
    limit: Duration,
) -> Result<Option<Response>, Failure> {
    let mut file = match content {
        Outgoing::Bytes(bytes) => {
            return stall::watch(limit, || (), send(request.body(bytes.clone()))).await.transpose();
        }
        Outgoing::File(file) => file,
    };
    let unreadable = |error: io::Error| Failure::Transient(format!("cannot read a file to upload: {error}"));
    let length = file.metadata().map_err(unreadable)?.len();
    file.rewind().map_err(unreadable)?;
    // A clone shares the offset, which shows how much has been sent.
    let body = tokio::fs::File::from_std(file.try_clone().map_err(unreadable)?);
    let body = reqwest::Body::wrap_stream(ReaderStream::with_capacity(body, UPLOAD_CHUNK_BYTES));
    let offset = || { file }.stream_position().ok();
    stall::watch(limit, offset, send(request.header(CONTENT_LENGTH, length).body(body))).await.transpose()
}

async fn json<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, Failure> {
    let bytes = send(request).await?.bytes().await?;
    // The parse error may quote a secret.
    serde_json::from_slice(&bytes)
        .map_err(|_| Failure::Transient("the reply is not a Signalbox daemon's; check --address".to_owned()))
}

async fn send(request: RequestBuilder) -> Result<Response, Failure> {
    // A failure would repeat all the downloads of a configuration with many parts.
    let response =
        http_client::send_throttled(request, RATE_LIMIT_RETRIES, RATE_LIMIT_WINDOW, RequestBuilder::send)
            .await?;
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let body = response.json::<serde_json::Value>().await.unwrap_or_default();
    let detail = body["errors"][0]["detail"].as_str().map(text::escaped);
    Err(match (status, detail) {
        (StatusCode::UNAUTHORIZED, Some(detail)) if detail == protocol::UNAUTHORIZED => Failure::Unauthorized,
        (StatusCode::PAYLOAD_TOO_LARGE, _) => Failure::TooLarge,
        (StatusCode::CONFLICT, Some(_)) => Failure::Withdrawn,
        (StatusCode::UNPROCESSABLE_ENTITY, Some(detail)) => Failure::Rejected(detail),
        (_, detail) => Failure::Transient(format!(
            "the daemon replied {status}: {}",
            detail.as_deref().unwrap_or("check --address and any proxy")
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
    async fn stalled_download_is_transient() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let daemon =
            HttpDaemon::new(&format!("http://{}", listener.local_addr().unwrap()), "t", "k").unwrap();
        let server = std::thread::spawn(move || {
            let (mut connection, _) = listener.accept().unwrap();
            BufReader::new(&connection).lines().map(Result::unwrap).find(String::is_empty).unwrap();
            connection.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nx").unwrap();
            // Keep the connection open until the thread is joined.
            connection
        });
        let ticket = Ticket { run: RunId::generate(), stage: Stage::Plan, epoch: 1 };
        let failure = daemon.download(ticket, "digest", &mut PauseClock).await.unwrap_err();
        assert!(matches!(&failure, Failure::Transient(why) if why.contains("no progress")), "{failure:?}");
        server.join().unwrap();
    }

    #[tokio::test]
    async fn download_waits_for_the_rate_limit() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for (status, stream) in ["429 Too Many Requests", "200 OK"].iter().zip(listener.incoming()) {
                let mut stream = stream.unwrap();
                BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
                write!(stream, "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: 4\r\n\r\npart")
                    .unwrap();
            }
        });
        let daemon = HttpDaemon::new(&address, "token", "key").unwrap();
        let mut content = Vec::new();
        daemon
            .download(Ticket { run: RunId::generate(), stage: Stage::Plan, epoch: 1 }, "digest", &mut content)
            .await
            .unwrap();
        assert_eq!(content, b"part");
    }
}
