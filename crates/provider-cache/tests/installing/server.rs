//! An HTTPS file server that also acts as a proxy to itself.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use sha2::{Digest as _, Sha256};

pub(crate) struct Server {
    pub(crate) host: String,
    pub(crate) ca: String,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub(crate) struct State {
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// Required for everything outside `/files/`.
    pub(crate) token: Option<&'static str>,
    pub(crate) downloads: usize,
}

pub(crate) fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

impl Server {
    pub(crate) fn start() -> Self {
        let mut ca = CertificateParams::default();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        ca.distinguished_name.push(DnType::CommonName, "Test CA");
        let ca = CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap();
        let key = KeyPair::generate().unwrap();
        let leaf = CertificateParams::new(["127.0.0.1".to_owned(), "registry.test".to_owned()]).unwrap();
        let chain = vec![leaf.signed_by(&key, &ca).unwrap().der().clone()];
        let key = key.serialize_der().try_into().unwrap();
        let builder = ServerConfig::builder_with_provider(http_client::crypto_provider().into());
        let builder = builder.with_safe_default_protocol_versions().unwrap();
        let tls = Arc::new(builder.with_no_client_auth().with_single_cert(chain, key).unwrap());

        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server =
            Self { host: listener.local_addr().unwrap().to_string(), ca: ca.pem(), state: Arc::default() };
        let state = Arc::clone(&server.state);
        thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (tls, state) = (Arc::clone(&tls), Arc::clone(&state));
                thread::spawn(move || serve(socket, tls, &state));
            }
        });
        server
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(crate) fn put(&self, path: &str, content: impl Into<Vec<u8>>) {
        self.state().files.insert(path.to_owned(), content.into());
    }
}

fn read_head(stream: impl Read) -> Vec<String> {
    BufReader::new(stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect()
}

fn serve(mut socket: TcpStream, tls: Arc<ServerConfig>, state: &Mutex<State>) -> io::Result<()> {
    socket.set_nodelay(true)?;
    let mut first = [0];
    socket.peek(&mut first)?;
    if first == *b"C" {
        read_head(&socket);
        socket.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
    }
    let mut stream = StreamOwned::new(ServerConnection::new(tls).unwrap(), socket);
    let head = read_head(&mut stream);
    let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else { return Ok(()) };
    let is_get = head[0].starts_with("GET");
    let token = head.iter().find_map(|line| line.split_once(": Bearer ")).map(|(_, token)| token);
    let mut state = state.lock().unwrap();
    state.downloads += usize::from(is_get && path.ends_with(".zip"));
    let (status, body) = match state.files.get(path) {
        _ if token != state.token.filter(|_| !path.starts_with("/files/")) => (401, [].as_slice()),
        Some(body) => (200, body.as_slice()),
        None => (404, [].as_slice()),
    };
    let head = format!(
        "HTTP/1.1 {status} Status\r\nContent-Type: application/json\r\nContent-Length: {}\r\nETag: \"{}\"\r\n\
         Connection: close\r\n\r\n",
        body.len(),
        sha256(body)
    );
    stream.write_all(&[head.as_bytes(), if is_get { body } else { &[] }].concat())?;
    stream.flush()
}
