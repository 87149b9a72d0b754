"""Measures the review of a large change, the search, and one commit across 30 workspaces."""

import argparse
import hashlib
import json
import shutil
import time
import urllib.request
from collections.abc import Callable
from contextlib import closing
from itertools import cycle
from pathlib import Path
from statistics import median

from bench_vcs import count_runs, peak_megabytes, query, report
from harness.daemon import Daemon
from harness.forge_stubs import GitHub
from harness.recordings import recorded_plans
from harness.reference import ENVIRONMENTS
from harness.tools import TOOLS, Engine
from harness.usage import CpuMeter, outside_engine, step_seconds
from harness.util import execute, write_files
from harness.workflow import monorepo, watch

RESOURCES = 1000
SLOTS = 4
# The time of one commit, relative to xargs.
TARGET = 0.95
TEMPLATE = 'variable "image" { default = "v1" }\nresource "terraform_data" "app" { input = var.image }\n'
EDIT = "tag-and-open-database"
PLAN_BLOBS = ("plan-json", "diff")
RECORDED_TERRAFORM = """#!/bin/sh
if [ "$1" = show ] && [ -f recorded.json ]; then exec cat recorded.json; fi
exec terraform "$@"
"""
MODULE = 'variable "size" {{}}\nresource "random_pet" "name" {{ prefix = "release{}" }}\n'


def timed(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def large_state(name: str) -> bytes:
    provider = 'provider["registry.terraform.io/hashicorp/aws"]'
    instances = [{"index_key": f"{name}-{key}.", "attributes": {}} for key in range(10)]
    block = {"module": "module.network", "mode": "managed", "type": "aws_subnet", "provider": provider}
    resources = [block | {"name": f"zone_{n}", "instances": instances} for n in range(RESOURCES // 10)]
    return json.dumps({"version": 4, "serial": 1, "lineage": name, "resources": resources}).encode()


def store_beside(blob: Path, content: bytes) -> str:
    """Adds a blob to the store that holds `blob`, and returns its digest."""
    digest = hashlib.sha256(content).hexdigest()
    target = blob.parent.parent / digest[:2] / digest[-len(blob.name) :]
    target.parent.mkdir(exist_ok=True)
    target.write_bytes(content)
    return digest


def waiting_blob(daemon: Daemon, workspace: str, field: str) -> Path:
    own = f"workspace = (SELECT id FROM workspaces WHERE name = '{workspace}')"
    (digest,) = query(daemon, f"SELECT plan ->> '{field}' FROM runs WHERE final = 0 AND {own}")
    (path,) = daemon.data_dir.rglob(f"*{digest[2:]}")
    return path


def plan_recordings(daemon: Daemon) -> None:
    """Leaves a change in which a workspace for each environment waits with the recorded plan as its own."""
    for environment, recorded in recorded_plans(EDIT).items():
        (daemon.directory / f"sources/original-{environment}/recorded.json").write_bytes(recorded)
    daemon.cli("run", "start", "original-*", "--var", "image=v2", "--follow", status=4)


def copy_records(daemon: Daemon, names: list[str]) -> None:
    """Gives each workspace a waiting run with its own variant of a recorded plan, and a large state."""
    originals = {
        environment: {field: waiting_blob(daemon, f"original-{environment}", field) for field in PLAN_BLOBS}
        for environment in ENVIRONMENTS
    }
    of_template = f"workspace = (SELECT id FROM workspaces WHERE name = 'original-{ENVIRONMENTS[-1]}')"
    script = f"""BEGIN; CREATE TEMP TABLE r AS SELECT * FROM runs WHERE final = 0 AND {of_template};
        CREATE TEMP TABLE s AS SELECT * FROM state_versions WHERE {of_template};
        UPDATE r SET seq = (SELECT max(seq) FROM runs);
        UPDATE s SET seq = (SELECT max(seq) FROM state_versions);"""
    for number, (name, (environment, blobs)) in enumerate(zip(names, cycle(originals.items()))):
        # Of the same length, because a diff has offsets into its lines.
        old = f"shop-{environment}"
        new = f"{number:0{len(old)}}"
        for field, path in blobs.items():
            variant = store_beside(path, path.read_bytes().replace(old.encode(), new.encode()))
            script += f"UPDATE r SET plan = json_set(plan, '$.{field}', '{variant}');"
        workspace = f"(SELECT id FROM workspaces WHERE name = '{name}')"
        own = f"substr({workspace}, 3), seq = seq + 1, workspace = {workspace}"
        script += f"""UPDATE r SET id = 'run' || {own};
            UPDATE s SET id = 'sv' || {own}, run = NULL, digest = '{store_beside(path, large_state(name))}';
            UPDATE r SET plan = json_set(plan, '$.state', (SELECT id FROM s));
            INSERT INTO runs SELECT * FROM r; INSERT INTO state_versions SELECT * FROM s;"""
    execute(TOOLS / "sqlite/bin/sqlite3", "-bail", daemon.data_dir / "signalbox.db", stdin=script + "COMMIT;")


def measure_pages(count: int) -> bool:
    daemon, names = Daemon(Path.home() / f"pages-{count}"), [f"app-{number}" for number in range(count)]
    engine = write_files(daemon.home, {"recorded-terraform": RECORDED_TERRAFORM}) / "recorded-terraform"
    engine.chmod(0o755)
    for environment in ENVIRONMENTS:
        source = daemon.workspace(f"original-{environment}", {"main.tf": TEMPLATE}, terraform=engine)
    for name in names:
        daemon.workspace(name, source)
    daemon.start()
    for environment in ENVIRONMENTS:
        daemon.apply(f"original-{environment}")
    plan_recordings(daemon)
    change = daemon.json("change", "list")["changes"][0]["id"]
    browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())
    browser.open(f"{daemon.url}/app/sign-in", f"token={daemon.token}".encode()).close()
    daemon.stop()
    copy_records(daemon, names)

    def load(path: str, expected: str = "") -> str:
        with browser.open(f"{daemon.url}/app/acme/{path}") as response:
            page: str = response.read().decode()
        assert expected in page, page[:3000]
        return page

    def measure(label: str, path: str, expected: str, target: float, is_first_limited: bool = False) -> bool:
        daemon.restart()
        reference = median(timed(lambda: load("workspaces")) for _ in range(20))
        before = peak_megabytes(daemon)
        first, *others = (timed(lambda: load(path, expected)) for _ in range(6))
        extra, later = peak_megabytes(daemon) - before, median(others)
        times = f"{first:.2f} s after a restart, then {later:.2f} s ({later / reference:.1f} workspace lists)"
        report(label, f"{times}, {extra:.0f} MB more (targets: {target} s, 100 MB)")
        return (first if is_first_limited else later) <= target and extra <= 100

    def index() -> None:
        while "not been indexed" in load("search?q=absent"):
            assert "cannot index" not in daemon.log(), daemon.log()

    print(f"{count} plans, and states with {count * RESOURCES} resources")
    expected = f"resources in {count + len(ENVIRONMENTS)} workspaces"
    met = [measure("change page", f"changes/{change}", expected, 2, is_first_limited=True)]
    met.append(measure("first page of waiting plans", "approvals", ">app-0<", 2))
    assert count_runs(daemon, "final = 0") == count + len(ENVIRONMENTS)
    report("building the search index", f"{timed(index):.1f} s")
    met.append(measure("search, one workspace matches", "search?q=app-7-3.", "<h2>1 workspace<", 0.2))
    met.append(measure("search, everything matches", "search?q=aws_subnet", f"<h2>{count} workspaces", 0.2))
    daemon.stop()
    return all(met)


def measure_commit(count: int, rounds: int) -> bool:
    home, names = Path.home() / "commit", [f"app-{number}" for number in range(count)]
    terraform, daemon = Engine(home / "terraform"), Daemon(home / "daemon")
    files = monorepo(*names) | {"modules/app/main.tf": MODULE.format("")}
    bare = write_files(home / "bare", files)
    terraform(bare / "envs/app-0", "init")
    lock = (bare / "envs/app-0/.terraform.lock.hcl").read_text()
    files |= {f"envs/{name}/.terraform.lock.hcl": lock for name in names}
    write_files(bare, files)
    steps = ("init", "plan -out=plan", "show -json plan", "apply plan")
    script = " && ".join(f"{terraform.path} -chdir={bare}/envs/@ {step}" for step in steps)

    def by_hand() -> None:
        execute("xargs", f"-P{SLOTS}", "-I@", "sh", "-c", script, stdin="\n".join(names), env=terraform.env)

    def by_daemon() -> None:
        daemon.cli("vcs", "sync")
        daemon.cli("change", "show", "latest", "--follow")

    with closing(GitHub(home / "forge")) as forge:
        forge.clone.push(files)
        for name in names:
            watch(daemon, name, forge.clone.url, vcs="push = true", auto_apply=True)
        daemon.server |= {"max_concurrent_runs": SLOTS, "vcs_poll_interval": "1h"}
        meter = CpuMeter()
        daemon.start()
        daemon.cli("vcs", "sync")
        times, overheads, earlier = [], [], set()
        for release in range(rounds + 1):
            edit = {"modules/app/main.tf": MODULE.format(release)}
            for directory in write_files(bare, edit).glob("envs/*/.terraform"):
                shutil.rmtree(directory)
            forge.clone.push(edit)
            meter.lap()
            elapsed = timed(by_daemon)
            runs = {path.name for path in (daemon.data_dir / "runs").iterdir()} - earlier
            earlier |= runs
            overheads.append(outside_engine(meter.lap(), step_seconds(daemon.data_dir, runs)) / count)
            times.append((elapsed, timed(by_hand)))
        assert count_runs(daemon, "state = 'applied'") == count * len(times)
        daemon.stop()
    # The first round creates the resources.
    ours, theirs = (median(column) for column in zip(*times[1:], strict=True))
    print(f"One commit, {count} workspaces")
    ratio = ours / theirs
    report("Signalbox and xargs", f"{ours:.1f} s and {theirs:.1f} s: {ratio:.2f} (target: {TARGET})")
    report("CPU per run outside the engine", f"{median(overheads[1:]):.3f} s")
    return ratio <= TARGET


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--plans", type=int, nargs="*", default=[100, 1000])
    parser.add_argument("--workspaces", type=int, default=30, help="0 skips the commit")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    results = [measure_pages(count) for count in arguments.plans]
    if arguments.workspaces:
        results.append(measure_commit(arguments.workspaces, arguments.rounds))
    raise SystemExit(0 if all(results) else 1)
