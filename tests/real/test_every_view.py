"""A secret that one view hides, every view hides: whatever its source, its characters and its encodings."""

import itertools
import json
import random
import subprocess
from contextlib import closing

import pytest

from harness import views
from harness.agent import Machine
from harness.http_backend import HttpBackend
from harness.util import hcl_attributes, wait_for, write_files
from harness.workflow import await_comment, connect, remote_state, run_of, state_reader, watch

SIGNS = ['"', "\\", "<b>", "&", "'", " ", "  ", "é", "ß€", "%", "${", "+", "/", "\\n", "%41", "#"]
FUNCTIONS = [
    'jsonencode({{ shown = "public", value = {} }})',
    'yamlencode({{ shown = "public", value = {} }})',
    "base64encode({})",
    "urlencode({})",
    "templatestring(local.template, {{ value = {} }})",
]
SOURCES = {
    "setting": "var.setting",
    "file": "nonsensitive(var.file)",
    "stored": "local.db.phrase",
    "external": "local.vault.phrase",
}
POLICY = """
    import "tfplan/v2" as tfplan
    for tfplan.resource_changes as _, change { print(change.change.before, change.change.after) }
    main = rule { false }
"""


class Secrets:
    """Phrases that do not look generated, and are long enough to be wrapped. Each word shows whose it is."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.words = set()

    def new(self, name):
        words = [f"{name}-{word}" for word in ("amber", "birch", "cedar", "delta", "ember", "fjord")]
        self.words.update(words)
        signs = self.random.sample(SIGNS * 2, 2 * len(words))
        return " ".join(signs.pop() + word + signs.pop() for word in words).strip()

    def leaks(self, shown):
        found = {}
        for view, text in shown.items():
            read = "\n".join(views.readings(text))
            if places := [read.index(word) for word in self.words if word in read]:
                found[view] = read[max(min(places) - 60, 0) :][:240]
        return found


def literal(text):
    return json.dumps(text, ensure_ascii=False).replace("${", "$${").replace("%{", "%%{")


def phrase(secret):
    return f'output "phrase" {{\nvalue = {literal(secret)}\nsensitive = true\n}}\n'


def module(readers, size, error="false"):
    """Puts each secret through each pair of functions, into a resource, an output, a log and an error."""
    text = readers + 'variable "setting" {}\nvariable "file" { sensitive = true }\n'
    text += 'locals { template = "public=$${value};" }\n'
    text += 'resource "terraform_data" "keyed" {\nfor_each = toset([local.db.phrase])\ninput = "public"\n}\n'
    for name, value in SOURCES.items():
        nested = [
            outer.format(inner.format(value)) for outer, inner in itertools.product(FUNCTIONS, repeat=2)
        ]
        text += f"""
            locals {{ {name} = [{value}, {", ".join(nested)}] }}
            output "{name}" {{ value = local.{name} }}
            resource "terraform_data" "{name}" {{
              input            = {{ size = "{size}", values = local.{name} }}
              triggers_replace = "{size}"
              provisioner "local-exec" {{
                command     = "printenv VALUES"
                environment = {{ VALUES = join("\\n", local.{name}) }}
              }}
              lifecycle {{
                precondition {{
                  condition     = !{error} || length(local.{name}) == 0
                  error_message = "public: ${{join(" ", local.{name})}}"
                }}
              }}
            }}
        """
    return text


def reader(daemon):
    daemon.user("rita")
    daemon.extra_config += 'team "readers" { members = ["rita"] }\n'
    return {"readers": "read"}


def follow(daemon, run):
    return daemon.cli("logs", run.id, "--follow", token="rita", status=None, stderr=subprocess.STDOUT).stdout


def everything(daemon, workspace):
    """What the reader can get of the workspace."""
    addresses = daemon.cli("state", "list", workspace, token="rita").stdout.splitlines()
    addresses = [address for address in addresses if not address.startswith("data.")]
    states = [one["id"] for one in daemon.json("state", "history", workspace)["states"]]
    values = {
        "organization": ["acme"],
        "name": [workspace],
        "stage": ["plan", "policy-check", "apply"],
        "address": addresses,
        "list": ["changes", "outputs"],
        "count": ["100"],
        "to": states,
    }
    shown = views.documents(daemon, "rita", values) | views.pages(daemon, "rita")
    commands = [("output", workspace), ("state", "diff", workspace)]
    commands += [("state", "show", workspace, address) for address in addresses]
    for command in commands:
        shown[" ".join(command)] = daemon.cli(*command, token="rita").stdout
    return shown


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (2, 3))])
def test_no_view_shows_a_secret(daemon, repository, receiver, seed):
    secrets = Secrets(seed)
    url, received = receiver
    daemon.server["max_requests_per_second"] = 100_000
    with closing(HttpBackend()) as backend:
        address = {"address": f"{backend.url}/vault"}
        readers = remote_state(daemon, "db") + state_reader("vault", "http", address)
        daemon.workspace("db", {"main.tf": phrase(secrets.new("stored"))}, remote_state_consumers=["app"])
        external = f'terraform {{\nbackend "http" {{\n{hcl_attributes(address)}}}\n}}\n'
        daemon.workspace("vault", {"main.tf": external + phrase(secrets.new("external"))})
        access = reader(daemon)
        daemon.start()
        daemon.apply("db")
        daemon.run("vault").expect("Needs Confirmation").confirm().expect("Applied")

        def declare(setting):
            chat = f'notification "chat" {{\ntype = "slack"\nurl = "{url}"\n}}\n'
            own = f"sensitive_variables = {{ setting = {literal(setting)} }}\n"
            vcs = 'push = true\npull_requests { comment = "values" }'
            watch(daemon, "app", repository.url, vcs, blocks=chat + own, access=access)

        def push(size, branch="main", error="false"):
            files = {
                "envs/app/main.tf": module(readers, size, error),
                "envs/app/terraform.tfvars": f"file = {literal(secrets.new(f'file-{size}'))}\n",
            }
            return repository.clone.push(files, branch)

        manifest = 'policy "print" { source = "./print.sentinel" }\n'
        policies = write_files(
            daemon.directory / "policies", {"sentinel.hcl": manifest, "print.sentinel": POLICY}
        )
        daemon.extra_config += f'policy_set "all" {{\npath = "{policies}"\nworkspaces = ["app"]\n}}\n'
        connect(daemon, {"kind": "gitea", "url": repository.gitea.url, "token": repository.gitea.token})
        declare(secrets.new("setting"))
        # The first plan fails, so no plan or state tells its secrets.
        push("none", error="true")
        daemon.restart()
        daemon.cli("vcs", "sync")
        shown = {"followed error": follow(daemon, daemon.run("app"))}
        wait_for("the chat message", lambda: "public:" in str(received))

        for size in ("small", "large"):
            head = push(size)
            daemon.cli("vcs", "sync")
            run = run_of(daemon, "app", head).expect("Policy Checked")
            shown[f"run show {size}"] = daemon.cli("run", "show", run.id, token="rita").stdout
            shown[f"followed {size}"] = follow(daemon, run.confirm())
            run.expect("Applied")
            declare(secrets.new(f"setting-{size}"))
            daemon.reload()

        for branch, error, expected in (("topic", "false", "medium"), ("broken", "true", "public:")):
            repository.clone.reset()
            push("medium", branch, error)
            number = repository.open(branch)
            daemon.cli("vcs", "sync")
            shown[f"comment {branch}"] = await_comment(repository.comments, number, expected)

        # The second plan forgets the first values, and the rollback brings them back.
        daemon.run("app", "--refresh-only", "--auto-apply").finished()
        first = daemon.json("state", "history", "app")["states"][-1]
        daemon.cli("state", "rollback", "app", first["id"])
        shown |= everything(daemon, "app")
        shown["chat"] = json.dumps(received, ensure_ascii=False)

    assert secrets.leaks(shown) == {}
    for view in (
        "/review/values",
        "/resource?",
        "/state-diff",
        "/policy-checks/",
        "/logs/",
        "/app/acme/runs/",
    ):
        assert any(view in url and "public" in text for url, text in shown.items()), view
    assert all("public" in text for view, text in shown.items() if view.startswith(("followed", "comment")))


@pytest.mark.parametrize("place", ["daemon", "agent"])
def test_an_error_does_not_quote_a_sensitive_variable_or_output(daemon, tmp_path, place):
    secrets = Secrets(4)
    check = 'validation {\ncondition = length(var.key) < 5\nerror_message = "It is too long."\n}'
    tfvars = f"key = {literal(secrets.new('file'))}"
    decrypt = {"when": "before_plan", "command": "cp encrypted secret.auto.tfvars"}
    with closing(HttpBackend()) as backend, closing(Machine(tmp_path / "agent", daemon)) as machine:
        address = {"address": f"{backend.url}/vault"}
        external = f'terraform {{\nbackend "http" {{\n{hcl_attributes(address)}}}\n}}\n'
        daemon.workspace("vault", {"main.tf": external + phrase(secrets.new("external"))})
        variable = f'variable "key" {{\nsensitive = true\n{check}\n}}\n'
        reads = state_reader("vault", "http", address) + "output n { value = tonumber(local.vault.phrase) }\n"
        cases = {
            "invalid": ({"main.tf": variable, "terraform.tfvars": tfvars}, "", "It is too long"),
            "unclosed": (
                {"main.tf": variable, "terraform.tfvars": tfvars[:-1] + "\n"},
                "",
                "terraform.tfvars line",
            ),
            "decrypted": (
                {"main.tf": variable, "encrypted": tfvars},
                f'hook "decrypt" {{\n{hcl_attributes(decrypt)}}}\n',
                "It is too long",
            ),
            "reads": ({"main.tf": reads}, "", "cannot convert"),
        }
        settings = {"access": reader(daemon)} | ({"agent_pool": "private"} if place == "agent" else {})
        for name, (files, blocks, _) in cases.items():
            daemon.workspace(name, files, blocks=blocks, **settings)
        daemon.start()
        machine.start("one")
        daemon.run("vault").expect("Needs Confirmation").confirm().expect("Applied")

        shown = {}
        for name, (_, _, error) in cases.items():
            run = daemon.run(name)
            shown[name] = follow(daemon, run) + run.expect("Plan Errored").text() + run.log()
            assert error in shown[name]
    assert secrets.leaks(shown) == {}


def test_a_followed_apply_hides_the_password_that_it_generates(daemon):
    main = """
        resource "terraform_data" "client" {
          depends_on = [random_pet.name]
          provisioner "local-exec" { command = "echo using ${nonsensitive(random_password.db.result)}" }
        }
        resource "random_password" "db" {
          length  = 24
          special = false
        }
        resource "random_pet" "name" { prefix = nonsensitive(random_password.db.result) }
        output "url" { value = "db://app:${nonsensitive(random_password.db.result)}@host" }
    """
    daemon.workspace("app", {"main.tf": main})
    daemon.start()
    followed = daemon.cli("run", "start", "app", "--auto-apply", "--follow", stderr=subprocess.STDOUT).stdout

    password = daemon.cli("output", "app", "url").stdout.split(":")[2].split("@")[0]
    assert len(password) == 24
    assert "db://app:" in followed
    assert "using ****" in followed
    assert "random_pet.name: Creation complete" in followed
    assert password not in followed


def test_a_plan_hides_what_may_hold_the_outputs_that_it_has_read(daemon, scratch):
    secrets = Secrets(5)
    wait = {"when": "after_plan", "command": f"until [ -e {scratch}/go ]; do sleep 0.05; done"}
    reads = 'data "local_file" "own" { filename = local.vault.phrase == "" ? "" : "main.tf" }\n'
    reads += 'output "copy" { value = local.vault.phrase }\n'
    with closing(HttpBackend()) as backend:
        address = {"address": f"{backend.url}/vault"}
        external = f'terraform {{\nbackend "http" {{\n{hcl_attributes(address)}}}\n}}\n'
        daemon.workspace("vault", {"main.tf": external + phrase(secrets.new("external"))})
        main = state_reader("vault", "http", address) + reads
        daemon.workspace("app", {"main.tf": main}, blocks=f'hook "wait" {{\n{hcl_attributes(wait)}}}\n')
        daemon.start()
        daemon.run("vault").expect("Needs Confirmation").confirm().expect("Applied")
        run = daemon.run("app")
        wait_for("the data source", lambda: "local_file.own: Read complete" in run.log())
        assert f"[id={'*' * 40}]" in run.log()

        # The daemon cannot record the secrets of that state.
        vault = daemon.json("workspace", "show", "vault")["id"]
        record = daemon.data_dir / "runs" / run.id / "secrets" / f"outputs-{vault}.json"
        record.unlink(missing_ok=True)
        record.mkdir(parents=True)
        (scratch / "go").touch()
        assert "its log is withheld" in run.expect("Plan Errored").text()
        assert secrets.leaks({"log": run.log(), "run": run.text()}) == {}

        again = daemon.run("app").expect("Needs Confirmation").log()
        assert "local_file.own: Read complete" in again
        assert "[id=*" not in again


def test_a_key_is_spelled_as_terraform_does_and_masked_in_the_audit_log(daemon):
    main = """
        variable "key" {}
        resource "terraform_data" "a" {
          for_each = toset([var.key, "$${b}"])
          input    = "public"
        }
    """
    daemon.workspace("app", {"main.tf": main}, sensitive_variables={"key": "amber birch"})
    daemon.start()
    daemon.apply("app")
    for address in ('terraform_data.a["$${b}"]', 'terraform_data.a["amber birch"]'):
        assert "public" in daemon.cli("state", "show", "app", address).stdout
    edit = daemon.cli("state", "rm", "app", 'terraform_data.a["$${b}"]', status=4).stdout
    assert 'terraform_data.a["$${b}"]' in edit

    audit = daemon.cli("--json", "audit").stdout
    assert 'terraform_data.a[\\"****' in audit
    assert "amber" not in audit


def test_a_state_that_is_pushed_to_another_workspace_keeps_its_secrets(daemon, tmp_path):
    main = 'variable "key" {}\nresource "terraform_data" "a" { input = "public ${var.key}" }\n'
    daemon.workspace("old", {"main.tf": main}, sensitive_variables={"key": "amber birch"})
    daemon.workspace("new", {"main.tf": ""})
    daemon.start()
    daemon.apply("old")
    (tmp_path / "state").write_text(daemon.cli("state", "pull", "old").stdout)
    daemon.cli("state", "push", "new", tmp_path / "state")

    assert "public (sensitive value)" in daemon.cli("state", "show", "new", "terraform_data.a").stdout
