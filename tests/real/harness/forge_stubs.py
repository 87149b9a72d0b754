"""Stand-ins for GitHub and GitLab with one repository, `acme/infra`, which `git http-backend` serves."""

import base64
import hashlib
import hmac
import json
import os
import subprocess
import threading
import time
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from .api_description import Description
from .git import Clone
from .tools import TOOLS
from .util import execute

PAGE_SIZE = 2
SECRET = "secret-of-the-webhook"
TOKEN = "token-of-the-connection"


class Stub(ThreadingHTTPServer):
    """Every exchange is checked against `TOOLS/api/KIND.json`, if that description is installed."""

    def __init__(self, directory):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.directory = directory
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.clone_url = f"{self.url}/acme/infra.git"
        self.bare = directory / "acme/infra.git"
        execute("git", "init", "--quiet", "--bare", "--initial-branch=main", self.bare)
        self.clone = Clone(directory / "clone", str(self.bare))
        self.lock = threading.RLock()
        self.tokens = {TOKEN}
        self.pulls, self.comments = {}, {}
        # (commit, context) -> (state, description)
        self.latest = {}
        # Called with the method and path. It may return a status and headers to send instead.
        self.fault = lambda method, path: None
        # Statuses with which to answer the next writes after carrying them out.
        self.lost_responses = []
        self.requests, self.problems = [], []
        self.fetches = 0
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """Tests kill the daemon in the middle of its requests."""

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
        return number, sha

    def merge(self, number, at=None):
        """Squashes a pull request into main, and returns the commit."""
        self.clone.reset().git("merge", "--quiet", "--squash", self.pulls[number]["sha"])
        sha = self.clone.push({}, message=f"Merge {number}")
        with self.lock:
            self.pulls[number] |= {
                "merged": sha,
                "state": "closed",
                "merged_at": (at or datetime.now(UTC)).isoformat(),
            }
        return sha

    def statuses(self, sha):
        with self.lock:
            return {context: status for (commit, context), status in self.latest.items() if commit == sha}

    def comments_of(self, number):
        with self.lock:
            return [comment["body"] for comment in self.comments.values() if comment["number"] == number]

    def exchange(self, method, url, token, body):
        path, query = url.path.removeprefix(self.api_prefix), dict(parse_qsl(url.query))
        with self.lock:
            self.requests.append((time.monotonic(), method, path))
            if fault := self.fault(method, path):
                return fault[0], {"message": "injected"}, fault[1]
            status, answer = self.respond(method, path.split("/")[1:], token, body)
            headers = {}
            if isinstance(answer, list):
                page = int(query.get("page", 1))
                if len(answer) > page * PAGE_SIZE:
                    headers = self.next_page(page + 1)
                answer = answer[(page - 1) * PAGE_SIZE : page * PAGE_SIZE]
            if (file := TOOLS / "api" / f"{self.kind}.json").exists():
                described = self.described_prefix + path
                self.problems += Description.load(file).problems(
                    method, described, query, body, status, answer
                )
            if method != "GET" and self.lost_responses:
                return self.lost_responses.pop(), {"message": "injected"}, {}
            return status, answer, headers

    def list_pulls(self):
        return 200, [self.pull(pull) for pull in self.pulls.values() if pull["state"] == "open"]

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

    def __init__(self, directory):
        self._key = rsa.generate_private_key(65537, 2048)
        self.issued = []
        super().__init__(directory)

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
            "merge_commit_sha": pull["merged"],
            "user": {"login": "author"},
            "head": {"ref": pull["branch"], "sha": pull["sha"], "repo": {"id": 2 if pull.get("fork") else 1}},
            "base": {"ref": pull.get("base", "main"), "repo": {"id": 1}},
        }

    def _verify_jwt(self, token):
        signed, signature = token.rsplit(".", 1)
        self._key.public_key().verify(
            base64.urlsafe_b64decode(signature + "=="), signed.encode(), padding.PKCS1v15(), hashes.SHA256()
        )
        claims = json.loads(base64.urlsafe_b64decode(signed.split(".")[1] + "=="))
        assert claims["iss"] == "42"
        assert claims["iat"] <= time.time() < claims["exp"] <= time.time() + 600

    def respond(self, method, path, token, body):
        match method, path:
            case "GET", ["repos", "acme", "infra", "installation"]:
                self._verify_jwt(token)
                return 200, {"id": 7}
            case "POST", ["app", "installations", "7", "access_tokens"]:
                self._verify_jwt(token)
                self.issued.append(body)
                self.tokens.add(issued := f"ghs_installation_{len(self.issued)}")
                return 201, {
                    "token": issued,
                    "expires_at": (datetime.now(UTC) + timedelta(hours=1)).isoformat(),
                }
            case _ if token not in self.tokens:
                return 401, {"message": "Bad credentials"}
        match method, path[3:] if path[:3] == ["repos", "acme", "infra"] else None:
            case "GET", []:
                return 200, {"permissions": {"push": True}}
            case "GET", ["pulls"]:
                return self.list_pulls()
            case "GET", ["pulls", number]:
                return 200, self.pull(self.pulls[int(number)])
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


class GitLab(Stub):
    kind, api_prefix, described_prefix, pull_ref = (
        "gitlab",
        "/api/v4",
        "/api/v4",
        "refs/merge-requests/{}/head",
    )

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
            "squash_commit_sha": pull["merged"],
            "merged_at": pull.get("merged_at"),
            "author": {"username": "author"},
            "source_branch": pull["branch"],
            "target_branch": pull.get("base", "main"),
            "source_project_id": 2 if pull.get("fork") else 1,
            "target_project_id": 1,
        }

    def respond(self, method, path, token, body):
        if token not in self.tokens:
            return 401, {"message": "401 Unauthorized"}
        match method, path[2:] if path[:2] == ["projects", "acme%2Finfra"] else None:
            case "GET", []:
                return 200, {"permissions": {"project_access": {"access_level": 30}}}
            case "GET", ["merge_requests"]:
                return self.list_pulls()
            case "GET", ["merge_requests", number]:
                return 200, self.pull(self.pulls[int(number)])
            case "POST", ["statuses", sha]:
                if body["state"] == "pending" == self.latest.get((sha, body["name"]), [None])[0]:
                    return 400, {"message": "Cannot transition status via :enqueue from :pending"}
                self.latest[sha, body["name"]] = body["state"], body["description"]
                return 201, {"status": body["state"]}
            case "GET", ["merge_requests", number, "notes"]:
                return self.list_comments(number)
            case "POST", ["merge_requests", number, "notes"]:
                return self.put_comment(body, number)
            case "PUT", ["merge_requests", _, "notes", id]:
                return self.put_comment(body, id=id)
        return 404, {"message": "404 Not found"}


class _Handler(BaseHTTPRequestHandler):
    def log_message(self, *arguments):
        pass

    def do_GET(self):
        url = urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        token = self.headers.get("Authorization", "").partition(" ")[2]
        if url.path.startswith("/api/"):
            status, answer, headers = self.server.exchange(
                self.command, url, token, json.loads(body or "null")
            )
            self._send(status, headers | {"Content-Type": "application/json"}, json.dumps(answer).encode())
        elif base64.b64decode(token).decode().partition(":")[2] not in self.server.tokens:
            self._send(401, {"WWW-Authenticate": 'Basic realm="git"'}, b"")
        else:
            self._serve_git(url, body)

    do_POST = do_PUT = do_PATCH = do_GET

    def _serve_git(self, url, body):
        self.server.fetches += url.path.endswith("/info/refs")
        env = {
            "PATH": os.environ["PATH"],
            "GIT_PROJECT_ROOT": self.server.directory,
            "GIT_HTTP_EXPORT_ALL": "1",
            "REQUEST_METHOD": self.command,
            "PATH_INFO": url.path,
            "QUERY_STRING": url.query,
            "CONTENT_TYPE": self.headers.get("Content-Type", ""),
            "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
            "HTTP_CONTENT_ENCODING": self.headers.get("Content-Encoding", ""),
        }
        output = subprocess.run(("git", "http-backend"), input=body, env=env, capture_output=True).stdout
        head, _, content = output.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
        self._send(int(headers.pop("Status", "200")[:3]), headers, content)

    def _send(self, status, headers, content):
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(content)}).items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(content)
