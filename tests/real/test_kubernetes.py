"""Kubernetes pools against a real control plane, under the shipped RBAC."""

import json
import signal
from contextlib import closing

import pytest
import trustme

from harness.kubernetes import CORE, JOBS, MANIFESTS, NAMESPACE, Cluster, Node, template_sharing_tmp
from harness.schema_cache import FILLED, USED, assert_served
from harness.tools import PACKED, filesystem_mirror
from harness.util import TIMEOUT_SECONDS, execute, wait_for

TEMPLATE = template_sharing_tmp()
# The second resource records each apply, and then waits for the test.
GATED = """
variable "scratch" {}
resource "terraform_data" "first" {}
resource "terraform_data" "second" {
  input = terraform_data.first.id
  provisioner "local-exec" {
    command = "cd ${var.scratch}; echo apply >>ledger; until [ -e open ]; do sleep 0.05; done"
  }
}
output "done" { value = terraform_data.second.output != "" }
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with closing(Cluster(tmp_path_factory.mktemp("cluster"))) as cluster:
        cluster.start()
        yield cluster


@pytest.fixture
def node(tmp_path, cluster):
    with closing(Node(tmp_path / "node", cluster)) as node:
        yield node


@pytest.fixture
def configure(daemon, cluster, scratch):
    """Declares the pool, and the workspaces `app` and `other` in it."""

    def configure(template=TEMPLATE, **settings):
        (daemon.directory / "pod.yaml").write_text(template)
        defaults = {"pod_template": "pod.yaml", "address": daemon.url}
        daemon.extra_config = cluster.pool("cluster", **defaults | settings)
        for name in ("app", "other"):
            daemon.workspace(name, {"main.tf": GATED}, agent_pool="cluster", variables={"scratch": scratch})
        return daemon

    return configure


def waits_for(run, text):
    return run.wait_until(f"the run to wait for {text}", lambda: text in (run.show()["waits_for"] or ""))


def is_removed(cluster, run):
    wait_for("the cleanup", lambda: not cluster.items(JOBS, run) + cluster.items(f"{CORE}/secrets", run))


def applying(daemon, node, scratch):
    """A run whose apply waits at the gate, and its pod."""
    run = daemon.run("app", "--auto-apply")
    node.pod(run, "plan").start().finish()
    pod = node.pod(run, "apply").start()
    run.wait_until("the gate", (scratch / "ledger").exists)
    return run, pod


def resources(daemon):
    state = json.loads(daemon.cli("state", "pull", "app").stdout)
    return [resource["name"] for resource in state["resources"]]


def test_plan_and_apply(configure, daemon, cluster, node, scratch):
    configure().start()
    (scratch / "open").touch()
    run = daemon.run("app")
    plan = node.pod(run, "plan")
    plan.start().finish()
    run.expect("Needs Confirmation")
    is_removed(cluster, run)
    apply = node.pod(run.confirm(), "apply")
    apply.start().finish()
    log = run.expect("Applied").log()
    assert plan.name in log
    assert apply.name in log
    assert daemon.outputs("app") == {"done": True}
    assert plan.env != apply.env
    for pod in (plan, apply):
        assert pod.env["SIGNALBOX_AGENT_TOKEN"] not in json.dumps(pod.manifest) + log + daemon.log()
    is_removed(cluster, run)


def test_a_pod_that_is_started_twice_applies_once(configure, daemon, node, scratch):
    configure().start()
    run, pod = applying(daemon, node, scratch)
    twin = pod.spawn("other-disk")
    assert "another pod has claimed this job" in twin.communicate(timeout=TIMEOUT_SECONDS)[1]
    (scratch / "open").touch()
    pod.finish()
    run.expect("Applied")
    assert "the job has ended" in pod.spawn("disk").communicate(timeout=TIMEOUT_SECONDS)[1]
    assert (scratch / "ledger").read_text() == "apply\n"


def test_eviction_stores_the_state_and_the_log(configure, daemon, cluster, node, scratch):
    configure().start()
    run, pod = applying(daemon, node, scratch)
    pod.evict()
    pod.process.terminate()
    pod.finish()
    log = run.expect("Apply Errored").log()
    assert "Interrupt received" in log
    assert "its pod was evicted" in log
    assert "first" in resources(daemon)
    assert not daemon.is_locked("app")
    is_removed(cluster, run)


@pytest.mark.slow
def test_a_cut_grace_period_keeps_the_state(configure, daemon, node, scratch):
    configure().start()
    run, pod = applying(daemon, node, scratch)
    files = daemon.data_dir / "runs" / run.id
    wait_for("a checkpoint", lambda: any("first" in path.read_text() for path in files.glob("checkpoint*")))
    pod.process.kill()
    (scratch / "open").touch()
    end = {"terminated": {"exitCode": 137}}
    pod.report("Failed", end, reason="Evicted", message="Pod ephemeral local storage usage exceeds 1Gi")
    waits_for(run, "ephemeral local storage")
    run.act("cancel", "--force").finished()
    assert "first" in resources(daemon)
    assert daemon.is_locked("app")


def test_cancel(configure, daemon, cluster, node, scratch):
    configure(max_jobs=1).start()
    run, pod = applying(daemon, node, scratch)
    other = waits_for(daemon.run("other"), "max_jobs is 1")
    assert not cluster.items(JOBS, other)
    run.act("cancel")
    pod.finish()
    assert "evicted" not in run.expect("Canceled").log()
    assert "first" in resources(daemon)
    node.pod(other, "plan")
    other.act("cancel").expect("Canceled")
    is_removed(cluster, other)


def test_a_killed_apply_is_explained_and_never_repeated(configure, daemon, cluster, node, scratch):
    configure().start()
    run, pod = applying(daemon, node, scratch)
    pod.process.kill()
    (scratch / "open").touch()
    pod.finish(-signal.SIGKILL)
    waits_for(run, "exited with status 137")
    assert "force-cancel" in run.show()["waits_for"]
    assert len([job for job in cluster.items(JOBS, run) if "apply" in job["metadata"]["name"]]) == 1


def test_a_daemon_crash(configure, daemon, cluster, node, scratch):
    configure().start()
    run = daemon.run("app", "--auto-apply")
    plan = node.pod(run, "plan")
    (job,) = cluster.items(JOBS, run)
    daemon.kill()
    # as if it had crashed between creating the Job and the Secret
    cluster.request("DELETE", f"{CORE}/secrets/{job['metadata']['name']}")
    daemon.serve()
    assert node.pod(run, "plan").name == plan.name
    plan.start().finish()
    apply = node.pod(run, "apply").start()
    run.wait_until("the gate", (scratch / "ledger").exists)
    daemon.kill()
    (scratch / "open").touch()
    daemon.serve()
    apply.finish()
    assert "Apply complete!" in run.expect("Applied").log()
    assert (scratch / "ledger").read_text() == "apply\n"
    is_removed(cluster, run)


def test_an_unschedulable_pod(configure, daemon, cluster):
    configure(TEMPLATE.replace("cpu: 500m", "cpu: 500")).start()
    run = waits_for(daemon.run("app"), "Insufficient cpu")
    configure(start_time_limit="1s").restart()
    error = run.expect("Plan Errored").show()["error"]
    assert "start_time_limit" in error
    assert "cannot be scheduled" in error
    is_removed(cluster, run)


def apply_in_pods(daemon, node, files, **settings):
    """Applies a configuration with providers, and checks that no pod has filled a cache."""
    node.terraformrc(filesystem_mirror(PACKED))
    daemon.workspace("app", files, agent_pool="cluster", **settings)
    daemon.start()
    run = daemon.run("app", "--auto-apply")
    for stage in ("plan", "apply"):
        node.pod(run, stage).start().finish()
        disk = node.directory / "disk"
        assert (disk / "agent.key").exists()
        assert not {"providers", "modules"} & {path.name for path in disk.rglob("*")}
    return run.expect("Applied")


def test_a_pod_fills_no_cache(configure, daemon, node):
    log = apply_in_pods(configure(), node, {"main.tf": 'resource "random_pet" "this" {}'}).log()
    assert log.count("- Fetching registry.terraform.io/hashicorp/random") == 2
    assert "- Testing this engine" not in log


@pytest.mark.slow
def test_a_pod_reads_the_schemas_of_a_large_provider(configure, daemon, node, moto):
    files = {"main.tf": moto.provider() + 'resource "aws_sns_topic" "this" { name = "topic" }'}
    run = apply_in_pods(configure(), node, files, environment=moto.env)
    assert_served(run)
    assert [run.log().count(line) for line in (FILLED, USED)] == [2, 2]
    assert moto.client("sns").list_topics()["Topics"]


def test_a_pod_that_does_not_start(configure, daemon, cluster, node):
    configure(TEMPLATE.replace("--writable-path", "--misspelled")).start()
    run = daemon.run("app")
    evicted = node.pod(run, "plan")
    evicted.report("Pending", {"waiting": {"reason": "ImagePullBackOff"}})
    waits_for(run, "ImagePullBackOff")
    evicted.evict()
    rejected = node.pod(run, "plan", other_than=evicted)
    rejected.report("Failed", {}, reason="OutOfcpu", message="Pod was rejected: not enough cpu")
    node.pod(run, "plan", other_than=rejected).start().finish(2)
    error = run.expect("Plan Errored").show()["error"]
    assert "failed before it started the plan" in error
    assert "--misspelled" in error
    is_removed(cluster, run)


def test_a_full_quota(configure, daemon, cluster, node):
    cluster.kubectl("-n", NAMESPACE, "create", "quota", "none", "--hard=pods=0")
    try:
        wait_for("the quota", lambda: cluster.items(f"{CORE}/resourcequotas")[0]["status"].get("used"))
        configure().start()
        run = waits_for(daemon.run("app"), "exceeded quota")
    finally:
        cluster.request("DELETE", f"{CORE}/resourcequotas/none")
    node.pod(run, "plan")


def test_wrong_settings_are_named(configure, daemon, cluster):
    configure().start()
    working = daemon.config.read_text()
    (daemon.directory / "pod.yaml").write_text(TEMPLATE.replace("resources:", "resourcez:"))
    wait_for("the rejection", lambda: "agent_pool.cluster.kubernetes.pod_template" in daemon.log())
    assert "resourcez" in daemon.log()
    assert "reloaded the config file" not in daemon.log()
    daemon.stop()

    def start(template=TEMPLATE, old="", new=""):
        (daemon.directory / "pod.yaml").write_text(template)
        daemon.config.write_text(working.replace(str(old), str(new)))
        return execute("signalbox", "serve", "--config", daemon.config, env=daemon.env, status=2).stderr

    assert "kubernetes.pod_template" in start(TEMPLATE.replace("image:", "#"))
    assert "violates PodSecurity" in start(TEMPLATE.replace("Escalation: false", "Escalation: true"))
    assert "`namespace`" in start(old=NAMESPACE, new="default")
    broken = cluster.directory / "broken"
    broken.write_text("users: [secret-text")
    wrong_ca = cluster.directory / "wrong-ca"
    trustme.CA().cert_pem.write_to_path(cluster.directory / "other.pem")
    wrong_ca.write_text(cluster.kubeconfig.read_text().replace("ca.pem", "other.pem"))
    for kubeconfig in (
        cluster.write_kubeconfig("wrong-token", "secret-text"),
        wrong_ca,
        cluster.directory / "missing",
        broken,
    ):
        error = start(old=cluster.kubeconfig, new=kubeconfig)
        assert "kubernetes.kubeconfig" in error
        assert "secret-text" not in error
    assert "no in-cluster credentials" in start(old="kubeconfig =", new="#")


def test_creating_pods_is_optional(configure, daemon, cluster):
    patch = json.dumps([{"op": "remove", "path": "/rules/3"}])
    cluster.kubectl("-n", NAMESPACE, "patch", "role", "signalbox", "--type=json", "--patch", patch)
    try:
        configure().start()
    finally:
        cluster.kubectl("apply", "-f", MANIFESTS / "rbac.yaml")
    assert "a dry run of the pool's pod was refused" in daemon.log()


def test_an_api_server_outage_pauses_work(configure, daemon, cluster, node, scratch):
    configure().start()
    run, pod = applying(daemon, node, scratch)
    cluster.kill("kube-apiserver")
    try:
        daemon.restart()
        assert "the pool's runs will wait" in daemon.log()
        other = waits_for(daemon.run("other"), "cannot use the API server")
        (scratch / "open").touch()
        run.expect("Applied")
    finally:
        cluster.start_api_server()
    pod.finish()
    other.wait_until("the Job's Secret", lambda: cluster.items(f"{CORE}/secrets", other))
