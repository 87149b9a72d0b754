"""`signalbox init` on repositories that bare Terraform has applied."""

import shlex

from harness import guides
from harness.git import Clone
from harness.util import execute, write_files

GUIDE = "getting-started/migrating-from-atlantis.md"
MAIN = """
variable "size" {}
variable "owner" {}
resource "random_pet" "db" { prefix = "${var.owner}-${terraform.workspace}-${var.size}" }
"""


def test_cli_workspaces_are_adopted_without_changes(daemon, terraform, tmp_path):
    files = {
        "main.tf": MAIN,
        "vars/common.tfvars": 'owner = "ops"\nsize = 0',
        "vars/dev.tfvars": "size = 1",
        "vars/prod.tfvars": "size = 3",
        "vars/example.tfvars": "size = 9",
        "examples/basic/main.tf": "",
    }
    root = write_files(tmp_path / "our infra", files)
    terraform(root, "init")
    for name in ("dev", "prod"):
        terraform(root, "workspace", "new", name)
        var_files = ("-var-file=vars/common.tfvars", f"-var-file=vars/{name}.tfvars")
        terraform(root, "apply", "-auto-approve", *var_files)

    options = ("--output", daemon.config, "--data-dir", daemon.data_dir, "--listen", daemon.host)
    proposed = daemon.json("init", root, *options)
    assert proposed["workspaces"] == ["our-infra-dev", "our-infra-prod"]
    assert [note["path"] for note in proposed["left_out"]] == ["examples/basic", "vars/example.tfvars"]
    assert proposed["to_check"] == []

    daemon.serve()
    # Without a token of its own, the command line uses the one that `init` saved.
    daemon.token = ""
    daemon.token = daemon.json("login-config")["token"]
    for command in proposed["next"]:
        if command.startswith("signalbox state push"):
            daemon.cli(*shlex.split(command)[1:])
    for name in proposed["workspaces"]:
        daemon.run(name).expect("No Changes")


APP = """terraform {
  backend "local" {}
}
variable "size" { default = 0 }
variable "replicas" { default = 0 }
resource "terraform_data" "app" { input = "${terraform.workspace}-${var.size}-${var.replicas}" }
"""


def test_atlantis_guide(daemon, terraform, tmp_path):
    origin = tmp_path / "infra.git"
    execute("git", "init", "--quiet", "--bare", "--initial-branch=main", origin)
    clone = Clone(tmp_path / "infra", origin)
    clone.git("remote", "add", "origin", origin)
    states = write_files(tmp_path / "states", {})
    clone.push(
        {
            "atlantis.yaml": guides.blocks(GUIDE, "yaml")[0],
            "network/main.tf": APP.replace("{}", f'{{ path = "{states}/network" }}'),
            "app/main.tf": APP,
            "app/prod.tfvars": "size = 2\n",
            "app/prod.tfbackend": f'path = "{states}/app"\nworkspace_dir = "{states}/workspaces"\n',
        }
    )
    network, app = clone.directory / "network", clone.directory / "app"
    terraform(network, "init")
    terraform(network, "apply", "-auto-approve")
    terraform(app, "init", "-backend-config=prod.tfbackend")
    terraform(app, "workspace", "new", "prod")
    terraform(app, "apply", "-auto-approve", "-var-file=prod.tfvars", "-var=replicas=3")
    clone.git("clean", "-dfx")

    # The directory stands in for a bucket.
    guides.follow(GUIDE, daemon, clone.directory, f'writable_paths = ["{states}"]')
    expected = guides.blocks(GUIDE, "hcl")[0].replace("https://git.example.com/acme", str(tmp_path))
    assert daemon.config.read_text().endswith(expected)


def test_forge_connection_needs_its_token(daemon, tmp_path):
    clone = Clone(tmp_path / "infra", "https://user:hunter2@github.com/acme/infra.git")
    clone.git("remote", "add", "origin", clone.url)
    clone.commit({"main.tf": MAIN})
    for token in ("", "hunter2"):
        config = tmp_path / f"{bool(token)}.hcl"
        options = ("--git-workflow", "--output", config)
        result = execute(
            "signalbox", "init", clone.directory, *options, env=daemon.env | {"GITHUB_TOKEN": token}
        )
        text = config.read_text()
        assert "hunter2" not in text + result.stdout + result.stderr
        assert (
            ('env("GITHUB_TOKEN")' in text)
            == ('  comment = "values"' in text.replace("#   comment", ""))
            == bool(token)
        )
