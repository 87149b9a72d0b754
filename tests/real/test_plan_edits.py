"""`signalbox plan`: docs/guides/plan-your-edits.md."""

import json
import os
import shutil
import signal
import subprocess
import urllib.error
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.aws import STATE_BUCKET
from harness.daemon import Run
from harness.forge_stubs import GitHub
from harness.git import local_repository
from harness.guides import blocks
from harness.terragrunt import repository as units
from harness.util import TIMEOUT_SECONDS, execute, wait_for, write_files
from harness.workflow import MODULE, connect, monorepo, root, run_of, runs, watch

GUIDE = "guides/plan-your-edits.md"
NAMES = ("dev", "prod", "staging")
EDITED = {"modules/app/main.tf": MODULE + 'resource "terraform_data" "cache" {}\n'}


@pytest.fixture
def clone(tmp_path):
    clone = local_repository(tmp_path)
    clone.git("remote", "add", "origin", f"file://{clone.url}")
    return clone


@pytest.fixture
def forge(tmp_path, daemon):
    with closing(GitHub(tmp_path / "forge")) as forge:
        connect(daemon, forge.connection())
        forge.clone.git("remote", "add", "upstream", "git@127.0.0.1:" + forge.clone_url.split("/", 3)[3])
        yield forge


def start(daemon, clone, files, names=NAMES, **settings):
    """The workspaces have neither a `vcs` block nor a forge."""
    clone.push(files)
    source = f'source "git" {{\nurl = "{clone.url}"\nref = "main"\n}}\n' + settings.pop("blocks", "")
    for name in names:
        daemon.workspace(name, blocks=source, working_directory=f"envs/{name}", **settings)
    daemon.start()


def plan(daemon, directory, *arguments, **options):
    """The first and the last event."""
    lines = daemon.cli("plan", "--json", *arguments, cwd=directory, **options).stdout.splitlines()
    return json.loads(lines[0]), json.loads(lines[-1])


def refusal(daemon, directory, *arguments, **options):
    return daemon.cli("plan", *arguments, cwd=directory, status=1, **options).stderr


def outputs(daemon, review):
    planned = Run(daemon, review["runs"][0]["id"]).plan_json()["planned_values"]["outputs"]
    return {name: output["value"] for name, output in planned.items()}


def hook(script, settings=""):
    return f'hook "check" {{\nwhen = "before_plan"\ncommand = "{script}"\n{settings}\n}}\n'


def add_team(daemon, user):
    daemon.user(user)
    daemon.extra_config += f'team "team" {{ members = ["{user}"] }}\n'


def test_guide(daemon, clone):
    add_team(daemon, "ada")
    start(daemon, clone, monorepo(*NAMES), access={"team": "plan"})
    untouched = daemon.cli("plan", "--detailed-exitcode", cwd=clone.directory).stdout
    assert "You have changed no file" in untouched
    write_files(clone.directory, EDITED | {"envs/prod/main.tf": root("large")})

    command, expected = blocks(GUIDE, "console")[0].split("\n", 1)
    output = daemon.cli(*command.split()[2:], token="ada", cwd=clone.directory / "envs/dev").stdout
    print(output)
    for part in expected.split("…\n"):
        assert part in output, output

    write_files(clone.directory, {"modules/app/main.tf": MODULE.replace("input", "inptu")})
    _, review = plan(daemon, clone.directory, "--detailed-exitcode", status=1)
    assert review["errors"] == [json.loads(blocks(GUIDE, "json")[0])]
    shown = daemon.cli("--json", "change", "show", review["id"]).stdout
    assert json.loads(shown)["errors"] == review["errors"]
    text = daemon.cli("plan", "dev", cwd=clone.directory, status=1).stdout
    assert "modules/app/main.tf:2: Unsupported argument" in text


def test_review_equals_that_of_a_pull_request(daemon, forge):
    reader = """
        resource "terraform_data" "file" {
          for_each = fileset(path.module, "files/**")
          input    = file(each.key)
        }
    """
    files = {f"envs/dev/files/{name}": f"{name}\n" for name in ("deleted", "renamed", "script", "kept")}
    clone = forge.clone
    base = clone.push(monorepo(*NAMES) | files | {"envs/dev/files.tf": reader, ".gitattributes": "* text\n"})
    check = hook("test -x files/script -a -L files/link")
    for name in NAMES:
        watch(daemon, name, forge.clone_url, blocks=check if name == "dev" else "")
    daemon.start()
    # The clone is behind.
    clone.push({"envs/dev/files/later": "later\n"})
    daemon.cli("vcs", "sync")
    clone.git("reset", "--hard", base)

    directory = clone.directory / "envs/dev/files"
    clone.commit({"envs/dev/files/committed": "committed\n"})
    clone.git("mv", "envs/dev/files/renamed", 'envs/dev/files/new "näme"')
    (directory / "deleted").unlink()
    (directory / "script").chmod(0o755)
    (directory / "link").symlink_to("kept")
    (directory / "untracked").write_bytes(b"one\r\ntwo\r\n")
    write_files(clone.directory, {"envs/prod/main.tf": root("large")})
    stored = {path: path.read_bytes() for path in (clone.directory / ".git").rglob("*") if path.is_file()}
    queued, review = plan(daemon, directory, "--detailed-exitcode", status=2)
    assert stored == {
        path: path.read_bytes() for path in (clone.directory / ".git").rglob("*") if path.is_file()
    }
    assert [one["workspace"] for one in queued["plans"]] == ["dev", "prod"]
    assert forge.statuses(review["commit"]) == {}

    clone.commit({})
    clone.git("push", forge.clone.url, "HEAD:refs/heads/start")
    with forge.lock:
        number, head = forge.open("edit", {}, "start")
        forge.pulls[number]["base"] = "main"
    daemon.cli("vcs", "sync")
    for name in ("dev", "prod"):
        run_of(daemon, name, head).finished()
    proposed = daemon.json("change", "show", str(number))
    for part in ("edits", "groups", "checks"):
        assert review[part] == proposed[part]
    assert "files/later" in json.dumps(review["edits"])


def test_only_what_git_would_commit_is_sent(daemon, clone, tmp_path):
    listing = 'output "files" { value = fileset(path.module, "**/*.txt") }\n'
    start(daemon, clone, {"envs/dev/main.tf": listing, ".gitignore": "secret.txt\nbig/\n"}, ["dev"])
    linked = tmp_path / "linked"
    clone.git("worktree", "add", "--detach", linked)
    write_files(linked, {"envs/dev/secret.txt": "", "envs/dev/new.txt": "", "big/file": "x" * (9 << 20)})
    assert outputs(daemon, plan(daemon, linked)[1]) == {"files": ["new.txt"]}

    (linked / "big/file").rename(linked / "envs/dev/provider")
    assert "envs/dev/provider (9" in refusal(daemon, linked)
    execute("git", "add", "--all", cwd=linked)
    assert "no file was sent" in refusal(daemon, linked)
    assert len(runs(daemon, "dev")) == 1


def test_what_terraformignore_lists_is_not_sent(daemon, clone):
    listing = 'output "files" { value = fileset(path.module, "**/*.txt") }\n'
    start(daemon, clone, {"envs/dev/main.tf": listing, "envs/dev/notes.md": ""}, ["dev"])
    too_big = "x" * (9 << 20)
    edits = {"envs/dev/notes.md": too_big, "envs/dev/local/key.txt": too_big, "envs/dev/[new].txt": ""}
    write_files(clone.directory, edits | {".terraformignore": ".*\n*.md\nlocal/\n"})
    assert outputs(daemon, plan(daemon, clone.directory)[1]) == {"files": ["[new].txt"]}


def test_what_cannot_work_is_explained(daemon, clone, tmp_path):
    start(daemon, clone, monorepo("dev") | {".gitattributes": "*.zip filter=lfs\n"}, ["dev"])
    here, base = clone.directory, clone.git("rev-parse", "HEAD")
    assert "matches nope" in refusal(daemon, here, "nope", "--detailed-exitcode")
    assert "--upgarde" in refusal(daemon, here, "--upgarde", "--detailed-exitcode")

    write_files(here, {"envs/new/main.tf": root("small")})
    assert "envs/new: this new root module has no workspace" in daemon.cli("plan", cwd=here).stderr
    write_files(here, {"code.zip": "zip"})
    assert "code.zip has changed, and is stored with Git LFS" in refusal(daemon, here)
    clone.git("clean", "-fd")
    clone.git("clone", clone.url, "nested")
    assert "nested is a nested repository" in refusal(daemon, here)
    shutil.rmtree(here / "nested")

    theirs = clone.push({"envs/dev/main.tf": root("theirs")})
    clone.git("reset", "--hard", base)
    clone.commit({"envs/dev/main.tf": root("ours")})
    assert "your edits conflict with the branch main" in refusal(daemon, here)
    execute("git", "-c", "user.name=a", "-c", "user.email=a", "merge", theirs, cwd=here, status=1)
    assert "envs/dev/main.tf has an unresolved conflict" in refusal(daemon, here)
    write_files(here, {"envs/dev/main.tf": root("both")})
    clone.git("add", "--all")
    assert "both" in json.dumps(plan(daemon, here)[1]["edits"])

    clone.git("remote", "set-url", "origin", str(tmp_path / "other.git"))
    assert "no workspace that you can see follows a remote" in refusal(daemon, here)


def test_user_learns_nothing_of_unreadable_workspaces(daemon, clone):
    add_team(daemon, "ada")
    daemon.user("eve")
    clone.push(monorepo("dev", "staging", "hidden"))
    for name, access in (("dev", {"team": "plan"}), ("staging", {"team": "read"}), ("hidden", {})):
        watch(daemon, name, clone.url, vcs="push = true", access=access)
    daemon.start()
    write_files(clone.directory, EDITED)

    result = daemon.cli("plan", token="ada", cwd=clone.directory)
    assert result.stdout.startswith("2 workspaces use the file that you changed: dev, staging\n")
    assert "skipped staging: you need `plan` access" in result.stderr
    assert "hidden" not in result.stdout + result.stderr
    assert runs(daemon, "hidden") == runs(daemon, "staging") == []
    named = refusal(daemon, clone.directory, "hidden", token="ada")
    assert named.replace("hidden", "absent") == refusal(daemon, clone.directory, "absent", token="ada")

    known = refusal(daemon, clone.directory, token="eve")
    clone.git("remote", "set-url", "origin", "/nowhere.git")
    assert known == refusal(daemon, clone.directory, token="eve")


def test_restricted_like_a_pull_request_and_never_applied(daemon, forge):
    forge.clone.push(monorepo("dev"))
    vcs = 'push = true\npull_requests { environment = { TF_VAR_role = "weak" } }'
    strong = hook("test ! -e role.tf", "pull_requests = false")
    watch(daemon, "dev", forge.clone_url, vcs, blocks=strong, environment={"TF_VAR_role": "strong"})
    daemon.start()
    daemon.cli("run", "start", "d*", "--follow", status=4)
    waiting = daemon.json("change", "show", "latest")
    here = write_files(
        forge.clone.directory,
        {"envs/dev/role.tf": 'variable "role" {}\noutput "role" { value = var.role }\n'},
    )
    _, review = plan(daemon, here)
    assert outputs(daemon, review) == {"role": "weak"}
    run = Run(daemon, review["runs"][0]["id"])

    assert daemon.latest() == waiting["id"]
    assert daemon.json("run", "show", "dev")["id"] == waiting["runs"][0]["id"]
    for command in (("confirm", "--yes"), ("replan",), ("undo",)):
        assert daemon.cli("run", command[0], run.id, *command[1:], status=None).returncode != 0
    retry = Run(daemon, daemon.json("run", "retry", run.id)["id"])
    assert outputs(daemon, {"runs": [retry.finished()]}) == {"role": "weak"}
    links = daemon.api(f"runs/{run.id}")["data"]["relationships"]
    links = {name: {"data": links[name]["data"]} for name in ("workspace", "configuration-version")}
    with pytest.raises(urllib.error.HTTPError) as refused:
        daemon.api(
            "runs", {"data": {"type": "runs", "attributes": {"plan-only": False}, "relationships": links}}
        )
    assert "plan" in refused.value.read().decode()
    assert [one["plan-only"] for one in runs(daemon, "dev")] == [False, True, True]


def follow_held_plans(daemon, clone, scratch):
    """Starts the command. One plan waits in its hook for the file `go`, and the others for its slot."""
    script = f"touch {scratch}/held; until test -e {scratch}/go; do sleep 0.1; done"
    daemon.server["max_concurrent_runs"] = 1
    start(daemon, clone, monorepo(*NAMES), blocks=hook(script))
    env = daemon.env | {"SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_TOKEN": daemon.token}
    command = ["signalbox", "plan", "--json"]
    here = write_files(clone.directory, EDITED)
    process = subprocess.Popen(command, cwd=here, env=env, stdout=subprocess.PIPE, text=True)
    queued = json.loads(process.stdout.readline())
    wait_for("the hook", (scratch / "held").exists)
    return process, [Run(daemon, one["run"]) for one in queued["plans"]]


def test_a_clone_that_is_behind_plans_the_workspaces_of_its_own_branch(daemon, clone):
    behind = clone.push(monorepo("dev", "stable"))
    clone.git("push", "origin", "HEAD:refs/heads/release")
    clone.push({"README.md": "Later\n"})
    watch(daemon, "dev", clone.url, vcs="push = false")
    watch(daemon, "stable", clone.url, vcs="push = false", ref="release")
    daemon.start()
    clone.git("checkout", "-B", "main", behind)
    write_files(clone.directory, EDITED)
    assert [one["workspace"] for one in plan(daemon, clone.directory)[0]["plans"]] == ["dev"]
    clone.git("checkout", "--no-track", "-b", "topic")
    assert [one["workspace"] for one in plan(daemon, clone.directory)[0]["plans"]] == ["dev", "stable"]


def test_untracked_files_are_named_and_cannot_be_downloaded(daemon, clone):
    start(daemon, clone, monorepo("dev"), names=("dev",))
    write_files(clone.directory, EDITED | {".env": "PASSWORD=hunter2\n"})
    assert "neither tracks nor ignores: .env" in daemon.cli("plan", cwd=clone.directory).stderr
    download = f"runs/{runs(daemon, 'dev')[0]['id']}/configuration-version/download"
    assert "a user's working tree" in daemon.cli("api", download, status=1).stdout


@pytest.mark.parametrize("interrupt", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupt_cancels_the_plans(daemon, clone, scratch, interrupt):
    process, plans = follow_held_plans(daemon, clone, scratch)
    process.send_signal(interrupt)
    process.communicate(timeout=TIMEOUT_SECONDS)
    assert process.returncode == 130
    assert len([run.ends("Canceled", "Discarded") for run in plans]) == 3


def test_plans_survive_a_crash_that_loses_the_mirror(daemon, clone, scratch):
    process, _ = follow_held_plans(daemon, clone, scratch)
    daemon.kill()
    shutil.rmtree(daemon.data_dir / "mirrors")
    assert int(daemon.sqlite("SELECT count(DISTINCT run) FROM blob_refs")) == 3
    daemon.serve()
    (scratch / "go").touch()
    review = json.loads(process.communicate(timeout=TIMEOUT_SECONDS)[0].splitlines()[-1])
    assert process.returncode == 0, review
    assert [run["counts"]["add"] for run in review["runs"]] == [2, 2, 2]


def test_agent_plans_with_an_s3_backend_and_no_terraform_on_the_client(daemon, clone, moto, tmp_path):
    files = monorepo("dev") | {"envs/dev/backend.tf": moto.backend(bucket=STATE_BUCKET, key="dev")}
    with closing(Machine(tmp_path / "agent", daemon)) as machine:
        start(daemon, clone, files, ["dev"], agent_pool="private", environment=moto.env)
        machine.start("one")
        daemon.apply("dev")
        plan(daemon, clone.directory, "dev", "--detailed-exitcode", status=0)
        programs = write_files(tmp_path / "bin", {})
        for name in ("git", "signalbox"):
            (programs / name).symlink_to(
                shutil.which(name, path=daemon.env["PATH"] + os.pathsep + os.defpath)
            )
        env = {"PATH": str(programs), "SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_TOKEN": daemon.token}
        here = write_files(clone.directory, EDITED)
        result = execute("signalbox", "plan", "--detailed-exitcode", "--logs", cwd=here, env=env, status=2)
    assert "Agent: one" in result.stdout
    assert "1 to add, 0 to change, 0 to destroy" in result.stdout


def test_discovered_terragrunt_units(daemon, clone, scratch):
    files = units("local", {"path": f"{scratch}/KEY"})
    clone.push(files)
    source = f'source "git" {{ url = "{clone.url}" }}\nvcs {{ push = true }}\n'
    daemon.workspace(
        "live", blocks=source, discover=["live/**"], engine="terraform", confirm_first_plan=False
    )
    daemon.start()
    daemon.cli("vcs", "sync")
    daemon.apply("live-dns")

    shutil.rmtree(clone.directory / "live/dns")
    label = files["modules/label/main.tf"].replace('"-"', '"+"')
    new = {"live/new/terragrunt.hcl": files["live/network/terragrunt.hcl"].replace('"a"', '"b"')}
    queued, review = plan(daemon, write_files(clone.directory, {"modules/label/main.tf": label} | new))
    assert "net+prod+a" in json.dumps(review["edits"])
    assert {run["workspace"]: run["counts"]["destroy"] for run in review["runs"]} == {
        "live-dns": 1,
        "live-network": 0,
    }
    assert any("live/new: it becomes a workspace" in note for note in queued["notes"])
    assert sorted(daemon.sqlite("SELECT name FROM workspaces WHERE removed_at IS NULL").split()) == [
        "live-app",
        "live-dns",
        "live-network",
    ]
