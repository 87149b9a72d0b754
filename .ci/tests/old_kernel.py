#!/usr/bin/env python3
"""Runs a command as on Ubuntu 24.04: with the Landlock of Linux 6.8, and without user namespaces.

Usage: old_kernel.py COMMAND... It needs x86-64, and affects only the command and its descendants.
"""

import ctypes
import errno
import fcntl
import os
import struct
import subprocess
import sys
import threading

LANDLOCK_ABI = 4
UNSHARE, SECCOMP, LANDLOCK_CREATE_RULESET = 272, 317, 444
CLONE_NEWUSER = 0x10000000
PR_SET_NO_NEW_PRIVS = 38
SET_MODE_FILTER, NEW_LISTENER = 1, 8
RECEIVE, SEND = 0xC0502100, 0xC0182101
LOAD, IF_EQUAL, IF_SET, RETURN = 0x20, 0x15, 0x45, 0x06
ALLOW, NOTIFY, FAIL = 0x7FFF0000, 0x7FC00000, 0x00050000

# Each instruction has a code, the numbers of instructions to skip if true and if false, and an operand.
FILTER = [
    (LOAD, 0, 0, 0),  # the system call's number
    (IF_EQUAL, 0, 3, UNSHARE),
    (LOAD, 0, 0, 16),  # its flags
    (IF_SET, 0, 5, CLONE_NEWUSER),
    (RETURN, 0, 0, FAIL | errno.EPERM),
    (IF_EQUAL, 0, 3, LANDLOCK_CREATE_RULESET),
    (LOAD, 0, 0, 32),  # its flags, where 1 asks for the version
    (IF_EQUAL, 0, 1, 1),
    (RETURN, 0, 0, NOTIFY),
    (RETURN, 0, 0, ALLOW),
]


def install_filter() -> int:
    """Returns the descriptor that receives the requests for Landlock's version."""
    libc = ctypes.CDLL(None, use_errno=True)
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *instruction) for instruction in FILTER))
    program = struct.pack("HP", len(FILTER), ctypes.addressof(code))
    libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    listener = int(libc.syscall(SECCOMP, SET_MODE_FILTER, NEW_LISTENER, program))
    if listener < 0:
        sys.exit(f"cannot install a seccomp filter: {os.strerror(ctypes.get_errno())}")
    return listener


def answer(listener: int) -> None:
    while True:
        try:
            request = fcntl.ioctl(listener, RECEIVE, bytes(80))
            fcntl.ioctl(listener, SEND, request[:8] + struct.pack("qiI", LANDLOCK_ABI, 0, 0))
        except (FileNotFoundError, InterruptedError):
            # The caller was killed or interrupted.
            continue


if __name__ == "__main__":
    if os.uname().machine != "x86_64":
        sys.exit("the system call numbers are those of x86-64")
    threading.Thread(target=answer, args=[install_filter()], daemon=True).start()
    sys.exit(subprocess.call(sys.argv[1:]))
