"""A Signalbox daemon, driven through its command line and API."""

import hashlib
import json
import signal
import subprocess
import urllib.request

from .network import Loopback
from .tools import TOOLS, Account
from .util import TIMEOUT_SECONDS, execute, hcl_attributes, unused_port, wait_for, write_files

AWAITING_USER = {"Needs Confirmation", "Policy Override", "Policy Checked", "Planned and Saved"}
FINAL = {"applied", "planned_and_finished", "errored", "discarded", "canceled", "force_canceled"}
VERDICTS = "providers/engines"


class Daemon(Account):
    """Declare workspaces and settings, then call `start`. Changes take effect on `reload` or `restart`."""

    READY = "is ready"
    RELOADED = "reloaded the config file"

    def __init__(self, directory, network_host=Loopback):
        """`network_host` is a `network.Host` to run on."""
        super().__init__(directory / "home")
        self.directory = directory
        self.data_dir = directory / "data"
        self.config = directory / "signalbox.hcl"
        self.log_file = directory / "daemon.log"
        self.network_host = network_host
        self.prefix = [*network_host.prefix]
        self.endpoint = (network_host.ip, unused_port())
        self.host = "{}:{}".format(*self.endpoint)
        self.url = f"http://{self.host}"
        self.token = "token-of-the-test-owner"
        self.server = {"listen": self.host, "data_dir": self.data_dir, "isolation": "on"}
        # The verdicts of engines' self-tests, by file name. The daemon gets them once it is ready.
        self.verdicts: dict[str, str] = {}
        self.bucket = None
        self.server_blocks = ""
        self.extra_config = ""
        self.owners = ["owner"]
        self._users = {}
        self._workspaces = {}
        self._process = None

    def workspace(self, name, source=None, blocks="", **settings):
        """Declares or replaces a workspace, and returns its source directory.

        `source` is a directory, a dict of files to write, or None for a CLI-driven workspace.
        `blocks` is further HCL.
        """
        if isinstance(source, dict):
            source = write_files(self.directory / "sources" / name, source)
        block = f'  source "directory" {{ path = "{source}" }}\n' if source else ""
        self._workspaces[name] = f'workspace "{name}" {{\n{block}{blocks}{hcl_attributes(settings)}}}\n'
        return source

    def remove_workspace(self, name):
        del self._workspaces[name]

    def user(self, name: str, **settings) -> None:
        """Declares a user, whose token is its name."""
        settings["token_sha256"] = hashlib.sha256(name.encode()).hexdigest()
        self._users[name] = f'user "{name}" {{\n{hcl_attributes(settings)}}}\n'

    def start(self):
        """Writes the config file and starts the daemon."""
        self._write_config()
        self.serve()

    def admin(self, *arguments, **options):
        """Writes the config file, and runs a command that takes `--config`."""
        self._write_config()
        env = self.env | {"SIGNALBOX_TOKEN": self.token}
        return execute("signalbox", *arguments, "--config", self.config, env=env, **options)

    def _write_config(self):
        self.config.write_text(self.config_text())

    def config_text(self) -> str:
        bucket = f"bucket {{\n{hcl_attributes(self.bucket)}}}\n" if self.bucket else ""
        return (
            f"server {{\n{hcl_attributes(self.server)}{bucket}{self.server_blocks}}}\n"
            'organization = "acme"\n'
            f'user "owner" {{ token_sha256 = "{hashlib.sha256(self.token.encode()).hexdigest()}" }}\n'
            f"{''.join(self._users.values())}"
            f'team "owners" {{ members = {json.dumps(self.owners)} }}\n'
            f"{''.join(self._workspaces.values())}{self.extra_config}\n"
        )

    def launch(self, **options):
        """Starts the daemon on the existing config file. `options` go to Popen."""
        with self.log_file.open("a") as log:
            command = [*self.prefix, "signalbox", "serve", "--config", self.config]
            self._process = subprocess.Popen(
                command, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options
            )

    def serve(self, **options):
        """Launches the daemon, and waits until it is ready."""
        starts = self.log().count(self.READY)
        self.launch(**options)

        def is_ready():
            assert self._process.poll() is None, f"the daemon exited:\n{self.log()}"
            return self.log().count(self.READY) > starts

        wait_for("the daemon to start", is_ready)
        known = self.final_verdicts()
        for name, text in self.verdicts.items():
            if name not in known and self.data_dir.exists():
                write_files(self.data_dir / VERDICTS, {name: text})

    def final_verdicts(self) -> dict[str, str]:
        """The results of self-tests that the daemon would never repeat."""
        files = (self.data_dir / VERDICTS).glob("[0-9a-f]" * 64)
        stored = {file.name: file.read_text() for file in files}
        return {name: text for name, text in stored.items() if json.loads(text)["stands_for"] is None}

    @property
    def pid(self):
        return self._process.pid

    def stop(self, how=signal.SIGTERM):
        if self._process:
            self._process.send_signal(how)
            self._process.wait(TIMEOUT_SECONDS)

    def exit_status(self):
        """Waits for the daemon to exit by itself."""
        return self._process.wait(TIMEOUT_SECONDS)

    def kill(self):
        self.stop(signal.SIGKILL)

    def restart(self):
        self.stop()
        self.start()

    def preview(self) -> str:
        """What `config diff` prints for the declarations that have not taken effect."""
        candidate = self.config.with_name("candidate.hcl")
        candidate.write_text(self.config_text())
        return self.cli("config", "diff", candidate, stderr=subprocess.STDOUT).stdout

    def reload(self) -> None:
        """Replaces the config file, and waits until the daemon has read it."""
        reloads = self.log().count(self.RELOADED)
        candidate = self.config.with_name("candidate.hcl")
        candidate.write_text(self.config_text())
        candidate.replace(self.config)
        wait_for("the reload", lambda: self.log().count(self.RELOADED) > reloads)

    def log(self):
        return self.log_file.read_text() if self.log_file.exists() else ""

    def cli(self, *arguments, token=None, **options):
        env = self.env | {"SIGNALBOX_ADDRESS": self.url, "SIGNALBOX_TOKEN": token or self.token}
        return execute("signalbox", *arguments, env=env, **options)

    def json(self, *arguments):
        return json.loads(self.cli("--json", *arguments).stdout)

    def api(self, path, body=None, method=None):
        """Calls /api/v2/`path`. Raises HTTPError if the request fails."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/vnd.api+json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}/api/v2/{path}", data, headers, method=method)
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            return json.loads(response.read() or "null")

    def run(self, workspace, *options):
        """Queues a run with the options of `signalbox run start`."""
        return Run(self, self.json("run", "start", workspace, *options)["id"])

    def queue(self, workspace, **variables):
        """Queues a run with auto-apply through the API. Raises HTTPError if that fails."""
        found = self.api(f"organizations/acme/workspaces/{workspace}")["data"]
        relationships = {"workspace": {"data": {"type": "workspaces", "id": found["id"]}}}
        listed = [{"key": key, "value": json.dumps(str(value))} for key, value in variables.items()]
        attributes = {"auto-apply": True, "variables": listed}
        body = {"data": {"type": "runs", "attributes": attributes, "relationships": relationships}}
        return Run(self, self.api("runs", body)["data"]["id"])

    def apply(self, workspace, *options):
        return self.run(workspace, "--auto-apply", *options).expect("Applied")

    def latest(self) -> str:
        """The ID of the newest change."""
        return str(self.json("change", "show", "latest")["id"])

    def outputs(self, workspace):
        return {name: output["value"] for name, output in self.json("output", workspace).items()}

    def sqlite(self, command: str) -> str:
        """Runs SQL, or a command of the SQLite shell, on the daemon's database."""
        shell = (TOOLS / "sqlite/bin/sqlite3", "-cmd", ".timeout 10000", self.data_dir / "signalbox.db")
        return str(execute(*shell, command).stdout)

    def is_locked(self, workspace):
        return self.api(f"organizations/acme/workspaces/{workspace}")["data"]["attributes"]["locked"]


class Run:
    """A run of a daemon. Actions return the run, so calls can be chained."""

    def __init__(self, daemon, run_id):
        self.daemon = daemon
        self.id = run_id

    def show(self):
        return self.daemon.json("run", "show", self.id)

    def log(self):
        return self.daemon.cli("logs", self.id, status=None).stdout

    def status(self):
        """The API's status. This is much cheaper to poll than `show`."""
        return self.attributes()["status"]

    def attributes(self) -> dict:
        return self.daemon.api(f"runs/{self.id}")["data"]["attributes"]

    def codes(self) -> list[str]:
        """The codes of everything that the run waits for."""
        return [reason["code"] for reason in self.attributes()["signalbox"].get("wait-reasons", [])]

    def waits_for(self, code: str) -> "Run":
        """Waits until the run has this code. Fails if it ends instead."""

        def has_code():
            assert self.status() not in FINAL, f"{self.id} ended without {code}:\n{self.text()}"
            return code in self.codes()

        wait_for(f"{self.id} to wait for {code}", has_code)
        return self

    def ends(self, *states: str) -> "Run":
        """Waits for the run to end without a user, and checks that its state is one of these."""
        wait_for(f"{self.id} to end", lambda: self.status() in FINAL)
        assert self.show()["state"] in states, self.text()
        return self

    def text(self) -> str:
        return self.daemon.cli("run", "show", self.id).stdout

    def finished(self) -> dict:
        """Waits for the run to end in any state, and returns `show()`."""
        return wait_for(f"{self.id} to end", lambda: (run := self.settled()) and run["is_final"] and run)

    def expect_held(self) -> "Run":
        """Checks that the plan waits for confirmation, although the run was queued with auto-apply."""
        events = f"runs/{self.id}/run-events"
        return self.wait_until("it was held", lambda: "not auto-applied" in str(self.daemon.api(events)))

    def settled(self):
        """Returns `show()` if the run has finished or awaits a user, and None otherwise."""
        if self.status().endswith(("ing", "_queued")):
            return None
        run = self.show()
        continues = run["auto_apply"] and run["state"] in ("Needs Confirmation", "Policy Checked")
        return run if run["is_final"] or (run["state"] in AWAITING_USER and not continues) else None

    def expect(self, state):
        """Waits for the run to settle, and checks its state."""
        run = wait_for(f"{self.id} to reach {state}", self.settled)
        assert run["state"] == state, f"expected {state}, got {run['state']}: {run['error']}\n{self.log()}"
        return self

    def wait_until(self, description, condition):
        """Waits for something that happens while the run is in progress."""

        def check():
            assert not self.settled(), f"the run stopped before {description}:\n{self.log()}"
            return condition()

        wait_for(description, check)
        return self

    def act(self, action, *options):
        self.daemon.cli("run", action, self.id, *options)
        return self

    def confirm(self):
        return self.act("confirm", "--yes")

    def plan_json(self):
        return self.daemon.api(f"runs/{self.id}/plan/json-output")
