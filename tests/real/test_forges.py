"""GitHub and GitLab, against stubs: pipelines, refusals, rate limits, tokens, renames and webhooks."""

import http.client
import random
import time
import urllib.error
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta
from itertools import pairwise

import pytest

from harness.forge_stubs import FORK, SECRET, TOKEN, GitHub, GitLab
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
REVIEWED = "push = true\nauto_apply_reviewed = true\npull_requests {}"
BROKEN = {"envs/prod/main.tf": 'output "x" { value = var.undeclared }\n'}
APPLY = "signalbox/prod (apply)"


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


@pytest.fixture
def gitlab(tmp_path):
    yield from serve(GitLab, tmp_path / "forge")


def start(daemon, forge, names=("prod",), connection=None, **settings):
    for name in names:
        watch(daemon, name, forge.clone_url, **settings)
    connect(daemon, forge.connection(poll_interval="1h") | (connection or {}))
    daemon.start()
    daemon.cli("vcs", "sync")


def change(size, name="prod"):
    return {f"envs/{name}/main.tf": root(size)}


def doctor(daemon, status=None):
    return daemon.cli("doctor", "--config", daemon.config, status=status).stdout


def await_explanation(daemon, text):
    wait_for(text, lambda: text in daemon.cli("vcs", "explain", "prod").stdout)


def failed(forge):
    return "failed" if isinstance(forge, GitLab) else "failure"


def await_jobs(gitlab, number, state):
    expected = {"signalbox": state, "signalbox/prod": state}
    wait_for(f"{state} jobs in !{number}", lambda: expected.items() <= gitlab.jobs(number).items())


def open_planned(daemon, forge):
    number, head = forge.open("topic", change("large"))
    deliver(daemon, *forge.delivery())
    await_status(forge, head, "success")
    return number


def test_a_plan_that_ended_after_the_merge_is_not_a_review(daemon, forge):
    start(daemon, forge, vcs=REVIEWED)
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
    _, draft = forge.open("draft", {"envs/prod/draft.tf": "# Draft\n"}, draft=True)
    _, fork = forge.open("fork", change("fork"), fork=True)
    _, docs = forge.open("docs", {"README.md": "Text\n"})
    number, head = forge.open("topic", change("large"))
    assert deliver(daemon, *forge.delivery()) == 202
    await_status(forge, head, "success")
    await_status(forge, docs, "success", description="No workspace is affected")
    await_status(forge, draft, "pending", description="draft")
    await_status(forge, fork, "pending", description="approval")
    await_comment(forge.comments_of, number, "Planned: 1 to add")
    await_status(forge, old, "pending", description="signalbox vcs plan")
    assert (commits(daemon, "prod"), forge.comments_of(1), forge.comments_of(4)) == ([head], [], [])

    daemon.cli("vcs", "plan", "prod", "1")
    await_status(forge, old, "success")
    forge.pulls[2]["draft"] = False
    merged = forge.merge(number)
    deliver(daemon, *forge.delivery())
    await_status(forge, draft, "success")
    assert run_of(daemon, "prod", merged).expect("Needs Confirmation").show()["vcs"]["reviewed"]["matches"]
    await_comment(forge.comments_of, number, "Waiting for confirmation")
    assert "has write access" in doctor(daemon)


def test_an_outage_or_a_rate_limit_delays_reports_and_no_run(daemon, forge):
    start(daemon, forge, auto_apply=True)
    forge.fault = lambda method, path: (502, {})
    pushed = forge.clone.reset().push(change("pushed"))
    number, head = forge.open("topic", change("large"))
    forge.comments |= {id: {"number": number, "body": "A reviewer's comment"} for id in range(1, 6)}
    deliver(daemon, *forge.delivery())
    run_of(daemon, "prod", pushed).expect("Applied")
    await_explanation(daemon, "returned 502")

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
    # A listing and a report can be in flight together.
    assert len([at for at, _, _ in forge.requests if 0 < at - limited[0] < 2.9]) <= 1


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
    assert "invalid or have expired" in doctor(daemon, 1)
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
    run_of(daemon, "prod", first).waits_for("first-plan").confirm().ends("Applied")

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


@pytest.mark.parametrize(
    "ci", ["merge request", "merged results", pytest.param("branch", marks=pytest.mark.slow)]
)
def test_a_failed_plan_fails_each_head_pipeline(daemon, gitlab, ci):
    gitlab.ci = ci
    start(daemon, gitlab)
    number, _ = gitlab.open("topic", BROKEN)
    deliver(daemon, *gitlab.delivery())
    await_jobs(gitlab, number, "failed")
    repeated = gitlab.run_pipeline(number, ci)
    deliver(daemon, *gitlab.delivery("Pipeline Hook"))
    await_jobs(gitlab, number, "failed")
    assert len(gitlab.pipelines) == 2

    # CI is late, so the old head's pipeline is still the head pipeline.
    gitlab.ci, seen = None, len(gitlab.requests)
    gitlab.open("topic", change("large"))
    daemon.cli("vcs", "sync")
    wait_for("a lookup", lambda: any(path.endswith("requests/1") for *_, path in gitlab.requests[seen:]))
    gitlab.run_pipeline(number, ci)
    deliver(daemon, *gitlab.delivery("Pipeline Hook"))
    await_jobs(gitlab, number, "success")
    assert (gitlab.jobs(number)["ci"], repeated.jobs["signalbox"]) == ("success", "failed")


def test_without_ci_each_source_branch_gets_a_pipeline(daemon, gitlab):
    gitlab.ci = None
    start(daemon, gitlab)
    number, _ = gitlab.open("topic", BROKEN)
    gitlab.clone.git("push", "--quiet", gitlab.clone.url, "HEAD:refs/heads/copy")
    gitlab.pulls[2] = gitlab.pulls[number] | {"number": 2, "branch": "copy"}
    fork, _ = gitlab.open("fork", change("fork"), fork=True)
    gitlab.pulls[fork]["branch"] = "main"
    deliver(daemon, *gitlab.delivery())
    for one, state in ((number, "failed"), (2, "failed"), (fork, "pending")):
        await_jobs(gitlab, one, state)
    assert [one.project_id for one in gitlab.pipelines if one.ref == "main"] == [FORK]


@pytest.mark.parametrize(("ci", "other"), [("merge request", "success"), ("branch", "pending")])
def test_a_branch_with_two_targets_is_judged_by_pipeline(daemon, gitlab, ci, other):
    gitlab.ci = ci
    start(daemon, gitlab)
    number = open_planned(daemon, gitlab)
    gitlab.pulls[2] = gitlab.pulls[number] | {"number": 2, "draft": True}
    gitlab.clone.git("push", "--quiet", gitlab.clone.url, f"HEAD:{gitlab.pull_ref.format(2)}")
    gitlab.pushed(2)
    deliver(daemon, *gitlab.delivery())

    await_jobs(gitlab, 2, "pending")
    await_jobs(gitlab, number, other)


def test_doctor_refuses_an_old_gitlab(daemon, gitlab):
    start(daemon, gitlab)
    gitlab.version = "16.9.2-ee"
    assert "upgrade to GitLab 17" in doctor(daemon, 1)


def test_a_pending_gitlab_status_follows_its_run(daemon, gitlab, scratch):
    gate = f"until test -e {scratch}/go; do sleep 0.1; done"
    start(daemon, gitlab)
    daemon.cli("workspace", "lock", "prod")
    resource = f'resource "terraform_data" "x" {{\nprovisioner "local-exec" {{ command = "{gate}" }}\n}}\n'
    sha = gitlab.clone.push({"envs/prod/gate.tf": resource})
    deliver(daemon, *gitlab.delivery())
    await_status(gitlab, sha, "pending", APPLY, "Waiting: the workspace is locked")
    daemon.cli("workspace", "unlock", "prod")
    await_status(gitlab, sha, "pending", APPLY, "Waiting for confirmation")
    run_of(daemon, "prod", sha).confirm()
    await_status(gitlab, sha, "pending", APPLY, "Applying")
    (scratch / "go").touch()
    await_status(gitlab, sha, "success", APPLY)


def test_refused_statuses_delay_nothing_and_converge(daemon, gitlab):
    gitlab.role, idle = gitlab.DEVELOPER, [f"idle-{number}" for number in range(20)]
    gitlab.clone.push(monorepo(*idle))
    start(daemon, gitlab, ["prod", *idle])
    for name in idle:
        daemon.cli("workspace", "lock", name)
    sha = gitlab.clone.push({f"envs/{name}/main.tf": root("large") for name in idle})
    deliver(daemon, *gitlab.delivery())
    await_explanation(daemon, "returned 403")
    await_comment(gitlab.comments_of, open_planned(daemon, gitlab), "Planned: 1 to add")
    assert sum(path.endswith(sha) for _, path in gitlab.writes()) < 10
    assert "protected branch main" in doctor(daemon, 1)
    gitlab.role = gitlab.MAINTAINER
    wait_for("all statuses", lambda: len(gitlab.statuses(sha)) == len(idle) + 1)
    wait_for("no error", lambda: "returned 403" not in daemon.cli("vcs", "explain", "prod").stdout)


def test_a_new_account_posts_a_comment_of_its_own(daemon, forge):
    start(daemon, forge)
    number = open_planned(daemon, forge)
    await_comment(forge.comments_of, number, "Planned: 1 to add")

    def refuse(*methods):
        forge.fault = lambda method, path: method in methods and is_comment(path) and (403, {}, "Forbidden")

    def is_comment(path):
        return "/notes" in path or "/comments" in path

    # A token that may not comment at all leaves one comment.
    refuse("PUT", "PATCH", "POST")
    head = forge.push(number, change("huge"))
    deliver(daemon, *forge.delivery())
    await_explanation(daemon, "returned 403")
    await_status(forge, head, "success")
    refuse()
    old = await_comment(forge.comments_of, number, head[:10])

    # GitLab's `NotePolicy`: below the Maintainer role, only a note's author may edit it.
    forge.fault = lambda method, path: is_comment(path) and path.endswith("/1") and (403, {}, "Forbidden")
    head = forge.push(number, BROKEN)
    deliver(daemon, *forge.delivery())
    await_status(forge, head, failed(forge))
    wait_for("the new plan", lambda: "main.tf" in forge.comments_of(number)[-1])
    first, second = forge.comments_of(number)
    assert (first, head[:10] in second) == (old, True)


def test_a_conflict_names_the_branch_and_the_lower_pull_request(daemon, forge):
    start(daemon, forge)
    release, _ = forge.open("develop", change("large"))
    _, head = forge.open("readme", {"README.md": "Text\n"}, base="develop")
    forge.clone.reset().push(change("huge"))
    daemon.cli("vcs", "sync")
    words = f"it conflicts with main, which it reaches through pull request {release}"
    await_status(forge, head, failed(forge), description=words)


def test_paced_writes_serve_a_new_pull_request_first(daemon, github):
    idle = [f"idle-{number}" for number in range(50)]
    github.clone.push(monorepo(*idle))
    start(daemon, github, ["prod", *idle])
    drafts = [github.open(name, {"modules/app/extra.tf": f"# {name}"}, draft=True)[1] for name in "ab"]
    deliver(daemon, *github.delivery())
    for head in drafts:
        await_status(github, head, "pending")
    await_comment(github.comments_of, open_planned(daemon, github), "Planned: 1 to add")
    assert sum(len(github.statuses(head)) for head in drafts) < 100
    assert [next(iter(github.statuses(head))) for head in drafts] == ["signalbox"] * 2
    assert min(later - earlier for (earlier, _), (later, _) in pairwise(github.writes())) >= 1


def test_a_secondary_limit_pauses_every_repository(daemon, github):
    github.add_repository("other").push(monorepo("other"))
    watch(daemon, "other", f"{github.url}/acme/other.git")
    start(daemon, github)
    github.fault = lambda method, path: (
        method != "GET" and (403, {}, "You have exceeded a secondary rate limit")
    )
    github.open("topic", change("large"), draft=True)
    deliver(daemon, *github.delivery())
    await_explanation(daemon, "rate limit is exhausted")
    seen = len(github.requests)
    assert daemon.cli("vcs", "sync", status=1).stdout.count("rate limit is exhausted") == 2
    assert (len(github.requests), len(github.writes())) == (seen, 1)


def test_unchanged_polls_cost_no_quota(daemon, github):
    github.page_size = 100
    github.clone.push({}, "unwatched")
    github.open("old", {"README.md": "Text\n"}, base="unwatched")
    github.pulls |= {number: github.pulls[1] | {"number": number} for number in range(2, 101)}
    start(daemon, github)
    charged, seen = github.charged, len(github.requests)
    for _ in range(3):
        daemon.cli("vcs", "sync")
    assert github.charged == charged
    assert len(github.requests) >= seen + 3
    # The first page is full, and does not change.
    _, head = github.open("docs", {"README.md": "More text\n"})
    deliver(daemon, *github.delivery())
    await_status(github, head, "success")


def test_a_limited_app_still_fetches(daemon, github):
    start(daemon, github, connection=github.app())
    exhausted = 403, {"X-RateLimit-Remaining": 0, "X-RateLimit-Reset": int(time.time()) + 3000}
    github.fault = lambda method, path: "installation" not in path and exhausted
    assert "rate limit" in daemon.cli("vcs", "sync", status=1).stdout
    github.tokens.clear()
    sha = github.clone.push(change("with a new token"))
    deliver(daemon, *github.delivery())
    run_of(daemon, "prod", sha)

    github.fault, github.git_fault = lambda method, path: (502, {}), (502, "Bad gateway")
    assert "502" in daemon.cli("vcs", "sync", status=1).stdout
    github.git_fault = None
    sha = github.clone.push(change("with the same token"))
    deliver(daemon, *github.delivery())
    run_of(daemon, "prod", sha)


def start_with_private_submodule(daemon, github):
    """Returns the files that add it."""
    shared = github.add_repository("shared")
    shared.push({"main.tf": 'resource "terraform_data" "shared" {}\n'})
    start(daemon, github, connection=github.app())
    github.clone.git("clone", "--quiet", shared.url, "envs/prod/shared")
    mapping = '[submodule "shared"]\npath = envs/prod/shared\nurl = ../shared.git\n'
    return {".gitmodules": mapping, "envs/prod/main.tf": 'module "m" { source = "./shared" }\n'}


def test_a_pull_request_cannot_add_a_private_submodule(daemon, github):
    _, head = github.open("topic", start_with_private_submodule(daemon, github))
    deliver(daemon, *github.delivery())
    run_of(daemon, "prod", head).expect("Plan Errored")
    assert all("repositories" in one for one in github.issued)


def test_an_app_fetches_private_submodules(daemon, github):
    sha = github.clone.push(start_with_private_submodule(daemon, github))
    deliver(daemon, *github.delivery())
    run_of(daemon, "prod", sha).expect("Needs Confirmation")
    _, head = github.open("topic", {"envs/prod/more.tf": 'resource "terraform_data" "more" {}\n'})
    deliver(daemon, *github.delivery())
    await_status(github, head, "success")
    assert [one for one in github.issued if "repositories" not in one] == [
        {"permissions": {"contents": "read"}}
    ]


def test_a_merge_without_a_named_commit_is_matched(daemon, forge):
    """GitHub's newer API omits the commit, and GitLab does after an automatic rebase."""
    forge.api_version = "2026-03-10"
    start(daemon, forge, vcs=REVIEWED)
    forge.merge(open_planned(daemon, forge), method="rebase")
    tip = forge.clone.push({"README.md": "Text\n"})
    deliver(daemon, *forge.delivery())
    await_status(forge, tip, "success", APPLY, "matches the reviewed plan")


def test_a_late_merge_time_is_read(daemon, gitlab):
    start(daemon, gitlab, vcs=REVIEWED)
    number = open_planned(daemon, gitlab)
    daemon.cli("workspace", "lock", "prod")
    merged = gitlab.merge(number, merged_at=None)
    at = datetime.now(UTC)
    daemon.cli("vcs", "sync")
    gitlab.pulls[number]["merged_at"] = at.isoformat()
    daemon.cli("workspace", "unlock", "prod")
    await_status(gitlab, merged, "success", APPLY, "matches the reviewed plan")


def test_a_merge_queue_gets_the_summary(daemon, github):
    start(daemon, github, vcs="pull_requests {\ncomment = false\n}")
    broken, _ = github.open("broken", BROKEN)
    queued = {"success": github.enqueue(open_planned(daemon, github)), "failure": github.enqueue(broken)}
    deliver(daemon, *github.delivery("merge_group"))
    for state, sha in queued.items():
        await_status(github, sha, state)
        assert list(github.statuses(sha)) == ["signalbox"]


def test_a_base_move_withdraws_a_success(daemon, gitlab):
    start(daemon, gitlab, vcs="pull_requests {}")
    number = open_planned(daemon, gitlab)
    for text, state in ((BROKEN["envs/prod/main.tf"], "failed"), ("", "success")):
        gitlab.clone.reset().push({"envs/prod/outputs.tf": text})
        deliver(daemon, *gitlab.delivery())
        await_jobs(gitlab, number, state)
    assert len(gitlab.pipelines) == 1


def test_the_reason_for_a_refusal_is_shown(daemon, forge):
    start(daemon, forge)
    forge.is_read_only = True
    reason = {"github": "not accessible by personal access token", "gitlab": "insufficient_scope"}[forge.kind]
    assert reason in doctor(daemon, 1)
    _, head = forge.open("docs", {"README.md": "Text\n"})
    deliver(daemon, *forge.delivery())
    await_explanation(daemon, reason)
    forge.is_read_only = False
    await_status(forge, head, "success")
    forge.git_fault = 403, f"Authorize {TOKEN} for SAML SSO."
    assert "remote: Authorize *** for SAML SSO." in daemon.cli("vcs", "sync", status=1).stdout


def test_a_renamed_repository_is_followed(daemon, forge):
    start(daemon, forge, connection=forge.app() if forge.kind == "github" else None)

    def rename_before_a_write(method, path):
        forge.is_renamed |= "/statuses/" in path

    forge.fault = rename_before_a_write
    number, head = forge.open("topic", change("large"), draft=True)
    deliver(daemon, *forge.delivery())
    await_status(forge, head, "pending")
    await_comment(forge.comments_of, number, "draft")
    daemon.restart()
    daemon.cli("vcs", "sync")
    assert "it was renamed" in doctor(daemon)
    forge.fault = lambda method, path: (301, {"Location": f"{forge.url}/api/elsewhere"})
    assert "update its URL" in daemon.cli("vcs", "sync", status=1).stdout
    assert not any("elsewhere" in path for *_, path in forge.requests)


def test_a_sha256_repository_is_watched(daemon, tmp_path):
    with closing(GitLab(tmp_path / "forge", "sha256")) as forge:
        forge.clone.push(monorepo("prod"))
        start(daemon, forge, vcs=REVIEWED)
        number, head = forge.open("topic", change("large"))
        forge.clone.reset().push({"README.md": "Text\n"})
        deliver(daemon, *forge.delivery())
        await_status(forge, head, "success")
        merged = forge.merge(number)
        deliver(daemon, *forge.delivery())
        await_status(forge, merged, "success", APPLY)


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
    wait_for("all statuses", lambda: {state for state, _ in list(github.latest.values())} == {"success"})


def test_a_pull_request_and_its_merge_are_separate_changes(daemon, gitlab):
    start(daemon, gitlab, names=("prod", "dev"))
    number, head = gitlab.open("topic", {"modules/app/more.tf": 'resource "terraform_data" "more" {}\n'})
    daemon.cli("vcs", "sync")
    daemon.cli("change", "show", head, "--follow")
    assert "small" not in await_comment(gitlab.comments_of, number, "**2 workspaces:** `dev`, `prod`")
    assert "no plan is selected" in daemon.cli("change", "confirm", head, "--yes", status=1).stderr
    gitlab.merge(number)
    daemon.cli("vcs", "sync")
    daemon.cli("change", "show", "latest", "--follow", status=4)
    assert [one["cause"] for one in daemon.json("change", "list")["changes"]] == ["push", "pull-request"]


@pytest.mark.slow
def test_a_failure_beyond_50_workspaces_fails_the_push(daemon, gitlab):
    idle = [f"idle-{number}" for number in range(51)]
    gitlab.clone.push(monorepo(*idle))
    start(daemon, gitlab, [*idle, "prod"])
    for name in idle:
        daemon.cli("workspace", "lock", name)
    sha = gitlab.clone.push(BROKEN | {"modules/app/extra.tf": "# Every workspace calls this module.\n"})
    deliver(daemon, *gitlab.delivery())
    for context in (APPLY, "signalbox (apply)"):
        await_status(gitlab, sha, "failed", context)
    assert len(gitlab.statuses(sha)) <= 52


def test_a_poll_reads_only_the_merge_requests_that_changed(daemon, gitlab):
    gitlab.ci, gitlab.page_size = "merged results", 100
    start(daemon, gitlab)
    heads = dict(gitlab.open(f"docs-{index}", {"README.md": f"{index}\n"}) for index in range(4))
    daemon.cli("vcs", "sync")
    for head in heads.values():
        await_status(gitlab, head, "success")
    seen = len(gitlab.requests)
    daemon.cli("vcs", "sync")
    pipeline = gitlab.run_pipeline(2, "merged results")
    deliver(daemon, *gitlab.delivery("Pipeline Hook"))
    wait_for("the status", lambda: pipeline.jobs.get("signalbox") == "success")
    paths = {path for _, method, path in gitlab.requests[seen:] if method == "GET"}
    expected = ("merge_requests", "pipelines", "merge_requests/2", f"repository/commits/{pipeline.sha}")
    assert paths <= {f"{gitlab.root}/{path}" for path in expected}


def test_a_new_head_is_planned_again_if_its_plan_can_differ(daemon, gitlab):
    variable = "TFC_CONFIGURATION_VERSION_GIT_COMMIT_SHA"
    use = f'variable "{variable}" {{}}\noutput "commit" {{ value = var.{variable} }}\n'
    gitlab.clone.push({"envs/dev/commit.tf": use})
    start(daemon, gitlab, ("prod", "dev"))

    def planned(sha):
        """The workspaces that got a run for this head."""
        daemon.cli("vcs", "sync")
        await_status(gitlab, sha, "success")
        return [name for name in ("prod", "dev") if sha in commits(daemon, name)]

    number, head = gitlab.open("topic", change("large") | change("large", "dev"))
    assert planned(head) == ["prod", "dev"]
    assert planned(gitlab.push(number, {"README.md": "Text\n"})) == ["dev"]
    assert planned(gitlab.push(number, change("huge"))) == ["prod", "dev"]
    # An empty commit is a request to plan again.
    assert planned(gitlab.push(number, {})) == ["prod", "dev"]


@pytest.mark.slow
def test_after_many_writes_github_gets_only_summaries_and_results(daemon, github):
    idle = [f"idle-{number}" for number in range(50)]
    github.clone.push(monorepo(*idle))
    start(daemon, github, ["prod", *idle])
    for name in "ab":
        github.open(name, {"modules/app/extra.tf": f"# {name}"}, draft=True)
    deliver(daemon, *github.delivery())
    wait_for("40 writes", lambda: len(github.writes()) >= 40)
    number = open_planned(daemon, github)
    await_status(github, github.pulls[number]["sha"], "success", "signalbox/prod")
    await_comment(github.comments_of, number, "Planned: 1 to add")
    # A further pull request takes long enough for postponed statuses to show.
    _, head = github.open("docs", {"README.md": "Text\n"})
    deliver(daemon, *github.delivery())
    await_status(github, head, "success")
    assert len(github.writes()) <= 48
