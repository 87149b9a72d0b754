"""States in external backends, and a real object that two workspaces manage."""

from contextlib import closing

from harness.aws import STATE_BUCKET, Moto
from harness.tools import UNPACKED, filesystem_mirror

from .story import DATABASE, OPS, SOURCE, Story, confirm, root

# The address is part of the state's identity, so runs reach the server as their proxy.
HTTP_BACKEND = 'terraform {\n  backend "http" { address = "http://state.test/external" }\n}\n'
TOPIC = 'resource "aws_sns_topic" "alerts" { name = "alerts" }\n'
IMPORT = 'import {\nto = aws_sns_topic.alerts\nid = "arn:aws:sns:us-east-1:123456789012:alerts"\n}\n'


def http(story: Story) -> None:
    """`external` has no source, because git would use its proxy too."""
    story.daemon.workspace("external", environment={"HTTP_PROXY": story.backend.url}, access=OPS)
    story.daemon.reload()
    confirm(story.queue("external", story.upload("external", {"main.tf": root("small", HTTP_BACKEND)})))


def aws(story: Story) -> None:
    """No archive has an AWS or its provider, so nothing may plan these again. They watch no branch."""
    daemon = story.daemon
    with closing(Moto(daemon.directory / "moto.log")) as moto:
        moto.reset()
        environment = {name: value for name, value in moto.env.items() if not name.endswith("_PROXY")}
        for name in ("in-bucket", "claimed", "claimant"):
            story.declare(name, SOURCE, environment=environment)
        provider = moto.provider() + DATABASE
        roots = {
            "in-bucket": root("small", moto.backend(bucket=STATE_BUCKET, key="in-bucket")),
            "claimed": provider + TOPIC,
            "claimant": provider + TOPIC + IMPORT,
        }
        story.introduce(roots)
        daemon.terraformrc(filesystem_mirror(UNPACKED))
        daemon.restart()
        story.apply("in-bucket", "claimed")
        story.apply("claimant")
        story.repository.clone.push({"claimed/main.tf": provider})
        story.leave("claimed", daemon.run("claimed", "--auto-apply").waits_for("destroys-claimed-resource"))
    daemon.terraformrc("")
    daemon.restart()
