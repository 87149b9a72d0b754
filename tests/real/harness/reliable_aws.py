"""Two guarantees of AWS that moto lacks, and that a provider with many parallel requests relies on."""

import threading
from collections.abc import Iterable
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from werkzeug.wrappers import Response

# An AWS SDK sends the same value with every attempt of one call.
INVOCATION = "HTTP_AMZ_SDK_INVOCATION_ID"


def reliable(moto: WSGIApplication) -> WSGIApplication:
    """Each call is atomic, and a retry of one that succeeded gets its response again."""
    lock = threading.Lock()
    succeeded: dict[str, Response] = {}

    def application(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        invocation = environ.get(INVOCATION, "")
        with lock:
            response = succeeded.get(invocation) or Response.from_app(moto, environ, buffered=True)
            if invocation and response.status_code < 300:
                succeeded[invocation] = response
        return response(environ, start_response)

    return application
