"""A run in many AWS root modules, beside `xargs` and `terragrunt run --all` in initialized directories."""

import argparse
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from bench_changes import SLOTS
from bench_providers import COMMANDS, Benchmark, Parameter
from harness.aws import Moto
from harness.terragrunt import terragrunt
from harness.tools import UNPACKED, filesystem_mirror
from harness.util import execute, write_files


class Fleet(Benchmark):
    def __init__(self, directory: Path, moto: Moto, count: int) -> None:
        super().__init__(directory, moto, Parameter(moto))
        self.roots = [f"root-{number}" for number in range(count)]
        # The fastest setup by hand: each directory links to one unpacked provider.
        self.terraform.terraformrc(filesystem_mirror(UNPACKED))
        source = self.write("signalbox", 0)
        for root in self.roots:
            self.daemon.workspace(root, source / root, environment=moto.env)
        self.daemon.server["max_concurrent_runs"] = SLOTS
        self.daemon.reload()
        # Fills the caches.
        super().signalbox(0)
        self._xargs(0, COMMANDS[:1])
        self._run_all(self.write("terragrunt", 0), "init")

    def write(self, variant: str, revision: int) -> Path:
        unit = {"terragrunt.hcl": ""} if variant == "terragrunt" else {}
        for root in self.roots:
            write_files(self.directory / variant / root, self.files(f"{variant}-{root}", revision) | unit)
        return self.directory / variant

    def signalbox(self, revision: int) -> dict[str, float]:
        self.write("signalbox", revision)
        self.daemon.cli("run", "start", "root-*", "--auto-apply", "--follow")
        return {}

    def xargs(self, revision: int) -> dict[str, float]:
        self._xargs(revision, COMMANDS)
        return {}

    def terragrunt(self, revision: int) -> dict[str, float]:
        units, plans = self.write("terragrunt", revision), self.directory / "plans"
        self._run_all(units, f"--out-dir={plans}", f"--json-out-dir={plans}", "plan")
        self._run_all(units, f"--out-dir={plans}", "apply")
        return {}

    def _xargs(self, revision: int, commands: tuple[str, ...]) -> None:
        script = " && ".join(f"{self.terraform.path} -chdir=@ {command}" for command in commands)
        options = {"cwd": self.write("xargs", revision), "env": self.terraform.env}
        execute("xargs", f"-P{SLOTS}", "-I@", "sh", "-c", script, stdin="\n".join(self.roots), **options)

    def _run_all(self, units: Path, *arguments: str) -> None:
        terragrunt(self.terraform, units, "run", "--all", f"--parallelism={SLOTS}", *arguments)

    def totals(self, variant: Callable[[int], dict[str, float]]) -> dict[str, float]:
        cost = self.measure(variant, 1)
        for root in self.roots:
            self.configuration.verify(f"{variant.__name__}-{root}", 1)
        return cost.totals


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--workspaces", type=int, default=20)
    count = parser.parse_args().workspaces
    if count < 1:
        parser.error("--workspaces must be at least 1")
    with closing(Moto(Path.home() / "moto.log")) as moto:
        fleet = Fleet(Path.home(), moto, count)
        totals = {it.__name__: fleet.totals(it) for it in (fleet.signalbox, fleet.xargs, fleet.terragrunt)}
        fleet.daemon.stop()
    print(f"{count} workspaces, {SLOTS} at a time. In parentheses: Signalbox's share.")
    for row, ours in totals["signalbox"].items():
        cells = (f"{name} {cost[row]:.0f} ({ours / cost[row]:.2f})" for name, cost in totals.items())
        print(f"{row:12}" + "".join(f"{cell:28}" for cell in cells))


if __name__ == "__main__":
    main()
