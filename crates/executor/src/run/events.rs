//! Polls for control requests, signals, child exits and deadlines.

use std::fs;
use std::io::{self, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM};

use crate::control::{Keyed, MAX_REQUEST_BYTES, Reply, Request};
use crate::directory::Directory;

/// The connection limit. Further clients wait in the listen backlog.
const MAX_CONNECTIONS: usize = 16;

/// The sources of events.
pub(crate) struct Events {
    listener: UnixListener,
    connections: Vec<Connection>,
    /// Becomes readable with every signal.
    signals: UnixStream,
    terminate: Arc<AtomicBool>,
    child: Arc<AtomicBool>,
    /// The key that authenticates stop requests.
    key: String,
}

/// The events returned by one poll.
#[derive(Debug, Default)]
pub(crate) struct Woken {
    /// At least one direct or inherited child exited.
    pub(crate) child_ended: bool,
    /// The executor received SIGTERM, SIGINT or SIGQUIT.
    pub(crate) terminate: bool,
    /// Complete requests, each with the connection to reply on.
    pub(crate) requests: Vec<(Result<Request, String>, Responder)>,
}

/// Sends the reply to one request.
#[derive(Debug)]
pub(crate) struct Responder(UnixStream);

struct Connection {
    stream: UnixStream,
    received: Vec<u8>,
}

impl Events {
    /// Binds the control socket and installs signal handlers.
    ///
    /// Signals are handled rather than ignored, because children inherit ignored signals.
    pub(crate) fn open(directory: &Directory) -> io::Result<Self> {
        let (signals, wake) = UnixStream::pair()?;
        signals.set_nonblocking(true)?;
        let [terminate, child, hangup] = [(); 3].map(|()| Arc::new(AtomicBool::new(false)));
        for (signal, heard) in [
            (SIGTERM, &terminate),
            (SIGINT, &terminate),
            (SIGQUIT, &terminate),
            (SIGCHLD, &child),
            (SIGHUP, &hangup),
        ] {
            // Handlers run in registration order, and the flag must be set before the wake-up.
            signal_hook::flag::register(signal, Arc::clone(heard))?;
            signal_hook::low_level::pipe::register(signal, wake.try_clone()?)?;
        }
        let socket = directory.control_socket()?;
        let key = fs::read_to_string("/proc/sys/kernel/random/uuid")?.trim().to_owned();
        files::create_private(&directory.control_key())?.write_all(key.as_bytes())?;
        // Remove a stale socket left by a power failure.
        files::remove(socket.path())?;
        let listener = UnixListener::bind(socket.path())?;
        listener.set_nonblocking(true)?;
        Ok(Self { listener, connections: Vec::new(), signals, terminate, child, key })
    }

    /// Blocks until an event occurs or `deadline` passes.
    pub(crate) fn wait(&mut self, deadline: Option<Instant>) -> io::Result<Woken> {
        let timeout = deadline.map(|deadline| timespec(deadline.saturating_duration_since(Instant::now())));
        let mut sources = vec![PollFd::new(&self.signals, PollFlags::IN)];
        if self.connections.len() < MAX_CONNECTIONS {
            sources.push(PollFd::new(&self.listener, PollFlags::IN));
        }
        sources
            .extend(self.connections.iter().map(|connection| PollFd::new(&connection.stream, PollFlags::IN)));
        match poll(&mut sources, timeout.as_ref()) {
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
        drain(&self.signals);
        self.accept();
        Ok(Woken {
            child_ended: self.child.swap(false, Ordering::Relaxed),
            terminate: self.terminate.swap(false, Ordering::Relaxed),
            requests: self.receive(),
        })
    }

    fn accept(&mut self) {
        while self.connections.len() < MAX_CONNECTIONS {
            // A disconnected client or descriptor exhaustion must not stop the execution.
            let Ok((stream, _)) = self.listener.accept() else { return };
            if stream.set_nonblocking(true).is_ok() {
                self.connections.push(Connection { stream, received: Vec::new() });
            }
        }
    }

    fn receive(&mut self) -> Vec<(Result<Request, String>, Responder)> {
        let mut requests = Vec::new();
        for mut connection in std::mem::take(&mut self.connections) {
            match connection.receive(&self.key) {
                Received::Partial => self.connections.push(connection),
                Received::Closed => {}
                Received::Request(request) => requests.push((request, Responder(connection.stream))),
            }
        }
        requests
    }
}

enum Received {
    Partial,
    Closed,
    Request(Result<Request, String>),
}

impl Connection {
    fn receive(&mut self, key: &str) -> Received {
        let mut buffer = [0; 1024];
        loop {
            match self.stream.read(&mut buffer) {
                Ok(0) => return Received::Closed,
                Ok(count) => {
                    let (read, _) = buffer.split_at(count);
                    self.received.extend_from_slice(read);
                    if let Some(line) = self.received.split(|byte| *byte == b'\n').next()
                        && line.len() < self.received.len()
                    {
                        return Received::Request(parse_request(line, key));
                    }
                    if self.received.len() > MAX_REQUEST_BYTES {
                        return Received::Request(Err(format!(
                            "a request has at most {MAX_REQUEST_BYTES} bytes"
                        )));
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Received::Partial,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(_) => return Received::Closed,
            }
        }
    }
}

/// Parses a request, and checks the key if it is a stop request.
fn parse_request(line: &[u8], key: &str) -> Result<Request, String> {
    let keyed: Keyed = serde_json::from_slice(line).map_err(|error| error.to_string())?;
    match keyed.request {
        Request::Interrupt { .. } | Request::Kill if keyed.key != key => {
            Err("it lacks the key of this execution".to_owned())
        }
        request => Ok(request),
    }
}

impl Responder {
    pub(crate) fn send(mut self, reply: &Reply) {
        if let Ok(mut line) = serde_json::to_vec(reply) {
            line.push(b'\n');
            // Ignore a disconnected client: requests are idempotent, so it can retry.
            let _ = self.0.write_all(&line);
        }
    }
}

fn drain(mut signals: &UnixStream) {
    let mut buffer = [0; 64];
    while matches!(signals.read(&mut buffer), Ok(count) if count > 0) {}
}

/// Converts `duration`, rounding up so that the poll does not return before the deadline.
fn timespec(duration: Duration) -> Timespec {
    let duration = duration.saturating_add(Duration::from_micros(1)).min(Duration::from_secs(86_400));
    Timespec { tv_sec: duration.as_secs().cast_signed(), tv_nsec: i64::from(duration.subsec_nanos()) }
}
