"""Configurations and helpers that the storage and failover tests share."""

from urllib.error import HTTPError

SIMPLE = {
    "main.tf": """
    variable "text" { default = "first-value-in-the-state" }
    resource "terraform_data" "this" { input = var.text }
    output "text" { value = terraform_data.this.output }
    """
}
FIRST = {"text": "first-value-in-the-state"}


def gated(scratch):
    """Its apply adds a line to `started`, and waits for the file `go`."""
    command = f"cd {scratch}; echo apply >>started; until [ -e go ]; do sleep 0.05; done; echo last line"
    resource = (
        f'resource "terraform_data" "this" {{\nprovisioner "local-exec" {{ command = "{command}" }}\n}}\n'
    )
    return {"main.tf": resource + 'output "done" { value = true }\n'}


def status_of(daemon, *arguments):
    try:
        daemon.api(*arguments)
    except HTTPError as error:
        return error.code
    return 200
