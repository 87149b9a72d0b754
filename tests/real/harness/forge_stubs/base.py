"""What both stand-ins share: the repository, pull requests, comments, pagination and injected faults."""

import base64
import hashlib
import json
import re
import threading
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Literal, NamedTuple
from urllib.parse import SplitResult, parse_qsl, urlsplit

from ..api_description import Description
from ..git import Clone, http_backend
from ..tools import TOOLS
from ..util import execute

SECRET = "secret-of-the-webhook"
TOKEN = "token-of-the-connection"
PROJECT, FORK = 1, 2
# The ID of each login. `web-flow` commits what users do in the web interface of github.com.
ACCOUNTS = {"author": 11, "maintainer": 12, "outsider": 13, "web-flow": 14, "bot": 15, "reviewer": 16}
# In place of a login: the forge itself as a committer, with its no-reply address and no account.
SERVER = "the server"

type Document = dict[str, Any]
type Files = dict[str, str]
type Headers = dict[str, object]
type MergeMethod = Literal["merge", "squash", "rebase"]
# A status and a JSON document.
type Answer = tuple[int, object]
type Response = tuple[int, object, Headers]


class Signature(NamedTuple):
    """The logins on a commit."""

    author: str
    committer: str
    is_merge: bool = False


class Stub(ThreadingHTTPServer):
    """Every exchange is checked against `TOOLS/api/KIND.json`, if that description is installed."""

    kind: str
    api_prefix: str
    described_prefix: str
    pull_ref: str
    # The repository's API path by name, and by ID.
    root: str
    root_by_id: str

    def __init__(self, directory: Path, object_format: str = "sha1"):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.directory = directory
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.clone_url = f"{self.url}/acme/infra.git"
        self.bare = directory / "acme/infra.git"
        self.clone = self.add_repository("infra", object_format)
        self.lock = threading.RLock()
        self.tokens = {TOKEN}
        # When `TOKEN` stops working.
        self.token_expires_at: datetime | None = None
        self.pulls: dict[int, Document] = {}
        self.comments: dict[int, Document] = {}
        # (commit, context) -> (state, description)
        self.latest: dict[tuple[str, str], tuple[str, str]] = {}
        # Called with the method and path. It may return a status, headers and a message or a whole document
        # to send instead.
        self.fault: Callable[[str, str], Any] = lambda method, path: None
        # Statuses with which to answer the next writes after carrying them out.
        self.lost_responses: list[int] = []
        # The time, method and path of each API request.
        self.requests: list[tuple[float, str, str]] = []
        # The method, path and status of each API request and each authenticated git request.
        self.answered: list[tuple[str, str, int]] = []
        self.problems: list[str] = []
        self.fetches = 0
        self.page_size = 2
        self.has_full_comment_pages = False
        # API requests that were not answered with 304.
        self.charged = 0
        self.is_renamed = self.is_read_only = False
        # "public", "internal" or "private". With `None`, the repository's document does not say.
        self.visibility: str | None = "private"
        # How far the clock is ahead in `Date` headers, and in the times of pushes, reviews and merges.
        self.skew = timedelta()
        # A status and a text with which git requests are refused.
        self.git_fault: tuple[int, str] | None = None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, request: object, client_address: object) -> None:
        """Tests kill the daemon in the middle of its requests."""

    def add_repository(self, name: str, object_format: str = "sha1") -> Clone:
        """Creates `acme/NAME`, and returns a clone."""
        bare = self.directory / f"acme/{name}.git"
        options = ("--quiet", "--bare", "--initial-branch=main", f"--object-format={object_format}")
        execute("git", "init", *options, bare)
        return Clone(self.directory / f"clone-{name}", str(bare), object_format)

    def git(self, *arguments: str) -> list[str]:
        """The words that git prints in the served repository."""
        return execute("git", "--git-dir", self.bare, *arguments).stdout.split()

    def connection(self, **settings: object) -> Document:
        return {"kind": self.kind, "url": self.url, "token": TOKEN, "webhook_secret": SECRET} | settings

    # What users do.

    def open(self, branch: str, files: Files, base: str = "main", **fields: object) -> tuple[int, str]:
        """Pushes a branch on top of `base`, and opens a pull request for it or replaces the open one."""
        with self.lock:
            same = (number for number, pull in self.pulls.items() if pull["branch"] == branch)
            number = next(same, len(self.pulls) + 1)
            sha = self.clone.reset(base).commit(files)
            defaults = {"title": branch, "draft": False, "merged": None, "state": "open"}
            self.pulls[number] = defaults | fields | {"number": number, "branch": branch, "base": base}
            self._publish(number, sha)
        return number, sha

    def push(self, number: int, files: Files) -> str:
        """Adds a commit to a pull request, and returns its new head."""
        return self._publish(number, self.clone.reset(self.pulls[number]["branch"]).commit(files))

    def update_branch(self, number: int) -> str:
        """Merges a pull request's target into its branch, and returns its new head."""
        pull = self.pulls[number]
        self.clone.reset(pull["base"]).git("reset", "--quiet", "--hard", pull["sha"])
        self.clone.git("merge", "--quiet", "--no-ff", "--no-edit", "FETCH_HEAD")
        return self._publish(number, self.clone.git("rev-parse", "HEAD"))

    def _publish(self, number: int, sha: str) -> str:
        refs = (f"refs/heads/{self.pulls[number]['branch']}", self.pull_ref.format(number))
        with self.lock:
            self.clone.git("push", "--quiet", "--force", self.clone.url, *(f"{sha}:{ref}" for ref in refs))
            self.pulls[number]["sha"] = sha
            self.pulls[number].setdefault("versions", []).append((sha, self.now()))
            self.pushed(number)
        return sha

    def merge(
        self, number: int, at: datetime | None = None, method: MergeMethod = "squash", **fields: object
    ) -> str:
        """Merges a pull request into its target, and returns the target's new tip."""
        with self.lock:
            pull = self.pulls[number]
            before = self.clone.reset(pull["base"]).git("rev-parse", "HEAD")
            self._combine(number, method)
            self._land([number], before, method, at)
            pull |= fields
            return pull["merged"]

    def _combine(self, number: int, method: MergeMethod) -> None:
        """Adds a pull request's changes to the clone's head.

        GitHub: "About pull request merges". GitLab: "Merge methods" and "Squash and merge".
        """
        head = self.pulls[number]["sha"]
        if method == "rebase":
            onto = self.clone.git("rev-parse", "HEAD")
            self.clone.git("reset", "--quiet", "--hard", head)
            # GitHub always creates new commits. GitLab does if the branch is behind its target.
            self.clone.git("-c", "committer.name=Forge", "rebase", "--quiet", "--force-rebase", onto)
        else:
            how = ("--squash",) if method == "squash" else ("--no-ff", "--no-commit")
            self.clone.git("merge", "--quiet", *how, head)
            self.clone.commit({}, f"Merge {number}")

    def _land(self, numbers: list[int], before: str, method: MergeMethod, at: datetime | None) -> None:
        """Pushes the clone's head as the merge of these pull requests into the first one's target."""
        target = self.pulls[numbers[0]]["base"]
        landed = self.clone.git("rev-list", f"{before}..HEAD").split()
        self.clone.git("push", "--quiet", self.clone.url, f"HEAD:refs/heads/{target}")
        for number in numbers:
            self.pulls[number] |= {
                "merged": landed[0],
                "landed": landed,
                "method": method,
                "state": "closed",
                "merged_at": (at or self.now()).isoformat(),
            }
            # Pull requests on top of a merged one take over its target. GitHub: "About branches", under
            # "Working with branches". GitLab: "Merge requests", under "Update merge requests when target
            # branch merges".
            for other in self.pulls.values():
                if other["state"] == "open" and other["base"] == self.pulls[number]["branch"]:
                    other["base"] = target
        for other in self.pulls.values():
            if (other["state"], other["branch"], source_project(other)) == ("open", target, PROJECT):
                self._publish(other["number"], landed[0])

    def comment(self, number: int, login: str, body: str, **fields: object) -> int:
        """Writes a comment, and returns its ID. A `number` without a pull request is that of an issue."""
        with self.lock:
            id, now = max(self.comments, default=0) + 1, datetime.now(UTC)
            times = {"created_at": now, "updated_at": now, "listed_at": now, "edited_by": None}
            self.comments[id] = {"number": number, "login": login, "body": body} | times | fields
            return id

    def edit(self, id: int, login: str, body: str) -> None:
        """Edits a comment, which keeps its author.

        GitHub: "Managing disruptive comments". GitLab: `NotePolicy`.
        """
        with self.lock:
            at = max(datetime.now(UTC), self.comments[id]["created_at"] + timedelta(milliseconds=1))
            self.comments[id] |= {"body": body, "updated_at": at, "edited_by": login}

    def review(self, number: int, login: str, state: str = "APPROVED", **fields: object) -> Document:
        """Reviews a pull request's head, with one of GitHub's states. Returns the review, for later edits."""
        with self.lock:
            pull = self.pulls[number]
            review = {"login": login, "state": state, "sha": pull["sha"], "at": self.now()} | fields
            pull.setdefault("reviews", []).append(review)
            return review

    def now(self) -> datetime:
        return datetime.now(UTC) + self.skew

    # What tests observe.

    def statuses(self, sha: str) -> dict[str, tuple[str, str]]:
        with self.lock:
            return {context: status for (commit, context), status in self.latest.items() if commit == sha}

    def comments_of(self, number: int) -> list[str]:
        with self.lock:
            return [comment["body"] for comment in self.comments.values() if comment["number"] == number]

    def writes(self) -> list[tuple[float, str]]:
        """The time and path of each attempt to write a status or comment."""
        with self.lock:
            return [(at, path) for at, method, path in self.requests if is_write(method, path)]

    # What each forge defines.

    def respond(
        self, method: str, path: list[str], query: dict[str, str], token: str, body: Document
    ) -> Answer:
        raise NotImplementedError

    def pull(self, pull: Document) -> Document:
        raise NotImplementedError

    def redirect(self, method: str, target: str) -> Response:
        raise NotImplementedError

    def next_page(self, page: int) -> Headers:
        raise NotImplementedError

    def delivery(self, event: str = "", secret: str = SECRET) -> tuple[bytes, dict[str, str]]:
        """The body and headers of a webhook, by default that of a push."""
        raise NotImplementedError

    def pushed(self, number: int) -> None:
        """Called when a pull request gets a new head."""

    def token_headers(self, token: str) -> Headers:
        return {}

    def can_fetch(self, token: str, repository: str) -> bool:
        return True

    # Serving requests.

    def accepts(self, token: str) -> bool:
        has_expired = self.token_expires_at is not None and self.token_expires_at <= datetime.now(UTC)
        return token in self.tokens and not (token == TOKEN and has_expired)

    def exchange(self, method: str, url: SplitResult, token: str, body: Any, etag: str | None) -> Response:
        path = url.path.removeprefix(self.api_prefix)
        with self.lock:
            self.requests.append((time.monotonic(), method, path))
            status, answer, headers = self._answer(method, path, url.query, token, body)
            # RFC 9110, section 13.1.2. GitHub: "Best practices for using the REST API", under "Use
            # conditional requests if appropriate", which also says that a 304 costs no quota.
            if (method, status) == ("GET", 200):
                headers["ETag"] = f'W/"{hashlib.sha256(json.dumps([token, answer]).encode()).hexdigest()}"'
                if etag == headers["ETag"]:
                    # With small pages, only the headers can show that a page is full.
                    status, answer, headers = 304, None, headers if self.page_size < 100 else {"ETag": etag}
            self.charged += status != 304
            self.answered.append((method, path, status))
            return status, answer, headers | self.token_headers(token)

    def _answer(self, method: str, path: str, query_text: str, token: str, body: Any) -> Response:
        if fault := self.fault(method, path):
            status, headers, message = (*fault, "injected")[:3]
            return status, message if isinstance(message, dict) else {"message": message}, headers
        if self.is_renamed and path.startswith(self.root):
            target = f"{self.url}{self.api_prefix}{path.replace(self.root, self.root_by_id)}?{query_text}"
            return self.redirect(method, target.rstrip("?"))
        path, query = re.sub(f"^{self.root_by_id}", self.root, path), dict(parse_qsl(query_text))
        status, answer = self.respond(method, path.split("/")[1:], query, token, body)
        headers = {}
        if isinstance(answer, list):
            page, size = int(query.get("page", 1)), self.page_size
            # Both forges allow at most 100. Other lists have small pages, so that tests need few items.
            if path.endswith(("/commits", "/pipelines")) or (
                self.has_full_comment_pages and is_comment_poll(path)
            ):
                size = min(int(query.get("per_page", 20)), 100)
            if len(answer) > page * size:
                headers = self.next_page(page + 1)
            answer = answer[(page - 1) * size : page * size]
        if (file := TOOLS / "api" / f"{self.kind}.json").exists() and path != "/api/graphql":
            described = self.described_prefix + path
            self.problems += Description.load(file).problems(method, described, query, body, status, answer)
        if is_write(method, path) and self.lost_responses:
            return self.lost_responses.pop(), {"message": "injected"}, {}
        return status, answer, headers

    def list_pulls(self) -> Answer:
        return 200, [self.pull(pull) for pull in self.pulls.values() if pull["state"] == "open"]

    def signatures(self, number: int | str) -> list[Signature]:
        """Who made each commit of a pull request: its field `commits`, or else its opener."""
        pull = self.pulls[int(number)]
        return [Signature(*one) for one in pull.get("commits", [(opener(pull), opener(pull))])]

    def pulls_with(self, sha: str) -> Answer:
        found = (one for one in self.pulls.values() if sha in (one["sha"], *one.get("landed", [])))
        return 200, [self.pull(one) for one in found]

    def list_comments(self, number: str) -> Answer:
        return 200, [
            {"id": id, "body": one["body"]}
            for id, one in self.comments.items()
            if one["number"] == int(number)
        ]

    def add_comment(self, number: str, body: Document) -> Answer:
        return 201, {"id": self.comment(int(number), "bot", body["body"]), "body": body["body"]}

    def edit_comment(self, id: str, body: Document) -> Answer:
        if int(id) not in self.comments:
            return 404, {"message": "Not Found"}
        self.edit(int(id), "bot", body["body"])
        return 200, {"id": int(id), "body": body["body"]}


def is_write(method: str, path: str) -> bool:
    """Requests for a token and GraphQL queries use POST too."""
    return method != "GET" and not path.startswith(("/app/", "/api/graphql"))


def is_comment_poll(path: str) -> bool:
    return path.endswith(("/issues/comments", "infra/events"))


def opener(pull: Document) -> str:
    return pull.get("author", "author")


def account(key: str, login: str) -> Document | None:
    """`None` for a commit's address that belongs to no account."""
    return {key: login, "id": ACCOUNTS[login]} if login in ACCOUNTS else None


def source_project(pull: Document) -> int:
    return FORK if pull.get("fork") else PROJECT


class _Handler(BaseHTTPRequestHandler):
    server: Stub

    def log_message(self, *arguments: object) -> None:
        pass

    def date_time_string(self, timestamp: float | None = None) -> str:
        return super().date_time_string(self.server.now().timestamp())

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        token = self.headers.get("Authorization", "").partition(" ")[2]
        if url.path.startswith("/api/"):
            status, answer, headers = self.server.exchange(
                self.command, url, token, json.loads(body or "null"), self.headers.get("If-None-Match")
            )
            content = b"" if status == 304 else json.dumps(answer).encode()
            self._send(status, headers | {"Content-Type": "application/json"}, content)
        # Git sends the token as the password of basic authentication (gitprotocol-http, "Authentication").
        elif not self.server.accepts(password := base64.b64decode(token).decode().partition(":")[2]):
            self._send(401, {"WWW-Authenticate": 'Basic realm="git"'}, b"")
        elif fault := self.server.git_fault:
            self._send(fault[0], {"Content-Type": "text/plain"}, fault[1].encode())
        elif not self.server.can_fetch(password, url.path.split("/")[2].removesuffix(".git")):
            self._send(404, {"Content-Type": "text/plain"}, b"Repository not found.")
        else:
            self._serve_git(url, body)

    do_POST = do_PUT = do_PATCH = do_GET

    def _serve_git(self, url: SplitResult, body: bytes) -> None:
        self.server.fetches += url.path.endswith("/info/refs")
        status, headers, content = http_backend(self.server.directory, self, body)
        self.server.answered.append((self.command, url.path, status))
        self._send(status, dict(headers), content)

    def _send(self, status: int, headers: Headers, content: bytes) -> None:
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(content)}).items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(content)
