"""One commit across Terragrunt units, beside `terragrunt run --all` with saved and JSON plans."""

import argparse
import shutil
import tempfile
from contextlib import closing
from pathlib import Path
from statistics import median

from bench_changes import SLOTS, timed
from bench_vcs import count_runs, report
from harness.daemon import Daemon
from harness.forge_stubs import GitHub
from harness.terragrunt import APP, repository, terragrunt
from harness.tools import Engine
from harness.util import execute, write_files
from harness.workflow import watch

RELEASE = 'resource "random_pet" "name" {{ prefix = "release{}" }}\n'


def measure(count: int, rounds: int, states: Path) -> bool:
    home, apps = Path.home(), ["app", *(f"app-{number}" for number in range(count - 3))]
    terraform, daemon = Engine(home / "terraform"), Daemon(home / "daemon")

    def files(owner: str) -> dict[str, str]:
        units = {f"live/{name}/terragrunt.hcl": APP for name in apps}
        return repository("local", {"path": f"{states}/{owner}/KEY"}) | units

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

    terragrunt(terraform, bare / "live/network", "apply", "-auto-approve")
    with closing(GitHub(home / "forge")) as forge:
        forge.clone.push(files("daemon"))
        for name in ("network", "dns", *apps):
            unit = {"working_directory": f"live/{name}", "depends_on": ["network"] if name in apps else []}
            watch(daemon, name, forge.clone.url, "push = true", terragrunt=True, auto_apply=True, **unit)
        daemon.server |= {"max_concurrent_runs": SLOTS, "vcs_poll_interval": "1h"}
        daemon.start()
        daemon.cli("vcs", "sync")
        times = []
        for release in range(rounds + 1):
            modules = ("modules/app", "modules/network", "live/dns")
            edit = {f"{module}/release.tf": RELEASE.format(release) for module in modules}
            for directory in write_files(bare, edit).glob("live/*/.terragrunt-cache"):
                shutil.rmtree(directory)
            locks = {str(path.relative_to(bare)): path.read_text() for path in bare.glob("live/*/.*.hcl")}
            forge.clone.push(edit | locks)
            times.append((timed(by_daemon), timed(by_hand)))
        assert count_runs(daemon, "state = 'applied'") == count * len(times)
        daemon.stop()
    # The first round creates the resources and the lock files.
    ours, theirs = (median(column) for column in zip(*times[1:], strict=True))
    print(f"One commit, {count} units")
    report("Signalbox and Terragrunt", f"{ours:.1f} s and {theirs:.1f} s: {ours / theirs:.2f} (target: 1.0)")
    return ours <= theirs


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--units", type=int, default=30)
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        raise SystemExit(0 if measure(arguments.units, arguments.rounds, Path(scratch)) else 1)
