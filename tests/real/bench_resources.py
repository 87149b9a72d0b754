"""Times the resource pages with many resources and state versions, and with a tenth of each."""

import argparse
import json
import urllib.parse
import urllib.request
from pathlib import Path
from statistics import median

from bench_changes import timed
from bench_vcs import report
from harness.daemon import Daemon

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


def measure(resources: int, versions: int) -> None:
    daemon = Daemon(Path.home() / f"resources-{resources}")
    daemon.workspace("net")
    daemon.start()
    template, file = state_template(resources), daemon.directory / "state.json"
    for serial in range(1, versions + 1):
        file.write_text(template.replace("@serial@", str(serial)))
        daemon.cli("state", "push", "net", file)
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
    report("indexing the remaining versions", f"{timed(index):.1f} s")
    download = median(timed(lambda: daemon.cli("state", "pull", "net")) for _ in range(5))
    for label, path, expected in [
        ("list", "/state", f"{resources} resources"),
        ("filtered list", "/state?q=zone_7%5B", f"{INSTANCES} of {resources}"),
        ("resource that every version changed", resource(ADDRESS), "Show older changes"),
        ("resource that never changed", resource(ADDRESS.replace("zone_0", "zone_7")), "first-stored"),
    ]:
        seconds = median(timed(lambda: load(path, expected)) for _ in range(5))  # noqa: B023
        report(label, f"{seconds * 1000:.0f} ms ({seconds / download:.1f} times `state pull`)")
    daemon.stop()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--resources", type=int, default=10_000)
    parser.add_argument("--versions", type=int, default=1000)
    arguments = parser.parse_args()
    for divisor in (10, 1):
        measure(arguments.resources // divisor, arguments.versions // divisor)
