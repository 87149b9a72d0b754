"""Compares each stage of a single-job agent on an empty disk with the same commands in a fresh checkout."""

import argparse
import os
import shutil
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from statistics import median

from bench_providers import LOCK_FILE, Configuration, Parameter
from harness.agent import Machine
from harness.aws import Moto
from harness.daemon import Daemon
from harness.tools import PACKED, Engine, filesystem_mirror
from harness.usage import CpuMeter, own_cpu_seconds
from harness.util import TIMEOUT_SECONDS, write_files

STAGES = {
    "plan": ("init -input=false", "plan -out=../plan", "show -json ../plan"),
    "apply": ("init -input=false", "apply ../plan"),
}
UNITS = ("elapsed s", "CPU s")
# The ratio of elapsed times. With a small provider, the agent's fixed costs are a large part of a stage.
TARGETS = {"aws": 1.0, "random": None}


class Pet:
    """Each variant replaces a `random_pet`."""

    def __init__(self) -> None:
        self.env: dict[str, str] = {}

    def files(self, name: str, revision: int) -> dict[str, str]:
        return {"main.tf": f'resource "random_pet" "{name}" {{ prefix = {revision} }}\n'}

    def verify(self, name: str, revision: int) -> None:
        """Nothing exists outside the state."""


class Benchmark:
    """Starts an agent for each stage, as a Kubernetes Job does, and times it until it exits."""

    def __init__(self, directory: Path, moto: Moto, configuration: Configuration) -> None:
        self.directory = directory
        self.meter = CpuMeter()
        self.meter.excluded.add(moto.pid)
        self.configuration = configuration
        self.samples: dict[tuple[str, str], list[tuple[float, float]]] = defaultdict(list)
        self.terraform = Engine(directory / "terraform-home")
        self.terraform.env |= configuration.env
        self.terraform.terraformrc(filesystem_mirror(PACKED))
        checkout = write_files(directory / "lock", configuration.files("lock", 0))
        self.terraform(checkout, "providers", "lock", f"-fs-mirror={PACKED}")
        self.lock_file = {LOCK_FILE: (checkout / LOCK_FILE).read_text()}

        self.daemon = Daemon(directory / "daemon")
        self.pod = Machine(directory / "pod", self.daemon)
        self.pod.terraformrc(filesystem_mirror(PACKED))
        self.source = self.daemon.workspace(
            "bench", self.lock_file, agent_pool="private", environment=configuration.env
        )
        self.daemon.start()

    @contextmanager
    def timing(self, stage: str, variant: str) -> Iterator[None]:
        # Do not charge one variant for writing another's provider to disk.
        os.sync()
        self.meter.lap()
        cpu, start = own_cpu_seconds(), time.perf_counter()
        yield
        elapsed = time.perf_counter() - start
        self.samples[stage, variant].append((elapsed, own_cpu_seconds() - cpu + self.meter.lap()))

    def job(self, revision: int) -> None:
        write_files(self.source, self.configuration.files("job", revision))
        run = self.daemon.run("bench", "--auto-apply")
        for stage in STAGES:
            run.waits_for("agent")
            with self.timing(stage, "job"):
                self.pod.start(stage, "--single-job", "300")
                assert self.pod.process.wait(TIMEOUT_SECONDS) == 0
            shutil.rmtree(self.pod.data_dir)
        run.expect("Applied")

    def fresh(self, revision: int) -> None:
        files = self.lock_file | self.configuration.files("fresh", revision)
        checkout = write_files(self.directory / "fresh", files)
        for stage, commands in STAGES.items():
            with self.timing(stage, "fresh"):
                for command in commands:
                    self.terraform(checkout, *command.split())
            shutil.rmtree(checkout / ".terraform")

    def measure(self, rounds: int) -> None:
        variants = [self.job, self.fresh]
        for revision in range(1, rounds + 1):
            for variant in variants:
                variant(revision)
                self.configuration.verify(variant.__name__, revision)
            variants.reverse()

    def report(self, target: float | None) -> bool:
        """Returns whether the target is met."""
        print(f"{'median':20}{'job':>10}{'fresh':>10}{'ratio':>10}")
        is_met = True
        for stage in STAGES:
            for index, unit in enumerate(UNITS):
                job, fresh = (
                    median(one[index] for one in self.samples[stage, name]) for name in ("job", "fresh")
                )
                limit = target if unit == "elapsed s" else None
                note = f", target {limit}" if limit else ""
                print(f"{f'{stage}, {unit}':20}{job:10.2f}{fresh:10.2f}{job / fresh:10.2f}{note}")
                is_met &= not limit or job / fresh <= limit
        return is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="runs of each variant")
    parser.add_argument("--only", nargs="+", choices=TARGETS, default=TARGETS, help="the providers to use")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")

    directory, is_met = Path.home(), True
    with closing(Moto(directory / "moto.log")) as moto:
        for name in arguments.only:
            print(f"\n== {name}, {os.cpu_count()} cores")
            configuration: Configuration = Parameter(moto) if name == "aws" else Pet()
            benchmark = Benchmark(directory / name, moto, configuration)
            benchmark.measure(arguments.rounds)
            benchmark.daemon.stop()
            is_met &= benchmark.report(TARGETS[name])
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
