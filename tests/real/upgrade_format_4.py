"""Upgrades from format 4. .ci/tests/upgrade builds that release, and names this file."""

from contextlib import closing
from pathlib import Path

from harness.agent import Machine
from harness.samples import large_configuration, seen_by_apply
from test_checkouts import hook, retry
from test_gate import NAMED, Site, held

OLD = Path.home().parent / "format-4"


def apply_pushes_with_old_release(daemon, directory):
    """Returns a workspace that has only ever applied pushes, with its daemon stopped."""
    assert (OLD / "signalbox").exists()
    path = daemon.env["PATH"]
    daemon.env["PATH"] = f"{OLD}:{path}"
    site = Site(daemon, directory)
    site.configure()
    site.push({"a/named.tf": NAMED}).expect("Applied")
    daemon.stop()
    daemon.env["PATH"] = path
    return site


def test_pushes_continue_without_replacement_or_confirmation(daemon, tmp_path):
    site = apply_pushes_with_old_release(daemon, tmp_path)
    site.configure(ref="refs/heads/main")
    before = site.state()["resources"]
    site.push().expect("Applied")
    assert all(resource in site.state()["resources"] for resource in before)
    daemon.run("app").expect("No Changes")


def test_source_that_changes_with_the_upgrade_needs_confirmation(daemon, tmp_path):
    site = apply_pushes_with_old_release(daemon, tmp_path)
    site.configure(working_directory="b")
    assert 'working_directory was "a" and is now "b"' in held(site.push(), "source-changed")


def test_large_configuration_passes_between_old_and_new_agents(daemon, scratch, tmp_path):
    files = large_configuration()
    settings = {"working_directory": "app", "variables": {"copy": scratch / "app"}, "agent_pool": "private"}
    daemon.workspace("app", dict(files), hook("before_plan", "rm -f ../data/0/0.txt"), **settings)
    del files["data/0/0.txt"]
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.start()
        paths = {"new": machine.env["PATH"], "old": f"{OLD}:{machine.env['PATH']}"}
        run = None
        for planner, applier in (("new", "old"), ("old", "new"), ("old", "old")):
            machine.env["PATH"] = paths[planner]
            machine.replace(planner)
            run = (retry(daemon, run) if planner == applier else daemon.run("app")).expect(
                "Needs Confirmation"
            )
            machine.env["PATH"] = paths[applier]
            machine.replace(applier)
            run.confirm().expect("Applied")
            assert seen_by_apply(scratch / "app") == files


def test_waiting_plan_of_a_large_configuration_is_applied(daemon, scratch):
    daemon.workspace(
        "app", large_configuration(), working_directory="app", variables={"copy": scratch / "app"}
    )
    path = daemon.env["PATH"]
    daemon.env["PATH"] = f"{OLD}:{path}"
    daemon.start()
    run = daemon.run("app").expect("Needs Confirmation")
    daemon.env["PATH"] = path
    daemon.restart()
    run.confirm().expect("Applied")
    assert seen_by_apply(scratch / "app") == large_configuration()
