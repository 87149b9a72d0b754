//! A git server on the loopback interface that requires a password and counts downloads.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fs, thread};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

pub const PASSWORD: &str = "password-of-ada";
/// A `credential.helper` that takes the password from `MODULES_PASSWORD`.
pub const HELPER: &str = "!f() { echo username=ada; echo password=$MODULES_PASSWORD; }; f";

pub struct GitServer {
    pub url: String,
    directory: tempfile::TempDir,
    downloads: Arc<AtomicUsize>,
}

impl GitServer {
    pub fn start() -> Self {
        let (listener, directory) = (TcpListener::bind("127.0.0.1:0").unwrap(), tempfile::tempdir().unwrap());
        let url = format!("http://{}", listener.local_addr().unwrap());
        let server = Self { url, directory, downloads: Arc::default() };
        let (root, downloads) = (server.path(""), server.downloads.clone());
        thread::spawn(move || {
            for connection in listener.incoming().flatten() {
                let (root, downloads) = (root.clone(), downloads.clone());
                thread::spawn(move || serve(&connection, &root, &downloads));
            }
        });
        server
    }

    pub fn downloads(&self) -> usize {
        self.downloads.load(Ordering::SeqCst)
    }

    /// A path in the server's directory, which has one work tree for each repository.
    pub fn path(&self, path: &str) -> PathBuf {
        self.directory.path().join(path)
    }

    /// Runs a shell script in the repository, which is created if necessary, and returns its output.
    pub fn shell(&self, repository: &str, script: &str) -> String {
        fs::create_dir_all(self.path(repository)).unwrap();
        let script = format!("test -d .git || git init -q -b main --template=\n{script}");
        let mut shell = Command::new("sh");
        shell.args(["-ec", &script]).current_dir(self.path(repository)).env("GIT_CONFIG_GLOBAL", "/dev/null");
        shell.envs(["GIT_AUTHOR_NAME", "GIT_COMMITTER_NAME", "EMAIL"].map(|name| (name, "ada")));
        let output = shell.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    /// Commits a module with this output, moves the tag `v1` to it, and returns the commit.
    pub fn release(&self, repository: &str, value: &str) -> String {
        let write = format!("echo 'output \"value\" {{ value = \"{value}\" }}' > main.tf");
        let commit =
            "git add .; git commit -qm release; git tag -fam release v1 > /dev/null; git rev-parse HEAD";
        self.shell(repository, &format!("{write}\n{commit}"))
    }

    /// The call of a module on this server.
    pub fn call(&self, name: &str, address: &str) -> String {
        format!("module {name:?} {{ source = \"git::{}/{address}\" }}\n", self.url)
    }
}

/// Handles one request, which may be addressed to a proxy.
fn serve(mut connection: &TcpStream, root: &Path, downloads: &AtomicUsize) {
    let mut reader = BufReader::new(connection);
    let head =
        Vec::from_iter(reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
    let request = Vec::from_iter(head.iter().take(1).flat_map(|line| line.split(' ')));
    let [method, target, _] = request[..] else { return };
    let headers = head.iter().filter_map(|line| line.split_once(": "));
    let headers = BTreeMap::from_iter(headers.map(|(name, value)| (name.to_ascii_uppercase(), value)));
    let mut body = vec![0; headers.get("CONTENT-LENGTH").map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body).unwrap();
    let login = format!("Basic {}", BASE64_STANDARD.encode(format!("ada:{PASSWORD}")));
    let (status, response) = if headers.get("AUTHORIZATION") == Some(&login.as_str()) {
        let target = target.strip_prefix("http://").map_or(target, |rest| &rest[rest.find('/').unwrap()..]);
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let mut backend = Command::new("git");
        backend.arg("http-backend").env("GIT_PROJECT_ROOT", root).env("GIT_HTTP_EXPORT_ALL", "1");
        backend.envs([("REQUEST_METHOD", method), ("PATH_INFO", path), ("QUERY_STRING", query)]);
        backend.envs(headers.iter().map(|(name, value)| (format!("HTTP_{}", name.replace('-', "_")), value)));
        backend.envs(headers.get("CONTENT-TYPE").map(|value| ("CONTENT_TYPE", value)));
        let mut backend = backend.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        backend.stdin.take().unwrap().write_all(&body).unwrap();
        ("200 OK", backend.wait_with_output().unwrap().stdout)
    } else {
        ("401 Unauthorized", b"WWW-Authenticate: Basic realm=\"git\"\r\n\r\n".to_vec())
    };
    if response.windows("packfile\n".len()).any(|window| window == b"packfile\n") {
        downloads.fetch_add(1, Ordering::SeqCst);
    }
    let _ = connection
        .write_all(&[format!("HTTP/1.1 {status}\r\nConnection: close\r\n").as_bytes(), &response].concat());
}
