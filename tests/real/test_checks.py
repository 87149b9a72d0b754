"""Real linters, scanners and tests as hooks: the examples of docs/guides/checks.md."""

import base64
import re
import urllib.request

import pytest

from harness.guides import blocks
from harness.pages import page
from harness.terragrunt import repository as units
from harness.tools import TOOLS
from harness.util import write_files
from harness.workflow import connect, run_of, watch

GUIDE = "guides/checks.md"
LINT_AND_TEST, SCANNERS, _ = blocks(GUIDE, "hcl")

TEST = """
run "replicas" {
  command = plan
  assert {
    condition     = terraform_data.replicas.input >= 2
    error_message = "Production needs at least two replicas."
  }
}
"""
UNUSED = 'variable "zone" {\n  type    = string\n  default = "a"\n}\n'
OPEN_DATABASE = """
resource "aws_security_group" "database" {
  description = "The database"
  ingress {
    description = "Anyone"
    from_port   = 22
    to_port     = 22
    protocol    = "tcp"
    cidr_blocks = ["0.0.0.0/0"]
  }
}
"""


@pytest.fixture
def daemon(daemon, tmp_path_factory):
    """tflint opens a socket in the run's `TMPDIR`, whose usual path in a test is too long for one."""
    daemon.data_dir = daemon.server["data_dir"] = tmp_path_factory.mktemp("d") / "data"
    return daemon


def root(replicas):
    version = 'terraform {\n  required_version = ">= 1.6"\n}\n'
    return f'{version}resource "terraform_data" "replicas" {{\n  input = {replicas}\n}}\n'


def install(daemon, hooks):
    directories = [str(TOOLS / name / "bin") for name in ("tflint", "trivy", "checkov")]
    daemon.env["PATH"] = ":".join([daemon.env["PATH"], *directories])
    daemon.extra_config += hooks


def start(daemon, repository, **settings):
    connect(daemon, {"kind": "gitea", "url": repository.gitea.url, "token": repository.gitea.token})
    for name in ("prod", "staging"):
        watch(daemon, name, repository.url, **settings)
    daemon.start()
    daemon.cli("vcs", "sync")


def propose(daemon, repository, files):
    """Opens a pull request, and returns its head and its finished runs."""
    head = repository.clone.push(files, "edit")
    repository.open("edit")
    daemon.cli("vcs", "sync")
    return head, {name: run_of(daemon, name, head).finished() for name in ("prod", "staging")}


def file_links(text):
    return re.findall(r'<a href="([^"]+#L\d+)" rel="noreferrer"><code>', text)


def test_tflint_and_terraform_test(daemon, repository):
    files = {"main.tf": root(2), "main.tftest.hcl": TEST}
    repository.clone.push(
        {f"envs/{env}/{name}": files[name] for env in ("prod", "staging") for name in files}
    )
    install(daemon, LINT_AND_TEST)
    start(daemon, repository)
    edit = {f"envs/{env}/variables.tf": UNUSED for env in ("prod", "staging")}
    head, runs = propose(daemon, repository, edit | {"envs/prod/main.tf": root(1)})

    command, expected = blocks(GUIDE, "console")[0].split("\n", 1)
    output = daemon.cli(*command.split()[2:]).stdout
    for part in expected.split("…\n"):
        assert part in output, output

    (link,) = file_links(page(daemon, f"workspaces/prod/runs/{runs['prod']['id']}"))
    assert link.endswith(f"/src/commit/{head}/envs/prod/variables.tf#L1")
    login = base64.b64encode(f"maintainer:{repository.gitea.token}".encode()).decode()
    raw = urllib.request.Request(link.replace("/src/", "/raw/"), headers={"Authorization": f"Basic {login}"})
    with urllib.request.urlopen(raw) as response:
        assert response.read().decode() == UNUSED


def test_checkov_and_trivy_find_one_problem_in_a_shared_module(daemon, repository, moto):
    calling = moto.provider() + 'module "database" {\n  source = "../../modules/database"\n}\n'
    files = {f"envs/{env}/main.tf": calling for env in ("prod", "staging")}
    repository.clone.push(files | {"modules/database/main.tf": ""})
    install(daemon, SCANNERS)
    start(daemon, repository, environment=moto.env | {"NO_PROXY": "127.0.0.1"})
    head, _ = propose(daemon, repository, {"modules/database/main.tf": OPEN_DATABASE})

    change = daemon.json("change", "show", "1")
    found = {check["name"]: check for check in change["checks"]}
    for name, result, rule, line in (
        ("checkov", "warned", "CKV_AWS_24", 2),
        ("trivy", "failed", "AWS-0107", 9),
    ):
        assert [(one["result"], one["runs"]) for one in found[name]["results"]] == [(result, [0, 1])]
        (finding,) = (one for one in found[name]["findings"] if one["rule"] == rule)
        assert finding["place"] == {"path": "modules/database/main.tf", "line": line}
        assert finding["runs"] == [0, 1]
        assert "ingress" in finding["message"]
    links = file_links(page(daemon, f"changes/{change['id']}"))
    assert links[0].endswith(f"/src/commit/{head}/modules/database/main.tf#L9")


@pytest.mark.usefixtures("each_isolation")
def test_tflint_in_a_terragrunt_unit(daemon, tmp_path, scratch):
    files = units("local", {"path": f"{scratch}/KEY"}) | {
        "live/network/size.tf": UNUSED.replace("zone", "size")
    }
    install(daemon, LINT_AND_TEST)
    daemon.workspace(
        "network", write_files(tmp_path / "infra", files), working_directory="live/network", terragrunt=True
    )
    daemon.start()
    checks = {check["name"]: check for check in daemon.apply("network").show()["checks"]}
    assert checks["tests"]["result"] == "passed"
    findings = checks["tflint"]["report"]["findings"]
    assert [one["place"] for one in findings if one["place"]] == [{"path": "live/network/size.tf", "line": 1}]
    # The files of the unit's source are copies.
    assert any(one["message"].startswith("main.tf:") for one in findings)
