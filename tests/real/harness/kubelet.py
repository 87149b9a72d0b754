"""Runs the pods of some namespaces with bubblewrap, in place of a kubelet.

As in a container, a command is PID 1, has a read-only root with the pod's volumes, and cannot create
namespaces. The image is this machine's programs. Pods share the network, with a loopback address each.
"""

import base64
import itertools
import json
import os
import signal
import socket
import subprocess
import tempfile
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from urllib.error import HTTPError

from .kubernetes import Cluster
from .tools import TOOLS

IMAGE = ["/usr", "/bin", "/lib", "/lib64", "/etc/ssl", "/etc/passwd", "/etc/alternatives"]
ADDRESSES = (f"127.0.1.{number}" for number in itertools.count(1))


def project(directory: Path, files: dict[str, str]) -> None:
    """Replaces a volume's files at once, with the same links as a kubelet."""
    previous = list((directory / "..data").resolve().glob("*"))
    if files == {path.name: path.read_text() for path in previous}:
        return
    version = Path(tempfile.mkdtemp(prefix="..", dir=directory))
    for name, text in files.items():
        (version / name).write_text(text)
    (directory / "..next").symlink_to(version.name)
    (directory / "..next").replace(directory / "..data")
    for name in files:
        with suppress(FileExistsError):
            (directory / name).symlink_to(f"..data/{name}")
    for path in previous:
        path.unlink()


class Kubelet:
    def __init__(self, directory: Path, cluster: Cluster, namespaces: list[str]) -> None:
        directory.mkdir()
        self.directory = directory
        self.cluster = cluster
        self.namespaces = namespaces
        self.containers: dict[str, Container] = {}
        self.hosts = directory / "hosts"
        self.hosts.touch()
        self._closed = threading.Event()
        self._loop = ThreadPoolExecutor(1).submit(self._run)

    def claim(self, name: str) -> Path:
        """The directory of a PersistentVolumeClaim."""
        return self.directory / "claims" / name

    def endpoints(self, service: dict) -> list[str]:
        """The addresses of a Service's ready pods."""
        selector = service["spec"]["selector"].items()
        ready = [one for one in list(self.containers.values()) if one.is_ready]
        return [one.ip for one in ready if selector <= one.pod["metadata"]["labels"].items()]

    def check(self) -> None:
        """Raises the error that stopped the kubelet, if any."""
        if self._loop.done():
            self._loop.result()

    def close(self) -> None:
        self._closed.set()
        self._loop.exception()
        for container in self.containers.values():
            container.send(signal.SIGKILL)
            container.process.wait()
        for log in self.directory.glob("*.log"):
            print(log.name, log.read_text(), sep="\n")
        self.check()

    def _list(self, kind: str) -> list[dict]:
        paths = [f"/api/v1/namespaces/{namespace}/{kind}" for namespace in self.namespaces]
        return [item for path in paths for item in self.cluster.items(path)]

    def _run(self) -> None:
        while not self._closed.wait(0.3):
            try:
                self._sync()
            except HTTPError as error:
                # The pod was just deleted or replaced, or its Secret does not exist yet.
                if error.code not in (404, 409, 422):
                    raise

    def _sync(self) -> None:
        pods = [pod for pod in self._list("pods") if "deletionTimestamp" not in pod["metadata"]]
        wanted = {pod["metadata"]["uid"]: pod for pod in pods}
        for uid in self.containers.keys() - wanted.keys():
            if self.containers[uid].stop():
                del self.containers[uid]
        lines = ["127.0.0.1 localhost\n"]
        for service in self._list("services"):
            name = "{name}.{namespace}.svc".format(**service["metadata"])
            lines += [f"{ip} {name}\n" for ip in self.endpoints(service)]
        if self.hosts.read_text() != "".join(lines):
            self.hosts.write_text("".join(lines))
        for uid, pod in wanted.items():
            if uid in self.containers:
                self.containers[uid].sync()
            # Pods with claims are never scheduled, so their deletion does not wait for the process.
            elif self.containers.keys() <= wanted.keys():
                self.containers[uid] = Container(self, pod)


class Container:
    def __init__(self, kubelet: Kubelet, pod: dict) -> None:
        self.kubelet = kubelet
        self.pod = pod
        self.name = pod["metadata"]["name"]
        (self.spec,) = pod["spec"]["containers"]
        self.ip = next(ADDRESSES)
        self.is_ready = self._is_stopping = False
        self._api = f"/api/v1/namespaces/{pod['metadata']['namespace']}"
        self._token = ""
        self._reported: dict = {}
        self.env = {
            "PATH": os.environ["PATH"],
            "HOME": "/var/lib/signalbox",
            "KUBERNETES_SERVICE_HOST": "127.0.0.1",
            "KUBERNETES_SERVICE_PORT": str(kubelet.cluster.port),
        } | {variable["name"]: self._value(variable) for variable in self.spec.get("env", [])}
        command = [*self.sandbox(), *self.spec.get("command", ["signalbox"]), *self.spec.get("args", [])]
        with (kubelet.directory / f"{self.name}.log").open("a") as log:
            self.process = subprocess.Popen(
                command, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def sandbox(self) -> list[str | Path]:
        """The prefix of a command that sees this container's files."""
        command = [TOOLS / "bubblewrap/bin/bwrap", "--unshare-user", "--disable-userns", "--unshare-pid"]
        command += ["--as-pid-1", "--unshare-uts", "--hostname", self.name]
        command += ["--proc", "/proc", "--dev", "/dev", "--ro-bind", self.kubelet.hosts, "/etc/hosts"]
        for path in [*IMAGE, *os.environ["PATH"].split(":")]:
            command += ["--ro-bind-try", path, path]
        volumes = self._volumes()
        for mount in self.spec["volumeMounts"]:
            option = "--ro-bind" if mount.get("readOnly") else "--bind"
            command += [option, volumes[mount["name"]], mount["mountPath"]]
        return [*command, "--dir", self.env["HOME"], "--chdir", "/", "--remount-ro", "/"]

    def _request(self, path: str, method: str = "GET", body: dict | None = None) -> dict:
        return json.loads(self.kubelet.cluster.request(method, f"{self._api}/{path}", body))

    def _secret(self, name: str) -> dict[str, str]:
        data = self._request(f"secrets/{name}")["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def _value(self, variable: dict) -> str:
        match variable.get("valueFrom"):
            case {"fieldRef": {"fieldPath": "status.podIP"}}:
                return self.ip
            case {"secretKeyRef": {"name": name, "key": key}}:
                return self._secret(name)[key]
        return variable["value"]

    def _files(self, volume: dict) -> dict[str, str]:
        match volume:
            case {"secret": {"secretName": name}}:
                # The only change to what the chart renders, because pods share the network.
                listen = ('"0.0.0.0:', '"${env("POD_IP")}:')
                return {key: text.replace(*listen) for key, text in self._secret(name).items()}
            case {"configMap": {"name": name}}:
                return self._request(f"configmaps/{name}")["data"]
            case {"projected": _}:
                path = f"serviceaccounts/{self.pod['spec']['serviceAccountName']}/token"
                self._token = self._token or self._request(path, "POST", {"spec": {}})["status"]["token"]
                ca = (self.kubelet.cluster.directory / "ca.pem").read_text()
                return {"token": self._token, "ca.crt": ca, "namespace": self.pod["metadata"]["namespace"]}
        return {}

    def _volumes(self) -> dict[str, Path]:
        """Creates or updates the volumes, and returns their directories."""
        directories = {}
        for volume in self.pod["spec"]["volumes"]:
            directory = self.kubelet.directory / self.ip / volume["name"]
            if claim := volume.get("persistentVolumeClaim"):
                directory = self.kubelet.claim(claim["claimName"])
            directory.mkdir(parents=True, exist_ok=True)
            project(directory, self._files(volume))
            directories[volume["name"]] = directory
        return directories

    def _passes(self, probe: dict) -> bool:
        action = probe.get("httpGet") or probe["tcpSocket"]
        (port,) = (one["containerPort"] for one in self.spec["ports"] if one["name"] == action["port"])
        try:
            socket.create_connection((self.ip, port)).close()
            if path := action.get("path"):
                url = f"http://{self.ip}:{port}{path}"
                urllib.request.urlopen(url, timeout=probe["timeoutSeconds"]).close()
        except OSError:
            return False
        return True

    def sync(self) -> None:
        """Updates the volumes, runs the probes and reports the status."""
        code = self.process.poll()
        is_job = self.pod["spec"]["restartPolicy"] == "Never"
        assert code is None or (is_job and code == 0), f"{self.name} exited with {code}"
        self._volumes()
        probes = [value for field, value in self.spec.items() if field.endswith("Probe")]
        self.is_ready = code is None and all(map(self._passes, probes))
        conditions = [{"type": "Ready", "status": str(self.is_ready)}]
        status = {"phase": "Running" if code is None else "Succeeded", "conditions": conditions}
        if status != self._reported:
            patch = {"metadata": {"uid": self.pod["metadata"]["uid"]}, "status": status}
            self._request(f"pods/{self.name}/status", "PATCH", patch)
            self._reported = status

    def send(self, number: signal.Signals) -> None:
        """Signals the container's PID 1."""
        if self.process.poll() is None:
            pid = self.process.pid
            with suppress(FileNotFoundError, ProcessLookupError):
                for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
                    os.kill(int(child), number)

    def stop(self) -> bool:
        """Sends SIGTERM once, and returns whether the container has exited."""
        if not self._is_stopping:
            self.is_ready, self._is_stopping = False, True
            self.send(signal.SIGTERM)
        return self.process.poll() is not None
