"""A repository with the registry module `vpc/aws`, and a client of the registry protocol."""

import io
import json
import tarfile
import urllib.request
from http.client import HTTPResponse
from pathlib import Path
from urllib.parse import urljoin

from .daemon import Daemon
from .git import Clone
from .util import TIMEOUT_SECONDS, hcl_attributes


class Module(Clone):
    """Declares itself in the daemon's config file."""

    def __init__(self, directory: Path, daemon: Daemon):
        super().__init__(directory, str(directory))
        self.daemon = daemon
        self.address = f"{daemon.url}/api/registry/v1/modules/acme/vpc/aws"
        self._block = ""
        self.declare()

    def declare(self, path: str = "vpc", **settings: object) -> None:
        self.undeclare()
        source = f'source "git" {{\n{hcl_attributes({"url": self.url, "path": path})}}}\n'
        self._block = f'module "vpc/aws" {{\ntag_prefix = "vpc/"\n{hcl_attributes(settings)}{source}}}\n'
        self.daemon.extra_config += self._block

    def undeclare(self) -> None:
        self.daemon.extra_config = self.daemon.extra_config.replace(self._block, "")

    def release(self, version: str, files: dict[str, str] | None = None) -> None:
        """Creates or moves a tag. The module outputs its version."""
        self.commit({"vpc/main.tf": f'output "release" {{ value = "{version}" }}\n'} | (files or {}))
        self.git("tag", "--force", "--message", version, f"vpc/v{version}")

    def synced(self) -> dict[str, dict]:
        """What the CLI lists after a poll, by version."""
        self.daemon.cli("vcs", "sync")
        return {one["version"]: one for one in self.daemon.json("module", "versions", "vpc/aws")["versions"]}

    def offered(self, token: str | None = None) -> list[str]:
        with self._get("versions", token) as response:
            return [one["version"] for one in json.load(response)["modules"][0]["versions"]]

    def location(self, version: str, token: str | None = None) -> str:
        with self._get(f"{version}/download", token) as response:
            return urljoin(response.url, response.headers["X-Terraform-Get"])

    def archive(self, version: str) -> bytes:
        with urllib.request.urlopen(self.location(version), timeout=TIMEOUT_SECONDS) as response:
            return response.read()

    def modes(self, version: str) -> dict[str, int]:
        with tarfile.open(fileobj=io.BytesIO(self.archive(version))) as archive:
            return {entry.name: entry.mode for entry in archive}

    def _get(self, path: str, token: str | None) -> HTTPResponse:
        headers = {"Authorization": f"Bearer {token or self.daemon.token}"}
        request = urllib.request.Request(f"{self.address}/{path}", headers=headers)
        return urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS)
