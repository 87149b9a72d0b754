"""Compares runs per second on SQLite, on PostgreSQL, and on PostgreSQL with S3. Times failovers."""

import argparse
import signal
import time
from contextlib import closing, suppress
from http.client import HTTPException
from pathlib import Path
from statistics import median

from harness.cluster import Cluster
from harness.daemon import Daemon
from harness.servers import Minio, Postgres
from harness.util import wait_for

MODULE = {"main.tf": 'resource "terraform_data" "this" { input = timestamp() }\n'}
WORKSPACES = [f"app-{number}" for number in range(8)]
RUNS_EACH = 5
TARGET = 0.7
FAILOVER_SECONDS = 10
WAITING_PLANS = 20


def runs_per_second(daemon):
    began = time.monotonic()
    runs = [daemon.queue(workspace) for workspace in WORKSPACES * RUNS_EACH]
    for run in runs:
        wait_for(run.id, lambda run=run: run.status() == "applied")
    return len(runs) / (time.monotonic() - began)


def measure(postgres, minio, rounds):
    daemons = {name: Daemon(Path.home() / name) for name in ("SQLite", "PostgreSQL", "PostgreSQL+S3")}
    for name, daemon in daemons.items():
        if "PostgreSQL" in name:
            daemon.server["database_url"] = postgres.database()
        if "S3" in name:
            daemon.bucket = minio.bucket()
        for workspace in WORKSPACES:
            daemon.workspace(workspace, MODULE)
        daemon.start()
    rates = [{name: runs_per_second(daemon) for name, daemon in daemons.items()} for _ in range(rounds)]
    ratios = {name: median(rate[name] / rate["SQLite"] for rate in rates) for name in daemons}
    for name, daemon in daemons.items():
        daemon.stop()
        print(f"{name:14} {median(rate[name] for rate in rates):5.1f} runs/s, {ratios[name]:.2f} of SQLite")
    print(f"target for PostgreSQL: at least {TARGET}")
    return ratios["PostgreSQL"] >= TARGET


def failover_seconds(cluster, how):
    """From the signal until the other daemon has queued a run."""
    leader, follower = cluster.leader(), cluster.follower()

    def queue():
        with suppress(OSError, HTTPException):
            return cluster.sql("SELECT epoch FROM installation") != epoch and follower.queue("app-0")

    epoch = cluster.sql("SELECT epoch FROM installation")
    began = time.monotonic()
    leader.signal(how)
    wait_for("the follower to take over", queue)
    seconds = time.monotonic() - began
    leader.kill()
    leader.serve()
    return seconds


def measure_failover(postgres, minio, rounds):
    with closing(Cluster(Path.home() / "cluster", postgres, minio)) as cluster:
        names = [f"app-{number}" for number in range(WAITING_PLANS)]
        for name in names:
            cluster.workspace(name, MODULE)
        cluster.start()
        for run in [cluster.run(name) for name in names]:
            run.expect("Needs Confirmation")
        slowest = 0
        for how in (signal.SIGTERM, signal.SIGKILL, signal.SIGSTOP):
            seconds = [failover_seconds(cluster, how) for _ in range(rounds)]
            print(f"failover after {how.name}: median {median(seconds):.1f} s, slowest {max(seconds):.1f} s")
            slowest = max(slowest, *seconds)
    print(f"target for failover: at most {FAILOVER_SECONDS} s")
    return slowest <= FAILOVER_SECONDS


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds
    with (
        closing(Postgres(Path.home() / "postgres")) as postgres,
        closing(Minio(Path.home() / "minio")) as minio,
    ):
        met = [measure(postgres, minio, rounds), measure_failover(postgres, minio, rounds)]
    raise SystemExit(0 if all(met) else 1)
