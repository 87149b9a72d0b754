"""Reads pages of the web UI without a browser."""

import html
import re
import urllib.request
from urllib.parse import urlencode, urljoin

from .daemon import Daemon


def signed_in(daemon: Daemon, user: str | None = None) -> urllib.request.OpenerDirector:
    """A session of the owner, or of the holder of the token `user`."""
    browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())
    browser.open(f"{daemon.url}/app/sign-in", f"token={user or daemon.token}".encode()).close()
    return browser


def page(daemon: Daemon, path: str, user: str | None = None, form: str | None = None) -> str:
    """The page at `path` in the organization, as the owner or the holder of the token `user` sees it.

    With `form`, the page that follows posting it to `path`.
    """
    with signed_in(daemon, user).open(
        urljoin(f"{daemon.url}/app/acme/", path), None if form is None else form.encode()
    ) as response:
        text: str = response.read().decode()
    return html.unescape(text)


def hidden_fields(text: str, action: str) -> str:
    """The encoded hidden fields of the form whose tag ends in `action`. They say what the page showed."""
    form = text.split(f'{action}">', 1)[1].split("</form>")[0]
    return urlencode(re.findall(r'<input type="hidden" name="([^"]*)" value="([^"]*)"', form))
