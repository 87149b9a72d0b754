"""One commit across Terragrunt units, beside `terragrunt run --all` with saved and JSON plans."""

import argparse
import shutil
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from statistics import median

from bench_changes import SLOTS, timed
from bench_vcs import count_runs, query, report
from harness.aws import Moto
from harness.daemon import Daemon
from harness.forge_stubs import GitHub
from harness.http_backend import HttpBackend
from harness.terragrunt import APP, repository, terragrunt
from harness.tools import Engine
from harness.usage import CpuMeter, own_cpu_seconds, step_seconds
from harness.util import execute, write_files
from harness.workflow import watch

LIGHT = 'resource "random_pet" "name" { prefix = "releaseNUMBER" }\n'
AWS = """
resource "aws_sns_topic" "events" {
  tags = { release = "NUMBER" }
}
"""
# Elapsed time, relative to `run --all`.
TARGETS = {"random": 1.0, "aws": 0.8}


def measure(count: int, rounds: int, states: HttpBackend, moto: Moto | None) -> bool:
    provider = "aws" if moto else "random"
    home, apps = Path.home() / provider, ["app", *(f"app-{number}" for number in range(count - 3))]
    terraform, daemon = Engine(home / "terraform"), Daemon(home / "daemon")
    environment = moto.env | {"NO_PROXY": "127.0.0.1"} if moto else {}
    terraform.env |= environment
    release = moto.provider() + AWS if moto else LIGHT

    def files(owner: str) -> dict[str, str]:
        units = {f"live/{name}/terragrunt.hcl": APP for name in apps}
        return repository("http", {"address": f"{states.url}/{provider}/{owner}/KEY"}) | units

    bare = write_files(home / "bare", files("bare"))
    execute("git", "init", bare)
    every_unit = ("run", "--all", f"--parallelism={SLOTS}")

    def by_hand() -> None:
        saved = (*every_unit, f"--out-dir={home}/plans")
        terragrunt(terraform, bare / "live", *saved, f"--json-out-dir={home}/plans", "plan")
        terragrunt(terraform, bare / "live", *saved, "apply")

    def by_daemon() -> None:
        daemon.cli("vcs", "sync")
        daemon.cli("change", "show", "latest", "--follow")

    def cost(work: Callable[[], None]) -> tuple[float, float]:
        before, elapsed = own_cpu_seconds(), timed(work)
        return elapsed, own_cpu_seconds() - before + meter.lap()

    terragrunt(terraform, bare / "live/network", "apply", "-auto-approve")
    with closing(GitHub(home / "forge")) as forge:
        forge.clone.push(files("daemon"))
        for name in ("network", "dns", *apps):
            unit = {"working_directory": f"live/{name}", "environment": environment}
            watch(daemon, name, forge.clone.url, "push = true", terragrunt=True, auto_apply=True, **unit)
        daemon.server |= {"max_concurrent_runs": SLOTS, "vcs_poll_interval": "1h"}
        meter = CpuMeter()
        daemon.start()
        daemon.cli("vcs", "sync")
        # A first plan on an empty state needs a user's consent.
        daemon.cli("run", "start", "*", "--auto-apply", "--follow")
        costs = []
        for number in range(rounds + 1):
            modules = ("modules/app", "modules/network", "live/dns")
            edit = {f"{module}/release.tf": release.replace("NUMBER", str(number)) for module in modules}
            for directory in write_files(bare, edit).glob("live/*/.terragrunt-cache"):
                shutil.rmtree(directory)
            locks = {str(path.relative_to(bare)): path.read_text() for path in bare.glob("live/*/.*.hcl")}
            forge.clone.push(edit | locks)
            meter.lap()
            costs.append((*cost(by_daemon), *cost(by_hand)))
        assert count_runs(daemon, "state = 'applied'") == count * (len(costs) + 1)
        steps = step_seconds(
            daemon.data_dir, query(daemon, f"SELECT id FROM runs ORDER BY seq DESC LIMIT {count}")
        )
        daemon.stop()
    # The first round creates the resources and the lock files.
    ours, our_cpu, theirs, their_cpu = (median(column) for column in zip(*costs[1:], strict=True))
    print(f"One commit, {count} units with the {provider} provider: Signalbox and Terragrunt")
    ratio = ours / theirs
    report("elapsed time", f"{ours:.1f} s and {theirs:.1f} s: {ratio:.2f} (target: {TARGETS[provider]})")
    report("CPU time", f"{our_cpu:.1f} s and {their_cpu:.1f} s: {our_cpu / their_cpu:.2f}")
    for name, seconds in steps.items():
        report(f"  {name}", f"{seconds / count:.2f} s per unit")
    return ratio <= TARGETS[provider]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--units", type=int, default=30)
    parser.add_argument("--aws-units", type=int, default=6, help="0 skips them")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    with closing(HttpBackend()) as backend:
        is_met = measure(arguments.units, arguments.rounds, backend, None)
        if arguments.aws_units:
            with closing(Moto(Path.home() / "moto.log")) as server:
                is_met &= measure(arguments.aws_units, arguments.rounds, backend, server)
    raise SystemExit(0 if is_met else 1)
