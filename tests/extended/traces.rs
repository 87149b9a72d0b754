//! OpenTelemetry trace export. Requires the `otlp` feature.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc;

use crate::support::{Setup, auto_apply, terraform};

/// Starts a stub collector, and returns its URL and a channel of received requests.
fn collector() -> (String, mpsc::Receiver<(String, Vec<u8>)>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let (sent, received) = mpsc::channel();
    std::thread::spawn(move || {
        for connection in listener.incoming().flatten() {
            let mut reader = BufReader::new(&connection);
            let (mut request, mut length) = (String::new(), 0);
            reader.read_line(&mut request).unwrap();
            loop {
                let mut line = String::new();
                reader.read_line(&mut line).unwrap();
                let line = line.trim().to_ascii_lowercase();
                if line.is_empty() {
                    break;
                }
                if let Some(value) = line.strip_prefix("content-length: ") {
                    length = value.parse().unwrap();
                }
            }
            let mut body = vec![0; length];
            reader.read_exact(&mut body).unwrap();
            (&connection)
                .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                .unwrap();
            if sent.send((request, body)).is_err() {
                return;
            }
        }
    });
    (address, received)
}

#[tokio::test(flavor = "multi_thread")]
async fn finished_run_exports_span_per_state() {
    let (address, received) = collector();
    let world = Setup::new()
        .workspace("net", terraform::SIMPLE)
        .start_with_env(&[("OTEL_EXPORTER_OTLP_ENDPOINT", &address)]);
    let run = world.queue_as("operator", "net", auto_apply()).await;
    world.reaches(&run, "Applied").await;
    let (request, body) = received.recv_timeout(*crate::support::WAIT_TIMEOUT).unwrap();
    assert!(request.starts_with("POST /v1/traces "), "{request}");
    let has = |text: &str| body.windows(text.len()).any(|window| window == text.as_bytes());
    for text in ["signalbox", &run.id, "net", "operator", "Pending", "Planning", "Applying"] {
        assert!(has(text), "{text} is missing in {}", String::from_utf8_lossy(&body));
    }
    assert!(!has("small"), "no value of the configuration");
}

#[tokio::test(flavor = "multi_thread")]
async fn resource_attributes_set_service_name() {
    let (address, received) = collector();
    let world = Setup::new().workspace("net", terraform::SIMPLE).start_with_env(&[
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &address),
        ("OTEL_RESOURCE_ATTRIBUTES", "service.name=staging-runs"),
    ]);
    world.queue_as("operator", "net", auto_apply()).await;
    let (_, body) = received.recv_timeout(*crate::support::WAIT_TIMEOUT).unwrap();
    assert!(String::from_utf8_lossy(&body).contains("staging-runs"));
}
