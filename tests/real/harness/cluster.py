"""Several daemons behind a load balancer."""

import signal
from contextlib import ExitStack, closing

from .agent import Machine
from .daemon import Daemon
from .disk import Disk
from .network import Loopback
from .proxy import Proxy
from .util import execute, wait_for

SERVER = """
  listen       = env("LISTEN")
  data_dir     = env("DATA_DIR")
  database_url = env("DATABASE_URL")
  cluster {
    address    = env("ADDRESS")
    agent_pool = "private"
  }
"""


class Node(Daemon):
    """One daemon. Its database and the other daemons reach it through links that can be partitioned."""

    READY = "has joined the cluster"

    def __init__(self, directory, database_url, database_port, network_host):
        super().__init__(directory, network_host)
        self.link, self.database_link = Proxy(self.endpoint), Proxy(database_port)
        self.address = f"127.0.0.1:{self.link.port}"
        self.env |= {
            "LISTEN": self.host,
            "DATA_DIR": str(self.data_dir),
            "DATABASE_URL": database_url.replace(f":{database_port}/", f":{self.database_link.port}/"),
            "ADDRESS": self.address,
        }

    def admin(self, *arguments, **options):
        """Runs a command on the installed config file."""
        command = ["signalbox", *arguments, "--config", self.config]
        return execute(*self.prefix, *command, env=self.env | {"SIGNALBOX_TOKEN": self.token}, **options)

    def start(self):
        self.serve()

    def has_exited(self):
        return self._process.poll() is not None

    def signal(self, number):
        self._process.send_signal(number)

    def pause(self):
        self.signal(signal.SIGSTOP)

    def resume(self):
        self.signal(signal.SIGCONT)

    def close(self):
        self.kill()
        self.link.close()
        self.database_link.close()


class Cluster(Daemon):
    """Is configured like a daemon. Its requests go to each node in turn."""

    def __init__(self, directory, postgres, minio, network=None):
        """With a `network.Network`, each daemon and agent has its own host."""
        super().__init__(directory)
        self._new_host = network.host if network else lambda: Loopback
        self._stack = ExitStack()
        self.postgres, self.database_url = postgres, postgres.database()
        self.nodes = [
            self._stack.enter_context(
                closing(Node(directory / name, self.database_url, postgres.port, self._new_host()))
            )
            for name in ("first", "second")
        ]
        self.url = f"http://127.0.0.1:{self._balancer().port}"
        self.server = {"isolation": "on", "public_url": self.url}
        self.server_blocks, self.bucket = SERVER, minio.bucket()
        self.machines = [self._machine(directory / name) for name in ("agent-1", "agent-2")]

    def _balancer(self):
        return self._stack.enter_context(closing(Proxy(*(node.endpoint for node in self.nodes))))

    def _machine(self, directory):
        machine = self._stack.enter_context(closing(Machine(directory, self, self._new_host())))
        machine.link = self._balancer()
        machine.env["SIGNALBOX_ADDRESS"] = f"http://127.0.0.1:{machine.link.port}"
        return machine

    def add_disks(self) -> None:
        """Gives each daemon and agent a `disk`. The agents can then apply each other's plans."""
        for owner in self.nodes + self.machines:
            mount_point = self.directory / "agent-data" if owner in self.machines else None
            owner.disk = self._stack.enter_context(closing(Disk(owner, mount_point)))

    def install(self, *nodes):
        """Writes the config file of these nodes, or of all."""
        self._write_config()
        for node in nodes or self.nodes:
            node.config.write_text(self.config.read_text())

    def start(self, agents=1):
        self.install()
        for node in self.nodes:
            node.serve()
        self.leader()
        for machine in self.machines[:agents]:
            machine.start(machine.home.parent.name)

    def sql(self, statement):
        return self.postgres.sql(statement, self.database_url)

    def leader(self, other_than=None):
        """Waits for a leader that serves requests."""

        def find():
            address = self.sql("SELECT address FROM cluster")
            found = [node for node in self.nodes if node.address == address and node is not other_than]
            return found and "is ready" in found[0].log().rsplit(Node.READY)[-1] and found[0]

        return wait_for("a leader", find)

    def follower(self):
        leader = self.leader()
        return next(node for node in self.nodes if node is not leader)

    def fail_over(self, how=signal.SIGTERM):
        """Stops the leader, and starts it again as a follower."""
        leader = self.leader()
        leader.stop(how)
        self.leader(other_than=leader)
        leader.serve()

    def log(self):
        return "".join(f"--- {node.directory.name}\n{node.log()}" for node in self.nodes)

    def close(self):
        self._stack.close()
