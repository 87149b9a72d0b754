"""The schema cache never changes a result. The provider comes from a zip, and a local AWS does the work."""

import json
import os
import shutil
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.aws import STATE_BUCKET
from harness.schema_cache import (
    BYPASSED,
    FILLED,
    REPEATED,
    USED,
    assert_served,
    comparable,
    peak_memory,
    set_cache,
)
from harness.terragrunt import INCLUDE, repository
from harness.tools import ENGINES, OLDER, PACKED, filesystem_mirror
from harness.util import execute, wait_for

TESTED = ["terraform-1.11", "terraform-1.15", "tofu"]

PROVIDERS = """
terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}
provider "aws" { skip_requesting_account_id = true }
provider "aws" {
  alias                      = "west"
  region                     = "eu-west-1"
  skip_requesting_account_id = true
}
"""
PARAMETER = """
resource "aws_ssm_parameter" "NAME" {
  name  = "parameter"
  type  = "String"
  value = provider::aws::arn_parse("arn:aws:iam::123456789012:role/example").service
}
"""
LOGS = 'resource "aws_cloudwatch_log_group" "this" {\nprovider = aws.west\nname = "logs"\n}\n'
MODULE = 'module "child" { source = "./child" }\n'
CHILD = 'data "aws_partition" "this" {}\n'
IMPORT = 'import {\nto = aws_sns_topic.this\nid = "arn:aws:sns:us-east-1:123456789012:topic"\n}\n'
TOPIC = 'resource "aws_sns_topic" "this" { name = "topic" }\n'
MOVED = "moved {\nfrom = aws_ssm_parameter.old\nto = aws_ssm_parameter.new\n}\n"
# The second output is unknown until the apply.
OWN_FILES = """
output "planned" { value = file(".terraform.lock.hcl") }
output "applied" {
  value = [
    for root in [aws_ssm_parameter.old.arn == "" ? "" : "."] :
    [file("${root}/.terraform.lock.hcl"), fileset(root, ".terraform/providers/*/*/*/*/*/*")]
  ]
}
"""
ONE_HASH = "".join(
    f'hook "{when}" {{\nwhen = "{when}"\ncommand = "grep -c h1: .terraform.lock.hcl | grep -x 1"\n}}\n'
    for when in ("after_plan", "before_apply")
)
FIRST = PARAMETER.replace("NAME", "old") + LOGS + MODULE + OWN_FILES
# The log group and the data source remain only in the state.
SECOND = PARAMETER.replace("NAME", "new") + MOVED + IMPORT + TOPIC


@pytest.fixture
def daemon(daemon):
    daemon.terraformrc(filesystem_mirror(PACKED))
    return daemon


def declare(daemon, moto, name, main, environment=None, **settings):
    files = {"providers.tf": PROVIDERS, "main.tf": main, "child/main.tf": CHILD}
    daemon.workspace(
        name, files, environment=moto.env | {"NO_PROXY": "127.0.0.1"} | (environment or {}), **settings
    )


@pytest.mark.parametrize(
    "engine_name",
    [name if name == "terraform-1.11" else pytest.param(name, marks=pytest.mark.slow) for name in TESTED],
)
def test_plans_and_states_equal_those_without_the_cache(daemon, moto, engine_name):
    daemon.start()
    results = {}
    for name in ("on", "off"):
        moto.reset()
        moto.client("sns").create_topic(Name="topic")
        daemon.server["schema_cache"] = name == "on"
        results[name] = []
        for main in (FIRST, SECOND):
            declare(daemon, moto, name, main, terraform=ENGINES[engine_name], blocks=ONE_HASH)
            if main == FIRST:
                daemon.reload()
            run = daemon.apply(name)
            state = json.loads(daemon.cli("state", "pull", name).stdout)
            results[name] += [comparable(run.plan_json()), comparable(state)]
            if name == "on":
                assert_served(run)
                assert (FILLED in run.log()) == (main == FIRST)
            else:
                assert "schema" not in run.log()
        results[name, "memory"] = peak_memory(daemon.data_dir, run)

    assert results["on"] == results["off"]
    [[_, package]] = results["on"][1]["outputs"]["applied"]["value"]
    assert any("terraform-provider-aws_v" in path for path in package)
    actions = {one["address"]: one["change"]["actions"] for one in results["on"][2]["resource_changes"]}
    assert actions["aws_cloudwatch_log_group.this"] == ["delete"]
    for step in ("terraform plan", "terraform show", "terraform apply"):
        assert results["on", "memory"][step] < 0.8 * results["off", "memory"][step], step


@pytest.mark.slow
@pytest.mark.parametrize("engine_name", ["terraform-1.11", "tofu"])
def test_provider_upgrade(daemon, moto, engine_name):
    daemon.start()
    results = {"on": [], "off": []}
    for name, documents in results.items():
        moto.reset()
        for mirror, main in ((OLDER, TOPIC + LOGS), (PACKED, TOPIC + PARAMETER)):
            daemon.terraformrc(filesystem_mirror(mirror))
            declare(daemon, moto, name, main, terraform=ENGINES[engine_name])
            if mirror == OLDER:
                set_cache(daemon, name == "on")
            run = daemon.apply(name)
            state = json.loads(daemon.cli("state", "pull", name).stdout)
            documents += [comparable(run.plan_json()), comparable(state)]
            # Version 6 adds this attribute to every resource.
            assert ("region" in state["resources"][0]["instances"][0]["attributes"]) == (mirror == PACKED)
            if name == "on":
                assert_served(run)
                assert FILLED in run.log()
    assert results["on"] == results["off"]


@pytest.mark.slow
def test_a_targeted_run_after_a_provider_upgrade_names_a_remedy_that_works(daemon, moto):
    # Version 6 removes an attribute of this type.
    address = 'resource "aws_eip" "this" {}\n'
    daemon.terraformrc(filesystem_mirror(OLDER))
    declare(daemon, moto, "app", address)
    daemon.start()
    daemon.apply("app")
    daemon.terraformrc(filesystem_mirror(PACKED))
    declare(daemon, moto, "app", address + TOPIC)
    targeted = ("app", "--target=aws_sns_topic.this")
    failed = daemon.run(*targeted).expect("Plan Errored")
    assert_served(failed)
    remedy = ("--refresh-only", "--allow-empty-apply")
    assert " ".join(remedy) in failed.finished()["error"]
    daemon.run("app", *remedy).expect("Needs Confirmation").confirm().expect("Applied")
    daemon.run(*targeted).expect("Needs Confirmation")


@pytest.mark.slow
def test_doubts_are_left_to_the_provider(daemon, moto):
    escaped = 'data "aws_p\\u0061rtition" "this" {}\n'
    declare(daemon, moto, "app", TOPIC)
    declare(daemon, moto, "unseen", escaped)
    declare(daemon, moto, "invalid", TOPIC.replace("name =", "nam ="))
    daemon.start()
    waiting = daemon.run("app").expect("Needs Confirmation")

    log = daemon.run("invalid").expect("Plan Errored").log()
    assert "Unsupported argument" in log
    assert REPEATED not in log
    log = daemon.run("unseen").expect("No Changes").log()
    assert REPEATED in log
    assert "First attempt: │ Error: Invalid data source" in log

    # The waiting run has a hard link to this file.
    (stored,) = daemon.data_dir.glob("providers/packages/*/schemas")
    stored.chmod(0o644)
    os.truncate(stored, stored.stat().st_size - 1)
    assert f"{BYPASSED}: the schemas are damaged" in waiting.confirm().expect("Applied").log()
    repaired = daemon.run("app").expect("No Changes")
    assert FILLED in repaired.log()
    assert_served(repaired)


@pytest.mark.slow
def test_a_waiting_plan_survives_a_lost_cache_and_the_setting(daemon, moto):
    declare(daemon, moto, "lost", TOPIC)
    declare(daemon, moto, "off", LOGS)
    daemon.start()
    lost, off = (daemon.run(name).expect("Needs Confirmation") for name in ("lost", "off"))
    daemon.kill()
    execute("chmod", "-R", "u+w", daemon.data_dir / "providers")
    shutil.rmtree(daemon.data_dir / "providers")
    daemon.start()
    assert_served(lost.confirm().expect("Applied"))
    set_cache(daemon, False)
    off.confirm().expect("Applied")
    assert moto.client("sns").list_topics()["Topics"]


@pytest.mark.slow
def test_another_agent_applies_with_any_setting(daemon, moto, tmp_path):
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        machine.terraformrc(filesystem_mirror(PACKED))
        for name in ("on", "uncached", "off"):
            declare(daemon, moto, name, TOPIC.replace('"topic"', f'"{name}"'), agent_pool="private")
        daemon.start()
        machine.replace("first")
        on, uncached = (daemon.run(name).expect("Needs Confirmation") for name in ("on", "uncached"))
        set_cache(daemon, False)
        off = daemon.run("off").expect("Needs Confirmation")
        set_cache(daemon, True)
        machine.replace("second")
        assert on.confirm().expect("Applied").log().count(USED) == 2
        assert_served(off.confirm().expect("Applied"))
        machine.replace("third", "--provider-cache-size", "0")
        uncached.confirm().expect("Applied")
    assert len(moto.client("sns").list_topics()["Topics"]) == 3


@pytest.mark.slow
def test_external_backends_units_and_hooks(daemon, moto):
    declare(daemon, moto, "s3", moto.backend(bucket=STATE_BUCKET, key="s3") + LOGS)
    backend = {"bucket": STATE_BUCKET, "key": "KEY", "region": "us-east-1", "use_path_style": True}
    files = {"live/dns/terragrunt.hcl": INCLUDE, "live/dns/main.tf": PROVIDERS + TOPIC}
    settings = {"working_directory": "live/dns", "terragrunt": True, "environment": moto.env}
    unit = daemon.workspace("unit", repository("s3", backend) | files, **settings)
    script = "terraform providers schema -json | grep -q aws_vpc_endpoint"
    declare(
        daemon, moto, "hook", CHILD, blocks=f'hook "all" {{\nwhen = "after_plan"\ncommand = "{script}"\n}}\n'
    )
    daemon.start()
    for name in ("s3", "unit"):
        assert_served(daemon.run(name).expect("Needs Confirmation").confirm().expect("Applied"))
    declare(daemon, moto, "s3", moto.backend(bucket=STATE_BUCKET, key="s3") + CHILD)
    (unit / "live/dns/main.tf").write_text(PROVIDERS + CHILD)
    for name in ("s3", "unit"):
        assert_served(daemon.apply(name))
    assert not moto.client("sns").list_topics()["Topics"]
    assert_served(daemon.run("hook").expect("No Changes"))


@pytest.mark.slow
def test_each_bypass_is_logged_once(daemon, moto):
    declare(daemon, moto, "engine", CHILD, terraform=ENGINES["terraform-1.5"])
    declare(daemon, moto, "logging", CHILD, {"TF_LOG": "error"})
    declare(daemon, moto, "typo", TOPIC.replace("aws_sns_topic", "aws_sns_topik"))
    daemon.start()
    for name, reason in (("engine", "at every start of a provider"), ("logging", "TF_LOG is set")):
        run = daemon.run(name, "--plan-only")
        assert run.finished()["error"] is None
        assert (run.log().count(BYPASSED), run.log().count(reason)) == (1, 1), run.log()
    typo = daemon.run("typo").expect("Plan Errored")
    assert typo.log().count("Did you mean") == 1, typo.log()
    assert "more error" not in typo.finished()["error"]


def test_a_failed_condition_does_not_repeat_the_plan(daemon, moto):
    message = "This region is not supported: no schema for aws_vpc."
    condition = f'condition = self.partition == ""\nerror_message = "{message}"'
    declare(
        daemon,
        moto,
        "app",
        CHILD.replace("{}", f"{{\nlifecycle {{\npostcondition {{\n{condition}\n}}\n}}\n}}"),
    )
    daemon.start()

    run = daemon.run("app").expect("Plan Errored")

    assert_served(run)
    assert run.log().count("Reading...") == 1
    assert "This region is not supported" in run.finished()["error"]


@pytest.mark.parametrize(
    ("child", "hook", "reason"),
    [
        ("", "", "no resource or data source"),
        # The provider is installed for a data source, which is gone when the engine starts.
        pytest.param(CHILD, "rm child/data.tf", "first start of the provider", marks=pytest.mark.slow),
    ],
)
def test_a_provider_that_only_a_module_calls_a_function_of(daemon, moto, child, hook, reason):
    required = 'terraform {\nrequired_providers {\naws = { source = "hashicorp/aws" }\n}\n}\n'
    call = (
        'output "service" { value = provider::aws::arn_parse("arn:aws:iam::123456789012:role/a").service }\n'
    )
    root = MODULE + 'output "service" { value = module.child.service }\n'
    files = {"main.tf": root, "child/main.tf": required + call, "child/data.tf": child}
    blocks = hook and f'hook "edit" {{\nwhen = "before_plan"\ncommand = "{hook}"\n}}\n'
    daemon.workspace("app", files, blocks, terraform=ENGINES["tofu"], environment=moto.env)
    daemon.start()

    run = daemon.apply("app")

    assert daemon.outputs("app")["service"] == "iam"
    assert reason in run.log()
    assert (REPEATED in run.log()) == bool(hook)


@pytest.mark.slow
def test_cancel_reaches_the_engine(daemon, moto, scratch):
    os.mkfifo(scratch / "pipe")
    blocking = f'data "local_file" "wait" {{ filename = "{scratch}/pipe" }}\n'
    declare(daemon, moto, "app", moto.backend(bucket=STATE_BUCKET, key="app") + CHILD + blocking)
    daemon.start()
    run = daemon.run("app")
    run.wait_until("the plan", lambda: "data.local_file.wait: Reading" in run.log())
    with (scratch / "pipe").open("w"):
        run.act("cancel")
        wait_for("the interrupt", lambda: "Interrupt received" in run.log())
    log = run.expect("Canceled").log()
    assert REPEATED not in log
    assert not moto.client("s3").list_objects_v2(Bucket=STATE_BUCKET, Prefix="app.tflock")["KeyCount"]


def provider_of(daemon):
    (binary,) = (daemon.data_dir / "providers").rglob("terraform-provider-aws_v*")
    return binary


def append_byte(path):
    path.chmod(0o755)
    with path.open("ab") as file:
        file.write(b"0")
    path.chmod(0o555)


@pytest.mark.parametrize("engine_name", ["terraform-1.11", pytest.param("tofu", marks=pytest.mark.slow)])
def test_a_package_that_is_altered_after_its_verification_never_runs(daemon, moto, scratch, engine_name):
    gate = scratch / "gate"
    wait = f"if [ -e {gate} ]; then touch {gate}.reached; while [ -e {gate} ]; do sleep 0.1; done; fi"
    hook = f'hook "wait" {{\nwhen = "before_plan"\ncommand = "{wait}"\n}}\n'
    declare(daemon, moto, "app", TOPIC, terraform=ENGINES[engine_name], blocks=hook)
    daemon.start()

    gate.touch()
    run = daemon.queue("app")
    wait_for("the installation", gate.with_suffix(".reached").exists)
    append_byte(provider_of(daemon))
    gate.unlink()
    assert "checksums" in run.expect("Plan Errored").log()

    # The cache has replaced the package. Not even its metadata shows the next change.
    run = daemon.run("app").expect("Needs Confirmation")
    assert_served(run)
    binary = provider_of(daemon)
    before = binary.stat()
    binary.chmod(0o755)
    with binary.open("r+b") as file:
        file.seek(-8, os.SEEK_END)
        file.write(b"altered!")
    binary.chmod(before.st_mode)
    os.utime(binary, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert "checksums" in run.confirm().expect("Apply Errored").log()
    assert moto.client("sns").list_topics()["Topics"] == []
    daemon.run("app").expect("Needs Confirmation").confirm().expect("Applied")


@pytest.mark.slow
def test_the_collector_runs_less_often_unless_the_workspace_has_its_own_setting(daemon, moto):
    tells = 'resource "terraform_data" "this" {\nprovisioner "local-exec" { command = "echo at-$GOGC" }\n}\n'
    files = {"main.tf": moto.provider() + CHILD + tells}
    plain = {name: value for name, value in moto.env.items() if name != "GOGC"}
    daemon.workspace("plain", files, environment=plain)
    daemon.workspace("own", files, environment=plain | {"GOGC": "150"})
    daemon.start()
    assert "at-200" in daemon.apply("plain").log()
    assert "at-150" in daemon.apply("own").log()
