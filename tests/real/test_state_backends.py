"""State in an s3 backend, and applies that leave the state as it was."""

import io
import json
import re
import shutil
import tarfile
import urllib.request

from harness.aws import STATE_BUCKET
from harness.tools import ENGINES

NAMED = """
variable "size" {}
resource "terraform_data" "db" { input = "db-${terraform.workspace}-${var.size}" }
output "name" { value = terraform_data.db.output }
"""


def test_recreating_a_resource_with_identical_state(daemon):
    main = 'resource "local_file" "a" {\n filename = "a.txt"\n content = "a"\n}'
    daemon.workspace("app", {"main.tf": main})
    daemon.start()
    for _ in range(2):
        assert daemon.apply("app").show()["error"] is None
        assert not daemon.is_locked("app")


def test_refactoring_raises_no_false_alarm(daemon):
    keys = r'toset(["a\"b", "$${c}", "é<\n"])'
    module = f'resource "random_pet" "a" {{ for_each = {keys} }}'
    before = f"""
    module "old" {{
      source   = "./m"
      for_each = {keys}
    }}
    resource "random_pet" "forgotten" {{}}
    resource "random_pet" "replaced" {{
      lifecycle {{ create_before_destroy = true }}
    }}
    """
    after = before.replace('"old"', '"new"').replace('"random_pet" "forgotten"', '"random_uuid" "imported"')
    after += """
    moved {
      from = module.old
      to   = module.new
    }
    removed {
      from = random_pet.forgotten
      lifecycle { destroy = false }
    }
    import {
      to = random_uuid.imported
      id = "aabbccdd-eeff-0011-2233-445566778899"
    }
    """
    source = daemon.workspace("app", {"main.tf": before, "m/main.tf": module})
    daemon.start()
    for main, options in [
        (before, ["--target=random_pet.replaced"]),
        (before, []),
        (after, ["--replace=random_pet.replaced"]),
        (after, ["--destroy"]),
    ]:
        (source / "main.tf").write_text(main)
        assert daemon.apply("app", *options).show()["error"] is None


def test_terraform_workspaces_share_a_partial_backend(daemon, moto, engine):
    backend = moto.legacy_backend() if engine.path == ENGINES["terraform-1.5"] else moto.backend()
    files = {
        "main.tf": backend + NAMED,
        "s3.tfbackend": f'bucket = "{STATE_BUCKET}"\nkey = "overridden"',
        "a.tfvars": "size = 1",
    }
    for name, selected in {"dev": "dev", "prod": "prod", "copy": "prod"}.items():
        daemon.workspace(
            name,
            files,
            terraform=engine.path,
            environment=moto.env,
            var_files=["a.tfvars"],
            backend_config_files=["s3.tfbackend"],
            backend_config={"key": "app"},
            terraform_workspace=selected,
        )
    daemon.start()
    for name in ("dev", "prod"):
        assert daemon.apply(name).show()["error"] is None
        assert daemon.outputs(name) == {"name": f"db-{name}-1"}
    daemon.run("prod").expect("No Changes")
    assert daemon.cli("output", "prod", "name", "--raw").stdout == "db-prod-1"
    assert "another workspace (prod)" in daemon.run("copy").expect("Plan Errored").show()["error"]
    stored = moto.client("s3").list_objects_v2(Bucket=STATE_BUCKET)["Contents"]
    assert [item["Key"] for item in stored] == ["env:/dev/app", "env:/prod/app"]


def test_force_cancel_during_a_create_and_the_stale_lock(daemon, moto, scratch):
    """The provisioner stops terraform, so that it cannot react to the interrupt."""
    main = f"""
    resource "terraform_data" "slow" {{
      provisioner "local-exec" {{ command = "kill -STOP $PPID; touch {scratch}/started" }}
    }}
    """
    daemon.server["force_cancel_after"] = "100ms"
    daemon.workspace(
        "app", {"main.tf": moto.backend(bucket=STATE_BUCKET, key="app") + main}, environment=moto.env
    )
    daemon.start()
    run = daemon.run("app", "--auto-apply").wait_until("the create starts", (scratch / "started").exists)
    assert "in progress" in daemon.cli("state", "force-unlock", "app", "1234", status=None).stderr
    error = run.act("cancel", "--force").expect("Canceled").show()["error"]
    assert "killed while it created (terraform_data.slow)" in error
    assert daemon.is_locked("app")

    daemon.cli("workspace", "unlock", "app")
    blocked = daemon.run("app").expect("Plan Errored")
    assert "signalbox state force-unlock app " in blocked.show()["error"]
    assert "not released" in daemon.cli("state", "force-unlock", "app", "1234", status=None).stderr
    daemon.cli("state", "force-unlock", "app", re.search(r" ID: +([0-9a-f-]{36})", blocked.log())[1])
    daemon.run("app").expect("Needs Confirmation")


def test_api_backend_secret_is_masked_and_survives_a_restore(daemon, moto, tmp_path):
    secret = "planted-backend-secret"
    main = moto.backend(bucket=STATE_BUCKET)
    main += """
    resource "terraform_data" "a" {
      provisioner "local-exec" { command = "cat .terraform/terraform.tfstate" }
    }
    output "name" { value = "db" }
    """
    daemon.start()

    def create(path, attributes):
        return daemon.api(path, {"data": {"attributes": attributes}})["data"]

    created = create(
        "organizations/acme/workspaces", {"name": "app", "sensitive-backend-config": {"key": secret}}
    )
    workspace = f"workspaces/{created['id']}"
    for key, value in moto.env.items():
        create(f"{workspace}/vars", {"category": "env", "key": key, "value": value})
    version = create(f"{workspace}/configuration-versions", {"auto-queue-runs": False})
    (tmp_path / "main.tf").write_text(main)
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        archive.add(tmp_path / "main.tf", "main.tf")
    upload = urllib.request.Request(version["attributes"]["upload-url"], packed.getvalue(), method="PUT")
    urllib.request.urlopen(upload).close()

    log = daemon.apply("app").log()
    assert STATE_BUCKET in log
    assert secret not in log + json.dumps(daemon.api(workspace))
    assert not any(secret.encode() in file.read_bytes() for file in daemon.data_dir.glob("signalbox.db*"))

    daemon.cli("backup", tmp_path / "backup.tar.gz", "--config", daemon.config)
    daemon.stop()
    shutil.rmtree(daemon.data_dir)
    daemon.cli("restore", tmp_path / "backup.tar.gz", "--config", daemon.config)
    daemon.start()
    assert daemon.outputs("app") == {"name": "db"}
    assert [one["workspace"] for one in daemon.json("search", "engine")["workspaces"]] == ["app"]
    daemon.run("app").expect("No Changes")
