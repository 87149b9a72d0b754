"""Every command line that Signalbox builds, on every series of the engines that can be installed.

A case checks that each of its commands succeeds, also those whose failure a run would ignore. The
configuration uses a variable wherever its engine allows one, so a missing `-var-file` fails too.
"""

import tempfile
import uuid
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from harness.daemon import Daemon, Run
from harness.http_backend import HttpBackend
from harness.tools import PACKED, engine_of_series, filesystem_mirror
from harness.workflow import nth_run

Version = tuple[int, int]
EVERY: Version = (0, 0)
NEVER: Version = (99, 0)

SERIES = ["terraform-1.5", "terraform-1.15", "opentofu-1.11"]
SLOW_SERIES = [f"terraform-1.{minor}" for minor in (3, 7, 8, 9, 10, 11, 13, 14)] + ["opentofu-1.9"]

# What the state has at first. The configuration adds `new`.
BEFORE = {"kept", "broken (tainted)"}
AFTER = {"kept", "broken", "new"}
RESOURCES = "".join(f'resource "null_resource" "{name}" {{}}\n' for name in sorted(AFTER))
LOCK = "a-stale-lock"
LOCAL_BACKEND = """
terraform {
  backend "local" {
    path          = "SCRATCH/default"
    workspace_dir = "SCRATCH"
  }
}
"""
ENCRYPTION = """
variable "passphrase" { sensitive = true }
terraform {
  encryption {
    key_provider "pbkdf2" "key" {
      passphrase = var.passphrase
      iterations = 200000
    }
    method "aes_gcm" "aes" { keys = key_provider.pbkdf2.key }
    state { method = method.aes_gcm.aes }
    plan { method = method.aes_gcm.aes }
  }
}
"""
ENCRYPTION_BODY = "\n".join(ENCRYPTION.splitlines()[4:-2]).replace("var.passphrase", '"a long passphrase"')

Action = Callable[[Daemon, str], Run]


def start(*options: str) -> Action:
    return lambda daemon, name: daemon.run(name, *options)


def apply(*options: str) -> Action:
    return start("--auto-apply", *options)


def state(command: str, *arguments: str) -> Action:
    def repair(daemon: Daemon, name: str) -> Run:
        daemon.cli("state", command, name, *arguments, status=None)
        return nth_run(daemon, name, 1)

    return repair


def request(attribute: str) -> Action:
    """Starts a run with an attribute that only the API has."""

    def create(daemon: Daemon, name: str) -> Run:
        workspace = {"data": {"id": daemon.api(f"organizations/acme/workspaces/{name}")["data"]["id"]}}
        data = {"attributes": {attribute: True}, "relationships": {"workspace": workspace}}
        return Run(daemon, daemon.api("runs", {"data": data})["data"]["id"])

    return create


@dataclass
class Case:
    action: Action
    # For each, a command line must start with its first word and contain the others.
    commands: list[str]
    # The resources in the backend afterwards.
    resources: set[str]
    ends: str = "Applied"
    settings: dict = field(default_factory=dict)
    # Files that replace or add to the usual ones.
    files: dict[str, str] = field(default_factory=dict)
    # The first version of each engine that can do it.
    terraform: Version = EVERY
    opentofu: Version = EVERY


PATIENT = {"lock_timeout": "5s"}
COMMON = "-parallelism=3 -lock-timeout=5s -no-color -compact-warnings -input=false"
CASES = {
    "plan-only": Case(
        start("--plan-only", "--no-refresh"),
        ["plan -lock=false -refresh=false"],
        BEFORE,
        "Planned and Finished",
    ),
    # No installable engine has the option, so each must do without it.
    "minimal-refresh": Case(
        start("--plan-only", "--minimal-refresh"), ["plan"], BEFORE, "Planned and Finished"
    ),
    "destroy": Case(apply("--destroy"), ["plan -destroy", "apply"], set()),
    "refresh-only": Case(
        apply("--refresh-only", "--allow-empty-apply"), ["plan -refresh-only", "apply"], BEFORE
    ),
    "target-and-replace": Case(
        apply("--target=null_resource.new", "--target=null_resource.kept", "--replace=null_resource.kept"),
        ["plan -target=null_resource.new -replace=null_resource.kept"],
        BEFORE | {"new"},
    ),
    "exclude": Case(
        apply("--exclude=null_resource.new"), ["plan -exclude="], AFTER - {"new"}, terraform=NEVER
    ),
    "saved-plan": Case(request("save-plan"), ["providers schema -json"], BEFORE, "Planned and Saved"),
    "generate-config": Case(
        request("allow-config-generation"),
        ["plan -generate-config-out="],
        BEFORE,
        "Needs Confirmation",
        terraform=(1, 5),
    ),
    "apply-with-options": Case(
        apply("--var", "unused=[1]"),
        [
            "get -update",
            "init -upgrade -reconfigure -lock-timeout=5s -no-color -backend-config=own.tfbackend",
            f"plan -detailed-exitcode -var-file=own.tfvars run.tfvars {COMMON}",
            "show -json",
            f"apply {COMMON}",
            "state pull",
        ],
        AFTER,
        settings={
            "environment": {"TF_CLI_ARGS": f"{COMMON} -upgrade -reconfigure"},
            "parallelism": 3,
            "var_files": ["own.tfvars"],
            "backend_config_files": ["own.tfbackend"],
            "backend_config": {"retry_max": "0"},
        },
        files={
            "own.tfvars": "unused = 1",
            "own.tfbackend": 'username = "ada"',
            "get.tf": 'module "downloaded" { source = "SCRATCH" }',
        },
    ),
    "read-only-lock-file": Case(
        apply(),
        ["init -lockfile=readonly"],
        BEFORE,
        settings={"environment": {"TF_CLI_ARGS_init": "-lockfile=readonly"}},
        files={"backend.tf": "", "resources.tf": 'output "one" { value = 1 }'},
    ),
    "terraform-workspace": Case(
        apply(),
        ["workspace blue"],
        BEFORE,
        settings={"terraform_workspace": "blue"},
        files={"backend.tf": LOCAL_BACKEND},
    ),
    "encryption": Case(
        apply(),
        ["apply", "state pull"],
        BEFORE,
        settings={"sensitive_variables": {"passphrase": "a passphrase of some length"}},
        files={"backend.tf": ENCRYPTION},
        terraform=NEVER,
        opentofu=(1, 11),
    ),
    "encryption-by-environment": Case(
        apply(),
        ["apply", "state pull"],
        BEFORE,
        settings={"sensitive_environment": {"TF_ENCRYPTION": ENCRYPTION_BODY}},
        files={"backend.tf": ""},
        terraform=NEVER,
    ),
    "force-unlock": Case(
        state("force-unlock", LOCK), [f"force-unlock -force {LOCK}"], BEFORE, "Planned and Finished"
    ),
    "untaint": Case(
        state("untaint", "null_resource.broken", "--yes"),
        ["untaint -lock-timeout=5s"],
        {"kept", "broken"},
        settings=PATIENT,
    ),
    "state-rm": Case(
        state("rm", "null_resource.broken", "--yes"),
        ["state rm -lock-timeout=5s"],
        {"kept"},
        settings=PATIENT,
    ),
    "state-mv": Case(
        state("mv", "null_resource.kept", "null_resource.new", "--yes"),
        ["state mv -lock-timeout=5s"],
        {"new", "broken (tainted)"},
        settings=PATIENT,
    ),
}


def version_of(series: str) -> Version:
    major, minor = series.partition("-")[2].split(".")
    return int(major), int(minor)


def is_opentofu(series: str) -> bool:
    return series.startswith("opentofu")


def table() -> list:
    return [
        pytest.param(series, name, marks=[pytest.mark.slow] if series in SLOW_SERIES else [])
        for series in SERIES + SLOW_SERIES
        for name, case in CASES.items()
        if version_of(series) >= (case.opentofu if is_opentofu(series) else case.terraform)
    ]


def configuration(series: str, url: str) -> dict[str, str]:
    has_constants = not is_opentofu(series) and version_of(series) >= (1, 15)
    source = "var.source_of_child" if has_constants or is_opentofu(series) else '"./child"'
    address = "var.address" if is_opentofu(series) else f'"{url}"'
    addresses = "".join(f"{name}address = {address}\n" for name in ("", "lock_", "unlock_"))
    return {
        "main.tf": f"""
            variable "address" {{}}
            variable "unused" {{ default = null }}
            variable "source_of_child" {{ {"const = true" if has_constants else ""} }}
            module "child" {{ source = {source} }}
        """,
        "backend.tf": f'terraform {{\nbackend "http" {{\n{addresses}}}\n}}\n',
        "resources.tf": RESOURCES,
        "child/main.tf": "",
    }


def first_state(series: str) -> dict:
    registry = "registry.opentofu.org" if is_opentofu(series) else "registry.terraform.io"
    common = {
        "mode": "managed",
        "type": "null_resource",
        "provider": f'provider["{registry}/hashicorp/null"]',
    }
    instance = {"schema_version": 0, "attributes": {"id": "1", "triggers": None}}
    resources = [
        common | {"name": "kept", "instances": [instance]},
        common | {"name": "broken", "instances": [instance | {"status": "tainted"}]},
    ]
    # Workspaces with one lineage would wait for a confirmation.
    header = {"version": 4, "terraform_version": "1.3.0", "serial": 1, "lineage": str(uuid.uuid4())}
    return header | {"resources": resources}


def resources_in(state: dict) -> set[str]:
    return {
        resource["name"] + (f" ({instance['status']})" if "status" in instance else "")
        for resource in state["resources"]
        for instance in resource["instances"]
    }


def recorder(directory: Path, series: str) -> Path:
    """The engine behind a script that adds the exit status and the arguments of each call to `$CALLS`."""
    path = directory / series
    if not path.exists():
        record = 'status=$?\necho "$status $*" >>"${CALLS:-/dev/null}"\nexit $status\n'
        path.write_text(f'#!/bin/sh\n{engine_of_series(series)} "$@"\n{record}')
        path.chmod(0o755)
    return path


@pytest.fixture(scope="module")
def backend():
    with closing(HttpBackend()) as server:
        yield server


@pytest.fixture(scope="module")
def shared_daemon(tmp_path_factory):
    """One daemon for all cases, so that it tests each engine's shortcuts once."""
    daemon = Daemon(tmp_path_factory.mktemp("daemon"))
    daemon.terraformrc(filesystem_mirror(PACKED))
    with tempfile.TemporaryDirectory(prefix="signalbox-real-") as scratch:
        daemon.server["writable_paths"] = [scratch]
        daemon.start()
        yield daemon
        daemon.kill()


@pytest.mark.parametrize(("series", "case_name"), table())
def test_command_lines(shared_daemon, backend, series, case_name):
    daemon, case = shared_daemon, CASES[case_name]
    name = f"{series}-{case_name}".replace(".", "-")
    scratch = Path(daemon.server["writable_paths"][0]) / name
    scratch.mkdir()
    url = f"{backend.url}/{name}"
    files = configuration(series, url) | case.files
    environment = case.settings.get("environment", {}) | {"CALLS": scratch / "calls"}
    daemon.workspace(
        name,
        {path: text.replace("SCRATCH", str(scratch)) for path, text in files.items()},
        terraform=recorder(daemon.directory, series),
        variables={"address": url, "source_of_child": "./child"},
        **case.settings | {"environment": environment},
    )
    daemon.reload()
    backend.states[name] = first_state(series)
    if case_name == "force-unlock":
        backend.locks[name] = {"ID": LOCK}

    run = case.action(daemon, name).expect(case.ends)

    calls = [line.split(" ", 1) for line in (scratch / "calls").read_text().splitlines()]
    failed = [line for status, line in calls if status != "0" and (status, line.split()[0]) != ("2", "plan")]
    assert not failed, run.log()
    assert "Unable to open CLI configuration" not in run.log()
    for first, *others in map(str.split, case.commands):
        lines = [line for _, line in calls if line.split()[0] == first]
        assert any(all(word in line for word in others) for line in lines), (first, others, calls)
    assert resources_in(backend.states[name]) == case.resources
    assert name not in backend.locks


def test_opentofu_before_1_11_refuses_a_key_that_its_apply_would_get_wrong(daemon):
    files = {
        "main.tf": ENCRYPTION + 'resource "terraform_data" "one" {}',
        "terraform.tfvars": 'passphrase = "only a placeholder"',
    }
    secret = {"passphrase": "a passphrase of some length"}
    daemon.workspace("app", files, terraform=engine_of_series("opentofu-1.9"), sensitive_variables=secret)
    daemon.start()

    assert "TF_ENCRYPTION" in daemon.run("app", "--auto-apply").expect("Plan Errored").show()["error"]
    daemon.run("app", "--plan-only").expect("Planned and Finished")
    saved = request("save-plan")(daemon, "app").expect("Planned and Saved")
    saved.act("confirm", "--yes").ends("Apply Errored")
    assert "wrong key" in saved.log()
    assert "Creating..." not in saved.log()


# Passes for OpenTofu 1.12, whose destroy of a resource with `destroy = false` fails without the option.
FORGETTING_TOFU = """#!/bin/sh
case $1 in
  version | show) tofu "$@" | sed 's/"terraform_version": *"[^"]*"/"terraform_version":"1.12.0"/'; exit ;;
  apply) status=1 ;;
  *) exec tofu "$@" ;;
esac
for argument; do
  shift
  if [ "$argument" = -suppress-forget-errors ]; then status=0; else set -- "$@" "$argument"; fi
done
tofu "$@" && exit $status
"""


def test_only_opentofu_1_12_is_told_that_a_destroy_may_forget(daemon, tmp_path):
    newer = tmp_path / "newer"
    newer.write_text(FORGETTING_TOFU)
    newer.chmod(0o755)
    files = {"main.tf": 'resource "terraform_data" "one" {}'}
    daemon.workspace("newer", files, terraform=newer)
    option = {"TF_CLI_ARGS_apply": "-suppress-forget-errors"}
    daemon.workspace("older", files, engine="tofu", environment=option)
    daemon.start()

    for name in ("newer", "older"):
        daemon.apply(name)
        daemon.apply(name, "--destroy")
