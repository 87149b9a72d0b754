"""A team that runs its own project: docs/guides/onboard-a-team.md."""

import hashlib
import json
import re
import shlex
import subprocess

from harness.guides import blocks
from harness.pages import page
from harness.util import wait_for
from harness.workflow import await_status, connect, run_of, runs

GUIDE = "guides/onboard-a-team.md"
DB = "teams-payments-db"
RESOURCE = 'resource "terraform_data" "x" {}\n'
WITH_SECRET = """variable "password" { default = "unset" }
output "digest" { value = nonsensitive(sensitive(sha256(var.password))) }
"""


def merged(repository, branch, files, *command):
    """Opens and merges a pull request, and returns the commit."""
    repository.clone.reset()
    if command:
        repository.clone.git(*command)
    repository.clone.push(files, branch)
    return repository.merge(repository.open(branch))


def test_a_team_ships_without_an_owner(daemon, repository):
    discover, project, rule = (re.sub(r'(?m)^(user|vcs) ".*', "", text) for text in blocks(GUIDE, "hcl"))
    commands = [shlex.split(line)[1:] for line in "".join(blocks(GUIDE, "sh")).splitlines()]
    set_secret, approve, confirm, freeze, thaw, make_bot = commands
    gitea = repository.gitea
    connect(daemon, {"kind": "gitea", "url": gitea.url, "token": gitea.token, "poll_interval": "1s"})
    daemon.extra_config += discover.replace("https://github.com/acme/infra.git", repository.url)
    daemon.extra_config += 'project "shop" {}\n'
    for name in ["pat", "dev"]:
        daemon.user(name)
    repository.clone.push({"teams/shop/cart/main.tf": RESOURCE})
    daemon.start()
    daemon.cli("vcs", "sync")
    cart = daemon.run("teams-shop-cart").expect("Needs Confirmation").confirm().expect("Applied")

    def says(token, *command, **options):
        return daemon.cli(*command, token=token, stderr=subprocess.STDOUT, **options).stdout

    daemon.extra_config += project
    daemon.reload()
    files = {"teams/payments/db/main.tf": RESOURCE + WITH_SECRET, "teams/shop/cache/main.tf": RESOURCE}
    head = repository.clone.push(files, "add")
    number = repository.open("add")
    # The shop has a merged root, which the pull request could edit as well. Payments has none.
    wait_for("the workspaces", lambda: "teams-shop-cache" in says(None, "workspace", "list"))
    wait_for(
        "the shop's plan", lambda: [one for one in runs(daemon, "teams-shop-cache") if one["has-changes"]]
    )
    assert runs(daemon, DB) == []
    says("pat", *set_secret, stdin="hunter22")
    approve = [{"42": str(number), "FULL_HASH": head}.get(word, word) for word in approve]
    says("dev", *approve, status=1)
    says("pat", *approve)
    await_status(repository, head, "success")
    commit = repository.merge(number)
    run = run_of(daemon, DB, commit).expect("Needs Confirmation")
    cache = run_of(daemon, "teams-shop-cache", commit).expect("Needs Confirmation")
    says("dev", *confirm, status=1)
    says("pat", "run", "confirm", cache.id, "--yes", status=1)
    daemon.cli(*freeze)
    says("pat", *confirm)
    run.waits_for("frozen")
    daemon.cli(*thaw)
    run.ends("Applied")
    assert daemon.outputs(DB)["digest"] == hashlib.sha256(b"hunter22").hexdigest()

    [example] = blocks(GUIDE, "console")
    line, *rows = example.splitlines()
    listed = says("dev", *shlex.split(line)[2:])
    assert all(row.rstrip(" …") in listed for row in rows), listed
    assert "the block of the project payments" in says("dev", "workspace", "show", DB)
    assert "the block of the project payments" in page(daemon, f"workspaces/{DB}/settings", "dev")
    says("dev", "state", "pull", DB, status=1)
    assert "config file" in says("pat", "workspace", "create", "prod", "--project", "payments", status=1)

    bot = daemon.cli(*make_bot, token="pat").stdout.strip()
    assert "Apply complete" in says(bot, "logs", run.id)
    assert "terraform_data.x" in says(bot, "run", "show", run.id)
    says(bot, "state", "pull", DB, status=1)
    says(bot, "run", "start", DB, status=1)
    assert "pat's bot for project payments" in says("pat", "token", "list")
    assert "triage" in daemon.cli("audit").stdout

    daemon.cli("freeze", "start", "--project", "shop", "--reason", "Stocktaking in the shop")
    seen = [page(daemon, path, "pat") for path in ["/app/acme", "workspaces", "changes", "runs", "freezes"]]
    seen += [page(daemon, "search?q=terraform_data", "pat"), says("pat", "search", "terraform_data")]
    for token in ["pat", bot]:
        for command in ["workspace list", "change show latest", "run show " + run.id, "freeze list"]:
            seen.append(says(token, *command.split()))
        seen.append(says(token, "api", "organizations/acme/projects"))
        for command in ["workspace show teams-shap-cart", "workspace list --project shap", f"logs {cart.id}"]:
            seen.append(says(token, *command.split(), status=1))
    assert [text for text in seen if "shop" in text] == []

    # A move does not take the workspace to the other project.
    merged(repository, "move", {}, "mv", "teams/payments/db", "teams/shop/db")
    wait_for("the refusal", lambda: "after a move" in says(None, "config", "discovery", status=None))
    assert "teams-shop-db" not in says(None, "workspace", "list")
    assert not [one for one in runs(daemon, DB) if one["is-destroy"] and not one["plan-only"]]
    merged(repository, "back", {}, "mv", "teams/shop/db", "teams/payments/db")
    wait_for("its return", lambda: "after a move" not in says(None, "config", "discovery", status=None))
    assert json.loads(daemon.cli("--json", "workspace", "show", DB).stdout)["project"] == "payments"

    daemon.user("quinn")
    daemon.extra_config = daemon.extra_config.replace('["pat"]', '["pat", "quinn"]')
    daemon.extra_config += rule.replace('project "payments" {}', "")
    daemon.reload()
    merged(repository, "delete", {}, "rm", "-r", "teams/payments/db")
    [destroy] = wait_for(
        "the destroy", lambda: [one for one in runs(daemon, DB) if one["is-destroy"] and not one["plan-only"]]
    )
    run.id = destroy["id"]
    wait_for("its plan", lambda: run.attributes()["actions"]["is-confirmable"])
    daemon.restart()
    says("pat", "run", "confirm", run.id, "--yes")
    assert run.status() == "planned"
    says("quinn", "run", "confirm", run.id, "--yes")
    run.ends("Applied")
