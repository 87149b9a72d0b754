"""Compares other Signalbox binaries with this one, on work that Signalbox itself does."""

import argparse
import json
import os
import resource
import shutil
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median

from harness.daemon import Daemon
from harness.util import execute, write_files

POLICY = """
import "strings"
servers = map range(100000) as n { {"name": "srv-" + string(n), "size": "medium"} }
main = rule { all servers as s { strings.has_prefix(s.name, "srv-") and s.size in ["small", "medium"] } }
"""


def large_state() -> str:
    """About 20 MB."""
    instances = [{"index_key": n, "attributes": {"id": f"{n:05}" * 200}} for n in range(20_000)]
    provider = 'provider["registry.terraform.io/hashicorp/aws"]'
    block = {"mode": "managed", "type": "aws_subnet", "name": "a", "provider": provider}
    header = {"version": 4, "terraform_version": "1.11.2", "serial": 1, "lineage": "bench", "outputs": {}}
    return json.dumps(header | {"resources": [block | {"instances": instances}]})


def cpu_seconds(daemon: Daemon, work: Callable[[], object]) -> float:
    """The CPU time of the daemon and of the commands that `work` runs."""

    def total() -> float:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        # Linux's clock ID for the CPU time of a process, as from clock_getcpuclockid(3).
        return children.ru_utime + children.ru_stime + time.clock_gettime(~daemon.pid << 3 | 2)

    before = total()
    work()
    return total() - before


def resident_megabytes(daemon: Daemon) -> float:
    status = Path(f"/proc/{daemon.pid}/status").read_text()
    return int(status.split("VmRSS:")[1].split()[0]) * 1024 / 1e6


def measure(binary: Path, inputs: Path, directory: Path) -> dict[str, float]:
    daemon = Daemon(directory)
    (directory / "signalbox").symlink_to(binary)
    daemon.env["PATH"] = f"{directory}:{os.environ['PATH']}"
    daemon.server["encryption_key"] = execute("signalbox", "encryption", "key").stdout.strip()
    daemon.server["max_requests_per_second"] = 1_000_000
    for number in range(20):
        daemon.workspace(f"app-{number}")
    daemon.start()
    results = {"Binary, MB": binary.stat().st_size / 1e6, "Idle daemon, MB": resident_megabytes(daemon)}
    with daemon.config.open("a") as config:
        config.writelines(
            f'workspace "app-{n}" {{ variables = {{ size = {n} }} }}\n' for n in range(20, 10_000)
        )
    workloads: dict[str, Callable[[], object]] = {
        "200 lists of 20 workspaces": lambda: [
            daemon.api("organizations/acme/workspaces") for _ in range(200)
        ],
        "Push and pull of a 20 MB state": lambda: [
            daemon.cli("state", "push", "app-0", inputs / "state.json"),
            daemon.cli("state", "pull", "app-0"),
        ],
        "Sentinel over 100,000 maps": lambda: daemon.cli("sentinel", "apply", "p.sentinel", cwd=inputs),
        "Check of 10,000 workspaces": lambda: daemon.cli("config", "check", daemon.config),
    }
    results |= {f"{name}, s": cpu_seconds(daemon, work) for name, work in workloads.items()}
    daemon.stop()
    return results


def compare(binaries: list[Path], rounds: int) -> None:
    inputs = write_files(Path.home() / "inputs", {"state.json": large_state(), "p.sentinel": POLICY})
    samples: list[list[dict[str, float]]] = [[] for _ in binaries]
    for _ in range(rounds):
        for binary, own in zip(binaries, samples, strict=True):
            with tempfile.TemporaryDirectory(dir=Path.home()) as directory:
                own.append(measure(binary, inputs, Path(directory)))
    print(f"{'Median (ratio to the first)':36}", *(f"{binary.name:>15}" for binary in binaries))
    for name in samples[0][0]:
        medians = [median(sample[name] for sample in own) for own in samples]
        print(f"{name:36}", *(f"{value:8.2f} ({value / medians[0]:.2f})" for value in medians))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("others", type=Path, nargs="+", help="absolute paths that any user can execute")
    parser.add_argument("--rounds", type=int, default=7)
    arguments = parser.parse_args()
    for other in arguments.others:
        if not (other.is_absolute() and shutil.which(other)):
            parser.error(f"{other} is not the absolute path of a binary that the test user can execute")
    compare([Path(str(shutil.which("signalbox"))), *arguments.others], arguments.rounds)
