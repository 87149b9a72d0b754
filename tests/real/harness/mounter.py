"""Holds the mount namespace of a `disk.Disk`. Reads system calls as JSON lines, and prints their errno."""

import ctypes
import json
import sys

if __name__ == "__main__":
    libc = ctypes.CDLL(None, use_errno=True)
    for line in sys.stdin:
        name, *values = json.loads(line)
        arguments = [value.encode() if isinstance(value, str) else ctypes.c_ulong(value) for value in values]
        print(ctypes.get_errno() if getattr(libc, name)(*arguments) else 0, flush=True)
