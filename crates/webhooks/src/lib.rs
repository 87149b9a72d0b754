//! Sends signed outgoing webhooks.
//!
//! # Invariants
//! * A request times out after [`REQUEST_TIMEOUT`], and at most [`MAX_RESPONSE_BYTES`] bytes of the response are read.
//! * Bodies are signed with a shared secret, as in Terraform Enterprise, so that receivers can authenticate them.
//! * Redirects are not followed, so a body goes only to the configured URL.
//! * [`EgressPolicy`] prevents server-side request forgery against loopback and cloud metadata addresses.
//!
//! # Failure modes
//! A connection failure or non-2xx response yields an unsuccessful [`DeliveryResult`]. The caller decides whether to retry.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::{SignedDuration, Timestamp};
use reqwest::redirect::Policy;
use serde::{Deserialize, Serialize};
use sha2::Sha512;
use url::{Host, Url};

mod egress;

use egress::BLOCKED_ADDRESS;
pub use egress::EgressPolicy;

/// The timeout for a whole request.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of response body bytes to read and store.
pub const MAX_RESPONSE_BYTES: usize = 4096;

/// The maximum number of response headers to store.
const MAX_RESPONSE_HEADERS: usize = 40;

/// The header with the signature of a notification.
pub const NOTIFICATION_SIGNATURE: &str = "X-TFE-Notification-Signature";

/// The result of a delivery. It omits the URL, because webhook URLs such as Slack's are secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct DeliveryResult {
    /// The start of the response body, or the error if there was no response.
    pub body: String,
    /// The HTTP status; `None` if there was no response.
    pub code: Option<u16>,
    /// The response headers.
    pub headers: BTreeMap<String, Vec<String>>,
    /// When the request was sent.
    pub sent_at: Timestamp,
    /// Whether the receiver returned a 2xx status.
    pub successful: bool,
}

/// The longest `Retry-After` delay that is honored.
const MAX_RETRY_AFTER: SignedDuration = SignedDuration::from_hours(1);

/// The shortest pause after a 429, and the pause after one that asks for none.
const MIN_RATE_LIMIT_PAUSE: SignedDuration = SignedDuration::from_secs(1);
const DEFAULT_RATE_LIMIT_PAUSE: SignedDuration = SignedDuration::from_secs(10);

impl DeliveryResult {
    /// Whether the receiver answered "429 Too Many Requests".
    pub fn is_rate_limited(&self) -> bool {
        self.code == Some(429)
    }

    /// Returns the earliest time for the next request to the URL, if the receiver has asked for a pause.
    pub fn retry_at(&self) -> Option<Timestamp> {
        let pause = match self.is_rate_limited() {
            true => self.retry_after().unwrap_or(DEFAULT_RATE_LIMIT_PAUSE).max(MIN_RATE_LIMIT_PAUSE),
            false => self.retry_after()?,
        };
        self.sent_at.checked_add(pause.clamp(SignedDuration::ZERO, MAX_RETRY_AFTER)).ok()
    }

    fn retry_after(&self) -> Option<SignedDuration> {
        let value = self.headers.get("retry-after").filter(|_| !self.successful)?.first()?.trim();
        Some(match value.parse::<u64>() {
            Ok(seconds) => SignedDuration::from_secs(seconds.try_into().unwrap_or(i64::MAX)),
            Err(_) => DateTimeParser::new().parse_timestamp(value).ok()?.duration_since(self.sent_at),
        })
    }
}

/// Sends requests. Clones share their connections.
#[derive(Debug, Clone)]
pub struct Sender {
    /// The client, or its build error, which every request then reports.
    client: Result<reqwest::Client, String>,
    reach: EgressPolicy,
}

impl Sender {
    /// Creates a sender restricted to the destinations that `reach` allows.
    pub fn new(reach: EgressPolicy) -> Self {
        let client = http_client::build(|builder| {
            builder.redirect(Policy::none()).dns_resolver(Arc::new(reach)).timeout(REQUEST_TIMEOUT)
        });
        Self { client: client.map_err(|error| text::innermost(&error)), reach }
    }
}

/// HMAC-SHA-512 of the body with the secret, in hexadecimal digits.
pub fn signature(secret: &str, body: &[u8]) -> String {
    // HMAC accepts keys of any length, so this cannot fail.
    let Ok(mut mac) = Hmac::<Sha512>::new_from_slice(secret.as_bytes()) else { return String::new() };
    mac.update(body);
    hex::encode(mac.finalize().into_bytes())
}

impl Sender {
    /// Sends a JSON document, signed in this header if there is a secret.
    pub async fn post(
        &self,
        url: &Url,
        document: String,
        signed: Option<(&'static str, &str)>,
        now: Timestamp,
    ) -> DeliveryResult {
        let answer = DeliveryResult {
            body: String::new(),
            code: None,
            headers: BTreeMap::new(),
            sent_at: now,
            successful: false,
        };
        // Check IP literals here. The DNS resolver checks hostnames.
        let entered = match url.host() {
            Some(Host::Ipv4(ip)) => Some(ip.into()),
            Some(Host::Ipv6(ip)) => Some(ip.into()),
            Some(Host::Domain(_)) | None => None,
        };
        if entered.is_some_and(|ip| !self.reach.allows(ip)) {
            return DeliveryResult { body: BLOCKED_ADDRESS.to_owned(), ..answer };
        }
        let client = match &self.client {
            Ok(client) => client,
            Err(why) => return DeliveryResult { body: why.clone(), ..answer },
        };
        let mut request = client.post(url.clone()).header("Content-Type", "application/json");
        if let Some((header, secret)) = signed.filter(|(_, secret)| !secret.is_empty()) {
            request = request.header(header, signature(secret, document.as_bytes()));
        }
        match request.body(document).send().await {
            Err(error) => DeliveryResult { body: text::innermost(&error.without_url()), ..answer },
            Ok(response) => read(response, answer).await,
        }
    }
}

async fn read(mut response: reqwest::Response, answer: DeliveryResult) -> DeliveryResult {
    let status = response.status();
    let mut headers = BTreeMap::<String, Vec<String>>::new();
    for (name, value) in response.headers().iter().take(MAX_RESPONSE_HEADERS) {
        let value = String::from_utf8_lossy(value.as_bytes()).chars().take(256).collect();
        headers.entry(name.to_string()).or_default().push(value);
    }
    let mut body = Vec::new();
    // A truncated body is not a failure, since the status was received.
    while let Ok(Some(piece)) = response.chunk().await {
        let left = MAX_RESPONSE_BYTES - body.len();
        body.extend_from_slice(&piece[..piece.len().min(left)]);
        if body.len() == MAX_RESPONSE_BYTES {
            break;
        }
    }
    DeliveryResult {
        body: String::from_utf8_lossy(&body).into_owned(),
        code: Some(status.as_u16()),
        successful: status.is_success(),
        headers,
        ..answer
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    /// Posts to a mock server that responds with `answer`. Returns the result and the raw request.
    async fn post_to_mock(answer: &'static str, secret: &str) -> (DeliveryResult, String) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/hook", listener.local_addr().unwrap());
        let served = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = vec![0; 4096];
            let read = stream.read(&mut request).await.unwrap();
            stream.write_all(answer.as_bytes()).await.unwrap();
            String::from_utf8_lossy(&request[..read]).into_owned()
        });
        let signed = Some((NOTIFICATION_SIGNATURE, secret));
        let answer = Sender::new(EgressPolicy::AllowLoopback)
            .post(&url.parse().unwrap(), "{}".to_owned(), signed, Timestamp::UNIX_EPOCH)
            .await;
        (answer, served.await.unwrap())
    }

    #[tokio::test]
    async fn signs_body_and_records_response() {
        let (answer, request) =
            post_to_mock("HTTP/1.1 200 OK\r\ncontent-length: 2\r\nx-id: 7\r\n\r\nok", "key").await;
        assert!(answer.successful && answer.code == Some(200) && answer.body == "ok", "{answer:?}");
        assert_eq!(answer.headers["x-id"], ["7"]);
        let signed = format!("x-tfe-notification-signature: {}", signature("key", b"{}"));
        assert!(request.to_lowercase().contains(&signed), "{request}");
        let (_, unsigned) = post_to_mock("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n", "").await;
        assert!(!unsigned.to_lowercase().contains("signature"), "{unsigned}");
    }

    #[test]
    fn retry_after_is_parsed_and_capped() {
        let pause = |value: &str, code| {
            let headers = [("retry-after".to_owned(), vec![value.to_owned()])].into();
            let answer = DeliveryResult {
                body: String::new(),
                code: Some(code),
                headers,
                sent_at: Timestamp::UNIX_EPOCH,
                successful: code == 200,
            };
            answer.retry_at().map(Timestamp::as_second)
        };
        assert_eq!(pause("30", 503), Some(30));
        assert_eq!(pause("Thu, 01 Jan 1970 00:02:00 GMT", 503), Some(120));
        assert_eq!(pause("Wed, 31 Dec 1969 23:00:00 GMT", 503), Some(0));
        assert_eq!(pause("18446744073709551615", 503), Some(3600));
        assert_eq!([pause("soon", 503), pause("-1", 503), pause("30", 200)], [None; 3]);
        assert_eq!(["30", "0", "soon"].map(|value| pause(value, 429)), [Some(30), Some(1), Some(10)]);
    }

    #[tokio::test]
    async fn errors_and_redirects_are_unsuccessful() {
        let refusal = "HTTP/1.1 500 Oops\r\ncontent-length: 4\r\n\r\nfull";
        let redirect = "HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\ncontent-length: 0\r\n\r\n";
        for (answer, code) in [(refusal, 500), (redirect, 302)] {
            let (answer, _) = post_to_mock(answer, "").await;
            assert_eq!((answer.successful, answer.code), (false, Some(code)));
        }
        let nobody = "http://127.0.0.1:1/hook".parse().unwrap();
        let sender = Sender::new(EgressPolicy::AllowLoopback);
        let answer = sender.post(&nobody, String::new(), None, Timestamp::UNIX_EPOCH).await;
        assert!(answer.code.is_none() && !answer.successful && !answer.body.is_empty(), "{answer:?}");
    }
}
