"""Counts the requests that a forge receives in a busy hour, and compares them with its documented limits.

The hour is compressed: its events and polls follow each other as soon as the daemon has nothing left to send.
"""

import argparse
import itertools
import os
import re
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

from bench_vcs import count_runs, report
from harness.daemon import Daemon
from harness.forge_stubs import GitHub, GitLab, Stub
from harness.forge_stubs.base import is_write
from harness.util import wait_for, write_files
from harness.workflow import MODULE, connect, deliver, root, watch

FORGES = {"github": GitHub, "gitlab": GitLab}
# GitHub: "Rate limits for the REST API". GitLab: the limit proposed for Free in "GitLab.com rate limits".
LIMITS = {"github": {"requests": 5000, "writes": 500}, "gitlab": {"requests": 5000}}
VCS = 'push = true\npull_requests { apply = "after_merge" }'
PULL_REQUESTS, MERGES = 100, 20
# Without a webhook secret, the interval is 30 seconds, which jitter shortens by a tenth on average.
POLLS = 133
# How many roots each merged pull request affects. Its replacement affects as many others.
WIDTHS = [1, 1, 1, 3, 1, 1, 1, 1, 3, 1, 36, 1, 1, 1, 1, 3, 1, 1, 1, 1]
# For each of these merges, one open pull request changes one of the same roots.
OVERLAPS = [0, 2, 3, 5, 7, 8, 10, 10, 10, 12, 15, 17]
# Longer than the daemon's pauses between two writes, and between two passes over its pull requests.
QUIET_SECONDS = 2.2
# Each plan and apply waits until its file is deleted.
GATED_TERRAFORM = """#!/bin/sh
case $1 in plan | apply)
  if [ -d {gate} ]; then
    ticket=$(mktemp -p {gate})
    while [ -e "$ticket" ]; do sleep 0.5; done
  fi
esac
exec terraform "$@"
"""
# The first pattern that matches a request's path names its kind.
KINDS = {
    r"\.git/": "git",
    r"/statuses/": "statuses",
    r"/issues/comments$|infra/events$": "lists of comments",
    r"/(comments|notes)\b": "comments",
    r"/(pulls|merge_requests)/\d+/commits|/commits/\w+/\w+$|/graphql|^/users": "authors",
    r"/(reviews|approvals|versions)$": "reviews",
    r"/(pulls|merge_requests)$": "lists of pull requests",
    r"/(pulls|merge_requests)/\d+$": "single pull requests",
    r"/pipelines$": "lists of pipelines",
    r"/commits/\w+$": "merge commits",
    r"": "other",
}


@dataclass
class Proposal:
    """A change of the module that its roots call, or of its only root."""

    branch: str
    roots: list[str]

    def files(self) -> dict[str, str]:
        directory = f"envs/{self.roots[0]}" if len(self.roots) == 1 else f"modules/{self.branch}"
        return {f"{directory}/{self.branch}.tf": f'resource "terraform_data" "{self.branch}" {{}}\n'}


class Hour:
    def __init__(self, forge: Stub, daemon: Daemon, gate: Path, roots: int):
        self.forge, self.daemon, self.gate = forge, daemon, gate
        self.names = [f"app-{number}" for number in range(roots)]
        unused = iter(self.names)

        def proposals(prefix: str, widths: list[int]) -> list[Proposal]:
            return [
                Proposal(f"{prefix}-{index}", list(itertools.islice(unused, width)))
                for index, width in enumerate(widths)
            ]

        self.merged, self.replacements = proposals("merged", WIDTHS), proposals("new", WIDTHS)
        self.others = proposals("other", [1] * (PULL_REQUESTS - MERGES - len(OVERLAPS)))
        for index, merge in enumerate(OVERLAPS):
            shared = self.merged[merge].roots
            self.others.append(Proposal(f"overlap-{index}", [shared[index % len(shared)]]))
        self.numbers: dict[str, int] = {}
        self.polls = 0
        self.answered = 0, ""

    def prepare(self, terraform: Path) -> None:
        """Opens the pull requests, and waits until all are planned and reported."""
        forge, daemon = self.forge, self.daemon
        files = {"modules/app/main.tf": MODULE} | {f"envs/{one}/main.tf": root("small") for one in self.names}
        for one in (one for one in self.merged + self.replacements if len(one.roots) > 1):
            files[f"modules/{one.branch}/main.tf"] = MODULE
            call = root("small").replace("modules/app", f"modules/{one.branch}")
            files |= {f"envs/{name}/main.tf": call for name in one.roots}
        forge.clone.push({"README.md": "Infrastructure\n"})
        # The author of a direct push would be unknown.
        forge.merge(forge.open("roots", files)[0])
        for name in self.names:
            watch(daemon, name, forge.clone_url, VCS, terraform=str(terraform), access={"ops": "write"})
        daemon.user("author", vcs_accounts={"forge": "author"})
        daemon.user("reviewer", vcs_accounts={"forge": "maintainer"})
        daemon.extra_config += 'team "ops" { members = ["author", "reviewer"] }\n'
        daemon.extra_config += 'approval "all" {\nworkspaces = ["*"]\nteams = ["ops"]\n}\n'
        daemon.server["max_concurrent_runs"] = 10
        connect(daemon, forge.connection(poll_interval="24h"))
        daemon.start()
        daemon.cli("vcs", "sync")

        # Refusing the reports of progress saves minutes on GitHub.
        forge.fault = lambda method, path: is_write(method, path) and (503, {})
        for one in self.merged + self.others:
            self.open(one)
        self.poll()
        plans = sum(len(one.roots) for one in self.merged + self.others)
        wait_for("the plans", lambda: self.count_runs("final = 1") >= plans)
        forge.fault = lambda method, path: None
        # A restart resets the count of writes, and so releases the postponed ones.
        while self.unreported():
            daemon.restart()
            self.await_quiet()
        daemon.restart()
        self.await_quiet()
        # These comments are from before the hour.
        for comment in forge.comments.values():
            comment |= {
                name: comment[name] - timedelta(hours=2) for name in ("created_at", "updated_at", "listed_at")
            }

    def run(self) -> list[tuple[str, str, int]]:
        """Returns the hour's requests."""
        self.gate.mkdir()
        first, self.polls = len(self.forge.answered), 0
        for done, (merged, replacement) in enumerate(zip(self.merged, self.replacements, strict=True), 1):
            self.forge.merge(self.numbers[merged.branch])
            if isinstance(self.forge, GitLab):
                self.forge.run_branch_pipeline()
            self.open(replacement)
            self.finish_runs(self.numbers[merged.branch], POLLS * done // MERGES)
            writes = sum(is_api_write(method, path) for method, path, _ in self.forge.answered[first:])
            requests = len(self.forge.answered) - first
            print(f"{self.forge.kind}: {done} merges, {requests} requests, {writes} writes")
        assert self.count_runs("plan_only = 0") == self.count_runs("state = 'applied'") == sum(WIDTHS)
        assert "signalbox" not in self.unreported(), "a pull request lacks its result"
        return self.forge.answered[first:]

    def finish_runs(self, number: int, polls: int) -> None:
        """Lets each stage of a run last until it is reported, as the minutes of a real one do."""
        while True:
            if self.polls < polls:
                self.poll()
            self.await_quiet()
            if self.polls >= polls and not self.count_runs("final = 0"):
                return
            comment = self.forge.comments_of(number)[0]
            for ticket in self.gate.iterdir():
                ticket.unlink()
            # The reviewer waits until the comment lists every plan, and writes each command once.
            if "unfinished" not in comment and (number, comment) != self.answered:
                self.answered = number, comment
                for command in re.findall(r"^signalbox apply.*", comment, re.MULTILINE):
                    self.forge.comment(number, "maintainer", command)
                    self.poll()

    def open(self, proposal: Proposal) -> None:
        self.numbers[proposal.branch], _ = self.forge.open(proposal.branch, proposal.files())

    def poll(self) -> None:
        """A webhook causes exactly one poll, whereas `vcs sync` lists the pull requests twice."""
        fetches = self.forge.fetches
        deliver(self.daemon, *self.forge.delivery())
        wait_for("the poll", lambda: self.forge.fetches > fetches)
        self.polls += 1

    def count_runs(self, condition: str) -> int:
        return count_runs(self.daemon, condition)

    def unreported(self) -> list[str]:
        """The statuses of open pull requests that are not yet successful."""
        missing = []
        for one in self.merged + self.others + self.replacements:
            pull = self.forge.pulls.get(self.numbers.get(one.branch, 0))
            if pull and pull["state"] == "open":
                statuses = self.forge.statuses(pull["sha"])
                contexts = ["signalbox", *(f"signalbox/{name}" for name in one.roots)]
                missing += [name for name in contexts if statuses.get(name, ("",))[0] != "success"]
        return missing

    def await_quiet(self) -> None:
        """Waits until the daemon has stopped sending requests and computing."""
        since, requests, used = time.monotonic(), len(self.forge.answered), cpu_seconds(self.daemon)

        def is_quiet() -> bool:
            nonlocal since, requests, used
            now = len(self.forge.answered), cpu_seconds(self.daemon)
            if now[0] > requests or now[1] > used + QUIET_SECONDS / 10:
                since, (requests, used) = time.monotonic(), now
            return time.monotonic() - since > QUIET_SECONDS

        wait_for("the daemon to become quiet", is_quiet)


def cpu_seconds(daemon: Daemon) -> float:
    """The CPU time of the daemon and its finished children."""
    fields = Path(f"/proc/{daemon.pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def kind_of(path: str) -> str:
    return next(kind for pattern, kind in KINDS.items() if re.search(pattern, path))


def is_api_write(method: str, path: str) -> bool:
    return kind_of(path) != "git" and is_write(method, path)


def summarize(forge: str, requests: list[tuple[str, str, int]], postponed: int) -> bool:
    """Prints the counts, and returns whether they are under half of each limit."""
    counts: dict[str, Counter[str]] = {"reads": Counter(), "writes": Counter(), "free": Counter()}
    for method, path, status in requests:
        is_free = forge == "github" and (status == 304 or kind_of(path) == "git")
        counts["free" if is_free else "writes" if is_api_write(method, path) else "reads"][kind_of(path)] += 1
    print(f"An hour on {forge}")
    for group, kinds in counts.items():
        report(group, str(kinds.total()))
        for kind, count in kinds.most_common():
            report(f"  {kind}", str(count))
    report("postponed pull request statuses", str(postponed))
    used = {"requests": (counts["reads"] + counts["writes"]).total(), "writes": counts["writes"].total()}
    for name, limit in LIMITS[forge].items():
        report(f"{name} against the limit", f"{used[name]} of {limit} (target: under {limit // 2})")
    return all(used[name] < limit / 2 for name, limit in LIMITS[forge].items())


def measure(kind: str, roots: int) -> bool:
    directory = Path.home() / f"requests-{kind}"
    # Runs can write only to the temporary directory.
    with closing(FORGES[kind](directory / "forge")) as forge, tempfile.TemporaryDirectory() as scratch:
        forge.page_size, gate = 100, Path(scratch) / "gate"
        if isinstance(forge, GitLab):
            # The kind of pipeline that costs the most requests.
            forge.ci = "merged results"
        script = (
            write_files(directory, {"bin/terraform": GATED_TERRAFORM.format(gate=gate)}) / "bin/terraform"
        )
        script.chmod(0o755)
        daemon = Daemon(directory / "daemon")
        try:
            hour = Hour(forge, daemon, gate, roots)
            hour.prepare(script)
            print(f"{kind}: {PULL_REQUESTS} pull requests are planned and reported")
            requests = hour.run()
        finally:
            daemon.kill()
        assert forge.problems == []
        return summarize(kind, requests, len(hour.unreported()))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--forges", nargs="+", choices=FORGES, default=list(FORGES))
    parser.add_argument("--roots", type=int, default=1500)
    arguments = parser.parse_args()
    if arguments.roots < (fewest := 2 * sum(WIDTHS) + PULL_REQUESTS - MERGES - len(OVERLAPS)):
        parser.error(f"--roots must be at least {fewest}")
    # Most of the time is spent waiting, so the forges are measured side by side.
    with ThreadPoolExecutor() as pool:
        is_met = list(pool.map(measure, arguments.forges, itertools.repeat(arguments.roots)))
    raise SystemExit(0 if all(is_met) else 1)
