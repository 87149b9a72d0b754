"""Upgrades from formats 3 to 6. .ci/tests/upgrade builds those releases, and names this file."""

from pathlib import Path

import pytest

from harness.daemon import Daemon, Run
from harness.samples import FIRST, SIMPLE, gated
from harness.util import wait_for


@pytest.fixture(params=["format-3", "format-4", "format-5", "format-6"])
def old(request):
    """The directory of an earlier release's binary."""
    directory = Path.home().parent / request.param
    assert (directory / "signalbox").exists()
    return directory


def use_old(old, *accounts):
    for account in accounts:
        account.env["PATH"] = f"{old}:{account.env['PATH']}"


def use_new(old, account):
    account.env["PATH"] = account.env["PATH"].removeprefix(f"{old}:")


def start_runs(daemon, scratch):
    """Returns a finished run, a waiting plan and a running apply."""
    finished = daemon.apply("app")
    waiting = daemon.run("app", "--var", "text=second").expect("Needs Confirmation")
    applying = daemon.run("slow", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    return finished, waiting, applying


def finish_runs(daemon, scratch, finished, waiting, applying):
    assert "Apply complete" in finished.log()
    assert daemon.outputs("app") == FIRST
    (scratch / "go").touch()
    assert "last line" in applying.expect("Applied").log()
    assert (scratch / "started").read_text() == "apply\n"
    daemon.run("slow").expect("No Changes")
    waiting.confirm().expect("Applied")
    assert daemon.outputs("app") == {"text": "second"}


@pytest.mark.parametrize("storage", ["daemon", "remote"], ids=["sqlite", "postgres"])
def test_daemon_and_backup(request, old, storage, scratch, tmp_path):
    daemon = request.getfixturevalue(storage)
    use_old(old, daemon)
    source = daemon.workspace("app", SIMPLE)
    daemon.workspace("slow", gated(scratch))
    daemon.start()
    runs = start_runs(daemon, scratch)
    daemon.admin("backup", tmp_path / "backup")
    daemon.kill()
    use_new(old, daemon)
    daemon.serve()
    finish_runs(daemon, scratch, *runs)

    restored = Daemon(tmp_path / "restored")
    request.addfinalizer(restored.kill)
    restored.workspace("app", source)
    restored.admin("restore", tmp_path / "backup")
    restored.start()
    assert Run(restored, runs[0].id).log() == runs[0].log()
    restored.run("app").expect("No Changes")


def test_rolling_upgrade_with_an_older_agent(old, cluster, scratch):
    use_old(old, cluster, *cluster.nodes, *cluster.machines)
    cluster.workspace("app", SIMPLE)
    cluster.workspace("slow", gated(scratch))
    cluster.start()
    runs = start_runs(cluster, scratch)
    migrations = "SELECT count(*) FROM _sqlx_migrations"
    before = cluster.sql(migrations)
    for node in (cluster.follower(), cluster.leader()):
        node.stop()
        cluster.leader(other_than=node)
        use_new(old, node)
        node.serve()
    cluster.leader()
    has_current_schema = old.name in ("format-5", "format-6")
    wait_for("the migration", lambda: has_current_schema or cluster.sql(migrations) != before)
    finish_runs(cluster, scratch, *runs)
