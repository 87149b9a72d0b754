"""A run sees its own files, the system, and what the config file gives it."""

import io
import shutil
import sys
import tarfile
import tempfile
import urllib.request
import zipfile
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from harness.daemon import Run
from harness.forge_stubs import GitHub
from harness.places import Place
from harness.tools import UNPACKED, filesystem_mirror
from harness.util import execute, hcl_attributes, wait_for, write_files
from harness.workflow import connect, run_of, runs, state_reader, watch


@pytest.fixture(
    params=["daemon", "agent", "container", pytest.param("agent-container", marks=pytest.mark.slow)]
)
def place(request, daemon, tmp_path):
    kind = {"on_agent": "agent" in request.param, "has_mounts": "container" not in request.param}
    with closing(Place(daemon, tmp_path / "machine", **kind)) as place:
        yield place


@pytest.fixture
def in_tmp():
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        yield Path(directory)


def hook(when, command, name=None, **settings):
    return f'hook "{name or when}" {{\n{hcl_attributes({"when": when, "command": command} | settings)}}}\n'


def probe(*paths):
    """A hook that prints those of the files that it can read, and the cloud's profile."""
    files = " ".join(map(str, paths))
    command = f'for file in {files}; do cat $file >/dev/null 2>&1 && test -s $file && echo "read $file"; done'
    return hook("before_plan", command + '; echo "profile [$AWS_PROFILE]"')


def files_read(run):
    run.finished()
    assert "profile [" in run.log()
    return {Path(line[5:]).name for line in run.log().splitlines() if line.startswith("read ")}


def package(code, path):
    return f"""
        data "archive_file" "code" {{
          type                    = "zip"
          source_content          = "{code}"
          source_content_filename = "index.js"
          output_path             = "{path}"
        }}
        resource "terraform_data" "function" {{ input = data.archive_file.code.output_sha256 }}
        # Is read by the apply, as a provider reads the package.
        data "local_file" "shipped" {{
          filename   = data.archive_file.code.output_path
          depends_on = [terraform_data.function]
        }}
        output "shipped" {{ value = data.local_file.shipped.content_base64 }}
    """


@pytest.mark.parametrize(
    "shared", ["/tmp", *(pytest.param(path, marks=pytest.mark.slow) for path in ("/var/tmp", "/dev/shm"))]
)
def test_production_ships_its_own_package(place, daemon, terraform, tmp_path, shared):
    path = Path(shared) / f"function-{daemon.endpoint[1]}-{tmp_path.parent.parent.name}.zip"
    for name in ("prod", "dev"):
        daemon.workspace(name, {"main.tf": package(name, path)}, **place.settings)
    daemon.workspace("moved", {"main.tf": package("prod", "${path.root}/function.zip")}, **place.settings)
    place.start()
    if place.has_mounts:
        name = "prod"
        waiting = daemon.run(name).expect("Needs Confirmation")
        daemon.run("dev").expect("Needs Confirmation")
        place.replace()
        waiting.confirm().expect("Applied")
    else:
        refused = daemon.run("prod")
        refused.finished()
        assert "Write below `${path.root}`" in " ".join(refused.text().split())
        name = "moved"
        daemon.apply(name)
    assert not path.exists()

    by_hand = write_files(tmp_path / "by-hand", {"main.tf": package("prod", path)})
    terraform(by_hand, "init")
    terraform(by_hand, "apply", "-auto-approve")
    with zipfile.ZipFile(path) as archive:
        assert archive.read("index.js") == b"prod"
    path.unlink()
    assert daemon.outputs(name) == terraform.outputs(by_hand)


def test_named_paths_in_tmp_stay_reachable(place, daemon, in_tmp):
    scripts = {"venv/bin/lint": "#!/bin/sh\ncat ${0%/*}/../lib/rules", "check.sh": "echo checked"}
    others = dict.fromkeys(("venv/lib/rules", "key.json", "users.csv", "unnamed"), "linted\n")
    write_files(in_tmp, scripts | others)
    (in_tmp / "venv/bin/lint").chmod(0o755)
    (in_tmp / "mirror").symlink_to(UNPACKED)
    place.account.terraformrc(filesystem_mirror(in_tmp / "mirror"))
    place.account.env["PATH"] += f":{in_tmp}/venv/bin"
    hooks = probe(*(in_tmp / name for name in ("key.json", "users.csv", "unnamed")))
    hooks += hook("before_init", f"lint; sh {in_tmp}/check.sh")
    main = 'variable "users" {}\nresource "random_pet" "a" {}'
    named = {"environment": {"KEY_FILE": in_tmp / "key.json"}, "variables": {"users": in_tmp / "users.csv"}}
    daemon.workspace("app", {"main.tf": main}, hooks, **named, **place.settings)
    place.start()
    run = daemon.apply("app")
    assert files_read(run) == {"key.json", "users.csv"}
    assert "linted\nchecked" in run.log()


IDENTITIES = {
    ".aws/credentials": "[default]",
    ".config/gcloud/application_default_credentials.json": "{}",
    ".azure/azureProfile.json": "{}",
    ".kube/config": "clusters: []",
    ".vault-token": "token",
}
TOOLS = {"tools/rules": "rules", ".gitconfig": "[user]", ".ssh/id_ed25519": "key"}
IN_HOME = probe(*(f"$HOME/{name}" for name in IDENTITIES | TOOLS))
USUAL = {Path(name).name for name in TOOLS}


def test_a_run_gets_none_of_an_identity_that_is_not_passed(place, daemon):
    write_files(place.account.home, IDENTITIES | TOOLS)
    place.account.env["AWS_PROFILE"] = "sandbox"
    daemon.workspace("app", {"main.tf": ""}, IN_HOME, **place.settings)
    daemon.workspace("picks", {"main.tf": ""}, IN_HOME, environment={"AWS_PROFILE": "own"}, **place.settings)
    reader = {"main.tf": 'output "a" { value = file(pathexpand("~/.aws/credentials")) }'}
    daemon.workspace("needs", reader, **place.settings)
    place.start("AWS_REGION")
    assert files_read(daemon.run("app")) == USUAL
    assert files_read(daemon.run("picks")) == USUAL | {"credentials"}
    failed = daemon.run("needs")
    failed.finished()
    assert 'pass_env = ["AWS_*"]' in " ".join(failed.text().split())


def test_a_passed_identity_is_whole(place, daemon):
    write_files(place.account.home, IDENTITIES | TOOLS)
    place.account.env["AWS_PROFILE"] = "sandbox"
    daemon.workspace("app", {"main.tf": ""}, IN_HOME, **place.settings)
    keys = {"AWS_ACCESS_KEY_ID": "own", "AWS_SECRET_ACCESS_KEY": "own"}
    daemon.workspace("own", {"main.tf": ""}, IN_HOME, environment=keys, **place.settings)
    place.start("AWS_*")
    run = daemon.run("app")
    assert files_read(run) == USUAL | {"credentials"}
    assert "profile [sandbox]" in run.log()
    assert files_read(daemon.run("own")) == USUAL


def upload(daemon, workspace, token):
    """Uploads a configuration with this token, and returns the run that this queues."""
    found = daemon.api(f"organizations/acme/workspaces/{workspace}")["data"]["id"]
    before = len(runs(daemon, workspace))
    body = {"data": {"type": "configuration-versions", "attributes": {"speculative": True}}}
    with acting_with(daemon, token):
        version = daemon.api(f"workspaces/{found}/configuration-versions", body)["data"]["attributes"]
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        archive.addfile(tarfile.TarInfo("main.tf"))
    urllib.request.urlopen(
        urllib.request.Request(version["upload-url"], packed.getvalue(), method="PUT")
    ).close()
    return Run(daemon, wait_for("the upload's run", lambda: runs(daemon, workspace)[before:])[0]["id"])


@contextmanager
def acting_with(daemon, token):
    own = daemon.token
    daemon.token = token
    yield
    daemon.token = own


def test_unaccepted_code_gets_only_the_weaker_environment(place, daemon, tmp_path):
    write_files(place.account.home, IDENTITIES | TOOLS)
    daemon.user("pat")
    daemon.extra_config += 'team "planners" { members = ["pat"] }\n'
    hooks = IN_HOME + hook("before_init", "echo VAULT_TOKEN=strong >>$SIGNALBOX_ENV")
    hooks += hook("after_init", "echo MEANT=1 >>$SIGNALBOX_ENV", pull_requests=True)
    hooks += hook("before_plan", 'echo "got $ROLE $${#VAULT_TOKEN} $MEANT"', name="show")
    weaker = 'pull_requests { environment = { ROLE = "reader", AWS_PROFILE = "reader" } }'
    settings = {"environment": {"ROLE": "writer"}, "access": {"planners": "plan"}, **place.settings}
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push({"main.tf": ""})
        connect(daemon, forge.connection())
        watch(daemon, "app", forge.clone_url, weaker, blocks=hooks, working_directory=".", **settings)
        place.start("AWS_*")
        daemon.cli("vcs", "sync")
        _, sha = forge.open("topic", {"main.tf": "# changed"})
        daemon.cli("vcs", "sync")
        weak = [run_of(daemon, "app", sha), upload(daemon, "app", "pat")]
        weak[1].finished()
        weak.append(Run(daemon, daemon.json("run", "retry", weak[1].id)["id"]))
        for run in weak:
            assert files_read(run) == {"rules", ".gitconfig"}
            assert "got reader 0 1" in run.log()
            assert "set `pull_requests = true` in the hook" in run.log()
        accepted = upload(daemon, "app", daemon.token)
        assert files_read(accepted) == USUAL | {"credentials"}
        assert "got writer 6 1" in accepted.log()


def test_backups_and_other_sources_are_not_readable(place, daemon, tmp_path):
    backups = [daemon.home / "signalbox-backup.tar.gz", tmp_path / "srv/nightly/monday"]
    copy = daemon.home / "old/copy"
    other = daemon.workspace("prod", {"main.tf": "", "secret.auto.tfvars": "# secret"})
    own = daemon.directory / "sources/dev/own.txt"
    hooks = probe(*backups, copy, other / "secret.auto.tfvars", daemon.data_dir / "signalbox.db", own)
    daemon.workspace("dev", {"main.tf": "", "own.txt": "own"}, hooks, **place.settings)
    place.start()
    for path in (*backups, copy):
        path.parent.mkdir(parents=True, exist_ok=True)
    for path in backups:
        daemon.admin("backup", path)
    shutil.copy(backups[0], copy)
    assert files_read(daemon.run("dev")) == {"own.txt"}


def test_a_hidden_file_is_not_taken_for_an_empty_one(place, daemon):
    write_files(place.account.home, IDENTITIES)
    reader = {"main.tf": 'output "token" { value = file(pathexpand("~/.vault-token")) }'}
    daemon.workspace("app", reader, **place.settings)
    place.start()
    failed = daemon.run("app", "--auto-apply").expect("Plan Errored")
    assert "permission denied" in " ".join(failed.text().replace("│", "").split())


def test_many_sources_are_hidden_together(daemon):
    for number in range(40):
        other = daemon.workspace(f"other-{number}", {"main.tf": "# other"})
    own = daemon.directory / "sources/dev/own.txt"
    daemon.workspace("dev", {"main.tf": "", "own.txt": "own"}, probe(other / "main.tf", own))
    daemon.start()
    assert files_read(daemon.run("dev")) == {"own.txt"}


NETWORK = """
    resource "terraform_data" "net" { input = "old" }
    output "subnet" { value = terraform_data.net.output }
"""


@pytest.mark.parametrize("story", ["beside", "copied", "deferred", "agent"])
def test_a_plan_that_reads_a_migrated_state_file_is_refused(daemon, terraform, tmp_path, story):
    source = write_files(tmp_path / "infra", {"network/main.tf": NETWORK})
    terraform(source / "network", "apply", "-auto-approve")
    state = source / "network/terraform.tfstate"
    shutil.copy(state, source / "copy.json")
    path = "../copy.json" if story == "copied" else "../network/terraform.tfstate"
    reader = state_reader("network", "local", {"path": path})
    if story == "deferred":
        reader = reader.replace("{\n", "{\ndepends_on = [terraform_data.first]\n", 1)
    uses = 'resource "terraform_data" "first" {}\noutput "subnet" { value = local.network.subnet }\n'
    write_files(source, {"app/main.tf": reader + uses})
    with closing(Place(daemon, tmp_path / "machine", on_agent=story == "agent", has_mounts=True)) as place:
        daemon.workspace("network", source, working_directory="network", remote_state_consumers=["app"])
        daemon.workspace("app", source, working_directory="app", **place.settings)
        place.start()
        daemon.run("app", "--plan-only").expect("Planned and Finished")
        daemon.cli("state", "push", "network", state)
        refused = daemon.run("app", "--auto-apply").expect("Plan Errored")
        advice = [line.strip() for line in refused.text().splitlines()]
        arguments = "\n".join(line for line in advice if line.startswith(("backend =", "config =")))
        mended = f'data "terraform_remote_state" "network" {{\n{arguments}\n}}\n'
        local = "locals { network = data.terraform_remote_state.network.outputs }\n"
        write_files(source, {"app/main.tf": mended + local + uses})
        daemon.apply("app")
    assert daemon.outputs("app") == {"subnet": "old"}


# Starts a program for which the system calls of Landlock do not exist.
WITHOUT_LANDLOCK = """
import ctypes, os, struct, sys
LOAD, JUMP_IF_EQUAL, RETURN, CREATE_RULESET = 0x20, 0x15, 0x06, 444
ENOSYS, ALLOW = 0x50026, 0x7FFF0000
rules = [(LOAD, 0, 0, 0), (JUMP_IF_EQUAL, 0, 1, CREATE_RULESET), (RETURN, 0, 0, ENOSYS)]
rules.append((RETURN, 0, 0, ALLOW))
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == 0
assert prctl(22, 2, struct.pack("HP", len(rules), ctypes.addressof(code))) == 0
os.execvp(sys.argv[1], sys.argv[1:])
"""


def test_a_kernel_that_cannot_isolate_is_refused(daemon):
    prefix = [sys.executable, "-c", WITHOUT_LANDLOCK]
    daemon.prefix += prefix
    del daemon.server["isolation"]
    daemon.workspace("app", {"main.tf": 'resource "terraform_data" "a" {}'})
    daemon.config.write_text(daemon.config_text())
    daemon.launch()
    wait_for("a verdict", lambda: daemon.READY in daemon.log() or 'isolation = "off"' in daemon.log())
    assert daemon.READY not in daemon.log()
    assert daemon.exit_status() != 0
    doctor = execute(*prefix, "signalbox", "doctor", "--config", daemon.config, env=daemon.env, status=1)
    assert "the daemon will not start" in doctor.stdout
    execute(*prefix, "signalbox", "demo", "--yes", env=daemon.env)
    daemon.server["isolation"] = "off"
    daemon.start()
    daemon.apply("app")


def local_backend(path):
    backend = f'terraform {{\nbackend "local" {{ path = "{path}" }}\n}}\n'
    return {"main.tf": backend + 'resource "terraform_data" "a" {}\n'}


def test_a_state_in_a_temporary_directory_is_refused(daemon, in_tmp):
    daemon.workspace("app", local_backend(in_tmp / "app.tfstate"))
    daemon.start()
    assert "writable_paths" in daemon.run("app", "--auto-apply").expect("Plan Errored").show()["error"]
    daemon.server["writable_paths"] = [in_tmp]
    daemon.restart()
    waiting = daemon.run("app").expect("Needs Confirmation")
    daemon.server["writable_paths"] = []
    daemon.restart()
    waiting.confirm().expect("Apply Errored")
    assert "would be lost" in waiting.show()["error"]
    daemon.server["writable_paths"] = [in_tmp]
    daemon.restart()
    daemon.apply("app")
    assert "terraform_data" in (in_tmp / "app.tfstate").read_text()


@pytest.mark.parametrize("on_agent", [False, True], ids=["daemon", "agent"])
def test_a_state_behind_a_link_to_tmp_is_refused(daemon, tmp_path, on_agent):
    with closing(Place(daemon, tmp_path / "machine", on_agent=on_agent, has_mounts=True)) as place:
        link = place.account.home / "states"
        link.symlink_to("/tmp")
        daemon.workspace("app", local_backend(link / "app/app.tfstate"), **place.settings)
        place.start()
        assert "would be lost" in daemon.run("app", "--auto-apply").expect("Plan Errored").show()["error"]
