"""The engines and providers that .ci/tools/install-real-tools installs."""

import json
import os
from pathlib import Path

from .util import execute, write_files

TOOLS = Path(os.environ["SIGNALBOX_TEST_TOOLS"])
UNPACKED = TOOLS / "base/plugins"
PACKED = TOOLS / "packed"
# The previous major version of the AWS provider, for slow tests.
OLDER = TOOLS / "older/packed"
# The Google and Azure providers, for slow tests.
CLOUDS = TOOLS / "clouds/packed"
OPA = TOOLS / "opa/bin/opa"
ENGINES = {
    "terraform-1.5": TOOLS / "terraform-1.5/bin/terraform",
    "terraform-1.11": TOOLS / "terraform-1.11/bin/terraform",
    "terraform-1.15": TOOLS / "terraform-1.15/bin/terraform",
    "tofu": TOOLS / "opentofu-1.11/bin/tofu",
}


def engine_of_series(series: str) -> Path:
    """The engine of a series such as `opentofu-1.9`."""
    return TOOLS / series / "bin" / ("tofu" if series.startswith("opentofu") else "terraform")


def filesystem_mirror(*paths):
    """CLI configuration that installs every provider from these directories."""
    mirrors = "".join(f'  filesystem_mirror {{\n    path = "{path}"\n  }}\n' for path in paths)
    return f"provider_installation {{\n{mirrors}}}\n"


class Account:
    """A home directory and an environment. Providers come from the unpacked mirror by default."""

    def __init__(self, home):
        self.home = home
        self.env = {name: os.environ[name] for name in ("PATH", "LANG", "USER")} | {"HOME": str(home)}
        self.terraformrc(filesystem_mirror(UNPACKED))

    def terraformrc(self, text):
        """Replaces ~/.terraformrc, which OpenTofu reads too."""
        write_files(self.home, {".terraformrc": text})


class Engine(Account):
    """Terraform or OpenTofu run by hand: `engine(directory, "plan")`."""

    def __init__(self, home, name="terraform-1.11"):
        super().__init__(home)
        self.path = ENGINES[name]
        self.env |= {"CHECKPOINT_DISABLE": "1"}

    def __call__(self, directory, *arguments, **options):
        return execute(self.path, *arguments, cwd=directory, env=self.env, **options)

    def json(self, directory, *arguments):
        return json.loads(self(directory, *arguments).stdout)

    def outputs(self, directory):
        return {name: output["value"] for name, output in self.json(directory, "output", "-json").items()}
