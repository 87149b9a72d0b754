"""Upgrades running installations of the last release. .ci/tests/upgrade builds it, and names this file."""

from contextlib import closing
from pathlib import Path

import pytest

from harness.agent import Machine
from harness.daemon import Daemon, Run
from harness.git import local_repository
from harness.samples import FIRST, SIMPLE, gated, large_configuration, seen_by_apply
from harness.schema_cache import assert_served
from harness.tools import PACKED, filesystem_mirror
from harness.util import TIMEOUT_SECONDS
from harness.workflow import await_comment, connect, remote_state, run_of, runs, watch
from test_checkouts import hook
from test_consent import PUSH, push, start
from test_discovery import resource
from test_every_view import phrase
from test_schema_cache import TOPIC, declare

OLD = Path.home().parent / "released"


def use_old(*accounts):
    assert (OLD / "signalbox").exists()
    for account in accounts:
        account.env["PATH"] = f"{OLD}:{account.env['PATH']}"


def use_new(account):
    account.env["PATH"] = account.env["PATH"].replace(f"{OLD}:", "")


def upgrade(daemon):
    daemon.kill()
    use_new(daemon)
    daemon.serve()


def start_runs(daemon, scratch):
    """Returns a finished run, a waiting plan and a running apply."""
    finished = daemon.apply("app")
    waiting = daemon.run("app", "--var", "text=second").expect("Needs Confirmation")
    applying = daemon.run("slow", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    return finished, waiting, applying


def finish_runs(daemon, scratch, finished, waiting, applying):
    assert "Apply complete" in daemon.cli("logs", finished.id).stdout
    assert daemon.outputs("app") == FIRST
    (scratch / "go").touch()
    assert "last line" in applying.expect("Applied").log()
    assert (scratch / "started").read_text() == "apply\n"
    daemon.run("slow").expect("No Changes")
    waiting.confirm().expect("Applied")
    assert daemon.outputs("app") == {"text": "second"}


@pytest.mark.parametrize("storage", ["daemon", "remote"], ids=["sqlite", "postgres"])
def test_daemon_and_backup(request, storage, scratch, tmp_path):
    daemon = request.getfixturevalue(storage)
    use_old(daemon)
    source = daemon.workspace("app", SIMPLE)
    daemon.workspace("slow", gated(scratch))
    daemon.start()
    started = start_runs(daemon, scratch)
    daemon.admin("backup", tmp_path / "backup")
    upgrade(daemon)
    finish_runs(daemon, scratch, *started)

    restored = Daemon(tmp_path / "restored")
    request.addfinalizer(restored.kill)
    restored.workspace("app", source)
    restored.admin("restore", tmp_path / "backup")
    restored.start()
    assert Run(restored, started[0].id).log() == started[0].log()
    restored.run("app").expect("No Changes")

    daemon.stop()
    use_old(daemon)
    assert "newer" in daemon.admin("serve", status=2).stderr


def test_rolling_upgrade_while_an_older_agent_applies(cluster, scratch):
    use_old(cluster, *cluster.nodes, *cluster.machines)
    cluster.workspace("app", SIMPLE)
    cluster.workspace("slow", gated(scratch))
    cluster.start()
    started = start_runs(cluster, scratch)
    for node in (cluster.follower(), cluster.leader()):
        node.stop()
        cluster.leader(other_than=node)
        use_new(node)
        node.serve()
    cluster.leader()
    assert cluster.sql("SELECT count(*) FROM upgrades_due") == "0"

    # The agent protocol has not changed, so the older agent reports its apply, and applies the waiting plan.
    finish_runs(cluster, scratch, *started)
    assert cluster.machines[0].process.poll() is None


def test_confirmed_plan_waits_for_its_freeze_and_is_applied_once(daemon, scratch, tmp_path):
    use_old(daemon)
    clone = local_repository(tmp_path)
    clone.push({"README.md": "Infrastructure\n"})
    watch(daemon, "app", clone.url, PUSH)
    start(daemon)
    daemon.cli("freeze", "start", "app", "--reason", "Incident 42")
    marker = scratch / "created"
    frozen = run_of(daemon, "app", push(daemon, clone, {"envs/app/main.tf": resource(marker)}))
    frozen.expect("Needs Confirmation").confirm()

    upgrade(daemon)
    daemon.cli("vcs", "sync")
    assert frozen.codes() == ["frozen"]
    assert not marker.exists()
    daemon.cli("freeze", "end")
    frozen.ends("Applied")
    assert len(runs(daemon, "app")) == 1
    assert marker.read_text() == "created\n"


def test_a_flag_opens_as_a_pause_and_nothing_is_applied(daemon, scratch, tmp_path):
    use_old(daemon)
    clone = local_repository(tmp_path)
    clone.push({f"envs/{name}/main.tf": SIMPLE["main.tf"] for name in ("stopped", "hotfixed")})
    for name in ("stopped", "hotfixed"):
        watch(daemon, name, clone.url, PUSH, auto_apply=True)
    start(daemon)
    daemon.apply("stopped")
    daemon.apply("hotfixed", "--var", "text=hotfix")
    marker = scratch / "created"
    daemon.cli("freeze", "start", "stopped", "--reason", "Incident 42")
    bad = run_of(daemon, "stopped", push(daemon, clone, {"envs/stopped/bad.tf": resource(marker)}))
    bad.waits_for("frozen").act("discard")
    daemon.cli("freeze", "end")
    waiting = run_of(daemon, "stopped", push(daemon, clone, {"envs/stopped/notes.tf": "# Unrelated"}))
    waiting.waits_for("auto-apply-paused")

    upgrade(daemon)
    later = run_of(daemon, "hotfixed", push(daemon, clone, {"envs/hotfixed/notes.tf": "# Unrelated"}))
    assert "owner applied a value of text" in later.waits_for("auto-apply-paused").text()
    assert daemon.cli("workspace", "list").stdout.count("paused by owner") == 2
    assert waiting.id in daemon.cli("workspace", "resume", "stopped").stdout
    assert (waiting.status(), waiting.codes()) == ("planned", ["auto-apply-paused"])
    assert not marker.exists()

    for run in (waiting, later):
        run.confirm().ends("Applied")
    assert "paused" not in daemon.cli("workspace", "list").stdout


def test_waiting_plan_that_used_the_schema_cache_is_applied(daemon, moto):
    use_old(daemon)
    daemon.terraformrc(filesystem_mirror(PACKED))
    declare(daemon, moto, "app", TOPIC)
    daemon.start()
    waiting = daemon.run("app").expect("Needs Confirmation")
    assert_served(waiting)
    planned = waiting.plan_json()
    review = waiting.show()["review"]

    upgrade(daemon)
    assert waiting.plan_json() == planned
    assert waiting.show()["review"] == review
    assert moto.client("sns").list_topics()["Topics"] == []
    assert_served(waiting.confirm().expect("Applied"))
    assert len(moto.client("sns").list_topics()["Topics"]) == 1
    assert_served(daemon.run("app").expect("No Changes"))


def test_waiting_plan_of_a_large_configuration_is_applied(daemon, scratch):
    use_old(daemon)
    settings = {"working_directory": "app", "variables": {"copy": scratch / "app"}}
    daemon.workspace("app", large_configuration(), **settings)
    daemon.start()
    run = daemon.run("app").expect("Needs Confirmation")
    upgrade(daemon)
    run.confirm().expect("Applied")
    assert seen_by_apply(scratch / "app") == large_configuration()


def test_large_configuration_that_an_old_agent_planned_is_applied_by_a_new_one(daemon, scratch, tmp_path):
    files = large_configuration()
    settings = {"working_directory": "app", "variables": {"copy": scratch / "app"}, "agent_pool": "private"}
    daemon.workspace("app", dict(files), hook("before_plan", "rm -f ../data/0/0.txt"), **settings)
    del files["data/0/0.txt"]
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        use_old(daemon, machine)
        daemon.start()
        machine.start("planner")
        run = daemon.run("app").expect("Needs Confirmation")
        use_new(machine)
        machine.process.terminate()
        machine.process.wait(TIMEOUT_SECONDS)
        upgrade(daemon)
        machine.replace("applier")
        run.confirm().expect("Applied")
        assert seen_by_apply(scratch / "app") == files


def test_the_comment_of_an_open_pull_request_loses_its_secrets(daemon, repository):
    use_old(daemon)
    main = remote_state(daemon, "db") + 'variable "key" {}\n'
    repository.clone.push({"envs/app/main.tf": main})
    daemon.workspace("db", {"main.tf": phrase("cedar delta")}, remote_state_consumers=["app"])
    vcs = 'pull_requests { comment = "values" }'
    watch(daemon, "app", repository.url, vcs, sensitive_variables={"key": "amber&birch"})
    connect(daemon, {"kind": "gitea", "url": repository.gitea.url, "token": repository.gitea.token})
    daemon.start()
    daemon.apply("db")
    value = 'jsonencode({ shown = "public", db = local.db.phrase, task = jsonencode({ key = var.key }) })'
    repository.clone.push(
        {"envs/app/main.tf": main + f'resource "terraform_data" "a" {{ input = {value} }}\n'}, "topic"
    )
    number = repository.open("topic")
    daemon.cli("vcs", "sync")
    before = await_comment(repository.comments, number, "public")
    assert "birch" in before
    assert "cedar" in before
    upgrade(daemon)

    after = await_comment(repository.comments, number, "(sensitive value")
    assert ["public" in after, "birch" in after, "cedar" in after] == [True, False, False]


def test_earlier_states_hide_the_secrets_that_they_have_copied(daemon):
    def declare(key):
        main = remote_state(daemon, "db") + 'variable "key" {}\n'
        main += 'resource "terraform_data" "a" { input = "public ${var.key} ${local.db.phrase}" }\n'
        main += "output copy { value = terraform_data.a.input }\n"
        daemon.workspace("app", {"main.tf": main}, sensitive_variables={"key": key})

    use_old(daemon)
    daemon.workspace("db", {"main.tf": phrase("cedar delta")}, remote_state_consumers=["app"])
    declare("amber-1")
    daemon.start()
    daemon.apply("db")
    for key in ("amber-2", "amber-3", "amber-4"):
        daemon.apply("app")
        declare(key)
        daemon.reload()
    *_, second, first = (one["id"] for one in daemon.json("state", "history", "app")["states"])
    # As retention does.
    writer = f"(SELECT run FROM state_versions WHERE id = '{first}')"
    daemon.sqlite(f"UPDATE state_versions SET run = NULL WHERE run = {writer}")
    upgrade(daemon)
    daemon.workspace("db", {"main.tf": phrase("ember fjord")}, remote_state_consumers=["app"])
    for name in ("db", "app", "app"):
        daemon.run(name, "--auto-apply").finished()

    def shown():
        commands = (("state", "show", "app", "terraform_data.a"), ("output", "app"))
        return "".join(daemon.cli(*command, status=None).stdout for command in commands)

    daemon.cli("state", "rollback", "app", second)
    assert "public (sensitive value) (sensitive value)" in shown()
    assert "cedar" not in shown()
    daemon.cli("state", "rollback", "app", first)
    assert "amber" not in shown()
