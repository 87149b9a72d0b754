"""Servers for import tests: an unreliable HTTP proxy, and a stub with HCP Terraform's differences.

The stub is model-labelled: it follows HashiCorp's API reference and go-tfe, not recorded traffic.
"""

import contextlib
import http.client
import json
import re
import threading
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

from .util import unused_port

TOKEN = "source.atlasv1.token"
SIGNATURE = "signed-object"


@dataclass
class Request:
    method: str
    path: str
    headers: dict[str, str]
    body: bytes


@dataclass
class Reply:
    status: int
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)
    is_cut: bool = False


class Handler(BaseHTTPRequestHandler):
    def respond(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        request = Request(self.command, self.path, dict(self.headers), body)
        self.server.requests.append(request)
        reply = self.server.respond(request)
        self.server.before_reply(request)
        if reply.is_cut and not reply.body:
            return
        with contextlib.suppress(OSError):
            self.send_response(reply.status)
            for name, value in (reply.headers | {"content-length": len(reply.body)}).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(reply.body[: len(reply.body) // 2] if reply.is_cut else reply.body)

    do_GET = do_POST = do_PATCH = do_PUT = respond

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, respond: Callable[[Request], Reply]) -> None:
        super().__init__(("127.0.0.1", unused_port()), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.respond = respond
        self.before_reply: Callable[[Request], None] = lambda _: None
        self.requests: list[Request] = []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def writes(self) -> list[str]:
        return [request.path for request in self.requests if request.method != "GET"]

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class UnreliableProxy(Server):
    """Loses the reply to the first write or download of each type, and fails other requests regularly."""

    def __init__(self, target: tuple[str, int]) -> None:
        self.target = target
        self.faults: Counter[str] = Counter()
        self._seen: set[str] = set()
        super().__init__(self._forward)

    def _forward(self, request: Request) -> Reply:
        turn = len(self.requests)
        if turn % 17 == 0:
            self.faults["429"] += 1
            return Reply(429, headers={"x-ratelimit-reset": "0.02"})
        with contextlib.closing(http.client.HTTPConnection(*self.target)) as connection:
            connection.request(request.method, request.path, request.body or None, request.headers)
            response = connection.getresponse()
            headers = {name: value for name, value in response.getheaders() if name.startswith("x-")}
            reply = Reply(response.status, response.read(), headers)
        kind = request.method + re.sub(r"\w{16,}|(?<=/state/).*|(?<=/content/).*", "", request.path)
        is_first = kind not in self._seen and (request.method != "GET" or "download" in kind)
        self._seen.add(kind)
        reply.is_cut = is_first or turn % 29 == 0
        self.faults["cut"] += reply.is_cut
        return reply


def resource(identifier: str, related: dict | None = None, **attributes: object) -> dict:
    """`related` maps relationships to an ID, a list of IDs or None."""

    def linkage(to: str | list | None) -> dict | list | None:
        return [{"id": one} for one in to] if isinstance(to, list) else to and {"id": to}

    return {
        "id": identifier,
        "attributes": {name.replace("_", "-"): value for name, value in attributes.items()},
        "relationships": {name: {"data": linkage(to)} for name, to in (related or {}).items()},
    }


def variable(key: str, value: str | None, **attributes: object) -> dict:
    defaults = {"category": "terraform", "sensitive": value is None, "description": None}
    return resource(f"var-{key}", key=key, value=value, **defaults | attributes)


def empty_state(lineage: str, serial: int = 7, **outputs: str) -> bytes:
    values = {name: {"type": "string", "value": value} for name, value in outputs.items()}
    header = {"version": 4, "terraform_version": "1.5.7", "serial": serial, "lineage": lineage}
    return json.dumps(header | {"outputs": values, "resources": []}).encode()


class Hcp(Server):
    """The organization `acme`. Pages are short, and downloads redirect to another origin."""

    PAGE_SIZE = 2

    def __init__(self) -> None:
        self.rate_limit = 10000
        self.product = "HCP Terraform"
        self.blobs: dict[str, bytes] = {}
        self.archivist = Server(self._blob)
        # By path below /api/v2. Anything else is a 404.
        self.data: dict[str, dict | list] = {
            "organizations/acme": resource("acme", permissions={"can-update-api-token": True}),
            "organizations/acme/entitlement-set": resource("org-1", sentinel=True, agents=False),
            "organizations/acme/projects": [resource("prj-1", name="Default Project", description=None)],
            "team-projects/prj-1": [],
        }
        self._empty("organizations/acme", "workspaces varsets teams policy-sets tasks oauth-clients ssh-keys")
        self._empty("organizations/acme", "registry-modules registry-providers reserved-tag-keys")
        self._empty("projects/prj-1", "tag-bindings notification-configurations")
        super().__init__(self._api)

    def _empty(self, owner: str, lists: str) -> None:
        self.data |= {f"{owner}/{name}": [] for name in lists.split()}

    def add(self, kind: str, item: dict) -> None:
        self.data.setdefault(f"organizations/acme/{kind}", []).append(item)

    def workspace(self, name: str, *variables: dict, related: dict | None = None, **settings: object) -> dict:
        """Adds the workspace `ws-NAME` with the state version `sv-NAME`."""
        path = f"workspaces/ws-{name}"
        related = {"project": "prj-1", "current-state-version": f"sv-{name}"} | (related or {})
        defaults = dict.fromkeys(["description", "working_directory", "vcs_repo", "locked_reason"])
        defaults |= {"locked": False, "permissions": {"can-read-state-versions": True}}
        self.data[path] = resource(f"ws-{name}", related, name=name, **defaults | settings)
        self.add("workspaces", self.data[path])
        self._empty(path, "tag-bindings run-triggers tasks notification-configurations")
        self._empty(path, "relationships/remote-state-consumers")
        self.data |= {f"{path}/vars": list(variables), f"team-workspaces/ws-{name}": []}
        url = f"{self.url}/api/state-versions/sv-{name}/hosted_state"
        version = resource(f"sv-{name}", serial=7, state_version=None, hosted_state_download_url=url)
        self.data[f"{path}/current-state-version"] = version
        self.blobs[f"sv-{name}"] = empty_state(name)
        return self.data[path]

    def variable_set(self, name: str, *variables: dict, workspaces: list[str] | None = None) -> None:
        """Global, unless it has workspaces."""
        settings = {"name": name, "global": workspaces is None}
        self.add("varsets", resource(f"varset-{name}", {"workspaces": workspaces or []}, **settings))
        self.data[f"varsets/varset-{name}/relationships/vars"] = list(variables)

    def _blob(self, request: Request) -> Reply:
        content = self.blobs.get(request.path.split("/")[-1])
        return Reply(200, content) if content else self._json(403, errors=[{"detail": request.path}])

    def _json(self, status: int, **document: object) -> Reply:
        headers = {"x-ratelimit-limit": str(self.rate_limit), "TFP-AppName": self.product}
        return Reply(status, json.dumps(document).encode(), headers)

    def _api(self, request: Request) -> Reply:
        if request.headers.get("authorization") != f"Bearer {TOKEN}":
            return self._json(401, errors=[{"status": "401", "title": "unauthorized"}])
        url = urlsplit(request.path)
        path, query = url.path.removeprefix("/api/v2/"), dict(parse_qsl(url.query))
        if path.endswith(("/hosted_state", "/download")):
            return Reply(302, headers={"location": f"{self.archivist.url}/{SIGNATURE}/{path.split('/')[-2]}"})
        if request.method != "GET":
            return self._lock(self.data[path.removesuffix("/actions/lock")], request)
        if path.endswith("run-triggers") and query.get("filter[run-trigger][type]") != "inbound":
            return self._json(400)
        if path.startswith("team-"):
            path += "/" + query[f"filter[{path.removeprefix('team-').removesuffix('s')}][id]"]
        found = self.data.get(path)
        if found is None:
            return self._json(404, errors=[{"status": "404", "title": "not found"}])
        if isinstance(found, dict) or path.endswith(("/vars", "/tag-bindings")):
            return self._json(200, data=found)
        page = int(query["page[number]"])
        end = page * self.PAGE_SIZE
        pagination = {"next-page": page + 1 if end < len(found) else None, "total-count": len(found)}
        return self._json(200, data=found[end - self.PAGE_SIZE : end], meta={"pagination": pagination})

    def _lock(self, workspace: dict, request: Request) -> Reply:
        if request.headers["content-type"] != "application/vnd.api+json":
            return self._json(415)
        if workspace["attributes"]["locked"]:
            return self._json(409, errors=[{"status": "409", "title": "conflict"}])
        workspace["attributes"] |= {"locked": True, "locked-reason": json.loads(request.body)["reason"]}
        return self._json(200, data=workspace)

    def close(self) -> None:
        self.archivist.close()
        super().close()
