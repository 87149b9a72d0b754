"""Random faults of a daemon, an agent, PostgreSQL and S3. The resources record their own applies."""

import itertools
import os
import random
import signal
import time
from contextlib import closing, suppress
from urllib.error import HTTPError

import pytest

from harness.agent import Machine
from harness.ledger import FAULTS, MODULE, SEED, expected_ledger
from harness.proxy import Proxy
from harness.util import wait_for

WORKSPACES = {"local-1": None, "local-2": None, "agent-1": "private", "agent-2": "private"}


@pytest.mark.slow
def test_random_faults_lose_and_repeat_nothing(remote, postgres, minio, scratch, tmp_path):
    choose = random.Random(SEED)
    runs = {name: {} for name in WORKSPACES}
    rounds = itertools.count()
    for name, pool in WORKSPACES.items():
        remote.workspace(name, {"main.tf": MODULE}, agent_pool=pool, variables={"ledger": scratch / name})

    def keep_busy():
        for name, started in runs.items():
            # After an error status, nothing may have been queued.
            with suppress(HTTPError):
                if len(started) < 2 or list(started.values())[-2].status() == "applied":
                    number = next(rounds)
                    started[number] = remote.queue(name, round=number)

    with closing(Proxy(postgres.port)) as proxy, closing(Machine(tmp_path / "machine", remote)) as machine:
        url = remote.server["database_url"]
        remote.server["database_url"] = url.replace(f":{postgres.port}/", f":{proxy.port}/")
        remote.start()
        machine.start("agent")
        faults = [
            (remote.kill, remote.serve),
            (lambda: os.kill(remote.pid, signal.SIGSTOP), lambda: os.kill(remote.pid, signal.SIGCONT)),
            (machine.close, lambda: machine.start("agent")),
            (
                lambda: machine.process.send_signal(signal.SIGSTOP),
                lambda: machine.process.send_signal(signal.SIGCONT),
            ),
            (postgres.close, postgres.start),
            (minio.close, minio.start),
            (lambda: proxy.cut_at(b"COMMIT", deliver=True), proxy.disarm),
            (lambda: proxy.cut_at(b"COMMIT", deliver=False), proxy.disarm),
        ]
        for number in range(FAULTS):
            if number % len(faults) == 0:
                choose.shuffle(faults)
            begin, end = faults[number % len(faults)]
            keep_busy()
            # These are the times of the faults, not waits for a result.
            time.sleep(choose.uniform(0, 0.6))
            begin()
            time.sleep(choose.uniform(0, 0.6))
            end()

        wait_for("the daemon", lambda: remote.cli("workspace", "list", status=None).returncode == 0)
        for name, started in runs.items():
            for run in started.values():
                run.expect("Applied")
            assert (scratch / name).read_text().splitlines() == expected_ledger(started)
            assert remote.outputs(name) == {"round": str(max(started))}
        assert "all intact" in remote.admin("doctor", "--deep").stdout
        print(f"{FAULTS} faults, {sum(map(len, runs.values()))} applies, {proxy.cuts} broken commits")
