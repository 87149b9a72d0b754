"""Full, read-only and failing disks, and lost agents."""

import signal
import time
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.chain import CHECKPOINT_SECONDS, NAMES, STATE_SECRET, Chain
from harness.disk import DISK_FAULTS, Disk
from harness.proxy import Proxy
from harness.samples import SIMPLE, health_of, unavailable
from harness.util import wait_for


@pytest.fixture
def machine(tmp_path, daemon):
    with closing(Machine(tmp_path / "machine", daemon)) as machine, closing(Disk(machine)) as machine.disk:
        yield machine


@pytest.fixture
def daemon_disk(daemon):
    with closing(Disk(daemon)) as disk:
        yield disk


@pytest.fixture
def chain(daemon, machine, scratch):
    """A workspace of a running daemon, whose agent has not been started."""
    chain = Chain(daemon, "app", scratch, agent_pool="private")
    daemon.server["force_cancel_after"] = "1s"
    daemon.start()
    return chain


def break_disk_after_apply(chain, machine, fault):
    """Leaves the agent paused, before it has seen the result."""
    machine.start("agent")
    run = chain.apply_three()
    machine.process.send_signal(signal.SIGSTOP)
    chain.finish_terraform()
    wait_for("the result", (machine.disk.path / "runs" / run.id / "apply/result.json").exists)
    machine.disk.inject(fault)
    return run


@pytest.mark.parametrize(
    "fault", ["read-only", *(pytest.param(fault, marks=pytest.mark.slow) for fault in ("full", "I/O errors"))]
)
def test_an_agent_sends_a_state_without_writing_to_its_disk(chain, machine, fault):
    run = break_disk_after_apply(chain, machine, fault)
    machine.process.send_signal(signal.SIGCONT)
    run.expect("Applied")
    assert chain.stored() == NAMES
    machine.close()
    machine.disk.repair()
    machine.start("agent")
    chain.daemon.run("app").expect("No Changes")
    assert chain.created() == NAMES


def test_a_restarted_agent_keeps_a_state_that_the_daemon_has_not_acknowledged(daemon, chain, machine):
    with closing(Proxy(daemon.endpoint)) as link:
        machine.env["SIGNALBOX_ADDRESS"] = f"http://127.0.0.1:{link.port}"
        run = break_disk_after_apply(chain, machine, "read-only")
        link.swallow(b"PUT /api/signalbox/v1/agent/file")
        machine.process.send_signal(signal.SIGCONT)
        wait_for("the upload that gets lost", lambda: not link.to_swallow)
        machine.close()
        machine.disk.repair()
        machine.start("agent")
        run.expect("Applied")
    assert chain.created() == chain.stored() == NAMES


def check_printed_state_is_rescued(chain, disk):
    run = chain.apply_three()
    disk.inject("full")
    chain.finish_terraform()
    live_log = run.log()
    disk.repair()
    shown, log = run.finished(), run.log()
    assert "Failed to create local state file" in log, "Terraform did not have to print its state"
    is_leaked = STATE_SECRET in live_log + log + str(shown)
    assert (chain.stored(), is_leaked) == (chain.created(), False)


def test_a_state_that_terraform_can_only_print_is_rescued_on_an_agent(chain, machine):
    machine.start("agent")
    check_printed_state_is_rescued(chain, machine.disk)


def test_a_state_that_terraform_can_only_print_is_rescued_on_the_daemon(daemon, daemon_disk, scratch):
    chain = Chain(daemon, "app", scratch)
    daemon.start()
    check_printed_state_is_rescued(chain, daemon_disk)


@pytest.mark.parametrize(
    ("fault", "is_polling"),
    # A poll that began before the fault can still claim a job, which then waits for its lease to expire.
    [("full", False), *(pytest.param(fault, True, marks=pytest.mark.slow) for fault in DISK_FAULTS)],
)
def test_an_agent_with_a_bad_disk_leaves_jobs_to_another(daemon, machine, tmp_path, fault, is_polling):
    def statuses():
        return [agent["status"] for agent in daemon.json("agent-pool", "list")[0]["agents"]]

    def has_stepped_aside():
        return statuses() == ["draining"]

    daemon.workspace("app", SIMPLE, agent_pool="private")
    daemon.start()
    machine.start("broken")
    wait_for("the agent", lambda: statuses() == ["idle"])
    machine.disk.inject(fault)
    if not is_polling:
        machine.close()
        machine.start("broken")
        wait_for("the agent to step aside", has_stepped_aside)
    run = daemon.queue("app").wait_until("the agent steps aside", has_stepped_aside)
    with closing(Machine(tmp_path / "other", daemon)) as other:
        other.start("healthy")
        log = run.expect("Applied").log()
        other.process.terminate()
        other.process.wait()
    assert log.count("Agent: healthy") == log.count("Agent: ") == 2
    # The agent notices a repair only after its long poll, so only the slow variations wait for that.
    if is_polling:
        machine.disk.repair()
        assert "Agent: broken" in daemon.run("app").expect("No Changes").log()


# In CI, the cluster chaos test makes the same checks.
@pytest.mark.slow
def test_a_lost_agent_loses_no_resource_that_finished_ten_seconds_earlier(chain, machine):
    machine.start("lost")
    run = chain.apply_three()
    # This is the guarantee under test, not a wait for a result.
    time.sleep(CHECKPOINT_SECONDS)
    machine.disk.lose_machine()
    machine.close()
    machine.start("replacement")
    chain.recover_from_lost_agent(run)


def test_a_single_daemon_reports_a_bad_disk_and_its_apply_continues(daemon, daemon_disk, scratch):
    chain = Chain(daemon, "slow", scratch)
    daemon.workspace("app", SIMPLE)
    daemon.start()
    run = chain.apply_three()
    project = {"data": {"type": "projects", "attributes": {"name": "new"}}}
    for fault, cause in zip(DISK_FAULTS, ["no space left", "read-only", "I/O errors"], strict=True):
        daemon_disk.inject(fault)
        assert cause in unavailable(daemon.queue, "app")
        # SQLite's log is preallocated.
        if fault != "full":
            assert cause in unavailable(daemon.api, "organizations/acme/projects", project)
        wait_for("a failed health check", lambda: health_of(daemon) != (200, "ok"))
        status, text = health_of(daemon)
        assert status == 503
        assert cause in text
        assert str(daemon.data_dir) not in text
        assert run.status() == "applying"
        daemon_disk.repair()
        wait_for("a passed health check", lambda: health_of(daemon) == (200, "ok"))
    chain.release()
    run.expect("Applied")
    assert chain.created() == chain.stored() == NAMES
