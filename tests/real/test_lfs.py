"""Git LFS content in git sources, with the real git-lfs and Gitea."""

import hashlib
import json
import os
import shutil
import threading
from collections.abc import Iterator
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from harness.agent import Machine
from harness.daemon import Daemon, Run
from harness.git import Clone
from harness.gitea import PASSWORD, Gitea, Repository
from harness.tools import TOOLS
from harness.util import execute, hcl_attributes, wait_for
from harness.workflow import connect, run_of, watch

MAIN = 'output "files" { value = { for name in fileset(".", "**/*.bin") : name => file(name) } }\n'
TRACKED = {".gitattributes": "*.bin filter=lfs -text\n"}


@pytest.fixture(scope="module", autouse=True)
def git_lfs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Puts git-lfs on the PATH, and returns its directory."""
    directory = tmp_path_factory.mktemp("bin")
    (directory / "git-lfs").symlink_to(TOOLS / "git-lfs/bin/git-lfs")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", str(directory), prepend=os.pathsep)
        yield directory


class LfsServer(ThreadingHTTPServer):
    """Serves `content` for every object, once `released` is set."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), LfsHandler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.content = b"content"
        self.endless = False
        self.requests: list[str] = []
        self.released = threading.Event()
        self.released.set()


class LfsHandler(BaseHTTPRequestHandler):
    server: LfsServer

    def do_POST(self) -> None:
        objects = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["objects"]
        actions = {"actions": {"download": {"href": self.server.url}}}
        self.respond(json.dumps({"objects": [found | actions for found in objects]}).encode())

    def do_GET(self) -> None:
        self.respond(self.server.content)
        with suppress(OSError):
            while self.server.endless:
                self.wfile.write(bytes(4096))

    def respond(self, body: bytes) -> None:
        self.server.requests.append(self.command)
        self.server.released.wait()
        with suppress(OSError):
            self.send_response(200)
            self.send_header("Content-Type", "application/vnd.git-lfs+json")
            self.end_headers()
            self.wfile.write(body)


@pytest.fixture
def server() -> Iterator[LfsServer]:
    with LfsServer() as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.released.set()
        server.shutdown()


def pointer(content: bytes, size: int | None = None) -> str:
    oid = hashlib.sha256(content).hexdigest()
    return f"version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize {size or len(content)}\n"


def with_lfs(clone: Clone) -> Clone:
    clone.git("lfs", "install", "--local")
    clone.git("config", "lfs.url", f"{clone.url}/info/lfs")
    clone.git("config", "lfs.allowincompletepush", "true")
    return clone


def declare(daemon: Daemon, name: str, url: object, **settings: object) -> None:
    source = hcl_attributes({"url": url, "ref": "main"})
    daemon.workspace(name, blocks=f'source "git" {{\n{source}}}\n', **settings)


def test_direct_fetch(daemon: Daemon, gitea: Gitea, server: LfsServer, tmp_path: Path) -> None:
    inner = with_lfs(Repository(gitea, "inner", tmp_path / "outer/inner").clone)
    inner.push(TRACKED | {"c.bin": "inner", ".lfsconfig": f"[lfs]\nurl = {server.url}\n"})
    outer = with_lfs(Repository(gitea, "outer", tmp_path / "outer").clone)
    contents = {"a.bin": "same", "-b, [ü].bin": "same"}
    files = {
        "main.tf": MAIN,
        "unused.iso": pointer(b"missing", 1 << 40),
        ".terraformignore": "*.iso\n",
        ".lfsconfig": f"[lfs]\nurl = {server.url}\nfetchexclude = *\n",
        ".gitmodules": '[submodule "inner"]\npath = inner\nurl = ../inner.git\n',
    }
    outer.push(TRACKED | contents | files)
    assert outer.git("show", "HEAD:a.bin") == pointer(b"same").strip()
    execute("git", "lfs", "install", "--skip-repo", env=daemon.env, cwd=daemon.home)
    execute("git", "config", "--global", "lfs.fetchexclude", "*", env=daemon.env, cwd=daemon.home)
    declare(daemon, "local", outer.url)
    declare(daemon, "remote", outer.url, agent_pool="private")
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.start()
        machine.replace("agent")
        for name in ("local", "remote"):
            log = daemon.apply(name).log()
            assert daemon.outputs(name)["files"] == contents | {"inner/c.bin": "inner"}
            assert "Git LFS: " in log
            assert PASSWORD not in log
    assert server.requests == []

    outer.push({"lost.bin": pointer(b"never pushed")})
    log = daemon.run("local").expect("Plan Errored").log()
    assert "lost.bin is stored in Git LFS, but git-lfs could not download it" in log
    assert PASSWORD not in log


def test_pushes_and_pull_requests(daemon: Daemon, gitea: Gitea, tmp_path: Path) -> None:
    repository = Repository(gitea, "watched", tmp_path / "clone")
    clone = with_lfs(repository.clone)
    clone.push(TRACKED | {"envs/app/main.tf": MAIN})
    head = clone.push({"envs/app/b.bin": "proposed"}, "feature")
    watch(daemon, "app", repository.url, auto_apply=True)
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    daemon.start()
    daemon.cli("vcs", "sync")

    run_of(daemon, "app", clone.reset().push({"envs/app/a.bin": "pushed"})).expect("Applied")
    assert daemon.outputs("app")["files"] == {"a.bin": "pushed"}
    repository.open("feature")
    plan = run_of(daemon, "app", head).expect("Planned and Finished").plan_json()
    assert plan["output_changes"]["files"]["after"] == {"a.bin": "pushed", "b.bin": "proposed"}


@pytest.mark.slow
def test_local_repository(daemon: Daemon, git_lfs: Path, tmp_path: Path) -> None:
    clone = Clone(tmp_path / "clone", None)
    clone.git("lfs", "install", "--local")
    clone.commit(TRACKED | {"main.tf": MAIN, "a.bin": "local"})
    declare(daemon, "app", clone.directory)
    daemon.start()
    daemon.apply("app")
    assert daemon.outputs("app")["files"] == {"a.bin": "local"}

    daemon.env["PATH"] = daemon.env["PATH"].removeprefix(f"{git_lfs}{os.pathsep}")
    if not shutil.which("git-lfs", path=daemon.env["PATH"]):
        daemon.restart()
        assert "there is no `git-lfs` on the PATH" in daemon.run("app").expect("Plan Errored").show()["error"]


def test_objects_are_downloaded_once_and_fail_only_their_users(
    daemon: Daemon, server: LfsServer, tmp_path: Path
) -> None:
    clone = Clone(tmp_path / "clone", None)
    server.content = b"video" * 300_000
    settings = {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": "lfs.url", "GIT_CONFIG_VALUE_0": server.url}
    for name in ("one", "two"):
        declare(daemon, name, clone.directory, environment=settings, working_directory=name)
    clone.commit({"one/main.tf": MAIN, "two/main.tf": MAIN, "assets/video.mp4": pointer(server.content)})
    daemon.start()
    daemon.run("one").expect("Needs Confirmation")
    wait_for("the checkout to return", lambda: any(daemon.data_dir.glob("checkouts/*")))
    assert server.requests
    server.requests.clear()
    clone.commit({"assets/huge.iso": pointer(b"", 1 << 40)})
    log = daemon.run("two").expect("Needs Confirmation").log()
    assert "Git LFS: 1 file reused" in log
    assert "such as assets/huge.iso" in log
    assert server.requests == []


def test_faulty_server(daemon: Daemon, server: LfsServer, tmp_path: Path) -> None:
    clone = Clone(tmp_path / "clone", None)
    settings = {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": "lfs.url", "GIT_CONFIG_VALUE_0": server.url}
    declare(daemon, "app", clone.directory, environment=settings)
    daemon.start()

    def error(content: str) -> str:
        clone.commit({"main.tf": MAIN, "a.bin": content})
        return daemon.run("app").expect("Plan Errored").show()["error"]

    assert "max_configuration_size" in error(pointer(server.content, 1 << 40))
    assert server.requests == []
    assert "could not download" in error(pointer(b"altered"))
    assert "does not match its pointer" in error(pointer(server.content, 3))
    server.endless = True
    assert "more than the pointers declare" in error(pointer(server.content))
    server.endless = False

    def stalled_run() -> Run:
        server.requests.clear()
        return daemon.run("app", "--auto-apply").wait_until("the download", lambda: server.requests)

    server.released.clear()
    stalled_run().act("cancel").expect("Canceled")
    run = stalled_run()
    daemon.kill()
    server.released.set()
    daemon.start()
    run.expect("Applied")
    assert daemon.outputs("app")["files"] == {"a.bin": "content"}
    wait_for(
        "downloads to be removed", lambda: not any("lfs" in names for _, names, _ in os.walk(daemon.data_dir))
    )
