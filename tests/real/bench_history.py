"""Measures startup and lists with ten times the history."""

import argparse
import urllib.request
from pathlib import Path
from statistics import median

from bench_changes import TEMPLATE, timed
from bench_vcs import query, report
from harness.daemon import Daemon
from harness.tools import TOOLS
from harness.usage import CpuMeter
from harness.util import execute

TARGET = 1.5
RUNS_PER_CHANGE = 100
ORGANIZATION = "api/v2/organizations/acme"
LISTS = {
    "first page of changes": "api/signalbox/v1/organizations/acme/changes",
    "first page of runs": f"{ORGANIZATION}/runs",
    "search, a page of runs matches": f"{ORGANIZATION}/runs?search%5Bbasic%5D=release",
    "search, no run matches": f"{ORGANIZATION}/runs?search%5Bbasic%5D=absent",
}


def copy_run(daemon: Daemon, numbers: range) -> None:
    """Copies the first run, with the directories that its cleanup has left."""
    (first,) = query(daemon, "SELECT id FROM runs ORDER BY seq LIMIT 1")
    names = query(daemon, "SELECT name FROM pragma_table_info('runs') WHERE name <> 'seq'")
    change = f"(value / {RUNS_PER_CHANGE})"
    # IDs have no zeros.
    changed = {
        "id": "replace(printf('run-%016d', value), '0', 'x')",
        "change_id": f"replace(printf('chg-%016d', {change}), '0', 'x')",
        "message": f"'Release ' || {change}",
    }
    values = ", ".join(changed.get(name, name) for name in names)
    script = f"""INSERT INTO runs ({", ".join(names)}) SELECT {values}
        FROM (SELECT * FROM runs WHERE id = '{first}'), generate_series({numbers[0]}, {numbers[-1]});"""
    execute(TOOLS / "sqlite/bin/sqlite3", "-bail", daemon.data_dir / "signalbox.db", stdin=script)
    runs = daemon.data_dir / "runs"
    for stage in [path.name for path in (runs / first).iterdir()]:
        for number in numbers:
            (runs / f"run-{number:016}".replace("0", "x") / stage).mkdir(parents=True)


def start_seconds(daemon: Daemon) -> float:
    """The CPU time from the start until the daemon is idle."""
    meter = CpuMeter()
    daemon.start()
    return meter.lap()


def measure(daemon: Daemon) -> dict[str, float]:
    def load(path: str) -> None:
        headers = {"Authorization": f"Bearer {daemon.token}"}
        with urllib.request.urlopen(urllib.request.Request(f"{daemon.url}/{path}", None, headers)) as reply:
            reply.read()

    def list_seconds(path: str) -> float:
        return median(timed(lambda: load(path)) for _ in range(9))

    report("CPU of the first start", f"{start_seconds(daemon):.2f} s")
    daemon.stop()
    seconds = {"CPU of a later start": start_seconds(daemon)}
    seconds |= {label: list_seconds(path) for label, path in LISTS.items()}
    daemon.stop()
    for label, took in seconds.items():
        report(label, f"{1000 * took:.0f} ms")
    return seconds


def main(small: int) -> bool:
    daemon = Daemon(Path.home() / "history")
    daemon.workspace("app", {"main.tf": TEMPLATE})
    daemon.start()
    daemon.cli("run", "start", "app*", "--auto-apply", "--follow")
    daemon.stop()
    results = []
    for numbers in (range(small), range(small, 10 * small)):
        copy_run(daemon, numbers)
        print(f"{numbers.stop} runs", flush=True)
        results.append(measure(daemon))
    print(f"Growth (target: at most {TARGET})")
    growth = {label: took / results[0][label] for label, took in results[1].items()}
    for label, ratio in growth.items():
        report(label, f"{ratio:.2f}")
    return max(growth.values()) <= TARGET


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=15_000, help="the smaller history")
    raise SystemExit(0 if main(parser.parse_args().runs) else 1)
