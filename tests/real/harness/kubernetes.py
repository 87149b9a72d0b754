"""A Kubernetes control plane with one node and no kubelet. `Pod` takes the kubelet's place."""

import base64
import json
import platform
import shutil
import ssl
import subprocess
import urllib.request
from pathlib import Path

import trustme

from .tools import TOOLS, Account
from .util import TIMEOUT_SECONDS, execute, hcl_attributes, unused_port, wait_for

MANIFESTS = Path(__file__).parent.parent / "manifests"
NAMESPACE = "signalbox-runs"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
JOBS = f"/apis/batch/v1/namespaces/{NAMESPACE}/jobs"
ADMIN_TOKEN = "token-of-the-cluster-admin"


class Cluster:
    """Has the manifests of config/kubernetes applied. `kubeconfig` is of the daemon's service account."""

    def __init__(self, directory):
        self.directory = directory
        self.processes = {}
        self.port = unused_port()
        self.url = f"https://127.0.0.1:{self.port}"
        authority = trustme.CA()
        authority.cert_pem.write_to_path(directory / "ca.pem")
        certificate = authority.issue_cert("127.0.0.1")
        certificate.cert_chain_pems[0].write_to_path(directory / "cert.pem")
        certificate.private_key_pem.write_to_path(directory / "key.pem")
        self.tls = ssl.create_default_context(cafile=directory / "ca.pem")
        (directory / "tokens.csv").write_text(f"{ADMIN_TOKEN},admin,1,system:masters\n")
        self.admin = self.write_kubeconfig("admin", ADMIN_TOKEN)
        self.etcd = f"http://127.0.0.1:{unused_port()}"

    def start(self):
        peer = f"http://127.0.0.1:{unused_port()}"
        self.spawn(
            "etcd/bin/etcd",
            f"--listen-client-urls={self.etcd} --advertise-client-urls={self.etcd} --listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer} --initial-cluster=default={peer}",
        )
        self.start_api_server()
        common = "--kubeconfig=admin --secure-port=0 --leader-elect=false"
        controllers = "--controllers=job,serviceaccount,garbagecollector,resourcequota"
        controllers += ",deployment,replicaset,statefulset,disruption"
        self.spawn("kubernetes-server/bin/kube-controller-manager", common, controllers)
        self.spawn("kubernetes-server/bin/kube-scheduler", common)
        self.kubectl("apply", "-f", MANIFESTS / "rbac.yaml")
        self.kubectl("apply", "--dry-run=server", "-f", MANIFESTS / "daemon.yaml")
        capacity = {"cpu": "64", "memory": "256Gi", "ephemeral-storage": "1Ti", "pods": "100"}
        labels = {"kubernetes.io/arch": "arm64" if platform.machine() == "aarch64" else "amd64"}
        node = {"metadata": {"name": "node", "labels": labels}, "status": {"capacity": capacity}}
        self.request("POST", "/api/v1/nodes", node)
        token = self.kubectl("-n", "signalbox", "create", "token", "signalbox").strip()
        self.kubeconfig = self.write_kubeconfig("daemon", token)
        wait_for("the default service account", lambda: self.items(f"{CORE}/serviceaccounts"))

    def pool(self, name, **settings):
        """The `agent_pool` block of a pool that runs its Jobs here."""
        settings = {"namespace": NAMESPACE, "kubeconfig": self.kubeconfig} | settings
        return f'agent_pool "{name}" {{\nkubernetes {{\n{hcl_attributes(settings)}}}\n}}\n'

    def start_api_server(self):
        self.spawn(
            "kubernetes-server/bin/kube-apiserver",
            f"--etcd-servers={self.etcd} --bind-address=127.0.0.1 --secure-port={self.port}",
            "--advertise-address=127.0.0.1 --endpoint-reconciler-type=none",
            "--tls-cert-file=cert.pem --tls-private-key-file=key.pem",
            "--token-auth-file=tokens.csv --authorization-mode=RBAC",
            f"--service-account-issuer={self.url} --service-account-key-file=key.pem",
            "--service-account-signing-key-file=key.pem",
            "--disable-admission-plugins=TaintNodesByCondition",
            "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
        )

        def is_ready():
            for name, process in self.processes.items():
                assert process.poll() is None, (self.directory / f"{name}.log").read_text()
            try:
                return self.request("GET", "/readyz")
            except OSError:
                return False

        wait_for("the API server", is_ready)

    def spawn(self, program, *options):
        name = Path(program).name
        with (self.directory / f"{name}.log").open("a") as log:
            command = [TOOLS / program, *" ".join(options).split()]
            self.processes[name] = subprocess.Popen(command, cwd=self.directory, stdout=log, stderr=log)

    def kill(self, name):
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def close(self):
        for name in list(self.processes):
            self.kill(name)

    def write_kubeconfig(self, name, token):
        cluster = {"server": self.url, "certificate-authority": str(self.directory / "ca.pem")}
        config = {
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": token}}],
        }
        (self.directory / name).write_text(json.dumps(config))
        return self.directory / name

    def kubectl(self, *arguments):
        return execute(TOOLS / "kubernetes-client/bin/kubectl", "--kubeconfig", self.admin, *arguments).stdout

    def request(self, method, path, body=None):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {ADMIN_TOKEN}", "Content-Type": kind}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, headers, method=method)
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS, context=self.tls) as response:
            return response.read()

    def evict(self, pod: str, namespace: str = NAMESPACE) -> None:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        self.request("POST", f"/api/v1/namespaces/{namespace}/pods/{pod}/eviction", eviction)

    def items(self, path, run=None):
        """Lists objects; with `run`, only that run's."""
        items = json.loads(self.request("GET", path))["items"]
        return [item for item in items if not run or item["metadata"]["name"].startswith(run.id.lower())]


class Node(Account):
    """Starts the commands of pods on this machine."""

    def __init__(self, directory, cluster):
        super().__init__(directory / "home")
        self.directory = directory
        self.cluster = cluster
        self.processes = []

    def pod(self, run, stage, other_than=None):
        """Waits until the stage has a scheduled pod and a Secret."""

        def find():
            secrets = {item["metadata"]["name"]: item for item in self.cluster.items(f"{CORE}/secrets", run)}
            for pod in self.cluster.items(f"{CORE}/pods", run):
                metadata = pod["metadata"]
                (owner,) = metadata.get("ownerReferences") or [{"name": ""}]
                secret = secrets.get(owner["name"])
                is_wanted = f".{stage}." in metadata["labels"]["signalbox/job"] and "nodeName" in pod["spec"]
                is_new = not other_than or other_than.name != metadata["name"]
                has_secret = secret and secret["metadata"]["ownerReferences"][0]["uid"] == owner["uid"]
                if is_wanted and is_new and has_secret:
                    return Pod(self, pod, secrets)
            return None

        return wait_for(f"the pod of the {stage}", find)

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()


class Pod:
    def __init__(self, node, manifest, secrets):
        self.node = node
        self.manifest = manifest
        self.name = manifest["metadata"]["name"]
        self.path = f"{CORE}/pods/{self.name}"
        (self.container,) = manifest["spec"]["containers"]
        self.env = {}
        for variable in self.container["env"]:
            reference = variable["valueFrom"]["secretKeyRef"]
            value = secrets[reference["name"]]["data"][reference["key"]]
            self.env[variable["name"]] = base64.b64decode(value).decode()

    def spawn(self, disk):
        """Runs the container's command. The directory `disk` is emptied, and replaces its volume."""
        directory = self.node.directory / disk
        shutil.rmtree(directory, ignore_errors=True)
        (mount,) = (one for one in self.container["volumeMounts"] if one["name"] == "signalbox-data")
        arguments = [directory if word == mount["mountPath"] else word for word in self.container["args"]]
        process = subprocess.Popen(
            ["signalbox", *arguments, "--name", self.name],
            env=self.node.env | self.env,
            stdin=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.node.processes.append(process)
        return process

    def start(self):
        self.report("Running", {"running": {}})
        self.process = self.spawn("disk")
        return self

    def finish(self, status=0):
        """Waits for the command, and reports its end."""
        log = self.process.communicate(timeout=TIMEOUT_SECONDS)[1]
        assert self.process.returncode == status, log
        assert self.env["SIGNALBOX_AGENT_TOKEN"] not in log
        code = status if status >= 0 else 128 - status
        end = {"exitCode": code, "message": log[-2048:] if code else ""}
        self.report("Failed" if code else "Succeeded", {"terminated": end})

    def report(self, phase, state, **details):
        container = {"name": "agent", "state": state, "image": "image", "imageID": "", "ready": False}
        status = {"phase": phase, "containerStatuses": [container | {"restartCount": 0}]}
        self.node.cluster.request("PATCH", f"{self.path}/status", {"status": status | details})

    def evict(self):
        self.node.cluster.evict(self.name)


def template_sharing_tmp() -> str:
    """The shipped pod template, for tests that meet their runs in /tmp."""
    shipped = (MANIFESTS / "pod-template.yaml").read_text()
    return shipped.replace("- args: []", "- args: [--writable-path=/tmp]")
