"""A "no" pauses auto-apply, and a confirmation applies the plan that the user saw."""

import pytest

from harness.console import Console
from harness.git import local_repository
from harness.workflow import nth_run, run_of, watch

PAUSED = "auto-apply-paused"
DATABASE = 'resource "terraform_data" "db" {}\n'


def server(size):
    return f'resource "terraform_data" "server" {{ input = "{size}" }}\n'


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def push(daemon, tmp_path):
    """Watches a repository with the workspace `app`, and returns what pushes files and finds their run."""
    daemon.server["vcs_poll_interval"] = "1h"
    clone = local_repository(tmp_path)
    clone.push({"envs/app/main.tf": server("small"), "envs/app/db.tf": DATABASE})

    def start(vcs="push = true", **settings):
        watch(daemon, "app", clone.url, vcs, **settings)
        daemon.start()
        daemon.cli("vcs", "sync")
        daemon.apply("app")

        def push(**files):
            commit = clone.push({f"envs/app/{name}.tf": text for name, text in files.items()})
            daemon.cli("vcs", "sync")
            return run_of(daemon, "app", commit)

        return push

    return start


def test_a_discarded_replacement_stays_unapplied_when_its_plan_changes(daemon, signalbox):
    def main(engine, tag):
        return f'resource "terraform_data" "db" {{\ntriggers_replace = "{engine}"\ninput = "{tag}"\n}}\n'

    source = daemon.workspace("app", {"main.tf": main("v1", "a")}, auto_apply=True)
    daemon.start()
    daemon.apply("app")
    (source / "main.tf").write_text(main("v2", "a"))
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    daemon.run("app").waits_for("frozen").act("discard")
    signalbox("freeze", "end")
    daemon.kill()
    daemon.start()
    (source / "main.tf").write_text(main("v2", "b"))

    waiting = daemon.run("app").waits_for(PAUSED)

    assert "owner stopped" in waiting.log()
    assert "stopped by owner" in signalbox("workspace", "list")
    assert daemon.json("workspace", "show", "app")["auto_apply_pause"]["by"] == "owner"
    waiting.confirm().ends("Applied")
    assert "flagged" not in signalbox("workspace", "show", "app").lower()
    (source / "main.tf").write_text(main("v2", "c"))
    daemon.run("app").ends("Applied")


def test_a_trigger_does_not_undo_the_rollback_of_a_directory(daemon):
    daemon.workspace("net", {"main.tf": server("small")})
    source = daemon.workspace("app", {"main.tf": server("good")}, auto_apply=True, run_triggers=["net"])
    daemon.start()
    good = daemon.apply("app")
    (source / "main.tf").write_text(server("bad"))
    daemon.apply("app")
    daemon.cli("run", "retry", good.id)
    nth_run(daemon, "app", 3).expect("Needs Confirmation").confirm().ends("Applied")

    daemon.apply("net")

    assert "applied older code" in nth_run(daemon, "app", 4).waits_for(PAUSED).text()


def test_discarding_a_replaced_change_ends_the_consent_to_its_replacement(daemon, signalbox, push):
    push = push(auto_apply=True)
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    bad = push(db="").waits_for("frozen")
    change = daemon.json("change", "show", "latest")["id"]
    replacement = push(main=server("large")).waits_for("frozen")
    bad.finished()

    assert "later plans now need a new confirmation" in signalbox("change", "discard", change, "--yes")

    replacement.finished()
    signalbox("freeze", "end")
    nth_run(daemon, "app", 4).waits_for("rejected-commit")
    assert "terraform_data.db" in signalbox("state", "list", "app")


def test_yes_does_not_confirm_a_reverted_plan_by_its_workspace(daemon, signalbox, push):
    push = push("push = true\nsupersede = false")
    destruction = push(db="").expect("Needs Confirmation")
    push(db=DATABASE)

    assert "has been replaced" in signalbox("run", "confirm", "app", "--yes", status=1)

    destruction.expect("Needs Confirmation").confirm().ends("Applied")


def test_latest_is_the_same_change_in_every_command(daemon, signalbox):
    for name in ("prod", "dev"):
        daemon.workspace(name, {"main.tf": server(name)})
    daemon.start()
    signalbox("run", "start", "prod*")
    production = nth_run(daemon, "prod", 1).expect("Needs Confirmation")
    waiting = daemon.json("change", "show", "latest")["id"]
    signalbox("run", "start", "dev*", "--auto-apply")
    nth_run(daemon, "dev", 1).ends("Applied")

    assert waiting in signalbox("change", "confirm", "latest", "--yes", status=1)

    production.expect("Needs Confirmation")
