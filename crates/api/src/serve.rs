//! The HTTP server: connection limits, timeouts and graceful shutdown.
//!
//! Opening a connection needs no token, so idle connections time out, each IP address has a limit, and the total leaves
//! file descriptors for the daemon.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use hyper_util::service::TowerToHyperService;
use store::Lease;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_io_timeout::TimeoutStream;
use tokio_util::sync::CancellationToken;
use tower_http::timeout::RequestBodyTimeoutLayer;

use crate::ApiState;
use crate::accept::{accept, connection_limit, slot};
use crate::jsonapi::ApiError;
use crate::tls::Tls;
use crate::{rates, unread};

/// The grace period for in-flight requests at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// The time that a rejected client has to read the error.
const REJECTION_TIMEOUT: Duration = Duration::from_millis(500);

/// Client inactivity timeouts.
#[derive(Debug, Clone, Copy)]
struct Timeouts {
    /// From the connection to the first byte.
    first_byte: Duration,
    /// From the first byte, or the end of a request, to the end of the next request's head. Longer than Go's 90-second
    /// idle timeout, so that clients close first and no request races with a server-side close.
    head: Duration,
    /// Between two chunks of a request body.
    body: Duration,
    /// For a write that is blocked because the client is not reading.
    write: Duration,
}

const TIMEOUTS: Timeouts = Timeouts {
    first_byte: Duration::from_secs(20),
    head: Duration::from_secs(120),
    body: Duration::from_secs(30),
    write: Duration::from_secs(120),
};

/// The connection buffer size in each direction, and the maximum size of a request head.
const BUFFER: usize = 64 * 1024;

/// Serves `router`, which includes [`crate::router`], until the state's shutdown token is cancelled. Streams then end,
/// and other requests get ten seconds. With `tls`, only HTTPS is accepted.
pub async fn serve(listener: TcpListener, tls: Option<Tls>, state: ApiState, router: Router) {
    let max = connection_limit();
    let shutdown = state.shutdown().clone();
    let max = ConnectionLimits {
        total: max,
        per_address: state.engine().config().server.max_connections_per_address,
    };
    let lease = state.store().lease().cloned();
    let mut router = router.layer(from_fn_with_state(rates::RateLimiter::new(state), rates::count));
    if let Some(lease) = lease {
        router = router.layer(from_fn_with_state(lease, require_lease));
    }
    serve_with_limits(listener, tls, router, shutdown, max, TIMEOUTS).await;
}

/// Requires a valid leader lease, because a replaced leader would use outdated tokens and permissions.
async fn require_lease(State(lease): State<Lease>, request: Request, next: Next) -> Response {
    if lease.becomes_valid().await {
        next.run(request).await
    } else {
        ApiError::not_leader(lease.outage()).into_response()
    }
}

#[derive(Debug, Clone, Copy)]
struct ConnectionLimits {
    total: usize,
    /// The limit per IP address.
    per_address: usize,
}

/// Open connection counts by IP address.
#[derive(Clone, Default)]
struct Addresses(Arc<Mutex<HashMap<IpAddr, usize>>>);

/// Decrements an address's connection count when dropped.
struct ConnectionGuard {
    addresses: Addresses,
    address: IpAddr,
}

impl Addresses {
    /// Registers a connection, or returns `None` if the address is at its limit.
    fn count(&self, address: IpAddr, max: usize) -> Option<ConnectionGuard> {
        let address = client_key(address);
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = counts.entry(address).or_default();
        if *count >= max {
            return None;
        }
        *count += 1;
        Some(ConnectionGuard { addresses: self.clone(), address })
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        let mut counts = self.addresses.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(count) = counts.get_mut(&self.address) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.address);
            }
        }
    }
}

/// Normalizes an address for counting. IPv6 is grouped by /64, because one host can use a whole prefix.
fn client_key(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

/// The maximum number of concurrent rejection responses. Further connections are closed silently.
const MAX_CONCURRENT_REJECTIONS: usize = 32;

/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 0x16;

const TOO_MANY: &str =
    "this address has too many connections: close some, or raise max_connections_per_address\n";
const ENCRYPTED: &str = "this daemon requires HTTPS: use https:// instead of http://\n";

/// Sends a plaintext HTTP error and waits briefly for the client to close.
async fn send_plaintext_error(mut stream: TcpStream, status: &str, words: &str, timeout: Duration) {
    let length = words.len();
    let answer = format!(
        "HTTP/1.1 {status}\r\nretry-after: 1\r\nconnection: close\r\ncontent-type: text/plain\r\n\
         content-length: {length}\r\n\r\n{words}"
    );
    let told = async {
        stream.write_all(answer.as_bytes()).await?;
        stream.shutdown().await?;
        // Drain the request, or closing would reset the connection and lose the response.
        let mut rest = [0; 1024];
        while stream.read(&mut rest).await? > 0 {}
        io::Result::Ok(())
    };
    // Ignore slow or disconnected clients.
    let _ = tokio::time::timeout(timeout, told).await;
}

async fn serve_with_limits(
    listener: TcpListener,
    tls: Option<Tls>,
    router: Router,
    shutdown: CancellationToken,
    max: ConnectionLimits,
    silence: Timeouts,
) {
    let router = router.layer(from_fn(unread::drain_body)).layer(RequestBodyTimeoutLayer::new(silence.body));
    let service = TowerToHyperService::new(router.layer(from_fn(limit_head)));
    let slots = Arc::new(Semaphore::new(max.total));
    let addresses = Addresses::default();
    let told = Arc::new(Semaphore::new(MAX_CONCURRENT_REJECTIONS));
    let graceful = GracefulShutdown::new();
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(silence.head).max_buf_size(BUFFER);
    let accepting = async {
        loop {
            let slot = slot(&slots, max.total).await;
            let (stream, address) = accept(&listener).await;
            let Some(counted) = addresses.count(address.ip(), max.per_address) else {
                tracing::debug!(%address, "an address has reached its connection limit");
                if let Ok(place) = told.clone().try_acquire_owned() {
                    async_util::spawn(async move {
                        let _held = (slot, place);
                        send_plaintext_error(stream, "503 Service Unavailable", TOO_MANY, REJECTION_TIMEOUT)
                            .await;
                    });
                }
                continue;
            };
            let (service, http, watcher) = (service.clone(), http.clone(), graceful.watcher());
            let (shutdown, tls) = (shutdown.clone(), tls.clone());
            async_util::spawn(async move {
                let _held: (Option<OwnedSemaphorePermit>, ConnectionGuard) = (slot, counted);
                let first = tokio::time::timeout(silence.first_byte, first_byte(&stream));
                // Clients open connections in advance. Unused ones must not delay shutdown.
                let first = tokio::select! {
                    biased;
                    first = first => first.ok().and_then(io::Result::ok).flatten(),
                    () = shutdown.cancelled() => None,
                };
                match (first, tls) {
                    (None, _) => {}
                    (Some(_), None) => connection(stream, &http, service, watcher, silence.write).await,
                    (Some(HANDSHAKE), Some(tls)) => {
                        let greeted = tokio::time::timeout(silence.first_byte, tls.acceptor.accept(stream));
                        match greeted.await {
                            Ok(Ok(stream)) => {
                                connection(stream, &http, service, watcher, silence.write).await
                            }
                            Ok(Err(error)) => tracing::debug!(%error, "the TLS handshake failed"),
                            Err(_) => {}
                        }
                    }
                    (Some(_), Some(_)) => {
                        send_plaintext_error(stream, "400 Bad Request", ENCRYPTED, REJECTION_TIMEOUT).await
                    }
                }
            });
        }
    };
    tokio::select! {
        () = accepting => {}
        () = shutdown.cancelled() => {}
    }
    drop(listener);
    if tokio::time::timeout(DRAIN_TIMEOUT, graceful.shutdown()).await.is_err() {
        tracing::warn!("unfinished requests were closed");
    }
}

/// Hyper checks its buffer's size only while the head is incomplete, so one large read gets past it.
async fn limit_head(request: Request, next: Next) -> Response {
    let headers: usize = request
        .headers()
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len())
        .sum();
    if headers + request.uri().path_and_query().map_or(0, |path| path.as_str().len()) > BUFFER {
        return (
            StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
            "The request's URL and headers exceed 64 KiB.\n",
        )
            .into_response();
    }
    next.run(request).await
}

/// Peeks at the first byte of a connection. Returns `None` at EOF.
async fn first_byte(stream: &TcpStream) -> io::Result<Option<u8>> {
    // `readable` can wake spuriously on a new connection.
    let mut first = [0];
    Ok((stream.peek(&mut first).await? > 0).then_some(first[0]))
}

async fn connection<T, S>(stream: T, http: &http1::Builder, service: S, watcher: Watcher, write: Duration)
where
    T: AsyncRead + AsyncWrite + Send + 'static,
    S: hyper::service::HttpService<hyper::body::Incoming, ResBody = axum::body::Body>,
    S::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    let mut stream = TimeoutStream::new(stream);
    stream.set_write_timeout(Some(write));
    let served = http.serve_connection(TokioIo::new(Box::pin(stream)), service);
    if let Err(error) = watcher.watch(served).await {
        tracing::debug!(%error, "a connection broke");
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use axum::body::Bytes;
    use axum::routing::{get, post};

    const SHORT: Duration = Duration::from_millis(200);
    const LONG: Duration = Duration::from_secs(60);

    struct TestServer {
        address: SocketAddr,
        shutdown: CancellationToken,
        task: tokio::task::JoinHandle<()>,
    }

    async fn served(of_all: usize, silence: Timeouts) -> TestServer {
        served_with(ConnectionLimits { total: of_all, per_address: 100 }, silence).await
    }

    async fn served_with(max: ConnectionLimits, silence: Timeouts) -> TestServer {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = Router::new()
            .route("/", get(async || "hello"))
            .route("/slow", get(async || tokio::time::sleep(3 * SHORT).await))
            .route("/large", get(async || vec![0_u8; 64 << 20]))
            .route("/body", post(async |body: Bytes| body.len().to_string()));
        let shutdown = CancellationToken::new();
        let task = tokio::spawn(serve_with_limits(listener, None, router, shutdown.clone(), max, silence));
        TestServer { address, shutdown, task }
    }

    impl TestServer {
        async fn connect(&self) -> TcpStream {
            TcpStream::connect(self.address).await.unwrap()
        }

        /// Sends `request` and reads until the connection closes.
        async fn send(&self, request: &str) -> String {
            let mut stream = self.connect().await;
            stream.write_all(request.as_bytes()).await.unwrap();
            read(&mut stream).await
        }
    }

    async fn read(stream: &mut TcpStream) -> String {
        let mut answer = String::new();
        tokio::time::timeout(LONG, stream.read_to_string(&mut answer)).await.expect("closed").unwrap();
        answer
    }

    fn long_timeouts() -> Timeouts {
        Timeouts { first_byte: LONG, head: LONG, body: LONG, write: LONG }
    }

    #[tokio::test]
    async fn silent_connection_times_out() {
        let served = served(8, Timeouts { first_byte: SHORT, ..long_timeouts() }).await;
        assert_eq!(read(&mut served.connect().await).await, "");
    }

    #[tokio::test]
    async fn partial_head_and_idle_connection_time_out() {
        let served = served(8, Timeouts { head: SHORT, ..long_timeouts() }).await;
        let answer = served.send("GET / HTTP/1.1\r\nhost: x\r\nhalf-a-he").await;
        assert!(!answer.contains("hello"), "{answer}");
        let answer = served.send("GET / HTTP/1.1\r\nhost: x\r\n\r\n").await;
        assert!(answer.ends_with("hello"), "{answer}");
        // The head timeout does not apply to handlers.
        let answer = served.send("GET /slow HTTP/1.1\r\nhost: x\r\n\r\n").await;
        assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    }

    #[tokio::test]
    async fn partial_body_times_out() {
        let served = served(8, Timeouts { body: SHORT, ..long_timeouts() }).await;
        let answer = served.send("POST /body HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\nhalf").await;
        assert!(answer.starts_with("HTTP/1.1 4"), "{answer}");
    }

    #[tokio::test]
    async fn unread_response_times_out() {
        let served = served(1, Timeouts { write: SHORT, ..long_timeouts() }).await;
        let mut deaf = served.connect().await;
        deaf.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        // The slot is freed although the client has not disconnected.
        let answer = served.send("GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await;
        assert!(answer.ends_with("hello"), "{answer}");
        drop(deaf);
    }

    #[tokio::test]
    async fn rejects_oversized_complete_head() {
        let served = served(8, long_timeouts()).await;
        for length in [BUFFER - 100, BUFFER, 100_000] {
            let head = format!(
                "GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\na: {}\r\n\r\n",
                "a".repeat(length)
            );
            assert_eq!(served.send(&head).await.starts_with("HTTP/1.1 431"), length >= BUFFER, "{length}");
        }
    }

    #[tokio::test]
    async fn rejects_oversized_incomplete_head() {
        let served = served(8, long_timeouts()).await;
        let answer =
            served.send(&format!("GET / HTTP/1.1\r\nhost: x\r\na: {}", "a".repeat(2 * BUFFER))).await;
        assert!(answer.starts_with("HTTP/1.1 431"), "{answer}");
    }

    #[tokio::test]
    async fn limits_connections_per_address() {
        let served = served_with(ConnectionLimits { total: 8, per_address: 2 }, long_timeouts()).await;
        let request = "GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
        let first = served.connect().await;
        let second = served.connect().await;
        let refused = served.send(request).await;
        assert!(
            refused.starts_with("HTTP/1.1 503") && refused.contains("max_connections_per_address"),
            "{refused}"
        );
        drop(first);
        while !served.send(request).await.ends_with("hello") {
            tokio::task::yield_now().await;
        }
        drop(second);
    }

    #[test]
    fn groups_ipv6_clients_by_prefix() {
        let owner = |address: &str| client_key(address.parse().unwrap()).to_string();
        assert_eq!(owner("::ffff:10.0.0.1"), owner("10.0.0.1"));
        assert_eq!(owner("2001:db8:1:2:3:4:5:6"), owner("2001:db8:1:2::1"));
        assert_ne!(owner("2001:db8:1:2::1"), owner("2001:db8:1:3::1"));
        assert_ne!(owner("10.0.0.1"), owner("10.0.0.2"));
    }

    #[tokio::test]
    async fn excess_connections_wait_for_slot() {
        let served = served(1, long_timeouts()).await;
        let mut first = served.connect().await;
        first.write_all(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        let mut seen = [0; 5];
        first.read_exact(&mut seen).await.unwrap();
        let request = "GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
        let mut second = std::pin::pin!(served.send(request));
        assert!(tokio::time::timeout(SHORT, &mut second).await.is_err(), "there is place for one");
        drop(first);
        assert!(second.await.ends_with("hello"));
    }

    #[tokio::test]
    async fn shutdown_drains_requests_and_closes_idle_connections() {
        let served = served(8, long_timeouts()).await;
        let mut idle = served.connect().await;
        idle.write_all(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        let mut slow = served.connect().await;
        slow.write_all(b"GET /slow HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        let mut seen = [0; 5];
        idle.read_exact(&mut seen).await.unwrap();
        // On a single thread, a later response proves that the slow request has started.
        served.send("GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await;
        served.shutdown.cancel();
        assert!(read(&mut slow).await.starts_with("HTTP/1.1 200"));
        assert!(read(&mut idle).await.ends_with("hello"));
        served.task.await.unwrap();
    }

    #[tokio::test]
    async fn unused_connection_does_not_delay_shutdown() {
        let served = served(8, Timeouts { first_byte: 6 * DRAIN_TIMEOUT, ..long_timeouts() }).await;
        let mut silent = served.connect().await;
        // A later response proves that the silent connection was accepted.
        served.send("GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await;
        served.shutdown.cancel();
        tokio::time::timeout(DRAIN_TIMEOUT / 2, served.task).await.expect("it is not waited for").unwrap();
        assert_eq!(read(&mut silent).await, "");
    }
}
