"""The Helm chart against a real control plane."""

import shutil
from contextlib import closing
from urllib.error import HTTPError

import pytest
import yaml

from harness.helm import Release, digest, helm
from harness.kubernetes import Cluster
from harness.servers import Minio, Postgres
from harness.tools import PACKED
from harness.util import execute, wait_for, write_files

NULL = "registry.terraform.io/hashicorp/null"
APP = """
variable "command" { default = "true" }
resource "null_resource" "app" {
  triggers = { time = timestamp() }
  provisioner "local-exec" { command = var.command }
}
"""
BUILT_IN = APP.replace("null_resource", "terraform_data").replace("triggers", "triggers_replace")
GATE = "cd /srv/shared; echo apply >>ledger; until [ -e open ]; do sleep 0.1; done"
WRITABLE = ["--writable-path=/srv/shared"]
POD = {
    "env": [{"name": "CLOUD_ROLE", "value": "deployer"}],
    "volumes": [{"name": "shared", "persistentVolumeClaim": {"claimName": "shared"}}],
    "volumeMounts": [{"name": "shared", "mountPath": "/srv/shared"}],
}
HAS_ROLE = 'test "$CLOUD_ROLE" = deployer'


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with closing(Cluster(tmp_path_factory.mktemp("cluster"))) as cluster:
        cluster.start()
        yield cluster


@pytest.fixture
def release(request, tmp_path, cluster):
    with closing(Release(tmp_path, cluster, request.node.name.replace("_", "-"))) as release:
        write_files(release.kubelet.claim("shared"), {"app/main.tf": APP, "built-in/main.tf": BUILT_IN})
        yield release


def config(release, *workspaces):
    owner = f'user "owner" {{ token_sha256 = "{digest(release.client.token)}" }}'
    lines = ['organization = "acme"', owner, 'team "owners" { members = ["owner"] }', *workspaces]
    return {"main": "\n".join(lines)}


def workspace(name, source="built-in", pool=None):
    setting = f'agent_pool = "{pool}"' if pool else ""
    return f'workspace "{name}" {{\nsource "directory" {{ path = "/srv/shared/{source}" }}\n{setting}\n}}'


def start_apply(release, check):
    """Returns a run of `app` that has passed the shell command `check`, and waits at the gate."""
    run = release.client.queue("app", command=f"{check} || exit 1; {GATE}")
    return run.wait_until("the gate", (release.kubelet.claim("shared") / "ledger").exists)


def restart_during(run, release, values):
    before = release.client.url
    values["config"]["server"] = "max_connections_per_address = 2000"
    release.deploy("upgrade", values)
    assert release.client.url != before
    shared = write_files(release.kubelet.claim("shared"), {"open": ""})
    run.expect("Applied")
    assert (shared / "ledger").read_text() == "apply\n"


def test_job_pool(release, cluster):
    shutil.copytree(PACKED / NULL, release.kubelet.claim("providers") / NULL)
    volume = {"persistentVolumeClaim": {"claimName": "providers"}}
    mirror = {"path": "/srv/providers", "volume": volume, "direct": False}
    args = [*WRITABLE, "--writable-path=/srv/providers"]
    values = {
        "config": config(release, workspace("app", "app", "jobs")),
        "pod": POD,
        "ingress": {"host": "signalbox.example.com", "className": "nginx", "tlsSecret": "tls"},
        "jobs": {"pools": {"jobs": {"providerMirror": mirror, "args": args, "passEnv": ["CLOUD_*"]}}},
    }
    release.deploy("install", values)
    run = start_apply(release, f"{HAS_ROLE} && ! touch /srv/providers/file")

    (pod,) = (one.name for one in list(release.kubelet.containers.values()) if "-apply-" in one.name)
    budgets = f"/apis/policy/v1/namespaces/{release.name}-runs/poddisruptionbudgets"
    wait_for("the budget", lambda: cluster.items(budgets)[0]["status"]["currentHealthy"])
    with pytest.raises(HTTPError, match="429"):
        cluster.evict(pod, f"{release.name}-runs")
    restart_during(run, release, values)


@pytest.mark.slow
def test_one_daemon(release):
    key = execute("signalbox", "encryption", "key").stdout
    values = {
        "config": config(release),
        "pod": POD,
        "encryption": release.secret("encryption", key=key),
        "daemon": {"metrics": True, "passEnv": ["CLOUD_*"]},
    }
    release.deploy("install", values)
    client, before = release.client, release.client.url
    values["config"] = config(release, workspace("app"))
    release.deploy("upgrade", values)
    assert client.url == before
    wait_for("the reload", lambda: client.api("organizations/acme/workspaces")["data"])
    hidden = "! cat /etc/signalbox/signalbox.hcl && ! cat /etc/signalbox-secrets/encryption/key"
    run = client.queue("app", command=f"{HAS_ROLE} && {hidden}").expect("Applied")

    (pod,) = release.kubelet.containers.values()
    execute(*pod.sandbox(), "signalbox", "doctor", env=pod.env)

    as_cluster = {"config": {"existingSecret": "own"}, "cluster": {"enabled": True}}
    assert "empty volumes" in release.helm("upgrade", as_cluster, status=1).stderr

    release.deploy("upgrade", values | {"daemon": {"maintenance": True}})
    (idle,) = release.kubelet.containers.values()
    data, backup = "/var/lib/signalbox/data", "/var/lib/signalbox/backup"
    script = f"signalbox backup {backup} && mv {data} {data}.old && signalbox restore {backup}"
    execute(*idle.sandbox(), "sh", "-c", script, env=idle.env)
    release.deploy("upgrade", values)
    run.expect("Applied")


@pytest.mark.slow
def test_cluster_with_agents(release, tmp_path):
    with closing(Postgres(tmp_path / "postgres")) as postgres, closing(Minio(tmp_path / "minio")) as minio:
        bucket, token = minio.bucket(), "token-of-the-agent-pool"
        keys = {name: bucket.pop(name) for name in ("access_key", "secret_key")}
        pool = {"tokenSha256": [digest(token)], "replicas": 1, "args": WRITABLE, "passEnv": ["CLOUD_*"]}
        values = {
            "config": config(release, workspace("app")),
            "pod": POD,
            "database": release.secret("database", url=postgres.database()),
            "bucket": release.secret("bucket", **keys) | {"settings": bucket},
            "cluster": {"enabled": True, "agentPool": "default"},
            "agents": {"pools": {"default": release.secret("pool", token=token) | pool}},
        }
        release.deploy("install", values)
        restart_during(start_apply(release, f"{HAS_ROLE} && ! cat /etc/signalbox/token"), release, values)


@pytest.mark.slow
@pytest.mark.parametrize("fallback", ["registry", "network mirror"])
def test_only_missing_providers_are_downloaded(tmp_path, terraform, registry, fallback):
    shutil.copytree(PACKED / NULL, tmp_path / "mirror" / NULL)
    mirror = {"path": str(tmp_path / "mirror")}
    if fallback == "network mirror":
        mirror |= {"url": f"{registry.url}/mirror/", "direct": False}
    values = {"config": {"main": "#"}, "jobs": {"pools": {"a": {"providerMirror": mirror}}}}
    objects = yaml.safe_load_all(helm("template", values=values).stdout)
    (files,) = (one["data"] for one in objects if one["kind"] == "ConfigMap")
    registry.connect(terraform, terraformrc=registry.as_public_registry() + files["terraformrc"])
    terraform(write_files(tmp_path / "app", {"main.tf": APP + 'resource "random_pet" "a" {}'}), "init")
    assert registry.downloads == {"random": 1}


def test_agents_only():
    pools = {"a": {"existingSecret": "a", "replicas": 0, "disruptionBudget": False}}
    values = {"daemon": {"enabled": False}, "publicUrl": "https://example.com", "agents": {"pools": pools}}
    lines = helm("template", values=values).stdout.splitlines()
    assert [line[6:] for line in lines if line.startswith("kind: ")] == ["ServiceAccount", "StatefulSet"]
    assert {"replicas: 0", "- --address=https://example.com"} <= set(map(str.strip, lines))


@pytest.mark.parametrize(
    ("values", "error"),
    [
        ({"image": {}}, "set image.repository"),
        ({"jobs": {"pools": {"a": {"maxJob": 1}}}}, "maxJob"),
        ({"jobs": {"pools": {"a" * 50: {}}}}, "shorten the name"),
        ({"jobs": {"namespace": "default"}}, "another namespace"),
        ({"jobs": {"pools": {"a": {"providerMirror": {"direct": False}}}}}, "providerMirror.path"),
        ({"agents": {"pools": {"a": {"existingSecret": "a"}}}}, "tokenSha256"),
        ({"cluster": {"enabled": True}}, "needs database"),
        ({"config": {"existingSecret": "a"}, "database": {"existingSecret": "b"}}, "database has no effect"),
    ],
)
def test_wrong_values(values, error):
    assert error in helm("template", values={"config": {"main": "#"}} | values, status=1).stderr
