//! A stand-in for Gitea on a loopback port: the repository `acme/infra`, one pull request, and its statuses.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};

/// The server runs until the test binary exits.
#[derive(Clone)]
pub struct Forge {
    root: PathBuf,
    address: String,
    pulls: Arc<Mutex<Vec<Value>>>,
    statuses: Arc<Mutex<Vec<Value>>>,
}

impl Forge {
    /// Starts a forge below `directory`, whose branch `main` has these files.
    pub fn start(directory: &Path, files: &[(&str, &str)]) -> Self {
        let forge = Self::serve(directory, Vec::new());
        std::fs::create_dir_all(forge.repository()).expect("a directory");
        forge.git(&["init", "--quiet", "--initial-branch=main"]);
        forge.push(files);
        forge
    }

    /// Serves the repository that is below `directory`, with these pull requests.
    pub fn serve(directory: &Path, pulls: Vec<Value>) -> Self {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        listener.set_nonblocking(true).expect("a socket");
        let address = format!("http://{}", listener.local_addr().expect("an address"));
        let pulls = Arc::new(Mutex::new(pulls));
        let forge = Self { root: directory.join("forge"), address, pulls, statuses: Arc::default() };
        let router = axum::Router::new().fallback(answer).with_state(forge.clone());
        // Tests block their own runtime while they wait for a command.
        std::thread::spawn(move || {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            runtime
                .block_on(async { axum::serve(tokio::net::TcpListener::from_std(listener)?, router).await })
        });
        forge
    }

    /// `http://127.0.0.1:PORT`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The `vcs` block that connects to it.
    pub fn connection(&self) -> String {
        format!("vcs \"gitea\" {{\n  url = {:?}\n  token = \"of-the-daemon\"\n}}", self.address)
    }

    /// The `source` block of its repository.
    pub fn source(&self) -> String {
        format!("source \"git\" {{\n  url = \"{}/acme/infra.git\"\n  ref = \"main\"\n}}", self.address)
    }

    /// Commits the files to the current branch, and returns the commit. An empty text deletes a file.
    pub fn push(&self, files: &[(&str, &str)]) -> String {
        self.push_as("Ada", files)
    }

    /// The same, with this author.
    pub fn push_as(&self, author: &str, files: &[(&str, &str)]) -> String {
        for (name, text) in files {
            let file = self.repository().join(name);
            std::fs::create_dir_all(file.parent().expect("a parent")).expect("a directory");
            if text.is_empty() { std::fs::remove_file(file) } else { std::fs::write(file, text) }
                .expect("a file");
        }
        self.git(&["add", "--all"]);
        let author = format!("--author={author} <{}@example.com>", author.to_lowercase());
        self.git(&["commit", "--quiet", &author, "--message", &format!("Edit <{}>", files[0].0)]);
        self.git(&["rev-parse", "HEAD"])
    }

    /// Opens the pull request, with these files.
    pub fn propose(&self, files: &[(&str, &str)]) {
        self.git(&["switch", "--quiet", "--create", "topic"]);
        let head = self.push(files);
        self.git(&["update-ref", "refs/pull/1/head", &head]);
        self.git(&["switch", "--quiet", "main"]);
        self.pulls.lock().unwrap().push(json!({
            "number": 1, "title": "A proposal", "state": "open", "user": { "login": "ada" },
            "head": { "ref": "topic", "sha": head, "repo": { "id": 1 } },
            "base": { "ref": "main", "repo": { "id": 1 } },
        }));
    }

    /// Pushes these files to the pull request, and returns its new head.
    pub fn amend(&self, files: &[(&str, &str)]) -> String {
        self.git(&["switch", "--quiet", "topic"]);
        let head = self.push(files);
        self.git(&["update-ref", "refs/pull/1/head", &head]);
        self.git(&["switch", "--quiet", "main"]);
        self.pulls.lock().unwrap()[0]["head"]["sha"] = json!(head);
        head
    }

    /// Merges the pull request, and returns the merge commit.
    pub fn merge(&self) -> String {
        let mut pulls = self.pulls.lock().unwrap();
        self.git(&["merge", "--quiet", "--no-ff", "--message", "Merge the proposal", "topic"]);
        let commit = self.git(&["rev-parse", "HEAD"]);
        pulls[0]["state"] = json!("closed");
        pulls[0]["merged"] = json!(true);
        pulls[0]["merged_at"] = json!(jiff::Timestamp::now());
        pulls[0]["merge_commit_sha"] = json!(commit);
        commit
    }

    /// The state of the last status with this name.
    pub fn status(&self, context: &str) -> Option<String> {
        let statuses = self.statuses.lock().unwrap();
        Some(statuses.iter().rfind(|status| status["context"] == context)?["state"].as_str()?.to_owned())
    }

    fn repository(&self) -> PathBuf {
        self.root.join("acme/infra.git")
    }

    fn git(&self, arguments: &[&str]) -> String {
        let mut git = Command::new("git");
        git.args(["-c", "user.name=Ada", "-c", "user.email=ada@example.com"]).args(arguments);
        let output = git.current_dir(self.repository()).output().expect("git is there");
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    /// Answers a request of git's HTTP protocol.
    fn serve_git(&self, method: &Method, uri: &Uri, headers: &HeaderMap, body: &[u8]) -> Response {
        let mut backend = Command::new("git");
        backend.arg("http-backend").env("GIT_PROJECT_ROOT", &self.root).env("GIT_HTTP_EXPORT_ALL", "1");
        backend.env("REQUEST_METHOD", method.as_str()).env("PATH_INFO", uri.path());
        backend.env("QUERY_STRING", uri.query().unwrap_or_default());
        for (variable, header) in [
            ("CONTENT_TYPE", "content-type"),
            ("HTTP_CONTENT_ENCODING", "content-encoding"),
            ("GIT_PROTOCOL", "git-protocol"),
        ] {
            backend.envs(headers.get(header).and_then(|value| Some((variable, value.to_str().ok()?))));
        }
        let mut child = backend.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("git is there");
        child.stdin.take().expect("a pipe").write_all(body).expect("git reads the request");
        let output = child.wait_with_output().expect("git answers").stdout;
        let end = memchr::memmem::find(&output, b"\r\n\r\n").expect("a head");
        let head = String::from_utf8_lossy(&output[..end]);
        match head.lines().find_map(|line| line.strip_prefix("Content-Type: ")) {
            Some(kind) => ([("content-type", kind)], output[end + 4..].to_vec()).into_response(),
            None => StatusCode::NOT_FOUND.into_response(),
        }
    }
}

async fn answer(
    State(forge): State<Forge>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let Some(path) = uri.path().strip_prefix("/api/v1") else {
        return forge.serve_git(&method, &uri, &headers, &body);
    };
    let pulls = forge.pulls.lock().unwrap().clone();
    let document = match path.trim_start_matches("/repos/acme/infra") {
        "" => json!({ "id": 1, "default_branch": "main", "permissions": { "push": true } }),
        "/user" => json!({ "id": 1, "login": "signalbox" }),
        "/pulls" => Value::from_iter(pulls.into_iter().filter(|pull| pull["state"] == "open")),
        "/pulls/1" => json!(pulls.first()),
        "/issues/1/comments" if method == Method::GET => json!([]),
        path if path.starts_with("/issues/") => json!({ "id": 1 }),
        path if path.starts_with("/statuses/") => {
            forge.statuses.lock().unwrap().push(serde_json::from_slice(&body).expect("a status"));
            json!({})
        }
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    axum::Json(document).into_response()
}
