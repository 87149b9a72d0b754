"""The audit log in sentences."""

import json
import re
from urllib.error import HTTPError

import pytest

from harness.daemon import Run
from harness.pages import page
from harness.people import Token, api_team, call
from harness.samples import SIMPLE


def sentences(daemon, query=""):
    shown = page(daemon, f"audit?{query}")
    return [re.sub("</?(strong|code|a)[^>]*>", "", one) for one in re.findall(r"</span>\n<p>(.*)</p>", shown)]


@pytest.mark.core
def test_entries_are_sentences_that_filters_and_words_find(daemon):
    daemon.user("ada")
    daemon.user("bob")
    daemon.extra_config = 'team "ops" { members = ["ada", "bob"] }\n'
    daemon.extra_config += 'approval "prod" {\nworkspaces = ["prod"]\nteams = ["ops"]\n}\n'
    for name in ("prod", "dev"):
        daemon.workspace(name, SIMPLE, access={"ops": "write"})
    daemon.start()
    started = daemon.cli("--json", "run", "start", "prod", "--message", "Release 1.1", token="ada")
    run = Run(daemon, json.loads(started.stdout)["id"]).expect("Needs Confirmation")
    for user in ("ada", "bob"):
        daemon.cli("run", "confirm", run.id, "--yes", token=user)
    run.ends("Applied")
    unnamed = daemon.run("dev").expect("Needs Confirmation").confirm().ends("Applied")
    daemon.cli("state", "pull", "prod", token="ada")
    daemon.cli(
        "workspace",
        "lock",
        "dev",
        "--reason",
        "moving",
        token=Token(daemon, daemon.token, path=api_team(daemon, "ci")),
    )
    daemon.cli("workspace", "create", "spare")
    secret = {"key": "db_password", "value": "hunter2", "category": "env", "sensitive": True}
    spare = daemon.api("organizations/acme/workspaces/spare")["data"]["id"]
    call(daemon, daemon.token, f"workspaces/{spare}/vars", {"attributes": secret})

    approvals = [
        f"owner confirmed {unnamed.id} in dev",
        *(f"{user} approved Release 1.1 in prod" for user in ("bob", "ada")),
    ]
    assert sentences(daemon, "q=approve") == sentences(daemon, "topic=approvals") == approvals
    assert sentences(daemon, "user=ada") == [approvals[2], "ada queued Release 1.1 in prod"]
    assert sentences(daemon, "user=ada&reads=on")[0] == "ada downloaded the state of prod"
    assert sentences(daemon, "workspace=spare") == [
        "owner created the sensitive variable db_password of spare",
        "owner created the workspace spare",
    ]
    assert sentences(daemon, "workspace=sp*,spar?") == sentences(daemon, "workspace=spare")
    with pytest.raises(HTTPError, match="422") as refused:
        page(daemon, "audit?workspace=sp*,prdo")
    assert b"no workspace matches" in refused.value.read()
    exported = [json.loads(line) for line in daemon.cli("audit", "--workspace", "pr*").stdout.splitlines()]
    [applied] = [entry["facts"] for entry in exported if entry["action"] == "run.apply"]
    assert applied == {"confirmed-by": ["ada", "bob"], "queued-by": "ada", "title": "Release 1.1"}
    assert sentences(daemon, "topic=freezes") == ["A token of the team ci locked dev: “moving”"]
    assert sentences(daemon)[0] == "owner signed in"
    assert sentences(daemon, "to=2020-01-01") == sentences(daemon, "from=2999-01-01") == []
    assert sentences(daemon, "from=2020-01-01&to=2999-01-01&user=bob") == approvals[1:2]
    for query in ("from=yesterday", "topic=nothing", "to=9999-12-31"):
        with pytest.raises(HTTPError, match="400"):
            page(daemon, f"audit?{query}")


def test_pages_have_each_entry_once(daemon):
    daemon.workspace("app")
    daemon.start()
    workspace = daemon.api("organizations/acme/workspaces/app")["data"]["id"]
    for number in range(60):
        daemon.api(f"workspaces/{workspace}/actions/lock", {"reason": str(number)})
        daemon.api(f"workspaces/{workspace}/actions/unlock", {})

    [older] = re.findall(r'rel="next" href="\?([^"]*)"', page(daemon, "audit?workspace=app"))

    found = sentences(daemon, "workspace=app") + sentences(daemon, older)
    assert found[1::2] == [f"owner locked app: “{number}”" for number in reversed(range(60))]
    assert 'rel="next"' not in page(daemon, f"audit?{older}")
