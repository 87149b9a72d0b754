"""A Terragrunt repository: `app` depends on `network`, and `dns` has no source."""

import json
from pathlib import Path

from .tools import Engine
from .util import execute

INCLUDE = 'include "root" { path = find_in_parent_folders("root.hcl") }\n'
MOCKED = """
dependency "network" {
  config_path  = "../network"
  mock_outputs = { id = "mock-id" }

  mock_outputs_allowed_terraform_commands = ["init", "plan", "show"]
}
"""
NETWORK = f"""{INCLUDE}
terraform {{
  source = "../../modules//network"
}}
inputs = {{ zone = "a" }}
"""
APP = f"""{INCLUDE}{MOCKED}
terraform {{
  source = "${{get_repo_root()}}/modules//app"
  extra_arguments "sizes" {{
    commands           = get_terraform_commands_that_need_vars()
    optional_var_files = ["${{get_terragrunt_dir()}}/../app.tfvars"]
  }}
}}
inputs = {{ network = dependency.network.outputs.id }}
"""


def repository(backend: str, config: dict[str, object]) -> dict[str, str]:
    """The files. `KEY` in the backend's `config` stands for the unit's state key."""
    arguments = json.dumps(config).replace("KEY", "${path_relative_to_include()}/terraform.tfstate")
    return {
        ".gitignore": ".terragrunt-cache\n",
        "live/root.hcl": f"""
            remote_state {{
              backend  = "{backend}"
              generate = {{ path = "backend.tf", if_exists = "overwrite" }}
              config   = {arguments}
            }}
            inputs = read_terragrunt_config(find_in_parent_folders("env.hcl")).locals
        """,
        "live/env.hcl": 'locals { stage = "prod" }\n',
        "live/app.tfvars": "replicas = 2\n",
        "live/app/terragrunt.hcl": APP,
        "live/network/terragrunt.hcl": NETWORK,
        "live/dns/terragrunt.hcl": INCLUDE,
        "live/dns/main.tf": 'resource "terraform_data" "zone" {}\n',
        "modules/label/main.tf": 'variable "parts" {}\noutput "text" { value = join("-", var.parts) }\n',
        "modules/network/main.tf": """
            variable "stage" {}
            variable "zone" {}
            module "label" {
              source = "../label"
              parts  = ["net", var.stage, var.zone]
            }
            resource "terraform_data" "network" { input = module.label.text }
            output "id" { value = terraform_data.network.output }
        """,
        "modules/app/main.tf": """
            variable "network" {}
            variable "replicas" { default = 1 }
            resource "terraform_data" "app" { input = { network = var.network, replicas = var.replicas } }
            output "app" { value = terraform_data.app.output }
        """,
    }


def terragrunt(engine: Engine, directory: Path, *arguments: str) -> None:
    """Runs Terragrunt by hand, and checks that it succeeds."""
    env = engine.env | {"TG_TF_PATH": str(engine.path), "TG_NON_INTERACTIVE": "true"}
    execute("terragrunt", *arguments, cwd=directory, env=env)
