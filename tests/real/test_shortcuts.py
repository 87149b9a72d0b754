"""An engine earns its shortcuts by a self-test, whatever version it reports."""

import json

import pytest

from harness.git import local_repository
from harness.tools import ENGINES, PACKED, filesystem_mirror

TESTING = "- Testing this engine"
ALL = "uses fast init, fast show and the schema cache"
REATTACHED = {"TF_REATTACH_PROVIDERS": "{}"}
PET = {"main.tf": 'resource "random_pet" "this" {}\n'}


@pytest.fixture
def verdicts():
    """Here, each daemon tests its engine itself."""
    return {}


def shortcuts(daemon):
    findings = json.loads(daemon.admin("--json", "doctor").stdout)["findings"]
    (found,) = (finding["found"] for finding in findings if finding["what"] == "shortcuts")
    return found


def future_engine(directory, behaviour=""):
    """Terraform with a version that does not exist yet, and a line of shell before each command."""
    path = directory / "terraform"
    version = '{"terraform_version": "1.99.0", "terraform_outdated": false}'
    path.write_text(
        f"#!/bin/sh\nif [ \"$1\" = version ]; then echo '{version}'; exit; fi\n"
        f'{behaviour}\nexec {ENGINES["terraform-1.15"]} "$@"\n'
    )
    path.chmod(0o755)
    return path


def apply_with(daemon, engine):
    daemon.terraformrc(filesystem_mirror(PACKED))
    daemon.server["terraform"] = engine
    daemon.workspace("app", PET)
    daemon.start()
    assert "first run with a provider" in shortcuts(daemon)
    assert TESTING in daemon.apply("app").log()


@pytest.mark.parametrize(
    ("engine_name", "expected"),
    [
        ("tofu", ALL),
        (
            "terraform-1.5",
            "uses fast init and fast show; not the schema cache, because it asks for the schemas",
        ),
    ],
)
def test_a_released_engine(daemon, engine_name, expected):
    apply_with(daemon, ENGINES[engine_name])
    assert expected in shortcuts(daemon)

    (file,) = (daemon.data_dir / "providers/engines").iterdir()
    long_ago = {"tested_at": {"secs_since_epoch": 0, "nanos_since_epoch": 0}}
    file.write_text(json.dumps(json.loads(file.read_text()) | long_ago))
    assert TESTING not in daemon.run("app").expect("No Changes").log()


def test_a_new_engine_is_tested_once_and_again_when_it_is_replaced(daemon, tmp_path):
    apply_with(daemon, future_engine(tmp_path))
    assert shortcuts(daemon) == f"terraform 1.99.0 {ALL}"
    daemon.kill()
    daemon.start()
    assert TESTING not in daemon.run("app").expect("No Changes").log()

    future_engine(tmp_path, 'if [ -n "$TF_REATTACH_PROVIDERS" ]; then echo "Warning: Skipped providers"; fi')
    log = daemon.run("app").expect("No Changes").log()
    assert TESTING in log
    assert "Skipped" not in log
    used, refused = shortcuts(daemon).split("; ")
    assert used.endswith("uses fast show and the schema cache")
    assert refused == 'not fast init, because it reports "Warning: Skipped providers"'


# The form of the warning in Terraform 1.16, with and without colours.
UNMANAGED = r"""
warning='Warning: Unmanaged providers are in effect

These are set in the TF_REATTACH_PROVIDERS
variable:
 - hashicorp/random

They are not installed, unless you remove TF_REATTACH_PROVIDERS.'
case "$1 ${TF_REATTACH_PROVIDERS:+set} $*" in
  "init set"*-no-color*) printf '\n%s\n' "$warning" ;;
  "init set"*) printf '\033[33m╷\033[0m\n%s\n╵\n' "$(echo "$warning" | sed 's/^/│ /')" ;;
esac
"""


def test_the_warning_about_fast_init_is_accepted_and_hidden(daemon, tmp_path):
    daemon.workspace("plain", PET, environment={"TF_CLI_ARGS": "-no-color"})
    daemon.workspace("own", {"main.tf": "terraform {\nrequired_providers {}\n}"}, environment=REATTACHED)
    daemon.workspace("broken", PET | {"backend.tf": 'terraform {\nbackend "http" {}\n}'})
    apply_with(daemon, future_engine(tmp_path, UNMANAGED))
    assert shortcuts(daemon) == f"terraform 1.99.0 {ALL}"

    for name in ("app", "plain"):
        log = daemon.apply(name, "--allow-empty-apply").log()
        assert "successfully initialized" in log
        assert "Unmanaged" not in log
        assert "TF_REATTACH_PROVIDERS" not in log
    assert "Unmanaged" in daemon.run("own").expect("No Changes").log()
    assert "address argument is required" in daemon.run("broken").expect("Plan Errored").show()["error"]


# The file of variables is not flushed, so a power failure can leave it empty.
@pytest.mark.parametrize("is_damaged", [False, True])
def test_the_state_after_an_apply_is_read_without_hashing_providers(daemon, tmp_path, scratch, is_damaged):
    tells = 'if [ "$1 $TELLS" = "state 1" ]; then echo "Pull ${TF_REATTACH_PROVIDERS:+skips }hashes" >&2; fi'
    files = PET | {
        "backend.tf": f'terraform {{\nbackend "local" {{ path = "{scratch}/state" }}\n}}\n',
        "outputs.tf": 'output "name" { value = random_pet.this.id }\n',
    }
    daemon.workspace("external", files, environment={"TELLS": "1"})
    apply_with(daemon, future_engine(tmp_path, tells))
    run = daemon.run("external").expect("Needs Confirmation")
    (variables,) = (daemon.data_dir / "runs" / run.id).glob("*/init-environment.json")
    if is_damaged:
        variables.write_text("")

    assert ("Pull hashes" if is_damaged else "Pull skips hashes") in run.confirm().expect("Applied").log()
    assert daemon.outputs("external")["name"]


def test_a_cancel_reaches_a_fast_init(daemon, tmp_path):
    wait = "trap 'echo Interrupted.; exit 1' INT; echo Waiting.; while :; do sleep 0.1; done"
    daemon.workspace("slow", PET, environment={"WAITS": "1"})
    apply_with(daemon, future_engine(tmp_path, f'if [ "$1 $WAITS" = "init 1" ]; then {wait}; fi'))
    run = daemon.run("slow")
    run.wait_until("init starts", lambda: "Waiting." in run.log())

    assert "Interrupted." in run.act("cancel").expect("Canceled").log()


@pytest.mark.parametrize(
    ("behaviour", "expected"),
    [
        pytest.param(
            'if grep -qs dev_overrides "$TF_CLI_CONFIG_FILE"; then echo {}; exit; fi',
            "not fast show, because its plan differs",
            id="another result",
        ),
        pytest.param(
            'if [ "$1 ${TF_REATTACH_PROVIDERS:+set}" = "state set" ]; then echo Note; fi',
            "not fast init, because it prints another state",
            id="another state",
        ),
        pytest.param(
            'if [ "$1" = plan ]; then for file in .terraform/providers/*/*/aws/*/*/*_v*; do '
            'timeout 0.1 "$file" >/dev/null 2>&1; done; fi',
            "uses no shortcut; not fast init, because it runs a provider that was altered",
            id="no verification",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_an_engine_that_misbehaves_with_a_shortcut_does_without_it(daemon, tmp_path, behaviour, expected):
    apply_with(daemon, future_engine(tmp_path, behaviour))
    assert expected in shortcuts(daemon)


def test_init_is_skipped_only_when_it_has_nothing_to_do(daemon):
    plain = {"main.tf": 'resource "terraform_data" "this" {}\n'}
    daemon.workspace("app", PET)
    daemon.start()
    assert "Initializing provider plugins" in daemon.apply("app").log()
    # The provider is needed once more, to destroy its resource.
    daemon.workspace("app", plain)
    assert "Initializing provider plugins" in daemon.apply("app").log()
    assert "Initializing provider plugins" not in daemon.run("app").expect("No Changes").log()


def test_init_is_skipped_only_if_the_modules_are_recorded_and_need_no_provider(daemon, tmp_path):
    plain = 'resource "terraform_data" "this" {}\n'
    module = local_repository(tmp_path)
    module.push({"main.tf": plain})
    local = {"main.tf": 'module "near" { source = "./near" }\n', "near/main.tf": plain}
    remote = local | {"far.tf": f'module "far" {{ source = "git::file://{module.url}" }}\n'}
    daemon.workspace("local", local)
    daemon.workspace("remote", remote)
    daemon.start()
    assert "Initializing provider plugins" in daemon.apply("local").log()
    log = daemon.apply("remote").log()
    assert "Initializing provider plugins" not in log
    assert "2 added" in log
    module.push(PET)
    assert "Initializing provider plugins" in daemon.apply("remote").log()


def test_a_hook_has_the_modules_of_the_tests(daemon):
    test = 'run "setup" {\nmodule { source = "./tests/setup" }\n}\n'
    files = {
        "main.tf": 'resource "terraform_data" "this" {}\n',
        "tests/setup/main.tf": "",
        "tests/a.tftest.hcl": test,
    }
    daemon.workspace("app", files, 'hook "check" {\nwhen = "after_init"\ncommand = "terraform validate"\n}\n')
    daemon.start()
    assert "The configuration is valid" in daemon.apply("app").log()


def test_a_shim_that_selects_another_version_is_tested_again(daemon, tmp_path):
    shim, selected = tmp_path / "terraform", tmp_path / "selected"
    shim.write_text(f'#!/bin/sh\nexec {selected} "$@"\n')
    shim.chmod(0o755)
    selected.symlink_to(ENGINES["terraform-1.15"])
    apply_with(daemon, shim)
    selected.unlink()
    selected.symlink_to(ENGINES["terraform-1.11"])
    log = daemon.run("app").expect("No Changes").log()
    assert log.startswith("Terraform v1.11")
    assert TESTING in log
