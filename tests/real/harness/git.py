"""A user's clone of a repository, and git's HTTP backend."""

import os
import subprocess
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from urllib.parse import urlsplit

from .util import execute, write_files


class Clone:
    def __init__(self, directory, url, object_format: str = "sha1", user: str = "test"):
        self.directory = write_files(directory, {})
        self.url, self.user = url, user
        self.git("init", "--quiet", "--initial-branch=main", f"--object-format={object_format}")

    def git(self, *arguments):
        env = {"PATH": os.environ["PATH"], "GIT_TERMINAL_PROMPT": "0"}
        identity = ("-c", f"user.name={self.user.title()}", "-c", f"user.email={self.user}@example.com")
        return execute("git", *identity, *arguments, cwd=self.directory, env=env).stdout.strip()

    def commit(self, files, message="Change the configuration"):
        write_files(self.directory, files)
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message", message)
        return self.git("rev-parse", "HEAD")

    def push(self, files, branch="main", message="Change the configuration"):
        """Commits, force-pushes to a branch or a full ref, and returns the hash."""
        sha = self.commit(files, message)
        ref = branch if branch.startswith("refs/") else f"refs/heads/{branch}"
        self.git("push", "--quiet", "--force", self.url, f"HEAD:{ref}")
        return sha

    def reset(self, branch="main"):
        """Continues from the remote's branch."""
        self.git("fetch", "--quiet", self.url, branch)
        self.git("reset", "--quiet", "--hard", "FETCH_HEAD")
        return self


def local_repository(directory: Path) -> Clone:
    """Creates a repository without a forge, and returns a clone."""
    execute("git", "init", "--quiet", "--bare", "--initial-branch=main", directory / "infra.git")
    return Clone(directory / "clone", str(directory / "infra.git"))


def http_backend(
    root: Path, request: BaseHTTPRequestHandler, body: bytes
) -> tuple[int, dict[str, str], bytes]:
    """The status, headers and content of the response, for the repositories under `root`."""
    url = urlsplit(request.path)
    env = {
        "PATH": os.environ["PATH"],
        "GIT_PROJECT_ROOT": str(root),
        "GIT_HTTP_EXPORT_ALL": "1",
        "REQUEST_METHOD": request.command,
        "PATH_INFO": url.path,
        "QUERY_STRING": url.query,
        "CONTENT_TYPE": request.headers.get("Content-Type", ""),
        "GIT_PROTOCOL": request.headers.get("Git-Protocol", ""),
        "HTTP_CONTENT_ENCODING": request.headers.get("Content-Encoding", ""),
    }
    output = subprocess.run(("git", "http-backend"), input=body, env=env, capture_output=True).stdout
    head, _, content = output.partition(b"\r\n\r\n")
    headers = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
    return int(headers.pop("Status", "200")[:3]), headers, content
