"""Every consumer of a run's readiness gives the same answer."""

import signal
import subprocess
import urllib.request

from harness.daemon import Run
from harness.git import Clone
from harness.samples import gated
from harness.util import execute, wait_for
from harness.workflow import runs

DATA = {
    "main.tf": 'variable "text" { default = "" }\nresource "terraform_data" "this" { input = var.text }\n'
}
CONFLICT = 'workspace "copy" { renamed_from = "held" }\n'


def codes(run):
    return [reason["code"] for reason in run.show().get("wait_reasons", [])]


def in_background(daemon, *arguments):
    env = daemon.env | {"SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_TOKEN": daemon.token}
    pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    return subprocess.Popen(["signalbox", *arguments], env=env, text=True, **pipes)


def read_until(process, text):
    seen = ""
    for line in process.stdout:
        seen += line
        if text in line:
            return seen
    raise AssertionError(f"no {text!r} in:\n{seen}")


def test_a_workspace_name_selects_its_unfinished_run(daemon):
    daemon.workspace("app", DATA)
    daemon.start()
    daemon.apply("app")
    daemon.cli("workspace", "lock", "app")
    pending = daemon.run("app", "--var", "text=new")
    assert daemon.json("workspace", "list")["workspaces"][0]["current_run"]["id"] == pending.id
    with in_background(daemon, "logs", "-f", "app") as logs:
        assert pending.id in read_until(logs, "signalbox workspace unlock app")
        daemon.cli("run", "discard", "app")
        assert logs.wait() != 0
    pending.expect("Discarded")


def test_a_held_workspace_delays_nothing_else(daemon):
    for name in ("held", "other"):
        daemon.workspace(name, DATA, blocks="drift_detection {}\n")
    daemon.start()
    daemon.apply("held")
    daemon.apply("other")
    daemon.extra_config = CONFLICT
    daemon.restart()
    with in_background(daemon, "drift", "check", "held") as check:
        assert daemon.json("drift", "check", "other")["status"] == "clean"
        check.send_signal(signal.SIGTERM)


def test_going_first_stops_nothing_if_the_run_cannot_start(daemon):
    daemon.workspace("held", DATA)
    daemon.start()
    daemon.apply("held")
    waiting = daemon.run("held", "--var", "text=first").expect("Needs Confirmation")
    pending = daemon.run("held", "--var", "text=second")
    daemon.extra_config = CONFLICT
    daemon.restart()
    assert codes(pending) == ["config-conflict", "earlier-run-needs-user"]
    refused = daemon.cli("run", "override", pending.id, "earlier-run-needs-user", "--reason", "x", status=1)
    assert "config file conflict" in refused.stderr
    waiting.expect("Needs Confirmation")


def test_following_a_change_reports_low_disk_space(daemon):
    daemon.workspace("app-a", DATA)
    daemon.workspace("app-b", DATA)
    daemon.server["min_free_space"] = "1000TiB"
    daemon.start()
    with in_background(daemon, "run", "start", "app-*", "--follow") as follow:
        read_until(follow, "to free space in the data directory")
        follow.send_signal(signal.SIGTERM)
    assert "and needs 1000 TiB" in daemon.cli("change", "show", "latest").stdout


def test_bulk_confirmation_skips_a_rejected_upload(daemon, tmp_path):
    daemon.workspace("app-a", auto_apply=True)
    daemon.workspace("app-b", DATA)
    daemon.start()
    (tmp_path / "main.tf").write_text(DATA["main.tf"])
    execute("tar", "czf", "upload.tgz", "main.tf", cwd=tmp_path)
    workspace = daemon.api("organizations/acme/workspaces/app-a")["data"]["id"]
    body = {"data": {"type": "configuration-versions", "attributes": {"auto-queue-runs": False}}}
    url = daemon.api(f"workspaces/{workspace}/configuration-versions", body)["data"]["attributes"][
        "upload-url"
    ]
    urllib.request.urlopen(
        urllib.request.Request(url, (tmp_path / "upload.tgz").read_bytes(), method="PUT")
    ).close()
    daemon.run("app-a", "--auto-apply=false").expect("Needs Confirmation").act("discard")

    daemon.cli("run", "start", "app-*", "--follow", status=None)
    assert "has accepted the uploaded configuration" in daemon.cli("change", "show", "latest").stdout
    daemon.cli("change", "confirm", daemon.latest(), "--yes", "--follow", status=None)
    assert [runs(daemon, name)[-1]["status"] for name in ("app-a", "app-b")] == ["planned", "applied"]
    assert codes(Run(daemon, runs(daemon, "app-a")[-1]["id"])) == ["upload-not-accepted"]


def test_a_fetched_run_without_a_slot_is_queued(daemon, scratch, tmp_path):
    execute("git", "init", "--quiet", "--bare", "--initial-branch=main", tmp_path / "infra.git")
    clone = Clone(tmp_path / "clone", str(tmp_path / "infra.git"))
    clone.push(DATA)
    daemon.server["max_concurrent_runs"] = 1
    daemon.workspace("app", blocks=f'source "git" {{ url = "{clone.url}" }}\n')
    daemon.workspace("busy", gated(scratch))
    daemon.start()
    daemon.run("busy", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    run = daemon.run("app")
    wait_for("the fetch to end", lambda: run.status() == "planning" and codes(run) == ["slot"])
    shown = daemon.cli("run", "show", run.id).stdout
    assert "Queued: next in line for a slot" in shown
    assert "running" not in shown
    (scratch / "go").touch()
    run.expect("Needs Confirmation")
