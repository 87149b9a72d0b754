"""Plans and applies by comment, on a real Gitea and on the stand-ins for GitHub and GitLab."""

import json
import re
from contextlib import closing
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from harness.daemon import Daemon
from harness.forge_stubs.base import is_comment_poll
from harness.forges import Forge, start_forge
from harness.util import wait_for
from harness.workflow import connect, deliver, monorepo, nth_run, root, run_of, runs, watch

VCS = 'push = true\npull_requests { apply = "after_merge" }'
# The login of each user. `eve` may only read, and `bot` belongs to no user.
USERS = {"ada": "maintainer", "bob": "reviewer", "eve": "outsider"}
ADA, BOB, EVE = USERS.values()
# GitHub's writes are paced, so its stand-in takes longest.
STUBS = [pytest.param("github", marks=pytest.mark.slow), "gitlab"]
ALL = [pytest.param("gitea", marks=pytest.mark.slow), *STUBS]
REPLY = "<!-- signalbox:reply-"


@dataclass
class Team:
    forge: Forge
    daemon: Daemon
    # While this file exists, an apply of `fragile` fails.
    fault: Path

    def replies(self, number):
        return [one for one in self.forge.comments(number) if one.startswith(REPLY)]

    def await_reply(self, number, count):
        self.daemon.cli("vcs", "sync")
        return wait_for(f"reply {count + 1}", lambda: self.replies(number)[count:])[0]

    def say(self, number, login, text, **fields):
        """Writes a comment, and returns the reply."""
        count = len(self.replies(number))
        self.forge.comment(number, login, text, **fields)
        return self.await_reply(number, count)

    def read(self, number, *texts):
        """Waits until Signalbox's comment has all of the texts."""

        def find():
            own = (one for one in self.forge.comments(number) if "### Terraform plan" in one)
            return [one for one in own if all(text in one for text in texts)]

        return wait_for(f"a comment with {texts}", find)[0]

    def command(self, number, *texts):
        """The last command that the comment suggests."""
        return re.findall(r"^signalbox apply.*", self.read(number, "\nsignalbox apply", *texts), re.M)[-1]

    def open(self, branch, files):
        number, _ = self.forge.open(branch, files)
        self.daemon.cli("vcs", "sync")
        wait_for("the plans", lambda: "⏳" not in self.read(number, "Planned"))
        return number

    def merge(self, number):
        sha = self.forge.merge(number, "squash")
        self.daemon.cli("vcs", "sync")
        return sha

    def fragile(self):
        check = f'provisioner "local-exec" {{ command = "test ! -e {self.fault}" }}'
        return f'resource "terraform_data" "fragile" {{\n{check}\n}}\n'


@pytest.fixture
def team(request, daemon, tmp_path):
    """`production` follows `staging`, and needs an approval."""
    with closing(start_forge(request.param, tmp_path / "forge")) as forge:
        forge.clone.push({"README.md": "Text\n"})
        # The author of a direct push would be unknown.
        forge.merge(forge.open("roots", monorepo("staging", "production"))[0], "squash")
        shared = tmp_path / "shared"
        shared.mkdir()
        daemon.server["writable_paths"] = [str(shared)]
        access = {"ops": "write", "readers": "read"}
        watch(daemon, "staging", forge.url, VCS, access=access)
        watch(daemon, "production", forge.url, VCS, access=access, depends_on=["staging"])
        for user, login in USERS.items():
            daemon.user(user, vcs_accounts={"forge": login})
        daemon.extra_config += """
            team "ops" { members = ["ada", "bob"] }
            team "readers" { members = ["eve"] }
            approval "production" {
              workspaces = ["production"]
              teams      = ["ops"]
            }
        """
        connect(daemon, forge.connection | {"poll_interval": "1h"})
        daemon.start()
        daemon.cli("vcs", "sync")
        yield Team(forge, daemon, shared / "fault")
        daemon.kill()


def in_both(files):
    return {f"envs/{name}/{file}": text for name in ("staging", "production") for file, text in files.items()}


@pytest.mark.parametrize(
    "team",
    ["gitea", pytest.param("github", marks=pytest.mark.slow), pytest.param("gitlab", marks=pytest.mark.core)],
    indirect=True,
)
def test_two_people_finish_two_pull_requests_without_leaving_the_forge(team):
    daemon = team.daemon
    first = team.open("first", in_both({"fragile.tf": team.fragile()}))
    assert "applies only merged code" in team.say(first, ADA, "signalbox apply")
    assert "Planning 1 workspace." in team.say(first, ADA, "signalbox plan staging")
    wait_for("the new plan", lambda: runs(daemon, "staging")[1]["id"] in team.read(first))
    wait_for("its result", lambda: "⏳" not in team.read(first))

    merged = team.merge(first)
    assert team.command(first, "Waiting for staging, which runs first") == "signalbox apply staging"
    assert "you lack the permission" in team.say(first, EVE, "signalbox apply")
    reply = team.say(first, ADA, "signalbox apply")
    assert "Confirmed 1 of 2 workspaces." in reply
    assert "`production`: no plan waits for you" in reply or "had not been shown" in reply

    team.read(first, "Waiting for approval by bob", "1 applied, 1 waiting for a person")
    assert "you cannot approve your own change" in team.say(first, ADA, "signalbox apply")
    team.fault.touch()
    assert "Approved 1 workspace." in team.say(first, BOB, "signalbox apply")
    retry = re.search(r"`signalbox (change retry \S+)`", team.read(first, "The apply failed"))
    assert "Nothing was confirmed" in team.say(first, BOB, "signalbox apply")

    team.fault.unlink()
    daemon.cli(*retry[1].split(), token="ada")
    command = team.command(first, "--shown", "replace  terraform_data.fragile")
    assert "Nothing was confirmed" in team.say(first, BOB, "signalbox apply production")
    assert "must name the workspace" in team.say(first, BOB, command.removesuffix(" production"))
    assert "Approved 1 workspace." in team.say(first, BOB, command)
    team.read(first, "2 workspaces: 2 applied.")
    assert run_of(daemon, "production", merged).expect("Applied")

    second = team.open("second", in_both({"main.tf": root("large")}))
    team.merge(second)
    command = team.command(second, "To apply `staging`")
    assert "Nothing was confirmed" in team.say(first, ADA, command)
    assert "Confirmed 1 workspace." in team.say(second, ADA, command)
    approval = team.command(second, "To approve `production`")
    # Bob's page still shows the command for staging.
    assert "Nothing was confirmed" in team.say(second, BOB, command)
    assert "Approved 1 workspace." in team.say(second, BOB, approval)
    assert "signalbox apply" not in team.read(second, "2 workspaces: 2 applied.")

    assert [len(team.replies(number)) for number in (first, second)] == [11, 3]
    entries = [json.loads(line) for line in daemon.cli("--json", "audit").stdout.splitlines()]
    by_comment = [one["actor"] for one in entries if "forge-comment" in json.dumps(one)]
    assert by_comment == ["ada", "ada", "bob", "bob", "ada", "bob"]


def waiting(team):
    """Merges a pull request, and returns its number and the waiting run of `staging`."""
    number = team.open("topic", {"envs/staging/main.tf": root("large")})
    run = run_of(team.daemon, "staging", team.merge(number))
    team.command(number)
    return number, run


@pytest.mark.parametrize("team", ALL, indirect=True)
def test_only_what_a_linked_account_wrote_itself_counts(team):
    number, run = waiting(team)
    # Nothing is read meanwhile, so the edit comes first.
    team.daemon.stop()
    team.forge.edit(team.forge.comment(number, BOB, "Looks good"), ADA, "signalbox apply")
    team.daemon.serve()
    assert "The comment was edited" in team.await_reply(number, 0)

    assert "not linked to a Signalbox user" in team.say(number, "bot", "signalbox apply")
    team.forge.comment(number, "bot", "signalbox apply")
    team.forge.comment(number, ADA, "> signalbox apply\n\nShall I?")
    assert "only if it is the whole comment" in team.say(number, ADA, "Looks good\nsignalbox apply")
    assert "`stagin` is not a workspace" in team.say(number, ADA, "signalbox apply stagin")
    assert "There is no option `-p`" in team.say(number, ADA, "signalbox apply -p staging")
    assert "not listed with this token" in team.say(number, ADA, "signalbox apply --shown 0123456789")
    assert "is merged" in team.say(number, ADA, "signalbox plan")
    run.expect("Needs Confirmation")

    assert "Confirmed 1 workspace." in team.say(number, ADA, "`Signalbox apply`\r\n")
    assert "By comment on pull request" in run.ends("Applied").text()
    assert len(team.replies(number)) == 8


@pytest.mark.parametrize("team", STUBS, indirect=True)
def test_hidden_edits_apps_and_late_commands_are_refused(team):
    (number, run), stub, now = waiting(team), team.forge.stub, datetime.now(UTC)
    stub.comment(999, ADA, "signalbox apply")
    assert "An app wrote" in team.say(number, ADA, "signalbox apply", by_proxy=True)
    later = now + timedelta(hours=1)
    assert "valid for 15 minutes" in team.say(number, ADA, "signalbox apply", created_at=later)
    if team.forge.kind == "github":
        assert "was edited" in team.say(number, ADA, "signalbox apply", edited_by=BOB)
    run.expect("Needs Confirmation")

    # A reaction changes a note's time on GitLab.
    assert "Confirmed" in team.say(number, ADA, "signalbox apply", updated_at=later)
    assert stub.comments_of(999) == ["signalbox apply"]


@pytest.mark.parametrize("team", STUBS, indirect=True)
def test_a_failed_check_for_edits_is_repeated_or_named(team):
    number, run = waiting(team)
    stub = team.forge.stub
    # GitLab is asked only about a note that has changed, as by a reaction.
    later = datetime.now(UTC) + timedelta(hours=1)

    def fail(error, headers):
        stub.fault = lambda method, path: path == "/api/graphql" and (200, headers, {"errors": [error]})

    def limit(until):
        fail(
            {"type": "RATE_LIMITED"},
            {"x-ratelimit-remaining": 0, "x-ratelimit-reset": int(until.timestamp())},
        )

    def await_cause(text):
        team.daemon.cli("vcs", "sync")
        wait_for(text, lambda: text in team.daemon.cli("vcs", "explain", "staging").stdout)

    fail({"type": "FORBIDDEN"}, {})
    assert "returned an error" in team.say(number, ADA, "signalbox apply", updated_at=later)

    fail({"message": "Timeout on Note.id"}, {})
    stub.comment(number, ADA, "signalbox apply", updated_at=later)
    await_cause("Timeout on Note.id")
    assert "There is no option" in team.say(number, ADA, "signalbox apply -p staging")
    limit(datetime.now(UTC) + timedelta(seconds=5))
    await_cause("rate limit is exhausted")
    stub.fault = lambda method, path: None
    assert "Confirmed 1 workspace." in team.await_reply(number, 2)
    run.ends("Applied")

    limit(later)
    assert "rate limit is exhausted until" in team.say(number, ADA, "signalbox help", updated_at=later)


@pytest.mark.parametrize("team", ["gitlab"], indirect=True)
def test_an_apply_waits_until_the_merge_can_be_read(team):
    stub = team.forge.stub
    number = team.open("change", {"envs/staging/main.tf": root("large")})
    stub.fault = lambda method, path: path.endswith("/merge_requests") and (502, {}, "Bad Gateway")
    team.forge.merge(number, "squash")
    stub.comment(number, ADA, "signalbox apply")
    stub.comment(number, ADA, "signalbox help")
    team.daemon.cli("vcs", "sync", status=None)
    assert "Write one of these" in wait_for("the first reply", lambda: team.replies(number))[0]
    stub.fault = lambda method, path: None
    assert "only merged code" not in team.await_reply(number, 1)


@pytest.mark.parametrize("team", STUBS, indirect=True)
def test_lost_reply_and_a_crash_repeat_nothing(team):
    (number, _), stub = waiting(team), team.forge.stub
    stub.fault = lambda method, path: (
        (502, {}) if method == "POST" and re.search("comments|notes", path) else None
    )
    id = stub.comment(number, ADA, "signalbox apply")
    team.daemon.cli("vcs", "sync")
    team.read(number, "Applied")
    team.daemon.kill()
    stub.fault, stub.lost_responses = lambda method, path: None, [502, 502]
    team.daemon.serve()
    assert "Confirmed 1 workspace." in team.await_reply(number, 0)

    stub.edit(id, ADA, "signalbox apply production")
    assert "`signalbox plan [WORKSPACE...]`" in team.say(number, ADA, "signalbox help")
    assert len(team.replies(number)) == 2


@pytest.mark.parametrize("team", STUBS, indirect=True)
def test_comments_cost_one_request_a_poll_and_only_commands_hasten_it(team):
    (number, run), stub = waiting(team), team.forge.stub
    stub.has_full_comment_pages = True

    def polls():
        return [status for _, path, status in stub.answered if is_comment_poll(path)]

    def poll():
        before = len(polls())
        team.daemon.cli("vcs", "sync")
        return wait_for("a poll", lambda: polls()[before:])

    wait_for("an unchanged listing", lambda: poll() == [304])
    fetches = stub.fetches
    assert deliver(team.daemon, *stub.comment_delivery("Looks good")) < 300
    assert (poll(), stub.fetches) == ([304], fetches + 1)

    stub.comment(number, ADA, "signalbox apply")
    deliver(team.daemon, *stub.comment_delivery("signalbox apply"))
    run.ends("Applied")


@pytest.mark.parametrize("team", ["gitlab"], indirect=True)
def test_commands_need_the_setting_and_never_approve_a_fork(team):
    daemon, stub = team.daemon, team.forge.stub
    fork, _ = stub.open("fork", {"envs/staging/main.tf": root("huge")}, fork=True)
    reply = team.say(fork, ADA, "signalbox plan")
    assert "Nothing was planned" in reply
    assert "signalbox vcs approve staging" in reply
    assert runs(daemon, "staging") == []

    number, run = waiting(team)
    access = {"ops": "write"}
    watch(daemon, "staging", stub.clone_url, access=access)
    daemon.reload()
    assert "commands are off" in team.say(number, ADA, "signalbox apply")
    assert "\nsignalbox apply" not in team.read(number, f"signalbox run confirm {run.id}")

    watch(daemon, "production", stub.clone_url, access=access, depends_on=["staging"])
    daemon.user("bob", vcs_accounts={"forge": "reviewr"})
    daemon.restart()
    seen = len(stub.requests)
    for _ in range(2):
        daemon.cli("vcs", "sync")
    assert not any(is_comment_poll(path) for _, _, path in stub.requests[seen:])
    assert "forge has no account reviewr, which the user bob" in daemon.admin("doctor").stdout
    run.expect("Needs Confirmation")


@pytest.mark.parametrize("team", ["gitlab"], indirect=True)
def test_a_plan_that_the_comment_could_not_show_is_not_confirmed(team):
    stub, number = team.forge.stub, team.open("topic", {"envs/staging/main.tf": root("large")})
    stub.fault = lambda method, path: (502, {}) if method == "PUT" else None
    run = run_of(team.daemon, "staging", team.merge(number)).expect("Needs Confirmation")
    assert "had not been shown" in team.say(number, ADA, "signalbox apply")
    run.expect("Needs Confirmation")


@pytest.mark.parametrize("team", ["gitlab"], indirect=True)
def test_comments_point_from_merge_to_merge(team):
    # No poll sees this pull request while it is open.
    team.daemon.stop()
    config = team.daemon.config
    config.write_text(config.read_text().replace("push = true", "push = true\nsupersede = false"))
    hotfix, _ = team.forge.open("hotfix", {"envs/staging/fragile.tf": team.fragile()})
    merged = team.forge.merge(hotfix, "squash")
    team.daemon.serve()
    run_of(team.daemon, "staging", merged).expect("Needs Confirmation")
    assert "not known to be the one that was reviewed" in team.say(hotfix, ADA, "signalbox apply")
    team.read(hotfix, "create   terraform_data.fragile")

    fix = team.open("fix", {"envs/staging/fragile.tf": "# Removed\n"})
    team.merge(fix)
    team.read(fix, f"an earlier run of this workspace, from [pull request {hotfix}]")
    team.fault.touch()
    assert "Confirmed" in team.say(hotfix, ADA, team.command(hotfix, "A newer commit changes"))
    team.read(hotfix, "To recover `staging`")
    assert "Confirmed" in team.say(fix, ADA, team.command(fix))
    assert "To recover" not in team.read(hotfix, "has succeeded since")


@pytest.mark.parametrize("team", ["gitlab"], indirect=True)
def test_freezes_and_missing_permissions_are_told(team):
    (number, _), stub, daemon = waiting(team), team.forge.stub, team.daemon
    daemon.cli("freeze", "start", "staging", "--reason", "incident")
    assert "incident" not in team.read(number, "Waiting for confirmation", "applies are frozen")
    assert "Confirmed, frozen" in team.say(number, ADA, "signalbox apply")
    team.read(number, "continues in `staging` when the freeze ends")

    stub.fault = lambda method, path: (403, {}) if path.startswith("/users") else None
    daemon.user("cy", vcs_accounts={"forge": "author"})
    daemon.reload()
    assert "may not look up accounts" in team.say(number, "author", "signalbox apply")
    assert "cannot look up the authors of comments" in daemon.admin("doctor", status=1).stdout


@pytest.mark.parametrize("team", ["gitea"], indirect=True)
def test_a_busy_repository_and_an_undo(team):
    """Gitea's list of comments has 50 on a page, and no `Link` header."""
    daemon, (first, _) = team.daemon, waiting(team)
    for count in range(60):
        team.forge.comment(1, BOB, f"Remark {count}")
    reply = team.say(first, ADA, "signalbox apply --shown 0123456789")
    assert re.search(rf"\[Signalbox's comment\]\(.*/pulls/{first}#issuecomment-\d+\)", reply)
    assert "Confirmed" in team.say(first, ADA, "signalbox apply")
    team.read(first, "Applied")

    second = team.open("second", {"envs/staging/main.tf": root("huge")})
    run = run_of(daemon, "staging", team.merge(second))
    assert "Confirmed" in team.say(second, ADA, team.command(second))
    daemon.cli("run", "undo", run.ends("Applied").id)
    nth_run(daemon, "staging", 5).expect("Needs Confirmation").confirm().expect("Applied")
    team.read(second, "Undone.")
    assert "Undone" not in team.read(first)
