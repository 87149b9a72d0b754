"""Times a webhook until its run is queued, with many workspaces on one repository, against `git fetch`."""

import argparse
import time
from contextlib import closing
from pathlib import Path
from statistics import median

from harness.daemon import Daemon
from harness.forge_stubs import TOKEN, GitHub
from harness.util import execute
from harness.workflow import await_status, connect, deliver, monorepo, root, run_of, watch


def peak_megabytes(daemon):
    status = Path(f"/proc/{daemon.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024 / 1e6


def declare(daemon, forge, names, watches):
    for name in names:
        if watches:
            watch(daemon, name, forge.clone_url, auto_apply=True)
        else:
            source = f'source "git" {{\nurl = "{forge.clone_url}"\nref = "main"\n}}\n'
            daemon.workspace(name, blocks=source, working_directory=f"envs/{name}", auto_apply=True)
    connect(daemon, forge.connection(poll_interval="1h"))
    daemon.start()


def time_until_queued(daemon, forge, name):
    workspace = daemon.api(f"organizations/acme/workspaces/{name}")["data"]["id"]
    began = time.monotonic()
    deliver(daemon, *forge.delivery())
    while not daemon.api(f"workspaces/{workspace}/runs")["data"]:
        time.sleep(0.01)
    return time.monotonic() - began


def measure(directory, forge, count, rounds):
    names = [f"app-{number}" for number in range(count)]
    forge.clone.push(monorepo(*names))
    url = forge.clone_url.replace("//", f"//git:{TOKEN}@")
    execute("git", "clone", "--quiet", "--bare", url, directory / "bare.git")

    unwatched = Daemon(directory / "unwatched")
    declare(unwatched, forge, names, watches=False)
    baseline = peak_megabytes(unwatched)
    unwatched.stop()

    daemon = Daemon(directory / "daemon")
    declare(daemon, forge, names, watches=True)
    daemon.cli("vcs", "sync")
    bare, queued, fetches = [], [], []
    for name in names[-rounds:]:
        sha = forge.clone.push({f"envs/{name}/main.tf": root("large")})
        began = time.monotonic()
        execute(
            "git", "--git-dir", directory / "bare.git", "fetch", "--quiet", url, "+refs/heads/*:refs/heads/*"
        )
        bare.append(time.monotonic() - began)
        before = forge.fetches
        queued.append(time_until_queued(daemon, forge, name))
        run_of(daemon, name, sha).expect("Applied")
        await_status(forge, sha, "success", f"signalbox/{name} (apply)")
        fetches.append(forge.fetches - before)
    extra = peak_megabytes(daemon) - baseline
    daemon.stop()
    slowest = max(ours - theirs for ours, theirs in zip(queued, bare, strict=True))
    print(f"{count} workspaces, {rounds} pushes")
    print(f"  bare git fetch (median)           {median(bare):.2f} s")
    ratio = median(queued) / median(bare)
    print(f"  webhook to queued run (median)    {median(queued):.2f} s, {ratio:.1f} times as long")
    print(f"  largest difference                {slowest:.2f} s (target: at most 1 s)")
    print(f"  fetches per push, run included    {max(fetches)} (target: 1)")
    print(f"  peak memory above no `vcs` block  {extra:.0f} MB (target: under 100 MB)")
    return slowest <= 1 and max(fetches) == 1 and extra < 100


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    arguments, met = parser.parse_args(), []
    for count in (300, 3000):
        directory = Path.home() / f"vcs-{count}"
        with closing(GitHub(directory / "forge")) as forge:
            met.append(measure(directory, forge, count, arguments.rounds))
    raise SystemExit(0 if all(met) else 1)
