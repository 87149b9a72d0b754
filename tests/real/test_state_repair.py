"""`state untaint`, `state rm` and `state mv`, and other ways out of a state's dead ends."""

import json
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.aws import STATE_BUCKET
from harness.console import Console, suggested
from harness.daemon import Run
from harness.pages import page
from harness.terragrunt import repository
from harness.util import write_files
from harness.workflow import nth_run, runs

SECRET = "planted-in-the-state"
MAIN = f"""
resource "terraform_data" "web" {{
  for_each = toset(["a", "b c"])
  input    = "{SECRET}"
}}
resource "terraform_data" "db" {{
  depends_on = [terraform_data.web]
  provisioner "local-exec" {{ command = "false" }}
}}
"""
EDITS = [
    ("untaint", "terraform_data.db"),
    ("rm", 'terraform_data.web["b c"]'),
    ("mv", "terraform_data.web", "module.app.terraform_data.web"),
]


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


def instances(state):
    return {
        (one.get("module"), one["name"], instance.get("index_key")): instance.get("status")
        for one in json.loads(state)["resources"]
        for instance in one["instances"]
    }


def start_tainted(daemon, files=None, **settings):
    daemon.workspace("app", files or {"main.tf": MAIN}, **settings)
    daemon.start()
    daemon.run("app", "--auto-apply").ends("Apply Errored")


def waiting_edit(daemon, *edit, token=None):
    shown = daemon.cli("state", edit[0], "app", *edit[1:], token=token, status=4).stdout
    return Run(daemon, runs(daemon, "app")[-1]["id"]), shown


@pytest.mark.parametrize("storage", ["stored", "s3"])
@pytest.mark.parametrize("place", ["daemon", "agent"])
def test_edits_equal_bare_terraform(daemon, signalbox, terraform, moto, tmp_path, storage, place):
    backend = moto.backend(bucket=STATE_BUCKET, key="app") if storage == "s3" else ""
    pool = {"agent_pool": "private"} if place == "agent" else {}
    by_hand = write_files(tmp_path / "by-hand", {"main.tf": MAIN})
    terraform(by_hand, "apply", "-auto-approve", status=1)
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.workspace("app", {"main.tf": backend + MAIN}, environment=moto.env, auto_apply=True, **pool)
        daemon.workspace("next", {"main.tf": ""}, run_triggers=["app"])
        daemon.start()
        if pool:
            machine.start("agent")
        daemon.run("app", "--auto-apply").ends("Apply Errored")

        for command, *addresses in EDITS:
            assert SECRET not in signalbox("state", command, "app", *addresses, "--yes")
            terraform(by_hand, *([] if command == "untaint" else ["state"]), command, *addresses)

        if storage == "s3":
            state = moto.client("s3").get_object(Bucket=STATE_BUCKET, Key="app")["Body"].read()
        else:
            state = daemon.cli("state", "pull", "app").stdout
        assert instances(state) == instances((by_hand / "terraform.tfstate").read_text())
        assert not daemon.is_locked("app")
        assert runs(daemon, "next") == []
        assert 'module.app.terraform_data.web["a"]' in signalbox("search", "terraform_data.web")
        assert "owner repaired the state" in daemon.run("app").waits_for("auto-apply-paused").text()


def test_an_edit_shows_its_effect_and_obeys_rules_and_freezes(daemon, signalbox):
    for user in ("ada", "bob", "pat"):
        daemon.user(user)
    daemon.extra_config += 'team "ops" { members = ["ada", "bob"] }\nteam "planners" { members = ["pat"] }\n'
    start_tainted(daemon, access={"ops": "write", "planners": "plan"}, auto_apply=True)
    daemon.extra_config += 'approval "app" {\nworkspaces = ["app"]\nteams = ["ops"]\n}\n'
    daemon.reload()
    before = daemon.cli("state", "pull", "app").stdout
    Console(daemon, "pat")("state", "rm", "app", "terraform_data.web", status=1)

    run, shown = waiting_edit(daemon, "rm", "terraform_data.web", token="ada")

    assert 'terraform_data.web["a"]' in shown
    assert "2 to forget" in shown
    assert SECRET not in json.dumps(run.plan_json()) + page(daemon, f"runs/{run.id}")
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    Console(daemon, "ada")("run", "confirm", run.id, "--yes")
    assert "needs-approval" in run.codes()
    Console(daemon, "bob")("run", "confirm", run.id, "--yes")
    run.waits_for("frozen")
    daemon.kill()
    daemon.start()
    assert daemon.cli("state", "pull", "app").stdout == before
    signalbox("freeze", "end")
    run.ends("Applied")
    assert signalbox("state", "list", "app").split() == ["terraform_data.db"]
    assert "asked to repair the state" in page(daemon, "audit")


def test_an_edit_of_a_state_that_has_changed_edits_nothing(daemon, signalbox, terraform, scratch):
    backend = f'terraform {{\nbackend "local" {{ path = "{scratch}/terraform.tfstate" }}\n}}\n'
    start_tainted(daemon, {"main.tf": backend + MAIN})
    run, _ = waiting_edit(daemon, "rm", "terraform_data.web")
    terraform(scratch, "state", "mv", "terraform_data.db", 'terraform_data.web["new"]')
    before = (scratch / "terraform.tfstate").read_text()

    run.confirm().ends("Apply Errored")

    assert "The state has changed since this edit was shown" in run.show()["error"]
    assert (scratch / "terraform.tfstate").read_text() == before
    assert not daemon.is_locked("app")
    signalbox(*suggested(run.text(), "run retry"))
    retry = nth_run(daemon, "app", 3).expect("Needs Confirmation")
    assert "3 to forget" in retry.text()
    # The failed repair has paused the workspace. The retry does not show its own reason.
    assert retry.codes().count("auto-apply-paused") == 1


def test_mistakes_change_nothing_but_pause_the_workspace(daemon, signalbox):
    start_tainted(daemon)
    before = daemon.cli("state", "pull", "app").stdout

    assert "Invalid target address" in signalbox(
        "state", "rm", "app", "terraform_data.typo", "--yes", status=1
    )
    assert "not tainted" in signalbox("state", "untaint", "app", 'terraform_data.web["a"]', "--yes", status=1)
    assert "is not an address" in signalbox("state", "rm", "app", "--", "-state=/etc/passwd", status=2)
    waiting_edit(daemon, "rm", "terraform_data.db")[0].act("discard")

    assert daemon.cli("state", "pull", "app").stdout == before
    assert "paused by owner" in signalbox("workspace", "list")


def test_a_state_is_repaired_although_no_plan_works(daemon, signalbox):
    aliased = 'provider "random" { alias = "old" }\nresource "random_pet" "a" { provider = random.old }\n'
    source = daemon.workspace("app", {"main.tf": aliased})
    daemon.start()
    daemon.apply("app")
    (source / "main.tf").write_text("")
    assert "Provider configuration not present" in daemon.run("app").expect("Plan Errored").show()["error"]

    signalbox("state", "rm", "app", "random_pet.a", "--yes")

    daemon.run("app").expect("No Changes")


def test_an_encrypted_state_stays_encrypted(daemon, signalbox):
    encryption = """
    variable "passphrase" { sensitive = true }
    terraform {
      encryption {
        key_provider "pbkdf2" "key" { passphrase = var.passphrase }
        method "aes_gcm" "aes" { keys = key_provider.pbkdf2.key }
        state { method = method.aes_gcm.aes }
      }
    }
    """
    passphrase = {"passphrase": "a passphrase of some length"}
    start_tainted(daemon, {"main.tf": encryption + MAIN}, engine="tofu", sensitive_variables=passphrase)

    for command, *addresses in EDITS:
        signalbox("state", command, "app", *addresses, "--yes")

    assert "terraform_data" not in daemon.cli("state", "pull", "app").stdout
    assert "2 to add, 0 to change, 1 to destroy" in daemon.run("app").expect("Needs Confirmation").text()


def test_a_unit_is_edited_in_its_own_backend(daemon, signalbox, tmp_path, scratch):
    root = write_files(tmp_path / "infra", repository("local", {"path": f"{scratch}/KEY"}))
    daemon.workspace("app", root, working_directory="live/dns", terragrunt=True)
    daemon.start()
    daemon.apply("app")

    signalbox("state", "mv", "app", "terraform_data.zone", "terraform_data.main", "--yes")

    assert instances((scratch / "dns/terraform.tfstate").read_text()) == {(None, "main", None): None}


def test_policies_see_an_edit_as_its_own_action(daemon, signalbox):
    policy = """
    import "tfplan/v2" as tfplan
    import "tfstate/v2" as tfstate
    import "tfconfig/v2" as tfconfig
    main = rule {
      length(tfstate.resources) + length(tfconfig.resources) > 0 and
      all tfplan.resource_changes as _, one { one.change.actions is not ["forget"] }
    }
    """
    manifest = 'policy "keep" { enforcement_level = "hard-mandatory" }\n'
    policies = write_files(daemon.directory / "policies", {"keep.sentinel": policy, "sentinel.hcl": manifest})
    daemon.extra_config += f'policy_set "rules" {{ path = "{policies}" }}\n'
    start_tainted(daemon)

    signalbox("state", "untaint", "app", "terraform_data.db", "--yes")

    assert "rules/keep  failed" in signalbox("state", "rm", "app", "terraform_data.db", "--yes", status=1)


def test_a_mistyped_replacement_is_a_warning(daemon, signalbox):
    daemon.workspace("app", {"main.tf": 'resource "terraform_data" "server" {}\n'})
    daemon.start()
    daemon.apply("app")

    followed = signalbox("run", "start", "app", "--replace", "terraform_data.sever", "--follow")

    assert "did you mean terraform_data.server?" in followed
    assert "terraform_data.sever is not replaced" in signalbox("run", "show", "app")
    assert "is not replaced" not in daemon.apply("app", "--replace", "terraform_data.server").log()


def test_a_repair_neither_hides_a_failure_nor_applies_rejected_code(daemon, signalbox):
    start_tainted(daemon)
    failed = nth_run(daemon, "app", 1)
    write_files(daemon.directory / "sources/app", {"broken.tf": 'module "a" { source = "./missing" }\n'})

    signalbox("state", "untaint", "app", "terraform_data.typo", "--yes", status=1)
    signalbox("state", "untaint", "app", "terraform_data.db", "--yes")

    assert "Apply Errored" in signalbox("status")
    assert [run["id"] for run in daemon.json("change", "show", "failed")["runs"]] == [failed.id]
    assert daemon.json("run", "show", "app")["id"] == failed.id
    daemon.remove_workspace("app")
    daemon.reload()
    assert "3 to destroy" in daemon.run("app", "--destroy").expect("Needs Confirmation").text()
