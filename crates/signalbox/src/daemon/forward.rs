//! Forwards a follower's connections to the leader, byte for byte. TLS therefore ends at the leader.

use std::time::Duration;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// How long a new connection waits for a leader. It covers a failover.
const HOLD_LIMIT: Duration = Duration::from_secs(15);
const CONNECT_LIMIT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long open connections may continue when the follower stops.
const DRAIN_LIMIT: Duration = Duration::from_secs(5);

/// Holds the leader's address. Each open connection has a receiver.
#[derive(Clone, Default)]
pub(super) struct Forwarder(watch::Sender<Option<String>>);

impl Forwarder {
    /// Closes the connections to any other leader. Returns whether the leader has changed.
    pub(super) fn set_leader(&self, address: Option<&str>) -> bool {
        self.0.send_if_modified(|known| {
            let is_new = known.as_deref() != address;
            *known = address.map(str::to_owned);
            is_new
        })
    }

    /// Accepted connections continue after this future is dropped.
    pub(super) async fn accept(&self, listener: &TcpListener) -> ! {
        api::accept_each(listener, |client| forward(client, self.clone())).await
    }

    pub(super) async fn drain(&self) {
        let _ = timeout(DRAIN_LIMIT, self.0.closed()).await;
    }
}

async fn forward(mut client: TcpStream, forwarder: Forwarder) {
    let mut leader = forwarder.0.subscribe();
    // Nothing has been read yet, so trying another leader cannot repeat a request.
    let Ok(mut server) = timeout(HOLD_LIMIT, connect(&mut leader)).await else {
        return tracing::debug!("no leader is reachable; closing a connection");
    };
    tokio::select! {
        _ = copy_bidirectional(&mut client, &mut server) => {}
        _ = leader.changed() => {}
    }
}

async fn connect(leader: &mut watch::Receiver<Option<String>>) -> TcpStream {
    loop {
        let address = leader.borrow_and_update().clone();
        if let Some(address) = address {
            tokio::select! {
                connected = timeout(CONNECT_LIMIT, TcpStream::connect(address)) => {
                    if let Ok(Ok(server)) = connected {
                        // A failure only delays small messages.
                        let _ = server.set_nodelay(true);
                        return server;
                    }
                }
                _ = leader.changed() => continue,
            }
        }
        sleep(RETRY_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    async fn listener() -> (TcpListener, String) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        (listener, address)
    }

    #[tokio::test]
    async fn connection_awaits_leader_and_closes_on_failover() {
        let ((follower, own), (leader, address)) = (listener().await, listener().await);
        let forwarder = Forwarder::default();
        let accepting = forwarder.clone();
        tokio::spawn(async move { accepting.accept(&follower).await });
        let mut client = TcpStream::connect(own).await.unwrap();
        client.write_u8(1).await.unwrap();

        assert!(forwarder.set_leader(Some(&address)));
        let (mut server, _) = leader.accept().await.unwrap();
        assert_eq!(server.read_u8().await.unwrap(), 1);
        assert!(!forwarder.set_leader(Some(&address)));
        server.write_u8(2).await.unwrap();
        assert_eq!(client.read_u8().await.unwrap(), 2);

        forwarder.set_leader(None);
        assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
    }
}
