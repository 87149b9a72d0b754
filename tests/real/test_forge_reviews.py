"""Reviews on the forge as approvals, on a real Gitea and on stubs. `maintainer` is Ada, the author."""

import hashlib
import json
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from harness.forge_stubs import GitHub, GitLab
from harness.util import wait_for
from harness.workflow import await_comment, connect, monorepo, root, run_of, watch

USERS = {"ada": "maintainer", "bob": "outsider"}
COUNTS = "counts as an approval for `prod`."


def declare(daemon, url, **settings):
    vcs = 'push = true\npull_requests { apply = "after_merge" }'
    watch(daemon, "prod", url, vcs=vcs, access={"ops": "write"}, **settings)


def take_reviews(daemon, url, connection, auto_apply=True, **settings):
    """Applies the first commit, and then adds the rule."""
    connect(daemon, connection | {"poll_interval": "1s"})
    for user, login in USERS.items():
        digest = hashlib.sha256(user.encode()).hexdigest()
        link = f'vcs_accounts = {{ forge = "{login}" }}'
        daemon.extra_config += f'user "{user}" {{\ntoken_sha256 = "{digest}"\n{link}\n}}\n'
    daemon.extra_config += f'team "ops" {{ members = {json.dumps(list(USERS))} }}\n'
    declare(daemon, url, auto_apply=auto_apply, **settings)
    daemon.start()
    daemon.apply("prod")
    daemon.extra_config += 'approval "prod" {\nteams = ["ops"]\nforge_reviews = true\n}\n'
    daemon.restart()


def await_posting(daemon, number, head, now=lambda: datetime.now(UTC)):
    """Waits until the forge's clock, which counts seconds, has passed the posting of the head's plan."""

    def has_passed():
        query = f"SELECT data FROM tracked WHERE kind = 'sightings' AND name = '{number}'"
        record = json.loads(daemon.sqlite(query) or "{}")
        plans = record["plans"].values() if record.get("head") == head else []
        times = [datetime.fromisoformat(shown[-1][1]) for shown in plans]
        return times and max(times) < now().replace(microsecond=0)

    wait_for("the plan to be posted", has_passed)


def test_review_on_gitea_approves_once(daemon, gitea, repository):
    def propose(size):
        clone = repository.clone.reset()
        clone.commit({"envs/prod/main.tf": root(size)})
        clone.git(
            "-c", "user.email=maintainer@example.com", "commit", "--amend", "--reset-author", "--no-edit"
        )
        clone.git("push", clone.url, f"HEAD:refs/heads/{size}")
        number = repository.open(size)
        await_posting(daemon, number, clone.git("rev-parse", "HEAD"))
        return number

    def review(number, event):
        body = {"event": event, "body": "Read it"}
        return repository.api(f"pulls/{number}/reviews", body, user="outsider")["id"]

    repository.clone.push(monorepo("prod"))
    take_reviews(daemon, repository.url, {"kind": "gitea", "url": gitea.url, "token": gitea.token})

    number = propose("medium")
    asks = "`prod` needs one approval. bob can give it by approving this pull request."
    await_comment(repository.comments, number, asks)
    for event in ("REQUEST_CHANGES", "APPROVED", "COMMENT"):
        review(number, event)
    run = run_of(daemon, "prod", repository.merge(number, "squash")).expect("Applied")
    await_comment(repository.comments, number, f"The review of bob {COUNTS}")
    assert "Reviewers   bob (approved)" in daemon.cli("run", "show", run.id).stdout
    assert "run.review" in daemon.cli("audit").stdout

    number = propose("large")
    repository.api(f"pulls/{number}/reviews/{review(number, 'APPROVED')}/dismissals", {"message": "No"})
    run = run_of(daemon, "prod", repository.merge(number)).expect_held()
    await_comment(repository.comments, number, "bob does not count for `prod`, because it was dismissed.")
    daemon.cli("run", "confirm", run.id, "--yes", token="bob")
    run.expect("Applied")


@pytest.mark.parametrize(("kind", "hours"), [(GitHub, 1), (GitLab, -1)], ids=["github", "gitlab"])
def test_reviews_on_other_forges_with_a_wrong_clock(daemon, tmp_path, kind, hours):
    def propose(size):
        number, head = forge.open(size, {"envs/prod/main.tf": root(size)}, author="maintainer")
        opened_at = forge.now()
        await_posting(daemon, number, head, forge.now)
        return number, opened_at

    def expect_void(number, because):
        run = run_of(daemon, "prod", forge.merge(number)).expect_held()
        await_comment(forge.comments_of, number, f"does not count for `prod`, because {because}")
        daemon.cli("run", "confirm", run.id, "--yes", token="bob")
        run.expect("Applied")

    with closing(kind(tmp_path / "forge")) as forge:
        forge.skew = timedelta(hours=hours)
        forge.clone.push(monorepo("prod"))
        take_reviews(daemon, forge.clone_url, forge.connection())

        number, _ = propose("counts")
        for state in ("CHANGES_REQUESTED", "APPROVED", "COMMENTED"):
            forge.review(number, "outsider", state)
        run_of(daemon, "prod", forge.merge(number)).expect("Applied")
        # Reviews are read after the plan, and again before the apply. GitHub charges only the first time.
        lists = [status for _, path, status in forge.answered if path.endswith(("/reviews", "/approvals"))]
        assert lists == ([200, 200, 304, 304] if kind is GitHub else [200, 200])

        number, opened_at = propose("early")
        forge.review(number, "outsider", at=opened_at)
        expect_void(number, "it was given before the plan was posted")

        number, _ = propose("older")
        forge.review(number, "outsider")
        await_posting(daemon, number, forge.push(number, {"README.md": "Later\n"}), forge.now)
        expect_void(number, "it is of an earlier commit")

        number, _ = propose("other")
        if kind is GitHub:
            forge.review(number, "outsider")
            forge.review(number, "outsider", "DISMISSED")
            expect_void(number, "it was dismissed")
        else:
            forge.review(number, "outsider", at=None)
            expect_void(number, "the forge does not say when it was given")
    assert forge.problems == []


def test_suspension_ends_a_review(daemon, tmp_path):
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("prod"))
        take_reviews(daemon, forge.clone_url, forge.connection(), auto_apply=False)
        number, head = forge.open("large", {"envs/prod/main.tf": root("large")}, author="maintainer")
        await_posting(daemon, number, head)
        forge.review(number, "outsider")
        run = run_of(daemon, "prod", forge.merge(number)).expect("Needs Confirmation")
        assert "needs-approval" not in run.codes()

        daemon.cli("user", "suspend", "bob")
        daemon.cli("user", "resume", "bob")

        assert "needs-approval" in run.codes()


@pytest.mark.parametrize("database", ["staging", "customers"])
def test_review_covers_a_provisioner_only_with_the_variables_of_its_time(daemon, tmp_path, database):
    migration = (
        'resource "terraform_data" "m" {\nprovisioner "local-exec" { command = "echo ${var.db}" }\n}\n'
    )
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("prod") | {"envs/prod/db.tf": 'variable "db" {}\n'})
        take_reviews(daemon, forge.clone_url, forge.connection(), variables={"db": "staging"})
        number, head = forge.open("migrate", {"envs/prod/m.tf": migration}, author="maintainer")
        await_posting(daemon, number, head)
        forge.review(number, "outsider")
        declare(daemon, forge.clone_url, auto_apply=True, variables={"db": database})
        daemon.restart()

        run = run_of(daemon, "prod", forge.merge(number))

        if database == "staging":
            run.expect("Applied")
        else:
            run.expect_held()
            await_comment(forge.comments_of, number, "is not the one that was shown at the time")


def test_review_can_be_withdrawn_while_a_freeze_holds_the_apply(daemon, tmp_path):
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("prod"))
        take_reviews(daemon, forge.clone_url, forge.connection())
        daemon.cli("freeze", "start", "prod", "--reason", "Sale")
        number, head = forge.open("large", {"envs/prod/main.tf": root("large")}, author="maintainer")
        await_posting(daemon, number, head)
        forge.review(number, "outsider")
        merged = forge.merge(number)
        run = run_of(daemon, "prod", merged)
        wait_for("the queued apply", lambda: run.status() in ("confirmed", "apply_queued"))

        daemon.cli("run", "withdraw", run.id, token="bob")
        daemon.cli("freeze", "end")

        await_comment(forge.comments_of, number, "because it was withdrawn in Signalbox")
        wait_for("a plan that waits", lambda: run_of(daemon, "prod", merged).status() == "planned")
        assert "needs-approval" in run_of(daemon, "prod", merged).codes()


@pytest.mark.parametrize(
    ("setting", "way"),
    [(True, "in Signalbox after the merge"), (None, "by approving this pull request")],
    ids=["confirmed", "default"],
)
def test_comment_promises_a_review_only_for_a_first_plan_that_will_not_wait(daemon, tmp_path, setting, way):
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("prod", "new"))
        take_reviews(daemon, forge.clone_url, forge.connection())
        settings = {"auto_apply": True, "confirm_first_plan": setting, "access": {"ops": "write"}}
        watch(daemon, "new", forge.clone_url, **settings)
        daemon.restart()
        number, _ = forge.open("large", {"envs/new/main.tf": root("large")}, author="maintainer")
        await_comment(forge.comments_of, number, f"can give it {way}")
