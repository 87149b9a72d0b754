"""The examples in the manual."""

import re
import shlex
import textwrap
from pathlib import Path

from .daemon import Daemon

DOCS = Path(__file__).parent.parent / "docs"


def blocks(page: str, language: str) -> list[str]:
    found = re.findall(rf"(?s)```{language}\n(.*?) *```", (DOCS / page).read_text())
    return [textwrap.dedent(text) for text in found]


def follow(page: str, daemon: Daemon, directory: Path, server: str) -> None:
    """Runs a guide that starts with `init`, and checks its output. `server` is added to that block."""
    daemon.token = ""
    for example in "".join(blocks(page, "console")).split("$ signalbox ")[1:]:
        line, expected = example.split("\n", 1)
        command = shlex.split(line)
        if command == ["serve"]:
            config = (directory / "signalbox.hcl").read_text()
            daemon.config.write_text(config.replace("server {", f"server {{\n{server}"))
            daemon.serve()
            daemon.token = daemon.json("login-config")["token"]
            continue
        if command[0] == "init":
            command += ["--data-dir", str(daemon.data_dir), "--listen", daemon.host]
        output = daemon.cli(*command, cwd=directory).stdout
        for part in expected.split("…\n"):
            assert part in output, output
