"""A workspace of five resources that are created in order, and that record their creation."""

import hashlib
import json
from pathlib import Path

from .daemon import Daemon, Run
from .util import wait_for

NAMES = ["r1", "r2", "r3", "r4", "r5"]
# It is in the state, but Signalbox does not know it, and so cannot mask it.
STATE_SECRET = hashlib.sha256(b"secret").hexdigest()
# A checkpoint must hold every resource that finished this many seconds ago.
CHECKPOINT_SECONDS = 10

RESOURCE = """
resource "terraform_data" "%s" {
  depends_on       = [%s]
  triggers_replace = sensitive([for _ in range(200) : sha256("secret")])
  provisioner "local-exec" { command = "%s" }
}
"""


class Chain:
    """The fourth resource waits until `release`."""

    def __init__(self, daemon: Daemon, name: str, scratch: Path, **settings: object) -> None:
        self.daemon, self.name, self.directory = daemon, name, scratch / name
        self.directory.mkdir()
        module, previous = "", ""
        for resource in NAMES:
            gate = (
                "echo $PPID >pid; mv pid waiting; until [ -e go ]; do sleep 0.1; done; "
                if resource == "r4"
                else ""
            )
            module += RESOURCE % (resource, previous, f"cd {self.directory}; {gate}echo {resource} >>ledger")
            previous = f"terraform_data.{resource}"
        daemon.workspace(name, {"main.tf": module}, **settings)

    def apply_three(self) -> Run:
        """Starts a run, and waits until its apply is in the fourth resource."""
        return self.daemon.queue(self.name).wait_until(
            "the fourth resource", (self.directory / "waiting").exists
        )

    def release(self) -> None:
        (self.directory / "go").touch()

    def finish_terraform(self) -> None:
        terraform = Path("/proc", (self.directory / "waiting").read_text().strip())
        self.release()
        wait_for("Terraform to exit", lambda: not terraform.exists())

    def created(self) -> list[str]:
        return (self.directory / "ledger").read_text().split()

    def stored(self) -> list[str]:
        """The complete resources in the workspace's current state."""
        state = json.loads(self.daemon.cli("state", "pull", self.name, status=None).stdout or "{}")
        return [
            resource["name"]
            for resource in state.get("resources", [])
            if any(instance.get("status") != "tainted" for instance in resource["instances"])
        ]

    def recover_from_lost_agent(self, run: Run) -> None:
        """Follows the documented steps for an agent that was lost in the fourth resource, and checks each."""
        run.act("cancel")
        wait_for("force-cancel to be allowed", lambda: run.attributes()["actions"]["is-force-cancelable"])
        self.daemon.api(f"runs/{run.id}/actions/force-cancel", {})
        error = run.finished()["error"]
        assert self.stored() == NAMES[:3], self.stored()
        assert "terraform_data.r4" in error, error
        assert self.daemon.is_locked(self.name)
        self.daemon.cli("workspace", "unlock", self.name)
        self.release()
        rest = self.daemon.queue(self.name).expect_held()
        changes = rest.plan_json()["resource_changes"]
        assert [change["name"] for change in changes if change["change"]["actions"] != ["no-op"]] == NAMES[3:]
        rest.confirm().expect("Applied")
        assert self.created() == self.stored() == NAMES
