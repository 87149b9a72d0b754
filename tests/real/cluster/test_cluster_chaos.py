"""Random faults of PostgreSQL, S3, and two daemons and two agents with their own networks and disks."""

import itertools
import random
import shutil
import signal
import sys
import threading
import time
import traceback
from collections import Counter
from contextlib import closing, contextmanager, suppress
from datetime import datetime
from functools import partial
from http.client import HTTPException

import pytest

from harness.chain import CHECKPOINT_SECONDS, NAMES, Chain
from harness.cluster import Cluster
from harness.daemon import Run
from harness.disk import DISK_FAULTS
from harness.ledger import FAULTS, MODULE, SEED, expected_ledger
from harness.network import Network, owns_network, repeat_in_own_network
from harness.util import wait_for

WORKSPACES = ["one", "two", "three"]
# The share of faults that last longer than the leader's lease.
LONG = 0.12
# Each round breaks an agent's disk in every way, and loses an agent.
AGENT_ROUNDS = 1 + FAULTS // 200


def fetch_met_disk_fault(cluster, run, disk_faults):
    """Whether the run failed before it reached an agent, while a daemon could not write."""
    times = run["attributes"]["status-timestamps"]
    if "errored-at" not in times or "Agent:" in Run(cluster, run["id"]).log():
        return False
    began, ended = (datetime.fromisoformat(times[key]).timestamp() for key in ("planning-at", "errored-at"))
    return any(began <= end and start <= ended + 1 for start, end in disk_faults)


def check(cluster, name, ledger, acknowledged, disk_faults=()):
    """Each run has applied exactly once, on the state that the one before it left."""
    lines = ledger.read_text().splitlines()
    rounds = [int(line.split()[1]) for line in lines if line.startswith("create")]
    assert len(rounds) == len(set(rounds)), "an apply was repeated"
    assert lines == expected_ledger(rounds), "a state was lost"
    failed = {run["id"] for run in runs(cluster, name) if fetch_met_disk_fault(cluster, run, disk_faults)}
    for run in runs(cluster, name):
        if run["attributes"]["status"] != "applied" and run["id"] not in failed:
            Run(cluster, run["id"]).expect("Applied")
    assert {acknowledged[run] for run in acknowledged.keys() - failed} <= set(rounds), "a run was lost"
    assert Counter(statuses(cluster, name)) == Counter(applied=len(rounds), errored=len(failed))
    assert cluster.outputs(name) == {"round": str(rounds[-1])}
    return len(rounds)


def runs(cluster, name, pages=1000):
    """Newest first."""
    workspace = cluster.api(f"organizations/acme/workspaces/{name}")["data"]["id"]
    for page in range(1, pages + 1):
        if not (found := cluster.api(f"workspaces/{workspace}/runs?page%5Bnumber%5D={page}")["data"]):
            break
        yield from found


def statuses(cluster, name, pages=1000):
    return [run["attributes"]["status"] for run in runs(cluster, name, pages)]


def unfinished(cluster, name):
    final = ("applied", "errored", "canceled", "force_canceled", "discarded")
    return sum(status not in final for status in statuses(cluster, name, pages=1))


@contextmanager
def repeating(action):
    stop = threading.Event()

    def repeat():
        while not stop.wait(0.3):
            action()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
    thread.join()


def faults_of(cluster, postgres, minio):
    """Pairs of functions that begin and end a fault."""
    faults = [(postgres.close, postgres.start), (minio.close, minio.start)]
    for node in cluster.nodes:
        link, database = node.link, node.database_link
        faults += [
            (node.kill, lambda: None),
            (lambda node=node: node.signal(signal.SIGTERM), lambda: None),
            (node.pause, node.resume),
            (link.partition, link.heal),
            (database.partition, database.heal),
            (lambda database=database: database.partition_at(b"COMMIT"), database.heal),
            (lambda database=database: database.cut_at(b"COMMIT", deliver=True), database.disarm),
            *((partial(node.disk.inject, fault), node.disk.repair) for fault in DISK_FAULTS),
        ]
    for machine in cluster.machines:
        faults += [
            (machine.close, lambda machine=machine: machine.start("agent")),
            (
                lambda machine=machine: machine.process.send_signal(signal.SIGSTOP),
                lambda machine=machine: machine.process.send_signal(signal.SIGCONT),
            ),
            (machine.link.partition, machine.link.heal),
        ]
    hosts = [one.network_host for one in cluster.nodes + cluster.machines]
    return faults + [(host.partition, host.heal) for host in hosts]


def machine_of(cluster, run):
    return next(one for one in cluster.machines if (one.disk.path / "runs" / run.id / "apply").exists())


def break_agents(cluster, chains, choose):
    """These faults may fail a run, but must not lose or repeat a resource."""
    doomed, *others = chains
    lost_run = doomed.apply_three()
    lost = machine_of(cluster, lost_run)
    time.sleep(CHECKPOINT_SECONDS)
    lost.disk.lose_machine()
    lost.close()
    lost.start("replacement")
    # Its lease expires meanwhile.
    for chain, fault in zip(others, choose.sample(DISK_FAULTS, len(DISK_FAULTS)), strict=True):
        run = chain.apply_three()
        machine = machine_of(cluster, run)
        machine.disk.inject(fault)
        chain.finish_terraform()
        time.sleep(choose.uniform(0, 2))
        is_restarted = choose.random() < 0.5
        if is_restarted:
            machine.close()
        machine.disk.repair()
        if is_restarted:
            machine.start("agent")
        error = run.finished()["error"]
        assert chain.created() in (NAMES[:4], NAMES), f"an apply was repeated ({fault}): {error}"
        assert chain.stored() == chain.created(), f"a state was lost ({fault}): {error}"
    doomed.recover_from_lost_agent(lost_run)


def test_random_faults_of_a_cluster_lose_and_repeat_nothing(request, tmp_path, scratch):
    if not owns_network():
        repeat_in_own_network(request, tmp_path)
        return
    with closing(Network()) as network:
        postgres, minio = map(request.getfixturevalue, ("postgres", "minio"))
        with closing(Cluster(tmp_path / "cluster", postgres, minio, network)) as cluster:
            cluster.server["writable_paths"] = [scratch]
            try:
                inject_faults_and_check(cluster, postgres, minio, scratch)
            except BaseException:
                # The cause comes first, because CI systems truncate long output.
                traceback.print_exc(file=sys.stdout)
                print(cluster.log()[-40_000:])
                raise


def inject_faults_and_check(cluster, postgres, minio, scratch):
    choose, rounds = random.Random(SEED), itertools.count()
    acknowledged, disk_faults = {name: {} for name in WORKSPACES}, []
    for name in WORKSPACES:
        cluster.workspace(name, {"main.tf": MODULE}, variables={"ledger": scratch / name})
    chains = [Chain(cluster, f"chain-{n}", scratch) for n in range(AGENT_ROUNDS * (len(DISK_FAULTS) + 1))]
    cluster.server["force_cancel_after"] = "1s"
    cluster.add_disks()
    cluster.start(agents=2)

    def queue(name):
        number = next(rounds)
        acknowledged[name][cluster.queue(name, round=number).id] = number

    def keep_busy():
        for name in WORKSPACES:
            # Without an answer, the run may or may not have been queued.
            with suppress(OSError, HTTPException):
                if unfinished(cluster, name) < 3:
                    queue(name)

    def restart_exited():
        """As a service manager would."""
        for node in cluster.nodes:
            if node.has_exited():
                node.launch()

    def is_idle():
        restart_exited()
        with suppress(OSError, HTTPException):
            return not any(unfinished(cluster, name) for name in WORKSPACES)

    # This shows that a partition has an effect.
    cut_off = cluster.leader()
    cut_off.network_host.partition()
    cluster.leader(other_than=cut_off)
    cut_off.network_host.heal()
    cut_off.exit_status()
    cut_off.serve()

    for name in WORKSPACES:
        queue(name)
    faults = faults_of(cluster, postgres, minio)
    count = max(FAULTS, len(faults))
    with repeating(keep_busy):
        for number in range(count):
            if number % len(faults) == 0:
                choose.shuffle(faults)
            begin, end = faults[number % len(faults)]
            # These are the times of the faults, not waits for a result.
            time.sleep(choose.uniform(0, 0.8))
            began = time.time()
            begin()
            time.sleep(choose.uniform(6, 7) if choose.random() < LONG else choose.uniform(0, 0.6))
            end()
            if end in [node.disk.repair for node in cluster.nodes]:
                disk_faults.append((began, time.time()))
            restart_exited()

    # A request that was held in a partition could otherwise still queue a run.
    for node in cluster.nodes:
        node.kill()
    wait_for("the runs to finish", is_idle)
    applies = sum(
        check(cluster, name, scratch / name, acknowledged[name], disk_faults) for name in WORKSPACES
    )
    for batch in itertools.batched(chains, len(DISK_FAULTS) + 1):
        break_agents(cluster, batch, choose)
    panics = [line for line in cluster.log().splitlines() if "panicked" in line]
    assert not panics, "\n".join(panics)
    assert "all intact" in cluster.leader().admin("doctor", "--deep").stdout
    leaders = cluster.sql("SELECT epoch FROM installation")
    print(f"{count + len(chains)} faults, {applies} applies, {leaders} leaders")


def test_the_checker_fails_if_a_started_apply_is_offered_again(cluster, scratch):
    """Removes the fence in the database, as a timer that reassigns a silent agent's apply would."""
    ledger = scratch / "ledger"
    gate = f"; until [ -e {scratch}/go ]; do sleep 0.05; done"
    module = MODULE.replace(">>${var.ledger}", ">>${var.ledger}" + gate)
    cluster.workspace("one", {"main.tf": module}, variables={"ledger": ledger})
    cluster.start()
    run = cluster.queue("one", round=0).wait_until("it applies", ledger.exists)
    cluster.machines[0].close()
    cluster.sql("UPDATE jobs SET state = 'offered', agent = NULL, lease_until = NULL WHERE stage = 'apply'")
    shutil.move(cluster.machines[0].data_dir, cluster.directory / "disk-of-the-first-agent")
    cluster.machines[0].start("second")
    run.wait_until("the second apply", lambda: len(ledger.read_text().splitlines()) == 2)
    (scratch / "go").touch()
    with pytest.raises(AssertionError, match="an apply was repeated"):
        check(cluster, "one", ledger, {run.id: 0})


def test_the_checker_excuses_a_failed_fetch_only_during_a_disk_fault(daemon):
    daemon.workspace("one", {})
    daemon.start()
    began = time.time()
    daemon.run("one").expect("Plan Errored")
    (run,) = runs(daemon, "one")
    assert fetch_met_disk_fault(daemon, run, [(began, time.time())])
    assert not fetch_met_disk_fault(daemon, run, [(began - 9, began - 2)])
