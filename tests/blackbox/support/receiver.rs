//! A server that receives webhooks.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc;

use serde_json::Value;

use super::WAIT_TIMEOUT;

/// Starts a webhook server that responds with `statuses` in order, repeating the last. Returns its URL and a channel of
/// request bodies and signatures.
pub fn receiver(statuses: &'static [u16]) -> (String, mpsc::Receiver<(Value, String)>) {
    let ((sent, received), mut places) = (mpsc::channel(), 0..);
    let address = receiver_with(move |body, signature| {
        let status = *places.next().and_then(|place| statuses.get(place)).or(statuses.last()).unwrap();
        let _ = sent.send((body, signature));
        (status, (status == 429).then_some(600))
    });
    (address, received)
}

/// Starts a webhook server, and returns its URL. `respond` maps a body and its signature to a status and `Retry-After`.
pub fn receiver_with(
    mut respond: impl FnMut(Value, String) -> (u16, Option<u64>) + Send + 'static,
) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/hook", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for connection in listener.incoming().flatten() {
            let mut reader = BufReader::new(&connection);
            let (mut length, mut signature) = (0, String::new());
            loop {
                let mut line = String::new();
                reader.read_line(&mut line).unwrap();
                let line = line.trim().to_ascii_lowercase();
                match line.split_once(": ") {
                    Some(("content-length", value)) => length = value.parse().unwrap(),
                    Some((name, value)) if name.ends_with("-signature") => value.clone_into(&mut signature),
                    Some(_) => {}
                    None if line.is_empty() => break,
                    None => {}
                }
            }
            let mut body = vec![0; length];
            reader.read_exact(&mut body).unwrap();
            let (status, pause) = respond(serde_json::from_slice(&body).unwrap(), signature);
            let pause = pause.map(|seconds| format!("retry-after: {seconds}\r\n")).unwrap_or_default();
            let answer =
                format!("HTTP/1.1 {status} X\r\n{pause}content-length: 0\r\nconnection: close\r\n\r\n");
            // A test may have killed the daemon since.
            let _ = (&connection).write_all(answer.as_bytes());
        }
    });
    address
}

/// Waits for the next request that a [`receiver`] gets, without blocking the test's other futures.
pub async fn next_request(received: mpsc::Receiver<(Value, String)>) -> (Value, String) {
    tokio::task::spawn_blocking(move || received.recv_timeout(*WAIT_TIMEOUT).unwrap()).await.unwrap()
}
