"""Runs on push from a plain git repository, policy sets from git, schedules and drift results."""

import hashlib
import json
import shutil

import pytest

from harness.daemon import Run
from harness.git import Clone
from harness.util import execute, wait_for, write_files
from harness.workflow import MODULE, commits, monorepo, root, run_of, runs, watch

PUSH = "push = true"
DATA = {"main.tf": 'resource "terraform_data" "this" {}\n'}


@pytest.fixture
def clone(tmp_path):
    execute("git", "init", "--quiet", "--bare", "--initial-branch=main", tmp_path / "infra.git")
    clone = Clone(tmp_path / "clone", str(tmp_path / "infra.git"))
    clone.push(monorepo("prod", "staging"))
    return clone


def start(daemon):
    daemon.start()
    daemon.cli("vcs", "sync")


def decision(daemon, name="prod"):
    daemon.cli("vcs", "sync")
    return daemon.json("vcs", "explain", name)["decision"]


def test_polling_runs_only_the_workspaces_that_a_push_affects(daemon, clone):
    daemon.server["vcs_poll_interval"] = "1s"
    clone.push({"vars/prod.tfvars": "\n"})
    watch(daemon, "prod", clone.url, PUSH, var_files=["../../vars/prod.tfvars"], auto_apply=True)
    watch(daemon, "staging", clone.url, PUSH + '\npaths = ["templates/**"]', auto_apply=True)
    daemon.workspace(
        "unwatched", blocks=f'source "git" {{ url = "{clone.url}" }}\n', working_directory="envs/prod"
    )
    start(daemon)

    module = clone.push({"modules/app/main.tf": MODULE + "# A comment.\n"})
    for name in ("prod", "staging"):
        run_of(daemon, name, module).expect("Applied")
    assert "modules/app is a module that envs/prod/main.tf calls" in decision(daemon)
    variables = clone.push({"vars/prod.tfvars": "# A comment.\n"})
    run_of(daemon, "prod", variables).expect("No Changes")
    template = clone.push({"templates/a/b.txt": "Text\n"})
    run_of(daemon, "staging", template).expect("No Changes")
    assert "none in its trigger paths" in decision(daemon)
    assert (commits(daemon, "prod"), commits(daemon, "staging")) == ([module, variables], [module, template])
    assert runs(daemon, "unwatched") == []


def test_a_run_keeps_its_commit_and_a_newer_push_supersedes_a_pending_one(daemon, clone):
    watch(daemon, "prod", clone.url, PUSH)
    start(daemon)
    daemon.cli("workspace", "lock", "prod")
    manual = daemon.run("prod")
    for size in ("first", "second"):
        sha = clone.push({"envs/prod/main.tf": root(size)})
        daemon.cli("vcs", "sync")
    # Runs take their commits from the mirror.
    shutil.rmtree(clone.url)
    daemon.cli("workspace", "unlock", "prod")
    assert (
        manual.expect("Needs Confirmation").plan_json()["resource_changes"][0]["change"]["after"]["input"]
        == "small"
    )
    manual.act("discard")
    run_of(daemon, "prod", sha).expect("Needs Confirmation")
    superseded = Run(daemon, runs(daemon, "prod")[1]["id"]).expect("Discarded")
    assert "superseded by" in str(superseded.show()["events"])


def test_tags_start_runs_and_a_manual_run_uses_the_latest_tag(daemon, clone):
    watch(daemon, "prod", clone.url, 'tags = ["v*"]', auto_apply=True)
    start(daemon)
    assert "no tag that matches" in daemon.cli("run", "start", "prod", status=1).stderr
    tagged = clone.push({"envs/prod/main.tf": root("released")})
    for tag in ("v1", "other"):
        clone.git("tag", "--annotate", "--message", tag, tag)
    clone.git("push", "--quiet", "--tags", clone.url)
    clone.push({"envs/prod/main.tf": root("unreleased")})
    daemon.cli("vcs", "sync")
    run_of(daemon, "prod", tagged).expect("Applied")
    daemon.run("prod").expect("No Changes")
    assert commits(daemon, "prod") == [tagged, tagged]


def test_older_code_is_never_applied_unattended(daemon, clone):
    watch(daemon, "prod", clone.url, 'tags = ["v*"]', auto_apply=True)
    watch(daemon, "staging", clone.url, PUSH, auto_apply=True)
    start(daemon)
    old, new = (
        clone.push({f"envs/{name}/main.tf": root(size) for name in ("prod", "staging")}) for size in "ab"
    )
    for tag, sha in (("v2.0.0", new), ("v1.0.0", old)):
        clone.git("tag", "--annotate", "--message", tag, tag, sha)
        clone.git("push", "--quiet", "--tags", clone.url)
        daemon.cli("vcs", "sync")
    assert "v2.0.0 is still the current tag" in decision(daemon)
    for name in ("prod", "staging"):
        run_of(daemon, name, new).expect("Applied")

    clone.git("push", "--quiet", "--force", clone.url, ":v2.0.0", f"{old}:main")
    daemon.cli("vcs", "sync")
    assert commits(daemon, "prod") == [new]
    for run in (daemon.run("prod"), run_of(daemon, "staging", old)):
        await_event(run, "rollback to older code")


def await_event(run, text):
    wait_for(f"{text!r} in the timeline", lambda: text in str(run.show()["events"]))


def test_outdated_plans_are_marked_or_superseded(daemon, clone):
    watch(daemon, "prod", clone.url, PUSH + "\nsupersede = false")
    watch(daemon, "staging", clone.url, PUSH)
    start(daemon)
    old = clone.push({"modules/app/main.tf": MODULE + "# A change.\n"})
    daemon.cli("vcs", "sync")
    kept, dropped = (run_of(daemon, name, old).expect("Needs Confirmation") for name in ("prod", "staging"))
    clone.push({"README.md": "Unrelated\n"})
    daemon.cli("vcs", "sync")
    assert "newer_commit" not in kept.show()

    new = clone.push({"modules/app/main.tf": MODULE})
    daemon.cli("vcs", "sync")
    dropped.expect("Discarded")
    assert kept.show()["newer_commit"] == new
    assert new[:10] in daemon.cli("run", "confirm", kept.id, "--yes").stderr
    await_event(kept.expect("Applied"), new[:10])


def test_a_held_run_survives_a_crash_until_it_is_released(daemon, clone):
    daemon.extra_config += f'user "planner" {{ token_sha256 = "{hashlib.sha256(b"planner").hexdigest()}" }}\n'
    daemon.extra_config += 'team "planners" { members = ["planner"] }\n'
    watch(daemon, "staging", clone.url, PUSH)
    watch(
        daemon, "prod", clone.url, PUSH, depends_on=["staging"], auto_apply=True, access={"planners": "plan"}
    )
    start(daemon)
    sha = clone.push({"modules/app/main.tf": MODULE + "# A change.\n"})
    daemon.cli("vcs", "sync")
    upstream, held = run_of(daemon, "staging", sha).expect("Needs Confirmation"), run_of(daemon, "prod", sha)
    assert held.show()["waits_for"] == f"upstream workspace staging to finish {upstream.id}"
    refused = daemon.cli("run", "override", upstream.id, "upstream-unfinished", "--reason", "x", status=1)
    assert "does not have the code" in refused.stderr
    upstream.act("discard")
    daemon.kill()
    daemon.serve()
    assert f"{upstream.id} was not applied" in held.show()["waits_for"]
    override = ("run", "override", held.id, "upstream-failed", "--reason", "Urgent")
    assert "not authorized" in daemon.cli(*override, token="planner", status=1).stderr
    daemon.cli(*override)
    await_event(held.waits_for("auto-apply-paused").confirm().ends("Applied"), "Urgent")


def test_a_changed_default_branch_starts_nothing_until_a_user_accepts_it(daemon, clone):
    watch(daemon, "prod", clone.url, PUSH, ref="HEAD", auto_apply=True)
    start(daemon)
    accepted = clone.push({"envs/prod/main.tf": root("next")}, "next")
    execute("git", "--git-dir", clone.url, "symbolic-ref", "HEAD", "refs/heads/next")
    assert "start a run to accept" in decision(daemon)
    daemon.apply("prod")
    pushed = clone.push({"envs/prod/main.tf": root("later")}, "next")
    daemon.cli("vcs", "sync")
    assert commits(daemon, "prod") == [accepted, pushed]


def test_a_damaged_mirror_and_a_rewritten_history_are_survived(daemon, clone):
    watch(daemon, "prod", clone.url, PUSH, auto_apply=True)
    start(daemon)
    (mirror,) = (daemon.data_dir / "mirrors").iterdir()
    (mirror / "refs/heads/main.lock").touch()
    clone.git("checkout", "--quiet", "--orphan", "rewritten")
    probe = f'output "sees_mirror" {{ value = fileexists("{mirror}/HEAD") }}\n'
    rewritten = clone.push({"envs/prod/probe.tf": probe})
    assert "cannot be compared" in decision(daemon)
    run_of(daemon, "prod", rewritten).expect("Applied")
    assert daemon.outputs("prod") == {"sees_mirror": False}


def test_a_push_after_a_restore_is_not_auto_applied(daemon, clone, tmp_path):
    watch(daemon, "prod", clone.url, PUSH, auto_apply=True)
    start(daemon)
    daemon.cli("backup", "--config", daemon.config, tmp_path / "backup.tar.gz")
    sha = clone.push({"envs/prod/main.tf": root("large")})
    daemon.cli("vcs", "sync")
    run_of(daemon, "prod", sha).expect("Applied")
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    daemon.cli("restore", "--config", daemon.config, tmp_path / "backup.tar.gz")
    start(daemon)
    again = run_of(daemon, "prod", sha)
    wait_for("the timeline", lambda: "not auto-applied" in str(again.show()["events"]))
    assert again.show()["state"] == "Needs Confirmation"
    assert "a backup was restored" in daemon.cli("change", "confirm", sha, "--yes", status=1).stderr


def test_a_policy_set_comes_from_the_current_commit(daemon, clone):
    manifest = {"policies/sentinel.hcl": 'policy "rule" { enforcement_level = "hard-mandatory" }\n'}
    clone.push(manifest | {"policies/rule.sentinel": "main = false\n"})
    daemon.workspace("app", DATA)
    daemon.extra_config = (
        f'policy_set "rules" {{\nsource "git" {{\nurl = "{clone.url}"\npath = "policies"\n}}\n}}\n'
    )
    daemon.start()
    assert "rules/rule failed" in daemon.run("app").expect("Plan Errored").show()["error"]
    sha = clone.push({"policies/rule.sentinel": "main = true\n"})
    assert f"Policy set rules: commit {sha}" in daemon.apply("app").log()
    clone.git("rm", "--quiet", "-r", "policies")
    clone.push({})
    assert (
        "cannot read the policy set rules"
        in daemon.run("app", "--destroy").expect("Plan Errored").show()["error"]
    )


def test_after_downtime_a_schedule_catches_up_once_but_never_destroys(daemon):
    blocks = "".join(
        f'schedule "{kind}" {{\ncron = "0 0 29 2 *"\nrun = "{kind}"\n}}\n'
        for kind in ("plan-and-apply", "destroy")
    )
    daemon.workspace("app", DATA, blocks=blocks)

    def query(statement):
        return daemon.sqlite(f"{statement} WHERE data LIKE '%0 0 29 2%'").splitlines()

    def skip_years():
        daemon.kill()
        query("UPDATE tracked SET data = json_set(data, '$.at', '2001-01-01T00:00:00Z')")
        daemon.serve()
        wait_for("the schedules", lambda: "2001-01-01" not in str(query("SELECT data FROM tracked")))

    daemon.start()
    wait_for("the schedules", lambda: len(query("SELECT 1 FROM tracked")) == 2)
    skip_years()
    (run,) = runs(daemon, "app")
    assert (run["message"], run["is-destroy"]) == ("Scheduled by plan-and-apply", False)
    Run(daemon, run["id"]).expect("Needs Confirmation")
    skip_years()
    assert len(runs(daemon, "app")) == 1
    assert "its previous run has not ended" in daemon.log()


def test_a_failed_drift_check_is_unknown_and_ignored_addresses_are_clean(daemon, scratch, tmp_path):
    write_files(scratch, {"kept": "one", "ignored": "one"})
    main = "".join(
        f'resource "terraform_data" "{name}" {{ input = file("{scratch}/{name}") }}\n'
        for name in ("kept", "ignored")
    )
    daemon.workspace("app", {"main.tf": main}, blocks='drift_detection { ignore = ["*.ignored"] }\n')
    daemon.start()
    assert "apply a run first" in daemon.cli("drift", "check", "app", status=1).stderr
    daemon.apply("app")
    # Policies judge changes, and a drift check makes none.
    failing = {
        "sentinel.hcl": 'policy "no" { enforcement_level = "hard-mandatory" }\n',
        "no.sentinel": "main = false\n",
    }
    daemon.extra_config = f'policy_set "rules" {{ path = "{write_files(tmp_path / "policies", failing)}" }}\n'
    daemon.restart()

    def check(status):
        return json.loads(daemon.cli("--json", "drift", "check", "app", status=status).stdout)

    write_files(scratch, {"ignored": "two"})
    assert check(0)["status"] == "clean"
    (scratch / "kept").unlink()
    failed = check(1)
    assert (failed["status"], failed["findings"]) == ("unknown", None)
    assert daemon.json("workspace", "show", "app")["drift"]["status"] == "unknown"
