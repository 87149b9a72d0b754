"""Helpers for processes, files and HCL."""

import itertools
import json
import os
import subprocess
import textwrap
import time
from pathlib import Path

TIMEOUT_SECONDS = int(os.environ.get("SIGNALBOX_TEST_TIMEOUT") or 600)

_ports = itertools.count(20000)


def unused_port():
    """A port below the ephemeral range. Nothing else in the network namespace can take it."""
    return next(_ports)


def wait_for(description, condition):
    """Polls until `condition` returns a true value, and returns that value."""
    began = time.monotonic()
    # Polls slow the work that they wait for, so tests back off. Benchmarks need the precision.
    shortest, longest = (0.1, 0.75) if "PYTEST_CURRENT_TEST" in os.environ else (0.05, 0.05)
    while not (value := condition()):
        waited = time.monotonic() - began
        assert waited < TIMEOUT_SECONDS, f"timed out waiting for {description}"
        time.sleep(min(max(waited / 4, shortest), longest))
    return value


def execute(*command, status=0, stdin="", **options):
    """Runs a command and checks its exit status, unless `status` is None."""
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | options
    result = subprocess.run(command, input=stdin, text=True, timeout=TIMEOUT_SECONDS, **options)
    assert status in (None, result.returncode), (
        f"{' '.join(map(str, command))} exited with {result.returncode}\n{result.stdout}{result.stderr}"
    )
    return result


def write_files(directory, files):
    """Writes `{relative path: text}` under `directory`, and returns the directory."""
    directory.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        path = directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(textwrap.dedent(text))
    return directory


def hcl_attributes(attributes):
    """Renders a dict as HCL attributes. JSON values are valid HCL expressions."""
    return "".join(f"  {name} = {json.dumps(value, default=str)}\n" for name, value in attributes.items())


def project_volume(directory: Path, files: dict[str, str]) -> Path:
    """Writes or updates a directory as the kubelet does with a Secret."""
    version = write_files(directory / f"..{time.monotonic_ns()}", files)
    (directory / "..new").symlink_to(version.name)
    (directory / "..new").replace(directory / "..data")
    for name in files:
        if not (directory / name).is_symlink():
            (directory / name).symlink_to(f"..data/{name}")
    return directory
