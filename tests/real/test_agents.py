"""Real providers and backends on agents."""

import hashlib
import zipfile
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.aws import STATE_BUCKET
from harness.tools import ENGINES, PACKED, UNPACKED, filesystem_mirror

PACKAGE = """
variable "copy" {}
module "name" { source = "./name" }
data "archive_file" "code" {
  type        = "zip"
  source_dir  = "${path.module}/code"
  output_path = "${abspath(path.module)}/build/code.zip"
}
resource "terraform_data" "upload" {
  input = { hash = data.archive_file.code.output_sha256, path = abspath(path.module), name = module.name.id }
  provisioner "local-exec" { command = "cp ${data.archive_file.code.output_path} ${var.copy}" }
}
output "hash" { value = terraform_data.upload.output.hash }
"""
NAME = 'resource "random_pet" "this" {}\noutput "id" { value = random_pet.this.id }\n'


@pytest.fixture
def machine(tmp_path, daemon):
    # The daemon cannot install any provider.
    daemon.terraformrc(filesystem_mirror(tmp_path))
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        machine.terraformrc(filesystem_mirror(PACKED))
        yield machine


@pytest.mark.parametrize(
    ("engine_name", "cache_size"),
    [("terraform-1.11", "10"), ("terraform-1.5", "0"), pytest.param("tofu", "10", marks=pytest.mark.slow)],
)
def test_one_agent_plans_and_another_applies(daemon, machine, scratch, engine_name, cache_size):
    daemon.workspace(
        "app",
        {"main.tf": PACKAGE, "name/main.tf": NAME, "code/handler.py": "print(1)\n"},
        agent_pool="private",
        terraform=ENGINES[engine_name],
        variables={"copy": scratch / "code.zip"},
    )
    daemon.start()
    machine.replace("first", "--provider-cache-size", cache_size)
    run = daemon.run("app").expect("Needs Confirmation")
    machine.replace("second", "--provider-cache-size", cache_size)
    log = run.confirm().expect("Applied").log()
    assert log.index("Agent: first") < log.index("Agent: second")
    assert zipfile.ZipFile(scratch / "code.zip").read("handler.py") == b"print(1)\n"
    assert daemon.outputs("app")["hash"] == hashlib.sha256((scratch / "code.zip").read_bytes()).hexdigest()
    assert any(machine.data_dir.glob("providers/**/terraform-provider-random*")) == (cache_size != "0")
    machine.replace("third", "--provider-cache-size", cache_size)
    daemon.run("app").expect("No Changes")


def test_agents_use_a_locked_provider_in_an_unpacked_mirror(daemon, machine, terraform):
    terraform(daemon.workspace("app", {"main.tf": NAME}, agent_pool="private"), "init")
    machine.terraformrc(filesystem_mirror(UNPACKED))
    daemon.start()
    machine.replace("first")
    run = daemon.run("app").expect("Needs Confirmation")
    machine.replace("second")
    assert f"in {UNPACKED}/" in run.confirm().expect("Applied").log()


def test_an_external_backend_belongs_to_one_workspace(daemon, machine, moto):
    files = {"main.tf": moto.backend(bucket=STATE_BUCKET, key="app.tfstate") + NAME}
    for name in ("app", "copy"):
        daemon.workspace(name, files, agent_pool="private", terraform_workspace="prod", environment=moto.env)
    daemon.start()
    machine.replace("first")
    run = daemon.run("app").expect("Needs Confirmation")
    machine.replace("second")
    assert run.confirm().expect("Applied").show()["error"] is None
    assert daemon.outputs("app")["id"]
    assert "belongs to another workspace (app)" in daemon.run("copy").expect("Plan Errored").show()["error"]
