"""When auto-apply waits, as the command line, the pages and the forge show it.

The rules themselves are in the history test.
"""

import json
import re
import shutil
from contextlib import closing

import pytest

from harness.console import Console, suggested
from harness.daemon import Run
from harness.forges import start_forge
from harness.git import local_repository
from harness.pages import page
from harness.util import wait_for
from harness.workflow import (
    SCHEDULE,
    await_comment,
    await_status,
    connect,
    fire_schedules,
    nth_run,
    run_of,
    watch,
)

PAUSED, UNREVIEWED = "auto-apply-paused", "unreviewed-destruction"
DATABASE = 'resource "terraform_data" "db" {}\n'
RENAMED = DATABASE.replace('"db"', '"primary"')
SIZED = 'variable "size" { default = "small" }\nresource "terraform_data" "server" { input = var.size }\n'
OPS = {"access": {"ops": "write"}}


def server(size):
    return f'resource "terraform_data" "server" {{ input = "{size}" }}\n'


def status(daemon, name):
    return daemon.json("workspace", "show", name)["status"]


def paused(daemon):
    """The names of the workspaces that the list calls paused."""
    return set(re.findall(r"(?m)^(\S+) .*\bpaused\b", daemon.cli("workspace", "list").stdout))


def attention(daemon):
    """The workspaces that the list's filter has. Its count on the page must agree."""
    listed = daemon.api("organizations/acme/workspaces?filter[current-run][status]=attention")["data"]
    names = {one["attributes"]["name"] for one in listed}
    assert f"Needs attention <b>{len(names)}</b>" in page(daemon, "/app/acme/workspaces")
    return names


def problems(daemon):
    return daemon.json("status")["needs_attention"]["items"]


def start(daemon, user, name, *options):
    started = daemon.cli("--json", "run", "start", name, *options, token=user)
    return Run(daemon, json.loads(started.stdout)["id"])


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def team(daemon):
    for name in ("bob", "ci", "pat"):
        daemon.user(name)
    daemon.extra_config += 'team "ops" { members = ["bob", "ci"] }\nteam "devs" { members = ["pat"] }\n'


class Branch:
    """A repository whose workspaces have applied their first files, with auto-apply."""

    def __init__(self, daemon, tmp_path):
        daemon.server["vcs_poll_interval"] = "1h"
        self.daemon, self.clone = daemon, local_repository(tmp_path)

    def declare(self, name, **settings):
        defaults = {"auto_apply": True, "confirm_first_plan": None}
        watch(self.daemon, name, self.clone.url, "push = true", **defaults | settings)

    def start(self, files, **workspaces):
        self.clone.push(files)
        for name, settings in workspaces.items():
            self.declare(name, **settings)
        self.daemon.start()
        self.daemon.cli("vcs", "sync")
        for name in workspaces:
            self.daemon.apply(name)

    def push(self, files):
        commit = self.clone.push(files)
        self.daemon.cli("vcs", "sync")
        return commit


@pytest.fixture
def branch(daemon, tmp_path):
    return Branch(daemon, tmp_path)


@pytest.fixture
def forge(daemon, tmp_path):
    with closing(start_forge("gitlab", tmp_path / "forge")) as forge:
        connect(daemon, forge.connection | {"poll_interval": "1s"})
        yield forge


@pytest.mark.core
@pytest.mark.usefixtures("team")
def test_a_pause_outlasts_a_crash_and_its_end_applies_nothing(daemon, signalbox, branch):
    bob = Console(daemon, "bob")
    branch.start({"envs/app/main.tf": server("v1")}, app=OPS)
    resume = suggested(bob("workspace", "pause", "app", "--reason", "Incident 42"), "workspace resume")
    daemon.kill()
    daemon.start()

    empty = signalbox("run", "start", "app", "--auto-apply", "--follow")
    assert suggested(empty, "workspace resume") == resume
    for shown in (signalbox("status"), signalbox("workspace", "show", "app")):
        assert 'bob paused it ("Incident 42")' in shown
        assert suggested(shown, "workspace resume") == resume
    waiting = run_of(daemon, "app", branch.push({"envs/app/main.tf": server("v2")})).waits_for(PAUSED)
    assert "Applying this plan ends the pause." in waiting.text()

    confirm = suggested(signalbox(*resume), "run confirm")
    assert (confirm[2], paused(daemon)) == (waiting.id, set())
    daemon.restart()
    assert (waiting.status(), waiting.codes()) == ("planned", [PAUSED])
    signalbox(*confirm, "--yes", "--follow")
    run_of(daemon, "app", branch.push({"envs/app/main.tf": server("v3")})).ends("Applied")

    audit = page(daemon, "audit")
    assert all(text in audit for text in ("paused auto-apply in", "Incident 42", "resumed auto-apply in"))


@pytest.mark.usefixtures("team")
def test_patterns_and_downstream_select_what_a_user_may_apply(daemon, signalbox):
    def results(*arguments, status=0):
        output = daemon.cli("--json", "workspace", *arguments, token="bob", status=status).stdout
        return {one["name"]: one for one in json.loads(output)["workspaces"]}

    access = {"ops": "write", "devs": "plan"}
    for name, upstream in {"net": [], "db": ["net"], "app-a": ["db"], "dns": []}.items():
        daemon.workspace(name, {"main.tf": DATABASE}, depends_on=upstream, access=access)
    daemon.workspace("app-b", {"main.tf": DATABASE}, access={"ops": "plan"})
    daemon.start()

    assert list(results("pause", "net")) == ["net"]
    assert paused(daemon) == {"net"}
    for command in (("pause", "dns"), ("resume", "net")):
        assert "not authorized" in Console(daemon, "pat")("workspace", *command, status=1)
    assert "no workspace matches" in signalbox("workspace", "pause", "dns", "typo-*", status=1)
    assert paused(daemon) == {"net"}

    assert results("pause", "net", "--downstream", "--reason", "Move").keys() == {"net", "db", "app-a"}
    assert paused(daemon) == {"net", "db", "app-a"}
    waiting = daemon.run("db", "--auto-apply").waits_for(PAUSED)

    resumed = results("resume", "db", "app-*", status=1)
    assert "not authorized" in resumed["app-b"]["error"]
    assert resumed["db"]["ended"] == resumed["app-a"]["ended"] == ['bob paused it ("Move")']
    assert (resumed["db"]["waiting_runs"], resumed["app-a"]["waiting_runs"]) == ([waiting.id], [])
    assert paused(daemon) == {"net"}
    assert "net: resumed" in signalbox("workspace", "resume", "*")
    assert "net: not paused" in signalbox("workspace", "resume", "net")


def test_a_stop_with_200_idle_dependents_pauses_one_workspace(daemon, signalbox, branch):
    daemon.server["max_requests_per_second"] = 1_000_000
    for number in range(200):
        branch.declare(f"app-{number}", working_directory="envs/app", depends_on=["net"])
    branch.start({"envs/net/main.tf": server("v1"), "envs/app/main.tf": DATABASE}, net={"auto_apply": False})

    bad = run_of(daemon, "net", branch.push({"envs/net/main.tf": server("v2")})).expect("Needs Confirmation")
    resume = suggested(signalbox("run", "discard", bad.id), "workspace resume")
    assert paused(daemon) == attention(daemon) == {"net"}

    busy = daemon.run("app-7").waits_for(PAUSED)
    assert "stopped or took back a change in the upstream workspace net" in " ".join(busy.text().split())
    # Every copy is made before its original ends.
    signalbox(*resume)
    assert paused(daemon) == {"app-7"}
    busy.confirm().ends("Applied")
    assert paused(daemon) == set()


@pytest.mark.usefixtures("team")
def test_a_pipeline_that_cancels_passes_variables_and_destroys_needs_no_person(daemon, signalbox, branch):
    def deploy(name, size):
        return start(daemon, "ci", name, "--auto-apply", "--var", f"size={size}")

    files = {f"envs/{name}/main.tf": SIZED for name in ("app", "cdn")}
    branch.start(files, app=OPS, cdn=OPS | {"depends_on": ["app"]})
    ci = Console(daemon, "ci")
    for release in ("v1", "v2"):
        ci("workspace", "lock", "app")
        older, newer = deploy("app", f"{release}-rc"), deploy("app", release)
        ci("run", "cancel", older.id)
        ci("workspace", "unlock", "app")
        newer.ends("Applied")
        deploy("cdn", release).ends("Applied")
        ci("run", "start", "*", "--destroy", "--auto-apply", "--follow")
        assert (attention(daemon), problems(daemon)) == (set(), [])

    start(daemon, "bob", "app", "--auto-apply").waits_for(PAUSED).confirm().ends("Applied")
    start(daemon, "ci", "cdn", "--auto-apply").ends("Applied")
    assert paused(daemon) == set()


@pytest.mark.core
def test_a_push_that_renames_a_resource_waits_and_prints_the_line_to_add(daemon, signalbox, branch):
    def advice():
        return daemon.json("config", "check", daemon.config)["advice"]

    branch.start({"envs/app/main.tf": server("v1"), "envs/app/db.tf": DATABASE}, app={})
    assert "auto_apply_deletes" in str(advice())
    assert "advice: in app," in signalbox("config", "check", str(daemon.config))

    waiting = run_of(daemon, "app", branch.push({"envs/app/db.tf": RENAMED})).waits_for(UNREVIEWED)
    assert "terraform_data.db" in signalbox("state", "list", "app")
    [line] = set(re.findall(r"auto_apply_deletes = \[.*?\]", waiting.text()))
    assert line == 'auto_apply_deletes = ["terraform_data.db"]'

    branch.declare("app", blocks=f"{line}\n")
    daemon.reload()
    assert advice() == []
    run_of(daemon, "app", branch.push({"envs/app/main.tf": server("v2")})).ends("Applied")
    waiting.ends("Discarded")
    assert "terraform_data.db" not in signalbox("state", "list", "app")

    other = run_of(daemon, "app", branch.push({"envs/app/db.tf": DATABASE})).waits_for(UNREVIEWED)
    assert 'auto_apply_deletes = ["terraform_data.db", "terraform_data.primary"]' in other.text()


def test_a_schedule_replaces_only_what_is_listed(daemon):
    files = {"main.tf": 'resource "terraform_data" "token" { triggers_replace = timestamp() }\n'}
    for name, patterns in (("listed", ["terraform_data.*"]), ("unlisted", [])):
        daemon.workspace(name, files, SCHEDULE, auto_apply=True, auto_apply_deletes=patterns)
    daemon.start()
    daemon.cli("run", "start", "*", "--follow")
    fire_schedules(daemon, 2)
    nth_run(daemon, "listed", 2).ends("Applied")
    nth_run(daemon, "unlisted", 2).waits_for(UNREVIEWED)


@pytest.mark.parametrize("is_discovered", [False, True], ids=["declared", "discovered"])
def test_a_merge_applies_the_first_plan_and_the_deletion_that_it_showed(daemon, forge, is_discovered):
    def merge(branch, files):
        number, head = forge.open(branch, files)
        await_status(forge, head, "success", description="Planned 1 workspace")
        return run_of(daemon, "envs-app", forge.merge(number, "squash"))

    forge.clone.push({"README.md": "Infrastructure\n"})
    settings = {"working_directory": None, "auto_apply": True, "confirm_first_plan": None}
    if is_discovered:
        watch(daemon, "envs", forge.url, **settings, discover=["envs/**"], engine="terraform")
    else:
        watch(daemon, "envs-app", forge.url, **settings | {"working_directory": "envs/app"})
    daemon.start()
    daemon.cli("vcs", "sync")

    merge("add", {"envs/app/main.tf": server("v1"), "envs/app/db.tf": DATABASE}).ends("Applied")
    assert "1 destroyed" in merge("rename", {"envs/app/db.tf": RENAMED}).ends("Applied").log()
    run_of(daemon, "envs-app", forge.clone.reset().push({"envs/app/db.tf": ""})).waits_for(UNREVIEWED)


def test_a_pull_request_that_renames_a_variable_warns_and_its_merge_waits(daemon, forge):
    forge.clone.push({"envs/app/main.tf": SIZED})
    watch(daemon, "app", forge.url, auto_apply=True, variables={"size": "large"})
    daemon.start()
    daemon.apply("app")

    warning = "size is set, but the code no longer declares it"
    number, head = forge.open("rename", {"envs/app/main.tf": SIZED.replace("size", "tier")})
    await_status(forge, head, "success")
    await_comment(forge.comments, number, warning)

    merged = run_of(daemon, "app", forge.merge(number, "squash")).waits_for("team-values-changed")
    assert warning in " ".join(merged.text().split())
    assert '"large"' in daemon.cli("state", "pull", "app").stdout


def test_a_pull_request_says_that_an_undo_has_paused_its_workspace(daemon, signalbox, forge):
    forge.clone.push({"envs/app/main.tf": server("good")})
    watch(daemon, "app", forge.url, auto_apply=True)
    daemon.start()
    daemon.apply("app")
    bad = run_of(daemon, "app", forge.clone.push({"envs/app/main.tf": server("bad")})).ends("Applied")
    undo = Run(daemon, daemon.json("change", "undo", "latest")["steps"][0]["queued"])
    undo.expect("Needs Confirmation").confirm().ends("Applied")

    number, head = forge.open("db", {"envs/app/db.tf": DATABASE})
    await_status(forge, head, "success", "signalbox/app", "auto-apply is paused")
    await_comment(forge.comments, number, "auto-apply is paused")
    merged = run_of(daemon, "app", forge.merge(number, "squash")).waits_for(PAUSED)
    assert "owner undid" in signalbox("change", "confirm", daemon.latest(), "--yes", status=1)
    merged.act("discard")
    assert "has been undone" in signalbox("run", "retry", bad.id, status=1)


@pytest.mark.core
def test_every_list_has_the_same_status(daemon, signalbox, branch):
    names = ("a", "b", "c")
    branch.start({f"envs/{name}/main.tf": server("v1") for name in names}, a={}, b={}, c={})
    commit = branch.push({f"envs/{name}/main.tf": server("v2") + DATABASE for name in names})
    for name in names:
        run_of(daemon, name, commit).ends("Applied")
    assert (attention(daemon), problems(daemon)) == (set(), [])

    undo = daemon.json("change", "undo", commit[:8])
    assert [(one["status"], one["workspace_count"]) for one in problems(daemon)] == [("Paused", 3)]
    resume = suggested(signalbox("status"), "workspace resume")
    assert "undone by owner" in signalbox("change", "show", commit[:8])
    assert 'id="retry"' not in page(daemon, f"/app/acme/changes/{undo['change']}")
    for step in undo["steps"]:
        Run(daemon, step["queued"]).expect("Needs Confirmation")
    signalbox("change", "discard", undo["change"], "--yes")
    assert "undone by" not in signalbox("change", "show", commit[:8])
    assert paused(daemon) == attention(daemon) == set(names)
    signalbox(*resume)
    assert {status(daemon, name)["currency"] for name in names} == {"up-to-date"}

    signalbox("state", "rollback", "a", str(daemon.json("state", "history", "a")["states"][1]["serial"]))
    assert status(daemon, "a")["currency"] == "paused"
    assert "Up to date" not in page(daemon, "/app/acme/workspaces/a")
    assert "paused by owner" in page(daemon, "/app/acme/workspaces")
    assert attention(daemon) == {"a"}

    shutil.rmtree(branch.clone.url.removeprefix("file://"))
    daemon.cli("vcs", "sync", status=None)
    wait_for("the interruption", lambda: status(daemon, "b")["currency"] == "unknown")
    assert "up to date" not in signalbox("workspace", "show", "b").lower()
    assert attention(daemon) == set(names)


@pytest.mark.core
def test_a_repair_under_its_users_lock_goes_before_the_push_of_the_rename(daemon, signalbox, branch):
    branch.start({"envs/app/main.tf": DATABASE + server("small")}, app={})
    signalbox("workspace", "lock", "app")
    pushed = run_of(daemon, "app", branch.push({"envs/app/main.tf": RENAMED + server("small")}))
    signalbox("state", "mv", "app", "terraform_data.db", "terraform_data.primary", "--yes")
    signalbox("workspace", "unlock", "app")
    pushed.ends("No Changes")
    assert status(daemon, "app")["currency"] == "paused"
    signalbox(*suggested(pushed.log(), "workspace resume"))
    assert status(daemon, "app")["currency"] == "up-to-date"
