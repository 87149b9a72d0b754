"""Runs that fail in each step, plans that skip the refresh, and the open pull requests."""

from harness.util import wait_for
from harness.workflow import remote_state, run_of

from .story import DATABASE, SOURCE, WATCHED, Story, confirm, root

MISTAKE = 'resource "terraform_data" "db" { colour = "red" }\n'


def hook(when: str) -> str:
    return f'hook "lint" {{\nwhen = "{when}"\ncommand = "echo Not tidy; exit 3"\n}}\n'


def failed_push(story: Story) -> None:
    story.add("misplanned")
    story.runs["misplanned"] = story.push("misplanned", root("small", MISTAKE)).ends("Plan Errored").id


def failed_steps(story: Story) -> None:
    daemon = story.daemon
    story.declare("uninitialized")
    story.declare("hooked", WATCHED + hook("after_plan"))
    story.declare("hooked-late", WATCHED + hook("after_apply"))
    roots = dict.fromkeys(("hooked", "hooked-late"), root("small"))
    story.introduce(roots | {"uninitialized": 'terraform {\nbackend "http" { colour = "red" }\n}\n'})
    for name in ("uninitialized", "hooked"):
        story.runs[name] = daemon.run(name).ends("Plan Errored").id
    story.runs["hooked-late"] = daemon.apply("hooked-late").id


def refreshes(story: Story) -> None:
    """This Terraform has no minimal refresh, so the plan that asks for one reads everything."""
    daemon = story.daemon
    story.declare("unrefreshed", SOURCE)
    story.introduce({"unrefreshed": root("small")})
    story.runs["minimal-refresh"] = daemon.apply("unrefreshed", "--minimal-refresh").id
    story.repository.clone.push({"unrefreshed/main.tf": root("medium", DATABASE)})
    story.runs["unrefreshed-apply"] = confirm(daemon.run("unrefreshed", "--no-refresh")).id
    story.repository.clone.push({"unrefreshed/main.tf": root("large")})
    story.leave("unrefreshed", daemon.run("unrefreshed", "--no-refresh").expect("Needs Confirmation"))


def pull_requests(story: Story) -> None:
    """Each has a failed plan. The first is green, because its plan only lacks an output that it adds."""
    daemon = story.daemon
    story.declare("app", remote_state_consumers=["provisional"])
    story.declare("provisional", depends_on=["app"])
    story.declare("mistaken")
    story.introduce(dict.fromkeys(("provisional", "mistaken"), root("small")))
    story.apply("provisional", "mistaken")

    reader = remote_state(daemon, "app") + 'resource "terraform_data" "db" { input = local.app.zone }\n'
    files = {
        "app/main.tf": root("tiny", 'output "zone" { value = "north" }\n'),
        "provisional/main.tf": root("small", reader),
    }
    head = propose(story, "shrink", "Shrink the server", files, "success")
    story.runs["pull-request"] = run_of(daemon, "app", head).ends("Planned and Finished").id
    story.runs["provisional"] = run_of(daemon, "provisional", head).ends("Plan Errored").id

    head = propose(
        story, "paint", "Paint the database", {"mistaken/main.tf": root("small", MISTAKE)}, "failure"
    )
    story.runs["mistaken"] = run_of(daemon, "mistaken", head).ends("Plan Errored").id


def propose(story: Story, branch: str, title: str, files: dict[str, str], status: str) -> str:
    """Opens a pull request, waits for this status, and returns its head."""
    repository = story.repository
    head = repository.clone.reset().push(files, branch)
    repository.open(branch, title)

    def is_reported() -> bool:
        story.sync()
        return bool(repository.statuses(head).get("signalbox", ("pending",))[0] != "pending")

    wait_for(f"the status of {branch}", is_reported)
    assert repository.statuses(head)["signalbox"][0] == status, repository.statuses(head)
    story.proposals[branch] = head
    return str(head)
