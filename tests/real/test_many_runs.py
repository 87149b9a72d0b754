"""Retrying, stopping and confirming many runs with one command."""

import pytest

from harness.console import Console, suggested
from harness.git import local_repository
from harness.pages import page
from harness.workflow import monorepo, nth_run, root, run_of, runs, watch

NAMES = ("a", "b", "c")
CHECKED = """
variable "size" {}
resource "terraform_data" "server" {
  input = var.size
  lifecycle {
    precondition {
      condition     = var.size != "" && fileexists("%s")
      error_message = "The credential has expired."
    }
  }
}
"""


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def credential(scratch):
    (scratch / "credential").touch()
    return scratch / "credential"


@pytest.fixture
def push(daemon, tmp_path, credential):
    daemon.server["vcs_poll_interval"] = "1h"
    clone = local_repository(tmp_path)
    clone.push(monorepo(*NAMES) | {"modules/app/main.tf": CHECKED % credential})
    for name in NAMES:
        watch(daemon, name, clone.url, "push = true", depends_on=["a"] if name == "c" else [])
    daemon.start()
    daemon.cli("vcs", "sync")
    for name in NAMES:
        daemon.apply(name)

    def push(size, *names):
        commit = clone.push({f"envs/{name}/main.tf": root(size) for name in names})
        daemon.cli("vcs", "sync")
        return [run_of(daemon, name, commit) for name in names]

    return push


def test_a_change_recovers_from_an_expired_credential(daemon, signalbox, push, credential):
    credential.unlink()
    *_, held = push("large", *NAMES)
    shown = signalbox("change", "show", "latest", "--follow", status=1)
    assert "2 workspaces have the same error\n  a, b\n" in shown
    assert shown.count("Resource precondition failed") == 1
    assert "Retry 2 runs" in page(daemon, "changes/failed")
    credential.touch()

    signalbox(*suggested(shown, "change retry"), "--follow", status=4)
    assert "no failed or stopped run" in signalbox("change", "retry", "latest", status=1)
    signalbox("change", "confirm", daemon.latest(), "--yes", "--follow")

    held.expect("Needs Confirmation")
    signalbox("change", "confirm", daemon.latest(), "--yes")
    assert "3 Applied" in signalbox("change", "show", "latest", "--follow")


def test_waiting_and_failed_span_changes(daemon, signalbox, push, credential):
    credential.unlink()
    failed = [*push("large", "a"), *push("large", "b")]
    for run in failed:
        run.ends("Plan Errored")
    credential.touch()
    assert "2 workspaces have a failed run" in signalbox("run", "retry", "failed", status=1)

    assert "a and b: retried" in signalbox("change", "retry", "failed", "--follow", status=4)
    assert "no workspace has a failed run" in signalbox("change", "show", "failed")
    shown = signalbox("change", "show", "waiting")
    assert "2 workspaces update module.app.terraform_data.server" in shown
    signalbox(*suggested(shown, "change confirm"), "--follow")

    for run in failed:
        assert "1 Applied" in signalbox("change", "show", run.show()["change"])
    [last] = push("huge", "c")
    assert last.expect("Needs Confirmation").id in signalbox("run", "show", "waiting")


def test_a_retry_never_rolls_back_a_later_fix(daemon, signalbox, push, credential):
    credential.unlink()
    [failed] = push("large", "b")
    failed.ends("Plan Errored")
    credential.touch()
    [fix] = push("huge", "b")
    fix.expect("Needs Confirmation").confirm().ends("Applied")

    shown = signalbox("change", "retry", failed.show()["change"], status=1)

    assert f"b: not retried: the later run {fix.id} has taken its place" in shown
    assert len(runs(daemon, "b")) == 3


def test_a_run_that_never_got_its_code_can_be_retried(daemon, signalbox):
    source = daemon.workspace("app", {"main.tf": 'resource "terraform_data" "a" {}\n'})
    daemon.start()
    moved = source.rename(source.with_name("elsewhere"))
    signalbox("run", "start", "*", "--follow", status=1)
    signalbox("run", "retry", "failed", "--follow", status=1)
    moved.rename(source)

    assert "1 Needs Confirmation" in signalbox("change", "retry", "latest", "--follow", status=4)


def test_cancel_stops_an_apply_and_the_runs_behind_it(daemon, signalbox, scratch):
    slow = f'provisioner "local-exec" {{ command = "touch {scratch}/started; sleep 600" }}'
    daemon.workspace("first", {"main.tf": f'resource "terraform_data" "a" {{\n{slow}\n}}\n'})
    daemon.workspace(
        "second", {"main.tf": 'resource "terraform_data" "a" {}\n'}, depends_on=["first"], auto_apply=True
    )
    daemon.start()
    signalbox("run", "start", "*", "--auto-apply")
    nth_run(daemon, "first", 1).wait_until("the apply", (scratch / "started").exists)
    assert "Cancel 2 runs" in page(daemon, f"changes/{daemon.json('change', 'show', 'latest')['id']}")

    shown = signalbox("change", "cancel", "latest", "--yes")

    assert "first: cancel requested" in shown
    assert "second: stopped" in shown
    nth_run(daemon, "first", 1).ends("Canceled")
    assert (
        "planning-at" not in nth_run(daemon, "second", 1).ends("Discarded").attributes()["status-timestamps"]
    )
    assert daemon.json("workspace", "show", "second")["auto_apply_pause"]["by"] == "owner"
    assert "there is no run to stop" in signalbox("change", "cancel", "latest", "--yes", status=1)


def test_a_stopped_change_is_resumed_with_its_own_commit(daemon, signalbox, push):
    first, pending = push("large", "a", "c")
    first.expect("Needs Confirmation")
    signalbox("change", "cancel", "latest", "--yes")
    change = pending.ends("Discarded").show()["change"]
    [later] = push("huge", "c")
    later.act("discard")

    assert "a and c: retried" in signalbox("change", "retry", change, "--follow", status=4)
    signalbox("change", "confirm", change, "--yes", "--follow", "--include", "a")

    retry = nth_run(daemon, "c", 4).expect("Needs Confirmation")
    assert '"small" -> "large"' in retry.text()
    assert "newer-commit" in retry.codes()


def test_a_retry_does_not_replace_a_resource_twice(daemon, signalbox, tmp_path):
    works = tmp_path / "works"
    works.touch()
    check = f'provisioner "local-exec" {{ command = "test -e {works}" }}'
    flaky = f'resource "terraform_data" "app" {{\ndepends_on = [terraform_data.db]\n{check}\n}}\n'
    daemon.workspace("app", {"main.tf": 'resource "terraform_data" "db" {}\n' + flaky})
    daemon.start()
    daemon.apply("app")
    works.unlink()
    replaces = ("--replace", "terraform_data.db", "--replace", "terraform_data.app")
    failed = daemon.run("app", "--auto-apply", *replaces).ends("Apply Errored")

    signalbox("run", "retry", failed.id)

    nth_run(daemon, "app", 3).expect("Needs Confirmation")
    assert runs(daemon, "app")[-1]["replace-addrs"] == ["terraform_data.app"]
