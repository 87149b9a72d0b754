"""PostgreSQL and S3 as managed services provide them."""

import itertools
import shutil
from contextlib import closing

import pytest
import trustme

from harness.aws import STATE_BUCKET
from harness.proxy import Proxy
from harness.samples import FIRST, SIMPLE, gated, health_of
from harness.servers import PASSWORD, PgBouncer, Postgres
from harness.util import execute, project_volume, wait_for


def as_ordinary_role(postgres, url):
    """Gives the database to a role of the same name. Returns that name and its URL."""
    role = url.rsplit("/")[-1]
    postgres.sql(f"CREATE ROLE {role} LOGIN PASSWORD '{PASSWORD}'; ALTER DATABASE {role} OWNER TO {role}")
    return role, url.replace("//test:", f"//{role}:")


def read_url_from(daemon, volume):
    del daemon.server["database_url"]
    daemon.server_blocks += f'database_url = file("{volume}/url")\n'


@pytest.mark.parametrize("rule", ["hostssl", pytest.param("host", marks=pytest.mark.slow)])
def test_sslmode_agrees_with_psql(daemon, tmp_path, rule):
    authority, key, hba = trustme.CA(), tmp_path / "server.pem", tmp_path / "hba"
    authority.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(key)
    key.chmod(0o600)
    right, wrong = tmp_path / "right.pem", tmp_path / "wrong.pem"
    authority.cert_pem.write_to_path(right)
    trustme.CA().cert_pem.write_to_path(wrong)
    # The system trusts the server, so only a pinned authority can refuse it.
    daemon.env["SSL_CERT_FILE"] = str(right)
    hba.write_text(f"{rule} all all all scram-sha-256\n")
    modes = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"]
    cases = [("127.0.0.1", right), ("127.0.0.1", wrong), ("localhost", right), ("127.0.0.1", "system")]
    settings = {"ssl": "on", "ssl_cert_file": key, "ssl_key_file": key, "hba_file": hba}
    ours, theirs = set(), set()
    with closing(Postgres(tmp_path / "postgres", **settings)) as postgres:
        for mode, (host, root) in itertools.product(modes, cases):
            url = f"{postgres.url.replace('127.0.0.1', host)}/postgres?sslmode={mode}&sslrootcert={root}"
            daemon.server["database_url"] = url
            if "the database is empty" in daemon.admin("storage", "adopt", status=None).stderr:
                ours.add(url)
            if execute(postgres.BIN / "psql", url, env=daemon.env, status=None).returncode == 0:
                theirs.add(url)
    assert ours == theirs
    assert len(ours) == {"hostssl": 10, "host": 15}[rule]


def rotate(postgres, role, url, volume, password):
    postgres.sql(f"ALTER ROLE {role} PASSWORD '{password}'")
    postgres.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{role}'")
    return lambda: project_volume(volume, {"url": url.replace(PASSWORD, password)})


def test_password_rotates_during_an_apply(remote, postgres, scratch, tmp_path):
    role, url = as_ordinary_role(postgres, remote.server["database_url"])
    volume = project_volume(tmp_path / "secret", {"url": url})
    read_url_from(remote, volume)
    remote.workspace("app", gated(scratch))
    remote.start()
    run = remote.run("app", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    update_secret = rotate(postgres, role, url, volume, "rotated")
    wait_for("the daemon to be unready", lambda: health_of(remote, "readyz")[0] == 503)
    assert health_of(remote, "livez") == health_of(remote) == (200, "ok")
    (scratch / "go").touch()
    update_secret()
    wait_for("the reload", lambda: "reloaded the config file" in remote.log())
    run.expect("Applied")
    assert remote.outputs("app") == {"done": True}
    assert (scratch / "started").read_text() == "apply\n"
    assert health_of(remote, "readyz")[0] == 200
    assert "restart the daemon" not in remote.log()


def test_follower_takes_over_with_a_rotated_password(cluster, postgres, tmp_path):
    role, url = as_ordinary_role(postgres, cluster.database_url)
    volume = project_volume(tmp_path / "secret", {"url": url})
    cluster.server_blocks = cluster.server_blocks.replace('env("DATABASE_URL")', f'file("{volume}/url")')
    cluster.workspace("app", SIMPLE)
    cluster.start()
    rotate(postgres, role, url, volume, "rotated")()
    cluster.fail_over()
    cluster.apply("app")


def test_updated_secret_volume_stays_hidden(remote, scratch, tmp_path):
    volume = project_volume(tmp_path / "secret", {"key": "first-key"})
    remote.server["database_url"] += f"?sslmode=disable&sslkey={volume}/key"
    url = {"url": remote.server["database_url"]}
    other = project_volume(tmp_path / "other", url)
    read_url_from(remote, other)
    main = gated(scratch)["main.tf"].replace("echo last line", f"echo key=$(cat {volume}/key {other}/url).")
    remote.workspace("app", {"main.tf": main})
    remote.start()
    project_volume(volume, {"key": "second-key"})
    run = remote.run("app", "--auto-apply").wait_until("it applies", (scratch / "started").exists)
    project_volume(volume, {"key": "third-key"})
    project_volume(other, url)
    (scratch / "go").touch()
    assert "key=." in run.expect("Applied").log()


@pytest.mark.skipif(not shutil.which("apt-get"), reason="PgBouncer comes from Debian")
def test_default_pgbouncer_works(remote, postgres, tmp_path):
    with closing(PgBouncer(tmp_path / "pgbouncer", postgres)) as pooler:
        url = remote.server["database_url"].replace(f":{postgres.port}/", f":{pooler.port}/")
        remote.server["database_url"] = f"{url}?connect_timeout=10&target_session_attrs=read-write"
        remote.workspace("app", SIMPLE)
        remote.start()
        remote.apply("app")
        remote.restart()
        assert remote.outputs("app") == FIRST


def test_lagging_standby_is_an_outage(daemon, tmp_path):
    with closing(Postgres(tmp_path / "postgres", fsync="off")) as postgres:
        daemon.server["database_url"] = postgres.database()
        daemon.workspace("app", SIMPLE)
        daemon.start()
        primary, standby = postgres.directory, tmp_path / "standby"
        execute(postgres.BIN / "pg_basebackup", "-Nc", "fast", "-d", postgres.url, "-D", standby / "data")
        (standby / "data/standby.signal").touch()
        daemon.apply("app")

        def serve(directory):
            postgres.close()
            postgres.directory = directory
            postgres.start()

        serve(standby)
        wait_for("the standby to be refused", lambda: "is a standby" in daemon.log())
        assert health_of(daemon, "readyz")[0] == 503
        serve(primary)
        wait_for("a write", lambda: daemon.cli("workspace", "lock", "app", status=None).returncode == 0)
        assert daemon.outputs("app") == FIRST


def test_ordinary_role_moves_without_warnings(daemon, postgres):
    daemon.start()
    daemon.stop()
    _, daemon.server["database_url"] = as_ordinary_role(postgres, postgres.database())
    assert "permission denied" not in daemon.admin("storage", "move").stderr


def test_uploads_request_checksums_and_kms(daemon, moto):
    daemon.bucket = {
        "url": f"s3://{STATE_BUCKET}",
        "endpoint": moto.url,
        "access_key": "a",
        "secret_key": "b",
    }
    daemon.bucket |= {"checksum": True, "kms_key_id": "alias/signalbox"}
    daemon.start()
    s3 = moto.client("s3")
    key = s3.list_objects_v2(Bucket=STATE_BUCKET)["Contents"][0]["Key"]
    stored = s3.head_object(Bucket=STATE_BUCKET, Key=key)
    assert (stored["ServerSideEncryption"], stored["SSEKMSKeyId"]) == ("aws:kms", "alias/signalbox")
    daemon.stop()
    with closing(Proxy(int(moto.url.rsplit(":")[-1]))) as proxy:
        proxy.refuse(b"x-amz-checksum-sha256")
        daemon.bucket["endpoint"] = f"http://127.0.0.1:{proxy.port}"
        assert "PUT" in daemon.admin("serve", status=2).stderr


def test_unreadable_bucket_and_profiles_are_refused(remote, minio):
    with closing(Proxy(minio.port)) as proxy:
        proxy.refuse(b"GET /test/")
        remote.bucket["endpoint"] = f"http://127.0.0.1:{proxy.port}"
        assert "GET" in remote.admin("serve", status=2).stderr
    del remote.bucket["access_key"], remote.bucket["secret_key"]
    remote.env["AWS_PROFILE"] = "ops"
    assert "AWS_PROFILE is not supported" in remote.admin("serve", status=2).stderr
