"""Measures a large log, the undo and retry of a wide change, and everyday commands at ten times the size."""

import argparse
import re
import subprocess
import time
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from statistics import median

from bench_changes import TEMPLATE, store_beside
from bench_vcs import SLOTS, count_runs, peak_megabytes, query, report
from bench_wide import WAITING
from harness.daemon import Daemon
from harness.forge_stubs import GitHub
from harness.pages import signed_in
from harness.usage import own_cpu_seconds, process_seconds
from harness.util import wait_for, write_files
from harness.workflow import connect, monorepo, watch

LOG_MEGABYTES, MEMORY_TARGET = 150, 50
LOG_LINE = b'\x1b[1mterraform_data.app (local-exec):\x1b[0m copying "assets/bundle.js" to the server\n'
# For ten times the size: of work that covers all workspaces or all history, and of work that does not.
LINEAR, CONSTANT = 11, 2
RUNS_PER_WORKSPACE = 70
# Workspaces are examined twice more after a change, two seconds apart.
AFTERMATH_SECONDS = 4
# Every plan has changes, and every apply writes a newer state.
STUB = """#!/bin/sh
case "$1" in
plan) for a; do case "$a" in -out=*) echo plan > "${a#-out=}";; esac; done; exit 2;;
apply) echo '{"version":4,"serial":'$(date +%s%N)',"lineage":"stub","resources":[]}' > terraform.tfstate;;
show | version) echo '{"terraform_version":"1.11.4","resource_changes":[]}';;
esac
"""


def copy_rows(daemon: Daemon, table: str, condition: str, others: str, **changed: str) -> None:
    """Copies each row `t` that meets the condition once for each row of `others`, and changes columns."""
    names = query(daemon, f"SELECT name FROM pragma_table_info('{table}') WHERE name <> 'seq'")
    values = ", ".join(changed.get(name, f"t.{name}") for name in names)
    originals = f"(SELECT * FROM {table} WHERE {condition}) t"
    daemon.sqlite(
        f"INSERT INTO {table} ({', '.join(names)}) SELECT {values} FROM {others} CROSS JOIN {originals}"
    )


def numbered(prefix: str, number: str) -> str:
    """An SQL expression for an ID. IDs have no zeros."""
    return f"replace(printf('{prefix}-%016d', {number}), '0', 'x')"


def stream(daemon: Daemon, *arguments: str) -> tuple[int, float]:
    """The size of a command's output, and its peak memory in MB. That of wait(2) includes Python's."""
    env = daemon.env | {"SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_TOKEN": daemon.token}
    size, peak = 0, 0
    with subprocess.Popen(
        ("signalbox", *arguments), env=env, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    ) as command:
        while command.stdout and (chunk := command.stdout.read(1 << 20)):
            size += len(chunk)
            found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{command.pid}/status").read_text())
            peak = int(found[1]) if found else peak
    assert command.returncode == 0, arguments
    return size, peak * 1024 / 1e6


def measure_log() -> bool:
    daemon = Daemon(Path.home() / "log")
    daemon.workspace("app", {"main.tf": TEMPLATE})
    daemon.start()
    daemon.apply("app")
    daemon.stop()
    (digest,) = query(daemon, "SELECT logs ->> 'apply' FROM runs")
    (blob,) = daemon.data_dir.rglob(f"*{digest[2:]}")
    log = store_beside(blob, LOG_LINE * (LOG_MEGABYTES * 1_000_000 // len(LOG_LINE)))
    logs = f"json_set(t.logs, '$.apply', '{log}')"
    copy_rows(daemon, "runs", "true", "(SELECT 1)", id=numbered("run", "1"), logs=logs)
    (run,) = query(daemon, f"SELECT {numbered('run', '1')}")
    daemon.start()
    print(f"A log of {LOG_MEGABYTES} MB (target: {MEMORY_TARGET} MB)")
    idle, peaks = peak_megabytes(daemon), []
    for options in ((), ("--json",), ("--follow",), ("--follow", "--json")):
        before = own_cpu_seconds() + process_seconds(daemon.pid)
        size, peak = stream(daemon, "logs", run, *options)
        took = own_cpu_seconds() + process_seconds(daemon.pid) - before
        assert size > 0.9e6 * LOG_MEGABYTES, size
        report(" ".join(("logs", *options)), f"{peak:.0f} MB, and {took:.2f} s of CPU with the daemon's")
        peaks.append(peak)
    peaks.append(peak_megabytes(daemon) - idle)
    report("the daemon", f"{peaks[-1]:.0f} MB more")
    daemon.stop()
    return max(peaks) <= MEMORY_TARGET


def await_runs(daemon: Daemon, condition: str, count: int) -> None:
    def is_reached() -> bool:
        time.sleep(0.2)
        assert not (errors := query(daemon, "SELECT error FROM runs WHERE error IS NOT NULL")), errors
        return count_runs(daemon, condition) == count

    wait_for(f"{count} runs with {condition}", is_reached)


def recovery_seconds(count: int, has_own_roots: bool) -> dict[str, float]:
    """The daemon's own CPU time from each command until all of its plans wait, and it is quiet.

    Unless the workspaces share one root, the repository grows too, and with it the checkout of each run.
    """
    home = Path.home() / f"undo-{count}"
    daemon = Daemon(home / "daemon")
    engine = write_files(daemon.home, {"stub": STUB}) / "stub"
    engine.chmod(0o755)

    def until_planned(command: str) -> float:
        change = daemon.latest()
        time.sleep(AFTERMATH_SECONDS)
        before = process_seconds(daemon.pid)
        daemon.cli("change", command, change)
        await_runs(daemon, WAITING, count)
        time.sleep(AFTERMATH_SECONDS)
        return process_seconds(daemon.pid) - before

    with closing(GitHub(home / "forge")) as forge:
        roots = [f"app-{number if has_own_roots else 0}" for number in range(count)]
        forge.clone.push(monorepo(*roots))
        for number, root in enumerate(roots):
            settings = {"working_directory": f"envs/{root}", "auto_apply": True, "terraform": engine}
            watch(daemon, f"app-{number}", forge.clone_url, vcs="push = true", **settings)
        daemon.server["max_concurrent_runs"] = SLOTS
        connect(daemon, forge.connection(poll_interval="1h"))
        daemon.start()
        daemon.cli("vcs", "sync")
        for release in (1, 2):
            forge.clone.push({"modules/app/release.tf": f"locals {{ release = {release} }}\n"})
            daemon.cli("vcs", "sync")
            await_runs(daemon, "state = 'applied'", release * count)
        seconds = {"change undo": until_planned("undo")}
        daemon.cli("change", "discard", daemon.latest(), "--yes")
        seconds["change retry"] = until_planned("retry")
        daemon.stop()
    return seconds


def compare(small: dict[str, float], large: dict[str, float], targets: dict[str, int]) -> bool:
    for label, target in targets.items():
        times = f"{1000 * small[label]:.0f} ms and {1000 * large[label]:.0f} ms"
        report(label, f"{times}: {large[label] / small[label]:.1f} (target: at most {target})")
    return all(large[label] <= target * small[label] for label, target in targets.items())


def measure_undo(count: int, has_own_roots: bool) -> bool:
    small, large = (recovery_seconds(size, has_own_roots) for size in (count, 10 * count))
    print(f"Daemon CPU for {count} and {10 * count} workspaces")
    return compare(small, large, dict.fromkeys(small, LINEAR))


def with_history(count: int) -> Daemon:
    """Each workspace has copies of one applied run, and every third is paused."""
    daemon = Daemon(Path.home() / f"commands-{count}")
    source = daemon.workspace("original", {"main.tf": TEMPLATE})
    for number in range(count):
        daemon.workspace(f"app-{number}", source)
    daemon.start()
    original = daemon.apply("original").id
    daemon.stop()
    copies = f"""(SELECT row_number() OVER (ORDER BY value, w.seq) AS n, w.id, w.name
        FROM generate_series(1, {RUNS_PER_WORKSPACE}), workspaces w WHERE w.name <> 'original') c"""
    run, of_original = numbered("run", "c.n"), f"id = '{original}'"
    copy_rows(daemon, "runs", of_original, copies, id=run, workspace="c.id")
    data = f"replace(replace(t.data, '{original}', {run}), 'original', c.name)"
    place = f"replace(t.place, '{original}', {run})"
    copy_rows(
        daemon,
        "applies",
        of_original,
        copies,
        id=run,
        workspace="c.id",
        name="c.name",
        place=place,
        data=data,
    )
    (workspace,) = query(daemon, "SELECT id FROM workspaces WHERE name = 'original'")
    event = (
        f"replace(replace(replace(t.event, '{original}', {run}), '{workspace}', c.id), 'original', c.name)"
    )
    copy_rows(daemon, "audit_log", f"event LIKE '%{original}%'", copies, event=event)
    daemon.sqlite("""UPDATE workspaces SET
            baseline = (SELECT baseline FROM workspaces WHERE name = 'original'),
            current_run = (SELECT id FROM runs WHERE workspace = workspaces.id ORDER BY seq DESC LIMIT 1);
        INSERT INTO pause_reasons (workspace, place, reason_key, scope, by_user, at, sentence, run)
            SELECT id, 0, name, 'workspace', 'owner', created_at, 'pushed the state ' || name, current_run
            FROM workspaces WHERE seq % 3 = 0""")
    daemon.start()
    return daemon


def everyday_work(daemon: Daemon) -> dict[str, tuple[int, Callable[[], object]]]:
    """Each command or page, with its target."""
    browser = signed_in(daemon)
    (run,) = query(daemon, "SELECT id FROM runs ORDER BY seq LIMIT 1")

    def load(path: str) -> None:
        with browser.open(f"{daemon.url}/app/acme/{path}") as response:
            assert b"Applied" in response.read()

    def command(line: str) -> Callable[[], object]:
        return partial(daemon.cli, *line.split())

    def pause_and_resume(pattern: str) -> None:
        for verb in ("pause", "resume"):
            daemon.cli("workspace", verb, pattern)

    return {
        "status": (LINEAR, command("status")),
        "workspace list": (LINEAR, command("workspace list")),
        "the workspace list page": (LINEAR, partial(load, "workspaces")),
        "config diff": (LINEAR, command("config diff")),
        "a run's page": (CONSTANT, partial(load, f"workspaces/original/runs/{run}")),
        "a workspace's page": (CONSTANT, partial(load, "workspaces/original")),
        "run list --applied, one workspace": (LINEAR, command("run list app-7 --applied")),
        "audit, one workspace": (LINEAR, command("audit --workspace app-7")),
        "pause and resume, one workspace": (CONSTANT, partial(pause_and_resume, "app-7")),
        "pause and resume, all": (LINEAR, partial(pause_and_resume, "*")),
    }


def cpu_seconds(daemon: Daemon, work: Callable[[], object]) -> float:
    before = own_cpu_seconds() + process_seconds(daemon.pid)
    work()
    return own_cpu_seconds() + process_seconds(daemon.pid) - before


def measure_commands(count: int) -> bool:
    results = []
    for size in (count, 10 * count):
        daemon = with_history(size)
        works = everyday_work(daemon)
        results.append(
            {label: median(cpu_seconds(daemon, work) for _ in range(7)) for label, (_, work) in works.items()}
        )
        daemon.stop()
    print(f"CPU for {count} and {10 * count} workspaces, with {RUNS_PER_WORKSPACE} runs in each")
    return compare(results[0], results[1], {label: target for label, (target, _) in works.items()})


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=["log", "undo", "commands"])
    parser.add_argument("--undone", type=int, default=20, help="the workspaces of the smaller change")
    parser.add_argument("--own-roots", action="store_true", help="give each of them its own root module")
    parser.add_argument("--workspaces", type=int, default=150, help="those of the smaller installation")
    arguments = parser.parse_args()
    parts: dict[str, Callable[[], bool]] = {
        "log": measure_log,
        "undo": partial(measure_undo, arguments.undone, arguments.own_roots),
        "commands": partial(measure_commands, arguments.workspaces),
    }
    met = [parts[name]() for name in arguments.only or parts]
    raise SystemExit(0 if all(met) else 1)
