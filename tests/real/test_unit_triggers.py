"""Pushes to a Terragrunt repository start runs only for the units that they affect."""

from pathlib import Path

from harness.daemon import Daemon
from harness.git import Clone
from harness.workflow import MODULE, commits, watch

UNITS = ("app", "db")
UNIT = 'include "root" { path = find_in_parent_folders("root.hcl") }\n'
ROOT = 'terraform { source = "${get_repo_root()}/modules//${basename(get_terragrunt_dir())}" }\n'


def test_unit_triggers(daemon: Daemon, tmp_path: Path) -> None:
    clone = Clone(tmp_path / "clone", None)
    for name in UNITS:
        clone.commit(
            {"root.hcl": ROOT, f"envs/{name}/terragrunt.hcl": UNIT, f"modules/{name}/main.tf": MODULE}
        )
        watch(daemon, name, clone.directory, vcs="push = true", terragrunt=True)
    daemon.start()
    daemon.cli("vcs", "sync")

    def affected(path: str, text: str) -> list[str]:
        sha = clone.commit({path: f"{text}# Changed\n"})
        daemon.cli("vcs", "sync")
        return [name for name in UNITS if sha in commits(daemon, name)]

    assert affected("modules/app/main.tf", MODULE) == ["app"]
    explanation = daemon.cli("vcs", "explain", "app").stdout
    assert "modules/app is the source of envs/app/terragrunt.hcl" in explanation
    assert affected("envs/db/terragrunt.hcl", UNIT) == ["db"]
    assert affected("envs/root.hcl", ROOT) == ["app", "db"]
    assert affected("root.hcl", ROOT) == []
