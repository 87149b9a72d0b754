"""A configuration whose resource records its own applies, for the chaos tests."""

import os

FAULTS = int(os.environ.get("SIGNALBOX_CHAOS_FAULTS") or 26)
SEED = int(os.environ.get("SIGNALBOX_CHAOS_SEED") or 1)

MODULE = """
variable "ledger" {}
variable "round" {}
resource "terraform_data" "this" {
  triggers_replace = var.round
  input            = "${var.round} ${var.ledger}"
  provisioner "local-exec" { command = "echo create ${var.round} >>${var.ledger}" }
  provisioner "local-exec" {
    when    = destroy
    command = "echo destroy ${split(" ", self.input)[0]} >>${split(" ", self.input)[1]}"
  }
}
output "round" { value = terraform_data.this.triggers_replace }
"""


def expected_ledger(rounds):
    """Each round destroys what the last one created, so a lost state or a repeated apply shows."""
    return [f"{action} {number}" for number in rounds for action in ("create", "destroy")][:-1]
