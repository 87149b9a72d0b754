"""Upgrades from format 4. .ci/test-upgrade builds that release, and names this file."""

from pathlib import Path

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
