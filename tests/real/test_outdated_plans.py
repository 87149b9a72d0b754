"""A pull request's status follows the current variables and policies."""

from contextlib import closing
from functools import partial

import pytest

from harness.forge_stubs import GitHub
from harness.util import wait_for, write_files
from harness.workflow import await_status, connect, monorepo, root, runs, watch

MANIFEST = 'policy "rule" {\nsource = "./rule.sentinel"\nenforcement_level = "hard-mandatory"\n}\n'
CHANGE = {"envs/dev/main.tf": root("large")}


def policy(passes):
    rule = f"main = rule {{ {str(passes).lower()} }}\n"
    return {"policies/sentinel.hcl": MANIFEST, "policies/rule.sentinel": rule}


@pytest.fixture
def forge(tmp_path):
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push(monorepo("dev") | policy(True))
        yield forge
    assert forge.problems == []


def start(daemon, forge):
    connect(daemon, forge.connection(poll_interval="1h"))
    daemon.start()
    daemon.cli("vcs", "sync")


def expect(daemon, forge, head, state):
    daemon.cli("vcs", "sync")
    await_status(forge, head, state)


@pytest.mark.parametrize("is_in_git", [pytest.param(False, marks=pytest.mark.slow), True])
def test_changed_policies_and_variables_repeat_a_plan(daemon, forge, tmp_path, is_in_git):
    def merge(files):
        forge.merge(forge.open(f"other-{len(forge.pulls)}", files)[0], method="squash")

    if is_in_git:
        source = f'source "git" {{\nurl = "{forge.clone_url}"\nref = "main"\npath = "policies"\n}}'
        publish = merge
    else:
        source = f'path = "{write_files(tmp_path, policy(True))}/policies"'
        publish = partial(write_files, tmp_path)
    daemon.extra_config += f'policy_set "rules" {{\n{source}\nworkspaces = ["dev"]\n}}\n'
    watch(daemon, "dev", forge.clone_url, environment={"REGION": "a"})
    start(daemon, forge)
    _, head = forge.open("topic", CHANGE)
    expect(daemon, forge, head, "success")

    merge({"README.md": "Unrelated"})
    daemon.restart()
    daemon.cli("vcs", "sync")
    publish(policy(False))
    expect(daemon, forge, head, "failure")
    publish(policy(True))
    expect(daemon, forge, head, "success")
    assert len(runs(daemon, "dev")) == 3

    edits = [{"environment": {"REGION": "b"}}]
    edits += [edits[0] | {"sensitive_variables": {"password": value}} for value in ("the-old", "the-new")]
    for count, settings in enumerate(edits, start=4):
        watch(daemon, "dev", forge.clone_url, **settings)
        daemon.reload()
        daemon.cli("vcs", "sync")
        wait_for(f"a plan with {settings}", lambda count=count: len(runs(daemon, "dev")) == count)
