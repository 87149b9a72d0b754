"""Hosts in network namespaces of their own, joined by a bridge.

All addresses are in 127.0.0.0/8, so that unencrypted HTTP is accepted. A host has only its own address:
127.0.0.1 leads over the bridge to the test and its servers.
"""

import os
import subprocess
import sys
from pathlib import Path

from .util import execute, wait_for

INSIDE = "SIGNALBOX_TEST_OWNS_NETWORK"
GATEWAY = "127.1.0.1"
ROUTE_LOOPBACK = "echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet"


def owns_network():
    return INSIDE in os.environ


def repeat_in_own_network(request, directory):
    """Runs the current test in another process, which may configure its network."""
    namespaces = ["unshare", "--map-current-user", "--keep-caps", "--net"]
    pytest = [sys.executable, "-m", "pytest", "-s", f"--basetemp={directory}", request.node.nodeid]
    subprocess.run(namespaces + pytest, env=os.environ | {INSIDE: "1"}, check=True)


class Network:
    """Create it before any server, in a process that `owns_network`."""

    def __init__(self):
        assert owns_network(), "this would reconfigure the network of the host"
        self._hosts = []
        script = f"""
        ip link set lo up
        ip address del 127.0.0.1/8 dev lo
        ip address add 127.0.0.1/16 dev lo
        {ROUTE_LOOPBACK}
        ip link add name switch address 02:00:00:00:00:01 type bridge
        ip address add {GATEWAY}/24 dev switch scope global
        ip link set switch up
        """
        execute("sh", "-ec", script)

    def host(self):
        self._hosts.append(Host(len(self._hosts) + 2))
        return self._hosts[-1]

    def close(self):
        for host in self._hosts:
            host.close()


class Loopback:
    """The host of the test itself."""

    ip, prefix = "127.0.0.1", ()


class Host:
    def __init__(self, number):
        self.ip, self._port = f"127.1.0.{number}", f"port{number}"
        self._holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        namespace = Path(f"/proc/{self._holder.pid}/ns/net")
        wait_for("a network namespace", lambda: namespace.readlink() != Path("/proc/self/ns/net").readlink())
        enter = ["nsenter", f"--net={namespace}"]
        # Put this before a command to run it on the host, without capabilities.
        self.prefix = [*enter, "setpriv", "--inh-caps=-all", "--ambient-caps=-all"]
        execute(
            "sh", "-ec", f"ip link add name {self._port} type veth peer name eth0 netns {self._holder.pid}"
        )
        script = f"""
        ip link set lo up
        ip address del 127.0.0.1/8 dev lo
        {ROUTE_LOOPBACK}
        ip address add {self.ip}/24 dev eth0 scope global
        ip link set eth0 up
        ip route add 127.0.0.1 via {GATEWAY}
        """
        execute(*enter, "sh", "-ec", script)
        self.heal()

    def partition(self):
        """Drops every packet in both directions, until `heal`."""
        execute("ip", "link", "set", self._port, "nomaster")

    def heal(self):
        execute("ip", "link", "set", self._port, "master", "switch", "up")

    def close(self):
        self._holder.kill()
        self._holder.wait()
