"""Compares runs with each cloud's provider, from a local zip, with the same commands run by hand."""

import argparse
import json
import os
import shutil
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Protocol

from harness import reference
from harness.aws import STATE_BUCKET, Moto
from harness.clouds import Azure, Cloud, Google
from harness.daemon import Daemon
from harness.tools import CLOUDS, PACKED, Engine, filesystem_mirror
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
ALIAS = """
provider "aws" {
  alias                      = "REGION"
  region                     = "REGION"
  skip_requesting_account_id = true
}

resource "aws_ssm_parameter" "REGION" {
  provider = aws.REGION
  name     = "regional"
  type     = "String"
  value    = "constant"
}
"""
ALIASES = "".join(
    ALIAS.replace("REGION", region) for region in ("us-east-2", "us-west-2", "eu-west-1", "eu-central-1")
)
UNCHANGED = """
resource "aws_ssm_parameter" "unchanged" {
  count = 500
  name  = "unchanged-${count.index}"
  type  = "String"
  value = "constant"
}
"""
LOCK_FILE = ".terraform.lock.hcl"
COMMANDS = ("init -input=false", "plan -out=plan", "show -json plan", "apply plan")
SAMPLE_SECONDS = 0.1
TOTALS = ("elapsed s", "CPU s", "peak MB")
HAS_SHA_INSTRUCTIONS = bool({"sha_ni", "sha2"} & set(Path("/proc/cpuinfo").read_text().split()))
# Ratios to a warm directory.
TARGETS = {
    "aws": {"elapsed s": 0.28 if HAS_SHA_INSTRUCTIONS else 0.25, "CPU s": 0.35, "peak MB": 0.5},
    "s3": {"elapsed s": 0.20, "peak MB": 0.5},
    # Most of the memory is that of five processes of the provider, which a run by hand has too.
    "aliases": {"elapsed s": 0.35},
    "unchanged": {"elapsed s": 0.50, "peak MB": 0.5},
    "google": {"elapsed s": 0.55},
    "azure": {"elapsed s": 0.55},
    "none": {"elapsed s": 1.2},
}
# A run without a provider is so short that its median needs more samples.
ROUNDS = {"none": 21}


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


class Configuration(Protocol):
    env: dict[str, str]

    def files(self, name: str, revision: int) -> dict[str, str]: ...

    def verify(self, name: str, revision: int) -> None: ...


class NoProvider:
    """Each variant changes a `terraform_data`."""

    def __init__(self) -> None:
        self.env: dict[str, str] = {}

    def files(self, name: str, revision: int) -> dict[str, str]:
        return {"main.tf": f'resource "terraform_data" "{name}" {{ input = {revision} }}\n'}

    def verify(self, name: str, revision: int) -> None:
        """Nothing exists outside the state."""


class Labelled:
    """Each variant changes a label of its own resource."""

    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.env = cloud.env

    def files(self, name: str, revision: int) -> dict[str, str]:
        return {"main.tf": self.cloud.PROVIDER + self.cloud.resource(name, revision)}

    def verify(self, name: str, revision: int) -> None:
        assert self.cloud.revisions()[name] == revision


class Parameter:
    """Each variant changes a parameter of its own."""

    def __init__(self, moto: Moto) -> None:
        self.moto = moto
        self.env = moto.env

    def files(self, name: str, revision: int) -> dict[str, str]:
        return {"main.tf": PARAMETER.replace("NAME", name).replace("REVISION", str(revision))}

    def verify(self, name: str, revision: int) -> None:
        assert self.moto.client("ssm").get_parameter(Name=name)["Parameter"]["Value"] == str(revision)


class InBucket(Parameter):
    """Each variant has a state of its own in S3. All of them also manage the resources in `constant`."""

    def __init__(self, moto: Moto, constant: str = "") -> None:
        super().__init__(moto)
        self.constant = constant
        moto.reset()

    def files(self, name: str, revision: int) -> dict[str, str]:
        backend = self.moto.backend(bucket=STATE_BUCKET, key=name)
        return super().files(name, revision) | {"backend.tf": backend, "constant.tf": self.constant}

    def share_state(self) -> None:
        """Gives the other variants the constant resources, which Signalbox has created."""
        s3 = self.moto.client("s3")
        state = json.load(s3.get_object(Bucket=STATE_BUCKET, Key="signalbox")["Body"])
        state["resources"] = [resource for resource in state["resources"] if resource["name"] != "revision"]
        for name in ("fresh", "warm"):
            s3.put_object(Bucket=STATE_BUCKET, Key=name, Body=json.dumps(state))


class Reference:
    """All variants change a default tag of the same resources."""

    def __init__(self, moto: Moto) -> None:
        self.moto = moto
        self.env = moto.env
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

    def __init__(self, directory: Path, moto: Moto, configuration: Configuration) -> None:
        self.configuration = configuration
        self.directory = directory
        self.lock_file: dict[str, str] = {}
        self.terraform = Engine(directory / "terraform-home")
        self.terraform.env |= configuration.env
        self.meter = CpuMeter()
        self.meter.excluded.add(moto.pid)
        self.daemon = Daemon(directory / "daemon")
        for account in (self.terraform, self.daemon):
            account.terraformrc(filesystem_mirror(PACKED, CLOUDS))

        # Every variant gets the lock file that this init writes.
        warm = write_files(directory / "warm", self.files("warm", 0))
        self.terraform(warm, "init")
        self.lock_file = {file.name: file.read_text() for file in warm.glob(LOCK_FILE)}
        self.source = self.daemon.workspace(
            "bench", self.files("signalbox", 0), environment=configuration.env
        )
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
        if variant == self.signalbox:
            steps = step_seconds(self.daemon.data_dir, [self.daemon.json("run", "show", "bench")["id"]])
        return Cost(dict(zip(TOTALS, (elapsed, cpu, max(samples)), strict=True)), steps)

    def signalbox(self, revision: int) -> dict[str, float]:
        write_files(self.source, self.files("signalbox", revision))
        self.daemon.cli("run", "start", "bench", "--auto-apply", "--follow")
        # Asking for the steps is no part of the run.
        return {}

    def fresh(self, revision: int) -> dict[str, float]:
        steps = self._by_hand("fresh", revision)
        shutil.rmtree(self.directory / "fresh/.terraform", ignore_errors=True)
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


def measure(benchmark: Benchmark, rounds: int, has_fresh: bool) -> dict[str, list[Cost]]:
    by_hand = [benchmark.fresh, benchmark.warm] if has_fresh else [benchmark.warm]
    variants = [benchmark.signalbox, *by_hand]
    samples: dict[str, list[Cost]] = {variant.__name__: [] for variant in variants}
    samples["cold cache"] = [benchmark.measure(benchmark.signalbox, 0)]
    if isinstance(benchmark.configuration, Reference):
        benchmark.share_state()
    elif isinstance(benchmark.configuration, InBucket):
        benchmark.configuration.share_state()
    elif isinstance(benchmark.configuration, Labelled):
        # Only updates are timed: the Azure provider waits 20 seconds after it creates a group.
        for variant in by_hand:
            variant(0)
    for revision in range(1, rounds + 1):
        for variant in variants:
            name = variant.__name__
            samples[name].append(benchmark.measure(variant, revision))
            benchmark.configuration.verify(name, revision)
        variants.append(variants.pop(0))
    return samples


def report(samples: dict[str, list[Cost]], targets: dict[str, float]) -> bool:
    """Returns whether the targets are met."""
    steps = dict.fromkeys(step for runs in samples.values() for run in runs for step in run.steps)
    print(f"\n{'median':32}" + "".join(f"{name:>12}" for name in samples))
    for row in (*steps, *TOTALS):
        medians = [median((run.steps | run.totals).get(row, 0) for run in runs) for runs in samples.values()]
        title = row if row in TOTALS else f"{row}, CPU s"
        print(f"{title:32}" + "".join(f"{value:12.2f}" if value else f"{'-':>12}" for value in medians))
    print('\n"cold cache" is the first Signalbox run. It is not part of the ratios.')
    is_met = True
    for name, description in (("fresh", "fresh checkout"), ("warm", "warm directory")):
        for row in TOTALS if name in samples else ():
            target = targets.get(row) if name == "warm" else None
            pairs = zip(samples["signalbox"], samples[name], strict=True)
            ratios = [ours.totals[row] / theirs.totals[row] for ours, theirs in pairs]
            figure = f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
            print(f"Signalbox / {description}, {row}: {figure}" + (f", target {target}" if target else ""))
            is_met &= not target or median(ratios) <= target
    return is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--rounds", type=int, help="runs of each variant (default: 3, or 21 without a provider)"
    )
    parser.add_argument("--no-fresh", action="store_true", help="leave out the fresh checkout")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--only", nargs="+", choices=TARGETS, default=TARGETS, help="the cases to measure")
    which.add_argument("--reference", action="store_true", help="use the reference configuration")
    arguments = parser.parse_args()
    if arguments.rounds is not None and arguments.rounds < 1:
        parser.error("--rounds must be at least 1")

    directory, is_met = Path.home(), True
    with ExitStack() as stack:
        moto = stack.enter_context(closing(Moto(directory / "moto.log")))
        configurations: dict[str, Callable[[], Configuration]] = {
            "aws": lambda: Parameter(moto),
            "s3": lambda: InBucket(moto),
            "aliases": lambda: InBucket(moto, ALIASES),
            "unchanged": lambda: InBucket(moto, UNCHANGED),
            "google": lambda: Labelled(stack.enter_context(closing(Google()))),
            "azure": lambda: Labelled(stack.enter_context(closing(Azure(directory)))),
            "none": NoProvider,
            "reference": lambda: Reference(moto),
        }
        for name in ["reference"] if arguments.reference else arguments.only:
            benchmark = Benchmark(directory / name, moto, configurations[name]())
            versions = benchmark.terraform(directory / name / "warm", "version").stdout
            print(f"\n== {name}, {os.cpu_count()} cores\n{versions.strip()}")
            samples = measure(benchmark, arguments.rounds or ROUNDS.get(name, 3), not arguments.no_fresh)
            benchmark.daemon.stop()
            is_met &= report(samples, TARGETS.get(name, {}))
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
