"""Measures what a change to every root costs the daemon, and other users."""

import argparse
import os
import statistics
import time
from contextlib import closing
from pathlib import Path

from bench_vcs import SLOTS, count_runs, query, report
from harness.daemon import Daemon
from harness.forge_stubs import GitHub
from harness.pages import signed_in
from harness.util import wait_for
from harness.workflow import connect, monorepo, root, watch

IDLE_SECONDS = 40
WAITING = "state = 'needs-confirmation'"


def cpu_seconds(daemon: Daemon) -> float:
    """The daemon's own, without its children."""
    fields = Path(f"/proc/{daemon.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def await_runs(daemon: Daemon, condition: str, count: int) -> None:
    """Polls rarely and without a time limit, unless the count stops growing."""
    found = 0
    while found < count:
        wait_for(f"more than {found} runs", lambda before=found: count_runs(daemon, condition) > before)
        found = count_runs(daemon, condition)
        time.sleep(2 if found < count else 0)


def measure_idle(daemon: Daemon) -> bool:
    # Workspaces are examined twice more after a change.
    time.sleep(IDLE_SECONDS / 2)
    before = cpu_seconds(daemon)
    time.sleep(IDLE_SECONDS)
    share = 100 * (cpu_seconds(daemon) - before) / IDLE_SECONDS
    report("idle CPU with all plans waiting", f"{share:.2f}% of a core (target: under 1%)")
    return share < 1


def measure_home(daemon: Daemon) -> bool:
    """Compares the median of nine loads with that of the workspace list, which shows 50 runs."""
    browser = signed_in(daemon)

    def load(path: str) -> float:
        began = time.monotonic()
        with browser.open(f"{daemon.url}/app/acme{path}") as response:
            assert b"Needs Confirmation" in response.read()
        return 1000 * (time.monotonic() - began)

    home, listing = (statistics.median(load(path) for _ in range(9)) for path in ("", "/workspaces"))
    report("home page", f"{home:.0f} ms, {home / listing:.1f} times the workspace list (target: 200 ms)")
    return home <= 200


def measure_confirmation(daemon: Daemon) -> bool:
    began = time.monotonic()
    status = daemon.cli("change", "confirm", daemon.latest(), "--yes", status=None).returncode
    took = time.monotonic() - began
    report("`change confirm` of all", f"{took:.1f} s, exit {status} (target: 20 s, exit 0)")
    return took <= 20 and status == 0


def measure_overtaking(daemon: Daemon, forge: GitHub) -> bool:
    """Counts the applies that start between a one-root run's fetch and the start of its plan."""
    forge.clone.push({"other/main.tf": root("large").replace("../../", "../") + "\n"})
    daemon.cli("vcs", "sync", status=None)
    own = "(SELECT id FROM runs WHERE workspace = (SELECT id FROM workspaces WHERE name = 'other'))"
    wait_for("the one-root run", lambda: count_runs(daemon, f"id = {own} AND plan IS NOT NULL"))
    (run,) = query(daemon, own[1:-1])
    log = daemon.log().splitlines()
    fetched = next(n for n, line in enumerate(log) if f"fetched run={run}" in line)
    planned = next(n for n, line in enumerate(log) if n > fetched and run in line and "launched" in line)
    ahead = sum("launch run=" in line and "state=Applying" in line for line in log[fetched:planned])
    report("applies before a new run", f"{ahead} (target: at most {SLOTS})")
    return ahead <= SLOTS


def measure_discard(daemon: Daemon, change: str) -> None:
    began, before = time.monotonic(), count_runs(daemon, "state = 'applied'")
    daemon.cli("change", "discard", change, "--yes", status=None)
    took, left = time.monotonic() - began, count_runs(daemon, "final = 0")
    applied = count_runs(daemon, "state = 'applied'") - before
    report("`change discard` of the rest", f"{took:.1f} s; {applied} applied meanwhile, {left} left")


def measure(count: int) -> tuple[bool, float]:
    home, names = Path.home() / f"wide-{count}", [f"app-{number}" for number in range(count)]
    with closing(GitHub(home / "forge")) as forge:
        forge.clone.push(monorepo(*names) | {"other/README.md": ""})
        daemon = Daemon(home / "daemon")
        for name in names:
            watch(daemon, name, forge.clone_url, vcs="push = true")
        watch(daemon, "other", forge.clone_url, vcs="push = true", working_directory="other")
        daemon.server["max_concurrent_runs"] = SLOTS
        connect(daemon, forge.connection())
        daemon.start()
        daemon.cli("vcs", "sync")
        print(f"{count} roots", flush=True)
        forge.clone.push({"modules/app/extra.tf": 'resource "terraform_data" "extra" {}\n'})
        before = cpu_seconds(daemon)
        daemon.cli("vcs", "sync", status=None)
        await_runs(daemon, WAITING, count)
        per_plan = (cpu_seconds(daemon) - before) / count
        report("daemon CPU per plan", f"{1000 * per_plan:.0f} ms")
        (change,) = query(daemon, "SELECT DISTINCT change_id FROM runs")
        met = [
            measure_idle(daemon),
            measure_home(daemon),
            measure_confirmation(daemon),
            measure_overtaking(daemon, forge),
        ]
        measure_discard(daemon, change)
        report("slow-query warnings", str(daemon.log().count("slow")))
        daemon.stop()
    return all(met), per_plan


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--roots", type=int, nargs="+", default=[150, 1500])
    results = [measure(count) for count in sorted(parser.parse_args().roots)]
    growth = results[-1][1] / results[0][1]
    print(f"CPU per plan grows by {growth:.2f} (target: at most 1.3)")
    raise SystemExit(0 if growth <= 1.3 and all(met for met, _ in results) else 1)
