"""The tutorial works as written, and shows real output and pages."""

import re
import subprocess
from pathlib import Path

import pytest

from harness.browser import Browser
from harness.daemon import Daemon
from harness.guides import DOCS
from harness.util import execute, wait_for

SECRET = r"signalbox_[\w-]{43}|\b[0-9a-f]{64}\b"
CHANGE = r"\bchg-\w{16}\b"
WAITS_FOR_USER = 4


def pattern(example: str) -> str:
    """Matches output with other IDs and secrets, and any text in the place of `…`."""
    escaped = re.escape(example.strip()).replace(r"\ …", "…").replace("\\\n…", "…").replace("…\\\n", "…")
    escaped = re.sub(r"\b(run|chg)\\-\w{16}\b", r"\1-\\w{16}", escaped)
    return re.sub(SECRET, r"\\S+", escaped).replace("…", "(?s:.*?)")


class Reader:
    """Types the commands into one shell, edits the config file, and looks at the web UI."""

    def __init__(self, daemon: Daemon, browser: Browser) -> None:
        self.browser = browser
        self.daemon, self.directory, self.is_serving = daemon, daemon.home, False
        self.env = daemon.env | {"USER": "ada"}
        # For each secret and change in the text, the one that was printed instead.
        self.secrets: dict[str, str] = {}
        self.sh("git config --global user.name Ada; git config --global user.email ada@example.com")

    def own(self, text: str) -> str:
        return re.sub(SECRET, lambda found: self.secrets[found[0]], text)

    def run(self, script: str) -> str:
        options = {"cwd": self.directory, "env": self.env, "stderr": subprocess.STDOUT}
        result = execute("sh", "-ec", script, status=None, **options)
        assert result.returncode in (0, WAITS_FOR_USER), f"{script}\n{result.stdout}"
        return result.stdout

    def sh(self, script: str) -> None:
        self.directory = Path(self.run(f"{script}\npwd").splitlines()[-1])

    def console(self, block: str) -> None:
        for example in re.split(r"(?m)^\$ ", block)[1:]:
            line, expected = example.split("\n", 1)
            if line == "signalbox serve":
                self.daemon.config, self.is_serving = self.directory / "signalbox.hcl", True
                self.daemon.serve()
            elif assignment := re.fullmatch(r"(\w+)=(\S+)", line):
                self.env[assignment[1]] = self.own(assignment[2])
            else:
                output = self.run(re.sub(CHANGE, lambda found: self.secrets[found[0]], line))
                assert re.search(pattern(expected), output), f"{line}\n{output}"
                for kind in (SECRET, CHANGE):
                    self.secrets.update(
                        zip(re.findall(kind, expected), re.findall(kind, output), strict=False)
                    )

    def diff(self, block: str) -> None:
        lines, config = self.own(block).splitlines(), self.directory / "signalbox.hcl"
        before = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("+"))
        after = "".join(f"{line[1:]}\n" for line in lines)
        assert before in config.read_text()
        reloads = self.daemon.log().count(Daemon.RELOADED)
        config.write_text(config.read_text().replace(before, after))
        if self.is_serving:
            wait_for("the reload", lambda: self.daemon.log().count(Daemon.RELOADED) > reloads)

    def rollout(self) -> None:
        self.browser.open(self.run("signalbox open").split()[0])
        self.browser.follow(".top a[href$='/changes']")
        self.browser.follow("#changes a")
        claims = {
            "#tally li:nth-child(1)": "dev-app Applied",
            "#tally li:nth-child(2)": "staging-app Applied",
            "#tally li:nth-child(3)": "prod-app Needs Approval",
            "#next-step": "Waiting for approval by bob. You have approved it.",
            ".group": '"app:1.0" -> "app:1.1"',
        }
        self.browser.picture("rollout.png", claims)

    def approvals(self) -> None:
        self.browser.open(self.run("signalbox open --token $BOB").split()[0])
        self.browser.shows(".who", "bob")
        claims = {
            "#waiting-for-you .state": "Needs Approval",
            "#waiting-for-you": "prod-app",
            "#recently-applied": "Create the app",
        }
        self.browser.picture("approvals.png", claims)


@pytest.mark.pictures
def test_tutorial(daemon, browser):
    text, reader = (DOCS / "getting-started/tutorial.md").read_text(), Reader(daemon, browser)
    steps = r"(?ms)^```(\w+)\n(.*?)^```|\(\.\./images/(\w+)\.png\)"
    for language, block, picture in re.findall(steps, text):
        if picture:
            {"rollout": reader.rollout, "approvals": reader.approvals}[picture]()
        else:
            {"sh": reader.sh, "console": reader.console, "diff": reader.diff}[language](block)
    assert reader.run("signalbox run list").count("Applied") == 6
