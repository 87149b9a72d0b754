"""Removals and suspensions with PostgreSQL, and across a failover."""

import json
import signal

import pytest

from harness.daemon import Run
from harness.people import Token, user_block, works
from harness.samples import SIMPLE
from harness.util import wait_for


def test_a_removed_and_a_suspended_user_stay_out_after_a_failover(cluster):
    def install(**tokens):
        cluster.extra_config = base + "".join(user_block(*one) for one in tokens.items())
        cluster.owners = ["owner", *tokens]
        cluster.install()

    base = cluster.extra_config
    cluster.workspace("app", SIMPLE)
    install(sam="old-sam", kim="kim")
    cluster.start()
    token = Token(cluster, "old-sam")
    started = cluster.cli("--json", "run", "start", "app", token=token)
    run = Run(cluster, json.loads(started.stdout)["id"]).expect("Needs Confirmation")
    cluster.cli("run", "confirm", run.id, "--yes", token=token)
    run.ends("Applied")
    cluster.cli("user", "suspend", "kim")
    install(kim="kim")
    wait_for("the removal", lambda: not works(cluster, "old-sam"))

    cluster.fail_over(signal.SIGKILL)
    install(sam="new-sam", kim="kim")

    wait_for("the new user", lambda: works(cluster.leader(), "new-sam"))
    assert not any(works(node, one) for node in cluster.nodes for one in (token, "old-sam", "kim"))
    assert run.show()["created_by"].startswith("sam (removed ")
    with pytest.raises(AssertionError, match="a final run never changes"):
        cluster.sql("UPDATE runs SET created_by = 'kim'")
