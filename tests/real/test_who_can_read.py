"""A secret reaches no one whom the owner has not chosen."""

from contextlib import closing

from harness.agent import TOKEN, Machine
from harness.http_backend import HttpBackend
from harness.pages import page
from harness.people import call
from harness.samples import gated
from harness.util import hcl_attributes, wait_for
from harness.workflow import await_comment, connect, monorepo, root, watch

SERVER = 'variable "key" { default = "unset" }\nresource "terraform_data" "a" { input = var.key }\n'
# The type of Gitea's `repo_unit`.
PULL_REQUESTS = 3


def test_values_are_withdrawn_when_anyone_can_read_a_private_repositorys_pull_requests(daemon, repository):
    repository.clone.push(monorepo("dev"))
    watch(daemon, "dev", repository.url, 'pull_requests { comment = "values" }')
    connect(daemon, {"kind": "gitea", "url": repository.gitea.url, "token": repository.gitea.token})
    daemon.start()
    repository.clone.push({"envs/dev/main.tf": root("enormous")}, "topic")
    number = repository.open("topic")
    daemon.cli("vcs", "sync")
    await_comment(repository.comments, number, "enormous")

    # Gitea has this setting only in its pages.
    own = f"(SELECT id FROM repository WHERE name = '{repository.name}')"
    repository.gitea.sqlite(
        f"UPDATE repo_unit SET anonymous_access_mode = 1 WHERE type = {PULL_REQUESTS} AND repo_id = {own}"
    )
    daemon.cli("vcs", "sync")

    assert "enormous" not in await_comment(repository.comments, number, "may be public")


def test_read_from_the_page_or_the_cli_cannot_download_the_state(daemon, tmp_path):
    daemon.user("rita")
    daemon.extra_config += 'team "readers" { members = ["rita"] }\n'
    daemon.workspace("source", {"main.tf": SERVER})
    daemon.start()
    daemon.apply("source")
    (tmp_path / "state").write_text(daemon.cli("state", "pull", "source").stdout)
    daemon.cli("workspace", "create", "app")
    daemon.cli("state", "push", "app", tmp_path / "state")
    [team] = [
        one["id"] for one in call(daemon, daemon.token, "organizations/acme/teams") if "readers" in str(one)
    ]

    def can_download():
        assert "terraform_data.a" in daemon.cli("state", "list", "app", token="rita").stdout
        return daemon.cli("state", "pull", "app", token="rita", status=None).returncode == 0

    page(daemon, "workspaces/app/access/new", form=f"team={team}&access=read")
    assert not can_download()
    for level, expected in (("read-state", True), ("read", False), ("plan", True), ("read", False)):
        granted = daemon.json("team-access", "set", "app", "readers", level)
        assert (granted["access"], can_download()) == (level, expected)
    body = {"type": "team-workspaces", "attributes": {"access": "read"}}
    call(daemon, daemon.token, f"team-workspaces/{granted['id']}", body, "PATCH")
    assert can_download()


def test_the_next_user_of_a_destroyed_workspaces_name_starts_empty(daemon):
    daemon.workspace("app", {"main.tf": SERVER})
    daemon.start()
    daemon.cli("variable", "set", "--workspace", "app", "key", "--sensitive", "--stdin", stdin="amber-birch")
    first = daemon.apply("app")
    daemon.run("app", "--destroy").expect("Needs Confirmation").confirm().expect("Applied")
    earlier = daemon.api("organizations/acme/workspaces/app")["data"]["id"]
    daemon.remove_workspace("app")
    daemon.reload()

    daemon.user("otto")
    daemon.extra_config += 'team "others" { members = ["otto"] }\n'
    daemon.workspace("app", {"main.tf": SERVER}, access={"others": "admin"})
    daemon.reload()

    assert daemon.json("state", "history", "app")["states"] == []
    assert '"unset"' in daemon.apply("app").log()
    daemon.cli("run", "show", first.id, token="otto", status=1)
    assert f"app-{earlier}" in first.text()


def test_a_run_cannot_read_another_agent_of_its_user(daemon, tmp_path):
    with closing(Machine(tmp_path / "one", daemon)) as one, closing(Machine(tmp_path / "two", daemon)) as two:
        token = tmp_path / "token-of-two"
        token.write_text(TOKEN)
        plain = tmp_path / "plain"
        plain.write_text("readable")
        command = f"for file in {plain} {token} {two.data_dir}/agent.key; do cat $file || true; done"
        hook = f'hook "look" {{\n{hcl_attributes({"when": "before_init", "command": command})}}}\n'
        daemon.workspace("local", {"main.tf": SERVER}, blocks=hook)
        daemon.workspace("remote", {"main.tf": SERVER}, blocks=hook, agent_pool="private")
        daemon.start()
        two.start("two", "--token-file", token)
        wait_for("the agent", lambda: "two" in daemon.cli("agent-pool", "list").stdout)
        # A stopped agent still has its token, and may have the files of a job.
        two.close()
        one.start("one")

        for name in ("local", "remote"):
            log = daemon.run(name).expect("Needs Confirmation").log()
            assert "readable" in log
            assert TOKEN not in log
            assert (two.data_dir / "agent.key").read_text() not in log


def test_an_agent_gets_no_secret_of_an_upstream_workspace(daemon, tmp_path, scratch):
    key = "-----BEGIN KEY-----\\n{}\\n-----END KEY-----"
    with closing(HttpBackend()) as backend, closing(Machine(tmp_path / "agent", daemon)) as machine:
        vault = f'terraform {{\nbackend "http" {{ address = "{backend.url}/vault" }}\n}}\n'
        vault += f'output "key" {{\nvalue = "{key.format("amber-birch")}"\nsensitive = true\n}}\n'
        daemon.workspace("vault", {"main.tf": vault})
        own = {"own.tf": f'output "own" {{ value = "{key.format("cedar-delta")}" }}\n'}
        daemon.workspace("app", gated(scratch) | own, depends_on=["vault"], agent_pool="private")
        daemon.start()
        machine.start("one")
        daemon.run("vault").expect("Needs Confirmation").confirm().expect("Applied")
        daemon.run("app", "--auto-apply").wait_until("it applies", (scratch / "started").exists)

        [job] = daemon.data_dir.glob("runs/*/apply-job.json")
        assert "amber-birch" not in job.read_text()
        (scratch / "go").touch()
