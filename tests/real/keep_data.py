"""Uses Signalbox as a team would, and packs its data for the upgrade tests. See tests/kept/README.md."""

import argparse
import gzip
import io
import json
import shutil
import sys
import tarfile
import tempfile
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

from harness.daemon import FINAL, Daemon, Run
from harness.gitea import Gitea, Repository
from harness.kept import document, log
from harness.people import api_team, call, user_block
from harness.servers import Postgres
from harness.tools import TOOLS
from harness.util import execute, wait_for, write_files
from harness.workflow import await_status, connect, nth_run, run_of, runs

# The tests' forge listens on any port, so the daemon reaches it as its proxy.
FORGE = "http://forge.test"
NAMES = (
    *("app", "downstream", "waiting", "paused", "overridden", "pushed", "approved", "frozen"),
    *("undone", "repaired", "rolled-back", "hotfixed", "stopped", "failed", "emptied"),
)
SIZES = ("big", "little")
SECRET = "password-of-the-workspace"
POLICIES = {
    "policies.hcl": 'policy "never" {\nquery = "data.rules.never"\nenforcement_level = "soft-mandatory"\n}\n',
    "policy.rego": 'package rules\nimport rego.v1\nnever contains "nothing is good enough" if true\n',
}
# The members of API documents that state stored facts. Others are derived, and may change with a release.
FACTS = {
    *("data", "attributes", "relationships", "signalbox", "id", "name", "created-at", "description"),
    *("status", "status-timestamps", "planned-at", "applied-at", "discarded-at", "message", "source"),
    *("is-destroy", "plan-only", "has-changes", "variables", "workspace", "commit", "sha"),
    *("pull-request", "number", "title", "serial", "run", "key", "value", "sensitive", "category"),
    *("body", "reason", "result", "soft-failed", "resource-additions", "resource-changes"),
    *("resource-destructions", "cursor", "time", "actor", "action", "target", "freezes"),
    *("working-directory", "var-files", "terraform-workspace"),
}


def root(size: str, more: str = "") -> str:
    return (
        f'variable "size" {{ default = "{size}" }}\n'
        'variable "password" {\n  default   = ""\n  sensitive = true\n}\n'
        'resource "terraform_data" "server" { input = var.size }\n'
        'output "size" { value = terraform_data.server.output }\n'
        'output "password" {\n  value     = var.password\n  sensitive = true\n}\n' + more
    )


def facts(answer: Any) -> Any:
    if isinstance(answer, dict):
        return {key: facts(value) for key, value in answer.items() if key in FACTS and value is not None}
    return [facts(one) for one in answer] if isinstance(answer, list) else answer


class Story:
    """Each workspace is named after the situation that it is left in."""

    def __init__(self, daemon: Daemon, repository: Repository) -> None:
        self.daemon = daemon
        self.repository = repository
        self.runs: dict[str, str] = {}
        self.tokens: dict[str, str] = {}
        self.proposal = ""
        self.lists = ["v2/organizations/acme/workspaces?page[size]=100", "v2/organizations/acme/teams"]

    def tell(self) -> None:
        files = {f"{name}/main.tf": root("small") for name in NAMES} | {"live/web/main.tf": root("")}
        self.repository.clone.push(files | {f"live/web/{size}.tfvars": f'size = "{size}"' for size in SIZES})
        self.configure("ada", "bob", "sam")
        self.daemon.start()
        self.daemon.cli("vcs", "sync")
        for name in NAMES:
            if name not in ("overridden", "approved", "downstream", "pushed"):
                self.daemon.apply(name)
        self.triggered(1)
        self.history()
        self.overrides()
        self.pause()
        self.api_workspace()
        self.people()
        self.waiting()
        self.pull_request()
        self.discovery()
        self.approval()
        self.freeze()
        self.undo()
        self.repair()
        self.trouble()

    def configure(self, *users: str) -> None:
        daemon = self.daemon
        daemon.token = "token-of-owner"
        daemon.extra_config = "".join(user_block(user, f"token-of-{user}") for user in users)
        daemon.extra_config += f'team "ops" {{ members = {json.dumps(users)} }}\n'
        write_files(daemon.directory / "policies", POLICIES)
        daemon.extra_config += 'policy_set "rules" {\npath = "./policies"\nworkspaces = ["overridden"]\n}\n'
        connect(daemon, {"kind": "gitea", "url": FORGE, "token": self.repository.gitea.token})
        daemon.extra_config += 'approval "reviews" {\nworkspaces = ["approved"]\nteams = ["ops"]\n}\n'
        settings: dict[str, dict[str, object]] = {
            "waiting": {"sensitive_variables": {"password": SECRET}},
            "downstream": {"run_triggers": ["app"]},
            "paused": {"auto_apply": True},
            "emptied": {"auto_apply": True},
            "pushed": {"auto_apply": True},
            "undone": {"auto_apply": True},
        }
        source = f'source "git" {{\nurl = "{FORGE}/acme/infra.git"\nref = "main"\n}}\n'
        blocks = source + "vcs {\npush = true\npull_requests {}\n}\n"
        for name in NAMES:
            own = settings.get(name, {})
            # It ends with the story, because a check would be due whenever the data is opened.
            drift = "drift_detection {}\n" * (name == "app" and not self.tokens)
            daemon.workspace(
                name, blocks=blocks + drift, working_directory=name, access={"ops": "write"}, **own
            )
        daemon.workspace("found", blocks=source, discover=["live/**"], access={"ops": "write"})

    def push(self, name: str, text: str) -> Run:
        commit = self.repository.clone.reset().push({f"{name}/main.tf": text}, message=f"Change {name}")
        self.daemon.cli("vcs", "sync")
        return run_of(self.daemon, name, commit)

    def start_as(self, user: str, name: str, *options: str) -> Run:
        started = self.daemon.cli("--json", "run", "start", name, *options, token=f"token-of-{user}")
        return Run(self.daemon, json.loads(started.stdout)["id"])

    def triggered(self, number: int) -> None:
        run = nth_run(self.daemon, "downstream", number)
        (run.expect("Needs Confirmation").confirm() if number == 1 else run).ends("Applied", "No Changes")
        self.runs["trigger"] = run.id

    def history(self) -> None:
        push = self.push("app", root("medium")).expect("Needs Confirmation")
        self.runs["push"] = push.confirm().ends("Applied").id
        self.triggered(2)
        first = self.push("pushed", root("medium"))
        wait_for("the plan", lambda: first.status() in ("planned", "applied"))
        self.daemon.cli("run", "confirm", first.id, "--yes", status=None)
        first.ends("Applied")
        options = ("--plan-only", "--var", "size=huge", "--var", "password=password-of-a-run")
        self.start_as("sam", "app", *options, "-m", "Try «huge»").ends("Planned and Finished")
        self.start_as("sam", "app").ends("No Changes")
        self.daemon.cli("drift", "check", "app")
        wait_for("the check", lambda: all(run["status"] in FINAL for run in runs(self.daemon, "app")))

    def overrides(self) -> None:
        run = self.daemon.run("overridden").expect("Policy Override")
        [check] = self.daemon.api(f"runs/{run.id}/policy-checks")["data"]
        self.daemon.api(f"policy-checks/{check['id']}/actions/override", {"comment": "A test only"})
        self.runs["overridden"] = run.expect("Policy Checked").confirm().ends("Applied").id
        self.daemon.cli("freeze", "start", "app", "--reason", "Incident 41")
        run = self.push("app", root("large")).expect("Needs Confirmation")
        run.act("override", "frozen", "--reason", "Fixes incident 41", "--yes").ends("Applied")
        self.runs["thawed"] = run.id
        self.triggered(3)
        self.daemon.cli("freeze", "end")

    def pause(self) -> None:
        workspace = self.daemon.api("organizations/acme/workspaces/paused")["data"]["id"]
        body = {
            "type": "runs",
            "attributes": {"auto-apply": False, "variables": [{"key": "size", "value": '"huge"'}]},
            "relationships": {"workspace": {"data": {"type": "workspaces", "id": workspace}}},
        }
        run = Run(self.daemon, self.daemon.api("runs", {"data": body})["data"]["id"])
        self.runs["paused"] = run.expect("Needs Confirmation").act("discard").ends("Discarded").id

    def api_workspace(self) -> None:
        """`locked` has variables and a copy of another workspace's state."""
        body = {"data": {"type": "workspaces", "attributes": {"name": "locked", "description": "By API"}}}
        path = f"workspaces/{self.daemon.api('organizations/acme/workspaces', body)['data']['id']}"
        for key, is_sensitive in (("size", False), ("password", True)):
            variable = {"key": key, "value": f"a-{key}", "category": "terraform", "sensitive": is_sensitive}
            self.daemon.api(f"{path}/vars", {"data": {"type": "vars", "attributes": variable}})
        state = self.daemon.directory / "app.tfstate"
        state.write_text(self.daemon.cli("state", "pull", "app").stdout)
        self.daemon.cli("state", "push", "locked", state)
        self.daemon.api(f"{path}/actions/lock", {"reason": "Maintenance"})
        self.lists.append(f"v2/{path}/vars")

    def people(self) -> None:
        """Removes `sam`, who has started runs and made a token."""
        for user in ("ada", "sam"):
            account = call(self.daemon, f"token-of-{user}", "account/details")["id"]
            self.tokens[user] = self.token(f"token-of-{user}", f"users/{account}")
        self.tokens["team"] = self.token(self.daemon.token, api_team(self.daemon, "pipelines"))
        self.configure("ada", "bob")
        self.daemon.restart()

    def token(self, maker: str, holder: str) -> str:
        """By default, a token would expire long before its archive."""
        body = {"type": "authentication-tokens", "attributes": {"expired-at": "2127-01-01T00:00:00Z"}}
        return str(call(self.daemon, maker, f"{holder}/authentication-tokens", body)["attributes"]["token"])

    def waiting(self) -> None:
        self.runs["waiting"] = self.push("waiting", root("large")).expect("Needs Confirmation").id

    def pull_request(self) -> None:
        head = self.repository.clone.reset().push({"app/main.tf": root("tiny")}, "shrink")
        self.repository.open("shrink", "Shrink the server")
        self.proposal = head
        wait_for(
            "the pull request", lambda: self.daemon.cli("vcs", "sync") and self.repository.statuses(head)
        )

    def discovery(self) -> None:
        for size in SIZES:
            self.daemon.run(f"found-web-{size}").expect("Needs Confirmation").confirm().ends("Applied")

    def approval(self) -> None:
        """The author of a direct push is unknown, so the plan needs a second approval."""
        run = self.push("approved", root("large")).expect("Needs Confirmation")
        self.daemon.cli("run", "confirm", run.id, "--yes", token="token-of-ada")
        self.runs["approved"] = run.waits_for("needs-approval").id

    def freeze(self) -> None:
        self.daemon.cli("freeze", "start", "frozen", "--reason", "Incident 42")
        run = self.push("frozen", root("large")).expect("Needs Confirmation")
        self.runs["frozen"] = run.confirm().waits_for("frozen").id
        self.lists.append("signalbox/v1/freezes")

    def undo(self) -> None:
        bad = self.push("undone", root("broken")).ends("Applied")
        self.daemon.cli("run", "undo", bad.id)
        undo = nth_run(self.daemon, "undone", 3).expect("Needs Confirmation")
        self.runs["undo"] = undo.confirm().ends("Applied").id

    def repair(self) -> None:
        self.daemon.cli("state", "mv", "repaired", "terraform_data.server", "terraform_data.host", "--yes")
        self.runs["repair"] = nth_run(self.daemon, "repaired", 2).ends("Applied").id

    def trouble(self) -> None:
        self.push("rolled-back", root("large")).expect("Needs Confirmation").confirm().ends("Applied")
        versions = "state-versions?filter[organization][name]=acme&filter[workspace][name]=rolled-back"
        self.daemon.cli("state", "rollback", "rolled-back", self.daemon.api(versions)["data"][-1]["id"])
        self.runs["hotfix"] = self.daemon.apply("hotfixed", "--var", "size=huge").id
        stopped = self.push("stopped", root("large")).expect("Needs Confirmation")
        self.daemon.cli("change", "discard", "latest", "--yes")
        self.runs["stopped"] = stopped.ends("Discarded").id
        failing = 'resource "terraform_data" "job" {\nprovisioner "local-exec" { command = "false" }\n}\n'
        failed = self.push("failed", root("small", failing)).expect("Needs Confirmation")
        self.runs["failed"] = failed.confirm().ends("Apply Errored").id
        self.runs["emptied"] = self.push("emptied", "# Nothing\n").waits_for("destroys-everything").id

    def settle(self) -> None:
        """Waits until the pull request is planned and reported, and only the intended runs are unfinished."""
        waiting = {self.runs.get(name) for name in ("waiting", "approved", "frozen", "emptied")}
        self.daemon.cli("vcs", "sync")
        await_status(self.repository, self.proposal, "success")
        self.runs["pull-request"] = run_of(self.daemon, "app", self.proposal).id
        for name in NAMES:
            wait_for(
                f"the runs of {name}",
                lambda name=name: all(
                    run["status"] in FINAL or run["id"] in waiting for run in runs(self.daemon, name)
                ),
            )

    def answers(self) -> dict[str, Any]:
        """What this release says about its own data."""
        daemon = self.daemon
        paths = [*self.lists, "signalbox/v1/audit-log"]
        logs = {}
        states = {}
        for workspace in daemon.api("organizations/acme/workspaces?page[size]=100")["data"]:
            name = workspace["attributes"]["name"]
            paths.append(f"v2/state-versions?filter[organization][name]=acme&filter[workspace][name]={name}")
            for version in document(daemon, paths[-1])["data"]:
                path = f"v2/state-versions/{version['id']}/download"
                states[path] = document(daemon, path)
            for run in runs(daemon, name):
                paths += [f"v2/runs/{run['id']}{part}" for part in ("", "/comments", "/policy-checks")]
                related = daemon.api(f"runs/{run['id']}")["data"]["relationships"]
                for stage in ["plan"] + ["apply"] * (run["status"] == "applied"):
                    paths.append("v2/{type}/{id}".format(**related[stage]["data"]))
                    logs[paths[-1]] = log(daemon, paths[-1])
        documents = {path: facts(document(daemon, path)) for path in paths} | states
        return {"runs": self.runs, "tokens": self.tokens, "documents": documents, "logs": logs}


def pack(directory: Path) -> bytes:
    def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        is_needless = entry.name.endswith(("/reserve", "-shm", ".sock", ".sample"))
        return None if is_needless else entry.replace(uid=0, gid=0, uname="", gname="", deep=False)

    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        archive.add(directory, ".", filter=anonymous)
    return gzip.compress(buffer.getvalue(), mtime=0)


def keep(uses_postgres: bool, work: Path, stack: ExitStack) -> Path:
    gitea = stack.enter_context(closing(Gitea(work / "gitea")))
    repository = Repository(gitea, "infra", work / "clone")
    gitea.api("repos/acme/infra", {"private": False}, "PATCH")
    daemon = Daemon(work / "daemon")
    stack.callback(daemon.kill)
    stack.callback(lambda: print(daemon.log()[-4000:], file=sys.stderr))
    daemon.server["max_requests_per_second"] = 1_000_000
    daemon.terraformrc("")
    daemon.env |= {"http_proxy": gitea.url, "no_proxy": "127.0.0.1"}
    if uses_postgres:
        postgres = stack.enter_context(closing(Postgres(work / "postgres", fsync="off")))
        daemon.server["database_url"] = postgres.database()
    else:
        # Only the version that made a plan can apply it, and `cargo test` uses the machine's own.
        daemon.env["PATH"] = ":".join(one for one in daemon.env["PATH"].split(":") if str(TOOLS) not in one)
    story = Story(daemon, repository)
    story.tell()
    story.settle()

    config = daemon.config_text()
    files = {
        "answers.json": json.dumps(story.answers(), indent=1, ensure_ascii=False),
        "team.hcl": config[config.index("organization =") :].replace(gitea.token, "token-of-the-forge"),
        "paths": f"{daemon.directory}\n{shutil.which('terraform', path=daemon.env['PATH'])}\n",
        "pulls.json": json.dumps(repository.api("pulls")),
    }
    kept = write_files(work / "kept", files)
    if not uses_postgres:
        daemon.admin("backup", kept / "backup.tar.gz")
    daemon.stop()
    if uses_postgres:
        dump = ("--no-owner", "--file", kept / "dump.sql", daemon.server["database_url"])
        execute(Postgres.BIN / "pg_dump", *dump)
    execute("git", "clone", "--quiet", "--mirror", repository.url, kept / "forge/acme/infra.git")
    for name in ("data", "policies"):
        shutil.move(daemon.directory / name, kept)
    return kept


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--postgres", action="store_true", help="keep a dump instead of SQLite and a backup")
    options = parser.parse_args()
    if sys.stdout.isatty():
        parser.error("standard output is a terminal. Redirect it to a file.")
    with ExitStack() as stack:
        kept = keep(options.postgres, Path(tempfile.mkdtemp(dir=Path.home())), stack)
        sys.stdout.buffer.write(pack(kept))


if __name__ == "__main__":
    main()
