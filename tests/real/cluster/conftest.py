"""Fixtures with PostgreSQL and S3."""

from contextlib import closing

import pytest

from harness.cluster import Cluster
from harness.servers import Minio, Postgres


@pytest.fixture(scope="session")
def servers(tmp_path_factory):
    # Only processes crash here, so commits survive without fsync. With it, recovery takes minutes.
    with (
        closing(Postgres(tmp_path_factory.mktemp("postgres"), fsync="off")) as postgres,
        closing(Minio(tmp_path_factory.mktemp("minio"))) as minio,
    ):
        yield postgres, minio


@pytest.fixture
def postgres(servers):
    servers[0].start()
    return servers[0]


@pytest.fixture
def minio(servers):
    servers[1].start()
    return servers[1]


@pytest.fixture
def remote(daemon, postgres, minio):
    """A daemon with an empty database and bucket, which has not been started."""
    daemon.server["database_url"] = postgres.database()
    daemon.bucket = minio.bucket()
    return daemon


@pytest.fixture
def cluster(tmp_path, postgres, minio, scratch):
    """Two daemons and two agents, which have not been started."""
    with closing(Cluster(tmp_path / "cluster", postgres, minio)) as cluster:
        cluster.server["writable_paths"] = [scratch]
        yield cluster
        print(cluster.log()[-40_000:])
