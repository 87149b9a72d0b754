"""Compares runs with the AWS provider, installed from a local zip, with the same commands run by hand."""

import argparse
import os
import shutil
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from harness import reference
from harness.aws import Moto
from harness.daemon import Daemon
from harness.registry import Package
from harness.tools import PACKED, Engine, filesystem_mirror
from harness.usage import CpuMeter, own_cpu_seconds, step_seconds
from harness.util import write_files

# Without an `endpoints` block, which takes seconds to validate, and which real configurations rarely have.
PARAMETER = """
provider "aws" { skip_requesting_account_id = true }

resource "aws_ssm_parameter" "revision" {
  name  = "NAME"
  type  = "String"
  value = "REVISION"
}
"""
LOCK_FILE = ".terraform.lock.hcl"
COMMANDS = ("init -input=false", "plan -out=plan", "show -json plan", "apply plan")
SAMPLE_SECONDS = 0.1
TARGETS = {"elapsed s": 0.35, "CPU s": 0.35, "peak MB": 0.5}


@dataclass
class Cost:
    totals: dict[str, float]
    # CPU seconds.
    steps: dict[str, float]


def anonymous_megabytes(excluded: set[int]) -> float:
    """The sum over all other processes. Pages of the provider's file are shared, and so are left out."""
    total = 0
    for status in Path("/proc").glob("[0-9]*/status"):
        with suppress(OSError, IndexError):
            if int(status.parent.name) not in excluded:
                total += int(status.read_text().split("RssAnon:")[1].split()[0])
    return total / 1024


@dataclass
class Parameter:
    """Each variant changes a parameter of its own."""

    moto: Moto

    def files(self, name: str, revision: int) -> dict[str, str]:
        return {"main.tf": PARAMETER.replace("NAME", name).replace("REVISION", str(revision))}

    def verify(self, name: str, revision: int) -> None:
        assert self.moto.client("ssm").get_parameter(Name=name)["Parameter"]["Value"] == str(revision)


class Reference:
    """All variants change a default tag of the same resources."""

    def __init__(self, moto: Moto) -> None:
        self.moto = moto
        reference.prepare(moto, "dev")

    def files(self, name: str, revision: int) -> dict[str, str]:
        files = reference.without_endpoints(reference.files(self.moto, "dev"))
        if revision:
            files["main.tf"] = files["main.tf"].replace('"platform"', f'"{name}-{revision}"')
        return files

    def verify(self, name: str, revision: int) -> None:
        tagged = [{"Name": "tag:Team", "Values": [f"{name}-{revision}"]}]
        assert self.moto.client("ec2").describe_vpcs(Filters=tagged)["Vpcs"]
        self._keep_only_tag(f"{name}-{revision}")

    def _keep_only_tag(self, team: str) -> None:
        """moto keeps the earlier values of a table's tag, and cannot list them once they fill a page."""
        dynamodb = self.moto.client("dynamodb")
        table = dynamodb.describe_table(TableName="shop-dev-orders")["Table"]["TableArn"]
        dynamodb.untag_resource(ResourceArn=table, TagKeys=["Team"])
        dynamodb.tag_resource(ResourceArn=table, Tags=[{"Key": "Team", "Value": team}])


class Benchmark:
    """Each variant applies one change, and returns the CPU seconds per step."""

    def __init__(self, directory: Path, moto: Moto, configuration: Parameter | Reference) -> None:
        self.configuration = configuration
        self.directory = directory
        self.lock_file: dict[str, str] = {}
        self.terraform = Engine(directory / "terraform-home")
        self.terraform.env |= moto.env
        self.meter = CpuMeter()
        self.meter.excluded.add(moto.pid)
        self.daemon = Daemon(directory / "daemon")
        for account in (self.terraform, self.daemon):
            account.terraformrc(filesystem_mirror(PACKED))

        # Every variant gets the lock file that this init writes.
        warm = write_files(directory / "warm", self.files("warm", 0))
        self.terraform(warm, "init")
        self.lock_file = {LOCK_FILE: (warm / LOCK_FILE).read_text()}
        self.source = self.daemon.workspace("bench", self.files("signalbox", 0), environment=moto.env)
        self.daemon.start()

    def files(self, name: str, revision: int) -> dict[str, str]:
        return self.lock_file | self.configuration.files(name, revision)

    def share_state(self) -> None:
        state = self.daemon.cli("state", "pull", "bench").stdout
        for name in ("fresh", "warm"):
            write_files(self.directory / name, {"terraform.tfstate": state})

    def measure(self, variant: Callable[[int], dict[str, float]], revision: int) -> Cost:
        # Do not charge one variant for writing another's provider to disk.
        os.sync()
        self.meter.lap()
        # An idle daemon is no part of a run by hand.
        excluded = self.meter.excluded | (set() if variant == self.signalbox else {self.daemon.pid})
        samples, done = [0.0], threading.Event()

        def sample() -> None:
            while not done.wait(SAMPLE_SECONDS):
                samples.append(anonymous_megabytes(excluded))

        threading.Thread(target=sample, daemon=True).start()
        cpu, start = own_cpu_seconds(), time.perf_counter()
        steps = variant(revision)
        elapsed = time.perf_counter() - start
        done.set()
        cpu = own_cpu_seconds() - cpu + self.meter.lap()
        return Cost(dict(zip(TARGETS, (elapsed, cpu, max(samples)), strict=True)), steps)

    def signalbox(self, revision: int) -> dict[str, float]:
        write_files(self.source, self.files("signalbox", revision))
        self.daemon.cli("run", "start", "bench", "--auto-apply", "--follow")
        return step_seconds(self.daemon.data_dir, [self.daemon.json("run", "show", "bench")["id"]])

    def fresh(self, revision: int) -> dict[str, float]:
        steps = self._by_hand("fresh", revision)
        shutil.rmtree(self.directory / "fresh/.terraform")
        return steps

    def warm(self, revision: int) -> dict[str, float]:
        return self._by_hand("warm", revision)

    def _by_hand(self, name: str, revision: int) -> dict[str, float]:
        checkout, steps = write_files(self.directory / name, self.files(name, revision)), {}
        for command in COMMANDS:
            before = own_cpu_seconds()
            self.terraform(checkout, *command.split())
            steps[f"terraform {command.split()[0]}"] = own_cpu_seconds() - before
        return steps


def measure(benchmark: Benchmark, rounds: int) -> dict[str, list[Cost]]:
    variants = [benchmark.signalbox, benchmark.fresh, benchmark.warm]
    samples: dict[str, list[Cost]] = {variant.__name__: [] for variant in variants}
    samples["cold cache"] = [benchmark.measure(benchmark.signalbox, 0)]
    if isinstance(benchmark.configuration, Reference):
        benchmark.share_state()
    for revision in range(1, rounds + 1):
        for variant in variants:
            name = variant.__name__
            samples[name].append(benchmark.measure(variant, revision))
            benchmark.configuration.verify(name, revision)
        variants.append(variants.pop(0))
    return samples


def report(samples: dict[str, list[Cost]], has_targets: bool) -> bool:
    """Returns whether the targets are met."""
    steps = dict.fromkeys(step for runs in samples.values() for run in runs for step in run.steps)
    print(f"\n{'median':32}" + "".join(f"{name:>12}" for name in samples))
    for row in (*steps, *TARGETS):
        medians = [median((run.steps | run.totals).get(row, 0) for run in runs) for runs in samples.values()]
        title = row if row in TARGETS else f"{row}, CPU s"
        print(f"{title:32}" + "".join(f"{value:12.2f}" if value else f"{'-':>12}" for value in medians))
    print('\n"cold cache" is the first Signalbox run. It is not part of the ratios.')
    is_met = True
    for name, description in (("fresh", "fresh checkout"), ("warm", "warm directory")):
        is_target = has_targets and name == "warm"
        for row, target in TARGETS.items():
            pairs = zip(samples["signalbox"], samples[name], strict=True)
            ratios = [ours.totals[row] / theirs.totals[row] for ours, theirs in pairs]
            figure = f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
            print(f"Signalbox / {description}, {row}: {figure}" + (f", target {target}" if is_target else ""))
            is_met &= not is_target or median(ratios) <= target
    return is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="runs of each variant (default: 3)")
    parser.add_argument("--reference", action="store_true", help="use the reference configuration")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")

    directory = Path.home()
    with ExitStack() as stack:
        moto = stack.enter_context(closing(Moto(directory / "moto.log")))
        benchmark = Benchmark(directory, moto, Reference(moto) if arguments.reference else Parameter(moto))
        stack.callback(benchmark.daemon.stop)
        version = benchmark.terraform.json(directory, "version", "-json")["terraform_version"]
        print(f"terraform {version}, AWS provider {Package.installed('aws').version}, {os.cpu_count()} cores")
        is_met = report(measure(benchmark, arguments.rounds), has_targets=not arguments.reference)
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
