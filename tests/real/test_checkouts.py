"""Large configurations, whose runs share checkouts and stored parts."""

import io
import shutil
import tarfile
import urllib.request
from contextlib import closing
from pathlib import Path

import pytest

from harness.agent import Machine
from harness.daemon import Daemon, Run
from harness.git import Clone
from harness.samples import large_configuration, seen_by_apply
from harness.util import execute, wait_for, write_files

FILES = large_configuration()
SIZE = sum(map(len, FILES.values()))


@pytest.fixture
def clone(tmp_path: Path) -> Clone:
    clone = Clone(tmp_path / "clone", None)
    clone.commit(FILES)
    return clone


def declare(
    daemon: Daemon, name: str, clone: Clone, scratch: Path, blocks: str = "", **settings: object
) -> None:
    blocks += f'source "git" {{ url = "{clone.directory}" }}\n'
    daemon.workspace(
        name, blocks=blocks, working_directory="app", variables={"copy": scratch / name}, **settings
    )


def hook(when: str, command: str) -> str:
    return f'hook "{when}" {{\nwhen = "{when}"\ncommand = "{command}"\n}}\n'


def size(directory: Path) -> int:
    return sum(path.lstat().st_size for path in directory.rglob("*") if path.is_file())


def idle(data_dir: Path) -> list[Path]:
    return list(data_dir.glob("checkouts/*/tree"))


def parked(run: Run) -> Run:
    run.expect("Needs Confirmation")
    wait_for("the checkout to return", lambda: idle(run.daemon.data_dir))
    return run


def download(daemon: Daemon, run: Run) -> dict[str, str]:
    url = f"{daemon.url}/api/v2/runs/{run.id}/configuration-version/download"
    with urllib.request.urlopen(
        urllib.request.Request(url, headers={"Authorization": f"Bearer {daemon.token}"})
    ) as body:
        archive = tarfile.open(fileobj=io.BytesIO(body.read()))  # noqa: SIM115
    return {member.name: archive.extractfile(member).read().decode() for member in archive if member.isfile()}


def retry(daemon: Daemon, run: Run) -> Run:
    """Queues a run of the stored configuration."""
    related = daemon.api(f"runs/{run.id}")["data"]["relationships"]
    relationships = {name: {"data": related[name]["data"]} for name in ("workspace", "configuration-version")}
    return Run(
        daemon, daemon.api("runs", {"data": {"type": "runs", "relationships": relationships}})["data"]["id"]
    )


def test_waiting_plan_survives_other_runs_a_force_push_a_crash_and_a_lost_cache(
    daemon: Daemon, clone: Clone, scratch: Path
) -> None:
    hooks = hook("before_plan", "rm ../data/0/0.txt; echo hook > ../data/1/50.txt")
    declare(daemon, "edited", clone, scratch, hooks + hook("before_apply", "test -f ../data/2/100.txt"))
    declare(daemon, "plain", clone, scratch)
    daemon.start()
    edited = parked(daemon.run("edited"))
    plain = parked(daemon.run("plain"))
    assert size(daemon.data_dir / "work") < SIZE / 20
    assert len(idle(daemon.data_dir)) == 1
    assert download(daemon, edited) == FILES

    clone.git("checkout", "--quiet", "--orphan", "rewritten")
    clone.commit({"data/3/150.txt": "rewritten"})
    clone.git("branch", "--move", "--force", "main")
    clone.git("reflog", "expire", "--expire=now", "--all")
    clone.git("gc", "--quiet", "--prune=now")
    before = size(daemon.data_dir / "blobs")
    daemon.run("plain", "--plan-only").expect("Planned and Finished")
    assert size(daemon.data_dir / "blobs") - before < before / 2
    # A plan-only run neither takes nor leaves a checkout for runs that apply.
    wait_for("its checkout", lambda: len({tree.parent.stem for tree in idle(daemon.data_dir)}) == 2)

    plain.confirm().expect("Applied")
    assert seen_by_apply(scratch / "plain") == FILES
    daemon.kill()
    shutil.rmtree(daemon.data_dir / "checkouts")
    daemon.start()
    edited.confirm().expect("Applied")
    expected = FILES | {"data/1/50.txt": "hook\n"}
    del expected["data/0/0.txt"]
    assert seen_by_apply(scratch / "edited") == expected
    wait_for("the checkout to return", lambda: idle(daemon.data_dir))
    assert not list(daemon.data_dir.glob("checkouts/**/*.tfstate"))


def test_directory_is_encrypted_backed_up_and_restored(daemon: Daemon, scratch: Path, tmp_path: Path) -> None:
    private = {"data/other/secret.tfvars": "password = 1"}
    source = write_files(tmp_path / "source", FILES | private | {"other/key.yaml": "\0GITCRYPT\0"})
    daemon.workspace("app", source, working_directory="app", variables={"copy": scratch / "app"})
    daemon.server["encryption_key"] = execute("signalbox", "encryption", "key").stdout.strip()
    daemon.start()
    run = parked(daemon.run("app"))
    assert "Withheld: 1 path" in run.log()
    assert [path.parent.name.split("-")[0] for path in idle(daemon.data_dir)] == ["temporary"]
    shutil.rmtree(daemon.data_dir / "checkouts")
    shutil.rmtree(source / "data")
    run.confirm().expect("Applied")
    assert seen_by_apply(scratch / "app") == FILES | private
    wait_for("the unencrypted checkout to be deleted", lambda: not any(daemon.data_dir.glob("checkouts/*")))

    assert "all intact" in daemon.admin("doctor", "--deep").stdout
    daemon.admin("backup", tmp_path / "backup.tar.gz")
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    daemon.admin("restore", tmp_path / "backup.tar.gz")
    daemon.start()
    assert download(daemon, run) == FILES
    retry(daemon, run).expect("Needs Confirmation").confirm().expect("Applied")
    assert seen_by_apply(scratch / "app") == FILES


def test_only_the_next_run_for_a_slot_holds_a_checkout(daemon: Daemon, clone: Clone, scratch: Path) -> None:
    daemon.server |= {"max_concurrent_runs": 1, "max_concurrent_fetches": 1}
    gate = hook("before_plan", f"touch {scratch}/started; until [ -e {scratch}/go ]; do sleep 0.05; done")
    declare(daemon, "first", clone, scratch, gate)
    names = ["second", "third", "fourth"]
    for name in names:
        declare(daemon, name, clone, scratch)
    daemon.start()
    runs = [daemon.run("first", "--auto-apply").wait_until("its hook", (scratch / "started").exists)]
    runs += [daemon.run(name, "--auto-apply") for name in names]
    wait_for("the fetches", lambda: all("Taken: " in run.log() for run in runs))
    wait_for("two complete directories", lambda: len(list(daemon.data_dir.glob("work/*/main/data"))) == 2)
    (scratch / "go").touch()
    for name, run in zip(["first", *names], runs, strict=True):
        run.expect("Applied")
        assert seen_by_apply(scratch / name) == FILES


def test_agents_exchange_only_the_changes(
    daemon: Daemon, clone: Clone, scratch: Path, tmp_path: Path
) -> None:
    declare(daemon, "app", clone, scratch, hook("before_plan", "rm -r ../data/0"), agent_pool="private")
    expected = {path: content for path, content in FILES.items() if not path.startswith("data/0/")}
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.start()
        machine.replace("first")
        run = daemon.run("app").expect("Needs Confirmation")
        assert size(daemon.data_dir / "runs" / run.id / "transfers") < SIZE / 5
        machine.replace("second")
        run.confirm().expect("Applied")
        assert seen_by_apply(scratch / "app") == expected

        [tree] = wait_for("the checkout to return", lambda: idle(machine.data_dir))
        inode = (tree / "data/9/499.txt").stat().st_ino
        retry(daemon, run).expect("Needs Confirmation")
        [tree] = wait_for("the checkout to return", lambda: idle(machine.data_dir))
        assert (tree / "data/9/499.txt").stat().st_ino == inode
