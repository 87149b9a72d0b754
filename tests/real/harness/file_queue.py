"""A pytest plugin that shares the test files between several processes.

Each takes the largest file that is left, so they end at about the same time. Each starts its servers once.
"""

import functools
from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--queue", type=Path, required=True, help="an empty directory that the processes share")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items.sort(key=lambda item: (-item.path.stat().st_size, item.path))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> bool | None:
    """Passes over the tests of a file that another process has taken."""
    return None if _takes(item.config.getoption("queue") / item.path.name) else True


@functools.cache
def _takes(claim: Path) -> bool:
    try:
        claim.touch(exist_ok=False)
    except FileExistsError:
        return False
    return True
