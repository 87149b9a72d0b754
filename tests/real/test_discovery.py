"""Workspaces that follow a repository on a real Gitea, without an edit of the config file."""

from contextlib import closing

import pytest

from harness.daemon import Run
from harness.hcp import Reply, Server
from harness.terragrunt import INCLUDE
from harness.util import wait_for
from harness.workflow import await_comment, await_status, connect, run_of, runs


def start(daemon, repository, pull_requests="", push="true", **settings):
    gitea = repository.gitea
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    vcs = f"vcs {{\npush = {push}\npull_requests {{\n{pull_requests}\n}}\n}}\n"
    blocks = f'source "git" {{ url = "{repository.url}" }}\n{vcs}'
    daemon.workspace("prod", blocks=blocks, discover=["live/**"], engine="terraform", **settings)
    daemon.start()
    daemon.cli("vcs", "sync")


def names(daemon):
    listed = (one["attributes"] for one in daemon.api("organizations/acme/workspaces")["data"])
    return sorted(one["name"] for one in listed if not one["signalbox"]["removed-at"])


def resource(marker):
    """A resource that exists as a file."""
    return f"""resource "terraform_data" "file" {{
      input = "{marker}"
      provisioner "local-exec" {{ command = "echo created >> ${{self.input}}" }}
      provisioner "local-exec" {{
        when    = destroy
        command = "rm ${{self.input}}"
      }}
    }}
    """


def propose(repository, branch, files, *command):
    repository.clone.reset()
    if command:
        repository.clone.git(*command)
    return repository.clone.push(files, branch), repository.open(branch)


def await_confirmation(run):
    wait_for("the plan", lambda: run.attributes()["actions"]["is-confirmable"] or run.show()["is_final"])
    assert run.attributes()["actions"]["is-confirmable"], run.log()
    return run


def await_destroy(daemon, workspace):
    [destroy] = wait_for(
        "the destroy run",
        lambda: [run for run in runs(daemon, workspace) if run["is-destroy"] and not run["plan-only"]],
    )
    return await_confirmation(Run(daemon, destroy["id"]))


@pytest.mark.parametrize("kind", ["root", pytest.param("unit", marks=pytest.mark.slow)])
def test_add_move_and_delete_by_pull_request(daemon, repository, scratch, kind):
    state = f'remote_state {{\nbackend = "local"\nconfig = {{ path = "{scratch}/dns.tfstate" }}\n}}\n'
    repository.clone.push({"live/base/main.tf": 'resource "terraform_data" "x" {}', "live/root.hcl": state})
    start(daemon, repository, auto_apply=True)
    config, marker = daemon.config.read_text(), scratch / "dns"
    assert names(daemon) == ["prod-base"]

    files = {"live/dns/main.tf": resource(marker)}
    if kind == "unit":
        files["live/dns/terragrunt.hcl"] = INCLUDE
        files["live/dns/backend.tf"] = 'terraform {\nbackend "local" {}\n}\n'
    broken, number = propose(repository, "add", files | {"live/dns/typo.tf": 'output "x" { value = var.no }'})
    await_status(repository, broken, "failure", "signalbox/prod-dns")
    daemon.kill()
    head = repository.clone.push({"live/dns/typo.tf": ""}, "add")
    daemon.serve()
    await_status(repository, head, "success")
    await_comment(repository.comments, number, "+ create   terraform_data.file")
    assert not marker.exists()
    run = run_of(daemon, "prod-dns", repository.merge(number))
    if kind == "unit":
        run.waits_for("new-external-state").confirm()
    run.ends("Applied")

    head, number = propose(repository, "move", {}, "mv", "live/dns", "live/zones")
    await_status(repository, head, "success")
    run_of(daemon, "prod-dns", head).expect("No Changes")
    daemon.kill()
    merged = repository.merge(number)
    daemon.serve()
    run_of(daemon, "prod-dns", merged).expect("No Changes")
    assert names(daemon) == ["prod-base", "prod-dns"]

    head, number = propose(repository, "delete", {}, "rm", "-r", "live/zones")
    await_status(repository, head, "success")
    comment = await_comment(repository.comments, number, "1 to destroy")
    assert "queues a destroy run that waits for confirmation" in comment
    repository.api("collaborators/signalbox", method="DELETE")
    repository.merge(number)
    daemon.restart()
    wait_for("the outage", lambda: "error:" in daemon.cli("config", "discovery", status=None).stdout)
    assert names(daemon) == ["prod-base", "prod-dns"]

    repository.api("collaborators/signalbox", {"permission": "write"}, "PUT")
    daemon.cli("vcs", "sync")
    wait_for("the removal", lambda: names(daemon) == ["prod-base"])
    run = await_destroy(daemon, "prod-dns")
    daemon.kill()
    daemon.serve()
    assert marker.read_text() == "created\n"
    run.confirm().expect("Applied")
    assert not marker.exists()
    comment = await_comment(repository.comments, number, "Applied")
    assert run.id in comment
    assert "No workspace is affected" not in comment
    assert daemon.config.read_text() == config


def test_a_pull_request_that_restores_a_root_is_planned(daemon, repository, scratch):
    marker = scratch / "dns"
    dns = {"live/dns/main.tf": resource(marker)}
    repository.clone.push({"live/base/main.tf": resource(scratch / "base")} | dns)
    start(daemon, repository)
    await_confirmation(daemon.run("prod-dns")).confirm().expect("Applied")
    _, number = propose(repository, "delete", {}, "rm", "-r", "live/dns")
    repository.merge(number)
    destroy = await_destroy(daemon, "prod-dns")

    other, _ = propose(repository, "other", {"README.md": "other"})
    await_status(repository, other, "success", description="No workspace is affected")
    broken, number = propose(repository, "restore", dns | {"live/dns/b.tf": 'output "x" { value = var.no }'})
    await_status(repository, broken, "failure", "signalbox/prod-dns")
    head = repository.clone.push({"live/dns/b.tf": 'resource "terraform_data" "b" {}'}, "restore")
    await_status(repository, head, "success", "signalbox/prod-dns")
    changes = run_of(daemon, "prod-dns", head).plan_json()["resource_changes"]
    assert {one["name"]: one["change"]["actions"] for one in changes} == {"file": ["no-op"], "b": ["create"]}
    assert names(daemon) == ["prod-base"]
    assert destroy.attributes()["actions"]["is-confirmable"]

    await_confirmation(run_of(daemon, "prod-dns", repository.merge(number))).confirm().expect("Applied")
    assert destroy.attributes()["status"] == "discarded"
    assert marker.read_text() == "created\n"


@pytest.mark.parametrize(
    "setting",
    [{"allow_destroy_plan": False}, pytest.param({"push": "false"}, marks=pytest.mark.slow)],
    ids=str,
)
def test_deleted_root_without_a_destroy_run(daemon, repository, scratch, setting):
    marker = scratch / "dns"
    repository.clone.push(
        {"live/base/main.tf": resource(scratch / "base"), "live/dns/main.tf": resource(marker)}
    )
    start(daemon, repository, **setting)
    await_confirmation(daemon.run("prod-dns")).confirm().expect("Applied")

    head, number = propose(repository, "delete", {}, "rm", "-r", "live/dns")
    comment = await_comment(repository.comments, number, "the merge removes prod-dns")
    assert "leaves its resources in place" in comment
    await_status(repository, head, "success")
    repository.merge(number)
    wait_for("the removal", lambda: names(daemon) == ["prod-base"])
    daemon.cli("vcs", "sync")
    destroys = [run["plan-only"] for run in runs(daemon, "prod-dns") if run["is-destroy"]]
    assert destroys == ([True] if "push" in setting else [])
    assert "cannot queue" not in daemon.log()
    assert marker.exists()


def test_the_comment_masks_the_secrets_of_a_deleted_root(daemon, repository):
    secrets = ["secret-of-the-block", "secret-of-pull-requests"]
    keyed = f'resource "terraform_data" "x" {{ for_each = toset(["{secrets[0]}", "{secrets[1]}"]) }}'
    repository.clone.push({"live/base/main.tf": keyed, "live/dns/main.tf": keyed})
    for_plans = f'sensitive_environment = {{ KEY = "{secrets[1]}" }}'
    start(daemon, repository, for_plans, sensitive_environment={"KEY": secrets[0]})
    await_confirmation(daemon.run("prod-dns")).confirm().expect("Applied")
    _, number = propose(repository, "delete", {}, "rm", "-r", "live/dns")
    await_comment(repository.comments, number, "2 to destroy")
    repository.merge(number)
    comment = await_comment(repository.comments, number, "Waiting for confirmation")
    assert "terraform_data.x" in comment
    assert "secret-of" not in comment


def test_the_repository_chooses_no_commands_and_leaves_nothing_behind(daemon, repository, scratch):
    repository.clone.push({"live/base/main.tf": 'resource "terraform_data" "x" {}'})
    start(daemon, repository)
    atlantis = f"""
version: 3
projects: [{{ dir: live/base }}, {{ dir: live/new, workflow: own }}, {{ dir: elsewhere }}]
workflows:
  own: {{ plan: {{ steps: [run: touch {scratch}/ran, init, plan] }} }}
"""
    files = {f"{directory}/main.tf": resource(scratch / "x") for directory in ("live/new", "elsewhere")}
    head, number = propose(repository, "add", files | {"atlantis.yaml": atlantis})
    await_status(repository, head, "success", "signalbox/prod-new")
    comment = await_comment(repository.comments, number, "1 to add")
    assert "`run` steps" in comment
    assert "this new root module has no workspace" in comment
    repository.api(f"pulls/{number}", {"state": "closed"}, "PATCH")
    wait_for("the workspace to disappear", lambda: names(daemon) == ["prod-base"])
    assert not any(scratch.iterdir())


def test_a_weaker_plan_assumes_roles_with_its_own_credentials(daemon, repository, scratch):
    denied = b"<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>"
    unit = f'remote_state {{\nbackend = "local"\nconfig = {{ path = "{scratch}/state" }}\n}}\n'
    backend = 'terraform {\nbackend "local" {}\n}\n'
    repository.clone.push({"live/app/terragrunt.hcl": unit, "live/app/main.tf": backend})
    with closing(Server(lambda _: Reply(403, denied))) as sts:

        def environment(key):
            values = {
                "AWS_ENDPOINT_URL": sts.url,
                "AWS_EC2_METADATA_DISABLED": "true",
                "AWS_REGION": "eu-west-1",
            }
            return values | {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": "secret"}

        weaker = "".join(f'{name} = "{value}"\n' for name, value in environment("reader").items())
        start(daemon, repository, f"environment = {{\n{weaker}}}", environment=environment("writer"))
        role = 'iam_role = "arn:aws:iam::123456789012:role/admin"\n'
        head, _ = propose(repository, "role", {"live/app/terragrunt.hcl": unit + role})
        run_of(daemon, "prod-app", head).expect("Plan Errored")
        keys = {str(request.headers).split("Credential=")[1].split("/")[0] for request in sts.requests}
        assert keys == {"reader"}


def test_a_workspace_keeps_its_inputs(daemon, repository, scratch):
    backend = (
        f'terraform {{\nbackend "local" {{\npath = "{scratch}/a"\nworkspace_dir = "{scratch}/w"\n}}\n}}\n'
    )
    code = 'variable "size" { default = 0 }\nresource "terraform_data" "x" { input = var.size }\n'
    push = repository.clone.push
    push({"live/app/main.tf": backend + code, "live/app/terraform.tfvars": "size = 1"})
    required = backend.replace('/a"', '/b"') + code.replace("{ default = 0 }", "{}")
    push({"live/db/main.tf": required, "live/vars/db.tfvars": "size = 1"})
    start(daemon, repository, auto_apply=True)
    for name in ("prod-app", "prod-db"):
        await_confirmation(daemon.run(name)).confirm().expect("Applied")

    await_confirmation(run_of(daemon, "prod-app-staging", push({"live/app/staging.tfvars": "size = 1"})))
    run_of(daemon, "prod-app", push({"live/app/staging.tfvars": "size = 2", "live/app/x.tf": ""})).expect(
        "No Changes"
    )

    # An empty plan does not accept the renamed file.
    repository.clone.git("mv", "live/vars", "live/config")
    run_of(daemon, "prod-db", push({})).expect("No Changes")
    run = await_confirmation(run_of(daemon, "prod-db", push({"live/config/db.tfvars": "size = 2"})))
    assert "var_files was" in daemon.cli("run", "show", run.id).stdout
    run.confirm().expect("Applied")

    repository.clone.git("rm", "live/config/db.tfvars")
    run_of(daemon, "prod-db", push({})).expect("Plan Errored")
    run_of(daemon, "prod-db", push({"live/config/db.tfvars": "size = 3"})).expect("Applied")


def test_an_edited_move_without_a_state_location_needs_a_decision(daemon, repository, scratch):
    repository.clone.push({"live/acme/main.tf": resource(scratch / "acme")})
    start(daemon, repository)
    await_confirmation(daemon.run("prod-acme")).confirm().expect("Applied")

    files = {"live/zenith/main.tf": resource(scratch / "zenith")}
    head, number = propose(repository, "swap", files, "mv", "live/acme", "live/zenith")
    comment = await_comment(repository.comments, number, "If it has moved")
    assert "run start prod-acme --destroy" in comment
    await_status(repository, head, "failure")
    repository.merge(number)
    wait_for("the removal", lambda: names(daemon) == [])
    await_confirmation(daemon.run("prod-acme", "--destroy")).confirm().expect("Applied")
    wait_for("the new workspace", lambda: names(daemon) == ["prod-zenith"])
    assert not any(scratch.iterdir())


def test_a_move_to_an_existing_copy_is_planned(daemon, repository, scratch):
    def code(size):
        backend = f'terraform {{\nbackend "local" {{ path = "{scratch}/app.tfstate" }}\n}}\n'
        return backend + f'resource "terraform_data" "x" {{ input = {size} }}\n'

    repository.clone.push({"live/app/main.tf": code(1)})
    start(daemon, repository, auto_apply=True)
    await_confirmation(daemon.run("prod-app")).confirm().expect("Applied")
    repository.clone.push({"live/copy/main.tf": code(2)})
    daemon.cli("vcs", "sync")

    _, number = propose(repository, "delete", {}, "rm", "-r", "live/app")
    await_comment(repository.comments, number, "1 to change")
    await_confirmation(run_of(daemon, "prod-app", repository.merge(number)))


PLAIN = 'resource "terraform_data" "x" {}\n'


def test_a_module_that_loses_its_last_caller_gets_no_workspace(daemon, repository):
    call = 'module "shared" { source = "../shared" }\n'
    repository.clone.push({"live/app/main.tf": PLAIN + call, "live/shared/main.tf": PLAIN})
    start(daemon, repository)
    head, number = propose(repository, "inline", {"live/app/main.tf": PLAIN})
    await_status(repository, head, "success")
    assert names(daemon) == ["prod-app"]

    run_of(daemon, "prod-app", repository.merge(number))
    daemon.restart()
    daemon.cli("vcs", "sync")
    assert names(daemon) == ["prod-app"]
    repository.clone.reset().git("mv", "live/shared", "live/spare")
    repository.clone.push({})
    daemon.cli("vcs", "sync")
    assert names(daemon) == ["prod-app"]
    assert (
        "live/spare: it gets no workspace, because it is a module" in daemon.cli("config", "discovery").stdout
    )


def test_a_proposed_workspace_affects_nothing_outside_its_pull_request(daemon, repository):
    repository.clone.push({"live/app/main.tf": PLAIN})
    start(daemon, repository)
    head, _ = propose(repository, "add", {"live/new/main.tf": PLAIN, "live/Web/main.tf": PLAIN})
    await_status(repository, head, "success")
    assert names(daemon) == ["prod-Web", "prod-app", "prod-new"]

    started = daemon.cli("run", "start", "prod-*", "--plan-only")
    assert "prod-new" not in started.stdout + started.stderr
    assert [len(runs(daemon, name)) for name in ("prod-new", "prod-Web")] == [1, 1]
    assert "pull request" in daemon.cli("run", "start", "prod-n*", status=1).stderr

    # The branch takes a name that differs only in case.
    repository.clone.reset().push({"live/web/main.tf": PLAIN})
    wait_for("the branch's root", lambda: "prod-web" in names(daemon))

    # The block becomes invalid for the proposed root alone.
    setting = 'description = each.key == "new" ? {}["missing"] : "reloaded"\n'
    daemon.config.write_text(daemon.config.read_text().replace('source "git"', setting + 'source "git"'))
    workspace = "organizations/acme/workspaces/prod-app"
    wait_for("the reload", lambda: daemon.api(workspace)["data"]["attributes"]["description"] == "reloaded")


def test_confirm_first_plan_can_be_turned_off_except_after_a_restore(daemon, repository, tmp_path):
    repository.clone.push({"live/app/main.tf": PLAIN})
    start(daemon, repository, auto_apply=True, confirm_first_plan=False)
    daemon.admin("backup", tmp_path / "backup")
    added = repository.clone.push({"live/dns/main.tf": PLAIN})
    run_of(daemon, "prod-dns", added).ends("Applied")

    # The backup knows neither the workspace nor its state.
    daemon.stop()
    daemon.server["data_dir"] = tmp_path / "restored"
    daemon.admin("restore", tmp_path / "backup")
    daemon.start()
    wait_for("the root", lambda: "prod-dns" in names(daemon))
    assert "backup was restored" in await_confirmation(run_of(daemon, "prod-dns", added)).text()
    run_of(daemon, "prod-web", repository.clone.push({"live/web/main.tf": PLAIN})).ends("Applied")


def test_a_pull_request_fails_when_a_block_takes_its_proposed_name(daemon, repository):
    repository.clone.push({"live/app/main.tf": PLAIN})
    start(daemon, repository)
    head, _ = propose(repository, "add", {"live/new/main.tf": PLAIN})
    await_status(repository, head, "success")
    daemon.workspace("prod-new", {"main.tf": PLAIN})
    daemon.reload()
    daemon.apply("prod-new")
    await_status(repository, repository.clone.push({"live/new/more.tf": ""}, "add"), "failure")

    # Nothing of the proposal remains to be destroyed when the name is free again.
    daemon.cli("vcs", "sync")
    daemon.remove_workspace("prod-new")
    daemon.reload()
    daemon.cli("vcs", "sync")
    assert not any(run["is-destroy"] for run in runs(daemon, "prod-new"))


def test_a_deleted_environment_does_not_block_its_neighbour(daemon, repository):
    repository.clone.push({"live/app/main.tf": PLAIN, "live/app/dev.tfvars": "", "live/app/prod.tfvars": ""})
    start(daemon, repository, push="false")
    daemon.run("prod-app-prod").expect("Needs Confirmation").confirm().expect("Applied")
    repository.clone.git("rm", "live/app/prod.tfvars")
    repository.clone.push({})
    wait_for("the removal", lambda: names(daemon) == ["prod-app-dev"])
    daemon.run("prod-app-dev").expect("Needs Confirmation")
