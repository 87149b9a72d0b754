"""GitHub and GitLab, against stubs: paging, outages, rate limits, token expiry and floods of webhooks."""

import http.client
import random
import time
import urllib.error
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from harness.forge_stubs import SECRET, TOKEN, GitHub, GitLab
from harness.util import wait_for
from harness.workflow import (
    await_comment,
    await_status,
    commits,
    connect,
    deliver,
    monorepo,
    root,
    run_of,
    runs,
    watch,
)

NAMES = ("prod", "staging", "dev")


def serve(kind, directory):
    with closing(kind(directory)) as forge:
        forge.clone.push(monorepo(*NAMES))
        yield forge
    assert forge.problems == []


@pytest.fixture(params=[GitHub, GitLab])
def forge(request, tmp_path):
    yield from serve(request.param, tmp_path / "forge")


@pytest.fixture
def github(tmp_path):
    yield from serve(GitHub, tmp_path / "forge")


def start(daemon, forge, names=("prod",), connection=None, **settings):
    for name in names:
        watch(daemon, name, forge.clone_url, **settings)
    connect(daemon, forge.connection(poll_interval="1h") | (connection or {}))
    daemon.start()
    daemon.cli("vcs", "sync")


def change(size, name="prod"):
    return {f"envs/{name}/main.tf": root(size)}


def test_a_plan_that_ended_after_the_merge_is_not_a_review(daemon, forge):
    start(daemon, forge, vcs="push = true\nauto_apply_reviewed = true\npull_requests {}")
    before_the_plan = datetime.now(UTC) - timedelta(seconds=1)
    number, head = forge.open("topic", change("large"))
    daemon.cli("vcs", "sync")
    await_status(forge, head, "success")
    merged = forge.merge(number, at=before_the_plan)
    daemon.cli("vcs", "sync")
    run = run_of(daemon, "prod", merged)
    wait_for("the plan", lambda: run.status() in ("planned", "applied"))
    assert run.show()["vcs"]["reviewed"] is None
    assert run.status() == "planned"


def test_every_page_of_pull_requests_is_handled(daemon, forge):
    _, old = forge.open("old", change("old"))
    start(daemon, forge)
    _, draft = forge.open("draft", change("draft"), draft=True)
    _, fork = forge.open("fork", change("fork"), fork=True)
    _, docs = forge.open("docs", {"README.md": "Text\n"})
    number, head = forge.open("topic", change("large"))
    assert deliver(daemon, *forge.delivery()) == 202
    await_status(forge, head, "success")
    await_status(forge, docs, "success", description="No workspace is affected")
    await_status(forge, draft, "pending", description="draft")
    await_status(forge, fork, "pending", description="approval")
    await_comment(forge.comments_of, number, "Planned: 1 to add")
    assert (commits(daemon, "prod"), forge.statuses(old), forge.comments_of(4)) == ([head], {}, [])

    daemon.cli("vcs", "plan", "prod", "1")
    await_status(forge, old, "success")
    forge.pulls[2]["draft"] = False
    merged = forge.merge(number)
    deliver(daemon, *forge.delivery())
    await_status(forge, draft, "success")
    assert run_of(daemon, "prod", merged).expect("Needs Confirmation").show()["vcs"]["reviewed"]["matches"]
    await_comment(forge.comments_of, number, "Waiting for confirmation")
    assert "has write access" in daemon.cli("doctor", "--config", daemon.config, status=None).stdout


def test_an_outage_or_a_rate_limit_delays_reports_and_no_run(daemon, forge):
    start(daemon, forge, auto_apply=True)
    forge.fault = lambda method, path: (502, {})
    pushed = forge.clone.reset().push(change("pushed"))
    number, head = forge.open("topic", change("large"))
    forge.comments |= {id: {"number": number, "body": "A reviewer's comment"} for id in range(1, 6)}
    deliver(daemon, *forge.delivery())
    run_of(daemon, "prod", pushed).expect("Applied")
    wait_for("the explanation", lambda: "returned 502" in daemon.cli("vcs", "explain", "prod").stdout)

    limited = []

    def limit_once_and_lose_the_new_comment(method, path):
        if not limited:
            limited.append(time.monotonic())
            return 429, {"Retry-After": 3}
        if method == "POST" and path.endswith(("/comments", "/notes")):
            forge.lost_responses.append(502)
        return None

    forge.fault = limit_once_and_lose_the_new_comment
    deliver(daemon, *forge.delivery())
    await_status(forge, head, "success")
    await_status(forge, pushed, "success", "signalbox/prod (apply)")
    wait_for("the comment", lambda: "Planned" in forge.comments_of(number)[-1])
    assert len(forge.comments_of(number)) == 6
    assert [request for request in forge.requests if 0 < request[0] - limited[0] < 2.9] == []


def test_a_bad_signature_or_an_oversized_delivery_is_refused(daemon, forge):
    start(daemon, forge, connection={"webhook_secret": ["previous", SECRET]})
    fetches, (body, headers) = forge.fetches, forge.delivery()
    assert deliver(daemon, *forge.delivery(secret="wrong")) == 400
    assert deliver(daemon, body, {}) == 400
    assert deliver(daemon, body, headers, "other") == 404
    assert deliver(daemon, b"", headers | {"Content-Length": str(6 << 20)}) == 413
    assert deliver(daemon, *forge.delivery(event="star", secret="previous")) == 202
    daemon.cli("vcs", "sync")
    assert forge.fetches == fetches + 1


def test_a_github_app_uses_narrow_tokens_and_replaces_expired_ones(daemon, github):
    start(daemon, github, connection=github.app())
    github.tokens.clear()
    _, head = github.open("topic", change("large"))
    deliver(daemon, *github.delivery())
    await_status(github, head, "success")
    assert {tuple(sorted(body["permissions"].items())) for body in github.issued} == {
        (("contents", "read"),),
        (("pull_requests", "write"), ("statuses", "write")),
    }
    assert [body["repositories"] for body in github.issued] == [["infra"]] * 4


def test_an_expired_token_is_explained_and_nothing_is_lost(daemon, forge):
    start(daemon, forge)
    forge.tokens.clear()
    _, head = forge.open("topic", change("large"))
    assert "Authentication failed" in daemon.cli("vcs", "sync", status=1).stdout
    assert "invalid or have expired" in daemon.cli("doctor", "--config", daemon.config, status=1).stdout
    assert TOKEN not in daemon.log() + daemon.cli("vcs", "explain", "prod").stdout
    forge.tokens.add(TOKEN)
    await_status(forge, head, "success")


def test_a_pull_request_gets_its_own_environment_and_no_token(daemon, github):
    environment = 'pull_requests {\nenvironment = { TF_VAR_role = "read-only" }\n}'
    start(
        daemon,
        github,
        vcs=environment,
        sensitive_environment={"TF_VAR_role": "admin-role", "TF_VAR_key": "admin-key"},
    )
    probe = """
        variable "role" {}
        variable "key" { default = "unset" }
        locals { has_token = strcontains(file("/proc/self/environ"), "token-of-the-conn") }
        output "seen" { value = [var.role, var.key, local.has_token] }
    """
    _, head = github.open("topic", {"envs/prod/probe.tf": probe})
    daemon.cli("vcs", "sync")
    plan = run_of(daemon, "prod", head).expect("Planned and Finished").plan_json()
    assert plan["output_changes"]["seen"]["after"] == ["read-only", "unset", False]


def test_a_run_task_receives_the_commit_and_the_pull_request(daemon, github, receiver):
    url, received = receiver
    start(daemon, github)
    task = daemon.api("organizations/acme/tasks", {"data": {"attributes": {"name": "scan", "url": url}}})[
        "data"
    ]
    workspace = daemon.api("organizations/acme/workspaces/prod")["data"]["id"]
    relationships = {"task": {"data": {"type": "tasks", "id": task["id"]}}}
    daemon.api(f"workspaces/{workspace}/tasks", {"data": {"relationships": relationships}})
    number, head = github.open("topic", change("large"))
    daemon.cli("vcs", "sync")
    (question,) = wait_for("the run task", lambda: [one for one in received if one["stage"] != "test"])
    page = f"{github.url}/acme/infra"
    assert {name: value for name, value in question.items() if name.startswith("vcs_")} == {
        "vcs_branch": "topic",
        "vcs_commit_url": f"{page}/commit/{head}",
        "vcs_pull_request_url": f"{page}/pull/{number}",
        "vcs_repo_url": page,
    }


def test_a_workspace_of_the_api_follows_its_vcs_repo(daemon, github):
    daemon.start()

    def send(path, attributes, method=None):
        return daemon.api(path, {"data": {"attributes": attributes}}, method)["data"]

    urls = {"http-url": github.url, "api-url": f"{github.url}/api/v3"}
    secrets = {"oauth-token-string": TOKEN, "webhook-secret": SECRET}
    client = send(
        "organizations/acme/oauth-clients", {"service-provider": "github_enterprise"} | urls | secrets
    )
    assert TOKEN not in str(client)
    repository = {
        "identifier": "acme/infra",
        "oauth-token-id": client["relationships"]["oauth-tokens"]["data"][0]["id"],
    }

    def create(name, **settings):
        settings = {name.replace("_", "-"): value for name, value in settings.items()}
        return send(
            "organizations/acme/workspaces",
            {"name": name, "working-directory": f"envs/{name}", "vcs-repo": repository} | settings,
        )

    for invalid in (
        {"identifier": "../x"},
        {"branch": "--upload-pack=x"},
        {"tags-regex": "("},
        {"oauth-token-id": "ot-1"},
    ):
        with pytest.raises(urllib.error.HTTPError, match="422"):
            create("invalid", vcs_repo=repository | invalid)
    prod = create("prod", queue_all_runs=True, auto_apply=True, trigger_patterns=["templates/*.txt"])
    assert repository.items() <= prod["attributes"]["vcs-repo"].items()
    create("staging", speculative_enabled=False, file_triggers_enabled=False)
    first = github.clone.git("rev-parse", "HEAD")
    daemon.cli("vcs", "sync")
    run_of(daemon, "prod", first).expect("Applied")

    second = github.clone.push({"templates/motd.txt": "Hello\n"})
    assert deliver(daemon, *github.delivery(), client["id"]) == 202
    run_of(daemon, "prod", second).expect("No Changes")
    daemon.apply("staging")
    third = github.clone.push({"README.md": "Text\n"})
    number, head = github.open("topic", change("large"))
    daemon.cli("vcs", "sync")
    await_status(github, head, "success", "signalbox@acme")
    assert (commits(daemon, "prod"), commits(daemon, "staging")) == ([first, second, head], [second, third])

    document = daemon.api(
        f"runs/{run_of(daemon, 'prod', head).id}?include=configuration_version.ingress_attributes"
    )
    (ingress,) = (one["attributes"] for one in document["included"] if one["type"] == "ingress-attributes")
    assert (ingress["identifier"], ingress["branch"], ingress["pull-request-number"]) == (
        "acme/infra",
        "topic",
        number,
    )
    assert ingress["commit-url"] == f"{github.url}/acme/infra/commit/{head}"

    daemon.cli("backup", "--config", daemon.config, daemon.directory / "backup")
    daemon.api(f"oauth-clients/{client['id']}", method="DELETE")
    assert daemon.api(f"workspaces/{prod['id']}")["data"]["attributes"]["vcs-repo"] is None


@pytest.mark.slow
def test_10000_duplicated_and_shuffled_deliveries_with_kills_start_exactly_the_right_runs(daemon, github):
    start(daemon, github, NAMES, auto_apply=True)
    generator = random.Random(23)
    expected = {name: [] for name in NAMES}
    events = ["push", "pull_request", "create", "delete", "issue_comment"]
    deliveries = [github.delivery(event) for event in events for _ in range(200)]

    def send(delivery):
        try:
            return deliver(daemon, *delivery)
        except (OSError, http.client.HTTPException):
            return None

    def flood():
        generator.shuffle(deliveries)
        with ThreadPoolExecutor(4) as pool:
            results = pool.map(send, deliveries)
            for _ in range(generator.randrange(1, 150)):
                next(results)
            daemon.kill()
            daemon.serve()
            accepted = list(results).count(202)
        # Whatever was sent while the daemon was down is sent again, as a forge's retry would.
        assert all(send(delivery) == 202 for delivery in deliveries[accepted:])

    for step in range(5):
        name = NAMES[step % len(NAMES)]
        number, head = github.open(f"topic-{step}", change(f"size-{step}", name))
        flood()
        await_status(github, head, "success")
        merged = github.merge(number)
        flood()
        await_status(github, merged, "success", f"signalbox/{name} (apply)")
        await_comment(github.comments_of, number, "Applied")
        expected[name] += [(head, "planned_and_finished"), (merged, "applied")]
    daemon.cli("vcs", "sync")
    assert {
        name: [(run["signalbox"]["commit"]["sha"], run["status"]) for run in runs(daemon, name)]
        for name in NAMES
    } == expected
    assert {state for state, _ in github.latest.values()} == {"success"}
