"""Reads what `answers.json` of an archive in tests/kept records."""

import json
import urllib.request
from typing import Any

from .daemon import Daemon
from .util import TIMEOUT_SECONDS

# In `team.hcl`, stands for the server of `external.tfstate`.
BACKEND_PROXY = "http://proxy-of-the-backend.test"


def document(daemon: Daemon, path: str) -> Any:
    """The answer to /api/`path`. The audit log has a document on each line."""
    request = urllib.request.Request(f"{daemon.url}/api/{path}")
    request.add_header("Authorization", f"Bearer {daemon.token}")
    with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
        return [json.loads(line) for line in response] if path.endswith("audit-log") else json.load(response)


def log(daemon: Daemon, path: str) -> str:
    """The log of the plan or apply at /api/`path`."""
    url = document(daemon, path)["data"]["attributes"]["log-read-url"]
    with urllib.request.urlopen(url, timeout=TIMEOUT_SECONDS) as response:
        return str(response.read().decode())


def has(found: Any, recorded: Any) -> bool:
    """Whether `found` has every recorded member and element. It may have more."""
    if isinstance(found, dict) and isinstance(recorded, dict):
        return all(has(found.get(name), one) for name, one in recorded.items())
    if isinstance(found, list) and isinstance(recorded, list):
        return all(any(has(other, one) for other in found) for one in recorded)
    return bool(found == recorded)
