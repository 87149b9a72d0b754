"""Two weeks of a team, on a real Gitea with branch protection.

In the first, `net`, `db` and `app` exist in staging and in production. Each reads the state of those before
it and is triggered by them, and production follows staging. docs/guides/rollouts.md shows the output.
In the second, two people work on discovered roots, under an approval rule and a weekend freeze.

Wherever Signalbox prints a command, the team runs that command.
"""

import json
import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.console import Console, suggested, suggested_override
from harness.daemon import Daemon, Run
from harness.git import Clone
from harness.gitea import Repository
from harness.guides import blocks
from harness.tools import UNPACKED, Engine, filesystem_mirror
from harness.util import hcl_attributes, wait_for, write_files
from harness.workflow import (
    await_comment,
    await_status,
    connect,
    nth_run,
    remote_state,
    run_of,
    runs,
    state_reader,
    watch,
)

STAGES = ("staging", "prod")
# Each layer with those whose state it reads.
LAYERS = {"net": [], "db": ["net"], "app": ["net", "db"]}
# In dependency order.
WORKSPACES = [f"{stage}-{layer}" for stage in STAGES for layer in LAYERS]
OLD_PROVIDER, NEW_PROVIDER = "3.8.0", "3.9.0"
SMOKE_TEST = """
hook "smoke-test" {
  when    = "after_apply"
  command = "$SIGNALBOX_ENGINE output -raw health | grep -x ok"
}
"""

# The seed makes the result equal to bare Terraform's.
PORT = """
resource "random_integer" "port" {
  min  = 5000
  max  = 5999
  seed = var.stage
}
"""


def net(zone: str = "a") -> dict[str, str]:
    text = f"""
        variable "stage" {{}}
        resource "terraform_data" "network" {{ input = "${{var.stage}}-{zone}" }}
        output "network" {{ value = terraform_data.network.output }}
    """
    return {"modules/net/main.tf": text}


def db(schema: int = 1, migration: str = "true") -> dict[str, str]:
    text = f"""
        variable "stage" {{}}
        variable "net" {{}}
        resource "terraform_data" "database" {{ input = "db.${{var.net.network}}" }}
        resource "terraform_data" "credentials" {{ input = var.stage }}
        resource "terraform_data" "migration" {{
          triggers_replace = {schema}
          provisioner "local-exec" {{ command = "{migration}" }}
        }}
        output "address" {{ value = terraform_data.database.output }}
        output "schema" {{ value = terraform_data.migration.triggers_replace }}
    """
    return {"modules/db/main.tf": text}


def app(image: str = "1.0", health: str = "ok") -> dict[str, str]:
    text = f"""
        variable "stage" {{}}
        variable "net" {{}}
        variable "db" {{}}
        variable "replicas" {{ default = 2 }}
        locals {{ database = "${{var.db.address}}/${{var.db.schema}}" }}
        resource "terraform_data" "service" {{
          input = "app:{image} x${{var.replicas}} in ${{var.net.network}} on ${{local.database}}"
        }}
        output "health" {{ value = "{health}" }}
    """
    return {"modules/app/main.tf": text}


def root(workspace: str, arguments: str = "") -> dict[str, str]:
    stage, layer = workspace.split("-")
    arguments += "".join(f"{name} = local.{name}\n" for name in LAYERS[layer])
    text = f'module "{layer}" {{\nsource = "../../modules/{layer}"\nstage = "{stage}"\n{arguments}}}\n'
    for name in {"net": ["network"], "db": ["address", "schema"], "app": ["health"]}[layer]:
        text += f'output "{name}" {{ value = module.{layer}.{name} }}\n'
    return {f"envs/{workspace}/main.tf": text}


def provider(version: str) -> dict[str, str]:
    random = f'random = {{ source = "hashicorp/random", version = "{version}" }}'
    text = f"terraform {{\nrequired_providers {{\n{random}\n}}\n}}\n"
    return {f"modules/{layer}/versions.tf": text for layer in ("net", "db")}


def upstream_states(read: Callable[[str, str], str]) -> dict[str, str]:
    return {
        f"envs/{stage}-{layer}/upstream.tf": "".join(read(f"{stage}-{name}", name) for name in upstream)
        for stage in STAGES
        for layer, upstream in LAYERS.items()
    }


def contents(state: dict) -> tuple[dict, dict]:
    """The resources and outputs, without random IDs."""
    resources = {
        (one["module"], one["type"], one["name"], one["provider"]): [
            (each.get("status"), each["attributes"] | {"id": None}) for each in one["instances"]
        ]
        for one in state["resources"]
        if one["mode"] == "managed"
    }
    return resources, state["outputs"]


class BareTerraform:
    """Applies commits with local states, in dependency order."""

    def __init__(self, terraform: Engine, clone: Clone) -> None:
        self.terraform, self.clone = terraform, clone.reset()

    def root(self, workspace: str) -> Path:
        return self.clone.directory / "envs" / workspace

    def apply(self, commit: str) -> str | None:
        """Stops at the first failure, and returns its workspace."""
        self.clone.git("reset", "--hard", commit)
        files = upstream_states(
            lambda workspace, name: state_reader(name, "local", {"path": f"../{workspace}/terraform.tfstate"})
        )
        write_files(self.clone.directory, files)
        for name in WORKSPACES:
            self.terraform(self.root(name), "init", "-upgrade")
            if self.terraform(self.root(name), "apply", "-auto-approve", status=None).returncode:
                return name
        return None

    def destroy(self) -> None:
        for name in reversed(WORKSPACES):
            self.terraform(self.root(name), "destroy", "-auto-approve")

    def states(self) -> dict[str, tuple[dict, dict]]:
        files = {name: self.root(name) / "terraform.tfstate" for name in WORKSPACES}
        return {name: contents(json.loads(file.read_text())) for name, file in files.items()}


class Team:
    def __init__(self, daemon: Daemon, repository: Repository) -> None:
        self.daemon, self.repository, self.signalbox = daemon, repository, Console(daemon)
        # The head and the merge commit of each pull request, by its title.
        self.heads: dict[str, str] = {}
        self.merges: dict[str, str] = {}
        # The title of the change and the workspace, for each plan that a user had to confirm.
        self.confirmations: list[tuple[str, str]] = []

    def merge(self, title: str, files: dict[str, str]) -> str:
        """Opens a pull request, merges it once its status allows that, and returns the commit."""
        branch = f"topic-{len(self.heads) + 1}"
        self.heads[title] = self.repository.clone.reset().push(files, branch, title)
        number = self.repository.open(branch, title)
        await_status(self.repository, self.heads[title], "success")
        self.merges[title] = self.repository.merge(number, "squash")
        self.daemon.cli("vcs", "sync")
        return self.merges[title]

    def follow(self, title: str, status: int = 0) -> str:
        """Follows a merge, and confirms each plan that waits. Returns the last output."""
        while True:
            shown = self.signalbox("change", "show", self.merges[title][:10], "--follow", status=(status, 4))
            if "confirm these plans with" not in shown:
                assert self.signalbox.status == status
                return shown
            change = self.daemon.json("change", "show", self.merges[title])
            waiting = [run for run in change["runs"] if run["can_confirm"]]
            named = [
                f"--include={run['workspace']}" for run in waiting if run["destructive"] or run["warnings"]
            ]
            assert bool(named) == ("--include WORKSPACE" in shown)
            self.signalbox(*suggested(shown, "change confirm"), *named)
            self.confirmations += [(title, run["workspace"]) for run in waiting]

    def ship(self, title: str, files: dict[str, str], status: int = 0) -> str:
        self.merge(title, files)
        return self.follow(title, status)

    def comment(self, title: str, text: str) -> str:
        """Waits until the pull request's comment has the text, and no unfinished run."""

        def finished(number: int) -> list[str]:
            return [one for one in self.repository.comments(number) if "⏳" not in one]

        comment = await_comment(finished, list(self.heads).index(title) + 1, text)
        self.signalbox.note(comment)
        return comment

    def await_status(self, title: str, workspace: str, state: str, description: str) -> None:
        await_status(
            self.repository, self.merges[title], state, f"signalbox/{workspace} (apply)", description
        )

    def state(self, workspace: str) -> dict:
        return json.loads(self.daemon.cli("state", "pull", workspace).stdout)

    def states(self) -> dict[str, tuple[dict, dict]]:
        return {name: contents(self.state(name)) for name in WORKSPACES}

    def resource(self, workspace: str, name: str) -> dict:
        (found,) = (one for one in self.state(workspace)["resources"] if one["name"] == name)
        return found["instances"][0]["attributes"]

    def service(self, stage: str) -> str:
        return self.resource(f"{stage}-app", "service")["output"]["value"]

    def print_forge(self) -> None:
        """This is shown if the test fails."""
        for number, (title, head) in enumerate(self.heads.items(), 1):
            statuses = map(self.repository.statuses, (head, self.merges.get(title, head)))
            print(title, *statuses, *self.repository.comments(number), sep="\n")


@pytest.fixture
def team(daemon, terraform, gitea, repository, tmp_path):
    # The tools have one build of each provider, so the mirror also offers it under an older version.
    random = "registry.terraform.io/hashicorp/random"
    for version in (OLD_PROVIDER, NEW_PROVIDER):
        shutil.copytree(UNPACKED / random / NEW_PROVIDER, tmp_path / "mirror" / random / version)
    for account in (daemon, terraform):
        account.terraformrc(filesystem_mirror(tmp_path / "mirror"))
    repository.clone.push({"README.md": "Infrastructure\n"})
    repository.protect()
    for name in WORKSPACES:
        stage, layer = name.split("-")
        watch(
            daemon,
            name,
            repository.url,
            vcs="push = true\nauto_apply_reviewed = true\npull_requests {}",
            blocks=SMOKE_TEST if name == "staging-app" else "",
            auto_apply=True,
            run_triggers=[f"{stage}-{upstream}" for upstream in LAYERS[layer]],
            depends_on=["staging-app"] if name == "prod-net" else [],
            remote_state_consumers=[f"{stage}-*"],
        )
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    daemon.start()
    daemon.cli("vcs", "sync")
    team = Team(daemon, repository)
    yield team
    team.print_forge()


CREATE = "Create staging and production"
ROLLOUT = "Move the network to zone b"
MIGRATION = "Migrate to schema 2"
HOTFIX = "Add replicas in production"
FIX = "Fix the migration"
RELEASE = "Release app 1.1"
REVERT = "Revert app 1.1"
MOVE = "Move the port from net to db"
UPGRADE = "Upgrade the random provider"


def roll_out(team: Team) -> None:
    files = net() | db() | app() | provider(OLD_PROVIDER) | {"modules/net/port.tf": PORT}
    files |= upstream_states(lambda workspace, name: remote_state(team.daemon, workspace, name))
    for name in WORKSPACES:
        files |= root(name)
    team.ship(CREATE, files)
    assert team.service("prod") == "app:1.0 x2 in prod-a on db.prod-a/1"

    team.ship(ROLLOUT, net("b"))
    assert team.service("prod") == "app:1.0 x2 in prod-b on db.prod-b/1"
    await_status(team.repository, team.heads[ROLLOUT], "success", description="starts runs in 4 more")
    team.await_status(ROLLOUT, "prod-app", "success", "Applied")
    before, _, after = team.comment(ROLLOUT, "After the merge").partition("After the merge")
    for name in ("staging-db", "staging-app", "prod-db", "prod-app"):
        assert f"`{name}` (run trigger)" in before
        assert name in after


def fail_in_staging(team: Team) -> None:
    shown = team.ship(MIGRATION, db(2, "exit 1"), status=1)
    assert suggested(shown, "change retry")[2].startswith("chg-")
    team.await_status(MIGRATION, "staging-db", "failure", "The apply failed")
    team.await_status(MIGRATION, "prod-db", "pending", "an upstream run was not applied")
    assert re.search(r"prod-db \(behind\) +Pending \(held\)", team.signalbox("workspace", "list"))
    assert "Pending (held)" in team.signalbox("run", "list", "prod-db")


def ship_hotfixes(team: Team) -> None:
    signalbox = team.signalbox
    team.ship(HOTFIX, root("prod-app", "replicas = 4\n"), status=4)
    shown = signalbox("run", "show", "prod-app")
    released = signalbox(*suggested_override(shown, "Hotfix", "upstream-failed"))
    for output in (shown, released):
        assert HOTFIX in output.partition("An override ships these commits")[2]
        assert MIGRATION not in output
    team.follow(HOTFIX)
    assert team.service("prod") == "app:1.0 x4 in prod-b on db.prod-b/1"

    # This run queues behind the held one. Its target keeps the migration out.
    address, leaked = "module.db.terraform_data.credentials", team.resource("prod-db", "credentials")
    started = signalbox("run", "start", "prod-db", "--target", address, "--replace", address)
    command = suggested_override(started, "Rotate the credentials", "earlier-run-held")
    signalbox(*command)
    rotation = Run(team.daemon, command[2])
    wait_for("the plan", lambda: rotation.attributes()["actions"]["is-confirmable"])
    signalbox(*suggested(signalbox("run", "show", rotation.id), "run confirm"), "--yes")
    team.confirmations.append(("Replace the credentials", "prod-db"))
    rotation.expect("Applied")
    assert team.resource("prod-db", "credentials")["id"] != leaked["id"]
    assert team.daemon.outputs("prod-db")["schema"] == 1


def fix_staging(team: Team) -> None:
    team.ship(FIX, db(2))
    assert team.service("prod") == "app:1.0 x4 in prod-b on db.prod-b/2"
    for name in ("staging-db", "prod-db"):
        team.await_status(FIX, name, "success", "matches the reviewed plan")


def revert(team: Team) -> None:
    before = team.state("prod-app")
    shown = team.ship(RELEASE, app("1.1", health="crashing"), status=1)
    assert "Push a fix" in shown
    team.await_status(RELEASE, "staging-app", "failure", "an after_apply hook failed")
    team.await_status(RELEASE, "prod-app", "pending", "an upstream after_apply hook failed")
    assert "an after_apply hook failed in staging-app" in team.signalbox("run", "show", "prod-app")
    assert team.service("staging").startswith("app:1.1")

    team.ship(REVERT, app())
    assert team.service("staging").startswith("app:1.0")
    assert team.state("prod-app") == before
    run_of(team.daemon, "prod-app", team.merges[RELEASE]).expect("Discarded")
    team.await_status(REVERT, "prod-app", "success", "no changes; matches the reviewed plan")


def move_a_resource(team: Team) -> None:
    ports = {stage: team.resource(f"{stage}-net", "port") for stage in STAGES}
    removed = "removed {\nfrom = random_integer.port\nlifecycle { destroy = false }\n}\n"
    files = {"modules/net/port.tf": removed, "modules/db/port.tf": PORT}
    for stage, port in ports.items():
        files[f"envs/{stage}-db/import.tf"] = (
            f'import {{\nto = module.db.random_integer.port\nid = "{port["id"]},5000,5999,{stage}"\n}}\n'
        )
    team.ship(MOVE, files)
    for stage, port in ports.items():
        assert team.resource(f"{stage}-db", "port") == port
        team.await_status(MOVE, f"{stage}-db", "success", "1 to import, 0 to add, 0 to change, 0 to destroy")
        team.await_status(MOVE, f"{stage}-net", "success", "0 to destroy, 1 to forget")
    assert "- forget   module.net.random_integer.port" in team.comment(MOVE, "After the merge")


def upgrade_the_provider(team: Team) -> None:
    team.ship(UPGRADE, provider(NEW_PROVIDER))
    for title, version in ((MOVE, OLD_PROVIDER), (UPGRADE, NEW_PROVIDER)):
        assert f"hashicorp/random v{version}" in run_of(team.daemon, "prod-db", team.merges[title]).log()


def tear_down(team: Team) -> None:
    earlier = {name: len(runs(team.daemon, name)) for name in WORKSPACES}
    assert "smoke-test did not" in team.signalbox(
        "run", "start", "*", "--destroy", "--auto-apply", "--follow", status=1
    )
    times = []
    for name in reversed(WORKSPACES):
        (destroy,) = runs(team.daemon, name)[earlier[name] :]
        times += [destroy["status-timestamps"][step] for step in ("planning-at", "applied-at")]
    assert times == sorted(times)


def check_green_statuses(team: Team) -> None:
    """Checks every success that was ever posted against the run that it links to."""
    every_run = {run["id"]: (name, run) for name in WORKSPACES for run in runs(team.daemon, name)}
    green = {
        (title, status["context"], status["description"], status["target_url"].rpartition("/")[2])
        for title in team.merges
        for commit in (team.heads[title], team.merges[title])
        for status in team.repository.status_history(commit)
        if status["status"] == "success" and status["context"] != "signalbox"
    }
    excused = set()
    for title, context, description, run_id in green:
        if description == "No longer affected":
            # Git can show the merge before Gitea's API does. Then the plan's status must come back.
            assert team.repository.statuses(team.heads[title])[context][1] != description
            continue
        if context == "signalbox (apply)":
            statuses = team.repository.statuses(team.merges[title])
            assert {state for state, _ in statuses.values()} == {"success"}, (title, statuses)
            continue
        workspace, run = every_run[run_id]
        assert context.removesuffix(" (apply)") == f"signalbox/{workspace}"
        if description.startswith("Provisional: the plan failed"):
            excused.add((title, workspace))
        else:
            expected = "applied" if description.startswith("Applied") else "planned_and_finished"
            assert run["status"] == expected, (title, context, description)
    assert excused == {(CREATE, name) for name in WORKSPACES if not name.endswith("net")}
    applied = {title for title, context, *_ in green if context.endswith("(apply)")}
    assert applied == team.merges.keys() - {MIGRATION, RELEASE}

    def pending() -> list[str]:
        statuses = (team.repository.statuses(commit) for commit in team.merges.values())
        return [context for one in statuses for context, (state, _) in one.items() if state == "pending"]

    wait_for("the last statuses", lambda: not pending())


def check_guide(transcript: str) -> None:
    """Every line of the guide's examples is real, apart from IDs, times, spacing, quotes and omissions."""

    def normalized(text: str) -> str:
        text = re.sub(r"(run|chg)-\w{16}|\b[0-9a-f]{10,}(-[0-9a-f]+)?\b|\d+[sm] ago|just now", "*", text)
        return " ".join(re.sub("['\"]", "", text).split())

    real = normalized(transcript)
    pages = ("rollouts", "teardown")
    examples = [block for page in pages for block in blocks(f"guides/{page}.md", "console")]
    assert examples
    for part in re.split("[…\n]", "".join(examples)):
        assert normalized(part) in real


def test_one_week_of_a_team(team, terraform, tmp_path):
    roll_out(team)
    databases = [team.resource(f"{stage}-db", "database") for stage in STAGES]
    fail_in_staging(team)
    ship_hotfixes(team)
    fix_staging(team)
    revert(team)
    move_a_resource(team)
    upgrade_the_provider(team)
    assert [team.resource(f"{stage}-db", "database") for stage in STAGES] == databases

    bare = BareTerraform(terraform, Clone(tmp_path / "bare", team.repository.clone.url))
    failures = {title: failed for title, commit in team.merges.items() if (failed := bare.apply(commit))}
    assert failures == {MIGRATION: "staging-db", HOTFIX: "staging-db"}
    assert team.states() == bare.states()
    assert all(resources for resources, _ in team.states().values())

    tear_down(team)
    bare.destroy()
    assert team.states() == bare.states() == dict.fromkeys(WORKSPACES, ({}, {}))

    check_green_statuses(team)
    check_guide(team.signalbox.transcript)
    print(f"{len(team.confirmations)} confirmations: {team.confirmations}")
    # No one could review these plans in a pull request.
    first_plans = [(CREATE, name) for name in WORKSPACES if not name.endswith("net")]
    assert team.confirmations == [*first_plans, ("Replace the credentials", "prod-db")]


PEOPLE = ("ada", "bob")
RULE = """
team "ops" { members = ["ada", "bob"] }
approval "production" {
  workspaces     = ["prod-*"]
  teams          = ["ops"]
  override_teams = ["owners"]
}
"""


def service(image: str) -> dict[str, str]:
    """A shared module. Its destroy fails while the file `in_use` exists."""
    text = f"""
        variable "replicas" {{ default = 2 }}
        variable "in_use" {{ default = "/nonexistent" }}
        resource "terraform_data" "service" {{ input = "{image} x${{var.replicas}}" }}
        resource "terraform_data" "volume" {{
          input = var.in_use
          provisioner "local-exec" {{
            when    = destroy
            command = "test ! -e ${{self.input}}"
          }}
        }}
    """
    return {"modules/service/main.tf": text}


def database(schema: int, migration: str = "true") -> dict[str, str]:
    text = f"""
        variable "exists" {{ default = true }}
        resource "terraform_data" "database" {{ count = var.exists ? 1 : 0 }}
        resource "terraform_data" "migration" {{
          triggers_replace = {schema}
          provisioner "local-exec" {{ command = "{migration}" }}
        }}
    """
    return {"modules/database/main.tf": text}


def live(directory: str, module: str, **arguments: object) -> dict[str, str]:
    attributes = hcl_attributes({"source": f"../../../modules/{module}"} | arguments)
    return {f"live/{directory}/main.tf": f'module "main" {{\n{attributes}}}\n'}


class Pair(Team):
    """Ada is an owner, and Bob is not. `signalbox` only observes."""

    def __init__(self, daemon: Daemon, repository: Repository, directory: Path) -> None:
        super().__init__(daemon, repository)
        self.ada, self.bob = (Console(daemon, name) for name in PEOPLE)
        self.clones = {name: repository.invite(name, directory / name) for name in PEOPLE}
        # The statuses of each pull request just before its merge, by its title.
        self.statuses: dict[str, dict[str, tuple[str, str]]] = {}

    def land(self, author: Console, title: str, files: dict[str, str], delete: str = "") -> str:
        """Like `merge`, as this person. `delete` is a directory to remove."""
        clone, branch = self.clones[author.user].reset(), f"topic-{len(self.heads) + 1}"
        if delete:
            clone.git("rm", "-r", delete)
        self.heads[title] = clone.push(files, branch, title)
        number = self.repository.open(branch, title, author.user)

        def final_statuses() -> dict | None:
            found = self.repository.statuses(self.heads[title])
            passed = [name for name, (state, _) in found.items() if state == "success"]
            summary = found["signalbox"][1] if "signalbox" in passed else ""
            return found if summary.startswith(f"Planned {len(passed) - 1} workspace") else None

        self.statuses[title] = wait_for("the plans", final_statuses)
        self.merges[title] = self.repository.merge(number, "squash", author.user)
        self.daemon.cli("vcs", "sync")
        return self.merges[title]

    def forecast(self, title: str, workspace: str) -> str:
        """What the pull request's status said about a workspace."""
        return self.statuses[title][f"signalbox/{workspace}"][1]

    def waiting(self, title: str, workspace: str, code: str = "needs-approval") -> Run:
        return run_of(self.daemon, workspace, self.merges[title]).waits_for(code)

    def approve(self, person: Console, run: Run) -> str:
        """Finds the plan in the person's list, and follows its remedy."""
        assert run.id in person("run", "waiting")
        return person(*suggested(person("run", "show", run.id), "run confirm"), "--yes")

    def refuse_approval(self, author: Console, run: Run) -> None:
        assert run.id not in author("run", "waiting")
        assert "this is no approval" in author("run", "confirm", run.id, "--yes")
        assert "needs-approval" in run.codes()

    def color(self, title: str) -> str:
        """The forge's summary of the merge commit's statuses."""
        return self.repository.api(f"commits/{self.merges[title]}/status")["state"]


@pytest.fixture
def pair(daemon, gitea, repository, tmp_path):
    for name in PEOPLE:
        gitea.add_user(name)
    repository.clone.push({"README.md": "Infrastructure\n"})
    repository.protect()
    for name in PEOPLE:
        daemon.user(name, vcs_accounts={"forge": name})
    daemon.owners.append("ada")
    daemon.extra_config = RULE
    blocks = f'source "git" {{ url = "{repository.url}" }}\n'
    blocks += "vcs {\npush = true\nauto_apply_reviewed = true\npull_requests {}\n}\n"
    for stage, upstream in (("staging", []), ("prod", ["staging-*"])):
        settings = {"discover": [f"live/{stage}/**"], "depends_on": upstream, "access": {"ops": "write"}}
        daemon.workspace(stage, blocks=blocks, **settings)
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    daemon.start()
    daemon.cli("vcs", "sync")
    pair = Pair(daemon, repository, tmp_path)
    yield pair
    pair.print_forge()


LAUNCH = "Create the database and the app"
IMAGE = "Release 1.1"
CACHE = "Add a cache"
NO_CACHE = "Remove the cache"
CLEANUP = "Clean up unused resources"
UNDO = "Revert the cleanup"
EMERGENCY = "Add replicas during the incident"
SCALE_DOWN = "Scale down after the incident"


def launch(pair: Pair) -> None:
    files = service("1.0") | database(1) | live("prod/app", "service")
    pair.land(pair.ada, LAUNCH, files | live("staging/db", "database") | live("prod/db", "database"))
    assert pair.forecast(LAUNCH, "prod-db").endswith("the apply will need approval")
    assert "approval" not in pair.forecast(LAUNCH, "staging-db")
    for name in ("prod-app", "prod-db"):
        pair.await_status(LAUNCH, name, "pending", "Waiting for approval")
    shown = pair.bob("change", "show", pair.merges[LAUNCH], "--follow", status=4)
    pair.bob(*suggested(shown, "change confirm"), "--follow")

    pair.land(pair.bob, IMAGE, service("1.1"))
    run = pair.waiting(IMAGE, "prod-app")
    pair.refuse_approval(pair.bob, run)
    pair.approve(pair.ada, run)
    run.ends("Applied")


def add_a_root(pair: Pair, in_use: Path) -> None:
    """Both people have changed the module that it calls."""
    pair.land(pair.ada, CACHE, live("prod/cache", "service", in_use=in_use))
    run = pair.waiting(CACHE, "prod-cache")
    assert run.show()["approvals"]["authors"] == ["ada"]
    pair.approve(pair.bob, run)
    run.ends("Applied")


def fix_a_colleagues_merge(pair: Pair) -> None:
    run_of(pair.daemon, "staging-db", pair.land(pair.ada, MIGRATION, database(2, "exit 1"))).ends(
        "Apply Errored"
    )
    held = pair.waiting(MIGRATION, "prod-db", "upstream-failed")
    assert "Retry that run, or push a fix" in pair.bob("run", "show", held.id)

    pair.land(pair.bob, FIX, database(2))
    run = pair.waiting(FIX, "prod-db")
    held.ends("Discarded")
    assert run.show()["approvals"]["authors"] == ["ada", "bob"]
    pair.approve(pair.ada, run)
    assert "needs-approval" in run.codes()
    pair.approve(pair.bob, run)
    run.ends("Applied")


def delete_a_root(pair: Pair, in_use: Path) -> None:
    def next_destroy(earlier: int) -> Run:
        return nth_run(pair.daemon, "prod-cache", earlier + 1).waits_for("needs-approval")

    # The pull request's plan is one more run.
    earlier = len(runs(pair.daemon, "prod-cache")) + 1
    in_use.touch()
    commit = pair.land(pair.ada, NO_CACHE, {}, delete="live/prod/cache")
    assert "the apply will need approval" in pair.forecast(NO_CACHE, "prod-cache")
    destroy = next_destroy(earlier)
    assert destroy.id in pair.ada("change", "show", commit)
    pair.await_status(NO_CACHE, "prod-cache", "pending", "Waiting for approval")
    pair.refuse_approval(pair.ada, destroy)
    pair.approve(pair.bob, destroy)
    destroy.ends("Apply Errored")
    pair.await_status(NO_CACHE, "prod-cache", "failure", "The apply failed")
    assert pair.color(NO_CACHE) == "failure"

    in_use.unlink()
    pair.ada(*suggested(pair.ada("run", "show", destroy.id), "run retry"))
    retry = next_destroy(earlier + 1)
    pair.refuse_approval(pair.ada, retry)
    assert "success" not in {one["status"] for one in pair.repository.status_history(commit)}
    pair.approve(pair.bob, retry)
    retry.ends("Applied")
    wait_for("the commit to be green", lambda: pair.color(NO_CACHE) == "success")


def revert_during_the_freeze(pair: Pair) -> Run:
    """Returns the approved run that would have destroyed the database."""
    pair.land(pair.bob, CLEANUP, live("prod/db", "database", exists=False))
    assert pair.forecast(CLEANUP, "prod-db").endswith("the apply will need approval, and applies are frozen")
    run = pair.waiting(CLEANUP, "prod-db")
    pair.await_status(CLEANUP, "prod-db", "pending", "Waiting for approval")
    pair.approve(pair.ada, run)
    pair.await_status(CLEANUP, "prod-db", "pending", "Confirmed, frozen")
    change = ("change", "show", pair.merges[CLEANUP])
    for command in (("workspace", "list"), ("run", "list", "prod-db"), ("run", "show", run.id), change):
        shown = pair.ada(*command)
        assert "Confirmed, frozen" in shown
        assert "Needs Confirmation" not in shown.partition("Timeline")[0]
        assert not re.search("signalbox (run|change) confirm", shown)

    undone = pair.land(pair.bob, UNDO, live("prod/db", "database"))
    run_of(pair.daemon, "prod-db", undone).ends("No Changes")
    return run.ends("Discarded")


def fix_an_emergency(pair: Pair) -> None:
    """Bob cannot be reached, so Ada goes ahead alone."""
    pair.land(pair.ada, EMERGENCY, live("prod/app", "service", replicas=8))
    run = pair.waiting(EMERGENCY, "prod-app")
    reasons = pair.ada("run", "show", run.id, "--verbose")
    command = suggested_override(reasons, "Incident 42", "frozen", "needs-approval")
    assert "owners" in pair.bob(*command, status=1)
    assert EMERGENCY in pair.bob("run", "show", run.id).partition("The plan ships these commits")[2]
    assert {"frozen", "needs-approval"} <= set(run.codes())

    assert EMERGENCY in pair.ada(*command).partition("An override ships these commits")[2]
    run.ends("Applied")
    assert pair.service("prod") == "1.1 x8"
    for record in (("run", "show", run.id), ("audit",)):
        assert "Incident 42" in pair.ada(*record)


def weekend(pair: Pair) -> None:
    started = pair.ada("freeze", "start", "prod-*", "--reason", "Weekend")
    reverted = revert_during_the_freeze(pair)
    fix_an_emergency(pair)

    # The override covered one run.
    pair.land(pair.bob, SCALE_DOWN, live("prod/app", "service", replicas=4))
    run = pair.waiting(SCALE_DOWN, "prod-app")
    pair.approve(pair.ada, run)
    pair.await_status(SCALE_DOWN, "prod-app", "pending", "Confirmed, frozen")
    assert pair.service("prod") == "1.1 x8"

    ended = pair.ada(*suggested(started, "freeze end"))
    assert re.findall(r"run-\w+", ended) == [run.id]
    run.ends("Applied")
    assert "applying-at" not in reverted.attributes()["status-timestamps"]
    pair.await_status(SCALE_DOWN, "prod-app", "success", "Applied")


@pytest.mark.slow
def test_one_week_of_two_people(scratch, pair, terraform, tmp_path):
    launch(pair)
    original = pair.resource("prod-db", "database")
    add_a_root(pair, scratch / "in-use")
    fix_a_colleagues_merge(pair)
    delete_a_root(pair, scratch / "in-use")
    weekend(pair)
    assert pair.resource("prod-db", "database") == original

    checkout = Clone(tmp_path / "bare", pair.repository.clone.url).reset().directory
    expected = {}
    for directory in checkout.glob("live/*/*"):
        terraform(directory, "init")
        terraform(directory, "apply", "-auto-approve")
        state = json.loads((directory / "terraform.tfstate").read_text())
        expected[f"{directory.parent.name}-{directory.name}"] = contents(state)
    listed = [one["name"] for one in pair.daemon.json("workspace", "list")["workspaces"]]
    assert sorted(listed) == ["prod-app", "prod-db", "staging-db"]
    assert {name: contents(pair.state(name)) for name in listed} == expected
    assert contents(pair.state("prod-cache")) == ({}, {})

    def colors() -> dict[str, str]:
        return {title: pair.color(title) for title in pair.merges}

    wait_for("the last statuses", lambda: "pending" not in colors().values())
    assert {title for title, color in colors().items() if color != "success"} == {MIGRATION, CLEANUP}
