"""Uses Signalbox as a team would, and packs its data for the upgrade tests. See tests/kept/README.md."""

import argparse
import gzip
import io
import json
import shutil
import sys
import tarfile
import tempfile
from contextlib import ExitStack, closing
from pathlib import Path

from harness.daemon import Daemon
from harness.gitea import Gitea, Repository
from harness.http_backend import HttpBackend
from harness.kept import BACKEND_PROXY
from harness.servers import Postgres
from harness.tools import TOOLS
from harness.util import execute, write_files
from keep_data_story import CHAPTERS, answers, pauses
from keep_data_story.story import Story


def pack(directory: Path) -> bytes:
    def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        is_needless = entry.name.endswith(("/reserve", "-shm", ".sock", ".sample"))
        return None if is_needless else entry.replace(uid=0, gid=0, uname="", gname="", deep=False)

    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        archive.add(directory, ".", filter=anonymous)
    return gzip.compress(buffer.getvalue(), mtime=0)


def prepare(uses_postgres: bool, work: Path, stack: ExitStack) -> Story:
    gitea = stack.enter_context(closing(Gitea(work / "gitea")))
    repository = Repository(gitea, "infra", work / "clone")
    gitea.api("repos/acme/infra", {"private": False}, "PATCH")
    daemon = Daemon(work / "daemon")
    stack.callback(daemon.kill)
    stack.callback(lambda: print(daemon.log()[-4000:], file=sys.stderr))
    daemon.token = "token-of-owner"
    daemon.server["max_requests_per_second"] = 1_000_000
    # It would hold megabytes of the AWS provider's schema.
    daemon.server["schema_cache"] = False
    daemon.terraformrc("")
    daemon.env |= {"http_proxy": gitea.url, "no_proxy": "127.0.0.1"}
    postgres = None
    if uses_postgres:
        postgres = stack.enter_context(closing(Postgres(work / "postgres", fsync="off")))
        daemon.server["database_url"] = postgres.database()
    else:
        # Only the version that made a plan can apply it, and `cargo test` uses the machine's own.
        daemon.env["PATH"] = ":".join(one for one in daemon.env["PATH"].split(":") if str(TOOLS) not in one)
    return Story(daemon, repository, stack.enter_context(closing(HttpBackend())), postgres)


def keep(story: Story, kept: Path) -> None:
    """Stops the daemon, and collects the archive's files in `kept`."""
    daemon = story.daemon
    repository = story.repository
    answers.settle(story)
    pauses.assert_stored(story)

    config = daemon.config_text()
    team = config[config.index("organization =") :].replace(repository.gitea.token, "token-of-the-forge")
    files = {
        "answers.json": json.dumps(answers.record(story), indent=1, ensure_ascii=False),
        "team.hcl": team.replace(story.backend.url, BACKEND_PROXY),
        "paths": f"{daemon.directory}\n{shutil.which('terraform', path=daemon.env['PATH'])}\n",
        "pulls.json": json.dumps(sorted(repository.api("pulls"), key=lambda pull: pull["number"])),
        "external.tfstate": json.dumps(story.backend.states["external"]),
    }
    write_files(kept, files)
    if not story.postgres:
        daemon.admin("backup", kept / "backup.tar.gz")
    daemon.stop()
    if story.postgres:
        dump = ("--no-owner", "--file", kept / "dump.sql", daemon.server["database_url"])
        execute(Postgres.BIN / "pg_dump", *dump)
    execute("git", "clone", "--quiet", "--mirror", repository.url, kept / "forge/acme/infra.git")
    for name in ("data", "policies"):
        shutil.move(daemon.directory / name, kept)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--postgres", action="store_true", help="keep a dump instead of SQLite and a backup")
    options = parser.parse_args()
    if sys.stdout.isatty():
        parser.error("standard output is a terminal. Redirect it to a file.")
    with ExitStack() as stack:
        work = Path(tempfile.mkdtemp(dir=Path.home()))
        story = prepare(options.postgres, work, stack)
        for chapter in CHAPTERS:
            print(f"{chapter.__module__}.{chapter.__name__}", file=sys.stderr)
            chapter(story)
        keep(story, work / "kept")
        sys.stdout.buffer.write(pack(work / "kept"))


if __name__ == "__main__":
    main()
