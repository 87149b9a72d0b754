"""Workload identity tokens, as Vault and the AWS provider use them."""

import json
import subprocess
from contextlib import closing, suppress
from urllib.error import HTTPError, URLError
from urllib.request import Request, urlopen

import pytest

from harness.agent import Machine
from harness.aws import STATE_BUCKET
from harness.forge_stubs import GitHub
from harness.tools import TOOLS
from harness.util import TIMEOUT_SECONDS, hcl_attributes, unused_port, wait_for
from harness.workflow import connect, run_of, watch


@pytest.fixture
def vault(tmp_path):
    """Sends a request to a Vault in development mode, and returns its status."""
    address = f"127.0.0.1:{unused_port()}"

    def call(path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = Request(f"http://{address}/v1/{path}", data, {"X-Vault-Token": "root"})
        try:
            with urlopen(request, timeout=TIMEOUT_SECONDS) as response:
                return response.status
        except HTTPError as error:
            return error.code

    def is_ready():
        with suppress(URLError, ConnectionError):
            return call("sys/auth") == 200

    command = [TOOLS / "vault/bin/vault", "server", "-dev", "-dev-root-token-id=root", "-dev-no-store-token"]
    command.append(f"-dev-listen-address={address}")
    with subprocess.Popen(command, env={"HOME": str(tmp_path)}, stdout=subprocess.DEVNULL) as server:
        try:
            wait_for("Vault", is_ready)
            yield call
        finally:
            server.kill()


def test_a_pull_requests_token_cannot_log_in_to_the_role_of_a_full_plan(daemon, vault, scratch, tmp_path):
    environment = {"TFC_WORKLOAD_IDENTITY_AUDIENCE_VAULT": "vault"}
    keep = {"when": "before_plan", "command": f"printf %s $TERRAFORM_VAULT_AUTH_JWT >{scratch}/$TFC_RUN_ID"}
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push({"main.tf": ""})
        connect(daemon, forge.connection())
        vcs = f"pull_requests {{\n{hcl_attributes({'environment': environment})}}}"
        hook = f'hook "keep" {{\n{hcl_attributes(keep)}}}\n'
        watch(
            daemon, "app", forge.clone_url, vcs, blocks=hook, working_directory=".", environment=environment
        )
        daemon.start()
        daemon.cli("vcs", "sync")
        _, sha = forge.open("topic", {"main.tf": "# changed"})
        daemon.cli("vcs", "sync")
        runs = [daemon.run("app").ends("No Changes"), run_of(daemon, "app", sha).ends("No Changes")]
    assert vault("sys/auth/jwt", {"type": "jwt"}) == 204
    assert vault("auth/jwt/config", {"oidc_discovery_url": daemon.url, "bound_issuer": daemon.url}) < 300

    def admits(claim, pattern):
        """Whether a role with this condition admits the full plan, and the pull request's."""
        role = {"role_type": "jwt", "user_claim": "sub", "bound_audiences": ["vault"]}
        role |= {"bound_claims_type": "glob", "bound_claims": {claim: pattern}}
        assert vault(f"auth/jwt/role/{claim}", role) < 300
        tokens = [(scratch / run.id).read_text() for run in runs]
        return [vault("auth/jwt/login", {"role": claim, "jwt": token}) == 200 for token in tokens]

    assert admits("sub", "organization:acme:*") == [True, False]
    assert admits("terraform_workspace_name", "app") == [True, False]
    assert admits("sub", "pull_request:organization:acme:project:Default Project:workspace:app") == [
        False,
        True,
    ]


def test_a_key_rotation_fails_no_run_and_a_revoked_key_stays_withdrawn(daemon, vault, scratch):
    keep = {"command": f"printf %s $TFC_WORKLOAD_IDENTITY_TOKEN >{scratch}/$TFC_RUN_ID"}
    hooks = "".join(
        f'hook "{when}" {{\n{hcl_attributes(keep | {"when": when})}}}\n'
        for when in ["before_plan", "before_apply"]
    )
    main = 'resource "terraform_data" "one" { input = timestamp() }'
    daemon.workspace(
        "app", {"main.tf": main}, blocks=hooks, environment={"TFC_WORKLOAD_IDENTITY_AUDIENCE": "vault"}
    )
    daemon.server["identity_subjects"] = {"vault": "org:{organization}:{workspace}"}
    daemon.start()
    assert vault("sys/auth/jwt", {"type": "jwt"}) == 204
    role = {
        "role_type": "jwt",
        "user_claim": "sub",
        "bound_audiences": ["vault"],
        "bound_subject": "org:acme:app",
    }

    def read_keys_again():
        assert vault("auth/jwt/config", {"oidc_discovery_url": daemon.url, "bound_issuer": daemon.url}) < 300

    def admits(token):
        return vault("auth/jwt/login", {"role": "app", "jwt": token}) == 200

    read_keys_again()
    assert vault("auth/jwt/role/app", role) < 300
    run = daemon.run("app").expect("Needs Confirmation")
    planned = (scratch / run.id).read_text()

    assert "stays published" in daemon.cli("identity", "rotate-key").stdout
    daemon.restart()
    read_keys_again()
    run.confirm().ends("Applied")
    applied = (scratch / run.id).read_text()
    assert applied != planned
    assert admits(planned)
    assert admits(applied)

    assert "withdrawn" in daemon.cli("identity", "rotate-key", "--revoke").stdout
    assert admits((scratch / daemon.apply("app").id).read_text())
    daemon.restart()
    read_keys_again()
    assert not admits(applied)
    assert admits((scratch / daemon.apply("app").id).read_text())


@pytest.mark.parametrize("on_agent", [pytest.param(False, marks=pytest.mark.slow), True])
def test_each_aws_alias_assumes_its_own_role_in_each_phase(daemon, moto, tmp_path, on_agent):
    file = 'var.tfc_aws_dynamic_credentials.aliases["DNS"].shared_config_file'
    alias = f'alias = "dns"\nshared_config_files = [{file}]\n'
    main = """
        variable "tfc_aws_dynamic_credentials" {
          type = object({
            default = object({ shared_config_file = string })
            aliases = map(object({ shared_config_file = string }))
          })
        }
        resource "terraform_data" "applied" {}
        data "aws_caller_identity" "main" {}
        data "aws_caller_identity" "planned" { provider = aws.dns }
        data "aws_caller_identity" "applied" {
          provider   = aws.dns
          depends_on = [terraform_data.applied]
        }
        output "arns" {
          value = [for one in [data.aws_caller_identity.main, data.aws_caller_identity.planned,
                               data.aws_caller_identity.applied] : split("/", one.arn)[1]]
        }
    """
    files = {
        "main.tf": main + moto.provider() + moto.provider().replace("{\n", "{\n" + alias, 1),
        "s3.tf": moto.backend(bucket=STATE_BUCKET, key=f"aliases-{on_agent}"),
    }
    role = "arn:aws:iam::123456789012:role/"
    environment = {name: value for name, value in moto.env.items() if "ACCESS_KEY" not in name} | {
        "TFC_AWS_PROVIDER_AUTH": "true",
        "TFC_AWS_RUN_ROLE_ARN": role + "main",
        "TFC_AWS_PROVIDER_AUTH_DNS": "true",
        "TFC_AWS_PLAN_ROLE_ARN_DNS": role + "dns-reader",
        "TFC_AWS_APPLY_ROLE_ARN_DNS": role + "dns-writer",
    }
    daemon.workspace("app", files, environment=environment, **({"agent_pool": "private"} if on_agent else {}))
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        # The machine's keys would take precedence over every config file.
        daemon.env |= moto.env
        daemon.server["pass_env"] = ["AWS_*"]
        daemon.start()
        if on_agent:
            machine.start("pod")

        daemon.apply("app")

    assert daemon.outputs("app") == {"arns": ["main", "dns-reader", "dns-writer"]}


def test_a_run_without_a_role_for_its_apply_fails_before_its_plan(daemon):
    environment = {"TFC_AWS_PROVIDER_AUTH": "true", "TFC_AWS_PLAN_ROLE_ARN": "arn:aws:iam::1:role/plan"}
    daemon.workspace("app", {"main.tf": 'resource "terraform_data" "one" {}'}, environment=environment)
    daemon.start()

    assert "TFC_AWS_APPLY_ROLE_ARN is missing" in daemon.run("app").ends("Plan Errored").text()
    assert daemon.run("app", "--plan-only").finished()["state"] != "Plan Errored"
