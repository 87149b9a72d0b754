"""Raises the kinds of flag that everyday work has not raised."""

import json
import shutil

from harness.workflow import nth_run

from .story import DATABASE, Story, confirm, provisioned, root

# The workspace that is left with each kind, by its stored name.
FLAGGED = {
    "stopped": "stopped",
    "withdrawn": "withdrawn",
    "withdrawn-variant": "paused",
    "change-stopped": "change-stopped",
    "undone": "undone",
    "older-code": "older-code",
    "undecided": "undecided",
    "variables": "hotfixed",
    "routine-variables": "deployed",
    "upload": "uploaded",
    "partial-destroy": "half-destroyed",
    "destroyed": "destroyed",
    "destroy-stopped": "spared",
    "state-pushed": "state-pushed",
    "state-replaced": "rolled-back",
    "state-edited": "repaired",
    "repair-stopped": "unrepaired",
    "incomplete-apply": "killed",
    "partial-change": "half-moved",
    "restored": "restored",
}


def assert_stored(story: Story) -> None:
    rows = story.sql("SELECT f.kind, w.name FROM flags f JOIN workspaces w ON w.id = f.workspace")
    stored = {tuple(row.split("|")) for row in rows.splitlines()}
    missing = set(FLAGGED.items()) - stored
    assert not missing, f"{missing} are not among {stored}"


def restore(story: Story) -> None:
    daemon = story.daemon
    story.repository.clone.push({"restored/main.tf": root("small")})
    story.configure("ada", "bob", "sam")
    story.declare("restored")
    daemon.start()
    story.sync()
    story.apply("restored")
    backup = daemon.directory / "first.tar.gz"
    daemon.admin("backup", backup)
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    if story.postgres:
        daemon.server["database_url"] = story.postgres.database()
    daemon.admin("restore", backup)
    daemon.start()
    daemon.cli("token", "resume", "--yes")


def stops(story: Story) -> None:
    daemon = story.daemon
    story.declare("withdrawn")
    story.declare("change-stopped")
    story.declare("undecided", auto_apply=True)
    story.introduce(dict.fromkeys(("withdrawn", "change-stopped", "undecided"), root("small")))
    story.apply("change-stopped", "undecided")

    daemon.run("withdrawn").expect("Needs Confirmation").act("discard").ends("Discarded")

    story.push("change-stopped", root("large")).expect("Needs Confirmation")
    change = daemon.latest()
    successor = story.push("change-stopped", root("large", DATABASE)).expect("Needs Confirmation")
    daemon.cli("change", "discard", change, "--yes")
    story.leave("rejected", successor.waits_for("rejected-commit"))

    story.push("undecided", "# Nothing\n").waits_for("destroys-everything")
    story.leave("undecided", story.push("undecided", DATABASE).waits_for("undecided-plan"))


def other_code(story: Story) -> None:
    daemon = story.daemon
    story.add("older-code", "deployed", "half-moved", more=DATABASE)

    first = daemon.api(f"runs/{nth_run(daemon, 'older-code', 1).id}")["data"]
    confirm(story.push("older-code", root("large", DATABASE)))
    confirm(story.queue("older-code", first["relationships"]["configuration-version"]["data"]["id"]))

    for size in ("v1", "v2"):
        story.start_as("ada", "deployed", "--auto-apply", "--var", f"size={size}").ends("Applied")

    # A workspace accepts such an upload only before it has a source.
    story.declare("uploaded", "")
    daemon.reload()
    upload = story.upload("uploaded", {"uploaded/main.tf": root("large")})
    story.declare("uploaded")
    story.introduce({"uploaded": root("small")})
    confirm(story.queue("uploaded", upload))

    story.declare("half-moved", working_directory="moved")
    story.introduce({"moved": root("large", DATABASE)})
    confirm(daemon.run("half-moved", "--target", "terraform_data.server").waits_for("source-changed"))


def destroys(story: Story) -> None:
    daemon = story.daemon
    story.add("half-destroyed", "destroyed", "spared", more=DATABASE)
    confirm(daemon.run("half-destroyed", "--destroy", "--target", "terraform_data.db"))
    confirm(daemon.run("destroyed", "--destroy"))
    daemon.cli("freeze", "start", "spared", "--reason", "Audit")
    story.start_as("ada", "spared", "--destroy", "--auto-apply").waits_for("frozen").act("discard")
    daemon.cli("freeze", "end")


def states(story: Story) -> None:
    daemon = story.daemon
    story.add("state-pushed", "unrepaired", "killed")

    state = json.loads(daemon.cli("state", "pull", "state-pushed").stdout)
    state["serial"] += 1
    file = daemon.directory / "pushed.tfstate"
    file.write_text(json.dumps(state))
    daemon.cli("state", "push", "state-pushed", file)

    daemon.cli("state", "mv", "unrepaired", "terraform_data.typo", "terraform_data.host", "--yes", status=1)

    # The provisioner's parent is the run's Terraform.
    killed = story.push("killed", root("small", provisioned("kill -KILL $PPID")))
    story.runs["killed"] = killed.expect("Needs Confirmation").confirm().ends("Apply Errored").id
