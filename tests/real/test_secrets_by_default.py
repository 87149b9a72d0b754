"""With the default settings, a secret reaches only those who may read the state."""

import subprocess
from urllib.error import HTTPError

import pytest

from harness.people import call
from harness.util import execute, wait_for

SERVER = """
    variable "key" {}
    variable "region" {}
    resource "terraform_data" "server" { input = { key = var.key, region = var.region } }
"""


def with_reader(daemon):
    daemon.user("rita")
    daemon.extra_config += 'team "readers" { members = ["rita"] }\n'
    return {"readers": "read"}


def test_a_reader_downloads_nothing_and_is_not_shown_a_files_value(daemon):
    (daemon.directory / "token.txt").write_text("from-a-private-file")
    files = {"main.tf": 'resource "terraform_data" "a" {}', ".env": "KEY=hunter2"}
    blocks = 'environment = { TOKEN = file("token.txt"), PLAIN = "shown" }\n'
    daemon.workspace("app", files, blocks=blocks, access=with_reader(daemon))
    daemon.start()
    run = daemon.apply("app")
    version = daemon.api(f"runs/{run.id}")["data"]["relationships"]["configuration-version"]["data"]["id"]

    assert "terraform_data.a" in daemon.cli("state", "list", "app", token="rita").stdout
    assert daemon.cli("state", "pull", "app", token="rita", status=1).stdout == ""
    with pytest.raises(HTTPError) as refused:
        call(daemon, "rita", f"configuration-versions/{version}/download")
    refused.value.close()
    listed = daemon.cli("variable", "list", "--workspace", "app", token="rita").stdout
    assert "shown" in listed
    assert "TOKEN" in listed
    assert "from-a-private-file" not in listed


def test_a_comparison_of_states_shows_the_region_and_never_the_key(daemon):
    access = with_reader(daemon)
    for region, key in (("eu-west-1", "Zq81xKw0pLm3"), ("us-east-2", "Hd72nBv5tRc9")):
        values = {"variables": {"region": region}, "sensitive_variables": {"key": key}}
        daemon.workspace("app", {"main.tf": SERVER}, access=access, **values)
        daemon.restart()
        daemon.apply("app")

    shown = daemon.cli("state", "diff", "app", token="rita").stdout
    assert "eu-west-1" in shown
    assert "us-east-2" in shown
    shown += daemon.cli("state", "diff", "app", "--show-unmarked", token="rita", status=None).stdout
    assert "Zq81xKw0pLm3" not in shown
    assert "Hd72nBv5tRc9" not in shown


def test_the_outputs_of_an_older_state_keep_a_former_secret(daemon):
    access = with_reader(daemon)
    main = 'variable "key" {}\noutput "url" { value = "db://app:${var.key}@host" }\n'
    main += 'output "zone" { value = "eu" }\n'
    daemon.workspace("app", {"main.tf": main}, access=access, sensitive_variables={"key": "Zq81xKw0pLm3"})
    daemon.start()
    daemon.apply("app")
    [first] = daemon.json("state", "history", "app")["states"]
    for number in (1, 2):
        daemon.workspace("app", {"main.tf": f'output "url" {{ value = {number} }}'}, access=access)
        daemon.restart()
        daemon.apply("app")
    outputs = call(daemon, "rita", f"state-versions/{first['id']}/outputs")
    shown = {one["attributes"]["name"]: one["attributes"]["value"] for one in outputs}
    assert shown == {"url": None, "zone": "eu"}


def test_git_ignores_the_data_directory(daemon):
    daemon.workspace("app", {"main.tf": 'resource "terraform_data" "a" {}'})
    daemon.start()
    daemon.apply("app")
    execute("git", "init", "--quiet", daemon.directory)
    staged = execute("git", "add", "--all", "--dry-run", cwd=daemon.directory).stdout
    assert "signalbox.hcl" in staged
    assert "'data/" not in staged


def test_a_short_secret_is_masked(daemon):
    values = {"variables": {"region": "north"}, "sensitive_variables": {"key": "k9x2q"}}
    daemon.workspace("app", {"main.tf": SERVER}, **values)
    daemon.start()
    run = daemon.apply("app")
    shown = run.log() + run.text()
    assert "north" in shown
    assert "k9x2q" not in shown


def test_a_copy_of_a_generated_password_is_hidden_in_a_followed_log_and_in_outputs(daemon, scratch):
    main = """
        resource "random_password" "db" {
          length  = 24
          special = false
        }
        output "url" { value = "db://app:${nonsensitive(random_password.db.result)}@host" }
    """
    wait = f"touch {scratch}/applied; until test -e {scratch}/go; do sleep 0.05; done"
    hook = f'hook "wait" {{\nwhen = "after_apply"\ncommand = "{wait}"\n}}\n'
    daemon.workspace("app", {"main.tf": main}, blocks=hook)
    daemon.start()
    run = daemon.run("app", "--auto-apply")
    wait_for("the hook", (scratch / "applied").exists)
    live = daemon.cli("logs", run.id, stderr=subprocess.STDOUT).stdout
    (scratch / "go").touch()
    run.expect("Applied")

    password = daemon.cli("output", "app", "url").stdout.split(":")[2].split("@")[0]
    assert len(password) == 24
    assert "random_password.db: Creation complete" in live
    assert password not in live + run.log() + daemon.cli("output", "app").stdout
