"""What happens between the consent to a plan and its apply. See also test_team_week.py."""

import re
from pathlib import Path

import pytest

from harness.console import Console, suggested
from harness.daemon import Daemon, Run
from harness.git import Clone, local_repository
from harness.util import write_files
from harness.workflow import (
    await_status,
    connect,
    nth_run,
    run_of,
    runs,
    watch,
)

PUSH = "push = true"
VARIABLE = 'variable "size" {}\n'


def server(size: str) -> str:
    """A resource and an output with the value of this expression."""
    return (
        f'resource "terraform_data" "server" {{ input = {size} }}\n'
        'output "size" { value = terraform_data.server.input }\n'
    )


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def clone(daemon, tmp_path):
    """Only `vcs sync` and new runs poll its repository."""
    daemon.server["vcs_poll_interval"] = "1h"
    return local_repository(tmp_path)


def start(daemon: Daemon) -> None:
    daemon.start()
    daemon.cli("vcs", "sync")


def push(daemon: Daemon, clone: Clone, files: dict[str, str]) -> str:
    commit = clone.push(files)
    daemon.cli("vcs", "sync")
    return commit


def discover(daemon: Daemon, clone: Clone, label: str, pattern: str, **settings: object) -> None:
    blocks = f'source "git" {{ url = "{clone.url}" }}\nvcs {{ {PUSH} }}\n'
    daemon.workspace(label, blocks=blocks, discover=[pattern], auto_apply=True, **settings)


def freeze(signalbox: Console, pattern: str = "*") -> list[str]:
    """Starts a freeze, and returns the command that ends it."""
    return suggested(signalbox("freeze", "start", pattern, "--reason", "Incident 42"), "freeze end")


def named_runs(text: str) -> list[str]:
    """The runs in the first column of a table."""
    return re.findall(r"(?m)^run-\w+", text)


def await_frozen(run: Run) -> Run:
    """Waits until only a freeze keeps the plan from being applied."""
    return run.wait_until("it was frozen", lambda: run.codes() == ["frozen"])


@pytest.mark.parametrize("consent", ["confirmed", "approved", "automatic"])
def test_a_revert_ends_a_frozen_plan(daemon, signalbox, clone, consent):
    database = {"envs/app/database.tf": 'resource "terraform_data" "database" {}\n'}
    clone.push({"envs/app/main.tf": server("1")} | database)
    watch(daemon, "app", clone.url, PUSH, auto_apply=consent != "confirmed", auto_apply_deletes=["*"])
    daemon.user("ada")
    daemon.user("bob")
    daemon.owners += ["ada", "bob"]
    if consent == "approved":
        daemon.extra_config = 'approval "deletions" {\nworkspaces = ["app"]\nactions = ["delete"]\n}\n'
    start(daemon)
    daemon.apply("app")
    end = freeze(signalbox)
    deletion = run_of(daemon, "app", push(daemon, clone, {"envs/app/database.tf": ""})).waits_for("frozen")
    # The author of a direct push is unknown, so the rule needs two approvals.
    for name in {"confirmed": ["ada"], "approved": ["ada", "bob"], "automatic": []}[consent]:
        daemon.cli("run", "confirm", deletion.id, "--yes", token=name)
    assert deletion.show()["label"] == "Confirmed, frozen"

    revert = run_of(daemon, "app", push(daemon, clone, database))
    deletion.ends("Canceled" if consent == "automatic" else "Discarded")
    revert.ends("No Changes")
    assert named_runs(signalbox(*end)) == []


@pytest.mark.parametrize("destroy", ["of the commit", "of a user"])
def test_restoring_a_root_ends_its_frozen_destroy_even_without_a_poll(daemon, signalbox, clone, destroy):
    clone.push({"live/db/main.tf": server("1"), "live/app/main.tf": server("2")})
    discover(daemon, clone, "live", "live/**")
    start(daemon)
    daemon.apply("live-db")
    end = freeze(signalbox)
    clone.git("rm", "-r", "live/db")
    push(daemon, clone, {})
    run = nth_run(daemon, "live-db", 2).waits_for("frozen")
    if destroy == "of a user":
        run.act("discard")
        run = daemon.run("live-db", "--destroy").waits_for("frozen")
    assert run.confirm().show()["label"] == "Confirmed, frozen"

    clone.push({"live/db/main.tf": server("1")})
    signalbox(*end)
    run.ends("Canceled")
    assert "terraform_data" in signalbox("state", "list", "live-db")


@pytest.mark.slow
def test_discarding_a_change_stops_its_frozen_runs(daemon, signalbox, clone):
    clone.push({"README.md": "Infrastructure\n"})
    watch(daemon, "automatic", clone.url, PUSH, auto_apply=True)
    watch(daemon, "manual", clone.url, PUSH)
    start(daemon)
    end = freeze(signalbox)
    commit = push(daemon, clone, {f"envs/{name}/main.tf": server("1") for name in ("automatic", "manual")})
    automatic = await_frozen(run_of(daemon, "automatic", commit))
    manual = run_of(daemon, "manual", commit).expect("Needs Confirmation").confirm()
    assert [run.show()["label"] for run in (automatic, manual)] == ["Confirmed, frozen"] * 2
    assert {*named_runs(signalbox(*end, "--dry-run"))} == {automatic.id, manual.id}

    signalbox("change", "discard", commit, "--yes")
    assert named_runs(signalbox(*end)) == []
    # A queued apply can only end as Canceled.
    automatic.ends("Canceled")
    manual.ends("Discarded")
    assert [len(runs(daemon, name)) for name in ("automatic", "manual")] == [1, 1]


def test_an_outage_never_puts_an_older_commit_over_a_newer_one(daemon, clone):
    clone.push({"envs/app/main.tf": server("1")})
    watch(daemon, "app", clone.url, PUSH, auto_apply=True)
    start(daemon)
    daemon.cli("workspace", "lock", "app")
    away = Path(clone.url).rename(f"{clone.url}.away")
    # Its poll fails, so this run fetches the branch when it starts.
    first = daemon.run("app", "--auto-apply")
    away.rename(clone.url)
    older = run_of(daemon, "app", push(daemon, clone, {"envs/app/main.tf": server("2")}))
    newest = clone.push({"envs/app/main.tf": server("3")})
    daemon.cli("workspace", "unlock", "app")
    assert first.ends("Applied").show()["commit"]["sha"] == newest
    daemon.cli("vcs", "sync")
    older.ends("Discarded")
    run_of(daemon, "app", newest).ends("No Changes")
    assert daemon.outputs("app") == {"size": 3}


def test_a_corrected_variable_needs_a_new_confirmation(daemon, signalbox):
    files = {"main.tf": VARIABLE + server("var.size")}
    daemon.workspace("app", files, variables={"size": "wrong"})
    daemon.start()
    end = freeze(signalbox)
    run = daemon.run("app").expect("Needs Confirmation").confirm()
    daemon.workspace("app", files, variables={"size": "right"})
    daemon.reload()
    run.waits_for("variables-changed")
    assert named_runs(signalbox(*end)) == []
    shown = signalbox("run", "show", run.id)
    assert "Needs Confirmation" in shown
    assert "Warning: The plan has the old value of size" in shown

    signalbox(*suggested(shown, "run replan"))
    second = nth_run(daemon, "app", 2).expect("Needs Confirmation")
    daemon.workspace("app", files, variables={"size": "later"})
    daemon.reload()
    # A confirmation that was given with the warning in view applies the plan as it is.
    shown = signalbox("run", "show", second.waits_for("variables-changed").id)
    assert "the old value of size" in signalbox(*suggested(shown, "run confirm"), "--yes")
    second.ends("Applied")
    assert daemon.outputs("app") == {"size": "right"}


def test_a_corrected_variable_repeats_the_plan_of_a_push(daemon, signalbox, clone):
    clone.push({"README.md": "Infrastructure\n"})
    watch(daemon, "app", clone.url, PUSH, auto_apply=True, variables={"size": "wrong"})
    start(daemon)
    end = freeze(signalbox)
    commit = push(daemon, clone, {"envs/app/main.tf": VARIABLE + server("var.size")})
    outdated = await_frozen(run_of(daemon, "app", commit))
    watch(daemon, "app", clone.url, PUSH, auto_apply=True, variables={"size": "right"})
    daemon.reload()
    assert "size changed after the plan was made" in outdated.ends("Canceled").text()
    repeated = await_frozen(nth_run(daemon, "app", 2))
    assert named_runs(signalbox(*end)) == [repeated.id]
    repeated.ends("Applied")
    assert daemon.outputs("app") == {"size": "right"}


def test_a_pattern_orders_discovered_workspaces(daemon, signalbox, clone):
    clone.push({"README.md": "Infrastructure\n"})
    discover(daemon, clone, "staging", "live/staging/**")
    discover(daemon, clone, "prod", "live/prod/**", depends_on=["stagign-*"])
    daemon.config.write_text(daemon.config_text())
    assert "stagign-*" in signalbox("config", "check", str(daemon.config), status=2)
    discover(daemon, clone, "prod", "live/prod/**", depends_on=["staging-*"])
    start(daemon)

    files = {"live/staging/app/main.tf": server('file("missing")'), "live/prod/app/main.tf": server("1")}
    commit = push(daemon, clone, files)
    run_of(daemon, "staging-app", commit).ends("Plan Errored")
    held = run_of(daemon, "prod-app", commit).waits_for("upstream-failed")
    assert "Held, because the run in staging-app" in held.text()
    assert held.status() == "pending"


def test_an_unmatched_pattern_holds_a_run_until_it_is_overridden(daemon, signalbox, clone):
    clone.push({"README.md": "Infrastructure\n"})
    discover(daemon, clone, "staging", "live/staging/**")
    discover(daemon, clone, "prod", "live/prod/**", depends_on=["staging-*"])
    start(daemon)
    held = run_of(daemon, "prod-app", push(daemon, clone, {"live/prod/app/main.tf": server("1")}))
    assert "depends on staging-*, which no workspace" in held.waits_for("config-conflict").text()

    signalbox("run", "override", held.id, "config-conflict", "--reason", "No staging yet", "--yes")
    held.waits_for("first-plan")


def test_a_root_that_moves_into_a_frozen_directory_is_frozen(daemon, signalbox, clone):
    files = {"main.tf": server("1"), "data.tf": 'resource "terraform_data" "data" {}\n'}
    clone.push(
        {f"live/dev/db/{name}": text for name, text in files.items()} | {"live/prod/app/main.tf": server("2")}
    )
    discover(daemon, clone, "live", "live/**")
    start(daemon)
    daemon.apply("live-dev-db")
    end = freeze(signalbox, "live-prod-*")
    clone.git("mv", "live/dev/db", "live/prod/db")
    run_of(daemon, "live-dev-db", push(daemon, clone, {})).ends("No Changes")

    run = run_of(daemon, "live-dev-db", push(daemon, clone, {"live/prod/db/data.tf": ""}))
    assert run.waits_for("source-changed").confirm().codes() == ["frozen"]
    assert run.show()["plan"]["destructions"] == 1
    assert named_runs(signalbox(*end)) == [run.id]
    run.ends("Applied")


def test_removing_a_rule_applies_only_what_others_approved(daemon, signalbox):
    daemon.user("ada")
    daemon.user("bob")
    team = 'team "ops" { members = ["ada", "bob", "owner"] }\n'
    daemon.extra_config = team + 'approval "prod" {\nworkspaces = ["*"]\ncount = 2\n}\n'
    for name in ("alone", "approved"):
        daemon.workspace(name, {"main.tf": server("1")}, access={"ops": "write"})
    daemon.start()
    alone, approved = (daemon.run(name).waits_for("needs-approval") for name in ("alone", "approved"))
    alone.confirm()
    for user in ("ada", "bob"):
        daemon.cli("run", "confirm", approved.id, "--yes", token=user)

    daemon.extra_config = team
    preview = daemon.preview()
    assert (approved.id in preview, alone.id in preview) == (True, False), preview
    daemon.reload()
    approved.ends("Applied")
    shown = signalbox("run", "show", alone.waits_for("confirmation-lapsed").id)
    assert "the rule prod no longer applies" in shown
    signalbox(*suggested(shown, "run confirm"), "--yes", "--follow")
    alone.ends("Applied")


def test_bulk_confirmation_leaves_out_the_first_plans_after_init(daemon, signalbox, tmp_path):
    root = write_files(tmp_path / "infra", {f"{name}/main.tf": server("1") for name in ("app", "db")})
    options = ("--output", daemon.config, "--data-dir", daemon.data_dir, "--listen", daemon.host)
    assert daemon.json("init", root, *options)["workspaces"] == ["app", "db"]
    daemon.serve()
    daemon.token = ""
    daemon.token = daemon.json("login-config")["token"]

    shown = signalbox("run", "start", "*", "--follow", status=4)
    assert "also needs --include WORKSPACE" in shown
    confirm = suggested(shown, "change confirm")
    assert "add --include app" in signalbox(*confirm, status=1)
    assert "add --include db" in signalbox(*confirm, "--include", "app", "--follow", status=4)
    states = {run["workspace"]: run["state"] for run in daemon.json("run", "list")["runs"]}
    assert states == {"app": "Applied", "db": "Needs Confirmation"}


@pytest.mark.slow
def test_two_reviewed_merges_in_a_freeze_stay_reviewed(daemon, signalbox, gitea, repository):
    repository.clone.push({"envs/app/main.tf": server("1")})
    watch(daemon, "app", repository.url, "push = true\nauto_apply_reviewed = true\npull_requests {}")
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    start(daemon)
    daemon.apply("app")
    end = freeze(signalbox)

    merged = []
    for name in ("first", "second"):
        files = {f"envs/app/{name}.tf": f'output "{name}" {{ value = true }}\n'}
        head = repository.clone.reset().push(files, name)
        number = repository.open(name)
        await_status(repository, head, "success", "signalbox/app", "applies are frozen")
        commit = repository.merge(number)
        merged.append(await_frozen(run_of(daemon, "app", commit)))
    merged[0].ends("Canceled")
    assert named_runs(signalbox(*end)) == [merged[1].id]
    await_status(repository, commit, "success", "signalbox/app (apply)", "matches the reviewed plan")
    assert daemon.outputs("app") == {"size": 1, "first": True, "second": True}


def test_a_new_policy_set_checks_a_frozen_plan(daemon, signalbox, clone, tmp_path):
    clone.push({"README.md": "Infrastructure\n"})
    watch(daemon, "app", clone.url, PUSH, auto_apply=True)
    start(daemon)
    end = freeze(signalbox)
    frozen = await_frozen(run_of(daemon, "app", push(daemon, clone, {"envs/app/main.tf": server("1")})))
    files = {
        "sentinel.hcl": 'policy "no" {\nsource = "./no.sentinel"\nenforcement_level = "hard-mandatory"\n}',
        "no.sentinel": "main = false",
    }
    daemon.extra_config = f'policy_set "rules" {{ path = "{write_files(tmp_path / "rules", files)}" }}'
    daemon.restart()
    frozen.ends("Canceled")
    assert named_runs(signalbox(*end)) == []
    assert "rules/no" in signalbox("run", "show", nth_run(daemon, "app", 2).ends("Plan Errored").id)


def test_a_plan_waits_for_its_repository_after_a_freeze(daemon, signalbox, clone):
    clone.push({"README.md": "Infrastructure\n"})
    watch(daemon, "app", clone.url, PUSH, auto_apply=True)
    start(daemon)
    end = freeze(signalbox)
    run = await_frozen(run_of(daemon, "app", push(daemon, clone, {"envs/app/main.tf": server("1")})))
    Path(clone.url).rename(f"{clone.url}.away")
    signalbox(*end)
    run.waits_for("repository-unreachable")
    Path(f"{clone.url}.away").rename(clone.url)
    signalbox("vcs", "sync")
    run.ends("Applied")


def test_roots_that_are_deleted_together_are_destroyed_in_order(daemon, clone):
    clone.push({f"{stage}/{name}/main.tf": server("1") for stage in ("staging", "prod") for name in "ab"})
    discover(daemon, clone, "staging", "staging/**")
    discover(daemon, clone, "prod", "prod/**", depends_on=["staging-*"])
    start(daemon)
    for name in ("staging-a", "prod-a"):
        daemon.apply(name)
    clone.git("rm", "-r", "staging/a", "prod/a")
    push(daemon, clone, {})
    upstream = nth_run(daemon, "staging-a", 2).waits_for("downstream-unfinished")
    nth_run(daemon, "prod-a", 2).expect("Needs Confirmation").confirm().ends("Applied")
    upstream.expect("Needs Confirmation")


def test_an_override_lapses_with_the_permission(daemon, signalbox, clone):
    def configure(rescuers):
        daemon.extra_config = f'team "rescue" {{ members = {rescuers} }}\n'
        daemon.extra_config += 'approval "all" { override_teams = ["rescue"] }\n'

    clone.push({"envs/app/main.tf": server("1")})
    watch(daemon, "app", clone.url, PUSH)
    daemon.user("ada")
    daemon.owners += ["ada"]
    configure('["ada"]')
    start(daemon)
    end = freeze(signalbox)
    run = daemon.run("app").waits_for("needs-approval")
    daemon.cli("run", "override", run.id, "needs-approval", "--reason", "Urgent", "--yes", token="ada")
    assert run.codes() == ["frozen"]
    configure("[]")
    daemon.restart()
    assert named_runs(signalbox(*end)) == []
    run.waits_for("needs-approval")


def test_blocks_change_without_mixing_up_states(daemon, clone, scratch):
    def root(name):
        paths = f'path = "{scratch}/{name}"\nworkspace_dir = "{scratch}/{name}.d"'
        return f'terraform {{\nbackend "local" {{\n{paths}\n}}\n}}\n{VARIABLE}{server("var.size")}'

    clone.push({"dev/a/main.tf": root("a"), "dev/a/one.tfvars": "size = 1", "prod/x/main.tf": server("1")})
    discover(daemon, clone, "old", "dev/**")
    discover(daemon, clone, "prod", "prod/**")
    start(daemon)
    daemon.run("old-a-one").waits_for("new-external-state").confirm().ends("Applied")
    second = push(daemon, clone, {"dev/a/two.tfvars": "size = 2", "dev/a/common.tfvars": "size = 0"})
    run_of(daemon, "old-a-two", second).waits_for("new-external-state").confirm().ends("Applied")

    daemon.remove_workspace("old")
    discover(daemon, clone, "dev", "dev/**")
    daemon.restart()
    daemon.cli("vcs", "sync")
    for name in ("dev-a-one", "dev-a-two"):
        daemon.run(name).ends("No Changes")

    clone.git("mv", "dev/a", "prod/a")
    push(daemon, clone, {})
    assert "prod-a-two now has" in daemon.cli("run", "start", "dev-a-two", "--destroy", status=1).stderr


def gate(when: str, path: Path) -> str:
    """A hook that waits while the file exists."""
    return f'hook "gate" {{\nwhen = "{when}"\ncommand = "while [ -e {path} ]; do sleep 0.1; done"\n}}\n'


def test_a_confirmation_finds_a_revert_that_no_poll_has_seen(daemon, clone):
    clone.push({"live/db/main.tf": server("1"), "live/app/main.tf": server("2")})
    discover(daemon, clone, "live", "live/**")
    start(daemon)
    daemon.apply("live-db")
    clone.git("rm", "-r", "live/db")
    push(daemon, clone, {"live/app/main.tf": server("3")})
    destroy = nth_run(daemon, "live-db", 2).expect("Needs Confirmation")
    edit = nth_run(daemon, "live-app", 1).waits_for("first-plan")
    daemon.cli("vcs", "sync")

    clone.push({"live/db/main.tf": server("1"), "live/app/main.tf": server("2")})
    edit.confirm().ends("Canceled")
    destroy.ends("Discarded")


def test_a_queued_apply_waits_for_the_pushes_of_an_outage(daemon, clone, scratch):
    clone.push({"envs/app/main.tf": server("1")})
    watch(daemon, "app", clone.url, PUSH)
    daemon.workspace("busy", {"main.tf": server("1")}, blocks=gate("before_plan", scratch / "gate"))
    daemon.server["max_concurrent_runs"] = 1
    start(daemon)
    bad = run_of(daemon, "app", push(daemon, clone, {"envs/app/main.tf": server("2")}))
    bad.expect("Needs Confirmation")
    (scratch / "gate").touch()
    busy = daemon.run("busy")
    busy.wait_until("its hook started", lambda: "hook gate" in busy.log())
    bad.confirm().waits_for("slot")

    daemon.kill()
    (scratch / "gate").unlink()
    clone.push({"envs/app/main.tf": server("1")})
    daemon.serve()
    bad.ends("Canceled")


def test_a_rotated_credential_needs_a_new_confirmation(daemon, signalbox):
    files = {"main.tf": server("1")}
    daemon.workspace("app", files, sensitive_environment={"CLOUD_TOKEN": "old-token"})
    daemon.start()
    end = freeze(signalbox)
    run = daemon.run("app").expect("Needs Confirmation").confirm()
    daemon.workspace("app", files, sensitive_environment={"CLOUD_TOKEN": "new-token"})
    daemon.reload()
    assert "the old value of CLOUD_TOKEN" in signalbox("run", "show", run.waits_for("variables-changed").id)
    assert named_runs(signalbox(*end)) == []


def test_a_freeze_names_the_apply_that_it_does_not_stop(daemon, signalbox, scratch):
    (scratch / "gate").touch()
    daemon.workspace("app", {"main.tf": server("1")}, blocks=gate("before_apply", scratch / "gate"))
    daemon.start()
    run = daemon.run("app", "--auto-apply")
    run.wait_until("its apply started", lambda: run.status() == "applying")
    signalbox(*suggested(signalbox("freeze", "start", "*", "--reason", "Incident 42"), "run cancel"))
    run.ends("Canceled")


@pytest.mark.parametrize("named", ["old", "new"])
def test_a_confirmation_can_be_withdrawn_while_its_plan_is_replaced(daemon, signalbox, clone, scratch, named):
    clone.push({"envs/app/main.tf": server("1")})
    watch(daemon, "app", clone.url, PUSH, blocks=gate("before_plan", scratch / "gate"))
    start(daemon)
    end = freeze(signalbox)
    old = run_of(daemon, "app", push(daemon, clone, {"envs/app/main.tf": server("2")}))
    old.expect("Needs Confirmation").confirm()
    (scratch / "gate").touch()
    new = run_of(daemon, "app", push(daemon, clone, {"envs/app/main.tf": "# A comment\n" + server("2")}))
    old.ends("Discarded")
    signalbox(*end)

    signalbox("run", "withdraw", {"old": old, "new": new}[named].id)
    (scratch / "gate").unlink()
    assert new.expect("Needs Confirmation").codes() == ["auto-apply-off"]


def test_roots_that_exchange_places_keep_their_resources(daemon, clone):
    clone.push({"live/db/main.tf": server("1"), "live/db-v2/main.tf": server("2")})
    discover(daemon, clone, "live", "live/**")
    start(daemon)
    for name in ("live-db", "live-db-v2"):
        daemon.apply(name)

    clone.git("mv", "live/db", "live/db-legacy")
    clone.git("mv", "live/db-v2", "live/db")
    commit = push(daemon, clone, {"live/vendor/main.tf": server("3")})
    for name in ("live-db", "live-db-v2"):
        run_of(daemon, name, commit).ends("No Changes")
    report = daemon.cli("config", "discovery").stdout
    assert "2 workspaces" in report
    assert "live/vendor: it is not searched" in report


def test_the_override_of_a_suspended_user_releases_nothing(daemon, signalbox, clone):
    daemon.user("bob")
    daemon.owners.append("bob")
    clone.push({f"envs/{name}/main.tf": server("1") for name in ("staging", "prod")})
    watch(daemon, "staging", clone.url, PUSH, auto_apply=True)
    watch(daemon, "prod", clone.url, PUSH, auto_apply=True, depends_on=["staging"])
    start(daemon)
    for name in ("staging", "prod"):
        daemon.apply(name)
    end = freeze(signalbox, "prod")
    commit = push(daemon, clone, {"envs/staging/main.tf": "broken", "envs/prod/main.tf": server("2")})
    held = run_of(daemon, "prod", commit).waits_for("upstream-failed")
    Console(daemon, "bob")("run", "override", held.id, "upstream-failed", "--reason", "Urgent", "--yes")
    held.waits_for("frozen")

    signalbox("user", "suspend", "bob")
    signalbox(*end)
    held.ends("Canceled")
    nth_run(daemon, "prod", 3).waits_for("upstream-failed")


def test_the_policy_override_of_a_suspended_user_applies_nothing(daemon, signalbox, tmp_path):
    policies = tmp_path / "policies"
    policies.mkdir()
    (policies / "sentinel.hcl").write_text('policy "never" { enforcement_level = "soft-mandatory" }\n')
    (policies / "never.sentinel").write_text("main = rule { false }\n")
    daemon.extra_config += f'policy_set "rules" {{\npath = "{policies}"\n}}\n'
    daemon.user("bob")
    daemon.owners.append("bob")
    daemon.workspace("app", {"main.tf": server("1")})
    daemon.start()
    signalbox("freeze", "start", "app", "--reason", "Weekend")
    run = daemon.run("app", "--auto-apply").expect("Policy Override")
    Console(daemon, "bob")("run", "override", run.id, "--yes")
    run.waits_for("frozen")

    signalbox("user", "suspend", "bob")
    signalbox("freeze", "end")

    assert "the override of bob no longer counts" in run.ends("Canceled").text()


def test_approvals_carry_over_only_to_the_run_that_replaces_theirs(daemon):
    files, access = {"main.tf": server("1")}, {"ops": "write"}
    for name in ("ada", "bob"):
        daemon.user(name)
    daemon.extra_config += 'team "ops" { members = ["ada", "bob"] }\n'
    daemon.extra_config += 'approval "app" {\nworkspaces = ["app"]\nteams = ["ops"]\ncount = 2\n}\n'
    daemon.workspace("app", files, access=access)
    daemon.start()
    first = daemon.run("app").waits_for("needs-approval")
    Console(daemon, "ada")("run", "confirm", first.id, "--yes")

    daemon.cli("run", "replan", first.id)
    second = nth_run(daemon, "app", 2).waits_for("needs-approval")
    assert (
        f"matches that of {first.id}, which it replaces, so it has the confirmation of ada" in second.text()
    )

    daemon.workspace("app", files, backend_config={"lock": True}, access=access)
    daemon.reload()
    second.ends("Discarded")
    daemon.workspace("app", files, access=access)
    daemon.reload()
    other = daemon.run("app").waits_for("needs-approval")
    Console(daemon, "bob")("run", "confirm", other.id, "--yes")
    assert "needs-approval" in other.codes()
