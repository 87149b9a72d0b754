"""Terragrunt units, with the real program."""

import json
import os
from contextlib import closing

import pytest

from harness import guides
from harness.agent import Machine
from harness.aws import REGION, STATE_BUCKET
from harness.daemon import Run
from harness.git import Clone
from harness.terragrunt import APP, INCLUDE, MOCKED, NETWORK, repository, terragrunt
from harness.tools import ENGINES, PACKED, filesystem_mirror
from harness.util import execute, write_files
from harness.workflow import run_of, runs

slow = pytest.mark.slow
ALL_ENGINES = ["tofu", *(pytest.param(name, marks=slow) for name in ENGINES if name != "tofu")]


@pytest.fixture
def root(tmp_path, scratch):
    return write_files(tmp_path / "infra", repository("local", {"path": f"{scratch}/KEY"}))


def start(daemon, root, **settings):
    for name in ("network", "app"):
        daemon.workspace(name, root, working_directory=f"live/{name}", terragrunt=True, **settings)
    daemon.start()


def error(daemon, workspace, *options):
    return daemon.run(workspace, "--auto-apply", *options).expect("Plan Errored").show()["error"]


def test_migration_guide_and_ordered_applies(daemon, terraform, moto, tmp_path):
    backend = {"bucket": STATE_BUCKET, "key": "KEY", "region": REGION, "endpoints": {"sts": moto.url}}
    backend |= dict.fromkeys(("skip_metadata_api_check", "use_path_style", "use_lockfile"), True)
    origin = tmp_path / "acme.git"
    execute("git", "init", "--bare", "--initial-branch=main", origin)
    clone = Clone(tmp_path / "acme", origin)
    clone.git("remote", "add", "origin", origin)
    clone.push(repository("s3", backend) | {".terraform-version": "1.11.2\n"})
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        for account in (terraform, daemon, machine):
            account.env |= moto.env | {"NO_PROXY": "127.0.0.1"}
        terragrunt(terraform, clone.directory / "live", "run", "--all", "apply")

        page = "guides/terragrunt.md"
        guides.follow(page, daemon, clone.directory, 'pass_env = ["AWS_*"]')
        (clone.directory / "signalbox.hcl").unlink()
        for name in ("live-app", "live-dns", "live-network"):
            assert [run["has-changes"] for run in runs(daemon, name)] == [False]
            assert "No changes." in daemon.cli("logs", runs(daemon, name)[0]["id"]).stdout

        generated = daemon.config.read_text() + daemon.extra_config
        for zone, pool in (("local", ""), ("remote", 'agent_pool = "private"')):
            daemon.stop()
            defaults = f"workspace_defaults {{\nauto_apply = true\n{pool}\n}}\n"
            daemon.config.write_text(generated + defaults)
            daemon.serve()
            if pool:
                machine.start("agent", "--pass-env=AWS_*")
            daemon.cli("vcs", "sync")
            network = NETWORK.replace('"a"', f'"{zone}"')
            sha = clone.push({"live/network/terragrunt.hcl": network, "live/app.tfvars": f"# {zone}\n"})
            daemon.cli("vcs", "sync")
            run_of(daemon, "live-network", sha).expect("Applied")
            assert ("Agent: agent" in run_of(daemon, "live-app", sha).expect("Applied").log()) == bool(pool)
            assert daemon.outputs("live-app")["app"] == {"network": f"net-prod-{zone}", "replicas": 1}
    assert [len(runs(daemon, name)) for name in ("live-app", "live-dns")] == [3, 1]
    terragrunt(terraform, clone.directory / "live", "run", "--all", "--", "plan", "-detailed-exitcode")


def test_mocks_are_never_applied(daemon, root):
    start(daemon, root)
    assert "needs mock outputs (network.id)" in error(daemon, "app")
    log = daemon.run("app", "--plan-only").expect("Planned and Finished").log()
    assert "mock-id" in log
    assert "may contain mock outputs (network.id)" in log
    daemon.apply("network")

    merged = MOCKED.replace("{ id =", '{ new = "mock", id =').replace(
        "config_path", 'mock_outputs_merge_strategy_with_state = "shallow"\nconfig_path'
    )
    skipped = MOCKED.replace("config_path", "skip_outputs = true\nconfig_path")
    unrendered = 'locals { shared = read_terragrunt_config("shared.hcl") }\n'
    write_files(root, {"live/app/shared.hcl": merged})

    def use(blocks, value):
        unit = APP.replace(MOCKED, blocks).replace("dependency.network.outputs.id", value)
        write_files(root, {"live/app/terragrunt.hcl": unit})

    for blocks, value, names in [
        (merged, 'try(dependency.network.outputs.new, "fallback")', " (network.new)"),
        (skipped, "dependency.network.outputs.id", " (network.id)"),
        (unrendered, "local.shared.dependency.network.outputs.new", ""),
    ]:
        use(blocks, value)
        message = error(daemon, "app")
        assert f"needs mock outputs{names}," in message
        assert ("`skip_outputs`" in message) == (blocks == skipped)
    generated = """generate "once" {
      path      = "once.tf"
      if_exists = "skip"
      contents  = "output once { value = ${jsonencode(try(dependency.network.outputs.new, "real"))} }"
    }"""
    use(merged + generated, "dependency.network.outputs.id")
    run = daemon.apply("app")
    assert daemon.outputs("app") == {"app": {"network": "net-prod-a", "replicas": 2}, "once": "real"}
    # The recorded configuration has the unit's optional variable file.
    Run(daemon, daemon.json("run", "retry", run.id)["id"]).expect("No Changes")


def test_unsupported_settings_are_refused_by_name(daemon, root, scratch):
    def extra(command, setting):
        block = f'extra_arguments "x" {{\ncommands = ["{command}"]\n{setting}\n}}'
        return NETWORK.replace("terraform {", f"terraform {{\n{block}")

    start(daemon, root)
    parent = (root / "live/root.hcl").read_text()
    for unit, expected in [
        (extra("plan", 'arguments = ["-destroy"]'), "-destroy for `plan`"),
        (extra("apply", 'env_vars = { TF_WORKSPACE = "other" }'), "TF_WORKSPACE"),
        (NETWORK + 'errors {\nignore "all" { ignorable_errors = [".*"] }\n}', "`ignore`"),
        (NETWORK + "skip = true", "rejects `skip`"),
        (NETWORK + 'engine { source = "/engine" }', "`engine`"),
        (NETWORK + "locals { name = basename(get_repo_root()) }", "another name than the repository"),
        (NETWORK + "locals {", "Terragrunt failed"),
        (NETWORK.replace(INCLUDE, ""), "no external backend"),
    ]:
        write_files(root, {"live/network/terragrunt.hcl": unit})
        assert expected in error(daemon, "network")
    write_files(root, {"live/network/terragrunt.hcl": NETWORK + "prevent_destroy = true"})
    assert "`prevent_destroy`" in error(daemon, "network", "--destroy")
    write_files(root, {"live/root.hcl": parent.replace(str(scratch), "${get_parent_terragrunt_dir()}")})
    assert "temporary directory" in error(daemon, "network")
    assert not any(scratch.iterdir())


def test_units_never_run_as_plain_roots(daemon, root, tmp_path):
    (tmp_path / "engine").symlink_to(execute("which", "terragrunt").stdout.strip())
    (root / ".git").mkdir()
    daemon.workspace("in-place", root, working_directory="live/dns")
    daemon.workspace("sourced", root, working_directory="live/network")
    daemon.workspace("wrapped", {"main.tf": ""}, terraform=tmp_path / "engine")
    daemon.workspace("partial", root / "live", working_directory="dns", terragrunt=True)
    daemon.start()
    for name in ("in-place", "sourced", "wrapped"):
        assert "`terragrunt = true`" in error(daemon, name)
    assert "subdirectory of the repository" in error(daemon, "partial")
    daemon.workspace("wrapped", {"main.tf": ""}, terraform="terragrunt")
    assert "Terragrunt cannot be the engine" in daemon.admin("serve", status=2).stderr


@pytest.mark.parametrize("engine", ALL_ENGINES, indirect=True)
def test_inputs_and_options_match_terragrunt(daemon, engine, root, scratch, tmp_path):
    unit = r"""
        remote_state {
          backend = "local"
          config  = { path = "SCRATCH/it's a state" }
        }
        download_dir = "SCRATCH/downloads"
        terraform {
          before_hook "generate" {
            commands = ["plan"]
            execute  = ["sh", "-c", "echo 'hooked = true' > hook.auto.tfvars"]
          }
          extra_arguments "both" {
            commands           = ["plan", "apply"]
            arguments          = ["-var", "text=it's \"$HOME\" `x` \\n\n;é", "-lock-timeout=1m"]
            required_var_files = ["${get_repo_root()}/live/app.tfvars"]
          }
          extra_arguments "apply" {
            commands  = ["apply"]
            arguments = ["-auto-approve"]
            env_vars  = { ROLE = "writer" }
          }
        }
        dependency "network" { config_path = "../network" }
        inputs = { nothing = null, network = dependency.network.outputs.id }
    """
    module = """
        terraform {
          backend "local" {}
        }
        variable "text" {}
        variable "hooked" {}
        variable "network" {}
        variable "replicas" {}
        variable "nothing" { default = "something" }
        resource "random_pet" "all" {
          keepers = { all = jsonencode([var.text, var.hooked, var.network, var.replicas, var.nothing]) }
          provisioner "local-exec" { command = "test $ROLE = writer" }
        }
    """
    # Without `remote_state`, Terragrunt reads the dependency's outputs in its module.
    backend = json.dumps(f'terraform {{\nbackend "local" {{ path = "{scratch}/network" }}\n}}')
    generate = f'generate "b" {{\npath = "b.tf"\nif_exists = "overwrite"\ncontents = {backend}\n}}'
    files = {
        "live/app/terragrunt.hcl": unit.replace("SCRATCH", str(scratch)),
        "live/app/main.tf": module,
        "live/network/terragrunt.hcl": generate,
        "live/network/main.tf": 'resource "random_pet" "n" {}\noutput "id" { value = random_pet.n.id }',
    }
    execute("git", "init", write_files(root, files))
    terragrunt(engine, root / "live/network", "apply", "-auto-approve")
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        start(daemon, root, terraform=engine.path, agent_pool="private")
        machine.replace("first")
        run = daemon.run("app").expect("Needs Confirmation")
        machine.replace("second")
        assert "no effect: -auto-approve, download_dir" in run.confirm().expect("Applied").log()
    terragrunt(engine, root / "live/app", "plan", "-detailed-exitcode")


@pytest.mark.usefixtures("each_isolation")
def test_workspace_settings_secrets_and_isolation(daemon, root):
    daemon.terraformrc(filesystem_mirror(PACKED))
    probe = f'run_cmd("sh", "-c", "grep -s token {daemon.config} || echo hidden $PASSWORD")'
    files = {
        "live/network/terragrunt.hcl": NETWORK + f"locals {{ probe = {probe} }}",
        "live/override.tfvars": 'zone = "b"',
        "modules/network/key.tf": """
            variable "key" { sensitive = true }
            resource "random_pet" "leak" { keepers = { key = nonsensitive(var.key) } }
            output "key" {
              value     = var.key
              sensitive = true
            }
        """,
        "live/app/terragrunt.hcl": APP.replace("outputs.id", "outputs.key"),
    }
    hooks = 'hook "first" {\nwhen = "before_init"\ncommand = "test -f ../root.hcl"\n}\n'
    hooks += 'hook "last" {\nwhen = "after_apply"\ncommand = "ls backend.tf; echo in $TF_VAR_stage"\n}\n'
    settings = {"var_files": ["../override.tfvars"], "sensitive_environment": {"PASSWORD": "open-sesame"}}
    start(daemon, write_files(root, files), blocks=hooks, **settings)
    run = daemon.run("network", "--var", "key=of-the-run").expect("Needs Confirmation")
    assert (
        "net-prod-b"
        in daemon.run("network", "--plan-only", "--var", "key=other").expect("Planned and Finished").log()
    )
    daemon.kill()
    daemon.serve()
    log = run.confirm().expect("Applied").log()
    assert "hidden *" in log
    assert "in prod" in log
    assert "open-sesame" not in log
    assert "of-the-run" not in log
    assert daemon.outputs("network")["id"] == "net-prod-b"
    assert any(daemon.data_dir.glob("providers/**/terraform-provider-random*"))
    assert 'network  = "**********"' in daemon.run("app").expect("Needs Confirmation").log()


def test_cancel_reaches_the_engine_directly(daemon, root, scratch):
    os.mkfifo(scratch / "never")
    wait = f"touch {scratch}/started; cat {scratch}/never"
    stuck = f"""resource "terraform_data" "stuck" {{
      depends_on = [terraform_data.network]
      provisioner "local-exec" {{ command = "{wait}" }}
    }}"""
    files = {
        "modules/network/stuck.tf": stuck,
        "live/app/terragrunt.hcl": APP + f'locals {{ stuck = run_cmd("sh", "-c", "{wait}") }}',
    }
    # A cancel that needs a kill would time the test out.
    daemon.server["cancel_grace"] = "1h"
    start(daemon, write_files(root, files))
    for name, is_preparing in (("app", True), ("network", False)):
        run = daemon.run(name, "--auto-apply").wait_until("it hangs", (scratch / "started").exists)
        assert ("terragrunt" in execute("ps", "-eo", "comm").stdout) == is_preparing
        run.act("cancel").expect("Canceled")
        (scratch / "started").unlink()
    assert "Interrupt received" in run.log()
    assert not daemon.is_locked("network")
    assert "net-prod-a" in (scratch / "network/terraform.tfstate").read_text()
