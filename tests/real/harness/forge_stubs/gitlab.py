"""A stand-in for GitLab.

Quoted titles are pages of docs.gitlab.com. Names in backticks are classes in GitLab's source.
"""

import json
import re
from dataclasses import dataclass, field
from datetime import UTC, date
from pathlib import Path

from .base import (
    ACCOUNTS,
    FORK,
    PROJECT,
    SECRET,
    SERVER,
    Answer,
    Document,
    Headers,
    Response,
    Stub,
    account,
    opener,
    source_project,
)

# A merge request's ID is unique in the instance, and so differs from its number.
ID_OFFSET = 7000
# The only selection of a merge request that is served.
CONTRIBUTORS = """
    mergeRequest(id: $id) {
        committers { nodes { id } }
        commits(first: 100) { pageInfo { hasNextPage } nodes { authorEmail committerEmail author { id } } }
    }
"""


@dataclass
class Pipeline:
    id: int
    project_id: int
    sha: str
    ref: str
    source: str
    # The commit that it tests, which differs from `sha` for merged results.
    head: str
    # The state of the newest job with each name.
    jobs: dict[str, str] = field(default_factory=dict)

    def document(self) -> Document:
        # "Pipelines API", under "List project pipelines".
        return {name: getattr(self, name) for name in ("id", "project_id", "sha", "ref", "source")}


class GitLab(Stub):
    """A project with "Pipelines must succeed". `statuses` shows a running job as pending."""

    kind, api_prefix, described_prefix = "gitlab", "/api/v4", "/api/v4"
    # "Merge request troubleshooting", under "Check out merge requests locally through the head ref".
    pull_ref = "refs/merge-requests/{}/head"
    root, root_by_id = "/projects/acme%2Finfra", f"/projects/{PROJECT}"
    # "Project members API" lists the access levels.
    DEVELOPER, MAINTAINER = 30, 40

    def __init__(self, directory: Path, object_format: str = "sha1"):
        self.pipelines: list[Pipeline] = []
        # The pipelines that pushes start: "merge request", "merged results", "branch" or None.
        self.ci: str | None = "merge request"
        # Only maintainers may push or merge to main.
        self.role = self.MAINTAINER
        self.version = "18.1.1-ee"
        self._parents: dict[str, list[str]] = {}
        super().__init__(directory, object_format)

    def pushed(self, number: int) -> None:
        if self.ci:
            self.run_pipeline(number, self.ci)

    def run_pipeline(self, number: int, kind: str) -> Pipeline:
        """Runs a CI pipeline that succeeds. "Types of pipelines" describes the kinds."""
        pull = self.pulls[number]
        sha, ref, source = pull["sha"], self.pull_ref.format(number), "merge_request_event"
        if kind == "branch":
            ref, source = pull["branch"], "push"
        elif kind in ("merged results", "train"):
            # "Merged results pipelines" and "Merge trains": a temporary merge commit, under a ref of its own.
            ref = ref.replace("/head", "/train" if kind == "train" else "/merge")
            (base,) = self.git("rev-parse", pull["base"])
            sha = self.clone.git("commit-tree", "-m", kind, "-p", base, "-p", sha, f"{sha}^{{tree}}")
            self.clone.git("push", "--quiet", "--force", self.clone.url, f"{sha}:{ref}")
        return self._add_pipeline(source_project(pull), sha, ref, source, pull["sha"])

    def run_branch_pipeline(self, source: str = "push", branch: str = "main") -> Pipeline:
        """Runs a CI pipeline on a branch's tip. The source of "Scheduled pipelines" is "schedule"."""
        (sha,) = self.git("rev-parse", branch)
        return self._add_pipeline(PROJECT, sha, branch, source, sha)

    def _add_pipeline(self, project: int, sha: str, ref: str, source: str, head: str) -> Pipeline:
        with self.lock:
            jobs = {} if source == "external" else {"ci": "success"}
            self.pipelines.append(Pipeline(len(self.pipelines) + 1, project, sha, ref, source, head, jobs))
            return self.pipelines[-1]

    def head_pipeline(self, number: int) -> Pipeline | None:
        """Merge request pipelines take precedence. An old head's remains until the new one has any.

        See `Ci::PipelinesForMergeRequestFinder`.
        """
        pull = self.pulls[number]
        related = [
            one
            for one in self.pipelines
            if one.ref.startswith(f"refs/merge-requests/{number}/")
            or (one.project_id, one.ref) == (source_project(pull), pull["branch"])
        ]
        return max(
            related,
            key=lambda one: (one.head == pull["sha"], one.source == "merge_request_event", one.id),
            default=None,
        )

    def jobs(self, number: int) -> dict[str, str]:
        """The jobs that decide whether the merge request can be merged ("Auto-merge")."""
        with self.lock:
            found = self.head_pipeline(number)
            return dict(found.jobs) if found and found.head == self.pulls[number]["sha"] else {}

    def _set_status(self, project: int, sha: str, body: Document) -> Answer:
        # "External commit statuses", and `Ci::CreateCommitStatusService`.
        if not sha.strip("0"):
            return 404, {"message": "404 Commit Not Found"}
        ref, name, state = body["ref"], body["name"], body["state"]
        # "CI/CD pipelines", under "Pipeline security on protected branches".
        if (project, ref) == (PROJECT, "main") and self.role < self.MAINTAINER:
            return 403, {"message": "403 Forbidden"}
        found = [one for one in self.pipelines if (one.project_id, one.sha, one.ref) == (project, sha, ref)]
        found = [one for one in found if body.get("pipeline_id", one.id) == one.id]
        if not found and "pipeline_id" in body:
            return 404, {"message": "404 Pipeline for pipeline_id, sha and ref Not Found"}
        # The newest pipeline of the commit and ref gets the job.
        pipeline = found[-1] if found else self._add_pipeline(project, sha, ref, "external", sha)
        # The state machine of `CommitStatus`. A job that has ended is replaced by a new one.
        before = pipeline.jobs.get(name)
        if (before, state) in (("pending", "pending"), ("running", "pending"), ("running", "running")):
            event = "enqueue" if state == "pending" else "run"
            return 400, {"message": f"Cannot transition status via :{event} from :{before}"}
        pipeline.jobs[name] = state
        if not any(one.head == pipeline.head and name in one.jobs for one in self.pipelines[pipeline.id :]):
            self.latest[pipeline.head, name] = state.replace("running", "pending"), body["description"]
        # "Commits API", under "Set commit pipeline status", and `API::Entities::CommitStatus`.
        return 201, {"status": state, "pipeline_id": pipeline.id}

    def redirect(self, method: str, target: str) -> Response:
        # "REST API", under "Redirects", and `API::Helpers`.
        if method == "GET":
            return 301, "This resource has been moved permanently", {"Location": target}
        return 405, {"message": "Non GET methods are not allowed for moved projects"}, {}

    def comment_delivery(self, text: str) -> tuple[bytes, dict[str, str]]:
        # `Gitlab::DataBuilder::Note`.
        return self.delivery("Note Hook", object_attributes={"note": text})

    def delivery(
        self, event: str = "Push Hook", secret: str = SECRET, **fields: object
    ) -> tuple[bytes, dict[str, str]]:
        # "Webhooks", under "Delivery headers", and "Webhook events".
        body = json.dumps({"project": {"path_with_namespace": "acme/infra"}} | fields).encode()
        return body, {"X-Gitlab-Event": event, "X-Gitlab-Token": secret}

    def next_page(self, page: int) -> Headers:
        # "REST API", under "Pagination".
        return {"X-Next-Page": str(page)}

    def pull(self, pull: Document) -> Document:
        # "Merge requests API". A fast-forward without squashing names no commit ("Merge methods").
        return {
            "id": ID_OFFSET + pull["number"],
            "iid": pull["number"],
            "title": pull["title"],
            "draft": pull["draft"],
            "sha": pull["sha"],
            "state": "merged" if pull["merged"] else {"open": "opened"}.get(pull["state"], "closed"),
            "merge_commit_sha": pull["merged"] if pull.get("method") == "merge" else None,
            "squash_commit_sha": pull["merged"] if pull.get("method") == "squash" else None,
            "merged_at": pull.get("merged_at"),
            "author": account("username", opener(pull)),
            "source_branch": pull["branch"],
            "target_branch": pull["base"],
            "source_project_id": source_project(pull),
            "target_project_id": PROJECT,
        }

    def _event(self, id: int) -> Document:
        # `API::Entities::Event` and `API::Entities::Note`. The note is the current one, with its edits.
        # `NewNoteWorker` creates the event later, and `NotesHelpers` lets an owner date the note.
        one = self.comments[id]
        note = {
            "id": id,
            "body": one["body"],
            "author": account("username", one["login"]),
            "noteable_type": "MergeRequest" if one["number"] in self.pulls else "Issue",
            "noteable_iid": one["number"],
            "imported": bool(one.get("by_proxy")),
            **{name: one[name].isoformat(timespec="milliseconds") for name in ("created_at", "updated_at")},
        }
        return {"action_name": "commented on", "created_at": one["listed_at"].isoformat(), "note": note}

    def _query(self, body: Document) -> Answer:
        # `Editable#last_edited_by` is empty unless the text was edited. `AwardEmoji` only bumps `updated_at`.
        if body["query"] == "query($id: NoteID!) { note(id: $id) { lastEditedBy { id } } }":
            id = int(body["variables"]["id"].removeprefix("gid://gitlab/Note/"))
            editor = self.comments[id]["edited_by"]
            return 200, {"data": {"note": {"lastEditedBy": editor and _user(editor)}}}
        # "GraphQL API resources": Query.mergeRequest, MergeRequest and Commit. Errors have the status 200.
        if not all(
            _squeezed(part) in _squeezed(body["query"]) for part in ("$id: MergeRequestID!", CONTRIBUTORS)
        ):
            self.problems.append(f"unknown GraphQL query: {body['query']}")
            return 200, {"errors": [{"message": "The stand-in does not know this query"}]}
        number = int(body["variables"]["id"].removeprefix("gid://gitlab/MergeRequest/")) - ID_OFFSET
        if number not in self.pulls:
            return 200, {"data": {"mergeRequest": None}}
        signatures = self.signatures(number)
        # `CommitCollection#committers` omits merge commits, and addresses of no account.
        logins = dict.fromkeys(one.committer for one in signatures if not one.is_merge)
        committers = [_user(login) for login in logins if login in ACCOUNTS]
        nodes = [
            {"authorEmail": _address(author), "committerEmail": _address(committer), "author": _user(author)}
            for author, committer, _ in signatures
        ]
        commits = {"pageInfo": {"hasNextPage": len(nodes) > 100}, "nodes": nodes[:100]}
        return 200, {"data": {"mergeRequest": {"committers": {"nodes": committers}, "commits": commits}}}

    def respond(
        self, method: str, path: list[str], query: dict[str, str], token: str, body: Document
    ) -> Answer:
        match method, path:
            # "REST API authentication".
            case _ if not self.accepts(token):
                return 401, {"message": "401 Unauthorized"}
            # "GraphQL API", under "Token scopes": `read_api` suffices for queries.
            case "POST", ["api", "graphql"]:
                return self._query(body)
            case _ if method != "GET" and self.is_read_only:
                reason = "The request needs the api scope"
                return 403, {"error": "insufficient_scope", "error_description": reason}
            # "Personal access tokens API". The expiry is a date, in UTC.
            case "GET", ["personal_access_tokens", "self"]:
                expiry = self.token_expires_at and self.token_expires_at.astimezone(UTC).date().isoformat()
                scopes = ["read_api" if self.is_read_only else "api"]
                return 200, {"active": True, "revoked": False, "scopes": scopes, "expires_at": expiry}
            # "Metadata API", and `API::Metadata`.
            case "GET", ["version"]:
                return 200, {"version": self.version, "revision": "c401a659d0c"}
            # "Users API", under "Get the current user".
            case "GET", ["user"]:
                return 200, account("username", "bot")
            # "Users API", under "List users".
            case "GET", ["users"]:
                return 200, [account("username", login) for login in ACCOUNTS if login == query["username"]]
            case "POST", ["projects", project, "statuses", sha] if project == str(FORK):
                return self._set_status(FORK, sha, body)
            case _, ["projects", "acme%2Finfra", *rest]:
                return self._respond_in_project(method, rest, query, body)
        return 404, {"message": "404 Not found"}

    def _respond_in_project(
        self, method: str, path: list[str], query: dict[str, str], body: Document
    ) -> Answer:
        match method, path:
            # "Projects API".
            case "GET", []:
                shown = {"visibility": self.visibility} if self.visibility else {}
                return 200, {"permissions": {"project_access": {"access_level": self.role}}} | shown
            # "Branches API".
            case "GET", ["repository", "branches", "main"]:
                can_push = self.role >= self.MAINTAINER
                return 200, {"protected": True, "developers_can_merge": False, "can_push": can_push}
            # "Commits API".
            case "GET", ["repository", "commits"]:
                listed = self.git("rev-list", f"--until={query.get('until', 'now')}", query["ref_name"])
                return 200, [{"id": sha} for sha in listed]
            case "GET", ["repository", "commits", sha]:
                if sha not in self._parents:
                    self._parents[sha] = self.git("rev-parse", f"{sha}^@")
                return 200, {"parent_ids": self._parents[sha]}
            case "GET", ["repository", "commits", sha, "merge_requests"]:
                return self.pulls_with(sha)
            case "POST", ["statuses", sha]:
                return self._set_status(PROJECT, sha, body)
            # "Pipelines API", and `Ci::PipelinesFinder`: only this project's, by default the newest first.
            case "GET", ["pipelines"]:
                own = [one.document() for one in self.pipelines if one.project_id == PROJECT]
                return 200, own if query.get("sort") == "asc" else own[::-1]
            # "Merge requests API". Only a single merge request has its head pipeline.
            case "GET", ["merge_requests"]:
                return self.list_pulls()
            case "GET", ["merge_requests", number]:
                found = self.head_pipeline(int(number))
                return 200, self.pull(self.pulls[int(number)]) | {"head_pipeline": found and found.document()}
            case "GET", ["merge_requests", number, "approvals"]:
                return 200, {"approved_by": _approvals(self.pulls[int(number)])}
            # `API::MergeRequestDiffs`: the newest is first.
            case "GET", ["merge_requests", number, "versions"]:
                versions = reversed(self.pulls[int(number)]["versions"])
                return 200, [{"head_commit_sha": sha, "created_at": at.isoformat()} for sha, at in versions]
            case "GET", ["merge_requests", number, "commits"]:
                return 200, [
                    {"author_email": _address(author), "committer_email": _address(committer)}
                    for author, committer, _ in self.signatures(number)
                ]
            # `EventsFinder`: the newest event comes first, and `after` excludes its day.
            case "GET", ["events"] if query["action"] == "commented":
                after = date.fromisoformat(query["after"])
                listed = [id for id, one in self.comments.items() if one["listed_at"].date() > after]
                return 200, [self._event(id) for id in reversed(listed)]
            # "Notes API".
            case "GET", ["merge_requests", number, "notes"]:
                return self.list_comments(number)
            case "POST", ["merge_requests", number, "notes"]:
                return self.add_comment(number, body)
            case "PUT", ["merge_requests", _, "notes", id]:
                return self.edit_comment(id, body)
        return 404, {"message": "404 Not found"}


def _approvals(pull: Document) -> list[Document]:
    # `API::Entities::Approvals`, which once had no time. `RemoveApprovalService` deletes a revoked approval,
    # and `UpdateReviewerStateService` calls it when the reviewer requests changes.
    last = {one["login"]: one for one in pull.get("reviews", []) if one["state"] != "COMMENTED"}
    return [
        {"user": account("username", login)} | ({"approved_at": one["at"].isoformat()} if one["at"] else {})
        for login, one in last.items()
        if one["state"] == "APPROVED"
    ]


def _squeezed(text: str) -> str:
    return re.sub(r"[\s,]", "", text)


def _address(login: str) -> str:
    # "Signed commits from the GitLab UI" gives the default address of the instance.
    return "noreply@gitlab.com" if login == SERVER else f"{login}@example.com"


def _user(login: str) -> Document | None:
    # "GraphQL API", under "Global IDs".
    return {"id": f"gid://gitlab/User/{ACCOUNTS[login]}"} if login in ACCOUNTS else None
