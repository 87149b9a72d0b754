"""Each edit of the reference configuration has the same plan and state with and without the schema cache."""

import json
import re
import shutil
from contextlib import closing

import pytest
from botocore.exceptions import ClientError

from harness import reference
from harness.daemon import Daemon
from harness.forking_moto import ForkingMoto
from harness.schema_cache import USED, assert_served, comparable, set_cache
from harness.tools import ENGINES, PACKED, filesystem_mirror
from harness.util import write_files

pytestmark = pytest.mark.slow

# EC2 IDs, and what the provider appends to a `name_prefix`.
GENERATED = re.compile(r"(?<=-)(?:[0-9a-f]{17}|[0-9a-f]{26})\b")
NEW = "<new>"


def without_new_ids(state, plan):
    """Masks the random IDs that the apply generated. Those that the plan knew must still match."""
    known = set(GENERATED.findall(json.dumps(plan)))
    masked = GENERATED.sub(lambda found: found[0] if found[0] in known else NEW, json.dumps(state))

    def in_order(value):
        """A set of strings is stored sorted, so a new ID has a random position."""
        has_new_id = isinstance(value, list) and any(isinstance(one, str) and NEW in one for one in value)
        return sorted(value) if has_new_id else value

    return json.loads(masked, object_hook=lambda fields: {key: in_order(one) for key, one in fields.items()})


class Applied:
    """The dev environment after its first apply, from which every edit starts."""

    def __init__(self, daemon, moto, engine):
        self.daemon, self.moto, self.engine = daemon, moto, engine
        daemon.terraformrc(filesystem_mirror(PACKED))
        environment = moto.env | {"NO_PROXY": "127.0.0.1", "GOGC": "800"}
        settings = {"environment": environment, "terraform": ENGINES[engine], "parallelism": 30}
        self.source = daemon.workspace("dev", self.files("none"), **settings)
        reference.prepare(moto, "dev")
        daemon.start()
        assert_served(daemon.apply("dev"))
        self.state = daemon.directory / "first.tfstate"
        self.state.write_text(daemon.cli("state", "pull", "dev").stdout)

    def files(self, edit):
        return reference.without_endpoints(reference.files(self.moto, "dev", edit))

    def plan_and_state(self, edit, is_cached):
        daemon = self.daemon
        if daemon.server.get("schema_cache", True) != is_cached:
            set_cache(daemon, is_cached)
        shutil.rmtree(self.source)
        write_files(self.source, self.files(edit))
        daemon.cli("state", "push", "--force", "dev", self.state)
        options = [f"-{option}" for option in reference.EDITS[edit].plan_options]
        with self.moto.temporarily():
            run = daemon.run("dev", "--allow-empty-apply", *options)
            run.expect("Needs Confirmation").confirm().expect("Applied")
        if is_cached:
            assert_served(run)
        else:
            assert USED not in run.log()
        plan, state = run.plan_json(), json.loads(daemon.cli("state", "pull", "dev").stdout)
        return comparable(plan), comparable(without_new_ids(state, plan))


@pytest.fixture(scope="module", params=["terraform-1.11", "tofu"])
def applied(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("edits")
    daemon = Daemon(directory / "daemon")
    with closing(ForkingMoto(directory / "moto.log")) as moto:
        try:
            yield Applied(daemon, moto, request.param)
        finally:
            daemon.kill()


def test_the_local_aws_does_not_repeat_a_retried_call(tmp_path):
    def create(invocation):
        ec2 = moto.client("ec2")
        header = {"amz-sdk-invocation-id": invocation}
        ec2.meta.events.register("before-send", lambda request, **_: request.headers.update(header))
        created = ec2.create_launch_template(LaunchTemplateName="app", LaunchTemplateData={"KeyName": "key"})
        return created["LaunchTemplate"]["LaunchTemplateId"]

    with closing(ForkingMoto(tmp_path / "moto.log")) as moto:
        assert create("first") == create("first")
        with pytest.raises(ClientError, match="AlreadyExists"):
            create("second")


@pytest.mark.parametrize("edit", reference.EDITS)
def test_edit(applied, edit):
    if reference.EDITS[edit].tofu_only and applied.engine != "tofu":
        pytest.skip("the edit needs OpenTofu")
    with applied.moto.temporarily():
        reference.EDITS[edit].prepare(applied.moto, "dev")
        expected_plan, expected_state = applied.plan_and_state(edit, is_cached=False)
        plan, state = applied.plan_and_state(edit, is_cached=True)
    assert plan == expected_plan
    assert state == expected_state
