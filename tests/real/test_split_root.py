"""Moving resources to a new root: the examples of docs/guides/split-a-root.md."""

import re
import shlex
from contextlib import closing

import pytest

from harness.aws import STATE_BUCKET
from harness.console import Console
from harness.forges import start_forge
from harness.git import local_repository
from harness.guides import blocks
from harness.util import execute, hcl_attributes, wait_for, write_files
from harness.workflow import await_status, connect, run_of, watch

GUIDE = "guides/split-a-root.md"
(WORKSPACES,) = blocks(GUIDE, "hcl")
IMPORTED, REMOVED = blocks(GUIDE, "terraform")
REVIEW, ROLLOUT, WARNING = blocks(GUIDE, "console")
MOVE_STATE, UNLOCK = blocks(GUIDE, "sh")
BUCKET = IMPORTED.split("import {")[0]
STAYS = 'resource "terraform_data" "stays" {}\n'
PET = 'resource "random_pet" "name" {}\n'
CLAIMED, UNREVIEWED = "destroys-claimed-resource", "unreviewed-destruction"
ROOTS = ("storage", "app")

each_backend = pytest.mark.parametrize("backend", ["signalbox", pytest.param("s3", marks=pytest.mark.slow)])


@pytest.fixture
def forge(tmp_path):
    with closing(start_forge("github", tmp_path / "forge")) as forge:
        yield forge


def backend_file(moto, backend, root):
    return {f"{root}/backend.tf": moto.backend(bucket=STATE_BUCKET, key=root)} if backend == "s3" else {}


def start(daemon, forge, moto, files, workspaces=WORKSPACES):
    """Applies `app`, and then adds the guide's workspaces. Both have auto-apply."""
    forge.clone.push(files)
    connect(daemon, forge.connection)
    # Git would use moto's proxy too.
    environment = moto.env | {"NO_PROXY": "127.0.0.1"}
    daemon.extra_config += f"""
    workspace_defaults {{
      source "git" {{ url = "{forge.url}" }}
      vcs {{
        push = true
        pull_requests {{}}
      }}
      {hcl_attributes({"auto_apply": True, "environment": environment})}
    }}
    """
    daemon.workspace("app", working_directory="app")
    daemon.start()
    daemon.cli("vcs", "sync")
    daemon.apply("app")
    daemon.remove_workspace("app")
    daemon.extra_config += workspaces
    daemon.reload()
    # A new workspace plans only the pushes after the first commit that it sees.
    daemon.cli("vcs", "sync")


def propose(daemon, forge, branch, files):
    """Opens a pull request, and waits until the roots that it edits are planned."""
    number, head = forge.open(branch, files)
    daemon.cli("vcs", "sync")
    for root in {path.split("/")[0] for path in files}:
        await_status(forge, head, "success", f"signalbox/{root}")
    return number


def merge(daemon, forge, number):
    commit = forge.merge(number, "squash")
    daemon.cli("vcs", "sync")
    return commit


def follow(daemon, example, number):
    """Runs the commands for this pull request, and checks their output apart from its spacing."""
    for step in example.split("$ signalbox ")[1:]:
        command, expected = step.split("\n", 1)
        output = Console(daemon)(*shlex.split(command.replace("42", str(number))))
        for part in re.split("[…\n]", expected):
            assert " ".join(part.split()) in " ".join(output.split()), output


@each_backend
def test_the_guide(daemon, forge, moto, backend):
    app = {"app/main.tf": moto.provider() + STAYS, "app/logs.tf": BUCKET}
    # The guide's reader confirms the first plan, which would otherwise count as seen.
    workspaces = WORKSPACES.replace(
        'workspace "storage" {', 'workspace "storage" {\nconfirm_first_plan = true'
    )
    start(daemon, forge, moto, app | backend_file(moto, backend, "app"), workspaces)
    s3 = moto.client("s3")
    # A bucket that was created again would lack this setting.
    s3.put_bucket_versioning(Bucket="acme-logs", VersioningConfiguration={"Status": "Enabled"})

    files = {"storage/main.tf": moto.provider(), "storage/logs.tf": IMPORTED, "app/logs.tf": REMOVED}
    number = propose(daemon, forge, "split", files | backend_file(moto, backend, "storage"))
    follow(daemon, REVIEW, number)
    commit = merge(daemon, forge, number)
    run_of(daemon, "storage", commit).waits_for("new-external-state" if backend == "s3" else "first-plan")
    run_of(daemon, "app", commit).waits_for("upstream-unfinished")
    follow(daemon, ROLLOUT, number)

    commit = forge.clone.reset().push({"storage/logs.tf": BUCKET, "app/logs.tf": ""})
    daemon.cli("vcs", "sync")
    for root in ROOTS:
        run_of(daemon, root, commit).ends("No Changes")
    assert s3.get_bucket_versioning(Bucket="acme-logs")["Status"] == "Enabled"

    split = daemon.cli("change", "undo", str(number), status=1).stderr.split()[-1]
    undo = daemon.cli("change", "undo", split, "--only", "storage", status=None)
    assert "importing resources that existed before" in undo.stdout + undo.stderr


def push(daemon, forge, files):
    commit = forge.clone.reset().push(files)
    daemon.cli("vcs", "sync")
    return commit


@each_backend
@pytest.mark.slow
def test_a_forgotten_removed_block_and_a_revert_destroy_nothing(daemon, forge, moto, backend):
    app = {"app/main.tf": moto.provider() + STAYS, "app/logs.tf": BUCKET}
    start(daemon, forge, moto, app | backend_file(moto, backend, "app"))

    files = {"storage/main.tf": moto.provider() + STAYS, "storage/logs.tf": IMPORTED, "app/logs.tf": ""}
    commit = push(daemon, forge, files | backend_file(moto, backend, "storage"))
    first_plan = "new-external-state" if backend == "s3" else "first-plan"
    run_of(daemon, "storage", commit).waits_for(first_plan).confirm()
    run_of(daemon, "app", commit).waits_for(CLAIMED)
    follow(daemon, WARNING, 0)
    run_of(daemon, "app", push(daemon, forge, {"app/logs.tf": REMOVED})).ends("Applied")

    # `app` depends on `storage`, so it cannot plan before that is applied.
    commit = push(daemon, forge, {"storage/logs.tf": "", "app/logs.tf": BUCKET})
    revert = run_of(daemon, "storage", commit).waits_for(UNREVIEWED)
    assert "deletes or replaces aws_s3_bucket.logs" in revert.text()
    moto.client("s3").head_bucket(Bucket="acme-logs")


@pytest.mark.slow
@pytest.mark.parametrize("way", ["push", "pull request"])
def test_a_bucket_is_kept_although_its_import_is_planned_later(daemon, forge, moto, way):
    workspaces = """
    workspace "app" { working_directory = "app" }
    workspace "storage" {
      working_directory = "storage"
      depends_on        = ["app"]
    }
    """
    start(daemon, forge, moto, {"app/main.tf": moto.provider() + STAYS, "app/logs.tf": BUCKET}, workspaces)

    files = {"storage/main.tf": moto.provider(), "storage/logs.tf": IMPORTED, "app/logs.tf": ""}
    if way == "push":
        commit = push(daemon, forge, files)
        code, warning = UNREVIEWED, "deletes or replaces aws_s3_bucket.logs"
    else:
        commit = merge(daemon, forge, propose(daemon, forge, "split", files))
        code, warning = CLAIMED, "destroys aws_s3_bucket.logs, which workspace storage imports"
    assert warning in " ".join(run_of(daemon, "app", commit).waits_for(code).text().split())
    run_of(daemon, "storage", commit).waits_for("upstream-unfinished")

    run_of(daemon, "app", push(daemon, forge, {"app/logs.tf": REMOVED})).ends("Applied")
    moto.client("s3").head_bucket(Bucket="acme-logs")


@pytest.mark.slow
def test_an_import_in_another_repository_counts_while_its_plan_waits(daemon, forge, moto, tmp_path):
    other = local_repository(tmp_path / "other")
    other.push({"main.tf": moto.provider(), "logs.tf": IMPORTED})
    watch(daemon, "storage", other.url, vcs="push = false\npull_requests = null", working_directory=None)
    app = {"app/main.tf": moto.provider() + STAYS, "app/logs.tf": BUCKET}
    start(daemon, forge, moto, app, 'workspace "app" {\nworking_directory = "app"\ndescription = "App"\n}\n')
    run_of(daemon, "app", push(daemon, forge, {"app/logs.tf": ""})).waits_for(UNREVIEWED)
    run_of(daemon, "app", push(daemon, forge, {"app/logs.tf": BUCKET})).ends("No Changes")

    importing = daemon.run("storage", "--auto-apply=false").expect("Needs Confirmation")
    number = propose(daemon, forge, "delete", {"app/logs.tf": ""})
    warning = "destroys aws_s3_bucket.logs, which {} imports"
    wait_for("the warning", lambda: warning.format("another workspace") in "".join(forge.comments(number)))
    waiting = run_of(daemon, "app", merge(daemon, forge, number)).waits_for(CLAIMED)
    assert warning.format("workspace storage") in " ".join(waiting.text().split())

    importing.confirm().ends("Applied")
    run_of(daemon, "app", push(daemon, forge, {"app/logs.tf": REMOVED})).ends("Applied")
    moto.client("s3").head_bucket(Bucket="acme-logs")


def test_a_workspace_with_its_own_backend_claims_what_it_has_just_created(daemon, forge, moto):
    workspaces = "".join(f'workspace "{name}" {{ working_directory = "{name}" }}\n' for name in ROOTS)
    app = {"app/main.tf": moto.provider() + STAYS, "app/logs.tf": BUCKET}
    start(daemon, forge, moto, app | backend_file(moto, "s3", "app"), workspaces)
    commit = push(daemon, forge, {"storage/main.tf": moto.provider() + STAYS, "storage/logs.tf": IMPORTED})
    run_of(daemon, "storage", commit).waits_for("first-plan").confirm().ends("Applied")

    waiting = run_of(daemon, "storage", push(daemon, forge, {"storage/logs.tf": ""})).waits_for(CLAIMED)
    assert "aws_s3_bucket.logs, which workspace app also manages" in waiting.text()


@pytest.mark.slow
def test_two_pull_requests_move_a_bucket_and_move_it_back(daemon, forge, moto):
    def apply(root, files, counts):
        commit = merge(daemon, forge, propose(daemon, forge, f"{root}-{counts.split()[-1]}", files))
        assert counts in run_of(daemon, root, commit).ends("Applied").text()

    start(daemon, forge, moto, {"app/main.tf": moto.provider() + STAYS, "app/logs.tf": BUCKET})
    imported = "1 imported, 0 added, 0 changed, 0 destroyed"
    forgotten = "0 added, 0 changed, 0 destroyed, 1 forgotten"
    apply("storage", {"storage/main.tf": moto.provider(), "storage/logs.tf": IMPORTED}, imported)
    apply("app", {"app/logs.tf": REMOVED}, forgotten)
    apply("app", {"app/logs.tf": IMPORTED}, imported)
    apply("storage", {"storage/logs.tf": REMOVED}, forgotten)
    for root in ROOTS:
        daemon.run(root).expect("No Changes")


@each_backend
def test_moving_a_state(daemon, forge, moto, terraform, tmp_path, backend):
    backends = backend_file(moto, backend, "app") | backend_file(moto, backend, "storage")
    start(daemon, forge, moto, backends | {"app/main.tf": STAYS + PET, "storage/main.tf": STAYS})
    daemon.apply("storage")
    number = propose(daemon, forge, "split", {"app/main.tf": STAYS, "storage/main.tf": STAYS + PET})

    desk = write_files(tmp_path / "desk", backends)
    terraform.env |= moto.env | {"SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_TOKEN": daemon.token}
    script = MOVE_STATE
    if backend == "s3":
        script = re.sub(r"signalbox state pull (\w+)", r"terraform -chdir=\1 state pull", script)
        script = re.sub(r"signalbox state push (\w+) ", r"terraform -chdir=\1 state push ../", script)
        for root in ROOTS:
            terraform(desk / root, "init")
    execute("sh", "-ec", script, cwd=desk, env=terraform.env)
    commit = forge.merge(number, "squash")
    execute("sh", "-ec", UNLOCK, cwd=desk, env=terraform.env)

    for root in ROOTS:
        run_of(daemon, root, commit).ends("No Changes")


@pytest.mark.slow
def test_a_block_that_a_push_moves_without_an_import_is_not_destroyed(daemon, forge, moto):
    network = 'resource "aws_vpc" "main" { cidr_block = "10.0.0.0/16" }\n'
    workspaces = "".join(f'workspace "{name}" {{ working_directory = "{name}" }}\n' for name in ROOTS)
    roots = {f"{name}/main.tf": moto.provider() + STAYS for name in ROOTS}
    start(daemon, forge, moto, roots | {"app/network.tf": network}, workspaces)
    daemon.apply("storage")
    moved = push(daemon, forge, {"app/network.tf": "", "storage/network.tf": network})
    run_of(daemon, "storage", moved).ends("Applied")
    assert "deletes or replaces aws_vpc.main" in run_of(daemon, "app", moved).waits_for(UNREVIEWED).text()
