"""Drift detection with the AWS provider."""

import json

import pytest

from harness.util import wait_for, write_files

MAIN = """
variable "level" {}
resource "aws_ssm_parameter" "level" {
  name           = "level"
  type           = "String"
  insecure_value = var.level
}
"""


@pytest.mark.slow
def test_a_change_behind_terraforms_back_is_reported_once_and_clears_after_repair(daemon, moto, receiver):
    url, received = receiver
    files = {"main.tf": MAIN, "provider.tf": moto.provider()}
    source = daemon.workspace(
        "app", files, blocks='drift_detection { cron = "0 0 29 2 *" }\n', environment=moto.env
    )
    daemon.start()
    workspace = daemon.api("organizations/acme/workspaces/app")["data"]["id"]
    triggers = ["assessment:drifted", "assessment:failed"]
    notification = {
        "name": "drift",
        "destination-type": "generic",
        "url": url,
        "enabled": True,
        "triggers": triggers,
    }
    daemon.api(f"workspaces/{workspace}/notification-configurations", {"data": {"attributes": notification}})
    daemon.apply("app", "--var", "level=info")

    def check():
        return json.loads(daemon.cli("--json", "drift", "check", "app", status=1).stdout)

    # A check uses the applied configuration and variables, not the source.
    write_files(source, {"unapplied.tf": 'resource "terraform_data" "unapplied" {}\n'})
    moto.client("ssm").put_parameter(Name="level", Value="debug", Overwrite=True)
    for result in (check(), check()):
        assert result["status"] == "drifted"
        for changes in ("external_changes", "proposed_changes"):
            assert [change["address"] for change in result["findings"][changes]] == [
                "aws_ssm_parameter.level"
            ]
    assert "drifted" in daemon.cli("workspace", "list").stdout
    assessment = daemon.api(f"workspaces/{workspace}/current-assessment-result")["data"]
    assert (assessment["attributes"]["drifted"], assessment["attributes"]["resources-drifted"]) == (True, 1)
    assert daemon.api(f"assessment-results/{assessment['id']}")["data"] == assessment

    daemon.apply("app", "--var", "level=info")
    wait_for("the check after the repair", lambda: daemon.json("drift", "show", "app")["status"] == "clean")
    assert [message["trigger"] for message in received if "trigger" in message] == ["assessment:drifted"]
