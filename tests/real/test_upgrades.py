"""`signalbox plan --upgrade`, `--terraform-version` and `--generate-config-out`."""

import re
import shlex
import shutil
import subprocess
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.daemon import Run
from harness.git import local_repository
from harness.guides import blocks
from harness.releases import OWN, PLATFORMS, Releases
from harness.tools import ENGINES, PACKED, UNPACKED, filesystem_mirror
from harness.util import write_files

GUIDE = "guides/upgrade-providers.md"
SECRET = "a-secret-of-the-workspace"
LOCK = ".terraform.lock.hcl"
(RAISED,) = blocks(GUIDE, "terraform")
SHARED = {"modules/pet/versions.tf": RAISED.replace("4.0", "3.0"), "modules/pet/main.tf": ""}
PET = 'module "pet" { source = "../modules/pet" }\nresource "random_pet" "this" {}\n'
NULL = 'resource "null_resource" "this" {}\n'
# Both releases have the same program, so these roots react to the installed package instead.
RELEASE = 'one(fileset(".", ".terraform/providers/*/*/random/*/*/RELEASE"))'
EDITED = f'resource "terraform_data" "a" {{ input = split("/", {RELEASE})[5] }}\n'
BROKEN = f"""
locals {{ release = {RELEASE} }}
resource "terraform_data" "a" {{
  lifecycle {{
    precondition {{
      condition     = strcontains(local.release, "3.1.0")
      error_message = "The argument was removed."
    }}
  }}
}}
"""


@pytest.fixture
def releases(keys, tmp_path):
    with closing(Releases(keys, tmp_path / "releases")) as server:
        server.publish("random", "3.1.0")
        server.publish("null", "3.1.0")
        yield server


@pytest.fixture
def clone(tmp_path):
    clone = local_repository(tmp_path)
    clone.git("remote", "add", "origin", clone.url)
    write_files(clone.directory, {".gitignore": ".terraform\n.terragrunt-cache\n"})
    return clone


def declare(daemon, clone, name, directory=None, **settings):
    source = f'source "git" {{ url = "{clone.url}" }}\nvcs {{ push = true }}\n'
    daemon.workspace(name, blocks=source, working_directory=directory or name, **settings)


def start(daemon, clone):
    clone.push({})
    daemon.start()
    daemon.cli("vcs", "sync")


def plan(daemon, clone, *arguments, status=0):
    return daemon.cli("plan", *arguments, cwd=clone.directory, status=status, stderr=subprocess.STDOUT).stdout


def lock(engine, directory, *options):
    """Locks two platforms of the three, as a team with one kind of laptop does."""
    engine(directory, "get")
    engine(directory, "providers", "lock", f"-platform={OWN}", "-platform=darwin_arm64", *options)
    return (directory / LOCK).read_text()


def block(text, provider):
    return re.search(rf'(?s)provider "[^"]*/{provider}" {{.*?\n}}\n', text)[0]


def bare_block(engine, clone, tmp_path, root, *options):
    """What the engine itself locks for `random`, with the edits in the working tree."""
    copy = shutil.copytree(clone.directory, tmp_path / "bare", symlinks=True) / root
    (copy / LOCK).unlink()
    return block(lock(engine, copy, *options), "random")


def test_the_guide(daemon, terraform, releases, clone, tmp_path):
    releases.connect(daemon, terraform)
    roots = {"a": PET + NULL, "b": PET, "edited": PET + EDITED, "broken": PET + BROKEN, "other": NULL}
    write_files(clone.directory, SHARED | {f"{name}/main.tf": text for name, text in roots.items()})
    old = {name: lock(terraform, clone.directory / name) for name in roots}
    for name in roots:
        declare(daemon, clone, name)
    start(daemon, clone)
    for name in roots:
        daemon.apply(name)
    for name, version in [("random", "4.0.0"), ("random", "5.0.0"), ("null", "3.2.0")]:
        releases.publish(name, version)

    def follow(example, status):
        command, expected = example.split("\n", 1)
        output = plan(daemon, clone, *shlex.split(command)[3:], status=status)
        assert all(part in output for part in expected.split("…\n")), output
        return output

    assert "hashicorp/random stays at 3.1.0 in 1 workspace" in plan(daemon, clone, "b", "--upgrade", "random")
    write_files(clone.directory, {"modules/pet/versions.tf": RAISED})
    rehearse, write = blocks(GUIDE, "console")
    assert "The argument was removed." in follow(rehearse, status=1)
    assert clone.git("diff", "--name-only") == "modules/pet/versions.tf"
    assert "random 4.0.0 darwin_arm64" not in releases.downloads

    write_files(clone.directory, {"broken/main.tf": PET})
    follow(write, status=0)
    assert releases.downloads[f"random 4.0.0 {OWN}"] == releases.downloads["random 4.0.0 darwin_arm64"] == 1
    assert not any(name.startswith("null 3.2.0") or "windows" in name for name in releases.downloads)
    random = bare_block(terraform, clone, tmp_path, "b")
    for name in roots:
        expected = old[name] if name == "other" else old[name].replace(block(old["b"], "random"), random)
        assert (clone.directory / name / LOCK).read_text() == expected
    assert "Warning" not in terraform(clone.directory / "a", "init", "-lockfile=readonly").stdout
    terraform(clone.directory / "a", "validate")
    daemon.run("edited").expect("No Changes")


@pytest.mark.parametrize(
    "mirror",
    [
        "network",
        pytest.param("packed", marks=pytest.mark.slow),
        pytest.param("unpacked", marks=pytest.mark.slow),
    ],
)
def test_a_mirror_keeps_the_platforms_that_it_has(daemon, terraform, releases, clone, tmp_path, mirror):
    if mirror == "network":
        config, option = releases.as_network_mirror(), f"-net-mirror={releases.url}/mirror/"
    else:
        config, option = (
            filesystem_mirror(getattr(releases, mirror)),
            f"-fs-mirror={getattr(releases, mirror)}",
        )
    releases.connect(daemon, terraform, terraformrc=config)
    app = write_files(clone.directory, SHARED | {"app/main.tf": PET}) / "app"
    old = lock(terraform, app, option)
    declare(daemon, clone, "app")
    start(daemon, clone)

    releases.publish("random", "3.2.0", [OWN])
    assert "no package for darwin_arm64" in plan(daemon, clone, "--upgrade", "--write", status=1)
    assert (app / LOCK).read_text() == old

    releases.publish("random", "3.2.0", PLATFORMS[1:])
    assert "Wrote 1 lock file." in plan(daemon, clone, "--upgrade", "--write")
    assert block((app / LOCK).read_text(), "random") == bare_block(terraform, clone, tmp_path, "app", option)
    terraform(app, "init", "-lockfile=readonly")
    terraform(app, "validate")


@pytest.mark.parametrize("cache_size", [pytest.param("0", marks=pytest.mark.slow), "10"])
def test_an_agent_upgrades_roots_and_units(daemon, terraform, releases, clone, scratch, tmp_path, cache_size):
    main = RAISED.replace("~> 4.0", ">= 3.0") + 'resource "random_pet" "this" {}\n' + NULL
    unit = """
    remote_state {
      backend  = "local"
      generate = { path = "backend.tf", if_exists = "overwrite" }
      config   = { path = "STATE" }
    }
    terraform {
      source = "../root"
      extra_arguments "locked" {
        commands  = ["init"]
        arguments = ["-lockfile=readonly"]
      }
    }
    """.replace("STATE", str(scratch / "unit.tfstate"))
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        releases.connect(machine, terraform)
        write_files(clone.directory, {"root/main.tf": main, "unit/terragrunt.hcl": unit})
        old = lock(terraform, clone.directory / "root")
        write_files(clone.directory, {f"unit/{LOCK}": old})
        declare(daemon, clone, "root", agent_pool="private", environment={"TF_CLI_ARGS_init": "-upgrade"})
        declare(daemon, clone, "unit", agent_pool="private", terragrunt=True, engine="terraform")
        start(daemon, clone)
        machine.start("first", "--provider-cache-size", cache_size)
        releases.publish("random", "4.0.0")
        releases.publish("null", "3.2.0")
        assert "from 3.1.0 to 4.0.0 in 2 workspaces" in plan(daemon, clone, "--upgrade", "random", "--write")
    expected = old.replace(block(old, "random"), bare_block(terraform, clone, tmp_path, "root"))
    assert [(clone.directory / name / LOCK).read_text() for name in ("root", "unit")] == [expected] * 2


def test_opentofu_writes_the_same_lock_file(daemon, tofu, releases, clone, tmp_path):
    releases.connect(daemon, tofu)
    app = write_files(clone.directory, SHARED | {"app/main.tf": PET}) / "app"
    lock(tofu, app)
    declare(daemon, clone, "app", terraform=tofu.path)
    start(daemon, clone)
    releases.publish("random", "3.2.0")
    assert "from 3.1.0 to 3.2.0" in plan(daemon, clone, "--upgrade", "hashicorp/random", "--write")
    assert block((app / LOCK).read_text(), "random") == bare_block(tofu, clone, tmp_path, "app")


def test_only_roots_known_not_to_use_the_provider_are_left_out(daemon, terraform, releases, clone):
    releases.connect(daemon, terraform)
    roots = {"never-run": 'resource "random_pet" "this" {}\n', "other": NULL, "added": NULL}
    write_files(clone.directory, {f"{name}/main.tf": text for name, text in roots.items()})
    for name in roots:
        declare(daemon, clone, name)
    start(daemon, clone)
    daemon.apply("other")
    daemon.apply("added")

    write_files(clone.directory, {"added/main.tf": NULL + roots["never-run"]})
    output = plan(daemon, clone, "--upgrade", "random", "--write")
    assert "hashicorp/random is not locked in 2 workspaces, and gets 3.1.0.\n2 make" in output
    assert sorted(path.parent.name for path in clone.directory.glob(f"*/{LOCK}")) == ["added", "never-run"]
    terraform(clone.directory / "added", "init", "-lockfile=readonly")
    assert "uses the provider randon" in plan(daemon, clone, "other", "--upgrade", "randon", status=1)
    assert "name workspaces before" in plan(daemon, clone, "--upgrade", "random", "prod-*", status=None)


def test_an_engine_is_rehearsed_in_every_workspace(daemon, clone):
    daemon.extra_config += 'engine "terraform" { install = false }\n'
    installed = write_files(daemon.home / ".local/share/signalbox/toolchain/terraform/1.5.7", {})
    shutil.copy(ENGINES["terraform-1.5"], installed)
    roots = {"new": 'terraform { required_version = ">= 1.6" }\n', "old": "locals {}\n"}
    write_files(clone.directory, {f"{name}/main.tf": text for name, text in roots.items()})
    for name in roots:
        declare(daemon, clone, name)
    start(daemon, clone)
    output = plan(daemon, clone, "--terraform-version", "~> 1.5.0", status=1)
    assert "1 has no changes, and 1 fails with this error." in output


def test_a_nested_local_module_is_found_by_its_path(daemon, clone):
    files = {
        "envs/prod/main.tf": 'module "app" { source = "../../modules/app" }\n',
        "modules/app/main.tf": 'module "db" { source = "../db" }\n',
        "modules/db/main.tf": 'resource "terraform_data" "this" {}\n',
    }
    write_files(clone.directory, files)
    declare(daemon, clone, "prod", "envs/prod")
    start(daemon, clone)
    daemon.apply("prod")
    found = daemon.json("search", "modules/db")
    assert [one["matches"] for one in found["workspaces"]] == [["module app.db ../db (modules/db)"]]

    # The entry as earlier releases wrote it.
    daemon.sqlite(
        "UPDATE inventories SET stamp = '[' || substr(stamp, 4), components = 'module app.db ../db'"
    )
    assert daemon.json("search", "modules/db") == found


def test_an_agent_returns_what_a_failed_plan_of_opentofu_generated(daemon, clone, tmp_path):
    main = """
    variable "passphrase" {}
    terraform {
      encryption {
        key_provider "pbkdf2" "key" { passphrase = var.passphrase }
        method "aes_gcm" "aes" { keys = key_provider.pbkdf2.key }
        state { method = method.aes_gcm.aes }
      }
    }
    import {
      to = terraform_data.old
      id = "old"
    }
    """
    fails = 'variable "name" { default = "old.txt" }\noutput "text" { value = file(var.name) }\n'
    clone.commit({"app/main.tf": main + fails})
    secret = {"passphrase": SECRET}
    declare(daemon, clone, "app", agent_pool="private", terraform=ENGINES["tofu"], sensitive_variables=secret)
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        start(daemon, clone)
        machine.start("first")
        assert "Wrote 1 resource" in plan(daemon, clone, "app", "--generate-config-out", "old.tf", status=1)
        assert 'resource "terraform_data" "old"' in (clone.directory / "old.tf").read_text()
        (run,) = daemon.json("run", "list", "app")["runs"]
        assert "old.txt" in Run(daemon, run["id"]).log()
        assert SECRET not in str(Run(daemon, run["id"]).plan_json())

        write_files(clone.directory, {"app/main.tf": "locals {"})
        assert "generated no configuration" in plan(daemon, clone, "--generate-config-out", "x.tf", status=1)
        assert not (clone.directory / "x.tf").exists()


def vpc_import(moto):
    tags = [{"ResourceType": "vpc", "Tags": [{"Key": "token", "Value": SECRET}]}]
    vpc = moto.client("ec2").create_vpc(CidrBlock="10.7.0.0/16", TagSpecifications=tags)["Vpc"]["VpcId"]
    # The schema cache needs a resource.
    return (
        moto.provider()
        + f'resource "aws_sqs_queue" "a" {{}}\nimport {{\n  to = aws_vpc.main\n  id = "{vpc}"\n}}\n'
    )


def resources(path):
    return [line for line in path.read_text().splitlines() if line and not line.startswith("#")]


@pytest.mark.slow
def test_a_failed_plan_still_generates_configuration(daemon, terraform, moto, clone, tmp_path):
    main = {"main.tf": vpc_import(moto)}
    bare = write_files(tmp_path / "bare", main)
    terraform.env |= moto.env
    terraform(bare, "init")
    terraform(bare, "plan", "-generate-config-out=vpc.tf", status=1)
    expected = resources(bare / "vpc.tf")
    assert any("10.7.0.0/16" in line for line in expected)

    daemon.server["schema_cache"] = True
    daemon.terraformrc(filesystem_mirror(PACKED))
    clone.commit({"app/main.tf": "", "other/main.tf": ""})
    declare(daemon, clone, "app", environment=moto.env, sensitive_environment={"TOKEN": SECRET})
    declare(daemon, clone, "other")
    daemon.workspace("by-cli", environment=moto.env)
    start(daemon, clone)
    write_files(clone.directory / "app", main)
    assert "one workspace" in plan(daemon, clone, "*", "--generate-config-out", "app/vpc.tf", status=1)
    output = plan(daemon, clone, "--generate-config-out", "app/vpc.tf", status=1)
    assert "Wrote 1 resource" in output
    assert "Secrets in it are masked" in output
    masked = [re.sub(r"\*{4,}", SECRET, line) for line in resources(clone.directory / "app/vpc.tf")]
    assert masked == expected
    assert SECRET not in (clone.directory / "app/vpc.tf").read_text()
    assert "already exists" in plan(daemon, clone, "--generate-config-out", "app/vpc.tf", status=None)
    (run,) = daemon.json("run", "list", "app")["runs"]
    assert "Using the schema cache for aws" in Run(daemon, run["id"]).expect("Plan Errored").log()

    terraform.terraformrc(filesystem_mirror(UNPACKED) + daemon.cli("login-config").stdout)
    terraform.env["NO_PROXY"] = "127.0.0.1"
    cloud = f'hostname = "{daemon.host}"\norganization = "acme"\nworkspaces {{ name = "by-cli" }}'
    desk = write_files(tmp_path / "desk", main | {"cloud.tf": f"terraform {{\ncloud {{\n{cloud}\n}}\n}}\n"})
    terraform(desk, "init")
    terraform(desk, "plan", "-generate-config-out=vpc.tf", status=1)
    assert resources(desk / "vpc.tf") == expected
