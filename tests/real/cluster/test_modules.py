"""The module registry on PostgreSQL and S3."""

from urllib.request import urlopen

from harness.modules import Module


def test_versions_survive_a_failover(cluster, tmp_path):
    module = Module(tmp_path / "modules", cluster)
    module.release("1.0.0")
    cluster.start(agents=0)
    module.synced()
    archive, url = module.archive("1.0.0"), module.location("1.0.0")
    module.release("1.0.0", {"vpc/new.tf": ""})
    cluster.fail_over()
    assert "now points to" in module.synced()["1.0.0"]["problem"]
    with urlopen(url) as response:
        assert response.read() == module.archive("1.0.0") == archive
