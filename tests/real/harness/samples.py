"""Configurations and helpers that the storage and failover tests share."""

from collections.abc import Callable
from pathlib import Path
from random import Random
from urllib.error import HTTPError
from urllib.request import urlopen

from .daemon import Daemon
from .util import TIMEOUT_SECONDS

SIMPLE = {
    "main.tf": """
    variable "text" { default = "first-value-in-the-state" }
    resource "terraform_data" "this" { input = var.text }
    output "text" { value = terraform_data.this.output }
    """
}
FIRST = {"text": "first-value-in-the-state"}


def gated(scratch):
    """Its apply adds a line to `started`, and waits for the file `go`."""
    command = f"cd {scratch}; echo apply >>started; until [ -e go ]; do sleep 0.05; done; echo last line"
    resource = (
        f'resource "terraform_data" "this" {{\nprovisioner "local-exec" {{ command = "{command}" }}\n}}\n'
    )
    return {"main.tf": resource + 'output "done" { value = true }\n'}


def status_of(daemon, *arguments):
    try:
        daemon.api(*arguments)
    except HTTPError as error:
        return error.code
    return 200


def unavailable(request: Callable[..., object], *arguments: object) -> str:
    """Checks that a request gets status 503, and returns the response."""
    try:
        request(*arguments)
    except HTTPError as error:
        if error.code != 503:
            raise
        return error.read().decode()
    raise AssertionError("the request succeeded")


def health_of(daemon: Daemon, probe: str = "healthz") -> tuple[int, str]:
    try:
        with urlopen(f"{daemon.url}/{probe}", timeout=TIMEOUT_SECONDS) as response:
            return response.status, response.read().decode()
    except HTTPError as error:
        return error.code, error.read().decode()


def large_configuration() -> dict[str, str]:
    """Enough files for a revision and a checkout. Each apply of `app` copies what it sees to `var.copy`."""
    main = """
variable "copy" {}
resource "terraform_data" "copy" {
  triggers_replace = timestamp()
  input            = length(fileset("../data", "**"))
  provisioner "local-exec" {
    command = "rm -rf $TO; mkdir -p $TO/app; cp -r ../data $TO; cp main.tf $TO/app"
    environment = { TO = var.copy }
  }
}
"""
    data = {
        f"data/{number // 50}/{number}.txt": Random(number).randbytes(500).hex() for number in range(1000)
    }
    return {"app/main.tf": main} | data


def seen_by_apply(copy: Path) -> dict[str, str]:
    return {str(path.relative_to(copy)): path.read_text() for path in copy.rglob("*") if path.is_file()}
