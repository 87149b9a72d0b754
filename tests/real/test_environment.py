"""What a run sees: variables, credentials and its path."""

import json
import socket

import pytest

from harness.daemon import Run
from harness.util import execute, write_files


def shell(command):
    provisioner = f'provisioner "local-exec" {{ command = {json.dumps(command)} }}'
    return f'resource "terraform_data" "shell" {{\n{provisioner}\n}}\n'


def repository(directory, files):
    """Commits the files on the branch `trunk` with the tag `v1`, and returns the commit."""
    write_files(directory, files)
    git = ["git", "-C", directory, "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for command in ("init -b trunk", "add .", "commit -m initial", "tag v1"):
        execute(*git, *command.split())
    return execute(*git, "rev-parse", "HEAD").stdout.strip()


def git_workspace(name, url, ref="trunk"):
    return f'workspace "{name}" {{\nsource "git" {{\nurl = "{url}"\nref = "{ref}"\n}}\n}}\n'


def test_run_variables(daemon, tmp_path):
    git = [f"CONFIGURATION_VERSION_GIT_{name}" for name in ("COMMIT_SHA", "BRANCH", "TAG")]
    names = [f"TFC_{name}" for name in ("RUN_ID", "WORKSPACE_NAME", "WORKSPACE_SLUG", "PROJECT_NAME", *git)]
    main = "".join(f'variable "{name}" {{ default = "" }}\n' for name in names)
    main += f'output "all" {{ value = [{", ".join(f"var.{name}" for name in names)}] }}\n'
    commit = repository(tmp_path / "repo", {"main.tf": main})
    refs = {"trunk": ["trunk", ""], "HEAD": ["trunk", ""], "v1": ["", "v1"], commit: ["", ""]}
    daemon.extra_config = "".join(git_workspace(ref, tmp_path / "repo", ref) for ref in refs)
    daemon.start()
    for ref, expected in refs.items():
        run = daemon.apply(ref)
        assert daemon.outputs(ref)["all"] == [
            run.id,
            ref,
            f"acme/{ref}",
            "Default Project",
            commit,
            *expected,
        ]


def test_network_settings_reach_git_and_only_downloads_get_the_ssh_agent(daemon, tmp_path):
    repository(tmp_path / "module", {"main.tf": shell("echo apply: $HTTPS_PROXY agent=$SSH_AUTH_SOCK.")})
    repository(tmp_path / "repo", {"main.tf": f'module "m" {{ source = "git::file://{tmp_path}/module" }}'})
    checks = '[ -S "$SSH_AUTH_SOCK" ] && [ -n "$HTTPS_PROXY" ] && [ "$GIT_SSL_CAINFO" = "$SSL_CERT_FILE" ]'
    write_files(
        tmp_path / "bin",
        {"git": f'#!/bin/sh\ncase "$*" in *fetch*) {checks};; esac && PATH=${{PATH#*:}} exec git "$@"\n'},
    )
    (tmp_path / "bin/git").chmod(0o755)
    daemon.env |= {
        "PATH": f"{tmp_path}/bin:{daemon.env['PATH']}",
        "HTTPS_PROXY": "http://user:proxy-password@127.0.0.1:9",
        "SSL_CERT_FILE": "/etc/ssl/certs/ca-certificates.crt",
        "SSH_AUTH_SOCK": str(tmp_path / "a"),
    }
    daemon.extra_config = git_workspace("app", tmp_path / "repo")
    with socket.socket(socket.AF_UNIX) as agent:
        agent.bind(daemon.env["SSH_AUTH_SOCK"])
        daemon.start()
        assert "apply: http://user:**************@127.0.0.1:9 agent=." in daemon.apply("app").log()


def test_a_run_cannot_read_a_users_token(daemon):
    command = "cat $TF_CLI_CONFIG_FILE ~/.terraformrc ~/.tofurc ~/.terraform.d/*.json; env"
    daemon.workspace("app", {"main.tf": shell(command)})
    daemon.env["TF_TOKEN_alias_example_com"] = daemon.token
    daemon.start()
    login = daemon.cli("login-config").stdout
    tokens = {"other.example.com": {"token": daemon.token}, "registry.example.com": {"token": "for-registry"}}
    stored = json.dumps({"credentials": tokens})
    write_files(
        daemon.home, {".terraformrc": login, ".tofurc": login, ".terraform.d/credentials.tfrc.json": stored}
    )
    log = daemon.apply("app").log()
    assert "registry.example.com" in log
    assert daemon.token not in log


@pytest.mark.parametrize("variable", ["TF_PLUGIN_CACHE_DIR", "SSH_AUTH_SOCK", "HOME"])
def test_a_workspace_variable_does_not_widen_isolation(daemon, variable):
    runs = daemon.data_dir / "runs"
    daemon.workspace("other", {"main.tf": shell("true")})
    daemon.workspace("app", {"main.tf": shell(f"ls {runs}")}, environment={variable: str(runs)})
    daemon.start()
    waiting = daemon.run("other").expect("Needs Confirmation")
    run = daemon.apply("app")
    assert run.id in run.log()
    assert waiting.id not in run.log()


def test_saved_and_speculative_plans_see_the_usual_path(daemon):
    main = """
    resource "null_resource" "path" { triggers = { path = abspath(path.module) } }
    """
    source = daemon.workspace("app", {"main.tf": main})
    daemon.start()
    daemon.apply("app")
    daemon.run("app", "--plan-only").expect("No Changes")

    (source / "more.tf").write_text('resource "terraform_data" "more" { input = path.cwd }')
    holder = daemon.run("app").expect("Needs Confirmation")
    workspace = {"data": {"id": daemon.api("organizations/acme/workspaces/app")["data"]["id"]}}
    body = {"data": {"attributes": {"save-plan": True}, "relationships": {"workspace": workspace}}}
    saved = Run(daemon, daemon.api("runs", body)["data"]["id"]).expect("Planned and Saved")
    assert saved.plan_json()["resource_changes"] == holder.plan_json()["resource_changes"]
    holder.act("discard").expect("Discarded")
    daemon.kill()
    daemon.start()
    saved.confirm().expect("Applied")
    daemon.run("app").expect("No Changes")


def test_home_in_the_data_directory(daemon, tmp_path):
    """As in the container. Runs read the user's git configuration, and still none of the daemon's data."""
    repository(tmp_path / "repo", {"main.tf": shell("cat ~/.aws/config; ls ~")})
    files = {
        ".gitconfig": f'[url "{tmp_path}/"]\ninsteadOf = https://git.invalid/\n',
        ".aws/config": "a-region",
    }
    daemon.env["HOME"] = str(write_files(daemon.data_dir, files))
    daemon.data_dir.chmod(0o700)
    daemon.server["pass_env"] = ["AWS_*"]
    daemon.extra_config = git_workspace("app", "https://git.invalid/repo")
    daemon.start()
    log = daemon.apply("app").log()
    assert "a-region" in log
    assert "signalbox.db" not in log
