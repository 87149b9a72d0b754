"""The private module registry and hostname aliases, with real engines."""

import shutil
import time
from contextlib import closing
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from harness.agent import Machine
from harness.forge_stubs import GitHub
from harness.modules import Module
from harness.tools import ENGINES, Engine
from harness.util import execute, wait_for, write_files
from harness.workflow import connect, run_of, watch

ALIAS = "tfe.example"
REMOTE_STATE = f"""
data "terraform_remote_state" "network" {{
  backend = "remote"
  config  = {{ hostname = "{ALIAS}", organization = "acme", workspaces = {{ name = "network" }} }}
}}
output "network" {{ value = data.terraform_remote_state.network.outputs.id }}
"""
LFS_POINTER = f"version https://git-lfs.github.com/spec/v1\noid sha256:{'0' * 64}\nsize 1\n"
SLOW_ENGINES = [pytest.param(name, marks=pytest.mark.slow) for name in ("terraform-1.5", "terraform-1.15")]


def call(name: str, source: str = "localterraform.com/acme/vpc/aws", version: str = "~> 1.0") -> str:
    return (
        f'module "{name}" {{\n  source  = "{source}"\n  version = "{version}"\n}}\n'
        f'output "{name}" {{ value = module.{name}.release }}\n'
    )


def unwrapped(text: str) -> str:
    return " ".join(text.split())


@pytest.fixture
def module(daemon, tmp_path):
    module = Module(tmp_path / "modules", daemon)
    module.release("1.0.0")
    return module


@pytest.mark.parametrize("name", ["terraform-1.11", "tofu", *SLOW_ENGINES])
def test_ranges_resolve_in_runs_on_agents_and_on_laptops(daemon, module, tmp_path, name):
    write_files(module.directory, {"shared/main.tf": 'output "release" { value = "linked" }\n'})
    (module.directory / "vpc/sub").symlink_to("../shared")
    for version in ("1.10.0", "1.9.0", "1.11.0-rc.1", "2.0.0"):
        module.release(version)
    main = (
        call("own", f"{daemon.host}/acme/vpc/aws", ">= 1.0")
        + call("generic")
        + call("alias", f"{ALIAS}/Acme/VPC/aws", "< 1.10")
        + call("sub", f"{ALIAS}/acme/vpc/aws//sub")
        + REMOTE_STATE
    )
    expected = {"own": "2.0.0", "generic": "1.10.0", "alias": "1.9.0", "sub": "linked", "network": "net-1"}
    daemon.server["hostname_aliases"] = [ALIAS]
    daemon.workspace("network", {"main.tf": 'output "id" { value = "net-1" }'}, remote_state_consumers=["*"])
    settings = {"terraform": ENGINES[name], "environment": {"TF_TOKEN_tfe_example": "of-the-old-server"}}
    daemon.workspace("local", {"main.tf": main}, **settings)
    daemon.workspace("remote", {"main.tf": main}, agent_pool="private", **settings)
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.start()
        machine.start("first")
        daemon.apply("network")
        local = daemon.run("local", "--auto-apply")
        remote = daemon.run("remote").expect("Needs Confirmation")
        assert "TF_TOKEN_tfe_example is ignored" in local.expect("Applied").log()

        laptop = Engine(tmp_path / "home", name)
        laptop.terraformrc(daemon.cli("login-config").stdout)
        checkout = write_files(tmp_path / "checkout", {"main.tf": main})
        laptop(checkout, "init")
        laptop(checkout, "apply", "-auto-approve")

        # The apply uses the versions of its plan, also on another machine.
        module.release("1.12.0")
        module.synced()
        machine.replace("second")
        log = remote.confirm().expect("Applied").log()
    assert "vpc/aws 1.12.0" not in log
    assert "/archives/" not in log
    assert [daemon.outputs("local"), daemon.outputs("remote"), laptop.outputs(checkout)] == [expected] * 3


def test_content_never_changes(daemon, module, tmp_path):
    daemon.server["encryption_key"] = execute("signalbox", "encryption", "key").stdout.strip()
    module.release("1.1.0")
    daemon.start()
    archives = {version: module.archive(version) for version in module.synced()}
    assert list(archives) == ["1.1.0", "1.0.0"]

    module.release("1.1.0", {"vpc/new.tf": ""})
    module.git("tag", "--delete", "vpc/v1.0.0")
    assert "was deleted" in module.synced()["1.0.0"]["problem"]
    assert "vpc/v1.1.0 now points to" in daemon.cli("module", "list").stderr
    assert {version: module.archive(version) for version in module.synced()} == archives
    assert daemon.log().count("vpc/v1.1.0 now points to") == 1

    module.undeclare()
    daemon.kill()
    daemon.start()
    with pytest.raises(HTTPError, match="404"):
        module.offered()
    daemon.admin("backup", tmp_path / "backup.tar.gz")
    daemon.kill()
    shutil.rmtree(daemon.data_dir)
    module.declare(path=".")
    daemon.admin("restore", tmp_path / "backup.tar.gz")
    daemon.start()
    assert {version: module.archive(version) for version in module.synced()} == archives

    daemon.kill()
    shutil.rmtree(module.directory)
    shutil.rmtree(daemon.data_dir / "mirrors")
    daemon.start()
    assert {version: module.archive(version) for version in module.offered()} == archives
    assert "new versions may be missing" in daemon.cli("module", "list").stderr


def test_incomplete_versions_are_refused(daemon, module, terraform, tmp_path):
    module.git("update-index", "--add", "--cacheinfo", f"160000,{'1' * 40},vpc/docs/theme")
    module.git("commit", "--message", "Add a submodule")
    module.git("tag", "vpc/1.1.0")
    module.git("tag", "vpc/1.0.0+again")
    (write_files(module.directory, {"vpc/run.sh": ""}) / "vpc/run.sh").chmod(0o755)
    module.release("1.2.0", {"vpc/docs/diagram.png": LFS_POINTER})
    daemon.start()
    versions = module.synced()
    for version, reason in {"1.0.0": "different commits", "1.1.0": "submodule", "1.2.0": "Git LFS"}.items():
        assert versions[version]["status"] == "refused"
        assert reason in versions[version]["problem"]
    terraform.terraformrc(daemon.cli("login-config").stdout)
    failed = terraform(write_files(tmp_path / "app", {"main.tf": call("vpc")}), "init", "-no-color", status=1)
    assert "is stored in Git LFS" in unwrapped(failed.stderr)

    settings = 'exclude = ["docs"]\nwithdrawn_versions = ["1.0.0"]\n'
    candidate = daemon.directory / "candidate.hcl"
    candidate.write_text(daemon.config.read_text().replace("tag_prefix", f"{settings}tag_prefix"))
    assert "1 module" in daemon.cli("config", "check", candidate).stdout
    assert "withdrawn_versions" in daemon.cli("config", "diff", candidate, status=None).stdout
    candidate.replace(daemon.config)
    wait_for("the reload", lambda: module.offered() == ["1.2.0", "1.1.0"])
    assert module.modes("1.2.0") == {"main.tf": 0o644, "run.sh": 0o755}
    with pytest.raises(HTTPError, match="404"):
        module.location("1.0.0")


def test_downloads_need_authorization(daemon, module):
    def create(path: str, **attributes: str) -> dict:
        return daemon.api(path, {"data": {"attributes": attributes}})["data"]

    def team_token(organization: str) -> str:
        team = create(f"organizations/{organization}/teams", name="builders")["id"]
        return create(f"teams/{team}/authentication-token")["attributes"]["token"]

    module.release("1.1.0")
    daemon.env["RUST_LOG"] = "debug"
    daemon.start()
    module.synced()
    create("organizations", name="other", email="owner@other.example")
    for token, status in (("unknown", "401"), (team_token("other"), "404")):
        with pytest.raises(HTTPError, match=status):
            module.offered(token)
        with pytest.raises(HTTPError, match=status):
            module.location("1.0.0", token)
    url = module.location("1.0.0", team_token("acme"))
    urlopen(url).close()
    signature, other = url.split("/")[-2], module.location("1.1.0").split("/")[-2]
    assert int(signature.split("-")[0]) <= time.time() + 300
    with pytest.raises(HTTPError, match="404"):
        urlopen(url.replace(signature, other))
    assert "/archives/" in daemon.log()
    assert signature not in daemon.log() + daemon.cli("audit", "--json").stdout


def test_untrusted_plans_need_permission(daemon, module, tmp_path):
    with closing(GitHub(tmp_path / "forge")) as forge:
        module.git("push", "--tags", forge.add_repository("modules").url)
        module.url = f"{forge.url}/acme/modules.git"
        module.declare()
        forge.clone.push({"envs/app/main.tf": ""})
        connect(daemon, forge.connection())
        watch(daemon, "app", forge.clone_url, vcs='pull_requests { untrusted_branches = ["bot/*"] }')
        daemon.start()
        daemon.cli("vcs", "sync")
        _, trusted = forge.open("feature", {"envs/app/main.tf": call("one")})
        number, untrusted = forge.open("bot/update", {"envs/app/main.tf": call("two")})
        approval = ("vcs", "approve", "app", str(number), "--commit", untrusted)
        daemon.cli(*approval)
        assert run_of(daemon, "app", trusted).finished()["error"] is None
        assert "allow_untrusted_plans" in run_of(daemon, "app", untrusted).expect("Plan Errored").log()

        module.declare(allow_untrusted_plans=True)
        daemon.restart()
        daemon.cli(*approval)
        assert run_of(daemon, "app", untrusted).finished()["error"] is None
