"""A stand-in for GitHub.

Quoted titles are pages of docs.github.com. Names in backticks are operations and schemas of GitHub's OpenAPI
description, against which every exchange is checked. "Stacks FAQ" is faq.md in github/gh-stack.
"""

import base64
import hashlib
import hmac
import json
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from .base import (
    ACCOUNTS,
    PROJECT,
    SECRET,
    SERVER,
    TOKEN,
    Answer,
    Document,
    Headers,
    MergeMethod,
    Response,
    Signature,
    Stub,
    account,
    opener,
    source_project,
)


class GitHub(Stub):
    # "Checking out pull requests locally" names the ref.
    kind, api_prefix, described_prefix, pull_ref = "github", "/api/v3", "", "refs/pull/{}/head"
    root, root_by_id = "/repos/acme/infra", f"/repositories/{PROJECT}"

    def __init__(self, directory: Path, object_format: str = "sha1"):
        self._key = rsa.generate_private_key(65537, 2048)
        # The body of each request for an installation token.
        self.issued: list[Document] = []
        # The version that serves requests which name none ("API Versions").
        self.api_version = "2022-11-28"
        # The pull requests of each stack, lowest first.
        self.stacks: list[list[int]] = []
        super().__init__(directory, object_format)

    def stack(self, *numbers: int) -> None:
        """Links pull requests, each of which targets the branch of the one before it (Stacks FAQ)."""
        self.stacks.append(list(numbers))

    def _stack_of(self, number: int) -> list[int]:
        return next((stack for stack in self.stacks if number in stack), [])

    def _open_up_to(self, number: int) -> list[int]:
        """A pull request, after the open ones below it in its stack."""
        stack = self._stack_of(number) or [number]
        return [one for one in stack[: stack.index(number) + 1] if self.pulls[one]["state"] == "open"]

    def merge(
        self, number: int, at: datetime | None = None, method: MergeMethod = "squash", **fields: object
    ) -> str:
        """Those below it in a stack merge with it ("Merging stacked pull requests").

        The stack's base gets one merge commit for all, or a squashed commit for each (Stacks FAQ).
        """
        with self.lock:
            *lower, _ = group = self._open_up_to(number)
            if method == "merge" and lower:
                before = self.clone.reset(self.pulls[lower[0]]["base"]).git("rev-parse", "HEAD")
                self._combine(number, method)
                self._land(group, before, method, at)
                self.pulls[number] |= fields
                return self.pulls[number]["merged"]
            for one in group:
                tip = super().merge(one, at, method, **fields)
            return tip

    def enqueue(self, number: int) -> str:
        """Adds a pull request to the merge queue, and returns the commit that needs the required statuses.

        "Managing a merge queue" gives the branch's prefix. A stack enters its base's queue in order, and
        each entry builds on the one before it (Stacks FAQ).
        """
        group = self._open_up_to(number)
        target = self.pulls[group[0]]["base"]
        tip = self.clone.reset(target).git("rev-parse", "HEAD")
        for one in group:
            self.clone.git("merge", "--quiet", "--no-ff", "--no-commit", self.pulls[one]["sha"])
            tip = self.clone.push({}, f"gh-readonly-queue/{target}/pr-{one}-{tip}")
        return tip

    def app(self) -> Document:
        """Settings that replace the token with a GitHub App. "Managing private keys for GitHub Apps"."""
        pem = self._key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.TraditionalOpenSSL,
            serialization.NoEncryption(),
        )
        self.tokens.clear()
        return {"token": None, "app_id": "42", "app_private_key": pem.decode()}

    def can_fetch(self, token: str, repository: str) -> bool:
        # `apps/create-installation-access-token`: a token that names no repositories reaches all of them.
        if token == TOKEN:
            return True
        grant = self.issued[int(token.rpartition("_")[2]) - 1]
        names = ["infra"] if "repository_ids" in grant else grant.get("repositories", [repository])
        return "contents" in grant["permissions"] and repository in names

    def token_headers(self, token: str) -> Headers:
        # GitHub's changelog, "Expiration options for personal access tokens".
        if token != TOKEN or not self.token_expires_at or not self.accepts(token):
            return {}
        at = self.token_expires_at.astimezone(UTC)
        return {"GitHub-Authentication-Token-Expiration": f"{at:%Y-%m-%d %H:%M:%S} UTC"}

    def redirect(self, method: str, target: str) -> Response:
        # "Best practices for using the REST API", under "Follow redirects".
        return 301 if method == "GET" else 307, {"message": "Moved Permanently"}, {"Location": target}

    def comment_delivery(self, text: str) -> tuple[bytes, dict[str, str]]:
        # "Webhook events and payloads", under `issue_comment`.
        return self.delivery("issue_comment", comment={"body": text})

    def delivery(
        self, event: str = "push", secret: str = SECRET, **fields: object
    ) -> tuple[bytes, dict[str, str]]:
        # "Validating webhook deliveries".
        body = json.dumps({"repository": {"full_name": "acme/infra"}} | fields).encode()
        signature = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
        return body, {"X-GitHub-Event": event, "X-Hub-Signature-256": f"sha256={signature}"}

    def next_page(self, page: int) -> Headers:
        # "Using pagination in the REST API".
        return {"Link": f'<{self.url}/next?page={page}>; rel="next"'}

    def pull(self, pull: Document) -> Document:
        # `pull-request-simple`. "Breaking changes" lists the removal of the merge commit.
        return {
            "number": pull["number"],
            "title": pull["title"],
            "state": pull["state"],
            "draft": pull["draft"],
            "merged_at": pull.get("merged_at"),
            **({"merge_commit_sha": pull["merged"]} if self.api_version < "2026-03-10" else {}),
            "user": account("login", opener(pull)),
            "head": {"ref": pull["branch"], "sha": pull["sha"], "repo": {"id": source_project(pull)}},
            "base": {"ref": pull["base"], "repo": {"id": PROJECT}},
            "stack": self._membership(pull["number"]),
        }

    def _membership(self, number: int) -> Document | None:
        # `pull-request-stack`.
        if not (stack := self._stack_of(number)):
            return None
        ref = self.pulls[stack[0]]["base"]
        base = {"ref": ref, "sha": self.git("rev-parse", ref)[0]}
        return {"base": base, "size": len(stack), "position": stack.index(number) + 1}

    def _commit(self, signature: Signature) -> Document:
        # `commit`: the outer fields are accounts, and the inner ones are what git recorded.
        logins = {"author": signature.author, "committer": signature.committer}
        accounts = {role: account("login", login) for role, login in logins.items()}
        return accounts | {"commit": {role: self._identity(login) for role, login in logins.items()}}

    def _identity(self, login: str) -> Document:
        # Enterprise Server has no account for its own commits unless an administrator creates one, with the
        # server's no-reply address ("Configuring web commit signing"). The address is a setting of the
        # server. The name is assumed from public commit histories; no page states it.
        if login == SERVER:
            return {"name": "GitHub Enterprise", "email": f"noreply@{self.server_address[0]}"}
        if login == "web-flow":
            return {"name": "GitHub", "email": "noreply@github.com"}
        return {"name": login.title(), "email": f"{login}@example.com"}

    def _comment(self, id: int) -> Document:
        # `issue-comment`. No field marks a pull request's, except for the page in `html_url`.
        one = self.comments[id]
        page = "pull" if one["number"] in self.pulls else "issues"
        return {
            "id": id,
            "node_id": f"IC_{id}",
            "html_url": f"{self.url}/acme/infra/{page}/{one['number']}#issuecomment-{id}",
            "user": account("login", one["login"]),
            "body": one["body"],
            "performed_via_github_app": {"id": 1, "name": "An app"} if one.get("by_proxy") else None,
            **{name: f"{one[name]:%Y-%m-%dT%H:%M:%SZ}" for name in ("created_at", "updated_at")},
        }

    def _query(self, body: Document) -> Answer:
        # `Query.viewer` answers for an app's installation too.
        if body["query"] == "query { viewer { databaseId } }":
            return 200, {"data": {"viewer": {"databaseId": ACCOUNTS["bot"]}}}
        # `IssueComment.lastEditedAt` in schema.graphql of octokit/graphql-schema. Errors have the status 200.
        if "node(id: $id) { ... on IssueComment { lastEditedAt } }" not in body["query"]:
            self.problems.append(f"unknown GraphQL query: {body['query']}")
        if not (one := self.comments.get(int(body["variables"]["id"].removeprefix("IC_")))):
            return 200, {"data": {"node": None}, "errors": [{"type": "NOT_FOUND"}]}
        return 200, {"data": {"node": {"lastEditedAt": one["edited_by"] and one["updated_at"].isoformat()}}}

    def _verify_jwt(self, token: str) -> None:
        # "Generating a JSON Web Token (JWT) for a GitHub App".
        signed, signature = token.rsplit(".", 1)
        self._key.public_key().verify(
            base64.urlsafe_b64decode(signature + "=="), signed.encode(), padding.PKCS1v15(), hashes.SHA256()
        )
        claims = json.loads(base64.urlsafe_b64decode(signed.split(".")[1] + "=="))
        assert claims["iss"] == "42"
        assert claims["iat"] <= time.time() < claims["exp"] <= time.time() + 600

    def respond(
        self, method: str, path: list[str], query: dict[str, str], token: str, body: Document
    ) -> Answer:
        match method, path:
            # `apps/get-repo-installation`
            case "GET", ["repos", "acme", "infra", "installation"]:
                self._verify_jwt(token)
                return 200, {"id": 7}
            # `apps/create-installation-access-token`
            case "POST", ["app", "installations", "7", "access_tokens"]:
                self._verify_jwt(token)
                if self.is_renamed and "infra" in body.get("repositories", []):
                    return 422, {"message": "There is at least one repository that does not exist"}
                self.issued.append(body)
                self.tokens.add(issued := f"ghs_installation_{len(self.issued)}")
                expiry = datetime.now(UTC) + timedelta(hours=1)
                return 201, {"token": issued, "expires_at": expiry.isoformat()}
            # "Authenticating to the REST API".
            case _ if not self.accepts(token):
                return 401, {"message": "Bad credentials"}
            # "Forming calls with GraphQL": Enterprise Server's endpoint is /api/graphql.
            case "POST", ["api", "graphql"]:
                return self._query(body)
            # "Troubleshooting the REST API", under "Resource not accessible".
            case _ if method != "GET" and self.is_read_only:
                return 403, {"message": "Resource not accessible by personal access token"}
            case "GET", ["repos", "acme", name, "pulls"] if name != "infra":
                return 200, []
            # `users/get-by-username`
            case "GET", ["users", login] if login in ACCOUNTS:
                return 200, account("login", login)
            # `issues/list-comments-for-repo`: `since` filters by the last update, and the lowest ID is first.
            # "Permissions required for GitHub Apps" lists it under "Pull requests".
            case "GET", ["repos", "acme", "infra", "issues", "comments"]:
                since = datetime.fromisoformat(query["since"])
                return 200, [
                    self._comment(id) for id, one in self.comments.items() if one["updated_at"] >= since
                ]
            case _, ["repos", "acme", "infra", *rest]:
                return self._respond_in_repository(method, rest, body)
        return 404, {"message": "Not Found"}

    def _respond_in_repository(self, method: str, path: list[str], body: Document) -> Answer:
        match method, path:
            # `repos/get`
            case "GET", []:
                shown = {"private": self.visibility != "public", "visibility": self.visibility}
                return 200, {"permissions": {"push": True}} | (shown if self.visibility else {})
            # `pulls/list`
            case "GET", ["pulls"]:
                return self.list_pulls()
            # `pulls/get`
            case "GET", ["pulls", number]:
                return 200, self.pull(self.pulls[int(number)])
            # `pulls/list-commits`, which lists at most 250.
            case "GET", ["pulls", number, "commits"]:
                return 200, [self._commit(one) for one in self.signatures(number)[:250]]
            # `pulls/list-reviews`, in chronological order. `pulls/dismiss-review` changes a review's state.
            case "GET", ["pulls", number, "reviews"]:
                return 200, [_review(one) for one in self.pulls[int(number)].get("reviews", [])]
            # `repos/list-pull-requests-associated-with-commit`
            case "GET", ["commits", sha, "pulls"]:
                return self.pulls_with(sha)
            # `issues/list-events`, and "Issue event types".
            case "GET", ["issues", number, "events"]:
                pull = self.pulls[int(number)]
                events = [("labeled", None), ("referenced", pull["sha"]), ("merged", pull["merged"])]
                return 200, [{"event": event, "commit_id": commit} for event, commit in events]
            # `repos/create-commit-status`
            case "POST", ["statuses", sha] if not sha.strip("0"):
                return 422, {"message": f"No commit found for SHA: {sha}"}
            case "POST", ["statuses", sha]:
                self.latest[sha, body["context"]] = body["state"], body["description"]
                return 201, {"state": body["state"]}
            # `issues/list-comments`, `issues/create-comment` and `issues/update-comment`
            case "GET", ["issues", number, "comments"]:
                return self.list_comments(number)
            case "POST", ["issues", number, "comments"]:
                return self.add_comment(number, body)
            case "PATCH", ["issues", "comments", id]:
                return self.edit_comment(id, body)
        return 404, {"message": "Not Found"}


def _review(one: Document) -> Document:
    # `pull-request-review`
    return {
        "user": account("login", one["login"]),
        "state": one["state"],
        "commit_id": one["sha"],
        "submitted_at": f"{one['at']:%Y-%m-%dT%H:%M:%SZ}",
    }
