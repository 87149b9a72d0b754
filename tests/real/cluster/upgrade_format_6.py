"""Upgrades from format 6. .ci/tests/upgrade builds that release, and names this file."""

from pathlib import Path

import pytest
from upgrades import use_new, use_old

from harness.daemon import Daemon, Run
from harness.git import local_repository
from harness.people import Token, user_block, works
from harness.schema_cache import assert_served
from harness.tools import PACKED, filesystem_mirror
from harness.workflow import nth_run, run_of, runs, watch
from test_consent import PUSH, await_frozen, push, server, start
from test_discovery import resource
from test_schema_cache import TOPIC, declare

OLD = Path.home().parent / "format-6"
ALWAYS_CHANGES = 'resource "terraform_data" "now" { input = timestamp() }\n'


@pytest.fixture(params=["daemon", "remote"], ids=["sqlite", "postgres"])
def old(request):
    """A daemon of format 6, which has not been started."""
    daemon = request.getfixturevalue(request.param)
    assert (OLD / "signalbox").exists()
    use_old(OLD, daemon)
    return daemon


@pytest.fixture
def restored(tmp_path):
    """A daemon of this release, which has not been started."""
    daemon = Daemon(tmp_path / "restored")
    yield daemon
    daemon.kill()
    print(daemon.log())


def upgrade(daemon):
    daemon.kill()
    use_new(OLD, daemon)
    daemon.serve()
    return daemon


def test_a_rejected_commit_is_not_applied_by_a_trigger(old, restored, tmp_path):
    clone = local_repository(tmp_path)
    clone.push({"envs/app/main.tf": server("1"), "envs/app/db.tf": 'resource "terraform_data" "db" {}\n'})
    for daemon in (old, restored):
        daemon.workspace("net", {"main.tf": ALWAYS_CHANGES})
        watch(daemon, "app", clone.url, PUSH, auto_apply=True, run_triggers=["net"])
    start(old)
    old.apply("app")
    # The freeze gives the user time to say no.
    old.cli("freeze", "start", "app", "--reason", "Incident 42")
    commit = push(old, clone, {"envs/app/db.tf": ""})
    await_frozen(run_of(old, "app", commit)).act("discard").ends("Canceled")
    old.cli("freeze", "end")
    old.admin("backup", tmp_path / "backup")
    upgrade(old)
    restored.admin("restore", tmp_path / "backup")
    restored.start()

    for daemon in (old, restored):
        daemon.cli("vcs", "sync")
        assert len(runs(daemon, "app")) == 2
        daemon.run("net").expect("Needs Confirmation").confirm().ends("Applied")
        assert "app (behind, auto-apply paused by owner)" in daemon.cli("workspace", "list").stdout
        triggered = nth_run(daemon, "app", 3).waits_for("auto-apply-paused").expect_held()
        assert "terraform_data.db" in daemon.cli("state", "list", "app").stdout
        triggered.confirm().ends("Applied")
        assert "terraform_data.db" not in daemon.cli("state", "list", "app").stdout
        assert "paused" not in daemon.cli("workspace", "list").stdout


def test_a_waiting_plan_that_used_the_schema_cache_is_applied(old, moto):
    old.terraformrc(filesystem_mirror(PACKED))
    declare(old, moto, "app", TOPIC)
    old.start()
    waiting = old.run("app").expect("Needs Confirmation")
    assert_served(waiting)
    planned = waiting.plan_json()
    review = waiting.show()["review"]

    daemon = upgrade(old)
    assert waiting.plan_json() == planned
    assert waiting.show()["review"] == review
    assert moto.client("sns").list_topics()["Topics"] == []
    assert_served(waiting.confirm().expect("Applied"))
    assert len(moto.client("sns").list_topics()["Topics"]) == 1
    assert_served(daemon.run("app").expect("No Changes"))


def test_a_confirmed_plan_waits_for_its_freeze_and_is_applied_once(old, restored, scratch, tmp_path):
    clone = local_repository(tmp_path)
    clone.push({"README.md": "Infrastructure\n"})
    for daemon in (old, restored):
        watch(daemon, "app", clone.url, PUSH)
    start(old)
    old.cli("freeze", "start", "app", "--reason", "Incident 42")
    marker = scratch / "created"
    frozen = run_of(old, "app", push(old, clone, {"envs/app/main.tf": resource(marker)}))
    assert frozen.expect("Needs Confirmation").confirm().show()["label"] == "Confirmed, frozen"
    freezes = old.json("freeze", "list")
    old.admin("backup", tmp_path / "backup")

    daemon = upgrade(old)
    daemon.cli("vcs", "sync")
    assert daemon.json("freeze", "list") == freezes
    assert frozen.codes() == ["frozen"]
    assert frozen.show()["label"] == "Confirmed, frozen"
    assert not marker.exists()
    daemon.cli("freeze", "end")
    frozen.ends("Applied")
    assert len(runs(daemon, "app")) == 1

    # The backup predates that apply, which the restored daemon must not repeat.
    restored.admin("restore", tmp_path / "backup")
    restored.start()
    assert restored.json("freeze", "list") == freezes
    restored.cli("freeze", "end")
    Run(restored, frozen.id).ends("Canceled", "Discarded")
    assert marker.read_text() == "created\n"


def test_tokens_of_an_earlier_release_end_with_their_user_or_their_configured_token(old):
    old.extra_config = user_block("sam", "old-sam") + user_block("ada", "old-ada")
    old.start()
    of_sam, of_ada = Token(old, "old-sam"), Token(old, "old-ada")
    old.extra_config = user_block("ada", "old-ada")
    old.restart()
    upgrade(old)
    assert works(old, of_ada)

    old.extra_config = user_block("sam", "new-sam") + user_block("ada", "new-ada")
    old.restart()

    assert [works(old, token) for token in (of_sam, of_ada, "new-sam")] == [False, False, True]
