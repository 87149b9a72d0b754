"""Private git modules with a GitHub App's token. Every repository of the stand-in needs a token."""

import io
import tarfile
import urllib.request
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.forge_stubs import TOKEN, GitHub
from harness.util import TIMEOUT_SECONDS, hcl_attributes
from harness.workflow import await_status, connect, deliver, nth_run, run_of, watch

PLANNED = "Planned and Finished"
ISSUED = "ghs_installation_"
# Prints the environment and the files that repository code can see. The log's mask does not know the token.
SHOW_ALL = "env; git config --list; grep -rs -e installation_ . $TMPDIR $HOME/.git-credentials || true"
RESOURCE = f'resource "terraform_data" "a" {{\nprovisioner "local-exec" {{ command = "{SHOW_ALL}" }}\n}}\n'
HOOK = f'hook "show" {{\nwhen = "before_init"\ncommand = "{SHOW_ALL}"\n}}\n'


@pytest.fixture
def github(tmp_path):
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.add_repository("subnet").push({"main.tf": RESOURCE})
        forge.add_repository("secret").push({"main.tf": RESOURCE})
        forge.vpc = forge.add_repository("vpc")
        forge.vpc.push({"main.tf": call(forge, "subnet")})
        forge.clone.push({"envs/prod/main.tf": call(forge, "vpc")})
        yield forge


def call(github, name, query=""):
    return f'module "{name}" {{ source = "git::{github.url}/acme/{name}.git{query}" }}\n'


def start(daemon, github, credentials):
    connect(daemon, github.connection(poll_interval="1h") | credentials)
    daemon.start()
    daemon.cli("vcs", "sync")


def expect_advice(run, advice):
    assert advice in run.expect("Plan Errored").show()["error"], run.log()


def test_only_the_download_gets_the_token(daemon, github, tmp_path):
    # This helper stores whatever git has used successfully.
    (daemon.home / ".gitconfig").write_text("[credential]\nhelper = store\n")
    watch(daemon, "prod", github.clone_url, blocks=HOOK)
    watch(daemon, "remote", github.clone_url, working_directory="envs/prod", agent_pool="private")
    with closing(Machine(tmp_path / "agent", daemon)) as machine:
        start(daemon, github, github.app())
        machine.start("first")
        runs = [daemon.run(name, "--auto-apply") for name in ("prod", "remote")]
        for log in (run.expect("Applied").log() for run in runs):
            assert "for vpc.subnet from the module cache, with the GitHub App's token" in log
            assert "TFC_RUN_ID" in log
            assert ISSUED not in log
    assert [one for one in github.issued if "repositories" not in one] == [
        {"permissions": {"contents": "read"}}
    ]
    assert "Fetching" not in daemon.run("prod", "--plan-only").expect("No Changes").log()


def test_a_pull_request_cannot_choose_repositories(daemon, github):
    def propose(branch, text, **fields):
        number, head = github.open(branch, {"envs/prod/main.tf": text}, **fields)
        deliver(daemon, *github.delivery())
        return number, head

    watch(daemon, "prod", github.clone_url, vcs='pull_requests { untrusted_branches = ["bot"] }')
    start(daemon, github, github.app())
    github.vpc.push({"README.md": "Text\n"}, "next")
    upgrade = call(github, "vpc", "?ref=next")
    await_status(github, propose("upgrade", upgrade)[1], "success")

    _, head = propose("direct", call(github, "secret"))
    expect_advice(run_of(daemon, "prod", head), "that the target branch already calls")

    number, head = propose("bot", upgrade + "\n")
    await_status(github, head, "pending")
    daemon.cli("vcs", "approve", "prod", str(number), "--commit", head)
    expect_advice(run_of(daemon, "prod", head), "Untrusted pull requests do not get")


def test_own_credentials_come_first_without_a_cache_or_a_watch(daemon, github):
    daemon.server["provider_cache"] = False
    source = f'source "git" {{\n{hcl_attributes({"url": github.clone_url})}}}\n'
    daemon.workspace("prod", blocks=source, working_directory="envs/prod")
    start(daemon, github, github.app())
    assert "for vpc, with the GitHub App's token" in daemon.run("prod", "--plan-only").expect(PLANNED).log()
    assert not (daemon.data_dir / "modules").exists()

    github.tokens.add(TOKEN)
    (daemon.home / ".gitconfig").write_text("[credential]\nhelper = store\n")
    (daemon.home / ".git-credentials").write_text(github.url.replace("//", f"//user:{TOKEN}@") + "\n")
    assert "GitHub App" not in daemon.run("prod", "--plan-only").expect(PLANNED).log()


def test_a_personal_token_is_not_offered(daemon, github):
    watch(daemon, "prod", github.clone_url)
    start(daemon, github, {})
    expect_advice(daemon.run("prod"), "only if it is a GitHub App's")


def test_uploads_and_terragrunt_get_no_token(daemon, github):
    github.clone.push(
        {"envs/unit/terragrunt.hcl": f'terraform {{ source = "git::{github.url}/acme/vpc.git" }}\n'}
    )
    watch(daemon, "prod", github.clone_url)
    watch(daemon, "unit", github.clone_url, terragrunt=True)
    start(daemon, github, github.app())
    unit = daemon.run("unit")

    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        archive.add(github.clone.directory / "envs/prod", "envs/prod")
    id = daemon.api("organizations/acme/workspaces/prod")["data"]["id"]
    body = {"data": {"attributes": {"speculative": True}}}
    url = daemon.api(f"workspaces/{id}/configuration-versions", body)["data"]["attributes"]["upload-url"]
    request = urllib.request.Request(url, packed.getvalue(), method="PUT")
    urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS).close()

    expect_advice(nth_run(daemon, "prod", 1), "Uploaded configurations do not get")
    expect_advice(unit, "Terragrunt units do not get")
    assert all("repositories" in one for one in github.issued)
