"""The PostgreSQL dump of each data format opens whole. tests/kept/README.md describes the archives."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from harness.daemon import Run
from harness.gitea import Repository
from harness.kept import document, has, log
from harness.people import works
from harness.tools import ENGINES
from harness.util import execute

KEPT = Path(__file__).parent.parent / "kept"


@pytest.fixture
def forge(gitea, tmp_path):
    yield Repository(gitea, "infra", tmp_path / "clone")
    gitea.api("repos/acme/infra", method="DELETE")


@pytest.mark.parametrize("number", [3, 4, 5, 6, pytest.param(7, marks=pytest.mark.core)])
def test_dump_is_whole_and_its_plans_continue(daemon, postgres, forge, number):
    with (KEPT / f"format-{number}-postgres.tar.gz").open("rb") as archive:
        unpack = ("sh", KEPT / "unpack.sh", ENGINES["terraform-1.11"])
        subprocess.run(unpack, stdin=archive, cwd=daemon.directory, check=True)
    # The message of a triggered run loses the name of the upstream workspace, which its readers may not see.
    text = (daemon.directory / "answers.json").read_text()
    answers = json.loads(re.sub(r"(Triggered by the apply of run-\w+) in [\w-]+", r"\1", text))
    url = daemon.server["database_url"] = postgres.database()
    execute(postgres.BIN / "psql", "-v", "ON_ERROR_STOP=1", "-f", daemon.directory / "dump.sql", url)
    bare = daemon.directory / "forge/acme/infra.git"
    execute("git", "push", forge.clone.url, "refs/heads/*:refs/heads/*", cwd=bare)
    forge.open("shrink", "Shrink the server")
    daemon.server["max_requests_per_second"] = 1_000_000
    daemon.token = "token-of-owner"
    daemon.env |= {"http_proxy": forge.gitea.url, "no_proxy": "127.0.0.1"}
    team = (daemon.directory / "team.hcl").read_text().replace("token-of-the-forge", forge.gitea.token)
    daemon.config.write_text(daemon.config_text().split("organization =")[0] + team)
    daemon.serve()

    daemon.cli("vcs", "sync")
    for path, recorded in answers["documents"].items():
        assert has(document(daemon, path), recorded), path
    assert {path: log(daemon, path) for path in answers["logs"]} == answers["logs"]
    assert [works(daemon, answers["tokens"][holder]) for holder in ("ada", "sam")] == [True, False]
    assert "paused (stopped by" in daemon.cli("workspace", "list").stdout
    runs = {part: Run(daemon, id) for part, id in answers["runs"].items()}
    runs["waiting"].confirm().ends("Applied")
    assert daemon.outputs("waiting")["size"] == "large"
    if number >= 5:
        daemon.cli("run", "confirm", runs["approved"].id, "--yes", token="token-of-bob")
        runs["approved"].ends("Applied")
        assert runs["frozen"].show()["label"] == "Confirmed, frozen"
        # The end of the freeze would replace a plan that is more than a day old.
        runs["frozen"].act("override", "frozen", "--reason", "Resolved", "--yes").ends("Applied")
    command = ("signalbox", "doctor", "--deep", "--config", daemon.config)
    assert "all intact" in execute(*command, env=daemon.env, status=None).stdout
