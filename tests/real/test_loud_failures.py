"""With the default settings, a failure is reported, and one run's excess does not stop the others."""

from contextlib import closing
from pathlib import Path

import pytest

from harness.disk import Disk
from harness.git import local_repository
from harness.util import hcl_attributes, wait_for
from harness.workflow import monorepo, root, run_of, watch

SIZED = 'variable "size" { default = "small" }\nresource "terraform_data" "a" { input = var.size }\n'
MIB = 1 << 20


def hook(when, command):
    return f'hook "{when}" {{\n{hcl_attributes({"when": when, "command": command})}}}\n'


def notification(url):
    return f'notification "all" {{\ntype = "generic"\nurl = "{url}"\n}}\n'


def test_a_failed_smoke_test_reaches_the_exit_status_and_the_notification(daemon, receiver):
    url, received = receiver
    daemon.workspace("app", {"main.tf": SIZED}, blocks=hook("after_apply", "false") + notification(url))
    daemon.start()
    for selection in ("app", "*"):
        start = ("run", "start", selection, "--var", f"size={selection}", "--auto-apply", "--follow")
        assert "Applied" in daemon.cli(*start, status=1).stderr
    wait_for("the message", lambda: "run:errored" in str(received))


def test_drift_reaches_the_default_notification(daemon, receiver, scratch):
    url, received = receiver
    main = f'resource "local_file" "a" {{\nfilename = "{scratch}/a"\ncontent = "x"\n}}\n'
    daemon.workspace(
        "app", {"main.tf": main}, blocks=notification(url) + 'drift_detection { cron = "0 0 29 2 *" }\n'
    )
    daemon.start()
    daemon.apply("app")
    (scratch / "a").unlink()
    assert "local_file.a" in daemon.cli("drift", "check", "app", status=1).stdout
    wait_for("the message", lambda: "assessment:drifted" in str(received))


def test_a_confirmation_that_leaves_a_plan_out_does_not_succeed(daemon):
    sources = [daemon.workspace(name, {"main.tf": SIZED}) for name in ("app", "db")]
    daemon.start()
    for name in ("app", "db"):
        daemon.apply(name)
    (sources[0] / "main.tf").write_text(SIZED.replace("small", "large"))
    (sources[1] / "main.tf").write_text("# nothing\n")
    daemon.cli("run", "start", "*", "--follow", status=4)
    change = daemon.json("change", "show", "latest")["id"]
    daemon.cli("change", "confirm", change, "--yes", "--follow", status=4)
    daemon.cli("change", "confirm", change, "--include", "db", "--yes", "--follow")


def test_a_log_keeps_its_start_and_its_end_and_the_apply_goes_on(daemon, scratch):
    flood = f"echo first; yes {'x' * 200} | head -c 300M; echo; echo last; touch {scratch}/full"
    wait = f"; until test -e {scratch}/go; do sleep 0.05; done"
    daemon.workspace("app", {"main.tf": SIZED}, blocks=hook("before_apply", flood + wait))
    daemon.start()
    run = daemon.run("app", "--auto-apply")
    wait_for("the output", (scratch / "full").exists)
    [file] = [path for path in (daemon.data_dir / "runs").rglob("*log") if path.stat().st_size > 200 * MIB]
    wait_for("the middle to be freed", lambda: file.stat().st_blocks * 512 < 70 * MIB)
    (scratch / "go").touch()

    log = run.expect("Applied").log()
    assert 60 * MIB < len(log) < 65 * MIB
    assert "\0" not in log
    places = [log.index(text) for text in ("\nfirst\n", "the log is too long", "\nlast\n", "Apply complete")]
    assert places == sorted(places)


def test_the_kernel_prefers_to_kill_a_run(daemon):
    daemon.workspace(
        "app", {"main.tf": SIZED}, blocks=hook("before_plan", "echo score $(cat /proc/self/oom_score_adj)")
    )
    daemon.start()
    own = int(Path(f"/proc/{daemon.pid}/oom_score_adj").read_text())
    assert f"score {min(own + 500, 1000)}\n" in daemon.apply("app").log()


def test_doctor_names_what_fills_the_disk(daemon):
    daemon.start()
    daemon.stop()
    (daemon.data_dir / "runs").mkdir(exist_ok=True)
    (daemon.data_dir / "runs/run-greedy").write_bytes(b"x" * 40 * MIB)
    daemon.server["min_free_space"] = "100000GiB"
    assert "runs/run-greedy 40" in daemon.admin("doctor", status=1).stdout


def test_a_confirmed_apply_goes_on_below_the_least_free_space(daemon, tmp_path):
    clone = local_repository(tmp_path)
    clone.push(monorepo("app"))
    watch(daemon, "app", clone.url, vcs="push = true")
    daemon.start()
    daemon.apply("app")
    sha = clone.push({"envs/app/main.tf": root("large")})
    daemon.cli("vcs", "sync")
    run = run_of(daemon, "app", sha).expect("Needs Confirmation")
    daemon.server["min_free_space"] = "100000GiB"
    daemon.restart()
    daemon.run("app", "--plan-only").waits_for("low-disk-space")
    run.confirm().ends("Applied")


@pytest.mark.slow
def test_an_undo_on_a_full_disk_names_the_disk(daemon):
    with closing(Disk(daemon)) as disk:
        source = daemon.workspace("app", {"main.tf": SIZED})
        daemon.start()
        daemon.apply("app")
        (source / "main.tf").write_text(SIZED.replace("small", "bad"))
        daemon.cli("run", "start", "*", "--auto-apply", "--follow")
        disk.inject("full")
        result = daemon.cli("change", "undo", "latest", status=1)
        assert "space" in result.stderr
        assert "earlier code" not in result.stderr


def test_a_targeted_run_does_not_hide_a_failed_plan(daemon):
    source = daemon.workspace("app", {"main.tf": SIZED})
    daemon.start()
    daemon.apply("app")
    check = 'precondition {\ncondition = terraform_data.a.id == ""\nerror_message = "No."\n}'
    (source / "broken.tf").write_text(
        f'resource "terraform_data" "other" {{\nlifecycle {{\n{check}\n}}\n}}\n'
    )
    daemon.run("app").ends("Plan Errored")

    daemon.run("app", "--target", "terraform_data.a").ends("No Changes")

    assert daemon.json("workspace", "show", "app")["status"]["currency"] == "unknown"
