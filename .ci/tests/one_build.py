#!/usr/bin/env python3
"""Fails if a documented test command would compile a library after `cargo test --workspace`.

See CONTRIBUTING.md, "One build".
"""

import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMMAND = re.compile(r"cargo test((?: (?:-p|--test) [\w-]+| --workspace| --lib)+)")


def cargo(*arguments: str) -> str:
    return subprocess.check_output(["cargo", *arguments], cwd=ROOT, text=True)


def selections() -> list[str]:
    """The arguments of each documented command, and of one for each crate that does I/O."""
    packages = json.loads(cargo("metadata", "--no-deps", "--format-version=1"))["packages"]
    sharing = {
        package["name"]
        for package in packages
        if {"workspace-hack", "tokio"} & {dependency["name"] for dependency in package["dependencies"]}
    } - {"workspace-hack"}
    exempt = {f"-p {package['name']}" for package in packages if package["name"] not in sharing}
    text = "\n".join((ROOT / name).read_text() for name in ("README.md", "CONTRIBUTING.md", "justfile"))
    lines = [line for line in text.splitlines() if "--no-default-features" not in line]
    documented = {found.strip() for line in lines for found in COMMAND.findall(line)}
    shared = {one for one in documented if " ".join(one.split()[:2]) not in exempt}
    return sorted(shared | {f"-p {name}" for name in sharing})


def first_compiled(selection: str) -> str | None:
    """Stops at the first library that is not up to date, because the rest may take minutes."""
    command = ["cargo", "test", "--quiet", "--no-run", "--message-format=json", *selection.split()]
    with subprocess.Popen(command, cwd=ROOT, text=True, stdout=subprocess.PIPE) as process:
        for message in map(json.loads, process.stdout or ()):
            if message.get("fresh") is False and not message["profile"]["test"]:
                process.terminate()
                return f"{message['target']['name']} with the features {message['features']}"
    if process.returncode != 0:
        sys.exit(f"error: `cargo test {selection}` does not build")
    return None


def main() -> None:
    cargo("test", "--quiet", "--no-run", "--workspace")
    commands = selections()
    for selection in commands:
        if compiled := first_compiled(selection):
            sys.exit(
                f"error: `cargo test {selection}` compiles {compiled}. "
                'Run `just workspace-hack`, or see CONTRIBUTING.md, "One build".'
            )
    print(f"{len(commands)} test commands share one build")


if __name__ == "__main__":
    main()
