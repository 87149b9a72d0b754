"""Each row of docs/reference/apply-gate.md, for runs that a push started."""

import json
import shutil

import pytest

from harness.daemon import Run
from harness.git import Clone
from harness.util import execute, wait_for
from harness.workflow import run_of, watch

PAUSED, UNREVIEWED = "auto-apply-paused", "unreviewed-destruction"
NAMED = 'resource "terraform_data" "named" { triggers_replace = terraform.workspace }\n'


def resource(name, command=None):
    provisioner = f'\n  provisioner "local-exec" {{ command = "{command}" }}\n' if command else ""
    return f'resource "terraform_data" "{name}" {{{provisioner}}}\n'


class Site:
    """The workspace `app`, which auto-applies the pushes to a repository."""

    def __init__(self, daemon, directory):
        execute("git", "init", "--quiet", "--bare", "--initial-branch=main", directory / "infra.git")
        self.daemon = daemon
        self.clone = Clone(directory / "clone", str(directory / "infra.git"))
        self.clone.push({"a/main.tf": resource("a"), "b/main.tf": resource("b"), "a/x.tfvars": "\n"})
        self.pushes = 0
        self.hooks = ""

    def declare(self, **settings):
        settings = {"working_directory": "a", "auto_apply": True} | settings
        watch(
            self.daemon, "app", self.clone.url, 'push = true\npaths = ["**"]', blocks=self.hooks, **settings
        )

    def configure(self, **settings):
        self.declare(**settings)
        self.daemon.restart()
        self.daemon.cli("vcs", "sync")

    def preview(self, **settings):
        """Returns what `config diff` prints for these settings."""
        self.declare(**settings)
        return self.daemon.preview()

    def push(self, files=None, branch="main"):
        """Pushes the files, or one more resource, and returns the run."""
        self.pushes += 1
        name = f"extra{self.pushes}"
        sha = self.clone.push(files or {f"{root}/{name}.tf": resource(name) for root in "ab"}, branch)
        self.daemon.cli("vcs", "sync")
        return run_of(self.daemon, "app", sha)

    def state(self):
        return json.loads(self.daemon.cli("state", "pull", "app").stdout)


@pytest.fixture
def site(daemon, tmp_path):
    return Site(daemon, tmp_path)


def held(run, *codes):
    """Checks that the plan waits for exactly these reasons, and that its log says how to confirm it."""
    shown = run.expect_held().show()
    assert [reason["code"] for reason in shown["wait_reasons"]] == list(codes), shown["wait_reasons"]
    assert f"signalbox run confirm {run.id}" in run.log()
    return shown["waits_for"]


def slow(*values):
    return pytest.param(*values, marks=pytest.mark.slow)


def discard(run):
    run.act("discard").expect("Discarded")


@pytest.mark.parametrize(
    ("settings", "code", "text"),
    [
        ({"working_directory": "b"}, "source-changed", 'working_directory was "a" and is now "b"'),
        slow({"var_files": ["x.tfvars"]}, "source-changed", 'var_files was [] and is now ["x.tfvars"]'),
        slow({"ref": "dev"}, "source-changed", 'ref was "main" and is now "dev"'),
        slow({"terraform_workspace": "prod"}, "location-changed", 'was "default" and is now "prod"'),
    ],
    ids=["directory", "var-files", "ref", "terraform-workspace"],
)
def test_changed_setting_is_predicted_and_needs_confirmation(site, settings, code, text):
    site.configure()
    site.push().expect("Applied")
    site.clone.git("push", "--quiet", site.clone.url, "HEAD:refs/heads/dev")
    assert text in site.preview(**settings)

    site.configure(**settings, auto_apply_deletes=["terraform_data.a"])
    run = site.push(branch=settings.get("ref", "main"))
    assert text in held(run, code)
    run.confirm().expect("Applied")
    site.push(branch=settings.get("ref", "main")).expect("Applied")


def test_retry_of_a_failed_push_is_checked_too(site, daemon, scratch):
    site.configure()
    site.push().expect("Applied")
    site.configure(working_directory="b")
    failed = site.push({"b/input.tf": f'output "input" {{ value = file("{scratch}/input") }}\n'})
    version = daemon.api(f"runs/{failed.expect('Plan Errored').id}")["data"]["relationships"]
    (scratch / "input").touch()
    links = {name: {"data": version[name]["data"]} for name in ("workspace", "configuration-version")}
    retry = daemon.api("runs", {"data": {"type": "runs", "relationships": links}})
    held(Run(daemon, retry["data"]["id"]), "source-changed")


def test_respelled_ref_loses_no_push_and_needs_no_confirmation(site, daemon):
    site.configure()
    site.push().expect("Applied")
    assert "confirmation" not in site.preview(ref="refs/heads/main")
    for number, ref in enumerate(["refs/heads/main", "HEAD"]):
        daemon.stop()
        sha = site.clone.push({f"a/offline{number}.tf": resource(f"offline{number}")})
        site.configure(ref=ref)
        run_of(daemon, "app", sha).expect("Applied")


def test_first_push_keeps_a_migrated_resource(site, terraform, tmp_path):
    bare = tmp_path / "bare"
    bare.mkdir()
    (bare / "main.tf").write_text(NAMED)
    terraform(bare, "init")
    terraform(bare, "apply", "-auto-approve")
    site.configure()
    site.daemon.cli("state", "push", "app", bare / "terraform.tfstate")
    site.push({"a/main.tf": NAMED}).expect("No Changes")


def test_forgotten_resources_are_not_created_unattended(site, tmp_path):
    site.configure()
    site.push().expect("Applied")
    first = site.state()["serial"]
    site.push().expect("Applied")
    site.daemon.cli("state", "rollback", "app", str(first))
    run = site.push()
    held(run, PAUSED)
    run.confirm().expect("Applied")

    def upload(change):
        state = site.state()
        state |= {"serial": state["serial"] + 1, "resources": change(state["resources"])}
        (tmp_path / "edited.tfstate").write_text(json.dumps(state))
        site.daemon.cli("state", "push", "app", tmp_path / "edited.tfstate")

    upload(lambda resources: resources)
    run = site.push()
    held(run, PAUSED)
    run.confirm().expect("Applied")
    upload(lambda resources: resources[1:])
    held(site.push(), PAUSED)


@pytest.mark.slow
def test_external_state_must_be_the_expected_one(site, scratch):
    path = scratch / "external.tfstate"
    site.configure()
    first = site.push({"a/backend.tf": f'terraform {{\n  backend "local" {{ path = "{path}" }}\n}}\n'})
    held(first, "new-external-state")
    first.confirm().expect("Applied")
    older = path.read_text()
    site.push().expect("Applied")
    newest = path.read_text()
    unrelated = newest.replace('"lineage": "', '"lineage": "other-')
    # The first discard pauses auto-apply.
    for state, *codes in [
        ("", "empty-state"),
        (unrelated, "unrelated-state", PAUSED),
        (older, "older-state", PAUSED),
    ]:
        path.write_text(state)
        run = site.push()
        held(run, *codes)
        discard(run)
    path.write_text(newest)
    run = site.push()
    held(run, PAUSED)
    run.confirm().expect("Applied")
    site.push().expect("Applied")


def test_first_plan_is_confirmed_once(site):
    site.configure(confirm_first_plan=True)
    run = site.push()
    held(run, "first-plan")
    run.confirm().expect("Applied")
    site.push().expect("Applied")


@pytest.mark.slow
def test_failed_apply_of_a_change_makes_undoing_it_wait(site):
    site.configure()
    site.push().expect("Applied")
    site.configure(working_directory="b")
    run = site.push({"b/main.tf": resource("b", "false")})
    held(run, "source-changed", UNREVIEWED)
    run.confirm().expect("Apply Errored")
    site.configure()
    held(site.push(), UNREVIEWED, PAUSED)


@pytest.mark.slow
def test_killed_apply_makes_the_next_push_wait(site, daemon):
    site.configure()
    site.push().expect("Applied")
    killed = site.push({"a/slow.tf": resource("slow", "kill -KILL $PPID")})
    killed.expect("Apply Errored")
    if daemon.is_locked("app"):
        daemon.cli("workspace", "unlock", "app")
    held(site.push({"a/slow.tf": resource("slow")}), PAUSED)


@pytest.mark.slow
def test_withdrawn_auto_apply_cancels_a_queued_apply(site, daemon, scratch):
    wait = f"touch {scratch}/planned; until [ -e {scratch}/go ]; do sleep 0.1; done"
    site.hooks = f'hook "wait" {{\n  when = "after_plan"\n  command = "{wait}"\n}}\n'
    site.configure()
    run = site.push().wait_until("it has planned", (scratch / "planned").exists)
    # A conflict keeps the apply queued.
    daemon.extra_config = 'workspace "copy" { renamed_from = "app" }\n'
    site.configure()
    (scratch / "go").touch()
    wait_for("the apply to be queued", lambda: run.status() == "apply_queued")
    daemon.extra_config = ""
    site.configure(auto_apply=False)
    assert "auto-apply is off" in run.expect("Canceled").show()["events"][-1]["description"]


@pytest.mark.slow
def test_push_waits_for_a_lock(site, daemon):
    site.configure()
    site.push().expect("Applied")
    serial = site.state()["serial"]
    daemon.cli("workspace", "lock", "app")
    run = site.push()
    shown = run.show()
    assert (shown["state"], [reason["code"] for reason in shown["wait_reasons"]]) == ("Pending", ["locked"])
    assert site.state()["serial"] == serial
    daemon.cli("workspace", "unlock", "app")
    run.expect("Applied")


@pytest.mark.slow
def test_stored_state_cannot_change_under_the_plan_of_a_push(site, daemon, tmp_path):
    site.configure(auto_apply=False)
    site.push().expect("Needs Confirmation").confirm().expect("Applied")
    run = site.push().expect("Needs Confirmation")
    state = site.state()
    (tmp_path / "newer.tfstate").write_text(json.dumps(state | {"serial": state["serial"] + 1}))
    for command in [
        ("state", "push", "app", tmp_path / "newer.tfstate"),
        ("state", "rollback", "app", str(state["serial"])),
        ("workspace", "unlock", "app", "--force"),
    ]:
        assert daemon.cli(*command, status=None).returncode != 0, command
    assert site.state() == state
    run.confirm().expect("Applied")


@pytest.mark.slow
def test_plan_of_a_push_is_not_applied_to_a_newer_external_state(site, scratch):
    path = scratch / "external.tfstate"
    site.configure(auto_apply=False)
    first = site.push({"a/backend.tf": f'terraform {{\n  backend "local" {{ path = "{path}" }}\n}}\n'})
    first.expect("Needs Confirmation").confirm().expect("Applied")
    run = site.push().expect("Needs Confirmation")
    state = json.loads(path.read_text())
    state["serial"] += 1
    path.write_text(json.dumps(state))
    assert "Saved plan is stale" in run.confirm().expect("Apply Errored").log()
    assert json.loads(path.read_text()) == state


def test_a_new_resource_does_not_hide_that_a_push_destroys_the_rest(site, daemon):
    site.configure(auto_apply_deletes=["*"])
    daemon.apply("app")
    held(site.push({"a/main.tf": resource("new")}), "destroys-everything")


def test_a_push_does_not_create_everything_again_in_a_new_data_directory(site, daemon):
    site.configure(confirm_first_plan=None)
    daemon.apply("app")
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    site.configure(confirm_first_plan=None)
    held(site.push(), "first-plan")
