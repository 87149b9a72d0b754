"""A TCP proxy that can lose a message or its answer."""

import contextlib
import socket
import socketserver
import threading

from .util import unused_port


class Proxy(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, target_port):
        self.port = unused_port()
        self.target_port = target_port
        self.cuts = 0
        self.disarm()
        super().__init__(("127.0.0.1", self.port), None)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def cut_at(self, message, deliver):
        """Closes the next connection on which a client sends `message`, without passing on an answer."""
        self._trigger = (message, deliver)

    def fail_after(self, message):
        """Passes on `message` and its answer, then closes each connection that a client uses."""
        self._last_message = message

    def disarm(self):
        self._trigger = self._last_message = None
        self._is_down = False

    def finish_request(self, client, _):
        with (
            contextlib.suppress(OSError),
            socket.create_connection(("127.0.0.1", self.target_port)) as server,
        ):
            answers = threading.Thread(target=self._answer, args=(server, client), daemon=True)
            answers.start()
            try:
                self._ask(client, server, answers)
            finally:
                server.shutdown(socket.SHUT_RDWR)

    def _ask(self, client, server, answers):
        while (data := client.recv(1 << 16)) and not self._is_down:
            if self._last_message and self._last_message in data:
                self._is_down = True
            trigger = self._trigger
            if trigger and trigger[0] in data:
                self._trigger = None
                self.cuts += 1
                client.shutdown(socket.SHUT_RDWR)
                if trigger[1]:
                    server.sendall(data)
                    answers.join()
                return
            server.sendall(data)

    @staticmethod
    def _answer(server, client):
        with contextlib.suppress(OSError):
            try:
                while data := server.recv(1 << 16):
                    client.sendall(data)
            finally:
                client.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.shutdown()
        self.server_close()
