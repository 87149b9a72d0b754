"""Signalbox adopts an AWS monorepo that bare terraform applied, and takes it through its lifecycle."""

import fcntl
import hashlib
import json
import re
import shutil
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness.aws import STATE_BUCKET
from harness.util import execute, hcl_attributes, write_files

# Staging comes last, so bare terraform stays initialized for it.
ENVIRONMENTS = ("prod", "staging")
BUCKET = "orders-staging-artifacts"
MIGRATION = "module.release.terraform_data.migration"


@pytest.mark.slow
def test_monorepo(daemon, terraform, moto, registry, scratch, tmp_path):
    """One test, because each step builds on the last and the AWS provider is slow to start."""
    registry.connect(daemon)
    repo = Monorepo(tmp_path, daemon, terraform, moto, scratch)
    repo.apply_with_bare_terraform()
    prod_state = repo.state("prod")
    repo.adopt()

    check_first_runs(repo)
    check_change_and_policy(repo)
    check_drift_repair(repo)
    check_cancel(repo)
    check_daemon_crash(repo)
    check_destroy(repo)

    assert repo.state("prod") == prod_state
    assert registry.downloads == {"archive": 1, "aws": 1, "random": 1}


def check_first_runs(repo):
    for run in [repo.daemon.run(name) for name in repo.workspaces.values()]:
        run.expect("No Changes")
    assert repo.daemon.outputs(repo.workspaces["prod"])["bucket"] == "orders-prod-artifacts"


def check_change_and_policy(repo):
    repo.edit("services/orders/index.mjs", "200", "202")
    repo.edit("stacks/orders/env/staging.tfvars", "30", "14")
    before = bytes_outside_provider_cache(repo.daemon)
    run = repo.run().expect("Policy Override")
    own_bytes = bytes_outside_provider_cache(repo.daemon) - before
    print(f"the waiting run holds {own_bytes} bytes")
    assert 0 < own_bytes < 20_000_000

    expected = {"aws_cloudwatch_log_group.service": "update", "module.release.aws_s3_object.bundle": "update"}
    assert planned_changes(run) == repo.bare_plan() == expected
    run.act("override", "--comment", "Staging logs are not audited")
    run.expect("Policy Checked").confirm().expect("Applied")

    groups = repo.moto.client("logs").describe_log_groups()["logGroups"]
    retention = {group["logGroupName"]: group["retentionInDays"] for group in groups}
    assert retention == {"orders-prod": 90, "orders-staging": 14}
    bundle = repo.s3.get_object(Bucket=BUCKET, Key="orders-staging-v1.zip")["Body"].read()
    outputs = repo.terraform.outputs(repo.stack)
    assert outputs["bundle_sha256"] == hashlib.sha256(bundle).hexdigest()
    assert repo.daemon.outputs(repo.workspaces["staging"])["bundle_sha256"] == outputs["bundle_sha256"]
    assert outputs["database_password"] not in run.log()
    repo.assert_unlocked()


def check_drift_repair(repo):
    """Re-creating this resource leaves the state as it was, which must not count as a lost state."""
    repo.s3.delete_public_access_block(Bucket=BUCKET)
    run = repo.run().expect("Policy Checked")
    expected = {"module.artifacts.aws_s3_bucket_public_access_block.this": "create"}
    assert planned_changes(run) == repo.bare_plan() == expected
    run.confirm().expect("Applied")
    block = repo.s3.get_public_access_block(Bucket=BUCKET)["PublicAccessBlockConfiguration"]
    assert list(block.values()) == [True] * 4
    repo.assert_unlocked()


def check_cancel(repo):
    repo.edit("stacks/orders/env/staging.tfvars", "v1", "v2")
    with repo.paused_apply() as run:
        run.act("cancel").expect("Canceled")
    assert "orders-staging-v2" not in repo.migrations("finished")
    repo.assert_unlocked()
    # The new bundle is in the state. Only the interrupted resource is left to do.
    assert repo.bare_plan() == {MIGRATION: "replace"}


def check_daemon_crash(repo):
    started = repo.migrations("started")
    with repo.paused_apply() as run:
        repo.daemon.kill()
        repo.serve()
        assert run.show()["state"] == "Applying"
    run.expect("Applied")
    assert planned_changes(run) == {MIGRATION: "replace"}
    assert repo.migrations("started") == [*started, "orders-staging-v2"]
    assert repo.migrations("finished").count("orders-staging-v2") == 1
    repo.assert_unlocked()
    assert repo.bare_plan() == {}


def check_destroy(repo):
    repo.run("--destroy").expect("Policy Checked").confirm().expect("Applied")
    assert repo.state("staging")["resources"] == []
    buckets = {bucket["Name"] for bucket in repo.s3.list_buckets()["Buckets"]}
    assert buckets == {STATE_BUCKET, "orders-prod-artifacts"}
    ssm = repo.moto.client("ssm")
    with pytest.raises(ssm.exceptions.ParameterNotFound):
        ssm.get_parameter(Name="/orders-staging/database-password")
    repo.assert_unlocked()


def planned_changes(run):
    """Address -> action, with the action names of `terraform plan -json`."""
    return {
        resource["address"]: "replace" if len(actions) == 2 else actions[0]
        for resource in run.plan_json()["resource_changes"]
        if (actions := resource["change"]["actions"]) != ["no-op"]
    }


def bytes_outside_provider_cache(daemon):
    """Disk use of the data directory. `du` counts a hard-linked file under the first path that has it."""
    paths = (daemon.data_dir / "providers", daemon.data_dir)
    # It exits with 1 if an earlier run's files are deleted during the scan.
    _, rest = execute("du", "--summarize", "--block-size=1", *paths, status=None).stdout.splitlines()
    return int(rest.split()[0])


class Monorepo:
    """A git checkout of monorepo/, with a remote that the daemon fetches from."""

    def __init__(self, directory, daemon, terraform, moto, migrations_dir):
        self.daemon, self.terraform, self.moto = daemon, terraform, moto
        self.s3 = moto.client("s3")
        self.workspaces = {}
        self._migrations_dir = migrations_dir
        self._env = moto.env | {"MIGRATIONS": str(migrations_dir)}
        terraform.env |= self._env

        self.root = shutil.copytree(Path(__file__).with_name("monorepo"), directory / "acme")
        # archive_file hashes file modes, and this copy's depend on the umask of the Signalbox checkout.
        execute("chmod", "-R", "u=rwX,go=rX", self.root)
        self.stack = self.root / "stacks/orders"
        write_files(self.stack, {"backend.tf": moto.backend(), "provider.tf": moto.provider()})
        self._git("init", "--bare", "--initial-branch=main", directory / "origin.git")
        self._git("init", "--initial-branch=main")
        self._git("remote", "add", "origin", directory / "origin.git")

    def _git(self, *arguments):
        execute("git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments, cwd=self.root)

    def _push(self, message):
        self._git("add", "--all")
        self._git("commit", "--message", message)
        self._git("push", "origin", "main")

    def edit(self, name, old, new):
        path = self.root / name
        path.write_text(path.read_text().replace(old, new))
        self._push(f"Update {name}")

    def apply_with_bare_terraform(self):
        for name in ENVIRONMENTS:
            self.terraform(self.stack, "init", "-reconfigure", f"-backend-config=backend/{name}.s3.tfbackend")
            self.terraform(self.stack, "apply", "-auto-approve", f"-var-file=env/{name}.tfvars")
        self._push("Add the orders service")

    def adopt(self):
        """Runs `signalbox init`, and adds only the environment variables and a policy set to its result."""
        daemon = self.daemon
        options = ("--output", daemon.config, "--data-dir", daemon.data_dir, "--listen", daemon.host)
        names = daemon.json("init", self.root, "--source", "git", *options)["workspaces"]
        assert len(names) == len(ENVIRONMENTS), names
        self.workspaces = {env: next(name for name in names if name.endswith(env)) for env in ENVIRONMENTS}

        environment = hcl_attributes({"environment": self._env})
        config = re.sub(r"(?m)^workspace .*\n", lambda line: line[0] + environment, daemon.config.read_text())
        daemon.config.write_text(f'{config}\npolicy_set "baseline" {{ path = "{self.root}/policies" }}\n')
        self.serve()
        # Without a token of its own, the command line uses the one that `init` saved.
        daemon.token = ""
        daemon.token = daemon.json("login-config")["token"]

    def serve(self):
        """Starts the daemon with the umask of the shipped systemd unit."""
        self.daemon.serve(umask=0o077)

    def run(self, *options):
        return self.daemon.run(self.workspaces["staging"], *options)

    @contextmanager
    def paused_apply(self):
        """Starts a run and holds its apply inside the migration until the block ends."""
        started = self.migrations("started")
        with (self._migrations_dir / "lock").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            run = self.run("--auto-apply")
            yield run.wait_until("the migration", lambda: self.migrations("started") != started)

    def migrations(self, stage):
        return (self._migrations_dir / stage).read_text().split()

    def bare_plan(self):
        output = self.terraform(self.stack, "plan", "-json", "-var-file=env/staging.tfvars").stdout
        messages = map(json.loads, output.splitlines())
        changes = [message["change"] for message in messages if message["type"] == "planned_change"]
        return {change["resource"]["addr"]: change["action"] for change in changes}

    def state(self, environment):
        return json.load(self.s3.get_object(Bucket=STATE_BUCKET, Key=f"orders/{environment}.tfstate")["Body"])

    def assert_unlocked(self):
        """Neither the workspace nor the backend holds a lock."""
        assert not self.daemon.is_locked(self.workspaces["staging"])
        keys = {entry["Key"] for entry in self.s3.list_objects_v2(Bucket=STATE_BUCKET)["Contents"]}
        assert keys == {f"orders/{name}.tfstate" for name in ENVIRONMENTS}
