"""The same stories on a real Gitea and on the stand-ins for GitHub and GitLab. `TABLE` says where each runs.

A forge's stories share one repository and one daemon. Each has a workspace of its own, named after it.
"""

import itertools
import json
from contextlib import closing
from dataclasses import dataclass

import pytest

from harness.daemon import Daemon
from harness.forges import Forge, start_forge
from harness.util import wait_for
from harness.workflow import await_comment, await_status, connect, monorepo, root, run_of, runs, watch

APPLY = "signalbox (apply)"
ACTIVE = {"pending", "running"}
VCS = 'push = true\nauto_apply_reviewed = true\npull_requests { untrusted_authors = ["bot"] }'
# The login of each user. An approval rule covers the workspaces in `GUARDED`.
USERS = {"ada": "maintainer", "bob": "outsider", "robot": "bot"}
GUARDED = ["bot-as-opener", "neighbour-of-a-merge"]
_serial = itertools.count()


@dataclass
class Stage:
    forge: Forge
    daemon: Daemon
    # The number and head of the pull requests from before the first poll.
    old: dict[str, tuple[int, str]]
    # The current story's workspace.
    name: str = ""

    def resource(self, name="extra"):
        return {f"envs/{self.name}/{name}.tf": f'resource "terraform_data" "{name}" {{}}\n'}

    def open(self, files, branch="topic", base=None, **options):
        target = f"{self.name}-{base}" if base else "main"
        return self.forge.open(f"{self.name}-{branch}", files, target, **options)

    def sync(self):
        self.daemon.cli("vcs", "sync")

    def expect(self, sha, state, description="", context="signalbox"):
        """Polls the repository, and waits for a status."""
        self.sync()
        await_status(self.forge, sha, state, context, description)

    def expect_waiting(self, pushed):
        self.expect(pushed, "pending", "Waiting for confirmation", f"signalbox/{self.name} (apply)")
        await_status(self.forge, pushed, "pending", APPLY)

    def open_planned(self, files, **options):
        number, head = self.open(files, **options)
        self.expect(head, "success", "Planned 1 workspace")
        return number, head

    def expect_applied_as_reviewed(self, number, merged):
        self.expect(merged, "success", context=APPLY)
        assert run_of(self.daemon, self.name, merged).expect("Applied").show()["vcs"]["reviewed"]["matches"]
        await_comment(self.forge.comments, number, "matches the reviewed plan")

    def plans(self):
        return sum(run["plan-only"] for run in runs(self.daemon, self.name))


def text():
    """A change that affects no workspace."""
    return {f"docs/{next(_serial)}.md": "Text\n"}


def stack(stage):
    """Only the top one of three pull requests affects the workspace."""
    forge = stage.forge
    lower, _ = stage.open(text(), "lower")
    middle, _ = stage.open(text(), "middle", base="lower")
    upper, head = stage.open(stage.resource(), "upper", base="middle")
    if forge.kind == "github":
        forge.stub.stack(lower, middle, upper)
    stage.expect(head, "success", "Planned 1 workspace")
    await_comment(forge.comments, upper, "Planned: 2 to add")
    # GitHub merges a stack at once. Elsewhere, each merge gives the next pull request a new target.
    for number in () if forge.kind == "github" else (lower, middle):
        forge.merge(number, "merge")
    stage.expect_applied_as_reviewed(upper, forge.merge(upper, "merge"))


def stack_merged_downwards(stage):
    """The upper pull request is merged into the lower one's branch, which is then pushed to main."""
    forge = stage.forge
    lower, _ = stage.open(text(), "lower")
    upper, _ = stage.open_planned(stage.resource(), branch="upper", base="lower")
    merged = forge.merge(upper, "squash")
    forge.decline(lower)
    forge.clone.reset(f"{stage.name}-lower").git("push", "--quiet", forge.clone.url, "HEAD:main")
    stage.expect_waiting(merged)
    assert run_of(stage.daemon, stage.name, merged).expect_held().show()["vcs"]["reviewed"] is None


def stack_in_the_queue(stage):
    github = stage.forge.stub
    lower, _ = stage.open(text(), "lower")
    upper, _ = stage.open(stage.resource(), "upper", base="lower")
    github.stack(lower, upper)
    stage.expect(github.enqueue(upper), "success", "Planned 1 workspace")
    # The stack outlives its lower pull request, and is then all that names the real target.
    stage.forge.decline(lower)
    stage.expect(github.push(upper, stage.resource("more")), "success", "Planned 1 workspace")
    assert stage.plans() == 2


def target_without_workspaces(stage):
    stage.forge.clone.reset().push(text(), f"{stage.name}-release")
    _, head = stage.open(stage.resource(), base="release")
    stage.expect(head, "success", "No workspace follows the target branch")
    assert stage.plans() == 0


def unknown_target(stage):
    stage.forge.clone.reset().push(text(), f"{stage.name}-gone")
    number, head = stage.open(stage.resource(), base="gone")
    stage.forge.stub.git("branch", "-D", f"{stage.name}-gone")
    stage.expect(head, "pending")
    stage.forge.stub.pulls[number]["base"] = "main"
    stage.expect(head, "success", "Planned 1 workspace")


def merge_by(stage, method):
    """The pull request has two commits, and is behind its target."""
    number, _ = stage.open(stage.resource())
    head = stage.forge.push(number, stage.resource("more"))
    stage.forge.clone.reset().push(text())
    stage.expect(head, "success", "Planned 1 workspace")
    stage.expect_applied_as_reviewed(number, stage.forge.merge(number, method))


def merge_commit(stage):
    merge_by(stage, "merge")


def squash_merge(stage):
    merge_by(stage, "squash")


def rebase_merge(stage):
    merge_by(stage, "rebase")


def merge_queue(stage):
    """The commit that the queue or train tests gets the plan's result, without another plan."""
    stub = stage.forge.stub
    number, _ = stage.open_planned(stage.resource())
    if stage.forge.kind == "github":
        stage.expect(stub.enqueue(number), "success", "Planned 1 workspace")
    else:
        train = stub.run_pipeline(number, "train")
        stage.sync()
        wait_for("the train's job", lambda: train.jobs.get("signalbox") == "success")
    stage.expect_applied_as_reviewed(number, stage.forge.merge(number, "merge"))
    assert stage.plans() == 1


def late_pipeline(stage):
    gitlab = stage.forge.stub
    with gitlab.lock:
        gitlab.ci = None
        number, head = gitlab.open(stage.name, stage.resource(), draft=True)
        gitlab.ci = "merge request"
    for context in ("signalbox", f"signalbox/{stage.name}"):
        stage.expect(head, "pending", "draft", context)
    external, late = gitlab.head_pipeline(number), gitlab.run_pipeline(number, "merge request")
    assert external.source == "external"
    stage.sync()
    wait_for("the job in CI's pipeline", lambda: late.jobs.get("signalbox") in ACTIVE)
    wait_for("the external pipeline to end", lambda: ACTIVE.isdisjoint(dict(external.jobs).values()))


def scheduled_pipeline(stage):
    """It starts on main while the run of a push waits."""
    gitlab, contexts = stage.forge.stub, (f"signalbox/{stage.name} (apply)", APPLY)
    sha = gitlab.clone.reset().push(stage.resource())
    own = gitlab.run_branch_pipeline()
    stage.expect_waiting(sha)
    scheduled = gitlab.run_branch_pipeline("schedule")
    run_of(stage.daemon, stage.name, sha).confirm().expect("Applied")
    wait_for("the push's pipeline to end", lambda: all(own.jobs[one] == "success" for one in contexts))
    assert scheduled.jobs == {"ci": "success"}


def untrusted_bot(stage):
    """Each head needs an approval, even one that could otherwise keep its plan."""
    number, head = stage.open(stage.resource(), by="bot")
    stage.expect(head, "pending", "Waiting for approval")
    assert stage.plans() == 0
    stage.daemon.cli("vcs", "approve", stage.name, str(number), "--commit", head)
    await_status(stage.forge, head, "success")
    stage.expect(stage.forge.push(number, text()), "pending", "Waiting for approval")
    assert stage.plans() == 1


def bot_as_opener(stage):
    """Ada wrote the commits, so her approval does not count."""
    daemon = stage.daemon
    number, _ = stage.open(stage.resource(), by="bot")
    merged = stage.forge.merge(number, "squash")
    stage.sync()
    run = run_of(daemon, stage.name, merged).waits_for("needs-approval")
    waiting = json.loads(daemon.cli("--json", "run", "waiting", token="bob").stdout)
    [rule] = next(one["rules"] for one in waiting if one["run"] == run.id)
    assert (rule["required"], rule["can_approve"]) == (1, ["bob"])
    assert "this is no approval" in daemon.cli("run", "confirm", run.id, "--yes", token="ada").stderr
    daemon.cli("run", "confirm", run.id, "--yes", token="bob")
    run.ends("Applied")


def outage(stage):
    """A run ends, and a pull request is opened, while the daemon cannot reach the forge."""
    daemon = stage.daemon
    sha = stage.forge.clone.reset().push(stage.resource())
    stage.expect_waiting(sha)
    number, head = stage.open(stage.resource("more"))
    with stage.forge.outage():
        daemon.cli("vcs", "sync", status=1)
        run_of(daemon, stage.name, sha).act("discard").ends("Discarded")
    stage.expect(head, "success", "Planned 1 workspace")
    await_comment(stage.forge.comments, number, "Planned: 3 to add")
    wait_for("the run's result", lambda: stage.forge.statuses(sha)[APPLY][0] != "pending")
    assert len(runs(daemon, stage.name)) == 2


def older_pull_requests(stage):
    forge = stage.forge
    (number, affected), (_, unaffected) = stage.old["affected"], stage.old["unaffected"]
    stage.expect(unaffected, "success", "No workspace is affected")
    stage.expect(affected, "pending", "signalbox vcs plan")
    assert (list(forge.statuses(affected)), forge.comments(number), stage.plans()) == (["signalbox"], [], 0)
    stage.daemon.cli("vcs", "plan", stage.name, str(number))
    await_status(forge, affected, "success", description="Planned 1 workspace")


def neighbour_of_a_merge(stage):
    """Another pull request of the workspace is planned once more, after the merge's apply."""
    number, _ = stage.open_planned(stage.resource())
    _, head = stage.open_planned(stage.resource("more"), branch="neighbour")
    merged = stage.forge.merge(number, "squash")
    stage.expect(head, "pending", "Waiting for the apply of the target branch")
    run = run_of(stage.daemon, stage.name, merged).waits_for("needs-approval")
    assert stage.plans() == 2
    stage.daemon.cli("run", "confirm", run.id, "--yes", token="bob")
    run.ends("Applied")
    await_status(stage.forge, head, "success", f"signalbox/{stage.name}", "1 to add")
    stage.expect(head, "success")
    assert stage.plans() == 3


def kept_plan(stage):
    """Neither a push of other files nor "Update branch" repeats the plan, which still counts as a review."""
    forge, own = stage.forge, f"signalbox/{stage.name}"
    number, first = stage.open_planned(stage.resource())
    stage.expect(forge.push(number, text()), "success", f"; planned at {first[:7]}", own)
    forge.clone.reset().push(text())
    stage.expect(forge.update_branch(number), "success", f"; planned at {first[:7]}", own)
    stage.expect_applied_as_reviewed(number, forge.merge(number, "squash"))
    assert stage.plans() == 1


QUICK, SLOW = "in CI", "before a release"
NO_QUEUE = "Gitea has no merge queue"
NO_PIPELINES = "statuses belong to a commit, not to a pipeline"
NO_STACKS = "only GitHub records stacks, and queues them as a whole"
RETARGETS = "Gitea gives a pull request another target when its own is deleted"
FORGES = ("gitea", "github", "gitlab")
# When each story runs on each forge, or why it cannot. GitLab's stand-in takes the least time.
TABLE = {
    older_pull_requests: (QUICK, QUICK, QUICK),
    stack: (QUICK, QUICK, QUICK),
    stack_merged_downwards: (SLOW, SLOW, QUICK),
    stack_in_the_queue: (NO_QUEUE, QUICK, NO_STACKS),
    target_without_workspaces: (SLOW, SLOW, QUICK),
    unknown_target: (RETARGETS, SLOW, QUICK),
    merge_commit: (SLOW, SLOW, SLOW),
    squash_merge: (SLOW, SLOW, SLOW),
    rebase_merge: (SLOW, SLOW, QUICK),
    merge_queue: (NO_QUEUE, SLOW, QUICK),
    late_pipeline: (NO_PIPELINES, NO_PIPELINES, QUICK),
    scheduled_pipeline: (NO_PIPELINES, NO_PIPELINES, QUICK),
    untrusted_bot: (SLOW, SLOW, QUICK),
    bot_as_opener: (SLOW, SLOW, QUICK),
    neighbour_of_a_merge: (SLOW, SLOW, QUICK),
    # It also covers a squash merge.
    kept_plan: (SLOW, QUICK, QUICK),
    outage: (SLOW, SLOW, QUICK),
}
CASES = [
    pytest.param(kind, story, id=f"{kind}-{story.__name__}", marks=[pytest.mark.slow] if when == SLOW else [])
    for column, kind in enumerate(FORGES)
    for story, row in TABLE.items()
    if (when := row[column]) in (QUICK, SLOW)
]


def workspace_of(story):
    return story.__name__.replace("_", "-")


@pytest.fixture(scope="module")
def stages(tmp_path_factory):
    """Returns a forge's stage. Only the most recent one runs."""
    current = []

    def stop():
        while current:
            with closing((stage := current.pop()).forge):
                stage.daemon.kill()

    def stage_of(kind):
        if not current or current[0].forge.kind != kind:
            stop()
            current.append(set_up(kind, tmp_path_factory.mktemp(kind)))
        return current[0]

    yield stage_of
    stop()


def set_up(kind, directory):
    forge, daemon = start_forge(kind, directory / "forge"), Daemon(directory / "daemon")
    names = [workspace_of(story) for story in TABLE]
    forge.clone.push(text())
    # The author of a direct push would be unknown.
    forge.merge(forge.open("roots", monorepo(*names))[0], "squash")
    change = {f"envs/{workspace_of(older_pull_requests)}/main.tf": root("large")}
    old = {"affected": forge.open("old", change), "unaffected": forge.open("old-text", text())}
    for name in names:
        watch(daemon, name, forge.url, VCS, access={"ops": "write"})
    for user, login in USERS.items():
        daemon.user(user, vcs_accounts={"forge": login})
    daemon.extra_config += 'team "ops" { members = ["ada", "bob"] }\n'
    daemon.extra_config += f'approval "guarded" {{\nworkspaces = {json.dumps(GUARDED)}\nteams = ["ops"]\n}}\n'
    connect(daemon, forge.connection | {"poll_interval": "1h"})
    daemon.start()
    daemon.cli("vcs", "sync")
    return Stage(forge, daemon, old)


@pytest.mark.core
@pytest.mark.parametrize(("kind", "story"), CASES)
def test_story(stages, kind, story):
    stage = stages(kind)
    if kind == "github" and stage.name:
        # The daemon postpones some reports after many writes, and a restart resets its count.
        stage.daemon.restart()
    stage.name, logged = workspace_of(story), len(stage.daemon.log())
    try:
        story(stage)
    finally:
        print(stage.daemon.log()[logged:])
