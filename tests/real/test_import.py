"""`signalbox import tfe`, from a second Signalbox and from a stub of HCP Terraform."""

import base64
import io
import json
import re
import subprocess
import tarfile
import textwrap
import time
import urllib.request
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from harness.daemon import Daemon, Run
from harness.gitea import Repository
from harness.hcp import (
    SIGNATURE,
    TOKEN,
    Hcp,
    Reply,
    Request,
    Server,
    UnreliableProxy,
    empty_state,
    resource,
    variable,
)
from harness.tools import Engine
from harness.util import TIMEOUT_SECONDS, execute, wait_for, write_files

GUIDE = Path(__file__).parent / "docs/getting-started/migrating-from-hcp-terraform.md"
MOVE = ("--apply", "--state")
MAIN = """
variable "zones" { type = list(string) }
variable "region" {}
variable "password" {}
resource "terraform_data" "app" {
  input = "${terraform.workspace} ${var.zones[1]} ${var.region} ${md5(var.password)}"
}
"""
ZONES = '[\n  "a", # first\n  "b",\n]\n'
REGION = 'eu "${west}" ü'


@pytest.fixture(scope="module")
def applied(tmp_path_factory: pytest.TempPathFactory) -> str:
    """The state of MAIN in the workspace `default`."""
    root = write_files(tmp_path_factory.mktemp("applied"), {"main.tf": MAIN})
    values = (f"-var=zones={ZONES}", f"-var=region={REGION}", "-var=password=hunter2")
    Engine(root / "home")(root, "apply", "-auto-approve", *values)
    return (root / "terraform.tfstate").read_text()


@pytest.fixture
def hcp(daemon: Daemon) -> Iterator[Hcp]:
    daemon.env["TFE_TOKEN"] = TOKEN
    daemon.server["max_requests_per_second"] = 10000
    daemon.start()
    with closing(Hcp()) as stub:
        yield stub
        assert not any("authorization" in request.headers for request in stub.archivist.requests)


@pytest.fixture
def source(tmp_path: Path) -> Iterator[Daemon]:
    source = Daemon(tmp_path / "source")
    source.token = TOKEN
    yield source
    source.kill()


def state_of(applied: str, name: str, serial: int = 7) -> bytes:
    state = json.loads(applied.replace('"default ', f'"{name} '))
    return json.dumps(state | {"lineage": f"lineage-{name}", "serial": serial}).encode()


def with_cloud_block(name: str) -> str:
    cloud = f'cloud {{\norganization = "acme"\nworkspaces {{ name = "{name}" }}\n}}'
    return f"terraform {{\n{cloud}\n}}\n{MAIN}"


def configuration(name: str, path: str = "main.tf", text: str = "") -> bytes:
    content = (text or with_cloud_block(name)).encode()
    entry, buffer = tarfile.TarInfo(path), io.BytesIO()
    entry.size = len(content)
    with tarfile.open(fileobj=buffer, mode="w:gz") as archive:
        archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


def add_applied(hcp: Hcp, applied: str, name: str, password: str | None, **settings: object) -> None:
    values = variable("zones", ZONES, hcl=True), variable("region", REGION), variable("password", password)
    hcp.workspace(name, *values, related={"current-configuration-version": f"cv-{name}"}, **settings)
    hcp.data[f"configuration-versions/cv-{name}"] = resource(f"cv-{name}", speculative=False)
    hcp.blobs |= {f"sv-{name}": state_of(applied, name), f"cv-{name}": configuration(name)}


def run_import(daemon: Daemon, server: Server, *options: str, status: int = 0) -> dict:
    result = daemon.cli("--json", "import", "tfe", server.url, "acme", *options, status=status)
    assert not any(secret in result.stdout + result.stderr for secret in (TOKEN, SIGNATURE))
    return json.loads(result.stdout or result.stderr)


def start_import(daemon: Daemon, server: Server, address: str) -> subprocess.Popen:
    env = daemon.env | {"SIGNALBOX_ADDRESS": address, "SIGNALBOX_TOKEN": daemon.token}
    return subprocess.Popen(["signalbox", "import", "tfe", server.url, "acme", *MOVE], env=env)


def holds(report: dict) -> dict[str, list[str]]:
    return {finding["id"]: finding["holds"] for finding in report["findings"]}


def workspace(daemon: Daemon, name: str) -> dict:
    return daemon.api(f"organizations/acme/workspaces/{name}")["data"]


def listed(daemon: Daemon, name: str, path: str) -> list[dict]:
    return daemon.api(f"workspaces/{workspace(daemon, name)['id']}/{path}")["data"]


def stored_state(daemon: Daemon, name: str) -> bytes:
    [version] = listed(daemon, name, "state-versions")
    url = f"{daemon.url}/api/v2/state-versions/{version['id']}/download"
    request = urllib.request.Request(url, headers={"Authorization": f"Bearer {daemon.token}"})
    with urllib.request.urlopen(request) as response:
        return response.read()


def create(daemon: Daemon, path: str, related: dict | None = None, **attributes: object) -> str:
    data = resource("", related, **attributes)
    del data["id"]
    return daemon.api(path, {"data": data})["data"]["id"]


def upload(daemon: Daemon, workspace_id: str, archive: bytes) -> None:
    body = {"data": {"attributes": {"auto-queue-runs": False}}}
    url = daemon.api(f"workspaces/{workspace_id}/configuration-versions", body)["data"]["attributes"][
        "upload-url"
    ]
    urllib.request.urlopen(
        urllib.request.Request(daemon.url + url[url.index("/uploads") :], archive, method="PUT")
    ).close()


def populate(source: Daemon, applied: str, names: list[str]) -> None:
    project = create(source, "organizations/acme/projects", name="Web shop")
    team = create(
        source, "organizations/acme/teams", name="ops", organization_access={"manage-policies": True}
    )
    create(source, "team-projects", {"team": team, "project": project}, access="read")
    shared = create(source, "organizations/acme/varsets", {"projects": [project]}, name="Shared values")
    for key, value, sensitive in [("region", REGION, False), ("password", "hunter2", True)]:
        path = f"varsets/{shared}/relationships/vars"
        create(source, path, key=key, value=value, sensitive=sensitive, category="terraform")
    ids = []
    for serial, name in enumerate(names, 1):
        settings = {"auto_apply": True, "working_directory": "live", "terraform_version": "~> 1.11.0"}
        ids.append(
            create(source, "organizations/acme/workspaces", {"project": project}, name=name, **settings)
        )
        path = f"workspaces/{ids[-1]}"
        create(source, f"{path}/vars", key="zones", value=ZONES, hcl=True, category="terraform")
        create(source, "team-workspaces", {"team": team, "workspace": ids[-1]}, access="custom", runs="plan")
        source.api(f"{path}/actions/lock", {})
        state = base64.b64encode(state_of(applied, name, serial)).decode()
        create(source, f"{path}/state-versions", state=state, serial=serial)
        source.api(f"{path}/actions/unlock", {})
        upload(source, ids[-1], configuration(name, "live/main.tf"))
    first = f"workspaces/{ids[0]}"
    create(source, f"workspaces/{ids[1]}/run-triggers", {"sourceable": ids[0]})
    source.api(f"{first}/relationships/remote-state-consumers", {"data": [{"id": ids[1]}]})
    source.api(f"{first}/relationships/tags", {"data": [{"attributes": {"name": "web"}}]})
    source.api(f"{first}/tag-bindings", {"data": [{"attributes": {"key": "env", "value": "prod"}}]})


def settings_of(daemon: Daemon, name: str) -> list:
    found = workspace(daemon, name)
    path, project = f"workspaces/{found['id']}", found["relationships"]["project"]["data"]["id"]
    lists = {
        f"{path}/all-vars": "key value hcl sensitive",
        f"{path}/tag-bindings": "key value",
        f"{path}/run-triggers?filter[run-trigger][type]=inbound": "sourceable-name",
        f"{path}/relationships/remote-state-consumers": "name",
        f"team-workspaces?filter[workspace][id]={found['id']}": "access runs state-versions",
        f"team-projects?filter[project][id]={project}": "access",
        "organizations/acme/teams": "name organization-access",
    }
    values = [found["attributes"][key] for key in ("auto-apply", "terraform-version", "tag-names")]
    for url, keys in lists.items():
        values += [[item["attributes"][key] for key in keys.split()] for item in daemon.api(url)["data"]]
    return values


def kill_import_at(daemon: Daemon, reads: Server, writes: Server, at: Server, text: str) -> None:
    """Kills an import once a request that contains `text` has taken effect, before its reply."""

    def kill(request: Request) -> None:
        if text.encode() in request.path.encode() + request.body:
            process.kill()

    at.before_reply = kill
    process = start_import(daemon, reads, writes.url)
    assert process.wait(TIMEOUT_SECONDS) == -9


@pytest.mark.parametrize("size", [3, pytest.param(200, marks=pytest.mark.slow)])
def test_unreliable_network(daemon, source, applied, size):
    names = [f"app-{number:03}" for number in range(size)]
    with (
        closing(UnreliableProxy(source.endpoint)) as reads,
        closing(UnreliableProxy(daemon.endpoint)) as writes,
    ):
        source.server["public_url"] = reads.url
        daemon.env["TFE_TOKEN"] = TOKEN
        for server in (source, daemon):
            server.server["max_requests_per_second"] = 10000
            server.start()
        populate(source, applied, names)

        began = time.monotonic()
        kill_import_at(daemon, reads, writes, writes, "importing-")
        report = run_import(daemon, reads, "--apply", "--address", writes.url)
        assert holds(report)["variable-sets/Shared values/variables/password"] == names
        assert reads.writes() == []
        daemon.cli(
            "variable", "set", "-s", "Shared values", "--sensitive", "--stdin", "password", stdin="hunter2"
        )
        kill_import_at(daemon, reads, writes, writes, f"lineage-{names[size // 2]}")
        run_import(daemon, reads, *MOVE, "--address", writes.url)
        print(
            f"{time.monotonic() - began:.0f} s", *[(len(one.requests), one.faults) for one in (reads, writes)]
        )
        assert all(proxy.faults[fault] for proxy in (reads, writes) for fault in ("429", "cut"))

    assert daemon.api("organizations/acme/runs")["data"] == []
    for name in names[:3]:
        assert settings_of(daemon, name) == settings_of(source, name)
    for name in names:
        assert stored_state(daemon, name) == stored_state(source, name)
        assert source.is_locked(name)
        daemon.queue(name).expect("No Changes")


@pytest.mark.parametrize(
    "text", ["Moved to Signalbox", "auto-apply", pytest.param("/uploads/state", marks=pytest.mark.slow)]
)
def test_kill_during_cutover(daemon, hcp, text):
    hcp.workspace("app", auto_apply=True)
    with closing(UnreliableProxy(daemon.endpoint)) as writes:
        kill_import_at(daemon, hcp, writes, hcp if "Moved" in text else writes, text)
    daemon.kill()
    daemon.serve()
    assert daemon.is_locked("app")
    run_import(daemon, hcp, *MOVE)
    assert stored_state(daemon, "app") == hcp.blobs["sv-app"]
    assert not daemon.is_locked("app")


def test_nothing_runs_early(daemon, hcp, applied):
    add_applied(hcp, applied, "app", None, auto_apply=True)
    run_import(daemon, hcp)
    assert daemon.api("organizations/acme/workspaces")["data"] == []
    report = run_import(daemon, hcp, *MOVE, status=1)
    assert holds(report) == {"workspaces/app/variables/password": ["app"]}
    assert "password" not in str(listed(daemon, "app", "vars"))
    assert not workspace(daemon, "app")["attributes"]["auto-apply"]

    upload(daemon, workspace(daemon, "app")["id"], configuration("app"))
    early = daemon.queue("app")
    daemon.cli(*report["findings"][0]["message"].split()[1:], stdin="hunter2")
    assert early.id in str(run_import(daemon, hcp, *MOVE, "--ignore=*", status=1))
    assert (early.status(), hcp.writes()) == ("pending", [])
    early.act("discard")
    run_import(daemon, hcp, *MOVE)
    assert workspace(daemon, "app")["attributes"]["auto-apply"]

    daemon.cli("workspace", "lock", "app")
    hcp.data["workspaces/ws-app"]["attributes"]["locked"] = False
    assert "workspaces/app/lock" in holds(run_import(daemon, hcp, *MOVE))
    assert daemon.is_locked("app")


def test_unsafe_states(daemon, hcp):
    before_lock = {
        "locked": "locked by user-1",
        "running": "run-1 is applying",
        "hidden": "cannot read its state",
        "different": "different state",
        "taken": "another workspace",
        "large": "max_state_size",
    }
    after_lock = {
        "serial": "serial differs",
        "md5": "checksum differs",
        "short": "not a complete",
        "expired": "403",
        "raced": "changed during",
    }
    hcp.workspace("locked", related={"locked-by": "user-1"}, locked=True, locked_reason="maintenance")
    hcp.workspace("running", related={"current-run": "run-1"})
    hcp.data["runs/run-1"] = resource("run-1", status="applying")
    hcp.workspace("empty", related={"current-state-version": None})
    for name in ["hidden", "different", "taken", "large", *after_lock]:
        hcp.workspace(name)
    version = "workspaces/ws-{}/current-state-version".format
    del hcp.data[version("hidden")], hcp.data[version("empty")], hcp.blobs["sv-expired"]
    hcp.data[version("md5")]["attributes"]["md5"] = "0" * 32
    hcp.data[version("large")]["attributes"]["size"] = 1 << 40
    hcp.blobs |= {"sv-serial": empty_state("serial", 6), "sv-short": empty_state("short")[:-1]}

    def force_unlock(request: Request) -> None:
        if request.path.endswith("sv-raced"):
            hcp.data["workspaces/ws-raced"]["attributes"]["locked"] = False

    hcp.archivist.before_reply = force_unlock
    assert holds(run_import(daemon, hcp, "-w", "locked")) == {"workspaces/locked": ["locked"]}
    daemon.cli("workspace", "create", "taken")
    run_import(daemon, hcp, "--apply", "-w", "different")
    older = empty_state("different", 1)
    daemon.cli("state", "push", "different", "-", stdin=older.decode())

    report = run_import(daemon, hcp, *MOVE, "--ignore=*", status=1)
    messages = {finding["id"]: finding["message"] for finding in report["findings"]}
    for name, expected in (before_lock | after_lock).items():
        assert expected in messages[f"workspaces/{name}"]
        assert daemon.is_locked(name) == (name != "taken")
        assert (f"ws-{name}/" in str(hcp.writes())) == (name in after_lock)
    assert [one["name"] for one in report["workspaces"] if one["status"] == "moved"] == ["empty"]
    assert stored_state(daemon, "different") == older


def test_missing_features(daemon, hcp, tmp_path):
    hcp.workspace("agent", related={"agent-pool": "apool-1"}, execution_mode="agent")
    hcp.workspace(
        "app",
        variable("sum", "max(1, 2)", hcl=True),
        related={"ssh-key": "key-1"},
        auto_destroy_activity_duration="7d",
    )
    del hcp.data["workspaces/ws-agent/vars"], hcp.data["organizations/acme/registry-providers"]
    hcp.add("agent-pools", resource("apool-1", name="private"))
    hcp.add("ssh-keys", resource("key-1", name="deploy"))
    hcp.add("registry-modules", resource("mod-1", namespace="acme", name="vpc", provider="aws"))
    hcp.add("policy-sets", resource("polset-1", {"projects": ["prj-1"]}, name="rules"))
    hcp.add("tasks", resource("task-1", name="scan", enabled=True))
    hcp.data["workspaces/ws-app/tasks"] = [
        resource("wstask-1", {"task": "task-1"}, enforcement_level="mandatory")
    ]
    hcp.data["workspaces/ws-app/notification-configurations"] = [
        resource("nc-1", name="chat\x1b[2J", url=SIGNATURE)
    ]
    assert holds(run_import(daemon, hcp, *MOVE, status=1)) == {
        "agent-pools/private": [],
        "organization/registry-providers": [],
        "policy-sets/rules": ["agent", "app"],
        "registry-modules/acme/vpc/aws": [],
        "run-tasks/scan": ["app"],
        "ssh-keys/deploy": [],
        "workspaces/agent/agent-pool": ["agent"],
        "workspaces/agent/variables": ["agent"],
        "workspaces/app/auto-destroy": [],
        "workspaces/app/notifications/chat\x1b[2J": [],
        "workspaces/app/ssh-key": ["app"],
        "workspaces/app/variables/sum": ["app"],
    }
    assert hcp.writes() == []
    assert "\x1b" not in daemon.cli("import", "tfe", hcp.url, "acme").stdout

    files = {"sentinel.hcl": 'policy "all" { source = "./all.sentinel" }', "all.sentinel": "main = true"}
    daemon.extra_config = f'policy_set "rules" {{ path = "{write_files(tmp_path / "rules", files)}" }}'
    daemon.restart()
    create(daemon, "organizations/acme/agent-pools", name="private")
    run_import(daemon, hcp, *MOVE, "-w", "agent", "--ignore", "workspaces/*/variables")
    assert workspace(daemon, "agent")["attributes"]["execution-mode"] == "agent"


def test_batches(daemon, hcp):
    daemon.cli("workspace", "create", "existing")
    daemon.cli("variable-set", "create", "private")
    hcp.variable_set("common", variable("REGION", "eu", category="env"))
    hcp.variable_set("private", variable("key", "x"), workspaces=["ws-db"])
    hcp.add("teams", resource("team-1", name="ops"))
    grant = resource("tws-1", {"team": "team-1"}, access="write", sentinel_mocks="read")
    app = hcp.workspace("app")
    hcp.workspace("db", variable("size", "1"), variable("old", ""))
    hcp.data["team-projects/prj-1"] = hcp.data["team-workspaces/ws-db"] = [grant]
    hcp.data["workspaces/ws-app/run-triggers"] = [
        resource("rt-1", {"sourceable": "ws-db"}, sourceable_name="db")
    ]
    hcp.data["workspaces/ws-db/relationships/remote-state-consumers"] = [app]
    found = holds(run_import(daemon, hcp, *MOVE, "-w", "app"))
    assert {"workspaces/app/run-triggers/db", "projects/Default Project/team-access/ops"} <= set(found)
    assert [len(listed(daemon, name, "all-vars")) for name in ("existing", "app")] == [0, 1]

    run_import(daemon, hcp, "--apply", "-w", "db")
    assert len(listed(daemon, "app", "run-triggers?filter[run-trigger][type]=inbound")) == 1
    assert len(listed(daemon, "db", "relationships/remote-state-consumers")) == 1
    hcp.data |= {"workspaces/ws-db/vars": [variable("size", "2")], "team-workspaces/ws-db": []}
    assert {name for name, held in holds(run_import(daemon, hcp, *MOVE, status=1)).items() if held} == {
        "variable-sets/private",
        "workspaces/db/team-access/ops",
        "workspaces/db/variables/old",
        "workspaces/db/variables/size",
    }


def test_settings_keep_their_meaning(daemon, hcp):
    def env(key, value):
        return variable(key, value, category="env")

    options = (
        env("TF_CLI_ARGS_plan", "-var-file='env/a b.tfvars' -parallelism=3"),
        env("TF_CLI_ARGS_import", "-var-file x"),
    )
    hcp.workspace("files", *options, terraform_version="1.1.0")
    hcp.workspace("old", terraform_version="~> 1.0.0")
    hcp.workspace("tagged", env("TFC_AWS_PROVIDER_AUTH_DNS", "true"))
    hcp.workspace("refused", env("TF_CLI_ARGS", "-lock=false"))
    hcp.workspace("checked", related={"project": "prj-2"})
    hcp.add("projects", resource("prj-2", name="Payments"))
    hcp.data |= {f"projects/prj-2/{name}": [] for name in ("tag-bindings", "notification-configurations")}
    hcp.data["team-projects/prj-2"] = []
    hcp.variable_set("shared", env("TF_CLI_ARGS", "-var-file=all.tfvars"), workspaces=["ws-files", "ws-old"])
    hcp.add("tasks", resource("task-1", name="scan", enabled=True))
    targets = {"task": "task-1", "projects": ["prj-2"]}
    hcp.add("task-configs", resource("taskcfg-1", targets, enforcement_level="mandatory"))
    access = {"manage-policies": True, "manage-unknown": True}
    hcp.add("teams", resource("team-1", name="ops", organization_access=access))
    hcp.product = "Terraform Enterprise"
    expected = {
        "organization/terraform.tfvars": [],
        "run-tasks/scan": ["checked"],
        "teams/ops/permissions/manage-unknown": [],
        "workspaces/refused/env/TF_CLI_ARGS": ["refused"],
        "workspaces/tagged/dynamic-credentials": ["tagged"],
    }
    assert holds(run_import(daemon, hcp)) == expected
    assert holds(run_import(daemon, hcp, *MOVE, status=1)) == expected
    assert sorted(path.split("/")[4] for path in hcp.writes()) == ["ws-files", "ws-old"]
    found = [workspace(daemon, name)["attributes"] for name in ("files", "old")]
    assert [(one["terraform-workspace"], one["var-files"]) for one in found] == [
        ("files", ["env/a b.tfvars", "all.tfvars"]),
        ("default", ["all.tfvars"]),
    ]
    assert [one["attributes"]["value"] for one in listed(daemon, "files", "vars")] == ["-parallelism=3"]
    teams = {
        team["attributes"]["name"]: team["attributes"]
        for team in daemon.api("organizations/acme/teams")["data"]
    }
    assert teams["ops"]["organization-access"]["manage-policies"]


def test_workspaces_of_init_are_filled(daemon, hcp, applied, tmp_path):
    add_applied(hcp, applied, "app", None)
    add_applied(hcp, applied, "used", "hunter2")
    root = write_files(
        tmp_path / "acme", {f"{name}/main.tf": with_cloud_block(name) for name in ("app", "used")}
    )
    assert "signalbox import tfe" in execute("signalbox", "init", cwd=root, env=daemon.env).stdout
    daemon.extra_config = (
        "workspace_defaults" + (root / "signalbox.hcl").read_text().split("workspace_defaults")[1]
    )
    daemon.restart()
    daemon.cli("state", "push", "used", "-", stdin=empty_state("other").decode())

    secret = "variable-sets/app-variables/variables/password"
    assert holds(run_import(daemon, hcp)) == {secret: ["app"], "workspaces/used": ["used"]}
    assert not daemon.is_locked("app")
    [finding] = run_import(daemon, hcp, "--apply", "-w", "app")["findings"]
    assert daemon.is_locked("app")
    daemon.cli(*finding["message"].split()[1:], stdin="hunter2")
    for _ in range(2):
        report = run_import(daemon, hcp, *MOVE, "-w", "app")
        assert (report["workspaces"][0]["status"], report["findings"]) == ("moved", [])
    assert stored_state(daemon, "app") == hcp.blobs["sv-app"]
    daemon.run("app").expect("No Changes")


def prepare_repository(daemon: Daemon, hcp: Hcp, forge: str, token: str) -> None:
    repository = {"identifier": "acme/infra", "branch": "", "github-app-installation-id": "ghain-1"}
    repository["repository-http-url"] = f"{forge}/acme/infra"
    hcp.workspace(
        "app", vcs_repo=repository, auto_apply=True, queue_all_runs=True, trigger_patterns=["/lib/**/*"]
    )
    assert holds(run_import(daemon, hcp)) == {"workspaces/app/repository": ["app"]}
    urls = {"http_url": forge, "api_url": f"{forge}/api/v1"}
    create(
        daemon, "organizations/acme/oauth-clients", service_provider="gitea", oauth_token_string=token, **urls
    )
    run_import(daemon, hcp, "--apply")


def test_repository(daemon, hcp):
    prepare_repository(daemon, hcp, hcp.url, "forge-token")
    assert workspace(daemon, "app")["attributes"]["vcs-repo"] is None
    run_import(daemon, hcp, *MOVE)
    found = workspace(daemon, "app")["attributes"]
    assert (found["vcs-repo"]["identifier"], found["trigger-patterns"]) == (
        "acme/infra",
        ["!**", "/lib/**/*"],
    )
    assert not found["queue-all-runs"]


@pytest.mark.slow
def test_pushes(daemon, hcp, gitea, tmp_path):
    clone = Repository(gitea, "infra", tmp_path / "clone").clone
    prepare_repository(daemon, hcp, gitea.url, gitea.token)
    hcp.blobs["sv-app"] = empty_state("app", size="app")
    clone.push({"main.tf": 'output "size" { value = terraform.workspace }'})
    run_import(daemon, hcp, *MOVE)
    daemon.cli("vcs", "sync")
    assert listed(daemon, "app", "runs") == []
    daemon.run("app", "--auto-apply=false").expect("No Changes")
    clone.push({"main.tf": 'output "size" { value = "large" }'})
    daemon.cli("vcs", "sync")
    assert len(listed(daemon, "app", "runs")) == 1
    clone.push({"lib/release": "promoted"})
    daemon.cli("vcs", "sync")
    wait_for("the push to apply", lambda: daemon.outputs("app") == {"size": "large"})


def test_rate_limit(daemon, hcp):
    hcp.rate_limit, respond, times = 30, hcp.respond, []

    def throttle_once(request: Request) -> Reply:
        times.append(time.monotonic())
        return Reply(429, headers={"x-ratelimit-reset": "0.3"}) if len(times) == 1 else respond(request)

    hcp.respond = throttle_once
    run_import(daemon, hcp)
    assert times[1] - times[0] >= 0.3
    assert times[-1] - times[0] >= 0.3 + (len(times) - 2) / 30


def test_bad_input(daemon, hcp):
    assert "matches" in run_import(daemon, hcp, "-w", "typo", status=2)["error"]
    assert "no organization other" in daemon.cli("import", "tfe", hcp.url, "other", status=1).stderr
    daemon.cli("import", "tfe", hcp.url, "a/b", status=2)
    daemon.cli("import", "tfe", hcp.url, "acme", "--state", status=2)
    team = create(daemon, "organizations/acme/teams", name="ops")
    token = daemon.api(f"teams/{team}/authentication-token", method="POST")["data"]["attributes"]["token"]
    assert "owner" in daemon.cli("import", "tfe", hcp.url, "acme", token=token, status=1).stderr
    for token, status, expected in [("", 2, "not set"), (f"{TOKEN} x", 2, "invalid"), ("old", 1, "rejected")]:
        daemon.env["TFE_TOKEN"] = token
        assert expected in run_import(daemon, hcp, status=status)["error"]


@pytest.mark.slow
def test_large_state(daemon, hcp):
    hcp.workspace("app")
    hcp.blobs["sv-app"] = empty_state("app", **{f"out{number}": "x" * (1 << 20) for number in range(100)})
    statuses = []
    hcp.before_reply = lambda _: statuses.append(Path(f"/proc/{process.pid}/status").read_text())
    process = start_import(daemon, hcp, daemon.url)
    assert process.wait(TIMEOUT_SECONDS) == 0
    first, *_, last = (int(re.search(r"VmHWM:\s*(\d+)", status)[1]) for status in statuses)
    print(f"peak memory grew from {first} to {last} KiB")
    assert last - first < 30 << 10
    assert stored_state(daemon, "app") == hcp.blobs["sv-app"]


def test_guide(daemon, hcp, applied, tmp_path):
    add_applied(hcp, applied, "app", None, auto_apply=True)
    add_applied(hcp, applied, "network", "hunter2")
    hcp.data["workspaces/ws-app/notification-configurations"] = [resource("nc-1", name="slack")]
    write_files(tmp_path, {"password.txt": "hunter2\n", "forge-token.txt": "forge-token\n"})
    env = daemon.env | {"SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_TOKEN": daemon.token}
    blocks = re.findall(r"```(?:console|sh)\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    for block in map(textwrap.dedent, blocks):
        command, expected = block[2:].split("\n", 1) if block.startswith("$ ") else (block, None)
        command = re.sub(r"app\.terraform\.io|https://[\w.]+", hcp.url, command)
        assert "import tfe" not in command or f"import tfe {hcp.url} " in command
        output = execute("bash", "-ec", command, env=env, cwd=tmp_path).stdout
        assert expected is None or output.endswith(expected.removeprefix("…\n")), output
    for name in ("app", "network"):
        [run] = listed(daemon, name, "runs")
        Run(daemon, run["id"]).expect("No Changes")


def test_a_backend_block_is_reported_before_the_move(daemon, hcp):
    for name, directory in (("app", "live"), ("other", "")):
        related = {"current-configuration-version": f"cv-{name}"}
        hcp.workspace(name, related=related, working_directory=directory)
        hcp.blobs[f"cv-{name}"] = configuration(name, "./live/main.tf", 'terraform {\nbackend "s3" {}\n}')
    found = holds(run_import(daemon, hcp))
    assert {key: held for key, held in found.items() if "backend" in key} == {
        "workspaces/app/backend": ["app"]
    }
