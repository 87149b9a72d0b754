"""Every command in the manual runs as written, unless `harness/manual.py` lists it.

Each story sets up what its pages assume, and then takes the commands from them.
"""

import hashlib
import json
import re
import shlex
import subprocess
from contextlib import closing

import pytest

from harness import manual
from harness.agent import TOKEN, Machine
from harness.console import suggested
from harness.daemon import Run
from harness.engine_mirror import engine_mirror
from harness.forges import start_forge
from harness.git import local_repository
from harness.guides import DOCS, blocks
from harness.http_backend import HttpBackend
from harness.people import Token, api_team, user_block, works
from harness.reader import Reader
from harness.releases import OWN
from harness.servers import Postgres
from harness.tools import ENGINES
from harness.util import execute, hcl_attributes, write_files
from harness.workflow import connect, run_of, runs, watch

RUN, CHANGE = r"\bRUN\b|\brun-\w{16}\b", r"\bchg-\w{16}\b"
WAITS = 4
FOLLOWED: set[str] = set()


def follows(*pages):
    FOLLOWED.update(pages)
    return pytest.mark.parametrize("reader", [pages], ids=[""], indirect=True)


@pytest.fixture
def reader(request, daemon):
    reader = Reader(daemon, request.param)
    yield reader
    assert not reader.pending, "the story did not run these commands"


@pytest.fixture
def forge(daemon, tmp_path):
    with closing(start_forge("github", tmp_path / "forge")) as forge:
        connect(daemon, forge.connection)
        yield forge


@pytest.fixture
def clone(tmp_path):
    clone = local_repository(tmp_path)
    clone.git("remote", "add", "origin", clone.url)
    return clone


def data(name="thing", value='"a"', more=""):
    return f'resource "terraform_data" "{name}" {{\ninput = {value}\n{more}\n}}\n'


def last_run(daemon, workspace):
    return Run(daemon, runs(daemon, workspace)[-1]["id"])


def push(daemon, clone, files):
    commit = clone.push(files)
    daemon.cli("vcs", "sync")
    return commit


def test_every_command_has_a_test():
    assert [page for page in manual.PAGES if manual.to_run(page) and page not in FOLLOWED] == []
    for page, (test, _, count) in manual.ELSEWHERE.items():
        assert len(manual.run_elsewhere(page)) == count, f"make {test} run the commands of {page}"


def test_the_cli_knows_the_commands_in_the_text():
    """These are only parsed. `signalbox apply` is a comment, and `signalbox (apply)` a commit status."""
    text = "".join((DOCS / page).read_text() for page in manual.PAGES if page != "reference/cli.md")
    prose = " ".join(re.sub(r"(?s)```.*?```", "", text).replace("NUMBER", "42").split())
    found = set(re.findall(r"`signalbox ((?!apply\b|\()[^`…]+)`", prose))
    assert found
    refused = {}
    for command in found:
        result = execute("signalbox", *shlex.split(command), "--help", status=None)
        if result.returncode != 0 and "a value is required" not in result.stderr:
            refused[command] = result.stderr
    assert refused == {}


@follows("getting-started/installation.md")
def test_demo(reader):
    assert "Applied" in reader.follow("demo")


@follows("guides/forges.md", "guides/pull-requests.md")
def test_pull_requests(daemon, reader, forge):
    forge.clone.push({f"envs/{name}/main.tf": data() for name in ("prod", "network")})
    for name in ("prod", "network"):
        watch(daemon, name, forge.url)
    daemon.start()
    reader.own |= {"WORKSPACE": "prod", r"git\.example\.com": "localhost"}
    reader.env["TOKEN"] = "read-only"
    assert "write access" in reader.follow("doctor")
    reader.follow("vcs explain prod")

    number, head = forge.stub.open("draft", {"envs/prod/main.tf": data("other")}, draft=True)
    daemon.cli("vcs", "sync")
    reader.own[r" 42\b"] = f" {number}"
    reader.follow("vcs plan")
    run_of(daemon, "prod", head).ends("Planned and Finished")

    number, head = forge.stub.open("fork", {"envs/network/main.tf": data("other")}, fork=True)
    daemon.cli("vcs", "sync")
    reader.own |= {r" 42\b": f" {number}", "FULL_HASH": head}
    reader.follow("vcs approve")
    run_of(daemon, "network", head).ends("Planned and Finished")


@follows("guides/approvals-and-freezes.md", "getting-started/concepts.md", "reference/why-a-run-waits.md")
def test_approvals_and_freezes(daemon, reader, forge):
    def merge(release):
        number, _ = forge.open(release, {"envs/prod-app/main.tf": data(value=f'"{release}"')})
        commit = forge.merge(number, "squash")
        daemon.cli("vcs", "sync")
        return run_of(daemon, "prod-app", commit).waits_for("needs-approval")

    forge.clone.push({"envs/prod-app/main.tf": ""})
    daemon.user("ada", vcs_accounts={"forge": "maintainer"})
    daemon.owners.append("ada")
    watch(daemon, "prod-app", forge.url, "push = true")
    daemon.extra_config += (
        'approval "production" {\nworkspaces = ["prod-*"]\noverride_teams = ["owners"]\n}\n'
    )
    daemon.start()
    daemon.cli("vcs", "sync")
    daemon.run("prod-app").expect("No Changes")

    run = merge("1.1")
    assert run.id in reader.follow("run waiting")
    reader.follow("run confirm")
    run.ends("Applied")

    commit = push(daemon, forge.clone.reset(), {"envs/prod-app/main.tf": data()})
    run = run_of(daemon, "prod-app", commit).waits_for("needs-approval")
    assert "one more than usual" in reader.follow("--verbose")
    reader.follow("needs-approval")
    run.ends("Applied")

    reader.follow("freeze start")
    run = merge("1.2")
    reader.follow("frozen")
    run.ends("Applied")

    run = merge("1.3").confirm()
    assert run.id in reader.follow("--dry-run")
    reader.own[RUN] = run.id
    reader.follow("frozen")
    run.ends("Applied")


@follows("guides/auto-apply.md")
def test_pause_and_resume(daemon, reader):
    daemon.workspace("app", {"main.tf": data()}, auto_apply=True)
    daemon.start()
    reader.follow("workspace pause")
    run = daemon.run("app").waits_for("auto-apply-paused")
    assert run.id in reader.follow("workspace resume")


@follows("guides/changes.md")
def test_changes(daemon, reader, forge):
    lamp = 'variable "lamp" { default = "halogen" }\n' + data("lamp", "var.lamp")
    mast = data("mast", more="triggers_replace = var.lamp")
    forge.clone.push({"envs/pier-east/main.tf": lamp, "envs/pier-old/main.tf": lamp + mast})
    for name in ("pier-east", "pier-old"):
        watch(daemon, name, forge.url)
    daemon.start()
    daemon.apply("pier-old")
    reader.follow("run start")
    shown = reader.follow("change show latest", WAITS)
    daemon.cli(*suggested(shown, "change confirm"), "--follow", status=WAITS)
    reader.follow("--include pier-old")
    for name in ("pier-east", "pier-old"):
        last_run(daemon, name).ends("Applied")

    number, head = forge.open("tidy", {"envs/pier-old/main.tf": lamp})
    daemon.cli("vcs", "sync")
    run = run_of(daemon, "pier-old", head).ends("Planned and Finished")
    reader.own |= {r" 42\b": f" {number}", RUN: run.id}
    assert "terraform_data.mast" in reader.follow("--action destroy")


@follows("guides/ci.md")
def test_pipeline(daemon, reader):
    main = 'variable "release" {\ndefault = "0"\n}\noutput "release" { value = var.release }\n'
    daemon.workspace("app-staging", {"main.tf": main + data(value="var.release")})
    daemon.start()
    reader.env["RELEASE"] = "1"
    reader.follow("--plan-only", stdin="")
    reader.follow("--auto-apply", stdin="")
    assert reader.follow("output", stdin="").strip() == "1"
    assert json.loads(reader.follow("jq", stdin=""))["has_changes"]
    reader.own[RUN] = last_run(daemon, "app-staging").id
    reader.follow("json-output", stdin="")
    assert json.loads((daemon.directory / "plan.json").read_text())["resource_changes"]
    reader.env["RELEASE"] = "2"
    reader.follow("> change.json", stdin="")
    reader.follow("change confirm", stdin="")
    assert daemon.outputs("app-staging") == {"release": "2"}


@follows("guides/cloud-credentials.md")
def test_cloud_credentials(daemon, reader):
    (example,) = [block for block in blocks("guides/cloud-credentials.md", "hcl") if "show-claims" in block]
    role = {
        "TFC_AWS_PROVIDER_AUTH": "true",
        "TFC_AWS_RUN_ROLE_ARN": "arn:aws:iam::123456789012:role/deployer",
    }
    write_files(daemon.directory, {"network/main.tf": data()})
    daemon.extra_config = example.replace("hook", hcl_attributes({"environment": role}) + "hook")
    daemon.start()
    reader.env["AWS_ACCESS_KEY_ID"] = reader.env["AWS_SECRET_ACCESS_KEY"] = "not-a-key"
    assert "pass_env" in reader.follow("doctor")
    reader.follow("run start")
    assert "workspace:network:run_phase:plan" in reader.follow("run start")
    assert json.loads(reader.follow("curl", stdin="").splitlines()[-1])["keys"]
    reader.follow("--revoke")


@follows("guides/discovery.md")
def test_discovery(daemon, reader, clone):
    template, with_settings, _ = (
        block.replace("https://git.example.com/acme/infra.git", clone.url)
        for block in blocks("guides/discovery.md", "hcl")
    )
    clone.push({f"prod/{name}/main.tf": data(name) for name in ("app", "db", "net")})
    daemon.extra_config = with_settings
    write_files(daemon.directory, {"copy/signalbox.hcl": daemon.config_text(), "secrets/db_password": "x"})
    daemon.extra_config = template.replace("  environment", "  auto_apply = true\n  environment")
    daemon.start()
    daemon.cli("vcs", "sync")
    assert "prod-net" in reader.follow("workspace list")

    commit = push(daemon, clone, {"prod/dns/main.tf": data("dns")})
    run = run_of(daemon, "prod-dns", commit).waits_for("first-plan")
    assert "sensitive_variables.db_password" in reader.follow("config diff")
    assert "first plan" in reader.follow("run show")
    run.confirm().ends("Applied")

    reader.directory = clone.directory
    reader.follow("git mv")
    push(daemon, clone, {})
    reader.follow("git rm")
    push(daemon, clone, {})
    assert "prod-dns (removed)" in reader.follow("workspace list")

    daemon.apply("prod-net")
    clone.git("mv", "prod/net", "prod/network")
    push(daemon, clone, {"prod/network/main.tf": data("net", '"edited"')})
    assert "renamed_from" in reader.follow("config discovery", 1)


@follows("guides/everyday-tasks.md", "guides/teardown.md", "guides/workspaces.md")
def test_everyday_tasks(daemon, reader, forge, scratch):
    def hang():
        (scratch / "hang").touch()
        run = daemon.run("app")
        return run.wait_until("the hook hangs", lambda: not (scratch / "hang").exists())

    main = 'module "cache" { source = "./cache" }\noutput "url" { value = "a" }\n'
    hook = {"when": "before_init", "command": f"if rm {scratch}/hang 2>/dev/null; then sleep 600; fi"}
    files = {"main.tf": main + data("web") + data("bastion"), "cache/main.tf": data()}
    daemon.workspace("app", files, blocks=f'hook "hang" {{\n{hcl_attributes(hook)}}}\n')
    daemon.workspace("review-42", {"main.tf": data()})
    forge.clone.push({"shop/main.tf": data()})
    write_files(daemon.directory, {"key.pem": "not a key\n"})
    daemon.start()
    reader.own |= {"aws_instance": "terraform_data", r"https://github\.com/acme/infra\.git": forge.url}
    assert "1 added, 0 changed, 1 destroyed" in reader.follow("--replace")
    reader.own[RUN] = last_run(daemon, "app").id
    reader.follow("--minimal-refresh")
    run = hang()
    reader.follow("run cancel")
    run.ends("Canceled")
    reader.follow("workspace unlock")
    assert 'url = "a"' in reader.follow("signalbox output")
    reader.follow("signalbox logs", 3)
    reader.follow("--paginate")
    assert json.loads((daemon.directory / "plan.json").read_text())["resource_changes"]

    daemon.apply("review-42")
    assert "1 destroyed" in reader.follow("review-42")
    assert "1 destroyed" in reader.follow("--target")

    run = hang()
    reader.follow("run cancel")
    run.ends("Canceled")
    assert "paused by" in reader.follow("workspace list")
    daemon.remove_workspace("review-42")
    write_files(daemon.directory, {"copy/signalbox.hcl": daemon.config_text()})
    assert "- workspace.review-42" in reader.follow("config diff")


@follows("guides/backends.md", "guides/module-registry.md")
def test_backends_and_module_registry(daemon, reader, clone):
    module = blocks("guides/module-registry.md", "hcl")[0]
    daemon.extra_config = module.replace("https://git.example.com/acme/modules.git", clone.url)
    clone.push({"vpc/main.tf": data()})
    daemon.workspace("network", {"main.tf": data()})
    daemon.start()
    daemon.apply("network")
    reader.own[r"http://127\.0\.0\.1:8080"] = daemon.url
    del reader.env["SIGNALBOX_ADDRESS"], reader.env["SIGNALBOX_TOKEN"]
    reader.follow("signalbox login ", stdin=daemon.token)
    reader.follow("login-config")

    daemon.terraformrc("")
    with closing(HttpBackend()) as backend:
        block = f'terraform {{\nbackend "http" {{ address = "{backend.url}/network" }}\n}}\n'
        reader.directory = write_files(daemon.directory / "checkout", {"main.tf": block + data()})
        assert "No changes" in reader.follow("terraform plan")
        assert backend.states["network"]["resources"]

    reader.directory = write_files(
        clone.directory, {"main.tf": blocks("guides/module-registry.md", "terraform")[0]}
    )
    assert "1.2.0" in reader.follow("module versions")
    assert "localterraform.com/acme/vpc/aws 1.2.0" in reader.follow("terraform init")


@follows("guides/notifications.md")
def test_notifications(daemon, reader, receiver):
    url, received = receiver
    daemon.workspace("network", {"main.tf": ""})
    daemon.start()
    reader.follow("notification create", stdin=url)
    assert received
    listed = daemon.cli("--json", "notification", "list", "--workspace", "network").stdout
    reader.own[r"\bID\b"] = re.search(r"nc-\w{16}", listed)[0]
    assert "delivery-responses" in reader.follow("signalbox api")


@follows("guides/plan-your-edits.md")
def test_plan_your_edits(daemon, reader, clone):
    names = ("dev", "staging-eu", "network")
    clone.push({f"{name}/main.tf": "" for name in names})
    for name in names:
        watch(daemon, name, clone.url, "push = true", working_directory=name)
    daemon.start()
    imported = 'import {\nto = terraform_data.vpc\nid = "vpc-1"\n}\n'
    reader.directory = write_files(clone.directory, {"dev/main.tf": data(), "network/main.tf": imported})
    assert "staging-eu" in reader.follow("signalbox plan dev")
    reader.follow("--generate-config-out")
    assert '"terraform_data" "vpc"' in (clone.directory / "network/vpc.tf").read_text()


@follows("guides/terraform-versions.md", "guides/kubernetes.md", "guides/upgrade-providers.md")
def test_engines_and_providers(daemon, reader, clone, registry, keys, tmp_path):
    releases = {"1.11.4": ENGINES["terraform-1.11"], "1.15.5": ENGINES["terraform-1.15"]}
    registry.connect(daemon)
    providers = {"dev-eu": "null_resource", "staging": "random_pet"}
    clone.push({f"envs/{name}/main.tf": f'resource "{type}" "a" {{}}' for name, type in providers.items()})
    write_files(daemon.directory, {"network/main.tf": 'resource "null_resource" "a" {}'})
    for name in providers:
        watch(daemon, name, clone.url, "push = true")
    daemon.start()
    for name in ("sandbox-eu", "sandbox-us"):
        daemon.cli("workspace", "create", name, "--terraform-version", "1.11.4")
    reader.follow("workspace edit")
    assert "1.15.5" in daemon.cli("workspace", "show", "sandbox-us").stdout
    daemon.stop()

    with engine_mirror(tmp_path / "releases", keys, releases) as mirror:
        reader.env |= mirror
        reader.own["/srv/terraform"] = tmp_path
        assert "1.15.5" in reader.follow("terraform list")
        reader.follow("-platform")
        execute("signalbox", "terraform", "install", "1.15.5", env=daemon.env | mirror)
    for directory in (tmp_path, daemon.directory):
        assert list((directory / "providers").glob(f"*/hashicorp/null/*_{OWN}.zip"))

    daemon.start()
    reader.directory = clone.directory
    reader.own |= {r"\baws\b": "null", "integrations/github": "hashicorp/random"}
    assert "hashicorp/random" in reader.follow("integrations/github")
    assert "1.15.5" in reader.follow("--terraform-version")


@follows("guides/policies.md", "guides/checks.md")
def test_policies(daemon, reader, receiver):
    examples = blocks("guides/policies.md", "sentinel") + blocks("guides/policies.md", "hcl")
    files = {found[1]: text for text in examples if (found := re.match(r"# (policies/\S+)", text))}
    write_files(daemon.directory, files)
    daemon.extra_config = next(text for text in examples if text.startswith("policy_set"))
    daemon.workspace("network", {"main.tf": 'variable "size" {}\n' + data(value="var.size")})
    daemon.start()
    assert "allowed-size failed" in reader.follow("run start", 1)
    failed = last_run(daemon, "network")

    manifest = "policies/sentinel.hcl"
    write_files(daemon.directory, {manifest: files[manifest].replace("hard-", "soft-")})
    reader.own[RUN] = daemon.run("network", "--var", "size=large").expect("Policy Override").id
    reader.follow("run override")

    url, received = receiver
    reader.own |= {RUN: failed.id, r"https://scan\.example\.com": url}
    reader.follow("sentinel apply", 1)
    assert "PASS" in reader.follow("sentinel test")
    reader.own["TASK_ID"] = json.loads(reader.follow("/tasks"))["data"]["id"]
    assert received
    daemon.cli("workspace", "create", "app")
    assert "allowed-size" in reader.follow("jq")


@follows("guides/variables.md")
def test_variables(daemon, reader):
    def example(text):
        return next(block for block in blocks("guides/variables.md", "hcl") if text in block)

    def configure(text):
        daemon.extra_config = text
        daemon.reload()

    variables = 'variable "size" { default = "small" }\nvariable "db_password" { default = "" }\n'
    files = {"network/main.tf": variables + data(value='"${var.size}:${var.db_password}"')}
    files |= {"staging/main.tf": data(), "secrets/db_password": "hunter2-hunter2", "stripe.key": "sk-1234"}
    write_files(daemon.directory, files)
    daemon.env["DNS_TOKEN"] = "token-of-the-dns"
    daemon.extra_config = example('zones = ["a", "b"]')
    daemon.start()
    daemon.cli("workspace", "create", "app")
    assert "large:" in reader.follow("size=large")

    configure(example("secrets/db_password"))
    assert "small:****" in reader.follow("run start")

    configure(example('user "pat"').replace("0" * 64, hashlib.sha256(b"pat").hexdigest()))
    reader.env["SIGNALBOX_TOKEN"] = "pat"
    assert "its value wins" in reader.follow("us-east-1", 2)
    reader.follow("variable-set attach")
    reader.env["SIGNALBOX_TOKEN"] = daemon.token

    project = 'project "payments" {}\n'
    configure(project + example('variable_sets = ["europe"]'))
    assert "variable set europe" in reader.follow("variable list")

    refused = 'organization = "acme"\nworkspace "a" { environment = { TF_CLI_ARGS_plan = "-destroy" } }\n'
    reader.directory = write_files(daemon.directory / "draft", {"signalbox.hcl": refused})
    assert "forbidden-environment" in reader.follow("config check", 2)

    # The smoke test fails, because there is no output `url`.
    configure(project + example("list-changes") + example("smoke-test"))
    assert '["terraform_data.thing",["create"]]' in reader.follow("run start network")
    assert "hook smoke-test did not" in reader.follow("run start staging", 1)


@follows("guides/when-something-goes-wrong.md")
def test_recovery(daemon, reader, clone, scratch):
    def release(version):
        return push(daemon, clone, {"envs/api/main.tf": data(value=f'"{version}"')})

    def fails(version):
        (scratch / "expired").touch()
        run_of(daemon, "api", release(version)).ends("Plan Errored")
        (scratch / "expired").unlink()

    def applied():
        return last_run(daemon, "api").ends("Applied")

    hook = f'hook "login" {{\nwhen = "before_init"\ncommand = "test ! -e {scratch}/expired"\n}}\n'
    clone.push({"envs/api/main.tf": data()})
    watch(daemon, "api", clone.url, "push = true", blocks=hook)
    database = data("network") + data("database", more='provisioner "local-exec" { command = "false" }')
    database += data("main") + data("replica", more='for_each = toset(["eu"])')
    daemon.workspace("prod-db", {"main.tf": database})
    daemon.start()
    daemon.cli("vcs", "sync")
    daemon.apply("api")

    fails("0.9")
    assert "Needs attention" in reader.follow("status")

    run = run_of(daemon, "api", release("1.0")).expect("Needs Confirmation")
    reader.follow("change cancel")
    run.ends("Discarded", "Canceled")
    reader.follow("change retry")
    last_run(daemon, "api").expect("Needs Confirmation").confirm().ends("Applied")

    bad = release("1.1")
    run_of(daemon, "api", bad).expect("Needs Confirmation").confirm().ends("Applied")
    reader.own[r"(?<=undo )\w{7}"] = bad[:7]
    confirm = suggested(reader.follow("change undo", WAITS), "change confirm")
    reader.own[rf"{CHANGE} --shown \S+"] = shlex.join(confirm[2:])
    reader.follow("change confirm")
    applied()

    bad = release("1.2")
    run_of(daemon, "api", bad).expect("Needs Confirmation").confirm().ends("Applied")
    reader.own[r"(?<=undo )\w{7}"] = bad[:7]
    reader.follow("--only api", WAITS)
    last_run(daemon, "api").confirm().ends("Applied")
    assert "paused by" in reader.follow("workspace list")
    release("1.0")
    assert "No Changes" in reader.follow("change show latest")

    fails("1.3")
    assert "hook login exited with 1" in reader.follow("change show latest")
    reader.follow("change retry latest", WAITS)
    last_run(daemon, "api").confirm().ends("Applied")
    fails("1.4")
    reader.follow("change retry failed", WAITS)
    reader.follow("change confirm waiting")
    applied()

    run_of(daemon, "api", release("1.5")).expect("Needs Confirmation")
    assert "change confirm waiting --shown" in reader.follow("change show waiting")

    daemon.run("prod-db", "--auto-apply").ends("Apply Errored")
    assert "1 failed" in reader.follow("run show")
    rescued = json.loads(daemon.cli("state", "pull", "prod-db").stdout)
    write_files(
        daemon.directory, {"rescued.tfstate": json.dumps(rescued | {"serial": rescued["serial"] + 1})}
    )
    daemon.cli("workspace", "lock", "prod-db")
    reader.own["aws_db_instance"] = "terraform_data"
    reader.follow("state rm")
    before = daemon.cli("state", "list", "prod-db").stdout
    assert "module.db.terraform_data.main" in before
    assert "replica" not in before
    reader.own[r"prod-db 4\b"] = f"prod-db {rescued['serial'] + 1}"
    assert "replica" in reader.follow("state diff")
    reader.follow("state rollback")
    assert "replica" in (daemon.directory / "earlier.tfstate").read_text()
    assert "Planned and Finished" in reader.follow("--plan-only")
    assert "replica" in daemon.cli("state", "list", "prod-db").stdout

    with closing(HttpBackend()) as backend:
        addresses = dict.fromkeys(("address", "lock_address", "unlock_address"), f"{backend.url}/app")
        source = {"main.tf": f'terraform {{\nbackend "http" {{\n{hcl_attributes(addresses)}}}\n}}\n'}
        daemon.workspace("app", source)
        daemon.reload()
        backend.locks["app"] = {"ID": "1234"}
        reader.own |= {"WORKSPACE": "app", "LOCK_ID": "1234"}
        reader.follow("force-unlock")
        assert backend.locks == {}


@follows("guides/agents.md")
def test_agents(daemon, reader, tmp_path):
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.workspace("network", {"main.tf": ""}, agent_pool="private")
        daemon.start()
        reader.own["/etc/signalbox"] = write_files(tmp_path / "etc", {"pool.token": TOKEN})
        command = [*shlex.split(reader.take()), "--data-dir", machine.data_dir]
        machine.process = subprocess.Popen(command, env=daemon.env, stdin=subprocess.DEVNULL)
        daemon.run("network").expect("No Changes")


@follows("operations/authentication.md", "operations/audit-log.md")
def test_users_and_the_audit_log(daemon, reader):
    daemon.extra_config = user_block("sam", "old-token", "new-token")
    daemon.workspace("prod-app")
    daemon.start()
    daemon.cli("workspace", "lock", "prod-app")
    team = api_team(daemon, "deploy")
    shared = Token(daemon, daemon.token, "CI", team)
    reader.own |= {
        r"\bat-\w{16}": shared.id,
        r"(?<=sha256:)\w+": hashlib.sha256(b"old-token").hexdigest()[:8],
    }
    reader.own["TEAM_ID"] = reader.follow("filter[names]", stdin="").strip()
    assert works(daemon, reader.follow("authentication-tokens", stdin="").strip())
    assert works(daemon, shared)
    assert "suspended" in reader.follow("user suspend")
    assert not works(daemon, "new-token")
    reader.follow("--only")
    assert [works(daemon, token) for token in (shared, "old-token", "new-token")] == [False, False, True]
    reader.own["CURSOR"] = json.loads(reader.follow("--workspace").splitlines()[0])["cursor"]
    assert "suspend" in reader.follow("--after")


@follows("operations/deployment.md")
def test_deployment(daemon, reader, tmp_path):
    etc = tmp_path / "etc"
    daemon.config = etc / "signalbox.hcl"
    # The test's user stands for both root and the daemon's user.
    reader.own |= {"^sudo (-u signalbox )?| sudo| -[go] signalbox": " ", "/etc/signalbox": etc}
    reader.own["/var/backups"] = tmp_path / "backups"
    assert 'user "ada"' in reader.follow("token new")
    reader.follow("install -d")
    daemon.start()
    assert "encryption" in reader.follow("doctor")
    del reader.env["SIGNALBOX_ADDRESS"], reader.env["SIGNALBOX_TOKEN"]
    reader.follow("signalbox login", stdin=daemon.token)
    assert daemon.url in reader.follow("signalbox open")
    reader.follow("encryption key")
    daemon.server_blocks = 'encryption_key = file("encryption.key")\n'
    daemon.restart()
    assert "is encrypted with key" in reader.follow("encryption rotate")
    assert "ok" in reader.follow("curl")
    assert (tmp_path / "backups/signalbox/signalbox.tar.gz").exists()


@follows("security/secrets.md", "operations/backup-restore.md", "operations/postgresql-and-s3.md")
def test_backups_and_storage(daemon, reader, tmp_path):
    def replace_machine(name):
        daemon.stop()
        daemon.server["data_dir"] = tmp_path / name
        daemon.config.write_text(daemon.config_text())

    reader.own |= {"/etc/signalbox|/backup": daemon.directory, "OWNER_TOKEN": daemon.token}
    reader.follow("encryption key")
    daemon.server_blocks = 'encryption_key = file("encryption.key")\n'
    daemon.start()
    daemon.cli("workspace", "create", "app")
    daemon.cli("variable", "set", "password", "hunter2", "--workspace", "app", "--sensitive")
    reader.follow("signalbox backup")
    replace_machine("restored")
    del reader.env["SIGNALBOX_TOKEN"]
    reader.follow("signalbox restore")

    with closing(Postgres(tmp_path / "postgres")) as postgres:
        daemon.server["database_url"] = postgres.database()
        replace_machine("restored")
        reader.follow("storage move")
        replace_machine("adopted")
        for name in ("blobs", "keys"):
            execute("cp", "-a", tmp_path / "restored" / name, write_files(tmp_path / "adopted", {}))
        reader.follow("storage adopt")
        daemon.start()
        assert "app" in daemon.cli("workspace", "list").stdout
        daemon.stop()
