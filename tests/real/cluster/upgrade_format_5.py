"""Upgrades from format 5. .ci/tests/upgrade builds that release, and names this file."""

import hashlib
from pathlib import Path

import pytest

from harness.daemon import Daemon
from harness.util import wait_for
from harness.workflow import connect
from test_discovery import await_confirmation, names, resource

OLD = Path.home().parent / "format-5"


def configure(daemon, repository):
    gitea = repository.gitea
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token})
    for user in ("ada", "bob"):
        digest = hashlib.sha256(user.encode()).hexdigest()
        daemon.extra_config += f'user "{user}" {{ token_sha256 = "{digest}" }}\n'
    daemon.extra_config += 'team "ops" { members = ["ada", "bob"] }\n'
    daemon.extra_config += 'approval "databases" {\nworkspaces = ["prod-db"]\nteams = ["ops"]\n}\n'
    blocks = f'source "git" {{ url = "{repository.url}" }}\n'
    daemon.workspace("prod", blocks=blocks, discover=["live/**"], access={"ops": "write"})


def stored(daemon):
    """The IDs of the workspaces, and the freezes."""
    workspaces = daemon.api("organizations/acme/workspaces")["data"]
    return {one["attributes"]["name"]: one["id"] for one in workspaces}, daemon.json("freeze", "list")


@pytest.mark.parametrize("storage", ["daemon", "remote"], ids=["sqlite", "postgres"])
def test_frozen_run_approval_and_discovered_workspaces(request, storage, repository, scratch, tmp_path):
    daemon = request.getfixturevalue(storage)
    markers = {name: scratch / name for name in ("db", "dns")}
    repository.clone.push({f"live/{name}/main.tf": resource(marker) for name, marker in markers.items()})
    assert (OLD / "signalbox").exists()
    path = daemon.env["PATH"]
    daemon.env["PATH"] = f"{OLD}:{path}"
    configure(daemon, repository)
    daemon.start()
    daemon.cli("vcs", "sync")
    daemon.cli("freeze", "start", "prod-dns", "--reason", "Incident 42")
    frozen = await_confirmation(daemon.run("prod-dns")).confirm()
    # The author of a direct push is unknown, so this plan needs two approvals.
    approved = await_confirmation(daemon.run("prod-db"))
    daemon.cli("run", "confirm", approved.id, "--yes", token="ada")
    before = stored(daemon)
    assert list(before[0]) == ["prod-db", "prod-dns"]
    daemon.admin("backup", tmp_path / "backup")
    daemon.kill()

    daemon.env["PATH"] = path
    daemon.serve()
    assert stored(daemon) == before
    assert "frozen" in [reason["code"] for reason in frozen.show()["wait_reasons"]]
    assert not any(marker.exists() for marker in markers.values())
    daemon.cli("run", "confirm", approved.id, "--yes", token="bob")
    wait_for("the approved apply", lambda: approved.status() == "applied")
    assert not markers["dns"].exists()
    daemon.cli("freeze", "end")
    wait_for("the frozen apply", lambda: frozen.status() == "applied")
    assert [marker.read_text() for marker in markers.values()] == ["created\n"] * 2

    restored = Daemon(tmp_path / "restored")
    request.addfinalizer(restored.kill)
    configure(restored, repository)
    restored.admin("restore", tmp_path / "backup")
    restored.start()
    assert stored(restored) == before
    assert "ada" in restored.cli("run", "show", approved.id).stdout

    repository.clone.push({"live/cdn/main.tf": resource(scratch / "cdn")})
    daemon.cli("vcs", "sync")
    assert names(daemon) == ["prod-cdn", "prod-db", "prod-dns"]
    daemon.run("prod-db").expect("No Changes")


def inputs(daemon):
    keys = ("working-directory", "var-files", "backend-config-files", "terraform-workspace")
    workspaces = daemon.api("organizations/acme/workspaces")["data"]
    return {
        one["attributes"]["name"]: (one["id"], *(one["attributes"][key] for key in keys))
        for one in workspaces
        if not one["attributes"]["signalbox"]["removed-at"]
    }


def test_discovered_workspaces_keep_their_names_states_and_inputs(daemon, repository, scratch):
    code = 'variable "size" {}\nresource "terraform_data" "x" { input = var.size }\n'
    partial = 'terraform {\nbackend "local" {}\n}\n'
    shared = f'terraform {{\nbackend "local" {{ workspace_dir = "{scratch}/web" }}\n}}\n'
    files = {
        "live/plain/main.tf": code,
        "live/plain/terraform.tfvars": "size = 1",
        "live/single/main.tf": code,
        "live/single/only.tfvars": "size = 2",
        "live/outside/main.tf": partial.replace("{}", f'{{ path = "{scratch}/outside.tfstate" }}') + code,
        "live/vars/outside.tfvars": "size = 3",
        "live/app/main.tf": partial + code,
        "live/web/main.tf": shared + code,
    }
    for name in ("dev", "eu"):
        files[f"live/app/env/{name}.tfvars"] = f'size = "app-{name}"'
        files[f"live/app/env/{name}.tfbackend"] = f'path = "{scratch}/{name}.tfstate"'
        files[f"live/web/{name}.tfvars"] = f'size = "web-{name}"'
    repository.clone.push(files)
    path = daemon.env["PATH"]
    daemon.env["PATH"] = f"{OLD}:{path}"
    configure(daemon, repository)
    daemon.start()
    daemon.cli("vcs", "sync")
    before = inputs(daemon)
    assert len(before) == 7, before
    for name in before:
        await_confirmation(daemon.run(name)).confirm().expect("Applied")
    daemon.kill()

    # A first reading of these files would give each root other inputs.
    repository.clone.push({"live/plain/staging.tfvars": "size = 9", "live/single/other.tfvars": "size = 9"})
    daemon.env["PATH"] = path
    daemon.serve()
    daemon.cli("vcs", "sync")
    after = inputs(daemon)
    assert {name: after.get(name) for name in before} == before
    for name in before:
        daemon.run(name).expect("No Changes")
