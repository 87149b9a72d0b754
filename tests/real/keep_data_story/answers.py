"""What a release says about its own data: `answers.json`."""

from typing import Any

from harness.daemon import FINAL
from harness.kept import document, log
from harness.util import wait_for
from harness.workflow import runs

from .pauses import PAUSED
from .story import Story

WORKSPACES = "v2/organizations/acme/workspaces?page[size]=100"
APPLIES = "signalbox/v1/organizations/acme/applies"
# The members of API documents that state stored facts. Others are derived, and may change with a release.
FACTS = {
    *("data", "attributes", "relationships", "signalbox", "id", "name", "created-at", "description"),
    *("status", "status-timestamps", "planned-at", "applied-at", "discarded-at", "message", "source"),
    *("is-destroy", "plan-only", "has-changes", "variables", "workspace", "commit", "sha"),
    *("pull-request", "number", "title", "serial", "run", "key", "value", "sensitive", "category"),
    *("body", "reason", "result", "soft-failed", "resource-additions", "resource-changes"),
    *("resource-destructions", "cursor", "time", "actor", "action", "target", "freezes"),
    *("working-directory", "var-files", "terraform-workspace"),
}


def facts(answer: Any) -> Any:
    if isinstance(answer, dict):
        return {key: facts(value) for key, value in answer.items() if key in FACTS and value is not None}
    return [facts(element) for element in answer] if isinstance(answer, list) else answer


def workspaces(story: Story) -> dict[str, str]:
    """The ID of each workspace, by its name."""
    listed = document(story.daemon, WORKSPACES)["data"]
    return {workspace["attributes"]["name"]: workspace["id"] for workspace in listed}


def settle(story: Story) -> None:
    """Waits until exactly the intended runs are unfinished."""
    story.sync()

    def is_settled() -> bool:
        unfinished = set()
        for name in workspaces(story):
            unfinished |= {run["id"] for run in runs(story.daemon, name) if run["status"] not in FINAL}
        return unfinished == story.unfinished

    wait_for("the runs to end", is_settled)


def record(story: Story) -> dict[str, Any]:
    daemon = story.daemon
    paths = [WORKSPACES, "v2/organizations/acme/teams", *story.lists, "signalbox/v1/audit-log"]
    whole = [APPLIES]
    logs = {}
    states = {}
    for name, id in workspaces(story).items():
        whole += [f"v2/workspaces/{id}", f"signalbox/v1/workspaces/{id}/status"]
        paths.append(f"v2/state-versions?filter[organization][name]=acme&filter[workspace][name]={name}")
        for version in document(daemon, paths[-1])["data"]:
            path = f"v2/state-versions/{version['id']}/download"
            states[path] = document(daemon, path)
        for run in runs(daemon, name):
            whole.append(f"v2/runs/{run['id']}")
            paths += [f"v2/runs/{run['id']}{part}" for part in ("", "/comments", "/policy-checks")]
            related = daemon.api(f"runs/{run['id']}")["data"]["relationships"]
            for stage in ["plan"] + ["apply"] * ("applying-at" in run["status-timestamps"]):
                paths.append("v2/{type}/{id}".format(**related[stage]["data"]))
                logs[paths[-1]] = log(daemon, paths[-1])
    whole.append(f"signalbox/v1/workspaces/{story.workspace_id('payments')}/effective-variables")
    for id in story.runs.values():
        whole += [f"signalbox/v1/runs/{id}/{part}" for part in ("approvals", "origin")]
    assert document(daemon, APPLIES)["next"] is None, "the record of applies has a second page"
    return {
        "runs": story.runs,
        "tokens": story.tokens,
        "documents": {path: facts(document(daemon, path)) for path in paths} | states,
        "logs": logs,
        "paused": PAUSED,
        "statuses": {head: story.repository.statuses(head) for head in story.proposals.values()},
        "whole": {path: document(daemon, path) for path in whole},
    }
