"""Workspaces that watch a repository, and what tests of the git workflow wait for."""

import http.client
from http import HTTPStatus
from urllib.error import HTTPError

from .daemon import Daemon, Run
from .util import hcl_attributes, wait_for

MODULE = 'variable "size" {}\nresource "terraform_data" "server" { input = var.size }\n'
# Only `fire_schedules` makes it due.
SCHEDULE = 'schedule "rarely" {\ncron = "0 0 29 2 *"\nrun = "plan-and-apply"\n}\n'


def root(size):
    return f'module "app" {{\n  source = "../../modules/app"\n  size   = "{size}"\n}}\n'


def monorepo(*names):
    """Files with one root per name, which all call one module."""
    return {"modules/app/main.tf": MODULE} | {f"envs/{name}/main.tf": root("small") for name in names}


def remote_state(daemon, workspace, name=None):
    """HCL that makes a workspace's outputs available as `local.NAME`."""
    config = {"hostname": daemon.host, "organization": "acme", "workspaces": {"name": workspace}}
    return state_reader(name or workspace, "remote", config)


def state_reader(name, backend, config):
    attributes = hcl_attributes({"backend": backend, "config": config})
    return (
        f'data "terraform_remote_state" "{name}" {{\n{attributes}}}\n'
        f"locals {{ {name} = data.terraform_remote_state.{name}.outputs }}\n"
    )


def connect(daemon, settings):
    daemon.extra_config += f'vcs "forge" {{\n{hcl_attributes(settings)}}}\n'


def watch(daemon, name, url, vcs="push = true\npull_requests {}", ref="main", blocks="", **settings):
    """With auto-apply, the first push is applied too. A setting of `None` is left out."""
    blocks += f'source "git" {{\n{hcl_attributes({"url": url, "ref": ref})}}}\nvcs {{\n{vcs}\n}}\n'
    defaults = {"working_directory": f"envs/{name}"}
    if settings.get("auto_apply") or "auto_apply_reviewed" in vcs:
        defaults["confirm_first_plan"] = False
    given = {key: value for key, value in (defaults | settings).items() if value is not None}
    daemon.workspace(name, blocks=blocks, **given)


def runs(daemon, workspace):
    """The attributes of a workspace's runs, oldest first."""
    id = daemon.api(f"organizations/acme/workspaces/{workspace}")["data"]["id"]
    query = "page[size]=100&filter[operation]=plan_only,plan_and_apply,refresh_only,destroy"
    return [
        run["attributes"] | {"id": run["id"]}
        for run in reversed(daemon.api(f"workspaces/{id}/runs?{query}")["data"])
    ]


def commits(daemon, workspace):
    return [run["signalbox"]["commit"]["sha"] for run in runs(daemon, workspace)]


def _runs_so_far(daemon, workspace):
    """Like `runs`, but the workspace may not be discovered yet."""
    try:
        return runs(daemon, workspace)
    except HTTPError as error:
        if error.code == HTTPStatus.NOT_FOUND:
            return []
        raise


def run_of(daemon, workspace, sha):
    """Waits for the newest run of a commit."""

    def find():
        listed = _runs_so_far(daemon, workspace)
        found = [run for run in listed if run["signalbox"].get("commit", {}).get("sha") == sha]
        return found and Run(daemon, found[-1]["id"])

    return wait_for(f"a run of {sha} in {workspace}", find)


def nth_run(daemon: Daemon, workspace: str, number: int) -> Run:
    """Waits for a workspace's run, counted from 1."""
    found = wait_for(f"run {number} of {workspace}", lambda: _runs_so_far(daemon, workspace)[number - 1 :])
    return Run(daemon, found[0]["id"])


def fire_schedules(daemon: Daemon, count: int) -> None:
    """Makes all schedules due at once, by moving their last firing into the past."""
    schedules = "WHERE data LIKE '%0 0 29 2%'"
    recorded = f"SELECT count(*) FROM tracked {schedules}"
    wait_for("the schedules", lambda: int(daemon.sqlite(recorded)) == count)
    daemon.stop()
    daemon.sqlite(f"UPDATE tracked SET data = json_set(data, '$.at', '2001-01-01T00:00:00Z') {schedules}")
    daemon.serve()


def await_status(forge, sha, state, context="signalbox", description=""):
    def matches():
        found = forge.statuses(sha).get(context, ("", ""))
        return found[0] == state and description in found[1]

    wait_for(f"{context} of {sha} to be {state} {description}", matches)


def await_comment(read, number, text):
    """Waits until the pull request's one comment contains the text."""
    comments = wait_for(f"a comment with {text!r}", lambda: [one for one in read(number) if text in one])
    assert len(read(number)) == 1
    return comments[0]


def deliver(daemon, body, headers, connection="forge"):
    """Sends a webhook, and returns the status."""
    client = http.client.HTTPConnection(daemon.host)
    try:
        client.request("POST", f"/webhooks/vcs/{connection}", body, headers)
        return client.getresponse().status
    finally:
        client.close()
