//! Accepts TCP connections, as many as the open file limit allows.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustix::net::sockopt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The pause after a failed accept, which usually means that no file descriptor is free.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// TCP keepalive settings: idle time, probe interval and probe count.
const KEEP_ALIVE: (Duration, Duration, u32) = (Duration::from_secs(60), Duration::from_secs(15), 4);

/// Accepts connections until the future is dropped, and passes each to `handle`. Has the same connection limit as
/// [`serve`](crate::serve).
pub async fn accept_each<F>(listener: &TcpListener, handle: impl Fn(TcpStream) -> F) -> !
where
    F: Future<Output = ()> + Send + 'static,
{
    let max = connection_limit();
    let slots = Arc::new(Semaphore::new(max));
    loop {
        let slot = slot(&slots, max).await;
        let (stream, _) = accept(listener).await;
        let handled = handle(stream);
        async_util::spawn(async move {
            let _held = slot;
            handled.await;
        });
    }
}

/// How many connections this process may have open.
pub(crate) fn connection_limit() -> usize {
    max_connections(rustix::process::getrlimit(rustix::process::Resource::Nofile).current)
}

/// Derives the connection limit from the file descriptor limit (`None` is unlimited).
///
/// Each connection may also hold a log file open. Some descriptors are reserved for the database, blobs and executor
/// sockets.
fn max_connections(descriptors: Option<u64>) -> usize {
    const RESERVED: u64 = 256;
    let max = descriptors.map_or(u64::MAX, |descriptors| descriptors.saturating_sub(RESERVED) / 2);
    usize::try_from(max.clamp(32, 4096)).unwrap_or(4096)
}

/// Waits for a connection slot. Returns `None` only if the semaphore is closed, which never happens.
pub(crate) async fn slot(slots: &Arc<Semaphore>, most: usize) -> Option<OwnedSemaphorePermit> {
    if let Ok(slot) = slots.clone().try_acquire_owned() {
        return Some(slot);
    }
    tracing::warn!(
        connections = most,
        "the open file limit allows no more connections, so new ones wait; raise LimitNOFILE"
    );
    slots.clone().acquire_owned().await.ok()
}

pub(crate) async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok((stream, address)) => {
                if let Err(error) = prepare(&stream) {
                    tracing::debug!(%error, "cannot set the options of a connection");
                }
                return (stream, address);
            }
            // The peer has already disconnected.
            Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(RETRY_AFTER).await;
            }
        }
    }
}

fn prepare(stream: &TcpStream) -> io::Result<()> {
    // Send small events immediately.
    stream.set_nodelay(true)?;
    let (idle, interval, count) = KEEP_ALIVE;
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, idle)?;
    sockopt::set_tcp_keepintvl(stream, interval)?;
    sockopt::set_tcp_keepcnt(stream, count)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_limit_reserves_descriptors() {
        assert_eq!(max_connections(Some(1024)), 384);
        assert_eq!(max_connections(Some(100)), 32);
        assert_eq!(max_connections(Some(1 << 20)), 4096);
        assert_eq!(max_connections(None), 4096);
    }
}
