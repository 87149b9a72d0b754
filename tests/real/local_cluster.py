"""Starts PostgreSQL, MinIO, two daemons and two agents, and completes a run while the leader is killed."""

from contextlib import closing
from pathlib import Path

from harness.cluster import Cluster
from harness.samples import SIMPLE
from harness.servers import Minio, Postgres

if __name__ == "__main__":
    with (
        closing(Postgres(Path.home() / "postgres")) as postgres,
        closing(Minio(Path.home() / "minio")) as minio,
        closing(Cluster(Path.home() / "cluster", postgres, minio)) as cluster,
    ):
        cluster.workspace("app", SIMPLE)
        cluster.start(agents=2)
        run = cluster.run("app").expect("Needs Confirmation")
        print(cluster.cli("agent-pool", "list").stdout)
        leader = cluster.leader()
        print(f"Planned. Killing the leader at {leader.address}.")
        leader.kill()
        print(f"The leader is now at {cluster.leader(other_than=leader).address}. Confirming the run.\n")
        print(run.confirm().expect("Applied").log())
