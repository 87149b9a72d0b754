"""Workload identity for what is no provider: the clouds' own CLIs, and the backends of older engines."""

import base64
import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

import pytest
import trustme

from harness.aws import STATE_BUCKET
from harness.tools import TOOLS, engine_of_series
from harness.util import hcl_attributes, unused_port


def in_hook_and_provisioner(daemon, command, environment):
    """Runs a command after the plan and in the apply, and returns the run's log."""
    provisioner = f'provisioner "local-exec" {{\n{hcl_attributes({"command": command})}}}\n'
    hook = f'hook "who" {{\n{hcl_attributes({"when": "after_plan", "command": command})}}}\n'
    main = f'resource "terraform_data" "one" {{\n{provisioner}}}\n'
    daemon.workspace("app", {"main.tf": main}, hook, environment=environment)
    daemon.start()
    return daemon.apply("app").log()


def aws_identity(moto, has_alias):
    role = "arn:aws:iam::123456789012:role/"
    return {name: value for name, value in moto.env.items() if "ACCESS_KEY" not in name} | {
        "TFC_AWS_PROVIDER_AUTH": "true",
        "TFC_AWS_PLAN_ROLE_ARN": role + "reader",
        "TFC_AWS_APPLY_ROLE_ARN": role + "writer",
        "TFC_AWS_PROVIDER_AUTH_DNS": str(has_alias),
        "TFC_AWS_RUN_ROLE_ARN_DNS": role + "dns",
    }


@pytest.mark.usefixtures("each_isolation")
@pytest.mark.parametrize("has_alias", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_the_aws_cli_has_the_role_of_each_stage(daemon, moto, has_alias):
    daemon.env["PATH"] += f":{TOOLS}/awscli/bin"

    log = in_hook_and_provisioner(daemon, "aws sts get-caller-identity", aws_identity(moto, has_alias))

    assert log.index("assumed-role/reader/run-") < log.index("assumed-role/writer/run-")
    assert not (daemon.home / ".aws").exists()


@pytest.fixture
def google_tokens(tmp_path):
    """The variables for a proxy that plays Google's token service. A token names its subject's phase."""
    authority, tls = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("sts.googleapis.com").configure_cert(tls)
    authority.cert_pem.write_to_path(tmp_path / "google.pem")

    class Handler(BaseHTTPRequestHandler):
        def do_CONNECT(self):
            self.send_response(200)
            self.end_headers()
            with tls.wrap_socket(self.connection, server_side=True) as tunnel:
                Handler(tunnel, self.client_address, self.server)

        def do_POST(self):
            form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
            jwt = (form.get("subject_token") or form["token"])[0]
            answer = {"active": True, "username": "pool"}
            if "subject_token" in form:
                phase = json.loads(base64.urlsafe_b64decode(jwt.split(".")[1] + "=="))["terraform_run_phase"]
                answer = {"access_token": f"for-the-{phase}", "token_type": "Bearer", "expires_in": 3600}
            body = json.dumps(answer).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        host = f"127.0.0.1:{server.server_port}"
        yield dict.fromkeys(("GCE_METADATA_HOST", "GCE_METADATA_ROOT", "GCE_METADATA_IP"), host) | {
            "HTTPS_PROXY": f"http://{host}",
            "CLOUDSDK_CORE_CUSTOM_CA_CERTS_FILE": tmp_path / "google.pem",
            "CLOUDSDK_CORE_CHECK_GCE_METADATA": "false",
            "CLOUDSDK_COMPONENT_MANAGER_DISABLE_UPDATE_CHECK": "true",
        }
        server.shutdown()


@pytest.mark.slow
def test_gcloud_has_the_identity_of_each_stage(daemon, google_tokens):
    daemon.env["PATH"] = f"{TOOLS}/google-cloud-sdk/bin:{daemon.env['PATH']}"
    daemon.env["CLOUDSDK_AUTH_ACCESS_TOKEN"] = "of-the-machine"
    daemon.server["pass_env"] = ["CLOUDSDK_*"]
    provider = "projects/1/locations/global/workloadIdentityPools/a/providers/b"
    identity = {"TFC_GCP_PROVIDER_AUTH": "true", "TFC_GCP_WORKLOAD_PROVIDER_NAME": provider}

    log = in_hook_and_provisioner(daemon, "gcloud auth print-access-token", google_tokens | identity)

    assert log.index("for-the-plan") < log.index("for-the-apply")


@pytest.mark.parametrize("series", ["terraform-1.5", "opentofu-1.9"])
def test_an_older_azure_backend_with_several_accounts_names_the_version(daemon, series):
    backend = dict.fromkeys(("resource_group_name", "storage_account_name", "container_name", "key"), "state")
    files = {"main.tf": f'terraform {{\nbackend "azurerm" {{\n{hcl_attributes(backend)}}}\n}}\n'}
    environment = dict.fromkeys(("ARM_TENANT_ID", "ARM_SUBSCRIPTION_ID"), "acme") | {
        "TFC_AZURE_PROVIDER_AUTH": "true",
        "TFC_AZURE_RUN_CLIENT_ID": "main",
        "TFC_AZURE_PROVIDER_AUTH_DNS": "true",
        "TFC_AZURE_RUN_CLIENT_ID_DNS": "dns",
        # Nothing listens here, so a backend that has its client fails as it signs in.
        "HTTPS_PROXY": f"http://127.0.0.1:{unused_port()}",
    }
    settings = {"terraform": engine_of_series(series), "environment": environment}
    daemon.workspace("app", files, **settings)
    daemon.start()

    error = daemon.run("app").expect("Plan Errored").show()["error"]

    assert "version 1.11 or later" in error
    assert "pass_env" not in error


@pytest.mark.slow
def test_an_older_s3_backend_with_several_accounts_uses_the_one_without_a_tag(daemon, moto):
    daemon.workspace(
        "app",
        {"main.tf": moto.legacy_backend() + 'resource "terraform_data" "one" {}'},
        terraform=engine_of_series("terraform-1.5"),
        backend_config={"bucket": STATE_BUCKET, "key": "app"},
        environment=aws_identity(moto, has_alias=True),
    )
    daemon.start()

    daemon.apply("app")
