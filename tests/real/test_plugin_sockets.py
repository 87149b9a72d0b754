"""The engine reaches its providers without TLS only where no other run can reach their sockets."""

import pytest

from harness.places import WITHOUT_MOUNTS
from harness.tools import PACKED, filesystem_mirror

VARIABLE = "TF_DISABLE_PLUGIN_TLS"
PET = {
    "main.tf": f"""
resource "random_pet" "this" {{
  provisioner "local-exec" {{ command = "echo plain=$(printenv {VARIABLE})." }}
}}
"""
}
HOOK = 'hook "own" {\nwhen = "after_init"\ncommand = "true"\n}\n'


@pytest.fixture(autouse=True)
def cached_providers(daemon):
    daemon.terraformrc(filesystem_mirror(PACKED))


def is_plain(daemon, workspace):
    return "plain=1." in daemon.apply(workspace).log()


def test_private_sockets_are_plain_unless_the_workspace_may_need_tls(daemon):
    daemon.workspace("terraform", PET)
    daemon.workspace("tofu", PET, engine="tofu")
    daemon.workspace("declined", PET, environment={VARIABLE: ""})
    daemon.workspace("hooked", PET, blocks=HOOK)
    daemon.start()
    names = ("terraform", "tofu", "declined", "hooked")
    assert [is_plain(daemon, name) for name in names] == [True, True, False, False]


@pytest.mark.parametrize("weakness", ["no mounts", "no isolation", "a shared directory"])
def test_tls_stays_if_another_run_could_reach_a_socket(daemon, tmp_path, weakness):
    (tmp_path / "shared").mkdir()
    daemon.prefix += WITHOUT_MOUNTS if weakness == "no mounts" else []
    daemon.server["isolation"] = "off" if weakness == "no isolation" else "on"
    daemon.server["writable_paths"] = [str(tmp_path / "shared")] if weakness == "a shared directory" else []
    daemon.workspace("app", PET)
    daemon.start()
    assert "plain=." in daemon.apply("app").log()
