"""When pushes stop arriving, the workspace list, the workspace, the web UI and a notification say so."""

import json
import threading
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from harness.forge_stubs import TOKEN, GitHub, GitLab
from harness.pages import page
from harness.tools import TOOLS
from harness.util import execute, wait_for
from harness.workflow import await_comment, await_status, connect, monorepo, root, run_of, watch

STOPPED, RESUMED = "Pushes Are Not Arriving", "Pushes Are Arriving Again"


@pytest.fixture
def forge(request, tmp_path):
    with closing(getattr(request, "param", GitHub)(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("dev", "prod", "staging"))
        yield forge
    assert forge.problems == []


def notification(url, kind="generic"):
    return f'notification "{kind}" {{\ntype = "{kind}"\nurl = "{url}"\n}}\n'


def start(daemon, forge, poll_interval="1h"):
    connect(daemon, forge.connection(poll_interval=poll_interval))
    daemon.start()
    daemon.cli("vcs", "sync")


def interruptions(daemon, user=None):
    listed = json.loads(daemon.cli("--json", "workspace", "list", token=user).stdout)["workspaces"]
    return {one["name"]: one["interruption"] for one in listed if one["interruption"]}


def query(daemon, statement):
    database = daemon.data_dir / "signalbox.db"
    return execute(TOOLS / "sqlite/bin/sqlite3", "-cmd", ".timeout 10000", database, statement).stdout.strip()


def queued_messages(daemon):
    """A sync returns only after its messages are queued, so this can show that none was."""
    return int(query(daemon, "SELECT count(*) FROM deliveries WHERE id LIKE 'interruption-%'"))


def backdate(daemon):
    """Restarts the daemon with an interruption that began long ago."""
    daemon.kill()
    since = "json_set(data, '$.current[0].since', '2001-01-01T00:00:00Z')"
    query(daemon, f"UPDATE tracked SET data = {since} WHERE kind = 'interruptions'")
    daemon.serve()


def await_message(received, title):
    def find():
        return [
            one for one in received if "interruption" in one and one["notifications"][0]["message"] == title
        ]

    (message,) = wait_for(title, find)
    return message


def test_an_expired_token_is_shown_everywhere_and_announced_once(daemon, forge, receiver):
    url, received = receiver
    daemon.user("ada")
    daemon.user("bob")
    daemon.extra_config += 'team "developers" { members = ["ada"] }\nteam "others" { members = ["bob"] }\n'
    watch(daemon, "dev", forge.clone_url, access={"developers": "read"}, blocks=notification(url, "slack"))
    for name in ("prod", "staging"):
        watch(daemon, name, forge.clone_url, blocks=notification(url))
    daemon.workspace("uploaded", access={"others": "read"})
    start(daemon, forge)
    assert interruptions(daemon) == {}

    forge.tokens.clear()
    before = datetime.now(UTC)
    pushed = forge.clone.push({"envs/dev/main.tf": root("large")})
    daemon.cli("vcs", "sync", status=1)
    found = interruptions(daemon)
    assert list(found) == ["dev", "prod", "staging"]
    assert before <= datetime.fromisoformat(found["prod"]["since"]) <= datetime.now(UTC)
    assert daemon.json("workspace", "show", "prod")["interruption"] == found["prod"]
    listed = daemon.cli("workspace", "list")
    assert listed.stdout.count("(no pushes)") == 3
    assert listed.stderr.count("pushes to acme/infra have not reached 3 workspaces since") == 1
    shown = daemon.cli("workspace", "show", "prod").stdout
    pages = page(daemon, "workspaces"), page(daemon, "workspaces/prod")
    assert [one.count(">no pushes<") for one in pages] == [3, 1]
    for text in (listed.stderr, shown, *pages):
        assert "Authentication failed" in text
        assert TOKEN not in text
        assert found["prod"]["since"][:19].replace("T", " ") in text
    assert "not reaching 1 workspace." in page(daemon, "workspaces", "ada")
    assert "acme/infra" not in page(daemon, "workspaces", "bob")
    assert queued_messages(daemon) == 0

    backdate(daemon)
    stopped = await_message(received, STOPPED)
    assert stopped["interruption"]["workspaces"] == ["prod", "staging"]
    (slack,) = wait_for("the Slack message", lambda: [one["text"] for one in received if "text" in one])
    assert "have not reached dev since 2001-01-01" in slack
    assert "prod" not in slack
    daemon.restart()
    assert interruptions(daemon)["prod"]["since"] == "2001-01-01T00:00:00Z"
    daemon.cli("vcs", "sync", status=1)
    assert queued_messages(daemon) == 2

    forge.tokens.add(TOKEN)
    daemon.cli("vcs", "sync")
    assert queued_messages(daemon) == 4
    wait_for("the end of the interruption", lambda: interruptions(daemon) == {})
    assert "no pushes" not in page(daemon, "workspaces")
    wait_for("the recovery", lambda: any(one.get("interruption", {}).get("ended_at") for one in received))
    assert TOKEN not in json.dumps(received)
    run_of(daemon, "dev", pushed)


@pytest.mark.parametrize(
    ("forge", "status", "is_fork"),
    [(GitLab, 403, True), (GitLab, 404, False), (GitHub, 422, False)],
    indirect=["forge"],
)
def test_a_refusal_of_one_pull_request_is_reported_there(daemon, forge, status, is_fork):
    watch(daemon, "dev", forge.clone_url)
    start(daemon, forge)
    number, head = forge.open("topic", {"envs/dev/main.tf": root("large")}, fork=is_fork)
    forge.fault = lambda method, path: method == "POST" and "/statuses/" in path and (status, {}, "Not here")
    daemon.cli("vcs", "sync")

    await_comment(forge.comments_of, number, "because they were refused")
    wait_for("the reason", lambda: "Not here" in daemon.cli("vcs", "explain", "dev").stdout)
    assert interruptions(daemon) == {}

    refuse, forge.fault = (
        forge.fault,
        lambda method, path: refuse(method, path) if head in path else outage(method),
    )
    forge.clone.reset().push({"envs/dev/extra.tf": "# Another commit\n"})
    daemon.cli("vcs", "sync")
    assert "Expired" in json.dumps(wait_for("the interruption", lambda: interruptions(daemon))["dev"])

    forge.fault = lambda method, path: None
    daemon.restart()
    wait_for("the statuses", lambda: forge.statuses(head))
    wait_for("no warning", lambda: "were refused" not in forge.comments_of(number)[0])


@pytest.mark.parametrize("forge", [GitHub, GitLab], indirect=True)
def test_locked_conversations_are_no_outage_but_a_token_that_cannot_comment_is(daemon, forge):
    def is_comment(method, path):
        return method != "GET" and ("/comments" in path or "/notes" in path)

    def checks():
        return [path for _, path, status in forge.answered if path.endswith("/0") and status == 404]

    watch(daemon, "dev", forge.clone_url)
    start(daemon, forge)
    locked = 403, {}, "Unable to create comment because issue is locked."
    forge.fault = lambda method, path: method == "POST" and is_comment(method, path) and locked
    heads = [forge.open(size, {"envs/dev/main.tf": root(size)})[1] for size in ("large", "huge")]
    daemon.cli("vcs", "sync")
    for head in heads:
        await_status(forge, head, "success")
    wait_for("a check of the permission for each", lambda: len(checks()) >= 2)
    wait_for("the reason", lambda: "is locked" in daemon.cli("vcs", "explain", "dev").stdout)
    assert interruptions(daemon) == {}

    forge.fault = lambda method, path: is_comment(method, path) and (403, {}, "Resource not accessible")
    forge.open("third", {"envs/dev/main.tf": root("tiny")})
    daemon.cli("vcs", "sync")
    assert "not accessible" in wait_for("the interruption", lambda: interruptions(daemon))["dev"]["reason"]


@pytest.mark.parametrize("forge", [GitLab], indirect=True)
def test_a_protected_source_branch_is_no_outage(daemon, forge):
    watch(daemon, "dev", forge.clone_url)
    start(daemon, forge)
    number, head = forge.open("release", {"envs/dev/main.tf": root("large")})
    forge.fault = lambda method, path: path.endswith(f"/statuses/{head}") and (403, {}, "Forbidden")
    daemon.cli("vcs", "sync")
    await_comment(forge.comments_of, number, "because they were refused")
    assert interruptions(daemon) == {}


def outage(method):
    return method == "POST" and (401, {}, "Expired")


def test_refused_statuses_are_shown_and_announced(daemon, forge, receiver):
    url, received = receiver
    watch(daemon, "dev", forge.clone_url, blocks=notification(url))
    start(daemon, forge)
    forge.fault = lambda method, path: (403, {}, "Resource not accessible") if method == "POST" else None
    _, head = forge.open("topic", {"envs/dev/main.tf": root("large")})
    daemon.cli("vcs", "sync")

    found = wait_for("the interruption", lambda: interruptions(daemon))["dev"]
    assert found["only_statuses"]
    listed = daemon.cli("workspace", "list")
    assert "dev (no statuses)" in listed.stdout
    for text in (listed.stderr, page(daemon, "workspaces"), page(daemon, "workspaces/dev")):
        assert "Resource not accessible" in text
    backdate(daemon)
    assert await_message(received, "Statuses Are Not Being Sent")["interruption"]["workspaces"] == ["dev"]

    forge.fault = lambda method, path: None
    daemon.restart()
    await_status(forge, head, "success")
    await_message(received, "Statuses Are Being Sent Again")
    assert interruptions(daemon) == {}


def test_a_missing_branch_affects_only_its_workspace(daemon, forge, receiver):
    url, received = receiver
    forge.clone.push({}, branch="release")
    watch(daemon, "dev", forge.clone_url, blocks=notification(url))
    watch(daemon, "prod", forge.clone_url, ref="release", blocks=notification(url))
    start(daemon, forge)
    commit = forge.git("rev-parse", "release")[0]
    forge.git("branch", "--delete", "--force", "release")
    daemon.cli("vcs", "sync")
    found = interruptions(daemon)
    assert list(found) == ["prod"]
    assert "no branch or tag for release" in found["prod"]["reason"]
    backdate(daemon)
    assert await_message(received, STOPPED)["interruption"]["workspaces"] == ["prod"]

    forge.git("tag", "release", commit)
    daemon.cli("vcs", "sync")
    assert "start a run to accept that" in interruptions(daemon)["prod"]["reason"]
    daemon.cli("run", "start", "prod")
    await_message(received, RESUMED)
    assert (interruptions(daemon), queued_messages(daemon)) == ({}, 2)


def test_correcting_the_url_ends_an_interruption(daemon, forge, receiver):
    url, received = receiver
    watch(
        daemon, "prod", forge.clone_url.replace("infra", "typo"), vcs="push = true", blocks=notification(url)
    )
    connect(daemon, forge.connection(poll_interval="1h"))
    daemon.start()
    daemon.cli("vcs", "sync", status=1)
    backdate(daemon)
    await_message(received, STOPPED)
    watch(daemon, "prod", forge.clone_url, vcs="push = true", blocks=notification(url))
    daemon.reload()
    await_message(received, RESUMED)
    assert interruptions(daemon) == {}


def test_failed_discovery_is_an_interruption(daemon, forge):
    watch(daemon, "explicit", forge.clone_url, working_directory="envs/dev")
    source = f'source "git" {{ url = "{forge.clone_url}" }}\nvcs {{ push = true }}\n'
    daemon.workspace("found", blocks=source, discover=["envs/prod"])
    start(daemon, forge)
    forge.clone.push({"atlantis.yaml": "version: 9\n"})
    daemon.cli("vcs", "sync")
    ((name, found),) = interruptions(daemon).items()
    assert name != "explicit"
    assert "signalbox config discovery" in found["reason"]
    forge.clone.push({"atlantis.yaml": "version: 3\n"})
    daemon.cli("vcs", "sync")
    assert interruptions(daemon) == {}


def test_low_space_is_an_interruption(daemon, forge):
    watch(daemon, "prod", forge.clone_url)
    connect(daemon, forge.connection(poll_interval="1s"))
    daemon.server["min_free_space"] = "1000TiB"
    daemon.start()
    assert "min_free_space" in wait_for("the interruption", lambda: interruptions(daemon))["prod"]["reason"]


@pytest.mark.slow
def test_a_fetch_that_hangs_is_announced(daemon, forge, receiver):
    url, received = receiver
    watch(daemon, "prod", forge.clone_url, blocks=notification(url))
    start(daemon, forge, poll_interval="1s")
    released = threading.Event()
    forge.can_fetch = lambda token, repository: released.wait()
    try:
        assert "in progress" in await_message(received, STOPPED)["interruption"]["reason"]
        assert list(interruptions(daemon)) == ["prod"]
    finally:
        released.set()
    await_message(received, RESUMED)


@pytest.mark.parametrize("forge", [GitHub, GitLab], indirect=True)
def test_doctor_warns_before_a_token_expires(daemon, forge):
    watch(daemon, "prod", forge.clone_url)
    connect(daemon, forge.connection())

    def health(days):
        forge.token_expires_at = days and datetime.now(UTC) + timedelta(days=days)
        findings = json.loads(daemon.admin("--json", "doctor", status=None).stdout)["findings"]
        return [one["health"] for one in findings if one["what"] == "connection"]

    assert [health(days) for days in (None, 32, 28)] == [[], ["good"], ["warning"]]
