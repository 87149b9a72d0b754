"""Drift detection."""

import json

import pytest

from harness.daemon import Daemon
from harness.pages import page
from harness.util import wait_for, write_files

RARELY = 'drift_detection { cron = "0 0 29 2 *" }\n'
MAIN = """
variable "level" {}
resource "aws_ssm_parameter" "level" {
  name           = "level"
  type           = "String"
  insecure_value = var.level
}
"""


def resource(name: str, body: str = "") -> str:
    return f'resource "terraform_data" "{name}" {{\n{body}\n}}\n'


def check(daemon: Daemon) -> dict:
    process = daemon.cli("--json", "drift", "check", "app", status=None)
    result = json.loads(process.stdout)
    assert process.returncode == (0 if result["status"] == "clean" else 1), process.stderr
    return result


def await_result(daemon: Daemon, status: str) -> dict:
    return wait_for(
        status, lambda: (shown := daemon.json("drift", "show", "app"))["status"] == status and shown
    )


def proposed(result: dict) -> list[str]:
    return [change["address"] for change in result["findings"]["proposed_changes"]]


@pytest.mark.parametrize("how", ["failed", pytest.param("targeted", marks=pytest.mark.slow)])
def test_partial_apply(daemon, how):
    source = daemon.workspace("app", {"main.tf": resource("old")}, blocks=RARELY)
    daemon.start()
    daemon.apply("app")
    assert check(daemon)["status"] == "clean"
    failing = resource(
        "bad", 'depends_on = [terraform_data.new]\nprovisioner "local-exec" { command = "false" }'
    )
    write_files(source, {"new.tf": resource("new") + failing})
    if how == "failed":
        run = daemon.run("app", "--auto-apply").expect("Apply Errored")
    else:
        run = daemon.apply("app", "--target=terraform_data.new")
    for result in (await_result(daemon, "unknown"), check(daemon)):
        assert (result["findings"], result["run"]) == (None, None)
        assert run.id in result["error"]
    write_files(source, {"new.tf": resource("new")})
    daemon.run("app", "--auto-apply").finished()
    await_result(daemon, "clean")


@pytest.mark.slow
def test_targeted_repair(daemon, scratch):
    main = resource("pair", f'count = 2\ninput = fileexists("{scratch}/changed")')
    source = daemon.workspace("app", {"main.tf": main}, blocks=RARELY)
    daemon.start()
    daemon.apply("app")
    (scratch / "changed").touch()
    daemon.apply("app", "--target=terraform_data.pair[0]")
    write_files(source, {"unapplied.tf": resource("unapplied")})
    daemon.run("app", "--target=terraform_data.pair[0]").expect("No Changes")
    assert proposed(check(daemon)) == ["terraform_data.pair[1]"]


@pytest.mark.slow
@pytest.mark.parametrize("change", [{"working_directory": "other"}, {"terraform_workspace": "other"}])
def test_unapplied_settings(daemon, change):
    files = {"main.tf": resource("old", "input = terraform.workspace"), "other/main.tf": resource("new")}
    source = daemon.workspace("app", files, blocks=RARELY)
    daemon.start()
    daemon.apply("app")
    daemon.workspace("app", source, blocks=RARELY, **change)
    daemon.restart()
    result = check(daemon)
    assert result["status"] == "unknown", result
    assert "since the last apply" in result["error"]


def test_exact_variables(daemon):
    variables = {
        "third": "default = 1/3",
        "nested": 'default = { "a b" = [-2/3, 12345678901234567890123, "$${x}\\n", null] }',
        "secret": "default = 1/7\nsensitive = true",
        "given": "type = number",
        "from_environment": "type = list(number)",
        "from_file": "",
    }
    main = "".join(
        f'variable "{name}" {{\n{body}\n}}\n' + resource(name, f"input = var.{name}")
        for name, body in variables.items()
    )
    files = {"main.tf": main, "terraform.tfvars": "from_file = 1/9\n"}
    daemon.workspace("app", files, blocks=RARELY, environment={"TF_VAR_from_environment": "[1/3]"})
    daemon.start()
    daemon.apply("app", "--var", "given=0.12345678901234567890123")
    result = check(daemon)
    assert result["status"] == "clean", result
    assert "142857" not in str(daemon.api(f"runs/{result['run']}"))


def test_ignored_modules_and_instances(daemon, scratch):
    body = f'count = 2\ninput = fileexists("{scratch}/changed")'
    call = 'module "child" {\nsource = "./child"\nfor_each = toset(["a.b"])\n}\n'
    files = {
        "main.tf": resource("web", body) + resource("web2", body) + call,
        "child/main.tf": resource("inner", body),
    }
    ignore = json.dumps(["module.child", "terraform_data.web", "terraform_data.web2[0]"])
    daemon.workspace("app", files, blocks=f"drift_detection {{ ignore = {ignore} }}\n")
    daemon.start()
    daemon.apply("app")
    (scratch / "changed").touch()
    assert proposed(check(daemon)) == ["terraform_data.web2[1]"]


def test_waiting_check_is_not_clean(daemon):
    source = daemon.workspace("app", {"main.tf": resource("old")}, blocks=RARELY)
    daemon.start()
    daemon.apply("app")
    assert check(daemon)["status"] == "clean"
    actions = f"workspaces/{daemon.api('organizations/acme/workspaces/app')['data']['id']}/actions"
    daemon.api(f"{actions}/lock", {})
    daemon.api(f"{actions}/assess", {})
    assert "locked" in await_result(daemon, "unknown")["error"]
    assert daemon.json("workspace", "show", "app")["drift"]["status"] == "unknown"
    daemon.api(f"{actions}/unlock", {})
    await_result(daemon, "clean")

    write_files(source, {"new.tf": resource("new")})
    run = daemon.run("app").expect("Needs Confirmation")
    daemon.api(f"{actions}/assess", {})
    assert run.id in await_result(daemon, "unknown")["error"]
    run.act("discard")
    await_result(daemon, "clean")


@pytest.mark.slow
def test_a_change_behind_terraforms_back_is_reported_once_and_clears_after_repair(daemon, moto, receiver):
    url, received = receiver
    files = {"main.tf": MAIN, "provider.tf": moto.provider()}
    source = daemon.workspace("app", files, blocks=RARELY, environment=moto.env)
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

    # A check uses the applied configuration and variables, not the source.
    write_files(source, {"unapplied.tf": 'resource "terraform_data" "unapplied" {}\n'})
    moto.client("ssm").put_parameter(Name="level", Value="debug", Overwrite=True)
    for result in (check(daemon), check(daemon)):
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


@pytest.mark.slow
def test_the_page_shows_a_changed_tag_once_and_corrects_it(daemon, moto):
    for name in ("shop-dev", "shop-prod"):
        queue = f'resource "aws_sns_topic" "orders" {{\nname = "{name}"\ntags = {{ Team = "payments" }}\n}}\n'
        daemon.workspace(name, {"main.tf": moto.provider() + queue}, blocks=RARELY, environment=moto.env)
    daemon.start()
    sns = moto.client("sns")
    for name in ("shop-dev", "shop-prod"):
        daemon.apply(name)
    topics = [topic["TopicArn"] for topic in sns.list_topics()["Topics"]]
    for topic in topics:
        sns.tag_resource(ResourceArn=topic, Tags=[{"Key": "Team", "Value": "by-hand"}])
    daemon.cli("drift", "check", "shop-*", status=1)

    shown = page(daemon, "drift")

    assert "Drift in 2 of 2 workspaces." in shown
    outside, corrections = shown.split('id="changed"')[1].split('id="corrections"')
    assert outside.count("aws_sns_topic.orders: tags") == 1
    assert "by-hand" in corrections
    assert corrections.count("In 2 workspaces") == 1
    daemon.cli("run", "start", "drifted", "--auto-apply", "--follow")
    tags = [sns.list_tags_for_resource(ResourceArn=topic)["Tags"] for topic in topics]
    assert tags == [[{"Key": "Team", "Value": "payments"}]] * 2
