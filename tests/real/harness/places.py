"""The kinds of machine on which a run executes."""

from pathlib import Path

from .agent import Machine
from .daemon import Daemon

_NO_NAMESPACES = 'echo 0 >/proc/sys/user/max_user_namespaces; exec "$@"'
# Starts a program that cannot create namespaces, as in a container.
WITHOUT_MOUNTS = [
    *("unshare", "--map-current-user", "--keep-caps", "sh", "-ec", _NO_NAMESPACES, "sh"),
    *("setpriv", "--inh-caps=-all", "--ambient-caps=-all"),
]


class Place:
    """Executes runs on the daemon, or on an agent of the same machine and user."""

    def __init__(self, daemon: Daemon, directory: Path, *, on_agent: bool, has_mounts: bool) -> None:
        self.daemon = daemon
        self.has_mounts = has_mounts
        self.agent = Machine(directory, daemon) if on_agent else None
        self.account = self.agent or daemon
        self.settings = {"agent_pool": "private"} if on_agent else {}
        self.options: list[str] = []
        if not has_mounts:
            self.account.prefix += WITHOUT_MOUNTS

    def start(self, *pass_env: str) -> None:
        self.options = [f"--pass-env={name}" for name in pass_env]
        if pass_env and not self.agent:
            self.daemon.server["pass_env"] = list(pass_env)
        self.daemon.start()
        if self.agent:
            self.agent.start("first", *self.options)

    def replace(self) -> None:
        """Kills the daemon, or swaps the agent for one with an empty disk."""
        if self.agent:
            self.agent.replace("second", *self.options)
        else:
            self.daemon.kill()
            self.daemon.serve()

    def close(self) -> None:
        if self.agent:
            self.agent.close()
