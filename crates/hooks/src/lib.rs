//! Tells other systems what happened, by a POST to an address of theirs.
//!
//! # Invariants
//! * Nobody waits for a stranger: an answer has [`TIME`], and of it no more than [`MOST`] bytes are read.
//! * A body is signed with the secret that both sides know, as Terraform Enterprise does it: the receiver can tell who sent it.
//! * Redirects are not followed: the body is for the address that somebody entered.
//! * Who may enter an address may not reach through the daemon what only this machine reaches ([`Reach`]).
//!
//! # Failure modes
//! An address that does not answer, or answers with anything but 2xx, is an [`Answer`] that says so. Whether to try again is for
//! the caller to decide.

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

mod reach;

use reach::OUT_OF_REACH;
pub use reach::Reach;

/// How long an answer may take.
pub const TIME: Duration = Duration::from_secs(10);

/// The most bytes of an answer that are read and kept.
pub const MOST: usize = 4096;

/// The most headers of an answer that are kept.
const HEADERS: usize = 40;

/// The header with the signature of a notification.
pub const NOTIFICATION_SIGNATURE: &str = "X-TFE-Notification-Signature";

/// What came of a request. Not where it went: addresses such as those of Slack are secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Answer {
    /// The beginning of the answer, or why there was none.
    pub body: String,
    /// The status; `None` if there was no answer.
    pub code: Option<u16>,
    /// The headers of the answer.
    pub headers: BTreeMap<String, Vec<String>>,
    /// When it was sent.
    pub sent_at: Timestamp,
    /// Whether the other side took it.
    pub successful: bool,
}

/// The longest that a receiver can postpone requests.
const LONGEST_PAUSE: SignedDuration = SignedDuration::from_hours(1);

impl Answer {
    /// The time before which a receiver that refused the request wants no other, from `Retry-After`.
    pub fn retry_at(&self) -> Option<Timestamp> {
        let value = self.headers.get("retry-after").filter(|_| !self.successful)?.first()?.trim();
        let pause = match value.parse::<u64>() {
            Ok(seconds) => SignedDuration::from_secs(seconds.try_into().unwrap_or(i64::MAX)),
            Err(_) => DateTimeParser::new().parse_timestamp(value).ok()?.duration_since(self.sent_at),
        };
        self.sent_at.checked_add(pause.clamp(SignedDuration::ZERO, LONGEST_PAUSE)).ok()
    }
}

/// Sends requests. Clones share their connections.
#[derive(Debug, Clone)]
pub struct Sender {
    /// The error is reported for each request.
    client: Result<reqwest::Client, String>,
    reach: Reach,
}

impl Sender {
    /// One that reaches no further than this.
    pub fn new(reach: Reach) -> Self {
        let client = http_client::build(|builder| {
            builder.redirect(Policy::none()).dns_resolver(Arc::new(reach)).timeout(TIME)
        });
        Self { client: client.map_err(|error| text::innermost(&error)), reach }
    }
}

/// HMAC-SHA-512 of the body with the secret, in hexadecimal digits.
pub fn signature(secret: &str, body: &[u8]) -> String {
    // a key of any length is one
    let Ok(mut mac) = Hmac::<Sha512>::new_from_slice(secret.as_bytes()) else { return String::new() };
    mac.update(body);
    text::hex(&mac.finalize().into_bytes())
}

impl Sender {
    /// Sends a JSON document, signed in this header if there is a secret.
    pub async fn post(
        &self,
        url: &Url,
        document: String,
        signed: Option<(&'static str, &str)>,
        now: Timestamp,
    ) -> Answer {
        let answer = Answer {
            body: String::new(),
            code: None,
            headers: BTreeMap::new(),
            sent_at: now,
            successful: false,
        };
        // names are held against it where they are resolved
        let entered = match url.host() {
            Some(Host::Ipv4(ip)) => Some(ip.into()),
            Some(Host::Ipv6(ip)) => Some(ip.into()),
            Some(Host::Domain(_)) | None => None,
        };
        if entered.is_some_and(|ip| !self.reach.has(ip)) {
            return Answer { body: OUT_OF_REACH.to_owned(), ..answer };
        }
        let client = match &self.client {
            Ok(client) => client,
            Err(why) => return Answer { body: why.clone(), ..answer },
        };
        let mut request = client.post(url.clone()).header("Content-Type", "application/json");
        if let Some((header, secret)) = signed.filter(|(_, secret)| !secret.is_empty()) {
            request = request.header(header, signature(secret, document.as_bytes()));
        }
        match request.body(document).send().await {
            Err(error) => Answer { body: text::innermost(&error.without_url()), ..answer },
            Ok(response) => read(response, answer).await,
        }
    }
}

async fn read(mut response: reqwest::Response, answer: Answer) -> Answer {
    let status = response.status();
    let mut headers = BTreeMap::<String, Vec<String>>::new();
    for (name, value) in response.headers().iter().take(HEADERS) {
        let value = String::from_utf8_lossy(value.as_bytes()).chars().take(256).collect();
        headers.entry(name.to_string()).or_default().push(value);
    }
    let mut body = Vec::new();
    // what is cut off in it is no failure: the status came
    while let Ok(Some(piece)) = response.chunk().await {
        let left = MOST - body.len();
        body.extend_from_slice(&piece[..piece.len().min(left)]);
        if body.len() == MOST {
            break;
        }
    }
    Answer {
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

    /// What a body is answered with, and what came.
    async fn ask(answer: &'static str, secret: &str) -> (Answer, String) {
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
        let answer = Sender::new(Reach::ThisMachineToo)
            .post(&url.parse().unwrap(), "{}".to_owned(), signed, Timestamp::UNIX_EPOCH)
            .await;
        (answer, served.await.unwrap())
    }

    #[tokio::test]
    async fn a_body_is_signed_and_the_answer_is_kept() {
        let (answer, request) = ask("HTTP/1.1 200 OK\r\ncontent-length: 2\r\nx-id: 7\r\n\r\nok", "key").await;
        assert!(answer.successful && answer.code == Some(200) && answer.body == "ok", "{answer:?}");
        assert_eq!(answer.headers["x-id"], ["7"]);
        let signed = format!("x-tfe-notification-signature: {}", signature("key", b"{}"));
        assert!(request.to_lowercase().contains(&signed), "{request}");
        let (_, unsigned) = ask("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n", "").await;
        assert!(!unsigned.to_lowercase().contains("signature"), "{unsigned}");
    }

    #[test]
    fn retry_after_is_seconds_or_a_date_and_at_most_an_hour() {
        let pause = |value: &str, successful| {
            let headers = [("retry-after".to_owned(), vec![value.to_owned()])].into();
            let answer = Answer {
                body: String::new(),
                code: None,
                headers,
                sent_at: Timestamp::UNIX_EPOCH,
                successful,
            };
            answer.retry_at().map(Timestamp::as_second)
        };
        assert_eq!(pause("30", false), Some(30));
        assert_eq!(pause("Thu, 01 Jan 1970 00:02:00 GMT", false), Some(120));
        assert_eq!(pause("Wed, 31 Dec 1969 23:00:00 GMT", false), Some(0));
        assert_eq!(pause("18446744073709551615", false), Some(3600));
        assert_eq!([pause("soon", false), pause("-1", false), pause("30", true)], [None; 3]);
    }

    #[tokio::test]
    async fn a_refusal_a_redirect_and_silence_are_no_success() {
        let refusal = "HTTP/1.1 500 Oops\r\ncontent-length: 4\r\n\r\nfull";
        let redirect = "HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\ncontent-length: 0\r\n\r\n";
        for (answer, code) in [(refusal, 500), (redirect, 302)] {
            let (answer, _) = ask(answer, "").await;
            assert_eq!((answer.successful, answer.code), (false, Some(code)));
        }
        let nobody = "http://127.0.0.1:1/hook".parse().unwrap();
        let sender = Sender::new(Reach::ThisMachineToo);
        let answer = sender.post(&nobody, String::new(), None, Timestamp::UNIX_EPOCH).await;
        assert!(answer.code.is_none() && !answer.successful && !answer.body.is_empty(), "{answer:?}");
    }
}
