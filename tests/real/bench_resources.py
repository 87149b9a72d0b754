"""Times the resource pages with many resources and state versions, and with a tenth of each."""

import argparse
import json
import urllib.parse
import urllib.request
from functools import partial
from pathlib import Path
from statistics import median

from bench_changes import store_beside, timed
from bench_vcs import query, report
from harness.daemon import Daemon
from harness.tools import TOOLS
from harness.util import execute

INSTANCES = 10
ADDRESS = 'module.network.aws_subnet.zone_0["key-0"]'


def state_template(resources: int) -> str:
    """Each version changes the tag of the first resource, by replacing `@serial@`."""

    def instance(block: int, key: int) -> dict[str, object]:
        name = f"subnet-{block:08x}{key:09x}"
        attributes = {
            "arn": f"arn:aws:ec2:eu-west-1:123456789012:subnet/{name}",
            "availability_zone": "eu-west-1a",
            "cidr_block": f"10.{block % 256}.{key}.0/24",
            "id": name,
            "tags": {"Name": name, "Release": "v@serial@" if block == key == 0 else "v1"},
            "token": f"secret-of-{name}",
        }
        marks = [[{"type": "get_attr", "value": "token"}]] if key == 0 else []
        return {"index_key": f"key-{key}", "attributes": attributes, "sensitive_attributes": marks}

    provider = 'provider["registry.terraform.io/hashicorp/aws"]'
    common = {"module": "module.network", "mode": "managed", "type": "aws_subnet", "provider": provider}
    blocks = [
        common | {"name": f"zone_{block}", "instances": [instance(block, key) for key in range(INSTANCES)]}
        for block in range(resources // INSTANCES)
    ]
    state = {"version": 4, "serial": "@serial@", "lineage": "bench", "outputs": {}, "resources": blocks}
    return json.dumps(state).replace('"@serial@"', "@serial@")


def add_versions(daemon: Daemon, template: str, versions: int) -> None:
    """Pushes the first version, and copies its record, so that the daemon has indexed none of the others."""
    file = daemon.directory / "state.json"
    file.write_text(template.replace("@serial@", "1"))
    daemon.cli("state", "push", "net", file)
    daemon.stop()
    (first,) = query(daemon, "SELECT digest FROM state_versions")
    (path,) = daemon.data_dir.rglob(f"*{first[2:]}")
    script = "BEGIN; CREATE TEMP TABLE s AS SELECT * FROM state_versions;"
    for serial in range(2, versions + 1):
        content = template.replace("@serial@", str(serial)).encode()
        # IDs contain no zeros.
        version = f"sv-{serial:016}".replace("0", "z")
        script += f"""UPDATE s SET id = '{version}', seq = seq + 1, serial = {serial},
            size = {len(content)}, digest = '{store_beside(path, content)}',
            created_at = strftime('%Y-%m-%dT%H:%M:%f000000Z', created_at, '+0.01 seconds');
            INSERT INTO state_versions SELECT * FROM s;"""
    execute(TOOLS / "sqlite/bin/sqlite3", "-bail", daemon.data_dir / "signalbox.db", stdin=script + "COMMIT;")
    daemon.start()


def measure(resources: int, versions: int) -> None:
    daemon = Daemon(Path.home() / f"resources-{resources}")
    daemon.workspace("net")
    daemon.start()
    template = state_template(resources)
    add_versions(daemon, template, versions)
    browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())
    browser.open(f"{daemon.url}/app/sign-in", f"token={daemon.token}".encode()).close()

    def load(path: str, expected: str = "") -> str:
        with browser.open(f"{daemon.url}/app/acme/workspaces/net{path}") as response:
            page: str = response.read().decode()
        assert expected in page, page[:3000]
        return page

    def resource(address: str) -> str:
        return "/state/resource?" + urllib.parse.urlencode({"address": address})

    def index() -> None:
        while "still being read" in load(resource(ADDRESS)):
            assert "cannot index" not in daemon.log(), daemon.log()

    print(f"{resources} resources in {len(template) / 1e6:.1f} MB, and {versions} state versions")
    report("indexing all versions", f"{timed(index):.1f} s")
    download = median(timed(lambda: daemon.cli("state", "pull", "net")) for _ in range(5))
    for label, path, expected in [
        ("list", "/state", f"{resources} resources"),
        ("filtered list", "/state?q=zone_7%5B", f"{INSTANCES} of {resources}"),
        ("resource with many changes", resource(ADDRESS), "Show older changes"),
        ("resource without changes", resource(ADDRESS.replace("zone_0", "zone_7")), "first-stored"),
    ]:
        seconds = median(timed(partial(load, path, expected)) for _ in range(5))
        report(label, f"{seconds * 1000:.0f} ms ({seconds / download:.1f} times `state pull`)")
    daemon.stop()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--resources", type=int, default=10_000)
    parser.add_argument("--versions", type=int, default=1000)
    arguments = parser.parse_args()
    for divisor in (10, 1):
        measure(arguments.resources // divisor, arguments.versions // divisor)
