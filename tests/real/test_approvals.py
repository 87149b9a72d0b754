"""The authors of merged pull requests, on a real Gitea and on stubs, and what binds their plans."""

import hashlib
import json
from contextlib import closing

import pytest

from harness.forge_stubs import SERVER, GitHub, GitLab, Signature
from harness.util import wait_for
from harness.workflow import connect, monorepo, root, run_of, watch

USERS = {"ada": "maintainer", "bob": "outsider", "cyd": None}


def require_approval(daemon, url, connection, names=("prod",)):
    """Applies the first commit, and then adds a rule."""
    connect(daemon, connection | {"poll_interval": "1s"})
    for user, login in USERS.items():
        link = f'vcs_accounts = {{ forge = "{login}" }}' if login else ""
        digest = hashlib.sha256(user.encode()).hexdigest()
        daemon.extra_config += f'user "{user}" {{\ntoken_sha256 = "{digest}"\n{link}\n}}\n'
    daemon.extra_config += f'team "ops" {{ members = {json.dumps(list(USERS))} }}\n'
    for name in names:
        watch(daemon, name, url, vcs="push = true", auto_apply=True, access={"ops": "write"})
    daemon.start()
    for name in names:
        daemon.apply(name)
    daemon.extra_config += 'approval "prod" {\nworkspaces = ["prod*"]\nteams = ["ops"]\n}\n'
    daemon.restart()


@pytest.fixture
def repository(daemon, gitea, repository):
    repository.clone.push(monorepo("prod"))
    require_approval(daemon, repository.url, {"kind": "gitea", "url": gitea.url, "token": gitea.token})
    return repository


def merge(repository, size, committer, style):
    """`maintainer` opens the pull request."""
    clone = repository.clone.reset()
    clone.commit({"envs/prod/main.tf": root(size)})
    clone.git("-c", f"user.email={committer}@example.com", "commit", "--amend", "--reset-author", "--no-edit")
    clone.git("push", clone.url, f"HEAD:refs/heads/{size}")
    return repository.merge(repository.open(size), style)


def rule_of(daemon, sha):
    run = run_of(daemon, "prod", sha).expect_held()
    [waiting] = daemon.json("run", "waiting") or json.loads(
        daemon.cli("--json", "run", "waiting", token="cyd").stdout
    )
    [rule] = waiting["rules"]
    return run, (rule["required"], rule["can_approve"])


@pytest.mark.parametrize(
    ("adds_code", "expected"), [(False, (1, ["bob", "cyd"])), (True, (1, ["ada", "bob", "cyd"]))]
)
def test_updating_a_branch_is_no_authorship(daemon, repository, adds_code, expected):
    clone = repository.clone.reset()
    clone.commit({"envs/prod/main.tf": root("large")})
    clone.git("-c", "user.email=maintainer@example.com", "commit", "--amend", "--reset-author", "--no-edit")
    clone.git("push", clone.url, "HEAD:refs/heads/large")
    number = repository.open("large")
    repository.clone.reset().push({"README.md": "Unrelated\n"})
    clone.git("fetch", clone.url, "large")
    clone.git("reset", "--hard", "FETCH_HEAD")
    clone.git("fetch", clone.url, "main")
    as_reviewer = ("-c", "user.email=outsider@example.com")
    clone.git(*as_reviewer, "merge", "--no-ff", "--no-commit", "FETCH_HEAD")
    if adds_code:
        (clone.directory / "envs/prod/extra.tf").write_text('resource "terraform_data" "extra" {}\n')
        clone.git("add", "--all")
    clone.git(*as_reviewer, "commit", "--message", "Merge branch main")
    clone.git("push", clone.url, "HEAD:refs/heads/large")

    _, rule = rule_of(daemon, repository.merge(number))

    assert rule == expected


def test_authors_cannot_approve(daemon, repository):
    run, rule = rule_of(daemon, merge(repository, "medium", "maintainer", "squash"))
    assert rule == (1, ["bob", "cyd"])
    for token in ("ada", daemon.token):
        assert "this is no approval" in daemon.cli("run", "confirm", run.id, "--yes", token=token).stderr
    daemon.kill()
    daemon.start()
    daemon.cli("run", "confirm", run.id, "--yes", token="bob")
    run.expect("Applied")

    run, rule = rule_of(daemon, merge(repository, "large", "outsider", "merge"))
    assert rule == (1, ["ada", "bob", "cyd"])
    run.act("discard")
    # The discarded pull request is still part of the next plan. Bob can approve only Ada's work.
    run, rule = rule_of(daemon, merge(repository, "huge", "maintainer", "rebase"))
    shown = daemon.cli("run", "show", run.id, token="bob").stdout
    assert len(shown.partition("The plan ships these commits\n")[2].split("\n\n")[0].splitlines()) == 2, shown
    assert "This plan needs 2 approvals. You can give one." in shown
    assert rule == (1, ["ada", "bob", "cyd"])
    daemon.cli("run", "confirm", run.id, "--yes", token="bob")
    assert "needs-approval" in run.codes()
    daemon.cli("run", "confirm", run.id, "--yes", token="cyd")
    run.expect("Applied")

    run, rule = rule_of(daemon, merge(repository, "tiny", "nobody", "merge"))
    assert rule == (2, ["ada", "bob", "cyd"])
    assert "is not linked to a user" in daemon.cli("run", "show", run.id).stdout
    run.act("discard")
    run, rule = rule_of(daemon, repository.clone.reset().push({"envs/prod/main.tf": root("pushed")}))
    # Ada's approval would count for the push, but not for her discarded pull request.
    assert rule == (2, ["ada", "bob", "cyd"])

    daemon.cli("freeze", "start", "*", "--reason", "Incident 42")
    for token in ("bob", "cyd"):
        daemon.cli("run", "confirm", run.id, "--yes", token=token)
    override = ("run", "override", run.id, "frozen", "--yes", "--reason", "The fix")
    assert "only a member of owners" in daemon.cli(*override, token="bob", status=None).stderr
    daemon.cli(*override)
    wait_for("the apply", lambda: run.status() == "applied")
    log = daemon.cli("audit").stdout
    assert '"reason":"Incident 42"' in log
    assert any('"codes":["frozen"]' in line and '"reason":"The fix"' in line for line in log.splitlines())


OWN = ("maintainer", "maintainer")
KNOWN, UNKNOWN = (1, ["bob", "cyd"]), (2, ["ada", "bob", "cyd"])
# The authors and committers of a pull request that `maintainer` opens, and the rule that follows.
ON_GITHUB = [
    ([OWN, ("maintainer", "web-flow"), ("maintainer", SERVER)], KNOWN),
    ([OWN] * 120 + [("maintainer", "outsider")], (1, ["ada", "bob", "cyd"])),
    ([("nobody", "maintainer")], UNKNOWN),
    # GitHub lists at most this many.
    ([OWN] * 250, UNKNOWN),
]
ON_GITLAB = [
    ([OWN, ("maintainer", SERVER), Signature(*OWN, is_merge=True)], KNOWN),
    ([OWN, ("maintainer", "outsider")], (1, ["ada", "bob", "cyd"])),
    ([("nobody", "nobody")], UNKNOWN),
    ([OWN, ("maintainer", "nobody")], UNKNOWN),
    # One query lists at most 100.
    ([OWN] * 101, UNKNOWN),
]


@pytest.mark.parametrize(
    ("kind", "cases"), [(GitHub, ON_GITHUB), (GitLab, ON_GITLAB)], ids=["github", "gitlab"]
)
def test_authors_on_other_forges(daemon, tmp_path, kind, cases):
    def check(sha, expected):
        run, rule = rule_of(daemon, sha)
        assert rule == expected
        for token in rule[1][-rule[0] :]:
            daemon.cli("run", "confirm", run.id, "--yes", token=token)
        run.expect("Applied")

    with closing(kind(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("prod"))
        require_approval(daemon, forge.clone_url, forge.connection())
        for index, (commits, expected) in enumerate(cases):
            files = {"envs/prod/main.tf": root(f"size-{index}")}
            number, _ = forge.open(f"topic-{index}", files, author="maintainer", commits=commits)
            check(forge.merge(number), expected)

        # Anyone could have pushed the head of an open pull request.
        _, head = forge.open("pushed", {"envs/prod/main.tf": root("pushed")}, author="maintainer")
        forge.clone.git("push", forge.clone.url, f"{head}:main")
        check(head, (2, ["ada", "bob", "cyd"]))
    assert forge.problems == []


def rules_by_workspace(daemon):
    waiting = json.loads(daemon.cli("--json", "run", "waiting", token="cyd").stdout)
    return {
        one["workspace"]: (rule["required"], rule["can_approve"]) for one in waiting for rule in one["rules"]
    }


def test_workspaces_share_the_lookup_of_a_commit(daemon, tmp_path):
    names = ("prod", "prod-east", "prod-west")
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo(*names))
        require_approval(daemon, forge.clone_url, forge.connection(), names)
        files = {"modules/app/more.tf": 'resource "terraform_data" "more" {}\n'}
        merged = forge.merge(forge.open("topic", files, author="maintainer")[0])
        wait_for("all plans", lambda: rules_by_workspace(daemon) == dict.fromkeys(names, KNOWN))
        paths = [path.removeprefix(forge.root) for *_, path in forge.requests]
        assert (paths.count(f"/commits/{merged}/pulls"), paths.count("/pulls/1/commits")) == (1, 1)


def test_a_failed_lookup_is_repeated_while_the_plan_waits(daemon, tmp_path):
    with closing(GitLab(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("prod"))
        require_approval(daemon, forge.clone_url, forge.connection())
        forge.fault = lambda method, path: "/repository/commits/" in path and (502, {})
        forge.merge(forge.open("topic", {"envs/prod/main.tf": root("large")}, author="maintainer")[0])
        assert wait_for("the plan", lambda: rules_by_workspace(daemon)) == {"prod": (2, list(USERS))}
        forge.fault = lambda method, path: None
        wait_for("its author", lambda: rules_by_workspace(daemon) == {"prod": KNOWN})


def test_a_removal_ends_the_link_to_a_forge_account(daemon, repository):
    def links():
        rows = daemon.sqlite("SELECT name FROM tracked WHERE kind = 'vcs-account'").splitlines()
        return sorted(row.split()[1] for row in rows)

    rule_of(daemon, merge(repository, "medium", "maintainer", "squash"))
    assert links() == ["ada", "bob"]

    daemon.extra_config = daemon.extra_config.replace('"ada"', '"eve"').replace('"maintainer"', '"nobody"')
    daemon.restart()

    assert links() == ["bob"]
