"""A user who copies the manual's commands into a terminal."""

import contextlib
import os
import pty
import re
import select
import subprocess
from collections import deque
from pathlib import Path

from .daemon import Daemon
from .manual import to_run
from .util import TIMEOUT_SECONDS, execute

PROMPT = re.compile(rb'(?:Type |")(yes|override)(?: to confirm|" [^\n]*"no" discards [\w ]+): $')
OUTSIDE = re.compile(r"\w\.(com|io|org|net)\b")


def in_terminal(command: list[str], **options) -> tuple[int, str]:
    """The exit status and the screen of a command whose prompts are all accepted."""
    keyboard, terminal = pty.openpty()
    process = subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal, **options)
    os.close(terminal)
    screen = b""
    # Reading fails once the command has closed its terminal.
    with os.fdopen(keyboard, "r+b", buffering=0) as keys, contextlib.suppress(OSError):
        while True:
            assert select.select([keys], [], [], TIMEOUT_SECONDS)[0], f"{command} hangs:\n{screen.decode()}"
            screen += keys.read(65536)
            if prompt := PROMPT.search(screen):
                keys.write(prompt[1] + b"\n")
    return process.wait(TIMEOUT_SECONDS), screen.decode().replace("\r\n", "\n")


class Reader:
    """Runs the commands of some pages in order, so one that is added to a page runs too."""

    def __init__(self, daemon: Daemon, pages: tuple[str, ...]) -> None:
        self.pending = deque(command for page in pages for command in to_run(page))
        self.directory: Path = daemon.directory
        self.env = {"SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_TOKEN": daemon.token, "TERM": "dumb"}
        # What the reader puts in the place of the manual's placeholders, IDs and paths, which are patterns.
        self.own: dict[str, object] = {r"https://signalbox\.example\.com": daemon.url}
        self._daemon = daemon

    def take(self) -> str:
        """The next command, with the reader's own values."""
        command = self.pending.popleft()
        for pattern, value in self.own.items():
            command = re.sub(pattern, str(value), command)
        assert not OUTSIDE.search(command), f"give it a server of the test, or exempt it: {command}"
        return command

    def follow(self, until: str, status: int = 0, stdin: str | None = None) -> str:
        """Runs commands up to the first that contains `until`, and returns what that one prints.

        The others must succeed. With `stdin`, the last one has no terminal.
        """
        assert any(until in command for command in self.pending), f"no command is left with {until!r}"
        while until not in self.pending[0]:
            self._run(self.take(), 0, None)
        return self._run(self.take(), status, stdin)

    def _run(self, command: str, expected: int, stdin: str | None) -> str:
        shell = ["bash", "-eo", "pipefail", "-c", command]
        options = {"cwd": self.directory, "env": self._daemon.env | self.env}
        if stdin is None:
            status, output = in_terminal(shell, **options)
        else:
            result = execute(*shell, status=None, stdin=stdin, stderr=subprocess.STDOUT, **options)
            status, output = result.returncode, result.stdout
        print(f"$ {command}\n{output}")
        assert status == expected, f"{command} exited with {status}"
        return output
