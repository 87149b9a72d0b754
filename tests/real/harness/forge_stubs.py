"""Stand-ins for GitHub and GitLab with the repository `acme/infra`, which `git http-backend` serves."""

import base64
import hashlib
import hmac
import json
import re
import threading
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import SplitResult, parse_qsl, urlsplit

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from .api_description import Description
from .git import Clone, http_backend
from .tools import TOOLS
from .util import execute

SECRET = "secret-of-the-webhook"
TOKEN = "token-of-the-connection"
PROJECT, FORK = 1, 2
# The ID of each login. `web-flow` commits what users do in GitHub's web interface.
ACCOUNTS = {"author": 11, "maintainer": 12, "outsider": 13, "web-flow": 14}

# A status and a JSON document.
type Answer = tuple[int, object]
type Response = tuple[int, object, dict[str, object]]


class Stub(ThreadingHTTPServer):
    """Every exchange is checked against `TOOLS/api/KIND.json`, if that description is installed."""

    def __init__(self, directory: Path, object_format: str = "sha1"):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.directory = directory
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.clone_url = f"{self.url}/acme/infra.git"
        self.bare = directory / "acme/infra.git"
        self.clone = self.add_repository("infra", object_format)
        self.lock = threading.RLock()
        self.tokens = {TOKEN}
        self.pulls, self.comments = {}, {}
        # (commit, context) -> (state, description)
        self.latest = {}
        # Called with the method and path. It may return a status, headers and a message to send instead.
        self.fault = lambda method, path: None
        # Statuses with which to answer the next writes after carrying them out.
        self.lost_responses = []
        self.requests, self.problems = [], []
        self.fetches = 0
        self.page_size = 2
        # Requests that counted against the quota.
        self.charged = 0
        self.is_renamed = self.is_read_only = False
        # A status and a text with which git requests are refused.
        self.git_fault: tuple[int, str] | None = None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """Tests kill the daemon in the middle of its requests."""

    def add_repository(self, name: str, object_format: str = "sha1") -> Clone:
        """Creates `acme/NAME`, and returns a clone."""
        bare = self.directory / f"acme/{name}.git"
        execute(
            "git",
            "init",
            "--quiet",
            "--bare",
            "--initial-branch=main",
            f"--object-format={object_format}",
            bare,
        )
        return Clone(self.directory / f"clone-{name}", str(bare), object_format)

    def git(self, *arguments: str) -> list[str]:
        """The words that git prints in the served repository."""
        return execute("git", "--git-dir", self.bare, *arguments).stdout.split()

    def can_fetch(self, token: str, repository: str) -> bool:
        return True

    def writes(self) -> list[tuple[float, str]]:
        """The time and path of each attempt to write a status or comment."""
        with self.lock:
            return [
                (at, path) for at, method, path in self.requests if method != "GET" and "/app/" not in path
            ]

    def connection(self, **settings):
        return {"kind": self.kind, "url": self.url, "token": TOKEN, "webhook_secret": SECRET} | settings

    def open(self, branch, files, **fields):
        """Pushes a branch on top of main, and opens a pull request for it or updates the open one."""
        with self.lock:
            same = (number for number, pull in self.pulls.items() if pull["branch"] == branch)
            number = next(same, len(self.pulls) + 1)
        sha = self.clone.reset().push(files, branch)
        self.clone.git("push", "--quiet", "--force", self.clone.url, f"HEAD:{self.pull_ref.format(number)}")
        with self.lock:
            defaults = {"title": branch, "draft": False, "merged": None, "state": "open"}
            self.pulls[number] = defaults | fields | {"number": number, "branch": branch, "sha": sha}
            self.pushed(number)
        return number, sha

    def pushed(self, number: int) -> None:
        """Called when a pull request gets a new head."""

    def merge(self, number, at=None, **fields):
        """Squashes a pull request into main, and returns the commit."""
        self.clone.reset().git("merge", "--quiet", "--squash", self.pulls[number]["sha"])
        sha = self.clone.push({}, message=f"Merge {number}")
        with self.lock:
            self.pulls[number] |= {
                "merged": sha,
                "state": "closed",
                "merged_at": (at or datetime.now(UTC)).isoformat(),
            } | fields
        return sha

    def statuses(self, sha):
        with self.lock:
            return {context: status for (commit, context), status in self.latest.items() if commit == sha}

    def comments_of(self, number):
        with self.lock:
            return [comment["body"] for comment in self.comments.values() if comment["number"] == number]

    def exchange(self, method: str, url: SplitResult, token: str, body: object, etag: str | None) -> Response:
        path = url.path.removeprefix(self.api_prefix)
        with self.lock:
            self.requests.append((time.monotonic(), method, path))
            status, answer, headers = self._answer(method, path, url.query, token, body)
            if (method, status) == ("GET", 200):
                headers["ETag"] = f'W/"{hashlib.sha256(json.dumps([token, answer]).encode()).hexdigest()}"'
                if etag == headers["ETag"]:
                    # With small pages, only the headers can show that a page is full.
                    return 304, None, headers if self.page_size < 100 else {"ETag": etag}
            self.charged += 1
            return status, answer, headers

    def _answer(self, method: str, path: str, query_text: str, token: str, body: object) -> Response:
        if fault := self.fault(method, path):
            status, headers, message = (*fault, "injected")[:3]
            return status, {"message": message}, headers
        if self.is_renamed and path.startswith(self.root):
            target = f"{self.url}{self.api_prefix}{path.replace(self.root, self.root_by_id)}?{query_text}"
            return self.redirect(method, target.rstrip("?"))
        path, query = re.sub(f"^{self.root_by_id}", self.root, path), dict(parse_qsl(query_text))
        status, answer = self.respond(method, path.split("/")[1:], query, token, body)
        headers = {}
        if isinstance(answer, list):
            page = int(query.get("page", 1))
            size = int(query["per_page"]) if path.endswith("/commits") else self.page_size
            if len(answer) > page * size:
                headers = self.next_page(page + 1)
            answer = answer[(page - 1) * size : page * size]
        if (file := TOOLS / "api" / f"{self.kind}.json").exists():
            described = self.described_prefix + path
            self.problems += Description.load(file).problems(method, described, query, body, status, answer)
        if method != "GET" and self.lost_responses:
            return self.lost_responses.pop(), {"message": "injected"}, {}
        return status, answer, headers

    def list_pulls(self):
        return 200, [self.pull(pull) for pull in self.pulls.values() if pull["state"] == "open"]

    def signatures(self, number: str) -> list[tuple[str, str]]:
        """The logins of the author and the committer of each commit in a pull request."""
        pull = self.pulls[int(number)]
        return pull.get("commits", [(_opener(pull), _opener(pull))])

    def pulls_with(self, sha: str) -> Answer:
        return 200, [self.pull(one) for one in self.pulls.values() if sha in (one["sha"], one["merged"])]

    def list_comments(self, number):
        return 200, [
            {"id": id, "body": one["body"]}
            for id, one in self.comments.items()
            if one["number"] == int(number)
        ]

    def put_comment(self, body, number=None, id=None):
        if id is not None and int(id) not in self.comments:
            return 404, {"message": "Not Found"}
        id = max(self.comments, default=0) + 1 if id is None else int(id)
        self.comments.setdefault(id, {"number": number and int(number)})["body"] = body["body"]
        return 200, {"id": id, "body": body["body"]}


class GitHub(Stub):
    kind, api_prefix, described_prefix, pull_ref = "github", "/api/v3", "", "refs/pull/{}/head"
    root, root_by_id = "/repos/acme/infra", f"/repositories/{PROJECT}"

    def __init__(self, directory: Path, object_format: str = "sha1"):
        self._key = rsa.generate_private_key(65537, 2048)
        self.issued = []
        # The version that serves requests which name none.
        self.api_version = "2022-11-28"
        super().__init__(directory, object_format)

    def can_fetch(self, token: str, repository: str) -> bool:
        if token == TOKEN:
            return True
        grant = self.issued[int(token.rpartition("_")[2]) - 1]
        names = ["infra"] if "repository_ids" in grant else grant.get("repositories", [repository])
        return "contents" in grant["permissions"] and repository in names

    def redirect(self, method: str, target: str) -> Response:
        return 301 if method == "GET" else 307, {"message": "Moved Permanently"}, {"Location": target}

    def enqueue(self, number: int) -> str:
        """Adds a pull request to the merge queue, and returns the commit that needs the required statuses."""
        base = self.clone.reset().git("rev-parse", "HEAD")
        self.clone.git("merge", "--quiet", "--no-ff", "--no-commit", self.pulls[number]["sha"])
        return self.clone.push({}, f"gh-readonly-queue/main/pr-{number}-{base}")

    def app(self):
        """Settings that replace the token with a GitHub App."""
        pem = self._key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.TraditionalOpenSSL,
            serialization.NoEncryption(),
        )
        self.tokens.clear()
        return {"token": None, "app_id": "42", "app_private_key": pem.decode()}

    def delivery(self, event="push", secret=SECRET):
        body = json.dumps({"repository": {"full_name": "acme/infra"}}).encode()
        signature = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
        return body, {"X-GitHub-Event": event, "X-Hub-Signature-256": f"sha256={signature}"}

    def next_page(self, page):
        return {"Link": f'<{self.url}/next?page={page}>; rel="next"'}

    def pull(self, pull):
        return {
            "number": pull["number"],
            "title": pull["title"],
            "state": pull["state"],
            "draft": pull["draft"],
            "merged_at": pull.get("merged_at"),
            **({"merge_commit_sha": pull["merged"]} if self.api_version < "2026-03-10" else {}),
            "user": _account("login", _opener(pull)),
            "head": {"ref": pull["branch"], "sha": pull["sha"], "repo": {"id": _source_project(pull)}},
            "base": {"ref": pull.get("base", "main"), "repo": {"id": PROJECT}},
        }

    def _verify_jwt(self, token):
        signed, signature = token.rsplit(".", 1)
        self._key.public_key().verify(
            base64.urlsafe_b64decode(signature + "=="), signed.encode(), padding.PKCS1v15(), hashes.SHA256()
        )
        claims = json.loads(base64.urlsafe_b64decode(signed.split(".")[1] + "=="))
        assert claims["iss"] == "42"
        assert claims["iat"] <= time.time() < claims["exp"] <= time.time() + 600

    def respond(self, method: str, path: list[str], query: dict[str, str], token: str, body: dict) -> Answer:
        match method, path:
            case "GET", ["repos", "acme", "infra", "installation"]:
                self._verify_jwt(token)
                return 200, {"id": 7}
            case "POST", ["app", "installations", "7", "access_tokens"]:
                self._verify_jwt(token)
                if self.is_renamed and "infra" in body.get("repositories", []):
                    return 422, {"message": "There is at least one repository that does not exist"}
                self.issued.append(body)
                self.tokens.add(issued := f"ghs_installation_{len(self.issued)}")
                return 201, {
                    "token": issued,
                    "expires_at": (datetime.now(UTC) + timedelta(hours=1)).isoformat(),
                }
            case _ if token not in self.tokens:
                return 401, {"message": "Bad credentials"}
            case _ if method != "GET" and self.is_read_only:
                return 403, {"message": "Resource not accessible by personal access token"}
            case "GET", ["repos", "acme", name, "pulls"] if name != "infra":
                return 200, []
            case "GET", ["users", login] if login in ACCOUNTS:
                return 200, _account("login", login)
        match method, path[3:] if path[:3] == ["repos", "acme", "infra"] else None:
            case "GET", []:
                return 200, {"permissions": {"push": True}}
            case "GET", ["pulls"]:
                return self.list_pulls()
            case "GET", ["pulls", number]:
                return 200, self.pull(self.pulls[int(number)])
            case "GET", ["pulls", number, "commits"]:
                return 200, [
                    {"author": _account("login", author), "committer": _account("login", committer)}
                    for author, committer in self.signatures(number)
                ]
            case "GET", ["commits", sha, "pulls"]:
                return self.pulls_with(sha)
            case "GET", ["issues", number, "events"]:
                pull = self.pulls[int(number)]
                events = [("labeled", None), ("referenced", pull["sha"]), ("merged", pull["merged"])]
                return 200, [{"event": event, "commit_id": commit} for event, commit in events]
            case "POST", ["statuses", sha] if not sha.strip("0"):
                return 422, {"message": f"No commit found for SHA: {sha}"}
            case "POST", ["statuses", sha]:
                self.latest[sha, body["context"]] = body["state"], body["description"]
                return 201, {"state": body["state"]}
            case "GET", ["issues", number, "comments"]:
                return self.list_comments(number)
            case "POST", ["issues", number, "comments"]:
                return self.put_comment(body, number)
            case "PATCH", ["issues", "comments", id]:
                return self.put_comment(body, id=id)
        return 404, {"message": "Not Found"}


@dataclass
class Pipeline:
    id: int
    project_id: int
    sha: str
    ref: str
    source: str
    # The commit that it tests, which differs from `sha` for merged results.
    head: str
    # The state of the newest job with each name.
    jobs: dict[str, str] = field(default_factory=dict)


class GitLab(Stub):
    """A project with "Pipelines must succeed". `statuses` shows a running job as pending."""

    kind, api_prefix, described_prefix, pull_ref = (
        "gitlab",
        "/api/v4",
        "/api/v4",
        "refs/merge-requests/{}/head",
    )
    root, root_by_id = "/projects/acme%2Finfra", f"/projects/{PROJECT}"
    DEVELOPER, MAINTAINER = 30, 40

    def __init__(self, directory: Path, object_format: str = "sha1"):
        self.pipelines: list[Pipeline] = []
        # The pipelines that pushes start: "merge request", "merged results", "branch" or None.
        self.ci: str | None = "merge request"
        # Only maintainers may push or merge to main.
        self.role = self.MAINTAINER
        super().__init__(directory, object_format)

    def redirect(self, method: str, target: str) -> Response:
        if method == "GET":
            return 301, "This resource has been moved permanently", {"Location": target}
        return 405, {"message": "Non GET methods are not allowed for moved projects"}, {}

    def pushed(self, number: int) -> None:
        if self.ci:
            self.run_pipeline(number, self.ci)

    def run_pipeline(self, number: int, kind: str) -> Pipeline:
        """Runs a CI pipeline that succeeds."""
        pull = self.pulls[number]
        sha, ref, source = pull["sha"], self.pull_ref.format(number), "merge_request_event"
        if kind == "branch":
            ref, source = pull["branch"], "push"
        elif kind == "merged results":
            ref, (base,) = ref.replace("/head", "/merge"), self.git("rev-parse", "main")
            sha = self.clone.git("commit-tree", "-m", "Merge", "-p", base, "-p", sha, f"{sha}^{{tree}}")
            self.clone.git("push", "--quiet", "--force", self.clone.url, f"{sha}:{ref}")
        with self.lock:
            id, project = len(self.pipelines) + 1, _source_project(pull)
            self.pipelines.append(Pipeline(id, project, sha, ref, source, pull["sha"], {"ci": "success"}))
            return self.pipelines[-1]

    def head_pipeline(self, number: int) -> Pipeline | None:
        """Merge request pipelines take precedence. An old head's remains until the new one has any."""
        pull = self.pulls[number]
        related = [
            one
            for one in self.pipelines
            if one.ref.startswith(f"refs/merge-requests/{number}/")
            or (one.project_id, one.ref) == (_source_project(pull), pull["branch"])
        ]
        return max(
            related,
            key=lambda one: (one.head == pull["sha"], one.source == "merge_request_event", one.id),
            default=None,
        )

    def jobs(self, number: int) -> dict[str, str]:
        """The jobs that decide whether the merge request can be merged."""
        with self.lock:
            found = self.head_pipeline(number)
            return dict(found.jobs) if found and found.head == self.pulls[number]["sha"] else {}

    def _set_status(self, project: int, sha: str, body: dict) -> Answer:
        if not sha.strip("0"):
            return 404, {"message": "404 Commit Not Found"}
        ref, name, state = body["ref"], body["name"], body["state"]
        if (project, ref) == (PROJECT, "main") and self.role < self.MAINTAINER:
            return 403, {"message": "403 Forbidden"}
        found = [one for one in self.pipelines if (one.project_id, one.sha, one.ref) == (project, sha, ref)]
        found = [one for one in found if body.get("pipeline_id", one.id) == one.id]
        if not found and "pipeline_id" in body:
            return 404, {"message": "404 Pipeline for pipeline_id, sha and ref Not Found"}
        if not found:
            self.pipelines.append(Pipeline(len(self.pipelines) + 1, project, sha, ref, "external", sha))
        pipeline = (found or self.pipelines)[-1]
        before = pipeline.jobs.get(name)
        if (before, state) in (("pending", "pending"), ("running", "pending"), ("running", "running")):
            event = "enqueue" if state == "pending" else "run"
            return 400, {"message": f"Cannot transition status via :{event} from :{before}"}
        pipeline.jobs[name] = state
        self.latest[pipeline.head, name] = state.replace("running", "pending"), body["description"]
        return 201, {"status": state}

    def delivery(self, event="Push Hook", secret=SECRET):
        body = json.dumps({"project": {"path_with_namespace": "acme/infra"}}).encode()
        return body, {"X-Gitlab-Event": event, "X-Gitlab-Token": secret}

    def next_page(self, page):
        return {"X-Next-Page": str(page)}

    def pull(self, pull):
        return {
            "iid": pull["number"],
            "title": pull["title"],
            "draft": pull["draft"],
            "sha": pull["sha"],
            "state": "merged" if pull["merged"] else {"open": "opened"}.get(pull["state"], "closed"),
            "merge_commit_sha": None,
            "squash_commit_sha": None if pull.get("rebased") else pull["merged"],
            "merged_at": pull.get("merged_at"),
            "author": _account("username", _opener(pull)),
            "source_branch": pull["branch"],
            "target_branch": pull.get("base", "main"),
            "source_project_id": _source_project(pull),
            "target_project_id": PROJECT,
        }

    def respond(self, method: str, path: list[str], query: dict[str, str], token: str, body: dict) -> Answer:
        if token not in self.tokens:
            return 401, {"message": "401 Unauthorized"}
        if method != "GET" and self.is_read_only:
            return 403, {
                "error": "insufficient_scope",
                "error_description": "The request needs the api scope",
            }
        if (method, path[:3]) == ("POST", ["projects", str(FORK), "statuses"]):
            return self._set_status(FORK, path[3], body)
        if (method, path) == ("GET", ["users"]):
            return 200, [_account("username", login) for login in ACCOUNTS if login == query["username"]]
        match method, path[2:] if path[:2] == ["projects", "acme%2Finfra"] else None:
            case "GET", []:
                return 200, {"permissions": {"project_access": {"access_level": self.role}}}
            case "GET", ["repository", "branches", "main"]:
                return 200, {
                    "protected": True,
                    "developers_can_merge": False,
                    "can_push": self.role >= self.MAINTAINER,
                }
            case "GET", ["repository", "commits"]:
                listed = self.git("rev-list", f"--until={query.get('until', 'now')}", query["ref_name"])
                return 200, [{"id": sha} for sha in listed]
            case "GET", ["repository", "commits", sha]:
                return 200, {"parent_ids": self.git("rev-parse", f"{sha}^@")}
            case "GET", ["repository", "commits", sha, "merge_requests"]:
                return self.pulls_with(sha)
            case "GET", ["merge_requests", number, "commits"]:
                return 200, [
                    {"author_email": f"{author}@example.com", "committer_email": f"{committer}@example.com"}
                    for author, committer in self.signatures(number)
                ]
            case "GET", ["merge_requests"]:
                return self.list_pulls()
            case "GET", ["merge_requests", number]:
                found = self.head_pipeline(int(number))
                shown = found and {
                    name: getattr(found, name) for name in ("id", "project_id", "sha", "ref", "source")
                }
                return 200, self.pull(self.pulls[int(number)]) | {"head_pipeline": shown}
            case "POST", ["statuses", sha]:
                return self._set_status(PROJECT, sha, body)
            case "GET", ["merge_requests", number, "notes"]:
                return self.list_comments(number)
            case "POST", ["merge_requests", number, "notes"]:
                return self.put_comment(body, number)
            case "PUT", ["merge_requests", _, "notes", id]:
                return self.put_comment(body, id=id)
        return 404, {"message": "404 Not found"}


def _opener(pull: dict) -> str:
    return pull.get("author", "author")


def _account(key: str, login: str) -> dict[str, object] | None:
    """`None` for a commit's address that belongs to no account."""
    return {key: login, "id": ACCOUNTS[login]} if login in ACCOUNTS else None


def _source_project(pull: dict) -> int:
    return FORK if pull.get("fork") else PROJECT


class _Handler(BaseHTTPRequestHandler):
    def log_message(self, *arguments):
        pass

    def do_GET(self):
        url = urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        token = self.headers.get("Authorization", "").partition(" ")[2]
        if url.path.startswith("/api/"):
            status, answer, headers = self.server.exchange(
                self.command, url, token, json.loads(body or "null"), self.headers.get("If-None-Match")
            )
            content = b"" if status == 304 else json.dumps(answer).encode()
            self._send(status, headers | {"Content-Type": "application/json"}, content)
        elif (password := base64.b64decode(token).decode().partition(":")[2]) not in self.server.tokens:
            self._send(401, {"WWW-Authenticate": 'Basic realm="git"'}, b"")
        elif fault := self.server.git_fault:
            self._send(fault[0], {"Content-Type": "text/plain"}, fault[1].encode())
        elif not self.server.can_fetch(password, url.path.split("/")[2].removesuffix(".git")):
            self._send(404, {"Content-Type": "text/plain"}, b"Repository not found.")
        else:
            self._serve_git(url, body)

    do_POST = do_PUT = do_PATCH = do_GET

    def _serve_git(self, url, body):
        self.server.fetches += url.path.endswith("/info/refs")
        self._send(*http_backend(self.server.directory, self, body))

    def _send(self, status, headers, content):
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(content)}).items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(content)
