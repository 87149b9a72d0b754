"""Starts a pause in each way that everyday work has not, and leaves a plan for each other case."""

import json
import shutil

from harness.workflow import nth_run

from .story import DATABASE, Story, confirm, provisioned, root

# The scope of a reason that each workspace is left with.
PAUSED = {
    **dict.fromkeys(("stopped", "undone", "older-code", "rolled-back", "reached"), "downstream"),
    **dict.fromkeys(("paused", "destroyed", "hotfixed", "uploaded"), "others"),
    **dict.fromkeys(
        ("requested", "state-pushed", "repaired", "restored", "killed", "half-moved"), "workspace"
    ),
}


def assert_stored(story: Story) -> None:
    rows = story.sql("SELECT w.name, r.scope FROM pause_reasons r JOIN workspaces w ON w.id = r.workspace")
    stored = {tuple(row.split("|")) for row in rows.splitlines()}
    missing = set(PAUSED.items()) - stored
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


def by_people(story: Story) -> None:
    """The stop in `stopped` reaches a plan downstream. `resumed` has ended its copy, and its plan waits."""
    daemon = story.daemon
    story.add("requested")
    daemon.cli("workspace", "pause", "requested", "--reason", "Audit")

    names = ("reached", "resumed")
    for name in names:
        story.declare(name, depends_on=["stopped"])
    story.introduce(dict.fromkeys(names, root("small")))
    for name in names:
        story.leave(name, daemon.run(name, "--auto-apply").waits_for("auto-apply-paused"))
    daemon.cli("workspace", "resume", "resumed")


def unseen(story: Story) -> None:
    story.declare("shrunk", auto_apply=True)
    story.declare("unused-value", auto_apply=True, variables={"size": "large"})
    story.introduce(dict.fromkeys(("shrunk", "unused-value"), root("small", DATABASE)))
    story.apply("shrunk", "unused-value")
    story.leave("shrunk", story.push("shrunk", root("small")).waits_for("unreviewed-destruction"))
    renamed = root("small", DATABASE).replace("size", "tier")
    story.leave("unused-value", story.push("unused-value", renamed).waits_for("team-values-changed"))


def other_code(story: Story) -> None:
    daemon = story.daemon
    story.add("older-code", "half-moved", more=DATABASE)

    first = daemon.api(f"runs/{nth_run(daemon, 'older-code', 1).id}")["data"]
    confirm(story.push("older-code", root("large", DATABASE)))
    confirm(story.queue("older-code", first["relationships"]["configuration-version"]["data"]["id"]))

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


def destroy(story: Story) -> None:
    story.add("destroyed")
    confirm(story.daemon.run("destroyed", "--destroy"))


def states(story: Story) -> None:
    daemon = story.daemon
    story.add("state-pushed", "killed")

    state = json.loads(daemon.cli("state", "pull", "state-pushed").stdout)
    state["serial"] += 1
    file = daemon.directory / "pushed.tfstate"
    file.write_text(json.dumps(state))
    daemon.cli("state", "push", "state-pushed", file)

    # The provisioner's parent is the run's Terraform.
    killed = story.push("killed", root("small", provisioned("kill -KILL $PPID")))
    story.runs["killed"] = killed.expect("Needs Confirmation").confirm().ends("Apply Errored").id
