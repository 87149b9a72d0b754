"""Compares `signalbox plan` of one edit in an AWS root with `terraform plan`, and across repository sizes."""

import argparse
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from statistics import median

from bench_changes import timed
from bench_providers import LOCK_FILE, Parameter
from bench_vcs import report
from harness.aws import Moto
from harness.daemon import Daemon
from harness.git import local_repository
from harness.proxy import CountingProxy
from harness.tools import PACKED, Engine, filesystem_mirror
from harness.util import write_files
from harness.workflow import monorepo, watch

FEW_ROOTS = 15
TARGET_AGAINST_TERRAFORM = 0.35
TARGET_AGAINST_FEW_ROOTS = 1.5
TARGET_BYTES = 50_000
HAS_CHANGES = 2


class Installation:
    """A daemon that has discovered the roots of a repository, and has applied the one for AWS."""

    def __init__(self, directory: Path, aws: Parameter, lock_file: str, roots: int) -> None:
        self.aws = aws
        self.name = f"among-{roots}"
        self.clone = local_repository(write_files(directory, {}))
        self.clone.git("remote", "add", "origin", self.clone.url)
        self.root = self.clone.directory / "envs/aws"
        write_files(self.root, aws.files(self.name, 0) | {LOCK_FILE: lock_file})
        self.clone.push(monorepo(*(f"app-{number}" for number in range(roots - 1))))
        self.daemon = Daemon(directory / "daemon")
        self.daemon.terraformrc(filesystem_mirror(PACKED))
        settings = {"discover": ["envs/**"], "working_directory": None, "environment": aws.env}
        watch(self.daemon, "envs", self.clone.url, "push = true", confirm_first_plan=False, **settings)
        self.daemon.start()
        self.daemon.cli("vcs", "sync")
        self.daemon.apply("envs-aws")

    def plan(self, revision: int, *options: str) -> None:
        write_files(self.root, self.aws.files(self.name, revision))
        result = self.daemon.cli("plan", "--detailed-exitcode", *options, cwd=self.root, status=HAS_CHANGES)
        assert result.stdout.startswith("1 workspace uses"), result.stdout

    def bytes_sent(self, revision: int) -> int:
        """Of all requests of one command, with their headers."""
        with closing(CountingProxy(self.daemon.endpoint)) as proxy:
            self.plan(revision, "--address", f"127.0.0.1:{proxy.port}")
            return proxy.take_counts()[0]


def report_ratio(label: str, ours: list[float], theirs: list[float], target: float) -> bool:
    """Returns whether the target is met."""
    ratio = median(one / other for one, other in zip(ours, theirs, strict=True))
    report(label, f"{ratio:.2f} ({median(ours):.2f} s against {median(theirs):.2f} s; target: {target})")
    return ratio <= target


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--roots", type=int, default=1500, help="of the large repository (default: 1500)")
    parser.add_argument("--rounds", type=int, default=5, help="plans of each variant (default: 5)")
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.roots <= FEW_ROOTS:
        parser.error(f"--rounds must be at least 1, and --roots more than {FEW_ROOTS}")

    directory = Path.home()
    with ExitStack() as stack:
        aws = Parameter(stack.enter_context(closing(Moto(directory / "moto.log"))))
        terraform = Engine(directory / "terraform-home")
        terraform.env |= aws.env
        terraform.terraformrc(filesystem_mirror(PACKED))
        warm = write_files(directory / "warm", aws.files("warm", 0))
        terraform(warm, "init")
        terraform(warm, "apply", "-auto-approve")
        installations = []
        for roots in (FEW_ROOTS, arguments.roots):
            installations.append(
                Installation(directory / str(roots), aws, (warm / LOCK_FILE).read_text(), roots)
            )
            stack.callback(installations[-1].daemon.stop)
        few, many = installations

        def by_hand(revision: int) -> None:
            terraform(write_files(warm, aws.files("warm", revision)), "plan")

        variants: list[Callable[[int], None]] = [by_hand, few.plan, many.plan]
        # The first round fills the caches.
        rounds = [
            [timed(partial(plan, number)) for plan in variants] for number in range(1, arguments.rounds + 2)
        ]
        of_terraform, of_few, of_many = map(list, zip(*rounds[1:], strict=True))
        sent = many.bytes_sent(arguments.rounds + 2)

    print("One edit in an AWS root")
    results = [
        report_ratio("against terraform plan", of_few, of_terraform, TARGET_AGAINST_TERRAFORM),
        report_ratio(
            f"{arguments.roots} roots against {FEW_ROOTS}", of_many, of_few, TARGET_AGAINST_FEW_ROOTS
        ),
        sent < TARGET_BYTES,
    ]
    report("sent", f"{sent / 1000:.1f} kB (target: under {TARGET_BYTES // 1000} kB)")
    raise SystemExit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
