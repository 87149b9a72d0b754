"""A local AWS whose changes can be undone exactly. A forked server makes them, while its parent waits."""

import os
import select
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from moto.server import DomainDispatcherApplication, MotoRequestHandler, create_backend_app
from werkzeug.serving import make_server

from .aws import Moto
from .reliable_aws import reliable
from .util import wait_for

FORK = b"f"
EXIT = b"x"


class ForkingMoto(Moto):
    MODULE = __name__

    @contextmanager
    def temporarily(self) -> Iterator[None]:
        """Undoes the changes of the block. Blocks can be nested."""
        self._send(FORK)
        try:
            yield
        finally:
            self._send(EXIT)

    def _send(self, command: bytes) -> None:
        self._process.stdin.write(command)
        self._process.stdin.flush()


def serve(port: int) -> None:
    os.environ["MOTO_PORT"] = str(port)
    application = reliable(DomainDispatcherApplication(create_backend_app))
    server = make_server("127.0.0.1", port, application, threaded=True, request_handler=MotoRequestHandler)
    while True:
        ready, _, _ = select.select([sys.stdin, server], [], [])
        # Commands take priority, so that no later request overtakes one.
        if sys.stdin not in ready:
            server.handle_request()
            continue
        if os.read(sys.stdin.fileno(), 1) != FORK:
            os._exit(0)
        # A thread that is still answering could leave a lock held in the child.
        wait_for("requests to end", lambda: threading.active_count() == 1)
        if child := os.fork():
            os.waitpid(child, 0)


if __name__ == "__main__":
    serve(int(sys.argv[-1]))
