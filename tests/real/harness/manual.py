"""The commands in the manual's `sh` and `console` blocks, and which of them `test_manual.py` does not run."""

import re
import textwrap

from .guides import DOCS

PAGES = sorted(str(path.relative_to(DOCS)) for path in DOCS.glob("*/*.md") if path.parent.name != "internals")

# The pages and commands that need an outside account or machine.
EXEMPT_PAGES = {"operations/eks.md": "an AWS account"}
EXEMPT = {
    r"(aws|az) ": "a cloud account",
    r"(helm|kubectl) ": "a Kubernetes cluster and an image registry",
    r"docker ": "Docker and Docker Hub",
    r"sudo (apt|useradd|systemctl) |sudo install .* /(usr|etc/systemd)/|journalctl ": "root, and systemd",
    r"(?s)#!.*\brsync ": "root, and a second host",
    r"cargo install ": "crates.io",
}

# Other tests take these from their page: the test, the commands, and how many it expects.
ALL, CONSOLE = "", r"\$ "
ELSEWHERE = {
    "getting-started/migrating-from-atlantis.md": ("test_init.py", ALL, 5),
    "getting-started/migrating-from-hcp-terraform.md": ("test_import.py", ALL, 7),
    "getting-started/migrating-state.md": ("tests/extended/onboarding.rs", ALL, 5),
    "getting-started/quickstart.md": ("tests/extended/onboarding.rs", ALL, 11),
    "getting-started/tutorial.md": ("test_tutorial.py", ALL, 34),
    "guides/audit-evidence.md": ("tests/extended/manage/evidence.rs", ALL, 4),
    "guides/checks.md": ("test_checks.py", CONSOLE, 1),
    "guides/onboard-a-team.md": ("test_projects.py", ALL, 7),
    "guides/plan-your-edits.md": ("test_plan_edits.py", CONSOLE, 1),
    "guides/rollouts.md": ("test_team_week.py", CONSOLE, 11),
    "guides/split-a-root.md": ("test_split_root.py", ALL, 14),
    "guides/teardown.md": ("test_team_week.py", CONSOLE, 1),
    "guides/terragrunt.md": ("test_terragrunt.py", CONSOLE, 3),
    "guides/upgrade-providers.md": ("test_upgrades.py", CONSOLE, 2),
    "operations/authentication.md": ("test_sign_in.py", r"signalbox api \S+/unlink ", 1),
}

# A loop, a command with a here-document, or a line with its continuations.
_COMMAND = re.compile(r"(?ms)^for .*?^done$|^[^\n]*<<EOF$.*?^EOF$|^\S(?:[\\|]\n|[^\n])*")


def commands(page: str) -> list[str]:
    """A command of a `console` block starts with `$ `. A script counts as one command."""
    found = []
    for language, indented in re.findall(r"(?s)```(sh|console)\n(.*?) *```", (DOCS / page).read_text()):
        block = textwrap.dedent(indented)
        if language == "console":
            found += re.findall(r"(?m)^\$ .*", block)
        else:
            found += [block] if block.startswith(("#!", "set -e")) else _COMMAND.findall(block)
    return found


def is_exempt(page: str, command: str) -> bool:
    return page in EXEMPT_PAGES or any(re.match(one, command.removeprefix("$ ")) for one in EXEMPT)


def run_elsewhere(page: str) -> list[str]:
    if page not in ELSEWHERE:
        return []
    return [command for command in commands(page) if re.match(ELSEWHERE[page][1], command)]


def to_run(page: str) -> list[str]:
    """The commands that are left for `test_manual.py`."""
    elsewhere = run_elsewhere(page)
    left = (one for one in commands(page) if one not in elsewhere and not is_exempt(page, one))
    return [command.removeprefix("$ ") for command in left]
