"""Daemons, engines and local servers for the tests and the provider benchmark."""

import os

# The AWS SDK contacts public hosts even when its endpoint is overridden.
if "SIGNALBOX_TEST_TOOLS" not in os.environ:
    raise RuntimeError("These tests need their own network namespace. Run them with .ci/tests/real.")
