"""A project's team sets its own variables, and a review on the forge counts as an approval."""

import json
from datetime import UTC, datetime

from harness.git import Clone
from harness.people import user_block
from harness.util import wait_for
from harness.workflow import run_of

from .story import SOURCE, Story, root

ZONED = 'variable "zone" { default = "none" }\noutput "zone" { value = var.zone }\n'
REVIEWED = ("reviewed", "endorsed")


def variables(story: Story) -> None:
    daemon = story.daemon
    daemon.extra_config += 'project "payments" {\naccess = { ops = "admin" }\n}\n'
    story.declare("payments", project="payments")
    story.introduce({"payments": root("small", ZONED)})
    for command in (
        "variable set size size-of-the-team -w payments",
        "variable set password password-of-the-team -w payments --sensitive",
        "variable-set create zones --project payments",
        "variable set TF_VAR_zone zone-of-the-team -s zones --env",
        "variable-set attach zones -w payments",
    ):
        daemon.cli(*command.split(), token="token-of-ada")
    story.runs["payments"] = story.start_as("ada", "payments", "--auto-apply").ends("Applied").id
    assert daemon.outputs("payments")["zone"] == "zone-of-the-team"
    story.lists.append(f"v2/workspaces/{story.workspace_id('payments')}/vars")


def review(story: Story) -> None:
    """Rex's review of Mae's pull request applies `reviewed`, and leaves `endorsed` to be confirmed."""
    daemon = story.daemon
    repository = story.repository
    for user, login in (("mae", "maintainer"), ("rex", "outsider")):
        daemon.extra_config += user_block(user, f"token-of-{user}", vcs_accounts={"forge": login})
    daemon.extra_config += 'team "reviewers" { members = ["mae", "rex"] }\n'
    access = {"reviewers": "write"}
    unrefreshed = SOURCE + "vcs {\npush = true\npull_requests { refresh = false }\n}\n"
    story.declare("reviewed", unrefreshed, auto_apply=True, access=access)
    story.declare("endorsed", unrefreshed, access=access)
    story.introduce(dict.fromkeys(REVIEWED, root("small")))
    story.apply(*REVIEWED)
    rule = f'workspaces = {json.dumps(REVIEWED)}\nteams = ["reviewers"]\nforge_reviews = true\n'
    daemon.extra_config += f'approval "forge" {{\n{rule}}}\n'
    daemon.reload()

    clone = Clone(daemon.directory / "clone-of-mae", repository.clone.url, user="maintainer")
    head = clone.reset().push({f"{name}/main.tf": root("large") for name in REVIEWED}, "grow", "Grow")
    number = repository.open("grow", "Grow the servers")
    wait_for("the plans to be posted", lambda: are_posted(story, number, head))
    repository.api(f"pulls/{number}/reviews", {"event": "APPROVED", "body": "Read it"}, user="outsider")
    merged = repository.merge(number, "squash")
    story.sync()
    story.runs["reviewed"] = run_of(daemon, "reviewed", merged).ends("Applied").id
    endorsed = run_of(daemon, "endorsed", merged).expect("Needs Confirmation")
    wait_for("the review to count", lambda: "needs-approval" not in endorsed.codes())
    story.leave("endorsed", endorsed)


def are_posted(story: Story, number: int, head: str) -> bool:
    """Whether the forge's clock, which counts seconds, has passed the posting of both plans."""
    story.sync()
    query = f"SELECT data FROM tracked WHERE kind = 'sightings' AND name = '{number}'"
    record = json.loads(story.sql(query) or "{}")
    if record.get("head") != head or len(record["plans"]) < len(REVIEWED):
        return False
    posted = max(datetime.fromisoformat(shown[-1][1]) for shown in record["plans"].values())
    return posted < datetime.now(UTC).replace(microsecond=0)
