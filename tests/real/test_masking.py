"""A provider's sensitive attributes are hidden, also if the engine that wrote the state did not mark them."""

import json

import pytest

from harness.tools import ENGINES, UNPACKED, filesystem_mirror

MAIN = """
resource "random_password" "db" {
  length  = 24
  special = false
}
resource "terraform_data" "copy" {
  input = "db://app:${nonsensitive(random_password.db.result)}@host"
  provisioner "local-exec" { command = "echo ${self.input}" }
}
output "password" {
  value     = random_password.db.result
  sensitive = true
}
"""


def shown(daemon, workspace):
    commands = [("show", workspace, "random_password.db"), ("show", workspace, "terraform_data.copy")]
    return "".join(daemon.cli("state", *command).stdout for command in [*commands, ("diff", workspace)])


@pytest.mark.parametrize("engine_name", ["terraform-1.5", "terraform-1.11", "tofu"])
def test_state_never_shows_a_generated_password(daemon, tmp_path, engine_name):
    daemon.terraformrc(filesystem_mirror(UNPACKED))
    for name in ("app", "imported"):
        daemon.workspace(name, {"main.tf": MAIN}, terraform=ENGINES[engine_name])
    daemon.start()
    applied = daemon.apply("app")
    state = tmp_path / "app.tfstate"
    state.write_text(daemon.cli("state", "pull", "app").stdout)
    password = json.loads(state.read_text())["outputs"]["password"]["value"]

    daemon.cli("state", "push", "imported", state)
    before_plan = shown(daemon, "imported")
    daemon.run("imported").expect("No Changes")

    assert password not in before_plan + applied.log()
    assert ("after the workspace's next plan" in before_plan) == (engine_name == "terraform-1.5")
    for text in (shown(daemon, "app"), shown(daemon, "imported")):
        assert password not in text
        assert "$2a$" not in text
        assert "length = 24" in text
        assert "db://app:(sensitive value)@host" in text
