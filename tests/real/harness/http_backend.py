"""A server for the `http` backend."""

import json
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit


class HttpBackend(ThreadingHTTPServer):
    """Keeps a state and a lock for each name, at `URL/NAME`."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.states: dict[str, dict] = {}
        self.locks: dict[str, dict] = {}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def answer(self, method: str, name: str, body: dict) -> tuple[HTTPStatus, dict]:
        match method:
            case "GET" if name not in self.states:
                return HTTPStatus.NOT_FOUND, {}
            case "GET":
                return HTTPStatus.OK, self.states[name]
            case "POST":
                self.states[name] = body
            case "LOCK" if name in self.locks:
                return HTTPStatus.LOCKED, self.locks[name]
            case "LOCK":
                self.locks[name] = body
            case "UNLOCK":
                self.locks.pop(name, None)
        return HTTPStatus.OK, {}


class _Handler(BaseHTTPRequestHandler):
    server: HttpBackend

    def respond(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        status, answer = self.server.answer(self.command, urlsplit(self.path).path[1:], body)
        encoded = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(encoded)))
        self.end_headers()
        self.wfile.write(encoded)

    do_GET = do_POST = do_LOCK = do_UNLOCK = respond

    def log_message(self, *_: object) -> None:
        pass
