"""What `run show` and `workspace show` say at a glance."""

FAILING = """
resource "terraform_data" "db" {
  provisioner "local-exec" {
    command = "seq -f 'step %g is done' 200; echo no such table: $((6 * 7)) >&2; exit 1"
  }
}
"""


def test_a_failed_script_is_summarized_by_its_last_lines(daemon):
    daemon.workspace("app", {"main.tf": FAILING})
    daemon.start()

    shown = daemon.run("app", "--auto-apply").ends("Apply Errored").text()

    assert "no such table: 42" in shown
    assert "step 1 is done" not in shown


def test_a_workspace_shows_its_variable_files_and_terraform_workspace(daemon):
    daemon.workspace("app", {"main.tf": ""}, var_files=["a.tfvars", "b.tfvars"], terraform_workspace="blue")
    daemon.start()

    shown = daemon.cli("workspace", "show", "app").stdout

    assert "Var files    a.tfvars, b.tfvars\nTF workspace blue\n" in shown
