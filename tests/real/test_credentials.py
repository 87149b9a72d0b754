"""Credentials from the machine of a run, and from its hooks."""

import json
from contextlib import closing, contextmanager

import pytest

from harness.agent import Machine
from harness.aws import STATE_BUCKET
from harness.forge_stubs import GitHub
from harness.util import hcl_attributes, project_volume
from harness.workflow import connect, run_of, watch

KEYS = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")


def hook(when, command, **settings):
    return f'hook "{when}" {{\n{hcl_attributes({"when": when, "command": command} | settings)}}}\n'


def without_keys(moto):
    return {name: value for name, value in moto.env.items() if name not in KEYS}


def test_aws_provider_assumes_the_agents_role(daemon, moto, tmp_path):
    main = """
        variable "password" {}
        data "aws_caller_identity" "this" {}
        resource "terraform_data" "leak" {
          input = var.password
          provisioner "local-exec" { command = "env; cat $AWS_WEB_IDENTITY_TOKEN_FILE" }
        }
        output "arn" { value = data.aws_caller_identity.this.arn }
        output "password" { value = var.password }
    """
    volume = project_volume(tmp_path / "volume", {"token": "first-web-identity"})
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.workspace("app", {"main.tf": main, "aws.tf": moto.provider()}, agent_pool="private")
        daemon.start()
        machine.env |= without_keys(moto) | {
            "NO_PROXY": "127.0.0.1",
            "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/deploy",
            "AWS_WEB_IDENTITY_TOKEN_FILE": str(volume / "token"),
            "TF_VAR_password": "password-of-the-pod",
            "UNLISTED": "1",
        }
        machine.start("pod", *(f"--pass-env={name}" for name in ("AWS_*", "TF_VAR_*", "S*", "GOGC")))
        run = daemon.run("app").expect("Needs Confirmation")
        project_volume(volume, {"token": "second-web-identity"})
        log = run.confirm().expect("Applied").log()
    assert "assumed-role/deploy/" in daemon.outputs("app")["arn"]
    assert "AWS_REGION=us-east-1" in log
    shown = log + json.dumps(run.show()) + daemon.cli("output", "app").stdout
    for secret in ("-web-identity", "password-of-the-pod", "UNLISTED", "SIGNALBOX_AGENT_TOKEN"):
        assert secret not in shown


@pytest.mark.usefixtures("each_isolation")
def test_weaker_environment_withholds_variables_and_files(daemon, tmp_path):
    volume = project_volume(tmp_path / "volume", {"token": "web-identity"})
    daemon.env |= {"CLOUD_KEY": "key-of-the-daemon", "CLOUD_TOKEN_FILE": str(volume / "token")}
    daemon.server["pass_env"] = ["CLOUD_*"]
    probe = hook("before_plan", f'echo "got [$CLOUD_KEY] [$(cat {volume}/..data/token)]"')
    probe += hook("before_init", "echo EXPORTED=1 >$SIGNALBOX_ENV", pull_requests=True)
    probe += hook("after_init", "test $EXPORTED")
    daemon.extra_config += f"workspace_defaults {{\n{probe}}}\n"
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push({"main.tf": ""})
        connect(daemon, forge.connection())
        for name, settings in (("strong", ""), ("weak", 'environment = { ROLE = "reader" }')):
            watch(daemon, name, forge.clone_url, f"pull_requests {{\n{settings}\n}}", working_directory=".")
        daemon.start()
        daemon.cli("vcs", "sync")
        _, sha = forge.open("topic", {"main.tf": "# changed"})
        daemon.cli("vcs", "sync")
        logs = {name: run_of(daemon, name, sha) for name in ("strong", "weak")}
        logs = {name: run.finished() and run.log() for name, run in logs.items()}
    assert f"got [{'*' * 17}] [{'*' * 12}]" in logs["strong"]
    assert "got [] []" in logs["weak"]


def test_exported_credentials_reach_the_backend_on_agents(daemon, moto, tmp_path):
    export = "".join(f"echo {name}=short-lived >> $SIGNALBOX_ENV\n" for name in KEYS)
    files = {
        "main.tf": 'resource "terraform_data" "a" {}',
        "s3.tf": moto.backend(bucket=STATE_BUCKET, key="app"),
    }
    hooks = hook("before_init", export) + hook("before_apply", export)
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.workspace("app", files, hooks, agent_pool="private", environment=without_keys(moto))
        daemon.start()
        machine.start("pod")
        daemon.apply("app")
    assert b"terraform_data" in moto.client("s3").get_object(Bucket=STATE_BUCKET, Key="app")["Body"].read()


@contextmanager
def pull_request_plans(daemon, tmp_path, workspaces, prepare=lambda: None):
    """Opens a pull request. Yields the run of each workspace, given its `pull_requests` and its settings."""
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push({"main.tf": ""})
        connect(daemon, forge.connection())
        for name, (block, settings) in workspaces.items():
            block = f"pull_requests {{\n{hcl_attributes(block)}}}"
            watch(daemon, name, forge.clone_url, block, working_directory=".", **settings)
        daemon.start()
        prepare()
        daemon.cli("vcs", "sync")
        _, sha = forge.open("topic", {"main.tf": "# changed"})
        daemon.cli("vcs", "sync")
        yield {name: run_of(daemon, name, sha) for name in workspaces}


@pytest.mark.parametrize("on_agent", [False, True])
def test_hooks_cannot_override_the_weaker_environment(daemon, tmp_path, on_agent):
    names = ["ROLE", "REMOVED", "REMOVED_SECRET", "CLOUD_KEY", "AWS_ACCESS_KEY_ID", "no_proxy", "OTHER"]
    hooks = hook(
        "before_init", "".join(f"echo {name}=new >>$SIGNALBOX_ENV\n" for name in names), pull_requests=True
    )
    hooks += hook("after_init", "echo signed in", pull_requests=False)
    hooks += hook("before_plan", "echo got " + ",".join(f"${name}" for name in names))
    daemon.extra_config += f"workspace_defaults {{\n{hooks}}}\n"
    own = {
        "environment": {"ROLE": "own", "REMOVED": "own"},
        "sensitive_environment": {"REMOVED_SECRET": "own"},
    }
    weaker = {"environment": {"ROLE": "weak", "AWS_PROFILE": "reader", "NO_PROXY": "127.0.0.1"}}
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        if on_agent:
            own["agent_pool"] = "private"
            machine.env["CLOUD_KEY"] = "key-of-the-machine"
        else:
            daemon.env["CLOUD_KEY"] = "key-of-the-machine"
            daemon.server["pass_env"] = ["CLOUD_*"]

        def prepare():
            if on_agent:
                machine.start("pod", "--pass-env", "CLOUD_*")

        workspaces = {"strong": ({}, own), "weak": (weaker, own)}
        with pull_request_plans(daemon, tmp_path, workspaces, prepare) as runs:
            strong, weak = (run.finished() and run.log() for run in runs.values())
            ordinary = daemon.run("weak", "--plan-only").expect("No Changes").log()
    assert "got weak,,,,,,new" in weak
    assert "the exported ROLE is ignored" in weak
    for log in (strong, ordinary):
        assert "got " + ",".join(["new"] * len(names)) in log
    assert ["signed in" in log for log in (strong, weak, ordinary)] == [False, False, True]
