"""A release of the Helm chart, in a namespace that enforces the `restricted` Pod Security level."""

import hashlib
import json
from pathlib import Path
from subprocess import CompletedProcess

from .daemon import Daemon
from .kubelet import Kubelet
from .kubernetes import Cluster
from .tools import TOOLS
from .util import execute, wait_for

CHART = Path(__file__).parent.parent / "chart"
IMAGE = {"image": {"repository": "registry.example.com/signalbox"}}


def helm(*arguments: str | Path, values: dict, status: int = 0) -> CompletedProcess:
    program = TOOLS / "kubernetes-helm/bin/helm"
    return execute(program, *arguments, CHART, "--values=-", stdin=json.dumps(IMAGE | values), status=status)


def digest(token: str) -> str:
    return hashlib.sha256(token.encode()).hexdigest()


class Release:
    """Its namespace has its name. `client` sends commands to a ready daemon."""

    def __init__(self, directory: Path, cluster: Cluster, name: str) -> None:
        self.cluster = cluster
        self.name = name
        self.client = Daemon(directory / "client")
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        cluster.request("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
        self.kubelet = Kubelet(directory / "kubelet", cluster, [name, f"{name}-runs"])

    def secret(self, name: str, **data: str) -> dict:
        """Creates a Secret, and returns the values that name it."""
        secret = {"metadata": {"name": name}, "stringData": data}
        self.cluster.request("POST", f"/api/v1/namespaces/{self.name}/secrets", secret)
        return {"existingSecret": name}

    def helm(self, command: str, values: dict, status: int = 0) -> CompletedProcess:
        options = ["--kubeconfig", self.cluster.admin, "--namespace", self.name]
        return helm(command, self.name, *options, values=values, status=status)

    def deploy(self, command: str, values: dict) -> None:
        """Installs or upgrades, and waits for the rollout."""
        assert "PodSecurity" not in self.helm(command, values).stderr
        (service,) = self.cluster.items(f"/api/v1/namespaces/{self.name}/services")
        ready = wait_for("the rollout", lambda: self._is_rolled_out() and self.kubelet.endpoints(service))
        self.client.url = f"http://{ready[0]}:8080"

    def _is_rolled_out(self) -> bool:
        self.kubelet.check()
        apps = f"/apis/apps/v1/namespaces/{self.name}"
        return all(
            item["status"].get("observedGeneration") == item["metadata"]["generation"]
            and item["status"].get(count) == item["spec"]["replicas"]
            for item in self.cluster.items(f"{apps}/deployments") + self.cluster.items(f"{apps}/statefulsets")
            for count in ("replicas", "updatedReplicas", "readyReplicas")
        )

    def close(self) -> None:
        self.kubelet.close()
