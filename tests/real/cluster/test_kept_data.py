"""The PostgreSQL dump of each data format opens whole. tests/kept/README.md describes the archives."""

import json
import re
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from harness.daemon import Run
from harness.gitea import Repository
from harness.http_backend import HttpBackend
from harness.kept import BACKEND_PROXY, document, has, log
from harness.people import works
from harness.tools import ENGINES
from harness.util import execute

KEPT = Path(__file__).parent.parent / "kept"
# What is stored about a run, among the members of its `signalbox` attribute.
RESULTS = ("state", "refresh-used", "plan-counts", "has-failed-hook")
LOCATION = ("state-kept-by", "state-location")
PAUSED = "auto-apply-paused"
# The codes of format 8's waiting plans, where the upgrade to pauses changes them.
CODES_SINCE_PAUSES = {
    "rejected": ["auto-apply-off", PAUSED],
    "undecided": ["destroys-everything", PAUSED],
    "doubting": ["was-withheld"],
}


@pytest.fixture
def forge(gitea, tmp_path):
    yield Repository(gitea, "infra", tmp_path / "clone")
    gitea.api("repos/acme/infra", method="DELETE")


@pytest.fixture
def backend():
    with closing(HttpBackend()) as backend:
        yield backend


@pytest.mark.parametrize("number", [3, 4, 5, 6, 7, pytest.param(8, marks=pytest.mark.core)])
def test_dump_is_whole_and_its_plans_continue(daemon, postgres, forge, backend, number):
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
    for pull in json.loads((daemon.directory / "pulls.json").read_text()):
        if pull["state"] == "open":
            forge.open(pull["head"]["ref"], pull["title"])
    daemon.server["max_requests_per_second"] = 1_000_000
    daemon.token = "token-of-owner"
    daemon.env |= {"http_proxy": forge.gitea.url, "no_proxy": "127.0.0.1"}
    team = (daemon.directory / "team.hcl").read_text().replace("token-of-the-forge", forge.gitea.token)
    team = team.replace(BACKEND_PROXY, backend.url)
    daemon.config.write_text(daemon.config_text().split("organization =")[0] + team)
    daemon.serve()

    daemon.cli("vcs", "sync")
    for path, recorded in answers["documents"].items():
        assert has(document(daemon, path), recorded), path
    assert {path: log(daemon, path) for path in answers["logs"]} == answers["logs"]
    assert [works(daemon, answers["tokens"][holder]) for holder in ("ada", "sam")] == [True, False]
    assert "paused by owner" in daemon.cli("workspace", "list").stdout
    runs = {part: Run(daemon, id) for part, id in answers["runs"].items()}
    if number >= 8:
        backend.states["external"] = json.loads((daemon.directory / "external.tfstate").read_text())
        assert_records(daemon, with_pauses(answers))
        continue_with_records(daemon, runs)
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


def stored_part(path, answer):
    """The members of a document of `whole` that no release may change."""
    if path.endswith("/applies"):
        return answer["applies"]
    if path.endswith("/status"):
        return [[flag[name] for name in ("code", "by", "at", "run")] for flag in answer["flags"]]
    if path.startswith("v2/workspaces/"):
        return [answer["data"]["attributes"]["signalbox"].get(name) for name in LOCATION]
    if path.startswith("v2/runs/"):
        attributes = answer["data"]["attributes"]
        own = attributes["signalbox"]
        codes = [reason["code"] for reason in own.get("wait-reasons", [])]
        return [attributes["refresh"], codes, bool(own["error"]), *(own.get(name) for name in RESULTS)]
    return None


def with_pauses(answers):
    """Format 8's answers, with each flag as a reason."""
    for answer in (answer for path, answer in answers["whole"].items() if path.endswith("/status")):
        for flag in answer["flags"]:
            flag.update(code=PAUSED, by="signalbox" if flag["code"] == "partial-change" else flag["by"])
        # The flag of a destroy was stored, but not shown.
        if answer["currency"] == "destroyed":
            ended = answers["whole"][f"v2/runs/{answer['run']}"]["data"]["attributes"]["status-timestamps"]
            answer["flags"] = [
                {"code": PAUSED, "by": "owner", "at": ended["applied-at"], "run": answer["run"]}
            ]
    for part, codes in CODES_SINCE_PAUSES.items():
        own = answers["whole"][f"v2/runs/{answers['runs'][part]}"]["data"]["attributes"]["signalbox"]
        own["wait-reasons"] = [{"code": code} for code in codes]
    return answers


def assert_records(daemon, answers):
    differences = []
    for path, recorded in answers["whole"].items():
        expected = stored_part(path, recorded)
        if expected is None:
            continue
        found = stored_part(path, document(daemon, path))
        # A release may add members to an apply.
        is_same = has(found, expected) if path.endswith("/applies") else found == expected
        if not is_same:
            differences.append(f"{path} was\n{expected}\nand is\n{found}")
    assert not differences, "\n".join(differences)


def continue_with_records(daemon, runs):
    assert "which workspace claimant also manages" in runs["claimed"].text()
    assert runs["doubting"].status() == "planned"
    assert "needs-approval" not in runs["endorsed"].codes()
    assert [review["user"] for review in runs["reviewed"].show()["origin"]["reviewers"]] == ["rex"]
    assert runs["unrefreshed"].confirm().ends("Applied").show()["refresh_used"] == "skipped"
    # The team's values are outputs, and the backend has the only copy of the state.
    for name in ("payments", "external"):
        daemon.run(name).ends("No Changes")
    daemon.run("restored", "--auto-apply", "--replace", "terraform_data.server").waits_for(PAUSED)
