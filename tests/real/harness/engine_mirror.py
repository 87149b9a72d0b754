"""A mirror of Terraform's releases."""

import functools
import hashlib
import json
import threading
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

from .registry import Keys
from .releases import OWN
from .util import write_files


@contextmanager
def engine_mirror(directory: Path, keys: Keys, releases: dict[str, Path]) -> Iterator[dict[str, str]]:
    """Yields the environment variables that select it. Each release is a script that starts an engine."""
    index = {"name": "terraform", "versions": {version: {} for version in releases}}
    write_files(directory, {"index.json": json.dumps(index), "key.asc": keys.public_key["ascii_armor"]})
    for version, engine in releases.items():
        release = write_files(directory / version, {})
        archive = release / f"terraform_{version}_{OWN}.zip"
        with zipfile.ZipFile(archive, "w") as content:
            content.writestr("terraform", f'#!/bin/sh\nexec {engine} "$@"\n')
        sums = f"{hashlib.sha256(archive.read_bytes()).hexdigest()}  {archive.name}\n"
        (release / f"terraform_{version}_SHA256SUMS").write_text(sums)
        (release / f"terraform_{version}_SHA256SUMS.sig").write_bytes(keys.sign(sums))
    handler = functools.partial(SimpleHTTPRequestHandler, directory=directory)
    with HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        yield {"SIGNALBOX_TERRAFORM_MIRROR": url, "SIGNALBOX_TERRAFORM_KEY": str(directory / "key.asc")}
        server.shutdown()
