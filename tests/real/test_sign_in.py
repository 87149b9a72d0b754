"""Single sign-on with Gitea, and with a stub for what other providers send."""

import base64
import hashlib
import hmac
import html
import json
import re
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.error import HTTPError
from urllib.parse import parse_qs, urlencode, urlsplit

import pytest

from harness.gitea import PASSWORD
from harness.manual import run_elsewhere
from harness.pages import page
from harness.people import Token, works
from harness.util import TIMEOUT_SECONDS, hcl_attributes

USER_TOKEN = "token-of-the-user"
SECRET = "secret-of-the-client"


def configure(daemon, groups, **oidc):
    digest = hashlib.sha256(USER_TOKEN.encode()).hexdigest()
    daemon.server_blocks = f"oidc {{\n{hcl_attributes(oidc)}}}\n"
    daemon.extra_config = (
        f'user "member" {{\nemail = "outsider@example.com"\ntoken_sha256 = "{digest}"\n}}\n'
        f'team "platform" {{ oidc_groups = {json.dumps(groups)} }}\n'
    )
    daemon.workspace("app", access={"platform": "read"})
    daemon.restart()


def has_access(daemon):
    return "app" in daemon.cli("--json", "workspace", "list", token=USER_TOKEN).stdout


class Browser:
    def __init__(self):
        self.opener = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())

    def open(self, url, form=None):
        """Returns the status, and keeps the final URL and page."""
        try:
            response = self.opener.open(url, form and urlencode(form).encode(), TIMEOUT_SECONDS)
        except HTTPError as error:
            response = error
        with response:
            self.url, self.page = response.url, response.read().decode()
            return response.status

    def submit(self, url, **fields):
        hidden = re.findall(r'<input type="hidden" name="(\w+)" value="([^"]*)"', self.page)
        return self.open(url, {name: html.unescape(value) for name, value in hidden} | fields)


def test_gitea_groups_give_and_take_team_membership(daemon, gitea):
    application = {"name": "signalbox", "redirect_uris": [f"{daemon.url}/app/account/back"]}
    client = gitea.api("user/applications/oauth2", application | {"confidential_client": True})
    team = gitea.api("orgs/acme/teams", {"name": "platform", "units": ["repo.code"], "permission": "read"})
    gitea.api(f"teams/{team['id']}/members/outsider", method="PUT")
    issuer = json.load(urllib.request.urlopen(f"{gitea.url}/.well-known/openid-configuration"))["issuer"]
    oidc = {name: client[name] for name in ("client_id", "client_secret")} | {"scopes": ["groups"]}
    configure(daemon, ["acme:platform"], issuer=issuer, **oidc)
    assert not has_access(daemon)

    browser = Browser()
    browser.open(f"{daemon.url}/app/account")
    browser.submit(f"{gitea.url}/user/login", user_name="outsider", password=PASSWORD)
    assert browser.submit(f"{gitea.url}/login/oauth/grant", granted="true") == 200, browser.page
    assert browser.url.startswith(daemon.url)
    assert has_access(daemon)
    daemon.kill()
    daemon.start()
    assert has_access(daemon)
    configure(daemon, ["acme:platform"], issuer="https://other.example.com", **oidc)
    assert not has_access(daemon)
    configure(daemon, ["acme:platform"], issuer=issuer, **oidc)
    assert has_access(daemon)

    gitea.api(f"teams/{team['id']}/members/outsider", method="DELETE")
    assert browser.open(f"{daemon.url}/app/account") == 200
    assert not has_access(daemon)


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


@pytest.fixture
def provider():
    """Signs in everyone at once. Tests set its `token` and `userinfo` claims."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            url = urlsplit(self.path)
            if url.path == "/authorize":
                query = {name: value for name, [value] in parse_qs(url.query).items()}
                self.send_response(302)
                back = urlencode({"code": query["nonce"], "state": query["state"]})
                self.send_header("Location", f"{query['redirect_uri']}?{back}")
                self.end_headers()
                return
            endpoints = {"authorization_endpoint": "authorize", "token_endpoint": "token"}
            endpoints |= {"userinfo_endpoint": "userinfo", "jwks_uri": "keys"}
            metadata = {name: f"{server.issuer}/{path}" for name, path in endpoints.items()} | {
                "issuer": server.issuer,
                "response_types_supported": ["code"],
                "subject_types_supported": ["public"],
                "id_token_signing_alg_values_supported": ["HS256"],
            }
            self.answer(
                {"/keys": {"keys": []}, "/userinfo": {"sub": "1"} | server.userinfo}.get(url.path, metadata)
            )

        def do_POST(self):
            [nonce] = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())["code"]
            now = int(time.time())
            claims = {"iss": server.issuer, "sub": "1", "aud": "signalbox", "nonce": nonce}
            claims |= {"iat": now, "exp": now + 3600} | server.token
            signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256"}, claims))
            signature = encode(hmac.digest(SECRET.encode(), signed.encode(), "sha256"))
            self.answer({"access_token": "x", "token_type": "Bearer", "id_token": f"{signed}.{signature}"})

        def answer(self, document):
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(document).encode())

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.issuer = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


def test_claims_as_other_providers_send_them(daemon, provider):
    oidc = {"client_id": "signalbox", "client_secret": SECRET, "extra_audiences": ["project"]}
    configure(daemon, ["ops"], issuer=provider.issuer, groups_claim="roles", **oidc)
    email = {"email": "outsider@example.com"}
    verified = email | {"email_verified": True}
    for token, userinfo, status, access in [
        (email | {"roles": ["ops"]}, email, 403, False),
        (email | {"email_verified": "false", "roles": ["ops"]}, verified, 403, False),
        (verified | {"aud": ["signalbox", "other"], "roles": ["ops"]}, {}, 502, False),
        (verified | {"aud": ["signalbox", "project"], "azp": "project", "roles": ["ops"]}, {}, 502, False),
        (email, verified | {"roles": ["ops"]}, 200, True),
        (verified | {"_claim_names": {"roles": "src1"}}, {}, 403, True),
        (verified, {"sub": "another user"}, 502, True),
        (email | {"email_verified": "true"}, {}, 200, False),
        (
            verified | {"aud": ["signalbox", "project"], "azp": "signalbox", "roles": {"ops": {}}},
            {},
            200,
            True,
        ),
    ]:
        provider.token, provider.userinfo = token, userinfo
        assert (Browser().open(f"{daemon.url}/app/account"), has_access(daemon)) == (status, access), token
    entries = [json.loads(line) for line in daemon.cli("audit").stdout.splitlines()]
    teams = [entry for entry in entries if entry["action"] == "oidc.teams"]
    assert [
        (len(entry["attributes"]), sum(one["name"] == "platform" for one in entry["resources"]))
        for entry in teams
    ] == [
        (1, 1),
        (1, 0),
        (1, 1),
    ]
    sign_ins = [entry for entry in entries if entry["action"] == "oidc.sign-in"]
    assert [(entry["actor"], entry["resources"][0]["id"][:3]) for entry in sign_ins] == [
        ("member", "at-")
    ] * 3


def test_member_of_a_mapped_group_becomes_a_user(daemon, provider):
    oidc = {"issuer": provider.issuer, "client_id": "signalbox", "client_secret": SECRET}

    def sign_in(subject, email, groups=("ops",)):
        """The name under which the account sees the workspace."""
        provider.token = {"sub": subject, "email": email, "email_verified": True, "groups": groups}
        provider.userinfo, browser = {"sub": subject}, Browser()
        if browser.open(f"{daemon.url}/app/account") != 200:
            return None
        assert browser.open(f"{daemon.url}/app/acme/workspaces/app") == 200
        entries = map(json.loads, daemon.cli("audit").stdout.splitlines())
        return [entry["actor"] for entry in entries if entry["action"] == "oidc.sign-in"][-1]

    configure(daemon, ["ops"], **oidc)
    assert sign_in("1", "new@example.com") is None
    configure(daemon, ["ops"], create_users=True, **oidc)
    assert sign_in("1", "new@example.com", groups=["sales"]) is None
    assert sign_in("1", "New@example.com") == "new@example.com"
    daemon.kill()
    daemon.start()
    assert sign_in("2", "new@example.com") is None
    assert sign_in("1", "renamed@example.com") == "new@example.com"
    assert sign_in("1", "outsider@example.com") == "new@example.com"
    assert sign_in("3", "outsider@example.com") == "member"
    configure(daemon, ["ops"], **oidc)
    assert sign_in("1", "new@example.com") is None


def test_refusals_name_their_cause_and_an_owner_unlinks_a_user(daemon, provider):
    def sign_in(subject, verified=True):
        provider.token = {"sub": subject, "email": name, "email_verified": verified, "groups": ["ops"]}
        provider.userinfo, browser = {"sub": subject}, Browser()
        browser.open(f"{daemon.url}/app/account")
        return browser

    def sees_workspace(browser):
        url = f"{daemon.url}/app/acme/workspaces/app"
        return browser.open(url) == 200 and browser.url == url

    name = "new@example.com"
    (example,) = run_elsewhere("operations/authentication.md")
    unlink = example.replace("ada@example.com", name).split()[1:]
    oidc = {"issuer": provider.issuer, "client_id": "signalbox", "client_secret": SECRET}
    configure(daemon, ["ops"], create_users=True, trust_email=True, **oidc)
    assert "email_verified: false" in sign_in("old", verified=False).page
    assert "has created no user" in daemon.cli(*unlink, status=1).stdout

    old = sign_in("old")
    assert " ".join(unlink) in html.unescape(sign_in("new").page)
    daemon.cli(*unlink, token=USER_TOKEN, status=1)
    assert sees_workspace(old)
    daemon.cli(*unlink)
    daemon.kill()
    daemon.start()
    assert sees_workspace(sign_in("new"))
    assert not sees_workspace(old)
    assert "linked to another account" in sign_in("old").page
    entries = map(json.loads, daemon.cli("audit").stdout.splitlines())
    unlinks = [(entry["actor"], entry["target"]) for entry in entries if entry["action"] == "oidc.unlink"]
    assert unlinks == [("owner", f"user.{name}")]


@pytest.fixture
def sign_in(daemon, provider):
    """Turns on `create_users`, and returns what signs in an address with the group `ops`."""
    oidc = {"issuer": provider.issuer, "client_id": "signalbox", "client_secret": SECRET}
    configure(daemon, ["ops"], create_users=True, **oidc)

    def sign_in(email):
        provider.token = {"sub": email, "email": email, "email_verified": True, "groups": ["ops"]}
        provider.userinfo, browser = {"sub": email}, Browser()
        browser.open(f"{daemon.url}/app/account")
        return browser

    return sign_in


def is_signed_in(daemon, browser):
    url = f"{daemon.url}/app/acme/workspaces/app"
    return browser.open(url) == 200 and browser.url == url


def test_a_created_user_outlasts_a_reload_and_can_be_suspended(daemon, sign_in):
    browser = sign_in("new@example.com")
    daemon.workspace("other")
    daemon.reload()
    assert is_signed_in(daemon, browser)

    [link] = re.findall(r'href="/app/acme/(people/new[^"]*)"', page(daemon, "people"))
    assert "browser session" in page(daemon, link)
    daemon.cli("user", "suspend", "New@example.com")
    assert "is suspended" in sign_in("new@example.com").page
    daemon.cli("user", "resume", "new@example.com")

    assert not is_signed_in(daemon, browser)
    assert is_signed_in(daemon, sign_in("new@example.com"))


def test_a_removed_user_who_signs_in_again_is_suspended(daemon, sign_in):
    before, created = daemon.extra_config, sign_in("sam@example.com")
    daemon.extra_config += 'user "sam" { email = "sam@example.com" }\n'
    daemon.reload()
    of_block = sign_in("sam@example.com")

    daemon.extra_config = before
    daemon.reload()

    assert not any(is_signed_in(daemon, one) for one in (created, of_block, sign_in("sam@example.com")))
    daemon.cli("user", "resume", "sam@example.com")
    assert is_signed_in(daemon, sign_in("sam@example.com"))


def test_a_new_address_ends_the_sessions_of_the_old_one(daemon, sign_in):
    browser = sign_in("outsider@example.com")

    daemon.extra_config = daemon.extra_config.replace("outsider@", "successor@")
    daemon.reload()

    browser.open(f"{daemon.url}/app/settings/tokens")
    assert "/app/sign-in" in browser.url


def test_an_api_token_from_a_sign_on_needs_a_recent_one(daemon, sign_in):
    handlers = sign_in("new@example.com").opener.handlers
    [jar] = [one.cookiejar for one in handlers if isinstance(one, urllib.request.HTTPCookieProcessor)]
    [session] = [cookie.value.split(":")[1] for cookie in jar if ":signalbox_" in cookie.value]
    token = Token(daemon, session)
    assert works(daemon, token)
    daemon.stop()
    expired = "json_set(data, '$.expires-at', '2001-01-01T00:00:00Z')"
    daemon.sqlite(
        f"UPDATE objects SET data = {expired} WHERE name = 'new@example.com' AND data LIKE '%groups%'"
    )
    daemon.serve()

    assert not works(daemon, token)
    assert "needs sign-in" in daemon.cli("token", "list").stdout
    sign_in("new@example.com")
    assert works(daemon, token)
