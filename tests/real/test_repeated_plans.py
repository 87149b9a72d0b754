"""What a plan keeps and loses when Signalbox repeats it. See also test_current_plans.py."""

import shutil

import pytest

from harness.console import Console, suggested
from harness.git import local_repository
from harness.util import wait_for, write_files
from harness.workflow import nth_run, run_of, watch

SERVER = 'resource "terraform_data" "server" {{ input = {} }}\n'
PUSH = "push = true\nsupersede = true"


@pytest.fixture
def signalbox(daemon):
    return Console(daemon)


@pytest.fixture
def clone(daemon, tmp_path):
    daemon.server["vcs_poll_interval"] = "1h"
    clone = local_repository(tmp_path)
    clone.push({"README.md": "Infrastructure\n"})
    return clone


def start(daemon, clone, **settings):
    watch(daemon, "app", clone.url, PUSH, **settings)
    daemon.start()
    daemon.cli("vcs", "sync")


def renew(daemon, clone, **settings):
    watch(daemon, "app", clone.url, PUSH, sensitive_environment={"TOKEN": "renewed-token"}, **settings)
    daemon.reload()


def push(daemon, clone, main):
    commit = clone.push({"envs/app/main.tf": main})
    daemon.cli("vcs", "sync")
    return run_of(daemon, "app", commit)


def test_a_no_to_the_new_run_voids_the_earlier_confirmation(daemon, signalbox, clone):
    daemon.workspace("net", {"main.tf": SERVER.format(1)})
    start(daemon, clone, run_triggers=["net"])
    daemon.extra_config = 'approval "deletions" {\nworkspaces = ["app"]\nactions = ["delete"]\n}\n'
    daemon.reload()
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    confirmed = push(daemon, clone, SERVER.format(1)).expect("Needs Confirmation").confirm()
    endless = 'hook "endless" {\nwhen = "before_plan"\ncommand = "sleep 600"\n}\n'
    renew(daemon, clone, run_triggers=["net"], blocks=endless)
    again = nth_run(daemon, "app", 2)

    refusal = signalbox("run", "discard", confirmed.id, status=1)
    assert again.id in signalbox("run", "confirm", confirmed.id, status=1)
    assert again.id in signalbox(*suggested(refusal, "run cancel"))

    again.ends("Canceled")
    renew(daemon, clone, run_triggers=["net"])
    daemon.apply("net")
    triggered = nth_run(daemon, "app", 3).expect("Needs Confirmation")
    assert triggered.show()["label"] == "Needs Confirmation"


def test_a_plan_that_waited_for_approval_still_waits_after_a_renewal(daemon, clone):
    daemon.user("ada")
    daemon.extra_config = 'approval "all" { workspaces = ["app"] }\n'
    start(daemon, clone, auto_apply=True)
    first = push(daemon, clone, SERVER.format(1)).waits_for("needs-approval")
    daemon.restart()
    daemon.extra_config = ""
    daemon.reload()
    first.waits_for("was-withheld")

    renew(daemon, clone, auto_apply=True)

    nth_run(daemon, "app", 2).expect("Needs Confirmation")


@pytest.mark.parametrize(
    ("body", "state"),
    [("", "Applied"), ('provisioner "local-exec" { command = "echo ${var.host}" }', "Needs Confirmation")],
    ids=["unused", "provisioner"],
)
def test_a_confirmation_outlasts_only_a_variable_that_cannot_act(daemon, signalbox, clone, body, state):
    start(daemon, clone, variables={"host": "staging"})
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    main = f'variable "host" {{}}\nresource "terraform_data" "migration" {{\n{body}\n}}\n'
    push(daemon, clone, main).expect("Needs Confirmation").confirm()

    watch(daemon, "app", clone.url, PUSH, variables={"host": "production"})
    daemon.reload()
    again = nth_run(daemon, "app", 2).expect("Needs Confirmation")
    is_carried = again.show()["label"] == "Confirmed, frozen"
    signalbox("freeze", "end")

    assert is_carried == (state == "Applied")
    wait_for(state, lambda: again.show()["state"] == state)


def test_a_failed_hotfix_is_no_result_of_the_merge_that_it_displaced(daemon, signalbox, clone):
    start(daemon, clone, auto_apply=True)
    signalbox("freeze", "start", "app", "--reason", "Incident 42")
    main = 'variable "size" {\ntype = number\ndefault = 1\n}\n' + SERVER.format("var.size")
    push(daemon, clone, main).waits_for("frozen")
    hotfix = daemon.run("app", "--var", "size=mistyped")
    signalbox("run", "override", hotfix.id, *hotfix.codes(), "--reason", "Hotfix", "--yes")
    hotfix.ends("Plan Errored")

    signalbox("freeze", "end")

    nth_run(daemon, "app", 3).ends("Applied")


@pytest.mark.parametrize("source", ["directory", "git"])
def test_only_the_files_that_a_policy_set_reads_outdate_a_plan(daemon, signalbox, clone, tmp_path, source):
    def edit(files):
        clone.push(files)
        write_files(tmp_path / "rules", files)

    place = f'source "git" {{ url = "{clone.url}" }}' if source == "git" else f'path = "{tmp_path}/rules"'
    manifest = 'policy "no" {\nsource = "../common/no.sentinel"\nenforcement_level = "hard-mandatory"\n}\n'
    edit({"prod/sentinel.hcl": manifest, "common/no.sentinel": "main = true\n"})
    daemon.extra_config = f'policy_set "rules" {{\n{place}\npolicies_path = "prod"\n}}\n'
    daemon.workspace("app", {"main.tf": SERVER.format(1)})
    daemon.start()

    run = daemon.run("app").expect("Policy Checked")
    edit({"prod/README.md": "Our rules\n", "dev/other.sentinel": "main = false\n"})
    run.confirm().ends("Applied")

    run = daemon.run("app", "--replace", "terraform_data.server").expect("Policy Checked")
    edit({"common/no.sentinel": "main = false\n"})
    # A repository is fetched only once the apply is queued.
    signalbox("run", "confirm", run.id, "--yes", status=0 if source == "git" else 1)
    assert "the policy set rules changed" in signalbox("run", "show", run.ends("Discarded", "Canceled").id)


def test_an_engine_that_is_switched_behind_a_shim_repeats_the_plan(daemon, clone, tmp_path, terraform, tofu):
    shim, choice = tmp_path / "shim", tmp_path / "choice"
    shim.write_text(f'#!/bin/sh\nexec "$(cat {choice})" "$@"\n')
    shim.chmod(0o755)
    choice.write_text(str(terraform.path))
    start(daemon, clone, terraform=str(shim))
    run = push(daemon, clone, SERVER.format(1)).expect("Needs Confirmation")
    choice.write_text(str(tofu.path))

    run.confirm().ends("Canceled")

    assert "OpenTofu" in nth_run(daemon, "app", 2).ends("Applied").log()


def test_a_name_confirms_no_outdated_plan(daemon, signalbox):
    def configure(region):
        main = {"main.tf": 'variable "size" {}\n' + SERVER.format("var.size")}
        daemon.workspace("app", main, environment={"REGION": region})

    configure("east")
    daemon.start()
    run = daemon.run("app", "--var", "size=small").expect("Needs Confirmation")
    configure("west")
    daemon.reload()

    assert "have changed" in signalbox("run", "confirm", "app", "--yes", status=1)

    run.act("discard").ends("Discarded")
    daemon.restart()
    signalbox("run", "replan", run.id)
    nth_run(daemon, "app", 2).expect("Needs Confirmation")
    signalbox("run", "confirm", "app", "--yes", "--follow")


def test_a_push_that_waited_in_a_backup_is_planned_again(daemon, signalbox, clone, tmp_path):
    start(daemon, clone, auto_apply=True)
    daemon.extra_config = 'approval "all" { workspaces = ["app"] }\n'
    daemon.reload()
    push(daemon, clone, SERVER.format(1)).waits_for("needs-approval")
    daemon.admin("backup", str(tmp_path / "backup"))
    daemon.stop()
    shutil.rmtree(daemon.data_dir)

    daemon.admin("restore", str(tmp_path / "backup"))
    daemon.start()

    nth_run(daemon, "app", 2).waits_for("auto-apply-paused")
    shown = signalbox("workspace", "show", "app")
    assert "a backup was restored" in shown
    assert "stopped" not in shown
