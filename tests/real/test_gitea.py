"""The git workflow against a real Gitea."""

import hashlib
import shutil
import socket
from pathlib import Path

import pytest

from harness.daemon import Run
from harness.git import Clone
from harness.util import wait_for, write_files
from harness.workflow import (
    MODULE,
    await_comment,
    await_status,
    commits,
    connect,
    monorepo,
    root,
    run_of,
    runs,
    watch,
)

POLICY = {
    "sentinel.hcl": 'policy "size" { enforcement_level = "hard-mandatory" }\n',
    "size.sentinel": """
        import "tfplan/v2" as tfplan
        main = rule { all tfplan.resource_changes as _, change { change.change.after.input is not "huge" } }
    """,
}


@pytest.fixture
def repository(repository):
    repository.clone.push(monorepo("prod", "staging"))
    return repository


def start(daemon, repository, webhooks=True):
    """With webhooks the daemon polls only once an hour, so they must be what starts the runs."""
    settings = {"webhook_secret": "secret", "poll_interval": "1h"} if webhooks else {"poll_interval": "1s"}
    connect(
        daemon, {"kind": "gitea", "url": repository.gitea.url, "token": repository.gitea.token} | settings
    )
    daemon.start()
    daemon.cli("vcs", "sync")
    if webhooks:
        repository.send_webhooks(f"{daemon.url}/webhooks/vcs/forge", "secret")


def test_a_pull_request_is_blocked_by_a_policy_then_fixed_merged_and_applied(daemon, repository, tmp_path):
    for name in ("prod", "staging"):
        watch(daemon, name, repository.url)
    daemon.extra_config += (
        f'policy_set "limits" {{ path = "{write_files(tmp_path / "policies", POLICY)}" }}\n'
    )
    start(daemon, repository)
    protection = {"rule_name": "main", "enable_status_check": True, "status_check_contexts": ["signalbox"]}
    repository.api("branch_protections", protection)
    assert (
        "the connection's user has write access"
        in daemon.cli("doctor", "--config", daemon.config, status=None).stdout
    )

    failing = repository.clone.push({"envs/prod/main.tf": root("huge")}, "resize")
    number = repository.open("resize", "Resize <b>prod</b> | @maintainer")
    await_status(repository, failing, "failure", description="The policy check failed")
    await_status(repository, failing, "failure", "signalbox/prod")
    assert repository.statuses(failing).keys() == {"signalbox", "signalbox/prod"}
    await_comment(repository.comments, number, "The policy check failed")
    wait_for("Gitea's conflict check", lambda: repository.api(f"pulls/{number}")["mergeable"])
    assert not repository.try_merge(number)

    fixed = repository.clone.push({"envs/prod/main.tf": root("value-to-hide")}, "resize")
    await_status(repository, fixed, "success")
    comment = await_comment(repository.comments, number, "Planned: 1 to add")
    assert "+ create   module.app.terraform_data.server" in comment
    assert "value-to-hide" not in comment
    assert run_of(daemon, "prod", fixed).show()["vcs"]["pull_request"]["number"] == number

    merged = repository.merge(number)
    run = run_of(daemon, "prod", merged).expect("Policy Checked")
    assert run.show()["vcs"]["reviewed"]["matches"]
    await_status(repository, merged, "pending", "signalbox/prod (apply)", "Waiting for confirmation")
    run.confirm().expect("Applied")
    await_status(repository, merged, "success", "signalbox/prod (apply)")
    await_comment(
        repository.comments, number, "Applied: 1 to add, 0 to change, 0 to destroy; matches the reviewed plan"
    )
    assert (commits(daemon, "prod"), runs(daemon, "staging")) == ([failing, fixed, merged], [])
    assert repository.gitea.token not in daemon.log() + run.log() + str(run.show())


def test_a_force_push_cancels_the_outdated_plan(daemon, repository):
    watch(daemon, "prod", repository.url)
    start(daemon, repository, webhooks=False)
    # `terraform init` waits for a module from a server that never answers.
    with socket.create_server(("127.0.0.1", 0)) as silent:
        slow = f'module "slow" {{ source = "http://127.0.0.1:{silent.getsockname()[1]}/module.zip" }}\n'
        first = repository.clone.push({"envs/prod/slow.tf": slow}, "topic")
        number = repository.open("topic")
        await_status(repository, first, "pending")
        outdated = run_of(daemon, "prod", first)
        second = repository.clone.reset().push({"envs/prod/main.tf": root("large")}, "topic")
        await_status(repository, second, "success")
        outdated.expect("Canceled")
    await_status(repository, first, "error", description="Superseded")
    assert second[:10] in await_comment(repository.comments, number, "Planned")


@pytest.mark.parametrize("origin", ["fork", "refs/for"])
def test_an_untrusted_commit_runs_only_after_its_approval(daemon, repository, tmp_path, origin):
    daemon.extra_config += f'user "planner" {{ token_sha256 = "{hashlib.sha256(b"planner").hexdigest()}" }}\n'
    daemon.extra_config += 'team "planners" { members = ["planner"] }\n'
    watch(daemon, "prod", repository.url, access={"planners": "plan"})
    start(daemon, repository, webhooks=False)
    owner, branch = ("outsider", "topic") if origin == "fork" else ("acme", "refs/for/main/topic")
    if origin == "fork":
        repository.api("forks", {}, user="outsider")
    clone = Clone(
        tmp_path / "outsider", repository.gitea.clone_url(f"{owner}/{repository.name}", "outsider")
    ).reset()
    first = clone.push({"envs/prod/main.tf": root("large")}, branch)
    number = repository.open("outsider:topic", user="outsider") if origin == "fork" else 1
    await_status(repository, first, "pending", description="Waiting for approval")
    await_comment(repository.comments, number, f"signalbox vcs approve prod {number} --commit {first}")

    def refusal(*arguments, **options):
        return daemon.cli(
            "vcs", arguments[0], "prod", str(number), *arguments[1:], status=1, **options
        ).stderr

    assert "is untrusted" in refusal("plan", "--commit", first)
    assert "not authorized" in refusal("approve", "--commit", first, token="planner")
    assert "full hash" in refusal("approve", "--commit", first[:12])
    assert runs(daemon, "prod") == []
    Run(daemon, daemon.json("vcs", "approve", "prod", str(number), "--commit", first)["id"]).expect(
        "Planned and Finished"
    )
    await_status(repository, first, "success")

    second = clone.push({"envs/prod/main.tf": root("other")}, branch)
    await_status(repository, second, "pending", description="Waiting for approval")
    assert second in refusal("approve", "--commit", first)
    repository.api(f"pulls/{number}", {"state": "closed"}, "PATCH")
    await_status(repository, second, "error", description="Closed without a plan")
    assert commits(daemon, "prod") == [first]


def test_a_merge_while_the_daemon_is_down_is_applied_only_where_it_matches_the_review(daemon, repository):
    reviewed = "push = true\nauto_apply_reviewed = true\npull_requests {}"
    extra = 'variable "extra" {}\nresource "terraform_data" "extra" { input = var.extra }\n'
    repository.clone.push({"envs/staging/extra.tf": extra})
    watch(daemon, "prod", repository.url, reviewed)
    watch(daemon, "staging", repository.url, reviewed, variables={"extra": "reviewed"})
    start(daemon, repository)
    head = repository.clone.push(
        {"modules/app/main.tf": MODULE + "# Both roots call this module.\n"}, "topic"
    )
    number = repository.open("topic")
    await_status(repository, head, "success", description="Planned 2 workspaces")

    daemon.kill()
    merged = repository.merge(number, "squash")
    watch(daemon, "staging", repository.url, reviewed, variables={"extra": "changed"})
    daemon.start()
    applied = run_of(daemon, "prod", merged).expect("Applied")
    assert f"matches that of pull request #{number}" in str(applied.show()["events"])
    waiting = run_of(daemon, "staging", merged)
    await_comment(repository.comments, number, "terraform_data.extra: create with other values for input")
    wait_for(
        "the timeline",
        lambda: "does not match the plan of a merged pull request" in str(waiting.show()["events"]),
    )
    assert waiting.show()["state"] == "Needs Confirmation"

    direct = repository.clone.reset().push({"envs/prod/main.tf": root("unreviewed")})
    unreviewed = run_of(daemon, "prod", direct)
    wait_for("the timeline", lambda: "does not match" in str(unreviewed.show()["events"]))
    assert (unreviewed.show()["state"], unreviewed.show()["vcs"]["reviewed"]) == ("Needs Confirmation", None)


def test_a_plan_without_a_refresh_is_labelled_and_vouches_for_no_drift(daemon, repository, scratch):
    def files(size):
        kept = f'resource "local_file" "kept" {{\nfilename = "{scratch}/kept"\ncontent = "text"\n}}\n'
        return {"envs/prod/main.tf": root(size) + kept}

    repository.clone.push(files("small"))
    vcs = "push = true\nauto_apply_reviewed = true\npull_requests { refresh = false }"
    watch(daemon, "prod", repository.url, vcs)
    start(daemon, repository)
    daemon.run("prod").expect("Needs Confirmation").confirm().expect("Applied")
    (scratch / "kept").unlink()

    head = repository.clone.push(files("large"), "topic")
    number = repository.open("topic")
    await_status(repository, head, "success", description="Planned 1 workspace; not refreshed")
    await_status(repository, head, "success", "signalbox/prod", "1 to change, 0 to destroy; not refreshed")
    await_comment(repository.comments, number, "not refreshed")
    quick = run_of(daemon, "prod", head)
    assert "without refresh" in quick.text()
    assert "Not refreshed" in quick.log()
    assert "[not refreshed]" in daemon.cli("run", "list").stdout
    assert "Not refreshed" in daemon.cli("change", "show", "latest").stdout
    retried = daemon.json("run", "retry", quick.id)["id"]
    await_comment(repository.comments, number, retried)
    await_status(repository, head, "success", description="not refreshed")

    daemon.cli("vcs", "plan", "prod", str(number), "--refresh")
    await_status(repository, head, "success", "signalbox/prod", "1 to add, 1 to change")
    assert "refreshed" not in repository.statuses(head)["signalbox/prod"][1]
    assert "refreshed" not in daemon.cli("change", "list").stdout

    # Neither a retry nor a push hides the drift again.
    retried = daemon.json("run", "retry", quick.id)["id"]
    wait_for("the retry", lambda: daemon.json("run", "show", retried)["state"] == quick.show()["state"])
    daemon.cli("vcs", "sync")
    assert "1 to add, 1 to change" in repository.statuses(head)["signalbox/prod"][1]
    head = repository.clone.push(files("medium"), "topic")
    await_status(repository, head, "success", "signalbox/prod", "1 to add, 1 to change")

    head = repository.clone.push(files("huge"), "other")
    number = repository.open("other")
    await_status(repository, head, "success", description="not refreshed")
    merged = run_of(daemon, "prod", repository.merge(number, "squash"))
    merged.waits_for("not-reviewed")
    assert "local_file.kept: create was not reviewed" in merged.text()
    assert "possibly because that was not refreshed" in merged.text()
    await_comment(repository.comments, number, "which was not refreshed")
    assert not (scratch / "kept").exists()


def test_a_minimal_refresh_is_labelled_only_if_the_engine_has_it(daemon, repository, scratch):
    engine = scratch / "terraform-1.17"
    shutil.copy(Path(__file__).parent / "harness/as_terraform_1_17.sh", engine)
    repository.clone.push(monorepo("new", "old"))
    vcs = 'push = true\nauto_apply_reviewed = true\npull_requests { refresh = "minimal" }'
    watch(daemon, "new", repository.url, vcs, terraform=str(engine))
    watch(daemon, "old", repository.url, vcs)
    start(daemon, repository)

    head = repository.clone.push({f"envs/{name}/main.tf": root("large") for name in ("new", "old")}, "topic")
    number = repository.open("topic")
    await_status(repository, head, "success", description="Planned 2 workspaces; minimal refresh")
    await_status(repository, head, "success", "signalbox/new", "0 to destroy; minimal refresh")
    await_status(repository, head, "success", "signalbox/old", "0 to destroy")
    await_comment(repository.comments, number, "minimal refresh")
    assert "refresh" not in repository.statuses(head)["signalbox/old"][1]
    assert "[minimal refresh]" in daemon.cli("run", "list", "new").stdout
    assert "refresh" not in daemon.cli("run", "list", "old").stdout
    assert "Every resource is refreshed" in run_of(daemon, "old", head).log()

    merged = run_of(daemon, "new", repository.merge(number, "squash")).expect("Applied")
    assert merged.show()["refresh_used"] == "full"
    assert "engine: minimal" not in merged.log()


def test_retries_and_overrides_update_a_pull_request(daemon, repository, tmp_path, scratch):
    weak = 'pull_requests { environment = { TF_VAR_role = "weak" } }'
    watch(daemon, "prod", repository.url, weak, environment={"TF_VAR_role": "full"})
    soft = write_files(
        tmp_path / "policies", {name: text.replace("hard-", "soft-") for name, text in POLICY.items()}
    )
    daemon.extra_config += f'policy_set "limits" {{ path = "{soft}" }}\n'
    start(daemon, repository)
    probe = f'variable "role" {{}}\noutput "size" {{ value = file("{scratch}/hidden-name") }}\n'
    head = repository.clone.push({"envs/prod/main.tf": root("huge"), "envs/prod/probe.tf": probe}, "topic")
    number = repository.open("topic")
    assert "hidden-name" not in await_comment(repository.comments, number, "probe.tf line 2")

    write_files(scratch, {"hidden-name": "1"})
    retry = Run(daemon, daemon.json("run", "retry", run_of(daemon, "prod", head).id)["id"])
    await_comment(repository.comments, number, "| `limits/size` | ❌ failed (soft-mandatory)")
    assert retry.plan_json()["variables"]["role"]["value"] == "weak"
    retry.act("override")
    await_status(repository, head, "success", "signalbox/prod", "overridden")
    assert "already" in daemon.cli("run", "override", retry.id, status=1).stderr

    repository.clone.reset().push({"envs/prod/main.tf": root("conflicting")})
    for context in ("signalbox", "signalbox/prod"):
        await_status(repository, head, "failure", context, "conflicts")


def test_a_rotated_secret_key_stays_off_the_forge(daemon, repository):
    watch(daemon, "prod", repository.url, sensitive_variables={"key": "first-secret"})
    start(daemon, repository)
    keyed = 'variable "key" {}\nresource "terraform_data" "keyed" { for_each = toset([var.key]) }\n'
    head = repository.clone.push({"envs/prod/keyed.tf": keyed}, "topic")
    number = repository.open("topic")
    await_status(repository, head, "success")
    daemon.stop()
    merged = repository.merge(number)
    watch(daemon, "prod", repository.url, sensitive_variables={"key": "second-secret"})
    daemon.start()
    comment = await_comment(repository.comments, number, "is no longer planned")
    assert "-secret" not in comment + str(run_of(daemon, "prod", merged).show()["vcs"])


def test_the_comment_warns_of_unapplied_changes_only_while_the_pull_request_is_open(daemon, repository):
    watch(daemon, "prod", repository.url)
    start(daemon, repository)
    run_of(daemon, "prod", repository.clone.push({"envs/prod/main.tf": root("medium")})).expect(
        "Needs Confirmation"
    )
    repository.clone.push({"envs/prod/main.tf": root("large")}, "topic")
    number = repository.open("topic")
    warning = "have not been applied yet"
    await_comment(repository.comments, number, warning)
    repository.api(f"pulls/{number}", {"state": "closed"}, "PATCH")
    wait_for("the last comment", lambda: warning not in repository.comments(number)[0])


def test_a_failed_fetch_names_the_proxy_variable_that_it_used(daemon, repository):
    watch(daemon, "prod", repository.url)
    start(daemon, repository)
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        proxy = {"HTTP_PROXY": f"http://127.0.0.1:{refusing.getsockname()[1]}", "NO_PROXY": ""}
        watch(daemon, "prod", repository.url, environment=proxy)
        daemon.reload()
        for command in (("vcs", "sync"), ("doctor", "--config", daemon.config)):
            result = daemon.cli(*command, status=None)
            assert "git ran with HTTP_PROXY" in result.stdout + result.stderr
