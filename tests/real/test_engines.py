"""A short cycle on each supported engine, both inside the daemon and as its client."""

import pytest

from harness.util import write_files

MAIN = """
variable "prefix" { default = "blue" }

resource "random_pet" "name" { prefix = var.prefix }

resource "null_resource" "deployment" {
  triggers = { name = random_pet.name.id }
}

output "name" { value = random_pet.name.id }
"""
RESOURCES = ["null_resource.deployment", "random_pet.name"]


@pytest.mark.core
def test_as_engine(daemon, engine, registry):
    registry.connect(daemon)
    source = daemon.workspace("app", {"main.tf": MAIN}, terraform=engine.path)
    daemon.start()

    daemon.run("app").expect("Needs Confirmation").confirm().expect("Applied")
    assert daemon.outputs("app")["name"].startswith("blue-")
    version = engine.json(source, "version", "-json")["terraform_version"]
    assert daemon.json("state", "pull", "app")["terraform_version"] == version
    daemon.run("app").expect("No Changes")

    daemon.apply("app", "--var", "prefix=green")
    assert daemon.outputs("app")["name"].startswith("green-")

    daemon.apply("app", "--destroy")
    assert daemon.json("state", "pull", "app")["resources"] == []
    assert not daemon.is_locked("app")
    assert registry.downloads == {"null": 1, "random": 1}


def test_as_client(daemon, engine, registry, tmp_path):
    """`init` creates the workspace, whose runs must then use the client's engine and version."""
    registry.connect(daemon)
    daemon.env["PATH"] = f"{engine.path.parent}:{daemon.env['PATH']}"
    daemon.start()
    registry.connect(engine, terraformrc=registry.as_public_registry() + daemon.cli("login-config").stdout)
    cloud = f"""
    terraform {{
      cloud {{
        hostname     = "{daemon.host}"
        organization = "acme"
        workspaces {{ name = "app" }}
      }}
    }}
    """
    checkout = write_files(tmp_path / "checkout", {"main.tf": MAIN, "cloud.tf": cloud})

    engine(checkout, "init")
    assert "random_pet.name" in engine(checkout, "plan", "-detailed-exitcode", status=2).stdout
    engine(checkout, "apply", stdin="yes\n")
    assert engine.outputs(checkout) == daemon.outputs("app")
    assert engine(checkout, "state", "list").stdout.split() == RESOURCES
    version = engine.json(checkout, "version", "-json")["terraform_version"]
    assert daemon.json("state", "pull", "app")["terraform_version"] == version

    engine(checkout, "destroy", "-auto-approve")
    assert daemon.json("state", "pull", "app")["resources"] == []
    states = [run["state"] for run in daemon.json("run", "list", "app")["runs"]]
    assert states == ["Applied", "Applied", "Planned and Finished"]
