"""Dependent workspaces through failures, reverts and teardown. See also test_team_week.py."""

import hashlib
import json
import re

import pytest

from harness.console import Console, suggested, suggested_override
from harness.daemon import Daemon, Run
from harness.git import Clone, local_repository
from harness.gitea import Repository
from harness.util import wait_for
from harness.workflow import (
    SCHEDULE,
    await_comment,
    await_status,
    connect,
    fire_schedules,
    nth_run,
    remote_state,
    run_of,
    runs,
    watch,
)

PUSH = "push = true"
REVIEWED = "push = true\nauto_apply_reviewed = true\npull_requests {}"


def resource(name: str, value: str, body: str = "") -> str:
    """A resource that is replaced when its value changes, and an output with that value."""
    return (
        f'resource "terraform_data" "{name}" {{\ntriggers_replace = {value}\n{body}\n}}\n'
        f'output "{name}" {{ value = terraform_data.{name}.triggers_replace }}\n'
    )


def network(cidr: str = "10.0") -> str:
    return f'variable "cidr" {{ default = "{cidr}" }}\n' + resource("network", "var.cidr")


def database(daemon: Daemon, body: str = "") -> str:
    return remote_state(daemon, "net") + resource("database", "local.net.network", body)


def shared(module: str) -> dict[str, str]:
    """Staging and production, which call one module."""
    root = 'module "main" { source = "../../modules/main" }\n'
    return {"modules/main/main.tf": module, "envs/staging/main.tf": root, "envs/prod/main.tf": root}


def resources(daemon: Daemon, workspace: str) -> list[dict]:
    state = json.loads(daemon.cli("state", "pull", workspace).stdout)
    return [one for one in state["resources"] if one["mode"] == "managed"]


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def clone(tmp_path):
    return local_repository(tmp_path)


@pytest.fixture
def repository(daemon, gitea, repository):
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    return repository


def start(daemon: Daemon, *workspaces: str) -> None:
    """Starts the daemon, and applies the workspaces in turn."""
    daemon.start()
    daemon.cli("vcs", "sync")
    for name in workspaces:
        daemon.apply(name)


def push(daemon: Daemon, clone: Clone, files: dict[str, str], message: str = "Change") -> str:
    commit = clone.push(files, message=message)
    daemon.cli("vcs", "sync")
    return commit


def propose(repository: Repository, branch: str, files: dict[str, str]) -> tuple[int, str]:
    """Opens a pull request, and returns its number and head."""
    head = repository.clone.reset().push(files, branch)
    return repository.open(branch), head


def test_a_revert_does_not_release_the_scheduled_run_of_a_rejected_commit(daemon, clone):
    clone.push(shared(resource("database", "1")))
    watch(daemon, "staging", clone.url, PUSH)
    watch(daemon, "prod", clone.url, PUSH, blocks=SCHEDULE, auto_apply=True, depends_on=["staging"])
    start(daemon, "staging", "prod")
    before = resources(daemon, "prod")

    bad = push(daemon, clone, shared(resource("cache", "1")))
    run_of(daemon, "staging", bad).expect("Needs Confirmation").act("discard")
    fire_schedules(daemon, 1)
    scheduled = nth_run(daemon, "prod", 3)
    scheduled.waits_for("upstream-failed")

    reverted = push(daemon, clone, shared(resource("database", "1")))
    run_of(daemon, "prod", reverted).expect("No Changes")
    scheduled.expect("Discarded")
    assert resources(daemon, "prod") == before


def test_schedules_that_are_due_together_keep_their_order_behind_a_smoke_test(daemon, signalbox, scratch):
    hook = f'hook "smoke" {{\nwhen = "after_apply"\ncommand = "test -e {scratch}/healthy"\n}}\n'
    files = {"main.tf": resource("server", "1")}
    # The upstream workspace comes last by name and by age.
    unattended = {"auto_apply": True, "confirm_first_plan": False}
    daemon.workspace("prod", files, SCHEDULE, depends_on=["staging"], **unattended)
    daemon.workspace("staging", files, SCHEDULE + hook, **unattended)
    daemon.start()
    fire_schedules(daemon, 2)
    prod = nth_run(daemon, "prod", 1)
    prod.waits_for("upstream-hook-failed")
    assert re.search(r"prod +Pending \(held\)", signalbox("workspace", "list"))

    # A plan without changes runs no hook, so it proves nothing.
    daemon.run("staging").expect("No Changes")
    (scratch / "healthy").touch()
    shown = signalbox("run", "show", "prod", "--verbose")
    assert "Pending (held)" in shown
    signalbox(*suggested(shown, "run start"))
    prod.expect("Applied")
    assert "running after_apply hook smoke" in signalbox("logs", "staging")


def test_a_hotfix_behind_a_held_run_is_told_how_to_go_first(daemon, signalbox, clone, scratch):
    def module(version: int) -> dict[str, str]:
        check = f'provisioner "local-exec" {{ command = "test ! -e {scratch}/outage" }}'
        return shared(resource("server", str(version), check))

    clone.push(module(1))
    unattended = {"auto_apply": True, "auto_apply_deletes": ["module.main"]}
    watch(daemon, "staging", clone.url, PUSH, **unattended)
    watch(daemon, "prod", clone.url, PUSH, depends_on=["staging"], **unattended)
    start(daemon, "staging", "prod")
    (scratch / "outage").touch()
    held = run_of(daemon, "prod", push(daemon, clone, module(2), "Ship version 2"))
    held.waits_for("upstream-failed")
    shown = signalbox("run", "show", held.id, "--verbose")
    assert "Ship version 2" in shown.partition("An override ships these commits")[2]

    (scratch / "outage").unlink()
    command = suggested_override(signalbox("run", "start", "prod"), "Hotfix", "earlier-run-held")
    signalbox(*command)
    Run(daemon, command[2]).ends("Applied")
    held.expect("Discarded")

    signalbox(*suggested(shown, "run retry"))
    nth_run(daemon, "staging", 3).expect("Needs Confirmation").confirm().expect("Applied")
    assert resources(daemon, "prod")[0]["instances"][0]["attributes"]["triggers_replace"]["value"] == 2


def test_a_failed_plan_is_red_unless_it_needs_the_merge_or_is_waived(daemon, signalbox, repository):
    protected = database(daemon, "lifecycle { prevent_destroy = true }")
    repository.clone.push({"envs/net/main.tf": network(), "envs/db/main.tf": protected})
    repository.protect()
    daemon.extra_config += f'user "planner" {{ token_sha256 = "{hashlib.sha256(b"planner").hexdigest()}" }}\n'
    daemon.extra_config += 'team "planners" { members = ["planner"] }\n'
    watch(daemon, "net", repository.url, remote_state_consumers=["db"])
    watch(daemon, "db", repository.url, depends_on=["net"], access={"planners": "plan"})
    start(daemon, "net", "db")

    zone = {"envs/net/zone.tf": 'output "zone" { value = "b" }\n'}
    _, needs_zone = propose(
        repository, "zone", zone | {"envs/db/zone.tf": resource("zone", "local.net.zone")}
    )
    _, misspelled = propose(
        repository, "typo", zone | {"envs/db/zone.tf": resource("zone", "local.net.zome")}
    )
    replacing = protected.replace("local.net.network", '"other"')
    number, head = propose(repository, "replace", zone | {"envs/db/main.tf": replacing})
    await_status(repository, needs_zone, "success", "signalbox/db", "Provisional: the plan failed, and needs")
    await_status(repository, needs_zone, "success")
    for commit in (misspelled, head):
        await_status(repository, commit, "success", "signalbox/net")
        await_status(repository, commit, "failure", "signalbox/db", "The plan failed")
        await_status(repository, commit, "failure")
        history = repository.status_history(commit)
        assert {one["context"] for one in history if one["status"] == "success"} == {"signalbox/net"}
    assert "Instance cannot be destroyed" in run_of(daemon, "db", head).log()
    wait_for("Gitea's conflict check", lambda: repository.api(f"pulls/{number}")["mergeable"])
    assert not repository.try_merge(number)

    comment = await_comment(repository.comments, number, "plan-failed --reason")
    assert "provisional" not in comment.lower()
    waive = suggested_override(comment, "The merge resolves it", "plan-failed")
    assert "not authorized" in daemon.cli(*waive, token="planner", status=1).stderr
    signalbox(*waive)
    await_status(repository, head, "success", "signalbox/db", "Waived: the plan failed")
    assert "run override" not in await_comment(repository.comments, number, "Waived")
    run_of(daemon, "net", repository.merge(number)).expect("Needs Confirmation")


def test_a_pull_request_names_its_triggered_runs_and_their_destruction_waits(daemon, signalbox, repository):
    files = {"envs/net/main.tf": 'output "network" { value = "10.0" }\n', "envs/db/main.tf": database(daemon)}
    repository.clone.push(files)
    watch(daemon, "net", repository.url, REVIEWED, auto_apply=True, remote_state_consumers=["db"])
    watch(daemon, "db", repository.url, REVIEWED, auto_apply=True, run_triggers=["net"])
    daemon.start()
    daemon.cli("vcs", "sync")
    signalbox("run", "start", "*", "--auto-apply", "--follow")

    number, head = propose(repository, "cidr", {"envs/net/main.tf": 'output "network" { value = "10.1" }\n'})
    await_status(repository, head, "success", description="the merge starts runs in 1 more")
    comment = await_comment(
        repository.comments, number, "The merge also starts runs that are not planned here"
    )
    assert "`db` (run trigger)" in comment
    merged = repository.merge(number)
    triggered = run_of(daemon, "db", merged)
    triggered.waits_for("unreviewed-destruction")
    await_status(repository, merged, "pending", "signalbox/db (apply)", "1 to destroy")
    assert daemon.outputs("db") == {"database": "10.0"}

    assert "add --include db" in signalbox("change", "confirm", daemon.latest(), "--yes", status=1)
    signalbox("change", "confirm", daemon.latest(), "--yes", "--include", "db", "--follow")
    assert daemon.outputs("db") == {"database": "10.1"}
    comment = await_comment(repository.comments, number, "Applied: 1 to add, 0 to change, 1 to destroy")
    assert "terraform_data.database" in comment.partition("After the merge")[2]


@pytest.mark.slow
def test_a_plan_that_equals_the_latest_pull_request_is_not_called_different(daemon, repository):
    repository.clone.push({"envs/net/main.tf": network()})
    watch(daemon, "net", repository.url, REVIEWED)
    start(daemon, "net")
    # The lock keeps the first merge from being applied, so one run covers both.
    daemon.cli("workspace", "lock", "net")
    changes = {"mistake": network("10.1") + resource("peering", "1"), "fix": network("10.2")}
    for branch, text in changes.items():
        number, head = propose(repository, branch, {"envs/net/main.tf": text})
        await_status(repository, head, "success")
        merged = repository.merge(number)
        run = run_of(daemon, "net", merged)
    daemon.cli("workspace", "unlock", "net")
    await_status(repository, merged, "success", "signalbox/net (apply)", "matches the reviewed plan")
    assert (run.status(), daemon.outputs("net")) == ("applied", {"network": "10.2"})


def test_a_plan_is_discarded_when_outputs_that_it_read_change(daemon, signalbox, clone):
    clone.push({"envs/db/main.tf": database(daemon)})
    daemon.workspace("net", {"main.tf": network()}, remote_state_consumers=["db"])
    watch(daemon, "db", clone.url, PUSH)
    start(daemon, "net")

    manual = daemon.run("db").expect("Needs Confirmation")
    daemon.apply("net", "--replace", "terraform_data.network")
    manual.expect("Needs Confirmation")
    daemon.apply("net", "--var", "cidr=10.1")
    signalbox("run", "confirm", manual.id, "--yes", status=1)
    wait_for("the discard", lambda: manual.status() == "discarded")
    assert "the outputs of workspace net have changed" in signalbox("run", "show", manual.id)

    # No user would know to repeat the run of a push, so it is replaced.
    commit = push(daemon, clone, {"envs/db/backup.tf": resource("backup", "1")})
    pushed = run_of(daemon, "db", commit).expect("Needs Confirmation")
    daemon.apply("net", "--var", "cidr=10.2")
    replacement = nth_run(daemon, "db", 3).expect("Needs Confirmation")
    assert daemon.json("run", "show", replacement.id)["origin"]["follows"] == pushed.id
    assert f"Replaced by {replacement.id}" in signalbox("run", "show", pushed.id)
    replacement.confirm().expect("Applied")
    assert [run["status"] for run in runs(daemon, "db")] == ["discarded", "discarded", "applied"]
    assert daemon.outputs("db") == {"database": "10.2", "backup": 1}


@pytest.fixture
def chain(daemon, signalbox, scratch):
    """Applied workspaces that trigger each other. Destroying `db` fails while the file `in-use` exists."""
    guard = f'provisioner "local-exec" {{\nwhen = destroy\ncommand = "test ! -e {scratch}/in-use"\n}}'
    sources = {
        "net": network(),
        "db": database(daemon, guard),
        "app": remote_state(daemon, "db") + resource("service", "local.db.database"),
    }
    upstream = []
    for name, text in sources.items():
        settings = {"auto_apply": True, "run_triggers": upstream, "remote_state_consumers": ["*"]}
        daemon.workspace(name, {"main.tf": text}, **settings)
        upstream = [name]
    daemon.start()
    signalbox("run", "start", "*", "--follow")
    return list(sources)


def test_a_teardown_stops_at_a_failure_and_continues_after_a_retry(daemon, signalbox, chain, scratch):
    alone = daemon.run("net", "--destroy")
    alone.waits_for("dependents-have-resources")
    for output in (signalbox("run", "show", alone.id), alone.log()):
        assert "that depend on this one still have resources: app, db" in output
    alone.act("discard")

    (scratch / "in-use").touch()
    stopped = signalbox("run", "start", "*", "--destroy", "--auto-apply", "--follow", status=1)
    assert [len(resources(daemon, name)) for name in chain] == [1, 1, 0]
    assert re.search(r"net \(paused by owner\) +Pending \(held\)", signalbox("workspace", "list"))

    (scratch / "in-use").unlink()
    signalbox(*suggested(stopped, "change retry"))
    shown = signalbox("change", "show", "latest", "--follow", status=4)
    signalbox(*suggested(shown, "change confirm"), "--include", "db")
    signalbox("change", "show", "latest", "--follow")
    assert [resources(daemon, name) for name in chain] == [[], [], []]
    assert [[run["is-destroy"] for run in runs(daemon, name)[1:]] for name in chain] == [
        [True, True],
        [True, True],
        [True],
    ]


def test_destroying_one_workspace_triggers_nothing(daemon, signalbox, chain):
    output = signalbox("run", "start", "db", "--destroy", "--auto-apply", "--follow")
    assert "Warning: workspaces that depend on this one still have resources: app." in output
    # Triggers fire in order, so once this apply has fired its own, the destroy's would have fired too.
    daemon.cli("workspace", "lock", "db")
    daemon.apply("net", "--var", "cidr=10.1")
    nth_run(daemon, "db", 3)
    assert len(runs(daemon, "app")) == 1


def test_removed_workspaces_are_destroyed_in_reverse_order(daemon, signalbox, chain):
    for name in chain:
        daemon.remove_workspace(name)
    daemon.restart()
    signalbox("run", "start", "*", "--destroy")
    for name in reversed(chain):
        shown = signalbox("change", "show", "latest", "--follow", status=4)
        signalbox(*suggested(shown, "change confirm"), "--include", name, "--follow")
    wait_for("the list to be empty", lambda: not daemon.json("workspace", "list")["workspaces"])
