"""An undo plans the earlier code, and applies it downstream first."""

import json

import pytest

from harness.console import Console, suggested
from harness.daemon import Run
from harness.git import local_repository
from harness.pages import hidden_fields, page
from harness.util import wait_for, write_files
from harness.workflow import SCHEDULE, connect, fire_schedules, nth_run, run_of, runs, watch

STAGES = ("dev", "staging", "prod")
PAUSED = "auto-apply-paused"
ROOT = 'module "app" {{\n  source = "../../modules/app"\n  name   = "{}"\n}}\n'
GOOD = """
variable "name" {}
resource "terraform_data" "server" { input = "${var.name}-v1" }
"""
BAD = GOOD.replace("v1", "v2") + 'resource "terraform_data" "sidecar" {}\n'
FILES = {f"envs/{name}/main.tf": ROOT.format(name) for name in STAGES} | {"modules/app/main.tf": GOOD}


def server(size):
    return f'resource "terraform_data" "server" {{ input = "{size}" }}\n'


def contents(state):
    resources = [one for one in json.loads(state)["resources"] if one["mode"] == "managed"]
    return {(one.get("module"), one["name"]): one["instances"][0]["attributes"]["input"] for one in resources}


def inputs(daemon, name):
    return [value and value["value"] for value in contents(daemon.cli("state", "pull", name).stdout).values()]


def queued(daemon, *command):
    """The new change, and its runs by workspace."""
    undo = daemon.json(*command)
    return undo["change"], {
        step["workspace"]: Run(daemon, step["queued"]) for step in undo["steps"] if step["queued"]
    }


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def release(daemon, tmp_path):
    """Starts dev, staging and prod with the good code, and returns what pushes a module."""
    daemon.server["vcs_poll_interval"] = "1h"
    clone = local_repository(tmp_path)
    clone.push(FILES)

    def start(**of_prod):
        for name, upstream in zip(STAGES, ([], ["dev"], ["staging"]), strict=True):
            settings = {"auto_apply": True, "depends_on": upstream} | (of_prod if name == "prod" else {})
            watch(daemon, name, clone.url, "push = true", **settings)
        daemon.start()
        daemon.cli("vcs", "sync")
        for name in STAGES:
            daemon.apply(name)

        def push(module):
            commit = clone.push({"modules/app/main.tf": module})
            daemon.cli("vcs", "sync")
            return commit

        return push

    return start


def test_one_undo_with_one_approval_restores_three_stages(daemon, gitea, repository, terraform, tmp_path):
    repository.clone.push(FILES)
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    daemon.user("ada", vcs_accounts={"forge": "maintainer"})
    daemon.user("bob")
    daemon.extra_config += 'team "ops" { members = ["ada", "bob"] }\n'
    daemon.workspace("dns", {"main.tf": server("zone")})
    common = {"auto_apply": True, "auto_apply_run_trigger": True, "access": {"ops": "write"}}
    vcs = "push = true\nsupersede = true"
    watch(daemon, "dev", repository.url, vcs, blocks=SCHEDULE, **common)
    watch(daemon, "staging", repository.url, vcs, depends_on=["dev"], **common)
    watch(daemon, "prod", repository.url, vcs, depends_on=["staging"], **common)
    daemon.start()
    for name in STAGES:
        daemon.apply(name)
    watch(daemon, "staging", repository.url, vcs, depends_on=["dev"], run_triggers=["dns"], **common)
    daemon.extra_config += 'approval "prod" {\nworkspaces = ["prod"]\nteams = ["ops"]\n}\n'
    daemon.restart()
    ada, bob = Console(daemon, "ada"), Console(daemon, "bob")

    def merge(branch, module):
        clone = repository.clone.reset()
        clone.commit({"modules/app/main.tf": module})
        clone.git(
            "-c", "user.email=maintainer@example.com", "commit", "--amend", "--reset-author", "--no-edit"
        )
        clone.git("push", clone.url, f"HEAD:refs/heads/{branch}")
        return repository.merge(repository.open(branch), "squash")

    bad = merge("release", BAD)
    bob("run", "confirm", run_of(daemon, "prod", bad).waits_for("needs-approval").id, "--yes", "--follow")
    assert [inputs(daemon, name) for name in STAGES] == [[f"{name}-v2", None] for name in STAGES]

    shown = ada("change", "undo", bad[:8], "--follow", status=4)
    undo = suggested(shown, "change confirm")[2]
    assert "prod, staging and dev: Goes back to commit" in shown
    assert "3 workspaces destroy module.app.terraform_data.sidecar" in shown
    bob(*suggested(bob("change", "show", undo), "change confirm"), "--include", "*", "--follow")

    ended = {name: runs(daemon, name)[-1]["status-timestamps"] for name in STAGES}
    assert ended["prod"]["applied-at"] <= ended["staging"]["applying-at"]
    assert ended["staging"]["applied-at"] <= ended["dev"]["applying-at"]
    restored = [[f"{name}-v1"] for name in STAGES]
    assert [inputs(daemon, name) for name in STAGES] == restored
    assert all("paused by ada" in line for line in ada("workspace", "list").splitlines()[1:])
    assert "behind" in ada("workspace", "show", "prod").lower()

    daemon.apply("dns")
    nth_run(daemon, "staging", 4).waits_for(PAUSED)
    fire_schedules(daemon, 1)
    nth_run(daemon, "dev", 4).waits_for(PAUSED)
    assert [inputs(daemon, name) for name in STAGES] == restored

    revert = merge("revert", GOOD)
    for name in STAGES:
        run_of(daemon, name, revert).ends("No Changes")
    assert ada("workspace", "resume", "dev", "--downstream").count(": resumed") == len(STAGES)
    for name in STAGES:
        assert "up to date" in ada("workspace", "show", name).lower()
    assert " by " not in ada("workspace", "list")
    by_hand = write_files(tmp_path / "by-hand", FILES)
    for name in STAGES:
        directory = by_hand / "envs" / name
        terraform(directory, "init")
        terraform(directory, "apply", "-auto-approve")
        expected = contents((directory / "terraform.tfstate").read_text())
        assert contents(daemon.cli("state", "pull", name).stdout) == expected
    assert page(daemon, "audit").count("asked to undo") == 3


def test_an_undo_stops_the_change_where_it_is_not_applied(daemon, signalbox, release):
    push = release(auto_apply=False)
    waiting = run_of(daemon, "prod", push(BAD)).expect("Needs Confirmation")

    shown = signalbox("change", "undo", "latest")

    assert "prod: Left out, because it did not apply this. The change is stopped here" in shown
    waiting.ends("Discarded")
    assert suggested(signalbox("change", "undo", waiting.show()["change"]), "change show") == suggested(
        shown, "change show"
    )
    assert [len(runs(daemon, name)) for name in STAGES] == [3, 3, 2]


def test_an_upstream_undo_waits_across_a_crash_and_a_failure_downstream(daemon, signalbox, release, scratch):
    hook = f'hook "gate" {{\nwhen = "before_apply"\ncommand = "test ! -e {scratch}/shut"\n}}\n'
    push = release(blocks=hook)
    run_of(daemon, "prod", push(BAD)).ends("Applied")
    change, undo = queued(daemon, "change", "undo", "latest")
    for name in ("dev", "staging"):
        undo[name].expect("Needs Confirmation").confirm().waits_for("downstream-unfinished")
    daemon.kill()
    daemon.start()
    (scratch / "shut").touch()

    undo["prod"].expect("Needs Confirmation").confirm().ends("Apply Errored")

    assert (
        "Held, because the undo in prod was not applied"
        in undo["staging"].waits_for("downstream-failed").text()
    )
    (scratch / "shut").unlink()
    retry = Run(daemon, daemon.json("run", "retry", undo["prod"].id)["id"]).expect("Needs Confirmation")
    again = Run(daemon, daemon.json("run", "replan", retry.id)["id"]).expect("Needs Confirmation")
    assert again.show()["change"] == change
    again.confirm()
    undo["dev"].ends("Applied")
    assert [inputs(daemon, name) for name in STAGES] == [[f"{name}-v1"] for name in STAGES]


def test_an_undo_names_later_changes_and_what_it_creates_again(daemon, signalbox):
    source = daemon.workspace("app", {"main.tf": server("small") + 'resource "terraform_data" "db" {}\n'})
    daemon.start()
    first = daemon.apply("app")
    (source / "main.tf").write_text(server("small"))
    bad = daemon.apply("app", "--message", "Drop the database")
    (source / "main.tf").write_text(server("large"))
    later = daemon.apply("app", "--message", "Grow the server")

    assert "this created it, so it has no earlier code" in signalbox("run", "undo", first.id, status=1)
    assert f"This also undoes {later.id} (Grow the server)" in signalbox("run", "undo", bad.id)

    undo = nth_run(daemon, "app", 4).expect("Needs Confirmation")
    assert "also undoes" in undo.text()
    assert "creates 1 resource again, and does not restore any data" in undo.text()
    assert "no plan is selected" in signalbox("change", "confirm", daemon.latest(), "--yes", status=1)
    undo.confirm().ends("Applied")
    assert "already has its earlier code" in signalbox("run", "undo", bad.id, status=1)
    # An undo can be undone.
    signalbox("run", "undo", undo.id)
    nth_run(daemon, "app", 5).expect("Needs Confirmation").confirm().ends("Applied")
    assert inputs(daemon, "app") == ["large"]


def test_a_trigger_plans_the_restored_code_with_the_restored_outputs(daemon, signalbox, scratch):
    def net(version):
        backend = f'terraform {{\nbackend "local" {{ path = "{scratch}/net.tfstate" }}\n}}\n'
        return f'{backend}{server(version)}output "id" {{ value = "net-{version}" }}\n'

    def app(version):
        reads = 'data "terraform_remote_state" "net" {\nbackend = "local"\n'
        reads += f'config = {{ path = "{scratch}/net.tfstate" }}\n}}\n'
        return reads + server(f"app-{version} in ${{data.terraform_remote_state.net.outputs.id}}")

    sources = {
        net: daemon.workspace("net", {"main.tf": net("v1")}),
        app: daemon.workspace(
            "app", {"main.tf": app("v1")}, run_triggers=["net"], auto_apply_run_trigger=True
        ),
    }
    daemon.start()
    signalbox("run", "start", "*", "--auto-apply", "--follow")
    for code, source in sources.items():
        (source / "main.tf").write_text(code("v2"))
    signalbox("run", "start", "*", "--auto-apply", "--follow")

    signalbox("change", "undo", "latest", "--follow", status=4)
    signalbox("change", "confirm", daemon.latest(), "--yes", "--follow")
    signalbox("change", "show", "latest", "--follow", status=4)

    assert inputs(daemon, "app") == ["app-v1 in net-v2"]
    signalbox("change", "confirm", daemon.latest(), "--yes", "--follow")
    assert inputs(daemon, "app") == ["app-v1 in net-v1"]


def test_an_undo_needs_permission_and_waits_for_a_freeze(daemon, signalbox):
    daemon.user("rita")
    daemon.extra_config += 'team "readers" { members = ["rita"] }\n'
    for name, access in (("app", {"readers": "read"}), ("hidden", {})):
        daemon.workspace(
            name, {"main.tf": 'variable "size" { default = "a" }\n' + server("${var.size}")}, access=access
        )
    daemon.start()
    signalbox("run", "start", "*", "--auto-apply", "--follow")
    signalbox("run", "start", "*", "--auto-apply", "--var", "size=b", "--follow")
    change = daemon.json("change", "show", "latest")["id"]

    refused = Console(daemon, "rita")("change", "undo", change, status=1)

    assert "app: Left out" in refused
    assert "hidden" not in refused
    assert "Undo…" not in page(daemon, f"changes/{change}", "rita")
    assert "Undo…" in page(daemon, f"changes/{change}")
    signalbox("freeze", "start", "*", "--reason", "Incident 42")
    shown = hidden_fields(page(daemon, f"changes/{change}/undo"), 'class="bar" method="post')
    assert "Undo: Run by owner" in page(daemon, f"changes/{change}/undo", form=shown)
    undo = nth_run(daemon, "app", 3).expect("Needs Confirmation").confirm().waits_for("frozen")
    signalbox("freeze", "end")
    undo.ends("Applied")
    wait_for("the earlier value", lambda: inputs(daemon, "app") == ["a"])


def test_an_undo_restores_the_variables_of_the_earlier_run(daemon, signalbox):
    variables = (
        'variable "image" { default = "latest" }\nvariable "key" {\ndefault = ""\nsensitive = true\n}\n'
    )
    daemon.workspace("app", {"main.tf": variables + server("${var.image}")})
    daemon.start()
    daemon.apply("app", "--var", "image=v40", "--var", "key=secret")
    after_secret = (
        daemon.run("app", "--var", "image=v41").expect("Needs Confirmation").confirm().ends("Applied")
    )
    daemon.apply("app", "--var", "image=v42")

    signalbox("run", "undo", "app")

    nth_run(daemon, "app", 4).expect("Needs Confirmation").confirm().ends("Applied")
    assert inputs(daemon, "app") == ["v41"]
    assert "its earlier run had secret variables" in signalbox("run", "undo", after_secret.id, status=1)


def test_an_undo_never_destroys_what_was_only_moved_or_imported(daemon, signalbox):
    source = daemon.workspace("app", {"main.tf": server("small")})
    daemon.start()
    daemon.apply("app")
    original = daemon.json("state", "list", "app")
    blocks = "moved {\nfrom = terraform_data.server\nto = terraform_data.web\n}\n"
    blocks += 'import {\nto = terraform_data.db\nid = "legacy"\n}\nresource "terraform_data" "db" {}\n'
    (source / "main.tf").write_text(server("large").replace("server", "web") + blocks)
    daemon.apply("app")

    signalbox("run", "undo", "app", "--follow", status=1)

    refused = nth_run(daemon, "app", 3)
    _, *commands = refused.show()["error"].splitlines()
    assert len(commands) == 2
    for command in commands:
        signalbox(*command.split()[1:], "--yes")
    signalbox("change", "retry", "failed", "--follow", status=4)
    retry = nth_run(daemon, "app", 6)
    assert "0 to add, 1 to change, 0 to destroy" in retry.text()
    retry.confirm().ends("Applied")
    assert daemon.json("state", "list", "app") == original


def test_a_root_that_has_moved_is_left_out(daemon, signalbox):
    source = daemon.workspace("app", {"old/main.tf": server("small")}, working_directory="old")
    daemon.start()
    daemon.apply("app")
    write_files(source, {"new/main.tf": server("large")})
    daemon.workspace("app", source, working_directory="new")
    daemon.reload()
    daemon.run("app").expect("Needs Confirmation").confirm().ends("Applied")

    assert "directory or variable files have changed" in signalbox("run", "undo", "app", status=1)


def test_an_undo_does_not_destroy_what_a_repair_has_moved(daemon, signalbox):
    database = 'resource "terraform_data" "{}" {{}}\n'
    source = daemon.workspace("app", {"main.tf": database.format("db") + server("v1")})
    daemon.start()
    daemon.apply("app")
    signalbox("state", "mv", "app", "terraform_data.db", "terraform_data.primary", "--yes")
    (source / "main.tf").write_text(database.format("primary") + server("v2"))
    daemon.run("app", "--auto-apply").waits_for(PAUSED).confirm().ends("Applied")

    signalbox("run", "undo", "app")
    undo = nth_run(daemon, "app", 4).ends("Plan Errored")
    assert "state mv app terraform_data.primary terraform_data.db" in undo.text()


def test_a_crash_leaves_all_of_an_undo_or_none(daemon, signalbox, release):
    bad = release()(BAD)
    run_of(daemon, "prod", bad).ends("Applied")
    undos = "SELECT count(*) FROM runs WHERE options LIKE '%\"undoes\"%'"
    # The database refuses the last of the undo's runs, as a crash before it would.
    daemon.sqlite(
        f"CREATE TRIGGER crash BEFORE INSERT ON runs WHEN ({undos}) = 2 BEGIN SELECT RAISE(ABORT, 'x'); END"
    )
    signalbox("change", "undo", bad[:8], status=1)
    assert int(daemon.sqlite(undos)) == 0
    assert "paused" not in signalbox("workspace", "list")

    daemon.sqlite("DROP TRIGGER crash")
    signalbox("change", "undo", bad[:8])
    assert int(daemon.sqlite(undos)) == len(STAGES)


def test_a_trigger_does_not_undo_the_rollback_of_a_directory(daemon):
    daemon.workspace("net", {"main.tf": server("small")})
    source = daemon.workspace("app", {"main.tf": server("good")}, auto_apply=True, run_triggers=["net"])
    daemon.start()
    good = daemon.apply("app")
    (source / "main.tf").write_text(server("bad"))
    daemon.apply("app")
    daemon.cli("run", "retry", good.id)
    nth_run(daemon, "app", 3).expect("Needs Confirmation").confirm().ends("Applied")

    daemon.apply("net")

    assert "applied older code" in nth_run(daemon, "app", 4).waits_for(PAUSED).text()
