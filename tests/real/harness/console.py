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


def suggested_override(text: str, reason: str, *codes: str) -> list[str]:
    """The overrides that the text suggests for these codes, as one command with the reason filled in."""
    found = [suggested(text, rf"run override \S+ {code} --reason TEXT") for code in codes]
    (run,) = {command[2] for command in found}
    return ["run", "override", run, *codes, "--reason", reason]


class Console:
    """Runs commands, and keeps their output as a terminal shows it. `user` is from `Daemon.user`."""

    def __init__(self, daemon: Daemon, user: str | None = None) -> None:
        self.daemon, self.user = daemon, user
        self.transcript = ""
        # The exit status of the last command.
        self.status = 0

    def __call__(self, *arguments: str, status: int | tuple[int, ...] = 0) -> str:
        result = self.daemon.cli(*arguments, token=self.user, status=None, stderr=subprocess.STDOUT)
        self.note(f"{self.user or ''}$ signalbox {shlex.join(arguments)}\n{result.stdout}")
        self.status = result.returncode
        expected = status if isinstance(status, tuple) else (status,)
        assert result.returncode in expected, f"{arguments} exited with {result.returncode}\n{result.stdout}"
        return result.stdout

    def note(self, text: str) -> None:
        self.transcript += f"{text}\n"
        print(text)
