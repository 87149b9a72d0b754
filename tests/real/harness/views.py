"""Reads everything that a user can see: each route of the API, and each page that a link leads to."""

import base64
import html
import itertools
import json
import re
import urllib.request
from collections.abc import Iterator
from http import HTTPStatus
from urllib.error import HTTPError
from urllib.parse import unquote, urlencode, urljoin

from .daemon import Daemon
from .pages import signed_in
from .util import TIMEOUT_SECONDS

ID = re.compile(r"\b([a-z]+)-[A-Za-z0-9]{16,}\b")
LINK = re.compile(r'(?:href|src|data-[a-z-]+)="(/app/[^"#]*)')
# Links that differ only in the values of their query are followed this often.
MAX_VARIANTS = 12


def readings(text: str, depth: int = 3) -> Iterator[str]:
    """The text, and what each piece of base64 in it holds."""
    yield text
    plain = unquote(unquote(html.unescape(text)))
    for letters in set(re.findall(r"[A-Za-z0-9+/]{12,}", plain)) if depth else ():
        for start in range(4):
            decoded = base64.b64decode(letters[start:] + "A" * ((start - len(letters)) % 4))
            for piece in re.findall(rb"[\n -~]{9,}", decoded):
                yield from readings(piece.decode(), depth - 1)


def _read(opener: urllib.request.OpenerDirector, url: str) -> str | None:
    """`None` if the user may not read it, or if it is a stream of changes, which never ends."""
    try:
        with opener.open(url, timeout=TIMEOUT_SECONDS) as response:
            is_stream = response.headers.get_content_type() == "text/event-stream"
            return None if is_stream and "log" not in url else response.read().decode(errors="replace")
    except HTTPError as error:
        error.close()
        if error.code >= HTTPStatus.TOO_MANY_REQUESTS:
            raise
        return None


def pages(daemon: Daemon, user: str) -> dict[str, str]:
    """Each page that links lead to from the home page, by its path."""
    browser = signed_in(daemon, user)
    found: dict[str, str] = {}
    variants: dict[str, int] = {}
    queue = ["/app/acme"]
    for path in queue:
        found[path] = _read(browser, urljoin(daemon.url, path)) or ""
        for link in map(html.unescape, LINK.findall(found[path])):
            shape = re.sub(r"=[^&]*", "", link)
            if link not in queue and variants.get(shape, 0) < MAX_VARIANTS:
                variants[shape] = variants.get(shape, 0) + 1
                queue.append(link)
    return found


def documents(daemon: Daemon, user: str, values: dict[str, list[str]]) -> dict[str, str]:
    """The answer of each GET route, by its URL.

    `values` has those of the parameters that are no IDs. The others get each ID that an answer has had.
    """
    opener = urllib.request.build_opener()
    opener.addheaders = [("Authorization", f"Bearer {user}")]
    description = json.loads(_read(opener, f"{daemon.url}/api/v2/openapi.json") or "")
    routes = {path: methods["get"] for path, methods in description["paths"].items() if "get" in methods}
    answers: dict[str, str | None] = {}
    ids: dict[str, set[str]] = {}

    def ask(url: str) -> bool:
        if url not in answers:
            answer = answers[url] = _read(opener, url)
            for match in ID.finditer(answer or ""):
                ids.setdefault(match[1], set()).add(match[0])
            for signed in re.findall(r'"log-read-url":"([^"]+)"', answer or ""):
                answers[signed] = _read(opener, signed)
        return answers[url] is not None

    # The kinds of ID that each parameter takes. Its shortest route tells, and gets every ID.
    takes: set[tuple[str, str]] = set()
    shortest = {_parameter(path, values): path for path in sorted(routes, key=len, reverse=True)}
    asked = None
    while asked != (len(takes), sum(map(len, ids.values()))):
        asked = (len(takes), sum(map(len, ids.values())))
        for path, route in routes.items():
            name = _parameter(path, values)
            for kind, known in [(kind, sorted(known)) for kind, known in ids.items()] or [("", [""])]:
                for one in known if (name, kind) in takes or shortest[name] == path else known[:1]:
                    answered = [ask(daemon.url + url) for url in _urls(path, route, values, one)]
                    if any(answered):
                        takes.add((name, kind))
    return {url: answer for url, answer in answers.items() if answer}


def _parameter(path: str, values: dict[str, list[str]]) -> str:
    """The name of the path's last parameter that is an ID, or else the path."""
    names = re.findall(r"\{(\w+)\}", path)
    return str(next((name for name in reversed(names) if name not in values), path))


def _urls(path: str, route: dict, values: dict[str, list[str]], id: str) -> Iterator[str]:
    parameters = [one for one in route.get("parameters", []) if one.get("required") or one["name"] in values]
    for chosen in itertools.product(*(values.get(one["name"], [id]) for one in parameters)):
        given = [(one["in"], one["name"], value) for one, value in zip(parameters, chosen, strict=True)]
        query = urlencode([(name, value) for place, name, value in given if place == "query"])
        yield path.format_map({name: value for _, name, value in given}) + (f"?{query}" if query else "")
