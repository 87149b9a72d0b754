"""A plan is current or it is planned again, and a workspace's branch is never forgotten."""

import shutil
from pathlib import Path

import pytest

from harness.console import Console
from harness.daemon import Run
from harness.git import local_repository
from harness.pages import page
from harness.util import wait_for, write_files
from harness.workflow import await_status, connect, monorepo, nth_run, root, run_of, watch

SERVER = 'resource "terraform_data" "server" {{ input = "{}" }}\n'
PUSH = "push = true\nsupersede = true"


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def clone(daemon, tmp_path):
    daemon.server["vcs_poll_interval"] = "1h"
    clone = local_repository(tmp_path)
    clone.push({"README.md": "Infrastructure\n"})
    return clone


def start(daemon):
    daemon.start()
    daemon.cli("vcs", "sync")


def push(daemon, clone, **files):
    commit = clone.push({f"envs/app/{name}.tf": text for name, text in files.items()})
    daemon.cli("vcs", "sync")
    return run_of(daemon, "app", commit)


def test_a_corrected_state_key_is_planned_again(daemon, signalbox, clone, scratch):
    def configure(key):
        watch(daemon, "app", clone.url, PUSH, backend_config={"path": f"{scratch}/{key}"})

    configure("prdo.tfstate")
    start(daemon)
    main = 'terraform {\n  backend "local" {}\n}\n' + SERVER.format("a")
    mistyped = push(daemon, clone, main=main).expect("Needs Confirmation")

    configure("prod.tfstate")
    daemon.reload()

    mistyped.ends("Discarded")
    again = nth_run(daemon, "app", 2).expect("Needs Confirmation")
    assert "because the backend changed" in signalbox("run", "show", again.id)
    again.confirm().ends("Applied")
    assert [path.name for path in Path(scratch).glob("*.tfstate")] == ["prod.tfstate"]


def test_a_policy_that_becomes_mandatory_stops_a_frozen_plan(daemon, signalbox, clone, tmp_path):
    def enforce(level):
        manifest = f'policy "no" {{\nsource = "./no.sentinel"\nenforcement_level = "{level}"\n}}'
        return write_files(tmp_path / "rules", {"sentinel.hcl": manifest, "no.sentinel": "main = false"})

    daemon.extra_config = f'policy_set "rules" {{ path = "{enforce("advisory")}" }}'
    watch(daemon, "app", clone.url, PUSH, auto_apply=True)
    start(daemon)
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    frozen = push(daemon, clone, main=SERVER.format("a")).waits_for("frozen")
    wait_for("the queued apply", lambda: frozen.status() == "apply_queued")

    enforce("hard-mandatory")
    signalbox("freeze", "end")

    frozen.ends("Canceled")
    assert "rules/no" in signalbox("run", "show", nth_run(daemon, "app", 2).ends("Plan Errored").id)


def test_an_apply_waits_for_its_repository_and_finds_the_revert(daemon, signalbox, clone):
    watch(daemon, "app", clone.url, PUSH)
    start(daemon)
    push(daemon, clone, main=SERVER.format("good")).expect("Needs Confirmation").confirm().ends("Applied")
    bad = push(daemon, clone, main=SERVER.format("bad")).expect("Needs Confirmation")
    clone.push({"envs/app/main.tf": SERVER.format("good")})
    Path(clone.url).rename(clone.url + ".away")
    signalbox("vcs", "sync", status=1)

    assert "once the repository can be fetched" in signalbox("run", "confirm", bad.id, "--yes")

    Path(clone.url + ".away").rename(clone.url)
    signalbox("vcs", "sync")
    bad.ends("Discarded")
    nth_run(daemon, "app", 3).ends("No Changes")


def test_the_fetch_before_an_apply_can_be_overridden(daemon, signalbox, clone):
    watch(daemon, "app", clone.url, PUSH)
    start(daemon)
    run = push(daemon, clone, main=SERVER.format("a")).expect("Needs Confirmation")
    Path(clone.url).rename(clone.url + ".away")

    run.confirm().waits_for("repository-unreachable")

    signalbox("run", "override", run.id, "repository-unreachable", "--reason", "The forge is down", "--yes")
    run.ends("Applied")


def test_a_pending_run_starts_with_the_renewed_credential(daemon, signalbox):
    def configure(token):
        hook = 'hook "login" {\nwhen = "before_plan"\ncommand = "test $TOKEN = renewed-token"\n}\n'
        daemon.workspace("app", {"main.tf": SERVER.format("a")}, hook, sensitive_environment={"TOKEN": token})

    configure("expired-token")
    daemon.start()
    signalbox("workspace", "lock", "app")
    held = daemon.run("app").waits_for("locked")
    configure("renewed-token")
    daemon.reload()

    signalbox("workspace", "unlock", "app")

    held.expect("Needs Confirmation").confirm().ends("Applied")


def test_planning_again_takes_new_values_and_pauses_nothing(daemon, signalbox):
    def configure(size):
        main = 'variable "size" {}\nvariable "tag" {}\noutput "all" { value = "${var.size} ${var.tag}" }\n'
        daemon.workspace("app", {"main.tf": main}, variables={"size": size}, auto_apply=True)

    configure("small")
    daemon.start()
    old = daemon.run("app", "--auto-apply=false", "--var", "tag=own").expect("Needs Confirmation")
    configure("large")
    daemon.reload()
    assert f"signalbox run replan {old.id}" in signalbox("run", "show", old.waits_for("variables-changed").id)

    new, same = (daemon.json("run", "replan", old.id)["id"] for _ in range(2))

    old.ends("Discarded")
    again = nth_run(daemon, "app", 2).expect("Needs Confirmation")
    assert new == same == again.id
    assert "paused" not in signalbox("workspace", "show", "app").lower()
    again.confirm().ends("Applied")
    assert daemon.outputs("app") == {"all": "large own"}
    assert "has no plan left" in signalbox("run", "replan", again.id, status=1)


def test_an_upgraded_engine_repeats_or_ends_waiting_plans(
    daemon, signalbox, clone, tmp_path, terraform, tofu
):
    binary = tmp_path / "engine"
    binary.symlink_to(shutil.which(terraform.path))
    watch(daemon, "app", clone.url, PUSH, terraform=str(binary))
    daemon.workspace("own", {"main.tf": SERVER.format("a")}, terraform=str(binary))
    start(daemon)
    pushed = push(daemon, clone, main=SERVER.format("a")).expect("Needs Confirmation")
    own = daemon.run("own").expect("Needs Confirmation")

    binary.unlink()
    binary.symlink_to(shutil.which(tofu.path))

    signalbox("run", "confirm", own.id, "--yes", status=1)
    assert "the version of the engine changed" in signalbox("run", "show", own.ends("Discarded").id)
    pushed.ends("Discarded")
    nth_run(daemon, "app", 2).expect("Needs Confirmation").confirm().ends("Applied")
    daemon.cli("run", "replan", own.id)
    nth_run(daemon, "own", 2).expect("Needs Confirmation").confirm().ends("Applied")


def test_a_merge_that_a_hotfix_displaced_is_applied_after_the_freeze(daemon, signalbox, clone):
    watch(daemon, "app", clone.url, PUSH, auto_apply=True)
    start(daemon)
    push(daemon, clone, main=SERVER.format("a")).ends("Applied")
    assert "Up to date" in signalbox("workspace", "show", "app")
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    cache = 'resource "terraform_data" "cache" {}\n'
    merge = push(daemon, clone, main=SERVER.format("b"), cache=cache).waits_for("frozen")
    hotfix = daemon.run("app", "--target", "terraform_data.server")
    [code] = hotfix.codes()
    signalbox("run", "override", hotfix.id, code, "--reason", "Hotfix", "--yes")
    merge.finished()
    signalbox("run", "override", hotfix.waits_for("frozen").id, "frozen", "--reason", "Hotfix", "--yes")
    hotfix.ends("Applied")

    again = nth_run(daemon, "app", 4).waits_for("frozen")

    assert "app (behind)" in signalbox("workspace", "list")
    assert ">Behind</span>" in page(daemon, "workspaces")
    assert "Behind its branch" in page(daemon, "workspaces/app")
    signalbox("freeze", "end")
    again.ends("Applied")
    assert "Up to date" in page(daemon, "workspaces/app")
    assert "terraform_data.cache" in signalbox("state", "list", "app")
    assert daemon.json("workspace", "show", "app")["branch"]["behind"] is None


def test_a_drift_check_after_a_rollback_says_that_the_branch_differs(daemon, signalbox, clone):
    watch(daemon, "app", clone.url, PUSH, blocks='drift_detection { cron = "0 0 1 1 *" }\n', auto_apply=True)
    start(daemon)
    good = push(daemon, clone, main=SERVER.format("good")).ends("Applied")
    push(daemon, clone, main=SERVER.format("bad")).ends("Applied")
    retry = daemon.json("run", "retry", good.id)["id"]
    Run(daemon, retry).expect("Needs Confirmation").confirm().ends("Applied")

    report = signalbox("drift", "check", "app")

    assert "clean" in report
    assert "The workspace is behind: commit" in report


def test_a_refused_push_fails_its_commit_until_it_has_run(daemon, signalbox, gitea, repository):
    repository.clone.push(monorepo("app", "web"))
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token})
    for name in ("app", "web"):
        watch(daemon, name, repository.url, PUSH, auto_apply=True)
    start(daemon)
    daemon.apply("app")
    daemon.remove_workspace("app")
    watch(daemon, "shop", repository.url, PUSH, auto_apply=True, working_directory="envs/app")
    daemon.reload()
    daemon.cli("vcs", "sync")

    commit = repository.clone.push({f"envs/{name}/main.tf": root("large") for name in ("app", "web")})

    assert "pushes have not reached 1 workspace" in signalbox("vcs", "sync")
    run_of(daemon, "web", commit).ends("Applied")
    await_status(repository, commit, "success", "signalbox/web (apply)")
    await_status(repository, commit, "failure", "signalbox (apply)")
    assert "behind" in signalbox("workspace", "list")
    daemon.apply("shop", "--allow-new-state")
    daemon.cli("vcs", "sync")
    await_status(repository, commit, "success", "signalbox (apply)")


def test_a_run_that_waited_for_a_missing_upstream_waits_for_its_success(daemon, signalbox, clone):
    source = f'source "git" {{ url = "{clone.url}" }}\nvcs {{\n{PUSH}\n}}\n'
    daemon.workspace("live", blocks=source, discover=["live/**"])
    watch(daemon, "app", clone.url, PUSH, auto_apply=True, depends_on=["live-net"])
    clone.push({"live/dns/main.tf": SERVER.format("a")})
    start(daemon)
    waiting = push(daemon, clone, main=SERVER.format("a")).waits_for("config-conflict")

    broken = clone.push({"live/net/main.tf": 'output "id" { value = var.missing }\n'})
    signalbox("vcs", "sync")

    run_of(daemon, "live-net", broken).ends("Plan Errored")
    waiting.waits_for("upstream-failed")
    fixed = clone.push({"live/net/main.tf": SERVER.format("a")})
    signalbox("vcs", "sync")
    run_of(daemon, "live-net", fixed).expect("Needs Confirmation").confirm().ends("Applied")
    waiting.ends("Applied")
