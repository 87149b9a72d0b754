"""A real Gitea."""

import base64
import itertools
import json
import os
import subprocess
import urllib.error
import urllib.request

from .git import Clone
from .tools import TOOLS
from .util import TIMEOUT_SECONDS, execute, unused_port, wait_for, write_files

PASSWORD = "password-of-every-test-user"
SETTINGS = """
WORK_PATH = {directory}
[server]
LFS_START_SERVER = true
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
; One iteration, because each request of a test sends a password.
PASSWORD_HASH_ALGO = pbkdf2$1$50
[webhook]
ALLOWED_HOST_LIST = loopback
[cron.update_checker]
ENABLED = false
[queue.webhook_sender]
TYPE = channel
[queue.push_update]
TYPE = channel
"""


class Gitea:
    """`maintainer` owns `acme`. `signalbox` can write to its repositories, and `outsider` can read them."""

    def __init__(self, directory):
        port = unused_port()
        self.url = f"http://127.0.0.1:{port}"
        write_files(directory, {"app.ini": SETTINGS.format(directory=directory, port=port)})
        gitea = (TOOLS / "gitea/bin/gitea", "--config", directory / "app.ini")
        env = {"PATH": os.environ["PATH"], "USER": os.environ["USER"], "HOME": str(directory)}
        execute(*gitea, "migrate", env=env)
        self._database = directory / "data/gitea.db"
        self._command, self._env, self._log = gitea, env, directory / "log"
        for user in ("maintainer", "signalbox", "outsider"):
            self.add_user(user)
        self.serve()
        self.api("orgs", {"username": "acme"})
        scopes = {"name": "reports", "scopes": ["write:repository", "write:issue", "read:user"]}
        self.token = self.api("users/signalbox/tokens", scopes, user="signalbox")["sha1"]

    def add_user(self, user: str) -> None:
        account = (f"--username={user}", f"--password={PASSWORD}", f"--email={user}@example.com")
        create = ("admin", "user", "create", "--must-change-password=false")
        execute(*self._command, *create, *account, env=self._env)

    def serve(self) -> None:
        """Starts the server, also after `close`."""
        with self._log.open("a") as log:
            self._process = subprocess.Popen((*self._command, "web"), env=self._env, stdout=log, stderr=log)
        wait_for("Gitea to start", self._is_ready)

    def _is_ready(self):
        assert self._process.poll() is None, "Gitea exited"
        try:
            return self.api("version")
        except OSError:
            return False

    def close(self):
        self._process.kill()
        self._process.wait()

    def api(self, path, body=None, method=None, user="maintainer"):
        login = base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}/api/v1/{path}", data, headers, method=method)
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            return json.loads(response.read() or "null")

    def sqlite(self, statement: str) -> None:
        """Changes a setting that the API lacks."""
        execute(TOOLS / "sqlite/bin/sqlite3", "-cmd", ".timeout 10000", self._database, statement)

    def clone_url(self, repository, user):
        return f"{self.url.replace('//', f'//{user}:{PASSWORD}@')}/{repository}.git"


class Repository:
    """A private repository of `acme`."""

    def __init__(self, gitea, name, directory):
        self.gitea = gitea
        self.name = name
        self.url = f"{gitea.url}/acme/{name}.git"
        gitea.api("orgs/acme/repos", {"name": name, "private": True, "default_branch": "main"})
        self.api("collaborators/signalbox", {"permission": "write"}, "PUT")
        self.api("collaborators/outsider", {"permission": "read"}, "PUT")
        self.clone = Clone(directory, gitea.clone_url(f"acme/{name}", "maintainer"))

    def api(self, path, *arguments, **options):
        return self.gitea.api(f"repos/acme/{self.name}/{path}", *arguments, **options)

    def invite(self, user: str, directory) -> Clone:
        """Lets a user write to the repository, and returns their clone."""
        self.api(f"collaborators/{user}", {"permission": "write"}, "PUT")
        return Clone(directory, self.gitea.clone_url(f"acme/{self.name}", user), user=user)

    def send_webhooks(
        self, url: str, secret: str, events: tuple[str, ...] = ("push", "pull_request")
    ) -> None:
        config = {"url": url, "content_type": "json", "secret": secret}
        self.api("hooks", {"type": "gitea", "active": True, "events": events, "config": config})

    def protect(self) -> None:
        """Requires the `signalbox` status for every merge into main, and refuses direct pushes."""
        checks = {"enable_status_check": True, "status_check_contexts": ["signalbox"]}
        self.api("branch_protections", {"rule_name": "main", "block_admin_merge_override": True} | checks)

    def open(self, head, title="Change the configuration", user="maintainer", base="main"):
        """Opens a pull request, and returns its number. Gitea learns about a pushed branch asynchronously."""
        body = {"head": head, "base": base, "title": title}
        return wait_for("the branch", lambda: self._unless((404,), "pulls", body, user=user) or None)[
            "number"
        ]

    def merge(self, number, style="merge", user="maintainer"):
        """Returns the resulting commit. Gitea refuses a merge while it checks for conflicts."""
        wait_for("the merge", lambda: self.try_merge(number, style, user))
        return self.api(f"pulls/{number}")["merge_commit_sha"]

    def try_merge(self, number, style="merge", user="maintainer"):
        body = {"Do": style, "delete_branch_after_merge": True}
        return self._unless((405,), f"pulls/{number}/merge", body, user=user) is not False

    def _unless(self, statuses, *arguments, **options):
        try:
            return self.api(*arguments, **options)
        except urllib.error.HTTPError as error:
            if error.code not in statuses:
                raise
            return False

    def statuses(self, sha):
        """The latest state and description of each context."""
        statuses = self.api(f"commits/{sha}/status")["statuses"] or []
        return {status["context"]: (status["status"], status["description"]) for status in statuses}

    def status_history(self, sha: str) -> list[dict]:
        """Every status that was ever posted on the commit."""
        pages = (self.api(f"commits/{sha}/statuses?limit=50&page={page}") for page in itertools.count(1))
        return [status for page in itertools.takewhile(bool, pages) for status in page]

    def comments(self, number):
        return [comment["body"] for comment in self.api(f"issues/{number}/comments")]
