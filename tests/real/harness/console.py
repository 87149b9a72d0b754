"""A user's terminal, for tests that follow the commands that Signalbox suggests."""

import re
import shlex
import subprocess

from .daemon import Daemon


def suggested(text: str, command: str) -> list[str]:
    """The arguments of the first `signalbox COMMAND …` that the text suggests."""
    found = re.search(rf"signalbox ({command}(?: [^\s`]+)*)", text)
    assert found, f"`signalbox {command}` is not suggested in:\n{text}"
    return shlex.split(found[1])


class Console:
    """Runs commands, and keeps their output as a terminal shows it."""

    def __init__(self, daemon: Daemon) -> None:
        self.daemon = daemon
        self.transcript = ""
        # The exit status of the last command.
        self.status = 0

    def __call__(self, *arguments: str, status: int | tuple[int, ...] = 0) -> str:
        result = self.daemon.cli(*arguments, status=None, stderr=subprocess.STDOUT)
        self.note(f"$ signalbox {shlex.join(arguments)}\n{result.stdout}")
        self.status = result.returncode
        expected = status if isinstance(status, tuple) else (status,)
        assert result.returncode in expected, f"{arguments} exited with {result.returncode}\n{result.stdout}"
        return result.stdout

    def note(self, text: str) -> None:
        self.transcript += f"{text}\n"
        print(text)
