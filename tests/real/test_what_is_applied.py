"""With the default settings, what is applied is what was meant, and a green pull request was planned."""

from contextlib import closing

import pytest

from harness.forges import start_forge
from harness.git import local_repository
from harness.util import execute, wait_for, write_files
from harness.workflow import await_status, connect, monorepo, nth_run, root, run_of, watch

SIZED = 'variable "size" { default = "small" }\nresource "terraform_data" "a" { input = var.size }\n'


def test_a_second_repository_of_the_same_name_gets_its_own_data(daemon, tmp_path):
    directories = []
    for project in ("shop", "blog"):
        infra = write_files(tmp_path / project / "infra", {"main.tf": SIZED})
        execute("signalbox", "init", cwd=infra, env=daemon.env)
        lines = (infra / "signalbox.hcl").read_text().splitlines()
        [line] = [line for line in lines if line.strip().startswith("data_dir")]
        directories.append(line.split("=")[1].strip())
    assert directories[0] != directories[1]


def test_commands_in_the_first_repository_still_go_to_its_daemon(daemon, tmp_path):
    daemon.start()
    for project, port in (("shop", 1), ("blog", 2)):
        write_files(tmp_path / project, {"net/main.tf": SIZED})
        execute("signalbox", "init", "--listen", f"127.0.0.1:{port}", cwd=tmp_path / project, env=daemon.env)

    def status(directory, **expected):
        return execute("signalbox", "status", cwd=tmp_path / directory, env=daemon.env, **expected).stderr

    assert "127.0.0.1:1" in status("shop/net", status=None)
    assert "127.0.0.1:2" in status("blog", status=None)
    assert "127.0.0.1:2" in status(".", status=None)
    daemon.cli("login", daemon.url)
    status("shop/net")


@pytest.fixture
def forge(daemon, tmp_path):
    with closing(start_forge("github", tmp_path / "forge")) as forge:
        yield forge


def start(daemon, forge, files, **settings):
    forge.clone.push(files)
    connect(daemon, forge.connection | {"poll_interval": "1s"})
    watch(daemon, "app", forge.url, **settings)
    daemon.start()
    daemon.apply("app")


def test_a_workspace_with_its_own_paths_keeps_the_defaults_of_vcs(daemon, forge):
    daemon.extra_config += "workspace_defaults {\nvcs {\npush = true\npull_requests {}\n}\n}\n"
    start(daemon, forge, monorepo("app"), vcs='push = true\npaths = ["shared/**"]')
    _, sha = forge.open("delete", {"envs/app/main.tf": "# nothing\n"})
    await_status(forge, sha, "success", "signalbox/app")
    assert run_of(daemon, "app", sha).plan_json()["resource_changes"][0]["change"]["actions"] == ["delete"]


def test_a_workspaces_own_block_turns_on_the_plans_that_the_defaults_turn_off(daemon, forge):
    daemon.extra_config += "workspace_defaults {\nvcs {\npush = true\npull_requests { plan = false }\n}\n}\n"
    start(daemon, forge, monorepo("app"))
    _, sha = forge.open("edit", {"envs/app/main.tf": root("large")})
    await_status(forge, sha, "success", "signalbox/app")


@pytest.mark.parametrize("given", ["file", "setting", "module", "set", "api", "provider"])
def test_an_edit_of_a_file_that_a_variable_names_is_planned(daemon, forge, given):
    reads = 'variable "users_file" {}\nresource "terraform_data" "a" { input = file(var.users_file) }\n'
    path, settings = "../../shared/users.txt", {}
    files = {"shared/users.txt": "ada", "envs/app/main.tf": reads}
    if given == "provider":
        files["envs/app/main.tf"] = (
            'variable "users_file" {}\ndata "local_file" "a" { filename = var.users_file }\n'
        )
        files["envs/app/main.tf"] += 'output "users" { value = data.local_file.a.content }\n'
    if given in ("setting", "provider"):
        settings = {"variables": {"users_file": path}}
    elif given == "set":
        files["envs/app/main.tf"] = reads.replace("(var.users_file)", '("${path.module}/${var.users_file}")')
        daemon.extra_config += (
            f'variable_set "all" {{\nglobal = true\nvariables = {{ users_file = "{path}" }}\n}}\n'
        )
    elif given == "api":
        files["envs/app/main.tf"] = reads.replace("{}", '{ default = "main.tf" }')
    else:
        files["envs/app/terraform.tfvars"] = f'users_file = "{path}"\n'
    if given == "module":
        call = 'module "users" {\nsource = "../../modules/users"\nusers_file = var.users_file\n}\n'
        files |= {"modules/users/main.tf": reads, "envs/app/main.tf": 'variable "users_file" {}\n' + call}
    start(daemon, forge, files, **settings)
    if given == "api":
        daemon.cli("variable-set", "create", "all", "--global")
        daemon.cli("variable", "set", "users_file", path, "--variable-set", "all")

    _, other = forge.open(
        "unrelated", {"other/main.tf" if given in ("set", "api") else "shared/notes.txt": ""}
    )
    await_status(forge, other, "success", description="No workspace is affected")
    number, sha = forge.open("users", {"shared/users.txt": "ada bob"})
    await_status(forge, sha, "success", "signalbox/app")
    run_of(daemon, "app", forge.merge(number, "merge")).expect("Needs Confirmation")


def test_line_endings_that_git_converts_start_a_run(daemon, forge):
    main = 'resource "terraform_data" "a" { input = file("run.sh") }\n'
    start(daemon, forge, {"envs/app/main.tf": main, "envs/app/run.sh": "one\ntwo\n"})
    number, sha = forge.open("endings", {".gitattributes": "*.sh text eol=crlf\n"})
    await_status(forge, sha, "success", "signalbox/app")
    assert run_of(daemon, "app", sha).plan_json()["resource_changes"][0]["change"]["actions"] == ["update"]
    run_of(daemon, "app", forge.merge(number, "merge")).expect("Needs Confirmation")


def test_a_pull_request_that_is_merged_in_mid_plan_is_not_called_unaffected(daemon, forge, scratch):
    wait = f"grep -q large main.tf || exit 0; cd {scratch}; touch planning; "
    wait += "until test -e go; do sleep 0.05; done"
    hook = f'hook "slow" {{\nwhen = "before_plan"\ncommand = "{wait}"\n}}\n'
    start(daemon, forge, {"envs/app/main.tf": SIZED}, blocks=hook)
    number, sha = forge.open("slow", {"envs/app/main.tf": SIZED.replace("small", "large")})
    wait_for("the plan", (scratch / "planning").exists)
    # Git shows a merge before the forge reports it.
    forge.clone.git("push", forge.clone.url, f"{sha}:refs/heads/main")
    await_status(forge, sha, "success", description="The target branch already has these changes")
    (scratch / "go").touch()
    nth_run(daemon, "app", 3).expect("Needs Confirmation")
    forge.merge(number, "merge")
    daemon.cli("vcs", "sync")
    assert "No workspace is affected" not in str([forge.statuses(sha), forge.comments(number)])


def test_a_mistyped_variable_fails(daemon):
    daemon.workspace("app", {"main.tf": SIZED})
    daemon.start()
    result = daemon.cli("run", "start", "app", "--var", "sise=large", "--auto-apply", "--follow", status=1)
    assert "sise" in result.stdout + result.stderr
    assert daemon.run("app", "--var", "sise=large").expect("Plan Errored").show()["error"].endswith("block")
    assert daemon.json("state", "history", "app")["states"] == []


def test_a_revert_replaces_the_bad_plan(daemon, tmp_path):
    clone = local_repository(tmp_path)
    clone.push(monorepo("app"))
    watch(daemon, "app", clone.url, vcs="push = true")
    daemon.start()
    daemon.apply("app")
    bad = clone.push({"envs/app/main.tf": root("bad")})
    daemon.cli("vcs", "sync")
    waiting = run_of(daemon, "app", bad).expect("Needs Confirmation")
    revert = clone.push({"envs/app/main.tf": root("small")})
    daemon.cli("vcs", "sync")
    waiting.ends("Discarded")
    run_of(daemon, "app", revert).expect("No Changes")


def test_a_source_without_a_vcs_block_is_checked_before_an_apply(daemon, tmp_path):
    clone = local_repository(tmp_path)
    clone.push({"main.tf": SIZED})
    daemon.workspace("app", blocks=f'source "git" {{ url = "{clone.url}" }}\n')
    daemon.start()
    daemon.apply("app")
    clone.push({"main.tf": SIZED.replace("small", "bad")})
    waiting = daemon.run("app").expect("Needs Confirmation")
    clone.push({"main.tf": SIZED})
    daemon.cli("run", "confirm", waiting.id, "--yes", "--follow", status=None)
    assert waiting.status() != "applied"
    assert "bad" not in daemon.cli("state", "pull", "app").stdout


def test_latest_is_not_applied_unseen_and_an_undo_is_undone_only_by_its_id(daemon):
    source = daemon.workspace("app", {"main.tf": SIZED})
    daemon.start()
    daemon.apply("app")
    (source / "main.tf").write_text(SIZED.replace("small", "bad"))
    daemon.cli("run", "start", "*", "--follow", status=4)
    run = nth_run(daemon, "app", 2)
    change = daemon.latest()
    assert change in daemon.cli("change", "confirm", "latest", "--yes", status=1).stderr
    assert run.id in daemon.cli("run", "confirm", "latest", "--yes", status=1).stderr
    daemon.cli("change", "confirm", change, "--yes", "--follow")

    daemon.cli("change", "undo", "latest", "--follow", status=4)
    undo = daemon.latest()
    daemon.cli("change", "confirm", undo, "--include", "app", "--yes", "--follow")
    assert undo in daemon.cli("change", "undo", "latest", status=1).stderr
    assert "itself an undo" in daemon.cli("run", "undo", "app", status=1).stderr
    daemon.cli("change", "undo", undo)


def test_yes_does_not_confirm_a_reverted_plan_by_its_workspace(daemon, tmp_path):
    def push(size):
        commit = clone.push({"envs/app/main.tf": root(size)})
        daemon.cli("vcs", "sync")
        return run_of(daemon, "app", commit)

    clone = local_repository(tmp_path)
    clone.push(monorepo("app"))
    watch(daemon, "app", clone.url, vcs="push = true\nsupersede = false")
    daemon.start()
    daemon.apply("app")
    bad = push("bad").expect("Needs Confirmation")
    push("small")
    assert "has been replaced" in daemon.cli("run", "confirm", "app", "--yes", status=1).stderr
    bad.expect("Needs Confirmation").confirm().ends("Applied")


def test_latest_is_the_same_change_in_every_command(daemon):
    for name in ("prod", "dev"):
        daemon.workspace(name, {"main.tf": SIZED})
    daemon.start()
    daemon.cli("run", "start", "prod*")
    production = nth_run(daemon, "prod", 1).expect("Needs Confirmation")
    waiting = daemon.latest()
    daemon.cli("run", "start", "dev*", "--auto-apply")
    nth_run(daemon, "dev", 1).ends("Applied")

    assert waiting in daemon.cli("change", "confirm", "latest", "--yes", status=1).stderr
    production.expect("Needs Confirmation")
