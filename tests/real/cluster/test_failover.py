"""Two daemons behind a load balancer."""

import hashlib
import json
import shutil
import signal
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
import trustme

from harness.daemon import Daemon, Run
from harness.git import Clone
from harness.samples import FIRST, SIMPLE, gated, large_configuration, status_of
from harness.util import execute, unused_port, wait_for, write_files

SECRET = "secret-of-the-workspace"
SEES_ALL_DATA = """
resource "terraform_data" "seen" {
  provisioner "local-exec" { command = "test $(find data -type f | wc -l) = 1001" }
}
"""


def new_key():
    return execute("signalbox", "encryption", "key").stdout.strip()


def accepts(node, token):
    return node.cli("workspace", "list", token=token, status=None).returncode == 0


def files_with(text, directory):
    return [path for path in directory.rglob("*") if path.is_file() and text.encode() in path.read_bytes()]


def test_runs_in_every_state_survive_the_loss_of_the_leaders_disk(cluster, minio, scratch, tmp_path):
    cluster.server["encryption_key"] = new_key()
    policies = {
        "sentinel.hcl": 'policy "pass" { enforcement_level = "hard-mandatory" }\n',
        "pass.sentinel": "main = rule { true }\n",
    }
    cluster.extra_config += f'policy_set "all" {{ path = "{write_files(tmp_path / "set", policies)}" }}\n'
    cluster.workspace("app", SIMPLE, sensitive_environment={"PASSWORD": SECRET})
    cluster.workspace("slow", gated(scratch))
    cluster.start()
    cluster.apply("app")
    waiting = cluster.run("app", "--var=text=second").expect("Policy Checked")
    pending = cluster.run("app", "--var=text=third", "--auto-apply")
    applying = cluster.run("slow", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    log_url = cluster.api(f"runs/{waiting.id}/plan")["data"]["attributes"]["log-read-url"]

    leader = cluster.leader()
    leader.kill()
    shutil.rmtree(leader.data_dir)
    (scratch / "go").touch()
    cluster.leader(other_than=leader)
    log = applying.expect("Applied").log()
    assert log.count("Apply complete!") == log.count("Creating...") == 1
    assert (scratch / "started").read_text() == "apply\n"
    assert cluster.outputs("slow") == {"done": True}
    assert b"second" in urllib.request.urlopen(log_url).read()

    leader.serve()
    waiting.confirm().expect("Applied")
    pending.expect("Applied")
    assert cluster.outputs("app") == {"text": "third"}
    assert not any(SECRET.encode() in content for content in minio.objects(cluster.bucket).values())
    assert "all intact" in leader.admin("doctor", "--deep").stdout


def test_a_follower_saves_the_last_commit_of_a_burst(cluster):
    """It can only refuse a database that was rolled back by the commits that it has saved."""
    cluster.workspace("app", SIMPLE)
    cluster.start(agents=0)
    binding = cluster.follower().data_dir / "storage.json"

    def is_saved():
        saved = json.loads(binding.read_text())["database"]["commits"]
        return saved == int(cluster.sql("SELECT commits FROM installation"))

    for command in ("lock", "unlock") * 2:
        cluster.cli("workspace", command, "app")
        wait_for("the follower has saved the commit", is_saved)


def test_a_fetched_commit_is_planned_and_applied_by_later_leaders(cluster, tmp_path):
    execute("git", "init", "--quiet", "--bare", "--initial-branch=main", tmp_path / "infra.git")
    clone = Clone(tmp_path / "clone", str(tmp_path / "infra.git"))
    # Large enough to be stored in parts. The state file is in a private one.
    data = {path: text for path, text in large_configuration().items() if path.startswith("data/")}
    clone.push(SIMPLE | data | {"data/other.tfstate": "{}", "seen.tf": SEES_ALL_DATA})
    source = f'source "git" {{ url = "{clone.url}" }}\n'
    cluster.workspace("app", blocks=source, sensitive_environment={"PASSWORD": SECRET})
    cluster.start(agents=0)
    run = cluster.run("app")
    wait_for("the offer", lambda: cluster.sql("SELECT state FROM jobs") == "offered")
    clone.push({"main.tf": "not HCL"})
    cluster.fail_over()
    cluster.machines[0].start("agent")
    run.expect("Needs Confirmation")
    cluster.fail_over()
    run.confirm().expect("Applied")
    assert cluster.outputs("app") == FIRST
    assert not files_with(SECRET, cluster.follower().data_dir)
    cluster.follower().admin("backup", tmp_path / "backup.tar.gz")
    assert SECRET not in execute("tar", "-xzOf", tmp_path / "backup.tar.gz", errors="replace").stdout


def test_an_apply_finishes_while_every_daemon_is_down(cluster, scratch):
    cluster.workspace("slow", gated(scratch))
    cluster.start()
    run = cluster.run("slow", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    leader, follower = cluster.leader(), cluster.follower()
    for node in cluster.nodes:
        node.kill()
    (scratch / "go").touch()
    result = cluster.machines[0].data_dir / "runs" / run.id / "apply/result.json"
    wait_for("the apply to end", result.exists)
    follower.serve()
    cluster.leader(other_than=leader)
    log = run.expect("Applied").log()
    assert log.index("Plan: 1 to add") < log.index("(local-exec): last line") < log.index("Apply complete!")
    assert cluster.outputs("slow") == {"done": True}


def test_a_plan_keeps_its_lease_when_the_leader_hangs(cluster, scratch):
    command = f"cd {scratch}; echo plan >>started; until [ -e go ]; do sleep 0.05; done"
    hook = f'hook "wait" {{\nwhen = "before_plan"\ncommand = "{command}"\n}}\n'
    cluster.workspace("app", SIMPLE, blocks=hook)
    cluster.start(agents=0)
    leader, follower, machine = cluster.leader(), cluster.follower(), cluster.machines[0]
    machine.link.targets = [leader.endpoint]
    machine.start("agent")
    run = Run(follower, cluster.run("app", "--auto-apply").id)
    run.wait_until("it plans", (scratch / "started").exists)

    leader.pause()
    # A failed health check redirects new connections, and leaves the others open.
    machine.link.targets = [follower.endpoint]
    cluster.leader(other_than=leader)
    lease = cluster.sql("SELECT lease_until FROM jobs")
    wait_for("a renewal or an expiry", lambda: cluster.sql("SELECT lease_until FROM jobs") != lease)
    assert cluster.sql("SELECT state FROM jobs") == "started"
    (scratch / "go").touch()
    run.expect("Applied")
    assert (scratch / "started").read_text() == "plan\n"


@pytest.mark.slow
def test_an_agent_repeats_transfers_that_get_no_reply(cluster, scratch):
    (scratch / "go").touch()
    cluster.workspace("app", gated(scratch))
    cluster.start()
    run = cluster.run("app").expect("Needs Confirmation")
    link, path = cluster.machines[0].link, b"/api/signalbox/v1/agent"
    link.swallow(b"POST %s/start" % path, b"GET %s/file" % path, b"PUT %s/file" % path)
    run.confirm()
    wait_for("the upload", lambda: not link.to_swallow)
    run.expect("Applied")
    assert (scratch / "started").read_text() == "apply\n"
    assert cluster.outputs("app") == {"done": True}


def test_a_revoked_token_is_refused_by_the_other_daemon_and_by_a_replaced_leader(cluster):
    cluster.start(agents=0)
    leader, follower = cluster.leader(), cluster.follower()
    user = cluster.api("account/details")["data"]["id"]

    def create():
        body = {"data": {"type": "authentication-tokens", "attributes": {"description": "test"}}}
        made = cluster.api(f"users/{user}/authentication-tokens", body)["data"]
        assert all(accepts(node, made["attributes"]["token"]) for node in cluster.nodes)
        return f"authentication-tokens/{made['id']}", made["attributes"]["token"]

    for one, other in [(leader, follower), (follower, leader)]:
        path, token = create()
        one.api(path, method="DELETE")
        assert not accepts(other, token)

    path, token = create()
    leader.database_link.partition()
    cluster.leader(other_than=leader)
    follower.api(path, method="DELETE")
    leader.token = token
    assert status_of(leader, "account/details") == 503
    leader.database_link.heal()
    assert leader.exit_status() == 1
    assert "another daemon is now the leader" in leader.log()


def test_a_leader_that_is_cut_off_in_a_transaction_is_replaced_and_its_write_is_lost(cluster):
    cluster.start(agents=0)
    leader, follower = cluster.leader(), cluster.follower()
    leader.database_link.partition_at(b"COMMIT")
    project = {"data": {"type": "projects", "attributes": {"name": "too-late"}}}

    def write():
        try:
            return status_of(leader, "organizations/acme/projects", project)
        except OSError:
            return None

    with ThreadPoolExecutor() as threads:
        answer = threads.submit(write)
        cluster.leader(other_than=leader)
        leader.database_link.heal()
        assert answer.result() in (None, 503)
    assert leader.exit_status() == 1
    assert "too-late" not in json.dumps(follower.api("organizations/acme/projects"))


def test_a_database_outage_does_not_change_the_leader(cluster, postgres):
    cluster.workspace("app", SIMPLE)
    cluster.start()
    leader = cluster.leader()
    postgres.close()
    wait_for("the lease to lapse", lambda: status_of(leader, "ping") == 503)
    postgres.start()
    wait_for("the lease", lambda: status_of(leader, "ping") == 200)
    cluster.apply("app")
    assert cluster.leader() is leader
    assert not any(node.has_exited() for node in cluster.nodes)


def test_a_follower_with_an_outdated_config_file_does_not_take_over(cluster):
    token = "token-of-a-former-employee"
    user = f'user "former" {{ token_sha256 = "{hashlib.sha256(token.encode()).hexdigest()}" }}\n'
    metrics = f"127.0.0.1:{unused_port()}"
    cluster.server_blocks += 'metrics_listen = env("METRICS")\n'
    cluster.nodes[0].env["METRICS"], cluster.nodes[1].env["METRICS"] = "127.0.0.1:0", metrics
    cluster.extra_config += user
    cluster.install()
    leader, follower = cluster.nodes
    leader.serve()
    cluster.leader()
    follower.serve()
    assert accepts(follower, token)

    cluster.extra_config = cluster.extra_config.replace(user, "")
    cluster.install(leader)
    wait_for("the warning", lambda: "this daemon cannot take over" in follower.log())
    leader.stop()
    scraped = urllib.request.urlopen(f"http://{metrics}/metrics").read().decode()
    assert "signalbox_cluster_can_lead 0" in scraped
    assert "signalbox_cluster_leader 0" in scraped
    follower.restart()
    wait_for("the second warning", lambda: follower.log().count("this daemon cannot take over") == 2)
    assert cluster.sql("SELECT address FROM cluster") == ""

    cluster.install(follower)
    assert cluster.leader() is follower
    assert accepts(follower, cluster.token)
    assert not accepts(follower, token)


def test_a_single_daemon_becomes_a_cluster_and_returns(cluster, tmp_path):
    first, second = cluster.nodes
    single = Daemon(tmp_path / "single")
    single.server |= {"data_dir": first.data_dir, "database_url": cluster.database_url}
    single.bucket = cluster.bucket
    cluster.workspace("app", single.workspace("app", SIMPLE))
    cluster.install()
    try:
        single.start()
        run = single.run("app").expect("Needs Confirmation")
        assert "belongs to another data directory" in second.admin("serve", status=2).stderr
        single.stop()
        assert f"{run.id} is unfinished" in first.admin("serve", status=2).stderr
        single.start()
        run.confirm().expect("Applied")
        single.stop()

        cluster.start()
        cluster.fail_over()
        assert cluster.outputs("app") == FIRST
        cluster.apply("app", "--var=text=second")
        cluster.follower().stop()
        cluster.leader().stop()
        assert "belongs to a cluster" in single.admin("serve", status=2).stderr
        single.admin("storage", "adopt")
        single.start()
        assert single.outputs("app") == {"text": "second"}
        assert "belongs to another data directory" in second.admin("serve", status=2).stderr
    finally:
        single.kill()


def test_an_api_workspace_runs_on_the_clusters_pool_from_the_terraform_cli(cluster, terraform, tmp_path):
    authority, pem = trustme.CA(), tmp_path / "server.pem"
    authority.issue_cert("localhost", "127.0.0.1").private_key_and_cert_chain_pem.write_to_path(pem)
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    host = cluster.url.replace("http://127.0.0.1", "localhost")
    cluster.server["public_url"] = f"https://{host}"
    cluster.server_blocks += f'tls {{\ncert = "{pem}"\nkey = "{pem}"\n}}\n'
    agent = cluster.machines[0]
    agent.env["SIGNALBOX_ADDRESS"] = f"https://{host}"
    for account in (agent, terraform):
        account.env["SSL_CERT_FILE"] = str(tmp_path / "ca.pem")
    terraform.terraformrc(f'credentials "{host}" {{ token = "{cluster.token}" }}\n')
    settings = f'hostname = "{host}"\norganization = "acme"\nworkspaces {{ name = "new" }}\n'
    cloud = f"terraform {{\ncloud {{\n{settings}}}\n}}\n"
    directory = write_files(tmp_path / "configuration", SIMPLE | {"cloud.tf": cloud})
    cluster.start()
    terraform(directory, "init")
    cluster.fail_over()
    assert "Agent: agent-1" in terraform(directory, "apply", "-auto-approve").stdout
    assert terraform.outputs(directory) == FIRST


def test_the_key_is_rotated_with_rolling_restarts_while_a_plan_waits(cluster):
    old, new = new_key(), new_key()
    cluster.server["encryption_key"] = old
    cluster.workspace("app", SIMPLE)
    cluster.start()
    run = cluster.run("app").expect("Needs Confirmation")

    def roll(current, *previous):
        cluster.server |= {"encryption_key": current, "previous_encryption_keys": previous}
        cluster.install()
        cluster.follower().restart()
        cluster.fail_over()

    roll(old, new)
    roll(new, old)
    assert "on the cluster's leader" in cluster.follower().admin("encryption", "rotate", status=1).stderr
    cluster.leader().admin("encryption", "rotate")
    roll(new)
    run.confirm().expect("Applied")
    assert cluster.outputs("app") == FIRST


def test_a_running_apply_is_canceled_through_the_next_leader(cluster, scratch):
    cluster.workspace("slow", gated(scratch))
    cluster.start()
    run = cluster.run("slow", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    cluster.fail_over(signal.SIGKILL)
    Run(cluster.follower(), run.id).act("cancel")
    wait_for("the cancel", lambda: run.status() == "canceled")
    assert not cluster.is_locked("slow")
    assert "terraform_data" in cluster.cli("state", "pull", "slow").stdout


def test_two_daemons_cannot_share_an_address(cluster):
    first, second = cluster.nodes
    second.env["ADDRESS"] = first.address
    cluster.install()
    first.serve()
    cluster.leader()
    assert "give each daemon its own address" in second.admin("serve", status=2).stderr


def test_hooks_variable_sets_and_the_audit_log_continue_across_a_failover(cluster):
    values = f'sensitive_environment = {{ PASSWORD = "{SECRET}" }}'
    cluster.extra_config += f'variable_set "shared" {{\n{values}\n}}\n'
    hook = 'hook "show" {\nwhen = "after_apply"\ncommand = "echo hook got $PASSWORD"\n}\n'
    cluster.workspace("app", SIMPLE, blocks=hook, variable_sets=["shared"])
    cluster.start()
    run = cluster.run("app").expect("Needs Confirmation")
    cluster.fail_over()
    log = run.confirm().expect("Applied").log()
    assert "hook got ***" in log
    assert SECRET not in log
    actions = [json.loads(line)["action"] for line in cluster.cli("audit").stdout.splitlines()]
    assert [action for action in actions if action.startswith("config.")] == ["config.load"] * 2
    assert actions[-2].endswith("/actions/confirm")
    assert actions[-1] == "run.apply"


def test_freeze_holds_across_a_failover(cluster):
    cluster.workspace("app", SIMPLE)
    cluster.start()
    leader = cluster.leader()
    leader.cli("freeze", "start", "app", "--reason", "Incident 42")
    run = cluster.run("app").expect("Needs Confirmation").confirm()
    leader.kill()
    leader = cluster.leader(other_than=leader)
    cluster.run("app", "--plan-only").expect("Planned and Finished")
    assert "Incident 42" in leader.cli("run", "show", run.id).stdout
    assert run.status() == "planned"
    leader.cli("freeze", "end")
    assert run.finished()["state"] == "Applied"
