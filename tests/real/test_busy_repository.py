"""Overlapping pull requests over dependent workspaces, on a real Gitea with branch protection."""

import json
import re
from pathlib import Path

import pytest

from harness.daemon import Daemon
from harness.tools import Engine
from harness.util import wait_for, write_files
from harness.workflow import await_comment, await_status, connect, run_of, runs, watch

# Each workspace with those that it depends on, in dependency order.
DIAMOND = {"net": [], "db": ["net"], "cache": ["net"], "app": ["db", "cache"]}
ROOT = """
module "release" { source = "../../modules/release" }
resource "terraform_data" "main" {
  input = join("/", concat([module.release.name], [for outputs in local.upstream : outputs.chain]))
}
output "chain" { value = terraform_data.main.output }
"""


def resource(workspace: str, name: str, value: str = "1") -> dict[str, str]:
    return {f"envs/{workspace}/{name}.tf": f'resource "terraform_data" "{name}" {{ input = {value} }}\n'}


def release(name: str) -> dict[str, str]:
    """Changes every workspace. One that is applied too early keeps the old name in its state."""
    return {"modules/release/main.tf": f'output "name" {{ value = "{name}" }}\n'}


def upstream_states(backend: str, config: dict) -> dict[str, str]:
    def read(names: list[str]) -> str:
        return f"""
            data "terraform_remote_state" "all" {{
              for_each = toset({json.dumps(names)})
              backend  = "{backend}"
              config   = {json.dumps(config)}
            }}
            locals {{
              upstream = {{ for name, state in data.terraform_remote_state.all : name => state.outputs }}
            }}
        """

    return {f"envs/{name}/upstream.tf": read(upstream) for name, upstream in DIAMOND.items()}


def contents(state: dict) -> tuple[dict, dict]:
    """The resources and outputs, without random IDs."""
    managed = (one for one in state["resources"] if one["mode"] == "managed")
    resources = {
        one["name"]: [each["attributes"] | {"id": None} for each in one["instances"]] for one in managed
    }
    return resources, state["outputs"]


def apply_by_hand(terraform: Engine, checkout: Path) -> dict[str, tuple[dict, dict]]:
    write_files(checkout, upstream_states("local", {"path": "../${each.key}/terraform.tfstate"}))
    states = {}
    for name in DIAMOND:
        root = checkout / "envs" / name
        terraform(root, "init")
        terraform(root, "apply", "-auto-approve")
        states[name] = contents(json.loads((root / "terraform.tfstate").read_text()))
    return states


def await_applies(daemon: Daemon, commit: str) -> None:
    """Waits for a commit that affects `app`, and checks every run of a push so far."""
    run_of(daemon, "app", commit)

    def is_replaced(run: dict) -> bool:
        """A newer push replaces a run whose apply has not started."""
        if run["status"] not in ("discarded", "canceled"):
            return False
        events = f"runs/{run['id']}/run-events"
        return "planning-at" not in run["status-timestamps"] or "superseded by" in str(daemon.api(events))

    def have_ended() -> bool:
        pushed = [run for name in DIAMOND for run in runs(daemon, name) if not run["plan-only"]]
        pushed = [run for run in pushed if not is_replaced(run)]
        assert not [run for run in pushed if run["status"] in ("errored", "canceled", "discarded")]
        return all(run["status"] in ("applied", "planned_and_finished") for run in pushed)

    wait_for("the applies", have_ended)


@pytest.fixture
def repository(daemon, gitea, repository):
    """A repository whose diamond is applied."""
    repository.clone.push({"README.md": "Infrastructure\n"})
    for name, upstream in DIAMOND.items():
        watch(
            daemon,
            name,
            repository.url,
            auto_apply=True,
            depends_on=upstream,
            remote_state_consumers=["*"],
        )
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    daemon.start()
    daemon.cli("vcs", "sync")
    remote = {"hostname": daemon.host, "organization": "acme", "workspaces": {"name": "${each.key}"}}
    files = {f"envs/{name}/main.tf": ROOT for name in DIAMOND} | upstream_states("remote", remote)
    await_applies(daemon, repository.clone.push(files | release("v1") | resource("app", "legacy")))
    return repository


@pytest.mark.slow
def test_overlapping_pull_requests(daemon, repository, terraform, receiver):
    clone, (url, events) = repository.clone, receiver
    repository.send_webhooks(url, "secret", events=("issue_comment", "pull_request_comment"))

    def push(branches: dict[str, dict[str, str]]) -> dict[str, str]:
        return {branch: clone.reset().push(files, branch) for branch, files in branches.items()}

    # These two lack the resources that main gets next.
    heads = push({"replica": resource("db", "replica"), "release": release("v2")})
    await_applies(daemon, clone.reset().push(resource("db", "backup") | resource("app", "alarm")))
    protection = {"rule_name": "main", "enable_status_check": True, "status_check_contexts": ["signalbox"]}
    repository.api("branch_protections", protection | {"block_admin_merge_override": True})
    output = {"envs/net/zone.tf": 'output "zone" { value = "west" }\n'}
    heads |= push(
        {
            "zone": output | resource("db", "zone", "local.upstream.net.zone"),
            "workers": resource("cache", "shard") | resource("app", "worker"),
            "cleanup": {"envs/app/legacy.tf": ""},
        }
    )
    numbers = {branch: repository.open(branch) for branch in heads}
    for head in heads.values():
        await_status(repository, head, "success")
    await_status(repository, heads["zone"], "success", "signalbox/db", "Provisional")
    for branch, name in {"replica": "replica", "release": "main", "cleanup": "legacy"}.items():
        await_comment(repository.comments, numbers[branch], f"terraform_data.{name}")

    repository.merge(numbers["zone"])
    released = run_of(daemon, "net", repository.merge(numbers["release"], "squash"))
    wait_for("the release to start", lambda: released.status() != "pending")
    daemon.kill()
    daemon.start()
    repository.merge(numbers["workers"], "rebase")
    repository.merge(numbers["replica"])
    await_applies(daemon, repository.merge(numbers["cleanup"], "squash"))

    def versions(number: int) -> list[str]:
        return [event["comment"]["body"] for event in events if event["issue"]["number"] == number]

    def is_reported(number: int) -> bool:
        (comment,) = repository.comments(number)
        applies = comment.partition("After the merge")[2]
        return "✅" in applies and "⏳" not in comment and comment in versions(number)

    wait_for("the final comments", lambda: all(map(is_reported, numbers.values())))
    for branch, number in numbers.items():
        destroyed = set()
        for comment in versions(number):
            # Merges between two polls share a run, so any comment may report the cleanup's apply.
            plans, _, applies = comment.partition("After the merge")
            destroyed |= set(re.findall(r"^- \w+ +(\S+)", plans, re.MULTILINE))
            assert set(re.findall(r"^- .*terraform_data\.(\w+)", applies, re.MULTILINE)) <= {"legacy"}
            assert branch == "cleanup" or not re.search(r"[1-9]\d* to destroy", plans), comment
        assert destroyed == ({"terraform_data.legacy"} if branch == "cleanup" else set()), versions(number)

    states = {name: contents(json.loads(daemon.cli("state", "pull", name).stdout)) for name in DIAMOND}
    assert states == apply_by_hand(terraform, clone.reset().directory)
