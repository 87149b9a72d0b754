"""Disks, databases and buckets that refuse writes."""

import json
import shutil
from contextlib import closing
from pathlib import Path
from urllib.request import Request, urlopen

import boto3
import pytest

from harness.daemon import Daemon
from harness.disk import DISK_FAULTS, Disk
from harness.samples import SIMPLE, gated, health_of, status_of, unavailable
from harness.servers import SECRET_KEY, Minio
from harness.util import wait_for

PROJECT = ("organizations/acme/projects", {"data": {"type": "projects", "attributes": {"name": "new"}}})


@pytest.mark.parametrize(
    "fault", ["full", *(pytest.param(fault, marks=pytest.mark.slow) for fault in DISK_FAULTS[1:])]
)
def test_only_a_daemon_that_can_write_leads(cluster, scratch, fault):
    cluster.add_disks()
    cluster.workspace("app", gated(scratch))
    cluster.start()
    run = cluster.queue("app").wait_until("it applies", (scratch / "started").exists)
    leader, follower = cluster.leader(), cluster.follower()
    follower.disk.inject(fault)
    leader.disk.inject(fault)
    (scratch / "go").touch()
    assert leader.exit_status() == 1
    assert "giving up the leader's lease: the daemon's data directory" in leader.log()
    wait_for("the warning", lambda: "this daemon cannot take over" in follower.log())
    assert cluster.sql("SELECT address FROM cluster") == ""

    leader.disk.repair()
    leader.serve()
    assert cluster.leader() is leader
    assert health_of(follower) == (200, "ok"), "it still forwards"
    run.expect("Applied")
    follower.disk.repair()
    cluster.fail_over()
    assert cluster.outputs("app") == {"done": True}
    assert (scratch / "started").read_text() == "apply\n"


@pytest.mark.slow
def test_a_daemon_that_is_low_on_space_leads_only_as_a_last_resort(cluster):
    cluster.add_disks()
    cluster.workspace("app", SIMPLE)
    cluster.start()
    cluster.apply("app")
    leader, follower = cluster.leader(), cluster.follower()
    leader.disk.leave_free(100 << 20)
    assert leader.exit_status() == 1
    leader.serve()
    assert cluster.leader() is follower
    follower.stop()
    assert cluster.leader() is leader
    assert health_of(leader) == (200, "ok")


@pytest.mark.parametrize("kind", ["remote", pytest.param("cluster", marks=pytest.mark.slow)])
def test_a_read_only_database_is_named_as_the_cause(postgres, request, kind):
    daemon = request.getfixturevalue(kind)
    daemon.start()
    name = (daemon.server.get("database_url") or daemon.database_url).rsplit("/")[-1]
    postgres.sql(f"ALTER DATABASE {name} SET default_transaction_read_only = on")
    postgres.sql(f"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = '{name}'")
    wait_for("the cause", lambda: "database is read-only" in unavailable(daemon.api, *PROJECT))
    if kind == "cluster":
        wait_for("the lease to lapse", lambda: "database is read-only" in health_of(daemon)[1])
    postgres.sql(f"ALTER DATABASE {name} RESET default_transaction_read_only")
    wait_for("a write", lambda: status_of(daemon, *PROJECT) == 200)


def refused_upload(daemon):
    workspace = daemon.api("organizations/acme/workspaces/app")["data"]["id"]
    body = {"data": {"type": "configuration-versions", "attributes": {"speculative": True}}}
    version = daemon.api(f"workspaces/{workspace}/configuration-versions", body)["data"]["attributes"]
    archive = shutil.make_archive(daemon.directory / "upload", "gztar", daemon.directory / "sources/app")
    return unavailable(urlopen, Request(version["upload-url"], Path(archive).read_bytes(), method="PUT"))


def test_a_bucket_that_refuses_writes_is_named_as_the_cause(remote, minio):
    statements = [
        {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]},
        {"Effect": "Deny", "Action": ["s3:PutObject"], "Resource": ["arn:aws:s3:::test/*/blobs/*"]},
    ]
    session = boto3.Session("testkey", SECRET_KEY, region_name="us-east-1")
    credentials = session.client("sts", endpoint_url=minio.url).assume_role(
        RoleArn="arn:minio:iam:::role/unused",
        RoleSessionName="read-only",
        Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}),
    )["Credentials"]
    remote.bucket = {name: remote.bucket[name] for name in ("url", "endpoint")}
    remote.env |= {
        "AWS_ACCESS_KEY_ID": credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": credentials["SecretAccessKey"],
        "AWS_SESSION_TOKEN": credentials["SessionToken"],
    }
    remote.workspace("app", SIMPLE)
    remote.start()
    assert "bucket is read-only" in refused_upload(remote)


@pytest.mark.slow
def test_a_full_bucket_is_named_as_the_cause(daemon, tmp_path):
    host = Daemon(tmp_path / "minio")
    with closing(Disk(host)) as disk, closing(Minio(host.directory, host.prefix)) as minio:
        daemon.bucket = minio.bucket()
        daemon.workspace("app", SIMPLE)
        daemon.start()
        disk.inject("full")
        wait_for("the cause", lambda: "bucket has no space left" in refused_upload(daemon))
