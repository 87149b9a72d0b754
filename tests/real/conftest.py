"""Fixtures. `tmp_path` is outside the system's temporary directory, so runs can read it."""

import itertools
import json
import tempfile
import threading
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from harness.aws import Moto
from harness.browser import Browser
from harness.daemon import Daemon
from harness.gitea import Gitea, Repository
from harness.places import WITHOUT_MOUNTS
from harness.registry import Keys, Registry
from harness.tools import ENGINES, Engine

_repository_names = (f"infra-{number}" for number in itertools.count(1))

# How many tests .ci/extended may have. Unlike their time, that is the same on every machine.
BUDGET = 674


def pytest_collection_finish(session):
    marks = [{mark.name for mark in test.iter_markers()} for test in session.items]
    count = sum(names.isdisjoint({"core", "slow"}) for names in marks)
    if count > BUDGET:
        raise pytest.UsageError(
            f'{count} tests have no mark, but {BUDGET} may. See CONTRIBUTING.md, "Test time".'
        )


@pytest.fixture(scope="session")
def verdicts():
    """An engine's self-test takes seconds, so the tests' daemons share its result."""
    return {}


@pytest.fixture
def daemon(tmp_path, verdicts):
    """A daemon that has not been started. Its log is shown if the test fails."""
    daemon = Daemon(tmp_path / "daemon")
    daemon.verdicts = verdicts
    yield daemon
    daemon.kill()
    verdicts |= daemon.final_verdicts()
    print(daemon.log())


@pytest.fixture(params=["mounts", pytest.param("landlock", marks=pytest.mark.slow)])
def each_isolation(request, daemon):
    """Repeats the test with a daemon that cannot create namespaces, as in a container."""
    if request.param == "landlock":
        daemon.prefix += WITHOUT_MOUNTS


@pytest.fixture
def terraform(tmp_path):
    """Bare terraform, in the version that the daemon uses by default."""
    return Engine(tmp_path / "terraform-home")


@pytest.fixture
def tofu(tmp_path):
    return Engine(tmp_path / "tofu-home", "tofu")


# CI covers these two in other tests.
SLOW_ENGINES = ("terraform-1.5", "terraform-1.11")


@pytest.fixture(
    params=[pytest.param(name, marks=pytest.mark.slow) if name in SLOW_ENGINES else name for name in ENGINES]
)
def engine(request, tmp_path):
    """Repeats the test for each engine."""
    return Engine(tmp_path / "engine-home", request.param)


@pytest.fixture
def scratch(daemon):
    """A directory that both the test and its runs can write to."""
    # A run that the test has not waited for may still be writing to it.
    with tempfile.TemporaryDirectory(prefix="signalbox-real-", ignore_cleanup_errors=True) as directory:
        daemon.server["writable_paths"] = [directory]
        yield Path(directory)


@pytest.fixture(scope="session")
def moto_server(tmp_path_factory):
    with closing(Moto(tmp_path_factory.mktemp("moto") / "log")) as server:
        # The AWS provider spends about half of its startup on garbage collection.
        server.env["GOGC"] = "800"
        yield server


@pytest.fixture
def moto(moto_server):
    """An AWS account that contains only the state bucket."""
    moto_server.reset()
    return moto_server


@pytest.fixture(scope="session")
def keys(tmp_path_factory):
    return Keys(tmp_path_factory.mktemp("keys"))


@pytest.fixture
def registry(keys):
    with closing(Registry(keys)) as server:
        yield server


@pytest.fixture(scope="session")
def gitea(tmp_path_factory):
    """Tests share this server, so one that stops it must start its own."""
    with closing(Gitea(tmp_path_factory.mktemp("gitea"))) as server:
        yield server


@pytest.fixture
def repository(gitea, tmp_path):
    """An empty repository on Gitea."""
    return Repository(gitea, next(_repository_names), tmp_path / "clone")


@pytest.fixture
def browser():
    with closing(Browser()) as window:
        yield window


@pytest.fixture
def receiver():
    """A URL, and the JSON documents that were posted to it."""
    received = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            received.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(200)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/", received
        server.shutdown()
