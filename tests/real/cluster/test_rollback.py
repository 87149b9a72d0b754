"""A database that is older than its bucket, when no data directory remembers the lost changes."""

import json
import shutil
import signal
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.daemon import Daemon, Run
from harness.proxy import Proxy
from harness.samples import gated
from harness.util import wait_for

LOST = "the database has lost changes"


def assert_refuses_to_start(daemon):
    starts = daemon.log().count(daemon.READY)
    daemon.launch()
    wait_for("the start", lambda: LOST in daemon.log() or daemon.log().count(daemon.READY) > starts)
    assert LOST in daemon.log()
    assert daemon.exit_status() == 2
    assert LOST in daemon.admin("doctor", status=1).stdout


def wait_for_end_marker(minio, daemon, run):
    def is_only_marker():
        markers = minio.objects(daemon.bucket, "applies")
        return [f"{run.id}.ended" in name for name in markers] == [True]

    wait_for("the marker of the apply's end", is_only_marker)


def adopt_and_start(daemon, run):
    """Returns the file of the recovered state."""
    assert json.loads(daemon.admin("--json", "storage", "adopt").stdout)["lost_applies"] == [run.id]
    daemon.start()
    return daemon.data_dir / f"recovered/{run.id}.tfstate"


@pytest.mark.parametrize(
    "moment",
    [
        "queued",
        *(pytest.param(name, marks=pytest.mark.slow) for name in ("no run", "unconfirmed", "applying")),
    ],
)
def test_a_cluster_with_empty_data_directories_detects_a_rollback(cluster, postgres, minio, scratch, moment):
    (first, second), agent = cluster.nodes, cluster.machines[0]
    single = Daemon(cluster.directory / "single")

    def snapshot_if(now):
        if now == moment:
            first.stop()
            second.env["DATABASE_URL"] = postgres.database(copy_of=cluster.database_url)
            first.serve()

    for daemon in (cluster, single):
        daemon.workspace("app", gated(scratch))
    cluster.install()
    first.serve()
    cluster.leader()
    snapshot_if("no run")
    agent.start("agent")
    run = cluster.run("app").expect("Needs Confirmation")
    snapshot_if("unconfirmed")
    agent.process.send_signal(signal.SIGSTOP)
    assert run.confirm().status() == "apply_queued"
    snapshot_if("queued")
    agent.process.send_signal(signal.SIGCONT)
    run.wait_until("it applies", (scratch / "started").exists)
    snapshot_if("applying")
    if moment != "applying":
        assert_refuses_to_start(second)
    (scratch / "go").touch()
    wait_for_end_marker(minio, cluster, run.expect("Applied"))
    first.kill()
    if moment == "applying":
        assert_refuses_to_start(second)

    single.server["database_url"], single.bucket = second.env["DATABASE_URL"], cluster.bucket
    try:
        state = adopt_and_start(single, run)
        if moment != "no run":
            Run(single, run.id).finished()
        assert single.is_locked("app")
        single.cli("state", "push", "app", state)
        single.run("app").expect("No Changes")
    finally:
        single.kill()
    assert (scratch / "started").read_text() == "apply\n"


def test_an_election_checks_the_bucket(cluster, scratch):
    (scratch / "go").touch()
    cluster.workspace("app", gated(scratch))
    cluster.start()
    cluster.apply("app")
    leader, follower = cluster.leader(), cluster.follower()
    # As after a rollback to the last commit that the follower has seen.
    cluster.sql("DELETE FROM journal_readers WHERE name LIKE 'apply/%'")
    leader.stop()
    assert follower.exit_status() == 2
    assert LOST in follower.log()


@pytest.mark.parametrize("is_moved", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_an_old_copy_of_sqlite_without_the_workspace_is_detected(daemon, postgres, minio, scratch, is_moved):
    (scratch / "go").touch()
    daemon.bucket = minio.bucket()
    daemon.start()
    daemon.stop()
    copy = shutil.copytree(daemon.data_dir, daemon.directory / "copy")
    daemon.workspace("app", gated(scratch))
    daemon.start()
    run = daemon.apply("app")
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    copy.rename(daemon.data_dir)
    if is_moved:
        daemon.server["database_url"] = postgres.database()
        daemon.admin("storage", "move")
    assert_refuses_to_start(daemon)
    adopt_and_start(daemon, run)
    daemon.queue("app").expect_held()
    assert (scratch / "started").read_text() == "apply\n"


@pytest.mark.parametrize("settings", [{}, {"agent_pool": "private"}], ids=["local", "agent"])
def test_an_apply_waits_for_its_marker_across_a_crash(remote, minio, scratch, tmp_path, settings):
    (scratch / "go").touch()
    with closing(Proxy(minio.port)) as link, closing(Machine(tmp_path / "machine", remote)) as machine:
        remote.bucket["endpoint"] = f"http://127.0.0.1:{link.port}"
        remote.workspace("app", gated(scratch), **settings)
        remote.start()
        machine.start("agent")
        link.refuse(b".started HTTP")
        # One attempt has four requests.
        run = remote.queue("app").wait_until("a second attempt", lambda: link.cuts > 4)
        remote.kill()
        link.cuts = 0
        remote.start()
        run.wait_until("an attempt after the restart", lambda: link.cuts)
        assert not (scratch / "started").exists()
        link.disarm()
        wait_for_end_marker(minio, remote, run.expect("Applied"))
        remote.restart()
    assert (scratch / "started").read_text() == "apply\n"
