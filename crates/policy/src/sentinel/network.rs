//! Network access for Sentinel sets: remote sources at load time, and allow-listed hosts for the `http` import. A proxy
//! is used only if the set configures one.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use ::sentinel::{Host, HostError, HttpRequest, HttpResponse, SystemHost};
use reqwest::header::{HeaderMap, HeaderName};
use reqwest::redirect::{Attempt, Policy};
use reqwest::{Client, ClientBuilder, Method, Proxy};
use url::Url;

const MAX_REDIRECTS: usize = 10;
/// The maximum response body size for the `http` import.
const MAX_RESPONSE_BYTES: usize = 16 << 20;
/// The maximum size of a remote source, in bytes.
const MAX_SOURCE: usize = 4 << 20;
/// The total timeout for fetching a remote source.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(30);
/// The delay before the first retry. It doubles with each further retry.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(30);

/// The host interface for one evaluation: the system clock, and HTTP access to allowed hosts.
pub struct PolicyHost<'h> {
    hosts: &'h [String],
    deadline: Instant,
    /// Maps the number of failed attempts to the retry delay.
    wait: fn(u64) -> Duration,
}

impl<'h> PolicyHost<'h> {
    /// Creates a host whose deadline is `time` from now.
    pub fn new(hosts: &'h [String], time: Duration) -> Self {
        let now = Instant::now();
        Self { hosts, deadline: now.checked_add(time).unwrap_or(now), wait }
    }

    fn remaining(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }
}

impl Host for PolicyHost<'_> {
    fn now(&self) -> i128 {
        SystemHost.now()
    }

    fn http(&self, request: &HttpRequest) -> Result<HttpResponse, HostError> {
        let url = allowed(&request.url, self.hosts)?;
        if let Some(proxy) = &request.proxy {
            allowed(proxy, self.hosts)?;
        }
        block_on_thread(|| async {
            let client = client(request, self.hosts)?;
            for attempt in 0.. {
                let time = Duration::from_secs(request.timeout).min(self.remaining());
                if time.is_zero() {
                    return Err("the policy reached its time limit".to_owned());
                }
                let last = attempt >= request.retries;
                match send(&client, request, url.clone(), time).await {
                    Ok(answer) if last || !is_temporary(answer.status) => return Ok(answer),
                    Err(Failure::Final(why)) => return Err(why),
                    Err(Failure::Timeout(why)) if last => return Err(why),
                    Ok(_) | Err(Failure::Timeout(_)) => {}
                }
                tokio::time::sleep((self.wait)(attempt + 1).min(self.remaining())).await;
            }
            Err("there was no attempt".to_owned())
        })
        .map_err(Into::into)
    }
}

/// Returns the retry delay after `failed` attempts.
fn wait(failed: u64) -> Duration {
    let doubled = u32::try_from(failed.saturating_sub(1)).ok().and_then(|times| 2u32.checked_pow(times));
    doubled.map_or(MAX_BACKOFF, |factor| INITIAL_BACKOFF.saturating_mul(factor).min(MAX_BACKOFF))
}

/// Whether a response with this status should be retried.
fn is_temporary(status: u16) -> bool {
    (500..600).contains(&status) && status != 501
}

/// Parses `url`, and checks it against the allow-list. An entry without a port allows only the scheme's default port.
fn allowed(url: &str, hosts: &[String]) -> Result<Url, String> {
    let url = Url::parse(url).map_err(|error| format!("this is not a URL: {error}"))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(format!("the scheme {} is not http or https", url.scheme()));
    }
    if may_reach(&url, hosts) {
        return Ok(url);
    }
    let host = authority(&url);
    Err(match hosts {
        [] => {
            format!("http is off for this policy set; allow it in the configuration: http_hosts = [{host:?}]")
        }
        _ => format!("{host} is not in the policy set's http_hosts"),
    })
}

/// Returns the host, with the port unless it is the scheme's default.
fn authority(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
}

fn may_reach(url: &Url, hosts: &[String]) -> bool {
    let (Some(host), Some(port)) = (url.host_str(), url.port_or_known_default()) else { return false };
    let with_port = format!("{host}:{port}");
    hosts.iter().any(|allowed| {
        allowed.eq_ignore_ascii_case(&with_port) || url.port().is_none() && allowed.eq_ignore_ascii_case(host)
    })
}

fn client(request: &HttpRequest, hosts: &[String]) -> Result<Client, String> {
    let proxy =
        request.proxy.as_ref().map(Proxy::all).transpose().map_err(|error| text::innermost(&error))?;
    let client = http_client::build(|builder| {
        let hosts = hosts.to_vec();
        let builder = builder
            .no_proxy()
            .redirect(redirects(move |url| may_reach(url, &hosts), "a host that is not allowed"))
            .tls_danger_accept_invalid_certs(!request.verify_certificate);
        proxy.iter().cloned().fold(builder, ClientBuilder::proxy)
    });
    client.map_err(|error| text::innermost(&error))
}

/// Builds a redirect policy that follows only `allowed` URLs.
fn redirects(allowed: impl Fn(&Url) -> bool + Send + Sync + 'static, otherwise: &'static str) -> Policy {
    Policy::custom(move |attempt: Attempt<'_>| {
        if attempt.previous().len() > MAX_REDIRECTS {
            return attempt.error(io::Error::other(format!("more than {MAX_REDIRECTS} redirects")));
        }
        if !allowed(attempt.url()) {
            let host = authority(attempt.url());
            return attempt.error(io::Error::other(format!("a redirect leads to {otherwise}: {host}")));
        }
        attempt.follow()
    })
}

enum Failure {
    Timeout(String),
    Final(String),
}

impl From<reqwest::Error> for Failure {
    fn from(error: reqwest::Error) -> Self {
        match error.is_timeout() {
            true => Self::Timeout("the request timed out".to_owned()),
            false => Self::Final(text::innermost(&error)),
        }
    }
}

async fn send(
    client: &Client,
    request: &HttpRequest,
    url: Url,
    time: Duration,
) -> Result<HttpResponse, Failure> {
    let method = Method::from_bytes(request.method.as_bytes())
        .map_err(|_| Failure::Final(format!("{:?} is not a method", request.method)))?;
    let mut sent = client.request(method, url).timeout(time);
    for (name, value) in &request.headers {
        sent = sent.header(name, value);
    }
    if let Some(body) = &request.body {
        sent = sent.body(body.clone());
    }
    let answer = sent.send().await?;
    let status = answer.status().as_u16();
    let headers = joined(answer.headers());
    Ok(HttpResponse { status, headers, body: body(answer, MAX_RESPONSE_BYTES).await? })
}

/// Converts headers to a map, joining repeated values with commas.
fn joined(headers: &HeaderMap) -> BTreeMap<String, String> {
    let values = |name: &HeaderName| {
        let values = headers.get_all(name).iter();
        values.map(|value| String::from_utf8_lossy(value.as_bytes())).collect::<Vec<_>>().join(", ")
    };
    headers.keys().map(|name| (name.as_str().to_owned(), values(name))).collect()
}

async fn body(mut answer: reqwest::Response, max: usize) -> Result<Vec<u8>, Failure> {
    let mut body = Vec::new();
    while let Some(chunk) = answer.chunk().await? {
        if body.len() + chunk.len() > max {
            return Err(Failure::Final(format!("the response is longer than {max} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// Fetches a remote source. The caller must check that the URL uses HTTPS, and verify the checksum.
///
/// # Errors
/// Returns a message if the request fails or redirects to a non-HTTPS URL, or the response is too large.
pub fn fetch_source(url: &str) -> Result<Vec<u8>, String> {
    let is_https = |url: &Url| url.scheme() == "https";
    get(url, |builder| builder.redirect(redirects(is_https, "a URL that is not https")))
}

fn get(url: &str, configure: impl Fn(ClientBuilder) -> ClientBuilder + Sync) -> Result<Vec<u8>, String> {
    block_on_thread(|| async {
        let client = http_client::build(|builder| configure(builder.no_proxy().timeout(SOURCE_TIMEOUT)));
        let client = client.map_err(|error| text::innermost(&error))?;
        let answer = client.get(url).send().await.and_then(reqwest::Response::error_for_status);
        let answer = answer.map_err(|error| text::innermost(&error))?;
        body(answer, MAX_SOURCE).await.map_err(|failure| match failure {
            Failure::Timeout(why) | Failure::Final(why) => why,
        })
    })
}

/// Blocks on a future in a separate thread, because the calling thread may already belong to a runtime.
fn block_on_thread<T, F>(work: impl FnOnce() -> F + Send) -> Result<T, String>
where
    T: Send,
    F: Future<Output = Result<T, String>>,
{
    let run = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.map_err(|error| error.to_string())?.block_on(work())
    };
    std::thread::scope(|scope| scope.spawn(run).join())
        .unwrap_or_else(|_| Err("the request panicked".to_owned()))
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "these are tests")]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use super::*;

    /// The `http` import's documentation specifies a backoff from 1 to 30 seconds.
    #[test]
    fn backoff_doubles_up_to_30_seconds() {
        let waits = [1, 2, 3, 4, 5, 6, 7, 10, u64::MAX].map(|failed| wait(failed).as_secs());
        assert_eq!(waits, [1, 2, 4, 8, 16, 30, 30, 30, 30]);
    }

    fn request(url: String, retries: u64) -> HttpRequest {
        HttpRequest {
            method: "GET".into(),
            url,
            headers: BTreeMap::new(),
            body: None,
            timeout: 10,
            retries,
            verify_certificate: true,
            proxy: None,
        }
    }

    /// Sends a request with up to `retries` retries. Returns the final status and the number of responses served.
    fn statuses(answers: &'static [&'static str], retries: u64) -> (u16, usize) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let url = format!("http://{host}/");
        let hosts = [host];
        let served = std::thread::spawn(move || {
            for (at, status) in answers.iter().enumerate() {
                let (mut stream, _) = listener.accept().unwrap();
                if stream.read(&mut [0; 4096]).unwrap() == 0 {
                    return at;
                }
                write!(stream, "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
                    .unwrap();
            }
            answers.len()
        });
        let mut host = PolicyHost::new(&hosts, Duration::from_secs(60));
        host.wait = |_| Duration::ZERO;
        let status = host.http(&request(url.clone(), retries)).unwrap().status;
        // Unblock the server if it is waiting for another request.
        let _ = std::net::TcpStream::connect(url.trim_start_matches("http://").trim_end_matches('/'));
        (status, served.join().unwrap())
    }

    #[test]
    fn transient_status_is_retried() {
        assert_eq!(statuses(&["503 Busy", "500 No", "200 OK", "200 OK"], 3), (200, 3));
        assert_eq!(statuses(&["503 Busy", "503 Busy", "200 OK"], 1), (503, 2));
        assert_eq!(statuses(&["404 No", "200 OK"], 3), (404, 1));
    }

    #[test]
    fn retries_stop_at_policy_deadline() {
        let hosts = ["127.0.0.1:9".to_owned()];
        let host = PolicyHost::new(&hosts, Duration::ZERO);
        let why = host.http(&request("http://127.0.0.1:9/".into(), 3)).unwrap_err();
        assert_eq!(why.to_string(), "the policy reached its time limit");
    }

    #[test]
    fn repeated_headers_are_joined() {
        let mut headers = HeaderMap::new();
        headers.append("x-a", "1".parse().unwrap());
        headers.append("x-a", "2".parse().unwrap());
        assert_eq!(joined(&headers), BTreeMap::from([("x-a".to_owned(), "1, 2".to_owned())]));
    }
}
