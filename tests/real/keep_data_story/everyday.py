"""Pushes, triggers, policies, people, approvals and freezes."""

from harness.daemon import FINAL
from harness.people import api_team, call
from harness.util import wait_for, write_files
from harness.workflow import nth_run, runs

from .story import OPS, SOURCE, WATCHED, Story, confirm, provisioned, root

NAMES = (
    *("app", "downstream", "waiting", "paused", "overridden", "pushed", "approved", "frozen"),
    *("undone", "repaired", "rolled-back", "hotfixed", "stopped", "failed", "emptied"),
)
SIZES = ("big", "little")
SETTINGS: dict[str, dict[str, object]] = {
    "waiting": {"sensitive_variables": {"password": "password-of-the-workspace"}},
    "downstream": {"run_triggers": ["app"]},
    "paused": {"auto_apply": True},
    "emptied": {"auto_apply": True},
    "pushed": {"auto_apply": True},
    "undone": {"auto_apply": True},
}
POLICIES = {
    "policies.hcl": 'policy "never" {\nquery = "data.rules.never"\nenforcement_level = "soft-mandatory"\n}\n',
    "policy.rego": 'package rules\nimport rego.v1\nnever contains "nothing is good enough" if true\n',
}
RULES = (
    'policy_set "rules" {\npath = "./policies"\nworkspaces = ["overridden"]\n}\n'
    'approval "reviews" {\nworkspaces = ["approved"]\nteams = ["ops"]\n}\n'
)


def begin(story: Story) -> None:
    daemon = story.daemon
    story.repository.clone.push({f"live/web/{size}.tfvars": f'size = "{size}"' for size in SIZES})
    write_files(daemon.directory / "policies", POLICIES)
    story.configure("ada", "bob", "sam")
    daemon.extra_config += RULES
    for name in NAMES:
        story.declare(name, **SETTINGS.get(name, {}))
    story.declare("app", WATCHED + "drift_detection {}\n")
    daemon.workspace("found", blocks=SOURCE, discover=["live/**"], access=OPS)
    story.introduce(dict.fromkeys(NAMES, root("small")) | {"live/web": root("")})
    story.apply(*(name for name in NAMES if name not in ("overridden", "approved", "downstream", "pushed")))
    triggered(story, 1)


def triggered(story: Story, number: int) -> None:
    run = nth_run(story.daemon, "downstream", number)
    if number == 1:
        run.expect("Needs Confirmation").confirm()
    story.runs["trigger"] = run.ends("Applied", "No Changes").id


def history(story: Story) -> None:
    daemon = story.daemon
    story.runs["push"] = confirm(story.push("app", root("medium"))).id
    triggered(story, 2)
    first = story.push("pushed", root("medium"))
    wait_for("the plan", lambda: first.status() in ("planned", "applied"))
    daemon.cli("run", "confirm", first.id, "--yes", status=None)
    first.ends("Applied")
    options = ("--plan-only", "--var", "size=huge", "--var", "password=password-of-a-run")
    story.start_as("sam", "app", *options, "-m", "Try «huge»").ends("Planned and Finished")
    story.start_as("sam", "app").ends("No Changes")
    daemon.cli("drift", "check", "app")
    wait_for("the check", lambda: all(run["status"] in FINAL for run in runs(daemon, "app")))
    # Drift detection ends here, because a check would be due whenever the data is opened.
    story.declare("app")
    daemon.reload()


def overrides(story: Story) -> None:
    daemon = story.daemon
    run = daemon.run("overridden").expect("Policy Override")
    [check] = daemon.api(f"runs/{run.id}/policy-checks")["data"]
    daemon.api(f"policy-checks/{check['id']}/actions/override", {"comment": "A test only"})
    story.runs["overridden"] = run.expect("Policy Checked").confirm().ends("Applied").id
    daemon.cli("freeze", "start", "app", "--reason", "Incident 41")
    run = story.push("app", root("large")).expect("Needs Confirmation")
    run.act("override", "frozen", "--reason", "Fixes incident 41", "--yes").ends("Applied")
    story.runs["thawed"] = run.id
    triggered(story, 3)
    daemon.cli("freeze", "end")


def pause(story: Story) -> None:
    run = story.queue("paused", variables=[{"key": "size", "value": '"huge"'}])
    story.runs["paused"] = run.expect("Needs Confirmation").act("discard").ends("Discarded").id


def api_workspace(story: Story) -> None:
    """`locked` has variables and a copy of another workspace's state."""
    daemon = story.daemon
    body = {"data": {"type": "workspaces", "attributes": {"name": "locked", "description": "By API"}}}
    path = f"workspaces/{daemon.api('organizations/acme/workspaces', body)['data']['id']}"
    for key, is_sensitive in (("size", False), ("password", True)):
        variable = {"key": key, "value": f"a-{key}", "category": "terraform", "sensitive": is_sensitive}
        daemon.api(f"{path}/vars", {"data": {"type": "vars", "attributes": variable}})
    state = daemon.directory / "app.tfstate"
    state.write_text(daemon.cli("state", "pull", "app").stdout)
    daemon.cli("state", "push", "locked", state)
    daemon.api(f"{path}/actions/lock", {"reason": "Maintenance"})
    story.lists.append(f"v2/{path}/vars")


def people(story: Story) -> None:
    """Removes `sam`, who has started runs and made a token."""
    daemon = story.daemon
    for user in ("ada", "sam"):
        account = call(daemon, f"token-of-{user}", "account/details")["id"]
        story.tokens[user] = token(story, f"token-of-{user}", f"users/{account}")
    story.tokens["team"] = token(story, daemon.token, api_team(daemon, "pipelines"))
    story.configure("ada", "bob")
    daemon.extra_config += RULES
    daemon.restart()


def token(story: Story, maker: str, holder: str) -> str:
    """By default, a token would expire long before its archive."""
    body = {"type": "authentication-tokens", "attributes": {"expired-at": "2127-01-01T00:00:00Z"}}
    return str(call(story.daemon, maker, f"{holder}/authentication-tokens", body)["attributes"]["token"])


def waiting(story: Story) -> None:
    story.leave("waiting", story.push("waiting", root("large")).expect("Needs Confirmation"))


def discovery(story: Story) -> None:
    for size in SIZES:
        confirm(story.daemon.run(f"found-web-{size}"))


def approval(story: Story) -> None:
    """The author of a direct push is unknown, so the plan needs a second approval."""
    run = story.push("approved", root("large")).expect("Needs Confirmation")
    story.daemon.cli("run", "confirm", run.id, "--yes", token="token-of-ada")
    story.leave("approved", run.waits_for("needs-approval"))


def freeze(story: Story) -> None:
    story.daemon.cli("freeze", "start", "frozen", "--reason", "Incident 42")
    run = story.push("frozen", root("large")).expect("Needs Confirmation")
    story.leave("frozen", run.confirm().waits_for("frozen"))
    story.lists.append("signalbox/v1/freezes")


def undo(story: Story) -> None:
    bad = story.push("undone", root("broken")).ends("Applied")
    story.daemon.cli("run", "undo", bad.id)
    story.runs["undo"] = confirm(nth_run(story.daemon, "undone", 3)).id


def repair(story: Story) -> None:
    story.daemon.cli("state", "mv", "repaired", "terraform_data.server", "terraform_data.host", "--yes")
    story.runs["repair"] = nth_run(story.daemon, "repaired", 2).ends("Applied").id


def trouble(story: Story) -> None:
    daemon = story.daemon
    confirm(story.push("rolled-back", root("large")))
    versions = "state-versions?filter[organization][name]=acme&filter[workspace][name]=rolled-back"
    daemon.cli("state", "rollback", "rolled-back", daemon.api(versions)["data"][-1]["id"])
    story.runs["hotfix"] = daemon.apply("hotfixed", "--var", "size=huge").id
    stopped = story.push("stopped", root("large")).expect("Needs Confirmation")
    daemon.cli("change", "discard", "latest", "--yes")
    story.runs["stopped"] = stopped.ends("Discarded").id
    failed = story.push("failed", root("small", provisioned("false"))).expect("Needs Confirmation")
    story.runs["failed"] = failed.confirm().ends("Apply Errored").id
    story.leave("emptied", story.push("emptied", "# Nothing\n").waits_for("destroys-everything"))
