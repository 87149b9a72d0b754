"""Compares a run on an agent with a local one, and measures the memory of idle agents."""

import argparse
import json
import resource
import socket
import time
from contextlib import ExitStack, closing
from pathlib import Path
from statistics import median

from harness.agent import TOKEN, Machine
from harness.daemon import Daemon
from harness.util import wait_for

RESOURCES = 'variable "round" {}\nresource "terraform_data" "this" {\ncount = 300\ninput = var.round\n}\n'
SIMULATED = 1000


def megabytes(pid):
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.split("VmRSS:")[1].split()[0]) * 1024 / 1e6


def agents(daemon):
    return daemon.json("agent-pool", "list")[0]["agents"]


def start_poll(daemon, number):
    """Sends a poll, and leaves the connection open as an idle agent does."""
    description = {"name": f"idle-{number}", "version": "0", "platform": "none", "data_dir": "/"}
    body = json.dumps(description | {"slots": 1, "availability": "available", "jobs": [], "wait": True})
    headers = {
        "Host": daemon.host,
        "Authorization": f"Bearer {TOKEN}",
        "Signalbox-Agent-Protocol": "1",
        "Signalbox-Agent-Key": f"{number:064}",
        "Content-Length": len(body),
    }
    head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    connection = socket.create_connection(daemon.host.split(":"))
    connection.sendall(f"POST /api/signalbox/v1/agent/poll HTTP/1.1\r\n{head}\r\n{body}".encode())
    return connection


def time_run(daemon, workspace, number):
    began = time.monotonic()
    daemon.cli("run", "start", workspace, "--auto-apply", "--follow", f"--var=round={number}")
    return time.monotonic() - began


def measure(daemon, machine, rounds):
    daemon.server["max_connections_per_address"] = 2 * SIMULATED
    daemon.workspace("local", {"main.tf": RESOURCES})
    daemon.workspace("remote", {"main.tf": RESOURCES}, agent_pool="private")
    daemon.start()
    machine.replace("real")
    wait_for("the agent", lambda: agents(daemon))
    times = {"local": [], "remote": []}
    for number in range(rounds):
        for workspace in sorted(times, reverse=number % 2 == 1):
            times[workspace].append(time_run(daemon, workspace, number))
    ratio = median(remote / local for local, remote in zip(*times.values(), strict=True))
    idle, before = megabytes(machine.process.pid), megabytes(daemon.pid)
    with ExitStack() as connections:
        for number in range(SIMULATED):
            connections.enter_context(start_poll(daemon, number))
        wait_for("the simulated agents", lambda: len(agents(daemon)) > SIMULATED)
        extra = megabytes(daemon.pid) - before
    print(f"300 resources, local (median)     {median(times['local']):.2f} s")
    print(f"on an agent, relative to local    {ratio:.2f} (target: at most 1.10)")
    print(f"an idle agent, after its runs     {idle:.0f} MB (target: under 30 MB)")
    print(f"{SIMULATED} idle agents, in the daemon   {extra:.0f} MB (target: under 100 MB)")
    return ratio <= 1.10 and idle < 30 and extra < 100


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=30)
    rounds = parser.parse_args().rounds
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    daemon = Daemon(Path.home() / "daemon")
    with closing(Machine(Path.home() / "machine", daemon)) as machine:
        met = measure(daemon, machine, rounds)
    daemon.stop()
    raise SystemExit(0 if met else 1)
