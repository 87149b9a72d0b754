"""Compares runs on an agent with local ones, and measures the memory of idle agents."""

import argparse
import json
import os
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
STATE_MEGABYTES = {"checkpoints": 1, "large-state": 50}

# A chain of steps changes the state throughout the apply, so that each checkpoint has new content.
STEPS, STEP_SECONDS = 5, 4
STEP = """
resource "terraform_data" "step_%d" {
  triggers_replace = var.round
  depends_on       = [%s]
  provisioner "local-exec" { command = "sleep %d" }
}
"""
BALLAST = 'variable "round" {}\nresource "terraform_data" "ballast" {}\n'


def megabytes(pid):
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.split("VmRSS:")[1].split()[0]) * 1024 / 1e6


def agents(daemon):
    return daemon.json("agent-pool", "list")[0]["agents"]


def start_poll(daemon, number):
    """Sends a poll, and leaves the connection open as an idle agent does."""
    description = {"name": f"idle-{number}", "version": "0", "platform": "none", "data_dir": "/"}
    jobs = {"jobs": [], "running": [], "problems": []}
    body = json.dumps(description | jobs | {"slots": 1, "availability": "available", "wait": True})
    headers = {
        "Host": daemon.host,
        "Authorization": f"Bearer {TOKEN}",
        "Signalbox-Agent-Protocol": "8",
        "Signalbox-Agent-Key": f"{number:064}",
        "Content-Length": len(body),
    }
    head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    connection = socket.create_connection(daemon.host.split(":"))
    connection.sendall(f"POST /api/signalbox/v1/agent/poll HTTP/1.1\r\n{head}\r\n{body}".encode())
    return connection


def time_run(daemon, workspace, number, *options):
    began = time.monotonic()
    daemon.cli("run", "start", workspace, "--auto-apply", "--follow", f"--var=round={number}", *options)
    return time.monotonic() - began


def compare(daemon: Daemon, name: str, rounds: int, *options: str) -> tuple[float, float]:
    """The median time of a local run, and the median ratio of a run on the agent to it."""
    times = {f"{name}-local": [], f"{name}-remote": []}
    for number in range(rounds):
        for workspace in sorted(times, reverse=number % 2 == 1):
            times[workspace].append(time_run(daemon, workspace, number, *options))
    ratio = median(remote / local for local, remote in zip(*times.values(), strict=True))
    return median(times[f"{name}-local"]), ratio


def stepped() -> str:
    steps = (STEP % (n, f"terraform_data.step_{n - 1}" if n else "", STEP_SECONDS) for n in range(STEPS))
    return BALLAST + "".join(steps)


def push_ballast(daemon: Daemon, name: str, state_megabytes: int) -> None:
    """Stores a state with one large resource. Terraform would spend minutes decoding large attributes."""
    private = os.urandom(state_megabytes * 500_000).hex()
    instances = [{"schema_version": 0, "attributes": {"id": "ballast"}, "private": private}]
    provider = 'provider["terraform.io/builtin/terraform"]'
    ballast = {"mode": "managed", "type": "terraform_data", "name": "ballast", "provider": provider}
    state = {"version": 4, "terraform_version": "1.11.0", "serial": 1, "lineage": name, "outputs": {}}
    file = daemon.directory / "ballast.tfstate"
    file.write_text(json.dumps(state | {"resources": [ballast | {"instances": instances}]}))
    for place in ("local", "remote"):
        daemon.cli("state", "push", f"{name}-{place}", file)


def measure_checkpoints(daemon: Daemon, name: str, rounds: int) -> bool:
    push_ballast(daemon, name, STATE_MEGABYTES[name])
    # Planning the ballast would drop its private data.
    local, ratio = compare(daemon, name, rounds, f"--target=terraform_data.step_{STEPS - 1}")
    assert len(daemon.cli("state", "pull", f"{name}-remote").stdout) > STATE_MEGABYTES[name] * 1e6
    print(f"{f'{STATE_MEGABYTES[name]} MB state, local (median)':34}{local:.2f} s")
    print(f"on an agent, with checkpoints     {ratio:.2f} (target: at most 1.10)")
    return ratio <= 1.10


def start(daemon: Daemon, machine: Machine) -> None:
    daemon.server["max_connections_per_address"] = 2 * SIMULATED
    modules = {"overhead": RESOURCES} | dict.fromkeys(STATE_MEGABYTES, stepped())
    for name, module in modules.items():
        daemon.workspace(f"{name}-local", {"main.tf": module})
        daemon.workspace(f"{name}-remote", {"main.tf": module}, agent_pool="private")
    daemon.start()
    machine.replace("real")
    wait_for("the agent", lambda: agents(daemon))


def measure_overhead(daemon: Daemon, machine: Machine, rounds: int) -> bool:
    local, ratio = compare(daemon, "overhead", rounds)
    idle, before = megabytes(machine.process.pid), megabytes(daemon.pid)
    with ExitStack() as connections:
        for number in range(SIMULATED):
            connections.enter_context(start_poll(daemon, number))
        wait_for("the simulated agents", lambda: len(agents(daemon)) > SIMULATED)
        extra = megabytes(daemon.pid) - before
    print(f"300 resources, local (median)     {local:.2f} s")
    print(f"on an agent, relative to local    {ratio:.2f} (target: at most 1.10)")
    print(f"an idle agent, after its runs     {idle:.0f} MB (target: under 30 MB)")
    print(f"{SIMULATED} idle agents, in the daemon   {extra:.0f} MB (target: under 100 MB)")
    return ratio <= 1.10 and idle < 30 and extra < 100


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=30)
    parser.add_argument("--checkpoint-rounds", type=int, default=2)
    parts = ["overhead", *STATE_MEGABYTES]
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    options = parser.parse_args()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    met = True
    for part in options.only:
        # Each part has its own daemon, because the simulated agents would claim jobs.
        daemon = Daemon(Path.home() / part / "daemon")
        with closing(Machine(Path.home() / part / "machine", daemon)) as machine:
            start(daemon, machine)
            if part == "overhead":
                met &= measure_overhead(daemon, machine, options.rounds)
            else:
                met &= measure_checkpoints(daemon, part, options.checkpoint_rounds)
        daemon.stop()
    raise SystemExit(0 if met else 1)
