"""A freeze, an approval rule or a revocation does not end by accident."""

import hashlib
import json
import shutil
from urllib.error import HTTPError

import pytest

from harness.git import local_repository
from harness.people import Token, call, session, works
from harness.util import execute, write_files
from harness.workflow import monorepo, nth_run, root, run_of, watch

SIZED = 'variable "size" { default = "small" }\nresource "terraform_data" "a" { input = var.size }\n'
FREEZE = 'freeze "launch" {\nworkspaces = ["prod*"]\nfrom = "2020-01-01"\nuntil = "2100-01-01"\n}\n'
CLOUD = 'terraform {\ncloud {\nhostname = "%s"\norganization = "acme"\nworkspaces { name = "prod" }\n}\n}\n'
RULE = 'approval "prod" { workspaces = ["prod*"] }\n'


@pytest.mark.parametrize(
    "older",
    ["", FREEZE.replace("2100", "2021"), FREEZE.replace("prod*", "dev*")],
    ids=["gone", "over", "moved"],
)
def test_a_plan_that_an_older_config_thaws_needs_a_new_confirmation(daemon, older):
    daemon.workspace("prod", {"main.tf": SIZED})
    daemon.extra_config = FREEZE
    daemon.start()
    run = daemon.run("prod").expect("Needs Confirmation").confirm()
    daemon.kill()
    daemon.extra_config = older
    daemon.start()
    run.waits_for("freeze-lifted").confirm().expect("Applied")


def test_a_push_that_an_older_config_thaws_is_not_auto_applied(daemon, tmp_path):
    clone = local_repository(tmp_path)
    clone.push(monorepo("prod"))
    watch(daemon, "prod", clone.url, vcs="push = true", auto_apply=True)
    daemon.start()
    daemon.apply("prod")
    daemon.extra_config = FREEZE
    daemon.reload()
    sha = clone.push({"envs/prod/main.tf": root("large")})
    daemon.cli("vcs", "sync")
    frozen = run_of(daemon, "prod", sha).waits_for("frozen")
    daemon.extra_config = ""
    daemon.reload()
    frozen.ends("Discarded", "Canceled")
    nth_run(daemon, "prod", 3).waits_for("freeze-lifted").confirm().expect("Applied")


def test_an_owners_rename_says_what_it_would_lift(daemon):
    daemon.user("ada")
    daemon.extra_config = RULE
    daemon.start()
    call(daemon, daemon.token, "organizations/acme/workspaces", {"attributes": {"name": "prod-db"}})
    path = "organizations/acme/workspaces/prod-db"
    with pytest.raises(HTTPError) as refused:
        call(daemon, daemon.token, path, {"attributes": {"name": "db"}}, "PATCH")
    with refused.value as error:
        assert "the rule prod" in error.read().decode()
    call(daemon, daemon.token, path, {"attributes": {"name": "prod-data"}}, "PATCH")


def test_a_rename_in_the_config_file_lifts_no_freeze_and_no_rule(daemon):
    daemon.user("ada")
    daemon.owners.append("ada")
    source = daemon.workspace("prod", {"main.tf": SIZED})
    daemon.start()
    daemon.apply("prod")
    daemon.cli("freeze", "start", "prod*", "--reason", "incident")
    daemon.extra_config = RULE
    daemon.stop()
    text = daemon.config_text().replace('workspace "prod" {', 'workspace "db" {\nrenamed_from = "prod"')
    daemon.config.write_text(text)
    daemon.serve()
    (source / "main.tf").write_text(SIZED.replace("small", "large"))
    run = daemon.run("db", "--auto-apply").waits_for("frozen")
    assert "needs-approval" in run.codes()


def test_local_execution_is_no_way_out_of_a_rule(daemon):
    daemon.user("ada")
    daemon.extra_config = RULE
    daemon.start()
    project = call(daemon, daemon.token, "organizations/acme/projects", {"attributes": {"name": "shop"}})
    within = {"project": {"data": {"type": "projects", "id": project["id"]}}}
    for name in ("prod-db", "dev-db"):
        new = {"attributes": {"name": name}, "relationships": within}
        call(daemon, daemon.token, "organizations/acme/workspaces", new)
    local = {"attributes": {"execution-mode": "local"}}
    call(daemon, daemon.token, "organizations/acme/workspaces/dev-db", local, "PATCH")
    for path, change in (
        ("organizations/acme/workspaces/prod-db", local),
        (f"projects/{project['id']}", {"attributes": {"default-execution-mode": "local"}}),
    ):
        with pytest.raises(HTTPError) as refused:
            call(daemon, daemon.token, path, change, "PATCH")
        with refused.value as error:
            assert "prod-db out of the rule prod" in error.read().decode()


@pytest.fixture
def ruled(daemon):
    """Production has two states, and then gets a rule."""
    for name in ("ada", "bob"):
        daemon.user(name)
    daemon.owners += ["ada", "bob"]
    source = daemon.workspace("prod", {"main.tf": SIZED})
    daemon.workspace("prod-new", {"main.tf": SIZED})
    daemon.start()
    daemon.apply("prod")
    daemon.apply("prod", "--var", "size=large")
    daemon.extra_config = RULE
    daemon.reload()
    return source


def test_one_person_cannot_replace_a_state(daemon, ruled, tmp_path):
    state = json.loads(daemon.cli("state", "pull", "prod").stdout)
    emptied, other = tmp_path / "emptied.tfstate", tmp_path / "other.tfstate"
    emptied.write_text(json.dumps(state | {"serial": 50, "resources": []}))
    other.write_text(json.dumps(state | {"serial": 51}))
    daemon.cli("state", "push", "prod-new", other)

    for user, file in (("ada", other), ("bob", emptied), ("bob", emptied)):
        assert "the rule prod" in daemon.cli("state", "push", "prod", file, token=user, status=1).stderr
    assert json.loads(daemon.cli("state", "pull", "prod").stdout) == state
    assert not daemon.is_locked("prod")
    daemon.kill()
    daemon.start()
    daemon.cli("state", "push", "prod", emptied, token="ada")
    assert daemon.cli("state", "list", "prod").stdout == ""

    back = ("state", "rollback", "prod", str(state["serial"]))
    assert "the rule prod" in daemon.cli(*back, token="ada", status=1).stderr
    daemon.extra_config += FREEZE
    daemon.reload()
    assert "the freeze launch" in daemon.cli(*back, token="bob", status=1).stderr
    daemon.extra_config = RULE
    daemon.reload()
    daemon.cli(*back, token="bob")
    assert daemon.cli("state", "list", "prod").stdout == "terraform_data.a\n"


def test_a_suspension_ends_a_proposed_state(daemon, ruled):
    back = ("state", "rollback", "prod", "1")
    assert "the rule prod" in daemon.cli(*back, token="ada", status=1).stderr
    daemon.cli("user", "suspend", "ada")
    assert "the rule prod" in daemon.cli(*back, token="bob", status=1).stderr


def test_whoever_edits_a_directory_does_not_approve_it_alone(daemon, ruled):
    (ruled / "main.tf").write_text(SIZED.replace("small", "edited by ada"))
    run = daemon.run("prod").waits_for("needs-approval")
    daemon.cli("run", "confirm", run.id, "--yes", token="ada")
    assert "needs-approval" in run.codes()
    daemon.cli("run", "confirm", run.id, "--yes", token="bob")
    run.ends("Applied")


@pytest.mark.parametrize("block", [RULE, FREEZE], ids=["rule", "freeze"])
def test_a_mistyped_name_is_refused(daemon, block):
    daemon.user("ada")
    daemon.workspace("prod", {"main.tf": SIZED})
    daemon.extra_config = block.replace("prod*", "prdo")
    daemon.config.write_text(daemon.config_text())
    result = daemon.cli("config", "check", daemon.config, status=2)
    assert "prdo" in result.stderr
    assert "end it with `*`" in result.stderr


def test_a_restore_holds_tokens_until_an_owner_resumes_them(daemon, tmp_path):
    daemon.user("ada")
    daemon.start()
    stolen, kept, browser = Token(daemon, "ada"), Token(daemon, "ada"), session(daemon, "ada")
    daemon.admin("backup", tmp_path / "backup")
    daemon.cli("token", "revoke", stolen.id)
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    assert "signalbox token resume" in daemon.admin("restore", tmp_path / "backup").stderr
    daemon.start()
    assert [works(daemon, token) for token in (stolen, kept, browser)] == [False] * 3
    assert "token resume" in daemon.cli("status", token=kept, status=1).stderr

    daemon.cli("status", token="ada", status=1)
    listed = daemon.cli("token", "resume", status=2).stdout
    assert stolen.id in listed
    assert kept.id in listed
    daemon.cli("token", "revoke", stolen.id)
    daemon.cli("token", "resume", "--yes")
    assert [works(daemon, token) for token in (stolen, kept, browser)] == [False, True, False]
    daemon.cli("token", "resume", "--yes", token="ada", status=1)
    daemon.cli("status", token="ada")


@pytest.mark.parametrize("has_token", [True, False], ids=["own", "new"])
def test_a_restore_does_not_revive_a_revoked_token_of_the_config_file(daemon, tmp_path, has_token):
    daemon.user("ada")
    daemon.owners.append("ada")
    daemon.start()
    stolen = "sha256:" + hashlib.sha256(b"ada").hexdigest()[:8]
    daemon.admin("backup", tmp_path / "backup")
    daemon.cli("token", "revoke", stolen)
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    if has_token:
        said = daemon.admin("restore", tmp_path / "backup").stderr
    else:
        said = execute(
            "signalbox", "restore", tmp_path / "backup", "--config", daemon.config, env=daemon.env
        ).stderr
        daemon.token = "a-new-token-of-the-owner"
    assert ("except yours as owner" if has_token else "signalbox token new") in said
    daemon.start()
    daemon.cli("token", "resume", "--yes", token="ada", status=1)
    assert stolen in daemon.cli("token", "resume", status=2).stdout
    daemon.cli("token", "revoke", stolen)
    daemon.cli("token", "resume", "--yes")
    daemon.cli("status", token="ada", status=1)


def test_terraform_is_told_of_the_rule_and_leaves_no_lock(daemon, ruled, terraform, tmp_path):
    local = write_files(tmp_path / "local", {"main.tf": SIZED, "cloud.tf": CLOUD % daemon.host})
    terraform.terraformrc(daemon.cli("login-config").stdout)
    terraform(local, "init")
    refusal = terraform(local, "taint", "terraform_data.a", status=1).stderr
    assert "an approval rule covers this state" in " ".join(refusal.replace("│", "").split())
    assert not daemon.is_locked("prod")
    daemon.cli("workspace", "lock", "prod")
    terraform(local, "taint", "-lock=false", "terraform_data.a", status=1)
    assert daemon.is_locked("prod")
