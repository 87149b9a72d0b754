"""A cluster of daemons whose pool runs Kubernetes Jobs."""

import signal
from contextlib import closing

from harness import kubernetes
from harness.samples import gated
from harness.util import wait_for


def test_jobs_continue_under_the_next_leader(cluster, tmp_path_factory, scratch):
    cluster.workspace("app", gated(scratch))
    with (
        closing(kubernetes.Cluster(tmp_path_factory.mktemp("kubernetes"))) as control_plane,
        closing(kubernetes.Node(tmp_path_factory.mktemp("node"), control_plane)) as node,
    ):
        control_plane.start()
        template = tmp_path_factory.mktemp("pool") / "pod.yaml"
        template.write_text(kubernetes.template_sharing_tmp())
        cluster.extra_config = control_plane.pool("private", pod_template=template, address=cluster.url)
        cluster.start(agents=0)

        run = cluster.run("app", "--auto-apply")
        plan = node.pod(run, "plan")
        cluster.fail_over()
        plan.start().finish()
        apply = node.pod(run, "apply").start()
        run.wait_until("it applies", (scratch / "started").exists)
        cluster.fail_over(signal.SIGKILL)
        (scratch / "go").touch()
        apply.finish()

        assert "Apply complete!" in run.expect("Applied").log()
        assert (scratch / "started").read_text() == "apply\n"
        assert cluster.outputs("app") == {"done": True}
        wait_for("the Jobs to be deleted", lambda: not control_plane.items(kubernetes.JOBS))
