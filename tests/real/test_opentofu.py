"""Features that only OpenTofu has."""

import hashlib
import io
import tarfile
import zipfile
from contextlib import closing

import pytest

from harness.agent import Machine
from harness.aws import STATE_BUCKET
from harness.servers import PASSWORD, Postgres
from harness.tools import TOOLS
from harness.util import execute, wait_for, write_files

TWO = 'resource "terraform_data" "a" {}\nresource "terraform_data" "b" {}\n'
ENCRYPTED = """
variable "passphrase" { sensitive = true }
variable "content" { default = "one" }

terraform {
  encryption {
    key_provider "pbkdf2" "key" {
      passphrase = var.passphrase
      iterations = 200000
    }
    method "aes_gcm" "aes" { keys = key_provider.pbkdf2.key }
    state { method = method.aes_gcm.aes }
    plan { method = method.aes_gcm.aes }
  }
}

resource "local_file" "a" {
  filename = "a.txt"
  content  = var.content
}

output "content" { value = var.content }
"""


def test_tofu_files_and_exclude(daemon, tofu, tmp_path):
    (tmp_path / "engine").symlink_to(tofu.path)
    daemon.workspace("app", {"main.tofu": TWO}, terraform=tmp_path / "engine")
    daemon.workspace("other", {"main.tofu": TWO})
    daemon.start()
    run = daemon.apply("app", "--exclude", "terraform_data.b")
    assert "OpenTofu v" in run.log()
    assert "Excludes" in daemon.cli("run", "show", run.id).stdout
    assert daemon.cli("state", "list", "app").stdout.split() == ["terraform_data.a"]

    assert 'engine = "tofu"' in daemon.run("other").expect("Plan Errored").show()["error"]
    assert "only OpenTofu" in daemon.cli("run", "start", "other", "--exclude", "a.b", status=None).stderr


def test_a_tofu_file_shadows_the_backend(daemon, moto):
    backend = moto.backend(bucket=STATE_BUCKET, key="app")
    for name, (tf, tofu) in {"removed": (backend, ""), "added": ("", backend)}.items():
        files = {"main.tf": TWO, "versions.tf": tf, "versions.tofu": tofu}
        daemon.workspace(name, files, engine="tofu", environment=moto.env)
    daemon.start()
    for name, objects in (("removed", 0), ("added", 1)):
        assert daemon.apply(name).show()["error"] is None
        daemon.run(name).expect("No Changes")
        assert moto.client("s3").list_objects_v2(Bucket=STATE_BUCKET)["KeyCount"] == objects


def test_each_table_of_the_pg_backend_is_a_state(daemon, tmp_path):
    def error(name):
        return daemon.run(name).expect("Plan Errored").show()["error"]

    def forget_table(name):
        """Restarts the daemon with a binding as an upgrade leaves that of format 7, which names no table."""
        parts = ("pg", "default", "$PGHOST=127.0.0.1", f"$PGPORT={postgres.port}", "$PGDATABASE=postgres")
        identity = "\0".join((*parts, "schema_name=terraform_remote_state"))
        statement = f"""
            UPDATE workspaces SET backend_fingerprint = '{hashlib.sha256(identity.encode()).hexdigest()}',
            backend_parts = json_set(backend_parts, '$.namespaces', json_array())
            WHERE name = '{name}'
        """
        daemon.stop()
        execute(TOOLS / "sqlite/bin/sqlite3", daemon.data_dir / "signalbox.db", statement)
        daemon.serve()

    (tmp_path / "postgres").mkdir()
    with closing(Postgres(tmp_path / "postgres")) as postgres:
        environment = {"PGHOST": "127.0.0.1", "PGPORT": str(postgres.port), "PGDATABASE": "postgres"}
        environment |= {"PGUSER": "test", "PGPASSWORD": PASSWORD, "PGSSLMODE": "disable"}
        files = {"main.tf": 'terraform {\nbackend "pg" {}\n}\noutput "name" { value = "db" }\n' + TWO}
        daemon.workspace("usual", files, engine="tofu", environment=environment)
        daemon.workspace("copy", files, engine="tofu", environment=environment | {"PG_TABLE_NAME": "own"})
        url = f"postgresql://localhost:{postgres.port}/postgres"
        daemon.workspace("url", files, environment=environment, backend_config={"conn_str": url})
        for name in ("own", "other"):
            table = {"table_name": name, "index_name": f"{name}_by_name"}
            daemon.workspace(name, files, engine="tofu", environment=environment, backend_config=table)
        daemon.start()
        daemon.apply("own")
        assert "belongs to another workspace (own)" in error("copy")

        forget_table("own")
        assert "may belong to another workspace (own)" in error("copy")
        daemon.run("own").expect("No Changes")
        assert daemon.outputs("own") == {"name": "db"}
        assert "belongs to another workspace (own)" in error("copy")
        for name in ("usual", "other"):
            assert daemon.apply(name).show()["error"] is None
        assert "belongs to another workspace (usual)" in error("url")

        forget_table("usual")
        write_files(daemon.directory / "sources/url", {"more.tf": 'resource "terraform_data" "c" {}'})
        daemon.cli("run", "discard", daemon.run("url", "--auto-apply").waits_for("shared-state").id)
        # The earliest releases recorded no lineage.
        daemon.sqlite("UPDATE workspaces SET baseline = NULL WHERE name = 'usual'")
        daemon.run("url", "--auto-apply").waits_for("shared-state")


def test_encrypted_state(daemon, tofu):
    passphrase = "a passphrase of some length"
    source = daemon.workspace(
        "app", {"main.tf": ENCRYPTED}, engine="tofu", sensitive_variables={"passphrase": passphrase}
    )
    daemon.start()
    for content in ("one", "one", "two"):
        assert daemon.apply("app", "--var", f"content={content}").show()["error"] is None
        assert daemon.outputs("app") == {"content": content}
    assert not daemon.is_locked("app")
    assert "encrypted" in daemon.cli("state", "list", "app", status=None).stderr
    oldest = daemon.json("state", "history", "app")["states"][-1]["id"]
    assert "encrypted" in daemon.cli("state", "rollback", "app", oldest, status=None).stderr

    state = daemon.cli("state", "pull", "app").stdout
    assert "local_file" not in state
    (source / "terraform.tfstate").write_text(state)
    tofu.env["TF_VAR_passphrase"] = passphrase
    tofu(source, "init")
    assert tofu.outputs(source) == {"content": "two"}


def stored_content(data_dir, backup):
    """The names and contents of all files, and of the entries of zip archives."""
    files = {str(path): path.read_bytes() for path in data_dir.rglob("*") if path.is_file()}
    with tarfile.open(backup) as archive:
        files |= {one.name: file.read() for one in archive if (file := archive.extractfile(one))}
    for name, content in files.items():
        yield name, content
        if content.startswith(b"PK"):
            with zipfile.ZipFile(io.BytesIO(content)) as plan:
                yield from ((f"{name}!{entry}", plan.read(entry)) for entry in plan.namelist())


def test_the_passphrase_is_not_stored(daemon, tmp_path):
    passphrase = "a passphrase of some length"
    password = "the-password-of-a-database"
    resource = (
        'variable "password" {}\nresource "terraform_data" "a" { input = [var.password, var.content] }\n'
    )
    sealed = ENCRYPTED.split("resource")[0] + resource
    readable = sealed.replace("plan { method = method.aes_gcm.aes }", "").replace(
        "var.passphrase", "local.key"
    )
    readable += "locals { key = trimspace(var.passphrase) }\n"
    (tmp_path / "passphrase").write_text(passphrase)
    daemon.env["PASSPHRASE"] = passphrase
    for name, text, key, settings in [
        ("sealed", sealed, 'env("PASSPHRASE")', {}),
        ("readable", readable, f'file("{tmp_path}/passphrase")', {}),
        ("remote", readable, 'env("PASSPHRASE")', {"agent_pool": "private"}),
    ]:
        secrets = f'sensitive_variables = {{ passphrase = {key}, password = "{password}" }}\n'
        daemon.workspace(name, {"main.tf": text}, secrets, engine="tofu", **settings)
    rules = {
        "sentinel.hcl": 'policy "two" {\nsource = "./two.sentinel"\nenforcement_level = "hard-mandatory"\n}',
        "two.sentinel": 'import "tfplan/v2" as tfplan\nmain = tfplan.variables.content.value is not "two"',
    }
    daemon.extra_config = f'policy_set "rules" {{ path = "{write_files(tmp_path / "rules", rules)}" }}\n'
    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        daemon.start()
        machine.start("pod")
        for name in ("sealed", "readable", "remote"):
            run = daemon.run(name).expect("Policy Checked")
            daemon.restart()
            assert run.confirm().expect("Applied").show()["error"] is None
            assert password not in run.log()
            refused = daemon.run(name, "--var", "content=two").expect("Plan Errored")
            assert "rules/two" in daemon.cli("run", "show", refused.id).stdout
    wait_for("the cleanup", lambda: not list(daemon.data_dir.glob("runs/*/exchange")))
    daemon.admin("backup", tmp_path / "backup.tar.gz")
    daemon.stop()
    content = dict(stored_content(daemon.data_dir, tmp_path / "backup.tar.gz"))
    assert [name for name, data in content.items() if passphrase.encode() in data] == []
    assert any(password.encode() in data for data in content.values())
    assert any(name.endswith("!tfconfig/modules.json") for name in content)


@pytest.mark.parametrize("is_encrypted", [pytest.param(False, marks=pytest.mark.slow), True])
def test_two_names_of_one_server_do_not_share_a_state_unnoticed(daemon, tmp_path, is_encrypted):
    def declare(name, host, database, output):
        url = f"postgres://{host}:{postgres.port}/{database}"
        text = f'terraform {{\nbackend "pg" {{}}\n}}\noutput "name" {{ value = "{output}" }}\n{TWO}'
        settings = {"environment": environment, "backend_config": {"conn_str": url}}
        daemon.workspace(name, {"main.tf": text}, engine="tofu" if is_encrypted else "terraform", **settings)

    def held(name):
        return daemon.run(name, "--auto-apply").waits_for("shared-state")

    environment = {"PGUSER": "test", "PGPASSWORD": PASSWORD, "PGSSLMODE": "disable"}
    if is_encrypted:
        environment["TF_ENCRYPTION"] = encryption("aes_gcm.a") + "plan { method = method.aes_gcm.a }\n"
    (tmp_path / "postgres").mkdir()
    with closing(Postgres(tmp_path / "postgres", listen_addresses="127.0.0.1,127.0.0.2")) as postgres:
        if is_encrypted:
            daemon.server["database_url"] = postgres.database()
        original = postgres.database()
        database = original.rsplit("/")[-1]
        declare("first", "127.0.0.1", database, "first")
        declare("alias", "127.0.0.2", database, "first")
        daemon.start()
        daemon.apply("first")
        # No one has confirmed a plan without changes.
        daemon.run("alias").expect("No Changes")
        declare("alias", "127.0.0.2", database, "alias")
        assert "another workspace (first)" in daemon.cli("run", "show", held("alias").id).stdout

        declare("copy", "127.0.0.1", postgres.database(copy_of=original).rsplit("/")[-1], "copy")
        daemon.reload()
        held("copy").confirm().expect("Applied")
        daemon.apply("copy", "--replace", "terraform_data.a")
        declare("first", "127.0.0.1", database, "changed")
        assert "another workspace (alias)" in daemon.cli("run", "show", held("first").id).stdout


def encryption(method, fallback=None):
    """The body of an `encryption` block. The methods are `aes_gcm.a`, `aes_gcm.b` and `unencrypted.none`."""
    text = 'method "unencrypted" "none" {}\n'
    for key in "ab":
        text += f'key_provider "pbkdf2" "{key}" {{\npassphrase = "{key * 20}"\niterations = 200000\n}}\n'
        text += f'method "aes_gcm" "{key}" {{ keys = key_provider.pbkdf2.{key} }}\n'
    fallback = f"fallback {{ method = method.{fallback} }}" if fallback else ""
    return text + f"state {{\nmethod = method.{method}\n{fallback}\n}}\n"


def test_a_run_without_other_changes_rewrites_the_states_encryption(daemon):
    source = daemon.workspace("app", {"main.tf": TWO}, engine="tofu")
    daemon.start()
    assert "--allow-empty-apply" not in daemon.apply("app").log()

    def configure(*methods):
        (source / "encryption.tf").write_text(f"terraform {{\nencryption {{\n{encryption(*methods)}}}\n}}\n")

    for method, fallback, warning, content in [
        ("aes_gcm.a", "unencrypted.none", "is still unencrypted", "pbkdf2.a"),
        ("aes_gcm.b", "aes_gcm.a", "may still be encrypted with the former key", "pbkdf2.b"),
        ("unencrypted.none", "aes_gcm.b", "is still encrypted", "terraform_data"),
    ]:
        configure(method, fallback)
        run = daemon.run("app").expect("Needs Confirmation")
        assert f"Warning: the state {warning}" in run.log()
        assert content not in daemon.cli("state", "pull", "app").stdout
        assert run.confirm().expect("Applied").show()["error"] is None
        assert content in daemon.cli("state", "pull", "app").stdout
        daemon.run("app").expect("No Changes")
        assert not daemon.is_locked("app")
        configure(method)
        assert "--allow-empty-apply" not in daemon.run("app").expect("No Changes").log()


def test_encryption_from_the_environment_reaches_a_backend_on_an_agent(daemon, moto, tmp_path):
    files = {"main.tf": TWO, "backend.tf": moto.backend(bucket=STATE_BUCKET, key="app")}

    def declare(**variables):
        daemon.workspace("app", files, engine="tofu", agent_pool="private", environment=moto.env | variables)

    with closing(Machine(tmp_path / "machine", daemon)) as machine:
        declare()
        daemon.start()
        machine.start("pod")
        daemon.apply("app")
        daemon.stop()
        declare(TF_ENCRYPTION=encryption("aes_gcm.a", "unencrypted.none"))
        daemon.start()
        assert "the state may still be unencrypted" in daemon.apply("app").log()
        daemon.run("app").expect("No Changes")
    assert b"encrypted_data" in moto.client("s3").get_object(Bucket=STATE_BUCKET, Key="app")["Body"].read()
