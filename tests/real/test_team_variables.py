"""A team's variables in pull requests, in a repository's variable files, and in discovered workspaces."""

import shutil
from contextlib import closing

from harness.forge_stubs import GitHub
from harness.workflow import connect, run_of, watch

MAIN = """
    variable "key" { default = "placeholder" }
    variable "role" { default = "none" }
    variable "size" { default = "none" }
    variable "zone" { default = "none" }
    output "got" { value = "${var.key},${var.role},${var.size},${var.zone}" }
"""


def test_pull_requests_get_no_more_of_a_team_than_of_the_file(daemon, tmp_path):
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push({"app/main.tf": MAIN, "prod.tfvars": 'zone = "of-file"'})
        connect(daemon, forge.connection())
        weaker = 'pull_requests {\nenvironment = { TF_VAR_role = "reader" }\n}'
        watch(daemon, "app", forge.clone_url, weaker, working_directory="app", var_files=["../prod.tfvars"])
        daemon.start()
        daemon.cli("vcs", "sync")
        for key, place in (("zone", "variable file ../prod.tfvars"), ("role", "pull requests of app")):
            assert place in daemon.cli("variable", "set", key, "x", "-w", "app", status=2).stderr
        daemon.cli("variable", "set", "TF_VAR_key", "secret-of-team", "-w", "app", "--env", "--sensitive")
        daemon.cli("variable", "set", "size", "large", "-w", "app")
        daemon.cli("variable-set", "create", "roles", "--priority", "--project", "Default Project")
        daemon.cli("variable", "set", "role", "writer", "-s", "roles")
        daemon.cli("variable-set", "attach", "roles", "-w", "app")
        _, sha = forge.open("topic", {"app/main.tf": MAIN + "# changed"})
        daemon.cli("vcs", "sync")
        of_pull_request = run_of(daemon, "app", sha)
        of_pull_request.finished()
        ordinary = daemon.run("app", "--plan-only")
        ordinary.finished()
    assert "placeholder,reader,large,of-file" in of_pull_request.log()
    assert f"{'*' * 14},writer,large,of-file" in ordinary.log()


def test_secret_of_a_discovered_root_survives_a_move_and_a_restore(daemon, tmp_path):
    main = 'variable "key" {}\nresource "terraform_data" "x" { input = var.key }\n'
    with closing(GitHub(tmp_path / "forge")) as forge:
        forge.clone.push({"live/dns/main.tf": main})
        connect(daemon, forge.connection())
        blocks = f'source "git" {{ url = "{forge.clone_url}" }}\nvcs {{ push = true }}\n'
        daemon.workspace("prod", blocks=blocks, discover=["live/**"], engine="terraform")
        daemon.start()
        daemon.cli("vcs", "sync")
        daemon.cli("variable", "set", "key", "secret-of-team", "-w", "prod-dns", "--sensitive")
        daemon.run("prod-dns").expect("Needs Confirmation").confirm().expect("Applied")
        forge.clone.git("mv", "live/dns", "live/zones")
        moved = forge.clone.push({})
        daemon.cli("vcs", "sync")
        run_of(daemon, "prod-dns", moved).expect("No Changes")

        daemon.admin("backup", tmp_path / "backup.tar.gz")
        daemon.stop()
        shutil.rmtree(daemon.data_dir)
        daemon.admin("restore", tmp_path / "backup.tar.gz")
        daemon.start()
        daemon.run("prod-dns", "--plan-only").expect("No Changes")
