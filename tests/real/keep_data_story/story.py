"""What the chapters share."""

import io
import json
import tarfile
import urllib.request
from dataclasses import dataclass, field
from typing import Any

from harness.daemon import Daemon, Run
from harness.gitea import Repository
from harness.http_backend import HttpBackend
from harness.people import user_block
from harness.servers import Postgres
from harness.workflow import connect, run_of

# The tests' forge listens on any port, so the daemon reaches it as its proxy.
FORGE = "http://forge.test"
SOURCE = f'source "git" {{\nurl = "{FORGE}/acme/infra.git"\nref = "main"\n}}\n'
WATCHED = SOURCE + "vcs {\npush = true\npull_requests {}\n}\n"
OPS = {"ops": "write"}
DATABASE = 'resource "terraform_data" "db" {}\n'


def root(size: str, more: str = "") -> str:
    return (
        f'variable "size" {{ default = "{size}" }}\n'
        'variable "password" {\n  default   = ""\n  sensitive = true\n}\n'
        'resource "terraform_data" "server" { input = var.size }\n'
        'output "size" { value = terraform_data.server.output }\n'
        'output "password" {\n  value     = var.password\n  sensitive = true\n}\n' + more
    )


def provisioned(command: str) -> str:
    return f'resource "terraform_data" "job" {{\nprovisioner "local-exec" {{ command = "{command}" }}\n}}\n'


@dataclass
class Story:
    daemon: Daemon
    repository: Repository
    backend: HttpBackend
    postgres: Postgres | None
    # The IDs of runs, by their part.
    runs: dict[str, str] = field(default_factory=dict)
    # The IDs of those that are left unfinished.
    unfinished: set[str] = field(default_factory=set)
    # The secrets of API tokens, by their holder.
    tokens: dict[str, str] = field(default_factory=dict)
    # The heads of the open pull requests, by their branch.
    proposals: dict[str, str] = field(default_factory=dict)
    # Further paths below /api/ whose facts are recorded.
    lists: list[str] = field(default_factory=list)

    def configure(self, *users: str) -> None:
        """Declares the forge, and these users as the team `ops`."""
        daemon = self.daemon
        daemon.extra_config = "".join(user_block(user, f"token-of-{user}") for user in users)
        daemon.extra_config += f'team "ops" {{ members = {json.dumps(users)} }}\n'
        connect(daemon, {"kind": "gitea", "url": FORGE, "token": self.repository.gitea.token})

    def declare(self, name: str, blocks: str = WATCHED, **settings: object) -> None:
        self.daemon.workspace(name, blocks=blocks, **{"working_directory": name, "access": OPS} | settings)

    def introduce(self, roots: dict[str, str]) -> None:
        """Pushes the code of workspaces that were just declared, and loads them. This starts no run."""
        files = {f"{name}/main.tf": text for name, text in roots.items()}
        self.repository.clone.reset().push(files, message=f"Add {', '.join(roots)}")
        self.sync()
        self.daemon.reload()
        self.sync()

    def add(self, *names: str, more: str = "") -> None:
        """Adds and applies workspaces that watch the branch."""
        for name in names:
            self.declare(name)
        self.introduce(dict.fromkeys(names, root("small", more)))
        self.apply(*names)

    def apply(self, *names: str) -> None:
        started = [self.daemon.run(name, "--auto-apply") for name in names]
        for run in started:
            run.ends("Applied")

    def sync(self) -> None:
        self.daemon.cli("vcs", "sync")

    def push(self, name: str, text: str) -> Run:
        commit = self.repository.clone.reset().push({f"{name}/main.tf": text}, message=f"Change {name}")
        self.sync()
        return run_of(self.daemon, name, commit)

    def start_as(self, user: str, name: str, *options: str) -> Run:
        started = self.daemon.cli("--json", "run", "start", name, *options, token=f"token-of-{user}")
        return Run(self.daemon, json.loads(started.stdout)["id"])

    def leave(self, part: str, run: Run) -> None:
        """Notes a run that stays unfinished."""
        self.runs[part] = run.id
        self.unfinished.add(run.id)

    def workspace_id(self, name: str) -> str:
        return str(self.daemon.api(f"organizations/acme/workspaces/{name}")["data"]["id"])

    def upload(self, name: str, files: dict[str, str]) -> str:
        """Returns the ID of the new configuration version."""
        body = {"data": {"attributes": {"auto-queue-runs": False}}}
        path = f"workspaces/{self.workspace_id(name)}/configuration-versions"
        version = self.daemon.api(path, body)["data"]
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w:gz") as archive:
            for file, text in files.items():
                entry = tarfile.TarInfo(file)
                entry.size = len(text.encode())
                archive.addfile(entry, io.BytesIO(text.encode()))
        request = urllib.request.Request(version["attributes"]["upload-url"], packed.getvalue(), method="PUT")
        urllib.request.urlopen(request).close()
        return str(version["id"])

    def queue(self, name: str, configuration: str | None = None, **attributes: Any) -> Run:
        """Queues a run through the API, without auto-apply."""
        related = {"workspace": {"data": {"type": "workspaces", "id": self.workspace_id(name)}}}
        if configuration:
            version = {"type": "configuration-versions", "id": configuration}
            related["configuration-version"] = {"data": version}
        body = {"type": "runs", "attributes": {"auto-apply": False} | attributes, "relationships": related}
        return Run(self.daemon, self.daemon.api("runs", {"data": body})["data"]["id"])

    def sql(self, query: str) -> str:
        """One line for each row, with `|` between its columns."""
        if self.postgres:
            return str(self.postgres.sql(query, self.daemon.server["database_url"]))
        return self.daemon.sqlite(query).strip()


def confirm(run: Run) -> Run:
    return run.expect("Needs Confirmation").confirm().ends("Applied")
