"""Hooks, roles, exclusions, stacks and dependencies of Terragrunt units, compared with the real program."""

import json
import re
from contextlib import closing

import boto3
import pytest

from harness.agent import Machine
from harness.aws import REGION, STATE_BUCKET
from harness.git import Clone
from harness.terragrunt import APP, INCLUDE, MOCKED, NETWORK, repository, terragrunt
from harness.util import execute, wait_for, write_files
from harness.workflow import run_of, runs

ROLE = "arn:aws:iam::123456789012:role/deploy"
STACK_EXPERIMENTS = {"TG_EXPERIMENT": "stack-dependencies,cas"}


@pytest.fixture
def files(scratch):
    return repository("local", {"path": f"{scratch}/KEY"})


def hook(kind, name, commands, script, more=""):
    execute_ = json.dumps(["sh", "-c", script])
    return f'{kind} "{name}" {{\ncommands = {json.dumps(commands)}\nexecute = {execute_}\n{more}\n}}\n'


def network_with(blocks):
    return NETWORK.replace("terraform {", f"terraform {{\n{blocks}")


def checkout(tmp_path, files):
    execute("git", "init", write_files(tmp_path / "infra", files))
    return tmp_path / "infra"


def take(file):
    lines = file.read_text().splitlines()
    file.unlink()
    return lines


def follow(daemon, tmp_path, files, **settings):
    """Starts a daemon that discovers the units below `live`."""
    origin = tmp_path / "acme.git"
    execute("git", "init", "--bare", "--initial-branch=main", origin)
    clone = Clone(tmp_path / "acme", origin)
    clone.push(files)
    blocks = f'source "git" {{ url = "{origin}" }}\nvcs {{ push = true }}\n'
    daemon.workspace("live", blocks=blocks, discover=["live/**"], engine="terraform", **settings)
    daemon.start()
    return clone


def push(daemon, clone, files):
    daemon.cli("vcs", "sync")
    sha = clone.push(files)
    daemon.cli("vcs", "sync")
    return sha


@pytest.mark.parametrize("pool", [None, pytest.param("private", marks=pytest.mark.slow)])
def test_hooks_run_in_terragrunts_order(daemon, terraform, files, scratch, tmp_path, pool):
    trace = scratch / "trace"
    record = f'echo "$TG_CTX_HOOK_NAME $TG_CTX_COMMAND $TF_VAR_zone $(ls *.tf | wc -l)" >> {trace}'
    both = ["plan", "apply"]
    hooks = [
        hook("before_hook", "second-by-name", both, record),
        hook("before_hook", "first-by-name", ["apply"], record, "working_dir = get_terragrunt_dir()"),
        hook("before_hook", "off", both, record, "if = false"),
        hook("after_hook", "initialized", ["init"], record),
        hook("after_hook", "done", both, record),
        hook("after_hook", "always", ["apply"], record, "run_on_error = true"),
        hook("error_hook", "matching", both, record, 'on_errors = [".*exit status 7.*"]'),
        hook("error_hook", "other", both, record, 'on_errors = ["no such text"]'),
    ]
    provisioner = f'provisioner "local-exec" {{ command = "test ! -e {scratch}/fail || exit 7" }}'
    files["modules/network/more.tf"] = f'resource "terraform_data" "more" {{\n{provisioner}\n}}'
    root = checkout(tmp_path, files | {"live/network/terragrunt.hcl": network_with("".join(hooks))})
    unit, saved = root / "live/network", tmp_path / "saved"

    terragrunt(terraform, unit, "plan", f"-out={saved}")
    of_plan = take(trace)
    (scratch / "fail").touch()
    with pytest.raises(AssertionError):
        terragrunt(terraform, unit, "apply", saved)
    # Terragrunt initializes again, and a run does not.
    of_failure = take(trace)[1:]
    (scratch / "fail").unlink()
    terragrunt(terraform, unit, "apply", "-auto-approve")
    of_apply = take(trace)[1:]
    assert [len(lines) for lines in (of_plan, of_failure, of_apply)] == [3, 4, 4]
    execute("rm", "-r", scratch / "network", unit / ".terragrunt-cache")

    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.workspace("network", root, working_directory="live/network", terragrunt=True, agent_pool=pool)
        daemon.start()
        if pool:
            machine.replace("first")
        (scratch / "fail").touch()
        run = daemon.run("network").expect("Needs Confirmation")
        assert take(trace) == of_plan
        run.confirm().expect("Apply Errored")
        assert take(trace) == of_failure

        (scratch / "fail").unlink()
        run = daemon.run("network").expect("Needs Confirmation")
        trace.unlink()
        daemon.kill()
        daemon.serve()
        if pool:
            machine.replace("second")
        run.confirm().expect("Applied")
        assert take(trace) == of_apply


def test_a_failing_hook_prevents_the_apply(daemon, files, scratch, tmp_path):
    guard = hook("before_hook", "guard", ["apply"], "exit 1")
    root = checkout(tmp_path, files | {"live/network/terragrunt.hcl": network_with(guard)})
    daemon.workspace("network", root, working_directory="live/network", terragrunt=True)
    daemon.start()
    run = daemon.run("network", "--auto-apply").expect("Apply Errored")
    assert 'before_hook "guard" failed' in run.log()
    assert "terraform_data" not in "".join(file.read_text() for file in scratch.rglob("*.tfstate"))

    guard = hook("before_hook", "early", ["init"], "exit 1")
    write_files(root, {"live/network/terragrunt.hcl": network_with(guard)})
    log = daemon.run("network").expect("Plan Errored").log()
    assert "early" in log, log
    assert "signalbox-hook" not in log, log


def test_each_stage_assumes_the_role(daemon, terraform, moto, files, scratch, tmp_path):
    trace = scratch / "trace"
    record = hook("before_hook", "who", ["plan", "apply"], f"echo $AWS_ACCESS_KEY_ID | tee -a {trace}")
    root = checkout(
        tmp_path, files | {"live/network/terragrunt.hcl": network_with(record) + f'iam_role = "{ROLE}"'}
    )
    environment = moto.env | {"NO_PROXY": "127.0.0.1"}
    terraform.env |= environment
    terragrunt(terraform, root / "live/network", "plan")
    daemon.workspace("net", root, working_directory="live/network", terragrunt=True, environment=environment)
    daemon.start()
    log = daemon.apply("net").log()

    def role_of(key):
        sts = boto3.client(
            "sts", REGION, endpoint_url=moto.url, aws_access_key_id=key, aws_secret_access_key="x"
        )
        return sts.get_caller_identity()["Arn"].rsplit("/", 1)[0]

    keys = take(trace)
    assert len(set(keys)) == 3
    assert {role_of(key) for key in keys} == {"arn:aws:sts::123456789012:assumed-role/deploy"}
    assert not any(key in log for key in keys)


def test_excluded_units_are_skipped(daemon, terraform, files, scratch, tmp_path):
    exclude = 'exclude {\nif = true\nactions = ["plan", "apply"]\n}'
    files["live/dns/terragrunt.hcl"] = INCLUDE + exclude
    del files["live/app/terragrunt.hcl"]
    clone = follow(daemon, tmp_path, files)
    terragrunt(terraform, clone.directory / "live", "run", "--all", "apply")
    assert [path.name for path in scratch.iterdir()] == ["network"]

    sha = push(daemon, clone, {"live/env.hcl": 'locals { stage = "next" }\n'})
    run_of(daemon, "live-network", sha).expect("Needs Confirmation")
    assert runs(daemon, "live-dns") == []
    sha = push(daemon, clone, {"live/dns/terragrunt.hcl": INCLUDE})
    run_of(daemon, "live-dns", sha).expect("Needs Confirmation")


def test_units_of_a_stack(daemon, terraform, files, tmp_path):
    files = {path: text for path, text in files.items() if not re.match("live/(app|network|dns)/", path)}
    module = 'terraform {{ source = "${{get_repo_root()}}/modules//{}" }}\n'.format
    stack = """
        unit "network" {
          source = "${get_repo_root()}/units/network"
          path   = "network"
          values = { zone = "ZONE" }
        }
        unit "app" {
          source = "${get_repo_root()}/units/app"
          path   = "app"
          values = { network_path = "../network" }
        }
    """
    dependency = MOCKED.replace('"../network"', "values.network_path")
    files |= {
        ".gitignore": ".terragrunt-*\n",
        "units/network/terragrunt.hcl": INCLUDE + module("network") + "inputs = { zone = values.zone }",
        "units/app/terragrunt.hcl": f"{INCLUDE}{dependency}{module('app')}"
        "inputs = { network = dependency.network.outputs.id }",
    }
    clone = follow(daemon, tmp_path, files, auto_apply=True)
    sha = push(daemon, clone, {"live/eu/terragrunt.stack.hcl": stack.replace("ZONE", "a")})
    for name in ("live-eu-network", "live-eu-app"):
        run = run_of(daemon, name, sha)
        wait_for(
            "the plan", lambda run=run: run.attributes()["actions"]["is-confirmable"] or run.show()["error"]
        )
        run.confirm().expect("Applied")
    sha = push(daemon, clone, {"live/eu/terragrunt.stack.hcl": stack.replace("ZONE", "b")})
    run_of(daemon, "live-eu-app", sha).expect("Applied")
    assert daemon.outputs("live-eu-app")["app"]["network"] == "net-prod-b"
    terragrunt(terraform, clone.directory / "live/eu", "stack", "run", "--", "plan", "-detailed-exitcode")


def stack_repository(files):
    """Replaces the units with templates in `units`, which declare no dependency."""
    files = {path: text for path, text in files.items() if not re.match("live/(app|network|dns)/", path)}
    module = 'terraform {{\nsource = "../..//modules/{}"\nupdate_source_with_cas = true\n}}\n'.format
    return files | {
        ".gitignore": ".terragrunt-*\n",
        "units/network/terragrunt.hcl": INCLUDE + module("network") + "inputs = { zone = values.zone }",
        "units/app/terragrunt.hcl": INCLUDE + module("app"),
        # Terragrunt 1.0 stores a module without its siblings.
        "modules/network/main.tf": 'variable "zone" {}\noutput "id" { value = "net-${var.zone}" }\n',
    }


def component(kind, name, source, more=""):
    return f'{kind} "{name}" {{\nsource = "{source}"\npath = "{name}"\n{more}\n}}\n'


def wired(path, output):
    dependency = f'dependency "up" {{ config_path = {path} }}'
    return f"autoinclude {{\n{dependency}\ninputs = {{ network = dependency.up.outputs.{output} }}\n}}"


def test_a_stack_file_declares_the_order(daemon, files, tmp_path):
    def network(zone):
        values = f'values = {{ zone = "{zone}" }}'
        return {"live/eu/network.hcl": component("unit", "network", "../..//units/network", values)}

    def app(version):
        more = f"values = {{ version = {version} }}\n{wired('unit.network.path', 'id')}"
        stack = 'include "network" { path = "network.hcl" }\n'
        return {"live/eu/terragrunt.stack.hcl": stack + component("unit", "app", "../..//units/app", more)}

    files = stack_repository(files) | network("a") | app(1)
    clone = follow(daemon, tmp_path, files, auto_apply=True, environment=STACK_EXPERIMENTS)
    for name in ("live-eu-network", "live-eu-app"):
        daemon.run(name, "--auto-apply=false").expect("Needs Confirmation").confirm().expect("Applied")
    run_of(daemon, "live-eu-app", push(daemon, clone, network("b") | app(2))).expect("Applied")
    assert daemon.outputs("live-eu-app")["app"]["network"] == "net-b"

    unknown = {"live/eu/terragrunt.stack.hcl": component("unit", "app", "../..//units/app", "after {}")}
    run = run_of(daemon, "live-eu-app", push(daemon, clone, unknown)).expect("Plan Errored")
    assert 'has a unit "app" with the unsupported block `after`' in run.show()["error"]


def test_a_remote_stack_uses_the_store_and_cannot_hide_an_order(daemon, files, tmp_path):
    files, stored = stack_repository(files), "update_source_with_cas = true\n"
    units = component("unit", "network", "../..//units/network", stored + 'values = { zone = "a" }')
    units += component("unit", "app", "../..//units/app", stored + wired("unit.network.path", "id"))
    # The mocks are removed from a file that is linked to the store.
    files["units/network/terragrunt.hcl"] += "\n# mock_outputs\n"
    origin = tmp_path / "catalog.git"
    execute("git", "init", "--bare", "--initial-branch=main", origin)
    Clone(tmp_path / "catalog", origin).push(files | {"stacks/site/terragrunt.stack.hcl": units})
    stack = component("stack", "site", f"git::file://{origin}//stacks/site?ref=main")
    live = {path: text for path, text in files.items() if path.startswith("live/")}
    root = checkout(tmp_path, live | {"live/terragrunt.stack.hcl": stack})
    environment = STACK_EXPERIMENTS | {"XDG_CACHE_HOME": str(tmp_path / "shared")}
    for name in ("network", "app"):
        directory = f"live/.terragrunt-stack/site/.terragrunt-stack/{name}"
        daemon.workspace(name, root, working_directory=directory, terragrunt=True, environment=environment)
    daemon.start()
    daemon.apply("network")
    assert "its runs cannot be ordered" in daemon.run("app").expect("Plan Errored").show()["error"]
    assert not (tmp_path / "shared/terragrunt/cas").exists()


@pytest.mark.parametrize("is_discovered", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_commit_adds_a_dependency_and_changes_its_output(daemon, terraform, files, tmp_path, is_discovered):
    alone = APP.replace(MOCKED, "").replace("dependency.network.outputs.id", '"none"')
    settings = {"auto_apply": True, "run_on_changed_outputs": True}
    if not is_discovered:
        blocks = f'source "git" {{ url = "{tmp_path}/acme.git" }}\nvcs {{ push = true }}\n'
        for name in ("app", "network"):
            directory = f"live/{name}"
            daemon.workspace(
                f"live-{name}", None, blocks, working_directory=directory, terragrunt=True, **settings
            )
    clone = follow(daemon, tmp_path, files | {"live/app/terragrunt.hcl": alone}, **settings)
    for name in ("live-app", "live-network"):
        daemon.run(name, "--auto-apply=false").expect("Needs Confirmation").confirm().expect("Applied")

    changes = {"live/app/terragrunt.hcl": APP, "live/network/terragrunt.hcl": NETWORK.replace('"a"', '"b"')}
    run_of(daemon, "live-app", push(daemon, clone, changes)).expect("Applied")
    assert daemon.outputs("live-app")["app"]["network"] == "net-prod-b"

    sha = push(daemon, clone, {"live/network/terragrunt.hcl": NETWORK.replace('"a"', '"c"')})
    run_of(daemon, "live-app", sha).expect("Applied")
    assert daemon.outputs("live-app")["app"]["network"] == "net-prod-c"
    terragrunt(terraform, clone.directory / "live/app", "plan", "-detailed-exitcode")


def test_outputs_are_masked_when_fetched_from_the_state(daemon, moto, tmp_path):
    backend = {"bucket": STATE_BUCKET, "key": "KEY", "region": REGION, "endpoints": {"sts": moto.url}}
    backend |= dict.fromkeys(("skip_metadata_api_check", "use_path_style"), True)
    files = repository("s3", backend) | {
        "modules/network/key.tf": 'output "key" {\nvalue = "open-sesame"\nsensitive = true\n}',
        "live/app/terragrunt.hcl": APP.replace("outputs.id", "outputs.key"),
    }
    environment = moto.env | {"NO_PROXY": "127.0.0.1", "TG_DEPENDENCY_FETCH_OUTPUT_FROM_STATE": "true"}
    root = checkout(tmp_path, files)
    for name in ("network", "app"):
        daemon.workspace(
            name, root, working_directory=f"live/{name}", terragrunt=True, environment=environment
        )
    daemon.start()
    daemon.apply("network")
    assert 'network  = "***' in daemon.run("app").expect("Needs Confirmation").log()


def test_old_versions_are_refused(daemon, files, scratch, tmp_path):
    script = f'#!/bin/sh\n[ "$1" = --version ] || touch {scratch}/ran\necho terragrunt version v0.85.1\n'
    (write_files(tmp_path / "bin", {"terragrunt": script}) / "terragrunt").chmod(0o755)
    daemon.env["PATH"] = f"{tmp_path}/bin:{daemon.env['PATH']}"
    daemon.workspace("network", checkout(tmp_path, files), working_directory="live/network", terragrunt=True)
    daemon.start()
    assert "0.85.1 is older than 1.0" in daemon.run("network").expect("Plan Errored").show()["error"]
    assert "0.85.1 is older than 1.0" in daemon.admin("doctor", status=None).stdout
    assert not (scratch / "ran").exists()


def test_the_destroy_of_a_deleted_unit_names_its_remaining_dependent(daemon, files, tmp_path):
    atlantis = 'version: 3\nautodiscover: {mode: enabled, ignore_paths: ["live/sandbox"]}'
    sandbox = {"atlantis.yaml": atlantis, "live/sandbox/main.tf": 'resource "terraform_data" "x" {}'}
    clone = follow(daemon, tmp_path, files | sandbox)
    daemon.cli("vcs", "sync")
    assert "Atlantis would not plan it" in daemon.cli("config", "discovery", status=None).stdout
    assert "sandbox" not in daemon.cli("workspace", "list").stdout
    for name in ("live-network", "live-app"):
        daemon.run(name).expect("Needs Confirmation").confirm().expect("Applied")
    clone.git("rm", "-r", "live/network")
    push(daemon, clone, {})
    warning = "still have resources: live-app"
    wait_for("the warning", lambda: warning in daemon.cli("run", "show", "live-network", status=None).stdout)


def test_a_linked_unit_beside_a_link_out_of_the_repository(daemon, terraform, scratch, tmp_path):
    state = f'backend = "local"\nconfig = {{ path = "{scratch}/${{path_relative_to_include()}}.tfstate" }}'
    files = {
        "live/root.hcl": f"remote_state {{\n{state}\n}}\n",
        "shared/app/terragrunt.hcl": INCLUDE + 'terraform { source = "../../modules//app" }\n',
        "modules/app/main.tf": 'terraform {\nbackend "local" {}\n}\nresource "terraform_data" "x" {}\n',
    }
    path = checkout(tmp_path, files)
    (path / "live/linked").symlink_to("../shared/app")
    (path / "modules/notes").symlink_to("/etc/passwd")
    daemon.workspace("app", path, working_directory="live/linked", terragrunt=True)
    daemon.start()
    daemon.apply("app")
    assert [file.name for file in scratch.glob("*.tfstate")] == ["linked.tfstate"]
    terragrunt(terraform, path, "plan", "--working-dir", "live/linked", "-detailed-exitcode")
