"""A daemon on PostgreSQL and S3."""

import json
import shutil
from contextlib import closing

import pytest
import trustme

from harness.daemon import Daemon
from harness.proxy import Proxy
from harness.samples import FIRST, SIMPLE, gated, status_of
from harness.servers import PASSWORD, SECRET_KEY, Postgres
from harness.util import execute, unused_port, wait_for


def refusal(daemon):
    """The message with which the daemon refuses to start."""
    result = daemon.admin("serve", status=2)
    assert PASSWORD not in result.stderr
    assert SECRET_KEY not in result.stderr
    return result.stderr


@pytest.fixture
def second(tmp_path, scratch):
    second = Daemon(tmp_path / "second")
    second.server["writable_paths"] = [scratch]
    second.workspace("app", SIMPLE)
    yield second
    second.kill()
    print(second.log())


@pytest.mark.core
def test_the_store_suite(postgres, minio):
    env = {
        "SIGNALBOX_TEST_POSTGRES": postgres.url,
        "SIGNALBOX_TEST_S3": minio.url,
        "SIGNALBOX_TEST_S3_SECRET": SECRET_KEY,
        "PROPTEST_RNG_SEED": "1",
    }
    output = execute(shutil.which("conformance"), "--ignored", env=env).stdout
    assert "servers::runs::final_run_rejects_all_events ... ok" in output


def test_encryption_doctor_backup_and_restore(remote, second, postgres, minio, tmp_path):
    remote.server["encryption_key"] = execute("signalbox", "encryption", "key").stdout.strip()
    remote.workspace("app", SIMPLE)
    remote.start()
    run = remote.apply("app")
    objects = minio.objects(remote.bucket)
    assert objects
    assert not any(FIRST["text"].encode() in content for content in objects.values())
    assert "all intact" in remote.admin("doctor", "--deep").stdout
    remote.admin("backup", tmp_path / "backup.tar.gz")

    second.server["encryption_key"] = remote.server["encryption_key"]
    for is_remote in (False, True):
        if is_remote:
            second.server["database_url"] = remote.server["database_url"]
            assert (
                "another data directory"
                in second.admin("restore", tmp_path / "backup.tar.gz", status=1).stderr
            )
            second.server["database_url"], second.bucket = postgres.database(), minio.bucket()
        second.admin("restore", tmp_path / "backup.tar.gz")
        second.start()
        assert second.outputs("app") == FIRST
        assert second.cli("logs", run.id).stdout == run.log()
        second.run("app").expect("No Changes")
        second.stop()
        shutil.rmtree(second.data_dir)

    # The cache still has them.
    damaged, missing, *_ = objects
    minio.client.put_object(Bucket="test", Key=damaged, Body=objects[damaged][:-1])
    minio.client.delete_object(Bucket="test", Key=missing)
    report = remote.admin("doctor", "--deep", status=1).stdout
    assert "is damaged" in report
    assert "is missing" in report
    assert PASSWORD not in remote.log() + report
    assert SECRET_KEY not in remote.log() + report


def test_a_waiting_plan_and_a_running_apply_survive_the_move(daemon, postgres, minio, scratch):
    daemon.workspace("app", SIMPLE)
    daemon.workspace("slow", gated(scratch))
    daemon.start()
    daemon.apply("app")
    waiting = daemon.run("app", "--var=text=second").expect("Needs Confirmation")
    applying = daemon.run("slow", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    audit_log = daemon.cli("audit").stdout
    assert "POST /api/v2/runs" in audit_log
    url = daemon.server["database_url"] = postgres.database()
    daemon.bucket = minio.bucket()
    assert "is in use" in daemon.admin("storage", "move", status=1).stderr
    daemon.stop()
    assert "signalbox storage move" in refusal(daemon)
    moved = json.loads(daemon.admin("--json", "storage", "move").stdout)
    assert moved["records"] > 0
    assert moved["files"] == len(minio.objects(daemon.bucket))
    shutil.rmtree(daemon.data_dir / "blobs")
    (daemon.data_dir / "signalbox.db.moved").unlink()
    del daemon.server["database_url"]
    assert "set database_url" in refusal(daemon)
    daemon.server["database_url"] = url
    daemon.start()
    (scratch / "go").touch()
    applying.expect("Applied")
    waiting.confirm().expect("Applied")
    assert daemon.outputs("app") == {"text": "second"}
    assert (scratch / "started").read_text() == "apply\n"
    cursor = json.loads(audit_log.splitlines()[-1])["cursor"]
    later = daemon.cli("audit", "--after", cursor).stdout
    assert "/actions/confirm" in later
    assert daemon.cli("audit").stdout == audit_log + later


def test_wrong_settings_fail_at_startup_with_their_names(remote, postgres, minio):
    url, bucket = remote.server["database_url"], remote.bucket
    closed = f"127.0.0.1:{unused_port()}"
    for has_data in (False, True):
        for wrong in [
            url.replace(PASSWORD, "wrong"),
            f"{url}_missing",
            f"postgres://test:{PASSWORD}@{closed}/x",
        ]:
            remote.server["database_url"] = wrong
            assert "database_url: cannot connect" in refusal(remote)
        assert "database_url" in remote.admin("doctor", status=1).stdout
        remote.server["database_url"] = url
        for wrong in [{"secret_key": "wrong"}, {"url": "s3://missing"}, {"endpoint": f"http://{closed}"}]:
            remote.bucket = bucket | wrong
            assert "bucket: " in refusal(remote)
        remote.bucket = bucket
        if not has_data:
            remote.admin("doctor")
            remote.start()
            remote.stop()
    remote.bucket = minio.bucket()
    assert "does not have this installation's files" in refusal(remote)
    remote.bucket, remote.server["database_url"] = bucket, postgres.database()
    assert "the database is empty" in refusal(remote)


def test_a_misspelled_setting_does_not_show_its_secret(daemon):
    daemon.server["database_uri"] = f"postgres://test:{PASSWORD}@127.0.0.1/x"
    daemon.bucket = {"url": "s3://test", "secret_access_key": SECRET_KEY}
    assert "did you mean `database_url`" in refusal(daemon)


def test_tls_verifies_the_database_server(daemon, tmp_path):
    authority, key = trustme.CA(), tmp_path / "server.pem"
    authority.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(key)
    key.chmod(0o600)
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    with closing(Postgres(tmp_path / "postgres", ssl="on", ssl_cert_file=key, ssl_key_file=key)) as postgres:
        daemon.server["database_url"] = f"{postgres.database()}?sslmode=verify-full"
        assert "certificate" in refusal(daemon)
        daemon.server["database_url"] += f"&sslrootcert={tmp_path}/ca.pem"
        daemon.start()
        connections = "pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = 'signalbox'"
        assert postgres.sql(f"SELECT bool_and(ssl) FROM {connections}") == "t"


def test_credentials_from_the_environment_do_not_reach_runs(remote, scratch):
    remote.server["database_url"] = remote.server["database_url"].replace(f":{PASSWORD}", "")
    (remote.home / ".pgpass").write_text(f"*:*:*:test:{PASSWORD}\n")
    (remote.home / ".pgpass").chmod(0o600)
    remote.bucket = {name: remote.bucket[name] for name in ("url", "endpoint")}
    remote.env |= {"AWS_ACCESS_KEY_ID": "testkey", "AWS_SECRET_ACCESS_KEY": SECRET_KEY}
    command = f"env >{scratch}/seen; cat {remote.config} {remote.home}/.pgpass >>{scratch}/seen || true"
    provisioner = f'provisioner "local-exec" {{ command = "{command}" }}'
    remote.workspace("app", {"main.tf": f'resource "terraform_data" "this" {{\n{provisioner}\n}}\n'})
    remote.start()
    remote.apply("app")
    seen = (scratch / "seen").read_text()
    assert "PATH=" in seen
    assert SECRET_KEY not in seen
    assert PASSWORD not in seen


@pytest.mark.parametrize("server_name", ["postgres", "minio"])
def test_an_apply_finishes_during_an_outage(remote, scratch, server_name, request):
    server = request.getfixturevalue(server_name)
    remote.workspace("app", gated(scratch))
    remote.start()
    run = remote.run("app", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    queued = remote.run("app")
    server.close()
    (scratch / "go").touch()
    wait_for("the daemon to notice", lambda: "trying again" in remote.log())
    wait_for("the apply to end", lambda: any(remote.data_dir.glob("runs/*/apply/result*")))
    if server_name == "postgres":
        assert status_of(remote, "organizations/acme/workspaces") == 503
    server.start()
    assert "last line" in run.expect("Applied").log()
    queued.expect("No Changes")
    assert remote.outputs("app") == {"done": True}
    assert not remote.is_locked("app")
    assert (scratch / "started").read_text() == "apply\n"


@pytest.mark.parametrize(
    ("fault", "answer", "is_revoked"),
    [
        pytest.param(lambda proxy: proxy.cut_at(b"COMMIT", deliver=True), 200, True, id="lost answer"),
        pytest.param(lambda proxy: proxy.cut_at(b"COMMIT", deliver=False), 503, False, id="lost commit"),
        pytest.param(lambda proxy: proxy.fail_after(b"COMMIT"), 503, True, id="outage after the commit"),
    ],
)
def test_a_revocation_is_exact_when_a_connection_breaks(remote, postgres, fault, answer, is_revoked):
    with closing(Proxy(postgres.port)) as proxy:
        url = remote.server["database_url"]
        remote.server["database_url"] = url.replace(f":{postgres.port}/", f":{proxy.port}/")
        remote.start()
        user = remote.api("account/details")["data"]["id"]
        body = {"data": {"type": "authentication-tokens", "attributes": {"description": "test"}}}
        token = remote.api(f"users/{user}/authentication-tokens", body)["data"]
        # The daemon's background work commits too.
        proxy.aim_at(b"DELETE FROM tokens")
        fault(proxy)
        assert status_of(remote, f"authentication-tokens/{token['id']}", None, "DELETE") == answer
        assert postgres.sql("SELECT count(*) FROM tokens", url) == ("0" if is_revoked else "1")
        assert proxy.cuts == 1 or status_of(remote, "account/details") == 503
        proxy.disarm()
        remote.token = token["attributes"]["token"]
        status = wait_for("the database", lambda: {status_of(remote, "account/details")} - {503})
        assert status == {401 if is_revoked else 200}


def test_another_machine_adopts_the_database(remote, second, scratch):
    remote.workspace("app", SIMPLE)
    for daemon in (remote, second):
        daemon.workspace("slow", gated(scratch))
    remote.start()
    remote.apply("app")
    applying = remote.run("slow", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    second.server["database_url"], second.bucket = remote.server["database_url"], remote.bucket
    assert "signalbox storage adopt" in refusal(second)
    assert json.loads(second.admin("--json", "storage", "adopt").stdout)["ended_runs"] == [applying.id]
    assert remote.exit_status() == 1
    assert "another daemon has taken over" in remote.log()
    assert "another data directory" in refusal(remote)
    (scratch / "go").touch()
    second.start()
    applying.daemon = second
    wait_for("the run to end", lambda: applying.show()["is_final"])
    assert second.is_locked("slow")
    assert second.outputs("app") == FIRST
    assert (scratch / "started").read_text() == "apply\n"
    run = second.run("app", "--auto-apply", "--var=text=second")
    assert "the database was adopted" in run.expect_held().text()
    # This machine has the code in another directory.
    assert run.codes() == ["source-changed", "auto-apply-paused"]
    run.confirm().expect("Applied")


def test_a_database_that_was_rolled_back_does_not_repeat_an_apply(remote, postgres, scratch):
    (scratch / "go").touch()
    remote.workspace("app", gated(scratch))
    remote.start()
    run = remote.run("app").expect("Needs Confirmation")
    remote.stop()
    earlier = postgres.database(copy_of=remote.server["database_url"])
    remote.start()
    run.confirm().expect("Applied")
    remote.stop()
    remote.server["database_url"] = earlier
    assert "has lost changes" in refusal(remote)
    remote.admin("storage", "adopt")
    remote.start()
    assert run.show()["is_final"]
    assert (scratch / "started").read_text() == "apply\n"
