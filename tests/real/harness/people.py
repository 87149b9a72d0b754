"""Tokens and sessions, as their holders use them."""

import hashlib
import json
import urllib.request
from typing import Any
from urllib.error import HTTPError

from .daemon import Daemon
from .util import TIMEOUT_SECONDS, hcl_attributes


def user_block(name: str, *tokens: str, **settings: object) -> str:
    digests = [hashlib.sha256(token.encode()).hexdigest() for token in tokens]
    return f'user "{name}" {{\n{hcl_attributes({"token_sha256": digests} | settings)}}}\n'


def call(daemon: Daemon, token: str, path: str, body: object = None, method: str | None = None) -> Any:
    """The `data` that /api/v2/`path` answers with. Raises HTTPError if the request fails."""
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/vnd.api+json"}
    data = None if body is None else json.dumps({"data": body}).encode()
    request = urllib.request.Request(f"{daemon.url}/api/v2/{path}", data, headers, method=method)
    with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
        return json.loads(response.read() or "{}").get("data")


def works(daemon: Daemon, token: str) -> bool:
    try:
        call(daemon, token, "account/details")
    except HTTPError as error:
        with error:
            if error.code != 401:
                raise
        return False
    return True


class Token(str):
    """The secret of a token that `maker` creates for itself, or for the holder at `path`."""

    id: str

    def __new__(cls, daemon: Daemon, maker: str, description: str = "", path: str | None = None) -> "Token":
        path = path or f"users/{call(daemon, maker, 'account/details')['id']}"
        body = {"type": "authentication-tokens", "attributes": {"description": description}}
        created = call(daemon, maker, f"{path}/authentication-tokens", body)
        token = super().__new__(cls, created["attributes"]["token"])
        token.id = created["id"]
        return token


def session(daemon: Daemon, token: str) -> str:
    """Signs in to the web UI, and returns the token in the session's cookie."""
    cookies = urllib.request.HTTPCookieProcessor()
    urllib.request.build_opener(cookies).open(f"{daemon.url}/app/sign-in", f"token={token}".encode()).close()
    [cookie] = cookies.cookiejar
    return str(cookie.value).split(":")[1]


def api_team(daemon: Daemon, name: str, *members: str) -> str:
    """Creates a team that manages all workspaces, and returns its path."""
    attributes = {"name": name, "organization-access": {"manage-workspaces": True}}
    team = call(daemon, daemon.token, "organizations/acme/teams", {"type": "teams", "attributes": attributes})
    path = f"teams/{team['id']}"
    if members:
        call(
            daemon,
            daemon.token,
            f"{path}/relationships/users",
            [{"type": "users", "id": one} for one in members],
        )
    return path
