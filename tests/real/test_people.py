"""Someone leaves, a name is used again, and a token is stolen."""

import json
import re
import shutil
from datetime import UTC, datetime
from urllib.error import HTTPError

import pytest

from harness.console import Console, suggested
from harness.daemon import Run
from harness.pages import page
from harness.people import Token, api_team, call, session, user_block, works
from harness.samples import SIMPLE
from harness.util import wait_for

# It needs two approvals, because the author of a directory is unknown.
RULE = 'approval "prod" {\nworkspaces = ["prod"]\nteams = ["ops"]\n}\n'


def staff(daemon, rule="", owners=(), **tokens):
    """Declares the team `ops`. Each keyword is a user with its tokens."""
    daemon.owners = ["owner", *owners]
    daemon.extra_config = "".join(user_block(name, *own.split()) for name, own in tokens.items())
    daemon.extra_config += f'team "ops" {{ members = {json.dumps(list(tokens))} }}\n{rule}'


@pytest.fixture
def daemon(daemon):
    for name in ("prod", "dev"):
        daemon.workspace(name, SIMPLE, access={"ops": "write"})
    return daemon


def actor(entry):
    """The name, and which of its holders it means."""
    return entry["actor"], entry["facts"].get("namesakes", {}).get(entry["actor"], 1)


def audit(daemon):
    return [json.loads(line) for line in daemon.cli("audit").stdout.splitlines()]


def start(daemon, user, workspace, *options):
    started = daemon.cli("--json", "run", "start", workspace, *options, token=user)
    return Run(daemon, json.loads(started.stdout)["id"])


def tables_with(name, daemon):
    """The tables in which the name is a whole value, also inside JSON."""
    return set(re.findall(rf"^INSERT INTO \W?(\w+).*['\"]{name}['\"]", daemon.sqlite(".dump"), re.MULTILINE))


@pytest.mark.core
def test_a_later_user_of_a_name_is_another_person(daemon):
    staff(daemon, RULE, owners=["sam"], sam="old-sam", ada="ada", bob="bob")
    daemon.start()
    leaver = Console(daemon, "old-sam")
    applied = start(daemon, "old-sam", "dev").expect("Needs Confirmation")
    leaver("run", "confirm", applied.id, "--yes", "--comment", "fine")
    applied.ends("Applied")
    leaver("workspace", "lock", "dev", "--reason", "migration")
    leaver("freeze", "start", "dev", "--reason", "migration")
    waiting = daemon.run("prod").expect("Needs Confirmation")
    leaver("run", "confirm", waiting.id, "--yes")
    tokens = [Token(daemon, "old-sam"), session(daemon, "old-sam")]
    team = api_team(daemon, "admins", "sam")
    shared = Token(daemon, "old-sam", "CI", team)

    staff(daemon, RULE, ada="ada", bob="bob")
    daemon.reload()
    assert applied.show()["created_by"] == "sam"
    staff(daemon, RULE, sam="new-sam", ada="ada", bob="bob")
    daemon.reload()

    newcomer, label = Console(daemon, "new-sam"), f"sam (removed {datetime.now(UTC):%Y-%m})"[:-1]
    assert not any(works(daemon, token) for token in tokens)
    assert works(daemon, shared)
    assert call(daemon, daemon.token, team)["relationships"]["users"]["data"] == []
    assert label in newcomer("workspace", "unlock", "dev", status=1)
    assert label in newcomer("freeze", "list")
    assert applied.show()["created_by"].startswith(label)
    assert label in page(daemon, f"workspaces/dev/runs/{applied.id}")
    assert tables_with("sam", daemon) == {"audit_log", "tracked"}
    daemon.cli("run", "confirm", waiting.id, "--yes", token="ada")
    assert "sam was removed" in waiting.expect("Needs Confirmation").text()
    newcomer("run", "confirm", waiting.id, "--yes")
    waiting.ends("Applied")
    actors = [actor(entry) for entry in audit(daemon) if entry["action"].endswith(("/confirm", "/apply"))]
    assert actors == [("sam", 1), ("sam", 1), ("ada", 1), ("sam", 2)]


def test_each_earlier_holder_of_a_name_has_its_own_label(daemon):
    runs = []
    for token in ("first", "second", "third"):
        staff(daemon, sam=token, ada="ada")
        daemon.restart()
        runs.append(start(daemon, token, "dev", "--plan-only"))
        staff(daemon, ada="ada")
        daemon.restart()

    creators = [run.show()["created_by"] for run in runs]

    assert len(set(creators)) == 3
    actors = [actor(entry) for entry in audit(daemon) if entry["action"] == "POST /api/v2/runs"]
    assert actors == [("sam", 1), ("sam", 2), ("sam", 3)]


def test_a_removal_lasts_through_a_crash_and_a_restore(daemon, tmp_path):
    staff(daemon, sam="old-sam", ada="ada")
    daemon.start()
    token = Token(daemon, "old-sam")
    daemon.admin("backup", tmp_path / "before")
    staff(daemon, ada="ada")
    daemon.reload()
    daemon.admin("backup", tmp_path / "after")
    daemon.kill()
    staff(daemon, sam="new-sam", ada="ada")
    daemon.start()
    assert not works(daemon, token)

    for backup in ("after", "before"):
        daemon.stop()
        shutil.rmtree(daemon.data_dir)
        daemon.admin("restore", tmp_path / backup)
        daemon.start()
        daemon.cli("token", "resume", "--yes")
        assert (works(daemon, token), works(daemon, "new-sam")) == (False, True), backup


def test_a_config_that_does_not_load_removes_no_one(daemon):
    staff(daemon, sam="sam", ada="ada")
    daemon.start()
    token, good = Token(daemon, "sam"), daemon.config.read_text()
    call(daemon, daemon.token, "organizations/acme/varsets", {"attributes": {"name": "taken"}})
    staff(daemon, ada="ada")
    assert "for good" in daemon.preview()

    for broken in (
        good.replace(user_block("sam", "sam"), ""),
        daemon.config_text() + 'variable_set "taken" { global = true }',
    ):
        rejections = daemon.log().count("was not reloaded")
        daemon.config.write_text(broken)
        wait_for("the rejection", lambda before=rejections: daemon.log().count("was not reloaded") > before)
        assert works(daemon, token)
        daemon.stop()
        daemon.launch()
        assert daemon.exit_status() != 0
        daemon.config.write_text(good)
        daemon.serve()
        assert works(daemon, token)


@pytest.mark.core
def test_a_suspension_cuts_off_at_once_and_names_what_is_left(daemon):
    staff(daemon, RULE.replace("}", "count = 2\n}"), owners=["sam"], sam="sam", ada="ada")
    daemon.start()
    signalbox, sam = Console(daemon), Console(daemon, "sam")
    waiting = daemon.run("prod").expect("Needs Confirmation")
    sam("run", "confirm", waiting.id, "--yes")
    sam("workspace", "lock", "dev", "--reason", "migration")
    queued = start(daemon, "sam", "dev", "--auto-apply")
    made = [Token(daemon, "sam", "laptop"), session(daemon, "sam")]
    shared = Token(daemon, "sam", "CI", api_team(daemon, "ci"))
    assert "cannot suspend yourself" in sam("user", "suspend", "sam", status=1)

    report = signalbox("user", "suspend", "sam")

    assert not any(works(daemon, token) for token in ["sam", *made])
    assert "prod cannot be met in prod: it needs 2 approvals, and only ada can approve" in report
    assert suggested(report, "run discard") == ["run", "discard", queued.id]
    assert "Suspended" in page(daemon, "people/sam")
    signalbox(*suggested(report, "token revoke"))
    assert not works(daemon, shared)
    daemon.kill()
    staff(daemon, RULE, owners=["sam"], sam="sam", ada="ada")
    daemon.start()
    assert not works(daemon, "sam")

    signalbox(*suggested(report, "user resume"))
    signalbox(*suggested(report, "workspace unlock"))

    assert [works(daemon, token) for token in ["sam", *made]] == [True, False, False]
    assert "has since been suspended" in queued.waits_for("no-permission").text()
    daemon.cli("run", "confirm", waiting.id, "--yes", token="ada")
    assert "owner suspended sam" in waiting.expect("Needs Confirmation").text()
    sam("run", "confirm", waiting.id, "--yes")
    waiting.ends("Applied")


def test_a_suspension_stops_an_apply_that_waits_for_a_freeze(daemon):
    staff(daemon, sam="sam")
    daemon.start()
    signalbox = Console(daemon)
    signalbox("freeze", "start", "prod", "--reason", "Friday")
    run = daemon.run("prod").expect("Needs Confirmation")
    daemon.cli("run", "confirm", run.id, "--yes", token="sam")
    run.waits_for("frozen")

    signalbox("user", "suspend", "sam")
    signalbox("user", "resume", "sam")
    signalbox("freeze", "end")

    assert daemon.json("run", "waiting")[0]["confirmed_by"] == []
    assert run.show()["state"] == "Needs Confirmation"


def test_an_old_config_file_does_not_let_a_suspended_leaver_back_in(daemon):
    staff(daemon, sam="sam", ada="ada")
    daemon.start()
    daemon.cli("user", "suspend", "sam")
    staff(daemon, ada="ada")
    daemon.reload()

    staff(daemon, sam="sam new-sam", ada="ada")
    daemon.reload()

    assert (works(daemon, "sam"), works(daemon, "new-sam")) == (False, True)
    assert [token["status"] for token in daemon.json("token", "list", "sam")] == ["revoked", "valid"]


def test_replacing_a_configured_token_revokes_all_that_descend_from_it(daemon):
    staff(daemon, owners=["sam"], sam="stolen spare")
    daemon.start()
    child = Token(daemon, "stolen")
    browser = session(daemon, child)
    descendants = [browser, Token(daemon, browser), Token(daemon, child, path=api_team(daemon, "ci"))]
    call(daemon, child, f"authentication-tokens/{child.id}", method="DELETE")
    unrelated = Token(daemon, "spare")
    assert all(works(daemon, token) for token in descendants)

    staff(daemon, owners=["sam"], sam="new spare")
    daemon.reload()

    assert not any(works(daemon, token) for token in descendants)
    assert works(daemon, unrelated)
    [entry] = [entry for entry in audit(daemon) if entry["action"] == "user.replace-credential"]
    assert (entry["target"], len(entry["resources"])) == ("user.sam", 3)


def test_owners_list_and_revoke_anyones_tokens(daemon):
    staff(daemon, sam="sam", ada="ada")
    daemon.start()
    signalbox, ada = Console(daemon), Console(daemon, "ada")
    unused, used = Token(daemon, "sam", "<unused>"), Token(daemon, "sam", "used")
    child = Token(daemon, used)
    daemon.restart()

    listed = {token["id"]: token for token in daemon.json("token", "list", "sam")}
    assert (listed[unused.id]["last_used_at"], listed[used.id]["descendants"]) == (None, [child.id])
    user = call(daemon, "sam", "account/details")["id"]
    of_sam = call(daemon, daemon.token, f"users/{user}/authentication-tokens")
    assert [bool(token["attributes"]["last-used-at"]) for token in of_sam] == [False, True, False]
    assert used.id in page(daemon, "people/sam")
    with pytest.raises(HTTPError, match="404"):
        Token(daemon, daemon.token, path=f"users/{user}")
    assert "sam" not in ada("token", "list")
    for refused in (("token", "list", "sam"), ("token", "revoke", used.id), ("user", "suspend", "sam")):
        ada(*refused, status=1)

    call(daemon, daemon.token, f"authentication-tokens/{unused.id}", method="DELETE")
    assert child.id in signalbox("token", "revoke", used)
    assert [works(daemon, token) for token in (unused, used, child, "sam")] == [False, False, False, True]
    assert used not in daemon.cli("audit").stdout + daemon.log()


def test_a_routine_rotation_can_keep_the_tokens_that_were_made(daemon):
    staff(daemon, sam="old new")
    daemon.start()
    made = Token(daemon, "old")

    daemon.cli("token", "revoke", "--only", daemon.json("token", "list", "sam")[0]["id"])
    assert not works(daemon, "old")
    staff(daemon, sam="new")
    daemon.reload()

    assert works(daemon, made)


@pytest.mark.parametrize("how", ["revoke", "replace"])
def test_nothing_that_a_stolen_token_queued_or_confirmed_is_applied(daemon, how):
    staff(daemon, owners=["sam"], sam="stolen")
    daemon.start()
    signalbox, made = Console(daemon), Token(daemon, "stolen", path=api_team(daemon, "ci"))
    signalbox("freeze", "start", "prod", "--reason", "Friday")
    confirmed = daemon.run("prod").expect("Needs Confirmation")
    daemon.cli("run", "confirm", confirmed.id, "--yes", token="stolen")
    signalbox("workspace", "lock", "dev")
    queued = start(daemon, made, "dev", "--auto-apply")

    if how == "revoke":
        assert queued.id in signalbox("token", "revoke", "stolen")
    else:
        staff(daemon, owners=["sam"], sam="new")
        daemon.reload()
    signalbox("workspace", "unlock", "dev")

    assert "starts these applies" not in signalbox("freeze", "end")
    assert "had a token revoked" in queued.waits_for("no-permission").text()
    assert "no longer count, because the token sha256:" in confirmed.expect("Needs Confirmation").text()


def test_a_revocation_stops_an_auto_apply_that_waits_for_a_freeze(daemon):
    staff(daemon, sam="stolen")
    daemon.start()
    daemon.cli("freeze", "start", "prod", "--reason", "Friday")
    run = start(daemon, "stolen", "prod", "--auto-apply").waits_for("frozen")

    daemon.cli("token", "revoke", "stolen")
    daemon.cli("freeze", "end")

    assert "had a token revoked" in run.ends("Canceled", "Discarded").text()


def test_a_suspension_is_not_undone_by_a_shared_token_or_a_rename(daemon):
    staff(daemon, owners=["sam"], sam="sam")
    daemon.start()
    [owners] = [
        one
        for one in call(daemon, "sam", "organizations/acme/teams")
        if one["attributes"]["name"] == "owners"
    ]
    child = Token(daemon, "sam", path=f"teams/{owners['id']}")
    grandchild = Token(daemon, child, path=f"teams/{owners['id']}")

    assert grandchild.id in daemon.cli("user", "suspend", "sam").stdout

    for command in (
        ("user", "resume", "sam"),
        ("user", "suspend", "owner"),
        ("token", "revoke", daemon.token),
    ):
        assert "who is suspended" in Console(daemon, grandchild)(*command, status=1)
    staff(daemon, samuel="sam")
    daemon.reload()
    assert not works(daemon, "sam")
    daemon.cli("user", "resume", "samuel")
    assert works(daemon, "sam")


def test_the_last_use_of_a_token_survives_a_crash(daemon):
    staff(daemon, sam="sam")
    daemon.start()
    assert works(daemon, "sam")
    wait_for("the save", lambda: daemon.sqlite("SELECT name FROM tracked WHERE kind = 'token-use'"))

    daemon.kill()
    daemon.start()

    assert daemon.json("token", "list", "sam")[0]["last_used_at"]


def test_an_owner_revokes_and_suspends_in_the_web_ui(daemon):
    staff(daemon, sam="sam")
    daemon.start()
    parents = [Token(daemon, "sam"), Token(daemon, "sam")]
    children = [Token(daemon, parent) for parent in parents]

    for parent, button in zip(parents, ("&stolen=yes", ""), strict=True):
        form = f"id={parent.id}&next=/app/acme/people/sam{button}"
        assert "<h1>sam</h1>" in page(daemon, "/app/settings/tokens/revoke", form=form)

    assert [works(daemon, token) for token in parents + children] == [False, False, False, True]
    with pytest.raises(HTTPError, match="403"):
        page(daemon, "people/owner", "sam", form="action=suspend")
    assert "Suspended" in page(daemon, "people/sam", form="action=suspend")
    assert not works(daemon, "sam")
    page(daemon, "people/sam", form="action=resume")
    assert works(daemon, "sam")
