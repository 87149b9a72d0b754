#!/usr/bin/env python3
"""Runs the tests that cover the files that differ from a commit."""

import argparse
import json
import shlex
import subprocess
import sys
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path, PurePosixPath
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
PYTEST_SELECTED_NOTHING = 5

Command = tuple[str, ...]


class Tests(NamedTuple):
    """A command and one argument that selects tests. Without a selector, it runs its whole suite."""

    command: Command
    selector: str | None = None


# With workspace-hack, the crates that lack it also use the one build.
CRATES = ("cargo", "test", "--package=workspace-hack")
HISTORY = ("cargo", "test", "-p", "engine", "--test", "history")
BLACKBOX = ("cargo", "test", "-p", "signalbox", "--test", "blackbox", "--")
EXTENDED = ("cargo", "test", "-p", "signalbox", "--test", "extended", "--")
BROWSER = (".ci/tests/browser",)
REAL = (".ci/tests/real", "-m", "not slow")
CLUSTER = (".ci/tests/cluster", "-m", "not slow")
CLIENTS = (".ci/tests/clients",)
SCRIPTS = ("python3", "-B", "-m", "unittest", "discover", "-s", ".ci/tests")
# Roughly the quickest first.
ORDER = (SCRIPTS, CRATES, HISTORY, BLACKBOX, EXTENDED, CLIENTS, REAL, CLUSTER, BROWSER)

RUST_SUITES = {"blackbox": BLACKBOX, "extended": EXTENDED, "browser": BROWSER}

# All of tests/real would take too long, and these two use most of its harness.
HARNESS_USERS = [Tests(REAL, "test_engines.py"), Tests(REAL, "test_forge_stories.py")]

# The tests that cover a file or directory, in addition to those of its crate.
COVERAGE = {
    "crates/lifecycle": [Tests(HISTORY)],
    "crates/watcher": [Tests(HISTORY)],
    "crates/watcher-rules": [Tests(HISTORY)],
    "crates/forge-client": [Tests(REAL, "test_forges.py"), Tests(REAL, "test_comment_commands.py")],
    "crates/watcher/src/commands": [Tests(REAL, "test_comment_commands.py")],
    "crates/web-ui": [Tests(BROWSER)],
    "crates/cli/src/plan": [Tests(REAL, "test_plan_edits.py"), Tests(REAL, "test_upgrades.py")],
    "crates/watcher/src/working_tree": [Tests(REAL, "test_plan_edits.py")],
    "crates/provider-cache": [Tests(REAL, "test_upgrades.py")],
    "crates/hook-report": [Tests(REAL, "test_checks.py")],
    "crates/schema-cache": [Tests(REAL, "test_schema_cache.py"), Tests(REAL, "test_shortcuts.py")],
    "crates/provider-cache/src/self_test": [Tests(REAL, "test_shortcuts.py")],
    "crates/provider-cache/src/quiet_init.rs": [Tests(REAL, "test_shortcuts.py")],
    "crates/runner/src/prepare/commands.rs": [Tests(REAL, "test_command_lines.py")],
    "crates/runner/src/prepare/subcommand.rs": [Tests(REAL, "test_command_lines.py")],
    "crates/terragrunt": [
        Tests(REAL, "test_terragrunt.py"),
        Tests(REAL, "test_units.py"),
        Tests(REAL, "test_unit_triggers.py"),
    ],
    "tests/blackbox/support": [Tests(BLACKBOX), Tests(EXTENDED)],
    "tests/clients": [Tests(CLIENTS)],
    "tests/interface": [Tests(BLACKBOX, "interface::")],
    "tests/kept": [Tests(BLACKBOX, "upgrade::"), Tests(CLUSTER, "cluster/test_kept_data.py")],
    "tests/plans": [Tests(CRATES, "--package=review")],
    "tests/real/conftest.py": HARNESS_USERS,
    "tests/real/harness": HARNESS_USERS,
    "tests/real/harness/browser.py": [Tests(REAL, "test_tutorial.py")],
    ".ci/tests": [Tests(SCRIPTS)],
}


def own_tests(path: PurePosixPath) -> Tests | None:
    """Returns the tests that a file of a suite defines."""
    match path.parts:
        case ("tests", _, "support", *_):
            return None
        case ("tests", suite, "main.rs" | "driver.rs" | "pictures.rs") if suite in RUST_SUITES:
            return Tests(RUST_SUITES[suite])
        case ("tests", suite, module, *_) if suite in RUST_SUITES:
            # The files of a module share helpers, so the whole module runs.
            return Tests(
                RUST_SUITES[suite], f"{module.removesuffix('.rs')}::" if path.suffix == ".rs" else None
            )
        case ("tests", "real", name) if path.match("test_*.py"):
            return Tests(REAL, name)
        case ("tests", "real", "cluster", name) if path.match("test_*.py"):
            return Tests(CLUSTER, f"cluster/{name}")
    return None


def covering(path: PurePosixPath, packages: Mapping[str, str], exists: bool) -> Iterator[Tests]:
    for place in map(str, (path, *path.parents)):
        yield from COVERAGE.get(place, ())
        if place in packages:
            yield Tests(CRATES, f"--package={packages[place]}")
    if exists and (tests := own_tests(path)):
        yield tests


def commands(changed: Iterable[str], deleted: Iterable[str], packages: Mapping[str, str]) -> list[Command]:
    """Returns a command for each suite that covers a file. `packages` names the crate in each directory."""
    selected = {Tests(CRATES, "--package=repository-checks")}
    for paths, exists in ((changed, True), (deleted, False)):
        for path in paths:
            selected.update(covering(PurePosixPath(path), packages, exists))
    # These suites run with their crate.
    for package, suite in (("engine", HISTORY), ("signalbox", BLACKBOX)):
        if Tests(CRATES, f"--package={package}") in selected:
            selected = {tests for tests in selected if tests.command != suite}

    result = []
    for command in ORDER:
        selectors = [tests.selector for tests in selected if tests.command == command]
        if selectors:
            result.append(command if None in selectors else (*command, *sorted(filter(None, selectors))))
    return result


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True)


def default_base() -> str:
    branch = git("rev-parse", "--symbolic-full-name", "HEAD").strip()
    upstream = git("for-each-ref", "--format=%(upstream)", branch).strip()
    return git("merge-base", "HEAD", upstream or "main").strip()


def packages() -> dict[str, str]:
    """Returns the name of each crate of the workspace, by its directory."""
    metadata = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=ROOT)
    return {
        str(Path(package["manifest_path"]).parent.relative_to(ROOT)): package["name"]
        for package in json.loads(metadata)["packages"]
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("base", nargs="?", help="the commit (default: where this branch left its upstream)")
    parser.add_argument("--list", action="store_true", help="print the commands without running them")
    options = parser.parse_args()

    listed = git("diff", "-z", "--name-only", "--no-renames", options.base or default_base(), "--")
    listed += git("ls-files", "-z", "--others", "--exclude-standard")
    paths = set(listed.split("\0")) - {""}
    deleted = {path for path in paths if not (ROOT / path).exists()}
    for command in commands(paths - deleted, deleted, packages()):
        print(f"+ {shlex.join(command)}", flush=True)
        status = 0 if options.list else subprocess.call(command, cwd=ROOT)
        if status == PYTEST_SELECTED_NOTHING and command[0] in (REAL[0], CLUSTER[0]):
            print("note: these tests are all marked `slow`. Run them with `just test-real FILE`.")
        elif status != 0:
            sys.exit(status)


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(f"error: `{shlex.join(error.cmd)}` failed")
