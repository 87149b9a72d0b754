"""The CPU time and disk space that daemons and agents use."""

import json
import os
import resource
import time
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from .util import execute, wait_for

TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
# Processes are idle if they use less than this CPU time in this period. A daemon's timers never stop.
IDLE_CPU_SECONDS, IDLE_PERIOD_SECONDS = 0.01, 0.5


@dataclass
class _Reading:
    at: float
    processes: set[int]
    cpu_seconds: float


def _stat(directory: Path) -> list[str]:
    """The fields of proc_pid_stat(5), from the state onwards."""
    return (directory / "stat").read_text().rpartition(")")[2].split()


def process_seconds(pid: int) -> float:
    """The CPU time of a process, without its children."""
    # Linux's clock ID, as from clock_getcpuclockid(3).
    return time.clock_gettime(~pid << 3 | 2)


def _read_if_asleep(excluded: set[int]) -> _Reading | None:
    """None if a thread is running or waiting for the disk, or has just exited."""
    processes = {int(path.name) for path in Path("/proc").glob("[0-9]*")} - excluded
    seconds = 0.0
    try:
        for pid in processes:
            directory = Path(f"/proc/{pid}")
            if any(_stat(thread)[0] in "RD" for thread in (directory / "task").iterdir()):
                return None
            reaped = sum(map(int, _stat(directory)[13:15])) / TICKS_PER_SECOND
            seconds += reaped + process_seconds(pid)
    except OSError:
        return None
    return _Reading(time.monotonic(), processes, seconds)


def _cpu_seconds_when_idle(excluded: set[int]) -> float:
    first: _Reading | None = None

    def idle() -> _Reading | None:
        nonlocal first
        now = _read_if_asleep(excluded)
        if (
            now
            and first
            and now.processes == first.processes
            and now.cpu_seconds - first.cpu_seconds < IDLE_CPU_SECONDS
        ):
            return now if now.at - first.at >= IDLE_PERIOD_SECONDS else None
        first = now
        return None

    reading: _Reading = wait_for("all processes to be idle", idle)
    return reading.cpu_seconds


class CpuMeter:
    """Measures every other process in the tests' PID namespace, with the children that it reaped.

    That includes orphans, which PID 1 reaps. It excludes this process and the commands that it has run to
    completion. Create the meter before starting a daemon, and discard it before stopping one.
    """

    def __init__(self) -> None:
        assert os.getppid() == 1, "other processes would be measured; run this through .ci/tests/real-python"
        self.excluded = {os.getpid()}
        self._last = _cpu_seconds_when_idle(self.excluded)

    def lap(self) -> float:
        """Waits for background work to end, and returns the CPU seconds since the last lap."""
        before, self._last = self._last, _cpu_seconds_when_idle(self.excluded)
        return self._last - before


def own_cpu_seconds() -> float:
    """The CPU time of the commands that this process has run."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def step_seconds(data_dir: Path, runs: Iterable[str]) -> dict[str, float]:
    """The CPU time of these local runs, by step."""
    milliseconds: Counter[str] = Counter()
    for run in runs:
        for file in (data_dir / "runs" / run).glob("*/result.json"):
            for step in json.loads(file.read_text())["steps"]:
                milliseconds[step["name"]] += step["user_cpu_ms"] + step["system_cpu_ms"]
    return {name: used / 1000 for name, used in milliseconds.most_common() if used}


def outside_engine(cpu: float, steps: dict[str, float]) -> float | None:
    """The engine's steps include its children: providers, and git if the engine downloads a module."""
    engine = sum(used for name, used in steps.items() if name.startswith("terraform "))
    return cpu - engine if engine else None


def allocated_bytes(*directories: Path) -> int:
    """Counts a file with several hard links once. Unreadable directories cause a warning."""
    options = ("--summarize", "--total", "--block-size=1")
    return int(execute("du", *options, *directories, status=None, stderr=None).stdout.split()[-2])


def cpu_model() -> str:
    lines = execute("lscpu").stdout.splitlines()
    return next((line.split(":", 1)[1].strip() for line in lines if "Model name:" in line), "unknown CPU")
