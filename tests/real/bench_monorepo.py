"""Measures the CPU time, disk space and transfers of runs in repositories with many root modules."""

import argparse
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from statistics import mean, median
from typing import Any

from harness.agent import Machine
from harness.daemon import Daemon, Run
from harness.monorepo import SMALL, GitServer, Monorepo, module_versions, root_name, root_path
from harness.proxy import CountingProxy
from harness.tools import TOOLS, Engine
from harness.usage import CpuMeter, allocated_bytes, cpu_model, outside_engine, step_seconds
from harness.util import execute, hcl_attributes, wait_for
from harness.workflow import watch

SOURCES = {"watched": "a watched repository", "git": "an unwatched git URL", "directory": "a directory"}
# The targets for a warm local run in a watched repository of this size.
TARGET_ROOTS, TARGET_RATIO, TARGET_PLAN_BYTES = 1500, 2, 3e6
RAISED_LIMITS = {"max_configuration_files": 10_000_000, "max_configuration_size": "64 GiB"}
WAITING, APPLIED = "needs-confirmation", "applied"


class RefusedError(Exception):
    """The repository exceeds the limit that the message names."""


class Bench:
    """The options, and the repositories that all parts share."""

    def __init__(self, options: argparse.Namespace, server: GitServer) -> None:
        self.options, self.server = options, server
        self.repository: Callable[[int], Monorepo] = cache(lambda roots: Monorepo(server, roots))


@dataclass
class Cost:
    cpu: float
    downloads: int
    from_agent: int
    to_agent: int

    def __add__(self, other: "Cost") -> "Cost":
        return Cost(**{name: value + getattr(other, name) for name, value in vars(self).items()})


class Database:
    """One read-only SQLite shell. Polling the API, or starting a shell per query, would distort the times."""

    def __init__(self, daemon: Daemon) -> None:
        options = ("-readonly", "-bail", "-cmd", ".timeout 60000")
        command = (TOOLS / "sqlite/bin/sqlite3", *options, daemon.data_dir / "signalbox.db")
        self.shell = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def value(self, statement: str) -> str:
        """The statement must return exactly one row."""
        assert self.shell.stdin
        assert self.shell.stdout
        print(f"{statement};", file=self.shell.stdin, flush=True)
        row: str = self.shell.stdout.readline()
        assert row, f"SQLite failed on: {statement}"
        return row.strip()

    def close(self) -> None:
        self.shell.communicate()


class Installation:
    """A daemon with a workspace for each of the first roots of a repository, and optionally an agent."""

    def __init__(self, bench: Bench, directory: Path, repository: Monorepo, source: str) -> None:
        self.server, self.repository, self.source = bench.server, repository, source
        self.directory, self.daemon = directory, Daemon(directory / "daemon")
        self.daemon.server |= {"max_concurrent_runs": bench.options.concurrency, "vcs_poll_interval": "1h"}
        if bench.options.raise_limits:
            self.daemon.server |= RAISED_LIMITS
        self.data_dirs = [self.daemon.data_dir]
        self._meter = CpuMeter()
        self._proxy: CountingProxy | None = None

    @contextmanager
    def running(self, workspaces: int, *, agent: bool = False, auto_apply: bool = False) -> Iterator[None]:
        with ExitStack() as stack:
            machine = Machine(self.directory / "machine", self.daemon) if agent else None
            settings = {"auto_apply": auto_apply, "confirm_first_plan": False}
            self._declare(workspaces, settings | ({"agent_pool": "private"} if agent else {}))
            self.server.take_module_downloads()
            stack.callback(self.daemon.stop)
            self.daemon.start()
            self.database = stack.enter_context(closing(Database(self.daemon)))
            self._meter.excluded.add(self.database.shell.pid)
            if machine:
                self._proxy = stack.enter_context(closing(CountingProxy(self.daemon.endpoint)))
                machine.env |= {
                    "SIGNALBOX_ADDRESS": f"http://127.0.0.1:{self._proxy.port}",
                    "RUST_LOG": "warn",
                }
                stack.enter_context(closing(machine)).start("bench")
                self.data_dirs.append(machine.data_dir)
                wait_for("the agent", lambda: self.daemon.json("agent-pool", "list")[0]["agents"])
            if self.source == "watched":
                self.sync()
            yield

    def _declare(self, workspaces: int, common: dict[str, Any]) -> None:
        if self.source == "directory":
            self.repository.check_out(self.directory / "source")
        git = f'source "git" {{\n{hcl_attributes({"url": self.repository.url, "ref": "main"})}}}\n'
        for number in range(workspaces):
            name, settings = root_name(number), common | {"working_directory": root_path(number)}
            if self.source == "watched":
                watch(self.daemon, name, self.repository.url, "push = true", **settings)
            elif self.source == "git":
                self.daemon.workspace(name, blocks=git, **settings)
            else:
                self.daemon.workspace(name, self.directory / "source", **settings)

    def sync(self) -> None:
        def has_polled() -> bool:
            result = self.daemon.cli("vcs", "sync", status=None)
            assert result.returncode == 0 or "still in progress" in result.stdout + result.stderr, result
            return bool(result.returncode == 0)

        wait_for("the poll", has_polled)

    def push(self, numbers: Sequence[int]) -> list[str]:
        """Changes these roots in one commit, and returns the IDs of their runs."""
        self.repository.change(numbers)
        return self.start_runs(numbers)

    def start_runs(self, numbers: Sequence[int]) -> list[str]:
        last = self.database.value("SELECT coalesce(max(seq), 0) FROM runs")
        if self.source == "watched":
            self.sync()
        else:
            if self.source == "directory":
                self.repository.check_out(self.directory / "source")
            for number in numbers:
                self.daemon.run(root_name(number))
        runs = self.database.value(f"SELECT group_concat(id, ' ') FROM runs WHERE seq > {last}").split()
        assert len(runs) == len(numbers), f"{len(runs)} runs for {len(numbers)} roots:\n{self.daemon.log()}"
        return runs

    def expect(self, run: str, expected: str) -> None:
        """Waits for a state, and fails with the run's error if it ends in another."""

        def has_arrived() -> bool:
            state, final = self.database.value(f"SELECT state, final FROM runs WHERE id = '{run}'").split("|")
            if final == "1" and state != expected:
                failed = Run(self.daemon, run)
                error = f"{failed.show()['error']}\n{failed.log()}"
                if limit := re.search(r"raise (max_configuration_\w+)", error):
                    raise RefusedError(limit[1])
                raise AssertionError(f"{run} is {state}, not {expected}: {error}")
            return state == expected

        wait_for(f"{run} to be {expected}", has_arrived)

    def cost(self) -> Cost:
        """The cost since the last call, or since the start, once background work has ended."""
        cpu = self._meter.lap()
        transfers = self._proxy.take_counts() if self._proxy else (0, 0)
        return Cost(cpu, self.server.take_module_downloads(), *transfers)

    def plan(self, number: int) -> tuple[str, Cost]:
        (run,) = self.push([number])
        self.expect(run, WAITING)
        return run, self.cost()

    def apply(self, run: str) -> Cost:
        self.daemon.api(f"runs/{run}/actions/apply", {})
        self.expect(run, APPLIED)
        return self.cost()


def seconds(value: float | None) -> str:
    return "unknown" if value is None else f"{value:.2f} s"


def size(count: float) -> str:
    return f"{count / 1e6:,.1f} MB" if abs(count) >= 1e6 else f"{count / 1e3:.0f} kB"


def table(title: str, corner: str, columns: dict[str, dict[str, str]]) -> None:
    """Prints columns of cells by row label. A column may omit rows."""
    print(f"\n{title}\n\n| {' | '.join([corner, *columns])} |\n|---|{'--:|' * len(columns)}")
    for label in dict.fromkeys(label for cells in columns.values() for label in cells):
        print(f"| {' | '.join([label, *(cells.get(label, '') for cells in columns.values())])} |")


@dataclass
class Samples:
    cold: Cost
    plans: list[Cost]
    applies: list[Cost]
    outside_engine: list[float | None]
    plan_bytes: float
    other_bytes: float

    @property
    def warm(self) -> list[Cost]:
        return [plan + apply for plan, apply in zip(self.plans, self.applies, strict=True)]

    def ratio(self, small: "Samples") -> float:
        return median_cpu(self.warm) / median_cpu(small.warm)


def median_cpu(costs: list[Cost]) -> float:
    return median(cost.cpu for cost in costs)


def sample_runs(site: Installation, count: int) -> Samples:
    """One cold run, then plans in other roots that all wait, and then their applies."""
    run, cold = site.plan(0)
    cold += site.apply(run)
    plans = dict([site.plan(1)])
    with_one = allocated_bytes(*site.data_dirs)
    plans.update(site.plan(number) for number in range(2, count + 1))
    plan_bytes = (allocated_bytes(*site.data_dirs) - with_one) / (count - 1)
    applies = {run: site.apply(run) for run in plans}
    outside = [
        outside_engine((plans[run] + applies[run]).cpu, step_seconds(site.daemon.data_dir, [run]))
        for run in plans
    ]
    return Samples(cold, [*plans.values()], [*applies.values()], outside, plan_bytes, with_one - plan_bytes)


def describe(samples: Samples, small: Samples, agent: bool) -> dict[str, str]:
    cold, warm = samples.cold, samples.warm
    cells = {
        "CPU from push to waiting plan": seconds(median_cpu(samples.plans)),
        "CPU of the apply": seconds(median_cpu(samples.applies)),
        "CPU of a warm run": seconds(median_cpu(warm)),
        f"Relative to {SMALL} roots": f"{samples.ratio(small):.2f}",
    }
    if not agent:
        known = [used for used in samples.outside_engine if used is not None]
        cells["CPU of a warm run outside the engine"] = seconds(median(known) if known else None)
    cells |= {
        "CPU of the start and the cold run": seconds(cold.cpu),
        "Disk per waiting plan": size(samples.plan_bytes),
        "Other data on disk": size(samples.other_bytes),
        "Module downloads, cold and warm": f"{cold.downloads} and {median(c.downloads for c in warm):g}",
    }
    if agent:
        cells |= {
            "Cold run, to the agent": size(cold.to_agent),
            "Cold run, from the agent": size(cold.from_agent),
            "Warm run, to the agent": size(median(cost.to_agent for cost in warm)),
            "Warm run, from the agent": size(median(cost.from_agent for cost in warm)),
        }
    return cells


def measure_runs(bench: Bench, agent: bool = False) -> bool:
    options, results, columns = bench.options, {}, {}
    for roots in sorted({SMALL, *options.roots}):
        repository = bench.repository(roots)
        directory = Path.home() / f"{'agent' if agent else 'runs'}-{roots}"
        site = Installation(bench, directory, repository, options.source)
        cells = {"Files": f"{len(repository.file_sizes):,} of {mean(repository.file_sizes) / 1e3:.1f} kB"}
        try:
            with site.running(options.samples + 1, agent=agent):
                results[roots] = sample_runs(site, options.samples)
            cells |= describe(results[roots], results[SMALL], agent)
        except RefusedError as limit:
            cells["Refused by"] = f"`{limit}`"
        columns[f"{roots:,}"] = cells
    where = "Runs on an agent" if agent else "Local runs"
    table(f"{where} from {SOURCES[options.source]}, medians of {options.samples} warm runs", "Roots", columns)
    if agent or options.source != "watched" or TARGET_ROOTS not in options.roots:
        return True
    found = results.get(TARGET_ROOTS)
    met = bool(
        found and found.ratio(results[SMALL]) <= TARGET_RATIO and found.plan_bytes <= TARGET_PLAN_BYTES
    )
    targets = f"at most {TARGET_RATIO} times the CPU time, and {size(TARGET_PLAN_BYTES)} per waiting plan"
    print(f"\nTargets at {TARGET_ROOTS:,} roots ({targets}): {'met' if met else 'missed'}")
    return met


def stored_bytes(site: Installation) -> dict[str, int]:
    site.cost()
    blobs, backup = allocated_bytes(site.daemon.data_dir / "blobs"), site.directory / "backup.tar.gz"
    # The files would also count the preallocated log, and omit pages that are only in the log.
    database = int(site.database.value("PRAGMA page_count")) * int(site.database.value("PRAGMA page_size"))
    sizes = {"`blobs` and the database": blobs + database, "Data directory": allocated_bytes(*site.data_dirs)}
    site.daemon.admin("backup", backup)
    sizes["Backup"] = backup.stat().st_size
    backup.unlink()
    return sizes


def measure_storage(bench: Bench) -> bool:
    options, commits = bench.options, bench.options.commits
    site = Installation(bench, Path.home() / "storage", bench.repository(options.size), options.source)

    def apply_commits(numbers: range) -> dict[str, int]:
        for number in numbers:
            (run,) = site.push([number % SMALL])
            site.expect(run, APPLIED)
        return stored_bytes(site)

    with site.running(SMALL, auto_apply=True):
        before, after = apply_commits(range(1)), apply_commits(range(1, commits + 1))
    growth = {label: after[label] - before[label] for label in before}
    columns = {
        "After the first run": {label: size(count) for label, count in before.items()},
        f"Growth in {commits} commits": {label: size(count) for label, count in growth.items()},
        "Per commit": {label: size(count / commits) for label, count in growth.items()},
    }
    table(
        f"Small commits with a run each, in {SOURCES[options.source]} of {options.size:,} roots",
        "Storage",
        columns,
    )
    return True


def run_by_hand(checkout: Path, numbers: Sequence[int], concurrency: int) -> tuple[float, float]:
    """The elapsed and CPU seconds of Terraform under `xargs`."""
    terraform, log = Engine(checkout.with_name("terraform")), checkout.with_name("xargs.log")
    steps = ("init", "plan -out=plan", "show -json plan", "apply plan")
    # Status 255 stops xargs.
    script = " && ".join(f'"$0" -chdir="$1" {step}' for step in steps) + " || exit 255"
    roots = checkout.with_name("roots")
    roots.write_text("".join(f"{root_path(number)}\n" for number in numbers))
    command = ("xargs", f"--arg-file={roots}", f"-P{concurrency}", "-n1", "sh", "-c", script, terraform.path)
    began = time.monotonic()
    with (
        log.open("w") as errors,
        subprocess.Popen(
            command, cwd=checkout, env=terraform.env, stdout=subprocess.DEVNULL, stderr=errors
        ) as xargs,
    ):
        # RUSAGE_CHILDREN would include the git server's processes.
        _, status, usage = os.wait4(xargs.pid, 0)
    assert status == 0, f"Terraform failed under xargs:\n{log.read_text()}"
    return time.monotonic() - began, usage.ru_utime + usage.ru_stime


def measure_change(bench: Bench) -> bool:
    options, repository = bench.options, bench.repository(bench.options.size)
    numbers = [index * options.size // options.changed for index in range(options.changed)]
    site = Installation(bench, Path.home() / "change", repository, "watched")
    with site.running(options.size, auto_apply=True):
        repository.change(numbers)
        site.cost()
        began = time.monotonic()
        runs = site.start_runs(numbers)
        for run in runs:
            site.expect(run, APPLIED)
        elapsed = time.monotonic() - began
        cost, steps = site.cost(), step_seconds(site.daemon.data_dir, runs)
    checkout = repository.check_out(site.directory / "checkout")
    bare_elapsed, bare_cpu = run_by_hand(checkout, numbers, options.concurrency)
    versions = len({version for number in numbers for version in module_versions(number)})
    labels = ("Elapsed time (target: 1.0)", "CPU time", f"Module downloads (aim: {versions})")
    columns = {
        "Signalbox": (seconds(elapsed), seconds(cost.cpu), f"{cost.downloads:,}"),
        "`xargs`": (seconds(bare_elapsed), seconds(bare_cpu), f"{bench.server.take_module_downloads():,}"),
        "Ratio": (f"{elapsed / bare_elapsed:.2f}", f"{cost.cpu / bare_cpu:.2f}", ""),
    }
    title = f"One commit across {len(runs):,} of {options.size:,} roots, {options.concurrency} at a time"
    table(
        title, "Measurement", {name: dict(zip(labels, cells, strict=True)) for name, cells in columns.items()}
    )
    shares: dict[str, float | None] = {f"`{name}`": used for name, used in steps.items()}
    shares["Daemon and executors"] = cost.cpu - sum(steps.values())
    shares["Total outside the engine"] = outside_engine(cost.cpu, steps)
    per_run = {label: seconds(used and used / len(runs)) for label, used in shares.items()}
    table("Signalbox's CPU time in that change", "Step", {"Per run": per_run})
    return elapsed <= bare_elapsed


PARTS: dict[str, Callable[[Bench], bool]] = {
    "runs": measure_runs,
    "agent": lambda bench: measure_runs(bench, agent=True),
    "storage": measure_storage,
    "change": measure_change,
}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter
    )
    add = parser.add_argument
    add("parts", nargs="*", default=list(PARTS), metavar="PART", help="the parts to run")
    add(
        "--roots",
        type=int,
        nargs="+",
        default=[150, 1500, 15_000],
        help=f"runs, agent: sizes besides {SMALL}",
    )
    add("--samples", type=int, default=5, help="runs, agent: warm runs per size")
    add("--source", choices=SOURCES, default="watched", help="runs, agent, storage: the kind of source")
    add("--size", type=int, default=1500, help="storage, change: roots in the repository")
    add("--commits", type=int, default=100, help="storage: commits after the first run")
    add("--changed", type=int, default=300, help="change: roots that the commit changes")
    add("--concurrency", type=int, default=4, help="change: runs at a time")
    add("--raise-limits", action="store_true", help="lift the limits on a configuration's size and files")
    options = parser.parse_args()
    problems = {
        f"the parts are {', '.join(PARTS)}": not set(options.parts) <= set(PARTS),
        f"--roots and --size must be at least {SMALL}": min(*options.roots, options.size) < SMALL,
        f"--samples must be from 2 to {SMALL - 1}": not 2 <= options.samples < SMALL,
        "--commits and --concurrency must be at least 1": min(options.commits, options.concurrency) < 1,
        "--changed must be from 1 to --size": "change" in options.parts
        and not 1 <= options.changed <= options.size,
    }
    for message, applies in problems.items():
        if applies:
            parser.error(message)
    return options


def main() -> int:
    options, met = parse_options(), True
    programs = [
        execute(program, "--version").stdout.splitlines()[0] for program in ("signalbox", "terraform")
    ]
    print(f"{', '.join(programs)}, {len(os.sched_getaffinity(0))} cores of {cpu_model()}")
    with closing(GitServer(Path.home() / "git")) as server:
        bench = Bench(options, server)
        for part in dict.fromkeys(options.parts):
            try:
                met &= PARTS[part](bench)
            except RefusedError as limit:
                print(f"\n`{part}` with {options.size:,} roots was refused by `{limit}`")
    return 0 if met else 1


if __name__ == "__main__":
    raise SystemExit(main())
