//! Agent processes and a fault-injecting proxy for tests.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use config::TokenDigest;
use runner::protocol::{VERSION, VERSION_HEADER};
use rustix::process::{Pid, Signal, kill_process};

use super::{Gate, Setup, World, command, terraform, wait_for};

pub const POOL_TOKEN: &str = "token-of-the-private-pool";
pub const IN_POOL: &str = "agent_pool = \"private\"";

/// Returns a setup with the agent pool `private`.
pub fn setup() -> Setup {
    let pool = format!("agent_pool \"private\" {{\n  token_sha256 = \"{}\"\n}}", TokenDigest::of(POOL_TOKEN));
    Setup::new().server("force_cancel_after = \"1s\"").server("metrics_listen = \"127.0.0.1:0\"").block(&pool)
}

/// Returns a setup with the workspace `net` in the pool `private`.
pub fn with_workspace(main_tf: &str) -> Setup {
    setup().workspace_with("net", main_tf, |workspace| workspace.with(IN_POOL))
}

/// The workspace `net`, whose apply waits at the gate after its first resource.
pub fn gated() -> (World, Gate) {
    let setup = setup();
    let gate = setup.gate("apply");
    (
        setup
            .workspace_with("net", &terraform::gated_apply(&gate), |workspace| workspace.with(IN_POOL))
            .start(),
        gate,
    )
}

/// A fault-injecting proxy between agents and the daemon. Its address is stable across daemon restarts.
pub struct Network {
    pub address: String,
    state: Arc<Mutex<(Option<String>, Vec<TcpStream>)>>,
    /// The prefix of requests to reject, and the status to respond with.
    rejection: Arc<Mutex<Option<(&'static str, u16)>>>,
    is_outdating: Arc<AtomicBool>,
}

impl Network {
    pub fn to(world: &World) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let network = Self {
            address: format!("http://{}", listener.local_addr().unwrap()),
            state: Arc::default(),
            rejection: Arc::default(),
            is_outdating: Arc::default(),
        };
        network.connect(world);
        let (state, rejection) = (network.state.clone(), network.rejection.clone());
        let is_outdating = network.is_outdating.clone();
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let (target, open) = &mut *state.lock().unwrap();
                let Some(server) = target.as_ref().and_then(|target| TcpStream::connect(target).ok()) else {
                    continue;
                };
                for (from, to) in [(&client, &server), (&server, &client)] {
                    let (mut from, mut to) = (from.try_clone().unwrap(), to.try_clone().unwrap());
                    let rejection = rejection.clone();
                    let is_outdating = is_outdating.clone();
                    std::thread::spawn(move || {
                        let mut buffer = vec![0; 64 << 10];
                        while let Ok(length @ 1..) = from.read(&mut buffer) {
                            if is_outdating.load(Ordering::Relaxed) {
                                outdate(&mut buffer[..length]);
                            }
                            let rejection = *rejection.lock().unwrap();
                            if let Some((_, status)) =
                                rejection.filter(|(start, _)| buffer[..length].starts_with(start.as_bytes()))
                            {
                                let _ = write!(
                                    from,
                                    "HTTP/1.1 {status} Refused\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"
                                );
                                let _ = std::io::copy(&mut from, &mut std::io::sink());
                            } else if to.write_all(&buffer[..length]).is_err() {
                                break;
                            }
                        }
                        let _ = to.shutdown(Shutdown::Both);
                    });
                }
                open.extend([client, server]);
            }
        });
        network
    }

    pub fn connect(&self, world: &World) {
        self.state.lock().unwrap().0 = Some(world.daemon().address.replace("http://", ""));
    }

    pub fn reject(&self, rejection: Option<(&'static str, u16)>) {
        *self.rejection.lock().unwrap() = rejection;
    }

    /// Makes further requests name a protocol version that the daemon refuses.
    pub fn outdate_agents(&self) {
        self.is_outdating.store(true, Ordering::Relaxed);
    }

    pub fn cut(&self) {
        let (target, open) = &mut *self.state.lock().unwrap();
        *target = None;
        for stream in open.drain(..) {
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

/// Overwrites the protocol version in a request's head with zeros.
fn outdate(request: &mut [u8]) {
    let header = format!("{VERSION_HEADER}: {VERSION}");
    if let Some(start) = request.windows(header.len()).position(|bytes| bytes == header.as_bytes()) {
        let end = start + header.len();
        request[end - VERSION.len()..end].fill(b'0');
    }
}

/// A running `signalbox agent`. Killed when dropped.
pub struct Agent {
    child: Child,
    log: PathBuf,
    pub data_dir: PathBuf,
}

impl Agent {
    /// An agent of the pool `private`, in the directory `agent`.
    pub async fn start(world: &World, name: &str) -> Self {
        Self::via(world, name, &world.daemon().address).await
    }

    pub async fn via(world: &World, name: &str, address: &str) -> Self {
        let agent = Self::spawn(world, name, "agent", address, POOL_TOKEN);
        agent.logs("connected to the daemon").await;
        agent
    }

    pub fn spawn(world: &World, name: &str, directory: &str, address: &str, token: &str) -> Self {
        Self::spawn_with(world, name, directory, address, token, None)
    }

    /// Spawns an agent, overriding `PATH` if `path` is set.
    pub fn spawn_with(
        world: &World,
        name: &str,
        directory: &str,
        address: &str,
        token: &str,
        path: Option<&Path>,
    ) -> Self {
        let (data_dir, log) =
            (world.path().join(directory), world.path().join(format!("{}.log", name.replace('/', ""))));
        let mut agent = command(&world.home());
        agent.envs(path.map(|path| ("PATH", path)));
        agent.args(["agent", "--address", address, "--name", name, "--data-dir"]).arg(&data_dir);
        agent.arg("--writable-path").arg(world.path());
        agent.env("SIGNALBOX_AGENT_TOKEN", token).stdin(Stdio::null()).stderr(File::create(&log).unwrap());
        Self { child: agent.spawn().unwrap(), log, data_dir }
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap()
    }

    pub async fn logs(&self, text: &str) {
        wait_for(&format!("the agent logs {text:?}"), async || self.log().contains(text).then_some(())).await;
    }

    pub fn terminate(&self) {
        kill_process(Pid::from_child(&self.child), Signal::TERM).unwrap();
    }

    pub async fn exits(&mut self) -> ExitStatus {
        wait_for("the agent exits", async || self.child.try_wait().unwrap()).await
    }

    pub async fn has_no_claims(&self) {
        let claims = || std::fs::read_dir(self.data_dir.join("jobs")).unwrap().count();
        wait_for("the agent has no claims", async || (claims() == 0).then_some(())).await;
    }

    /// Waits until the agent has no jobs or run files.
    pub async fn is_clean(&self) {
        let is_empty =
            |name: &&str| std::fs::read_dir(self.data_dir.join(name)).into_iter().flatten().count() == 0;
        wait_for("the agent has cleaned up", async || {
            ["jobs", "runs", "work"].iter().all(is_empty).then_some(())
        })
        .await;
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("--- the agent's log ---\n{}", self.log());
        }
    }
}
