"""A held run in the web UI."""

import re
import urllib.request

from harness.git import Clone
from harness.pages import hidden_fields
from harness.util import execute, wait_for
from harness.workflow import run_of, watch

BROKEN = 'output "broken" { value = file("missing") }\n'


def test_pages_show_a_hold_and_the_ways_out(daemon, tmp_path):
    execute("git", "init", "--quiet", "--bare", "--initial-branch=main", tmp_path / "infra.git")
    clone = Clone(tmp_path / "clone", str(tmp_path / "infra.git"))
    clone.push({"staging/main.tf": "", "prod/main.tf": 'resource "terraform_data" "a" {}\n'})
    watch(daemon, "staging", clone.url, "push = true", working_directory="staging")
    watch(daemon, "prod", clone.url, "push = true", working_directory="prod", depends_on=["staging"])
    daemon.start()
    daemon.cli("vcs", "sync")
    daemon.apply("prod")
    commit = clone.push({"staging/main.tf": BROKEN, "prod/b.tf": "\n"}, message="Add <b>old</b> & new")
    daemon.cli("vcs", "sync")
    run_of(daemon, "staging", commit).expect("Plan Errored")
    held = run_of(daemon, "prod", commit)
    wait_for("the hold", lambda: "Pending (held)" in daemon.cli("workspace", "list").stdout)
    hotfix = daemon.json("run", "start", "prod")["id"]

    browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())
    browser.open(daemon.cli("open").stdout.strip()).close()

    def page(path, form=None):
        with browser.open(f"{daemon.url}/app/acme/{path}", form) as response:
            return response.read().decode()

    listed = page("workspaces")
    tabs = {name: link for link, name in re.findall(r'href="[^"?]*(\?[^"]*)"[^>]*>([A-Z][a-z ]+) <', listed)}
    assert "Pending (held)" in page("workspaces" + tabs["Needs attention"])
    assert "Pending (held)" not in page("workspaces" + tabs["In progress"])
    shipped = re.search('<ul[^>]* id="shipped">(.*?)</ul>', page(f"workspaces/prod/runs/{held.id}"))[1]
    assert (shipped.count("<li>"), commit[:7] in shipped, "<b>" in shipped) == (1, True, False), shipped

    shown = hidden_fields(page(f"workspaces/prod/runs/{hotfix}"), "/override")
    chosen = f"{shown}&code.earlier-run-held=earlier-run-held&reason=hotfix"
    page(f"workspaces/prod/runs/{hotfix}/override", chosen.encode())
    held.expect("Discarded")
    assert daemon.json("run", "show", hotfix)["state"] != "Pending"
    wait_for("the hotfix", lambda: daemon.json("run", "show", hotfix)["state"] == "No Changes")

    daemon.cli("freeze", "start", "prod", "--reason", "weekend")
    fixed = {"staging/main.tf": "", "prod/b.tf": 'resource "terraform_data" "b" {}\n'}
    fix = clone.push(fixed, message="Fix staging")
    daemon.cli("vcs", "sync")
    frozen = run_of(daemon, "prod", fix).expect("Needs Confirmation")
    form = page(f"workspaces/prod/runs/{frozen.id}")
    assert "Fix staging" in re.search('<ul[^>]* id="confirmed-commits">(.*?)</ul>', form)[1]
