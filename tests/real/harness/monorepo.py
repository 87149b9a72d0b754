"""Generated repositories with the shape of `ministryofjustice/cloud-platform-environments`, and their server.

A root's files depend only on its number, so a larger repository contains all roots of a smaller one.
"""

import os
import subprocess
import threading
from collections.abc import Iterable, Iterator
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from random import Random

from .git import http_backend
from .util import execute, unused_port

type Files = Iterable[tuple[str, str]]

# The roots of the small repository. They call the same module versions, so one run warms a cache for all.
SMALL = 16
MODULE_VERSIONS, MODULES_PER_ROOT = 53, 4
MODULES = ("ecr", "rds", "s3-bucket", "sqs", "irsa", "secrets", "redis", "service-account")
MANIFESTS = ("00-namespace", "01-rbac", "02-limitrange", "03-resourcequota", "04-networkpolicy")
SETTINGS = ("variables", "alerts", "dns", "ingress", "tags")
ENVIRONMENTS = ("dev", "staging", "preprod", "prod")
VOCABULARY = """
    access account alert api application audit backup booking bucket business capacity case certificate claim
    cluster contact court credential data database delivery deployment document domain engine event family
    gateway identity image index ingress instance legal limit maintenance message metric monitoring network
    notification owner payment platform policy portal queue record region replica report request retention
    role rotation schedule search secret service session storage subnet support team token topic traffic
    unit upgrade user version visit volume window worker
"""
WORDS = VOCABULARY.split()


def root_name(number: int) -> str:
    application, environment = divmod(number, len(ENVIRONMENTS))
    return "-".join([*Random(application).sample(WORDS, 2), str(application), ENVIRONMENTS[environment]])


def root_path(number: int) -> str:
    return f"namespaces/live/{root_name(number)}/resources"


def module_versions(number: int) -> list[int]:
    """The module versions that a root calls."""
    first, stride = max(number - SMALL + 1, 0), MODULE_VERSIONS // MODULES_PER_ROOT
    return [(first + call * stride) % MODULE_VERSIONS for call in range(MODULES_PER_ROOT)]


def _module_and_tag(version: int) -> tuple[str, str]:
    release, module = divmod(version, len(MODULES))
    return MODULES[module], f"{release + 1}.0.0"


@cache
def _phrases() -> list[tuple[str, str]]:
    """Identifiers with descriptions. Drawing from these is much faster than composing each text."""
    random = Random(0)
    return [
        ("_".join(random.sample(WORDS, 2)), " ".join(random.choices(WORDS, k=random.randint(4, 14))))
        for _ in range(20_000)
    ]


def _variables(random: Random, prefix: str) -> str:
    return "".join(
        f'variable "{prefix}_{key}_{index}" {{\n  description = "The {text}"\n  type        = string\n'
        f'  default     = "{key}-{random.getrandbits(24):x}"\n}}\n\n'
        for index, (key, text) in enumerate(random.choices(_phrases(), k=random.randint(2, 12)))
    )


def _manifest(random: Random, kind: str, namespace: str) -> str:
    header = f"apiVersion: v1\nkind: {kind}\nmetadata:\n  namespace: {namespace}\n  annotations:\n"
    return header + "".join(
        f'    platform.example.com/{key}-{index}: "{text}"\n'
        for index, (key, text) in enumerate(random.choices(_phrases(), k=random.randint(3, 20)))
    )


def _main(number: int, revision: int) -> tuple[str, str]:
    resource = f'resource "terraform_data" "release" {{\n  input = "{root_name(number)}-{revision}"\n}}\n\n'
    return f"{root_path(number)}/main.tf", resource + _variables(Random(f"main {number}"), "main")


def _root(number: int, server_url: str) -> Iterator[tuple[str, str]]:
    random, name, path = Random(f"root {number}"), root_name(number), root_path(number)
    for stem in MANIFESTS:
        yield f"namespaces/live/{name}/{stem}.yaml", _manifest(random, stem[3:].title(), name)
    yield _main(number, revision=0)
    for stem in SETTINGS:
        yield f"{path}/{stem}.tf", _variables(random, stem)
    for module, tag in map(_module_and_tag, module_versions(number)):
        label = f"{module}_{tag}".replace(".", "_")
        source = f"git::{server_url}/modules/{module}.git?ref={tag}"
        call = f'module "{label}" {{\n  source = "{source}"\n  name   = "{name}"\n}}\n\n'
        yield f"{path}/{label}.tf", call + _variables(random, label)


def _module(version: int) -> Iterator[tuple[str, str]]:
    random, (module, tag) = Random(f"module {version}"), _module_and_tag(version)
    yield "main.tf", f'resource "terraform_data" "this" {{\n  input = "${{var.name}}-{module}-{tag}"\n}}\n'
    yield "variables.tf", 'variable "name" {}\n\n' + _variables(random, "option")
    yield "outputs.tf", 'output "id" {\n  value = terraform_data.this.id\n}\n'
    yield "examples/main.tf", _variables(random, "example")
    yield "README.md", "".join(f"- `{key}`: {text}\n" for key, text in random.choices(_phrases(), k=40))


class GitServer(ThreadingHTTPServer):
    """Serves repositories without authentication, starting with those of the modules."""

    request_queue_size = 128

    def __init__(self, directory: Path) -> None:
        super().__init__(("127.0.0.1", unused_port()), _Handler)
        self.directory = directory
        self.url = f"http://127.0.0.1:{self.server_port}"
        self._lock, self._module_downloads = threading.Lock(), 0
        repositories = {module: Repository(self, f"modules/{module}") for module in MODULES}
        for version in range(MODULE_VERSIONS):
            module, tag = _module_and_tag(version)
            repositories[module].commit(_module(version), tag)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def count_module_download(self) -> None:
        with self._lock:
            self._module_downloads += 1

    def take_module_downloads(self) -> int:
        """The responses with a module's objects since the last call. Listings of refs do not count."""
        with self._lock:
            count, self._module_downloads = self._module_downloads, 0
        return count

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class _Handler(BaseHTTPRequestHandler):
    server: GitServer
    # The start of a pack, on the data channel of git's side-band protocol.
    PACK = b"\x01PACK"

    def log_message(self, format: str, *arguments: object) -> None:
        pass

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, headers, content = http_backend(self.server.directory, self, body)
        if self.path.startswith("/modules/") and self.PACK in content:
            self.server.count_module_download()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": str(len(content))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    do_POST = do_GET


class Repository:
    """A bare repository on the server, with the branch `main`."""

    def __init__(self, server: GitServer, name: str) -> None:
        self.url = f"{server.url}/{name}.git"
        self.commits = 0
        self._git = ("git", f"--git-dir={server.directory}/{name}.git")
        execute("git", "init", "--bare", "--initial-branch=main", server.directory / f"{name}.git")

    def commit(self, files: Files, tag: str | None = None) -> list[int]:
        """Adds or replaces ASCII files, and returns their sizes."""
        sizes = []
        command = (*self._git, "fast-import", "--quiet")
        with subprocess.Popen(command, stdin=subprocess.PIPE, encoding="ascii") as git:
            assert git.stdin
            committer = f"Test <test@example.com> {1_700_000_000 + self.commits} +0000"
            git.stdin.write(f"commit refs/heads/main\nmark :1\ncommitter {committer}\ndata 6\nUpdate\n")
            if self.commits:
                git.stdin.write("from refs/heads/main^0\n")
            for path, text in files:
                git.stdin.write(f"M 100644 inline {path}\ndata {len(text)}\n{text}\n")
                sizes.append(len(text))
            if tag:
                git.stdin.write(f"reset refs/tags/{tag}\nfrom :1\n")
        assert git.returncode == 0, f"git fast-import exited with {git.returncode}"
        self.commits += 1
        return sizes

    def check_out(self, directory: Path) -> Path:
        """Creates or updates a copy of the files, without `.git`."""
        directory.mkdir(parents=True, exist_ok=True)
        env = os.environ | {"GIT_INDEX_FILE": f"{directory}.index", "GIT_WORK_TREE": str(directory)}
        execute(*self._git, "read-tree", "--reset", "-u", "main", env=env)
        return directory


class Monorepo(Repository):
    """Each root has five manifests, and a directory `resources` with ten Terraform files."""

    def __init__(self, server: GitServer, roots: int) -> None:
        super().__init__(server, f"environments-{roots}")
        self.roots = roots
        self.file_sizes = self.commit(file for number in range(roots) for file in _root(number, server.url))

    def change(self, numbers: Iterable[int]) -> None:
        """Commits a change of one line in each of these roots."""
        self.commit(_main(number, revision=self.commits) for number in numbers)
