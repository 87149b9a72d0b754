//! A local release mirror for tests. It signs releases with a test key, and supports fault injection.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Cursor, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256, digest};
use ring::rand::SystemRandom;
use ring::rsa::PublicKeyComponents;
use ring::signature::{KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair};
use toolchain::{Engine, Version, platform};
use url::Url;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

/// A test key, which is not secret.
const PRIVATE_KEY: &[u8] = include_bytes!("key.pk8");

/// An engine's release files, in the publisher's layout.
#[derive(Debug, Clone)]
pub struct Releases {
    engine: Engine,
    versions: Vec<Version>,
    files: BTreeMap<String, Vec<u8>>,
}

/// Faults to inject.
#[derive(Debug, Clone, Copy, Default)]
pub struct Faults {
    /// Closes the next archive download after this many bytes.
    pub cut_after: Option<usize>,
    /// Ignores `Range` headers for archives.
    pub no_ranges: bool,
    /// Responds with 429 to the first request for each file.
    pub throttles: bool,
}

/// A mock release server, which stops on drop.
#[derive(Debug)]
pub struct Mirror {
    address: SocketAddr,
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    files: BTreeMap<String, Vec<u8>>,
    faults: Mutex<Faults>,
    requests: Mutex<Vec<String>>,
}

impl Releases {
    /// Creates an empty set of releases.
    pub fn of(engine: Engine) -> Self {
        Self { engine, versions: Vec::new(), files: BTreeMap::new() }
    }

    /// Adds a release for this platform, whose archive contains these files.
    pub fn with(mut self, version: &Version, content: &[(&str, &[u8])]) -> io::Result<Self> {
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
        for (name, bytes) in content {
            zip.start_file(*name, options)?;
            zip.write_all(bytes)?;
        }
        let archive = zip.finish()?.into_inner();
        let engine = self.engine;
        let name = format!("{engine}_{version}_{}.zip", platform());
        let sums = format!("{}  {name}\n", hex::encode(digest(&SHA256, &archive))).into_bytes();
        let ending = if engine == Engine::Tofu { "gpgsig" } else { "sig" };
        self.put(version, &format!("{engine}_{version}_SHA256SUMS.{ending}"), signature(&sums)?);
        self.put(version, &format!("{engine}_{version}_SHA256SUMS"), sums);
        self.put(version, &name, archive);
        self.versions.push(version.clone());
        let versions = self.versions.iter().map(Version::to_string);
        let (path, index) = match engine {
            Engine::Terraform => {
                let versions: BTreeMap<_, _> =
                    versions.map(|version| (version, serde_json::json!({}))).collect();
                ("/index.json", serde_json::json!({ "name": "terraform", "versions": versions }))
            }
            Engine::Tofu => {
                let versions: Vec<_> = versions.map(|version| serde_json::json!({ "id": version })).collect();
                ("/api.json", serde_json::json!({ "versions": versions }))
            }
        };
        self.files.insert(path.to_owned(), index.to_string().into_bytes());
        Ok(self)
    }

    /// Applies `spoil` to each file whose name ends with `ending`.
    #[must_use]
    pub fn corrupted(mut self, ending: &str, spoil: impl Fn(&mut Vec<u8>)) -> Self {
        self.files.iter_mut().filter(|(name, _)| name.ends_with(ending)).for_each(|(_, file)| spoil(file));
        self
    }

    /// Adds or replaces a file of a release.
    pub fn put(&mut self, version: &Version, name: &str, content: Vec<u8>) {
        let prefix = if self.engine == Engine::Tofu { "v" } else { "" };
        self.files.insert(format!("/{prefix}{version}/{name}"), content);
    }
}

impl Mirror {
    /// Starts serving `releases` on a loopback port.
    pub fn start(releases: Releases) -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let address = listener.local_addr()?;
        let shared =
            Arc::new(Shared { files: releases.files, faults: Mutex::default(), requests: Mutex::default() });
        let serving = Arc::downgrade(&shared);
        std::thread::spawn(move || {
            for connection in listener.incoming().flatten() {
                let Some(shared) = serving.upgrade() else { return };
                std::thread::spawn(move || handle_request(&connection, &shared));
            }
        });
        Ok(Self { address, shared })
    }

    /// Returns the server's base URL.
    pub fn url(&self) -> io::Result<Url> {
        Url::parse(&format!("http://{}/", self.address)).map_err(io::Error::other)
    }

    /// Sets the faults for subsequent requests.
    pub fn fail(&self, faults: Faults) {
        *self.shared.faults.lock().unwrap_or_else(PoisonError::into_inner) = faults;
    }

    /// Returns the requested paths, each followed by its range, if any.
    pub fn requests(&self) -> Vec<String> {
        self.shared.requests.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Drop for Mirror {
    fn drop(&mut self) {
        // Drop the shared state, and connect once to wake the accept loop so that it exits.
        self.shared =
            Arc::new(Shared { files: BTreeMap::new(), faults: Mutex::default(), requests: Mutex::default() });
        let _ = TcpStream::connect(self.address);
    }
}

fn handle_request(connection: &TcpStream, shared: &Shared) -> io::Result<()> {
    let mut lines = BufReader::new(connection).lines();
    let request = lines.next().ok_or(io::ErrorKind::UnexpectedEof)??;
    let path = request.split(' ').nth(1).unwrap_or_default().to_owned();
    let mut begin = None;
    for line in lines {
        let line = line?.to_ascii_lowercase();
        if line.is_empty() {
            break;
        }
        begin =
            begin.or_else(|| line.strip_prefix("range: bytes=")?.strip_suffix('-')?.parse::<usize>().ok());
    }
    let range = begin.map(|begin| format!(" {begin}-")).unwrap_or_default();
    let mut requests = shared.requests.lock().unwrap_or_else(PoisonError::into_inner);
    let is_first = !requests.contains(&path);
    requests.push(format!("{path}{range}"));
    drop(requests);
    let mut out = connection;
    if is_first && shared.faults.lock().unwrap_or_else(PoisonError::into_inner).throttles {
        let reply = "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 0\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
        return out.write_all(reply.as_bytes());
    }
    let (mut cut, mut no_ranges) = (None, false);
    if path.ends_with(".zip") {
        let mut faults = shared.faults.lock().unwrap_or_else(PoisonError::into_inner);
        (cut, no_ranges) = (faults.cut_after.take(), faults.no_ranges);
    }
    let Some(file) = shared.files.get(&path) else {
        return out.write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    };
    let (status, body) = match begin.filter(|_| !no_ranges) {
        None => ("200 OK".to_owned(), file.as_slice()),
        Some(begin) if begin < file.len() => {
            let range = format!("Content-Range: bytes {begin}-{}/{}", file.len() - 1, file.len());
            (format!("206 Partial Content\r\n{range}"), &file[begin..])
        }
        Some(_) => ("416 Range Not Satisfiable".to_owned(), [].as_slice()),
    };
    write!(out, "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len())?;
    out.write_all(&body[..cut.unwrap_or(body.len()).min(body.len())])?;
    connection.shutdown(Shutdown::Write)
}

fn key_pair() -> io::Result<RsaKeyPair> {
    RsaKeyPair::from_pkcs8(PRIVATE_KEY).map_err(|why| io::Error::other(why.to_string()))
}

/// Returns the ASCII-armored public test key.
pub fn public_key() -> io::Result<String> {
    // Terraform requires a self-signed user ID.
    let key = hashed_key()?;
    let certification = sign(0x13, &[key.as_slice(), &[0xb4, 0, 0, 0, 4], b"test"].concat())?;
    let text = BASE64_STANDARD.encode([packet(6, &key[3..]), packet(13, b"test"), certification].concat());
    let lines: Vec<_> = text.as_bytes().chunks(64).map(String::from_utf8_lossy).collect();
    let text = lines.join("\n");
    Ok(format!("-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n{text}\n-----END PGP PUBLIC KEY BLOCK-----\n"))
}

/// The key packet's body, after the three-byte header that fingerprints and certifications include.
fn hashed_key() -> io::Result<Vec<u8>> {
    let public: PublicKeyComponents<Vec<u8>> = key_pair()?.public_key().into();
    let body = [vec![4, 0, 0, 0, 0, 1], as_number(&public.n), as_number(&public.e)].concat();
    let length = u16::try_from(body.len()).map_err(io::Error::other)?;
    Ok([&[0x99], length.to_be_bytes().as_slice(), &body].concat())
}

/// Creates a detached signature that [`public_key`] verifies.
pub fn signature(content: &[u8]) -> io::Result<Vec<u8>> {
    sign(0, content)
}

fn sign(kind: u8, content: &[u8]) -> io::Result<Vec<u8>> {
    let pair = key_pair()?;
    let fingerprint = digest(&SHA1_FOR_LEGACY_USE_ONLY, &hashed_key()?);
    let (created, key_flags, issuer) = ([5, 2, 0, 0, 0, 1], [2, 27, 3], [9, 16]);
    // Version 4, RSA, SHA-256, and 19 bytes of subpackets.
    let header = [4, kind, 1, 8, 0, 19];
    let hashed = [&header, &created, key_flags.as_slice(), &issuer, &fingerprint.as_ref()[12..]].concat();
    let signed = [content, &hashed, &[4, 0xff, 0, 0, 0, 25]].concat();
    let sum = digest(&SHA256, &signed);
    let mut number = vec![0; pair.public().modulus_len()];
    let done = pair.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), &signed, &mut number);
    done.map_err(|_| io::Error::other("ring does not sign"))?;
    let first = number.iter().position(|byte| *byte != 0).unwrap_or_default();
    Ok(packet(2, &[hashed.as_slice(), &[0, 0], &sum.as_ref()[..2], &as_number(&number[first..])].concat()))
}

fn packet(kind: u8, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len()).unwrap_or(u32::MAX);
    [&[0xc0 | kind, 255], length.to_be_bytes().as_slice(), body].concat()
}

/// Encodes an OpenPGP multiprecision integer.
fn as_number(bytes: &[u8]) -> Vec<u8> {
    let unused = bytes.first().map_or(0, |first| first.leading_zeros() as usize);
    let bits = u16::try_from(bytes.len() * 8 - unused).unwrap_or(u16::MAX);
    [bits.to_be_bytes().as_slice(), bytes].concat()
}
