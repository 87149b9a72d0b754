"""Agents of a daemon."""

import hashlib
import shutil
import subprocess

from .network import Loopback
from .tools import Account
from .util import TIMEOUT_SECONDS

TOKEN = "token-of-the-pool"


class Machine(Account):
    """Adds the pool `private`, and runs one agent at a time.

    Each starts with an empty disk, as another machine would.
    """

    def __init__(self, directory, daemon, network_host=Loopback):
        super().__init__(directory / "home")
        self.data_dir = directory / "data"
        self.env |= {"SIGNALBOX_ADDRESS": daemon.url, "SIGNALBOX_AGENT_TOKEN": TOKEN}
        self.network_host, self.process = network_host, None
        self.prefix = [*network_host.prefix]
        self._server = daemon.server
        digest = hashlib.sha256(TOKEN.encode()).hexdigest()
        pool = f'agent_pool "private" {{ token_sha256 = "{digest}" }}\n'
        if pool not in daemon.extra_config:
            daemon.extra_config += pool

    def replace(self, name, *options):
        if self.process:
            self.process.terminate()
            assert self.process.wait(TIMEOUT_SECONDS) == 0
            shutil.rmtree(self.data_dir)
        self.start(name, *options)

    def start(self, name, *options):
        """Starts an agent on the disk as it is."""
        command = ["signalbox", "agent", "--name", name, "--data-dir", self.data_dir, *options]
        command += [f"--writable-path={path}" for path in self._server.get("writable_paths", [])]
        self.process = subprocess.Popen([*self.prefix, *command], env=self.env, stdin=subprocess.DEVNULL)

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()
